{{- if include "recadero.hasApi" . }}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "recadero.fullname" . }}
  namespace: {{ quote $.Release.Namespace }}
  labels:
    {{- include "recadero.labelsWith" (dict "root" . "labels" .Values.service.labels) | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  {{- range $field := list "loadBalancerClass" "loadBalancerSourceRanges" "externalTrafficPolicy" "ipFamilyPolicy" }}
  {{- with get $.Values.service $field }}
  {{- dict $field . | toYaml | nindent 2 }}
  {{- end }}
  {{- end }}
  ports:
    - name: http
      port: {{ .Values.service.port }}
      targetPort: {{ .Values.service.targetPort }}
      {{- with .Values.service.nodePort }}
      nodePort: {{ . }}
      {{- end }}
  selector:
    {{- include "recadero.selector" . | nindent 4 }}
    app.kubernetes.io/component: {{ include "recadero.apiComponent" . }}
{{- end }}
---
# Metrics and health of all pods, even if they are not ready. Headless, so that Prometheus can scrape each pod.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "recadero.job" . }}
  namespace: {{ quote $.Release.Namespace }}
  labels:
    {{- include "recadero.labelsWith" (dict "root" . "labels" (dict "app.kubernetes.io/component" "ops")) | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  ports:
    - {name: ops, port: 9464, targetPort: ops}
  selector:
    {{- include "recadero.selector" . | nindent 4 }}
