//! Chooses which events are stored next when one workspace would keep the store busy.
//!
//! Each event costs the store one copy per lane. With a few hundred events, a workspace with a thousand endpoints could
//! delay all other workspaces by seconds. When the waiting events cost more than one batch allows, workspaces take
//! turns by start-time fair queueing: an event's virtual start time is the finish time of the previous event of its
//! workspace, and events with the earliest start times go first. Events of one workspace always keep their order.
//!
//! A *costly* event is one that is appended in parts. After each part, deliveries get as much time of the store as the
//! part has taken. Other events are appended in this pause.
//!
//! Rejected:
//!
//! - A queue per workspace, which has no bound.
//! - Deficit round-robin, which has to keep the turns of workspaces whose events come and go.

use std::collections::HashMap;
use std::time::Duration;

use parking_lot::Mutex;
use recadero_core::ids::WorkspaceId;
use tokio::time::Instant;

/// The time in which no costly event is appended.
#[derive(Default)]
pub(super) struct Pause(Mutex<Option<Instant>>);

impl Pause {
    pub(super) fn begin(&self, duration: Duration) {
        *self.0.lock() = Some(Instant::now() + duration);
    }

    /// Waits for the end of a pause, if there is one.
    pub(super) async fn wait_until(end: Option<Instant>) {
        if let Some(end) = end {
            tokio::time::sleep_until(end).await;
        }
    }

    /// When the pause ends, or `None` if there is none.
    pub(super) fn ends_at(&self) -> Option<Instant> {
        self.0.lock().filter(|end| *end > Instant::now())
    }
}

/// Schedules events by cost. The unit of its virtual time is one copy.
pub(super) struct FairScheduler {
    /// An event that costs more is costly.
    costly_above: u64,
    /// The start time of the last selected event.
    virtual_time: u64,
    /// The finish time of each workspace's last selected event, if it is later than `virtual_time`.
    finish_times: HashMap<WorkspaceId, u64>,
}

impl FairScheduler {
    pub(super) fn new(costly_above: u64) -> Self {
        Self { costly_above, virtual_time: 0, finish_times: HashMap::new() }
    }

    pub(super) fn is_costly(&self, cost: u64) -> bool {
        cost > self.costly_above
    }

    /// Selects events from `waiting`, which lists the workspace and cost of each event in queue order. Returns the
    /// indexes of at most `count_max` events, in ascending order, which cost at most `cost_max` together. A costly event is
    /// selected alone whatever it costs, and never while `is_paused`.
    pub(super) fn select(
        &mut self,
        waiting: &[(&WorkspaceId, u64)],
        cost_max: u64,
        count_max: usize,
        is_paused: bool,
    ) -> Vec<usize> {
        let mut finish_times: HashMap<&WorkspaceId, (u64, usize)> = HashMap::new();
        let mut by_start: Vec<(u64, usize)> = Vec::new();
        for (index, (workspace, cost)) in waiting.iter().enumerate() {
            let (finish, count) = finish_times
                .entry(workspace)
                .or_insert_with(|| (self.finish_times.get(*workspace).copied().unwrap_or(self.virtual_time), 0));
            // Later events of a burst cannot be selected, and need not be sorted.
            if *count < count_max {
                by_start.push((*finish, index));
                *finish += cost;
                *count += 1;
            }
        }
        by_start.sort_unstable();
        let (mut selected, mut cost) = (Vec::new(), 0);
        for (start, index) in by_start {
            let (workspace, event_cost) = waiting[index];
            let (is_costly, is_first) = (self.is_costly(event_cost), selected.is_empty());
            cost += event_cost;
            if selected.len() == count_max || !is_first && (is_costly || cost > cost_max) || is_costly && is_paused {
                break;
            }
            selected.push(index);
            self.virtual_time = start;
            self.finish_times.insert(workspace.clone(), start + event_cost);
            if is_costly {
                break;
            }
        }
        self.finish_times.retain(|_, finish| *finish > self.virtual_time);
        selected.sort_unstable();
        selected
    }

    /// Takes back most of the cost of a workspace's last selected event, because only a part of it was stored.
    pub(super) fn refund(&mut self, workspace: &WorkspaceId) {
        if let Some(finish) = self.finish_times.get_mut(workspace) {
            *finish = (*finish).min(self.virtual_time + self.costly_above);
        }
    }

    /// Forgets all finish times. Called when no event had to wait for a turn.
    pub(super) fn reset(&mut self) {
        if !self.finish_times.is_empty() {
            *self = Self::new(self.costly_above);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use proptest::prelude::*;

    use super::*;

    fn workspaces() -> [WorkspaceId; 4] {
        ["a", "b", "c", "d"].map(WorkspaceId::trusted)
    }

    #[test]
    fn a_cheap_event_does_not_wait_for_the_costly_ones_before_it() {
        let [flood, calm, ..] = &workspaces();
        let mut waiting = vec![(flood, 1_000); 300];
        waiting.push((calm, 2));
        let mut scheduler = FairScheduler::new(256);
        assert_eq!(scheduler.select(&waiting, 2_000, 256, false), [0]);
        waiting.remove(0);
        assert_eq!(scheduler.select(&waiting, 2_000, 256, false), [299]);
        // New events of the calm workspace go before all older ones of the flood.
        waiting.remove(299);
        waiting.extend([(calm, 2), (calm, 2)]);
        assert_eq!(scheduler.select(&waiting, 2_000, 256, false), [299, 300]);
    }

    #[test]
    fn an_event_that_costs_more_than_a_batch_is_selected_alone() {
        let [flood, calm, ..] = &workspaces();
        let mut scheduler = FairScheduler::new(256);
        assert_eq!(scheduler.select(&[(flood, 9_000), (flood, 9_000), (calm, 1)], 2_000, 256, false), [0]);
        assert_eq!(scheduler.select(&[(flood, 9_000), (calm, 1)], 2_000, 256, false), [1]);
        assert_eq!(scheduler.select(&[(flood, 9_000)], 2_000, 256, false), [0]);
    }

    #[test]
    fn in_a_pause_only_cheap_events_are_selected() {
        let [flood, calm, ..] = &workspaces();
        let mut scheduler = FairScheduler::new(256);
        let waiting = [(flood, 600), (flood, 600), (calm, 2), (flood, 1)];
        assert_eq!(scheduler.select(&waiting, 256, 256, false), [0]);
        assert_eq!(scheduler.select(&waiting[1..], 256, 256, true), [1], "no event overtakes one of its workspace");
        assert!(scheduler.select(&[(flood, 600), (flood, 1)], 256, 256, true).is_empty());
        assert_eq!(scheduler.select(&[(flood, 600), (flood, 1)], 256, 256, false), [0]);
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(50))]

        /// Workspaces that always have events waiting get equal shares, up to the cost of single events.
        #[test]
        fn shares_are_equal_and_the_order_of_each_workspace_holds(
            costs in prop::array::uniform4(1u64..500),
            cost_max in 1u64..3_000,
            count_max in 1usize..50,
        ) {
            let names = workspaces();
            let mut waiting: VecDeque<(usize, u64)> = VecDeque::new();
            let (mut served, mut next, mut expected) = ([0; 4], [0; 4], [0; 4]);
            let mut scheduler = FairScheduler::new(256);
            for _ in 0..100 {
                for (workspace, next) in next.iter_mut().enumerate() {
                    for _ in waiting.iter().filter(|(owner, _)| *owner == workspace).count()..50 {
                        waiting.push_back((workspace, *next));
                        *next += 1;
                    }
                }
                let listed: Vec<_> = waiting.iter().map(|(owner, _)| (&names[*owner], costs[*owner])).collect();
                let selected = scheduler.select(&listed, cost_max, count_max, false);
                prop_assert!(!selected.is_empty() && selected.len() <= count_max && selected.is_sorted());
                let cost: u64 = selected.iter().map(|index| listed[*index].1).sum();
                prop_assert!(cost <= cost_max || selected.len() == 1);
                for index in selected.iter().rev() {
                    served[waiting[*index].0] += costs[waiting[*index].0];
                }
                for index in &selected {
                    let (owner, number) = waiting[*index];
                    prop_assert_eq!(number, expected[owner]);
                    expected[owner] += 1;
                }
                for index in selected.iter().rev() {
                    waiting.remove(*index);
                }
                let (least, most) = (served.iter().min().unwrap(), served.iter().max().unwrap());
                prop_assert!(most - least <= 2 * costs.iter().max().unwrap(), "{served:?}");
            }
        }
    }
}
