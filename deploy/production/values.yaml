# The chart's values for a new installation. docs/operations/production.md has the steps, and
# `helm show values helm/recadero` lists all values.
#
# Replace every address in example.com, and check the values that are marked "yours".

image:
  registry: registry.example.com
  # A private registry needs the name of a Secret here.
  pullSecrets: []

config:
  # These are costly to change after the first start.
  preset: general
  amqp-queues: 4
  partitions: 64
  encrypt-payloads: true

  # RabbitMQ. Separate the URLs of several nodes with commas. With TLS, write amqps://.
  amqp-url: amqp://rabbitmq.example.com:5672/%2f
  # The service's user may not declare queues: the Job of `topology` does that.
  declare: false

  # Redis. With TLS, write rediss://. With Sentinel, write redis-sentinel://one:26379;two:26379/service/0.
  redis-url: redis://redis.example.com:6379

  # E-mails to customers.
  smtp-url: smtp://mail.example.com:587?tls=required
  mail-from: webhooks@example.com

  # Where customers reach Recadero, without /console.
  public-url: https://webhooks.example.com
  # The page of your product that signs its users in to the console. Leave it empty until you have that page.
  console-sign-in-url: https://app.example.com/webhooks
  # Yours: the network of the ingress controller's pods. Otherwise all clients share the limits of one address.
  trusted-proxies: 10.244.0.0/16

  # Yours: the bucket that keeps 30 days of events, to search and resend. docs/guides/history.md says how to set it up.
  archive-url: s3://acme-webhooks/history
  archive-events: all

# The bucket's credentials belong in secrets.env, unless the pods have a workload identity.
s3:
  # Yours. For another server than Amazon's, add `endpoint`.
  region: eu-west-1

# The two Secrets that the guide creates.
existingSecret: recadero
existingSecrets:
  tokens: {name: recadero-admin, key: admin-tokens}
topology:
  enabled: true
  existingSecret: recadero-admin

ingress:
  enabled: true
  # Yours, unless the cluster has a default class.
  className: ""
  host: webhooks.example.com
  # The Secret with the host's certificate. Create it, or have cert-manager do so.
  tlsSecret: recadero-tls

# These need the Prometheus Operator. Without it, turn them off, scrape port 9464 as the job `recadero`, and load alerts.yml.
serviceMonitor:
  enabled: true
  # Yours: the labels by which your Prometheus selects these objects.
  labels: &prometheus {release: prometheus}
prometheusRule:
  enabled: true
  labels: *prometheus
dashboards:
  enabled: true
