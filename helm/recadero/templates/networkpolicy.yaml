{{- if .Values.networkPolicy.enabled }}
{{- $forbidden := .Files.Get "files/forbidden-nets.yml" | fromYaml }}
{{- $ports := list }}
{{- $allowed := index .Values.config "allow-ports" | include "recadero.value" }}
{{- if not (has $allowed (list "" "all")) }}
{{- range splitList "," $allowed }}
{{- $ports = append $ports (dict "port" (trim . | int)) }}
{{- end }}
{{- end }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "recadero.fullname" . }}
  namespace: {{ quote $.Release.Namespace }}
  labels:
    {{- include "recadero.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "recadero.selector" . | nindent 6 }}
  policyTypes: [Ingress, Egress]
  ingress:
    - ports: [{port: {{ .Values.service.targetPort }}}]
      {{- with .Values.networkPolicy.apiFrom }}
      from:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    - ports: [{port: ops}]
      from:
        {{- .Values.networkPolicy.metricsFrom | default (list (dict "namespaceSelector" dict)) | toYaml | nindent 8 }}
  egress:
    # The name servers of OpenShift listen on port 5353.
    - ports:
        {{- range list 53 5353 }}
        - {port: {{ . }}, protocol: UDP}
        - {port: {{ . }}, protocol: TCP}
        {{- end }}
      to:
        {{- toYaml .Values.networkPolicy.dns | nindent 8 }}
    {{- if .Values.networkPolicy.servers }}
    {{- toYaml .Values.networkPolicy.servers | nindent 4 }}
    {{- else }}
    {{- include "recadero.serverRules" . | nindent 4 }}
    {{- end }}
    {{- with .Values.networkPolicy.extraEgress }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
    # Endpoints: all public addresses, and the networks in allow-nets. Recadero itself applies the same rules.
    - to:
        - ipBlock:
            cidr: 0.0.0.0/0
            except:
              {{- toYaml $forbidden.ipv4 | nindent 14 }}
        - ipBlock:
            cidr: 2000::/3
            except:
              {{- toYaml $forbidden.ipv6 | nindent 14 }}
        {{- range index .Values.config "allow-nets" | include "recadero.value" | splitList "," }}
        {{- if trim . }}
        - ipBlock: {cidr: {{ trim . | quote }}}
        {{- end }}
        {{- end }}
      {{- with $ports }}
      ports:
        {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
