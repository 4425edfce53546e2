//! Compares received events with the JSON Schemas of the event catalogue.
//!
//! An event that does not match is delivered like any other. It is counted and logged, because the publisher and the
//! catalogue disagree, and receivers rely on the catalogue.
//!
//! The comparison costs routers almost nothing: an event is queued after it was stored and acknowledged, and only if its
//! type has a schema. One thread takes events from the queue, so the cost is at most one CPU core. When the queue is
//! full, events are not compared, but counted.
//!
//! A schema is compiled when an event needs it, because all those of a large catalogue would take hundreds of megabytes.
//!
//! A schema cannot refer to other documents, so nothing is fetched.
//!
//! Rejected: comparing in the router. A large schema would then delay all events of a queue.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};

use jsonschema::Validator;
use recadero_core::events::event::Event;
use recadero_core::events::event_types::EventTypes;
use recadero_core::ids::EventType;
use recadero_core::observe::telemetry::{Sink, Telemetry, TelemetryEvent};
use serde_json::Value;

/// The maximum number of events that wait for their comparison. A router acknowledges up to 256 at once.
const QUEUED_EVENTS_MAX: usize = 1024;

/// The maximum size of the waiting events. Without it, a queue of the largest events would take gigabytes.
const QUEUED_BYTES_MAX: usize = 8 << 20;

/// The maximum size of the compiled schemas that are kept, measured by their JSON.
const COMPILED_BYTES_MAX: usize = 2 << 20;

/// A JSON Schema that is ready for use.
pub struct EventSchema(Validator);

impl EventSchema {
    /// Prepares a schema. The error is one line for the operator.
    pub fn compile(schema: &Value) -> Result<Self, String> {
        let validator = jsonschema::options().offline().build(schema);
        validator.map(Self).map_err(|error| match error.instance_path().as_str() {
            "" => error.to_string(),
            place => format!("{error} (at {place})"),
        })
    }

    /// The first difference between an event and the schema, with the values of the event.
    pub fn explain_difference(&self, event: &Value) -> Option<String> {
        let error = self.0.validate(event).err()?;
        Some(format!("{error} (at {:?})", error.instance_path().as_str()))
    }

    /// The place in the schema of a rule that an event breaks. `Err` if the event cannot be compared.
    fn broken_rule(&self, body: &[u8]) -> serde_json::Result<Option<String>> {
        let event: Value = serde_json::from_slice(body)?;
        Ok(self.0.validate(&event).err().map(|error| error.schema_path().to_string()))
    }
}

/// Compares events in a thread of its own.
pub struct SchemaChecks {
    types: EventTypes,
    queue: SyncSender<Event>,
    queued_bytes: Arc<AtomicUsize>,
    telemetry: Telemetry,
}

impl SchemaChecks {
    /// Starts the thread, which emits [`TelemetryEvent::SchemaMismatch`]. `None` if no type has a schema. The schemas must
    /// be valid.
    pub fn start(types: &EventTypes, telemetry: Telemetry) -> std::io::Result<Option<Self>> {
        if types.descriptions().iter().all(|description| description.schema.is_none()) {
            return Ok(None);
        }
        let schemas = CompiledSchemas { types: types.clone(), compiled: HashMap::new(), bytes: 0 };
        let types = types.clone();
        let (queue, events) = sync_channel(QUEUED_EVENTS_MAX);
        let queued_bytes = Arc::new(AtomicUsize::new(0));
        let checks = Self { types, queue, queued_bytes: Arc::clone(&queued_bytes), telemetry: telemetry.clone() };
        std::thread::Builder::new()
            .name("event-schemas".to_owned())
            .spawn(move || compare_all(&events, schemas, &queued_bytes, &telemetry))?;
        Ok(Some(checks))
    }

    /// Whether there was room in the queue.
    fn try_queue(&self, event: &Event) -> bool {
        let bytes = event.body.len();
        if self.queued_bytes.fetch_add(bytes, Ordering::Relaxed) + bytes <= QUEUED_BYTES_MAX
            && self.queue.try_send(event.clone()).is_ok()
        {
            return true;
        }
        self.queued_bytes.fetch_sub(bytes, Ordering::Relaxed);
        false
    }
}

impl Sink for SchemaChecks {
    fn record(&self, event: &TelemetryEvent<'_>) {
        if let TelemetryEvent::Appended { event } = event
            && self.types.description(event.event_type.as_str()).is_some_and(|it| it.schema.is_some())
            && !self.try_queue(event)
        {
            self.telemetry.emit(&TelemetryEvent::SchemaUnchecked { event });
        }
    }
}

/// The schemas that events have needed.
struct CompiledSchemas {
    types: EventTypes,
    compiled: HashMap<EventType, EventSchema>,
    bytes: usize,
}

impl CompiledSchemas {
    /// Starts over if there is no room for the schema. The types that are in use return first.
    fn of(&mut self, event_type: &EventType) -> Option<&EventSchema> {
        if !self.compiled.contains_key(event_type) {
            let schema = self.types.description(event_type.as_str())?.parsed_schema()?;
            let bytes = schema.to_string().len();
            if self.bytes + bytes > COMPILED_BYTES_MAX {
                self.compiled.clear();
                self.bytes = 0;
            }
            self.compiled.insert(event_type.clone(), EventSchema::compile(&schema).ok()?);
            self.bytes += bytes;
        }
        self.compiled.get(event_type)
    }
}

/// Compares events until the queue is closed.
fn compare_all(
    events: &Receiver<Event>,
    mut schemas: CompiledSchemas,
    queued_bytes: &AtomicUsize,
    telemetry: &Telemetry,
) {
    for event in events {
        let rule = schemas.of(&event.event_type).map(|schema| schema.broken_rule(&event.body));
        queued_bytes.fetch_sub(event.body.len(), Ordering::Relaxed);
        match rule {
            Some(Ok(None)) | None => {}
            Some(Ok(Some(rule))) => telemetry.emit(&TelemetryEvent::SchemaMismatch { event: &event, rule: &rule }),
            // Half of a surrogate pair passes through, but is not text that could be compared.
            Some(Err(_)) => telemetry.emit(&TelemetryEvent::SchemaUnchecked { event: &event }),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use bytes::Bytes;
    use recadero_core::events::event_types::{Description, KNOWN_EVENT_TYPES};
    use recadero_core::ids::{EventId, WorkspaceId};
    use serde_json::json;

    use super::*;

    struct Results(SyncSender<String>);

    impl Sink for Results {
        fn record(&self, event: &TelemetryEvent<'_>) {
            let result = match event {
                TelemetryEvent::SchemaMismatch { event, rule } => format!("{} breaks {rule}", event.id),
                TelemetryEvent::SchemaUnchecked { event } => format!("{} is unchecked", event.id),
                _ => return,
            };
            self.0.send(result).expect("the test receives the results");
        }
    }

    fn event(id: &str, event_type: &str, body: impl Into<Bytes>) -> Event {
        Event {
            id: EventId::trusted(id),
            event_type: EventType::trusted(event_type),
            workspace: WorkspaceId::trusted("acme"),
            contact: None,
            traceparent: None,
            body: body.into(),
        }
    }

    #[test]
    fn events_are_compared_with_the_schema_of_their_type() {
        let schema = json!({
            "properties": {"contact": {"$ref": "#/$defs/contact"}},
            "$defs": {"contact": {"properties": {"id": {"type": "integer"}}}},
        });
        let limited = Description { schema: Some(schema), ..Description::from(&KNOWN_EVENT_TYPES[0]) };
        let types = EventTypes::with_descriptions([], [limited]);
        let (sender, results) = sync_channel(16);
        let checks = SchemaChecks::start(&types, Telemetry::new([Arc::new(Results(sender)) as Arc<dyn Sink>]));
        let checks = checks.expect("a thread").expect("a type with a schema");
        for (id, known, body) in [
            ("a", 0, r#"{"contact":{"id":1}}"#),
            ("b", 0, r#"{"contact":{"id":"1"}}"#),
            ("c", 1, r#"{"contact":{"id":"1"}}"#),
            ("d", 0, r#"{"text":"\ud83d"}"#),
        ] {
            let event = event(id, KNOWN_EVENT_TYPES[known].event_type, body);
            checks.record(&TelemetryEvent::Appended { event: &event });
        }
        for expected in ["b breaks /$defs/contact/properties/id/type", "d is unchecked"] {
            assert_eq!(results.recv_timeout(Duration::from_secs(10)).as_deref(), Ok(expected));
        }
        assert_eq!(checks.queued_bytes.load(Ordering::Relaxed), 0);
    }

    #[test]
    fn events_that_do_not_fit_into_the_queue_are_not_compared() {
        let (queue, _events) = sync_channel(1);
        let checks = SchemaChecks {
            types: EventTypes::new([]),
            queue,
            queued_bytes: Arc::default(),
            telemetry: Telemetry::default(),
        };
        let try_queue = |bytes| checks.try_queue(&event("a", "message.sent", vec![0; bytes]));
        assert_eq!([try_queue(QUEUED_BYTES_MAX + 1), try_queue(1), try_queue(1)], [false, true, false]);
        assert_eq!(checks.queued_bytes.load(Ordering::Relaxed), 1);
    }

    #[test]
    fn only_some_schemas_of_a_large_catalogue_are_compiled_at_a_time() {
        let names = ["a", "b", "c"].map(EventType::trusted);
        let described = names.clone().map(|name| {
            let schema = json!({"required": [name], "description": "x".repeat(COMPILED_BYTES_MAX / 3)});
            Description { schema: Some(schema.to_string().into()), ..Description::bare(name) }
        });
        let types = EventTypes::without_built_in([], described);
        let mut schemas = CompiledSchemas { types, compiled: HashMap::new(), bytes: 0 };
        for name in names.iter().cycle().take(7) {
            let schema = schemas.of(name).expect("a schema");
            assert_eq!(schema.explain_difference(&json!({name.as_str(): 1})), None);
            assert!(schema.explain_difference(&json!({})).is_some());
            assert!(schemas.compiled.len() <= 2);
        }
    }

    #[test]
    fn a_schema_that_refers_to_another_document_is_an_error() {
        for reference in ["https://example.com/contact.json", "file:///etc/hostname", "contact.json"] {
            let error = EventSchema::compile(&json!({"$ref": reference})).err().expect(reference);
            assert!(!error.contains('\n'), "{error}");
        }
        assert!(EventSchema::compile(&json!({"type": "text"})).is_err());
    }
}
