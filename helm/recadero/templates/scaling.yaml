{{- if .Values.podDisruptionBudget.enabled }}
{{- range $component, $of := include "recadero.running" . | fromJson }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $of.name }}
  namespace: {{ quote $.Release.Namespace }}
  labels:
    {{- include "recadero.labels" $ | nindent 4 }}
spec:
  {{- if ne (toString $.Values.podDisruptionBudget.minAvailable) "" }}
  minAvailable: {{ $.Values.podDisruptionBudget.minAvailable }}
  {{- else }}
  maxUnavailable: {{ $.Values.podDisruptionBudget.maxUnavailable }}
  {{- end }}
  {{- /* Helm knows the kinds of a cluster only if it has asked one. Otherwise the version is a guess. */}}
  {{- $cluster := $.Capabilities }}
  {{- $isSupported := and ($cluster.APIVersions.Has "policy/v1/PodDisruptionBudget") (semverCompare ">=1.27.0-0" $cluster.KubeVersion.Version) }}
  {{- with $.Values.podDisruptionBudget.unhealthyPodEvictionPolicy | default (ternary "AlwaysAllow" "" $isSupported) }}
  unhealthyPodEvictionPolicy: {{ . }}
  {{- end }}
  selector:
    matchLabels:
      {{- include "recadero.selector" $ | nindent 6 }}
      app.kubernetes.io/component: {{ $component }}
{{- end }}
{{- end }}
{{- if and (eq .Values.autoscaling.kind "hpa") (include "recadero.scaled" .) }}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: {{ include "recadero.scaled" . }}
  namespace: {{ quote $.Release.Namespace }}
  labels:
    {{- include "recadero.labels" . | nindent 4 }}
spec:
  scaleTargetRef:
    apiVersion: apps/v1
    kind: Deployment
    name: {{ include "recadero.scaled" . }}
  minReplicas: {{ .Values.autoscaling.minReplicas }}
  maxReplicas: {{ .Values.autoscaling.maxReplicas }}
  metrics:
    {{- range $resource, $percent := dict "cpu" .Values.autoscaling.cpuPercent "memory" .Values.autoscaling.memoryPercent }}
    {{- if $percent }}
    - type: Resource
      resource:
        name: {{ $resource }}
        target: {type: Utilization, averageUtilization: {{ $percent }}}
    {{- end }}
    {{- end }}
  {{- with .Values.autoscaling.behavior }}
  behavior:
    {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}
{{- if and (eq .Values.autoscaling.kind "keda") (include "recadero.scaled" .) }}
{{- $keda := .Values.autoscaling.keda }}
{{- $mine := printf `namespace="%s",job="%s"` .Release.Namespace (include "recadero.job" .) }}
---
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata:
  name: {{ include "recadero.scaled" . }}
  namespace: {{ quote $.Release.Namespace }}
  labels:
    {{- include "recadero.labels" . | nindent 4 }}
spec:
  scaleTargetRef:
    name: {{ include "recadero.scaled" . }}
  minReplicaCount: {{ .Values.autoscaling.minReplicas }}
  maxReplicaCount: {{ .Values.autoscaling.maxReplicas }}
  {{- with .Values.autoscaling.behavior }}
  advanced:
    horizontalPodAutoscalerConfig:
      behavior:
        {{- toYaml . | nindent 8 }}
  {{- end }}
  triggers:
    {{- range $query, $threshold := dict
      (printf `sum(recadero_backlog_events{%s,status="enabled"})` $mine) $keda.backlogPerReplica
      (printf `sum(recadero_deliveries_inflight{%s,pool="healthy"})` $mine) $keda.inflightPerReplica }}
    - type: prometheus
      metricType: AverageValue
      metadata:
        serverAddress: {{ $keda.serverAddress }}
        query: {{ $query }}
        threshold: {{ include "recadero.value" $threshold | quote }}
        {{- with $keda.authModes }}
        authModes: {{ . }}
        {{- end }}
      {{- with $keda.authenticationRef }}
      authenticationRef:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- end }}
{{- end }}
