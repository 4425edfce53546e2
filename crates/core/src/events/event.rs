//! Validates published messages: the checks, in their order, and the body that is delivered.
//!
//! All checks run before anything is stored. A message that can never be delivered is rejected with a clear reason, and
//! the rest of the service handles only valid events.
//!
//! Rejected: a chain of validators. The order of the checks is part of the contract, and one function shows it.
//!
//! The contract leaves some cases open:
//!
//! - An empty property `message_id` counts as absent, because some clients always set it.
//! - An `event_id` of `null` counts as absent. Any other value that is not a string is `invalid_event_id`, and so is
//!   the empty string.
//! - An `event_type` that is not a string, `null` included, is `event_type_mismatch`.
//! - A header `workspace_id` that is empty, or neither text nor an integer, is `invalid_workspace_id`.
//! - The contact only affects the order of deliveries, so it never causes a rejection. If the header `contact_id` is
//!   empty or has another type, the body is used. An id in the body that is neither text nor a number is ignored. `1`,
//!   `1.0` and `"1"` are the same contact.
//! - A string with a lone surrogate is delivered unchanged, but is not a valid name. In `event_id` it is
//!   `invalid_event_id`, in `event_type` it is `event_type_mismatch`. In a contact's id, the escape is part of the id.
//! - `content_encoding` never causes a rejection, because some clients set `gzip` or `binary` for plain text. If the
//!   body is invalid, the error mentions it as the likely cause.
//! - An invalid `traceparent` is ignored. One of a later version is converted to version 00.

use std::fmt;
use std::sync::Arc;

use bytes::Bytes;

use super::event_types::{EventTypes, UnknownEventTypes};
use super::trace::Traceparent;
use crate::ids::{ContactHash, EVENT_ID_RULE, EVENT_TYPE_RULE, EventId, EventType, WORKSPACE_RULE, WorkspaceId};
use crate::json::{self, Document, ErrorKind, Field, JsonError};
use crate::names;

/// How much of a publisher's text an error quotes.
const QUOTED_CHARS_MAX: usize = 48;

/// A message from RabbitMQ or the API that has not been validated.
#[derive(Clone, Copy, Debug)]
pub struct PublishedMessage<'a> {
    /// The event type.
    pub routing_key: &'a str,
    /// The event: a JSON object.
    pub body: &'a [u8],
    /// The AMQP property `content_encoding`.
    pub content_encoding: Option<&'a str>,
    /// The AMQP property `message_id`.
    pub message_id: Option<&'a str>,
    /// The header `workspace_id`.
    pub workspace_id: Header<'a>,
    /// The header `contact_id`.
    pub contact_id: Header<'a>,
    /// The header `traceparent`.
    pub traceparent: Option<&'a str>,
}

/// The value of a message's header.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Header<'a> {
    /// The header is missing.
    Absent,
    /// UTF-8 text.
    Text(&'a str),
    /// An integer. It is equivalent to its decimal string.
    Integer(i64),
    /// Any other type, such as a table, a fraction or bytes that are not UTF-8.
    Other,
}

/// A valid event, as it is stored and delivered.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Event {
    /// The event's id, chosen by the publisher.
    pub id: EventId,
    pub event_type: EventType,
    /// The workspace that the event belongs to.
    pub workspace: WorkspaceId,
    /// The contact that the event is about. With several lanes, events are ordered per contact.
    pub contact: Option<ContactHash>,
    /// The publisher's `traceparent`, if valid, in version 00.
    pub traceparent: Option<Arc<str>>,
    /// The body to deliver: compact JSON, with `event_type` and `event_id` appended if they were absent.
    pub body: Bytes,
}

/// Why a message was rejected.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{reason}: {detail}")]
pub struct Rejection {
    /// The value of the header `recadero-reason` and of the metric's label.
    pub reason: RejectReason,
    /// The value of the header `recadero-detail`: a one-line explanation without control characters.
    pub detail: String,
}

names! {
    /// The reasons for rejecting a message.
    #[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
    pub enum RejectReason {
        /// The body is larger than `RECADERO_MAX_EVENT_BYTES`.
        TooLarge = "too_large",
        /// The body is not valid JSON or UTF-8, has a duplicate key, or is nested too deeply.
        NotJson = "not_json",
        /// The body is valid JSON, but not an object.
        NotAnObject = "not_an_object",
        /// There is no header `workspace_id`.
        MissingWorkspaceId = "missing_workspace_id",
        /// The header `workspace_id` is not a valid workspace id.
        InvalidWorkspaceId = "invalid_workspace_id",
        /// There is neither a property `message_id` nor an `event_id` in the body.
        MissingEventId = "missing_event_id",
        /// The property `message_id` and the `event_id` in the body differ. Only earlier releases reject such messages.
        EventIdMismatch = "event_id_mismatch",
        /// The event id has invalid characters or an invalid length.
        InvalidEventId = "invalid_event_id",
        /// The `event_type` in the body differs from the routing key.
        EventTypeMismatch = "event_type_mismatch",
        /// This installation does not accept the event type.
        UnknownEventType = "unknown_event_type",
        /// The store keeps refusing the event while it accepts others. This is detected after validation.
        StoreError = "store_error",
        /// The AMQP properties cannot be read: a header is nested too deeply, or they are too large or malformed.
        InvalidProperties = "invalid_properties",
        /// A message of a source has no text where its event type should be.
        MissingEventType = "missing_event_type",
        /// A message of a source has nothing where its payload should be.
        MissingPayload = "missing_payload",
        /// An earlier event had the same id and other content.
        IdConflict = "id_conflict",
    }
}

impl RejectReason {
    /// All values, in the order of the contract.
    pub const ALL: [Self; 15] = [
        Self::InvalidProperties,
        Self::TooLarge,
        Self::NotJson,
        Self::NotAnObject,
        Self::MissingWorkspaceId,
        Self::InvalidWorkspaceId,
        Self::MissingEventId,
        Self::EventIdMismatch,
        Self::InvalidEventId,
        Self::EventTypeMismatch,
        Self::UnknownEventType,
        Self::MissingEventType,
        Self::MissingPayload,
        Self::IdConflict,
        Self::StoreError,
    ];

    /// Creates a rejection. Control characters in the detail are replaced with spaces.
    pub fn with_detail(self, detail: impl Into<String>) -> Rejection {
        let mut detail = detail.into();
        if detail.contains(char::is_control) {
            detail = detail.replace(char::is_control, " ");
        }
        Rejection { reason: self, detail }
    }
}

impl fmt::Display for RejectReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// Validates a message and converts it to an event.
///
/// `max_bytes` is the maximum size of the published body (`RECADERO_MAX_EVENT_BYTES`).
pub fn decode(published: &PublishedMessage<'_>, types: &EventTypes, max_bytes: usize) -> Result<Event, Rejection> {
    check_not_ignored(published.routing_key, types)?;
    let size = published.body.len();
    if size > max_bytes {
        return Err(reject_too_large(size, max_bytes));
    }
    let document =
        json::compact(published.body).map_err(|error| reject_invalid_json(error, published.content_encoding))?;
    if !document.is_object() {
        return Err(reject_non_object(&document));
    }
    let workspace = workspace(published.workspace_id)?;
    let id = event_id(published.message_id, document.event_id())?;
    let event_type = event_type(published.routing_key, document.event_type(), types)?;
    let contact = contact(published.contact_id, Some(&document));
    let traceparent = published.traceparent.and_then(Traceparent::parse).map(|trace| trace.to_string().into());
    let body = Bytes::from(document.complete(event_type.as_str(), id.as_str()));
    Ok(Event { id, event_type, workspace, contact, traceparent, body })
}

/// Refuses a type that the installation ignores, which the router then discards. This check comes first, because a message
/// that is meant for others need not follow any rule of Recadero.
pub fn check_not_ignored(event_type: &str, types: &EventTypes) -> Result<(), Rejection> {
    if types.ignores(event_type) { Err(reject_unknown_type(event_type, types)) } else { Ok(()) }
}

/// The rejection for a type that is not accepted.
pub fn reject_unknown_type(event_type: &str, types: &EventTypes) -> Rejection {
    let detail = format!("this installation does not accept the event type {}", quoted(event_type));
    RejectReason::UnknownEventType.with_detail(match types.unknown() {
        UnknownEventTypes::Accept => format!("{detail}; {EVENT_TYPE_RULE}"),
        UnknownEventTypes::Reject => detail,
        UnknownEventTypes::Ignore => format!("this installation does not know the event type {}", quoted(event_type)),
    })
}

/// What a publisher can do about events that differ but have one id.
pub const ID_CONFLICT_ADVICE: &str = "publish this event with a new id, and give each event its own id: event_id in \
                                      the body counts before the property message_id, and a source's event_id can \
                                      list several places";

/// The rejection for an event whose id is known with other content.
pub fn reject_id_conflict(id: &EventId) -> Rejection {
    let detail = format!("an earlier event had the id {} and other content; {ID_CONFLICT_ADVICE}", quoted(id.as_str()));
    RejectReason::IdConflict.with_detail(detail)
}

/// The rejection for a body of `size` bytes that exceeds the limit.
pub fn reject_too_large(size: usize, max_bytes: usize) -> Rejection {
    RejectReason::TooLarge.with_detail(format!("the body has {size} bytes, the limit is {max_bytes}"))
}

/// The rejection for an invalid body. If the declared `content_encoding` explains the error, the detail says so.
pub fn reject_invalid_json(error: JsonError, content_encoding: Option<&str>) -> Rejection {
    const COMPRESSIONS: [&str; 11] =
        ["gzip", "x-gzip", "deflate", "zlib", "br", "zstd", "compress", "x-compress", "lz4", "snappy", "bzip2"];
    const PLAIN: [&str; 9] = ["", "identity", "utf-8", "utf8", "us-ascii", "ascii", "7bit", "8bit", "binary"];
    let is_one_of = |known: &[&str], text: &str| known.iter().any(|known| known.eq_ignore_ascii_case(text));
    let declared = content_encoding.map(str::trim).filter(|text| !is_one_of(&PLAIN, text));
    let cause = match (declared, error.kind) {
        (Some(encoding), kind) if is_one_of(&COMPRESSIONS, encoding) && !matches!(kind, ErrorKind::Empty) => {
            format!("content_encoding is {}; publish the body uncompressed ({error})", quoted_unless_word(encoding))
        }
        (Some(encoding), ErrorKind::InvalidUtf8(_)) => {
            format!("content_encoding is {}; publish the body as plain UTF-8 ({error})", quoted_unless_word(encoding))
        }
        _ => error.to_string(),
    };
    RejectReason::NotJson.with_detail(format!("the body is not accepted as JSON: {cause}"))
}

/// The rejection for a body that is valid JSON but not an object.
pub fn reject_non_object(document: &Document) -> Rejection {
    let type_name = document.type_name();
    RejectReason::NotAnObject.with_detail(format!("the body is JSON, but {type_name}; publish one object per message"))
}

pub(super) fn workspace(header: Header<'_>) -> Result<WorkspaceId, Rejection> {
    let invalid = |value: String| {
        RejectReason::InvalidWorkspaceId.with_detail(format!("the header workspace_id is {value}; {WORKSPACE_RULE}"))
    };
    match header {
        Header::Absent => Err(RejectReason::MissingWorkspaceId.with_detail("there is no header workspace_id")),
        Header::Text(text) => WorkspaceId::parse(text).ok_or_else(|| invalid(quoted(text))),
        Header::Integer(number) => {
            let text = number.to_string();
            WorkspaceId::parse(&text).ok_or_else(|| invalid(quoted(&text)))
        }
        Header::Other => Err(invalid("neither text nor an integer".to_owned())),
    }
}

pub(super) fn event_id(message_id: Option<&str>, in_body: Field<'_>) -> Result<EventId, Rejection> {
    let in_body = match &in_body {
        Field::Absent | Field::Null => None,
        Field::Text(text) => Some(text.as_ref()),
        Field::LoneSurrogate(_) => {
            return Err(RejectReason::InvalidEventId.with_detail("the body's event_id contains a lone surrogate"));
        }
        Field::Number(_) | Field::Other => {
            return Err(RejectReason::InvalidEventId.with_detail("the body's event_id is not a string"));
        }
    };
    // The body comes first, because some clients invent a `message_id`.
    let Some(id) = in_body.or(message_id.filter(|text| !text.is_empty())) else {
        let detail = "there is neither a property message_id nor an event_id in the body";
        return Err(RejectReason::MissingEventId.with_detail(detail));
    };
    EventId::parse(id).ok_or_else(|| {
        RejectReason::InvalidEventId.with_detail(format!("the event's id is {}; {EVENT_ID_RULE}", quoted(id)))
    })
}

pub(super) fn event_type(routing_key: &str, in_body: Field<'_>, types: &EventTypes) -> Result<EventType, Rejection> {
    let other_value = match &in_body {
        Field::Absent => None,
        Field::Text(text) if text == routing_key => None,
        Field::Text(text) => Some(quoted(text)),
        Field::LoneSurrogate(_) => Some("not valid text (it contains a lone surrogate)".to_owned()),
        Field::Null | Field::Number(_) | Field::Other => Some("not a string".to_owned()),
    };
    if let Some(value) = other_value {
        let detail = format!("the body's event_type is {value}, the routing key {}", quoted(routing_key));
        return Err(RejectReason::EventTypeMismatch.with_detail(detail));
    }
    types.accept(routing_key).ok_or_else(|| reject_unknown_type(routing_key, types))
}

pub(super) fn contact(header: Header<'_>, document: Option<&Document>) -> Option<ContactHash> {
    match header {
        Header::Text(text) if !text.is_empty() => Some(ContactHash::of(text)),
        Header::Integer(number) => Some(ContactHash::of(&number.to_string())),
        Header::Absent | Header::Text(_) | Header::Other => match document?.contact_id() {
            Field::Text(text) if !text.is_empty() => Some(ContactHash::of(&text)),
            Field::LoneSurrogate(json) => Some(ContactHash::of(&json)),
            Field::Number(number) => Some(ContactHash::of_number(number)),
            _ => None,
        },
    }
}

/// The beginning of a publisher's text, in quotes and with invisible characters escaped.
pub(super) fn quoted(text: &str) -> String {
    match text.char_indices().nth(QUOTED_CHARS_MAX) {
        None => format!("{text:?}"),
        Some((end, _)) => format!("{:?} and {} bytes more", &text[..end], text.len() - end),
    }
}

/// Quotes a text unless it is a short word.
fn quoted_unless_word(text: &str) -> String {
    let is_word = text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.+/".contains(&byte));
    if is_word && text.len() <= QUOTED_CHARS_MAX { text.to_owned() } else { quoted(text) }
}

#[cfg(test)]
mod tests;
