//! Makes sure that appended events are as durable as `RECADERO_DURABILITY` requires.

pub(super) mod required;

use std::time::Duration;

use futures_util::future::try_join_all;
use recadero_core::ids::Partition;
use recadero_core::store::{Result, StoreError};
use redis::{Pipeline, Value};
use tokio::time::Instant;

use crate::connection::reply::number;
use crate::connection::{Connection, Primary, RESPONSE_TIMEOUT, is_command_unavailable, server_checks, store_error};
use crate::schema::keys::Keys;

/// Time limit for the confirmation by a disk or a replica. The server must reply before the client gives up.
const CONFIRMATION_TIMEOUT: Duration = Duration::from_secs(4);
const _: () = assert!(CONFIRMATION_TIMEOUT.as_millis() < RESPONSE_TIMEOUT.as_millis());

/// With `appendfsync everysec`, two writes in a row cannot both be synced in less time.
const TWO_SYNCS_MIN: Duration = Duration::from_millis(900);

/// With `appendfsync everysec`, the sync of a write has begun after this time, unless an earlier sync still lasts.
const SYNC_BEGUN_AFTER: Duration = Duration::from_millis(1_200);

/// A write that leaves nothing behind, and that a full Redis accepts.
pub(super) const TRIAL_WRITE: &str =
    "#!lua flags=allow-oom\nredis.call('SET', KEYS[1], '')\nreturn redis.call('DEL', KEYS[1])";

/// What an event must have reached before it is acknowledged to RabbitMQ.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Durability {
    /// The memory of the primary.
    Memory,
    /// The disk of the primary.
    Disk,
    /// One replica, and its disk if the server supports that.
    Replica,
    /// The memory of the primary, and of every replica that is connected or recently was.
    Auto,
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
        if matches!(durability, Durability::Memory | Durability::Auto) {
            return Ok(None);
        }
        let appendonly = server_checks::setting(connection, "appendonly").await?;
        let may_have_aof = appendonly.as_ref().is_none_or(|values| values.iter().all(|value| value == "yes"));
        let has_waitaof = may_have_aof && server_checks::has_waitaof(connection).await?;
        let never_syncs = server_checks::setting(connection, "appendfsync").await?.is_some_and(|it| it.contains("no"));
        let has_waitaof = has_waitaof && !never_syncs;
        match durability {
            Durability::Disk if has_waitaof => Ok(Some(Self::Wait(Destination::Disk))),
            Durability::Disk if server_checks::syncs_every_write(connection).await? => Ok(Some(Self::Settings)),
            Durability::Disk => Err(StoreError::Refused(
                "RECADERO_DURABILITY=disk requires appendonly yes, and appendfsync always or, with Redis 7.2 (WAITAOF), \
                 everysec"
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
        let confirm = async |(primary, keys): (Primary, Vec<&str>)| {
            let mut writes = Pipeline::new();
            keys.into_iter().for_each(|key| _ = writes.cmd("INCR").arg(key));
            match destination.wait(connection.clone(), &primary, writes).await {
                Ok(true) => Ok(()),
                Ok(false) => Err(StoreError::NotDurable(format!("the events are not {} yet", destination.place()))),
                // For example, the AOF was disabled. Events wait in RabbitMQ until that is corrected.
                Err(StoreError::Refused(cause)) => Err(StoreError::NotDurable(cause)),
                Err(error) => Err(error),
            }
        };
        try_join_all(connection.by_primary(counter_keys).into_iter().map(confirm)).await.map(drop)
    }

    /// Tries whether every primary confirms a write. The settings do not show that: a server may hide them, or refuse a
    /// command that it lists.
    ///
    /// # Errors
    /// `Refused` if it cannot work with this server, and `NotDurable` if a replica is missing.
    pub async fn try_out(self, connection: &Connection, keys: &Keys, partitions: u16) -> Result<()> {
        let Self::Wait(destination) = self else { return Ok(()) };
        let try_out =
            async |(primary, keys): (Primary, Vec<&str>)| destination.try_out(connection, &primary, keys[0]).await;
        let keys = trial_keys(keys, partitions);
        try_join_all(connection.by_primary(&keys).into_iter().map(try_out)).await.map(drop)
    }
}

/// Tries whether `WAITAOF` of any primary confirms writes that are not on disk. With `appendfsync everysec`, Valkey 9.1
/// and some versions of Redis do that whenever no sync is in progress or due. Their reply is true for the writes that are
/// older than [`SYNC_BEGUN_AFTER`].
async fn try_early_confirmation(connection: &Connection, trial_keys: &[String]) -> Result<bool> {
    let confirms_early = async |(primary, keys): (Primary, Vec<&str>)| -> Result<bool> {
        let began = Instant::now();
        for _ in 0..2 {
            Destination::Disk.try_out(connection, &primary, keys[0]).await?;
            if began.elapsed() >= TWO_SYNCS_MIN {
                return Ok(false);
            }
        }
        Ok(true)
    };
    Ok(try_join_all(connection.by_primary(trial_keys).into_iter().map(confirms_early)).await?.contains(&true))
}

/// A key for [`TRIAL_WRITE`] in each partition.
fn trial_keys(keys: &Keys, partitions: u16) -> Vec<String> {
    (0..partitions).map(|index| keys.of_partition(Partition(index), "trial")).collect()
}

impl Destination {
    /// Tries whether a primary confirms a write to one of its keys.
    async fn try_out(self, connection: &Connection, primary: &Primary, key: &str) -> Result<()> {
        let mut write = Pipeline::new();
        write.cmd("EVAL").arg(TRIAL_WRITE).arg(1).arg(key);
        match self.wait(connection.clone(), primary, write).await {
            Ok(true) => Ok(()),
            Ok(false) | Err(StoreError::NotDurable(_)) => Err(self.unconfirmed(primary)),
            Err(StoreError::Refused(cause)) => Err(self.refused(primary, &cause)),
            Err(error) => Err(error),
        }
    }

    /// Sends writes to a primary, and returns whether they have reached the destination in time. The error is `Refused`
    /// if the server cannot wait for that.
    async fn wait(self, mut connection: Connection, primary: &Primary, mut commands: Pipeline) -> Result<bool> {
        // `WAITAOF` replies with two numbers: the primary's disk, and the disks of replicas.
        let (name, copies, index): (_, &[u32], _) = match self {
            Self::Disk => ("WAITAOF", &[1, 0], 0),
            Self::ReplicaDisk => ("WAITAOF", &[0, 1], 1),
            Self::Replica => ("WAIT", &[1], 0),
        };
        commands.cmd(name).arg(copies).arg(CONFIRMATION_TIMEOUT.as_millis().to_string());
        let mut replies = connection.send_all_to(primary, commands).await.map_err(store_error)?;
        let reply = replies.pop().unwrap_or(Ok(Value::Nil));
        replies.into_iter().try_for_each(|write| write.map(drop).map_err(store_error))?;
        let reply = reply.map_err(|error| match error.code() == Some("ERR") || is_command_unavailable(&error) {
            true => StoreError::Refused(format!("{name} is refused: {}", error.to_string().trim())),
            false => store_error(error),
        })?;
        let confirmed = match reply {
            Value::Array(counts) => counts.into_iter().nth(index).map_or(Ok(0), number)?,
            count => number(count)?,
        };
        Ok(confirmed > 0)
    }

    fn place(self) -> &'static str {
        match self {
            Self::Disk => "on disk",
            Self::ReplicaDisk => "on a replica's disk",
            Self::Replica => "on a replica",
        }
    }

    /// The error of a trial that the server did not confirm in time.
    fn unconfirmed(self, Primary { address, .. }: &Primary) -> StoreError {
        let cause =
            format!("a write to {address} was not {} within {} s", self.place(), CONFIRMATION_TIMEOUT.as_secs());
        let advice = match self {
            Self::Disk => {
                let advice = "set appendfsync to everysec or always, and check the disk";
                return StoreError::Refused(format!("RECADERO_DURABILITY=disk cannot work: {cause}; {advice}"));
            }
            Self::ReplicaDisk => "connect a replica with appendonly yes and appendfsync everysec",
            Self::Replica => "connect a replica",
        };
        StoreError::NotDurable(format!(
            "RECADERO_DURABILITY=replica acknowledges no event: {cause}; {advice}, or use auto"
        ))
    }

    /// The error of a trial that the server refused.
    fn refused(self, Primary { address, .. }: &Primary, cause: &str) -> StoreError {
        let (value, needs) = match self {
            Self::Disk => ("disk", "appendonly yes and WAITAOF"),
            Self::ReplicaDisk => ("replica", "WAITAOF"),
            Self::Replica => ("replica", "WAIT"),
        };
        StoreError::Refused(format!(
            "RECADERO_DURABILITY={value} requires {needs} on {address}, or else use auto: {cause}"
        ))
    }
}
