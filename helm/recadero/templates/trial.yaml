{{- if .Values.trial.enabled }}
# NOT FOR PRODUCTION: one pod each, no data on disk, and a public password.
{{- $name := include "recadero.fullname" . }}
{{- /* The user of both images, unless the cluster chooses one. */}}
{{- $podSecurity := deepCopy .Values.podSecurityContext }}
{{- range list "runAsUser" "runAsGroup" "fsGroup" }}
{{- if get $podSecurity . }}{{ $_ := set $podSecurity . 999 }}{{ end }}
{{- end }}
{{- $servers := dict
  "rabbitmq" (dict "image" .Values.trial.rabbitmqImage "ports" (list 5672 15672 15692) "data" "/var/lib/rabbitmq" "args" list
    "probe" (list "rabbitmq-diagnostics" "-q" "check_port_connectivity"))
  "redis" (dict "image" .Values.trial.redisImage "ports" (list 6379) "data" "/data"
    "args" (list "redis-server" "--save" "" "--maxmemory" "256mb" "--maxmemory-policy" "noeviction" "--protected-mode" "no")
    "probe" (list "redis-cli" "ping")) }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-trial-rabbitmq
  namespace: {{ quote $.Release.Namespace }}
  labels:
    {{- include "recadero.labels" . | nindent 4 }}
data:
  enabled_plugins: |
    [rabbitmq_consistent_hash_exchange,rabbitmq_management,rabbitmq_prometheus].
  timestamps.conf: |
    message_interceptors.incoming.set_header_timestamp.overwrite = true
{{- range $server, $of := $servers }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-trial-{{ $server }}
  namespace: {{ quote $.Release.Namespace }}
  labels:
    {{- include "recadero.labels" $ | nindent 4 }}
spec:
  ports:
    {{- range $of.ports }}
    - {name: p{{ . }}, port: {{ . }}}
    {{- end }}
  selector:
    app.kubernetes.io/name: {{ $name }}-trial
    app.kubernetes.io/component: {{ $server }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}-trial-{{ $server }}
  namespace: {{ quote $.Release.Namespace }}
  labels:
    {{- include "recadero.labels" $ | nindent 4 }}
spec:
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels:
      app.kubernetes.io/name: {{ $name }}-trial
      app.kubernetes.io/component: {{ $server }}
  template:
    metadata:
      labels:
        app.kubernetes.io/name: {{ $name }}-trial
        app.kubernetes.io/component: {{ $server }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        {{- toYaml $podSecurity | nindent 8 }}
      containers:
        - name: {{ $server }}
          image: {{ $of.image }}
          {{- with $of.args }}
          args: {{ toJson . }}
          {{- end }}
          securityContext:
            {{- toYaml $.Values.securityContext | nindent 12 }}
          {{- if eq $server "rabbitmq" }}
          env:
            - {name: RABBITMQ_DEFAULT_USER, value: recadero}
            - {name: RABBITMQ_DEFAULT_PASS, value: recadero}
          {{- end }}
          ports:
            {{- range $of.ports }}
            - {name: p{{ . }}, containerPort: {{ . }}}
            {{- end }}
          readinessProbe:
            exec: {command: {{ toJson $of.probe }}}
            periodSeconds: 10
            timeoutSeconds: 10
          resources:
            requests: {cpu: 100m, memory: 256Mi}
            limits: {memory: 1Gi}
          volumeMounts:
            - {name: data, mountPath: {{ $of.data }}}
            - {name: tmp, mountPath: /tmp}
            {{- if eq $server "rabbitmq" }}
            - {name: config, mountPath: /etc/rabbitmq/enabled_plugins, subPath: enabled_plugins}
            - {name: config, mountPath: /etc/rabbitmq/conf.d/30-timestamps.conf, subPath: timestamps.conf}
            {{- end }}
      volumes:
        - {name: data, emptyDir: {}}
        - {name: tmp, emptyDir: {}}
        {{- if eq $server "rabbitmq" }}
        - {name: config, configMap: {name: {{ $name }}-trial-rabbitmq}}
        {{- end }}
{{- end }}
{{- end }}
