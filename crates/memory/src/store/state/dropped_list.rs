//! The dropped list of an endpoint.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use recadero_core::ids::{ContactHash, EventId};
use recadero_core::reporting::drop_warnings::DropWarnings;
use recadero_core::reporting::notice::DropReason;
use recadero_core::store::history::{EventState, PastDrop, PastEvent};
use recadero_core::store::queued_event::{FormerDrop, QueuedEvent};
use recadero_core::store::records::{self, DroppedSummary};
use recadero_core::store::seek::Seek;

/// Events that were dropped and can be resent. Each id is in the list only once.
#[derive(Default)]
pub struct DroppedList {
    /// The events by their numbers.
    by_seq: BTreeMap<u64, DroppedEvent>,
    /// The numbers by event id.
    seqs: BTreeMap<EventId, u64>,
    /// When each event was dropped, and its number.
    by_time: BTreeSet<(u64, u64)>,
    /// The total size of the bodies.
    pub bytes: u64,
    /// The number of events that the owner has skipped or discarded.
    discarded: u64,
    pub gone: Gone,
    /// The events that were deleted to make room since the last visit of maintenance.
    pub overflowed: u64,
    pub warnings: DropWarnings,
    /// When events were last restored, or 0.
    pub restored_ms: u64,
    /// The highest number that was delivered in a lane that is no longer stored, or 0.
    pub delivered_seq: u64,
}

/// Dropped events that are no longer stored, although the owner has not asked for that.
#[derive(Clone, Copy, Default)]
pub struct Gone {
    pub events: u64,
    /// The highest of their numbers.
    pub seq: u64,
}

impl Gone {
    pub fn add(&mut self, seq: u64) {
        (self.events, self.seq) = (self.events + 1, self.seq.max(seq));
    }
}

struct DroppedEvent {
    dropped_ms: u64,
    reason: DropReason,
    event: Arc<QueuedEvent>,
}

impl DroppedList {
    /// Adds an event, which replaces an earlier one with its id.
    pub fn push(&mut self, seq: u64, event: Arc<QueuedEvent>, reason: DropReason, dropped_ms: u64, now_ms: u64) {
        self.take(&event.id);
        self.bytes += event.body.len() as u64;
        self.seqs.insert(event.id.clone(), seq);
        self.by_time.insert((dropped_ms, seq));
        self.by_seq.insert(seq, DroppedEvent { dropped_ms, reason, event });
        match reason.is_requested() {
            true => self.discarded += 1,
            false => self.warnings.record_kept(now_ms),
        }
    }

    pub fn count(&self) -> u64 {
        self.by_seq.len() as u64
    }

    pub fn summary(&self, retention: Duration) -> DroppedSummary {
        let oldest_ms = self.by_time.first().map(|(dropped_ms, _)| *dropped_ms);
        DroppedSummary { discarded: self.discarded, ..DroppedSummary::new(self.count(), oldest_ms, retention) }
    }

    pub fn get(&self, id: &EventId) -> Option<&Arc<QueuedEvent>> {
        let seq = self.seqs.get(id)?;
        self.by_seq.get(seq).map(|dropped| &dropped.event)
    }

    /// The number that the event with this id had first.
    pub fn original_seq(&self, id: &EventId) -> Option<u64> {
        self.get(id)?.original_seq.or(self.seqs.get(id).copied())
    }

    /// When and why the event with this id was dropped.
    pub fn drop_of(&self, id: &EventId) -> Option<PastDrop> {
        let seq = *self.seqs.get(id)?;
        let DroppedEvent { dropped_ms, reason, event } = self.by_seq.get(&seq)?;
        let state = EventState::Dropped(*reason);
        let past = PastEvent { seq, id: id.clone(), event_type: event.event_type.clone(), state, at_ms: *dropped_ms };
        Some(PastDrop { event: past, is_copy: event.resend })
    }

    /// What a copy of the event with this id remembers of its entry.
    pub fn former_drop(&self, id: &EventId) -> Option<FormerDrop> {
        let seq = *self.seqs.get(id)?;
        self.by_seq.get(&seq).map(|dropped| FormerDrop { seq, at_ms: dropped.dropped_ms, reason: dropped.reason })
    }

    /// Removes an event from the list, and returns it with its number.
    pub fn take(&mut self, id: &EventId) -> Option<(u64, Arc<QueuedEvent>)> {
        let seq = *self.seqs.get(id)?;
        self.remove(seq).map(|dropped| (seq, dropped.event))
    }

    fn remove(&mut self, seq: u64) -> Option<DroppedEvent> {
        let dropped = self.by_seq.remove(&seq)?;
        self.seqs.remove(&dropped.event.id);
        self.by_time.remove(&(dropped.dropped_ms, seq));
        self.bytes -= dropped.event.body.len() as u64;
        self.discarded -= u64::from(dropped.reason.is_requested());
        if self.by_seq.is_empty() {
            self.warnings.record_empty();
        }
        Some(dropped)
    }

    /// Deletes an event because of a limit. Returns it, unless its owner had given it up.
    pub fn lose(&mut self, seq: u64) -> Option<Arc<QueuedEvent>> {
        self.remove(seq).filter(|dropped| !dropped.reason.is_requested()).map(|dropped| dropped.event)
    }

    /// The lowest number in the list.
    pub fn first_seq(&self) -> Option<u64> {
        self.by_seq.keys().next().copied()
    }

    /// Removes the event with the lowest number, unless that is above `last_seq`. Returns whether it did.
    pub fn remove_first_up_to(&mut self, last_seq: u64) -> bool {
        self.first_seq().filter(|seq| *seq <= last_seq).and_then(|seq| self.remove(seq)).is_some()
    }

    /// Deletes the events of a contact. Returns how many there are.
    pub fn erase_contact(&mut self, contact: ContactHash) -> u64 {
        let events = self.by_seq.values().map(|dropped| &dropped.event);
        let erased: Vec<EventId> =
            events.filter(|event| event.contact == Some(contact)).map(|event| event.id.clone()).collect();
        erased.iter().filter_map(|id| self.take(id)).count() as u64
    }

    /// The numbers of the events that have expired, in the order of their drops and then of their ids.
    pub fn expired(&self, now_ms: u64, retention_ms: u64) -> Vec<u64> {
        let is_expired = |(dropped_ms, _): &(u64, u64)| dropped_ms.saturating_add(retention_ms) <= now_ms;
        let mut expired: Vec<_> = self.by_time.iter().copied().take_while(is_expired).collect();
        expired.sort_by_key(|(dropped_ms, seq)| (*dropped_ms, self.by_seq[seq].event.id.as_str()));
        expired.into_iter().map(|(_, seq)| seq).collect()
    }

    /// Returns at most `limit` events with their numbers, from the highest below `seq` downwards.
    pub fn below(&self, seq: u64, limit: usize) -> Vec<(u64, DropReason, Arc<QueuedEvent>)> {
        let events = self.by_seq.range(..seq).rev().take(limit);
        events.map(|(seq, dropped)| (*seq, dropped.reason, dropped.event.clone())).collect()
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
