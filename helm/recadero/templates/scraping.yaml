{{- define "recadero.scrapeSettings" -}}
port: ops
path: /metrics
{{- range $field := list "interval" "scrapeTimeout" "scheme" "tlsConfig" "metricRelabelings" }}
{{- with get $.Values.serviceMonitor $field }}
{{ dict $field . | toYaml }}
{{- end }}
{{- end }}
{{- end -}}
{{- if .Values.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "recadero.fullname" . }}
  namespace: {{ quote $.Release.Namespace }}
  labels:
    {{- include "recadero.labelsWith" (dict "root" . "labels" .Values.serviceMonitor.labels) | nindent 4 }}
spec:
  selector:
    matchLabels:
      {{- include "recadero.selector" . | nindent 6 }}
      app.kubernetes.io/component: ops
  endpoints:
    - {{- include "recadero.scrapeSettings" . | nindent 6 }}
      {{- with .Values.serviceMonitor.relabelings }}
      relabelings:
        {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
{{- if .Values.podMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "recadero.fullname" . }}
  namespace: {{ quote $.Release.Namespace }}
  labels:
    {{- include "recadero.labelsWith" (dict "root" . "labels" .Values.serviceMonitor.labels) | nindent 4 }}
spec:
  selector:
    matchLabels:
      {{- include "recadero.selector" . | nindent 6 }}
  podMetricsEndpoints:
    - {{- include "recadero.scrapeSettings" . | nindent 6 }}
      relabelings:
        # The same job as with a ServiceMonitor, for alerts and dashboards.
        - {targetLabel: job, replacement: {{ include "recadero.job" . }}}
        {{- with .Values.serviceMonitor.relabelings }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
{{- end }}
