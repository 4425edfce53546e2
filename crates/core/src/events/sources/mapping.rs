//! Turns a message of a source into an event.
//!
//! The checks are those of [`event`](crate::events::event), and the detail of a rejection says where the value
//! was looked for. The payload is copied from the body as it was published: receivers already know these bytes.

use std::borrow::Cow;

use bytes::Bytes;

use super::Source;
use super::origin::{self, Origin, Reader, Value};
use crate::events::event::{self, Event, RejectReason, Rejection, quoted};
use crate::events::event_types::{EventTypes, UnknownEventTypes};
use crate::events::message::{CONTACT_HEADER, Message, TRACEPARENT_HEADER};
use crate::events::trace::Traceparent;
use crate::ids::{ContactHash, EventId, EventType, WORKSPACE_RULE, WorkspaceId};
use crate::json::{Field, Lookup, Pointer, PointerId, Pointers};

/// Where the messages of a source have the parts of an event.
#[derive(Clone, PartialEq, Eq, Debug)]
#[allow(missing_docs, reason = "the names say it")]
pub struct Origins {
    pub workspace: Origin,
    pub event_type: Origin,
    /// Without it, each message gets a new id.
    pub event_id: Option<Origin>,
    /// Without it, the contact counts, as in Recadero's own events.
    pub order_key: Option<Origin>,
    pub payload: Pointer,
}

/// A ready mapping. None knows the workspace.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Format {
    /// CloudEvents 1.0 in the structured JSON mode.
    CloudEvents,
    /// The events of NestJS's client for RabbitMQ: `{pattern, data}`.
    NestJs,
}

/// [`Origins`] that are ready to be read.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Mapping {
    pointers: Pointers,
    workspace: Reader,
    event_type: Reader,
    event_id: Option<Reader>,
    order_key: Reader,
    /// Whether the order key is the contact, which its header can name as well.
    has_contact: bool,
    payload: (Pointer, PointerId),
}

impl Format {
    /// All values.
    pub const ALL: [Self; 2] = [Self::CloudEvents, Self::NestJs];

    /// The name in the file.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::CloudEvents => "cloudevents",
            Self::NestJs => "nestjs",
        }
    }

    /// Where this format has the parts of an event.
    pub fn origins(self, workspace: Origin) -> Origins {
        let body = |name| Origin::Body(Pointer::root().member(name));
        let (event_type, event_id, order_key) = match self {
            Self::CloudEvents => (body("type"), Some(body("id")), Some(body("subject"))),
            Self::NestJs => (body("pattern"), None, None),
        };
        Origins { workspace, event_type, event_id, order_key, payload: Pointer::root().member("data") }
    }
}

impl Mapping {
    /// Prepares the origins.
    pub fn new(Origins { workspace, event_type, event_id, order_key, payload }: Origins) -> Self {
        let mut pointers = Pointers::default();
        let has_contact = order_key.is_none();
        let order_key = order_key.unwrap_or_else(|| Origin::Body(payload.member("contact").member("id")));
        let payload_id = pointers.add(&payload);
        let mut reader = |origin| Reader::new(origin, &mut pointers);
        let (workspace, event_type) = (reader(workspace), reader(event_type));
        let (event_id, order_key) = (event_id.map(&mut reader), reader(order_key));
        Self { pointers, workspace, event_type, event_id, order_key, has_contact, payload: (payload, payload_id) }
    }

    /// Whether messages have no id, so that a redelivered one is not recognised.
    pub fn generates_ids(&self) -> bool {
        self.event_id.is_none()
    }

    /// The workspace and the id that a message names. They may be invalid.
    pub fn identify(&self, message: &Message, body_bytes_max: usize) -> [Option<String>; 2] {
        let body = (message.body.len() <= body_bytes_max).then(|| self.pointers.look_up(&message.body).ok()).flatten();
        [Some(&self.workspace), self.event_id.as_ref()]
            .map(|reader| Some(reader?.read(message, body.as_ref()).into_text()?.into_owned()))
    }

    /// The text of a message's order key, for people.
    pub fn order_key(&self, message: &Message) -> Option<String> {
        let body = self.pointers.look_up(&message.body).ok()?;
        Some(self.read_order_key(message, &body).into_text()?.into_owned()).filter(|text| !text.is_empty())
    }

    fn decode(
        &self,
        message: &Message,
        types: &EventTypes,
        max_bytes: usize,
        new_id: impl FnOnce() -> EventId,
    ) -> Result<Event, Rejection> {
        // If the type is not in the body, an ignored message need not be JSON.
        if types.unknown() == UnknownEventTypes::Ignore
            && let Some(event_type) = self.event_type.read(message, None).into_text()
            && !event_type.is_empty()
        {
            event::check_not_ignored(&event_type, types)?;
        }
        if message.body.len() > max_bytes {
            return Err(event::reject_too_large(message.body.len(), max_bytes));
        }
        let encoding = message.properties.content_encoding.as_deref();
        let body = self.pointers.look_up(&message.body).map_err(|error| event::reject_invalid_json(error, encoding))?;
        // The type comes first. An exchange also has messages that are no events, and those may lack everything else.
        let event_type = self.event_type(message, &body, types)?;
        let workspace = self.workspace(message, &body)?;
        let id = match &self.event_id {
            Some(reader) => event_id(reader, message, &body)?,
            None => new_id(),
        };
        let contact = match self.read_order_key(message, &body) {
            Value::Text(text) if !text.is_empty() => Some(ContactHash::of(&text)),
            Value::Number(number) => Some(ContactHash::of_number(number)),
            Value::Text(_) | Value::Missing | Value::Other => None,
        };
        let traceparent = origin::header(message, TRACEPARENT_HEADER).into_text();
        let traceparent = traceparent.and_then(|text| Traceparent::parse(&text)).map(|trace| trace.to_string().into());
        // A slice would keep the whole message in memory, and count towards the limit of its connection.
        let body = Bytes::copy_from_slice(self.payload(message, &body)?);
        Ok(Event { id, event_type, workspace, contact, traceparent, body })
    }

    fn event_type(&self, message: &Message, body: &Lookup<'_>, types: &EventTypes) -> Result<EventType, Rejection> {
        let reasons = [RejectReason::MissingEventType; 2];
        let text = required(&self.event_type, "event_type", reasons, message, body)?;
        // As an unknown type, it could be ignored, and a wrong mapping would go unnoticed.
        if text.is_empty() {
            return Err(reasons[0].with_detail(format!("event_type: {} is empty", self.event_type.origin)));
        }
        event::event_type(&text, Field::Absent, types).map_err(|rejection| at(&self.event_type, rejection))
    }

    fn workspace(&self, message: &Message, body: &Lookup<'_>) -> Result<WorkspaceId, Rejection> {
        let reasons = [RejectReason::MissingWorkspaceId, RejectReason::InvalidWorkspaceId];
        let text = required(&self.workspace, "workspace", reasons, message, body)?;
        WorkspaceId::parse(&text).ok_or_else(|| {
            let detail = format!("workspace: {} is {}; {WORKSPACE_RULE}", self.workspace.origin, quoted(&text));
            RejectReason::InvalidWorkspaceId.with_detail(detail)
        })
    }

    fn read_order_key<'a>(&'a self, message: &'a Message, body: &'a Lookup<'_>) -> Value<'a> {
        match self.has_contact.then(|| origin::header(message, CONTACT_HEADER)) {
            Some(Value::Text(text)) if !text.is_empty() => Value::Text(text),
            _ => self.order_key.read(message, Some(body)),
        }
    }

    fn payload<'a>(&self, message: &'a Message, body: &Lookup<'a>) -> Result<&'a [u8], Rejection> {
        let (pointer, id) = &self.payload;
        let reject = |reason: RejectReason, problem: &str| {
            Err(reason.with_detail(format!("payload: {} is {problem}", Origin::Body(pointer.clone()))))
        };
        match body.published(*id) {
            None | Some("null") if !pointer.is_root() => reject(RejectReason::MissingPayload, "missing"),
            // The whole body includes the white space around its value.
            Some(json) if json.starts_with(['{', '[']) && pointer.is_root() => Ok(&message.body),
            Some(json) if json.starts_with(['{', '[']) => Ok(json.as_bytes()),
            _ => reject(RejectReason::NotAnObject, "neither an object nor an array"),
        }
    }
}

impl Source {
    /// Converts a message of this source to an event. `max_bytes` is the maximum size of the whole body. `new_id` is
    /// called if the source has no `event_id`.
    pub fn decode(
        &self,
        message: &Message,
        types: &EventTypes,
        max_bytes: usize,
        new_id: impl FnOnce() -> EventId,
    ) -> Result<Event, Rejection> {
        self.mapping
            .decode(message, types, max_bytes, new_id)
            .map_err(|Rejection { reason, detail }| reason.with_detail(format!("source {}: {detail}", self.exchange)))
    }
}

fn event_id(reader: &Reader, message: &Message, body: &Lookup<'_>) -> Result<EventId, Rejection> {
    let text =
        required(reader, "event_id", [RejectReason::MissingEventId, RejectReason::InvalidEventId], message, body)?;
    event::event_id(None, Field::Text(text)).map_err(|rejection| at(reader, rejection))
}

/// The text of the value that has this name in the file.
fn required<'a>(
    reader: &'a Reader,
    name: &str,
    [if_missing, if_other]: [RejectReason; 2],
    message: &'a Message,
    body: &'a Lookup<'_>,
) -> Result<Cow<'a, str>, Rejection> {
    let value = reader.read(message, Some(body));
    let (reason, problem) = match value {
        Value::Missing => (if_missing, "missing"),
        _ => (if_other, "neither valid text nor a number"),
    };
    value.into_text().ok_or_else(|| reason.with_detail(format!("{name}: {} is {problem}", reader.origin)))
}

/// Adds where a value came from.
fn at(reader: &Reader, Rejection { reason, detail }: Rejection) -> Rejection {
    reason.with_detail(format!("{detail} (from {})", reader.origin))
}
