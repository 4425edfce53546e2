//! Messages that RabbitMQ delivers (contract, section 2).

mod properties;

use bytes::Bytes;
use serde::Deserialize;

pub use self::properties::{FieldValue, Properties};
use crate::decide::event::{Header, PublishedMessage};
use crate::decide::text::one_line;

/// The header that contains the workspace's id.
pub const WORKSPACE_HEADER: &str = "workspace_id";
/// The header that identifies the contact.
pub const CONTACT_HEADER: &str = "contact_id";
/// The header with the W3C trace context.
pub const TRACEPARENT_HEADER: &str = "traceparent";

/// The maximum length of an id in a rejected message that is shown. Valid ids are not longer.
const ID_CHARS_MAX: usize = 128;

/// The largest body in which the id of a rejected event is looked for, in bytes.
const IDENTIFIED_BYTES_MAX: usize = 256 << 10;

/// AMQP's delivery tag: increases with each message of a subscription.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Tag(pub u64);

/// A message from a queue.
#[derive(Clone, PartialEq, Debug)]
#[allow(missing_docs, reason = "the names say it")]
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
    /// The fields that [`decide::event`](crate::decide::event) checks.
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
            let body = Some(&self.body).filter(|body| body.len() <= IDENTIFIED_BYTES_MAX)?;
            serde_json::from_slice::<Identified>(body).ok().map(|event| event.event_id)
        };
        self.properties.message_id.clone().or_else(in_body).map(|id| one_line(&id, ID_CHARS_MAX))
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
            Some(value) => value.as_text().map_or(Header::Other, Header::Text),
        }
    }
}
