{{/* `helm upgrade --reuse-values` replaces values.yaml with that of the installed chart, so newer values are missing. Every
     template calls this first, to add what the first release lacks. It must not do so for other releases, where a missing
     value was removed with null. Templates treat the values that were added after the second release as optional. */}}
{{- define "recadero.completeValues" -}}
{{- $isFirstRelease := not (hasKey .Values "automountServiceAccountToken") -}}
{{- $added := .Files.Get "files/added-values.yml" | fromYaml -}}
{{- if $isFirstRelease -}}
{{- include "recadero.addMissing" (dict "values" .Values "defaults" $added) -}}
{{- end -}}
{{- /* Later releases lack these options too. */ -}}
{{- include "recadero.addMissing" (dict "values" .Values.config "defaults" (pick $added.config "evict-behind")) -}}
{{- include "recadero.addMissing" (dict "values" (.Values.tls | default dict) "defaults" (pick $added.tls "smtp" "s3")) -}}
{{- end -}}

{{/* Adds the keys of `defaults` that `values` lacks. `merge` would also replace false, 0 and "". */}}
{{- define "recadero.addMissing" -}}
{{- range $key, $default := .defaults -}}
{{- if not (hasKey $.values $key) -}}
{{- $_ := set $.values $key $default -}}
{{- else if and (kindIs "map" $default) (kindIs "map" (get $.values $key)) -}}
{{- include "recadero.addMissing" (dict "values" (get $.values $key) "defaults" $default) -}}
{{- end -}}
{{- end -}}
{{- end -}}
