//! The data of the store, and the changes that several operations have in common.

mod attempts_log;
mod audit_log;
mod backlog_watch;
mod borrowing;
mod clock_steps;
mod copies;
mod dropped_list;
mod endpoint;
mod error_quota;
mod footprint;
mod hand_over;
mod health;
mod journal;
mod lane;
mod lane_generations;
mod loss;
mod moves;
mod outbox;
mod restore;
mod seen_ids;
mod spill;
mod statistics;
mod workspace;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use recadero_core::attempts::endpoint_status::EndpointStatus;
use recadero_core::ids::{EndpointId, LaneId, Partition, WorkspaceId};
use recadero_core::memory_pressure::report::MemoryReport;
use recadero_core::process::clock::millis;
use recadero_core::reporting::notice::DropReason;
use recadero_core::settings::policy::Policy;
use recadero_core::store::dropped_events::DroppedEvents;
use recadero_core::store::ephemeral::EphemeralKey;
use recadero_core::store::interventions::Interventions;
use recadero_core::store::journal::{ArchiveLink, Record};
use recadero_core::store::lease::{LEASE_MARGIN, Pool};
use recadero_core::store::maintenance::PartitionStats;
use recadero_core::store::notice_addresses::NoticeAddress;
use tokio::sync::mpsc;

pub use self::audit_log::AuditLog;
use self::clock_steps::ClockSteps;
pub use self::endpoint::{EndpointState, is_wanted};
pub use self::error_quota::ErrorQuota;
pub use self::footprint::ID_BYTES;
pub use self::health::Admission;
use self::journal::Journal;
pub use self::lane::{CurrentEvent, Lane, LastCommit, number};
pub use self::outbox::Outbox;
pub use self::workspace::WorkspaceState;

/// All data of the store.
pub struct State {
    pub policy: Policy,
    /// The time of the current operation, in Unix milliseconds.
    pub now_ms: u64,
    pub partitions: u16,
    pub workspaces: BTreeMap<WorkspaceId, WorkspaceState>,
    outboxes: BTreeMap<Partition, Outbox>,
    journals: BTreeMap<Partition, Journal>,
    /// The audit logs, which outlive their workspaces.
    pub audit_logs: BTreeMap<WorkspaceId, AuditLog>,
    /// When each deliverer sent its last heartbeat.
    pub heartbeats_ms: BTreeMap<String, u64>,
    /// The deliverers that have subscribed to notifications about ready lanes.
    pub subscribers: BTreeMap<String, mpsc::Sender<Vec<LaneId>>>,
    pub ephemeral_texts: BTreeMap<EphemeralKey, EphemeralText>,
    pub memory_reports: BTreeMap<Partition, MemoryReport>,
    pub archive_link: ArchiveLink,
    /// When the archive's history begins, if not with the store.
    pub archive_since_ms: Option<u64>,
    pub clock_steps: ClockSteps,
    pub interventions: Arc<Interventions>,
    /// Events of full dropped lists that maintenance has counted, and nobody has taken yet.
    pub overflowed: u64,
    /// Endpoints with a move that maintenance has found, and nobody has taken yet.
    pub due_moves: BTreeSet<(WorkspaceId, EndpointId)>,
}

/// A short text that expires.
pub struct EphemeralText {
    pub text: String,
    pub expires_ms: u64,
}

/// An operation that changes workspaces: what it uses besides them, and the effects that its caller may want to know.
pub struct Operation<'a> {
    pub now_ms: u64,
    pub policy: &'a Policy,
    partitions: u16,
    outboxes: &'a mut BTreeMap<Partition, Outbox>,
    journals: &'a mut BTreeMap<Partition, Journal>,
    audit_logs: &'a mut BTreeMap<WorkspaceId, AuditLog>,
    /// Lanes that became ready.
    pub ready: Vec<LaneId>,
    /// The number of events that were dropped, by reason and endpoint.
    pub dropped: BTreeMap<(DropReason, WorkspaceId, EndpointId), u64>,
    /// Whether they are evicted, which has a warning of its own.
    pub is_eviction: bool,
}

impl State {
    pub fn new(policy: Policy, partitions: u16) -> Self {
        Self {
            policy,
            now_ms: 0,
            partitions,
            workspaces: BTreeMap::new(),
            outboxes: BTreeMap::new(),
            journals: BTreeMap::new(),
            audit_logs: BTreeMap::new(),
            heartbeats_ms: BTreeMap::new(),
            subscribers: BTreeMap::new(),
            ephemeral_texts: BTreeMap::new(),
            memory_reports: BTreeMap::new(),
            archive_link: ArchiveLink::default(),
            archive_since_ms: None,
            clock_steps: ClockSteps::default(),
            interventions: Arc::default(),
            overflowed: 0,
            due_moves: BTreeSet::new(),
        }
    }

    /// Returns all workspaces, and an operation to change them with.
    pub fn change(&mut self) -> (&mut BTreeMap<WorkspaceId, WorkspaceState>, Operation<'_>) {
        let operation = Operation {
            now_ms: self.now_ms,
            policy: &self.policy,
            partitions: self.partitions,
            outboxes: &mut self.outboxes,
            journals: &mut self.journals,
            audit_logs: &mut self.audit_logs,
            ready: Vec::new(),
            dropped: BTreeMap::new(),
            is_eviction: false,
        };
        (&mut self.workspaces, operation)
    }

    /// Returns an endpoint, and an operation to change it with.
    pub fn change_endpoint(
        &mut self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
    ) -> Option<(&mut EndpointState, Operation<'_>)> {
        let (workspaces, operation) = self.change();
        Some((workspaces.get_mut(workspace)?.endpoints.get_mut(endpoint)?, operation))
    }

    pub fn endpoint(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Option<&EndpointState> {
        self.workspaces.get(workspace)?.endpoints.get(endpoint)
    }

    pub fn outbox(&mut self, partition: Partition) -> &mut Outbox {
        self.outboxes.entry(partition).or_default()
    }

    /// The addresses that a workspace has added.
    pub fn notice_addresses(&self, workspace: &WorkspaceId) -> &[NoticeAddress] {
        let outbox = self.outboxes.get(&Partition::of(workspace, self.partitions));
        outbox.and_then(|outbox| outbox.addresses.get(workspace)).map_or(&[], Vec::as_slice)
    }

    /// The outbox of a workspace's partition.
    pub fn outbox_of(&mut self, workspace: &WorkspaceId) -> &mut Outbox {
        self.outbox(Partition::of(workspace, self.partitions))
    }

    pub fn journal(&mut self, partition: Partition) -> &mut Journal {
        self.journals.entry(partition).or_default()
    }

    /// The journal of a workspace's partition.
    pub fn journal_of(&mut self, workspace: &WorkspaceId) -> &mut Journal {
        self.journal(Partition::of(workspace, self.partitions))
    }

    fn endpoints_in(&self, partition: Partition) -> impl Iterator<Item = &EndpointState> {
        let workspaces = self.workspaces.iter();
        let workspaces = workspaces.filter(move |(id, _)| Partition::of(id, self.partitions) == partition);
        workspaces.flat_map(|(_, workspace)| workspace.endpoints.values())
    }

    /// Returns the lanes of a pool with the times at which they are due, earliest first. Idle and held lanes are never
    /// due.
    pub fn lanes_by_due_time(&self, partition: Partition, pool: Pool) -> Vec<(u64, &LaneId)> {
        let lanes = self.endpoints_in(partition).flat_map(|endpoint| endpoint.lanes.values());
        let lanes = lanes.filter(|lane| lane.pool == pool);
        let mut due: Vec<_> = lanes.filter_map(|lane| Some((lane.due_ms()?, &lane.id))).collect();
        // Redis orders lanes with the same time by their names, so that lane 12 comes before lane 7.
        due.sort_by(|one, other| one.0.cmp(&other.0).then_with(|| one.1.to_string().cmp(&other.1.to_string())));
        due
    }

    /// The bytes that are used, and the limit or 0.
    pub fn memory_usage(&self) -> (u64, u64) {
        let workspaces = self.workspaces.values();
        let ids: u64 = workspaces.clone().map(|workspace| workspace.seen_ids.count() * ID_BYTES).sum();
        let endpoints = workspaces.flat_map(|workspace| workspace.endpoints.values());
        let used = ids + endpoints.map(|endpoint| endpoint.footprint(&self.policy, self.now_ms).total()).sum::<u64>();
        let journals: u64 = self.journals.values().map(|journal| journal.bytes).sum();
        (used + journals, self.policy.memory_max.unwrap_or(0))
    }

    /// Adds up the values of partitions for the gauges.
    pub fn stats(&self, partitions: &[Partition]) -> PartitionStats {
        let mut stats = PartitionStats::default();
        let (mut endpoints, mut held) = (BTreeMap::<EndpointStatus, u64>::new(), BTreeMap::new());
        for partition in partitions {
            stats.suppressed_notices += self.outboxes.get(partition).map_or(0, |outbox| outbox.suppressed);
            for endpoint in self.endpoints_in(*partition) {
                stats.backlog_events += endpoint.waiting_events();
                *endpoints.entry(endpoint.status()).or_default() += 1;
                if let Some((status, events)) = endpoint.held {
                    *held.entry(status).or_default() += events;
                }
            }
        }
        stats.endpoints = endpoints.into_iter().collect();
        stats.held_events = held.into_iter().collect();
        stats
    }
}

impl Operation<'_> {
    /// The outbox of a workspace's partition.
    pub fn outbox(&mut self, workspace: &WorkspaceId) -> &mut Outbox {
        self.outboxes.entry(Partition::of(workspace, self.partitions)).or_default()
    }

    /// Adds a record to the journal of a workspace's partition, if the archive is on.
    pub fn write_journal(&mut self, workspace: &WorkspaceId, record: impl FnOnce() -> Record) {
        if self.policy.archive.is_some() {
            self.journals.entry(Partition::of(workspace, self.partitions)).or_default().push(self.now_ms, record());
        }
    }

    /// When a lease ends that starts now.
    pub fn lease_end_ms(&self) -> u64 {
        self.now_ms + lease_ms(self.policy.timeout)
    }

    /// The number of dropped events.
    pub fn dropped_count(&self) -> u64 {
        self.dropped.values().sum()
    }

    /// Returns the dropped events, sorted by reason and endpoint.
    pub fn take_dropped(&mut self) -> Vec<DroppedEvents> {
        let dropped = std::mem::take(&mut self.dropped).into_iter();
        dropped
            .map(|((reason, workspace, endpoint), count)| DroppedEvents { reason, workspace, endpoint, count })
            .collect()
    }
}

/// The duration of a lease for an attempt with this time limit.
pub fn lease_ms(timeout: Duration) -> u64 {
    millis(timeout + LEASE_MARGIN)
}
