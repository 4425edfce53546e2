//! The dropped list of an endpoint.

use std::collections::BTreeMap;
use std::sync::Arc;

use recadero_core::decide::ids::{ContactHash, EventId};
use recadero_core::decide::notice::DropReason;
use recadero_core::store::queued_event::QueuedEvent;
use recadero_core::store::records;
use recadero_core::store::seek::Seek;

/// Events that were dropped and can be resent. Each id is in the list only once.
#[derive(Default)]
pub struct DroppedList {
    /// The events by their numbers.
    by_seq: BTreeMap<u64, DroppedEvent>,
    /// The numbers by event id.
    seqs: BTreeMap<EventId, u64>,
    /// The total size of the bodies.
    pub bytes: u64,
}

struct DroppedEvent {
    dropped_ms: u64,
    reason: DropReason,
    event: Arc<QueuedEvent>,
}

impl DroppedList {
    /// Adds an event, which replaces an earlier one with its id. Deletes the oldest events beyond `events_max`.
    pub fn push(&mut self, seq: u64, event: Arc<QueuedEvent>, reason: DropReason, now_ms: u64, events_max: u64) {
        self.take(&event.id);
        self.bytes += event.body.len() as u64;
        self.seqs.insert(event.id.clone(), seq);
        self.by_seq.insert(seq, DroppedEvent { dropped_ms: now_ms, reason, event });
        while self.by_seq.len() as u64 > events_max {
            self.delete_oldest();
        }
    }

    pub fn count(&self) -> u64 {
        self.by_seq.len() as u64
    }

    pub fn get(&self, id: &EventId) -> Option<&Arc<QueuedEvent>> {
        let seq = self.seqs.get(id)?;
        self.by_seq.get(seq).map(|dropped| &dropped.event)
    }

    /// Removes an event from the list.
    pub fn take(&mut self, id: &EventId) -> Option<Arc<QueuedEvent>> {
        let seq = self.seqs.remove(id)?;
        let dropped = self.by_seq.remove(&seq)?;
        self.bytes -= dropped.event.body.len() as u64;
        Some(dropped.event)
    }

    /// Deletes the event with the lowest number. Returns `false` if the list is empty.
    pub fn delete_oldest(&mut self) -> bool {
        let oldest = self.by_seq.first_key_value().map(|(_, dropped)| dropped.event.id.clone());
        oldest.is_some_and(|id| self.take(&id).is_some())
    }

    /// Deletes the events of a contact. Returns how many there are.
    pub fn erase_contact(&mut self, contact: ContactHash) -> u64 {
        let events = self.by_seq.values().map(|dropped| &dropped.event);
        let erased: Vec<EventId> =
            events.filter(|event| event.contact == Some(contact)).map(|event| event.id.clone()).collect();
        erased.iter().filter_map(|id| self.take(id)).count() as u64
    }

    pub fn expire(&mut self, now_ms: u64, retention_ms: u64) {
        let dropped = self.by_seq.values();
        let expired = dropped.filter(|dropped| dropped.dropped_ms.saturating_add(retention_ms) <= now_ms);
        let expired: Vec<EventId> = expired.map(|dropped| dropped.event.id.clone()).collect();
        for id in expired {
            self.take(&id);
        }
    }

    /// Returns at most `limit` events, in the order of their numbers.
    pub fn page(&self, seek: Seek<u64>, limit: usize) -> Vec<records::DroppedEvent> {
        let page = seek.select(self.by_seq.iter(), limit, |(seq, _), position| (*seq).cmp(position)).into_iter();
        page.map(|(seq, dropped)| records::DroppedEvent {
            seq: *seq,
            dropped_ms: dropped.dropped_ms,
            reason: dropped.reason,
            event: QueuedEvent::clone(&dropped.event),
        })
        .collect()
    }
}
