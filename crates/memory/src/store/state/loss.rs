//! Counts the events that limits delete before they are delivered, and tells their owner.

use recadero_core::process::clock::millis;
use recadero_core::reporting::loss::{Loss, LostEvent};
use recadero_core::reporting::notice::WarningCause;
use recadero_core::store::queued_event::QueuedEvent;

use super::Operation;
use super::endpoint::EndpointState;

impl EndpointState {
    /// Deletes the dropped event with the lowest number to make room. Returns `false` if there is none.
    pub fn delete_oldest_dropped(&mut self, operation: &mut Operation<'_>) -> bool {
        let Some(seq) = self.dropped_list.first_seq() else { return false };
        self.dropped_list.overflowed += u64::from(!operation.is_eviction);
        self.lose_dropped(seq, operation);
        true
    }

    /// The dropped list has one entry for each id, so it loses another event with the id of one that enters it.
    pub fn lose_displaced(&mut self, seq: u64, event: &QueuedEvent, operation: &mut Operation<'_>) {
        if let Some(listed) = self.dropped_list.drop_of(&event.id)
            && self.dropped_list.original_seq(&event.id) != event.original_seq.or(Some(seq))
        {
            self.lose_dropped(listed.event.seq, operation);
        }
    }

    fn lose_dropped(&mut self, seq: u64, operation: &mut Operation<'_>) {
        if let Some(event) = self.dropped_list.lose(seq) {
            self.count_lost(seq, &event, operation.now_ms);
            self.warn_of_loss(operation);
        }
    }

    /// Deletes the dropped events that have expired. Their owner was warned beforehand.
    pub fn expire_dropped(&mut self, now_ms: u64, retention_ms: u64) {
        for seq in self.dropped_list.expired(now_ms, retention_ms) {
            if let Some(event) = self.dropped_list.lose(seq) {
                self.count_lost(seq, &event, now_ms);
            }
        }
    }

    pub fn count_lost(&mut self, seq: u64, event: &QueuedEvent, now_ms: u64) {
        let is_unarchived = self.rules.archived_for.is_some_and(|kept| event.at_ms + millis(kept) <= now_ms);
        self.count_lost_at(seq, event.at_ms, event.resend, is_unarchived, now_ms);
    }

    pub fn count_lost_at(&mut self, seq: u64, queued_ms: u64, is_copy: bool, is_unarchived: bool, now_ms: u64) {
        self.dropped_list.gone.add(seq);
        let event = LostEvent {
            seq,
            queued_ms,
            is_copy,
            is_unarchived,
            last_seq: self.last_seq,
            enable_epoch: self.enable_epoch,
            is_enabled: self.disabled.is_none(),
        };
        self.loss = Some(Loss::count(self.loss, event, now_ms));
    }

    /// Warns once per outage. An eviction has its own warning, and that of a drop in the same step has the count too.
    pub fn warn_of_loss(&mut self, operation: &mut Operation<'_>) {
        let now_ms = operation.now_ms;
        let Some(loss) = &mut self.loss else { return };
        if loss.is_told || operation.is_eviction {
            return;
        }
        loss.is_told = true;
        if !self.dropped_list.warnings.has_warned_at(now_ms) && !self.backlog_warnings.is_pending_at(now_ms) {
            let notice = self.warning(WarningCause::Lost, now_ms);
            operation.outbox(&self.workspace).record_unless_full(&notice);
        }
    }
}
