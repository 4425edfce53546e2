//! Whether an endpoint is behind because of its own rate or its own receiver.
//!
//! The rule asks how long the backlog would take if Recadero never made the endpoint wait. Time without a deliverer or a
//! permit, postponed attempts and a gentle start are therefore not held against it.
//!
//! That is a lower bound, because it decides who loses events. People are shown the estimate of the [report](crate::report).
//!
//! An endpoint is behind in any of these cases:
//!
//! - Its rate, or the pace that its receiver's 429s have set, does not let it finish its backlog within a minute.
//! - Its receiver is too slow for that, even at its best recent speed.
//! - Most of its events wait in lanes whose last attempt has failed.
//!
//! Rejected: the age or the growth of the backlog. Neither says whose fault it is.

use super::history::ROWS_FLOOR;

/// An endpoint that needs longer for its backlog is behind, in microseconds. For a shorter one, the intake waits.
pub const BEHIND_AFTER_US: u64 = 60_000_000;

/// The number of the newest rows of the attempts log that show how fast a receiver is. No cut of history deletes them.
pub const BEHIND_ROWS: u64 = ROWS_FLOOR;

/// The backlog of an endpoint that may send, and how fast it can leave.
#[derive(Clone, Default, Debug)]
pub struct Backlog {
    /// The events in all lanes.
    pub events: u64,
    /// The events in the lane that has the most.
    pub longest_lane: u64,
    /// The events in lanes whose last attempt failed.
    pub in_failing_lanes: u64,
    /// The time between two requests that its rate or its found pace demands, or 0.
    pub interval_us: u64,
    /// The deliveries among the newest [`BEHIND_ROWS`] rows.
    pub deliveries: Vec<Delivery>,
}

/// A request that has succeeded.
#[derive(Clone, Copy, Debug)]
pub struct Delivery {
    /// How long the receiver took.
    pub duration_ms: u64,
    /// The number of its events, at least 1.
    pub events: u64,
}

impl Backlog {
    /// Whether most events wait in failing lanes, or the rate or the receiver need longer than [`BEHIND_AFTER_US`] for them.
    /// The fastest and the largest request count, so that one slow response decides nothing.
    pub fn is_behind(&self) -> bool {
        let deliveries = self.deliveries.iter();
        let receiver_us = deliveries.clone().map(|it| it.duration_ms * 1_000 / it.events).min().unwrap_or(0);
        let per_request = deliveries.map(|it| it.events).max().unwrap_or(1);
        let by_receiver_us = self.longest_lane.saturating_mul(receiver_us);
        let by_rate_us = (self.events / per_request).saturating_mul(self.interval_us);
        2 * self.in_failing_lanes > self.events || by_receiver_us.max(by_rate_us) > BEHIND_AFTER_US
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn backlog(events: u64, requests: &[(u64, u64)]) -> Backlog {
        let deliveries = requests.iter().map(|&(duration_ms, events)| Delivery { duration_ms, events }).collect();
        Backlog { events, longest_lane: events, deliveries, ..Backlog::default() }
    }

    #[test]
    fn a_receiver_is_slow_only_if_its_fastest_response_is() {
        assert!(!backlog(100_000, &[]).is_behind());
        assert!(!backlog(60, &[(1_000, 1)]).is_behind());
        assert!(backlog(61, &[(1_000, 1)]).is_behind());
        assert!(!backlog(1_000, &[(4_000, 1), (10, 1), (4_000, 1)]).is_behind());
    }

    #[test]
    fn lanes_and_batches_share_the_time_of_the_receiver() {
        assert!(!Backlog { longest_lane: 60, ..backlog(600, &[(1_000, 1)]) }.is_behind());
        assert!(!backlog(600, &[(1_000, 10)]).is_behind());
    }

    #[test]
    fn a_rate_limits_the_requests_of_all_lanes() {
        let with_rate = |backlog| Backlog { interval_us: 10_000_000, longest_lane: 1, ..backlog };
        assert!(!with_rate(backlog(6, &[])).is_behind());
        assert!(with_rate(backlog(7, &[])).is_behind());
        assert!(!with_rate(backlog(60, &[(0, 1), (0, 10)])).is_behind());
    }

    #[test]
    fn failing_lanes_count_if_they_have_most_events() {
        let is_behind = |in_failing_lanes| Backlog { in_failing_lanes, ..backlog(10, &[]) }.is_behind();
        assert_eq!([5, 6].map(is_behind), [false, true]);
    }
}
