//! Makes sure that appended events are as durable as `RECADERO_DURABILITY` requires (contract, section 1).

use std::time::Duration;

use futures_util::future::try_join_all;
use redis::Value;

use super::connection::{Connection, RESPONSE_TIMEOUT, server_checks, store_error};
use super::reply::number;
use crate::store::{Result, StoreError};

/// Time limit for the confirmation by a disk or a replica. The server must reply before the client gives up.
const CONFIRMATION_TIMEOUT: Duration = Duration::from_secs(4);
const _: () = assert!(CONFIRMATION_TIMEOUT.as_millis() < RESPONSE_TIMEOUT.as_millis());

/// What an event must have reached before it is acknowledged to RabbitMQ.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Durability {
    /// The memory of the primary.
    Memory,
    /// The disk of the primary.
    Disk,
    /// One replica, and its disk if the server supports that.
    Replica,
}

/// How the store confirms that events are durable. It depends on what the server supports.
#[derive(Clone, Copy, Debug)]
pub(super) enum DurabilityCheck {
    /// With `appendfsync always`, the server syncs every write before it replies. Only the settings are checked.
    Settings,
    /// The server confirms it with `WAIT` or `WAITAOF`.
    Wait(Destination),
}

/// What the server waits for.
#[derive(Clone, Copy, Debug)]
pub(super) enum Destination {
    /// `WAITAOF 1 0`
    Disk,
    /// `WAITAOF 0 1`
    ReplicaDisk,
    /// `WAIT 1`
    Replica,
}

impl DurabilityCheck {
    /// Chooses the check for this server. `None` if no check is required. Fails if the server supports none.
    pub async fn choose(connection: &mut Connection, durability: Durability) -> Result<Option<Self>> {
        if durability == Durability::Memory {
            return Ok(None);
        }
        let appendonly = server_checks::setting(connection, "appendonly").await?;
        let may_have_aof = appendonly.as_ref().is_none_or(|values| values.iter().all(|value| value == "yes"));
        let has_waitaof = may_have_aof && server_checks::has_command(connection, "WAITAOF").await?;
        match durability {
            Durability::Disk if has_waitaof => Ok(Some(Self::Wait(Destination::Disk))),
            Durability::Disk if server_checks::syncs_every_write(connection).await? => Ok(Some(Self::Settings)),
            Durability::Disk => Err(StoreError::Refused(
                "RECADERO_DURABILITY=disk requires appendonly yes, and Redis 7.2 (WAITAOF) or appendfsync always"
                    .to_owned(),
            )),
            // `WAITAOF` never succeeds if the replicas have no AOF. They usually have the same settings as the primary,
            // so it is only used if the primary certainly has an AOF.
            _ if has_waitaof && appendonly.is_some() => Ok(Some(Self::Wait(Destination::ReplicaDisk))),
            _ => Ok(Some(Self::Wait(Destination::Replica))),
        }
    }

    /// Waits until everything that was written over this connection is durable, on the primaries that store these keys.
    ///
    /// Each key is a counter, which is incremented first: `WAIT` and `WAITAOF` wait for the last write of their
    /// connection, and return at once if there is none. A batch of duplicates writes nothing, although the first copies
    /// may not be durable yet.
    pub async fn confirm(self, connection: &Connection, counter_keys: &[String]) -> Result<()> {
        let destination = match self {
            Self::Wait(destination) => destination,
            Self::Settings if server_checks::syncs_every_write(&mut connection.clone()).await? => return Ok(()),
            Self::Settings => return Err(StoreError::NotDurable("appendfsync is no longer always".to_owned())),
        };
        // All keys are on the same server, so one of them is enough.
        let keys = if connection.is_one_server() { &counter_keys[..counter_keys.len().min(1)] } else { counter_keys };
        // The keys are waited for concurrently. If several are on one primary, one sync serves all of them.
        try_join_all(keys.iter().map(|key| increment(connection.clone(), key))).await?;
        try_join_all(keys.iter().map(|key| destination.wait(connection.clone(), key))).await.map(drop)
    }
}

impl Destination {
    /// Waits until the writes to the primary that stores `key` have reached the destination.
    async fn wait(self, mut connection: Connection, key: &str) -> Result<()> {
        // `WAITAOF` replies with two numbers: the primary's disk, and the disks of replicas.
        let (name, copies, index, place): (_, &[u32], _, _) = match self {
            Self::Disk => ("WAITAOF", &[1, 0], 0, "on disk"),
            Self::ReplicaDisk => ("WAITAOF", &[0, 1], 1, "on a replica's disk"),
            Self::Replica => ("WAIT", &[1], 0, "on a replica"),
        };
        let mut command = redis::cmd(name);
        command.arg(copies).arg(CONFIRMATION_TIMEOUT.as_millis().to_string());
        let reply = connection.send_to(key, command).await.map_err(|error| match error.code() {
            // The server cannot confirm it, for example because its AOF was disabled.
            Some("ERR") => StoreError::NotDurable(error.to_string()),
            _ => store_error(error),
        })?;
        let confirmed = match reply {
            Value::Array(counts) => counts.into_iter().nth(index).map_or(Ok(0), number)?,
            count => number(count)?,
        };
        if confirmed == 0 {
            return Err(StoreError::NotDurable(format!("the events are not {place} yet")));
        }
        Ok(())
    }
}

async fn increment(mut connection: Connection, key: &str) -> Result<()> {
    let mut command = redis::cmd("INCR");
    command.arg(key);
    connection.send(&command).await.map_err(store_error).map(drop)
}
