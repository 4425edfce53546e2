//! Maintenance of partitions, and what operators see of them.

use std::collections::BTreeSet;
use std::iter::Sum;

use async_trait::async_trait;

use super::Result;
use super::dropped_events::DroppedEvents;
use super::journal::spill::Spillable;
use super::moves::MoveStep;
use crate::attempts::endpoint_status::EndpointStatus;
use crate::ids::{EndpointId, LaneId, Partition, WorkspaceId};
use crate::memory_pressure::EvictionCandidate;
use crate::memory_pressure::borrowing::Borrower;
use crate::memory_pressure::history::HistoryKind;
use crate::memory_pressure::report::{EndpointMemory, Footprint, MemoryReport, NodeMemory};
use crate::reporting::delay_warnings::Finding;

/// Enforces limits and retention, and reports the state of partitions.
#[async_trait]
pub trait MaintenanceStore: Send + Sync {
    /// Performs one bounded step of a partition's maintenance. The first step of a round gets `None`, each further step
    /// gets [`MaintenanceStep::next`] of the previous one.
    ///
    /// - Waiting events beyond the age limit are dropped. A current event is dropped only if no attempt of it was
    ///   recorded and no lease is running.
    /// - Whatever has exceeded its retention is deleted, according to the operator's limits and the workspace's
    ///   [`Retention`](super::records::Retention). Until then it is still there. A kept payload goes when its event is
    ///   older than the log's age limit, and has none of the recent attempts.
    /// - The owners of client certificates are warned before these expire
    ///   ([`warn_at_ms`](crate::credentials::client_certificate::ClientCertificate::warn_at_ms)).
    /// - Late backlogs are reported, for [`record_delay`](Self::record_delay).
    /// - Held lanes that may send again become ready, because the plans that include webhooks may have changed.
    /// - Event ids beyond the dedupe window are forgotten.
    /// - Releases and purges that were interrupted are completed.
    /// - The lanes of a lane generation that has ended are deleted, once their last commits can no longer be repeated
    ///   and newer lanes keep enough payloads.
    ///
    /// It also follows [steps of the store's clock](crate::leases::clock_steps):
    ///
    /// - Nothing expires while expiry is suspended, except event ids, and no owner is warned of an expiry. An automatic
    ///   recovery that the jump has ended is scheduled again.
    /// - A lane that became ready at a later time than now is due now.
    /// - A wait beyond its limit is shortened: a retry or pause to the longest retry delay, a lease or the pause of a notice
    ///   to one lease. If a rate's tokens reach too far ahead, its lanes ask again.
    /// - Failures at a later time leave the error quota, and warnings at a later time count as given now.
    ///
    /// A pass that begins during a [pause](super::interventions) suspends expiry in the same way.
    ///
    /// An endpoint or workspace that is damaged is [skipped](super::damage).
    async fn maintain(&self, partition: Partition, from: Option<u64>) -> Result<MaintenanceStep>;

    /// Performs one bounded step of the same work, but only where something is due. An idle endpoint costs nothing. Steps
    /// follow each other as above, and their gauges add up to those of the partition. Their memory is incomplete.
    ///
    /// It may leave this to [`maintain`](Self::maintain): repairs, rows beyond the length
    /// of a log, and lanes that wait for newer payloads. A row may stay a hundredth longer than its maximum age.
    async fn maintain_due(&self, partition: Partition, from: Option<u64>) -> Result<MaintenanceStep>;

    /// Deletes about `bytes` bytes of an endpoint's event bodies to relieve memory pressure, in one bounded step.
    ///
    /// - The oldest events of the dropped list go first, then the oldest waiting events. Current events are never
    ///   evicted.
    /// - Evicted waiting events are reported as dropped with the reason `backlog_bytes`, and are not kept for resending.
    /// - The owner is [warned](crate::reporting::drop_warnings::DropWarnings::warns_of_eviction), also that of a disabled
    ///   endpoint.
    /// - Nothing is evicted unless the endpoint is inactive. If the store has several nodes or a memory limit, the
    ///   endpoint's node must be under memory pressure.
    async fn evict(&self, candidate: &EvictionCandidate, bytes: u64) -> Result<Evicted>;

    /// The same for an endpoint that is inactive or [behind](crate::memory_pressure::behind). Its node must have
    /// [`critical_bytes`](crate::memory_pressure::critical_bytes).
    async fn evict_behind(&self, candidate: &EvictionCandidate, bytes: u64) -> Result<Evicted>;

    /// Whether an endpoint has the larger limits of a [`Borrower`]: it is one, or this process would let it become one.
    async fn may_borrow(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<bool>;

    /// Measures the borrowers of partitions, and returns them in order. An endpoint that is found within its plain limits
    /// stops being one. What is damaged is skipped.
    async fn borrowers(&self, partitions: &[Partition]) -> Result<Vec<Borrower>>;

    /// Like [`evict`](Self::evict), for an endpoint in any state, but only down to its plain limits. The dropped list loses
    /// events only while the limit on bytes is exceeded.
    ///
    /// It frees no more than the endpoint's node uses above `used_min`, so a late or repeated call does no harm.
    async fn evict_borrowed(&self, borrower: &Borrower, bytes: u64, used_min: u64) -> Result<Evicted>;

    /// [Warns](crate::reporting::drop_warnings::DropWarnings::warns_of_being_behind) the owner of an endpoint that it may lose
    /// events, if it is behind. Returns whether it did.
    async fn warn_behind(&self, candidate: &EvictionCandidate) -> Result<bool>;

    /// Records a [look](crate::reporting::delay_warnings) at an endpoint's backlog, which may warn its owner. It does nothing
    /// unless the backlog is late, the endpoint may send, and the look is due.
    async fn record_delay(&self, workspace: &WorkspaceId, endpoint: &EndpointId, finding: Finding) -> Result<()>;

    /// Deletes the older half of one kind of an endpoint's history, down to the
    /// [floor](crate::memory_pressure::history).
    ///
    /// - With deliveries, each lane also loses the older half of its kept payloads, rounded up. Failed attempts among the
    ///   recent rows that go become older failures, even beyond the limit for those.
    /// - If a row or a payload is deleted, [`LogReach::cut_ms`](super::history::LogReach::cut_ms) is set.
    async fn cut_history(&self, candidate: &EvictionCandidate, kind: HistoryKind) -> Result<HistoryCut>;

    /// Replaces the report of a partition. It works in a full store.
    async fn put_memory_report(&self, partition: Partition, report: &MemoryReport) -> Result<()>;

    /// Returns each node with its memory usage and the reports of its partitions. A node that is down is left out, and so
    /// is a partition that is too damaged to have a report.
    async fn memory_reports(&self) -> Result<Vec<NodeMemory>>;

    /// Like [`cut_history`](Self::cut_history), but deletes the summaries of older rows, and nothing else.
    async fn cut_summaries(&self, candidate: &EvictionCandidate) -> Result<HistoryCut>;

    /// Returns how many events were deleted from full dropped lists, as far as maintenance through this handle has found since
    /// the last call. Evicted and expired events do not count.
    fn take_overflowed(&self) -> u64;

    /// Returns the endpoints at which maintenance through this handle has found a [move](super::moves) that can continue, since
    /// the last call. They are in order.
    fn take_due_moves(&self) -> Vec<(WorkspaceId, EndpointId)>;

    /// Makes one step of a [move](super::moves), of at most `limit` events. It works in a full store, and whatever the status of
    /// the endpoint is.
    async fn move_backlog(&self, workspace: &WorkspaceId, endpoint: &EndpointId, limit: usize) -> Result<MoveStep>;

    /// Returns the sums of the partitions' values for the gauges. The cost does not depend on how much they hold.
    async fn partition_stats(&self, partitions: &[Partition]) -> Result<PartitionStats>;
}

/// The result of a step of maintenance.
#[derive(Clone, Default, Debug)]
pub struct MaintenanceStep {
    /// The argument for the next step, or `None` at the end of a round.
    pub next: Option<u64>,
    /// The number of endpoints that were visited. A workspace without any counts as one.
    pub visited: u64,
    /// The events that were dropped.
    pub dropped: Vec<DroppedEvents>,
    /// Lanes that became ready.
    pub ready: Vec<LaneId>,
    /// The age of the oldest event in the endpoints of this step, in milliseconds.
    pub oldest_ms: u64,
    /// The same for enabled endpoints only.
    pub oldest_enabled_ms: u64,
    /// The number of endpoints with events that wait because of their rate, a gentle start or the 429s of their receiver.
    pub paced_endpoints: u64,
    /// The endpoints whose late backlog is due for a look.
    pub late: Vec<(WorkspaceId, EndpointId)>,
    /// The endpoints that would free memory if they spilled.
    pub spillable: Vec<Spillable>,
    /// The endpoints whose client certificate expires soon. Each certificate is reported once, with a notice to the owner.
    pub expiring_certificates: Vec<(WorkspaceId, EndpointId)>,
    /// The endpoints of this step whose events can be evicted. They store event bodies, and are behind or inactive:
    /// disabled, failing, or suspect in every lane that has events.
    pub eviction_candidates: Vec<EvictionCandidate>,
    /// The endpoints of this step that have events or history, by workspace. A step has all endpoints of its workspaces.
    pub memory: Vec<EndpointMemory>,
    /// The memory of the partition's event ids in the first step of a round, and 0 in the others.
    pub ids_bytes: u64,
    /// The workspaces of this step that have an endpoint, and a plan with webhooks.
    pub served_workspaces: BTreeSet<WorkspaceId>,
    /// Whether something was skipped. The other values leave it out.
    pub is_incomplete: bool,
    /// By how many milliseconds the store's clock has stepped since the last round, if it has. Negative if it went back.
    pub clock_step_ms: Option<i64>,
    /// Whether a wait beyond its limit was shortened.
    pub has_shortened_waits: bool,
}

/// The result of a cut of history.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct HistoryCut {
    /// The number of deleted rows of the attempts log and records of drops.
    pub rows: u64,
    /// The number of deleted payloads.
    pub payloads: u64,
    /// The memory that was freed.
    pub freed_bytes: u64,
    /// The memory of the endpoint afterwards.
    pub left: Footprint,
}

/// The result of an eviction.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct Evicted {
    /// The bytes of event bodies that were deleted; 0 if the endpoint has none to evict.
    pub freed_bytes: u64,
    /// The number of events that were dropped from lanes, all with the reason `backlog_bytes`.
    pub dropped: u64,
    /// Lanes that became ready.
    pub ready: Vec<LaneId>,
    /// The number of events that were deleted from the dropped list.
    pub deleted: u64,
}

/// The values of partitions that the gauges show.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct PartitionStats {
    /// The number of events in their lanes.
    pub backlog_events: u64,
    /// How many of them wait for disabled and paused endpoints, by the status. An endpoint counts with what it had when
    /// [`MaintenanceStore::maintain`] last visited it, and no longer once it is enabled. A status without events is
    /// missing.
    pub held_events: Vec<(EndpointStatus, u64)>,
    /// The number of notices about drops and warnings that were ever suppressed because the outbox was full.
    pub suppressed_notices: u64,
    /// The number of endpoints by status. A status without endpoints is missing.
    pub endpoints: Vec<(EndpointStatus, u64)>,
}

impl Sum for PartitionStats {
    fn sum<I: Iterator<Item = Self>>(parts: I) -> Self {
        let mut sum = Self::default();
        for part in parts {
            sum.backlog_events += part.backlog_events;
            sum.suppressed_notices += part.suppressed_notices;
            add_counts(&mut sum.held_events, part.held_events);
            add_counts(&mut sum.endpoints, part.endpoints);
        }
        sum
    }
}

/// Adds counts by status, and keeps them sorted.
fn add_counts(sums: &mut Vec<(EndpointStatus, u64)>, counts: Vec<(EndpointStatus, u64)>) {
    for (status, count) in counts.into_iter().filter(|(_, count)| *count > 0) {
        match sums.binary_search_by_key(&status, |(known, _)| *known) {
            Ok(at) => sums[at].1 += count,
            Err(at) => sums.insert(at, (status, count)),
        }
    }
}
