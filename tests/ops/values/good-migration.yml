# The second upgrade, with settings that only the pods of one role have.
layout: roles
config: {redis-url: "rediss://redis.cache:6379", redis-prefix: hooks}
secrets:
  amqp-url: amqp://u:p@rabbitmq.mq:5672/%2f
  admin-tokens: 0123456789abcdef0123456789abcdef
existingSecrets:
  encryption: {name: recadero-keys, key: keys}
tls:
  redis: {existingSecret: redis-ca}
roles:
  deliverer:
    extraEnv: [{name: RECADERO_REDIS_PASSWORD_FILE, value: /run/redis/password}]
    extraVolumes: [{name: password, secret: {secretName: redis-password}}]
    extraVolumeMounts: [{name: password, mountPath: /run/redis}]
migration: {enabled: true}
