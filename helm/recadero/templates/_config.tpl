{{/* How options reach the containers. Options without secrets are in a ConfigMap. Secrets are in the release's Secret or in
     existing ones. */}}

{{/* The environment variable of an option. Those of OpenTelemetry have no prefix. */}}
{{- define "recadero.variable" -}}
{{- $upper := . | upper | replace "-" "_" -}}
{{- if hasPrefix "OTEL_" $upper }}{{ $upper }}{{ else }}RECADERO_{{ $upper }}{{ end -}}
{{- end -}}

{{/* A value as text. Helm would write large integers with an exponent. */}}
{{- define "recadero.value" -}}
{{- if kindIs "float64" . }}{{ int64 . }}
{{- else if kindIs "slice" . }}{{ range $index, $entry := . }}{{ if $index }},{{ end }}{{ include "recadero.value" $entry }}{{ end }}
{{- else }}{{ . }}{{ end -}}
{{- end -}}

{{/* A duration in whole seconds, at least 1. */}}
{{- define "recadero.seconds" -}}
{{- if hasSuffix "ms" . -}}{{ max 1 (div (trimSuffix "ms" . | int) 1000) }}
{{- else if hasSuffix "d" . -}}{{ mul (trimSuffix "d" . | int) 86400 }}
{{- else if hasSuffix "h" . -}}{{ mul (trimSuffix "h" . | int) 3600 }}
{{- else if hasSuffix "m" . -}}{{ mul (trimSuffix "m" . | int) 60 }}
{{- else -}}{{ trimSuffix "s" . | int }}
{{- end -}}
{{- end -}}

{{/* The content of the ConfigMap as JSON. */}}
{{- define "recadero.config" -}}
{{- $data := dict -}}
{{- range $option, $value := .Values.config -}}
{{- $text := include "recadero.value" $value -}}
{{- if $text }}{{ $_ := set $data (include "recadero.variable" $option) $text }}{{ end -}}
{{- end -}}
{{- with include "recadero.runWithout" . }}{{ $_ := set $data "RECADERO_RUN_WITHOUT" . }}{{ end -}}
{{- /* A trial's Redis has no disk. */ -}}
{{- if .Values.trial.enabled }}{{ $_ := set $data "RECADERO_DURABILITY" "memory" }}{{ end -}}
{{- if .Values.eventTypes }}{{ $_ := set $data "RECADERO_EVENT_TYPES_FILE" "/etc/recadero/event-types/event-types.json" }}{{ end -}}
{{- if .Values.sources }}{{ $_ := set $data "RECADERO_SOURCES_FILE" "/etc/recadero/sources/sources.json" }}{{ end -}}
{{- with .Values.s3 -}}
{{- with .region }}{{ $_ := set $data "AWS_REGION" . }}{{ end -}}
{{- with .endpoint }}{{ $_ := set $data "AWS_ENDPOINT_URL" . }}{{ end -}}
{{- end -}}
{{- with include "recadero.publicUrl" . }}{{ $_ := set $data "RECADERO_PUBLIC_URL" . }}{{ end -}}
{{- range $server, $of := .Values.tls -}}
{{- if $of.existingSecret -}}
{{- range $file, $key := dict "ca" $of.ca "client-cert" $of.cert "client-key" $of.key -}}
{{- if $key -}}
{{- $variable := ternary "AWS_CA_BUNDLE" (printf "%s-%s-file" $server $file | include "recadero.variable") (eq $server "s3") -}}
{{- $_ := set $data $variable (printf "/etc/recadero/tls/%s/%s" $server $key) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- toJson $data -}}
{{- end -}}

{{/* The file with the event types. */}}
{{- define "recadero.eventTypes" -}}
{{- $file := dict "event_types" .Values.eventTypes -}}
{{- if .Values.replaceBuiltInEventTypes }}{{ $_ := set $file "built_in" false }}{{ end -}}
{{- if .Values.eventTypes }}{{ toJson $file }}{{ end -}}
{{- end -}}

{{/* The file with the sources. It has many lines, so that the line in an error says something. */}}
{{- define "recadero.sources" -}}
{{- with .Values.sources }}{{ dict "sources" . | toPrettyJson }}{{ end -}}
{{- end -}}

{{/* The content of the release's Secret as JSON. */}}
{{- define "recadero.secrets" -}}
{{- $data := dict -}}
{{- range $option, $value := .Values.secrets -}}
{{- if $value }}{{ $_ := set $data (include "recadero.variable" $option) $value }}{{ end -}}
{{- end -}}
{{- if .Values.trial.enabled -}}
{{- $name := include "recadero.fullname" . -}}
{{- $_ := set $data "RECADERO_AMQP_URL" (printf "amqp://recadero:recadero@%s-trial-rabbitmq:5672/%%2f" $name) -}}
{{- $_ := set $data "RECADERO_REDIS_URL" (printf "redis://%s-trial-redis:6379" $name) -}}
{{- /* secret.yaml fills in the token. A random one here would change the checksum of the pods with every rendering. */ -}}
{{- if not $data.RECADERO_ADMIN_TOKENS }}{{ $_ := set $data "RECADERO_ADMIN_TOKENS" "" }}{{ end -}}
{{- end -}}
{{- toJson $data -}}
{{- end -}}

{{/* The admin token of a trial: the installed one, or else a random one. */}}
{{- define "recadero.trialToken" -}}
{{- $installed := (lookup "v1" "Secret" .Release.Namespace (include "recadero.fullname" .)).data | default dict -}}
{{- get $installed "RECADERO_ADMIN_TOKENS" | b64dec | default (randAlphaNum 48) -}}
{{- end -}}

{{- define "recadero.secretName" -}}
{{ .Values.existingSecret | default (include "recadero.fullname" .) }}
{{- end -}}

{{/* The variables from `existingSecrets` as JSON: {VARIABLE: {name, key}}. */}}
{{- define "recadero.secretReferences" -}}
{{- $references := dict -}}
{{- $variables := dict
  "amqp" (dict "key" "AMQP_URL" "usernameKey" "AMQP_USERNAME" "passwordKey" "AMQP_PASSWORD")
  "redis" (dict "key" "REDIS_URL" "usernameKey" "REDIS_USERNAME" "passwordKey" "REDIS_PASSWORD")
  "smtp" (dict "key" "SMTP_URL" "usernameKey" "SMTP_USERNAME" "passwordKey" "SMTP_PASSWORD")
  "archive" (dict "accessKeyIdKey" "AWS_ACCESS_KEY_ID" "secretAccessKeyKey" "AWS_SECRET_ACCESS_KEY")
  "tokens" (dict "key" "ADMIN_TOKENS" "signingKey" "TOKEN_KEYS")
  "encryption" (dict "key" "ENCRYPTION_KEYS") -}}
{{- range $server, $of := .Values.existingSecrets -}}
{{- range $field, $variable := get $variables $server -}}
{{- if and $of.name (get $of $field) -}}
{{- $_ := set $references (print (ternary "" "RECADERO_" (hasPrefix "AWS_" $variable)) $variable) (dict "name" $of.name "key" (get $of $field)) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- toJson $references -}}
{{- end -}}

{{/* Those of them that the pods read from files. */}}
{{- define "recadero.mountedSecrets" -}}
{{- $mounted := dict -}}
{{- range $variable, $reference := include "recadero.secretReferences" . | fromJson -}}
{{- if and $.Values.mountExistingSecrets (regexMatch "^RECADERO_(AMQP|REDIS|SMTP)_" $variable) -}}
{{- $_ := set $mounted $variable $reference -}}
{{- end -}}
{{- end -}}
{{- toJson $mounted -}}
{{- end -}}

{{/* The variables that give `existingSecrets` to the pods, as JSON: references, and paths of files. */}}
{{- define "recadero.secretVariables" -}}
{{- $variables := include "recadero.secretReferences" . | fromJson -}}
{{- range $variable, $_ := include "recadero.mountedSecrets" . | fromJson -}}
{{- $_ := unset $variables $variable -}}
{{- $_ := set $variables (print $variable "_FILE") (print "/etc/recadero/credentials/" $variable) -}}
{{- end -}}
{{- toJson $variables -}}
{{- end -}}

{{/* Environment variables: `variables` by name, each a text or a reference {name, key} to a Secret, and then extraEnv, which
     takes precedence. No name appears twice, because Kubernetes refuses that. */}}
{{- define "recadero.env" -}}
{{- $extra := list -}}
{{- range .values.extraEnv }}{{ $extra = append $extra .name }}{{ end -}}
{{- $env := list -}}
{{- range $name, $value := .variables -}}
{{- if has $name $extra -}}
{{- else if kindIs "map" $value -}}
{{- $env = append $env (dict "name" $name "valueFrom" (dict "secretKeyRef" $value)) -}}
{{- else -}}
{{- $env = append $env (dict "name" $name "value" $value) -}}
{{- end -}}
{{- end -}}
{{- concat $env .values.extraEnv | toYaml -}}
{{- end -}}

{{/* Whether a component gets an option with a secret, from any of the places that can provide it. */}}
{{- define "recadero.hasSecret" -}}
{{- $variable := include "recadero.variable" .option -}}
{{- $values := .values -}}
{{- $isSet := or $values.existingSecret $values.extraEnvFrom (index $values.secrets .option) (get $values.config .option) -}}
{{- if $values.trial.enabled }}{{ $isSet = true }}{{ end -}}
{{- if hasKey (include "recadero.secretReferences" .root | fromJson) $variable }}{{ $isSet = true }}{{ end -}}
{{- range $values.extraEnv }}{{ if has .name (list $variable (print $variable "_FILE")) }}{{ $isSet = true }}{{ end }}{{ end -}}
{{- if $isSet }}yes{{ end -}}
{{- end -}}
