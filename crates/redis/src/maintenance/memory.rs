//! The memory of the primaries: how much they use, what for, and the limit of those that do not show one.

use crate::maintenance::scripts::BacklogReply;
use std::time::Duration;

use futures_util::future::join_all;
use recadero_core::ids::Partition;
use recadero_core::memory_pressure::behind::{Backlog, Delivery};
use recadero_core::memory_pressure::report::{Footprint, MemoryReport, NodeMemory};
use recadero_core::memory_pressure::usage_permille;
use recadero_core::store::append::MemoryUsage;
use recadero_core::store::{Result, StoreError};
use redis::Pipeline;

use super::scripts::FootprintReply;
use crate::connection::reply::bytes;
use crate::connection::server_checks::{self, ServerInfo};
use crate::connection::{Connection, store_error};
use crate::schema::constants::MEMORY_REPORT_FIELD;
use crate::schema::keys::Keys;

/// An appender reads the memory again after this time, or after appending this part of the limit.
const LIMIT_CHECK_EVERY: Duration = Duration::from_millis(100);
const LIMIT_CHECK_PARTS: u64 = 100;

/// The bytes that a server uses, and its limit or 0. `memory_max` applies if it shows none.
pub(crate) fn usage(info: &ServerInfo, memory_max: Option<u64>) -> (u64, u64) {
    match info.memory_usage() {
        (used, 0) => (used, memory_max.unwrap_or(0)),
        usage => usage,
    }
}

/// Reads the usage of all primaries that answer. Fails if none does.
pub(crate) async fn read_usage(connection: &Connection, memory_max: Option<u64>) -> Result<MemoryUsage> {
    let primaries = connection.primaries();
    let reads: Vec<_> =
        primaries.iter().map(|primary| server_checks::memory_info_of(connection.clone(), primary)).collect();
    let infos = answered(join_all(reads).await)?;
    let is_incomplete = infos.len() < primaries.len();
    // If one primary does not show its memory, that of the store is unknown.
    let infos: Vec<ServerInfo> = infos.into_iter().collect::<Option<_>>().unwrap_or_default();
    let nodes: Vec<(u64, u64)> = infos.iter().map(|info| usage(info, memory_max)).collect();
    Ok(MemoryUsage {
        used: nodes.iter().map(|(used, _)| used).sum(),
        max: nodes.iter().map(|(_, max)| max).sum(),
        fullest: nodes.into_iter().max_by_key(|(used, max)| usage_permille(*used, *max)).unwrap_or_default(),
        is_incomplete,
    })
}

/// Reads the usage of each primary that answers, and the reports of its partitions. Fails if none answers.
pub(crate) async fn read_nodes(
    connection: &mut Connection,
    keys: &Keys,
    (partitions, spans_partitions): (u16, bool),
    memory_max: Option<u64>,
) -> Result<Vec<NodeMemory>> {
    let hashes = keys.all_partitions(partitions);
    let mut reads = Vec::new();
    for (_, of_node) in connection.by_primary(&hashes) {
        // The names are in the order of their partitions.
        let all = (0..).map(Partition).zip(hashes.iter().map(String::as_str));
        let of_node: Vec<_> = all.filter(|(_, hash)| of_node.binary_search(hash).is_ok()).collect();
        reads.push(read_node(connection.clone(), of_node, spans_partitions, memory_max));
    }
    answered(join_all(reads).await)
}

/// Reads a primary with these partitions and their hashes. Leaves out a partition whose hash is damaged.
async fn read_node(
    mut connection: Connection,
    hashes: Vec<(Partition, &str)>,
    spans_partitions: bool,
    memory_max: Option<u64>,
) -> Result<NodeMemory> {
    let info = server_checks::memory_info_at(&mut connection, hashes[0].1).await?;
    let usage = info.map_or((0, 0), |info| usage(&info, memory_max));
    if spans_partitions {
        match read_reports(connection.clone(), &hashes).await {
            Err(StoreError::Refused(_)) => {}
            reports => return Ok(NodeMemory { usage, partitions: reports? }),
        }
    }
    let reads: Vec<_> = hashes.chunks(1).map(|one| read_reports(connection.clone(), one)).collect();
    let mut partitions = Vec::new();
    for reports in join_all(reads).await {
        match reports {
            // Maintenance reports the damage.
            Err(StoreError::Refused(_)) => {}
            reports => partitions.extend(reports?),
        }
    }
    Ok(NodeMemory { usage, partitions })
}

/// A report that cannot be parsed counts as missing.
async fn read_reports(
    mut connection: Connection,
    hashes: &[(Partition, &str)],
) -> Result<Vec<(Partition, MemoryReport)>> {
    let mut commands = Pipeline::with_capacity(hashes.len());
    for (_, hash) in hashes {
        commands.cmd("HGET").arg(hash).arg(MEMORY_REPORT_FIELD);
    }
    let replies = connection.send_all(&commands).await.map_err(store_error)?;
    let parse = |reply| bytes(reply).ok().and_then(|json| serde_json::from_slice(&json).ok()).unwrap_or_default();
    Ok(hashes.iter().map(|(partition, _)| *partition).zip(replies.into_iter().map(parse)).collect())
}

/// The replies of the primaries that have answered, or the first error if none has.
fn answered<T>(results: Vec<Result<T>>) -> Result<Vec<T>> {
    if results.iter().any(Result::is_ok) {
        return Ok(results.into_iter().flatten().collect());
    }
    results.into_iter().collect()
}

impl From<FootprintReply> for Footprint {
    fn from(reply: FootprintReply) -> Self {
        let behind = if reply.is_behind_or_postponed() { reply.unleased } else { reply.last_resort };
        let FootprintReply { waiting, dropped, history, spare_deliveries, spare_failures, evictable, .. } = reply;
        Self { waiting, dropped, history, ids: 0, spare_deliveries, spare_failures, evictable, behind }
    }
}

impl FootprintReply {
    pub(super) fn is_behind_or_postponed(&self) -> bool {
        self.backlog.as_ref().is_some_and(BacklogReply::is_behind_or_postponed)
    }
}

impl BacklogReply {
    pub(super) fn is_behind(&self) -> bool {
        let Self { events, longest_lane, in_failing_lanes, interval_us, .. } = *self;
        let deliveries = self.deliveries.iter().map(|it| Delivery { duration_ms: it.duration_ms, events: it.events });
        Backlog { events, longest_lane, in_failing_lanes, interval_us, deliveries: deliveries.collect() }.is_behind()
    }

    /// Whether the endpoint can lose events when the intake is about to stop, although it is not inactive.
    pub(super) fn is_behind_or_postponed(&self) -> bool {
        self.is_postponed || self.is_behind()
    }
}

/// Refuses appends at `RECADERO_REDIS_MAX_MEMORY`, as Redis does at `maxmemory`.
#[derive(Default)]
pub(crate) struct LimitCheck {
    /// When all primaries were last found to have room, in monotonic time.
    checked_at: Option<Duration>,
    appended_bytes: u64,
}

impl LimitCheck {
    /// Checks that there is room for an append of this size.
    pub async fn check(&mut self, connection: &mut Connection, limit: u64, bytes: u64, now: Duration) -> Result<()> {
        let is_recent = self.checked_at.is_some_and(|at| now.saturating_sub(at) < LIMIT_CHECK_EVERY);
        if !is_recent || self.appended_bytes > limit / LIMIT_CHECK_PARTS {
            let infos = server_checks::memory_info(connection).await?.unwrap_or_default();
            if infos.iter().map(ServerInfo::memory_usage).any(|(used, max)| max == 0 && used >= limit) {
                return Err(StoreError::Full("it uses more memory than RECADERO_REDIS_MAX_MEMORY".to_owned()));
            }
            *self = Self { checked_at: Some(now), appended_bytes: 0 };
        }
        self.appended_bytes += bytes;
        Ok(())
    }
}
