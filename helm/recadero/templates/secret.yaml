{{- include "recadero.completeValues" . -}}
{{- with include "recadero.secrets" . | fromJson }}
{{- if and $.Values.trial.enabled (not .RECADERO_ADMIN_TOKENS) }}
{{- $_ := set . "RECADERO_ADMIN_TOKENS" (include "recadero.trialToken" $) }}
{{- end }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "recadero.fullname" $ }}
  labels:
    {{- include "recadero.labels" $ | nindent 4 }}
type: Opaque
stringData:
  {{- toYaml . | nindent 2 }}
{{- end }}
