//! A handle to the scheduler for other parts of the process. It reports lanes that became ready and reserves permits
//! for appends.
//!
//! An append with reserved permits can lease idle lanes at once, which saves a claim
//! (`docs/design.md#pre-leases`).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use parking_lot::Mutex;
use rand::Rng;
use rand::rngs::StdRng;
use recadero_core::ids::{LaneId, Partition};
use recadero_core::store::Store;
use recadero_core::store::append::{Append, PermitReservation, PreLease, ReservedPermits};
use recadero_core::store::lease::Token;
use recadero_core::store::records::Config;
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;

use super::SchedulerEvent;
use crate::claims;
use crate::known_configs::RoutingVersions;
use crate::permits::PoolPermits;
use crate::worker::WorkerContext;

/// The pause before subscribing to ready notifications again after the connection was lost.
const RESUBSCRIBE_PAUSE: Duration = Duration::from_millis(500);

/// An append with more lanes of one workspace gets no reservation. Pre-leased lanes start at once, and such a burst has to
/// be [spread out](crate::cold_starts).
const WORKSPACE_LANES_MAX: usize = 256;

/// Notifies the deliverer of this process and reserves its permits. Cheap to clone; never waits.
#[derive(Clone)]
pub struct Waker {
    pub(super) ready_notifications: mpsc::Sender<Vec<LaneId>>,
    pub(super) events: mpsc::UnboundedSender<SchedulerEvent>,
    pub(super) context: Arc<WorkerContext>,
    /// The permits for healthy lanes.
    pub(super) permits: Arc<PoolPermits>,
    pub(super) random: Arc<Mutex<StdRng>>,
}

impl Waker {
    /// Reports lanes that became ready. This is a hint, and is lost if the deliverer is overloaded.
    pub fn notify_ready(&self, lanes: Vec<LaneId>) {
        // If the channel is full or closed, a poll finds the lanes, in this process or another.
        let _ = self.ready_notifications.try_send(lanes);
    }

    /// Forwards the notifications that other processes send to this member, until `stop`.
    pub async fn listen(self, member: String, store: Arc<dyn Store>, stop: CancellationToken) {
        loop {
            if let Ok(mut ready_notifications) = store.ready_notifications(&member).await {
                loop {
                    let lanes = tokio::select! {
                        biased;
                        () = stop.cancelled() => return,
                        lanes = ready_notifications.recv() => lanes,
                    };
                    match lanes {
                        Some(lanes) if lanes.is_empty() => self.context.members.record_call_for_help(),
                        Some(lanes) => self.notify_ready(lanes),
                        None => break,
                    }
                }
            }
            tokio::select! {
                biased;
                () = stop.cancelled() => return,
                () = tokio::time::sleep(RESUBSCRIBE_PAUSE) => {}
            }
        }
    }

    /// Reserves healthy permits for the lanes of an append. Returns `None` if other lanes wait for a permit, or if there
    /// is nothing to reserve. This process must own the partitions.
    pub fn reserve(&self, items: &[Append]) -> Option<Box<dyn PermitReservation>> {
        let context = &self.context;
        let partition = Partition::of(&items.first()?.workspace, context.partitions);
        context.commits.before_append(partition, items.iter().flat_map(|item| &item.lanes));
        let is_contended = context.contended.healthy.load(Ordering::Relaxed);
        if is_contended || context.draining.load(Ordering::Relaxed) || context.is_paused() {
            return None;
        }
        let mut lanes = BTreeMap::new();
        for lane in items.iter().flat_map(|item| &item.lanes) {
            *lanes.entry(lane.clone()).or_default() += 1;
        }
        // The lanes of a workspace follow each other.
        let workspaces = || lanes.keys().map(|lane| &lane.workspace);
        let has_burst = workspaces().zip(workspaces().skip(WORKSPACE_LANES_MAX)).any(|(first, last)| first == last);
        let count = if has_burst { 0 } else { self.permits.reserve(lanes.len()) };
        if count == 0 {
            return None;
        }
        // A shutdown that has begun since the first check may have missed this reservation, and would not wait for its leases.
        if context.draining.load(Ordering::SeqCst) {
            self.permits.end_reservation(count, 0);
            return None;
        }
        let token = Token(self.random.lock().next_u64());
        let requested_at = context.components.clock.monotonic();
        Some(Box::new(Reservation {
            waker: self.clone(),
            partition,
            lanes,
            routings: RoutingVersions::of(items),
            requested_at,
            permits: ReservedPermits { token, count },
            is_answered: false,
        }))
    }
}

/// Permits reserved for one append.
struct Reservation {
    waker: Waker,
    /// A partition of the append's call group.
    partition: Partition,
    /// The lanes of the append, and how many events each gets.
    lanes: BTreeMap<LaneId, usize>,
    routings: RoutingVersions,
    /// When the reservation was made, in monotonic time. No lease can have begun earlier.
    requested_at: Duration,
    permits: ReservedPermits,
    /// Whether the append returned.
    is_answered: bool,
}

impl PermitReservation for Reservation {
    fn permits(&self) -> ReservedPermits {
        self.permits
    }

    fn unknown_configs(&self) -> BTreeSet<LaneId> {
        self.lanes
            .keys()
            .filter(|lane| self.waker.context.known_configs.get(lane, &self.routings).is_none())
            .cloned()
            .collect()
    }

    fn use_configs(&self, configs: Vec<(LaneId, Arc<Config>)>) {
        for (lane, config) in &configs {
            self.waker.context.known_configs.insert(lane, &self.routings, config);
        }
    }

    fn use_pre_leases(mut self: Box<Self>, pre_leases: Vec<PreLease>) {
        self.is_answered = true;
        let used = pre_leases.len();
        if used > 0 {
            let lanes: Vec<_> = pre_leases.iter().map(|lease| lease.lane.clone()).collect();
            let quiet = lanes.iter().filter(|lane| self.lanes.get(*lane) == Some(&1));
            self.waker.context.commits.mark_quiet(self.partition, quiet.cloned());
            let (routings, requested_at) = (self.routings.clone(), self.requested_at);
            let has_more = lanes.iter().map(|lane| self.lanes.get(lane) > Some(&1));
            let leases = pre_leases.into_iter().zip(has_more).collect();
            let event = SchedulerEvent::PreLeased { leases, routings, requested_at };
            if self.waker.events.send(event).is_err() {
                self.give_back(lanes); // The deliverer has ended.
            }
        }
        // This must follow the event: at shutdown, the scheduler waits for reservations to end and then reads its last
        // events.
        self.end(used);
    }
}

impl Reservation {
    /// Frees the permits that are not used, and wakes the scheduler, whose lanes may wait for them.
    fn end(&self, used: usize) {
        self.waker.permits.end_reservation(self.permits.count, used);
        if used < self.permits.count {
            self.waker.notify_ready(Vec::new());
        }
    }

    fn give_back(&self, lanes: Vec<LaneId>) {
        // Without a runtime the process is ending, and the leases expire.
        if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            let leases = lanes.into_iter().map(|lane| (lane, self.permits.token)).collect();
            runtime.spawn(claims::give_back_orphans(self.waker.context.components.store.clone(), leases));
        }
    }
}

impl Drop for Reservation {
    /// If the append did not return, it may have leased any of its lanes.
    fn drop(&mut self) {
        if !self.is_answered {
            let lanes = std::mem::take(&mut self.lanes).into_keys().collect();
            self.give_back(lanes);
            self.end(0);
        }
    }
}
