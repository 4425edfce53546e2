//! Reads the elements of a journal.

use recadero_core::ids::{EndpointId, EventId, EventType, WorkspaceId};
use recadero_core::reporting::notice::DropReason;
use recadero_core::store::history::{EventState, PastEvent};
use recadero_core::store::journal::Record;

use crate::RedisStore;
use crate::lanes::event::StoredEvent;
use crate::maintenance::split_path;
use crate::schema::constants::{RECEIVED_PREFIX, RECORDS_COPIES_MARK};
use crate::schema::texts::{DropText, MetadataText, RequeuedText};

impl RedisStore {
    /// Returns the time and the record of an element. One without a time gets `previous_ms`.
    pub(super) fn read_element(&self, element: &[u8], previous_ms: u64) -> (u64, Record) {
        let timed = split_text(element, b' ').and_then(|(at_ms, rest)| Some((at_ms.parse().ok()?, rest)));
        let Some((at_ms, rest)) = timed else { return (previous_ms, Record::Unreadable) };
        let record = match rest {
            [b'n'] => Some(Record::Nothing),
            [b'e', b' ', rest @ ..] => self.read_routed(at_ms, rest, true),
            [b'p', b' ', rest @ ..] => self.read_routed(at_ms, rest, false),
            [b'a', b' ', rest @ ..] => self.read_attempted(rest),
            [b'd', b' ', rest @ ..] => read_dropped(rest),
            [b'r', b' ', rest @ ..] => read_requeued(at_ms, rest),
            _ => None,
        };
        (at_ms, record.unwrap_or(Record::Unreadable))
    }

    fn read_routed(&self, at_ms: u64, element: &[u8], is_first_part: bool) -> Option<Record> {
        let (workspace, rest) = split_text(element, b' ')?;
        let (metadata, rest) = split_text(rest, b'\n')?;
        let (recipients, body) = split_text(rest, b'\n')?;
        let workspace = WorkspaceId::trusted(workspace);
        let metadata = format!("0 {at_ms} {metadata}");
        let stored = StoredEvent::decode(metadata.as_bytes(), body.to_vec()).ok()?;
        let recipient = |text: &str| {
            let (endpoint, seq) = text.rsplit_once(':')?;
            Some((EndpointId::trusted(endpoint), seq.parse().ok()?))
        };
        Some(Record::Routed {
            received_ms: if is_first_part { None } else { received_ms(&metadata) },
            event: self.published_event(&workspace, stored).ok()?,
            workspace,
            is_first_part,
            recipients: recipients.split_whitespace().map(recipient).collect::<Option<_>>()?,
        })
    }

    fn read_attempted(&self, element: &[u8]) -> Option<Record> {
        let (workspace, endpoint, row) = split_endpoint(element)?;
        let (_, attempt) = self.log_rows(&workspace, &endpoint).decode_numbered(row).ok()?;
        Some(Record::Attempted { workspace, endpoint, attempt: Box::new(attempt?) })
    }
}

/// Reads only the beginning of an element. `None` if it belongs to no workspace.
pub(super) fn time_and_workspace(element: &[u8]) -> Option<(u64, WorkspaceId)> {
    let (at_ms, rest) = split_text(element, b' ')?;
    let (_kind, rest) = split_text(rest, b' ')?;
    let (path, _) = split_text(rest, b' ')?;
    Some((at_ms.parse().ok()?, WorkspaceId::trusted(path.split('/').next()?)))
}

fn read_dropped(element: &[u8]) -> Option<Record> {
    let (workspace, endpoint, drop) = split_endpoint(element)?;
    let records_copies = drop.split(' ').skip(DropText::FORMAT.fields.len()).any(|word| word == RECORDS_COPIES_MARK);
    let drop = DropText::parse(drop)?;
    let event = PastEvent {
        seq: drop.seq,
        id: EventId::trusted(drop.id),
        event_type: EventType::trusted(drop.event_type),
        state: EventState::Dropped(DropReason::parse(drop.reason)?),
        at_ms: drop.dropped_ms,
    };
    Some(Record::Dropped { workspace, endpoint, event, records_copies })
}

fn read_requeued(at_ms: u64, element: &[u8]) -> Option<Record> {
    let (workspace, endpoint, requeued) = split_endpoint(element)?;
    let RequeuedText { earlier_seq, seq, event_type, id } = RequeuedText::parse(requeued)?;
    let event = PastEvent {
        seq,
        id: EventId::trusted(id),
        event_type: EventType::trusted(event_type),
        state: EventState::Waiting,
        at_ms,
    };
    Some(Record::Requeued { workspace, endpoint, event, earlier_seq })
}

/// When a missed event was received.
fn received_ms(metadata: &str) -> Option<u64> {
    MetadataText::parse(metadata)?.unknown?.split(' ').find_map(|word| word.strip_prefix(RECEIVED_PREFIX)?.parse().ok())
}

fn split_endpoint(element: &[u8]) -> Option<(WorkspaceId, EndpointId, &str)> {
    let (path, rest) = std::str::from_utf8(element).ok()?.split_once(' ')?;
    let (workspace, endpoint) = split_path(path).ok()?;
    Some((workspace, endpoint, rest))
}

/// The text before a separator, and the bytes behind it.
fn split_text(bytes: &[u8], separator: u8) -> Option<(&str, &[u8])> {
    let end = bytes.iter().position(|byte| *byte == separator)?;
    Some((std::str::from_utf8(&bytes[..end]).ok()?, &bytes[end + 1..]))
}
