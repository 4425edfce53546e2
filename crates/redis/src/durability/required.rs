//! Finds out how the current primaries provide the durability `disk` or `replica`.
//!
//! An operator can change their settings, and another kind of server can take over. So each appender asks when it
//! begins, and again every few seconds. The trial of `WAITAOF` takes up to two seconds, so its result is kept while the same
//! server processes have the same `appendfsync`.
//!
//! - `disk` uses `WAITAOF 1 0`. With `appendfsync everysec`, some servers, such as Valkey 9.1, confirm before the
//!   fsync. The trial detects that, and appends then wait longer.
//! - `replica` uses `WAITAOF 0 1` if the primary supports it, has `appendonly yes`, and does not have `appendfsync no`.
//!   Otherwise it uses `WAIT 1`, until the process restarts. Changes through the API wait as with `auto`.
//!
//! If the server cannot provide the durability, `serve` exits with status 2. If only a replica is missing, it warns.

use std::collections::BTreeSet;
use std::sync::OnceLock;

use recadero_core::store::Result;
use tokio::sync::Mutex;

use super::{Destination, Durability, DurabilityCheck, SYNC_BEGUN_AFTER, trial_keys, try_early_confirmation};
use crate::connection::{Connection, server_checks};
use crate::schema::keys::Keys;

/// The durability `disk` or `replica` of a store.
pub(crate) struct RequiredDurability {
    durability: Durability,
    trial_keys: Vec<String>,
    /// The check that was chosen first. A process never begins to wait for the disks of replicas, which may have no
    /// append-only file although a new primary has one.
    first_check: OnceLock<DurabilityCheck>,
    /// Locked during a trial, so that all appenders share it.
    last_trial: Mutex<Option<Trial>>,
}

/// How writes are confirmed on the current primaries.
#[derive(Clone, Copy)]
pub(crate) struct Confirmation {
    pub check: DurabilityCheck,
    /// Whether a primary confirms writes before they are on disk.
    is_early: bool,
}

/// The result of a trial, and the primaries that it is true for.
struct Trial {
    run_ids: BTreeSet<String>,
    appendfsync: BTreeSet<String>,
    is_early: bool,
}

impl RequiredDurability {
    /// `None` for `memory` and `auto`, which every server provides.
    pub fn new(durability: Durability, keys: &Keys, partitions: u16) -> Option<Self> {
        let is_required = matches!(durability, Durability::Disk | Durability::Replica);
        is_required.then(|| Self {
            durability,
            trial_keys: trial_keys(keys, partitions),
            first_check: OnceLock::new(),
            last_trial: Mutex::default(),
        })
    }

    /// Asks the primaries. The error is `Refused` if they cannot provide the durability.
    pub async fn choose(&self, connection: &mut Connection) -> Result<Confirmation> {
        let check = DurabilityCheck::choose(connection, self.durability).await?;
        let check = check.expect("disk and replica need a check");
        let check = match *self.first_check.get_or_init(|| check) {
            first @ DurabilityCheck::Wait(Destination::Replica) => first,
            _ => check,
        };
        let is_early = matches!(check, DurabilityCheck::Wait(Destination::Disk)) && self.is_early(connection).await?;
        Ok(Confirmation { check, is_early })
    }

    async fn is_early(&self, connection: &mut Connection) -> Result<bool> {
        let appendfsync = server_checks::setting(connection, "appendfsync").await?.unwrap_or_default();
        if !appendfsync.contains("everysec") {
            return Ok(false);
        }
        let infos = server_checks::server_info(connection).await?.unwrap_or_default();
        let run_ids: BTreeSet<String> =
            infos.iter().filter_map(|info| info.field("run_id")).map(str::to_owned).collect();
        let mut last_trial = self.last_trial.lock().await;
        if let Some(trial) = &*last_trial
            && trial.run_ids == run_ids
            && trial.appendfsync == appendfsync
        {
            return Ok(trial.is_early);
        }
        let mut is_early = try_early_confirmation(connection, &self.trial_keys).await?;
        if !is_early && last_trial.as_ref().is_some_and(|trial| trial.is_early) {
            // A server that stalls after a failover only seems to wait for its disk.
            is_early = try_early_confirmation(connection, &self.trial_keys).await?;
        }
        if is_early {
            tracing::info!("this server's WAITAOF replies before the sync; each batch of events also waits for that");
        }
        *last_trial = Some(Trial { run_ids, appendfsync, is_early });
        Ok(is_early)
    }
}

impl Confirmation {
    /// Waits as [`DurabilityCheck::confirm`] does, and for the sync if the server does not.
    pub async fn wait(self, connection: &Connection, counter_keys: &[String]) -> Result<()> {
        if self.is_early && !counter_keys.is_empty() {
            tokio::time::sleep(SYNC_BEGUN_AFTER).await;
        }
        self.check.confirm(connection, counter_keys).await
    }
}
