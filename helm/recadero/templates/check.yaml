{{- $when := .Values.configCheck.when }}
{{- if or (eq $when "always") (and (eq $when "upgrade") .Release.IsUpgrade) }}
{{- /* Before an upgrade, the release's ConfigMaps and Secret have the previous values. The Jobs get copies with the new ones. */}}
{{- $copies := print (include "recadero.fullname" .) "-check" }}
{{- $hook := dict
  "helm.sh/hook" (eq $when "always" | ternary "pre-install,pre-upgrade" "pre-upgrade")
  "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
{{- $objects := dict "root" . "name" $copies "annotations" (merge (dict "helm.sh/hook-weight" "-20") $hook) }}
{{- include "recadero.configMaps" $objects }}
{{- include "recadero.secret" $objects }}
{{- range $of := include "recadero.running" . | fromJson }}
{{- $values := deepCopy $of.values }}
{{- /* The pod must end, so it gets no sidecar. It may run next to the pods that it is to replace. */}}
{{- $_ := set $values "podLabels" (merge (dict "sidecar.istio.io/inject" "false") ($values.podLabels | default dict)) }}
{{- $_ := set $values "affinity" (pick ($values.affinity | default dict) "nodeAffinity") }}
{{- $noSidecars := dict "linkerd.io/inject" "disabled" "vault.hashicorp.com/agent-pre-populate-only" "true" }}
{{- $context := dict "root" $ "values" $values "component" "check" "objects" $copies "annotations" $noSidecars }}
{{- $annotations := merge (dict "helm.sh/hook-weight" "-10" "helm.sh/hook-output-log-policy" "hook-failed") $hook }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "recadero.objectMetadata" (dict "root" $ "name" (print $of.name "-check") "annotations" $annotations) | nindent 2 }}
spec:
  backoffLimit: 0
  # Less than Helm waits, for a pod that cannot start because its image or a Secret is missing.
  activeDeadlineSeconds: 240
  # `helm uninstall` does not delete hooks.
  ttlSecondsAfterFinished: 3600
  template:
    metadata:
      {{- include "recadero.podMetadata" $context | nindent 6 }}
    spec:
      restartPolicy: Never
      {{- /* The upgrade may create the release's own ServiceAccount only afterwards. */}}
      {{- $account := include "recadero.serviceAccount" $ }}
      {{- if or (not $.Values.serviceAccount.create) (lookup "v1" "ServiceAccount" $.Release.Namespace $account) }}
      serviceAccountName: {{ $account }}
      {{- end }}
      {{- include "recadero.podSpec" $context | nindent 6 }}
      containers:
        - name: check
          {{- include "recadero.container" $context | nindent 10 }}
          args: [doctor, --offline]
          envFrom:
            {{- include "recadero.envFrom" $context | nindent 12 }}
          env:
            {{- $variables := merge (dict "RECADERO_ROLES" $of.roles) (include "recadero.secretVariables" $ | fromJson) }}
            {{- include "recadero.env" (dict "values" $values "variables" $variables) | nindent 12 }}
          resources:
            requests: {cpu: 10m, memory: 32Mi}
            limits: {memory: 256Mi}
{{- end }}
{{- end }}
