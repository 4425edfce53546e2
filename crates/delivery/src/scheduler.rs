//! Decides which lanes get a permit, and when.
//!
//! One task has the permits, the queues of ready lanes and the timers. Claims, polls and workers are tasks that it
//! starts, and they report to it through a channel. A turn of a lane costs the same, however many endpoints there are
//! and however long their backlogs.
//!
//! Rejected: workers that compete for a shared queue. All lanes would share its lock, and nothing would see which
//! attempt is the oldest (`docs/adr/0001-one-lease-per-lane.md`).

mod dispatch;
mod known_configs;
mod polls;
mod pre_leases;
mod queues;
mod slowness;
#[cfg(test)]
mod tests;
mod waker;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use rand::SeedableRng;
use rand::rngs::StdRng;
use recadero_core::decide::ids::{LaneId, Partition};
use recadero_core::decide::takeover::StoreAvailability;
use recadero_core::store::append::PreLease;
use recadero_core::store::lease::{Claim, ClaimRequest, Pool, Token};
use recadero_core::webhook::PreparedEndpoints;
use tokio::sync::mpsc;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use self::known_configs::{KnownConfigs, RoutingVersions};
use self::queues::Timers;
pub use self::waker::Waker;
use crate::claims;
use crate::claims::PollResult;
use crate::cold_starts::ColdStarts;
use crate::commits::CommitQueue;
use crate::components::Components;
use crate::members::Members;
use crate::options::Options;
use crate::per_pool::PerPool;
use crate::permits::{AttemptSlot, Permits};
use crate::predecessors::Predecessors;
use crate::ready::ReadyQueue;
use crate::worker::{WorkerContext, Yielded};

/// How often this process polls its partitions. A poll finds the lanes whose notification was lost.
const POLL_EVERY: Duration = Duration::from_millis(500);

/// How often to look for slow attempts while any are in progress.
const SLOW_CHECK_EVERY: Duration = Duration::from_millis(20);

/// How often to check at shutdown whether appends still have reservations.
const RESERVATION_CHECK_EVERY: Duration = Duration::from_millis(10);

/// The maximum number of notifications in the channel to the scheduler. Any others are lost, and polls find the lanes.
const READY_NOTIFICATIONS_MAX: usize = 4096;

/// What the scheduler's own tasks and reservations report to it.
enum SchedulerEvent {
    /// An append leased lanes, each with a reserved permit.
    PreLeased { leases: Vec<PreLease>, routings: RoutingVersions, requested_at: Duration },
    /// A claim returned. `claims` is empty if it failed.
    Claimed {
        pool: Pool,
        requests: Vec<ClaimRequest>,
        claims: Vec<Claim>,
        routings: RoutingVersions,
        requested_at: Duration,
    },
    /// A worker left its lane.
    Yielded { worker: u64, yielded: Yielded },
    /// A poll returned.
    Polled(PollResult),
}

/// What happened to a lane since its current worker started.
#[derive(Clone, Copy)]
enum PendingWake {
    Nothing,
    /// The lane became ready.
    Ready,
    /// An append found the lane idle and leased it.
    Leased(Token),
}

impl PendingWake {
    fn lease_of(self, lane: &LaneId) -> Option<(LaneId, Token)> {
        match self {
            Self::Leased(token) => Some((lane.clone(), token)),
            Self::Nothing | Self::Ready => None,
        }
    }
}

/// What the scheduler knows about a worker.
struct Worker {
    slot: Arc<AttemptSlot>,
    pool: Pool,
    lane: LaneId,
}

/// The scheduler of a deliverer. See the [module's documentation](self).
pub struct Scheduler {
    context: Arc<WorkerContext>,
    permits: Permits,
    random: StdRng,
    grace: Duration,
    ready: PerPool<ReadyQueue>,
    known_configs: KnownConfigs,
    cold_starts: ColdStarts,
    /// Cold lanes that wait for their start, and how many of them each partition has.
    delayed: Timers,
    delayed_counts: Vec<usize>,
    /// The lanes in `ready` and `delayed`.
    queued: BTreeSet<LaneId>,
    /// The lanes that have a worker here. They are never claimed: their lease may have expired while the commit waits
    /// for the store.
    busy: BTreeMap<LaneId, PendingWake>,
    /// Lanes that are due later.
    waiting: Timers,
    /// Where the last poll did not return all lanes that are due.
    truncated: BTreeSet<(Partition, Pool)>,
    /// Workers with a healthy or suspect permit, by id.
    workers: BTreeMap<u64, Worker>,
    /// Workers with a slow permit, by id.
    slow_workers: BTreeMap<u64, Worker>,
    last_worker_id: u64,
    is_polling: bool,
    store_availability: StoreAvailability,
    poll_count: u32,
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
            components,
            policy: options.policy.clone(),
            partitions: options.partitions,
            commits,
            endpoints,
            members,
            contended: PerPool::default(),
            draining: AtomicBool::new(false),
            predecessors: Predecessors::default(),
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
            ready: PerPool::from_fn(ReadyQueue::new),
            known_configs: KnownConfigs::default(),
            cold_starts: ColdStarts::default(),
            delayed: Timers::default(),
            delayed_counts: vec![0; options.partitions.into()],
            queued: BTreeSet::new(),
            busy: BTreeMap::new(),
            waiting: Timers::default(),
            truncated: BTreeSet::new(),
            workers: BTreeMap::new(),
            slow_workers: BTreeMap::new(),
            last_worker_id: 0,
            is_polling: false,
            store_availability: StoreAvailability::default(),
            poll_count: 0,
            claiming: PerPool::default(),
            tasks: TaskTracker::new(),
            ready_notifications,
            events,
        };
        (scheduler, waker)
    }

    /// Schedules lanes until `stop`. Attempts in progress may then finish within the grace period.
    pub async fn run(mut self, stop: CancellationToken) {
        let mut poll_at = Instant::now();
        let mut slow_check_at = Instant::now();
        while !stop.is_cancelled() {
            self.dispatch();
            let due_at = self.waiting.next_at().into_iter().chain(self.delayed.next_at()).min();
            let slow_check = async {
                match self.workers.is_empty() {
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

    /// Waits for attempts in progress to end and to be recorded. No new attempt starts.
    async fn drain(mut self) {
        self.context.draining.store(true, Ordering::SeqCst);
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
        // channel are handled here.
        self.events.1.close();
        let mut leases: Vec<_> = self.busy.iter().filter_map(|(lane, pending)| pending.lease_of(lane)).collect();
        while let Ok(event) = self.events.1.try_recv() {
            match event {
                SchedulerEvent::Claimed { claims, .. } => leases.extend(claims::leases(&claims)),
                SchedulerEvent::PreLeased { leases: pre_leases, .. } => {
                    leases.extend(pre_leases.into_iter().map(|lease| (lease.lane, lease.token)));
                }
                SchedulerEvent::Yielded { .. } | SchedulerEvent::Polled(_) => {}
            }
        }
        self.tasks.spawn(claims::give_back(self.context.clone(), leases));
        self.tasks.close();
        let attempts = self.workers.len() + self.slow_workers.len();
        if tokio::time::timeout_at(until, self.tasks.wait()).await.is_err() {
            tracing::warn!(attempts, "attempts did not finish within the shutdown grace period; they may be repeated");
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
            SchedulerEvent::Claimed { pool, requests, claims, routings, requested_at } => {
                self.claiming[pool] -= requests.len();
                if claims.iter().all(|claim| matches!(claim, Claim::Unavailable)) {
                    // The claim has changed nothing, so another poll may return the same lanes.
                    self.truncated.clear();
                }
                for (at, request) in requests.iter().enumerate() {
                    match claims.get(at) {
                        Some(Claim::Leased(lease)) => {
                            if let Some(version) = routings.get(&lease.lane.workspace) {
                                self.known_configs.insert(&lease.lane.endpoint, version, &lease.config);
                            }
                            self.start_worker(pool, lease.clone(), requested_at);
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
            SchedulerEvent::Yielded { worker, yielded } => {
                let (Worker { pool, lane, slot }, pending) = self.remove_worker(worker);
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

async fn sleep_until(at: Option<Instant>) {
    match at {
        Some(at) => tokio::time::sleep_until(at).await,
        None => std::future::pending().await,
    }
}
