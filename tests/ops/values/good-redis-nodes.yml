# Sentinels with TLS, whose primaries are in a known network and on ports of their own.
secrets:
  amqp-url: amqp://u:p@rabbitmq
  redis-url: rediss-sentinel://10.5.0.1:26379/main
  admin-tokens: 0123456789abcdef0123456789abcdef
networkPolicy:
  redisNodes: [{ipBlock: {cidr: 10.4.0.0/24}}]
  redisPorts: [{port: 8500, endPort: 8599}]
