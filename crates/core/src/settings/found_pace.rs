//! Finds the pace of a receiver that answers 429.
//!
//! Such a receiver works, but each 429 is a failure and pauses the endpoint. Sending at full speed after each pause would
//! use up the error quota. So the second 429 within a minute begins a *found pace*. It is a [`Ramp`] like a
//! gentle start, with these differences:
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

use super::pace::{Pace, Ramp, RampReason};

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
    pub at_ms: u64,
    /// For how long it paused the endpoint.
    pub pause_ms: u64,
    /// How often the found pace was halved.
    pub halvings: u32,
}

impl Throttling {
    /// Applies a 429 to the pace, and returns what to remember.
    #[must_use]
    pub fn record_429(self, pace: &mut Pace, pause_ms: u64, now_ms: u64) -> Self {
        let mut halvings = self.halvings;
        match pace.ramp {
            Some(Ramp { reason: RampReason::Throttled, steady_until_ms, .. }) => {
                let is_isolated = now_ms < steady_until_ms && !self.is_recent(now_ms);
                if !is_isolated {
                    halvings = pace.lower_found(halvings, now_ms);
                }
            }
            _ if !self.begins_pacing(now_ms) => pace.record_failure(now_ms),
            Some(Ramp { reason: RampReason::Enabled { halvings: of_start }, .. }) => {
                halvings = pace.lower_found(of_start, now_ms);
            }
            None => {
                pace.ramp =
                    Some(Ramp { pace: 1, delivered: 0, steady_until_ms: now_ms, reason: RampReason::Throttled });
                pace.taken_until_us = pace.taken_until_us.max(now_ms * 1_000);
                halvings = 0;
            }
        }
        Self { at_ms: now_ms, pause_ms, halvings }
    }

    /// Applies a delivery to the pace. Soon after a 429, a found pace stays at its last step.
    pub fn record_delivery(self, pace: &mut Pace, now_ms: u64) {
        let found = pace.found();
        pace.record_delivery(now_ms);
        if pace.ramp.is_none() && self.is_recent(now_ms) {
            pace.ramp = found;
        }
    }

    fn begins_pacing(self, now_ms: u64) -> bool {
        self.is_within(THROTTLING_WINDOW_MS.max(self.pause_ms + AFTER_PAUSE_MS), now_ms)
    }

    /// Whether the endpoint has been sending for no more than a minute since the last 429.
    pub fn is_recent(self, now_ms: u64) -> bool {
        self.is_within(self.pause_ms + THROTTLING_WINDOW_MS, now_ms)
    }

    /// A 429 at a later time is from before a step of the clock.
    fn is_within(self, window_ms: u64, now_ms: u64) -> bool {
        self.at_ms > 0 && (self.at_ms..=self.at_ms + window_ms).contains(&now_ms)
    }
}

impl Pace {
    /// The found pace, if there is one.
    pub fn found(&self) -> Option<Ramp> {
        self.ramp.filter(|ramp| ramp.reason == RampReason::Throttled)
    }

    /// The gentle start after the endpoint was enabled, if there is one.
    pub fn gentle_start(&self) -> Option<Ramp> {
        self.ramp.filter(|ramp| ramp.reason != RampReason::Throttled)
    }

    /// Halves the ramp, which is a found pace from then on. Returns the new number of halvings.
    fn lower_found(&mut self, halvings: u32, now_ms: u64) -> u32 {
        let halvings = self.slow_down(halvings, now_ms);
        if let Some(ramp) = &mut self.ramp {
            ramp.reason = RampReason::Throttled;
            ramp.steady_until_ms = ramp.steady_until_ms.max(now_ms);
        }
        halvings
    }

    /// The time between two requests that the rate and the receiver demand, in microseconds, or 0.
    pub fn demanded_interval_us(&self) -> u64 {
        if self.found().is_some() { self.token_interval_us() } else { self.interval_us }
    }

    /// Ends a found pace. A gentle start continues.
    pub fn forget_found(&mut self) {
        self.ramp = self.gentle_start();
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
