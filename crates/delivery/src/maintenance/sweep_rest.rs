//! Lets the sweep of a small installation rest while nothing changes.
//!
//! At its fixed rate, the sweep would pass through a few endpoints, or through empty partitions, in every round. A partition
//! therefore rests while the counts of endpoints and of waiting events stay the same:
//!
//! - The pause of an empty one doubles, up to [`REST_MAX`].
//! - One with endpoints rests only once the counts have been the same for that long. Until then, the sweep applies age limits of a
//!   few seconds promptly, as somebody who tries them expects.

use std::collections::BTreeMap;
use std::time::Duration;

use recadero_core::ids::Partition;
use recadero_core::store::maintenance::PartitionStats;

const REST_MAX: Duration = Duration::from_secs(60);

/// Times are monotonic.
#[derive(Default)]
pub struct SweepRest {
    /// The last counts, and since when they are the same.
    unchanged: Option<(PartitionStats, Duration)>,
    rests_until: BTreeMap<Partition, Duration>,
}

impl SweepRest {
    pub fn is_resting(&self, partition: Partition, now: Duration) -> bool {
        self.rests_until.get(&partition).is_some_and(|until| now < *until)
    }

    /// Ends all rests if the counts have changed.
    pub fn record_counts(&mut self, counts: &PartitionStats, now: Duration) {
        if self.unchanged.as_ref().is_none_or(|(last, _)| last != counts) {
            self.unchanged = Some((counts.clone(), now));
            self.rests_until.clear();
        }
    }

    /// Records that the sweep has reached the end of a partition.
    pub fn record_pass(&mut self, partition: Partition, is_empty: bool, now: Duration) {
        let Some((_, since)) = &self.unchanged else { return };
        let unchanged_for = now.saturating_sub(*since);
        if is_empty || unchanged_for >= REST_MAX {
            self.rests_until.insert(partition, now + unchanged_for.min(REST_MAX));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The seconds at which a partition is swept, if the counts change after 200 seconds.
    fn passes(is_empty: bool) -> Vec<u64> {
        let mut rest = SweepRest::default();
        let mut passes = Vec::new();
        for seconds in (0..=206).step_by(2) {
            let now = Duration::from_secs(seconds);
            if !rest.is_resting(Partition(0), now) {
                rest.record_pass(Partition(0), is_empty, now);
                passes.push(seconds);
            }
            let counts = PartitionStats { backlog_events: u64::from(seconds >= 200), ..PartitionStats::default() };
            rest.record_counts(&counts, now);
        }
        passes
    }

    #[test]
    fn the_pause_doubles_up_to_a_minute_and_ends_with_a_change() {
        assert_eq!(passes(true), [0, 2, 4, 8, 16, 32, 64, 124, 184, 202, 204]);
    }

    #[test]
    fn a_partition_with_endpoints_rests_only_after_a_minute() {
        assert_eq!(passes(false), Vec::from_iter((0..=60).step_by(2).chain([120, 180, 202, 204, 206])));
    }
}
