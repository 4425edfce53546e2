//! Appends events over a connection of their own, and waits until they are durable.

mod limits;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use futures_util::future::{join, try_join_all};
use recadero_core::batching::fitting_prefix;
use recadero_core::ids::{EndpointId, EventId, Partition, WorkspaceId};
use recadero_core::observe::operation::StoreOperation;
use recadero_core::routing::route::Routing;
use recadero_core::sha256;
use recadero_core::store::append::{
    Append, AppendOutcome, AppendStore, Appended, Appender, KeptTypes, MemoryUsage, PreLease, ReservedPermits,
};
use recadero_core::store::condition_counts::EndpointCounts;
use recadero_core::store::format::FORMAT_ID_CONTENTS;
use recadero_core::store::identity::Stamp;
use recadero_core::store::{Result, StoreError};
use tokio::sync::Mutex;

use self::limits::FullEndpoints;
use crate::connection::{Connection, ScriptCall, aof_repair, server_checks, store_error};
use crate::durability::SYNC_BEGUN_AFTER;
use crate::frame::{Frame, number as to_number};
use crate::keys::Keys;
use crate::lease::token_bytes;
use crate::memory::{self, LimitCheck};
use crate::record::Record;
use crate::reply::{array, array_of, bytes, corrupt, number, small_number, string};
use crate::schema::{AppendArguments, AppendedEvent, PreLeaseReply, constants};
use crate::{RedisStore, event, scripts};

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

    /// Appends events in one call, and adds the result.
    async fn append_group(
        &self,
        events: &[Append],
        permits: ReservedPermits,
        kept: &KeptTypes,
        appended: &mut Appended,
    ) -> Result<()> {
        let (mut call, frame) = self.append_call(events, permits, kept, &appended.routings);
        let expected = self.store.expect_appends(&mut call, frame.partitions());
        let connection = self.connection().await?;
        let trims = self.expected_trims(events).await;
        let (reply, trimmed) = join(call.run(&mut connection.clone()), limits::run_all(trims, &connection)).await;
        let [outcomes, now_ms, ready, pre_leases, beyond_limits, routings, stored_until, appends] =
            array_of(self.close_on_error(reply).await?)?;
        let stamps = self.store.note_appends(expected, appends)?;
        self.unacknowledged.lock().await.extend(stamps);
        let letters = bytes(outcomes)?;
        let conflicts = letters.iter().enumerate().filter(|(_, letter)| **letter == constants::APPEND_CONFLICT);
        appended.conflicts.extend(conflicts.map(|(position, _)| appended.outcomes.len() + position));
        let outcomes = letters.into_iter().map(outcome).collect::<Result<Vec<_>>>()?;
        if self.store.durability_check.is_some() || self.store.replication.is_some() {
            let mut unconfirmed = self.unconfirmed.lock().await;
            // The final part is accepted only after the others, so it is enough to confirm that one.
            for (event, _) in events.iter().zip(&outcomes).filter(|(_, outcome)| outcome.is_final()) {
                unconfirmed
                    .entry(self.store.partition(&event.workspace))
                    .or_default()
                    .push(id_digest(&event.workspace, &event.id));
            }
        }
        for partial in array(stored_until)? {
            let [position, endpoint] = array_of(partial)?;
            let position = appended.outcomes.len() + small_number(position)? as usize;
            appended.stored_until.push((position, EndpointId::trusted(string(endpoint)?)));
        }
        appended.outcomes.extend(outcomes);
        appended.ready.extend(self.store.lanes(ready)?);
        let now_ms = number(now_ms)?;
        let pre_leases = bytes(pre_leases)?;
        let mut rest = &pre_leases[..];
        while !rest.is_empty() {
            let lease = PreLeaseReply::decode(&mut rest).ok_or_else(|| corrupt("a lease"))?;
            let event = events.get(lease.event as usize).ok_or_else(|| corrupt("a lease"))?;
            let lane = event.lanes.iter().find(|lane| frame.lane_number(lane) == lease.lane);
            appended.pre_leases.push(PreLease {
                lane: lane.cloned().ok_or_else(|| corrupt("a lease"))?,
                token: permits.token,
                seq: lease.seq,
                enable_epoch: lease.enable_epoch,
                config_version: lease.config_version,
                event: Arc::new(event.queued_event(now_ms)),
            });
        }
        self.enforce_limits(beyond_limits, trimmed, appended).await?;
        for routing in array(routings)? {
            let [workspace, routing] = array_of(routing)?;
            let workspace = WorkspaceId::trusted(string(workspace)?);
            if appended.routings.iter().all(|(known, _)| *known != workspace) {
                appended.routings.push((workspace, read_routing(&string(routing)?)?));
            }
        }
        Ok(())
    }

    /// The call for a group of events, without its last argument. `outdated` has the workspaces of which an earlier group had events that were
    /// ignored.
    fn append_call<'a>(
        &self,
        events: &'a [Append],
        permits: ReservedPermits,
        kept: &KeptTypes,
        outdated: &[(WorkspaceId, Routing)],
    ) -> (ScriptCall, Frame<'a>) {
        let mut frame = self.store.frame();
        for event in events {
            frame.add_workspace(&event.workspace);
            event.lanes.iter().for_each(|lane| frame.add_lane(lane));
        }
        let frame = frame.sorted();
        let mut call = self.store.call(&scripts::APPEND, &frame);
        let mut header = Vec::new();
        let permits = AppendArguments {
            token: token_bytes(permits.token),
            permits: u32::try_from(permits.count).unwrap_or(u32::MAX),
            events: to_number(events.len()).into(),
            writes_sets: (self.store.append_format() < FORMAT_ID_CONTENTS).into(),
        };
        permits.encode(&mut header);
        for events in events.chunk_by(|a, b| self.store.partition(&a.workspace) == self.store.partition(&b.workspace)) {
            header.extend_from_slice(&to_number(events.len()).to_be_bytes());
            for event in events {
                // No event may overtake one that was ignored. Version 0 is never the current one.
                let is_outdated = outdated.iter().any(|(workspace, _)| *workspace == event.workspace);
                let appended = AppendedEvent {
                    workspace: frame.workspace_number(&event.workspace),
                    routing_version: if is_outdated { 0 } else { event.routing_version },
                    bytes: u32::try_from(event.body.len()).unwrap_or(u32::MAX),
                    content: event.content_digest(),
                    lanes: to_number(event.lanes.len()),
                    is_recorded: kept.is_recorded(event).into(),
                    part_after: event.part.after.as_ref().map(EndpointId::to_string).unwrap_or_default(),
                    part_until: event.part.until.as_ref().map(EndpointId::to_string).unwrap_or_default(),
                };
                appended.encode(&mut header);
                for lane in &event.lanes {
                    header.extend_from_slice(&frame.lane_number(lane).to_be_bytes());
                }
            }
        }
        call.arg(header);
        for event in events {
            call.arg(id_digest(&event.workspace, &event.id).to_vec());
        }
        for event in events.iter().filter(|event| kept.is_recorded(event)) {
            call.arg(event::encode(event)).arg(self.store.stored_body(&event.workspace, &event.id, &event.body));
        }
        (call, frame)
    }

    /// Checks that the current primaries know the events. In a Cluster, a replica without them may have become a primary
    /// and may have handed the role back, without any connection being closed.
    async fn check_known(
        &self,
        connection: &Connection,
        unconfirmed: &BTreeMap<Partition, Vec<IdDigest>>,
    ) -> Result<()> {
        let unknown = unconfirmed.iter().filter(|(_, ids)| !ids.is_empty()).map(async |(partition, ids)| {
            let keys = self.store.keys.ids(*partition).collect();
            let arguments = ids.iter().map(|id| Bytes::copy_from_slice(id)).collect();
            let call = ScriptCall { script: &scripts::COUNT_UNKNOWN_IDS, keys, arguments };
            number(call.run(&mut connection.clone()).await?)
        });
        match try_join_all(unknown).await?.iter().sum() {
            0 => Ok(()),
            lost => Err(StoreError::NotDurable(format!("another primary took over and lacks {lost} events"))),
        }
    }
}

#[async_trait]
impl Appender for RedisAppender {
    async fn append(&self, events: &[Append], permits: ReservedPermits) -> Result<Appended> {
        self.append_and_keep(events, permits, &KeptTypes::default()).await
    }

    async fn append_and_keep(&self, events: &[Append], permits: ReservedPermits, kept: &KeptTypes) -> Result<Appended> {
        let append = async {
            self.check_server().await?;
            self.check_limit(events).await?;
            let mut appended = Appended::default();
            for group in groups(events) {
                let count = permits.count.saturating_sub(appended.pre_leases.len());
                self.append_group(group, ReservedPermits { count, ..permits }, kept, &mut appended).await?;
            }
            appended.dropped.sort();
            Ok(appended)
        };
        self.store.timed(StoreOperation::Append, append).await
    }

    async fn persist(&self) -> Result<()> {
        let stamps = std::mem::take(&mut *self.unacknowledged.lock().await);
        let unconfirmed = std::mem::take(&mut *self.unconfirmed.lock().await);
        let replication = self.store.replication.as_ref().filter(|replication| replication.is_needed());
        if self.store.durability_check.is_none() && replication.is_none() {
            self.store.identities.note_acknowledged(stamps);
            return Ok(());
        }
        let persist = async {
            let keys = self.store.counter_keys(unconfirmed.keys().copied());
            // A Cluster redirects to its new primaries, so the error can say how many events they lack.
            let redirected = self.connection.lock().await.clone().filter(|it| it.is_outdated() && !it.is_one_server());
            if let Some(connection) = redirected {
                self.check_known(&connection, &unconfirmed).await?;
            }
            let connection = self.connection().await?;
            if let Some(check) = self.store.durability_check {
                if self.store.confirms_early.load(Ordering::Relaxed) && !keys.is_empty() {
                    tokio::time::sleep(SYNC_BEGUN_AFTER).await;
                }
                check.confirm(&connection, &keys).await?;
            } else if let Some(replication) = replication {
                replication.confirm(self.store.connections.connector(), &connection, &keys).await?;
            }
            if connection.is_one_server() { Ok(()) } else { self.check_known(&connection, &unconfirmed).await }
        };
        self.close_on_error(self.store.timed(StoreOperation::Persist, persist).await).await?;
        self.store.identities.note_acknowledged(stamps);
        Ok(())
    }
}

/// Reads the routing of a workspace. An empty text stands for one that was never set.
pub(super) fn read_routing(stored: &str) -> Result<Routing> {
    match &*crate::routing_text::with_added_routes(stored)? {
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

fn outcome(letter: u8) -> Result<AppendOutcome> {
    match letter {
        constants::APPEND_STORED => Ok(AppendOutcome::Stored),
        constants::APPEND_PARTIAL => Ok(AppendOutcome::Partial),
        constants::APPEND_DUPLICATE | constants::APPEND_CONFLICT => Ok(AppendOutcome::Duplicate),
        constants::APPEND_UNMATCHED => Ok(AppendOutcome::Unmatched),
        constants::APPEND_OUTDATED => Ok(AppendOutcome::Outdated),
        _ => Err(corrupt("the result of an append")),
    }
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
