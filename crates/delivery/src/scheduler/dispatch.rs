//! Claims ready lanes with free permits, and starts a worker for each lease.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use rand::Rng;
use recadero_core::decide::ids::{LaneId, Partition};
use recadero_core::store::lease::{ClaimRequest, Lease, Pool, Token};

use super::known_configs::RoutingVersions;
use super::{PendingWake, Scheduler, SchedulerEvent, Worker};
use crate::permits::AttemptSlot;
use crate::{claims, worker};

/// The maximum number of lanes in one call.
const CLAIMS_PER_CALL_MAX: usize = 32;

/// The maximum number of lanes of a pool that are claimed at the same time. Further lanes stay in the queue, where workspaces take
/// turns. In the store, a lane would have to wait for all claims before its own.
const CLAIMING_MAX: usize = 4 * CLAIMS_PER_CALL_MAX;

impl Scheduler {
    /// Claims as many ready lanes as there are free permits.
    pub(super) fn dispatch(&mut self) {
        for pool in [Pool::Healthy, Pool::Suspect] {
            self.dispatch_pool(pool);
            let waits_for_claims = self.claiming[pool] >= CLAIMING_MAX && self.permits.free_for_all(pool) > 0;
            let is_contended = !self.ready[pool].is_empty() && !waits_for_claims;
            self.context.contended[pool].store(is_contended, Ordering::Relaxed);
        }
        let can_take_more = |pool: Pool| self.permits.free(pool) > 0 && self.ready[pool].is_empty();
        let has_more = self.truncated.iter().any(|(_, pool)| can_take_more(*pool));
        if has_more && self.claiming.healthy == 0 && self.claiming.suspect == 0 {
            self.poll_truncated();
        }
    }

    fn dispatch_pool(&mut self, pool: Pool) {
        let mut requests = Vec::new();
        while self.claiming[pool] + requests.len() < CLAIMING_MAX
            && self.permits.free(pool) > 0
            && let Some(lane) = self.ready[pool].pop(&self.permits)
        {
            self.request_claim(pool, lane, &mut requests);
        }
        if !requests.is_empty() {
            self.claim_all(pool, requests, &RoutingVersions::default());
        }
    }

    fn request_claim(&mut self, pool: Pool, lane: LaneId, requests: &mut Vec<ClaimRequest>) {
        self.queued.remove(&lane);
        let partition = Partition::of(&lane.workspace, self.context.partitions);
        if self.busy.contains_key(&lane) || self.context.commits.is_retrying(partition) {
            return; // A later poll finds the lane again.
        }
        if !self.permits.try_acquire(pool, &lane.workspace) {
            self.enqueue_now(pool, lane); // An append has just reserved the last permit.
            return;
        }
        let token = Token(self.random.next_u64());
        let takeover_until_ms = self.store_availability.takeover_until_ms(partition, self.now());
        requests.push(ClaimRequest { lane, token, config: None, takeover_until_ms });
    }

    /// Claims lanes. Each of them already has a permit of `pool`. `routings` are those of the append that has leased them.
    pub(super) fn claim_all(&mut self, pool: Pool, requests: Vec<ClaimRequest>, routings: &RoutingVersions) {
        let mut groups: BTreeMap<u16, Vec<ClaimRequest>> = BTreeMap::new();
        for request in requests {
            let partition = Partition::of(&request.lane.workspace, self.context.partitions);
            groups.entry(self.context.components.store.call_group(partition)).or_default().push(request);
        }
        for group in groups.values() {
            for chunk in group.chunks(CLAIMS_PER_CALL_MAX) {
                self.claim(pool, chunk.to_vec(), routings.clone());
            }
        }
    }

    fn claim(&mut self, pool: Pool, requests: Vec<ClaimRequest>, routings: RoutingVersions) {
        let (context, events) = (self.context.clone(), self.events.0.clone());
        self.claiming[pool] += requests.len();
        self.tasks.spawn(async move {
            let requested_at = context.components.clock.monotonic();
            let claims = claims::claim(&context, &requests, requested_at).await;
            if let Err(unsent) = events.send(SchedulerEvent::Claimed { pool, requests, claims, routings, requested_at })
                && let SchedulerEvent::Claimed { claims, .. } = unsent.0
            {
                claims::give_back(context, claims::leases(&claims)).await;
            }
        });
    }

    /// Starts the worker for a lease. If the lane belongs to another pool than its permit, the permit is exchanged. If
    /// that pool has none for it, the lane is given back.
    pub(super) fn start_worker(&mut self, permit_pool: Pool, lease: Box<Lease>, requested_at: Duration) {
        let (pool, workspace) = (lease.pool, lease.lane.workspace.clone());
        if pool != permit_pool {
            self.permits.release(permit_pool, &workspace);
            let must_wait = self.ready[pool].must_wait(&workspace, &self.permits);
            if must_wait || !self.permits.try_acquire(pool, &workspace) {
                self.tasks.spawn(claims::give_back(self.context.clone(), vec![(lease.lane, lease.token)]));
                return;
            }
        }
        self.cold_starts.record_start(workspace, requested_at);
        self.last_worker_id += 1;
        let id = self.last_worker_id;
        let slot = Arc::new(AttemptSlot::default());
        self.busy.insert(lease.lane.clone(), PendingWake::Nothing);
        self.workers.insert(id, Worker { slot: slot.clone(), pool, lane: lease.lane.clone() });
        let (context, events) = (self.context.clone(), self.events.0.clone());
        self.tasks.spawn(async move {
            let yielded = worker::work(&context, &slot, lease, requested_at).await;
            // At shutdown the scheduler no longer receives events, and does not need this one.
            let _ = events.send(SchedulerEvent::Yielded { worker: id, yielded });
        });
    }

    /// Removes a worker that has ended and releases its permit. Also returns what happened to its lane in the meantime.
    pub(super) fn remove_worker(&mut self, id: u64) -> (Worker, PendingWake) {
        let worker = if let Some(worker) = self.workers.remove(&id) {
            self.permits.release(worker.pool, &worker.lane.workspace);
            worker
        } else {
            let worker = self.slow_workers.remove(&id).expect("a worker ends once, and is in one of the two maps");
            self.permits.release_slow(&worker.lane.workspace);
            worker
        };
        let pending = self.busy.remove(&worker.lane).unwrap_or(PendingWake::Nothing);
        (worker, pending)
    }
}
