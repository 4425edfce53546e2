//! The AsyncAPI 3 document of the AMQP interface, for code generators, catalogues and the manual's reference.
//!
//! It is generated from what the code uses: names and enumerations from `recadero-core`, the schema of an outcome
//! from the type that is published, and the schema of an event from its sample. So it cannot differ from the code.
//!
//! A sample does not show which fields are optional. The schemas of events therefore require no field and allow unknown
//! ones, and so does the service.
//!
//! Rejected: an AsyncAPI crate. The existing ones only know version 2, and `serde_json` is enough to write the
//! document.

use recadero_core::events::event::RejectReason;
use recadero_core::events::event_types::{Description, EventTypes, relocate_references};
use recadero_core::events::message::{
    CONTACT_HEADER, PUBLISHED_HEADER, SOURCE_HEADER, TRACEPARENT_HEADER, WORKSPACE_HEADER,
};
use recadero_core::ids::{EVENT_ID_PATTERN, EventType, WORKSPACE_PATTERN};
use recadero_core::messaging::publisher::{DEFAULT_EXCHANGE, OUTCOMES};
use recadero_core::messaging::rejects::{
    DETAIL_HEADER, EXPIRATION_HEADER, OMITTED_HEADER, REASON_HEADER, REJECTED, REJECTED_AT_HEADER, REPAIRED_HEADER,
    USER_HEADER,
};
use recadero_core::reporting::audit::AuditAction;
use recadero_core::reporting::notice::{DisableReason, DropReason, EnableReason, NoticeKind, WarningReason};
use recadero_notify::outcome::{AuditMessage, Outcome, example_audit_message, example_message, routing_key};
use serde_json::{Map, Value, json};
use utoipa::PartialSchema;

/// The version of the AsyncAPI bindings for AMQP 0-9-1.
const BINDING: &str = "0.3.0";

/// W3C Trace Context, version 00.
const TRACEPARENT_PATTERN: &str = "^00-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f]{2}$";

/// The event type of an installation that describes none.
const EXAMPLE_TYPE: &str = "order.paid";

const DESCRIPTION: &str = "Recadero delivers events to webhooks, in order. Upstream services publish events to \
RabbitMQ, and Recadero publishes outcomes and rejected messages there.

Publish with publisher confirms, and make messages persistent (`delivery_mode` 2) and mandatory. An event that \
RabbitMQ has confirmed is delivered, in order, to every endpoint that subscribes to it. If that fails, the event is \
dropped and reported.

Exchanges and queues have their default names here.";

const EVENT_RULES: &str = "\
The body is one JSON object in UTF-8. Fields that Recadero does not know are delivered unchanged.

- An object cannot have the same key twice, even if the two are escaped differently.
- Half of a surrogate pair is delivered as written. In `event_id`, it is invalid.
- Workspace and event ids cannot be `.` or `..`. A routing key or an id that is not UTF-8 is rejected. Other \
properties and headers may contain any bytes.
- Leave out `priority` or set it to 4, because RabbitMQ 4 reorders by it. An event with another one is still delivered.
- Do not set `expiration`, because an expired event is not delivered.

RabbitMQ 4 also accepts AMQP 1.0. Send to the address `/exchanges/recadero.events/EVENT_TYPE`, with `workspace_id` \
as an application property. The body is JSON in a string, in a binary value or in data sections. Other values, such \
as maps, are rejected as `not_json`. Give application properties and annotations as strings, integers or booleans. \
RabbitMQ cannot convert a `uuid` or a `char` there, and such a message blocks its queue.";

const DEAD_LETTERS: &str = "\
RabbitMQ itself moves two kinds of messages there, which lack Recadero's headers:

- A message that outlives its `expiration` or a policy's `message-ttl`. It is listed with the reason `expired`, and \
a replay removes its `expiration`.
- A rejected message that Recadero cannot publish, for example during an alarm, or whose body exceeds 16 MiB. It \
has `x-first-death-reason: rejected`. `GET /v1/rejected` and the log still show the reason.";

/// The document of an installation with these event types. Those without a description are left out.
pub fn document(types: &EventTypes) -> Value {
    let (mut messages, mut schemas) = (Map::new(), Map::new());
    // Without any description, one example shows the form that all events have.
    let example = [Description::bare(EventType::trusted(EXAMPLE_TYPE))];
    let described = if types.descriptions().is_empty() { &example } else { types.descriptions() };
    for description in described {
        messages.insert(description.event_type.to_string(), event_message(description));
        schemas.insert(description.event_type.to_string(), event_schema(description));
    }
    for kind in NoticeKind::OUTCOMES {
        messages.insert(kind.as_str().to_owned(), outcome_message(kind));
    }
    messages.insert(REJECTED.to_owned(), rejected_message());
    schemas.insert("EventHeaders".to_owned(), event_headers());
    schemas.insert("RejectedHeaders".to_owned(), rejected_headers());
    schemas.insert("Outcome".to_owned(), serde_json::to_value(Outcome::schema()).expect("a schema is JSON"));
    schemas.insert("AuditEntry".to_owned(), serde_json::to_value(AuditMessage::schema()).expect("a schema is JSON"));
    let mut channels = channels(described);
    if types.descriptions().is_empty() {
        channels["events"]["parameters"]["event_type"] =
            json!({"description": "The event type.", "examples": [EXAMPLE_TYPE]});
    }
    json!({
        "asyncapi": "3.0.0",
        "info": {
            "title": "Recadero",
            "version": env!("CARGO_PKG_VERSION"),
            "description": DESCRIPTION,
            "license": {"name": "Apache-2.0"},
        },
        "defaultContentType": "application/json",
        "servers": {"rabbitmq": {
            "host": "127.0.0.1:5672",
            "pathname": "/%2f",
            "protocol": "amqp",
            "protocolVersion": "0.9.1",
            "description": "RabbitMQ (`RECADERO_AMQP_URL`)",
        }},
        "channels": channels,
        "operations": operations(),
        "components": {"messages": messages, "schemas": schemas},
    })
}

fn channels(described: &[Description]) -> Value {
    let topic = |name: &str| {
        let exchange = exchange(name, "topic");
        json!({"amqp": {"is": "routingKey", "exchange": exchange, "bindingVersion": BINDING}})
    };
    let queue = json!({"name": REJECTED, "durable": true, "exclusive": false, "autoDelete": false, "vhost": "/"});
    let event_types: Vec<_> = described.iter().map(|it| it.event_type.as_str()).collect();
    let kinds = NoticeKind::OUTCOMES.map(NoticeKind::as_str);
    let audited = AuditAction::ALL.iter().copied().map(routing_key);
    let outcomes = kinds.iter().filter(|kind| **kind != NoticeKind::Audit.as_str());
    let routing_keys: Vec<_> = outcomes.map(|kind| (*kind).to_owned()).chain(audited).collect();
    json!({
        "events": {
            "address": "{event_type}",
            "title": "Events",
            "description": format!(
                "The topic exchange `{DEFAULT_EXCHANGE}`. Only Recadero binds queues to it, each with a single active \
                 consumer.\n\n{EVENT_RULES}"
            ),
            "parameters": {"event_type": {
                "description": "The event type: one of these, or one from `RECADERO_EXTRA_EVENT_TYPES`.",
                "enum": event_types,
            }},
            "messages": refs("components/messages", &event_types),
            "bindings": topic(DEFAULT_EXCHANGE),
        },
        "outcomes": {
            "address": "{type}",
            "title": "Outcomes",
            "description": format!(
                "The topic exchange `{OUTCOMES}`. To receive outcomes, bind a queue of your own. This is optional."
            ),
            "parameters": {"type": {"description": "The type of the outcome.", "enum": routing_keys}},
            "messages": refs("components/messages", &kinds),
            "bindings": topic(OUTCOMES),
        },
        "rejected": {
            "address": REJECTED,
            "title": "Rejected messages",
            "description": format!(
                "The fanout exchange `{REJECTED}` and the quorum queue of the same name. `recadero rejected` lists and \
                 replays the messages. Recadero checks for these reasons, in this order:\n\n{}\n\n{DEAD_LETTERS}",
                RejectReason::ALL.map(|reason| format!("- `{}`: {}", reason.as_str(), meaning(reason))).join("\n")
            ),
            "messages": refs("components/messages", &[REJECTED]),
            "bindings": {"amqp": {"is": "queue", "queue": queue, "bindingVersion": BINDING}},
        },
    })
}

fn operations() -> Value {
    let mandatory = json!({"amqp": {"deliveryMode": 2, "mandatory": true, "bindingVersion": BINDING}});
    let optional = json!({"amqp": {"deliveryMode": 2, "mandatory": false, "bindingVersion": BINDING}});
    let operation = |action: &str, channel: &str, summary: &str, bindings: &Value| {
        let channel = json!({"$ref": format!("#/channels/{channel}")});
        json!({"action": action, "channel": channel, "summary": summary, "bindings": bindings})
    };
    json!({
        "receiveEvent": operation(
            "receive", "events",
            "Receives an event, and acknowledges it once it is stored in every lane that it belongs to. If the same id \
             arrives again within `RECADERO_DEDUPE_WINDOW`, the event is not delivered again. If its type or \
             body differs, it is rejected.",
            &mandatory,
        ),
        "sendOutcome": operation(
            "send", "outcomes",
            "Publishes an outcome at least once, always with the same `message_id`.",
            &optional,
        ),
        "sendRejected": operation(
            "send", "rejected",
            "Publishes a message that can never be delivered, with its properties and body unchanged.",
            &mandatory,
        ),
    })
}

fn event_message(description: &Description) -> Value {
    let Description { event_type, names, uses, sample, deprecated, .. } = description;
    let mut summary = format!("{} ({}).", names.en, names.es);
    if !uses.en.is_empty() {
        summary.push_str(&format!(" Typical uses: {}.", uses.en));
    }
    let mut message = json!({
        "name": event_type,
        "title": names.en,
        "summary": summary,
        "contentType": "application/json",
        "headers": schema_ref("EventHeaders"),
        "payload": schema_ref(event_type.as_str()),
        "bindings": message_binding(event_type.as_str()),
        "examples": [{
            "headers": {WORKSPACE_HEADER: "acme"},
            "payload": serde_json::from_str::<Value>(sample).expect("a sample is JSON"),
        }],
        "x-amqp-properties": {
            "message_id": {
                "description": "The event's id: 1 to 128 visible ASCII characters. It is ignored if the body has \
                                `event_id`, because some clients fill in this property by themselves.",
                "type": "string", "pattern": EVENT_ID_PATTERN,
            },
            "delivery_mode": {"const": 2},
            "content_encoding": {
                "description": "Needed only for a body in raw `deflate`. Recadero recognises gzip and zlib by the \
                                first bytes, and stops decompressing at the size limit for events. Receivers get the \
                                plain JSON, without a byte order mark.",
                "type": "string",
            },
        },
    });
    if *deprecated {
        // AsyncAPI only has this field for schemas.
        message["x-deprecated"] = true.into();
    }
    message
}

fn event_schema(description: &Description) -> Value {
    let mut schema = description.schema_or_shape();
    relocate_references(&mut schema, &format!("#/components/schemas/{}", description.event_type));
    schema["title"] = description.names.en.as_str().into();
    if !description.has_type_and_id() {
        return schema;
    }
    // The schema of the catalogue describes delivered events. Publishers may leave these fields out.
    if let Some(required) = schema.get_mut("required").and_then(Value::as_array_mut) {
        required.retain(|field| field != "event_type" && field != "event_id");
    }
    schema["properties"]["event_type"] = json!({
        "description": "Recadero adds this field at the end if it is missing.", "const": description.event_type,
    });
    schema["properties"]["event_id"] = json!({
        "description": "If this field is missing, Recadero adds it at the end, from the property `message_id`.",
        "type": "string", "pattern": EVENT_ID_PATTERN,
    });
    schema
}

fn event_headers() -> Value {
    json!({
        "type": "object",
        "required": [WORKSPACE_HEADER],
        "properties": {
            WORKSPACE_HEADER: {
                "description": "The workspace of the event. If there are several queues, all publishers of a workspace \
                                must use the same type, string or integer, because RabbitMQ hashes the type with \
                                the value. UTF-8 bytes are accepted too.",
                "oneOf": [{"type": "string", "pattern": WORKSPACE_PATTERN}, {"type": "integer"}],
            },
            CONTACT_HEADER: {
                "description": "The contact that the event is about. It selects the lane if an endpoint has several. \
                                Defaults to `contact.id` in the body.",
                "type": ["string", "integer"],
            },
            PUBLISHED_HEADER: {
                "description": "When the event was published, in Unix milliseconds. Recadero uses it to measure the time \
                                in RabbitMQ. A time in the future, or more than a year ago, is ignored.",
                "type": "integer",
            },
            TRACEPARENT_HEADER: {
                "description": "W3C Trace Context. Deliveries continue the trace.",
                "type": "string", "pattern": TRACEPARENT_PATTERN,
            },
        },
    })
}

fn rejected_message() -> Value {
    json!({
        "name": REJECTED,
        "title": "Rejected message",
        "summary": "A message that is not a valid event, as it was published, with the reason.",
        "contentType": "application/octet-stream",
        "headers": schema_ref("RejectedHeaders"),
        "payload": {"description": "Any bytes."},
        "bindings": message_binding(REJECTED),
        "examples": [{"headers": {
            REASON_HEADER: RejectReason::MissingWorkspaceId.as_str(),
            DETAIL_HEADER: "there is no header workspace_id",
        }}],
    })
}

fn meaning(reason: RejectReason) -> &'static str {
    match reason {
        RejectReason::InvalidProperties => "the properties are too large, malformed, or nested too deeply",
        RejectReason::TooLarge => "the body is larger than `RECADERO_MAX_EVENT_BYTES`",
        RejectReason::NotJson => "the body is not valid JSON; the detail has the cause and the byte, counted from 0",
        RejectReason::NotAnObject => "the body is JSON, but not an object",
        RejectReason::MissingWorkspaceId => "the message names no workspace",
        RejectReason::InvalidWorkspaceId => "the workspace's id has invalid characters or an invalid length",
        RejectReason::MissingEventId => "there is neither a `message_id` nor an `event_id`",
        RejectReason::EventIdMismatch => {
            "these two differ; only messages that were rejected by an earlier release have this reason"
        }
        RejectReason::InvalidEventId => "the event's id has invalid characters or an invalid length",
        RejectReason::EventTypeMismatch => "the body's `event_type` differs from the routing key",
        RejectReason::UnknownEventType => "this installation does not accept the type",
        RejectReason::MissingEventType => "a source's message has no text where its type should be",
        RejectReason::MissingPayload => "a source's message has nothing where its payload should be",
        RejectReason::IdConflict => "the id is known with other content; publish the event with a new id",
        RejectReason::StoreError => "Redis keeps refusing this event while it accepts others",
    }
}

fn rejected_headers() -> Value {
    let text = |description: &str| json!({"description": description, "type": "string"});
    json!({
        "description": "The headers of the published message, and these.",
        "type": "object",
        "required": [REASON_HEADER, DETAIL_HEADER],
        "properties": {
            REASON_HEADER: {
                "description": "The reason. Recadero checks for the reasons in this order, and reports the first one.",
                "enum": RejectReason::ALL.map(RejectReason::as_str),
            },
            DETAIL_HEADER: text("An explanation of the reason, in one line."),
            REJECTED_AT_HEADER: {
                "description": "When the message was first rejected, in Unix milliseconds. 0 if that is unknown. A \
                    replayed message keeps it.",
                "type": "integer",
            },
            SOURCE_HEADER: text("The exchange that the message was published to, unless that is Recadero's own."),
            USER_HEADER: text("The published message's `user_id`."),
            EXPIRATION_HEADER: text("The published message's `expiration`."),
            OMITTED_HEADER: text("The names of headers that were left out because they were too large or unreadable."),
            REPAIRED_HEADER: text("The names of properties and headers in which zero bytes, or bytes that are not UTF-8, were replaced."),
        },
    })
}

fn outcome_message(kind: NoticeKind) -> Value {
    let (summary, reasons) = match kind {
        NoticeKind::Disabled => (
            "An endpoint was disabled.",
            [DisableReason::Quota, DisableReason::Manual, DisableReason::Gone, DisableReason::Exhausted]
                .map(DisableReason::as_str)
                .to_vec(),
        ),
        NoticeKind::Enabled => {
            ("An endpoint was enabled.", vec![EnableReason::Manual.as_str(), EnableReason::Recovered.as_str()])
        }
        NoticeKind::Warning => {
            let reasons = [
                WarningReason::Quota,
                WarningReason::Certificate,
                WarningReason::Dropped,
                WarningReason::Expiring,
                WarningReason::Behind,
            ]
            .map(WarningReason::as_str);
            (
                "The error quota is half used, a client certificate expires soon, events are dropped, dropped events \
                 expire soon, or the endpoint is behind.",
                reasons.to_vec(),
            )
        }
        NoticeKind::Audit => return audit_message(),
        NoticeKind::Confirmation => unreachable!("it is not among the outcomes"),
        NoticeKind::Dropped => (
            "An event was dropped, or several within a minute, with their number.",
            DropReason::ALL.into_iter().filter(|reason| reason.sends_notice()).map(DropReason::as_str).collect(),
        ),
    };
    let payload: Value = serde_json::from_slice(&example_message(kind, reasons[0])).expect("what is published is JSON");
    json!({
        "name": kind.as_str(),
        "title": kind.as_str(),
        "summary": summary,
        "contentType": "application/json",
        "payload": {"allOf": [
            schema_ref("Outcome"),
            {"properties": {"type": {"const": kind.as_str()}, "reason": {"enum": reasons}}},
        ]},
        "bindings": message_binding(kind.as_str()),
        "examples": [{"payload": payload}],
        "x-amqp-properties": {
            "message_id": {"description": "Stays the same if the outcome is published again.", "type": "string"},
        },
    })
}

fn audit_message() -> Value {
    let payload: Value = serde_json::from_slice(&example_audit_message()).expect("what is published is JSON");
    json!({
        "name": NoticeKind::Audit.as_str(),
        "title": NoticeKind::Audit.as_str(),
        "summary": "The audit log has a new entry. The routing key is `audit.` and the action. Entries come in no \
                    particular order, and may be left out while too many notices wait. `GET /v1/audit` has them all.",
        "contentType": "application/json",
        "payload": schema_ref("AuditEntry"),
        "bindings": message_binding(NoticeKind::Audit.as_str()),
        "examples": [{"payload": payload}],
        "x-amqp-properties": {
            "message_id": {"description": "Stays the same if the message is published again.", "type": "string"},
        },
    })
}

fn exchange(name: &str, kind: &str) -> Value {
    json!({"name": name, "type": kind, "durable": true, "autoDelete": false, "vhost": "/"})
}

fn message_binding(message_type: &str) -> Value {
    json!({"amqp": {"messageType": message_type, "bindingVersion": BINDING}})
}

fn schema_ref(name: &str) -> Value {
    json!({"$ref": format!("#/components/schemas/{name}")})
}

/// References to components, by name.
fn refs(parent: &str, names: &[&str]) -> Map<String, Value> {
    names.iter().map(|name| ((*name).to_owned(), json!({"$ref": format!("#/{parent}/{name}")}))).collect()
}
