//! The memory of the primaries: how much they use, what for, and the limit of those that do not show one.

use std::time::Duration;

use futures_util::future::try_join_all;
use recadero_core::decide::ids::Partition;
use recadero_core::decide::memory_pressure::report::{Footprint, NodeMemory};
use recadero_core::store::{Result, StoreError};
use redis::{Pipeline, Value};

use crate::connection::server_checks::{self, ServerInfo};
use crate::connection::{Connection, store_error};
use crate::keys::Keys;
use crate::reply::{array_of, number, optional_string};
use crate::schema::constants::MEMORY_REPORT_FIELD;

/// An appender reads the memory again after this time, or after appending this part of the limit.
const LIMIT_CHECK_EVERY: Duration = Duration::from_millis(100);
const LIMIT_CHECK_PARTS: u64 = 100;

/// The bytes that a server uses, and its limit or 0. `memory_max` applies if it shows none.
pub(super) fn usage(info: &ServerInfo, memory_max: Option<u64>) -> (u64, u64) {
    match info.memory_usage() {
        (used, 0) => (used, memory_max.unwrap_or(0)),
        usage => usage,
    }
}

/// Reads the usage of each primary and the reports of its partitions. A report that cannot be read counts as missing.
pub(super) async fn read_nodes(
    connection: &mut Connection,
    keys: &Keys,
    (partitions, spans_partitions): (u16, bool),
    memory_max: Option<u64>,
) -> Result<Vec<NodeMemory>> {
    let hashes = keys.all_partitions(partitions);
    let read_reports = async |hashes: &[String]| {
        let mut commands = Pipeline::with_capacity(hashes.len());
        for hash in hashes {
            commands.cmd("HGET").arg(hash).arg(MEMORY_REPORT_FIELD);
        }
        connection.clone().send_all(&commands).await.map_err(store_error)
    };
    let groups = hashes.chunks(if spans_partitions { hashes.len() } else { 1 });
    let reports: Vec<Value> = try_join_all(groups.map(read_reports)).await?.into_iter().flatten().collect();
    let mut nodes = Vec::new();
    for (_, of_node) in connection.by_primary(&hashes) {
        let info = server_checks::memory_info_at(connection, of_node[0]).await?;
        let mut node = NodeMemory { usage: info.map_or((0, 0), |it| usage(&it, memory_max)), partitions: Vec::new() };
        for ((index, hash), report) in (0..).zip(&hashes).zip(&reports) {
            // The names are in the order of their partitions.
            if of_node.binary_search(&hash.as_str()).is_ok() {
                let report = optional_string(report.clone())?.and_then(|json| serde_json::from_str(&json).ok());
                node.partitions.push((Partition(index), report.unwrap_or_default()));
            }
        }
        nodes.push(node);
    }
    Ok(nodes)
}

/// Reads what `footprint_of` in `lua/include/footprint.lua` returns.
pub(super) fn read_footprint(reply: Value) -> Result<Footprint> {
    let [waiting, dropped, history, spare_deliveries, spare_failures, evictable, behind] = array_of(reply)?.map(number);
    Ok(Footprint {
        waiting: waiting?,
        dropped: dropped?,
        history: history?,
        ids: 0,
        spare_deliveries: spare_deliveries?,
        spare_failures: spare_failures?,
        evictable: evictable?,
        behind: behind?,
    })
}

/// Refuses appends at `RECADERO_REDIS_MAX_MEMORY`, as Redis does at `maxmemory`.
#[derive(Default)]
pub(super) struct LimitCheck {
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
