{{/* What `serve` needs to keep data safe, as far as the values can prove that it is missing. Only the pods can see Redis. */}}

{{/* RECADERO_RUN_WITHOUT. A trial has none of the three, and loses its data anyway. */}}
{{- define "recadero.runWithout" -}}
{{- $names := include "recadero.value" (get .Values.config "run-without") | nospace | splitList "," -}}
{{- if .Values.trial.enabled }}{{ $names = concat $names (list "archive" "encryption" "mail") }}{{ end -}}
{{- compact $names | uniq | join "," -}}
{{- end -}}

{{/* Fails with one message for all that is missing and not waived. */}}
{{- define "recadero.requireSafety" -}}
{{- $needs := dict
  "archive" (dict "option" "archive-url"
    "risk" "Without an archive, an event that exceeds a backlog's limits is lost for good."
    "remedy" "Set config.archive-url to a bucket, as \"Keep history\" in the chart's README says.")
  "encryption" (dict "option" "encryption-keys"
    "risk" "Without an encryption key, every copy of Redis reveals your customers' secrets."
    "remedy" "Set secrets.encryption-keys to the output of: echo \"key-1:$(openssl rand -base64 32)\". On a running installation, add the key in an upgrade of its own, with the installed version of the chart, and change no endpoints until it has ended.")
  "mail" (dict "option" "smtp-url" "role" "notifier"
    "risk" "Without a mail server, customers get no e-mail when their endpoint is disabled."
    "remedy" "Set config.smtp-url and config.mail-from.") -}}
{{- $waived := include "recadero.runWithout" . | splitList "," | compact -}}
{{- $missing := dict -}}
{{- range $of := include "recadero.running" . | fromJson -}}
{{- $hasOwnWaivers := false -}}
{{- range $of.values.extraEnv }}{{ if hasPrefix "RECADERO_RUN_WITHOUT" .name }}{{ $hasOwnWaivers = true }}{{ end }}{{ end -}}
{{- include "recadero.requireArchiveVolume" (dict "root" $ "values" $of.values) -}}
{{- range $name, $need := $needs -}}
{{- $isNeeded := or (not $need.role) (contains $need.role $of.roles) -}}
{{- $mayBeSet := include "recadero.hasSecret" (dict "root" $ "values" $of.values "option" $need.option) -}}
{{- if and $isNeeded (not (or $mayBeSet $hasOwnWaivers (has $name $waived))) -}}
{{- $_ := set $missing $name $need -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- if $missing -}}
{{- $lines := list "Recadero does not start without what keeps its data safe:" -}}
{{- range $name, $need := $missing -}}
{{- $lines = append $lines (printf "- %s: %s %s" $name $need.risk $need.remedy) -}}
{{- end -}}
{{- $waivers := concat $waived (keys $missing | sortAlpha) | join "," -}}
{{- $lines = append $lines (printf "To accept these risks instead, add: --set 'config.run-without={%s}'" $waivers) -}}
{{- fail (join "\n" $lines) -}}
{{- end -}}
{{- end -}}

{{/* Fails for an archive in a folder that is on no volume, and so ends with its pod. */}}
{{- define "recadero.requireArchiveVolume" -}}
{{- $url := include "recadero.value" (get .root.Values.config "archive-url") -}}
{{- $isMounted := false -}}
{{- range .values.extraVolumeMounts -}}
{{- if hasPrefix (printf "file://%s/" (trimSuffix "/" .mountPath)) (printf "%s/" $url) }}{{ $isMounted = true }}{{ end -}}
{{- end -}}
{{- if and (hasPrefix "file://" $url) (not $isMounted) -}}
{{- fail "config.archive-url is a folder on no volume, so the archive would end with its pod. Use a bucket, or mount one volume in all pods with extraVolumes and extraVolumeMounts." -}}
{{- end -}}
{{- end -}}
