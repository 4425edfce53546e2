//! The store in Redis or Valkey, for production.
//!
//! Each operation is a Lua script over the keys of one partition, or of several on a single server. It is therefore
//! atomic, and usually needs one round trip. An operation that is too large for one call takes several bounded steps.
//!
//! Where to start:
//!
//! - `schema` declares what is stored: keys, records and constants. A lane is a `LaneRecord` and a list of events,
//!   which `lanes/queue.lua` describes.
//! - Each trait of the store is implemented in the module of its name, such as `append` and `lease`. Its folder has its
//!   scripts, one file for each operation, and their arguments and replies in `scripts.rs`.
//! - Lua that scripts share is in the folder of its subject too, such as `lanes`, `dropped`, `logs`, `health` and
//!   `memory_pressure`. `scripts` explains how a script is put together.
//! - `connection` reaches the servers. `durability` and `replication` wait until a write is safe.
//! - `membership::format` says which releases can use the data, and [`migrate`] brings it to the newest format.
//! - `identity` notices that the data is lost, continues with other data, and keeps numbers unique
//!   when a failover has lost the last writes.
//!
//! # What an event costs
//!
//! The number of commands does not grow with the data. An event for several endpoints is stored and routed once, and no
//! script goes through a workspace's other endpoints or a lane's backlog. Lanes share calls. If one lane makes a call
//! fail, the call's parts are repeated one by one.
//!
//! | step | round trips |
//! |---|---|
//! | append | 1 for up to 512 copies of events, or 128 lanes; 2 if other processes own some of their partitions |
//! | read unknown routings | 1 before the append, without a script |
//! | acknowledge to RabbitMQ | at most 1 per batch; small batches within 10 ms share one |
//! | claim, commit | 1 each for up to 32 lanes; no claim after a pre-lease |
//! | read the next events | none: they come with the reply to a commit, up to 16 of a lane |
//! | drop the oldest events of a full backlog | none: that call follows the append without waiting for its reply |
//!
//! # Change the store
//!
//! `CONTRIBUTING.md` has the steps.
//!
//! Two releases share the data during an upgrade. What the previous one does with an addition decides whether the
//! addition needs a new format:
//!
//! | addition | the previous release |
//! |---|---|
//! | a key or a hash field | keeps it |
//! | a JSON field, or one at the end of a stored binary record | keeps it |
//! | a word at the end of an event's metadata, beginning with a letter | keeps it |
//! | a reason, an action or a channel | leaves out that row |
//!
//! # Write a migration
//!
//! 1. Once per release, raise `FORMAT_NEWEST` and `FORMAT_PREVIOUS` in `crates/core/src/store/format.rs`. Delete the checks
//!    for the format that is no longer served, but no reader of its records.
//! 2. Write the new data only if `store.format()` allows it, and keep reading the old. A request calls
//!    `Service::require_format`. An option warns at the start and stays off. List the feature in the changelog.
//! 3. If old data can stay where it is, `migrate` already raises the number. Otherwise add a step to `Migration::run`,
//!    as for format 1: bounded reads, writes through a `Writer`, and a comparison of counts before the number is set.
//! 4. Add a dump of the previous release to `tests/releases`, and run `tests/tools/upgrade` against it.

#![warn(clippy::print_stdout, clippy::print_stderr)]

mod admin;
mod append;
mod audit;
mod connection;
mod durability;
mod encoding;
mod encryption;
mod ephemeral;
mod failures;
mod identity;
mod inspect;
mod journal;
mod lanes;
mod lease;
mod logs;
mod maintenance;
mod membership;
pub mod migrate;
mod open;
mod outbox;
mod queries;
mod replays;
mod replication;
mod scans;
mod schema;
mod scripts;
mod spill;

use crate::connection::Connection;
use std::collections::BTreeSet;
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use parking_lot::Mutex;
use recadero_core::ids::LaneId;
use recadero_core::ids::{Partition, WorkspaceId};
use recadero_core::leases::clock_steps::ClockWatch;
use recadero_core::observe::operation::StoreOperation;
use recadero_core::observe::telemetry::{Telemetry, TelemetryEvent};
use recadero_core::process::clock::Clock;
use recadero_core::settings::policy::Policy;
use recadero_core::store::format::FORMAT_REPORTS;
use recadero_core::store::{AppendStore, Result};
use redis::Cmd;
use tokio_util::sync::DropGuard;

use self::admin::writers::Writers;
use self::connection::reply::{array, string};
pub use self::connection::{Access, Address};
use self::connection::{ConnectionPool, ScriptCall};
use self::durability::Check;
pub use self::durability::Durability;
pub use self::encryption::reencrypt::Rotation;
pub use self::encryption::{Encryption, EncryptionKey};
use self::failures::Failures;
use self::identity::Identities;
pub use self::identity::adoption::Adoption;
pub use self::identity::survey::{Survey, survey};
pub use self::inspect::{MissingSettings, inspect, missing_settings};
use self::maintenance::borrowing::LimitReadings;
use self::membership::format::Registration;
use self::membership::interventions::KnownInterventions;
pub use self::open::Options;
use self::replication::Replication;
use self::schema::keys::Keys;
use self::scripts::Call;
use self::scripts::arguments::{Context, Key};
use self::scripts::frame::{Frame, Layout};
use self::scripts::replies::Reply;
pub use self::scripts::{Script, scripts};

/// The store in Redis. Clones share its connections.
#[derive(Clone)]
pub struct RedisStore {
    keys: Keys,
    connections: ConnectionPool,
    policy: Arc<Policy>,
    /// The record `policy`, without and with journals. Each is there for the formats before and from [`FORMAT_REPORTS`].
    policy_arguments: [[Bytes; 2]; 2],
    partitions: u16,
    encryption: Encryption,
    registration: Registration,
    known_interventions: Arc<KnownInterventions>,
    identities: Arc<Identities>,
    /// Whether one call may use the keys of several partitions.
    spans_partitions: bool,
    /// False only in tests: see [`Self::without_fast_paths`].
    tries_fast_paths: bool,
    durability: Durability,
    /// The check that was chosen first for the durability `replica`.
    first_check: Arc<OnceLock<Check>>,
    /// Confirms the changes of users with the durabilities `auto` and `replica`, and appends with `auto`.
    replication: Option<Arc<Replication>>,
    _watch: Arc<DropGuard>,
    failures: Arc<Failures>,
    writers: Writers,
    scans: Arc<scans::Scans>,
    clock: Clock,
    /// Replaces the server's time in scripts. Only tests set it.
    script_clock: Option<Clock>,
    clock_watch: Arc<Mutex<ClockWatch>>,
    limit_readings: Arc<LimitReadings>,
    /// Events of full dropped lists that maintenance has counted, and nobody has taken yet.
    overflowed: Arc<AtomicU64>,
    /// Endpoints with a move that maintenance has found, and nobody has taken yet.
    due_moves: Arc<Mutex<BTreeSet<maintenance::EndpointPath>>>,
    telemetry: Telemetry,
}

impl RedisStore {
    fn partition(&self, workspace: &WorkspaceId) -> Partition {
        Partition::of(workspace, self.partitions)
    }

    /// What the included files of a script read.
    fn context(&self) -> Context {
        let now = self.script_clock.as_ref().map_or_else(Bytes::new, |clock| clock.unix_ms().to_string().into());
        let has_reports = self.registration.format() >= FORMAT_REPORTS;
        let policy = self.policy_arguments[usize::from(self.is_archiving())][usize::from(has_reports)].clone();
        Context { now, policy, frame: Bytes::new() }
    }

    /// Whether scripts write journals. All processes do while one has an archive, so that it misses nothing.
    fn is_archiving(&self) -> bool {
        self.policy.archive.is_some() || self.registration.archive_since_ms().is_some()
    }

    fn frame<'a>(&self) -> Frame<'a> {
        Frame::new(self.partitions)
    }

    /// A call of a script whose keys are among its arguments.
    fn call<C: Call>(&self, arguments: &C) -> ScriptCall<C::Reply> {
        ScriptCall::with(self.context(), Vec::new(), arguments)
    }

    /// A call of a script that loads a frame.
    fn frame_call<C: Call>(&self, frame: &Frame<'_>, arguments: &C) -> ScriptCall<C::Reply> {
        let Layout { keys, frame, .. } = frame.layout(C::script(), &self.keys);
        ScriptCall::with(Context { frame, ..self.context() }, keys, arguments)
    }

    /// The same for a workspace without its endpoints.
    fn workspace_call<C: Call>(&self, workspace: &WorkspaceId, arguments: &C) -> ScriptCall<C::Reply> {
        let mut frame = self.frame();
        frame.add_workspace(workspace);
        self.frame_call(&frame.sorted(), arguments)
    }

    /// The same for one lane.
    fn lane_call<C: Call>(&self, lane: &LaneId, arguments: &C) -> ScriptCall<C::Reply> {
        let mut frame = self.frame();
        frame.add_lane(lane);
        self.frame_call(&frame.sorted(), arguments)
    }

    /// A key of a partition other than its hash, as an argument.
    fn partition_key(&self, partition: Partition, name: &str) -> Key {
        Key(self.keys.of_partition(partition, name))
    }

    /// Splits items into runs that one call can take. See [`AppendStore::call_group`].
    fn call_groups<'a, T>(&self, items: &'a [T], partition: impl Fn(&T) -> Partition) -> impl Iterator<Item = &'a [T]> {
        items.chunk_by(move |a, b| self.call_group(partition(a)) == self.call_group(partition(b)))
    }

    /// Sends a command that returns strings.
    async fn strings(&self, command: &Cmd) -> Result<Vec<String>> {
        array(self.connections.send(command).await?)?.into_iter().map(string).collect()
    }

    /// Reports how long an operation takes, and whether it keeps failing. It begins after an announced failover.
    async fn timed<T>(&self, operation: StoreOperation, result: impl Future<Output = Result<T>>) -> Result<T> {
        if !matches!(operation, StoreOperation::Heartbeat | StoreOperation::Persist) {
            self.connections.connector().wait_for_failover().await;
        }
        let started_at = self.clock.monotonic();
        let result = result.await;
        let now = self.clock.monotonic();
        self.telemetry.emit(&TelemetryEvent::StoreOperation { operation, duration: now.saturating_sub(started_at) });
        self.failures.record(operation, result.as_ref().err(), now);
        result
    }

    /// Runs an operation that changes a partition for a user. It succeeds only when a failover cannot undo it, so `run`
    /// gets a store whose commands all reach the same primaries.
    async fn change<T, F>(
        &self,
        operation: StoreOperation,
        partition: Partition,
        run: impl FnOnce(Self) -> F,
    ) -> Result<T>
    where
        F: Future<Output = Result<T>>,
    {
        let result = self.timed(operation, self.replicated([partition], run)).await?;
        if matches!(operation, StoreOperation::PutWorkspace | StoreOperation::PutEndpoint) {
            self.identities.note_workspace();
        }
        Ok(result)
    }

    /// A [change](RedisStore::change) that is one call of a script.
    async fn run_change<R: Reply>(
        &self,
        operation: StoreOperation,
        partition: Partition,
        call: &ScriptCall<R>,
    ) -> Result<R> {
        self.change(operation, partition, |store| async move { store.connections.run(call).await }).await
    }

    /// Like [`RedisStore::change`], for any partitions and without a report.
    async fn replicated<T, F>(
        &self,
        partitions: impl IntoIterator<Item = Partition>,
        run: impl FnOnce(Self) -> F,
    ) -> Result<T>
    where
        F: Future<Output = Result<T>>,
    {
        let Some(replication) = self.replication.as_ref().filter(|replication| replication.is_needed()) else {
            return run(self.clone()).await;
        };
        let keys = self.counter_keys(partitions);
        let borrowed = self.connections.borrow().await?;
        let connections = self.connections.pinned_to(&borrowed);
        let result = run(Self { connections: connections.clone(), ..self.clone() }).await?;
        let connector = self.connections.connector();
        connections.with_connection(async |connection| replication.confirm(connector, connection, &keys).await).await?;
        borrowed.give_back();
        Ok(result)
    }

    /// Whether the primary of a lane may have been replaced. Its commits would then be lost, and their events sent again.
    async fn is_primary_doubted(&self, lane: &LaneId) -> Result<bool> {
        let Some(replication) = self.replication.as_ref().filter(|replication| replication.has_doubts()) else {
            return Ok(false);
        };
        let keys = self.counter_keys([Partition::of(&lane.workspace, self.partitions)]);
        let is_doubted = async |connection: &mut Connection| {
            Ok(connection.by_primary(&keys).iter().any(|(primary, _)| replication.doubts(primary)))
        };
        self.connections.with_connection(is_doubted).await
    }

    /// The counters that are written before waiting for writes to these partitions. One is enough for a single server.
    fn counter_keys(&self, partitions: impl IntoIterator<Item = Partition>) -> Vec<String> {
        let partitions = partitions.into_iter().take(if self.spans_partitions { 1 } else { usize::MAX });
        partitions.map(|partition| self.keys.of_partition(partition, "durability")).collect()
    }
}
