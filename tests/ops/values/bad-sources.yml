# error: sources and config.sources-file are both set
secrets:
  amqp-url: amqp://u:p@rabbitmq.mq:5672/%2f
  redis-url: redis://redis.cache:6379
  admin-tokens: 0123456789abcdef0123456789abcdef
config: {sources-file: /etc/recadero/sources.yaml}
sources: [{exchange: a, keys: [b], format: cloudevents, workspace: {value: acme}}]
