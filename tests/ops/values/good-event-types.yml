# An event type that is not built in, and a Job that declares the topology.
secrets:
  amqp-url: amqp://u:p@rabbitmq.mq:5672/%2f
  redis-url: redis://redis.cache:6379
  admin-tokens: 0123456789abcdef0123456789abcdef
eventTypes:
  - event_type: order.placed
    names: {en: Order Placed, es: Pedido Realizado}
    sample: {order: {id: 1, total: 12.5}}
    message: {en: "Order {order.id}", es: "Pedido {order.id}"}
    schema: {required: [order]}
    plans: [enterprise]
topology: {enabled: true}
