//! The live deliverers, and which of them owns which partition.
//!
//! Ownership follows from rendezvous hashing: a partition belongs to the member with the highest score for it. When a
//! member joins or leaves, only its own share of the partitions moves.
//!
//! Ownership only decides which deliverer polls a partition and is woken for its lanes. Leases alone decide which one
//! works on a lane.
//!
//! The member with the second highest score is the partition's *deputy*. It polls the partition too, in case the owner is
//! dead or stuck, and it becomes the owner when that one leaves. So the polls of an idle store do not grow with the number
//! of members. A member that finds work waiting *calls for help*, and all members then poll all partitions for a while.
//! The call is a ready notification without lanes.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::{Mutex, RwLock};
use recadero_core::ids::{Partition, fnv1a};
use recadero_core::observe::telemetry::{Telemetry, TelemetryEvent};
use recadero_core::store::{Store, StoreError};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

/// How often a deliverer sends a heartbeat. The store considers it dead after three missed ones.
pub(crate) const HEARTBEAT_EVERY: Duration = Duration::from_secs(1);

/// How long a member polls all partitions after a call for help.
const HELP_FOR: Duration = Duration::from_secs(5);

/// The shortest time between two calls for help. A member that has heard one does not repeat it within this time either.
const CALL_PAUSE_MIN: Duration = Duration::from_secs(3);

/// The live deliverers, as of the last heartbeat that the store answered.
pub struct Members {
    own_name: Option<String>,
    is_leaving: AtomicBool,
    /// Whether this deliverer leaves its partitions to the others for a while.
    is_aside: AtomicBool,
    partitions: u16,
    ownership: RwLock<Ownership>,
    /// Why the store refuses this deliverer's polls, if it does.
    poll_refusal: RwLock<Option<String>>,
    /// When this process last made or heard a call for help.
    called_at: Mutex<Option<Instant>>,
}

impl Members {
    /// `own_name` is this process's name among the deliverers, or `None` if it does not deliver.
    pub fn new(own_name: Option<String>, partitions: u16) -> Arc<Self> {
        let ownership = RwLock::new(Ownership::new(own_name.iter().cloned().collect(), partitions));
        Arc::new(Self {
            own_name,
            is_leaving: AtomicBool::new(false),
            is_aside: AtomicBool::new(false),
            partitions,
            ownership,
            poll_refusal: RwLock::default(),
            called_at: Mutex::default(),
        })
    }

    /// This process's name among the deliverers, if it is one.
    pub(crate) fn own_name(&self) -> Option<&str> {
        self.own_name.as_deref()
    }

    /// The owner of a partition. `None` if no deliverer is alive.
    pub fn owner(&self, partition: Partition) -> Option<String> {
        self.ownership.read().owner(partition).map(str::to_owned)
    }

    /// Whether this process owns a partition.
    pub fn is_mine(&self, partition: Partition) -> bool {
        let Some(own_name) = &self.own_name else { return false };
        let ownership = self.ownership.read();
        ownership.owner(partition).is_none_or(|owner| owner == own_name)
    }

    /// Whether this process has to poll a partition every second. One that is not a member polls all.
    pub fn polls(&self, partition: Partition) -> bool {
        let Some(own_name) = self.own_name() else { return true };
        if self.called_at.lock().is_some_and(|at| at.elapsed() < HELP_FOR) {
            return true;
        }
        let ownership = self.ownership.read();
        if !ownership.alive.iter().any(|name| name == own_name) {
            return true;
        }
        let is_in_charge =
            |partition| ownership.owner(partition) == Some(own_name) || ownership.deputy(partition) == Some(own_name);
        // A member without partitions polls the first, because its polls also show that it works and reaches the store.
        is_in_charge(partition) || partition.0 == 0 && !(0..self.partitions).map(Partition).any(is_in_charge)
    }

    /// Asks all members to poll all partitions, because work waits for longer than it should. It never waits.
    pub fn call_for_help(&self, store: &Arc<dyn Store>) {
        let mut called_at = self.called_at.lock();
        if self.own_name.is_none() || called_at.is_some_and(|at| at.elapsed() < CALL_PAUSE_MIN) {
            return;
        }
        *called_at = Some(Instant::now());
        drop(called_at);
        for member in self.others() {
            let store = store.clone();
            tokio::spawn(async move {
                // If the call is lost, owners and deputies still do the work.
                let _ = store.notify_ready(&member, &[]).await;
            });
        }
    }

    /// Records that another member has called for help.
    pub(crate) fn record_call_for_help(&self) {
        *self.called_at.lock() = Some(Instant::now());
    }

    /// Removes this process from the members. Others take over its partitions while it finishes its attempts.
    pub async fn leave(&self, store: &dyn Store) {
        self.is_leaving.store(true, Ordering::Relaxed);
        self.deregister(store).await;
    }

    /// The other live deliverers.
    pub(crate) fn others(&self) -> Vec<String> {
        let ownership = self.ownership.read();
        ownership.alive.iter().filter(|name| Some(name.as_str()) != self.own_name()).cloned().collect()
    }

    /// Leaves the members because this process cannot reach receivers, or joins them again with the next heartbeat.
    pub(crate) async fn stand_aside(&self, is_aside: bool, store: &dyn Store) {
        let was_aside = self.is_aside.swap(is_aside, Ordering::Relaxed);
        if is_aside && !was_aside {
            tracing::warn!("this deliverer is cut off; it leaves its lanes to the others");
            self.deregister(store).await;
        }
    }

    /// Whether this deliverer leaves its partitions to the others.
    pub(crate) fn is_aside(&self) -> bool {
        self.is_aside.load(Ordering::Relaxed)
    }

    /// Whether this process must not even take the overdue lanes of a partition.
    pub(crate) fn leaves_to_others(&self, partition: Partition) -> bool {
        self.is_aside() && !self.is_mine(partition)
    }

    async fn deregister(&self, store: &dyn Store) {
        if let Some(own_name) = &self.own_name
            && let Err(error) = store.leave(own_name).await
        {
            tracing::debug!(%error, "could not deregister this deliverer; its registration expires in three seconds");
        }
    }

    /// Records that the store refuses the polls of all partitions, or answers them. Without polls, retries and the lanes of a crashed process
    /// are never found, so the store then counts as unavailable.
    pub(crate) fn set_poll_refusal(&self, error: Option<&StoreError>) {
        let detail = error.map(|error| format!("cannot poll for due lanes: {error}"));
        *self.poll_refusal.write() = detail;
    }

    pub(crate) fn update(&self, alive: Vec<String>) {
        let mut ownership = self.ownership.write();
        if ownership.alive != alive {
            tracing::info!(deliverers = alive.len(), "live deliverers changed");
            *ownership = Ownership::new(alive, self.partitions);
        }
    }

    /// Sends heartbeats until `stop`, and reports whether the store is available. While it is not, the last known
    /// members remain.
    pub async fn send_heartbeats(
        self: Arc<Self>,
        store: Arc<dyn Store>,
        telemetry: Telemetry,
        stop: CancellationToken,
    ) {
        let mut reported = None;
        let mut was_paused = false;
        loop {
            let is_away = self.is_leaving.load(Ordering::Relaxed) || self.is_aside.load(Ordering::Relaxed);
            let name = if is_away { None } else { self.own_name() };
            let reply = store.heartbeat(name).await;
            let poll_refusal = || self.poll_refusal.read().clone();
            let detail = reply.as_ref().err().map(ToString::to_string).or_else(poll_refusal);
            if reported.as_ref() != Some(&detail) {
                telemetry.emit(&TelemetryEvent::Store { connected: detail.is_none(), detail: detail.as_deref() });
                reported = Some(detail);
            }
            let is_paused = store.interventions().is_paused();
            telemetry.emit(&TelemetryEvent::Pause { is_paused });
            if is_paused && !was_paused {
                tracing::warn!("deliveries are paused; `recadero deliveries resume` continues them");
            } else if was_paused && !is_paused {
                tracing::info!("deliveries are resumed");
            }
            was_paused = is_paused;
            match reply {
                Ok(alive) => self.update(alive),
                Err(error) => tracing::debug!(%error, "heartbeat failed"),
            }
            tokio::select! {
                biased;
                () = stop.cancelled() => return,
                () = tokio::time::sleep(HEARTBEAT_EVERY) => {}
            }
        }
    }
}

/// The owner and the deputy of each partition. They are computed only when the members change, because the owner is looked
/// up several times for each event.
struct Ownership {
    alive: Vec<String>,
    /// For each partition, the index of its owner in `alive`. Empty if no deliverer is alive.
    owners: Vec<usize>,
    /// The same for the deputies. Empty unless two deliverers are alive.
    deputies: Vec<usize>,
}

impl Ownership {
    fn new(alive: Vec<String>, partitions: u16) -> Self {
        let score = |member: usize, partition: u16| fnv1a(format!("{} {partition}", alive[member]).as_bytes());
        let mut owners = Vec::new();
        let mut deputies = Vec::new();
        for partition in 0..partitions {
            let mut ranked: Vec<usize> = (0..alive.len()).collect();
            ranked.sort_by_cached_key(|&member| (score(member, partition), &alive[member]));
            owners.extend(ranked.pop());
            deputies.extend(ranked.pop());
        }
        Self { alive, owners, deputies }
    }

    fn deputy(&self, partition: Partition) -> Option<&str> {
        self.deputies.get(usize::from(partition.0)).map(|&member| self.alive[member].as_str())
    }

    fn owner(&self, partition: Partition) -> Option<&str> {
        self.owners.get(usize::from(partition.0)).map(|&member| self.alive[member].as_str())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(count: usize) -> Vec<String> {
        (0..count).map(|number| format!("member-{number}")).collect()
    }

    #[test]
    fn each_member_owns_a_share_and_only_the_share_of_a_member_that_leaves_moves() {
        let (three, two) = (Ownership::new(names(3), 64), Ownership::new(names(2), 64));
        let mut moved = 0;
        let mut shares = [0; 3];
        for partition in (0..64).map(Partition) {
            let before = three.owner(partition).expect("three are alive");
            let after = two.owner(partition).expect("two are alive");
            shares[three.alive.iter().position(|name| name == before).expect("one of the three")] += 1;
            assert!(before == after || before == "member-2");
            moved += usize::from(before != after);
        }
        assert!(shares.iter().all(|share| *share >= 8), "{shares:?}");
        assert_eq!(moved, shares[2]);
    }

    #[test]
    fn the_deputy_of_a_partition_becomes_its_owner() {
        let eight = Ownership::new(names(8), 64);
        for partition in (0..64).map(Partition) {
            let mut others = names(8);
            others.retain(|name| Some(name.as_str()) != eight.owner(partition));
            assert_eq!(Ownership::new(others, 64).owner(partition), eight.deputy(partition));
        }
    }

    /// The partitions that a process polls while these members are alive.
    fn polled(own_name: Option<&str>, alive: Vec<String>, partitions: u16) -> Vec<u16> {
        let members = Members::new(own_name.map(str::to_owned), partitions);
        members.update(alive);
        (0..partitions).filter(|number| members.polls(Partition(*number))).collect()
    }

    #[test]
    fn two_members_poll_each_partition_however_many_there_are() {
        for count in [2, 3, 8] {
            let mut pollers = [0; 64];
            for number in names(count).iter().flat_map(|name| polled(Some(name), names(count), 64)) {
                pollers[usize::from(number)] += 1;
            }
            assert_eq!(pollers, [2; 64], "{count} members");
        }
    }

    #[test]
    fn a_process_that_is_no_member_polls_all_partitions() {
        assert_eq!(polled(None, names(8), 4), [0, 1, 2, 3]);
        assert_eq!(polled(Some("aside"), names(8), 4), [0, 1, 2, 3]);
    }

    #[test]
    fn every_member_polls_some_partition() {
        assert!(names(8).iter().all(|name| !polled(Some(name), names(8), 2).is_empty()));
    }

    #[test]
    fn a_deliverer_owns_all_partitions_until_its_first_heartbeat() {
        let members = Members::new(Some("me".to_owned()), 64);
        assert!((0..64).map(Partition).all(|partition| members.is_mine(partition)));
    }
}
