//! The metadata of an event in a lane's queue: the record [`MetadataText`].

use std::num::ParseIntError;
use std::sync::Arc;

use bytes::Bytes;
use recadero_core::ids::{ContactHash, EventId, EventType};
use recadero_core::reporting::notice::DropReason;
use recadero_core::store::Result;
use recadero_core::store::append::Append;
use recadero_core::store::queued_event::{FormerDrop, QueuedEvent};

use crate::connection::reply::corrupt;
use crate::schema::constants::{FORMER_DROP_PREFIX, ORIGINAL_SEQ_PREFIX, RECEIVED_PREFIX, WAITED_PREFIX};
use crate::schema::texts::{ABSENT, FormerDropText, MetadataText};

/// The part of the metadata that is known before the event is stored: from the size of its body on.
pub(crate) fn encode(event: &Append) -> String {
    metadata_from(&event.queued_event(0), "bytes")
}

/// The whole metadata of an event from the archive, with the number that it had first.
pub(crate) fn encode_archived(event: &QueuedEvent) -> String {
    let metadata = metadata_from(event, "seq");
    // The receiver knows a missed event by the original number 0.
    if event.resend { format!("{metadata} {ORIGINAL_SEQ_PREFIX}0") } else { metadata }
}

/// The whole metadata of an event that has this number.
pub(crate) fn encode_numbered(seq: u64, event: &QueuedEvent) -> String {
    format!("{seq} {}", metadata_from(event, "at_ms"))
}

/// Reads the number in the further word that begins with `prefix`.
fn further_number(metadata: &MetadataText<'_>, prefix: &str) -> Option<u64> {
    metadata.unknown?.split(' ').find_map(|word| word.strip_prefix(prefix)?.parse().ok())
}

fn former_drop(metadata: &MetadataText<'_>) -> Option<FormerDrop> {
    let word = metadata.unknown?.split(' ').find_map(|word| word.strip_prefix(FORMER_DROP_PREFIX))?;
    let FormerDropText { seq, dropped_ms, reason } = FormerDropText::parse(word)?;
    Some(FormerDrop { seq, at_ms: dropped_ms, reason: DropReason::parse(reason)? })
}

fn metadata_from(event: &QueuedEvent, field: &str) -> String {
    let contact = contact_text(event.contact);
    // White space would end the field.
    let traceparent =
        event.traceparent.as_deref().filter(|text| !text.is_empty() && !text.contains(char::is_whitespace));
    let waited = (event.waited_ms > 0).then(|| format!("{WAITED_PREFIX}{}", event.waited_ms));
    let metadata = MetadataText {
        seq: event.original_seq.unwrap_or(0),
        at_ms: event.at_ms,
        bytes: event.body.len() as u64,
        resent: 0,
        contact: &contact,
        event_type: event.event_type.as_str(),
        id: event.id.as_str(),
        traceparent: traceparent.unwrap_or(ABSENT),
        body_id: None,
        unknown: waited.as_deref(),
    };
    metadata.text_from(field)
}

/// A contact as scripts compare it.
pub(crate) fn contact_text(contact: Option<ContactHash>) -> String {
    contact.map_or_else(|| ABSENT.to_owned(), |ContactHash(hash)| format!("{hash:016x}"))
}

/// The inverse of [`contact_text`].
pub(crate) fn parse_contact(text: &str) -> std::result::Result<Option<ContactHash>, ParseIntError> {
    if text == ABSENT { Ok(None) } else { u64::from_str_radix(text, 16).map(|hash| Some(ContactHash(hash))) }
}

/// An event as it was read from the store.
#[derive(PartialEq, Eq, Debug)]
pub(crate) struct StoredEvent {
    pub seq: u64,
    /// The size of its body as it was published.
    pub bytes: u64,
    /// The id of its body, if other lanes share it. The body of `event` is empty then.
    pub shared_body: Option<String>,
    pub event: QueuedEvent,
}

impl StoredEvent {
    pub fn decode(metadata: &[u8], body: Vec<u8>) -> Result<Self> {
        Self::parse(metadata, body).ok_or_else(|| corrupt("an event"))
    }

    /// As [`StoredEvent::decode`], for a script that also returns the shared body. It is empty if there is none.
    pub fn decode_shared_body(metadata: &[u8], body: Vec<u8>, shared_body: Vec<u8>) -> Result<Self> {
        let mut stored = Self::decode(metadata, body)?;
        if stored.shared_body.is_some() {
            stored.event.body = shared_body.into();
        }
        Ok(stored)
    }

    fn parse(metadata: &[u8], body: Vec<u8>) -> Option<Self> {
        let metadata = MetadataText::parse(std::str::from_utf8(metadata).ok()?)?;
        let event = QueuedEvent {
            id: EventId::trusted(metadata.id),
            event_type: EventType::trusted(metadata.event_type),
            contact: parse_contact(metadata.contact).ok()?,
            traceparent: (metadata.traceparent != ABSENT).then(|| Arc::from(metadata.traceparent)),
            at_ms: metadata.at_ms,
            waited_ms: further_number(&metadata, WAITED_PREFIX).unwrap_or(0),
            resend: metadata.resent == 1,
            original_seq: further_number(&metadata, ORIGINAL_SEQ_PREFIX),
            first_at_ms: further_number(&metadata, RECEIVED_PREFIX),
            former_drop: former_drop(&metadata),
            body: Bytes::from(body),
        };
        let shared_body = metadata.body_id.map(|id| id.to_string());
        Some(Self { seq: metadata.seq, bytes: metadata.bytes, shared_body, event })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stored_format_of_an_event() {
        let metadata = "7 1700000000000 4 1 00000000000000ff message.sent a:1 00-ab-cd-01";
        let event = QueuedEvent {
            id: EventId::trusted("a:1"),
            event_type: EventType::trusted("message.sent"),
            contact: Some(ContactHash(255)),
            traceparent: Some("00-ab-cd-01".into()),
            at_ms: 1_700_000_000_000,
            waited_ms: 0,
            resend: true,
            original_seq: None,
            first_at_ms: None,
            former_drop: None,
            body: Bytes::from_static(b"{\n\n}"),
        };
        let stored = StoredEvent::decode(metadata.as_bytes(), b"{\n\n}".to_vec()).expect("it is complete");
        assert_eq!(stored, StoredEvent { seq: 7, bytes: 4, shared_body: None, event });
    }

    #[test]
    fn an_event_can_share_its_body() {
        let stored = StoredEvent::decode_shared_body(b"1 2 2 0 - t i - 3", Vec::new(), b"{}".to_vec());
        let stored = stored.expect("it is complete");
        assert_eq!((stored.shared_body.as_deref(), &stored.event.body[..]), (Some("3"), &b"{}"[..]));
        assert_eq!((stored.event.contact, stored.event.traceparent), (None, None));
    }

    #[test]
    fn words_of_a_later_release_are_not_taken_for_a_shared_body() {
        let shared_body =
            |metadata: &[u8]| StoredEvent::decode(metadata, Vec::new()).expect("it is complete").shared_body;
        assert_eq!(shared_body(b"1 2 2 0 - t i - later=1"), None);
        assert_eq!(shared_body(b"1 2 2 0 - t i - 3 later=1").as_deref(), Some("3"));
    }

    #[test]
    fn incomplete_metadata_is_an_error() {
        assert!(StoredEvent::decode(b"1 2 4 0 - t", Vec::new()).is_err());
    }
}
