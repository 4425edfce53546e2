//! Decides which lanes get a permit, and when.
//!
//! One task has the permits, the [state of each lane](lanes), the queues of ready lanes and the timers. Claims, polls
//! and workers are tasks that it starts, and they report to it through a channel. A turn of a lane costs the same, however
//! many endpoints there are and however long their backlogs.
//!
//! Rejected: workers that compete for a shared queue. All lanes would share its lock, and nothing would see which
//! attempt is the oldest (`docs/design.md#one-lease-per-lane`).

mod lanes;
mod poll_plan;
#[cfg(test)]
mod tests;
mod timers;
mod waker;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};
use recadero_core::ids::{LaneId, Partition};
use recadero_core::leases::takeover::StoreAvailability;
use recadero_core::observe::telemetry::{InflightPool, TelemetryEvent};
use recadero_core::store::append::PreLease;
use recadero_core::store::lease::{Claim, ClaimRequest, DueQuery, Lease, Pool, Token};
use recadero_core::webhook::PreparedEndpoints;
use tokio::sync::mpsc;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use self::lanes::{LaneState, Lanes, PendingWake, Worker};
use self::poll_plan::PollPlan;
use self::timers::Timers;
pub use self::waker::Waker;
use crate::batches::BatchBudget;
use crate::claims::PollResult;
use crate::cold_starts::ColdStarts;
use crate::commits::CommitQueue;
use crate::components::Components;
use crate::egress::postponed::PostponedLanes;
use crate::known_configs::{KnownConfigs, RoutingVersions};
use crate::large_events::{self, LargeEvents};
use crate::members::Members;
use crate::memory::Delays;
use crate::options::Options;
use crate::per_pool::PerPool;
use crate::permits::{AttemptSlot, Permits, SLOW_AFTER, SLOW_AFTER_CONTENDED};
use crate::predecessors::Predecessors;
use crate::ready::ReadyQueue;
use crate::stalls::Stalls;
use crate::worker::{WorkerContext, Yielded};
use crate::{claims, worker};

/// How often this process polls its partitions. A poll finds the lanes whose notification was lost.
const POLL_EVERY: Duration = Duration::from_millis(500);

/// How often to look for slow attempts while any are in progress.
const SLOW_CHECK_EVERY: Duration = Duration::from_millis(20);

/// How often to check at shutdown whether appends still have reservations.
const RESERVATION_CHECK_EVERY: Duration = Duration::from_millis(10);

/// The maximum number of notifications in the channel to the scheduler. Any others are lost, and polls find the lanes.
const READY_NOTIFICATIONS_MAX: usize = 4096;

/// The minimum and maximum number of lanes that a poll returns for one partition and pool. The minimum applies when
/// there are no free permits, and is enough to see which other workspaces have lanes that are due.
const DUE_PER_POLL_MIN: usize = 16;
const DUE_PER_POLL_MAX: usize = 256;

/// The maximum number of lanes in one call.
const CLAIMS_PER_CALL_MAX: usize = 32;

/// The maximum number of lanes of a pool that are claimed at the same time. Further lanes stay in the queue, where workspaces take
/// turns. In the store, a lane would have to wait for all claims before its own.
const CLAIMING_MAX: usize = 4 * CLAIMS_PER_CALL_MAX;

/// What the scheduler's own tasks and reservations report to it.
enum SchedulerEvent {
    /// An append leased lanes, each with a reserved permit. With each lease is whether the append had more events for its lane.
    PreLeased { leases: Vec<(PreLease, bool)>, routings: RoutingVersions, requested_at: Duration },
    /// A claim returned. `claims` is empty if it failed.
    Claimed { pool: Pool, requests: Vec<ClaimRequest>, claims: Vec<Claim>, requested_at: Duration },
    /// A worker left its lane.
    Yielded { lane: LaneId, yielded: Yielded },
    /// Lanes that have waited for memory are ready.
    Resumed(Vec<LaneId>),
    /// A poll returned.
    Polled(PollResult),
}

/// The scheduler of a deliverer. See the [module's documentation](self).
pub struct Scheduler {
    context: Arc<WorkerContext>,
    permits: Permits,
    random: StdRng,
    grace: Duration,
    lanes: Lanes,
    /// The order in which queued lanes get permits.
    ready: PerPool<ReadyQueue>,
    cold_starts: ColdStarts,
    /// Cold lanes that wait for their start, and how many of them each partition has.
    delayed: Timers,
    delayed_counts: Vec<usize>,
    /// Lanes that are due later.
    waiting: Timers,
    /// Where the last poll did not return all lanes that are due.
    truncated: BTreeSet<(Partition, Pool)>,
    /// The workers that can still become slow, by number. The search for them does not pass queued lanes.
    fast_workers: BTreeMap<u64, (LaneId, Arc<AttemptSlot>)>,
    last_worker_number: u64,
    is_polling: bool,
    store_availability: StoreAvailability,
    poll_plan: PollPlan,
    /// The number of lanes of each pool in claims that have not returned.
    claiming: PerPool<usize>,
    tasks: TaskTracker,
    ready_notifications: mpsc::Receiver<Vec<LaneId>>,
    /// Unbounded, but it holds at most one event for each claim, append with pre-leases, worker and poll, which the
    /// permits limit.
    events: (mpsc::UnboundedSender<SchedulerEvent>, mpsc::UnboundedReceiver<SchedulerEvent>),
}

impl Scheduler {
    /// Creates a scheduler and a waker for it.
    pub fn new(
        options: &Options,
        components: Components,
        commits: CommitQueue,
        endpoints: PreparedEndpoints,
        members: Arc<Members>,
    ) -> (Self, Waker) {
        let (sender, ready_notifications) = mpsc::channel(READY_NOTIFICATIONS_MAX);
        let context = WorkerContext {
            delays: Arc::new(Delays::new(components.clock.clone())),
            judge: components.egress.judge.clone(),
            postponed: PostponedLanes::default(),
            components,
            policy: options.policy.clone(),
            partitions: options.partitions,
            commits,
            known_configs: KnownConfigs::default(),
            endpoints,
            members,
            contended: PerPool::default(),
            draining: AtomicBool::new(false),
            predecessors: Predecessors::default(),
            stalls: Stalls::default(),
            batches: BatchBudget::default(),
            large_events: LargeEvents::default(),
        };
        let context = Arc::new(context);
        let permits = Permits::new(options.inflight_max, options.slow_max);
        let mut random = StdRng::from_seed(options.seed);
        let events = mpsc::unbounded_channel();
        let waker = Waker {
            ready_notifications: sender,
            events: events.0.clone(),
            context: context.clone(),
            permits: permits.pool(Pool::Healthy),
            random: Arc::new(Mutex::new(StdRng::from_rng(&mut random))),
        };
        let scheduler = Self {
            context,
            permits,
            random,
            grace: options.grace,
            lanes: Lanes::default(),
            ready: PerPool::from_fn(ReadyQueue::new),
            cold_starts: ColdStarts::default(),
            delayed: Timers::default(),
            delayed_counts: vec![0; options.partitions.into()],
            waiting: Timers::default(),
            truncated: BTreeSet::new(),
            fast_workers: BTreeMap::new(),
            last_worker_number: 0,
            is_polling: false,
            store_availability: StoreAvailability::default(),
            poll_plan: PollPlan::default(),
            claiming: PerPool::default(),
            tasks: TaskTracker::new(),
            ready_notifications,
            events,
        };
        (scheduler, waker)
    }

    /// What its workers share.
    pub fn context(&self) -> Arc<WorkerContext> {
        self.context.clone()
    }

    /// Schedules lanes until `stop`. Attempts in progress may then finish within the grace period.
    pub async fn run(mut self, stop: CancellationToken) {
        self.resume_large_events();
        let mut poll_at = Instant::now();
        let mut slow_check_at = Instant::now();
        while !stop.is_cancelled() {
            self.dispatch();
            let due_at = self.waiting.next_at().into_iter().chain(self.delayed.next_at()).min();
            let slow_check = async {
                match self.fast_workers.is_empty() {
                    true => std::future::pending().await,
                    false => tokio::time::sleep_until(slow_check_at).await,
                }
            };
            tokio::select! {
                biased;
                () = stop.cancelled() => break,
                Some(event) = self.events.1.recv() => self.handle_events(event),
                Some(lanes) = self.ready_notifications.recv() => self.enqueue_all(Pool::Healthy, lanes),
                () = tokio::time::sleep_until(poll_at) => {
                    self.poll();
                    poll_at = Instant::now() + POLL_EVERY;
                }
                () = sleep_until(due_at) => self.enqueue_due_lanes(),
                () = slow_check => {
                    self.move_slow_attempts();
                    slow_check_at = Instant::now() + SLOW_CHECK_EVERY;
                }
            }
        }
        self.drain().await;
    }

    /// Starts the task that resumes lanes when there is memory for their events.
    fn resume_large_events(&self) {
        let context = self.context.clone();
        let events = self.events.0.clone();
        self.tasks.spawn(async move {
            let on_ready = |lanes| drop(events.send(SchedulerEvent::Resumed(lanes)));
            large_events::run(context, on_ready, events.closed()).await;
        });
    }

    /// Waits for attempts in progress to end and to be recorded. No new attempt starts.
    async fn drain(mut self) {
        self.context.draining.store(true, Ordering::SeqCst);
        self.context.commits.set_hurried(true);
        let until = Instant::now() + self.grace;
        // Appends in progress may still lease lanes. No further append gets a reservation.
        let permits = self.permits.pool(Pool::Healthy);
        let reservations_ended = async {
            while permits.has_reservations() {
                tokio::time::sleep(RESERVATION_CHECK_EVERY).await;
            }
        };
        let _ = tokio::time::timeout_at(until, reservations_ended).await;
        // From now on, a task that cannot send its event gives back its leases itself. Events that are already in the
        // channel are handled here. Unlike `try_recv`, `recv` also waits for one that another thread is just sending.
        self.events.1.close();
        let mut leases: Vec<_> = self.lanes.deferred_leases().collect();
        while let Some(event) = self.events.1.recv().await {
            match event {
                SchedulerEvent::Claimed { claims, .. } => leases.extend(claims::leases(&claims)),
                SchedulerEvent::PreLeased { leases: pre_leases, .. } => {
                    leases.extend(pre_leases.into_iter().map(|(lease, _)| (lease.lane, lease.token)));
                }
                SchedulerEvent::Yielded { .. } | SchedulerEvent::Resumed(_) | SchedulerEvent::Polled(_) => {}
            }
        }
        self.tasks.spawn(claims::give_back(self.context.clone(), leases));
        self.tasks.close();
        let attempts = self.lanes.iter().filter(|(_, state)| matches!(state, LaneState::Working { .. })).count();
        if tokio::time::timeout_at(until, self.tasks.wait()).await.is_err() {
            tracing::warn!(
                attempts,
                working = attempts,
                "attempts did not finish within the shutdown grace period; they may be repeated"
            );
        }
    }

    fn handle_events(&mut self, first: SchedulerEvent) {
        self.handle_event(first);
        while let Ok(event) = self.events.1.try_recv() {
            self.handle_event(event);
        }
    }

    fn handle_event(&mut self, event: SchedulerEvent) {
        match event {
            SchedulerEvent::Claimed { pool, requests, claims, requested_at } => {
                self.claiming[pool] -= requests.len();
                if claims.iter().all(|claim| matches!(claim, Claim::Unavailable)) {
                    // The claim has changed nothing, so another poll may return the same lanes.
                    self.truncated.clear();
                }
                for (at, request) in requests.iter().enumerate() {
                    match claims.get(at) {
                        Some(Claim::Leased(lease)) => {
                            if lease.pool == Pool::Healthy && !lease.has_more {
                                let partition = Partition::of(&lease.lane.workspace, self.context.partitions);
                                self.context.commits.mark_claimed(partition, &lease.lane);
                            }
                            if self.lanes.defer_lease(&lease.lane, lease.token) {
                                // A worker has started since the claim was sent.
                                self.permits.release(pool, &lease.lane.workspace);
                            } else {
                                self.start_worker(pool, lease.clone(), requested_at);
                            }
                        }
                        claim => {
                            self.permits.release(pool, &request.lane.workspace);
                            if let Some(Claim::Waiting(wait)) = claim {
                                self.wait(pool, request.lane.clone(), *wait);
                            }
                        }
                    }
                }
            }
            SchedulerEvent::PreLeased { leases, routings, requested_at } => {
                self.accept_pre_leases(leases, &routings, requested_at)
            }
            SchedulerEvent::Yielded { lane, yielded } => {
                let (Worker { pool, slot, .. }, pending) = self.remove_worker(&lane);
                self.cold_starts.record_end(&lane, slot.is_warm(), self.now());
                match (yielded, pending) {
                    // An event arrived after the worker had found the lane empty.
                    (_, PendingWake::Leased(token)) => self.claim_pre_leased(lane, token),
                    (Yielded::NothingToDo, PendingWake::Ready) => self.enqueue_ready(pool, lane),
                    (Yielded::NothingToDo, _) => {}
                    (Yielded::Ready, _) => self.hand_over(pool, lane),
                    (Yielded::Waiting(pool, wait), _) => self.wait(pool, lane, wait),
                }
            }
            SchedulerEvent::Resumed(lanes) => {
                for lane in lanes {
                    self.enqueue_now(Pool::Healthy, lane);
                }
            }
            SchedulerEvent::Polled(result) => self.handle_poll(result),
        }
    }

    /// Hands a lane whose turn is over to the owner of its partition. This is how a new process gets its share of the
    /// lanes.
    fn hand_over(&mut self, pool: Pool, lane: LaneId) {
        let members = &self.context.members;
        let partition = Partition::of(&lane.workspace, self.context.partitions);
        match members.owner(partition).filter(|_| !members.is_mine(partition)) {
            None => self.enqueue_ready(pool, lane),
            Some(owner) => {
                let store = self.context.components.store.clone();
                self.tasks.spawn(async move {
                    // If the notification is lost, the owner's next poll finds the lane.
                    let _ = store.notify_ready(&owner, &[lane]).await;
                });
            }
        }
    }

    fn now(&self) -> Duration {
        self.context.components.clock.monotonic()
    }
}

// Puts lanes into the ready queues, at once or when they are due.
impl Scheduler {
    fn enqueue_all(&mut self, pool: Pool, lanes: Vec<LaneId>) {
        for lane in lanes {
            self.enqueue_ready(pool, lane);
        }
    }

    /// Adds a lane to a ready queue, after a delay if it is cold. The pool may be wrong; the claim returns the right one.
    fn enqueue_ready(&mut self, pool: Pool, lane: LaneId) {
        self.enqueue(pool, lane, true);
    }

    /// Adds a lane without a delay. It has waited already, or a retry delay or its endpoint's rate has set its time. A
    /// delayed attempt could be too close to the next one and exceed the rate.
    fn enqueue_now(&mut self, pool: Pool, lane: LaneId) {
        self.enqueue(pool, lane, false);
    }

    fn enqueue(&mut self, pool: Pool, lane: LaneId, may_delay: bool) {
        if !self.lanes.queue(&lane) {
            return;
        }
        let delay = if may_delay { self.cold_starts.reserve(&lane, self.now()) } else { Duration::ZERO };
        if !delay.is_zero() && self.delayed.set(pool, lane.clone(), delay) {
            *self.delayed_count(&lane) += 1;
        } else {
            self.push_ready(pool, &lane);
        }
    }

    /// Sets a timer for a lane that is due later.
    fn wait(&mut self, pool: Pool, lane: LaneId, wait: Duration) {
        self.waiting.set(pool, lane, wait);
    }

    fn enqueue_due_lanes(&mut self) {
        while let Some((pool, lane)) = self.waiting.pop_due() {
            self.enqueue_now(pool, lane);
        }
        while let Some((pool, lane)) = self.delayed.pop_due() {
            *self.delayed_count(&lane) -= 1;
            self.push_ready(pool, &lane);
        }
    }

    fn push_ready(&mut self, pool: Pool, lane: &LaneId) {
        if !self.ready[pool].push(lane.clone()) {
            self.lanes.unqueue(lane);
        }
    }

    fn delayed_count(&mut self, lane: &LaneId) -> &mut usize {
        &mut self.delayed_counts[usize::from(Partition::of(&lane.workspace, self.context.partitions).0)]
    }
}

// Polls the store for lanes that are due.
impl Scheduler {
    fn poll(&mut self) {
        self.report_permits();
        if self.is_polling {
            return;
        }
        let poll = self.poll_plan.next_poll(&self.context.members, self.context.partitions);
        if poll.asked.is_empty() {
            return;
        }
        // Their nodes may be down unnoticed, so takeovers there wait as they do after a failure.
        for partition in poll.unobserved(|partition| self.context.components.store.call_group(partition)) {
            self.store_availability.record_failure(partition, self.now());
        }
        let targets = poll.asked.into_iter().flat_map(|it| [(it, Pool::Healthy), (it, Pool::Suspect)]).collect();
        self.start_poll(targets);
    }

    /// Polls again where the last poll could not return all lanes.
    fn poll_truncated(&mut self) {
        let targets = mem::take(&mut self.truncated).into_iter().collect();
        self.start_poll(targets);
    }

    fn handle_poll(&mut self, result: PollResult) {
        self.is_polling = false;
        if result.is_answered {
            self.store_availability.record_reply(self.now());
        }
        if !result.is_answered || !result.failed.is_empty() {
            self.poll_plan.record_failure();
        }
        for partition in result.failed {
            self.store_availability.record_failure(partition, self.now());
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

// Claims ready lanes with free permits, and starts a worker for each lease.
impl Scheduler {
    /// Claims as many ready lanes as there are free permits.
    fn dispatch(&mut self) {
        for pool in [Pool::Healthy, Pool::Suspect] {
            self.dispatch_pool(pool);
            let waits_for_claims = self.claiming[pool] >= CLAIMING_MAX && self.permits.free_for_all(pool) > 0;
            let is_contended = !self.ready[pool].is_empty() && !waits_for_claims;
            self.context.contended[pool].store(is_contended, Ordering::Relaxed);
            if pool == Pool::Healthy {
                self.context.commits.set_hurried(is_contended);
            }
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
            self.claim_all(pool, requests);
        }
    }

    fn request_claim(&mut self, pool: Pool, lane: LaneId, requests: &mut Vec<ClaimRequest>) {
        let partition = Partition::of(&lane.workspace, self.context.partitions);
        if !self.lanes.unqueue(&lane) || self.context.commits.is_retrying(partition) || self.context.is_paused() {
            return; // A later poll finds the lane again.
        }
        if self.context.members.leaves_to_others(partition) {
            return;
        }
        if !self.permits.try_acquire(pool, &lane.workspace) {
            self.enqueue_now(pool, lane); // An append has just reserved the last permit.
            return;
        }
        let token = Token(self.random.next_u64());
        let takeover_until_ms = self.store_availability.takeover_until_ms(partition, self.now());
        requests.push(ClaimRequest { lane, token, config: None, takeover_until_ms });
    }

    /// Claims lanes. Each of them already has a permit of `pool`.
    fn claim_all(&mut self, pool: Pool, requests: Vec<ClaimRequest>) {
        let mut groups: BTreeMap<u16, Vec<ClaimRequest>> = BTreeMap::new();
        for request in requests {
            let partition = Partition::of(&request.lane.workspace, self.context.partitions);
            groups.entry(self.context.components.store.call_group(partition)).or_default().push(request);
        }
        for group in groups.values() {
            for chunk in group.chunks(CLAIMS_PER_CALL_MAX) {
                self.claim(pool, chunk.to_vec());
            }
        }
    }

    fn claim(&mut self, pool: Pool, requests: Vec<ClaimRequest>) {
        let (context, events) = (self.context.clone(), self.events.0.clone());
        self.claiming[pool] += requests.len();
        self.tasks.spawn(async move {
            let requested_at = context.components.clock.monotonic();
            let claims = claims::claim(&context, &requests, requested_at).await;
            if let Err(unsent) = events.send(SchedulerEvent::Claimed { pool, requests, claims, requested_at })
                && let SchedulerEvent::Claimed { claims, .. } = unsent.0
            {
                claims::give_back(context, claims::leases(&claims)).await;
            }
        });
    }

    /// Starts the worker for a lease. If the lane belongs to another pool than its permit, the permit is exchanged. If
    /// that pool has none for it, the lane is given back.
    fn start_worker(&mut self, permit_pool: Pool, lease: Box<Lease>, requested_at: Duration) {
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
        self.last_worker_number += 1;
        let number = self.last_worker_number;
        let lane = lease.lane.clone();
        let slot = Arc::new(AttemptSlot::default());
        self.lanes.start(lane.clone(), Worker { number, slot: slot.clone(), pool });
        self.fast_workers.insert(number, (lane.clone(), slot.clone()));
        let (context, events) = (self.context.clone(), self.events.0.clone());
        self.tasks.spawn(async move {
            let yielded = worker::work(&context, &slot, lease, requested_at).await;
            // At shutdown the scheduler no longer receives events, and does not need this one.
            let _ = events.send(SchedulerEvent::Yielded { lane, yielded });
        });
    }

    /// Removes a worker that has ended and releases its permit. Also returns what happened to its lane in the meantime.
    fn remove_worker(&mut self, lane: &LaneId) -> (Worker, PendingWake) {
        let (worker, pending) = self.lanes.end(lane);
        if worker.slot.is_slow() {
            self.permits.release_slow(&lane.workspace);
        } else {
            self.fast_workers.remove(&worker.number);
            self.permits.release(worker.pool, &lane.workspace);
        }
        (worker, pending)
    }
}

// Accepts the lanes that an append has leased. Each of them comes with a reserved permit.
impl Scheduler {
    /// Starts workers for pre-leased lanes.
    fn accept_pre_leases(&mut self, leases: Vec<(PreLease, bool)>, routings: &RoutingVersions, requested_at: Duration) {
        let mut unknown_configs = Vec::new();
        for (lease, has_more) in leases {
            let PreLease { lane, token, config_version, .. } = &lease;
            self.permits.use_reserved(&lane.workspace);
            if self.lanes.defer_lease(lane, *token) {
                // The worker has committed the lane's last event and is about to end.
                self.permits.release(Pool::Healthy, &lane.workspace);
                continue;
            }
            match self.context.known_configs.get(lane, routings) {
                Some(config) if config.version == *config_version => {
                    // A batch takes the events that were appended with its head.
                    let lease = Lease { has_more: has_more && config.batch.is_some(), ..lease.lease(config) };
                    self.start_worker(Pool::Healthy, Box::new(lease), requested_at);
                }
                _ => unknown_configs.push(ClaimRequest {
                    lane: lane.clone(),
                    token: *token,
                    config: None,
                    takeover_until_ms: 0,
                }),
            }
        }
        // A claim with the token of the lease returns the same lease with its configuration.
        self.claim_all(Pool::Healthy, unknown_configs);
    }

    /// Continues with a lane that was leased before the lane's previous worker had ended.
    fn claim_pre_leased(&mut self, lane: LaneId, token: Token) {
        if !self.permits.try_acquire(Pool::Healthy, &lane.workspace) {
            self.tasks.spawn(claims::give_back(self.context.clone(), vec![(lane, token)]));
            return;
        }
        let request = ClaimRequest { lane, token, config: None, takeover_until_ms: 0 };
        self.claim_all(Pool::Healthy, vec![request]);
    }
}

// Moves long attempts to the slow pool, which frees their permits.
impl Scheduler {
    /// Moves all attempts that have lasted longer than 500 ms. If lanes wait for a permit, it also moves attempts that
    /// have lasted longer than 50 ms, the oldest first, but only as many as are needed.
    fn move_slow_attempts(&mut self) {
        let now = self.now();
        let mut needed = PerPool::from_fn(|pool| {
            let lanes = self.ready[pool].len();
            lanes.saturating_sub(self.permits.free_for_all(pool))
        });
        let mut candidates: Vec<(Duration, u64)> = self
            .fast_workers
            .iter()
            .map(|(number, (_, slot))| (slot.age(now).unwrap_or_default(), *number))
            .filter(|(age, _)| *age > SLOW_AFTER_CONTENDED)
            .collect();
        candidates.sort_by_key(|(age, number)| (Reverse(*age), *number));
        for (age, number) in candidates {
            let (lane, _) = &self.fast_workers[&number];
            let Some(LaneState::Working { worker, .. }) = self.lanes.get(lane) else { continue };
            let pool = worker.pool;
            let is_slow = age > SLOW_AFTER || needed[pool] > 0;
            if is_slow && self.permits.move_to_slow(&worker.slot, pool, &lane.workspace) {
                needed[pool] = needed[pool].saturating_sub(1);
                self.fast_workers.remove(&number);
            }
        }
        self.report_permits();
    }

    fn report_permits(&self) {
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

async fn sleep_until(at: Option<Instant>) {
    match at {
        Some(at) => tokio::time::sleep_until(at).await,
        None => std::future::pending().await,
    }
}
