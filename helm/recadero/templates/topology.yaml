{{- if .Values.topology.enabled }}
{{- $name := printf "%s-topology" (include "recadero.fullname" .) }}
{{- $context := dict "root" . "values" .Values "component" "topology" }}
{{- $extraEnv := .Values.extraEnv }}
{{- /* Declare the topology before the installation. In a trial, RabbitMQ exists only afterwards. */}}
{{- $when := ternary "post-install,post-upgrade" "pre-install,pre-upgrade" .Values.trial.enabled }}
{{- /* A hook runs before the release's own ConfigMap and Secret exist. */}}
{{- $variables := dict }}
{{- range $variable, $text := include "recadero.config" . | fromJson }}
{{- if regexMatch "^RECADERO_(AMQP_|SOURCES_FILE$)" $variable }}{{ $_ := set $variables $variable $text }}{{ end }}
{{- end }}
{{- $secrets := dict }}
{{- if .Values.topology.existingSecret }}
{{- /* The URL in this Secret has its own user, so the service's credentials are left out. */}}
{{- $_ := set $variables "RECADERO_AMQP_URL" (dict "name" .Values.topology.existingSecret "key" "RECADERO_AMQP_URL") }}
{{- range .Values.extraEnv }}
{{- if regexMatch "^RECADERO_AMQP_(URL|USERNAME|PASSWORD)(_FILE)?$" .name }}{{ $extraEnv = without $extraEnv . }}{{ end }}
{{- end }}
{{- else }}
{{- range $source := list (include "recadero.secrets" . | fromJson) (include "recadero.secretReferences" . | fromJson) }}
{{- range $variable, $value := $source }}
{{- if and (hasPrefix "RECADERO_AMQP_" $variable) (kindIs "map" $value) }}
{{- $_ := set $variables $variable $value }}
{{- else if hasPrefix "RECADERO_AMQP_" $variable }}
{{- $_ := set $secrets $variable $value }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- with $secrets }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  namespace: {{ quote $.Release.Namespace }}
  labels:
    {{- include "recadero.labels" $ | nindent 4 }}
  annotations:
    helm.sh/hook: {{ $when }}
    helm.sh/hook-weight: "-5"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
type: Opaque
stringData:
  {{- toYaml . | nindent 2 }}
---
{{- end }}
{{- with include "recadero.sources" . }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  namespace: {{ quote $.Release.Namespace }}
  labels:
    {{- include "recadero.labels" $ | nindent 4 }}
  annotations:
    helm.sh/hook: {{ $when }}
    helm.sh/hook-weight: "-5"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
data:
  sources.json: {{ toJson . }}
---
{{- end }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}
  namespace: {{ quote $.Release.Namespace }}
  labels:
    {{- include "recadero.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: {{ $when }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  # RabbitMQ may still be starting.
  backoffLimit: 10
  activeDeadlineSeconds: 600
  # `helm uninstall` does not delete hooks.
  ttlSecondsAfterFinished: 3600
  template:
    metadata:
      # The NetworkPolicy also applies to this pod. Its component keeps it out of the Service of the API.
      {{- include "recadero.podMetadata" $context | nindent 6 }}
    spec:
      restartPolicy: Never
      {{- if not .Values.serviceAccount.create }}
      # The release's own ServiceAccount does not exist yet.
      serviceAccountName: {{ include "recadero.serviceAccount" . }}
      {{- end }}
      {{- include "recadero.podSpec" $context | nindent 6 }}
      containers:
        - name: topology
          {{- include "recadero.container" $context | nindent 10 }}
          args: [topology]
          {{- $envFrom := list }}
          {{- if not .Values.topology.existingSecret }}
          {{- with .Values.existingSecret }}{{ $envFrom = append $envFrom (dict "secretRef" (dict "name" .)) }}{{ end }}
          {{- with $secrets }}{{ $envFrom = append $envFrom (dict "secretRef" (dict "name" $name)) }}{{ end }}
          {{- end }}
          {{- with concat $envFrom .Values.extraEnvFrom }}
          envFrom:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          env:
            {{- include "recadero.env" (dict "values" (dict "extraEnv" $extraEnv) "variables" $variables) | nindent 12 }}
          resources:
            requests: {cpu: 10m, memory: 32Mi}
            limits: {memory: 128Mi}
{{- end }}
