{{- /* Runs with the options, settings and NetworkPolicy of the service's pods. */}}
{{- /* `helm uninstall` deletes no hooks. Helm 3 deletes this pod before `--logs` can read it, so a policy prints the log. */}}
{{- $context := dict "root" . "values" .Values "component" "test" }}
{{- $roles := list }}
{{- range include "recadero.workloads" . | fromJson }}{{ $roles = append $roles .roles }}{{ end }}
apiVersion: v1
kind: Pod
metadata:
  name: {{ include "recadero.fullname" . }}-test
  namespace: {{ quote $.Release.Namespace }}
  {{- include "recadero.podMetadata" (merge (dict "annotations" (dict
    "helm.sh/hook" "test"
    "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded"
    "helm.sh/hook-output-log-policy" "hook-succeeded,hook-failed"
  )) $context) | nindent 2 }}
spec:
  restartPolicy: Never
  serviceAccountName: {{ include "recadero.serviceAccount" . }}
  {{- include "recadero.podSpec" $context | nindent 2 }}
  containers:
    - name: doctor
      {{- include "recadero.container" $context | nindent 6 }}
      args: [doctor]
      envFrom:
        {{- include "recadero.envFrom" $context | nindent 8 }}
      env:
        {{- $variables := merge (dict "RECADERO_ROLES" (join "," $roles)) (include "recadero.secretVariables" . | fromJson) }}
        {{- include "recadero.env" (dict "values" .Values "variables" $variables) | nindent 8 }}
      resources:
        requests: {cpu: 10m, memory: 32Mi}
        limits: {memory: 256Mi}
