# An example for RECADERO_SOURCES_FILE; see docs/guides/sources.md.
sources:
  - exchange: domain.events
    keys: ["billing.#"]
    workspace: {body: /tenant/id}
    event_type: {routing_key: true}
    event_id: {property: message_id}
    order_key: {header: customer}
    payload: {body: /data}
    unknown_types: ignore

  - exchange: cloud.events
    keys: ["#"]
    format: cloudevents
    workspace: {body: /tenant}
    unknown_types: ignore

  - exchange: nest.events
    keys: ["order.*"]
    format: nestjs
    workspace: {body: /data/shopId}
    event_id: {body: /data/eventId}
    unknown_types: ignore
