{{- /* The files contain the selector of Docker Compose, the default age limit and the published runbook. */}}
{{- $runbook := "https://docs.rs/crate/recadero/latest/source/" }}
{{- $runbookBase := .Values.prometheusRule.runbookBase | default $runbook }}
{{- if .Values.prometheusRule.enabled }}
{{- $selector := printf `namespace="%s",job="%s"` .Release.Namespace (include "recadero.job" .) }}
{{- $ageLimit := 259200 }}
{{- if index .Values.config "backlog-max-age" }}
{{- $ageLimit = index .Values.config "backlog-max-age" | include "recadero.seconds" }}
{{- else if not (has "archive" (include "recadero.runWithout" . | splitList ",")) }}
{{- $ageLimit = index .Values.config "archive-retention" | include "recadero.seconds" | max $ageLimit }}
{{- end }}
{{- $text := .Files.Get "files/alerts.yml" | replace `job="recadero"` $selector | replace "* 2592000" (print "* " $ageLimit) }}
{{- $rules := $text | replace $runbook $runbookBase | fromYaml }}
{{- $without := .Values.prometheusRule.without | default list }}
{{- $overrides := .Values.prometheusRule.overrides | default dict }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "recadero.fullname" . }}
  namespace: {{ quote $.Release.Namespace }}
  labels:
    {{- include "recadero.labelsWith" (dict "root" $ "labels" .Values.prometheusRule.labels) | nindent 4 }}
spec:
  groups:
    {{- range $rules.groups }}
    - name: {{ .name }}
      rules:
        {{- range .rules }}
        {{- $alert := .alert | default "" }}
        {{- if not (has $alert $without) }}
        {{- $rule := mergeOverwrite . (deepCopy (get $overrides $alert | default dict)) }}
        - {{- toYaml $rule | nindent 10 }}
        {{- end }}
        {{- end }}
    {{- end }}
{{- end }}
{{- if .Values.dashboards.enabled }}
{{- $fullname := include "recadero.fullname" . }}
{{- $release := print .Release.Namespace "/" $fullname }}
{{- $stream := .Values.dashboards.logs.stream | default (printf `namespace="%s",container="recadero"` .Release.Namespace) }}
{{- $variables := dict "namespace" .Release.Namespace "job" (include "recadero.job" .) "stream" $stream }}
{{- $folders := ternary "{dashboards,dashboards-loki}" "dashboards" .Values.dashboards.logs.enabled }}
{{- range $path, $_ := .Files.Glob (printf "files/%s/*.json" $folders) }}
{{- $name := base $path | trimSuffix ".json" }}
{{- $dashboard := $.Files.Get $path | replace $runbook $runbookBase | fromJson }}
{{- /* Grafana needs a unique uid and title for each dashboard, and its sidecar a unique name for each file. */}}
{{- $_ := set $dashboard "uid" (printf "%s-%s" $dashboard.uid (sha256sum $release | trunc 8)) }}
{{- $_ := set $dashboard "title" (printf "%s (%s)" $dashboard.title $release) }}
{{- $_ := set $dashboard "tags" (list "recadero" $release) }}
{{- range $dashboard.links }}
{{- $_ := set . "tags" (list $release) }}
{{- end }}
{{- range $variable := $dashboard.templating.list }}
{{- with get $variables $variable.name }}
{{- $_ := set $variable "current" (dict "text" . "value" .) }}
{{- if eq $variable.type "textbox" }}{{ $_ := set $variable "query" . }}{{ end }}
{{- end }}
{{- end }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $fullname }}-{{ $name }}
  namespace: {{ quote $.Release.Namespace }}
  labels:
    {{- include "recadero.labelsWith" (dict "root" $ "labels" $.Values.dashboards.labels) | nindent 4 }}
  {{- with $.Values.dashboards.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
data:
  {{ $release | replace "/" "-" }}-{{ $name }}.json: {{ $dashboard | toRawJson | toJson }}
{{- end }}
{{- end }}
