//! Moves long attempts to the slow pool, which frees their permits.

use std::cmp::Reverse;
use std::time::Duration;

use recadero_core::observe::telemetry::{InflightPool, TelemetryEvent};
use recadero_core::store::lease::Pool;

use super::{Scheduler, Worker};
use crate::per_pool::PerPool;
use crate::permits::{SLOW_AFTER, SLOW_AFTER_CONTENDED};

impl Scheduler {
    /// Moves all attempts that have lasted longer than 500 ms. If lanes wait for a permit, it also moves attempts that
    /// have lasted longer than 50 ms, the oldest first, but only as many as are needed.
    pub(super) fn move_slow_attempts(&mut self) {
        let now = self.now();
        let mut needed = PerPool::from_fn(|pool| {
            let lanes = self.ready[pool].len();
            lanes.saturating_sub(self.permits.free_for_all(pool))
        });
        let age = |worker: &Worker| worker.slot.age(now).unwrap_or_default();
        let mut candidates: Vec<(Duration, u64)> = self
            .workers
            .iter()
            .map(|(id, worker)| (age(worker), *id))
            .filter(|(age, _)| *age > SLOW_AFTER_CONTENDED)
            .collect();
        candidates.sort_by_key(|(age, id)| (Reverse(*age), *id));
        for (age, id) in candidates {
            let worker = &self.workers[&id];
            let pool = worker.pool;
            let is_slow = age > SLOW_AFTER || needed[pool] > 0;
            if is_slow && self.permits.move_to_slow(&worker.slot, pool, &worker.lane.workspace) {
                needed[pool] = needed[pool].saturating_sub(1);
                if let Some(worker) = self.workers.remove(&id) {
                    self.slow_workers.insert(id, worker);
                }
            }
        }
        self.report_permits();
    }

    pub(super) fn report_permits(&self) {
        let permits = &self.permits;
        for (pool, count, max) in [
            (InflightPool::Healthy, permits.in_use(Pool::Healthy), permits.size(Pool::Healthy)),
            (InflightPool::Suspect, permits.in_use(Pool::Suspect), permits.size(Pool::Suspect)),
            (InflightPool::Slow, permits.slow(), permits.slow_max()),
        ] {
            self.context.components.telemetry.emit(&TelemetryEvent::Inflight { pool, count, max });
        }
    }
}
