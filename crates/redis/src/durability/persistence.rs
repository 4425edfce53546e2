//! Finds out what keeps the primaries' writes: replicas, or an append-only file.

use recadero_core::store::Result;

use crate::connection::reply::number;
use crate::connection::server_checks::{ServerInfo, server_info, setting};
use crate::connection::{Connection, Connector, store_error};
use crate::schema::keys::Keys;

/// The field of `meta` that says that all primaries have had a replica.
const HAD_REPLICAS: &str = "had_replicas";

/// What all primaries have.
pub(crate) struct Persistence {
    /// Whether each has a replica with a full copy.
    pub has_replicas: bool,
    pub file: AppendOnlyFile,
}

/// The append-only file of the primary on which it is least safe.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum AppendOnlyFile {
    SyncedAtEachWrite,
    SyncedEverySecond,
    /// It is on, and the server does not show `appendfsync`. The default of that is `everysec`.
    SyncIsHidden,
    /// It is on, with `appendfsync no` or `no-appendfsync-on-rewrite yes`.
    NotSynced,
    Off,
    /// The server does not show whether it is on.
    Hidden,
}

impl Persistence {
    pub async fn read(connection: &mut Connection) -> Result<Self> {
        let infos = server_info(connection).await?;
        let has_replicas = infos.as_ref().is_some_and(|infos| infos.iter().all(has_replica));
        let is_on = match infos.as_deref().and_then(shows_file) {
            Some(is_on) => Some(is_on),
            None => setting(connection, "appendonly").await?.map(|values| !values.contains("no")),
        };
        let file = match is_on {
            None => AppendOnlyFile::Hidden,
            Some(false) => AppendOnlyFile::Off,
            Some(true) => read_syncs(connection).await?,
        };
        Ok(Self { has_replicas, file })
    }
}

/// Whether replicas belong to the installation, so that a primary without one only misses it.
pub(super) async fn expects_replicas(connector: &Connector, connection: &mut Connection, keys: &Keys) -> Result<bool> {
    if connector.has_sentinels() {
        return Ok(true);
    }
    let mut command = redis::cmd("HEXISTS");
    command.arg(keys.meta()).arg(HAD_REPLICAS);
    Ok(number(connection.send(&command).await.map_err(store_error)?)? > 0)
}

/// Records that replicas belong to the installation. The server's own counters cannot tell that: they end with a restart, and
/// count a backup as a replica.
pub(super) async fn record_replicas(connection: &mut Connection, keys: &Keys) -> Result<()> {
    let mut command = redis::cmd("HSETNX");
    command.arg(keys.meta()).arg(HAD_REPLICAS).arg(1);
    connection.send(&command).await.map(drop).map_err(store_error)
}

/// Forgets the replicas, because the data may have come from a backup to another server.
pub(crate) async fn forget_replicas(connection: &mut Connection, keys: &Keys) -> Result<()> {
    let mut command = redis::cmd("HDEL");
    command.arg(keys.meta()).arg(HAD_REPLICAS);
    connection.send(&command).await.map(drop).map_err(store_error)
}

fn has_replica(info: &ServerInfo) -> bool {
    let mut replicas = (0..).map_while(|number| info.field(&format!("slave{number}")));
    replicas.any(|replica| replica.contains("state=online"))
}

/// Whether all servers have an append-only file. `None` if one of them does not say.
fn shows_file(infos: &[ServerInfo]) -> Option<bool> {
    let values: Option<Vec<&str>> = infos.iter().map(|info| info.field("aof_enabled")).collect();
    Some(!values?.contains(&"0"))
}

async fn read_syncs(connection: &mut Connection) -> Result<AppendOnlyFile> {
    let Some(syncs) = setting(connection, "appendfsync").await? else { return Ok(AppendOnlyFile::SyncIsHidden) };
    let skips = setting(connection, "no-appendfsync-on-rewrite").await?.unwrap_or_default();
    if syncs.contains("no") || skips.contains("yes") {
        Ok(AppendOnlyFile::NotSynced)
    } else if syncs.contains("everysec") {
        Ok(AppendOnlyFile::SyncedEverySecond)
    } else {
        Ok(AppendOnlyFile::SyncedAtEachWrite)
    }
}
