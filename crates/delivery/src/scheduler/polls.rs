//! Polls the store for lanes that are due.

use std::mem;

use recadero_core::decide::ids::Partition;
use recadero_core::store::lease::{DueQuery, Pool};
use recadero_core::testing::{Bug, is_active};

use super::{Scheduler, SchedulerEvent};
use crate::claims;
use crate::claims::PollResult;

/// One in this many polls includes the partitions of other deliverers.
const POLL_OTHERS_EVERY: u32 = 2;

/// The minimum and maximum number of lanes that a poll returns for one partition and pool. The minimum applies when
/// there are no free permits, and is enough to see which other workspaces have lanes that are due.
const DUE_PER_POLL_MIN: usize = 16;
const DUE_PER_POLL_MAX: usize = 256;

impl Scheduler {
    pub(super) fn poll(&mut self) {
        self.report_permits();
        if self.is_polling || is_active(Bug::NoPoll) {
            return;
        }
        self.poll_count = self.poll_count.wrapping_add(1);
        let includes_others = self.poll_count.is_multiple_of(POLL_OTHERS_EVERY);
        let partitions = (0..self.context.partitions).map(Partition);
        let targets = partitions
            .filter(|partition| includes_others || self.context.members.is_mine(*partition))
            .flat_map(|partition| [(partition, Pool::Healthy), (partition, Pool::Suspect)])
            .collect();
        self.start_poll(targets);
    }

    /// Polls again where the last poll could not return all lanes.
    pub(super) fn poll_truncated(&mut self) {
        let targets = mem::take(&mut self.truncated).into_iter().collect();
        self.start_poll(targets);
    }

    pub(super) fn handle_poll(&mut self, result: PollResult) {
        self.is_polling = false;
        if result.covers_store {
            self.store_availability.record_reply(self.now());
        }
        for (partition, at_ms) in result.polled_at_ms {
            self.store_availability.record_due_lanes(partition, at_ms);
        }
        for (pool, lane) in result.lanes {
            match self.context.members.is_mine(Partition::of(&lane.workspace, self.context.partitions)) {
                true => self.enqueue_now(pool, lane),
                // It may be overdue because its owner spreads out cold lanes.
                false => self.enqueue_ready(pool, lane),
            }
        }
        // Delayed lanes are still due, so another poll would return them again.
        let has_no_delayed = |(partition, _): &(Partition, Pool)| self.delayed_counts[usize::from(partition.0)] == 0;
        self.truncated.extend(result.truncated.into_iter().filter(has_no_delayed));
    }

    fn start_poll(&mut self, targets: Vec<(Partition, Pool)>) {
        if mem::replace(&mut self.is_polling, true) {
            return;
        }
        let queries = targets
            .into_iter()
            .map(|(partition, pool)| {
                let limit = (self.permits.free(pool) * 2).clamp(DUE_PER_POLL_MIN, DUE_PER_POLL_MAX);
                DueQuery { partition, pool, limit }
            })
            .collect();
        let (context, events) = (self.context.clone(), self.events.0.clone());
        self.tasks.spawn(async move {
            let result = claims::poll(&context, queries).await;
            // At shutdown the scheduler no longer receives events, and does not need this one.
            let _ = events.send(SchedulerEvent::Polled(result));
        });
    }
}
