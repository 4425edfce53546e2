//! Turns a message of a source into an event.
//!
//! The checks are those of [`event`](crate::events::event), and the detail of a rejection says where the value
//! was looked for. The payload is copied from the body as it was published: receivers already know these bytes.
//!
//! The type is first renamed as `types` says. Then the type, the workspace, the id and the payload are checked, in this
//! order. The payload can be encoded in a string, as JSON or in base64, and so can an object or array that contains it.
//! Pointers then read the decoded content.
//!
//! The parts of an id with several places are joined by `:`. If the result is not a valid id, or if a part after the
//! first contains a `:`, the id is `id_` followed by 32 hexadecimal digits of a digest of the parts.

use std::borrow::Cow;
use std::collections::BTreeMap;

use bytes::Bytes;

use super::Source;
use super::cloud_events::Attributes;
use super::document::Layout;
use super::origin::{self, Origin, Reader, Value};
use crate::events::event::{self, Event, RejectReason, Rejection, quoted};
use crate::events::event_types::{EventTypes, UnknownEventTypes};
use crate::events::message::{CONTACT_HEADER, Message, TRACEPARENT_HEADER};
use crate::events::trace::Traceparent;
use crate::ids::{ContactHash, EventId, EventType, WORKSPACE_RULE, WorkspaceId};
use crate::json::{Field, Lookup, Pointer};
use crate::names;
use crate::security::sha256;

/// The number of hexadecimal digits in an id that stands for several values.
const ID_DIGITS: usize = 32;

/// Where the messages of a source have the parts of an event.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Origins {
    pub workspace: Origin,
    pub event_type: Origin,
    /// Without it, each message gets a new id.
    pub event_id: Option<Origin>,
    /// Without it, the contact counts, as in Recadero's own events.
    pub order_key: Option<Origin>,
    pub payload: Pointer,
}

names! {
    /// A ready mapping. None knows the workspace.
    #[derive(Clone, Copy, PartialEq, Eq, Debug)]
    pub enum Format {
        /// CloudEvents 1.0 with JSON data, in the structured or the binary mode.
        CloudEvents = "cloudevents",
        /// The events of NestJS's client for RabbitMQ: `{pattern, data}`.
        NestJs = "nestjs",
    }
    with all;
}

/// [`Origins`] that are ready to be read.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Mapping {
    layout: Layout,
    workspace: Reader,
    event_type: Reader,
    /// The parts of the id. Without any, it is generated.
    event_id: Vec<Reader>,
    order_key: Reader,
    /// Whether the order key is the contact, which its header can name as well.
    has_contact: bool,
    /// For CloudEvents: the attribute with the trace context.
    traceparent: Option<Reader>,
    /// Whether CloudEvents in the binary mode are read like structured ones.
    reads_binary_mode: bool,
    /// New names for types.
    types: BTreeMap<String, EventType>,
    /// Patterns of other exchanges whose messages reach the source.
    published_to: Vec<String>,
    /// Whether messages of unknown types are ignored, whatever the installation does with such events.
    ignores_unknown_types: bool,
}

impl Format {
    /// Where this format has the parts of an event.
    pub fn origins(self, workspace: Origin) -> Origins {
        let body = |name| Origin::Body(Pointer::root().member(name));
        let (event_type, order_key) = match self {
            Self::CloudEvents => (body("type"), Some(body("subject"))),
            Self::NestJs => (body("pattern"), None),
        };
        let payload = Pointer::root().member("data");
        Origins { workspace, event_type, event_id: self.event_id(), order_key, payload }
    }

    /// Where this format has the id of an event, if it has one.
    pub fn event_id(self) -> Option<Origin> {
        match self {
            Self::CloudEvents => Some(Origin::Body(Pointer::root().member("id"))),
            Self::NestJs => None,
        }
    }
}

impl Mapping {
    /// Prepares the origins.
    pub fn new(Origins { workspace, event_type, event_id, order_key, payload }: Origins) -> Self {
        let has_contact = order_key.is_none();
        let order_key = order_key.unwrap_or_else(|| Origin::Body(payload.member("contact").member("id")));
        let mut layout = Layout::new(payload);
        let mut reader = |origin| Reader::new(origin, &mut layout.pointers);
        Self {
            workspace: reader(workspace),
            event_type: reader(event_type),
            event_id: event_id.into_iter().map(&mut reader).collect(),
            order_key: reader(order_key),
            layout,
            has_contact,
            traceparent: None,
            reads_binary_mode: false,
            types: BTreeMap::new(),
            published_to: Vec::new(),
            ignores_unknown_types: false,
        }
    }

    /// Adds what a format has besides its [origins](Format::origins).
    #[must_use]
    pub fn with_format(mut self, format: Format) -> Self {
        if format == Format::CloudEvents {
            let traceparent = Origin::Body(Pointer::root().member("traceparent"));
            self.traceparent = Some(Reader::new(traceparent, &mut self.layout.pointers));
            self.layout.read_data_base64();
            // A mapping that takes the type from a header and the whole body as the payload reads that mode by itself.
            self.reads_binary_mode =
                !self.layout.payload.0.is_root() || matches!(self.event_type.origin, Origin::Body(_));
        }
        self
    }

    /// Adds further parts to the id.
    #[must_use]
    pub fn with_id_parts(mut self, parts: Vec<Origin>) -> Self {
        self.event_id.extend(parts.into_iter().map(|origin| Reader::new(origin, &mut self.layout.pointers)));
        self
    }

    /// Sets new names for types.
    #[must_use]
    pub fn with_types(self, types: BTreeMap<String, EventType>) -> Self {
        Self { types, ..self }
    }

    /// Sets the other exchanges whose messages reach the source through bindings. `*` stands for any characters.
    #[must_use]
    pub fn with_published_to(self, published_to: Vec<String>) -> Self {
        Self { published_to, ..self }
    }

    /// Sets whether messages of unknown types are ignored, whatever the installation does with such events.
    #[must_use]
    pub fn with_unknown_types_ignored(self, ignores_unknown_types: bool) -> Self {
        Self { ignores_unknown_types, ..self }
    }

    /// Whether only messages of known types are passed on, even if the installation accepts others.
    pub fn ignores_unknown_types(&self) -> bool {
        self.ignores_unknown_types
    }

    /// The types of an installation, as they apply to this mapping.
    pub fn applicable_types<'a>(&self, types: &'a EventTypes) -> Cow<'a, EventTypes> {
        if self.ignores_unknown_types {
            Cow::Owned(types.clone().with_unknown(UnknownEventTypes::Ignore))
        } else {
            Cow::Borrowed(types)
        }
    }

    /// Whether messages have no id, so that a redelivered one is not recognised.
    pub fn generates_ids(&self) -> bool {
        self.event_id.is_empty()
    }

    /// The new names of types.
    pub fn renamed_types(&self) -> impl Iterator<Item = &EventType> {
        self.types.values()
    }

    pub(super) fn is_published_to(&self, exchange: &str) -> bool {
        self.published_to.iter().any(|pattern| name_matches(pattern, exchange))
    }

    /// The workspace and the id that a message names. They may be invalid.
    pub fn identify(&self, message: &Message, body_bytes_max: usize) -> [Option<String>; 2] {
        self.inspect(message, body_bytes_max, |body| {
            let text = |reader: &Reader| Some(reader.read(message, body).into_text()?.into_owned());
            let parts: Option<Vec<_>> = self.event_id.iter().map(text).collect();
            [text(&self.workspace), parts.filter(|parts| !parts.is_empty()).map(|parts| join_id(&parts))]
        })
    }

    /// The workspace and the contact of a message, even if something else is wrong with it.
    pub fn workspace_and_contact(
        &self,
        message: &Message,
        body_bytes_max: usize,
    ) -> Option<(WorkspaceId, Option<ContactHash>)> {
        self.inspect(message, body_bytes_max, |body| {
            let workspace = WorkspaceId::parse(&self.workspace.read(message, body).into_text()?)?;
            Some((workspace, self.contact(message, body)))
        })
    }

    /// The type that a message names, before it is renamed.
    pub fn published_type(&self, message: &Message, body_bytes_max: usize) -> Option<String> {
        self.type_outside_body(message, self.attributes(message).as_ref()).map(Cow::into_owned).or_else(|| {
            self.inspect(message, body_bytes_max, |body| Some(self.event_type.read(message, body).into_text()?.into()))
        })
    }

    /// The text of a message's order key, for people. The message must have been accepted.
    pub fn order_key(&self, message: &Message) -> Option<String> {
        self.inspect(message, usize::MAX, |body| Some(self.read_order_key(message, body).into_text()?.into_owned()))
            .filter(|text| !text.is_empty())
    }

    /// Calls `read` with the document of a message, or with `None` if it has none.
    fn inspect<T>(&self, message: &Message, max_bytes: usize, read: impl Fn(Option<&Lookup<'_>>) -> T) -> T {
        let opened =
            self.layout.open(message, self.attributes(message).as_ref(), max_bytes, |body| Ok(read(Some(body))));
        opened.unwrap_or_else(|_| read(None))
    }

    fn attributes<'a>(&self, message: &'a Message) -> Option<Attributes<'a>> {
        self.reads_binary_mode.then(|| Attributes::of(message)).flatten()
    }

    fn type_outside_body<'a>(
        &'a self,
        message: &'a Message,
        attributes: Option<&Attributes<'_>>,
    ) -> Option<Cow<'a, str>> {
        match attributes {
            Some(attributes) if self.event_type.origin == Origin::Body(Pointer::root().member("type")) => {
                Some(attributes.event_type().to_owned().into())
            }
            _ => self.event_type.read(message, None).into_text(),
        }
    }

    fn renamed<'a>(&'a self, event_type: &'a str) -> &'a str {
        self.types.get(event_type).map_or(event_type, EventType::as_str)
    }

    fn decode(
        &self,
        message: &Message,
        types: &EventTypes,
        max_bytes: usize,
        new_id: impl FnOnce() -> EventId,
    ) -> Result<Event, Rejection> {
        let types = &*self.applicable_types(types);
        let attributes = self.attributes(message);
        // If the type is not in the body, an ignored message need not be JSON.
        if types.unknown() == UnknownEventTypes::Ignore
            && let Some(event_type) = self.type_outside_body(message, attributes.as_ref())
            && !event_type.is_empty()
        {
            event::check_not_ignored(self.renamed(&event_type), types)?;
        }
        self.layout.open(message, attributes.as_ref(), max_bytes, |body| self.read(message, body, types, new_id))
    }

    fn read(
        &self,
        message: &Message,
        body: &Lookup<'_>,
        types: &EventTypes,
        new_id: impl FnOnce() -> EventId,
    ) -> Result<Event, Rejection> {
        // The type comes first. An exchange also has messages that are no events, and those may lack everything else.
        let event_type = self.event_type(message, body, types)?;
        let workspace = self.workspace(message, body)?;
        let id = if self.generates_ids() { new_id() } else { event_id(&self.event_id, message, body)? };
        let contact = self.contact(message, Some(body));
        let parse = |value: Value<'_>| Traceparent::parse(&value.into_text()?);
        let traceparent = parse(origin::header(message, TRACEPARENT_HEADER))
            .or_else(|| parse(self.traceparent.as_ref()?.read(message, Some(body))))
            .map(|trace| trace.to_string().into());
        // A slice would keep the whole message in memory, and count towards the limit of its connection.
        let body = Bytes::copy_from_slice(self.payload(body)?.as_bytes());
        Ok(Event { id, event_type, workspace, contact, traceparent, body })
    }

    fn event_type(&self, message: &Message, body: &Lookup<'_>, types: &EventTypes) -> Result<EventType, Rejection> {
        let reasons = [RejectReason::MissingEventType; 2];
        let text = required(&self.event_type, "event_type", reasons, message, body)?;
        // As an unknown type, it could be ignored, and a wrong mapping would go unnoticed.
        if text.is_empty() {
            return Err(reasons[0].with_detail(format!("event_type: {} is empty", self.event_type.origin)));
        }
        let name = self.renamed(&text);
        event::event_type(name, Field::Absent, types).map_err(|rejection| {
            let Rejection { reason, detail } = at(&self.event_type, rejection);
            let advice = if EventType::parse(name).is_none() { "; rename it with the source's types" } else { "" };
            reason.with_detail(detail + advice)
        })
    }

    fn workspace(&self, message: &Message, body: &Lookup<'_>) -> Result<WorkspaceId, Rejection> {
        let reasons = [RejectReason::MissingWorkspaceId, RejectReason::InvalidWorkspaceId];
        let text = required(&self.workspace, "workspace", reasons, message, body)?;
        WorkspaceId::parse(&text).ok_or_else(|| {
            let detail = format!("workspace: {} is {}; {WORKSPACE_RULE}", self.workspace.origin, quoted(&text));
            RejectReason::InvalidWorkspaceId.with_detail(detail)
        })
    }

    fn contact(&self, message: &Message, body: Option<&Lookup<'_>>) -> Option<ContactHash> {
        match self.read_order_key(message, body) {
            Value::Text(text) if !text.is_empty() => Some(ContactHash::of(&text)),
            Value::Number(number) => Some(ContactHash::of_number(number)),
            Value::Text(_) | Value::Missing | Value::Other => None,
        }
    }

    fn read_order_key<'a>(&'a self, message: &'a Message, body: Option<&'a Lookup<'_>>) -> Value<'a> {
        match self.has_contact.then(|| origin::header(message, CONTACT_HEADER)) {
            Some(Value::Text(text)) if !text.is_empty() => Value::Text(text),
            _ => self.order_key.read(message, body),
        }
    }

    fn payload<'a>(&self, body: &Lookup<'a>) -> Result<&'a str, Rejection> {
        let (pointer, id) = &self.layout.payload;
        let reject = |reason: RejectReason, problem: &str| {
            Err(reason.with_detail(format!("payload: {} is {problem}", Origin::Body(pointer.clone()))))
        };
        match body.published(*id) {
            None | Some("null") if !pointer.is_root() => reject(RejectReason::MissingPayload, "missing"),
            // The whole body includes the white space around its value.
            Some(json) if json.starts_with(['{', '[']) && pointer.is_root() => Ok(body.text()),
            Some(json) if json.starts_with(['{', '[']) => Ok(json),
            _ => reject(RejectReason::NotAnObject, "neither an object nor an array"),
        }
    }
}

impl Source {
    /// Whether its messages can become events of this type. Only a constant or the routing key can rule that out.
    pub fn may_have_type(&self, event_type: &str) -> bool {
        let mapping = &self.mapping;
        let names = mapping.types.keys().map(String::as_str).chain([event_type]);
        names.filter(|name| mapping.renamed(name) == event_type).any(|name| match &mapping.event_type.origin {
            Origin::Value(value) => value == name,
            Origin::RoutingKey => self.has_key_for(name),
            Origin::Body(_) | Origin::Header(_) | Origin::Property(_) | Origin::Segment(_) => true,
        })
    }

    /// Converts a message of this source to an event. `max_bytes` is the maximum size of the whole body. `new_id` is
    /// called if the source's ids are random.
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

fn event_id(readers: &[Reader], message: &Message, body: &Lookup<'_>) -> Result<EventId, Rejection> {
    let reasons = [RejectReason::MissingEventId, RejectReason::InvalidEventId];
    if let [reader] = readers {
        let text = required(reader, "event_id", reasons, message, body)?;
        return event::event_id(None, Field::Text(text)).map_err(|rejection| at(reader, rejection));
    }
    let part = |reader| match required(reader, "event_id", reasons, message, body)? {
        text if text.is_empty() => Err(reasons[1].with_detail(format!("event_id: {} is empty", reader.origin))),
        text => Ok(text.into_owned()),
    };
    let parts = readers.iter().map(part).collect::<Result<Vec<_>, _>>()?;
    event::event_id(None, Field::Text(join_id(&parts).into()))
}

/// One id for these values, which no other list of as many values has.
fn join_id(parts: &[String]) -> String {
    let joined = parts.join(":");
    if parts.len() == 1 || EventId::parse(&joined).is_some() && parts[1..].iter().all(|part| !part.contains(':')) {
        return joined;
    }
    let texts: Vec<_> = parts.iter().map(String::as_str).collect();
    format!("id_{}", &sha256::hex(sha256::digest(&[&sha256::with_lengths(&texts)]))[..ID_DIGITS])
}

/// Whether a name matches a pattern in which `*` stands for any characters.
fn name_matches(pattern: &str, name: &str) -> bool {
    let Some((start, rest)) = pattern.split_once('*') else { return pattern == name };
    let (middle, end) = rest.rsplit_once('*').unwrap_or(("", rest));
    let between = name.strip_prefix(start).and_then(|name| name.strip_suffix(end));
    between.is_some_and(|name| middle.split('*').try_fold(name, |name, part| Some(name.split_once(part)?.1)).is_some())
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
