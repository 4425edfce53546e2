//! Telemetry events. Everything that is worth observing is a [`TelemetryEvent`], and sinks turn it into log lines,
//! metrics and health. The log and the metrics therefore always agree.
//!
//! Rejected: log macros and counters side by side, which could diverge.

use std::sync::Arc;
use std::time::Duration;

use super::operation::StoreOperation;
use super::store_status::{MigrationStep, StoreError, StorePart};
use super::trace::{NoTraces, Traces};
use crate::attempts::attempt::{FailureReason, Outcome, Shortage};
use crate::attempts::batch::BatchLabel;
use crate::attempts::egress::Fault;
use crate::attempts::endpoint_status::EndpointStatus;
use crate::events::event::Event;
use crate::ids::{EndpointId, EventId, EventType, LaneId, Partition, WorkspaceId};
use crate::memory_pressure::report::Footprint;
use crate::names;
use crate::process::roles::Census;
use crate::reporting::notice::{Channel, DisableReason, DropReason, EnableReason};
use crate::settings::subscription::SkipReason;

names! {
    /// Why the intake of events is stopped. Labels `recadero_intake_stopped`.
    #[derive(Clone, Copy, PartialEq, Eq, Debug)]
    pub enum IntakeStop {
        /// Redis is out of memory.
        StoreFull = "store_full",
        /// Redis cannot be reached.
        StoreUnavailable = "store_unavailable",
        /// Redis refuses the operation, and repeating it would not help.
        StoreRefuses = "store_refuses",
        /// Events do not become as durable as `RECADERO_DURABILITY` requires.
        Durability = "durability",
        /// Redis has lost its data.
        StoreLost = "store_lost",
        /// Redis never had an archive, and was given that of another installation.
        ForeignArchive = "foreign_archive",
    }
    with all;
}

names! {
    /// Why `RECADERO_DURABILITY=auto` does not wait for a replica. Labels `recadero_durability_degraded`.
    #[derive(Clone, Copy, PartialEq, Eq, Debug)]
    pub enum DurabilityGap {
        /// A replica that was connected confirms nothing.
        ReplicaMissing = "replica_missing",
        /// The server has replicas, and refuses `WAIT`.
        WaitRefused = "wait_refused",
    }
    with all;
}

names! {
    /// The result of sending a notice once. Labels `recadero_notices_total`.
    #[derive(Clone, Copy, PartialEq, Eq, Debug)]
    pub enum NoticeOutcome {
        /// The notice was sent.
        Sent = "sent",
        /// The notice could not be sent and will be retried.
        Failed = "failed",
        /// The notice could not be sent and will not be retried.
        GivenUp = "given_up",
    }
    with all;
}

names! {
    /// The pool of an attempt's permit. Labels `recadero_deliveries_inflight`.
    #[derive(Clone, Copy, PartialEq, Eq, Debug)]
    pub enum InflightPool {
        Healthy = "healthy",
        Suspect = "suspect",
        Slow = "slow",
    }
    with all;
}

names! {
    /// A kind of work on the archive. Labels `recadero_archive_errors_total`.
    #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
    pub enum ArchiveWork {
        /// Storing new records.
        Write = "write",
        /// Reading for a request or a replay.
        Read = "read",
        /// Merging files, and removing what is erased or too old.
        Clean = "clean",
    }
    with all_as_slice;
}

/// Something that happened, or the current value of a gauge.
#[derive(Clone, Debug)]
pub enum TelemetryEvent<'a> {
    /// A valid event from RabbitMQ was acknowledged, whether or not an endpoint receives it. An event that is
    /// redelivered because it could not be acknowledged counts once.
    ///
    /// Its body is empty here, and in all other reports of an acknowledgement.
    Received { event: &'a Event },
    /// The store has taken an event, which may be redelivered until it is acknowledged.
    Appended { event: &'a Event },
    /// A received event does not match the JSON Schema of its type. It is delivered like any other.
    SchemaMismatch {
        event: &'a Event,
        /// The place in the schema of a rule that the event breaks. It contains nothing of the event.
        rule: &'a str,
    },
    /// A received event was not compared with the JSON Schema of its type, because too many others waited.
    SchemaUnchecked { event: &'a Event },
    /// An event is stored in all of its lanes.
    Routed {
        event_type: &'a EventType,
        workspace: &'a WorkspaceId,
        event_id: &'a EventId,
        lanes: usize,
        traceparent: Option<&'a str>,
    },
    /// An event was ignored because its id is already known: it was published twice. An event that RabbitMQ redelivers
    /// after it was stored does not count as a duplicate.
    Duplicate { workspace: &'a WorkspaceId, event_id: &'a EventId, traceparent: Option<&'a str> },
    /// Such an event had other content than the first one with its id. If it is kept, it is `Rejected` instead.
    IdConflict { event: &'a Event },
    /// An event was not appended to some of the endpoints that subscribe to its type, because it does not fulfil their
    /// conditions.
    Filtered { event_type: &'a EventType, endpoints: usize },
    /// No endpoint wants an event.
    Unmatched { workspace: &'a WorkspaceId, event_id: &'a EventId, traceparent: Option<&'a str> },
    /// Such an event is not archived either, because its workspace is deleted.
    OfDeletedWorkspace { event: &'a Event },
    /// A message was acknowledged and discarded, because its type is unknown and such types are ignored.
    Ignored {
        /// Names the type.
        detail: &'a str,
    },
    /// The type of such a message, as its publisher has named it, and its exchange, unless that is Recadero's own.
    IgnoredType { event_type: &'a str, exchange: Option<&'a str> },
    /// A message that can never be delivered was published to `recadero.rejected`.
    Rejected {
        /// The reason, by its name on the wire.
        reason: &'a str,
        /// A one-line explanation.
        detail: &'a str,
        /// The workspace in the message's header, if there is one. It may be invalid.
        workspace: Option<&'a str>,
        /// The event's id in the message, if there is one. It may be invalid.
        event_id: Option<&'a str>,
        traceparent: Option<&'a str>,
    },
    /// The number of rejected messages that cannot be published to `recadero.rejected` has changed.
    RejectsHeld {
        /// How many of them stay in their queues until publishing succeeds.
        count: usize,
        /// Why publishing fails; `None` if it works again.
        detail: Option<&'a str>,
    },
    /// A received event has the property `priority`, by which RabbitMQ 4 reorders messages.
    Prioritized { event: &'a Event, priority: u8 },
    /// RabbitMQ moved messages to `recadero.rejected` because their `expiration` had passed.
    Expired { count: u64 },
    /// The number of messages in `recadero.rejected`.
    RejectedQueue { messages: u64 },
    /// An exchange, queue or binding was lost, and has been declared again.
    TopologyRestored { entity: &'a str },
    /// Part of the topology is missing and is not restored, or the topology is complete again.
    Topology {
        /// What is missing, and what to do.
        missing: Option<&'a str>,
    },
    /// The outcome of an attempt was recorded.
    Attempted {
        lane: &'a LaneId,
        event_id: &'a EventId,
        event_type: &'a EventType,
        traceparent: Option<&'a str>,
        /// The number of the attempt, from 1.
        attempt: u32,
        outcome: Outcome,
        /// The HTTP status, if a status line arrived.
        status: Option<u16>,
        /// An explanation for the operator. It can mention internal addresses, but never contains a secret.
        detail: Option<&'a str>,
        /// The time from the start of the attempt to the status line or the failure.
        duration: Duration,
        /// Whether a reused connection was closed before the response, and the request was sent again.
        reconnected: bool,
        /// The time from receiving to delivering the event. `None` if it was not delivered, or was resent by a user.
        latency: Option<Duration>,
        /// Whether the event had to wait for its receiver before this attempt: for an earlier event of its lane, or for a
        /// retry.
        queued: bool,
        /// The time until the next attempt, if there is one.
        retry_in: Option<Duration>,
    },
    /// The first attempt of an event that was not resent has begun after this time, from its publication if that is known.
    FirstAttempt {
        delay: Duration,
        /// The part of it for which the receiver is not to blame.
        platform_delay: Duration,
    },
    /// Whether an operator has paused all deliveries, as a heartbeat has found.
    Pause { is_paused: bool },
    /// The outcome of a batch was recorded. Unless it was split, [`Self::Attempted`] follows for its first event, and for
    /// each other one that it has delivered.
    BatchSent {
        lane: &'a LaneId,
        batch: BatchLabel,
        /// Its first event.
        event_id: &'a EventId,
        /// The failure for which it was split, if it was.
        split: Option<FailureReason>,
        /// The HTTP status, if a status line arrived.
        status: Option<u16>,
    },
    /// An event returned to its lane without an attempt, because this process lacked a resource.
    Postponed { lane: &'a LaneId, event_id: &'a EventId, traceparent: Option<&'a str>, shortage: Shortage },
    /// The outages of this deliverer's egress. Empty once they have ended.
    EgressOutages { faults: &'a [Fault] },
    /// A poll of all partitions has skipped this many, because they are damaged or their node is down.
    PartitionsPolled { failed: usize },
    /// A waiting event left its lane without an attempt.
    Skipped {
        lane: &'a LaneId,
        event_id: &'a EventId,
        event_type: &'a EventType,
        traceparent: Option<&'a str>,
        reason: SkipReason,
    },
    /// Events were dropped.
    Dropped {
        reason: DropReason,
        count: u64,
        workspace: &'a WorkspaceId,
        /// The endpoint, if all events belonged to the same one.
        endpoint: Option<&'a EndpointId>,
        /// The event, if it was dropped after its last attempt.
        event_id: Option<&'a EventId>,
        traceparent: Option<&'a str>,
    },
    /// An endpoint was disabled.
    Disabled { workspace: &'a WorkspaceId, endpoint: &'a EndpointId, reason: DisableReason },
    /// An endpoint was enabled again.
    Enabled { workspace: &'a WorkspaceId, endpoint: &'a EndpointId, reason: EnableReason },
    /// A user had dropped events put back into their lanes. `left` can still be resent, and `gone` cannot.
    Restored { workspace: &'a WorkspaceId, endpoint: &'a EndpointId, count: u64, left: u64, gone: u64 },
    /// Events were removed because another sender has delivered them.
    HandedOver { workspace: &'a WorkspaceId, endpoint: &'a EndpointId, count: u64 },
    /// A user resent events.
    Resent {
        workspace: &'a WorkspaceId,
        endpoint: &'a EndpointId,
        count: u64,
        /// The event, if it is a single one.
        event_id: Option<&'a EventId>,
    },
    /// A request erased data of a contact.
    ContactErased {
        workspace: &'a WorkspaceId,
        /// The number of waiting, delivered and dropped events.
        events: u64,
        /// The number of events that were counted in the archive.
        archived_events: u64,
        /// The number of rows of attempts logs.
        attempts: u64,
        is_complete: bool,
    },
    /// A lease ended before the outcome of its attempt was recorded. The attempt may be repeated.
    LeaseLost { lane: &'a LaneId, event_id: &'a EventId, traceparent: Option<&'a str> },
    /// A notice was sent, could not be sent yet, or was abandoned.
    Notice {
        /// The notice's id, which contains the kind of notice and the endpoint.
        id: &'a str,
        workspace: &'a WorkspaceId,
        endpoint: &'a EndpointId,
        channel: Channel,
        outcome: NoticeOutcome,
        /// The cause of a failure.
        detail: Option<&'a str>,
    },
    /// The connection to RabbitMQ was established or lost.
    Broker {
        connected: bool,
        /// Why it is not connected.
        detail: Option<&'a str>,
    },
    /// A router begins or ceases to leave its queue to others, because it cannot write.
    QueueLeftToOthers { queue: usize, is_left: bool },
    /// The store accepts the events of a router, or has stopped doing so. This differs from [`TelemetryEvent::Store`],
    /// because a full store still responds to all other operations.
    Intake {
        is_running: bool,
        /// Why the store does not accept events, as a category.
        reason: Option<IntakeStop>,
        /// The same in detail.
        detail: Option<&'a str>,
    },
    /// The connection to the store was established or lost.
    Store {
        connected: bool,
        /// Why it is not connected.
        detail: Option<&'a str>,
    },
    /// The format of the stored data, at the start and when it changes.
    Format { format: u64, pending: Option<MigrationStep> },
    /// The store has lost its data, or has data again that processes may use.
    DataLost {
        /// The first partition that is affected, and how.
        loss: Option<(Partition, &'static str)>,
    },
    /// A failover or a crash has undone the last writes, of about so many seconds.
    WritesLost { seconds: u64, jumping_partitions: usize },
    /// The processes that use the store, as a heartbeat has found them.
    Census { census: Census },
    /// Rows were left out of a list, because they have a reason, an action or a channel that this release does not know.
    UnknownRows { list: &'static str, count: u64 },
    /// A part of the store has failed, and work that covers many workspaces has continued without it.
    PassedOver { work: &'static str, part: &'a StorePart, error: &'a StoreError },
    /// The clock of a partition's server has stepped against this process's monotonic one. Negative if it went back.
    ClockStepped { partition: Partition, step_ms: i64 },
    /// Stored waits in a partition were longer than any that the configuration allows, and were shortened.
    WaitsShortened { partition: Partition },
    /// Whether the gauges of backlogs, endpoints and memory lack a part of the store that was skipped.
    Gauges { is_incomplete: bool },
    /// The routers wait, because the store never had a workspace.
    NoWorkspaces { has_waiting_events: bool },
    /// The store has its first workspace, and the routers begin.
    FirstWorkspace,
    /// Writes to the store continue without a replica, or are confirmed by all replicas again.
    Durability {
        gap: DurabilityGap,
        is_open: bool,
        /// The server and the cause.
        detail: Option<&'a str>,
    },
    /// The current number of attempts in progress in a pool.
    Inflight {
        pool: InflightPool,
        count: usize,
        /// The number of permits that the pool has.
        max: usize,
    },
    /// The number of messages in a queue of RabbitMQ.
    Queue {
        name: &'a str,
        /// The messages that RabbitMQ has not delivered to a router.
        ready: u64,
        /// How long the oldest message has waited, at least. 0 if another process consumes the queue.
        lag: Duration,
    },
    /// The API or the console responded to a request.
    Request {
        method: &'static str,
        /// The template of the path, such as `/v1/workspaces/{workspace}`.
        route: &'a str,
        status: u16,
        /// The time until the response began.
        duration: Duration,
    },
    /// The number of waiting events of endpoints with a status, in the partitions of this process.
    BacklogEvents { status: EndpointStatus, count: u64 },
    /// The age of the backlog in the partitions of this process, as of the last maintenance.
    Backlog {
        /// The age of the oldest event.
        oldest: Duration,
        /// The age of the oldest event whose endpoint is enabled.
        oldest_enabled: Duration,
    },
    /// The number of endpoints with a status in the partitions of this process, as of the last maintenance.
    Endpoints { status: EndpointStatus, count: u64 },
    /// The number of endpoints in the partitions of this process with events that wait because of their rate or a gentle
    /// start, as of the last maintenance.
    PacedEndpoints { count: u64 },
    /// The memory usage of the store, in bytes.
    Memory {
        used: u64,
        /// The limit; 0 if there is none.
        max: u64,
    },
    /// What the memory of the whole store is used for, as of the last maintenance of each partition.
    MemoryByKind {
        footprint: Footprint,
        /// How long it takes until a node is full of what cannot be cut, at the present rate.
        full_in: Duration,
    },
    /// The memory that backlogs take beyond their plain limits, in the whole store.
    MemoryBorrowed { bytes: u64 },
    /// History was deleted to free memory.
    HistoryCut { rows: u64, payloads: u64 },
    /// Events were deleted from dropped lists that were full.
    DroppedOverflowed { count: u64 },
    /// Events were deleted from the dropped list of an endpoint to free memory.
    DroppedEvicted { workspace: &'a WorkspaceId, endpoint: &'a EndpointId, count: u64 },
    /// What waits for the archive in all partitions.
    ArchiveBacklog {
        bytes: u64,
        /// The size at which the intake waits.
        bytes_max: u64,
        /// How long the oldest record has waited.
        lag: Duration,
        /// Whether routers wait for the writer.
        holds_intake: bool,
    },
    /// The events that wait only in the archive, for the endpoints of this process's partitions.
    ArchivedBacklogs {
        events: u64,
        /// The longest time for which an endpoint has had room, and has got none of them.
        stall: Duration,
    },
    /// Records were stored in the archive.
    Archived { records: u64 },
    /// Records were given up, and leave a gap in the archive.
    ArchiveLost { partition: Partition, records: u64 },
    /// Work on the archive has failed. It is tried again, unless it is a read for a request.
    ArchiveFailed { work: ArchiveWork, detail: &'a str },
    /// Whether the archive is another store's or missing, and how many of its files this process knows to be damaged.
    ArchiveState { is_refused: bool, damaged_files: usize },
    /// The store responded to an operation.
    StoreOperation { operation: StoreOperation, duration: Duration },
}

/// A consumer of telemetry events, for example the log or the terminal output of `recadero dev`.
pub trait Sink: Send + Sync {
    /// Handles an event. This runs in the task that emits the event, so it must be fast and must not block.
    fn record(&self, event: &TelemetryEvent<'_>);
}

/// Emits telemetry events and spans. Cheap to clone.
#[derive(Clone)]
pub struct Telemetry {
    sinks: Arc<[Arc<dyn Sink>]>,
    traces: Arc<dyn Traces>,
}

impl Default for Telemetry {
    fn default() -> Self {
        Self::new([])
    }
}

impl Telemetry {
    /// Sends telemetry events to these sinks.
    pub fn new(sinks: impl IntoIterator<Item = Arc<dyn Sink>>) -> Self {
        Self { sinks: sinks.into_iter().collect(), traces: Arc::new(NoTraces) }
    }

    /// Enables traces.
    #[must_use]
    pub fn with_traces(self, traces: Arc<dyn Traces>) -> Self {
        Self { traces, ..self }
    }

    /// The traces, which may be disabled.
    pub fn traces(&self) -> &dyn Traces {
        &*self.traces
    }

    /// Sends an event to all sinks.
    pub fn emit(&self, event: &TelemetryEvent<'_>) {
        for sink in self.sinks.iter() {
            sink.record(event);
        }
    }
}
