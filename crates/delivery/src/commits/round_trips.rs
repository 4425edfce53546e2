//! Tells the distance of the store from its load.
//!
//! The shortest call shows the distance. What a call usually takes beyond that, it spends in the store or waiting for it.
//! Calls that follow each other by that time keep a distant store busy, and lanes do not wait for each other's round trips.
//! Under load the time grows, so more commits share a call.

use std::time::Duration;

use tokio::time::Instant;

/// A store is distant if no call is faster than this.
const DISTANT_FROM: Duration = Duration::from_millis(1);

/// The shortest call counts for one to two periods, because a failover can move the store.
const PERIOD: Duration = Duration::from_secs(60);

/// Each call makes up one part in this many of the usual duration.
const SMOOTHING: u32 = 8;

#[derive(Default)]
pub struct RoundTrips {
    /// The shortest call of this period, and of the previous one.
    shortest: [Option<Duration>; 2],
    period_ends_at: Option<Instant>,
    usual: Duration,
    last_begun_at: Option<Instant>,
}

impl RoundTrips {
    pub fn begin(&mut self, now: Instant) {
        self.last_begun_at = Some(now);
    }

    /// Records a call that has succeeded.
    pub fn end(&mut self, begun_at: Instant, now: Instant) {
        let duration = now.saturating_duration_since(begun_at);
        if self.period_ends_at.is_none_or(|at| at <= now) {
            self.shortest = [None, self.shortest[0]];
            self.period_ends_at = Some(now + PERIOD);
        }
        let shortest = self.shortest[0].map_or(duration, |shortest| shortest.min(duration));
        self.shortest[0] = Some(shortest);
        // One call that hangs must not delay the next ones.
        self.usual = (self.usual * (SMOOTHING - 1) + duration.min(2 * shortest)) / SMOOTHING;
    }

    pub fn is_distant(&self) -> bool {
        self.distance().is_some()
    }

    /// When a distant store is probably ready for a call behind the last one.
    pub fn executed_at(&self) -> Option<Instant> {
        Some(self.last_begun_at? + self.usual.saturating_sub(self.distance()?))
    }

    fn distance(&self) -> Option<Duration> {
        self.shortest.iter().flatten().min().copied().filter(|shortest| *shortest >= DISTANT_FROM)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The pause behind a call, after calls that took these times in microseconds, one per second.
    fn pause_us(durations_us: impl IntoIterator<Item = u64>) -> Option<u128> {
        let (mut round_trips, mut now) = (RoundTrips::default(), Instant::now());
        for duration_us in durations_us {
            round_trips.end(now, now + Duration::from_micros(duration_us));
            now += Duration::from_secs(1);
        }
        round_trips.begin(now);
        round_trips.executed_at().map(|at| (at - now).as_micros())
    }

    #[test]
    fn calls_to_a_distant_store_follow_each_other_by_the_time_that_they_spend_in_it() {
        assert_eq!(pause_us([10_000; 100]), Some(0));
        assert!(pause_us([10_000].into_iter().chain([13_000; 50])).is_some_and(|us| (2_900..=3_000).contains(&us)));
    }

    #[test]
    fn a_busy_store_is_not_distant_until_no_call_has_been_fast_for_two_minutes() {
        let after_slow_calls = |count| pause_us([200].into_iter().chain(vec![5_000; count]));
        assert!(after_slow_calls(110).is_none() && after_slow_calls(130).is_some());
    }
}
