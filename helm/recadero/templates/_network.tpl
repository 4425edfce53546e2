{{/* The servers in a comma-separated list of URLs, as JSON: a list of {to, port}. `to` is a CIDR for an IP address, `cluster`
     for the name of a Service, and `any` for other names, which a NetworkPolicy can't contain. It is `nodes` for the
     Redis servers that the URL does not name. */}}
{{- define "recadero.destinations" -}}
{{- $ports := dict "amqp" 5672 "amqps" 5671 "redis" 6379 "rediss" 6379 "redis-sentinel" 26379 "rediss-sentinel" 26379
  "http" 80 "https" 443 "smtp" 25 "smtps" 465 -}}
{{- $destinations := list -}}
{{- range splitList "," . -}}
{{- $url := trim . -}}
{{- $scheme := regexFind "^[a-z-]+" $url -}}
{{- $default := get $ports $scheme -}}
{{- if and (eq $scheme "smtp") (contains "?tls=" $url) (not (contains "?tls=none" $url)) }}{{ $default = 587 }}{{ end -}}
{{- $authority := regexReplaceAll "[/?#].*$" (regexReplaceAll "^[a-z-]+://" $url "") "" -}}
{{- range splitList ";" (regexReplaceAll "^.*@" $authority "") -}}
{{- $port := regexFind ":[0-9]+$" . | trimPrefix ":" | default $default | int -}}
{{- $host := regexReplaceAll ":[0-9]+$" . "" | trimPrefix "[" | trimSuffix "]" -}}
{{- $to := "any" -}}
{{- if contains ":" $host }}{{ $to = print $host "/128" }}
{{- else if regexMatch "^[0-9.]+$" $host }}{{ $to = print $host "/32" }}
{{- else if or (not (contains "." $host)) (regexMatch "\\.svc(\\.|$)" $host) }}{{ $to = "cluster" }}{{ end -}}
{{- $destinations = append $destinations (dict "to" $to "port" $port) -}}
{{- /* Any server may be a node of a Cluster. The rule for a Service already allows all pods. */ -}}
{{- if has $scheme (list "redis" "rediss") -}}
{{- $destinations = append $destinations (dict "to" "nodes" "port" $port "isService" (eq $to "cluster")) -}}
{{- end -}}
{{- end -}}
{{- /* Sentinels report the address of the primary, which can be that of any replica. */ -}}
{{- range get (dict "redis-sentinel" (list 6379) "rediss-sentinel" (list 6379 6380)) $scheme | default list -}}
{{- $destinations = append $destinations (dict "to" "nodes" "port" .) -}}
{{- end -}}
{{- end -}}
{{- toJson $destinations -}}
{{- end -}}

{{/* The egress rules that follow from the options. If a URL is in an existing Secret, they allow the usual ports. */}}
{{- define "recadero.serverRules" -}}
{{- $known := merge (include "recadero.secrets" . | fromJson) (include "recadero.config" . | fromJson) -}}
{{- $lists := list .Values.extraEnv -}}
{{- range .Values.roles }}{{ $lists = append $lists (.extraEnv | default list) }}{{ end -}}
{{- range $lists }}{{ range . }}{{ if .value }}{{ $_ := set $known .name .value }}{{ end }}{{ end }}{{ end -}}
{{- $usual := dict "RECADERO_AMQP_URL" (list 5671 5672) "RECADERO_REDIS_URL" (list 6379 26379) -}}
{{- if $known.RECADERO_MAIL_FROM }}{{ $_ := set $usual "RECADERO_SMTP_URL" (list 25 465 587) }}{{ end -}}
{{- if hasPrefix "s3://" (get $known "RECADERO_ARCHIVE_URL") }}{{ $_ := set $usual "AWS_ENDPOINT_URL" (list 443) }}{{ end -}}
{{- $policy := .Values.networkPolicy -}}
{{- $portsTo := dict -}}
{{- range $variable := list "RECADERO_AMQP_URL" "RECADERO_REDIS_URL" "RECADERO_SMTP_URL" "RECADERO_EGRESS_PROXY"
  "AWS_ENDPOINT_URL" "OTEL_EXPORTER_OTLP_ENDPOINT" "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT" -}}
{{- $destinations := list -}}
{{- if get $known $variable -}}
{{- $destinations = include "recadero.destinations" (get $known $variable) | fromJsonArray -}}
{{- else -}}
{{- range get $usual $variable | default list }}{{ $destinations = append $destinations (dict "to" "any" "port" .) }}{{ end -}}
{{- end -}}
{{- range $destinations -}}
{{- $to := .to -}}
{{- if and (eq $to "nodes") (not $policy.redisNodes) }}{{ $to = .isService | default false | ternary "cluster" "any" }}{{ end -}}
{{- $_ := set $portsTo $to (append (get $portsTo $to | default list) (int .port) | uniq) -}}
{{- end -}}
{{- end -}}
{{- $rules := list -}}
{{- range $to, $ports := $portsTo -}}
{{- $rule := dict "ports" list -}}
{{- range $ports }}{{ $_ := set $rule "ports" (append $rule.ports (dict "port" .)) }}{{ end -}}
{{- if eq $to "cluster" }}{{ $_ := set $rule "to" (list (dict "namespaceSelector" dict)) }}
{{- else if eq $to "nodes" }}{{ $_ := set $rule "to" $policy.redisNodes }}
{{- else if ne $to "any" }}{{ $_ := set $rule "to" (list (dict "ipBlock" (dict "cidr" $to))) }}{{ end -}}
{{- $rules = append $rules $rule -}}
{{- end -}}
{{- with $policy.redisPorts -}}
{{- $rule := dict "ports" . -}}
{{- with $policy.redisNodes }}{{ $_ := set $rule "to" . }}{{ end -}}
{{- $rules = append $rules $rule -}}
{{- end -}}
{{- toYaml $rules -}}
{{- end -}}
