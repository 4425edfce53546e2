{{/* Checks that the schema cannot express: combinations of values. */}}
{{- define "recadero.validate" -}}
{{- $v := .Values -}}

{{- /* `helm upgrade --reuse-values` replaces values.yaml with that of the installed chart. Raise the number here and there
       when a release adds a value or changes a default. */ -}}
{{- if ne (int $v.defaultsVersion) 1 -}}
{{- fail "the values have the defaults of another version of the chart, which can be unsafe: upgrade with --reset-then-reuse-values instead of --reuse-values, and do not set defaultsVersion" -}}
{{- end -}}

{{- /* Secrets */ -}}
{{- if and $v.existingSecret (or $v.trial.enabled (compact (values $v.secrets))) -}}
{{- fail "existingSecret cannot be combined with `secrets` or `trial`: remove either" -}}
{{- end -}}
{{- range $server, $of := $v.existingSecrets -}}
{{- if and $of.name (not (compact (values (omit $of "name")))) -}}
{{- fail (printf "existingSecrets.%s.name requires at least one key of the Secret, such as existingSecrets.%s.key" $server $server) -}}
{{- end -}}
{{- end -}}
{{- range $component, $of := include "recadero.workloads" . | fromJson -}}
{{- range $option := list "amqp-url" "redis-url" "admin-tokens" -}}
{{- if not (include "recadero.hasSecret" (dict "root" $ "values" $of.values "option" $option)) -}}
{{- if ne $option "admin-tokens" -}}
{{- fail (printf "secrets.%s is missing: set it, provide %s by existingSecrets, existingSecret, extraEnv or extraEnvFrom, or set trial.enabled=true to try the chart" $option (include "recadero.variable" $option)) -}}
{{- else if contains "api" $of.roles -}}
{{- fail "secrets.admin-tokens is missing: the role api does not start without a token (create one with: openssl rand -hex 32)" -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- range $of.values.extraEnv -}}
{{- $variable := trimSuffix "_FILE" .name -}}
{{- if and (hasSuffix "_FILE" .name) (hasKey (include "recadero.secrets" $ | fromJson) $variable) -}}
{{- fail (printf "extraEnv has %s, and `secrets` has a value for %s: remove either" .name $variable) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- if $v.trial.enabled -}}
{{- if or (index $v.secrets "amqp-url") (index $v.secrets "redis-url") -}}
{{- fail "trial.enabled installs its own RabbitMQ and Redis: remove secrets.amqp-url and secrets.redis-url, or set trial.enabled=false" -}}
{{- end -}}
{{- end -}}

{{- /* URLs. Not in the schema, because its error messages would contain the secret. */ -}}
{{- $schemes := dict "amqp-url" "amqps?://" "redis-url" "rediss?(-sentinel)?://" "egress-proxy" "http://" "smtp-url" "smtps?://" -}}
{{- range $option, $begins := $schemes -}}
{{- range $place := list "secrets" "config" -}}
{{- with get (get $v $place) $option -}}
{{- if not (regexMatch (printf "^%s." $begins) .) -}}
{{- fail (printf "%s.%s must begin with %s" $place $option ($begins | replace "s?" "[s]" | replace "(-sentinel)?" "[-sentinel]")) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- if contains "@" (get $v.config $option) -}}
{{- fail (printf "config.%s contains a user or password: move it to secrets.%s" $option $option) -}}
{{- end -}}
{{- if and (get $v.config $option) (index $v.secrets $option) -}}
{{- fail (printf "config.%s and secrets.%s are both set: remove either" $option $option) -}}
{{- end -}}
{{- end -}}
{{- range $server, $scheme := dict "amqp" "amqps" "redis" "rediss" -}}
{{- $url := index $v.secrets (print $server "-url") | default (get $v.config (print $server "-url")) -}}
{{- if and (get $v.tls $server).existingSecret $url (not (hasPrefix $scheme $url)) -}}
{{- fail (printf "tls.%s has no effect without TLS: begin the URL with %s://" $server $scheme) -}}
{{- end -}}
{{- end -}}
{{- range list "admin-tokens" "token-keys" -}}
{{- $secret := . -}}
{{- range splitList "," (index $v.secrets .) -}}
{{- if and (index $v.secrets $secret) (lt (trim . | len) 32) -}}
{{- fail (printf "secrets.%s has an entry with fewer than 32 characters (create one with: openssl rand -hex 32)" $secret) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- if and (or (index $v.secrets "smtp-url") (get $v.config "smtp-url")) (not (index $v.config "mail-from")) -}}
{{- fail "secrets.smtp-url requires config.mail-from, the sender of e-mails" -}}
{{- end -}}

{{- if and $v.replaceBuiltInEventTypes (not $v.eventTypes) -}}
{{- fail "replaceBuiltInEventTypes is set and eventTypes is empty: list your event types there" -}}
{{- end -}}
{{- if gt (len (toJson $v.eventTypes)) 1048576 -}}
{{- fail "eventTypes has more than the 1 MiB of a ConfigMap: mount the file with extraVolumes, and name it in config.event-types-file" -}}
{{- end -}}
{{- if and $v.eventTypes (index $v.config "event-types-file") -}}
{{- fail "eventTypes and config.event-types-file are both set: remove either" -}}
{{- end -}}
{{- if and $v.sources (index $v.config "sources-file") -}}
{{- fail "sources and config.sources-file are both set: remove either" -}}
{{- end -}}

{{- /* Roles and scaling */ -}}
{{- if not (include "recadero.workloads" . | fromJson) -}}
{{- fail "all roles are disabled: enable at least one" -}}
{{- end -}}
{{- range $v.extraEnv -}}
{{- if and $v.stoppedRoles (eq $v.layout "single") (eq .name "RECADERO_ROLES") -}}
{{- fail "stoppedRoles has no effect, because extraEnv has RECADERO_ROLES: remove the roles there" -}}
{{- end -}}
{{- end -}}
{{- with $v.autoscaling -}}
{{- if and (ne .kind "none") (eq $v.layout "roles") (not $v.roles.deliverer.enabled) -}}
{{- fail "autoscaling requires roles.deliverer.enabled=true, because it scales the deliverers" -}}
{{- end -}}
{{- if gt (int .minReplicas) (int .maxReplicas) -}}
{{- fail (printf "autoscaling.minReplicas (%d) must not be greater than autoscaling.maxReplicas (%d)" (int .minReplicas) (int .maxReplicas)) -}}
{{- end -}}
{{- if and (eq .kind "hpa") (not .cpuPercent) (not .memoryPercent) -}}
{{- fail "autoscaling.kind=hpa requires autoscaling.cpuPercent or autoscaling.memoryPercent" -}}
{{- end -}}
{{- end -}}

{{- /* Access */ -}}
{{- if and $v.ingress.enabled (not (include "recadero.ingressHosts" . | fromJsonArray)) -}}
{{- fail "ingress.enabled requires ingress.hosts or ingress.host" -}}
{{- end -}}
{{- if and $v.httpRoute.enabled (not $v.httpRoute.parentRefs) -}}
{{- fail "httpRoute.enabled requires httpRoute.parentRefs, the Gateways" -}}
{{- end -}}
{{- range list "ingress" "httpRoute" -}}
{{- if and (get $v .).enabled (not (include "recadero.hasApi" $)) -}}
{{- fail (printf "%s.enabled requires roles.api.enabled=true, because it leads to the API" .) -}}
{{- end -}}
{{- end -}}
{{- if and $v.serviceMonitor.enabled $v.podMonitor.enabled -}}
{{- fail "serviceMonitor.enabled and podMonitor.enabled would collect all metrics twice: set only one of them" -}}
{{- end -}}

{{- if and (not $v.config.declare) $v.trial.enabled (not $v.topology.enabled) -}}
{{- fail "trial.enabled requires config.declare=true or topology.enabled=true, because its RabbitMQ has no queues yet" -}}
{{- end -}}

{{- include "recadero.requireSafety" . -}}
{{- end -}}
