//! A walk through the partitions that continues from round to round, and what its passes have found.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use recadero_core::ids::Partition;
use recadero_core::process::clock::millis;
use recadero_core::store::maintenance::MaintenanceStep;

pub struct Walk {
    /// The partition of the next step.
    pub next: Partition,
    /// Where the passes in progress continue.
    pub cursors: BTreeMap<Partition, u64>,
    /// The last pass through each partition that has ended, and the pass in progress.
    passes: BTreeMap<Partition, (Pass, Pass)>,
}

/// What a pass through a partition has found for the gauges.
#[derive(Clone, Copy, Default)]
pub struct Pass {
    pub oldest: OldestEvents,
    pub paced_endpoints: u64,
    pub is_incomplete: bool,
}

/// When the oldest waiting events arrived.
#[derive(Clone, Copy, Default)]
pub struct OldestEvents {
    pub of_all: Option<Arrival>,
    /// Among the events of enabled endpoints.
    pub of_enabled: Option<Arrival>,
}

impl OldestEvents {
    /// The older one of each.
    pub fn merge(self, other: Self) -> Self {
        let min = |one: Option<Arrival>, other| [one, other].into_iter().flatten().min();
        Self { of_all: min(self.of_all, other.of_all), of_enabled: min(self.of_enabled, other.of_enabled) }
    }
}

/// A monotonic time in milliseconds. It is negative for an event from before the machine started.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Arrival(i128);

impl Arrival {
    pub fn age(self, now: Duration) -> Duration {
        Duration::from_millis(u64::try_from(i128::from(millis(now)) - self.0).unwrap_or(0))
    }
}

impl Walk {
    pub fn starting_at(partition: Partition) -> Self {
        Self { next: partition, cursors: BTreeMap::new(), passes: BTreeMap::new() }
    }

    /// Forgets the partitions that other deliverers have taken over.
    pub fn keep_only(&mut self, mine: &[Partition]) {
        self.cursors.retain(|partition, _| mine.contains(partition));
        self.passes.retain(|partition, _| mine.contains(partition));
    }

    /// Sorted partitions in the order in which they get their next steps.
    pub fn in_order(&self, partitions: &[Partition]) -> VecDeque<Partition> {
        let (earlier, later) = partitions.split_at(partitions.partition_point(|partition| *partition < self.next));
        later.iter().chain(earlier).copied().collect()
    }

    /// Takes in a step that has ended at the monotonic time `now`.
    pub fn record(&mut self, partition: Partition, step: &MaintenanceStep, now: Duration) {
        let arrived_at = |age_ms: u64| (age_ms > 0).then(|| Arrival(i128::from(millis(now)) - i128::from(age_ms)));
        let oldest =
            OldestEvents { of_all: arrived_at(step.oldest_ms), of_enabled: arrived_at(step.oldest_enabled_ms) };
        let (ended, in_progress) = self.passes.entry(partition).or_default();
        in_progress.oldest = in_progress.oldest.merge(oldest);
        in_progress.paced_endpoints += step.paced_endpoints;
        in_progress.is_incomplete |= step.is_incomplete;
        if step.next.is_none() {
            *ended = std::mem::take(in_progress);
        }
    }

    /// Ends a pass whose step has failed. The gauges keep what the previous one has found.
    pub fn abandon_pass(&mut self, partition: Partition) {
        let (ended, in_progress) = self.passes.entry(partition).or_default();
        ended.is_incomplete = true;
        *in_progress = Pass::default();
    }

    /// Replaces the last pass through a partition by that of another walk.
    pub fn adopt_last_pass(&mut self, partition: Partition, other: &Self) {
        if let Some((ended, _)) = other.passes.get(&partition) {
            self.passes.entry(partition).or_default().0 = *ended;
        }
    }

    pub fn last_passes(&self) -> impl Iterator<Item = &Pass> {
        self.passes.values().map(|(ended, _)| ended)
    }
}

/// What a walk may spend in a round.
pub struct Budget {
    visited: u64,
    visited_max: u64,
    time_left: Option<Duration>,
    /// The time for steps that find nothing to visit.
    idle_time_left: Option<Duration>,
}

impl Budget {
    pub fn new(visited_max: u64, time: Duration, idle_time: Duration) -> Self {
        Self { visited: 0, visited_max, time_left: Some(time), idle_time_left: Some(idle_time) }
    }

    pub fn spend(&mut self, visited: u64, time: Duration) {
        self.visited += visited;
        self.time_left = self.time_left.and_then(|left| left.checked_sub(time));
        if visited == 0 {
            self.idle_time_left = self.idle_time_left.and_then(|left| left.checked_sub(time));
        }
    }

    pub fn is_spent(&self) -> bool {
        self.visited >= self.visited_max || self.time_left.is_none() || self.idle_time_left.is_none()
    }

    pub fn visited(&self) -> u64 {
        self.visited
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_event_can_be_older_than_the_machine() {
        let minutes = |count: u64| Duration::from_secs(60 * count);
        let step = MaintenanceStep { oldest_ms: millis(minutes(65 * 60)), ..MaintenanceStep::default() };
        let mut walk = Walk::starting_at(Partition(0));
        walk.record(Partition(0), &step, minutes(37));
        let arrival = walk.last_passes().next().unwrap().oldest.of_all.unwrap();
        assert_eq!(arrival.age(minutes(38)), minutes(65 * 60 + 1));
    }
}
