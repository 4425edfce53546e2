{{- $grace := include "recadero.seconds" (index .Values.config "shutdown-grace") | int }}
{{- $checksums := dict
  "checksum/config" (include "recadero.config" . | sha256sum)
  "checksum/secrets" (include "recadero.secrets" . | sha256sum) }}
{{- with include "recadero.eventTypes" . }}{{ $_ := set $checksums "checksum/event-types" (sha256sum .) }}{{ end }}
{{- with include "recadero.sources" . }}{{ $_ := set $checksums "checksum/sources" (sha256sum .) }}{{ end }}
{{- range $component, $of := include "recadero.running" . | fromJson }}
{{- $values := $of.values }}
{{- $context := dict "root" $ "values" $values "component" $component "annotations" (deepCopy $checksums) }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $of.name }}
  namespace: {{ quote $.Release.Namespace }}
  labels:
    {{- include "recadero.labelsWith" (dict "root" $ "labels" (dict "app.kubernetes.io/component" $component)) | nindent 4 }}
  {{- with $values.deploymentAnnotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- if not $of.scaled }}
  replicas: {{ $values.replicas }}
  {{- end }}
  revisionHistoryLimit: {{ $values.revisionHistoryLimit }}
  strategy:
    {{- eq $values.strategy.type "Recreate" | ternary (omit $values.strategy "rollingUpdate") $values.strategy | toYaml | nindent 4 }}
  selector:
    matchLabels:
      {{- include "recadero.selector" $ | nindent 6 }}
      app.kubernetes.io/component: {{ $component }}
  template:
    metadata:
      # Options are read only at the start. The checksums replace the pods when options change.
      {{- include "recadero.podMetadata" $context | nindent 6 }}
    spec:
      serviceAccountName: {{ include "recadero.serviceAccount" $ }}
      {{- include "recadero.podSpec" $context | nindent 6 }}
      # The delay before SIGTERM, RECADERO_SHUTDOWN_GRACE, and the time to close all connections.
      terminationGracePeriodSeconds: {{ add $values.preStopSeconds $grace 10 }}
      {{- $selector := include "recadero.selector" $ | fromYaml }}
      {{- $_ := set $selector "app.kubernetes.io/component" $component }}
      {{- $constraints := $values.topologySpreadConstraints }}
      {{- if and $values.topologySpread (not $constraints) }}
      {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
      {{- $constraints = append $constraints (dict "topologyKey" . "whenUnsatisfiable" "ScheduleAnyway") }}
      {{- end }}
      {{- end }}
      {{- with $constraints }}
      topologySpreadConstraints:
        {{- range . }}
        {{- $defaults := dict "maxSkew" 1 "whenUnsatisfiable" "DoNotSchedule" "labelSelector" (dict "matchLabels" $selector) }}
        - {{- hasKey . "labelSelector" | ternary (merge . (omit $defaults "labelSelector")) (merge . $defaults) | toYaml | nindent 10 }}
        {{- end }}
      {{- end }}
      containers:
        - name: recadero
          {{- include "recadero.container" $context | nindent 10 }}
          args: [serve]
          envFrom:
            {{- include "recadero.envFrom" $context | nindent 12 }}
          env:
            {{- $variables := merge (dict
              "RECADERO_ROLES" $of.roles
              "RECADERO_HTTP_ADDR" "0.0.0.0:8080"
              "RECADERO_OPS_ADDR" "0.0.0.0:9464"
            ) (include "recadero.secretVariables" $ | fromJson) }}
            {{- include "recadero.env" (dict "values" $values "variables" $variables) | nindent 12 }}
          ports:
            {{- if eq $component (include "recadero.apiComponent" $) }}
            - {name: http, containerPort: 8080}
            {{- end }}
            - {name: ops, containerPort: 9464}
          {{- with $values.livenessProbe }}
          livenessProbe:
            {{- include "recadero.probe" (dict "probe" . "path" "/healthz") | nindent 12 }}
          {{- end }}
          {{- with $values.readinessProbe }}
          readinessProbe:
            {{- /* Readiness selects the pods of the Service, and the API and the console work without RabbitMQ. */}}
            {{- $path := eq $component "all" | ternary "/readyz?role=api" "/readyz" }}
            {{- include "recadero.probe" (dict "probe" . "path" $path) | nindent 12 }}
          {{- end }}
          {{- with $values.startupProbe }}
          startupProbe:
            {{- include "recadero.probe" (dict "probe" . "path" "/healthz") | nindent 12 }}
          {{- end }}
          # Before SIGTERM, wait until the Service no longer sends requests to the pod.
          lifecycle:
            preStop:
              exec: {command: [sleep, {{ $values.preStopSeconds | quote }}]}
          resources:
            {{- toYaml $values.resources | nindent 12 }}
        {{- with $values.extraContainers }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
{{- end }}
