{{/* The objects with the options. Each template takes {root, name, annotations}, so that a hook can have copies. */}}

{{- define "recadero.objectMetadata" -}}
name: {{ .name }}
namespace: {{ quote .root.Release.Namespace }}
labels:
  {{- include "recadero.labels" .root | nindent 2 }}
{{- with .annotations }}
annotations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}

{{/* One ConfigMap with the variables, and one for each file. */}}
{{- define "recadero.configMaps" -}}
{{- $contents := dict .name (include "recadero.config" .root | fromJson) }}
{{- range $file, $template := dict "event-types" "recadero.eventTypes" "sources" "recadero.sources" }}
{{- with include $template $.root }}
{{- $_ := set $contents (print $.name "-" $file) (dict (print $file ".json") .) }}
{{- end }}
{{- end }}
{{- range $name, $data := $contents }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "recadero.objectMetadata" (dict "root" $.root "name" $name "annotations" $.annotations) | nindent 2 }}
data:
  {{- toYaml $data | nindent 2 }}
{{- end }}
{{- end -}}

{{/* The Secret, unless it would be empty. Kubernetes would keep a key that is removed from `stringData`. */}}
{{- define "recadero.secret" -}}
{{- with include "recadero.secrets" .root | fromJson }}
{{- if and $.root.Values.trial.enabled (not .RECADERO_ADMIN_TOKENS) }}
{{- $_ := set . "RECADERO_ADMIN_TOKENS" (include "recadero.trialToken" $.root) }}
{{- end }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "recadero.objectMetadata" $ | nindent 2 }}
type: Opaque
data:
  {{- range $variable, $value := . }}
  {{ $variable }}: {{ b64enc $value | quote }}
  {{- end }}
{{- end }}
{{- end -}}
