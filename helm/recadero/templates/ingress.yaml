{{- with .Values.ingress }}
{{- if .enabled }}
{{- $hosts := include "recadero.ingressHosts" $ | fromJsonArray }}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ include "recadero.fullname" $ }}
  namespace: {{ quote $.Release.Namespace }}
  labels:
    {{- include "recadero.labelsWith" (dict "root" $ "labels" .labels) | nindent 4 }}
  {{- with .annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- with .className }}
  ingressClassName: {{ . }}
  {{- end }}
  {{- if or .tls .tlsSecret }}
  tls:
    {{- with .tlsSecret }}
    - secretName: {{ . }}
      hosts:
        {{- range $hosts }}
        - {{ .host | quote }}
        {{- end }}
    {{- end }}
    {{- with .tls }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- end }}
  rules:
    {{- range $hosts }}
    - host: {{ .host | quote }}
      http:
        paths:
          {{- range .paths }}
          - path: {{ .path }}
            pathType: {{ .pathType }}
            backend:
              service:
                name: {{ include "recadero.fullname" $ }}
                port: {name: http}
          {{- end }}
    {{- end }}
{{- end }}
{{- end }}
