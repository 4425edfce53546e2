# Default values of the chart.
#
# The comment above a value describes it. In addition:
#
#   @schema {...}    constraints for values.schema.json; the type follows from the default
#   @perRole         a role can override the value: roles.deliverer.nodeSelector
#
# As a subchart, it also accepts `enabled`, for the `condition` of its parent. The chart itself does not read that value.
#
# After you change this file, run helm/values-table. It writes values.schema.json.

# Container image. Build it with deploy/Dockerfile.
image:
  # Registry, such as registry.example.com. It can also be part of the repository.
  registry: ""
  # Image repository, without the tag.
  # @schema {minLength: 1}
  repository: recadero
  # Image tag. Defaults to the appVersion of the chart.
  tag: ""
  # Image digest, such as sha256:0123…, to use instead of the tag.
  # @schema {pattern: "^(?<a_digest_like_sha256_0123>sha256:[0-9a-f]{64})?$"}
  digest: ""
  # Image pull policy.
  # @schema {enum: [Always, IfNotPresent, Never]}
  pullPolicy: IfNotPresent
  # Secrets for a private registry, by name or as {name: NAME}.
  # @schema {items: {$ref: "#/definitions/named"}}
  pullSecrets: []

# Replaces the chart name in the names of all objects.
nameOverride: ""
# Replaces the release and chart name in the names of all objects.
fullnameOverride: ""
# Labels for all objects.
commonLabels: {}

# `single` runs all roles in one Deployment. `roles` creates one Deployment per role.
# @schema {enum: [single, roles]}
layout: single

# Roles to stop in an emergency, such as [deliverer]. Their work waits.
# @schema {items: {enum: [router, deliverer, notifier]}}
stoppedRoles: []

# Number of pods with the layout `single`.
# @schema {minimum: 0}
replicas: 2
# Pod resources with the layout `single`.
resources:
  requests: {cpu: 500m, memory: 256Mi}
  limits: {memory: 1Gi}

# Settings for each role with the layout `roles`. A role can also override the values that are marked @perRole.
roles:
  # Moves events from RabbitMQ to Redis. One pod is active per queue, and the others stand by.
  router:
    # Deploy this role.
    enabled: true
    # Number of pods.
    # @schema {minimum: 0}
    replicas: 2
    # Pod resources.
    resources:
      requests: {cpu: 250m, memory: 128Mi}
      limits: {memory: 512Mi}
  # Sends events from Redis to the endpoints.
  deliverer:
    # Deploy this role.
    enabled: true
    # Number of pods.
    # @schema {minimum: 0}
    replicas: 2
    # Pod resources.
    resources:
      requests: {cpu: 500m, memory: 256Mi}
      limits: {memory: 1Gi}
  # Serves the API and the console.
  api:
    # Deploy this role.
    enabled: true
    # Number of pods.
    # @schema {minimum: 0}
    replicas: 2
    # Pod resources.
    resources:
      requests: {cpu: 100m, memory: 64Mi}
      limits: {memory: 256Mi}
  # Sends e-mails and publishes outcomes to RabbitMQ.
  notifier:
    # Deploy this role.
    enabled: true
    # Number of pods.
    # @schema {minimum: 0}
    replicas: 2
    # Pod resources.
    resources:
      requests: {cpu: 50m, memory: 64Mi}
      limits: {memory: 256Mi}

# Options of `recadero serve`, named like its flags. Empty values are treated as unset, and lists can be written as YAML
# lists. See docs/reference/configuration.md.
config:
  # `general` changes the defaults for a platform with its own event types and no plans. Values that you set win.
  # @schema {enum: ["", general]}
  preset: ""
  # What to run without, at your own risk: archive, encryption, mail or memory-limit. Otherwise the pods refuse to start
  # without it. See "What keeps data safe" in README.md.
  # @schema {$ref: "#/definitions/waivers"}
  run-without: ""
  # URL of RabbitMQ, or comma-separated URLs of its nodes, without user and password. With them, use `secrets`.
  amqp-url: ""
  # Additional root certificates for RabbitMQ. Path in the container: mount it with extraVolumes.
  amqp-ca-file: ""
  # Client certificate for RabbitMQ. Path in the container.
  amqp-client-cert-file: ""
  # Key of the client certificate for RabbitMQ. Path in the container: mount it from a Secret.
  amqp-client-key-file: ""
  # Topic exchange that publishers send events to.
  # @schema {pattern: "^(?<a_name_of_letters_digits_dots_dashes_and_underscores>[A-Za-z0-9._-]+)$"}
  amqp-exchange: recadero.events
  # Number of queues for events. Read docs/operations/upgrades.md before you change it.
  # @schema {minimum: 1, maximum: 256}
  amqp-queues: 1
  # Declare missing exchanges and queues at startup. If false, they are only checked.
  declare: true
  # Maximum number of unacknowledged events per queue. Without replicas of Redis, it is also about the most that a queue takes
  # in a second. Empty: 4096, or 512 before storage format 9.
  # @schema {type: [integer, string], maxLength: 0, minimum: 1, maximum: 65535}
  amqp-prefetch: ""
  # File that binds exchanges of other services. Path in the container: mount it with extraVolumes, or use `sources`.
  sources-file: ""
  # URL of Redis, its Sentinels or a Cluster, without user and password. With them, use `secrets`.
  redis-url: ""
  # Additional root certificates for Redis and its Sentinels. Path in the container: mount it with extraVolumes.
  redis-ca-file: ""
  # Client certificate for Redis and its Sentinels. Path in the container.
  redis-client-cert-file: ""
  # Key of the client certificate for Redis. Path in the container: mount it from a Secret.
  redis-client-key-file: ""
  # Use TLS for the Sentinels: true or false. Defaults to the setting of the primary.
  # @schema {enum: ["", "true", "false", true, false]}
  redis-sentinel-tls: ""
  # Prefix of all keys in Redis.
  # @schema {minLength: 1, not: {pattern: "[{}]"}}
  redis-prefix: recadero
  # Number of partitions of the keys in Redis. It cannot be changed after the first start.
  # @schema {minimum: 1, maximum: 1024}
  partitions: 64
  # Where an event must be stored before it is acknowledged to RabbitMQ: auto, memory, disk or replica. `auto` waits for the
  # replicas that Redis has, or else for its disk. Only `memory` accepts a Redis with neither a replica nor an append-only file.
  # @schema {enum: [auto, memory, disk, replica]}
  durability: auto
  # Also encrypt event bodies and responses in Redis. Requires encryption keys.
  encrypt-payloads: false
  # Timeout of a delivery attempt.
  # @schema {$ref: "#/definitions/duration"}
  timeout: 5s
  # Longest timeout that an endpoint can choose. Defaults to `timeout`, and must not be more than `shutdown-grace`.
  # @schema {$ref: "#/definitions/durationOrEmpty"}
  timeout-max: ""
  # Delays before the second and later attempts.
  # @schema {$ref: "#/definitions/durations"}
  retry-delays: 30s,60s,90s
  # Longest wait that a receiver can ask for with Retry-After.
  retry-after-max: 15m
  # Response statuses that count as delivered, unless an endpoint says otherwise: 200, 2xx, or a list such as "200,204".
  # Empty: 200, or 2xx with the preset.
  # @schema {type: [string, integer], pattern: "^(?<one_of_200_and_2xx_or_a_list>200|2xx|[2-5][0-9]{2}(, ?[2-5][0-9]{2})+)?$", minimum: 200, maximum: 200}
  success: ""
  # Let each endpoint choose the statuses that count as delivered.
  endpoint-success: true
  # What the status 410 (Gone) does: disable the endpoint at once, or fail the attempt like other statuses.
  gone: disable
  # What follows an event's last attempt, unless its endpoint says otherwise: drop the event, or hold it and disable the endpoint.
  # Empty: drop, or hold with the preset.
  on-exhausted: ""
  # Failed attempts allowed within the quota window. The next one disables the endpoint.
  # @schema {minimum: 0}
  quota-limit: 30
  # Length of the quota window.
  # @schema {$ref: "#/definitions/duration"}
  quota-window: 30m
  # Count failed attempts per workspace or per endpoint. Empty: workspace, or endpoint with the preset.
  # @schema {enum: ["", workspace, endpoint]}
  quota-scope: ""
  # Waits before disabled endpoints are tried again, such as 5m,15m,60m,6h, or "off" in quotes. Empty: off, or
  # 1m,5m,15m with the preset.
  recovery: ""
  # Turn `recover` on for new endpoints. Empty: false, or true with the preset.
  # @schema {enum: ["", "true", "false", true, false]}
  recover-by-default: ""
  # Send waiting events slowly at first after an endpoint was enabled.
  gentle-enable: true
  # Require the receiver at a new URL to answer a challenge before it gets events.
  verify-urls: false
  # Signature to send beside Recadero's own: github, stripe, shopify, svix, or a description in quotes, as in
  # docs/reference/custom-signature.md.
  signature: ""
  # Header User-Agent of requests to endpoints. Empty means Recadero's name and version.
  user-agent: ""
  # Name the workspace in the header X-Webhook-Workspace. Turn it off if receivers must not learn its id.
  workspace-header: true
  # Plans that include webhooks, or "*" for a platform without plans. Empty: advanced,enterprise, or "*" with the preset.
  # @schema {$ref: "#/definitions/names"}
  entitled-plans: ""
  # Plan of a workspace that was never set up.
  default-plan: none
  # Event types to accept in addition to the built-in ones.
  # @schema {$ref: "#/definitions/names"}
  extra-event-types: ""
  # What becomes of events of other types: reject, accept or ignore. Empty: reject, or accept with the preset.
  # @schema {enum: ["", reject, accept, ignore]}
  unknown-event-types: ""
  # Send accepted events of other types to endpoints that subscribe to "*". Empty: false, or true with the preset.
  # @schema {enum: ["", "true", "false", true, false]}
  all-includes-unknown: ""
  # Offer the nine built-in event types. Empty: true, or false with the preset.
  # @schema {enum: ["", "true", "false", true, false]}
  built-in-event-types: ""
  # File that describes event types. Path in the container: mount it with extraVolumes, or use `eventTypes`.
  event-types-file: ""
  # Link from a chat message to its subject, such as "https://app.example.com/{workspace}/inbox/{contact.id}".
  # @schema {$ref: "#/definitions/webUrl"}
  chat-link: ""
  # CIDRs of proxies whose X-Forwarded-For and X-Forwarded-Proto are trusted: your ingress controller's pods, such as
  # 10.20.0.0/16.
  # @schema {$ref: "#/definitions/networks"}
  trusted-proxies: ""
  # Sites that may show the console in a frame, such as https://app.example.com.
  # @schema {$ref: "#/definitions/names"}
  console-embed-origins: ""
  # Name of the platform in the console's header and in e-mails.
  console-name: Recadero
  # URL of the logo in the console's header.
  console-logo-url: ""
  # Colour of links and buttons in the console, such as "#3b3bd6".
  console-accent: ""
  # Colours of the console: auto (as the browser prefers), light or dark.
  # @schema {enum: [auto, light, dark]}
  console-theme: auto
  # Spanish of the console: es-ES (the button "Añadir webhook") or es-419 ("Agregar webhook").
  # @schema {enum: [es-ES, es-419]}
  console-spanish: es-ES
  # Words of the console and of e-mails: messaging or general. Empty: messaging, or general with the preset.
  # @schema {enum: ["", messaging, general]}
  console-wording: ""
  # Where users find webhooks in the platform, such as "Developers → Webhooks". E-mails and the sign-in page name it.
  console-menu-path: ""
  # URL of the platform's page that the console links back to.
  console-back-url: ""
  # URL of the platform's page that signs its users in to the console. Links in e-mails lead there.
  console-sign-in-url: ""
  # Maximum size of an event. Larger events are rejected.
  # @schema {$ref: "#/definitions/size"}
  max-event-bytes: 262144
  # Maximum number of endpoints per workspace.
  # @schema {minimum: 1}
  max-endpoints: 1000
  # Maximum number of attempts in progress per pod, without slow attempts.
  # @schema {minimum: 1, maximum: 1000000}
  max-inflight: 1024
  # Maximum number of slow attempts in progress per pod.
  # @schema {minimum: 0}
  max-slow: 16384
  # Maximum number of waiting events per endpoint.
  # @schema {minimum: 1}
  backlog-max-events: 100000
  # Maximum size of the waiting and dropped events per endpoint.
  # @schema {$ref: "#/definitions/size"}
  backlog-max-bytes: 64MiB
  # Let a backlog grow to fifty times these two limits while Redis has free memory. Empty: true unless a limit is
  # below its default.
  # @schema {enum: ["", "true", "false", true, false]}
  backlog-borrow: ""
  # Memory limit of each Redis primary whose maxmemory is unset or hidden, such as 4GiB.
  # @schema {$ref: "#/definitions/sizeOrEmpty"}
  redis-max-memory: ""
  # Evict the oldest events of endpoints whose own rate or receiver is too slow, if Redis would otherwise fill up and stop
  # the intake for other workspaces.
  evict-behind: true
  # Maximum time that an event waits. If empty, as long as the archive keeps it, and at least 72h.
  # @schema {$ref: "#/definitions/durationOrEmpty"}
  backlog-max-age: ""
  # Number of dropped events per endpoint to keep for resending.
  # @schema {minimum: 0}
  dropped-max-events: 10000
  # How long to keep dropped events for resending. If empty, as long as the archive keeps them, and at least 72h.
  # @schema {$ref: "#/definitions/durationOrEmpty"}
  dropped-retention: ""
  # Number of attempts to keep in the log of an endpoint.
  # @schema {minimum: 1}
  log-attempts: 500
  # Number of older deliveries in the log of an endpoint, of which only a summary is kept.
  # @schema {minimum: 0, maximum: 1000000}
  log-events: 5000
  # How long to keep attempts in the log.
  # @schema {$ref: "#/definitions/duration"}
  log-max-age: 168h
  # Number of delivered events per lane whose payload is kept.
  # @schema {minimum: 0, maximum: 100000}
  log-payloads: 50
  # Where the history of events and attempts is kept: s3://bucket/prefix. See `s3` and existingSecrets.archive.
  # @schema {pattern: "^(?<an_s3_or_file_URL>(s3://|file:///).+)?$"}
  archive-url: ""
  # How long the archive keeps events and attempts.
  # @schema {$ref: "#/definitions/duration"}
  archive-retention: 30d
  # Which events the archive keeps: those that were routed to an endpoint, or all that a subscription to * would have got.
  # @schema {enum: ["", routed, all]}
  archive-events: routed
  # How long records wait in Redis to share a file of the archive.
  # @schema {$ref: "#/definitions/duration"}
  archive-interval: 60s
  # Maximum size of the records that wait in Redis while the archive's storage is unavailable.
  # @schema {$ref: "#/definitions/size"}
  archive-buffer-bytes: 256MiB
  # How long event ids are remembered to detect duplicates.
  # @schema {$ref: "#/definitions/duration"}
  dedupe-window: 1h
  # What becomes of an event whose id is known with other content: reject it, which keeps it, or discard it.
  # @schema {enum: ["", discard, reject]}
  id-conflicts: reject
  # Allow endpoint URLs that begin with http://.
  allow-http: false
  # CIDRs of private networks that endpoints can use. The NetworkPolicy allows them, too.
  # @schema {$ref: "#/definitions/networks"}
  allow-nets: ""
  # Ports that endpoints can use. The NetworkPolicy allows the same ports.
  # @schema {$ref: "#/definitions/ports"}
  allow-ports: all
  # Name servers for endpoint hosts instead of those in /etc/resolv.conf. Add them to networkPolicy.dns, too.
  # @schema {$ref: "#/definitions/addresses"}
  name-servers: ""
  # URL of an HTTP CONNECT proxy for deliveries, without user and password.
  egress-proxy: ""
  # When a receiver cannot be reached, probe a few others that worked. If they fail too, postpone the attempt.
  egress-controls: true
  # IP addresses or CIDRs that receivers see deliveries come from. They are only shown to owners.
  # @schema {$ref: "#/definitions/names"}
  egress-addresses: ""
  # Additional root certificates for deliveries. Path in the container: mount it with extraVolumes.
  ca-file: ""
  # URL of the SMTP server without user and password, smtp:// or smtps://. With them, use `secrets`.
  smtp-url: ""
  # Additional root certificates for the SMTP server. Path in the container: mount it with extraVolumes, or use `tls`.
  smtp-ca-file: ""
  # Sender of e-mails.
  mail-from: ""
  # Public URL of the console, for links in e-mails and `console_url`. Defaults to the first host of the Ingress or
  # HTTPRoute. Set it if a load balancer in front of the Ingress terminates TLS.
  # @schema {$ref: "#/definitions/webUrl"}
  public-url: ""
  # Time to finish attempts after SIGTERM. The termination grace period of the pod is longer.
  # @schema {$ref: "#/definitions/duration"}
  shutdown-grace: 20s
  # Log level, or levels of modules such as info,recadero=debug.
  log: info
  # Log format: json or text.
  # @schema {enum: [json, text]}
  log-format: json
  # URL of the OpenTelemetry collector for traces.
  # @schema {$ref: "#/definitions/webUrl"}
  otel-exporter-otlp-endpoint: ""

# Descriptions of event types, as in docs/guides/event-types.md. The fields are `event_type`, `names`, `uses`,
# `message`, `link`, `sample`, `from_source`, `schema`, `deprecated` and `plans`.
# @schema {items: {type: object, required: [event_type]}}
eventTypes: []

# Use `eventTypes` in place of the built-in event types, instead of adding them.
replaceBuiltInEventTypes: false

# Exchanges of other services whose messages become events, as in docs/guides/sources.md. The fields are `exchange`,
# `keys`, `published_to`, `format`, `workspace`, `event_type`, `types`, `unknown_types`, `event_id`, `order_key` and
# `payload`.
# @schema {items: {type: object, required: [exchange, workspace]}}
sources: []

# The storage of config.archive-url.
s3:
  # Region of the bucket.
  region: ""
  # URL of an S3 server other than Amazon's. The NetworkPolicy allows it.
  # @schema {$ref: "#/definitions/webUrl"}
  endpoint: ""

# Name of an existing Secret to use instead of `secrets`. Its keys are environment variables.
existingSecret: ""
# Existing Secrets of single servers, with keys of your choice. They can be combined with the other ways.
existingSecrets:
  # Secret for RabbitMQ.
  amqp:
    # Name of the Secret.
    name: ""
    # Key of the URL, unless the URL is config.amqp-url.
    key: ""
    # Key of the user, as it is (not percent-encoded).
    usernameKey: ""
    # Key of the password, as it is (not percent-encoded).
    passwordKey: ""
  # Secret for Redis.
  redis:
    # Name of the Secret.
    name: ""
    # Key of the URL, unless the URL is config.redis-url.
    key: ""
    # Key of the user, as it is. Not needed for the default user.
    usernameKey: ""
    # Key of the password, as it is.
    passwordKey: ""
  # Secret with tokens.
  tokens:
    # Name of the Secret.
    name: ""
    # Key of the admin tokens.
    key: ""
    # Key of the keys for signing workspace tokens.
    signingKey: ""
  # Secret with the keys that encrypt data in Redis.
  encryption:
    # Name of the Secret.
    name: ""
    # Key of the list of keys, as in secrets.encryption-keys.
    key: ""
  # Secret for the SMTP server.
  smtp:
    # Name of the Secret.
    name: ""
    # Key of the URL, unless the URL is config.smtp-url.
    key: ""
    # Key of the user, as it is.
    usernameKey: ""
    # Key of the password, as it is.
    passwordKey: ""
  # Secret for the archive's storage. With workload identity, use serviceAccount.annotations instead.
  archive:
    # Name of the Secret.
    name: ""
    # Key of the access key's id.
    accessKeyIdKey: ""
    # Key of the secret access key.
    secretAccessKeyKey: ""
# Mount the `existingSecrets` of RabbitMQ, Redis and the SMTP server as files, so that they can change without a restart.
mountExistingSecrets: false
# Values that the chart stores in a Secret.
secrets:
  # URL of RabbitMQ, amqp:// or amqps://. Required unless it comes from another place; see README.md.
  amqp-url: ""
  # User for RabbitMQ, if it is not in the URL.
  amqp-username: ""
  # Password for RabbitMQ, if it is not in the URL. It is not percent-encoded.
  amqp-password: ""
  # URL of Redis, its Sentinels or a Cluster. Required like amqp-url.
  redis-url: ""
  # User for Redis, if it is neither in the URL nor the default user.
  redis-username: ""
  # Password for Redis, if it is not in the URL. It is not percent-encoded.
  redis-password: ""
  # User name for the Sentinels, if it is not their default user.
  redis-sentinel-username: ""
  # Password for the Sentinels.
  redis-sentinel-password: ""
  # Admin tokens, comma-separated, with at least 32 characters each. Required if the API is deployed.
  admin-tokens: ""
  # Keys for signing workspace tokens, comma-separated, with at least 32 characters each.
  token-keys: ""
  # Keys that encrypt secrets in Redis, comma-separated, each <id>:<32 bytes in base64>. The first encrypts, all decrypt.
  encryption-keys: ""
  # URL of an HTTP CONNECT proxy for deliveries.
  egress-proxy: ""
  # URL of the SMTP server, smtp:// or smtps://.
  smtp-url: ""
  # User for the SMTP server, if it is not in the URL.
  smtp-username: ""
  # Password for the SMTP server, if it is not in the URL. It is not percent-encoded.
  smtp-password: ""

# Certificates for the connections to RabbitMQ, Redis, SMTP and S3, from Secrets such as those of cert-manager. The
# chart mounts them.
tls:
  # Certificates for RabbitMQ.
  amqp:
    # Name of the Secret.
    existingSecret: ""
    # Key of the root certificates. They are trusted in addition to the system's.
    ca: ca.crt
    # Key of the client certificate, such as tls.crt.
    cert: ""
    # Key of the client certificate's private key, such as tls.key.
    key: ""
  # Certificates for Redis and its Sentinels.
  redis:
    # Name of the Secret.
    existingSecret: ""
    # Key of the root certificates. They are trusted in addition to the system's.
    ca: ca.crt
    # Key of the client certificate, such as tls.crt.
    cert: ""
    # Key of the client certificate's private key, such as tls.key.
    key: ""
  # Certificates for the SMTP server.
  smtp:
    # Name of the Secret.
    existingSecret: ""
    # Key of the root certificates. They are trusted in addition to the system's.
    ca: ca.crt
  # Certificates for the archive's S3 server (AWS_CA_BUNDLE).
  s3:
    # Name of the Secret.
    existingSecret: ""
    # Key of the root certificates. They are trusted in addition to the system's.
    ca: ca.crt

# Service for the API and the console.
service:
  # Service type.
  # @schema {enum: [ClusterIP, NodePort, LoadBalancer]}
  type: ClusterIP
  # Service port.
  # @schema {minimum: 1, maximum: 65535}
  port: 80
  # Port of the pods, by name or number. Change it to send requests through a proxy in extraContainers.
  # @schema {type: [string, integer]}
  targetPort: http
  # Port of the nodes. 0 lets Kubernetes choose one.
  # @schema {minimum: 0, maximum: 65535}
  nodePort: 0
  # Class of the load balancer.
  loadBalancerClass: ""
  # CIDRs that can connect to the load balancer. If empty, everyone can.
  loadBalancerSourceRanges: []
  # `Local` keeps the addresses of the clients.
  # @schema {enum: ["", Cluster, Local]}
  externalTrafficPolicy: ""
  # IP family policy.
  # @schema {enum: ["", SingleStack, PreferDualStack, RequireDualStack]}
  ipFamilyPolicy: ""
  # Service annotations.
  annotations: {}
  # Service labels.
  labels: {}

# Ingress for the API and the console.
ingress:
  # Create an Ingress.
  enabled: false
  # Ingress class.
  className: ""
  # Ingress annotations.
  annotations: {}
  # Ingress labels.
  labels: {}
  # Hosts, by name or as {host: NAME, paths: [{path: /, pathType: Prefix}]}.
  # @schema {items: {$ref: "#/definitions/ingressHost"}}
  hosts: []
  # Certificates: [{secretName: NAME, hosts: [NAME]}].
  # @schema {items: {type: object}}
  tls: []
  # Host name, if there is only one.
  host: ""
  # Secret with the TLS certificate for all hosts.
  tlsSecret: ""

# HTTPRoute of the Gateway API for the API and the console.
httpRoute:
  # Create an HTTPRoute.
  enabled: false
  # Gateways, such as [{name: public, namespace: gateways, sectionName: https}].
  # @schema {items: {type: object, required: [name]}}
  parentRefs: []
  # Host names.
  # @schema {items: {type: string}}
  hostnames: []
  # Filters for all requests.
  # @schema {items: {type: object}}
  filters: []
  # Whether clients use https, for config.public-url.
  https: true
  # HTTPRoute annotations.
  annotations: {}
  # HTTPRoute labels.
  labels: {}

# ServiceMonitor for the Prometheus Operator.
serviceMonitor:
  # Create a ServiceMonitor.
  enabled: false
  # Labels that your Prometheus selects ServiceMonitors by.
  labels: {}
  # Scrape interval.
  # @schema {$ref: "#/definitions/duration"}
  interval: 15s
  # Scrape timeout. Defaults to that of Prometheus.
  # @schema {$ref: "#/definitions/durationOrEmpty"}
  scrapeTimeout: ""
  # `https` if a proxy or service mesh encrypts the port for metrics.
  # @schema {enum: ["", http, https]}
  scheme: ""
  # TLS configuration, such as {caFile: /etc/prom-certs/root-cert.pem}.
  tlsConfig: {}
  # Changes to the labels of the targets.
  relabelings: []
  # Changes to the labels of the metrics.
  metricRelabelings: []

# PodMonitor for the Prometheus Operator, to use instead of the ServiceMonitor.
podMonitor:
  # Create a PodMonitor. All other settings are those of `serviceMonitor`.
  enabled: false

# PrometheusRule with the alerts in docs/runbook.md.
prometheusRule:
  # Create a PrometheusRule.
  enabled: false
  # Labels that your Prometheus selects PrometheusRules by.
  labels: {}
  # URL to put in front of `docs/runbook.md#…` in the runbook links of alerts and dashboards. Defaults to the documents on
  # docs.rs.
  runbookBase: ""
  # Names of alerts to leave out.
  # @schema {items: {$ref: "#/definitions/alert"}}
  without: []
  # Changes to alerts, by name: {RecaderoStoreFull: {for: 10m, labels: {severity: warning}}}
  # @schema {propertyNames: {$ref: "#/definitions/alert"}, additionalProperties: {type: object}}
  overrides: {}

# ConfigMaps with the dashboards, for Grafana's sidecar.
dashboards:
  # Create the ConfigMaps.
  enabled: false
  # Labels that the sidecar selects ConfigMaps by.
  labels: {grafana_dashboard: "1"}
  # ConfigMap annotations, such as the folder in Grafana.
  annotations: {}
  # A dashboard for single workspaces, made of the log in Loki.
  logs:
    # Create its ConfigMap, too.
    enabled: false
    # Labels of the log in Loki. Defaults to namespace="NAMESPACE",container="recadero".
    stream: ""

# PodDisruptionBudget for each Deployment.
podDisruptionBudget:
  # Create the PodDisruptionBudgets.
  enabled: true
  # Maximum number or percentage of unavailable pods.
  # @schema {$ref: "#/definitions/countOrPercentage"}
  maxUnavailable: 1
  # Minimum number or percentage of available pods. Replaces maxUnavailable.
  # @schema {$ref: "#/definitions/countOrPercentage"}
  minAvailable: ""
  # Whether pods that are not ready can be evicted. With AlwaysAllow, an outage of Redis or RabbitMQ does not block the
  # drain of a node. If empty, it is AlwaysAllow where Helm sees a cluster with Kubernetes 1.27 or later. With
  # `helm template`, set it yourself.
  # @schema {enum: ["", AlwaysAllow, IfHealthyBudget]}
  unhealthyPodEvictionPolicy: ""

# Autoscaling of the deliverers, or of all pods with the layout `single`.
autoscaling:
  # `none`, `hpa` (scales by CPU and memory) or `keda` (scales by backlog and attempts in progress).
  # @schema {enum: [none, hpa, keda]}
  kind: none
  # Minimum number of pods.
  # @schema {minimum: 1}
  minReplicas: 2
  # Maximum number of pods.
  # @schema {minimum: 1}
  maxReplicas: 10
  # Target CPU utilization for `hpa`, in percent of the CPU request. 0 does not scale by CPU.
  # @schema {minimum: 0}
  cpuPercent: 70
  # Target memory utilization for `hpa`, in percent of the memory request. 0 does not scale by memory.
  # @schema {minimum: 0}
  memoryPercent: 0
  # How fast to scale. Every change moves partitions between pods, so the default scales up quickly and down slowly.
  behavior:
    scaleDown:
      stabilizationWindowSeconds: 600
      policies: [{type: Pods, value: 1, periodSeconds: 120}]
  # Settings for `keda`.
  keda:
    # URL of the Prometheus that scrapes Recadero.
    # @schema {pattern: "^(?<an_http_or_https_URL>https?://.+)$"}
    serverAddress: http://prometheus-operated.monitoring.svc:9090
    # Target number of deliverable events in the backlog per pod. Events of disabled and paused endpoints do not count.
    # @schema {minimum: 1}
    backlogPerReplica: 20000
    # Target number of attempts in progress per pod. Keep it below three quarters of config.max-inflight.
    # @schema {minimum: 1}
    inflightPerReplica: 500
    # How to authenticate to Prometheus: bearer, basic, tls or custom.
    # @schema {enum: ["", bearer, basic, tls, custom]}
    authModes: ""
    # TriggerAuthentication with the credentials, such as {name: prometheus}. You can create it with extraObjects.
    authenticationRef: {}

# NetworkPolicy for the pods.
networkPolicy:
  # Create a NetworkPolicy.
  enabled: true
  # Peers that can connect to the API. If empty, everyone can.
  apiFrom: []
  # Peers that can connect to metrics and health. If empty, all pods in the cluster can.
  metricsFrom: []
  # Name servers, which can be reached on the ports 53 and 5353 (OpenShift). The IP address is NodeLocal DNSCache.
  dns:
    - namespaceSelector: {}
    - ipBlock: {cidr: 169.254.20.10/32}
  # Egress rules for RabbitMQ, Redis, the archive, the SMTP server, the proxy and the OpenTelemetry collector. If empty, they follow
  # from the URLs.
  servers: []
  # Peers with the Redis servers that the URL does not name: the other nodes of a Cluster, and the primaries that Sentinels
  # report. If empty, the port of a Redis URL is allowed on any address, unless the URL names a Service, so set this even for
  # a single server. The servers behind Sentinels are allowed on 6379, and with TLS also on 6380.
  redisNodes: []
  # Ports of those servers other than the one in the URL or, with Sentinel, 6379: [{port: 8500, endPort: 8599}].
  # @schema {items: {type: object, required: [port]}}
  redisPorts: []
  # Additional egress rules.
  extraEgress: []

# Jobs that check the new options with `recadero doctor --offline`, before an upgrade changes anything.
configCheck:
  # `upgrade`, `never`, or `always`, which includes an installation. Argo CD renders every sync as an installation.
  # @schema {enum: [upgrade, always, never]}
  when: upgrade

# Job that runs `recadero topology` before each install and upgrade. Use it with `config.declare: false`.
topology:
  # Create the Job.
  enabled: false
  # Secret with a RECADERO_AMQP_URL whose user can configure RabbitMQ. Defaults to the URL of the service.
  existingSecret: ""

# Job that runs `recadero migrate` at the start of `helm upgrade`. Enable it for a second upgrade, when all pods have the new
# release, and disable it afterwards.
migration:
  # Create the Job. After it has run, the previous release cannot use the data.
  enabled: false
  # Only report what the migration would do, and how much memory it needs.
  dryRun: false
  # Remove the keys of storage format 1, which the migration keeps.
  clean: false
  # Confirm that no process of an earlier release runs, for a Redis that does not list its clients.
  noOldProcesses: false

# ServiceAccount of the pods. They do not use the Kubernetes API.
serviceAccount:
  # Create a ServiceAccount.
  create: true
  # Name of the ServiceAccount. Defaults to the full name of the release.
  name: ""
  # ServiceAccount annotations.
  annotations: {}

# Seconds between the removal of a pod from the Service and SIGTERM.
# @schema {minimum: 0, maximum: 600}
# @perRole
preStopSeconds: 5
# Spread the pods over nodes and zones if possible.
# @perRole
topologySpread: true
# Constraints to use instead of those of topologySpread. If one has no labelSelector, it selects the pods of its
# Deployment.
# @schema {items: {type: object, required: [topologyKey]}}
# @perRole
topologySpreadConstraints: []
# Deployment strategy. The default starts a new pod and waits until it is ready before it stops an old one.
# @perRole
strategy:
  type: RollingUpdate
  rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
# Number of old ReplicaSets to keep for a rollback.
# @schema {minimum: 0}
# @perRole
revisionHistoryLimit: 10
# Deployment annotations.
# @perRole
deploymentAnnotations: {}
# Additional pod annotations.
# @perRole
podAnnotations: {}
# Additional pod labels.
# @perRole
podLabels: {}
# Security context of the pods. Set runAsUser, runAsGroup and fsGroup to null on OpenShift, which chooses them.
# @perRole
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  seccompProfile: {type: RuntimeDefault}
# Security context of the containers.
# @perRole
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
# Mount the token of the ServiceAccount, which some sidecars need.
# @perRole
automountServiceAccountToken: false
# Pod node selector.
# @perRole
nodeSelector: {}
# Pod tolerations.
# @perRole
tolerations: []
# Pod affinity.
# @perRole
affinity: {}
# Pod priority class.
# @perRole
priorityClassName: ""
# Pod runtime class.
# @perRole
runtimeClassName: ""
# Pod scheduler.
# @perRole
schedulerName: ""
# Additional entries for /etc/hosts: [{ip: 10.1.2.3, hostnames: [NAME]}].
# @schema {items: {type: object, required: [ip]}}
# @perRole
hostAliases: []
# Pod DNS policy.
# @schema {enum: ["", ClusterFirst, ClusterFirstWithHostNet, Default, None]}
# @perRole
dnsPolicy: ""
# Pod DNS configuration.
# @perRole
dnsConfig: {}
# Liveness probe. It does not depend on Redis or RabbitMQ, because a restart would not bring them back.
# @perRole
livenessProbe: {periodSeconds: 10, timeoutSeconds: 3, failureThreshold: 6}
# Readiness probe. It fails while the process cannot reach Redis. For routers and notifiers of the layout `roles`, it also
# depends on RabbitMQ.
# @perRole
readinessProbe: {periodSeconds: 5, timeoutSeconds: 3}
# Startup probe.
# @perRole
startupProbe: {periodSeconds: 1, failureThreshold: 60}
# Additional environment variables. They take precedence over all other values.
# @schema {items: {type: object, required: [name]}}
# @perRole
extraEnv: []
# Additional sources of environment variables: [{secretRef: {name: NAME}}].
# @schema {items: {type: object}}
# @perRole
extraEnvFrom: []
# Additional volumes.
# @schema {items: {type: object, required: [name]}}
# @perRole
extraVolumes: []
# Additional volume mounts.
# @schema {items: {type: object, required: [name, mountPath]}}
# @perRole
extraVolumeMounts: []
# Init containers.
# @schema {items: {type: object, required: [name]}}
# @perRole
initContainers: []
# Additional containers.
# @schema {items: {type: object, required: [name]}}
# @perRole
extraContainers: []

# Additional objects, as YAML or as text. They can contain templates, such as {{ .Release.Name }}. The chart adds no
# namespace to them.
# @schema {items: {type: [object, string]}}
extraObjects: []

# RabbitMQ and Redis for trying the chart. NOT FOR PRODUCTION: a restart loses all data, and the
# password of RabbitMQ is public. Without `secrets.admin-tokens`, the chart creates a random token. With Argo CD or
# `helm template`, that token changes each time the chart is rendered. A trial has the durability `memory`, and needs no
# archive, encryption key or mail server.
trial:
  # Deploy RabbitMQ and Redis without persistence.
  enabled: false
  # RabbitMQ image, of version 3.12 or later.
  rabbitmqImage: rabbitmq:3.13-management
  # Redis image.
  redisImage: redis:7.4

# Do not set this. It lets the chart refuse `helm upgrade --reuse-values` from a version with other defaults.
defaultsVersion: 1
