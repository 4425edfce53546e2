# A platform with its own signature and event types, and without plans.
secrets:
  amqp-url: amqp://u:p@rabbitmq.mq:5672/%2f
  redis-url: redis://redis.cache:6379
  admin-tokens: 0123456789abcdef0123456789abcdef
config:
  signature: '{"header": "X-Shop-Signature", "signed": "{time}.{body}", "time_header": "X-Shop-Time"}'
  unknown-event-types: accept
  entitled-plans: "*"
replaceBuiltInEventTypes: true
eventTypes: [{event_type: order.placed, names: {en: Order Placed}, sample: {id: 1}}]
