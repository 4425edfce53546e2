//! Messages that RabbitMQ delivers.
//!
//! The AMQP client notes in [`READER_HEADERS`] what it has left out.

mod properties;

use bytes::Bytes;
use serde::Deserialize;

pub use self::properties::{FieldValue, Properties};
use super::body::{Unpacked, unpack};
use super::event::{self, Event, Header, PublishedMessage, RejectReason, Rejection};
use super::event_types::EventTypes;
use super::sources::Sources;
use crate::ids::{ContactHash, EventId, WorkspaceId};
use crate::json;
use crate::parsing::text::one_line;

/// The header that contains the workspace's id.
pub const WORKSPACE_HEADER: &str = "workspace_id";
/// The header that identifies the contact.
pub const CONTACT_HEADER: &str = "contact_id";
/// The header with the W3C trace context.
pub const TRACEPARENT_HEADER: &str = "traceparent";
/// The header with the time at which a message was published, in Unix milliseconds. RabbitMQ can add it.
pub const PUBLISHED_HEADER: &str = "timestamp_in_ms";
/// The header with the exchange that a message was published to, unless that is Recadero's own.
pub const SOURCE_HEADER: &str = "recadero-source";
/// The header that holds a rejected message's `user_id` property.
pub const USER_HEADER: &str = "recadero-user-id";

/// The header that says why the properties could not be read.
pub const UNREADABLE_HEADER: &str = "recadero-unreadable";
/// The header with the size of a body of which only the beginning was kept.
pub const BODY_BYTES_HEADER: &str = "recadero-body-bytes";
/// The header with the [id](crate::messaging::rejects::id) of such a message, which depends on the whole body.
pub const ID_HEADER: &str = "recadero-id";
/// Headers that exist only within this process. The reader ignores them if a publisher has set them.
pub const READER_HEADERS: [&str; 3] = [UNREADABLE_HEADER, BODY_BYTES_HEADER, ID_HEADER];

/// The maximum length of an id in a rejected message that is shown. Valid ids are not longer.
const ID_CHARS_MAX: usize = 128;

/// The largest body in which the id of a rejected event is looked for, in bytes.
const IDENTIFIED_BYTES_MAX: usize = 256 << 10;

/// A time of publication that is longer ago than this, a year, has another unit.
const PUBLISHED_AGE_MS_MAX: u64 = 365 * 24 * 60 * 60 * 1000;

/// Up to this, a double has every integer.
const EXACT_DOUBLE_MAX: f64 = ((1_u64 << f64::MANTISSA_DIGITS) - 1) as f64;

/// AMQP's delivery tag: increases with each message of a subscription.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Tag(pub u64);

/// A message from a queue.
#[derive(Clone, PartialEq, Debug)]
pub struct Message {
    /// Identifies the message within its subscription.
    pub tag: Tag,
    /// The event type, according to the contract.
    pub routing_key: String,
    /// All properties, including the headers.
    pub properties: Properties,
    pub body: Bytes,
    /// Whether RabbitMQ has delivered the message before, to any consumer.
    pub redelivered: bool,
}

impl Message {
    /// Validates the message and converts it to an event, with the mapping of its source if it has one. `max_bytes` is
    /// `RECADERO_MAX_EVENT_BYTES`.
    pub fn decode(&self, sources: &Sources, types: &EventTypes, max_bytes: usize) -> Result<Event, Rejection> {
        if let Header::Text(cause) = self.header(UNREADABLE_HEADER) {
            return Err(RejectReason::InvalidProperties.with_detail(cause));
        }
        if self.is_excerpt() {
            return Err(event::reject_too_large(self.body_bytes(), max_bytes));
        }
        match sources.of(self) {
            None => self.decode_own(types, max_bytes).map_err(|it| self.note_exchange(it)),
            Some(source) => source
                .decode(self, types, max_bytes, || EventId::trusted(format!("evt_{:032x}", rand::random::<u128>()))),
        }
    }

    fn decode_own(&self, types: &EventTypes, max_bytes: usize) -> Result<Event, Rejection> {
        event::check_not_ignored(&self.routing_key, types)?;
        let published = self.as_published();
        let Unpacked { bytes, encoding } = unpack(&self.body, published.content_encoding, max_bytes)?;
        event::decode(&PublishedMessage { body: &bytes, content_encoding: encoding, ..published }, types, max_bytes)
    }

    /// The event type as the publisher has named it. It may be invalid. For messages that are ignored.
    pub fn published_type(&self, sources: &Sources, max_bytes: usize) -> Option<String> {
        sources.of(self).map_or_else(|| Some(self.routing_key.clone()), |it| it.mapping.published_type(self, max_bytes))
    }

    /// A foreign message that no source maps usually lacks the workspace. Its binding may be left over.
    fn note_exchange(&self, rejection: Rejection) -> Rejection {
        match (rejection.reason, self.source()) {
            (reason @ RejectReason::MissingWorkspaceId, Some(exchange)) => {
                let exchange = one_line(exchange, ID_CHARS_MAX);
                reason.with_detail(format!("{}, and no source has the exchange {exchange}", rejection.detail))
            }
            _ => rejection,
        }
    }

    /// The exchange that the message was published to, unless that is Recadero's own.
    pub fn source(&self) -> Option<&str> {
        self.properties.headers.get(SOURCE_HEADER)?.as_text()
    }

    /// Notes the foreign exchange that the message was published to. Its publisher cannot pose as another source or user.
    pub fn set_source(&mut self, exchange: &[u8]) {
        self.properties.headers.remove(USER_HEADER);
        self.properties.headers.insert(SOURCE_HEADER.to_owned(), FieldValue::Text(exchange.to_vec()));
    }

    /// The property `user_id`. A replayed message of a source has it in a header, because a mapping may need it.
    pub fn user(&self) -> Option<&str> {
        let replayed = || self.source().and(self.properties.headers.get(USER_HEADER))?.as_text();
        self.properties.user_id.as_deref().or_else(replayed)
    }

    /// The workspace and the event's id, each in one line. They may be invalid. For messages that are rejected.
    pub fn identify(&self, sources: &Sources) -> [Option<String>; 2] {
        match sources.of(self) {
            None => [self.workspace(), self.event_id()],
            Some(source) => {
                source.mapping.identify(self, IDENTIFIED_BYTES_MAX).map(|id| Some(one_line(&id?, ID_CHARS_MAX)))
            }
        }
    }

    /// The workspace and the contact that the message's event would have, even if something else is wrong with it. A body of
    /// more than `max_bytes` is not read.
    pub fn workspace_and_contact(
        &self,
        sources: &Sources,
        max_bytes: usize,
    ) -> Option<(WorkspaceId, Option<ContactHash>)> {
        if let Some(source) = sources.of(self) {
            return source.mapping.workspace_and_contact(self, max_bytes);
        }
        let workspace = event::workspace(self.header(WORKSPACE_HEADER)).ok()?;
        let body = unpack(&self.body, self.properties.content_encoding.as_deref(), max_bytes).ok();
        let document = body.and_then(|body| json::compact(&body.bytes).ok());
        Some((workspace, event::contact(self.header(CONTACT_HEADER), document.as_ref())))
    }

    /// Whether `body` is only the beginning of the body. Such a message must not be published again.
    pub fn is_excerpt(&self) -> bool {
        self.properties.headers.contains_key(BODY_BYTES_HEADER)
    }

    /// The size of the body as it was published.
    pub fn body_bytes(&self) -> usize {
        match self.header(BODY_BYTES_HEADER) {
            Header::Integer(bytes) => usize::try_from(bytes).unwrap_or(usize::MAX),
            _ => self.body.len(),
        }
    }

    /// When the message was published, in Unix milliseconds. Without a plausible header, when it was received.
    pub fn published_ms(&self, received_ms: u64) -> u64 {
        let Header::Integer(published_ms) = self.header(PUBLISHED_HEADER) else { return received_ms };
        let plausible = received_ms.saturating_sub(PUBLISHED_AGE_MS_MAX)..=received_ms;
        u64::try_from(published_ms).ok().filter(|ms| plausible.contains(ms)).unwrap_or(received_ms)
    }

    /// About how much memory the message takes.
    pub fn memory_bytes(&self) -> usize {
        self.body.len() + self.properties.memory_bytes()
    }

    /// The fields that [`event`] checks.
    pub fn as_published(&self) -> PublishedMessage<'_> {
        PublishedMessage {
            routing_key: &self.routing_key,
            body: &self.body,
            content_encoding: self.properties.content_encoding.as_deref(),
            message_id: self.properties.message_id.as_deref(),
            workspace_id: self.header(WORKSPACE_HEADER),
            contact_id: self.header(CONTACT_HEADER),
            traceparent: match self.header(TRACEPARENT_HEADER) {
                Header::Text(text) => Some(text),
                Header::Absent | Header::Integer(_) | Header::Other => None,
            },
        }
    }

    /// The workspace in the header, in one line. It may be invalid. For messages that are rejected.
    pub fn workspace(&self) -> Option<String> {
        match self.header(WORKSPACE_HEADER) {
            Header::Text(text) => Some(one_line(text, ID_CHARS_MAX)),
            Header::Integer(number) => Some(number.to_string()),
            Header::Absent | Header::Other => None,
        }
    }

    /// The event's id, in one line. It may be invalid. For messages that are rejected.
    pub fn event_id(&self) -> Option<String> {
        #[derive(Deserialize)]
        struct Identified {
            event_id: String,
        }
        let in_body = || {
            let body = unpack(&self.body, self.properties.content_encoding.as_deref(), IDENTIFIED_BYTES_MAX).ok()?;
            serde_json::from_slice::<Identified>(&body.bytes).ok().map(|event| event.event_id)
        };
        in_body().or_else(|| self.properties.message_id.clone()).map(|id| one_line(&id, ID_CHARS_MAX))
    }

    /// Reads a header according to the contract.
    pub fn header(&self, name: &str) -> Header<'_> {
        match self.properties.headers.get(name) {
            None => Header::Absent,
            Some(FieldValue::Int8(n)) => Header::Integer(i64::from(*n)),
            Some(FieldValue::UInt8(n)) => Header::Integer(i64::from(*n)),
            Some(FieldValue::Int16(n)) => Header::Integer(i64::from(*n)),
            Some(FieldValue::UInt16(n)) => Header::Integer(i64::from(*n)),
            Some(FieldValue::Int32(n)) => Header::Integer(i64::from(*n)),
            Some(FieldValue::UInt32(n)) => Header::Integer(i64::from(*n)),
            Some(FieldValue::Int64(n)) => Header::Integer(*n),
            // JavaScript has no other numbers, and amqplib sends large integers so.
            Some(FieldValue::Double(n)) if n.fract() == 0.0 && n.abs() <= EXACT_DOUBLE_MAX => {
                Header::Integer(*n as i64)
            }
            Some(value) => value.as_text().map_or(Header::Other, Header::Text),
        }
    }
}
