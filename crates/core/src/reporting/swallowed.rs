//! The events that were swallowed. They got 200, so they count as delivered, but the answer was the challenge of a bot filter
//! or the error of a chat service.
//!
//! The store remembers when they were received, which selects them for a resend. A copy counts with both of its times: the store
//! selects it by its own, and the archive by that of the original. Rejected: finding them in the attempts log. It
//! keeps the responses of only its newest deliveries.

use std::ops::Range;

use super::drop_warnings::DROP_WARNING_INTERVAL_MS;
use super::loss::SHOWN_FOR_MS;
use crate::process::clock::HOUR_MS;

/// If anything is swallowed this soon after a resend, its copies may be too, so that resend does not count.
pub const RESEND_IN_DOUBT_MS: u64 = 24 * HOUR_MS;

/// The period of the swallowed events. Others of that period may have arrived. Times are Unix milliseconds.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Swallowed {
    /// The events were received at or after this time, and before `until_ms`.
    pub since_ms: u64,
    pub until_ms: u64,
    /// When the last of them was swallowed.
    pub last_ms: u64,
    /// When the owner was last warned.
    pub warned_ms: u64,
    /// When a resend of the whole period ended, or 0.
    pub resent_ms: u64,
}

impl Swallowed {
    /// Adds events that were received in a period. Returns what to remember, and whether to warn.
    pub fn record(previous: Option<Self>, received_ms: Range<u64>, now_ms: u64) -> (Self, bool) {
        let mut next = Self {
            since_ms: received_ms.start,
            until_ms: received_ms.end,
            last_ms: now_ms,
            warned_ms: now_ms,
            resent_ms: 0,
        };
        let Some(previous) = previous.filter(|previous| previous.continues(now_ms)) else {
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

    /// Whether an event that is swallowed now extends this period.
    fn continues(&self, now_ms: u64) -> bool {
        self.is_missing(now_ms) || now_ms < self.resent_ms + RESEND_IN_DOUBT_MS
    }

    /// Notes that the events of a period were resent. That counts only if it includes this one.
    pub fn record_resend(&mut self, period_ms: &Range<u64>, now_ms: u64) {
        if period_ms.start <= self.since_ms && self.until_ms <= period_ms.end {
            self.resent_ms = now_ms;
        }
    }

    /// Whether people are shown that the receiver lacks the events.
    pub fn is_missing(&self, now_ms: u64) -> bool {
        self.resent_ms == 0 && now_ms < self.last_ms + SHOWN_FOR_MS
    }
}
