//! Turns the records of a journal into entries.

use bytes::Bytes;
use recadero_core::attempts::attempt::Outcome;
use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::store::archive::AttemptIndex;
use recadero_core::store::history::PastEvent;
use recadero_core::store::journal::Record;

use super::Key;
use super::stored::{StoredAttempt, StoredEnd, StoredEvent, to_json};
use crate::table::Entry;

/// Whether a record queues an event that an earlier record has.
pub fn is_revision(record: &Record) -> bool {
    matches!(record, Record::Routed { is_first_part: false, .. } | Record::Requeued { .. })
}

/// Adds the entries that a record has.
pub fn add_record(entries: &mut Vec<Entry>, record: Record, position: u64) {
    add_indexes(entries, &record, position);
    let end = |workspace: &WorkspaceId, endpoint: &EndpointId, seq: u64, at_ms: u64, end: StoredEnd| {
        Entry::new(Key::ends(workspace, endpoint).number(seq), position, at_ms, to_json(&end))
    };
    match record {
        Record::Routed { workspace, event, is_first_part, recipients, received_ms } => {
            let queued = to_json(&StoredEvent { traceparent: None, received_ms, ..StoredEvent::from(&event) });
            let received = Bytes::from(received_ms.map_or_else(Vec::new, |received_ms| to_json(&received_ms)));
            if is_first_part {
                entries.push(Entry::new(Key::recipients(&workspace), position, event.at_ms, to_json(&recipients)));
            } else if !event.resend {
                entries.push(Entry::new(Key::further_parts(&workspace, &event.id), position, event.at_ms, Vec::new()));
            }
            for (endpoint, seq) in recipients {
                let entry =
                    Entry::new(Key::queued(&workspace, &endpoint).number(seq), position, event.at_ms, queued.clone());
                let pointer = |start| Entry { value: received.clone(), ..entry.pointer(start) };
                if let Some(received_ms) = received_ms {
                    entries.push(pointer(Key::late_by_time(&workspace, received_ms, &event.id)));
                } else if event.resend {
                    entries.push(pointer(Key::late_of(&workspace, &event.id)));
                }
                entries.push(pointer(Key::ids(&workspace, &event.id)));
                entries.push(entry);
            }
            if is_first_part {
                let value = [&to_json(&StoredEvent::from(&event))[..], b"\n", &event.body].concat();
                let entry = Entry::new(Key::events(&workspace), position, event.at_ms, value);
                entries.extend(entry.with_id(&workspace, &event.id));
            }
        }
        Record::Attempted { workspace, endpoint, attempt } => {
            if let Some(event) = PastEvent::of_attempt(&attempt).filter(|event| event.seq > 0) {
                entries.push(end(&workspace, &endpoint, event.seq, event.at_ms, event.into()));
            }
            let key = Key::attempts(&workspace, &endpoint).number(!attempt.number);
            let id = attempt.row.event_id.clone();
            let entry = Entry::new(key, position, attempt.at_ms, to_json(&StoredAttempt::from(*attempt)));
            entries.extend(entry.with_id(&workspace, &id));
        }
        Record::Dropped { workspace, endpoint, event, records_copies } => {
            entries.push(end(&workspace, &endpoint, event.seq, event.at_ms, StoredEnd::of_drop(event, records_copies)));
        }
        Record::Requeued { workspace, endpoint, event, earlier_seq } => {
            entries.push(end(
                &workspace,
                &endpoint,
                earlier_seq,
                event.at_ms,
                StoredEnd::of_requeued(event, earlier_seq),
            ));
        }
        Record::Unreadable | Record::Nothing => {}
    }
}

/// Adds the entries that a record has in the indexes.
fn add_indexes(entries: &mut Vec<Entry>, record: &Record, position: u64) {
    match record {
        Record::Routed { workspace, event, is_first_part: true, .. } => {
            if let Some(contact) = event.contact {
                let value = to_json(&StoredEvent { traceparent: None, ..StoredEvent::from(event) });
                entries.push(Entry::new(Key::events_of(workspace, contact), position, event.at_ms, value));
            }
        }
        Record::Attempted { workspace, endpoint, attempt } => {
            let mut add = |index| {
                let key = Key::attempt_index(workspace, endpoint, index).number(!attempt.number);
                entries.push(Entry::new(key, position, attempt.at_ms, Vec::new()));
            };
            if let Some(contact) = attempt.row.contact {
                add(AttemptIndex::Contact(contact));
            }
            if attempt.row.outcome != Outcome::Delivered || !matches!(attempt.row.status, Some(200..300)) {
                add(AttemptIndex::Unusual);
            }
        }
        _ => {}
    }
}
