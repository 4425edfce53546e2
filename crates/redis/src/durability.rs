//! Makes sure that appended events are as durable as `RECADERO_DURABILITY` requires.
//!
//! An operator can change the servers' settings, and another kind of server can take over. So each appender chooses its
//! [`Check`] when it begins, and again every few seconds.
//!
//! - `auto` waits for all replicas; see [`replication`](crate::replication). If a primary has none, it is like `disk`. If
//!   such a primary has no append-only file either, it continues only in an installation that has had replicas. Without
//!   Sentinels or a Cluster, it waits for the disk too: a primary that restarts overwrites its replicas with what it has.
//! - `disk` waits for the sync of the append-only file; see [`disk_sync`].
//! - `replica` uses `WAITAOF 0 1` if the primary supports it, has `appendonly yes`, and does not have `appendfsync no`.
//!   Otherwise it uses `WAIT 1`, until the process restarts. Changes through the API wait as with `auto`.

pub(super) mod disk_sync;
pub(super) mod persistence;
mod wait;

use recadero_core::store::{Result, StoreError};

use self::persistence::{AppendOnlyFile, Persistence, expects_replicas, record_replicas};
use self::wait::Destination;
pub(super) use self::wait::TRIAL_WRITE;
use crate::RedisStore;
use crate::connection::{Connection, Connector, server_checks};
use crate::schema::keys::Keys;

/// What an event must have reached before it is acknowledged to RabbitMQ.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Durability {
    /// The memory of the primary.
    Memory,
    /// The disk of the primary.
    Disk,
    /// One replica, and its disk if the server supports that.
    Replica,
    /// The memory of every replica that is connected or recently was. Without failover, the disk of the primary too.
    Auto,
}

impl Durability {
    /// Whether every command that changes stored data refuses a server that cannot provide it. With `auto`, only the intake does.
    pub(crate) fn is_strict(self) -> bool {
        matches!(self, Self::Disk | Self::Replica)
    }
}

/// How the current primaries provide a durability.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Check {
    /// The reply to a write is enough.
    Reply,
    /// `auto` waits for the replicas that all primaries have.
    AllReplicas,
    /// The same, and for the next sync, because nothing is known to promote a replica.
    AllReplicasAndNextSync,
    /// `auto` continues although a primary has neither its replica nor an append-only file.
    ReplicaMissing,
    /// A write is on disk after the next sync.
    NextSync,
    /// `replica` has the server confirm a write.
    OneReplica(Destination),
}

impl Check {
    /// Asks the primaries, and changes nothing. The error is `Refused` if they cannot provide the durability.
    pub async fn choose(
        connector: &Connector,
        connection: &mut Connection,
        keys: &Keys,
        durability: Durability,
    ) -> Result<Self> {
        match durability {
            Durability::Memory => Ok(Self::Reply),
            Durability::Auto => Self::for_auto(connector, connection, keys).await,
            Durability::Disk => Self::for_disk(connection).await,
            Durability::Replica => Self::for_replica(connection).await,
        }
    }

    async fn for_auto(connector: &Connector, connection: &mut Connection, keys: &Keys) -> Result<Self> {
        let persistence = Persistence::read(connection).await?;
        if persistence.has_replicas {
            if !connector.has_failovers() && persistence.file == AppendOnlyFile::SyncedEverySecond {
                return Ok(Self::AllReplicasAndNextSync);
            }
            return Ok(Self::AllReplicas);
        }
        let cause = match persistence.file {
            AppendOnlyFile::SyncedAtEachWrite => return Ok(Self::Reply),
            AppendOnlyFile::SyncedEverySecond | AppendOnlyFile::SyncIsHidden => return Ok(Self::NextSync),
            _ if expects_replicas(connector, connection, keys).await? => return Ok(Self::ReplicaMissing),
            // A Redis that first learns of the file from its configuration starts empty.
            AppendOnlyFile::Off => {
                "Redis has neither an append-only file nor a replica, so a crash loses the events that wait in it. Run \
                 `CONFIG SET appendonly yes`, and wait until `INFO persistence` shows aof_rewrite_in_progress:0 and \
                 aof_rewrite_scheduled:0. Only then put `appendonly yes` into redis.conf, or Redis restarts empty. To accept \
                 the risk, set RECADERO_DURABILITY=memory."
            }
            AppendOnlyFile::NotSynced => {
                "Redis has no replica and does not always sync its append-only file, so a power failure loses confirmed \
                 events. Run `CONFIG SET appendfsync everysec no-appendfsync-on-rewrite no`, and put both into redis.conf. \
                 To accept the risk, set RECADERO_DURABILITY=memory."
            }
            AppendOnlyFile::Hidden => {
                "Redis shows neither an append-only file nor a replica, and without them a crash loses the events that wait \
                 in it. Allow the commands INFO and CONFIG GET. If your provider hides them, state that Redis has a replica \
                 with RECADERO_DURABILITY=replica. To rely on the provider, set RECADERO_DURABILITY=memory."
            }
        };
        Err(StoreError::Refused(cause.to_owned()))
    }

    async fn for_disk(connection: &mut Connection) -> Result<Self> {
        let needs = match Persistence::read(connection).await?.file {
            AppendOnlyFile::SyncedAtEachWrite => return Ok(Self::Reply),
            AppendOnlyFile::SyncedEverySecond => return Ok(Self::NextSync),
            // The trial shows whether it syncs.
            AppendOnlyFile::SyncIsHidden if server_checks::has_waitaof(connection).await? => return Ok(Self::NextSync),
            AppendOnlyFile::SyncIsHidden => "CONFIG GET, to see that appendfsync is everysec or always",
            AppendOnlyFile::Off | AppendOnlyFile::NotSynced | AppendOnlyFile::Hidden => {
                "appendonly yes, appendfsync always or everysec, and no-appendfsync-on-rewrite no"
            }
        };
        Err(StoreError::Refused(format!("RECADERO_DURABILITY=disk requires {needs}")))
    }

    /// `WAITAOF` never succeeds if the replicas have no append-only file. They usually have the same settings as the
    /// primary, so it is used only if the primary certainly syncs one.
    async fn for_replica(connection: &mut Connection) -> Result<Self> {
        let file = Persistence::read(connection).await?.file;
        let is_synced = matches!(file, AppendOnlyFile::SyncedAtEachWrite | AppendOnlyFile::SyncedEverySecond);
        if is_synced && server_checks::has_waitaof(connection).await? {
            Ok(Self::OneReplica(Destination::ReplicaDisk))
        } else {
            Ok(Self::OneReplica(Destination::Replica))
        }
    }

    /// Tries whether every primary confirms a write as `disk` or `replica` requires. The settings do not show that: a server
    /// may hide them, or refuse a command that it lists. The trial leaves nothing behind.
    ///
    /// # Errors
    /// `Refused` if it cannot work with this server, and `NotDurable` if a replica is missing.
    pub async fn try_out(
        self,
        connection: &mut Connection,
        keys: &Keys,
        partitions: u16,
        durability: Durability,
    ) -> Result<()> {
        let destination = match self {
            Self::OneReplica(destination) => destination,
            Self::NextSync if durability == Durability::Disk && server_checks::has_waitaof(connection).await? => {
                Destination::Disk
            }
            _ => return Ok(()),
        };
        destination.try_out(connection, keys, partitions).await
    }
}

impl RedisStore {
    /// Chooses the check for the current primaries, and takes in what they say about their replicas.
    pub(crate) async fn choose_check(&self, connection: &mut Connection) -> Result<Check> {
        let check = Check::choose(self.connections.connector(), connection, &self.keys, self.durability).await?;
        if let Some(replication) = &self.replication {
            replication.set_unprotected(check == Check::ReplicaMissing);
        }
        match check {
            Check::AllReplicas | Check::AllReplicasAndNextSync => {
                if let Err(error) = record_replicas(connection, &self.keys).await {
                    tracing::debug!(%error, "could not record that Redis has replicas; the next check tries again");
                }
                Ok(check)
            }
            // A process never begins to wait for the disks of replicas, which may have no append-only file although a new
            // primary has one.
            Check::OneReplica(_) => match *self.first_check.get_or_init(|| check) {
                first @ Check::OneReplica(Destination::Replica) => Ok(first),
                _ => Ok(check),
            },
            _ => Ok(check),
        }
    }
}
