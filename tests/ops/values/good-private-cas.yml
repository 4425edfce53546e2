# A mail relay and an S3 server with certificates of a private CA.
config:
  amqp-url: amqp://rabbitmq.mq:5672/%2f
  redis-url: redis://redis.cache:6379
  smtp-url: smtps://relay.mail
  mail-from: hooks@example.com
  public-url: https://hooks.example.com
  archive-url: s3://history
secrets: {admin-tokens: 0123456789abcdef0123456789abcdef}
tls:
  smtp: {existingSecret: relay-ca}
  s3: {existingSecret: storage-ca, ca: root.pem}
