# A source, and a Job that binds it.
secrets:
  amqp-url: amqp://u:p@rabbitmq.mq:5672/%2f
  redis-url: redis://redis.cache:6379
  admin-tokens: 0123456789abcdef0123456789abcdef
sources:
  - exchange: domain.events
    keys: ["message.#"]
    workspace: {routing_key: 2}
    event_type: {body: /type}
    event_id: random
    unknown_types: ignore
    payload: {body: /data}
topology: {enabled: true}
