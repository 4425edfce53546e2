//! Finds the pace of a receiver that answers 429, without charging it for the search.
//!
//! A 429 pauses the endpoint until an event is delivered. The 429s of one such pause are a *refusal*.
//!
//! **Who pays.** A refusal is *provoked* if the endpoint has delivered and is not failing, and Recadero was sending as fast as it
//! may: further events wait, or a ramp sets the pace. For [`provoked_for`], its 429s use neither attempts nor quota, and are
//! repeated after seconds. Later ones are failures like any other, so a receiver that only answers 429 is disabled.
//!
//! **The pace.** The second 429 within a minute begins a *found pace*:
//!
//! 1. It starts at one request per second, and doubles like a gentle start.
//! 2. A refusal halves it, and the refused pace is remembered. One that follows a minute of sending does not: a receiver that
//!    answers 429 now and then, whatever it gets, would be slowed down to nothing.
//! 3. From there, each step goes half of the way back. A step lasts longer with each halving, up to [`STEP_MS_MAX`].
//! 4. If the refused pace lasts a whole step, the limit has changed, and the pace doubles again.
//!
//! It ends at full speed, but not before a minute of sending without a 429: a limit of thousands per minute lets the whole curve
//! pass. It also ends with another URL or rate, and after [`IDLE_MS_MAX`] without events. A chat service's 429s set no pace.
//!
//! Rejected:
//!
//! - Beginning at the first 429. It halves the speed of a receiver with one 429 in 100 seconds.
//! - Keeping one request per second while refusals are short. That spares a receiver that answers 429 at random, but endpoints
//!   that share a host then keep it so full that others use up their attempts.

use std::time::Duration;

use super::pace::{Pace, Ramp, RampReason, steady_ms};
use super::policy::Policy;

/// The longest period of a limit that is found without `Retry-After`.
pub const THROTTLING_WINDOW_MS: u64 = 60_000;

/// The longest step towards a refused pace. It contains a whole minute of the receiver's clock.
pub const STEP_MS_MAX: u64 = 2 * THROTTLING_WINDOW_MS;

/// A step adds at least the refused pace divided by this, so the sixth one reaches it.
pub const SMALLEST_STEP_DIVISOR: u32 = 32;

/// The longest wait after a provoked 429, unless the receiver asks for more.
pub const PROVOKED_WAIT_MS_MAX: u64 = 15_000;

/// A 429 this soon after the pause of the previous one also begins a found pace. A receiver with a limit per minute asks
/// to wait for the next minute, so its 429s can be slightly more than a minute apart.
pub const AFTER_PAUSE_MS: u64 = 30_000;

/// A found pace ends when nothing was sent for this long.
pub const IDLE_MS_MAX: u64 = 600_000;

/// For how long the 429s of a provoked refusal are not charged: a minute, but not longer than all retries of an event take.
pub fn provoked_for(policy: &Policy) -> Duration {
    Duration::from_millis(THROTTLING_WINDOW_MS).min(policy.retry_delays.iter().sum())
}

/// A pace in requests per second, if that is a whole number. People read any other one per minute.
pub fn whole_per_second(per_minute: u32) -> Option<u32> {
    per_minute.is_multiple_of(60).then_some(per_minute / 60)
}

/// What is remembered about the 429s of an endpoint. Times are in Unix milliseconds, or 0.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Throttling {
    /// When the last one was recorded.
    pub at_ms: u64,
    /// For how long it paused the endpoint.
    pub pause_ms: u64,
    /// How often the found pace was halved.
    pub halvings: u32,
    /// When the last provoked refusal began.
    pub provoked_ms: u64,
    /// Whether a 429 of the last refusal has ended the retries of an event.
    pub has_dropped: bool,
}

impl Throttling {
    /// Whether a further 429 of a refusal is still provoked.
    pub fn is_still_provoked(self, provoked_for_ms: u64, now_ms: u64) -> bool {
        self.provoked_ms > 0 && (self.provoked_ms..self.provoked_ms + provoked_for_ms).contains(&now_ms)
    }

    /// The wait after a provoked 429. It about doubles with each one of a refusal.
    pub fn provoked_wait_ms(self, first_wait_ms: u64, now_ms: u64) -> u64 {
        (first_wait_ms + now_ms - self.provoked_ms).min(PROVOKED_WAIT_MS_MAX)
    }

    /// Applies a 429 to the pace, and returns what to remember.
    #[must_use]
    pub fn record_429(mut self, pace: &mut Pace, begins_refusal: bool, pause_ms: u64, now_ms: u64) -> Self {
        if let Some(found) = pace.found() {
            if begins_refusal && self.is_recent(now_ms) {
                self.halvings += 1;
                pace.ramp = Some(Ramp {
                    per_minute: (found.per_minute / 2).max(1),
                    delivered: 0,
                    steady_until_ms: now_ms + pause_ms.min(STEP_MS_MAX) + self.step_ms(),
                    reason: RampReason::Throttled { refused_per_minute: found.per_minute },
                });
            }
        } else if self.begins_pacing(now_ms) {
            self.halvings = 0;
            let reason = RampReason::Throttled { refused_per_minute: 0 };
            pace.ramp =
                Some(Ramp { per_minute: Ramp::FIRST_PER_MINUTE, delivered: 0, steady_until_ms: now_ms, reason });
            pace.taken_until_us = pace.taken_until_us.max(now_ms * 1_000);
        } else {
            pace.record_failure(now_ms);
        }
        Self { at_ms: now_ms, pause_ms, has_dropped: self.has_dropped && !begins_refusal, ..self }
    }

    /// Applies a delivery to the pace. Soon after a 429, a found pace stays at its last step.
    pub fn record_delivery(self, pace: &mut Pace, now_ms: u64) {
        if let Some(ramp) = &mut pace.ramp
            && let RampReason::Throttled { refused_per_minute } = ramp.reason
            && ramp.per_minute < refused_per_minute
        {
            if now_ms >= ramp.steady_until_ms {
                ramp.per_minute = step_towards(ramp.per_minute, refused_per_minute);
                ramp.steady_until_ms = now_ms + self.step_ms();
            }
            return;
        }
        let found = pace.found();
        pace.record_delivery(now_ms);
        if pace.ramp.is_none() && self.is_recent(now_ms) {
            pace.ramp = found;
        }
    }

    fn step_ms(self) -> u64 {
        steady_ms(self.halvings.saturating_sub(1), STEP_MS_MAX)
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

fn step_towards(per_minute: u32, refused_per_minute: u32) -> u32 {
    let half_way = (refused_per_minute - per_minute) / 2;
    let smallest = refused_per_minute.div_ceil(SMALLEST_STEP_DIVISOR);
    (per_minute + half_way.max(smallest)).min(refused_per_minute)
}

impl Pace {
    /// The found pace, if there is one.
    pub fn found(&self) -> Option<Ramp> {
        self.ramp.filter(|ramp| ramp.is_found())
    }

    /// The gentle start after the endpoint was enabled, if there is one.
    pub fn gentle_start(&self) -> Option<Ramp> {
        self.ramp.filter(|ramp| !ramp.is_found())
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
        let first = Throttling::default().record_429(&mut pace, true, pause_ms, first_ms);
        assert_eq!(pace, Pace::default());
        let _ = first.record_429(&mut pace, true, pause_ms, second_ms);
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
