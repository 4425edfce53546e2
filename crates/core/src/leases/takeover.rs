//! When a deliverer may take over a lane whose lease has ended.
//!
//! A lease also ends while the store is unavailable. Its holder is then still alive, and has an outcome to commit. A
//! takeover would send that event again. So a deliverer takes over lanes only after the store has been available for a
//! while. A new process does not know of earlier outages, so it waits as well.
//!
//! A claim that was made before an outage can reach the store after it. A claim therefore includes a time on the store's
//! clock, and takes over only a lease that had ended by then.
//!
//! The wait lasts seven seconds. A poll reads only the first 256 due lanes of a partition. If all of these wait for a
//! takeover, the lanes behind them wait too.
//!
//! Rejected: a pause of all claims. It delays lanes without a lease too, so it has to be short and cannot apply at
//! startup.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::ids::Partition;

/// A lease lasts this much longer than the time limit of an attempt.
pub const LEASE_MARGIN: Duration = Duration::from_secs(10);

/// If the store has not answered for longer than this, leases of live deliverers may have ended.
const SILENCE_MAX: Duration = Duration::from_secs(5);

/// How long holders get to commit. It covers a call that times out, the pause after it, and the next call.
const COMMIT_WITHIN: Duration = Duration::from_secs(7);

/// What a deliverer has seen of the store. Times in milliseconds are the store's; all others are monotonic.
#[derive(Default, Debug)]
pub struct StoreAvailability {
    /// The first reply after the last silence.
    since: Duration,
    last_reply_at: Option<Duration>,
    /// When each partition last had due lanes, on the clock of its server.
    polled_at_ms: BTreeMap<Partition, u64>,
    /// When each partition last failed while others answered.
    failed_at: BTreeMap<Partition, Duration>,
}

impl StoreAvailability {
    /// Records that the store has answered.
    pub fn record_reply(&mut self, now: Duration) {
        if self.is_silent(now) {
            self.since = now;
        }
        self.last_reply_at = Some(now);
    }

    /// Records that a partition has failed while others have answered. Only its own lanes wait for their holders.
    pub fn record_failure(&mut self, partition: Partition, now: Duration) {
        self.failed_at.insert(partition, now);
    }

    /// Records that a poll has found due lanes in a partition, at this time of the store.
    pub fn record_due_lanes(&mut self, partition: Partition, at_ms: u64) {
        self.polled_at_ms.insert(partition, at_ms);
    }

    /// A claim may take over leases that had ended by this time of the store. It is 0 if none may be taken over.
    pub fn takeover_until_ms(&self, partition: Partition, now: Duration) -> u64 {
        let has_failed = self.failed_at.get(&partition).is_some_and(|at| now.saturating_sub(*at) <= COMMIT_WITHIN);
        match self.may_take_over(now) && !has_failed {
            true => self.polled_at_ms.get(&partition).copied().unwrap_or(0),
            false => 0,
        }
    }

    /// Whether all live holders have had time to commit.
    fn may_take_over(&self, now: Duration) -> bool {
        let available_for = self.last_reply_at.unwrap_or_default().saturating_sub(self.since);
        !self.is_silent(now) && available_for >= COMMIT_WITHIN
    }

    fn is_silent(&self, now: Duration) -> bool {
        self.last_reply_at.is_none_or(|at| now.saturating_sub(at) > SILENCE_MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn may_take_over(replies: &[u64], now: u64) -> bool {
        let mut availability = StoreAvailability::default();
        replies.iter().for_each(|second| availability.record_reply(Duration::from_secs(*second)));
        availability.may_take_over(Duration::from_secs(now))
    }

    #[test]
    fn a_new_process_waits_for_seven_seconds_of_replies() {
        assert!(!may_take_over(&[], 100));
        assert!(!may_take_over(&[100, 103, 106], 108));
        assert!(may_take_over(&[100, 103, 107], 107));
    }

    #[test]
    fn the_wait_begins_again_after_more_than_five_seconds_without_a_reply() {
        assert!(may_take_over(&[0, 5, 10], 15));
        assert!(!may_take_over(&[0, 5, 10], 16));
        assert!(!may_take_over(&[0, 5, 10, 16, 20], 20));
        assert!(may_take_over(&[0, 5, 10, 16, 20, 23], 23));
    }

    #[test]
    fn a_partition_that_fails_delays_only_its_own_takeovers() {
        let (mut availability, seconds) = (StoreAvailability::default(), Duration::from_secs);
        [0, 4, 8].into_iter().for_each(|second| availability.record_reply(seconds(second)));
        [1, 2].into_iter().for_each(|index| availability.record_due_lanes(Partition(index), 5_000));
        availability.record_failure(Partition(1), seconds(4));
        assert_eq!(availability.takeover_until_ms(Partition(1), seconds(8)), 0);
        assert_eq!(availability.takeover_until_ms(Partition(2), seconds(8)), 5_000);
        assert_eq!(availability.takeover_until_ms(Partition(1), seconds(12)), 5_000);
    }

    #[test]
    fn only_leases_that_had_ended_at_the_last_poll_of_their_partition_are_taken_over() {
        let (mut availability, now) = (StoreAvailability::default(), Duration::from_secs(8));
        availability.record_due_lanes(Partition(1), 5_000);
        assert_eq!(availability.takeover_until_ms(Partition(1), now), 0);
        [0, 4, 8].into_iter().for_each(|second| availability.record_reply(Duration::from_secs(second)));
        assert_eq!(availability.takeover_until_ms(Partition(1), now), 5_000);
        assert_eq!(availability.takeover_until_ms(Partition(2), now), 0);
    }
}
