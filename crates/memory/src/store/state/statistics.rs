//! The statistics of an endpoint.

use std::collections::BTreeMap;

use recadero_core::process::clock::HOUR_MS;
use recadero_core::routing::categories::Category;
use recadero_core::store::condition_counts::{ConditionCounts, ConditionHour, add_categories};
use recadero_core::store::records::{DURATION_BUCKETS_MS, HourStats, STATS_HOURS};

/// The statistics of an endpoint, by the number of the hour since the Unix epoch.
#[derive(Default)]
pub struct Statistics {
    by_hour: BTreeMap<u64, HourStats>,
    conditions_by_hour: BTreeMap<u64, ConditionHour>,
}

impl Statistics {
    /// Counts an attempt in the current hour, and deletes the hours that are no longer shown.
    pub fn count_attempt(&mut self, now_ms: u64, duration_ms: u64, has_failed: bool, dropped: bool) {
        let (hour, first) = (now_ms / HOUR_MS, first_hour(now_ms));
        self.by_hour.retain(|hour, _| *hour >= first);
        let empty = HourStats { hour_ms: hour * HOUR_MS, ..HourStats::default() };
        let stats = self.by_hour.entry(hour).or_insert(empty);
        stats.delivered += u64::from(!has_failed);
        stats.failed += u64::from(has_failed);
        stats.dropped += u64::from(dropped);
        let bucket = DURATION_BUCKETS_MS.iter().take_while(|bound_ms| duration_ms > **bound_ms).count();
        stats.durations[bucket] += 1;
    }

    /// Returns the last 24 hours, oldest first. Hours without attempts are left out.
    pub fn last_hours(&self, now_ms: u64) -> Vec<HourStats> {
        self.by_hour.range(first_hour(now_ms)..).map(|(_, stats)| stats.clone()).collect()
    }

    /// Adds to the counts of conditions in the current hour, and deletes those that are too old to be shown.
    pub fn count_conditions(&mut self, now_ms: u64, counts: ConditionCounts, excluded: &[Category]) {
        self.conditions_by_hour.retain(|hour, _| *hour >= first_hour(now_ms));
        let number = now_ms / HOUR_MS;
        let empty =
            ConditionHour { hour_ms: number * HOUR_MS, counts: ConditionCounts::default(), excluded: Vec::new() };
        let hour = self.conditions_by_hour.entry(number).or_insert(empty);
        hour.counts += counts;
        add_categories(&mut hour.excluded, excluded);
    }

    /// Returns the counts of conditions in the last 24 hours, oldest first.
    pub fn condition_hours(&self, now_ms: u64) -> Vec<ConditionHour> {
        self.conditions_by_hour.range(first_hour(now_ms)..).map(|(_, hour)| hour.clone()).collect()
    }
}

fn first_hour(now_ms: u64) -> u64 {
    (now_ms / HOUR_MS).saturating_sub(STATS_HOURS - 1)
}
