//! The settings that production needs, and that Redis lacks as it is installed. Both `recadero doctor` and the start of
//! `recadero serve` warn of them.

use recadero_core::observe::finding::{Finding, Severity};
use recadero_core::store::Result;

use super::finding;
use crate::RedisStore;
use crate::connection::server_checks::{ServerInfo, server_info};
use crate::maintenance::memory;

impl RedisStore {
    /// A warning for each setting that a primary lacks. There are none if the user may not run `INFO`.
    #[doc(hidden)]
    pub async fn missing_settings(&self) -> Result<Vec<Finding>> {
        let infos = self.connections.with_connection(async |connection| server_info(connection).await).await?;
        Ok(of_primaries(&infos.unwrap_or_default(), self.policy.memory_max))
    }
}

/// `memory_max` is the value of `RECADERO_REDIS_MAX_MEMORY`.
pub(super) fn of_primaries(infos: &[ServerInfo], memory_max: Option<u64>) -> Vec<Finding> {
    let mut warnings = Vec::new();
    if !infos.iter().all(has_append_only_file) {
        // A Redis that first learns of it from its configuration file starts empty.
        warnings.push(
            "the append-only file is off: a restart of Redis loses waiting events; set appendonly yes with CONFIG SET \
             first, and in redis.conf once the file is written",
        );
    }
    if !infos.iter().all(|info| has_memory_limit(info, memory_max)) {
        warnings.push(
            "maxmemory is not set: nothing warns before the machine of Redis runs out of memory; set it to about 70 % of \
             the memory, or set RECADERO_REDIS_MAX_MEMORY",
        );
    }
    warnings.into_iter().map(|text| finding(Severity::Warning, text)).collect()
}

pub(super) fn has_append_only_file(info: &ServerInfo) -> bool {
    info.field("aof_enabled") == Some("1")
}

pub(super) fn has_memory_limit(info: &ServerInfo, memory_max: Option<u64>) -> bool {
    let (_, limit) = memory::usage(info, memory_max);
    limit > 0
}
