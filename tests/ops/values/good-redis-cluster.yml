# A Redis Cluster that is named by the address of one node.
secrets:
  amqp-url: amqp://u:p@rabbitmq
  redis-url: redis://10.4.0.1:7000
  admin-tokens: 0123456789abcdef0123456789abcdef
