//! Has a primary confirm writes with `WAIT` or `WAITAOF`.

use std::time::Duration;

use futures_util::future::try_join_all;
use recadero_core::ids::Partition;
use recadero_core::store::{Result, StoreError};
use redis::{Pipeline, Value};

use crate::connection::reply::number;
use crate::connection::{Connection, Primary, RESPONSE_TIMEOUT, is_command_unavailable, store_error};
use crate::schema::keys::Keys;

/// Time limit for the confirmation by a disk or a replica. The server must reply before the client gives up.
const CONFIRMATION_TIMEOUT: Duration = Duration::from_secs(4);
const _: () = assert!(CONFIRMATION_TIMEOUT.as_millis() < RESPONSE_TIMEOUT.as_millis());

/// A write that leaves nothing behind, and that a full Redis accepts.
pub(crate) const TRIAL_WRITE: &str =
    "#!lua flags=allow-oom\nredis.call('SET', KEYS[1], '')\nreturn redis.call('DEL', KEYS[1])";

/// What the server waits for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Destination {
    /// `WAITAOF 1 0`
    Disk,
    /// `WAITAOF 0 1`
    ReplicaDisk,
    /// `WAIT 1`
    Replica,
}

impl Destination {
    /// Waits until everything that was written over this connection is here, on the primaries that store these keys.
    ///
    /// Each key is a counter, which is incremented first: `WAIT` and `WAITAOF` wait for the last write of their
    /// connection, and return at once if there is none. A batch of duplicates writes nothing, although the first copies
    /// may not be durable yet.
    pub async fn confirm(self, connection: &Connection, counter_keys: &[String]) -> Result<()> {
        let confirm = async |(primary, keys): (Primary, Vec<&str>)| {
            let mut writes = Pipeline::new();
            keys.into_iter().for_each(|key| _ = writes.cmd("INCR").arg(key));
            match self.wait(connection.clone(), &primary, writes).await {
                Ok(true) => Ok(()),
                Ok(false) => Err(StoreError::NotDurable(format!("the events are not {} yet", self.place()))),
                // For example, the AOF was disabled. Events wait in RabbitMQ until that is corrected.
                Err(StoreError::Refused(cause)) => Err(StoreError::NotDurable(cause)),
                Err(error) => Err(error),
            }
        };
        try_join_all(connection.by_primary(counter_keys).into_iter().map(confirm)).await.map(drop)
    }

    /// Tries whether every primary confirms a write.
    pub(super) async fn try_out(self, connection: &Connection, keys: &Keys, partitions: u16) -> Result<()> {
        let try_out = async |(primary, keys): (Primary, Vec<&str>)| {
            let mut write = Pipeline::new();
            write.cmd("EVAL").arg(TRIAL_WRITE).arg(1).arg(keys[0]);
            match self.wait(connection.clone(), &primary, write).await {
                Ok(true) => Ok(()),
                Ok(false) | Err(StoreError::NotDurable(_)) => Err(self.unconfirmed(&primary)),
                Err(StoreError::Refused(cause)) => Err(self.refused(&primary, &cause)),
                Err(error) => Err(error),
            }
        };
        let keys: Vec<String> = (0..partitions).map(|index| keys.of_partition(Partition(index), "trial")).collect();
        try_join_all(connection.by_primary(&keys).into_iter().map(try_out)).await.map(drop)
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
