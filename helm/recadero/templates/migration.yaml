{{- $migration := .Values.migration }}
{{- if $migration.enabled }}
{{- /* The Job has the settings of one Deployment, because a role can have its own secrets and volumes. */}}
{{- $workloads := include "recadero.workloads" . | fromJson }}
{{- $of := $workloads.deliverer | default (get $workloads (keys $workloads | sortAlpha | first | default "")) | default dict }}
{{- $context := dict "root" . "values" ($of.values | default .Values) "component" "migration" }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "recadero.fullname" . }}-migration
  namespace: {{ quote $.Release.Namespace }}
  labels:
    {{- include "recadero.labels" . | nindent 4 }}
  annotations:
    # A hook after the upgrade would wait for pods that cannot start without the migration. The ConfigMap and the Secret are
    # those of the previous upgrade.
    helm.sh/hook: pre-upgrade
    # The Job stays for an hour, so that its log can be read.
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  # Old pods may still be stopping. A migration that was interrupted continues.
  backoffLimit: 3
  # `helm uninstall` does not delete hooks.
  ttlSecondsAfterFinished: 3600
  template:
    metadata:
      # The NetworkPolicy also applies to this pod. Its component keeps it out of the Service of the API.
      {{- include "recadero.podMetadata" $context | nindent 6 }}
    spec:
      restartPolicy: Never
      serviceAccountName: {{ include "recadero.serviceAccount" . }}
      {{- include "recadero.podSpec" $context | nindent 6 }}
      containers:
        - name: migrate
          {{- include "recadero.container" $context | nindent 10 }}
          args:
            - migrate
            {{- range $value, $flag := dict "clean" "--clean" "dryRun" "--dry-run" "noOldProcesses" "--no-old-processes" }}
            {{- if get $migration $value }}
            - {{ $flag }}
            {{- end }}
            {{- end }}
          envFrom:
            {{- include "recadero.envFrom" $context | nindent 12 }}
          env:
            {{- $variables := merge (dict "RECADERO_ROLES" $of.roles) (include "recadero.secretVariables" . | fromJson) }}
            {{- include "recadero.env" (dict "values" $context.values "variables" $variables) | nindent 12 }}
          resources:
            {{- toYaml $context.values.resources | nindent 12 }}
{{- end }}
