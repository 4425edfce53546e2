# An archive on an S3 server of one's own.
config: {amqp-url: amqp://rabbitmq:5672/%2f, redis-url: redis://redis:6379, archive-url: s3://hooks/history, archive-retention: 90d}
secrets: {admin-tokens: 0123456789abcdef0123456789abcdef}
s3: {region: local, endpoint: http://10.7.0.1:8333}
existingSecrets:
  archive: {name: s3, accessKeyIdKey: id, secretAccessKeyKey: secret}
