//! How resent copies enter an endpoint's lanes, and how they are withdrawn.

use std::sync::Arc;

use recadero_core::ids::EventId;
use recadero_core::reporting::notice::DropReason;
use recadero_core::store::queued_event::{FormerDrop, QueuedEvent};
use recadero_core::store::records::ResendFrom;
use recadero_core::store::replays::QueuedCopy;

use super::Operation;
use super::endpoint::EndpointState;
use super::lane::Lane;

impl EndpointState {
    /// Resends a dropped event or a kept payload. Returns the number of its copy, or `None` if there is no such event.
    pub fn resend(&mut self, id: &EventId, from: ResendFrom, operation: &mut Operation<'_>) -> Option<u64> {
        let mut former_drop = None;
        let (seq, event) = match from {
            ResendFrom::Dropped => {
                former_drop = self.dropped_list.former_drop(id);
                self.dropped_list.take(id)?
            }
            ResendFrom::Kept => {
                if let Some(waiting) = self.waiting_copies(id).map(|(seq, _)| seq).min() {
                    return Some(waiting);
                }
                self.numbered_payload(id).map(|(seq, event)| (seq, event.clone()))?
            }
        };
        Some(
            self.waiting_copy_of(seq, &event).unwrap_or_else(|| self.append_again(seq, &event, former_drop, operation)),
        )
    }

    /// Appends an event again that had the number `seq`. Returns its new number.
    pub fn append_again(
        &mut self,
        seq: u64,
        event: &QueuedEvent,
        former_drop: Option<FormerDrop>,
        operation: &mut Operation<'_>,
    ) -> u64 {
        let now_ms = operation.now_ms;
        let earlier_seq = event.original_seq.filter(|original| *original > 0).unwrap_or(seq);
        if earlier_seq > 0 {
            self.record_requeued(earlier_seq, self.last_seq + 1, event, operation);
        }
        let lane = self.route().lane(&self.workspace, event.contact);
        let original_seq = event.original_seq.or(Some(seq));
        let first_at_ms = event.first_at_ms.or(Some(event.at_ms));
        let event =
            QueuedEvent { at_ms: now_ms, resend: true, original_seq, first_at_ms, former_drop, ..event.clone() };
        if self.append(&lane, event, now_ms) {
            operation.ready.push(lane);
        }
        self.last_seq
    }

    /// Whether an event with this id was resent and has not left its lane.
    pub fn has_resent_event(&self, id: &EventId) -> bool {
        self.waiting_copies(id).next().is_some()
    }

    /// The number of a waiting copy of the event that has the number `seq`. Another event with its id does not count.
    pub fn waiting_copy_of(&self, seq: u64, event: &QueuedEvent) -> Option<u64> {
        let origin = |seq: u64, event: &QueuedEvent| {
            (event.original_seq.unwrap_or(seq), event.first_at_ms.unwrap_or(event.at_ms))
        };
        let copies =
            self.waiting_copies(&event.id).filter(|(copy_seq, copy)| origin(*copy_seq, copy) == origin(seq, event));
        copies.map(|(copy_seq, _)| copy_seq).min()
    }

    /// Takes a copy out of its lane, and returns whether it did.
    pub fn withdraw(&mut self, copy: QueuedCopy, operation: &mut Operation<'_>) -> bool {
        let now_ms = operation.now_ms;
        let Some(event) = self.lanes.values_mut().find_map(|lane| take_copy(lane, copy.seq, now_ms)) else {
            return false;
        };
        self.remove_from_backlog(&event);
        let reason = event.former_drop.map(|former| former.reason).or(copy.dropped);
        self.write_drop_history(copy.seq, &event, reason.unwrap_or(DropReason::Discarded), operation);
        if let Some(former) = event.former_drop {
            let listed = Arc::new(as_it_was_dropped(&event, former));
            self.add_to_dropped_list(former.seq, listed, former.reason, former.at_ms, operation);
        }
        true
    }

    fn waiting_copies(&self, id: &EventId) -> impl Iterator<Item = (u64, &Arc<QueuedEvent>)> {
        self.lanes.values().flat_map(Lane::events).filter(move |(_, event)| event.resend && event.id == *id)
    }
}

/// The event that a copy was made from.
fn as_it_was_dropped(copy: &QueuedEvent, former: FormerDrop) -> QueuedEvent {
    let event = QueuedEvent { former_drop: None, ..copy.clone() };
    let was_copy = copy.original_seq != Some(former.seq);
    if was_copy {
        return event;
    }
    let at_ms = copy.first_at_ms.unwrap_or(copy.at_ms);
    QueuedEvent { at_ms, resend: false, original_seq: None, first_at_ms: None, ..event }
}

/// Removes the resent copy with this number, unless a worker may be sending it.
fn take_copy(lane: &mut Lane, seq: u64, now_ms: u64) -> Option<Arc<QueuedEvent>> {
    if lane.current.as_ref().is_none_or(|current| current.seq != seq) {
        let (first_unleased, _) = lane.first_unleased()?;
        let may_go = seq >= first_unleased && lane.queue.get(&seq)?.resend;
        return if may_go { lane.queue.remove(&seq) } else { None };
    }
    if lane.is_leased(now_ms) {
        return None;
    }
    let waits = lane.is_waiting(now_ms);
    let head = lane.current.take_if(|current| current.event.resend)?;
    lane.lease = None;
    if waits && head.was_attempted {
        lane.make_ready(now_ms);
    }
    Some(head.event)
}
