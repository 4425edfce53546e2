//! How fast events are sent to an endpoint.
//!
//! Three things limit the pace:
//!
//! - A **rate** that the owner or the operator has configured, with a burst.
//! - A **gentle start** after the endpoint was enabled. It begins with one attempt at a time and doubles while events are
//!   delivered, so a receiver that has just recovered is not overrun by its backlog.
//! - A **found pace** for a receiver that answers 429. It begins with the same curve.
//!
//! An attempt takes a *token*. The time of the next token is all that is stored (GCRA), so the rate is exact for any
//! number of processes. A lane that must wait reserves its token, and lanes therefore get their turns in the order in
//! which they asked.
//!
//! Rejected: a counter per second. It would allow twice the rate around the end of a second.

use serde::{Deserialize, Serialize};

/// A gentle start ends at this pace, in events per second.
pub const FULL_PACE: u32 = 1_000;

/// After a failure has halved its pace, a gentle start keeps it for this long. The time doubles with each such failure, up to
/// the maximum. An endpoint that fails above a certain rate therefore has few failures in the window of the error quota.
pub const STEADY_MS: u64 = 15_000;
/// The maximum of that time.
pub const STEADY_MS_MAX: u64 = 600_000;

/// After a failure in a gentle start, nothing is sent for this long. A receiver that limits its requests per second
/// then accepts the next ones.
pub const PAUSE_MS: u64 = 1_000;

/// A configured rate: at most `events` in `per_seconds`, evenly spaced, after a burst.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Rate {
    /// The number of events.
    pub events: u32,
    /// The period in which they may be sent, in seconds.
    pub per_seconds: u32,
    /// How many events may follow each other without a pause after the endpoint was idle.
    pub burst: u32,
}

impl Rate {
    /// Maximum of `events`.
    pub const EVENTS_MAX: u32 = 100_000;
    /// Maximum of `per_seconds`.
    pub const PER_SECONDS_MAX: u32 = 3_600;
    /// Maximum of `burst`.
    pub const BURST_MAX: u32 = 10_000;

    /// The time between two events, in microseconds.
    pub fn interval_us(self) -> u64 {
        u64::from(self.per_seconds) * 1_000_000 / u64::from(self.events.max(1))
    }
}

/// The pace of an endpoint.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Pace {
    /// The configured time between two events, in microseconds; 0 without a rate.
    pub interval_us: u64,
    /// The configured burst.
    pub burst: u32,
    /// Until when tokens have been taken, in Unix microseconds.
    pub taken_until_us: u64,
    /// Set during a gentle start, and while there is a found pace.
    pub ramp: Option<Ramp>,
}

/// A pace that rises while events are delivered, and that failures halve.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Ramp {
    /// How many attempts may begin in a minute. They are evenly spaced.
    pub per_minute: u32,
    /// The events that were delivered at this pace.
    pub delivered: u32,
    /// The pace does not increase before this time, in Unix milliseconds.
    pub steady_until_ms: u64,
    pub reason: RampReason,
}

/// Why an endpoint has a ramp.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RampReason {
    /// It was enabled, so this is a gentle start. Failures have halved its pace so many times.
    Enabled { halvings: u32 },
    /// Its receiver answers 429, so this is a [found pace](super::found_pace). The last pace that it has refused is 0
    /// if there is none.
    Throttled { refused_per_minute: u32 },
}

impl Ramp {
    /// The pace at which a ramp begins: one attempt per second.
    pub const FIRST_PER_MINUTE: u32 = 60;

    /// The pace rounded up to attempts per second. As many may be in flight.
    pub fn per_second(self) -> u32 {
        self.per_minute.div_ceil(60)
    }

    /// Whether it is a found pace, and not a gentle start.
    pub fn is_found(self) -> bool {
        matches!(self.reason, RampReason::Throttled { .. })
    }

    fn interval_us(self) -> u64 {
        60_000_000 / u64::from(self.per_minute)
    }

    /// Whether it sends less than these lanes would, if each request takes this long.
    pub fn holds_back(self, lanes: u16, request_ms: u64) -> bool {
        let busy_lanes = u64::from(self.per_minute) * request_ms.min(1_000) / 60_000;
        busy_lanes < u64::from(lanes)
    }
}

impl Pace {
    /// Whether anything limits the pace.
    pub fn is_limited(&self) -> bool {
        self.interval_us > 0 || self.ramp.is_some()
    }

    /// Sets the configured rate. Tokens that were taken at the previous rate no longer count.
    pub fn set_rate(&mut self, rate: Option<Rate>) {
        self.interval_us = rate.map_or(0, |rate| rate.interval_us().max(1));
        self.burst = rate.map_or(0, |rate| rate.burst.max(1));
        self.taken_until_us = 0;
    }

    /// Begins a gentle start.
    pub fn start_gently(&mut self) {
        let reason = RampReason::Enabled { halvings: 0 };
        self.ramp = Some(Ramp { per_minute: Ramp::FIRST_PER_MINUTE, delivered: 0, steady_until_ms: 0, reason });
        self.taken_until_us = 0;
    }

    /// Whether another event has to wait for its token, or because of a gentle start.
    pub fn delays_events(&self, now_ms: u64) -> bool {
        let burst_us = u64::from(self.burst.max(1) - 1) * self.interval_us;
        self.ramp.is_some() || self.interval_us > 0 && self.taken_until_us.saturating_sub(burst_us) > now_ms * 1_000
    }

    /// How many attempts may be in flight. `None` if there is no limit.
    pub fn in_flight_max(&self) -> Option<u32> {
        self.ramp.map(Ramp::per_second)
    }

    /// The time between two tokens, in microseconds; 0 without a limit.
    pub fn token_interval_us(&self) -> u64 {
        self.interval_us.max(self.ramp.map_or(0, Ramp::interval_us))
    }

    /// Takes the next token. Returns the time from which it is valid, in Unix milliseconds, which may be now.
    pub fn take_token(&mut self, now_ms: u64) -> u64 {
        let now_us = now_ms * 1_000;
        let interval_us = self.token_interval_us();
        let burst = if self.ramp.is_some() { 1 } else { self.burst.max(1) };
        let taken_until_us = self.taken_until_us.max(now_us);
        self.taken_until_us = taken_until_us + interval_us;
        let valid_us = taken_until_us.saturating_sub(u64::from(burst - 1) * interval_us);
        valid_us.max(now_us).div_ceil(1_000)
    }

    /// Returns a token whose event was not attempted.
    pub fn return_token(&mut self) {
        self.taken_until_us = self.taken_until_us.saturating_sub(self.token_interval_us());
    }

    /// Records a delivered event. After as many deliveries as the pace allows in a second, a ramp doubles its
    /// pace, and ends if that reaches the configured rate or 1,000 per second.
    pub fn record_delivery(&mut self, now_ms: u64) {
        let Some(ramp) = &mut self.ramp else { return };
        if now_ms < ramp.steady_until_ms {
            return;
        }
        ramp.delivered += 1;
        if ramp.delivered >= ramp.per_second() {
            ramp.per_minute *= 2;
            ramp.delivered = 0;
        }
        if ramp.per_second() >= FULL_PACE || ramp.interval_us() <= self.interval_us {
            self.ramp = None;
        }
    }

    /// Records a failure that counts. It interrupts and halves a gentle start, but not a found pace.
    ///
    /// A failure at the lowest pace is no sign of overload, so it does not delay the next increase. Rejected: ending that
    /// delay after a run of deliveries. A receiver that collapses at speed would fail often enough to be disabled.
    pub fn record_failure(&mut self, now_ms: u64) {
        let Some(ramp) = &mut self.ramp else { return };
        let RampReason::Enabled { halvings } = ramp.reason else { return };
        if ramp.per_minute > Ramp::FIRST_PER_MINUTE {
            ramp.per_minute /= 2;
            ramp.delivered = 0;
            ramp.steady_until_ms = now_ms + steady_ms(halvings, STEADY_MS_MAX);
            ramp.reason = RampReason::Enabled { halvings: halvings + 1 };
        }
        self.taken_until_us = self.taken_until_us.max((now_ms + PAUSE_MS) * 1_000);
    }
}

/// For how long a ramp keeps its pace that was halved so many times before.
pub(super) fn steady_ms(earlier_halvings: u32, max_ms: u64) -> u64 {
    (STEADY_MS << earlier_halvings.min(16)).min(max_ms)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pace(rate: Rate) -> Pace {
        let mut pace = Pace::default();
        pace.set_rate(Some(rate));
        pace
    }

    /// The times of the next tokens if all are requested at once.
    fn tokens(pace: &mut Pace, now_ms: u64, count: usize) -> Vec<u64> {
        (0..count).map(|_| pace.take_token(now_ms) - now_ms).collect()
    }

    #[test]
    fn tokens_are_evenly_spaced_after_a_burst() {
        let mut pace = pace(Rate { events: 10, per_seconds: 1, burst: 3 });
        assert_eq!(tokens(&mut pace, 5_000, 6), [0, 0, 0, 100, 200, 300]);
        assert!(pace.delays_events(5_399) && !pace.delays_events(5_400));
        // All tokens up to 5.4 s are taken. The burst is available again 0.2 s later.
        assert_eq!(tokens(&mut pace, 5_400, 1), [0]);
        assert_eq!(tokens(&mut pace, 9_000, 4), [0, 0, 0, 100]);
    }

    #[test]
    fn a_returned_token_can_be_taken_again() {
        let mut pace = pace(Rate { events: 1, per_seconds: 60, burst: 1 });
        assert_eq!(pace.take_token(1_000), 1_000);
        pace.return_token();
        assert_eq!(pace.take_token(1_000), 1_000);
        assert_eq!(pace.take_token(1_000), 61_000);
    }

    #[test]
    fn a_gentle_start_doubles_the_pace_about_once_a_second() {
        let mut pace = Pace::default();
        pace.start_gently();
        let (mut now_ms, mut per_second) = (0, vec![0; 12]);
        while pace.is_limited() {
            now_ms = pace.take_token(now_ms);
            per_second[usize::try_from(now_ms / 1_000).unwrap()] += 1;
            pace.record_delivery(now_ms);
        }
        assert_eq!(per_second, [1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 0, 0]);
    }

    #[test]
    fn a_receiver_that_fails_above_50_per_second_has_few_failures_in_half_an_hour() {
        let mut pace = Pace::default();
        pace.start_gently();
        let (mut now_ms, mut failures, mut sent_ms) = (0, 0, std::collections::VecDeque::new());
        while now_ms < 30 * 60 * 1_000 {
            now_ms = pace.take_token(now_ms);
            sent_ms.push_back(now_ms);
            while sent_ms.front().is_some_and(|first| first + 1_000 <= now_ms) {
                sent_ms.pop_front();
            }
            if sent_ms.len() > 50 {
                failures += 1;
                pace.record_failure(now_ms);
                now_ms += 30_000;
            } else {
                pace.record_delivery(now_ms);
            }
        }
        assert!((2..=10).contains(&failures), "{failures}");
    }

    #[test]
    fn a_gentle_start_ends_at_the_configured_rate() {
        let mut pace = pace(Rate { events: 4, per_seconds: 1, burst: 1 });
        pace.start_gently();
        for delivered in 0..3 {
            assert!(pace.ramp.is_some(), "{delivered}");
            pace.record_delivery(0);
        }
        assert_eq!(pace.ramp, None);
        assert!(pace.is_limited());
    }
}
