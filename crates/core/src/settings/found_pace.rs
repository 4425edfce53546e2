//! Finds the pace of a receiver that answers 429.
//!
//! Such a receiver works, but each 429 is a failure and pauses the endpoint. Sending at full speed after each pause would
//! use up the error quota. So the second 429 within a minute begins a *found pace*. It has the curve and the state of a
//! [gentle start](super::pace), with these differences:
//!
//! - Only a 429 halves it. One that follows a minute of sending at a steady pace does not: a receiver that answers 429
//!   now and then, whatever it gets, would be slowed down to one request per second.
//! - It does not end before a minute of sending without a 429. A limit of thousands per minute lets the whole curve pass.
//! - It outlasts an empty backlog for [`IDLE_MS_MAX`], because the next burst would meet the same limit.
//! - Another URL or rate ends it.
//!
//! Only 429s that count in the error quota are considered, so those of a chat service are not.
//!
//! Rejected: beginning at the first 429. It halves the speed of a receiver with one 429 in 100 seconds.

use super::pace::{GentleStart, Pace};

/// 429s that are further apart than this cannot exceed the default error quota.
pub const THROTTLING_WINDOW_MS: u64 = 60_000;

/// A 429 this soon after the pause of the previous one also begins a found pace. A receiver with a limit per minute asks
/// to wait for the next minute, so its 429s can be slightly more than a minute apart.
pub const AFTER_PAUSE_MS: u64 = 30_000;

/// A found pace ends when nothing was sent for this long.
pub const IDLE_MS_MAX: u64 = 600_000;

/// What is remembered about the 429s of an endpoint.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Throttling {
    /// When the last one was recorded, in Unix milliseconds, or 0.
    at_ms: u64,
    /// For how long it paused the endpoint.
    pause_ms: u64,
    /// How often the found pace was halved.
    halvings: u32,
}

impl Throttling {
    /// Applies a 429 to the pace, and returns what to remember.
    #[must_use]
    pub fn record_429(self, pace: &mut Pace, pause_ms: u64, now_ms: u64) -> Self {
        let mut next = Self { at_ms: now_ms, pause_ms, halvings: self.halvings };
        if let Some(found) = pace.found() {
            let is_isolated = now_ms < found.steady_until_ms && !self.is_recent(now_ms);
            if is_isolated {
                return next;
            }
            pace.start = Some(GentleStart { failures: self.halvings, ..found });
        } else if self.begins_pacing(now_ms) {
            if pace.start.is_none() {
                pace.start = Some(GentleStart { pace: 1, delivered: 0, steady_until_ms: now_ms, failures: 0 });
                pace.taken_until_us = pace.taken_until_us.max(now_ms * 1_000);
                return Self { halvings: 0, ..next };
            }
        } else {
            pace.record_failure(now_ms);
            return next;
        }
        pace.record_failure(now_ms);
        if let Some(start) = &mut pace.start {
            // This is the state that `Pace::found` recognises.
            next.halvings = std::mem::take(&mut start.failures);
            start.steady_until_ms = start.steady_until_ms.max(now_ms);
        }
        next
    }

    /// Applies a delivery to the pace. Soon after a 429, a found pace stays at its last step.
    pub fn record_delivery(self, pace: &mut Pace, now_ms: u64) {
        let found = pace.found();
        pace.record_delivery(now_ms);
        if pace.start.is_none() && self.is_recent(now_ms) {
            pace.start = found;
        }
    }

    fn begins_pacing(self, now_ms: u64) -> bool {
        self.is_within(THROTTLING_WINDOW_MS.max(self.pause_ms + AFTER_PAUSE_MS), now_ms)
    }

    /// Whether the endpoint has been sending for no more than a minute since the last 429.
    fn is_recent(self, now_ms: u64) -> bool {
        self.is_within(self.pause_ms + THROTTLING_WINDOW_MS, now_ms)
    }

    /// A 429 at a later time is from before a step of the clock.
    fn is_within(self, window_ms: u64, now_ms: u64) -> bool {
        self.at_ms > 0 && (self.at_ms..=self.at_ms + window_ms).contains(&now_ms)
    }
}

impl Pace {
    /// The found pace, if there is one. It is kept in `start`, with a steady time but without failures, which a gentle
    /// start never has.
    pub fn found(&self) -> Option<GentleStart> {
        self.start.filter(|start| start.steady_until_ms > 0 && start.failures == 0)
    }

    /// The gentle start after the endpoint was enabled, if there is one.
    pub fn gentle_start(&self) -> Option<GentleStart> {
        if self.found().is_some() { None } else { self.start }
    }

    /// The time between two requests that the rate and the receiver demand, in microseconds, or 0.
    pub fn demanded_interval_us(&self) -> u64 {
        if self.found().is_some() { self.token_interval_us() } else { self.interval_us }
    }

    /// Ends a found pace. A gentle start continues.
    pub fn forget_found(&mut self) {
        self.start = self.gentle_start();
    }

    /// Whether no token was taken for so long that a found pace ends.
    pub fn is_idle(&self, now_ms: u64) -> bool {
        self.taken_until_us + IDLE_MS_MAX * 1_000 < now_ms * 1_000
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Whether the second of two 429s begins a found pace.
    fn is_paced(first_ms: u64, pause_ms: u64, second_ms: u64) -> bool {
        let mut pace = Pace::default();
        let first = Throttling::default().record_429(&mut pace, pause_ms, first_ms);
        assert_eq!(pace, Pace::default());
        let _ = first.record_429(&mut pace, pause_ms, second_ms);
        pace.found().is_some()
    }

    #[test]
    fn pacing_begins_at_the_second_429_within_a_minute_or_soon_after_the_pause_of_the_first() {
        assert!(is_paced(1_000, 30_000, 61_000) && !is_paced(1_000, 30_000, 61_001));
        assert!(is_paced(1_000, 58_000, 89_000) && !is_paced(1_000, 58_000, 89_001));
    }

    #[test]
    fn a_429_from_before_a_step_back_of_the_clock_is_ignored() {
        assert!(!is_paced(3_600_000, 30_000, 5_000));
    }
}
