//! Appends events over a connection of their own, and waits until they are durable.

mod call;
mod condition_counts;
mod limits;
pub(crate) mod scripts;

use std::collections::BTreeMap;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use futures_util::FutureExt as _;
use futures_util::future::try_join_all;
use recadero_core::flow::batching::fitting_prefix;
use recadero_core::ids::{EventId, Partition, WorkspaceId};
use recadero_core::observe::operation::StoreOperation;
use recadero_core::routing::route::Routing;
use recadero_core::security::sha256;
use recadero_core::store::append::{
    Append, AppendOptions, AppendStore, Appended, Appender, DiskSync, MemoryUsage, ReservedPermits,
};
use recadero_core::store::condition_counts::EndpointCounts;
use recadero_core::store::identity::Stamp;
use recadero_core::store::{Result, StoreError};
use tokio::sync::Mutex;

use self::limits::FullEndpoints;
use self::scripts::CountUnknownIds;
use crate::RedisStore;
use crate::connection::reply::{array, corrupt, optional_string};
use crate::connection::{Connection, aof_repair, server_checks, store_error};
use crate::durability::disk_sync::DiskSyncs;
use crate::durability::{Check, Durability, TRIAL_WRITE};
use crate::maintenance::memory::{self, LimitCheck};
use crate::schema::constants;
use crate::schema::keys::Keys;
use crate::scripts::arguments::Key;

/// The maximum number of events in one call.
const EVENTS_PER_CALL: usize = 256;
/// The maximum number of copies that one call writes, unless a single event has more lanes.
const COPIES_PER_CALL: u64 = 1024;
/// How often an appender checks the settings of the server.
const CHECK_EVERY: Duration = Duration::from_secs(5);

/// The digest by which an event id is remembered.
type IdDigest = [u8; 16];

#[async_trait]
impl AppendStore for RedisStore {
    fn append_format(&self) -> u64 {
        self.registration.format()
    }

    async fn open_appender(&self) -> Result<Box<dyn Appender>> {
        let connection = self.connections.connector().connect().await?;
        Ok(Box::new(RedisAppender::open(self.clone(), connection).await?))
    }

    fn call_group(&self, partition: Partition) -> u16 {
        if self.spans_partitions { 0 } else { partition.0 }
    }

    async fn memory_usage(&self) -> Result<MemoryUsage> {
        let read = async |connection: &mut Connection| memory::read_usage(connection, self.policy.memory_max).await;
        self.timed(StoreOperation::MemoryUsage, self.connections.with_connection(read)).await
    }

    async fn count_conditions(&self, counts: &[EndpointCounts]) -> Result<()> {
        self.timed(StoreOperation::CountConditions, self.add_condition_counts(counts)).await
    }
}

struct RedisAppender {
    store: RedisStore,
    /// `None` after the first error. Cloned for each call, so calls are pipelined.
    connection: Mutex<Option<Connection>>,
    /// The ids that were appended to each partition since everything was durable.
    unconfirmed: Mutex<BTreeMap<Partition, Vec<IdDigest>>>,
    /// The stamps that these appends have left.
    unacknowledged: Mutex<BTreeMap<Partition, Stamp>>,
    /// When the server's settings were checked, in monotonic time.
    checked_at: Mutex<Duration>,
    /// How writes are confirmed, and when that was chosen.
    check: Mutex<Option<(Check, Duration)>>,
    disk_syncs: Mutex<DiskSyncs>,
    limit_check: Mutex<LimitCheck>,
    full_endpoints: Mutex<FullEndpoints>,
}

impl RedisAppender {
    async fn open(store: RedisStore, mut connection: Connection) -> Result<Self> {
        // A server that is loading its data answers questions about its settings, but not this.
        connection.send(&redis::cmd("PING")).await.map_err(store_error)?;
        check_server(&mut connection, &store.keys).await?;
        let checked_at = Mutex::new(store.clock.monotonic());
        let (unconfirmed, limit_check, full_endpoints) = Default::default();
        Ok(Self {
            store,
            connection: Mutex::new(Some(connection)),
            unconfirmed,
            unacknowledged: Mutex::default(),
            checked_at,
            check: Mutex::default(),
            disk_syncs: Mutex::default(),
            limit_check,
            full_endpoints,
        })
    }

    /// Refuses events if a server has reached a limit that it does not enforce itself.
    async fn check_limit(&self, events: &[Append]) -> Result<()> {
        let Some(limit) = self.store.policy.memory_max else { return Ok(()) };
        let (bytes, now) = (events.iter().map(|event| event.body.len() as u64).sum(), self.store.clock.monotonic());
        let mut connection = self.connection().await?;
        let checked = self.limit_check.lock().await.check(&mut connection, limit, bytes, now).await;
        self.close_on_error(checked).await
    }

    /// Checks the server's settings from time to time, because somebody may have changed them.
    async fn check_server(&self) -> Result<()> {
        let now = self.store.clock.monotonic();
        let mut checked_at = self.checked_at.lock().await;
        if now.saturating_sub(*checked_at) >= CHECK_EVERY {
            *checked_at = now;
            let mut connection = self.connection().await?;
            self.close_on_error(check_server(&mut connection, &self.store.keys).await).await?;
        }
        Ok(())
    }

    /// How writes are confirmed. That depends on the server's settings, so it is chosen again from time to time.
    async fn check(&self, mut connection: Connection) -> Result<Check> {
        let now = self.store.clock.monotonic();
        let mut chosen = self.check.lock().await;
        if let Some((check, chosen_at)) = *chosen
            && now.saturating_sub(chosen_at) < CHECK_EVERY
        {
            return Ok(check);
        }
        let check = self.store.choose_check(&mut connection).await.map_err(|error| match error {
            // Events wait in RabbitMQ until somebody corrects the settings.
            StoreError::Refused(cause) => StoreError::NotDurable(cause),
            error => error,
        })?;
        *chosen = Some((check, now));
        Ok(check)
    }

    /// Waits for the replicas that must have the events. Returns the sync that they still have to wait for.
    async fn confirm(&self, unconfirmed: &BTreeMap<Partition, Vec<IdDigest>>) -> Result<Option<DiskSync>> {
        let keys = self.store.counter_keys(unconfirmed.keys().copied());
        // A Cluster redirects to its new primaries, so the error can say how many events they lack.
        let redirected = self.connection.lock().await.clone().filter(|it| it.is_outdated() && !it.is_one_server());
        if let Some(connection) = redirected {
            self.check_known(&connection, unconfirmed).await?;
        }
        let connection = self.connection().await?;
        let mut has_replicas = false;
        if self.store.durability == Durability::Auto
            && let Some(replication) = self.store.replication.as_ref().filter(|replication| replication.is_needed())
        {
            replication.confirm(self.store.connections.connector(), &connection, &keys).await?;
            has_replicas = true;
        }
        let check = self.check(connection.clone()).await?;
        if let Check::OneReplica(destination) = check {
            destination.confirm(&connection, &keys).await?;
            has_replicas = true;
        }
        if has_replicas && !connection.is_one_server() {
            self.check_known(&connection, unconfirmed).await?;
        }
        if !matches!(check, Check::NextSync | Check::AllReplicasAndNextSync) {
            return Ok(None);
        }
        Ok(Some(self.disk_syncs.lock().await.next(&connection).boxed()))
    }

    async fn connection(&self) -> Result<Connection> {
        let closed = || StoreError::Unavailable("this appender was closed by an earlier error".to_owned());
        let connection = self.connection.lock().await.clone().ok_or_else(closed)?;
        match connection.is_outdated() {
            true => Err(StoreError::Unavailable("another server has become the primary".to_owned())),
            false => Ok(connection),
        }
    }

    /// Closes the appender if the result is an error.
    async fn close_on_error<T>(&self, result: Result<T>) -> Result<T> {
        let Err(error) = result else { return result };
        let connection = self.connection.lock().await.take();
        Err(match connection {
            Some(connection) => error.with_address(connection.address()),
            None => error,
        })
    }

    /// Checks that the current primaries know the events. In a Cluster, a replica without them may have become a primary
    /// and may have handed the role back, without any connection being closed.
    async fn check_known(
        &self,
        connection: &Connection,
        unconfirmed: &BTreeMap<Partition, Vec<IdDigest>>,
    ) -> Result<()> {
        let unknown = unconfirmed.iter().filter(|(_, ids)| !ids.is_empty()).map(async |(partition, ids)| {
            let hashes = self.store.keys.ids(*partition).map(Key).collect();
            let digests = ids.iter().map(|id| Bytes::copy_from_slice(id)).collect();
            self.store.call(&CountUnknownIds { hashes, digests }).run(&mut connection.clone()).await
        });
        match try_join_all(unknown).await?.iter().sum() {
            0 => Ok(()),
            lost => Err(StoreError::NotDurable(format!("another primary took over and lacks {lost} events"))),
        }
    }
}

#[async_trait]
impl Appender for RedisAppender {
    async fn routings(&self, workspaces: &[WorkspaceId]) -> Result<Vec<(WorkspaceId, Routing)>> {
        let mut commands = redis::Pipeline::with_capacity(workspaces.len());
        for workspace in workspaces {
            let key = self.store.keys.workspace(self.store.partition(workspace), workspace);
            commands.cmd("HMGET").arg(key).arg("routing").arg("added_routes");
        }
        let read = async { self.connection().await?.send_all(&commands).await.map_err(store_error) };
        let routing = |(workspace, fields): (&WorkspaceId, _)| -> Result<_> {
            let parts = array(fields)?.into_iter().map(optional_string).collect::<Result<Vec<_>>>()?;
            Ok((workspace.clone(), read_routing(&parts.into_iter().flatten().collect::<String>())?))
        };
        match self.store.timed(StoreOperation::Routing, read).await {
            // The append finds out which workspace is damaged.
            Err(StoreError::Refused(_)) => Ok(Vec::new()),
            replies => Ok(workspaces.iter().zip(self.close_on_error(replies).await?).flat_map(routing).collect()),
        }
    }

    async fn append(&self, events: &[Append], permits: ReservedPermits, options: &AppendOptions) -> Result<Appended> {
        let append = async {
            self.check_server().await?;
            self.check_limit(events).await?;
            let mut appended = Appended::default();
            for group in groups(events) {
                let count = permits.count.saturating_sub(appended.pre_leases.len());
                self.append_group(group, ReservedPermits { count, ..permits }, options, &mut appended).await?;
            }
            appended.dropped.sort();
            Ok(appended)
        };
        self.store.timed(StoreOperation::Append, append).await
    }

    async fn persist(&self) -> Result<Option<DiskSync>> {
        let stamps = std::mem::take(&mut *self.unacknowledged.lock().await);
        let unconfirmed = std::mem::take(&mut *self.unconfirmed.lock().await);
        let mut sync = None;
        if self.store.durability != Durability::Memory {
            let confirmed = self.store.timed(StoreOperation::Persist, self.confirm(&unconfirmed)).await;
            sync = self.close_on_error(confirmed).await?;
        }
        let Some(sync) = sync else {
            self.store.identities.note_acknowledged(stamps);
            return Ok(None);
        };
        let identities = self.store.identities.clone();
        let synced = async move {
            sync.await?;
            identities.note_acknowledged(stamps);
            Ok(())
        };
        Ok(Some(synced.boxed()))
    }

    async fn try_write(&self) -> Result<()> {
        self.check_limit(&[]).await?;
        let connection = self.connection().await?;
        // One partition stands for a single server. On a Cluster, the workspaces of a queue are on all primaries.
        let count = if self.store.spans_partitions { 1 } else { self.store.partitions };
        let write = async |partition: Partition| {
            self.unconfirmed.lock().await.entry(partition).or_default();
            let key = self.store.keys.of_partition(partition, "trial");
            connection.clone().send(redis::cmd("EVAL").arg(TRIAL_WRITE).arg(1).arg(key)).await.map_err(store_error)
        };
        self.close_on_error(try_join_all((0..count).map(Partition).map(write)).await).await?;
        self.persist().await.map(drop)
    }
}

/// Reads the routing of a workspace. An empty text stands for one that was never set.
pub(super) fn read_routing(stored: &str) -> Result<Routing> {
    match &*crate::admin::routing_text::with_added_routes(stored)? {
        "" => Ok(Routing { version: constants::FIRST_ROUTING_VERSION, ..Routing::default() }),
        json => serde_json::from_str(json).map_err(|_| corrupt("a routing")),
    }
}

/// An unsuitable setting is a temporary error here: events wait in RabbitMQ until somebody corrects it.
async fn check_server(connection: &mut Connection, keys: &Keys) -> Result<()> {
    server_checks::check_eviction_policy(connection).await.map_err(|error| match error {
        StoreError::Refused(reason) => StoreError::Unavailable(reason),
        error => error,
    })?;
    if let Err(error) = aof_repair::rewrite_aof_after_restart(connection, keys.run_id()).await {
        // Events can be appended all the same.
        tracing::debug!(%error, "could not request a rewrite of the append-only file; will try again");
    }
    Ok(())
}

pub(super) fn id_digest(workspace: &WorkspaceId, event: &EventId) -> IdDigest {
    let hash = sha256::digest(&[workspace.as_str().as_bytes(), &[0], event.as_str().as_bytes()]);
    let mut digest = IdDigest::default();
    digest.copy_from_slice(&hash[..size_of::<IdDigest>()]);
    digest
}

/// Splits events into groups that one call can take.
fn groups(events: &[Append]) -> Vec<&[Append]> {
    let mut groups = Vec::new();
    let mut rest = events;
    while !rest.is_empty() {
        let copies = rest.iter().take(EVENTS_PER_CALL).map(|event| event.lanes.len() as u64);
        let (group, others) = rest.split_at(fitting_prefix(copies, COPIES_PER_CALL));
        groups.push(group);
        rest = others;
    }
    groups
}
