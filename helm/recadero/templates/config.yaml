{{- include "recadero.completeValues" . -}}
{{- include "recadero.validate" . -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "recadero.fullname" . }}
  labels:
    {{- include "recadero.labels" . | nindent 4 }}
data:
  {{- include "recadero.config" . | fromJson | toYaml | nindent 2 }}
{{- with include "recadero.eventTypes" . }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "recadero.fullname" $ }}-event-types
  labels:
    {{- include "recadero.labels" $ | nindent 4 }}
data:
  event-types.json: {{ toJson . }}
{{- end }}
{{- with include "recadero.sources" . }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "recadero.fullname" $ }}-sources
  labels:
    {{- include "recadero.labels" $ | nindent 4 }}
data:
  sources.json: {{ toJson . }}
{{- end }}
