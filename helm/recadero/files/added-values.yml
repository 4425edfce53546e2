# The defaults of the values that later releases added, for `helm upgrade --reuse-values` from an earlier one. The tests
# compare them with values.yaml.

image: {registry: '', digest: ''}
commonLabels: {}
config: {amqp-url: '', amqp-ca-file: '', amqp-client-cert-file: '', amqp-client-key-file: '', redis-url: '', redis-ca-file: '',
  redis-client-cert-file: '', redis-client-key-file: '', redis-sentinel-tls: '', encrypt-payloads: false, retry-after-max: 15m,
  sources-file: '',
  gone: disable, recovery: '', gentle-enable: true, verify-urls: false, event-types-file: '', trusted-proxies: '', console-embed-origins: '',
  console-name: Recadero, console-logo-url: '', console-accent: '', console-theme: auto, console-spanish: es-ES, console-back-url: '',
  log-events: 5000, name-servers: '', egress-proxy: '', smtp-url: '', redis-max-memory: '', evict-behind: true}
eventTypes: []
sources: []
existingSecrets:
  amqp: {name: '', key: '', usernameKey: '', passwordKey: ''}
  redis: {name: '', key: '', usernameKey: '', passwordKey: ''}
  tokens: {name: '', key: '', signingKey: ''}
  encryption: {name: '', key: ''}
  smtp: {name: '', key: '', usernameKey: '', passwordKey: ''}
secrets: {amqp-username: '', amqp-password: '', redis-username: '', redis-password: '', redis-sentinel-username: '', redis-sentinel-password: '',
  encryption-keys: '', smtp-username: '', smtp-password: ''}
tls:
  amqp: {existingSecret: '', ca: ca.crt, cert: '', key: ''}
  redis: {existingSecret: '', ca: ca.crt, cert: '', key: ''}
  smtp: {existingSecret: '', ca: ca.crt}
  s3: {existingSecret: '', ca: ca.crt}
service:
  targetPort: http
  nodePort: 0
  loadBalancerClass: ''
  loadBalancerSourceRanges: []
  externalTrafficPolicy: ''
  ipFamilyPolicy: ''
  labels: {}
ingress:
  labels: {}
  hosts: []
  tls: []
httpRoute:
  enabled: false
  parentRefs: []
  hostnames: []
  filters: []
  https: true
  annotations: {}
  labels: {}
serviceMonitor:
  scrapeTimeout: ''
  scheme: ''
  tlsConfig: {}
  relabelings: []
  metricRelabelings: []
podMonitor: {enabled: false}
dashboards:
  logs: {enabled: false, stream: ''}
podDisruptionBudget: {minAvailable: ''}
autoscaling:
  memoryPercent: 0
  behavior:
    scaleDown:
      stabilizationWindowSeconds: 600
      policies:
      - {type: Pods, value: 1, periodSeconds: 120}
  keda:
    authModes: ''
    authenticationRef: {}
networkPolicy:
  extraEgress: []
topologySpreadConstraints: []
strategy:
  type: RollingUpdate
  rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
revisionHistoryLimit: 10
deploymentAnnotations: {}
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  seccompProfile: {type: RuntimeDefault}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
automountServiceAccountToken: false
runtimeClassName: ''
schedulerName: ''
hostAliases: []
dnsPolicy: ''
dnsConfig: {}
livenessProbe: {periodSeconds: 10, timeoutSeconds: 3, failureThreshold: 6}
readinessProbe: {periodSeconds: 5, timeoutSeconds: 3}
startupProbe: {periodSeconds: 1, failureThreshold: 60}
extraEnvFrom: []
initContainers: []
extraContainers: []
extraObjects: []
