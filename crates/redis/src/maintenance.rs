//! Maintenance, limits and memory pressure.
//!
//! Work that is too much for one script is done in bounded steps. Each leaves the data consistent, and maintenance
//! completes what a process left unfinished.

pub(crate) mod borrowing;
pub(crate) mod memory;
mod passes;
pub(crate) mod scripts;
mod visits;

use std::sync::atomic::Ordering;

use async_trait::async_trait;
use recadero_core::attempts::endpoint_status::EndpointStatus;
use recadero_core::ids::{EndpointId, LaneId, Partition, WorkspaceId};
use recadero_core::memory_pressure::borrowing::{Borrower, DROPS_PER_STEP};
use recadero_core::memory_pressure::history::HistoryKind;
use recadero_core::memory_pressure::report::{Footprint, MemoryReport, NodeMemory};
use recadero_core::memory_pressure::{EvictionCandidate, bytes_to_free, critical_bytes};
use recadero_core::observe::operation::StoreOperation;
use recadero_core::reporting::delay_warnings::Finding;
use recadero_core::store::Result;
use recadero_core::store::maintenance::{Evicted, HistoryCut, MaintenanceStep, MaintenanceStore, PartitionStats};
use recadero_core::store::moves::{MoveProgress, MoveStep};
use redis::{Pipeline, Value};

use self::scripts::{
    ApplyWorkspace, CutHistory, Evict, MoveBacklog, MoveCode, Purge, PutMemoryReport, ReadBacklog, RecordDelay,
    WarnBehind,
};
use crate::RedisStore;
use crate::connection::reply::{array, corrupt, number, optional_string, string};
use crate::connection::{Connection, server_checks};
use crate::encoding::json::to_json;
use crate::lanes::generations::{Generations, parse_list};
use crate::scans::Scan;
use crate::schema::constants::{INACTIVE_BACKLOG_PREFIX, SUPPRESSED_NOTICES_FIELD, WAITING_EVENTS_FIELD};
use crate::schema::texts::DeletedEndpointText;
use crate::scripts::arguments::Key;
use crate::scripts::replies::Reply;

/// The maximum number of events that one script deletes.
pub(super) const EVENTS_PER_STEP: usize = 1_000;

/// The steps of a purge that its caller waits for. The others run in the background.
const PURGE_STEPS_AT_ONCE: usize = 8;

/// An endpoint with its workspace. A script returns it as `<workspace>/<endpoint>`.
pub(super) type EndpointPath = (WorkspaceId, EndpointId);

impl Reply for EndpointPath {
    fn read(value: Value) -> Result<Self> {
        split_path(&string(value)?)
    }
}

#[async_trait]
impl MaintenanceStore for RedisStore {
    async fn maintain(&self, partition: Partition, from: Option<u64>) -> Result<MaintenanceStep> {
        self.timed(StoreOperation::Maintain, self.sweep_step(partition, from)).await
    }

    async fn maintain_due(&self, partition: Partition, from: Option<u64>) -> Result<MaintenanceStep> {
        self.timed(StoreOperation::Maintain, self.due_step(partition, from)).await
    }

    async fn evict(&self, candidate: &EvictionCandidate, bytes: u64) -> Result<Evicted> {
        self.evict_from(candidate, bytes, false).await
    }

    async fn evict_behind(&self, candidate: &EvictionCandidate, bytes: u64) -> Result<Evicted> {
        self.evict_from(candidate, bytes, true).await
    }

    async fn may_borrow(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<bool> {
        Ok(self.lends_to(workspace).await? || self.has_loan(workspace, endpoint).await?)
    }

    async fn borrowers(&self, partitions: &[Partition]) -> Result<Vec<Borrower>> {
        self.timed(StoreOperation::MemoryReports, self.measure_borrowers(partitions)).await
    }

    async fn evict_borrowed(&self, borrower: &Borrower, bytes: u64, used_min: u64) -> Result<Evicted> {
        self.timed(StoreOperation::Evict, self.take_back(borrower, bytes, used_min)).await
    }

    async fn warn_behind(&self, candidate: &EvictionCandidate) -> Result<bool> {
        let EvictionCandidate { workspace, endpoint, .. } = candidate;
        let warn = async {
            if !self.run_on_lanes(workspace, endpoint, &ReadBacklog {}).await?.is_some_and(|it| it.is_behind()) {
                return Ok(false);
            }
            Ok(self.run_on_lanes(workspace, endpoint, &WarnBehind {}).await? == Some(true))
        };
        self.timed(StoreOperation::Evict, warn).await
    }

    async fn record_delay(&self, workspace: &WorkspaceId, endpoint: &EndpointId, finding: Finding) -> Result<()> {
        let record = RecordDelay { is_own: finding != Finding::Blameless, is_lasting: finding == Finding::Lasting };
        self.timed(StoreOperation::Maintain, self.run_on_lanes(workspace, endpoint, &record)).await.map(drop)
    }

    async fn cut_history(&self, candidate: &EvictionCandidate, kind: HistoryKind) -> Result<HistoryCut> {
        self.run_cut(candidate, CutHistory { cuts_failures: kind == HistoryKind::Failures, only_summaries: false })
            .await
    }

    async fn cut_summaries(&self, candidate: &EvictionCandidate) -> Result<HistoryCut> {
        self.run_cut(candidate, CutHistory { cuts_failures: false, only_summaries: true }).await
    }

    async fn put_memory_report(&self, partition: Partition, report: &MemoryReport) -> Result<()> {
        let call = self
            .call(&PutMemoryReport { partition: Key(self.keys.partition(partition)), report: to_json(report).into() });
        self.timed(StoreOperation::PutMemoryReport, self.connections.run(&call)).await
    }

    async fn memory_reports(&self) -> Result<Vec<NodeMemory>> {
        let partitions = (self.partitions, self.spans_partitions);
        let read = async |connection: &mut Connection| {
            memory::read_nodes(connection, &self.keys, partitions, self.policy.memory_max).await
        };
        self.timed(StoreOperation::MemoryReports, self.connections.with_connection(read)).await
    }

    fn take_overflowed(&self) -> u64 {
        self.overflowed.swap(0, Ordering::Relaxed)
    }

    fn take_due_moves(&self) -> Vec<EndpointPath> {
        std::mem::take(&mut *self.due_moves.lock()).into_iter().collect()
    }

    /// It waits for no replica: a step that a failover takes back leaves the events where they were.
    async fn move_backlog(&self, workspace: &WorkspaceId, endpoint: &EndpointId, limit: usize) -> Result<MoveStep> {
        let step = |store: Self| async move {
            store.timed(StoreOperation::Maintain, store.run_on_lanes(workspace, endpoint, &MoveBacklog { limit })).await
        };
        let Some(reply) = self.scan_step(workspace, Scan::Move, step).await? else { return Ok(MoveStep::default()) };
        let progress = match reply.progress {
            MoveCode::More => MoveProgress::More,
            MoveCode::Leased => MoveProgress::Leased,
            MoveCode::Done => MoveProgress::Done,
        };
        Ok(MoveStep { moved: reply.moved, progress, ready: reply.ready })
    }

    async fn partition_stats(&self, partitions: &[Partition]) -> Result<PartitionStats> {
        self.timed(StoreOperation::PartitionStats, self.read_partition_stats(partitions)).await
    }
}

impl RedisStore {
    async fn run_cut(&self, candidate: &EvictionCandidate, cut: CutHistory) -> Result<HistoryCut> {
        let EvictionCandidate { workspace, endpoint, .. } = candidate;
        let reply = self.timed(StoreOperation::CutHistory, self.run_on_lanes(workspace, endpoint, &cut)).await?;
        let Some(reply) = reply else { return Ok(HistoryCut::default()) };
        let freed_bytes = reply.before.history.saturating_sub(reply.left.history);
        Ok(HistoryCut { rows: reply.rows, payloads: reply.payloads, freed_bytes, left: Footprint::from(reply.left) })
    }

    async fn evict_from(&self, candidate: &EvictionCandidate, bytes: u64, includes_behind: bool) -> Result<Evicted> {
        let EvictionCandidate { workspace, endpoint, .. } = candidate;
        let evict = async {
            if bytes == 0 || !self.may_evict(self.partition(workspace), includes_behind).await? {
                return Ok(Evicted::default());
            }
            let mut is_behind = false;
            if includes_behind {
                let backlog = self.run_on_lanes(workspace, endpoint, &ReadBacklog {}).await?;
                is_behind = backlog.is_some_and(|backlog| backlog.is_behind_or_postponed());
            }
            let evict =
                Evict { limit: DROPS_PER_STEP, bytes, is_behind, is_critical: includes_behind, only_borrowed: false };
            Ok(self.run_eviction(workspace, endpoint, &evict).await?.unwrap_or_default())
        };
        self.timed(StoreOperation::Evict, evict).await
    }

    /// Returns `None` if the endpoint does not exist.
    async fn run_eviction(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        evict: &Evict,
    ) -> Result<Option<Evicted>> {
        Ok(self.run_on_lanes(workspace, endpoint, evict).await?.map(|reply| Evicted {
            freed_bytes: reply.freed_bytes,
            dropped: reply.for_bytes,
            ready: reply.ready,
            deleted: reply.deleted,
        }))
    }

    /// The bytes that the node of a partition uses, and its limit. Both are 0 if it does not show its memory.
    async fn memory_at(&self, partition: Partition) -> Result<(u64, u64)> {
        let key = self.keys.partition(partition);
        let ask = async |connection: &mut Connection| server_checks::memory_info_at(connection, &key).await;
        let info = self.connections.with_connection(ask).await?;
        Ok(info.map_or((0, 0), |info| memory::usage(&info, self.policy.memory_max)))
    }

    /// Whether the node of a partition is full enough for an eviction. On a single server without a limit, the caller decides.
    async fn may_evict(&self, partition: Partition, includes_behind: bool) -> Result<bool> {
        let usage = self.memory_at(partition).await?;
        let excess = if includes_behind { critical_bytes(usage) } else { bytes_to_free(usage) };
        Ok(excess > 0 || usage.1 == 0 && self.connections.is_one_server())
    }

    /// The endpoints that a command lists in each partition's key of this name.
    pub(super) async fn endpoints_in(
        &self,
        partitions: &[Partition],
        command: &str,
        key: &str,
    ) -> Result<Vec<EndpointPath>> {
        let mut endpoints = Vec::new();
        for partitions in self.call_groups(partitions, |partition| *partition) {
            let mut commands = Pipeline::with_capacity(partitions.len());
            for partition in partitions {
                commands.cmd(command).arg(self.keys.of_partition(*partition, key));
            }
            for paths in self.connections.send_all(&commands).await? {
                for path in array(paths)? {
                    endpoints.push(split_path(&string(path)?)?);
                }
            }
        }
        Ok(endpoints)
    }

    /// Applies a change of a workspace to one of its endpoints. On request, its held lanes become ready.
    pub(super) async fn apply_workspace(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        releases_lanes: bool,
    ) -> Result<Vec<LaneId>> {
        self.connections.run(&self.endpoint_call(workspace, endpoint, &ApplyWorkspace { releases_lanes })).await
    }

    /// Deletes what a deleted endpoint has left behind.
    pub(super) async fn purge(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<()> {
        let mut command = redis::cmd("HGET");
        let key = self.keys.of_partition(self.partition(workspace), "purging");
        command.arg(key).arg(format!("{workspace}/{endpoint}"));
        let Some(entry) = optional_string(self.connections.send(&command).await?)? else { return Ok(()) };
        let deleted = DeletedEndpointText::parse(&entry).ok_or_else(|| corrupt("a deleted endpoint"))?;
        let generations = Generations { current: parse_list(deleted.generations)?, ..Generations::default() };
        let purge = Purge { limit: EVENTS_PER_STEP, shares_bodies: deleted.shares_bodies == 1 };
        let call = self.all_lanes_call(workspace, endpoint, &generations, &purge);
        for _ in 0..PURGE_STEPS_AT_ONCE {
            if !self.connections.run(&call).await?.has_more {
                return Ok(());
            }
        }
        self.finish_in_background(workspace, endpoint, |store, workspace, _| async move {
            let call = &call;
            let step = |metered: Self| async move { metered.connections.run(call).await };
            while store.scan_step(&workspace, Scan::Move, step).await?.has_more {}
            Ok(())
        });
        Ok(())
    }

    async fn read_partition_stats(&self, partitions: &[Partition]) -> Result<PartitionStats> {
        let mut stats = Vec::with_capacity(partitions.len());
        for partitions in self.call_groups(partitions, |partition| *partition) {
            let mut commands = Pipeline::with_capacity(partitions.len());
            for partition in partitions {
                commands.cmd("HGETALL").arg(self.keys.partition(*partition));
            }
            for reply in self.connections.send_all(&commands).await? {
                stats.push(self.parse_partition_stats(reply)?);
            }
        }
        Ok(stats.into_iter().sum())
    }

    /// Reads the counters of a partition's hash.
    pub(super) fn parse_partition_stats(&self, fields: Value) -> Result<PartitionStats> {
        let mut stats = PartitionStats::default();
        let mut fields = array(fields)?.into_iter();
        while let (Some(field), Some(value)) = (fields.next(), fields.next()) {
            let field = string(field)?;
            match (field.as_str(), field.strip_prefix(INACTIVE_BACKLOG_PREFIX)) {
                (_, Some("disabled")) => add(&mut stats.held_events, EndpointStatus::Disabled, number(value)?),
                (_, Some("paused")) => add(&mut stats.held_events, EndpointStatus::Paused, number(value)?),
                (WAITING_EVENTS_FIELD, _) => stats.backlog_events += number(value)?,
                (SUPPRESSED_NOTICES_FIELD, _) => stats.suppressed_notices += number(value)?,
                _ => {
                    let Some((status @ ("enabled" | "disabled"), plan)) = field.split_once(':') else { continue };
                    let plan = Some(plan).filter(|plan| !plan.is_empty());
                    let status = match (self.policy.plans.includes_webhooks(plan), status) {
                        (false, _) => EndpointStatus::Paused,
                        (true, "enabled") => EndpointStatus::Enabled,
                        (true, _) => EndpointStatus::Disabled,
                    };
                    add(&mut stats.endpoints, status, number(value)?);
                }
            }
        }
        Ok(stats)
    }
}

/// Splits `<workspace>/<endpoint>`.
pub(super) fn split_path(path: &str) -> Result<(WorkspaceId, EndpointId)> {
    let (workspace, endpoint) = path.split_once('/').ok_or_else(|| corrupt("the name of an endpoint"))?;
    Ok((WorkspaceId::trusted(workspace), EndpointId::trusted(endpoint)))
}

/// Adds a number of events to those with the same reason or status.
fn add<K: PartialEq>(counts: &mut Vec<(K, u64)>, key: K, count: u64) {
    match counts.iter_mut().find(|(known, _)| *known == key) {
        Some((_, total)) => *total += count,
        None if count > 0 => counts.push((key, count)),
        None => {}
    }
}
