//! Removes the events that another sender has delivered. The rules are in the documentation of [`HandoverRequest`].

use recadero_core::reporting::notice::EnableReason;
use recadero_core::store::hand_over::{HandoverRequest, HandoverStep};

use super::Operation;
use super::dropped_list::Gone;
use super::endpoint::EndpointState;

impl EndpointState {
    /// Makes one step of a handover.
    pub fn hand_over(&mut self, request: HandoverRequest, operation: &mut Operation<'_>) -> HandoverStep {
        let HandoverRequest { last_seq, limit } = request;
        if self.disabled.is_none() {
            return HandoverStep::NotDisabled;
        }
        if self.lanes.values().any(|lane| lane.is_leased(operation.now_ms)) {
            return HandoverStep::Leased;
        }
        let mut removed = 0;
        while removed < limit && (self.dropped_list.remove_first_up_to(last_seq) || self.remove_first_up_to(last_seq)) {
            removed += 1;
        }
        if self.dropped_list.gone.events > 0 && self.dropped_list.gone.seq <= last_seq {
            self.loss = None;
            self.dropped_list.gone = Gone::default();
        }
        let is_unfinished =
            self.dropped_list.first_seq().into_iter().chain(self.first_seq()).any(|seq| seq <= last_seq);
        if is_unfinished {
            self.end_recovery();
        }
        self.end_empty_generations(operation);
        if is_unfinished {
            return HandoverStep::More(removed as u64);
        }
        self.drops.retain(|dropped| dropped.event.seq > last_seq);
        let spilled = self.advance_cursor(last_seq);
        self.enable(EnableReason::Manual, operation);
        HandoverStep::Done(removed as u64 + spilled)
    }

    /// The lowest number of a waiting event.
    fn first_seq(&self) -> Option<u64> {
        self.lanes.values().filter_map(|lane| lane.events().next()).map(|(seq, _)| seq).min()
    }

    /// Removes the waiting event with the lowest number, unless that is above `last_seq`. Returns whether it did.
    fn remove_first_up_to(&mut self, last_seq: u64) -> bool {
        let Some(first_seq) = self.first_seq().filter(|first| *first <= last_seq) else { return false };
        let removed = self.lanes.values_mut().find_map(|lane| match lane.current.take_if(|it| it.seq == first_seq) {
            Some(current) => {
                lane.lease = None;
                Some(current.event)
            }
            None => lane.queue.remove(&first_seq),
        });
        removed.inspect(|event| self.remove_from_backlog(event)).is_some()
    }
}
