//! The events that were swallowed. They got 200, so they count as delivered, but the answer was the challenge of a bot filter
//! or the error of a chat service.
//!
//! The store remembers when they were received, which selects them for a resend. Rejected: finding them in the attempts log.
//! It keeps the responses of only its newest deliveries.

use std::ops::Range;

use super::drop_warnings::DROP_WARNING_INTERVAL_MS;
use super::loss::SHOWN_FOR_MS;

/// The period of the swallowed events that were not resent. Others of that period may have arrived. Times are Unix
/// milliseconds.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Swallowed {
    /// The events were received at or after this time, and before `until_ms`.
    pub since_ms: u64,
    pub until_ms: u64,
    /// When the last of them was swallowed.
    pub last_ms: u64,
    /// When the owner was last warned.
    pub warned_ms: u64,
}

impl Swallowed {
    /// Adds events that were received in a period. Returns what to remember, and whether to warn.
    pub fn record(previous: Option<Self>, received_ms: Range<u64>, now_ms: u64) -> (Self, bool) {
        let mut next =
            Self { since_ms: received_ms.start, until_ms: received_ms.end, last_ms: now_ms, warned_ms: now_ms };
        let Some(previous) = previous.filter(|previous| previous.is_recent(now_ms)) else {
            return (next, true);
        };
        next.since_ms = next.since_ms.min(previous.since_ms);
        next.until_ms = next.until_ms.max(previous.until_ms);
        let warns = previous.warned_ms + DROP_WARNING_INTERVAL_MS <= now_ms;
        if !warns {
            next.warned_ms = previous.warned_ms.min(now_ms);
        }
        (next, warns)
    }

    /// What is left once the events of a period were resent. Only a resend that has the first of them counts.
    pub fn after_resend(self, resent_ms: &Range<u64>) -> Option<Self> {
        if !resent_ms.contains(&self.since_ms) {
            return Some(self);
        }
        (resent_ms.end < self.until_ms).then_some(Self { since_ms: resent_ms.end, ..self })
    }

    /// Whether people are still shown it.
    pub fn is_recent(&self, now_ms: u64) -> bool {
        now_ms < self.last_ms + SHOWN_FOR_MS
    }
}
