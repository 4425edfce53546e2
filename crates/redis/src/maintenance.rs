//! Maintenance, limits and memory pressure.
//!
//! Work that is too much for one script is done in bounded steps. Each leaves the data consistent, and maintenance
//! completes what a process left unfinished.

pub(crate) mod memory;
mod passes;
mod visits;

use async_trait::async_trait;
use recadero_core::attempts::endpoint_status::EndpointStatus;
use recadero_core::ids::{EndpointId, LaneId, Partition, WorkspaceId};
use recadero_core::memory_pressure::history::HistoryKind;
use recadero_core::memory_pressure::report::{MemoryReport, NodeMemory};
use recadero_core::memory_pressure::{EvictionCandidate, bytes_to_free, critical_bytes};
use recadero_core::observe::operation::StoreOperation;
use recadero_core::reporting::notice::DropReason;
use recadero_core::store::Result;
use recadero_core::store::maintenance::{Evicted, HistoryCut, MaintenanceStep, MaintenanceStore, PartitionStats};
use redis::{Pipeline, Value};

use crate::admin::flag;
use crate::connection::{Connection, ScriptCall, server_checks};
use crate::generations::{Generations, parse_list, retry_on_change};
use crate::json::to_json;
use crate::maintenance::memory::{self, read_footprint};
use crate::reply::{array, array_of, corrupt, number, optional_string, string};
use crate::schema::constants::{INACTIVE_BACKLOG_PREFIX, SUPPRESSED_NOTICES_FIELD, WAITING_EVENTS_FIELD};
use crate::schema::texts::DeletedEndpointText;
use crate::{RedisStore, scripts};

/// The maximum number of events that one script deletes.
pub(super) const EVENTS_PER_STEP: usize = 1_000;

/// The result of enforcing limits.
#[derive(Default)]
pub(super) struct Trimmed {
    pub dropped: Vec<(DropReason, u64)>,
    /// Lanes that lost their last event.
    pub emptied: Vec<LaneId>,
    pub ready: Vec<LaneId>,
    pub freed_bytes: u64,
    /// The number of events that were deleted from the dropped list.
    pub deleted: u64,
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

    async fn warn_behind(&self, candidate: &EvictionCandidate) -> Result<bool> {
        let EvictionCandidate { workspace, endpoint, .. } = candidate;
        let warn = retry_on_change(|| async {
            let generations = self.generations(workspace, endpoint).await?;
            let mut call = self.all_lanes_call(&scripts::WARN_BEHIND, workspace, endpoint, &generations);
            call.arg(generations.version);
            let result = string(self.connections.run(&call).await?)?;
            Ok((result != "changed").then_some(result == "warned"))
        });
        self.timed(StoreOperation::Evict, warn).await
    }

    async fn cut_history(&self, candidate: &EvictionCandidate, kind: HistoryKind) -> Result<HistoryCut> {
        let EvictionCandidate { workspace, endpoint, .. } = candidate;
        let cut = retry_on_change(|| async {
            let generations = self.generations(workspace, endpoint).await?;
            let mut call = self.all_lanes_call(&scripts::CUT_HISTORY, workspace, endpoint, &generations);
            call.arg(generations.version).arg(flag(kind == HistoryKind::Failures));
            let reply = array(self.connections.run(&call).await?)?;
            match reply.len() {
                0 => Ok(Some(HistoryCut::default())),
                1 => Ok(None),
                _ => {
                    let [rows, payloads, before, left] = array_of(Value::Array(reply))?;
                    let (before, left) = (read_footprint(before)?, read_footprint(left)?);
                    let freed_bytes = before.history.saturating_sub(left.history);
                    Ok(Some(HistoryCut { rows: number(rows)?, payloads: number(payloads)?, freed_bytes, left }))
                }
            }
        });
        self.timed(StoreOperation::CutHistory, cut).await
    }

    async fn put_memory_report(&self, partition: Partition, report: &MemoryReport) -> Result<()> {
        let (keys, arguments) = (vec![self.keys.partition(partition)], vec![to_json(report).into()]);
        let call = ScriptCall { script: &scripts::PUT_MEMORY_REPORT, keys, arguments };
        self.timed(StoreOperation::PutMemoryReport, self.connections.run(&call)).await.map(drop)
    }

    async fn memory_reports(&self) -> Result<Vec<NodeMemory>> {
        let partitions = (self.partitions, self.spans_partitions);
        let read = async |connection: &mut Connection| {
            memory::read_nodes(connection, &self.keys, partitions, self.policy.memory_max).await
        };
        self.timed(StoreOperation::MemoryReports, self.connections.with_connection(read)).await
    }

    async fn partition_stats(&self, partitions: &[Partition]) -> Result<PartitionStats> {
        self.timed(StoreOperation::PartitionStats, self.read_partition_stats(partitions)).await
    }
}

impl RedisStore {
    async fn evict_from(&self, candidate: &EvictionCandidate, bytes: u64, includes_behind: bool) -> Result<Evicted> {
        let EvictionCandidate { workspace, endpoint, .. } = candidate;
        let evict = async {
            if bytes == 0 || !self.may_evict(self.partition(workspace), includes_behind).await? {
                return Ok(Evicted::default());
            }
            let bytes = bytes.to_string();
            let trimmed = retry_on_change(|| async {
                let generations = self.generations(workspace, endpoint).await?;
                if !generations.exists() {
                    return Ok(Some(Trimmed::default()));
                }
                let mut call = self.limits_call(&scripts::EVICT, workspace, endpoint, &generations);
                call.arg(bytes.clone()).arg(flag(includes_behind));
                let mut trimmed = Trimmed::default();
                let result = read_trimmed(self, self.connections.run(&call).await?, &mut trimmed)?;
                Ok((result != "changed").then_some(trimmed))
            })
            .await?;
            let dropped = trimmed.dropped.iter().find(|(reason, _)| *reason == DropReason::BacklogBytes);
            let dropped = dropped.map_or(0, |(_, count)| *count);
            Ok(Evicted { freed_bytes: trimmed.freed_bytes, dropped, ready: trimmed.ready, deleted: trimmed.deleted })
        };
        self.timed(StoreOperation::Evict, evict).await
    }

    /// A call of `trim` or `evict`, with the arguments that both have.
    pub(super) fn limits_call(
        &self,
        script: &'static scripts::Script,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        generations: &Generations,
    ) -> ScriptCall {
        let mut call = self.all_lanes_call(script, workspace, endpoint, generations);
        call.arg(generations.version.clone()).arg(EVENTS_PER_STEP.to_string());
        call
    }

    /// Whether the node of a partition is full enough for an eviction. On a single server without a limit, the caller decides.
    async fn may_evict(&self, partition: Partition, includes_behind: bool) -> Result<bool> {
        let key = self.keys.partition(partition);
        let ask = async |connection: &mut Connection| server_checks::memory_info_at(connection, &key).await;
        let info = self.connections.with_connection(ask).await?;
        let usage = info.map_or((0, 0), |info| memory::usage(&info, self.policy.memory_max));
        let excess = if includes_behind { critical_bytes(usage) } else { bytes_to_free(usage) };
        Ok(excess > 0 || usage.1 == 0 && self.connections.is_one_server())
    }

    /// Applies a change of a workspace to one of its endpoints. On request, its held lanes become ready.
    pub(super) async fn apply_workspace(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        releases_lanes: bool,
    ) -> Result<Vec<LaneId>> {
        let mut call = self.endpoint_call(&scripts::APPLY_WORKSPACE, workspace, endpoint);
        call.arg(flag(releases_lanes));
        self.lanes(self.connections.run(&call).await?)
    }

    /// Deletes what a deleted endpoint has left behind.
    pub(super) async fn purge(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<()> {
        let mut command = redis::cmd("HGET");
        let key = self.keys.of_partition(self.partition(workspace), "purging");
        command.arg(key).arg(format!("{workspace}/{endpoint}"));
        let Some(entry) = optional_string(self.connections.send(&command).await?)? else { return Ok(()) };
        let deleted = DeletedEndpointText::parse(&entry).ok_or_else(|| corrupt("a deleted endpoint"))?;
        let generations = Generations { current: parse_list(deleted.generations)?, ..Generations::default() };
        let mut call = self.all_lanes_call(&scripts::PURGE, workspace, endpoint, &generations);
        call.arg(EVENTS_PER_STEP.to_string()).arg(deleted.shares_bodies.to_string());
        while string(self.connections.run(&call).await?)? == "more" {}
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
                    let Some((status, plan)) = field.split_once(':') else { continue };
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

/// Adds the result of a step of `trim` or `evict`. Returns `done`, `more` or `changed`.
pub(super) fn read_trimmed(store: &RedisStore, reply: Value, trimmed: &mut Trimmed) -> Result<String> {
    let [result, for_events, for_bytes, freed_bytes, emptied, ready, deleted] = array_of(reply)?;
    for (reason, count) in [(DropReason::BacklogEvents, for_events), (DropReason::BacklogBytes, for_bytes)] {
        let count = number(count)?;
        if count > 0 {
            add(&mut trimmed.dropped, reason, count);
        }
    }
    trimmed.freed_bytes += number(freed_bytes)?;
    trimmed.deleted += number(deleted)?;
    trimmed.emptied.extend(store.lanes(emptied)?);
    trimmed.ready.extend(store.lanes(ready)?);
    string(result)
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
