//! The simulated store: the memory store, with a connection for each process that applies the process's faults.
//!
//! Each operation writes its trace events at the moment it takes effect, whether or not the process gets the reply. The
//! operation itself goes into the [`OpLog`].

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use futures_util::FutureExt as _;
use recadero_core::attempts::attempt::Outcome;
use recadero_core::attempts::batch::BatchLimits;
use recadero_core::ids::{ContactHash, EndpointId, EventId, LaneId, Partition, WorkspaceId};
use recadero_core::memory_pressure::EvictionCandidate;
use recadero_core::memory_pressure::borrowing::Borrower;
use recadero_core::memory_pressure::history::HistoryKind;
use recadero_core::memory_pressure::report::{Footprint, MemoryReport, NodeMemory};
use recadero_core::process::roles::Census;
use recadero_core::reporting::audit::AuditEntry;
use recadero_core::reporting::delay_warnings::Finding;
use recadero_core::reporting::notice::{Channel, DropReason};
use recadero_core::reporting::progress::Progress;
use recadero_core::routing::route::Routing;
use recadero_core::store::append::{
    Append, AppendOptions, AppendOutcome, Appended, Appender, DiskSync, MemoryUsage, ReservedPermits,
};
use recadero_core::store::audit::AuditRow;
use recadero_core::store::condition_counts::{ConditionHour, EndpointCounts};
use recadero_core::store::damage::Readable;
use recadero_core::store::ephemeral::EphemeralKey;
use recadero_core::store::erasure::{ErasurePosition, ErasureStep};
use recadero_core::store::hand_over::{HandoverRequest, HandoverStep};
use recadero_core::store::history::{EventState, History, LogReach, PastDrop, PastEvent};
use recadero_core::store::interventions::{InterventionStore, Interventions};
use recadero_core::store::journal::{Erased, JournalStore, Marked};
use recadero_core::store::lease::{
    CachedConfig, Claim, ClaimRequest, Commit, CommitResult, Due, DueQuery, Follower, Lease, NextStep, Postponement,
    Token,
};
use recadero_core::store::maintenance::{Evicted, HistoryCut, MaintenanceStep, PartitionStats};
use recadero_core::store::moves::MoveStep;
use recadero_core::store::notice_addresses::{AddressChange, AddressChangeResult, NoticeAddress};
use recadero_core::store::notice_urls::{NoticeUrl, NoticeUrls};
use recadero_core::store::outbox::{LeasedNotice, NoticeResult};
use recadero_core::store::overview::Attention;
use recadero_core::store::overview::Overview;
use recadero_core::store::queued_event::QueuedEvent;
use recadero_core::store::records::StatusChange;
use recadero_core::store::records::{
    Attempt, AttemptRow, Config, Consequence, DroppedEvent, Endpoint, HourStats, PutResult, QuotaUse, ResendFrom,
    ResendResult, Unblock, UrlPart, Workspace,
};
use recadero_core::store::replays::{QueuedCopy, Replay, StoredCopy};
use recadero_core::store::restore::{RestoreRequest, RestoreStep};
use recadero_core::store::retrying_lane::RetryingLane;
use recadero_core::store::scans::{Discard, Enabling, Lookup, Matches, Scope};
use recadero_core::store::search::{Found, Search};
use recadero_core::store::seek::Seek;
use recadero_core::store::{
    AdminStore, AppendStore, AuditStore, EphemeralStore, ErasureStore, LeaseStore, MaintenanceStore, MembershipStore,
    OutboxStore, QueryStore, ReplayStore, Result, StoreError,
};
use recadero_memory::store::MemoryStore;
use tokio::sync::mpsc;

use crate::op_log::{self, ALL, Op, OpLog, format_reply};
use crate::process::Process;
use crate::scenario::{Profile, Scenario};
use crate::trace::{BatchLabel, BatchRow, Trace, TraceEvent};
use crate::workload::endpoint_id;

/// The steps of a move are this short, so that other things happen between them.
const MOVED_PER_STEP: usize = 4;

/// How long events wait for the disk. The prefetch of the simulation is too small for a whole second.
const SYNC_TIME: Duration = Duration::from_millis(200);

/// Data that the store cannot read, so that it refuses some operations again and again.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Damage {
    /// The partition with this number cannot be maintained.
    Partition(u16),
    /// The events of an endpoint's replay cannot be listed.
    Replay { endpoint: usize },
}

/// The store. Clones share one state.
#[derive(Clone)]
pub struct SimStore {
    pub memory: MemoryStore,
    pub op_log: OpLog,
    trace: Trace,
    partitions: u16,
    /// Whether the partitions are on different nodes, so no call can span them.
    is_cluster: bool,
    /// Whether the scenario has backlog limits that can be reached.
    has_backlog_limits: bool,
    leases: Arc<Mutex<BTreeMap<LeaseKey, u64>>>,
    /// The last measurement of the memory in the trace, if the store has a limit.
    measured: Option<Arc<Mutex<(u64, u64, u64)>>>,
    damage: Arc<Mutex<Vec<Damage>>>,
    /// The last borrowers in the trace, if backlogs can borrow.
    borrowers: Option<Arc<Mutex<Vec<String>>>>,
    backlog_events_max: u64,
    logs_expire: bool,
    traces_older_lanes: bool,
    /// Whether appended events are durable only after [`SYNC_TIME`].
    waits_for_disk: bool,
}

/// A dropped event: endpoint, sequence number, event, reason.
type DroppedEntry = (EndpointId, u64, String, String);

/// Identifies the lease for one attempt: lane, token, sequence number, retry cycle, attempt, version of the
/// configuration.
type LeaseKey = (LaneId, u64, u64, u32, u32, u64);

fn lease_key(Lease { lane, token, seq, retry_cycle, attempt, config, .. }: &Lease) -> LeaseKey {
    (lane.clone(), token.0, *seq, *retry_cycle, *attempt, config.version)
}

impl SimStore {
    pub fn new(memory: MemoryStore, trace: Trace, op_log: OpLog, scenario: &Scenario) -> Self {
        Self {
            memory,
            op_log,
            trace,
            partitions: scenario.partitions,
            is_cluster: scenario.is_cluster,
            has_backlog_limits: scenario.has_backlog_limits(),
            leases: Arc::default(),
            measured: scenario.memory_max.map(|_| Arc::default()),
            damage: Arc::default(),
            borrowers: (scenario.profile == Profile::Borrowing).then(Arc::default),
            backlog_events_max: scenario.backlog_events,
            logs_expire: scenario.log_age_s.is_some(),
            traces_older_lanes: scenario.profile == Profile::Moves,
            // Half of the scenarios with the larger prefetch.
            waits_for_disk: scenario.seed % 10 == 6,
        }
    }

    pub fn damage(&self, damage: Damage) {
        self.damage.lock().unwrap().push(damage);
    }

    pub fn repair(&self) {
        self.damage.lock().unwrap().clear();
    }

    fn refuse_if(&self, is_hit: impl Fn(Damage) -> bool) -> Result<()> {
        if self.damage.lock().unwrap().iter().copied().any(is_hit) {
            return Err(StoreError::Refused("a key has the wrong type".to_owned()));
        }
        Ok(())
    }

    /// A connection for a process.
    pub fn connection(&self, process: Arc<Process>) -> Connection {
        Connection { store: self.clone(), process, appended: Arc::default() }
    }

    fn trace_claim(&self, process: &str, lease: &Lease) {
        let Lease { lane, attempt, .. } = lease;
        let mut leases = self.leases.lock().unwrap();
        let number = leases.len() as u64;
        match leases.entry(lease_key(lease)) {
            Entry::Vacant(entry) => entry.insert(number),
            // A repeated claim returns the same lease.
            Entry::Occupied(entry) => return self.trace.record(TraceEvent::LeaseRenewed { lease: *entry.get() }),
        };
        self.trace.record(TraceEvent::LaneClaimed {
            lease: number,
            process: process.to_owned(),
            endpoint: lane.endpoint.to_string(),
            event: lease.event.id.to_string(),
            attempt: *attempt,
            resend: lease.event.resend,
            url: lease.config.url.clone(),
        });
        if self.traces_older_lanes && self.is_older(lane) {
            self.trace.record(TraceEvent::OlderLaneClaimed { endpoint: lane.endpoint.to_string() });
        }
    }

    fn is_older(&self, lane: &LaneId) -> bool {
        let routing = self.memory.routing(&lane.workspace).now_or_never().expect("the memory store never waits");
        routing
            .unwrap()
            .routes
            .iter()
            .any(|route| route.endpoint == lane.endpoint && route.generation > lane.generation)
    }

    /// `row_before` and `backlog_before` describe the endpoint before the commit.
    async fn trace_commit(&self, commit: &Commit, result: &CommitResult, row_before: u64, backlog_before: Option<u64>) {
        let Commit { lane, token, seq, retry_cycle, attempt, config, outcome, .. } = commit;
        let key = (lane.clone(), token.0, *seq, *retry_cycle, *attempt, config.version);
        let lease = self.leases.lock().unwrap().get(&key).copied();
        let (disabled, dropped, recovered) = (result.disabled, result.dropped, result.recovered);
        // The checker reports a commit without a lease.
        let lease = lease.unwrap_or(u64::MAX);
        self.trace.record(match outcome.is_skip() {
            true => TraceEvent::EventSkipped { lease, disabled, dropped },
            false => {
                let delivered = *outcome == Outcome::Delivered;
                TraceEvent::AttemptRecorded {
                    lease,
                    delivered,
                    disabled,
                    exhausted: result.exhausted,
                    dropped,
                    recovered,
                    excused: result.excused,
                    provoked: result.provoked,
                }
            }
        });
        if let Some((before, after)) = backlog_before.zip(self.backlog_of_batch(commit).await) {
            let (rows, removed) = (self.rows_after(lane, row_before).await, usize::try_from(before - after).unwrap());
            self.trace.record(TraceEvent::BatchRecorded { lease, rows, removed, dropped });
        }
    }

    async fn append(
        &self,
        process: &str,
        events: Vec<Append>,
        permits: ReservedPermits,
        options: &AppendOptions,
    ) -> Result<Appended> {
        let dropped_before = self.dropped().await;
        let reply = self.memory.append(&events, permits, options).await;
        for pre_lease in reply.iter().flat_map(|appended| &appended.pre_leases) {
            let endpoint = self.memory.endpoint(&pre_lease.lane.workspace, &pre_lease.lane.endpoint).await.unwrap();
            let config = endpoint.expect("a leased lane has an endpoint").config;
            self.trace_claim(process, &pre_lease.clone().lease(Arc::new(config)));
        }
        if reply.as_ref().is_ok_and(|appended| !appended.dropped.is_empty()) {
            self.trace_dropped_by_limit(&dropped_before).await;
        }
        // A full store has done nothing.
        if let Ok(appended) = &reply {
            for (Append { workspace, id, lanes, .. }, outcome) in events.iter().zip(&appended.outcomes) {
                let event = id.to_string();
                match outcome {
                    AppendOutcome::Unmatched => {
                        self.trace.record(TraceEvent::EventUnmatched { workspace: workspace.to_string(), event });
                    }
                    AppendOutcome::Stored | AppendOutcome::Partial => {
                        self.trace.record(TraceEvent::EventStored { event })
                    }
                    AppendOutcome::Duplicate => self.trace.record(TraceEvent::EventRepeated { event }),
                    AppendOutcome::Outdated => {}
                }
                for LaneId { endpoint, index, .. } in lanes {
                    let (endpoint, event) = (endpoint.to_string(), id.to_string());
                    self.trace.record(TraceEvent::EventRouted { endpoint, event, lane: *index });
                }
            }
            self.trace_backlogs(&events, appended).await;
            self.op_log.record(|| (Op::Append(events, permits, options.clone()), op_log::format_appended(&reply)));
        }
        reply
    }

    async fn claim(&self, process: &str, requests: Vec<ClaimRequest>) -> Result<Vec<Claim>> {
        let reply = self.memory.claim(&requests, &mut vec![None; requests.len()]).await;
        for claim in reply.iter().flatten() {
            if let Claim::Leased(lease) = claim {
                self.trace_claim(process, lease);
            }
        }
        self.op_log.record(|| (Op::Claim(requests), format_reply(&reply)));
        reply
    }

    async fn lease_followers(&self, lease: Lease, limits: BatchLimits) -> Result<Vec<Follower>> {
        let reply = self.memory.lease_followers(&lease, limits).await;
        let events: Vec<_> = reply.iter().flatten().map(|it| (it.event.id.to_string(), it.event.resend)).collect();
        if !events.is_empty() {
            let lease = self.leases.lock().unwrap()[&lease_key(&lease)];
            self.trace.record(TraceEvent::FollowersLeased { lease, events });
        }
        self.op_log.record(|| (Op::LeaseFollowers(Box::new(lease), limits), format_reply(&reply)));
        reply
    }

    async fn commit(&self, process: &str, commits: Vec<Commit>) -> Result<Vec<CommitResult>> {
        // The commits are applied one by one, which shows whether each of them adds a row to the log. One that does
        // not, such as a repeated commit, has no effect and is left out of the trace.
        let mut by_lane: Vec<(usize, &Commit)> = commits.iter().enumerate().collect();
        by_lane.sort_by_key(|(_, commit)| &commit.lane);
        let mut results = BTreeMap::new();
        for &(position, commit) in &by_lane {
            let row_before = self.newest_log_row(&commit.lane).await;
            let backlog_before = self.backlog_of_batch(commit).await;
            let pace_before = self.found_pace(&commit.lane).await;
            let result = self.memory.commit(std::slice::from_ref(commit)).await?.remove(0);
            if self.newest_log_row(&commit.lane).await > row_before {
                self.trace_commit(commit, &result, row_before, backlog_before).await;
                self.check_consequence(commit, &result, row_before).await;
                self.trace_found_pace(commit, pace_before).await;
                self.trace_slowed_start(&commit.lane).await;
            }
            if let NextStep::Next(lease) = &result.next_step {
                self.trace_claim(process, lease);
            }
            results.insert(position, result);
        }
        let results: Vec<CommitResult> = results.into_values().collect();
        // The order in which the outcomes of an endpoint's lanes take effect is not defined. `replay` compares the rows, so
        // it commits these lanes one by one.
        let endpoints: BTreeSet<_> =
            commits.iter().map(|commit| (&commit.lane.workspace, &commit.lane.endpoint)).collect();
        if endpoints.len() == commits.len() {
            self.op_log.record(|| (Op::Commit(commits.clone()), format_reply(&Ok(&results))));
        } else {
            for (position, commit) in by_lane {
                let reply = format_reply(&Ok(&results[position..=position]));
                self.op_log.record(|| (Op::Commit(vec![commit.clone()]), reply));
            }
        }
        Ok(results)
    }

    async fn maintain(&self, partition: Partition, from: Option<u64>) -> Result<MaintenanceStep> {
        self.refuse_if(|damage| damage == Damage::Partition(partition.0))?;
        let dropped_before = self.dropped().await;
        let reply = self.memory.maintain(partition, from).await;
        let has_dropped = reply.as_ref().is_ok_and(|step| !step.dropped.is_empty());
        if has_dropped {
            self.trace_dropped_by_limit(&dropped_before).await;
        }
        if self.logs_expire {
            self.trace_logs(partition).await;
        }
        // The first round after a delivery can reset the count of events that are gone.
        if has_dropped || !self.op_log.is_maintained(partition) {
            self.op_log.record(|| (Op::Maintain(partition), op_log::format_maintenance_step(&reply)));
        }
        reply
    }

    /// Writes the memory of the store to the trace, if it has a limit and has changed.
    pub async fn trace_memory(&self) {
        let Some(measured) = &self.measured else { return };
        self.trace_borrowers().await;
        let used = self.memory.memory_usage().await.unwrap().used;
        let Footprint { spare_deliveries, spare_failures, .. } = self.memory.footprint();
        // The history of a damaged partition cannot be cut, and the footprint does not tell it from the rest.
        let is_damaged = self.damage.lock().unwrap().iter().any(|damage| matches!(damage, Damage::Partition(_)));
        let (spare_deliveries, spare_failures) = if is_damaged { (0, 0) } else { (spare_deliveries, spare_failures) };
        let now = (used, spare_deliveries, spare_failures);
        if std::mem::replace(&mut *measured.lock().unwrap(), now) != now {
            self.trace.record(TraceEvent::MemoryMeasured { used, spare_deliveries, spare_failures });
        }
    }

    async fn trace_borrowers(&self) {
        let Some(traced) = &self.borrowers else { return };
        let partitions: Vec<_> = (0..self.partitions).map(Partition).collect();
        let borrowers = self.memory.borrowers(&partitions).await.unwrap();
        let endpoints: Vec<_> = borrowers.iter().map(|it| it.endpoint.to_string()).collect();
        if std::mem::replace(&mut *traced.lock().unwrap(), endpoints.clone()) != endpoints {
            self.trace.record(TraceEvent::BorrowersChanged { endpoints });
        }
    }

    async fn evict_borrowed(&self, borrower: &Borrower, bytes: u64, used_min: u64) -> Result<Evicted> {
        self.trace_memory().await;
        let dropped_before = self.dropped().await;
        let evicted = self.memory.evict_borrowed(borrower, bytes, used_min).await?;
        if evicted.dropped + evicted.deleted > 0 {
            let left = self.memory.endpoint(&borrower.workspace, &borrower.endpoint).await?.unwrap().backlog_events;
            let (endpoint, limit) = (borrower.endpoint.to_string(), self.backlog_events_max);
            self.trace.record(TraceEvent::BorrowedEvicted { endpoint, waiting: evicted.dropped, left, limit });
            self.trace_dropped_by_limit(&dropped_before).await;
            self.trace_borrowers().await;
        }
        Ok(evicted)
    }

    async fn evict(&self, candidate: &EvictionCandidate, bytes: u64, is_behind: bool) -> Result<Evicted> {
        self.trace_memory().await;
        let dropped_before = self.dropped().await;
        let (reply, op) = match is_behind {
            true => (self.memory.evict_behind(candidate, bytes).await, Op::EvictBehind(candidate.clone(), bytes)),
            false => (self.memory.evict(candidate, bytes).await, Op::Evict(candidate.clone(), bytes)),
        };
        if let Ok(evicted) = &reply
            && evicted.dropped + evicted.deleted > 0
        {
            let endpoint = candidate.endpoint.to_string();
            self.trace.record(TraceEvent::EventsEvicted { endpoint, waiting: evicted.dropped, is_behind });
            self.trace_dropped_by_limit(&dropped_before).await;
            self.op_log.record(|| (op, op_log::format_evicted(&reply)));
        }
        reply
    }

    async fn warn_behind(&self, candidate: &EvictionCandidate) -> Result<bool> {
        let reply = self.memory.warn_behind(candidate).await;
        self.op_log.record(|| (Op::WarnBehind(candidate.clone()), format_reply(&reply)));
        reply
    }

    async fn record_delay(&self, workspace: &WorkspaceId, endpoint: &EndpointId, finding: Finding) -> Result<()> {
        let reply = self.memory.record_delay(workspace, endpoint, finding).await;
        self.op_log.record(|| (Op::RecordDelay(workspace.clone(), endpoint.clone(), finding), format_reply(&reply)));
        reply
    }

    async fn cut_history(&self, candidate: &EvictionCandidate, kind: HistoryKind) -> Result<HistoryCut> {
        if self.borrowers.is_some() && kind == HistoryKind::Deliveries {
            self.trace_memory().await;
            let partitions: Vec<_> = (0..self.partitions).map(Partition).collect();
            let lent = self.memory.borrowers(&partitions).await?.iter().map(|it| it.memory).sum();
            self.trace.record(TraceEvent::RecentHistoryCut { endpoint: candidate.endpoint.to_string(), lent });
        }
        let reply = self.memory.cut_history(candidate, kind).await;
        self.op_log.record(|| (Op::CutHistory(candidate.clone(), kind), op_log::format_cut(&reply)));
        reply
    }

    /// Traces the backlogs that an append has added to, if only the plain limit on events has applied.
    async fn trace_backlogs(&self, events: &[Append], appended: &Appended) {
        let has_other_drops = appended.dropped.iter().any(|it| it.reason != DropReason::BacklogEvents);
        if !self.has_backlog_limits || self.borrowers.is_some() || has_other_drops {
            return;
        }
        let stored = events.iter().zip(&appended.outcomes).filter(|(_, outcome)| **outcome == AppendOutcome::Stored);
        let endpoints: BTreeSet<_> =
            stored.flat_map(|(event, _)| &event.lanes).map(|it| (&it.workspace, &it.endpoint)).collect();
        for (workspace, id) in endpoints {
            let waiting = self.memory.endpoint(workspace, id).await.unwrap().map_or(0, |it| it.backlog_events);
            let dropped = appended.dropped.iter().filter(|it| it.endpoint == *id).map(|it| it.count).sum();
            self.trace.record(TraceEvent::BacklogGrew { endpoint: id.to_string(), waiting, dropped });
        }
    }

    async fn trace_logs(&self, partition: Partition) {
        let mut workspaces = self.memory.workspaces(Seek::First, None, ALL).await.unwrap().found;
        workspaces.retain(|workspace| Partition::of(workspace, self.partitions) == partition);
        for workspace in workspaces {
            for Endpoint { id, .. } in self.memory.endpoints(&workspace).await.unwrap() {
                let mut attempts = self.memory.attempts(&workspace, &id, None, ALL).await.unwrap();
                attempts.retain(|it| it.row.outcome.as_str() == "delivered");
                let payloads = self.memory.kept_payloads(&workspace, &id, ALL).await.unwrap();
                self.trace.record(TraceEvent::LogMaintained {
                    endpoint: id.to_string(),
                    delivered: attempts.iter().map(|it| it.row.event_id.to_string()).collect(),
                    payloads: payloads.iter().map(|it| it.id.to_string()).collect(),
                });
            }
        }
    }

    async fn trace_dropped_by_limit(&self, before: &[DroppedEntry]) {
        for (endpoint, seq, event, reason) in self.dropped().await {
            if !before.iter().any(|(other, number, ..)| (other, *number) == (&endpoint, seq)) {
                self.trace.record(TraceEvent::EventDroppedByLimit { endpoint: endpoint.to_string(), event, reason });
            }
        }
    }

    /// The dropped events of all endpoints, also those that cannot be resent. Empty if the scenario has no backlog limits, to
    /// save time.
    async fn dropped(&self) -> Vec<DroppedEntry> {
        let mut entries = Vec::new();
        if !self.has_backlog_limits {
            return entries;
        }
        for workspace in self.memory.workspaces(Seek::First, None, ALL).await.unwrap().found {
            for Endpoint { id, .. } in self.memory.endpoints(&workspace).await.unwrap() {
                for PastEvent { seq, id: event, state, .. } in
                    self.memory.history(&workspace, &id, 0, ALL).await.unwrap().events
                {
                    if let EventState::Dropped(reason) = state {
                        entries.push((id.clone(), seq, event.to_string(), reason.as_str().to_owned()));
                    }
                }
            }
        }
        entries
    }

    /// The number of events that wait for the endpoint, if the commit is for an attempt of one with batches.
    async fn backlog_of_batch(&self, Commit { lane, config, outcome, .. }: &Commit) -> Option<u64> {
        if config.batch.is_none() || outcome.is_skip() {
            return None;
        }
        Some(self.memory.endpoint(&lane.workspace, &lane.endpoint).await.unwrap()?.backlog_events)
    }

    async fn found_pace(&self, lane: &LaneId) -> Option<u32> {
        let endpoint = self.memory.endpoint(&lane.workspace, &lane.endpoint).await.unwrap()?;
        endpoint.health.pace.found().map(|found| found.per_minute)
    }

    async fn trace_found_pace(&self, commit: &Commit, before: Option<u32>) {
        let after = self.found_pace(&commit.lane).await;
        if before.is_some() || after.is_some() || commit.row.status == Some(429) {
            self.trace.record(TraceEvent::FoundPace { endpoint: commit.lane.endpoint.to_string(), before, after });
        }
    }

    async fn trace_slowed_start(&self, lane: &LaneId) {
        let endpoint = self.memory.endpoint(&lane.workspace, &lane.endpoint).await.unwrap();
        if endpoint.and_then(|it| it.health.pace.gentle_start()).is_some_and(|start| start.steady_until_ms > 0) {
            self.trace.record(TraceEvent::StartSlowed { endpoint: lane.endpoint.to_string() });
        }
    }

    async fn check_consequence(&self, commit: &Commit, result: &CommitResult, row_before: u64) {
        let LaneId { workspace, endpoint, .. } = &commit.lane;
        let Some(row) = self.memory.attempts(workspace, endpoint, Some(row_before + 2), 1).await.unwrap().pop() else {
            return;
        };
        let logged = row.consequence();
        let is_right = match result {
            CommitResult { dropped: true, .. } => logged == Some(Consequence::Dropped),
            CommitResult { disabled: true, .. } => logged == Some(Consequence::Held),
            CommitResult { recovered: true, .. } => logged == Some(Consequence::AutomaticTry),
            _ => logged != Some(Consequence::Dropped),
        };
        if !is_right && row.number > row_before {
            let event = commit.row.event_id.to_string();
            self.trace.record(TraceEvent::WrongConsequence { event, logged: logged.map(Consequence::as_str) });
        }
    }

    /// The rows with higher numbers in the attempt log of a lane's endpoint, oldest first.
    async fn rows_after(&self, lane: &LaneId, number: u64) -> Vec<BatchRow> {
        let attempts = self.memory.attempts(&lane.workspace, &lane.endpoint, None, ALL).await.unwrap();
        let row = |Attempt { row, .. }| BatchRow {
            event: row.event_id.to_string(),
            outcome: row.outcome.as_str(),
            batch: row.batch.map(|batch| BatchLabel { id: batch.id.to_string(), events: batch.events.into() }),
        };
        attempts.into_iter().rev().filter(|attempt| attempt.number > number).map(row).collect()
    }

    /// The number of the newest row in the attempt log of a lane's endpoint, or 0.
    async fn newest_log_row(&self, lane: &LaneId) -> u64 {
        let newest = self.memory.attempts(&lane.workspace, &lane.endpoint, None, 1).await.unwrap();
        newest.first().map_or(0, |row| row.number)
    }
}

/// The connection of one process.
#[derive(Clone)]
pub struct Connection {
    store: SimStore,
    pub process: Arc<Process>,
    /// The events that were appended since the last `persist`.
    appended: Arc<Mutex<Vec<String>>>,
}

impl Connection {
    pub fn trace(&self) -> &Trace {
        &self.store.trace
    }

    pub fn memory(&self) -> &MemoryStore {
        &self.store.memory
    }

    /// Panics if a call spans several call groups, which a store may refuse.
    fn assert_one_group<'a>(&self, workspaces: impl Iterator<Item = &'a WorkspaceId>) {
        let partitions = workspaces.map(|workspace| Partition::of(workspace, self.store.partitions));
        let groups: BTreeSet<u16> = partitions.map(|partition| self.call_group(partition)).collect();
        assert!(groups.len() < 2, "the call spans the groups {groups:?}");
    }
}

#[async_trait]
impl Appender for Connection {
    async fn routings(&self, workspaces: &[WorkspaceId]) -> Result<Vec<(WorkspaceId, Routing)>> {
        self.assert_one_group(workspaces.iter());
        self.process.call(self.memory().routings(workspaces)).await
    }

    async fn append(&self, events: &[Append], permits: ReservedPermits, options: &AppendOptions) -> Result<Appended> {
        self.assert_one_group(events.iter().map(|event| &event.workspace));
        let (store, name, events) = (self.store.clone(), self.process.name.clone(), events.to_vec());
        let options = options.clone();
        self.appended.lock().unwrap().extend(events.iter().map(|event| event.id.to_string()));
        let effect = async move { store.append(&name, events, permits, &options).await };
        self.process.call_with_faults("append", effect).await
    }

    async fn try_write(&self) -> Result<()> {
        self.process.call(self.memory().try_write()).await
    }

    async fn persist(&self) -> Result<Option<DiskSync>> {
        self.process.call(async { Ok(()) }).await?;
        let events = std::mem::take(&mut *self.appended.lock().unwrap());
        if !self.store.waits_for_disk {
            return Ok(None);
        }
        let (trace, process) = (self.store.trace.clone(), self.process.clone());
        trace.record(TraceEvent::SyncAwaited { events: events.clone() });
        Ok(Some(Box::pin(async move {
            tokio::time::sleep(SYNC_TIME).await;
            process.call(async { Ok(()) }).await?;
            trace.record(TraceEvent::Synced { events });
            Ok(())
        })))
    }
}

#[async_trait]
impl AppendStore for Connection {
    async fn open_appender(&self) -> Result<Box<dyn Appender>> {
        self.process.call(async { Ok(()) }).await?;
        Ok(Box::new(self.store.connection(self.process.clone())))
    }

    fn call_group(&self, partition: Partition) -> u16 {
        if self.store.is_cluster { partition.0 } else { self.memory().call_group(partition) }
    }

    async fn memory_usage(&self) -> Result<MemoryUsage> {
        self.store.trace_memory().await;
        self.process.call(self.memory().memory_usage()).await
    }

    fn append_format(&self) -> u64 {
        self.memory().append_format()
    }

    async fn count_conditions(&self, counts: &[EndpointCounts]) -> Result<()> {
        self.process.call(self.memory().count_conditions(counts)).await
    }
}

#[async_trait]
impl LeaseStore for Connection {
    async fn due(&self, queries: &[DueQuery]) -> Result<Vec<Vec<Due>>> {
        let reply = self.process.call(self.memory().due(queries)).await;
        if reply.iter().flatten().any(|due| !due.is_empty()) {
            self.store.op_log.record(|| (Op::Due(queries.to_vec()), op_log::format_due(&reply)));
        }
        reply
    }

    async fn claim(&self, requests: &[ClaimRequest], _: &mut [Option<CachedConfig>]) -> Result<Vec<Claim>> {
        self.assert_one_group(requests.iter().map(|request| &request.lane.workspace));
        let (store, name, requests) = (self.store.clone(), self.process.name.clone(), requests.to_vec());
        let effect = async move { store.claim(&name, requests).await };
        self.process.call_with_faults("claim", effect).await
    }

    async fn renew(&self, lease: &Lease, timeout: Duration) -> Result<bool> {
        let (store, lease) = (self.store.clone(), Box::new(lease.clone()));
        let effect = async move {
            let reply = store.memory.renew(&lease, timeout).await;
            store.op_log.record(|| (Op::Renew(lease, timeout), format_reply(&reply)));
            reply
        };
        self.process.call_with_faults("renew", effect).await
    }

    async fn lease_followers(&self, lease: &Lease, limits: BatchLimits) -> Result<Vec<Follower>> {
        let (store, lease) = (self.store.clone(), lease.clone());
        let effect = async move { store.lease_followers(lease, limits).await };
        self.process.call_with_faults("lease followers", effect).await
    }

    async fn commit(&self, commits: &[Commit]) -> Result<Vec<CommitResult>> {
        self.assert_one_group(commits.iter().map(|commit| &commit.lane.workspace));
        let (store, name, commits) = (self.store.clone(), self.process.name.clone(), commits.to_vec());
        let effect = async move { store.commit(&name, commits).await };
        self.process.call_with_faults("commit", effect).await
    }

    async fn give_back(&self, leases: &[(LaneId, Token)]) -> Result<()> {
        self.assert_one_group(leases.iter().map(|(lane, _)| &lane.workspace));
        let (store, leases) = (self.store.clone(), leases.to_vec());
        let effect = async move {
            let reply = store.memory.give_back(&leases).await;
            for (lane, token) in leases {
                store.op_log.record(|| (Op::GiveBack(lane, token), format_reply(&reply)));
            }
            reply
        };
        self.process.call_with_faults("give back", effect).await
    }

    async fn postpone(&self, leases: &[(LaneId, Token)], how: Postponement) -> Result<Vec<bool>> {
        self.assert_one_group(leases.iter().map(|(lane, _)| &lane.workspace));
        let store = self.store.clone();
        let leases = leases.to_vec();
        let effect = async move {
            let reply = store.memory.postpone(&leases, how).await;
            store.op_log.record(|| (Op::Postpone(leases, how), format_reply(&reply)));
            reply
        };
        self.process.call_with_faults("give back", effect).await
    }
}

#[async_trait]
impl MaintenanceStore for Connection {
    async fn maintain(&self, partition: Partition, from: Option<u64>) -> Result<MaintenanceStep> {
        self.process.call(self.store.maintain(partition, from)).await
    }

    async fn evict(&self, candidate: &EvictionCandidate, bytes: u64) -> Result<Evicted> {
        self.process.call(self.store.evict(candidate, bytes, false)).await
    }

    async fn evict_behind(&self, candidate: &EvictionCandidate, bytes: u64) -> Result<Evicted> {
        self.process.call(self.store.evict(candidate, bytes, true)).await
    }

    async fn may_borrow(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<bool> {
        self.memory().may_borrow(workspace, endpoint).await
    }

    async fn borrowers(&self, partitions: &[Partition]) -> Result<Vec<Borrower>> {
        // Faults strike after a number of calls, and are wasted on one that cannot find anything.
        if self.store.borrowers.is_none() {
            return Ok(Vec::new());
        }
        self.process.call(self.memory().borrowers(partitions)).await
    }

    async fn evict_borrowed(&self, borrower: &Borrower, bytes: u64, used_min: u64) -> Result<Evicted> {
        self.process.call(self.store.evict_borrowed(borrower, bytes, used_min)).await
    }

    async fn warn_behind(&self, candidate: &EvictionCandidate) -> Result<bool> {
        self.process.call(self.store.warn_behind(candidate)).await
    }

    async fn record_delay(&self, workspace: &WorkspaceId, endpoint: &EndpointId, finding: Finding) -> Result<()> {
        self.process.call(self.store.record_delay(workspace, endpoint, finding)).await
    }

    async fn cut_history(&self, candidate: &EvictionCandidate, kind: HistoryKind) -> Result<HistoryCut> {
        self.process.call(self.store.cut_history(candidate, kind)).await
    }

    async fn cut_summaries(&self, candidate: &EvictionCandidate) -> Result<HistoryCut> {
        self.process.call(self.memory().cut_summaries(candidate)).await
    }

    async fn put_memory_report(&self, partition: Partition, report: &MemoryReport) -> Result<()> {
        self.process.call(self.memory().put_memory_report(partition, report)).await
    }

    async fn memory_reports(&self) -> Result<Vec<NodeMemory>> {
        self.process.call(self.memory().memory_reports()).await
    }

    fn take_due_moves(&self) -> Vec<(WorkspaceId, EndpointId)> {
        self.memory().take_due_moves()
    }

    async fn move_backlog(&self, workspace: &WorkspaceId, endpoint: &EndpointId, limit: usize) -> Result<MoveStep> {
        let (store, workspace, endpoint) = (self.store.clone(), workspace.clone(), endpoint.clone());
        let limit = limit.min(MOVED_PER_STEP);
        let effect = async move {
            let reply = store.memory.move_backlog(&workspace, &endpoint, limit).await;
            store.op_log.record(|| (Op::MoveBacklog(workspace, endpoint, limit), op_log::format_move(&reply)));
            reply
        };
        self.process.call_with_faults("move_backlog", effect).await
    }

    async fn partition_stats(&self, partitions: &[Partition]) -> Result<PartitionStats> {
        self.process.call(self.memory().partition_stats(partitions)).await
    }

    /// The memory store does the same work in both kinds of step.
    fn take_overflowed(&self) -> u64 {
        self.memory().take_overflowed()
    }

    async fn maintain_due(&self, partition: Partition, from: Option<u64>) -> Result<MaintenanceStep> {
        self.maintain(partition, from).await
    }
}

#[async_trait]
impl InterventionStore for Connection {
    fn interventions(&self) -> Arc<Interventions> {
        self.memory().interventions()
    }

    async fn read_interventions(&self) -> Result<(Arc<Interventions>, u64)> {
        self.process.call(self.memory().read_interventions()).await
    }

    async fn put_interventions(&self, interventions: &Interventions) -> Result<bool> {
        self.process.call(self.memory().put_interventions(interventions)).await
    }
}

#[async_trait]
impl MembershipStore for Connection {
    fn journal(&self) -> Option<&dyn JournalStore> {
        self.memory().journal().and(Some(self))
    }

    async fn heartbeat(&self, member: Option<&str>) -> Result<Vec<String>> {
        self.process.call(self.memory().heartbeat(member)).await
    }

    fn awaits_first_workspace(&self) -> bool {
        self.memory().awaits_first_workspace()
    }

    async fn leave(&self, member: &str) -> Result<()> {
        self.process.call(self.memory().leave(member)).await
    }

    async fn notify_ready(&self, member: &str, lanes: &[LaneId]) -> Result<()> {
        self.process.step().await;
        self.process.call(self.memory().notify_ready(member, lanes)).await
    }

    async fn ready_notifications(&self, member: &str) -> Result<mpsc::Receiver<Vec<LaneId>>> {
        self.process.call(self.memory().ready_notifications(member)).await
    }

    fn format(&self) -> u64 {
        self.memory().format()
    }

    fn census(&self) -> Option<Census> {
        self.memory().census()
    }

    fn is_data_lost(&self) -> bool {
        self.memory().is_data_lost()
    }

    async fn watch_data(&self, is_lost: bool) {
        self.memory().watch_data(is_lost).await
    }
}

#[async_trait]
impl OutboxStore for Connection {
    async fn lease_notices(&self, partition: Partition, limit: usize) -> Result<Vec<LeasedNotice>> {
        let reply = self.process.call(self.memory().lease_notices(partition, limit)).await;
        if let Ok(notices) = &reply
            && !notices.is_empty()
        {
            self.store.op_log.record(|| (Op::Notices(partition, limit), op_log::format_notices(&reply)));
        }
        reply
    }

    async fn with_due_notices(&self, partitions: &[Partition]) -> Result<Vec<Partition>> {
        self.process.call(self.memory().with_due_notices(partitions)).await
    }

    async fn settle(&self, partition: Partition, id: &str, channel: Channel, sent: NoticeResult) -> Result<()> {
        let (store, id) = (self.store.clone(), id.to_owned());
        let effect = async move {
            let reply = store.memory.settle(partition, &id, channel, sent).await;
            store.op_log.record(|| (Op::Settle(partition, id, channel, sent), format_reply(&reply)));
            reply
        };
        self.process.call_with_faults("settle", effect).await
    }

    async fn put_notice_url(&self, workspace: &WorkspaceId, channel: Channel, url: Option<&NoticeUrl>) -> Result<bool> {
        self.memory().put_notice_url(workspace, channel, url).await
    }

    async fn notice_urls(&self, workspace: &WorkspaceId) -> Result<NoticeUrls> {
        self.memory().notice_urls(workspace).await
    }

    async fn change_notice_addresses(
        &self,
        workspace: &WorkspaceId,
        change: AddressChange<'_>,
    ) -> Result<AddressChangeResult> {
        self.memory().change_notice_addresses(workspace, change).await
    }

    async fn notice_addresses(&self, workspace: &WorkspaceId) -> Result<Vec<NoticeAddress>> {
        self.memory().notice_addresses(workspace).await
    }
}

// Only replays and the API use the operations below. The API does not run in a simulation: the workload changes the memory
// store directly.

#[async_trait]
impl AdminStore for Connection {
    async fn await_replicas(&self, workspace: Option<&WorkspaceId>) -> Result<()> {
        self.process.call(self.memory().await_replicas(workspace)).await
    }
    async fn put_workspace_if(
        &self,
        workspace: &WorkspaceId,
        expected: Option<&Workspace>,
        record: &Workspace,
    ) -> Result<bool> {
        self.memory().put_workspace_if(workspace, expected, record).await
    }
    async fn delete_workspace(&self, workspace: &WorkspaceId) -> Result<Option<u64>> {
        self.memory().delete_workspace(workspace).await
    }
    async fn revoke_tokens(&self, workspace: &WorkspaceId) -> Result<u64> {
        self.memory().revoke_tokens(workspace).await
    }
    async fn put_endpoint(&self, workspace: &WorkspaceId, endpoint: &EndpointId, config: &Config) -> Result<PutResult> {
        self.memory().put_endpoint(workspace, endpoint, config).await
    }
    async fn delete_endpoint(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Option<u64>> {
        self.memory().delete_endpoint(workspace, endpoint).await
    }
    async fn restore(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        request: RestoreRequest,
    ) -> Result<RestoreStep> {
        self.memory().restore(workspace, endpoint, request).await
    }
    async fn resend(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        from: ResendFrom,
        events: &[EventId],
    ) -> Result<ResendResult> {
        let effect = async {
            let resent = self.memory().resend(workspace, endpoint, from, events).await?;
            for (event, _) in events.iter().zip(&resent.done).filter(|(_, done)| **done) {
                let (endpoint, event) = (endpoint.to_string(), event.to_string());
                self.store.trace.record(TraceEvent::EventResent { endpoint, event });
            }
            Ok(resent)
        };
        self.process.call(effect).await
    }
    async fn unblock(&self, lane: &LaneId, event: &EventId, how: Unblock) -> Result<bool> {
        self.memory().unblock(lane, event, how).await
    }
    async fn hand_over(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        request: HandoverRequest,
    ) -> Result<HandoverStep> {
        self.memory().hand_over(workspace, endpoint, request).await
    }
    async fn enable(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        discard: bool,
        time_max: Duration,
    ) -> Result<Option<Enabling>> {
        self.memory().enable(workspace, endpoint, discard, time_max).await
    }

    async fn disable(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Option<StatusChange>> {
        self.memory().disable(workspace, endpoint).await
    }
    async fn discard(&self, _workspace: &WorkspaceId, _endpoint: &EndpointId, _epoch: u64) -> Result<Option<Discard>> {
        Ok(None)
    }
    async fn record_test(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        row: &AttemptRow,
    ) -> Result<Option<u64>> {
        self.memory().record_test(workspace, endpoint, row).await
    }
}

#[async_trait]
impl QueryStore for Connection {
    async fn workspace(&self, workspace: &WorkspaceId) -> Result<Option<Workspace>> {
        self.memory().workspace(workspace).await
    }
    async fn overview(&self, limit: usize) -> Result<Overview> {
        self.memory().overview(limit).await
    }
    async fn attention(&self) -> Result<Readable<Attention>> {
        self.memory().attention().await
    }
    async fn endpoints_across(&self, endpoints: &[(WorkspaceId, EndpointId)]) -> Result<Vec<(WorkspaceId, Endpoint)>> {
        self.memory().endpoints_across(endpoints).await
    }
    async fn token_generation(&self, workspace: &WorkspaceId) -> Result<u64> {
        self.memory().token_generation(workspace).await
    }
    async fn routing(&self, workspace: &WorkspaceId) -> Result<Routing> {
        self.memory().routing(workspace).await
    }
    async fn endpoints(&self, workspace: &WorkspaceId) -> Result<Vec<Endpoint>> {
        self.memory().endpoints(workspace).await
    }
    async fn endpoints_among(&self, workspace: &WorkspaceId, endpoints: &[EndpointId]) -> Result<Vec<Endpoint>> {
        self.memory().endpoints_among(workspace, endpoints).await
    }
    async fn endpoint(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Option<Endpoint>> {
        self.memory().endpoint(workspace, endpoint).await
    }
    async fn quota(&self, workspace: &WorkspaceId) -> Result<QuotaUse> {
        self.memory().quota(workspace).await
    }
    async fn attempts(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        before: Option<u64>,
        limit: usize,
    ) -> Result<Vec<Attempt>> {
        self.memory().attempts(workspace, endpoint, before, limit).await
    }
    async fn history(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        after: u64,
        limit: usize,
    ) -> Result<History> {
        self.memory().history(workspace, endpoint, after, limit).await
    }
    async fn waiting_among(&self, workspace: &WorkspaceId, endpoint: &EndpointId, numbers: &[u64]) -> Result<Vec<u64>> {
        self.memory().waiting_among(workspace, endpoint, numbers).await
    }
    async fn look_up(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        event: &EventId,
        scope: Scope,
    ) -> Result<Lookup> {
        self.memory().look_up(workspace, endpoint, event, scope).await
    }
    async fn waiting_of_contact(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        contact: ContactHash,
    ) -> Result<Matches> {
        self.memory().waiting_of_contact(workspace, endpoint, contact).await
    }
    async fn dropped_event(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        event: &EventId,
    ) -> Result<Option<DroppedEvent>> {
        self.memory().dropped_event(workspace, endpoint, event).await
    }
    async fn drops_of(&self, workspace: &WorkspaceId, endpoint: &EndpointId, event: &EventId) -> Result<Vec<PastDrop>> {
        self.memory().drops_of(workspace, endpoint, event).await
    }
    async fn retrying(&self, workspace: &WorkspaceId, endpoint: &EndpointId, n: usize) -> Result<Vec<RetryingLane>> {
        self.memory().retrying(workspace, endpoint, n).await
    }
    async fn stats(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Vec<HourStats>> {
        self.memory().stats(workspace, endpoint).await
    }
    async fn dropped(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        seek: Seek<u64>,
        limit: usize,
    ) -> Result<Vec<DroppedEvent>> {
        self.memory().dropped(workspace, endpoint, seek, limit).await
    }
    async fn kept_payloads(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        limit: usize,
    ) -> Result<Vec<QueuedEvent>> {
        self.memory().kept_payloads(workspace, endpoint, limit).await
    }
    async fn workspaces(
        &self,
        seek: Seek<&WorkspaceId>,
        query: Option<&str>,
        limit: usize,
    ) -> Result<Readable<Vec<WorkspaceId>>> {
        self.memory().workspaces(seek, query, limit).await
    }
    async fn find_endpoints(
        &self,
        text: &str,
        url_part: UrlPart,
        limit: usize,
    ) -> Result<Readable<Vec<(WorkspaceId, EndpointId)>>> {
        self.memory().find_endpoints(text, url_part, limit).await
    }
    async fn find_event(&self, event: &EventId) -> Result<Readable<Vec<WorkspaceId>>> {
        self.memory().find_event(event).await
    }
    async fn search(&self, search: &Search) -> Result<Found> {
        self.memory().search(search).await
    }
    async fn resolve_external_ids(&self, workspace: &WorkspaceId, ids: &[&str]) -> Result<Vec<Option<EndpointId>>> {
        self.memory().resolve_external_ids(workspace, ids).await
    }
    async fn progress(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Option<Progress>> {
        self.memory().progress(workspace, endpoint).await
    }

    fn workspace_partition(&self, workspace: &WorkspaceId) -> Option<Partition> {
        self.memory().workspace_partition(workspace)
    }

    async fn log_reach(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<LogReach> {
        self.memory().log_reach(workspace, endpoint).await
    }
    async fn condition_hours(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Vec<ConditionHour>> {
        self.memory().condition_hours(workspace, endpoint).await
    }
    async fn waiting_seq(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        id: &EventId,
        time_max: Duration,
    ) -> Result<Lookup<u64>> {
        self.memory().waiting_seq(workspace, endpoint, id, time_max).await
    }
}

#[async_trait]
impl ReplayStore for Connection {
    async fn replay(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Option<Replay>> {
        self.memory().replay(workspace, endpoint).await
    }
    async fn put_replay(&self, workspace: &WorkspaceId, endpoint: &EndpointId, replay: &Replay) -> Result<bool> {
        self.memory().put_replay(workspace, endpoint, replay).await
    }
    async fn replaying(&self, partitions: &[Partition]) -> Result<Vec<(WorkspaceId, EndpointId)>> {
        self.memory().replaying(partitions).await
    }
    async fn resend_stored(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        events: &[(EventId, ResendFrom)],
        replay: &Replay,
    ) -> Result<Option<ResendResult>> {
        let effect = async {
            let resent = self.memory().resend_stored(workspace, endpoint, events, replay).await?;
            let done = resent.iter().flat_map(|resent| &resent.done);
            for ((event, _), _) in events.iter().zip(done).filter(|(_, done)| **done) {
                let (endpoint, event) = (endpoint.to_string(), event.to_string());
                self.store.trace.record(TraceEvent::EventResent { endpoint, event });
            }
            Ok(resent)
        };
        self.process.call(effect).await
    }
    async fn withdraw(&self, workspace: &WorkspaceId, endpoint: &EndpointId, copies: &[QueuedCopy]) -> Result<u64> {
        let effect = async {
            let mut withdrawn = 0;
            for copy in copies {
                if self.memory().withdraw(workspace, endpoint, &[*copy]).await? == 1 {
                    let past = self.memory().history(workspace, endpoint, copy.seq - 1, 1).await?.events.remove(0);
                    let (endpoint, event) = (endpoint.to_string(), past.id.to_string());
                    self.store.trace.record(TraceEvent::CopyWithdrawn { endpoint, event });
                    withdrawn += 1;
                }
            }
            Ok(withdrawn)
        };
        self.process.call(effect).await
    }
    async fn stored_copies(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        after: u64,
        limit: usize,
    ) -> Result<Vec<StoredCopy>> {
        self.store
            .refuse_if(|it| matches!(it, Damage::Replay { endpoint: number } if endpoint_id(number) == *endpoint))?;
        self.memory().stored_copies(workspace, endpoint, after, limit).await
    }
    async fn waiting_copies(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        ids: &[EventId],
    ) -> Result<Vec<StoredCopy>> {
        self.memory().waiting_copies(workspace, endpoint, ids).await
    }
}

#[async_trait]
impl ErasureStore for Connection {
    async fn erase_contact(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        contact: ContactHash,
        contact_key: u64,
        from: ErasurePosition,
    ) -> Result<ErasureStep> {
        self.memory().erase_contact(workspace, endpoint, contact, contact_key, from).await
    }

    async fn mark_erased(&self, workspace: &WorkspaceId, subject: &Erased) -> Result<Marked> {
        self.process.call(self.memory().mark_erased(workspace, subject)).await
    }
}

#[async_trait]
impl AuditStore for Connection {
    async fn record_audit(&self, workspace: Option<&WorkspaceId>, entry: &AuditEntry) -> Result<()> {
        self.memory().record_audit(workspace, entry).await
    }
    async fn audit_log(&self, workspace: Option<&WorkspaceId>, seek: Seek<u64>, limit: usize) -> Result<Vec<AuditRow>> {
        self.memory().audit_log(workspace, seek, limit).await
    }
}

#[async_trait]
impl EphemeralStore for Connection {
    async fn put_if_absent(&self, name: &EphemeralKey, text: &str, span: Duration) -> Result<Option<String>> {
        self.memory().put_if_absent(name, text, span).await
    }
    async fn put(&self, key: &EphemeralKey, text: &str, duration: Duration) -> Result<()> {
        self.process.call(self.memory().put(key, text, duration)).await
    }
    async fn get(&self, name: &EphemeralKey) -> Result<Option<String>> {
        self.memory().get(name).await
    }
    async fn get_and_delete(&self, name: &EphemeralKey) -> Result<Option<String>> {
        self.memory().get_and_delete(name).await
    }
}
