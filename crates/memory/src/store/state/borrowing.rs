//! The limits of an endpoint that may [borrow](recadero_core::memory_pressure::borrowing) memory.

use recadero_core::memory_pressure::borrowing::{Borrower, borrowed_bytes, enlarged, slack};
use recadero_core::memory_pressure::relief::scale;
use recadero_core::reporting::notice::DropReason;
use recadero_core::settings::policy::{Limits, Policy};

use super::{EndpointState, Operation};

impl EndpointState {
    pub fn may_borrow(&self, policy: &Policy) -> bool {
        self.borrows || policy.backlog_borrow && policy.memory_max.is_some()
    }

    /// The limits that appends and restores enforce.
    pub fn limits(&self, policy: &Policy) -> Limits {
        if self.may_borrow(policy) { enlarged(&policy.limits) } else { policy.limits.clone() }
    }

    /// Whether an append has to enforce the limits, or to begin a loan.
    pub fn exceeds_slack(&self, policy: &Policy) -> bool {
        let limits = if self.borrows { enlarged(&policy.limits) } else { policy.limits.clone() };
        let (events, bytes) = slack(&policy.limits);
        self.backlog_events.saturating_sub(events) > limits.backlog_events
            || self.stored_bytes().saturating_sub(bytes) > limits.backlog_bytes
    }

    pub fn borrow_if_needed(&mut self, policy: &Policy) {
        self.borrows |= self.may_borrow(policy) && self.borrowed_bytes(policy) > 0;
    }

    /// Measures a borrower. Within the plain limits, it stops being one.
    pub fn measure_borrowed(&mut self, policy: &Policy, now_ms: u64) -> Option<Borrower> {
        let bytes = self.borrowed_bytes(policy);
        self.borrows &= bytes > 0;
        if !self.borrows {
            return None;
        }
        let footprint = self.footprint(policy, now_ms);
        let memory = scale(footprint.waiting + footprint.dropped, bytes, self.stored_bytes());
        Some(Borrower { workspace: self.workspace.clone(), endpoint: self.id.clone(), bytes, memory })
    }

    /// Frees the memory of one event beyond the plain limits. Returns `false` if there is none.
    pub fn delete_borrowed(&mut self, operation: &mut Operation<'_>) -> bool {
        if self.stored_bytes() > operation.policy.limits.backlog_bytes {
            return self.delete_oldest(operation);
        }
        self.backlog_events > operation.policy.limits.backlog_events
            && self.drop_oldest(DropReason::BacklogBytes, operation)
    }

    fn borrowed_bytes(&self, policy: &Policy) -> u64 {
        borrowed_bytes(&policy.limits, self.backlog_events, self.backlog_bytes, self.dropped_list.bytes)
    }
}
