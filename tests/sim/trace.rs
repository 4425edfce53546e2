//! The trace of a simulation: what happened, in order, as plain text and numbers.
//!
//! The trace is all that the checker sees. It contains none of the service's types, because a mistake in one of them
//! could then hide from the checker.

use std::fmt::{self, Display, Write};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::time::Instant;

/// The Unix time at which every simulation starts, in milliseconds: the beginning of an hour.
pub const START_UNIX_MS: u64 = 1_800_000_000_000;

/// How fast events may be sent to an endpoint: this many in this time, evenly spaced, after a burst.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Rate {
    pub events: u32,
    pub per_seconds: u32,
    pub burst: u32,
}

/// The most events in a batch, and the largest body.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct BatchLimits {
    pub max_events: u16,
    pub max_bytes: u32,
}

/// How headers and log rows name a batch.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BatchLabel {
    pub id: String,
    pub events: usize,
}

/// A batch as its receiver reads it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Batch {
    pub label: BatchLabel,
    pub bytes: usize,
    pub members: Vec<Member>,
}

/// An event in the body of a batch. `contact` is from its payload.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Member {
    pub event: String,
    pub event_type: String,
    pub sequence: u64,
    pub contact: Option<u64>,
}

/// A row that the outcome of a batch adds to the log.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BatchRow {
    pub event: String,
    pub outcome: &'static str,
    pub batch: Option<BatchLabel>,
}

/// Why a receiver fails a request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Cause {
    /// Any request could have failed.
    Outage,
    /// It has several events, and is too large.
    Size,
    /// It has this event, which would also fail alone.
    Event(String),
}

/// Something that happened. `event` is always the id of a webhook event.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum TraceEvent {
    // Publishers and the broker.
    /// The broker confirmed an event. These entries are in the order of the queue.
    EventPublished {
        workspace: String,
        event: String,
        event_type: String,
        contact: Option<u64>,
    },
    /// The broker confirmed a message that can never be delivered. Its id is unique.
    PoisonPublished {
        event: String,
        reason: &'static str,
        body: String,
    },
    /// A message was put into the queue of rejected messages.
    MessageRejected {
        event: String,
        reason: String,
        body: String,
    },
    /// The broker sent a message to a consumer.
    MessageConsumed {
        event: String,
        process: String,
    },
    /// The store got an event for this lane of an endpoint.
    EventRouted {
        endpoint: String,
        event: String,
        lane: u16,
    },
    /// The store got a new event that has no lane.
    EventUnmatched {
        workspace: String,
        event: String,
    },
    /// The store has these events, but not on its disk.
    SyncAwaited {
        events: Vec<String>,
    },
    /// A router has learnt that these events are on disk.
    Synced {
        events: Vec<String>,
    },
    /// The store put a new event into its lanes, or into some of them.
    EventStored {
        event: String,
    },
    /// The store ignored an event, because it knew its id.
    EventRepeated {
        event: String,
    },
    /// A consumer acknowledged a message.
    MessageAcked {
        event: String,
    },

    // Changes through the API. Each has taken effect when its entry is written.
    WorkspaceSet {
        workspace: String,
    },
    WorkspaceDeleted {
        workspace: String,
    },
    /// Whether the workspace's plan includes webhooks.
    PlanChanged {
        workspace: String,
        entitled: bool,
    },
    EndpointCreated {
        workspace: String,
        endpoint: String,
        url: String,
        lanes: u16,
        /// Whether it is disabled until its URL is verified.
        unverified: bool,
    },
    UrlChanged {
        endpoint: String,
        url: String,
    },
    LanesChanged {
        endpoint: String,
        lanes: u16,
    },
    /// The endpoint is now subscribed to one event type, or to all (`*`).
    SubscriptionChanged {
        endpoint: String,
        events: String,
    },
    /// The endpoint now wants only events of this contact, or those of all.
    ConditionChanged {
        endpoint: String,
        contact: Option<u64>,
    },
    FormatChanged {
        endpoint: String,
        is_chat: bool,
    },
    /// The rate of the endpoint, or the default of its workspace, is now this one.
    RateChanged {
        endpoint: String,
        rate: Option<Rate>,
    },
    /// Without seconds, the operator's timeout applies.
    TimeoutChanged {
        endpoint: String,
        seconds: Option<u32>,
    },
    /// Without limits, the endpoint gets no batches.
    BatchesChanged {
        endpoint: String,
        limits: Option<BatchLimits>,
    },
    /// Whether the endpoint may recover after the error quota has disabled it.
    RecoveryChanged {
        endpoint: String,
        recover: bool,
    },
    /// An enabled endpoint was disabled by hand.
    EndpointDisabled {
        endpoint: String,
    },
    /// A disabled endpoint was enabled.
    EndpointEnabled {
        endpoint: String,
    },
    /// Enabling the endpoint discarded a waiting event.
    EventDiscarded {
        endpoint: String,
        event: String,
    },
    /// A dropped event was put back at its place.
    EventRestored {
        endpoint: String,
        event: String,
    },
    /// A step of a restoration has ended, and another one has to follow.
    RestorationContinues {
        endpoint: String,
    },
    /// All dropped events that can be restored have been.
    RestorationEnded {
        endpoint: String,
    },
    /// A waiting or dropped event was removed, because another sender has delivered everything up to `after`.
    EventHandedOver {
        endpoint: String,
        event: String,
        after: String,
    },
    /// A step of a handover has ended, and another one has to follow.
    HandoverContinues {
        endpoint: String,
    },
    /// All events up to `after` have been removed.
    HandoverEnded {
        endpoint: String,
        after: String,
    },
    /// The owner ended the wait for a retry.
    EventRetried {
        endpoint: String,
        event: String,
    },
    /// The data of the event's contact was erased while it was waiting or in the dropped list.
    EventErased {
        endpoint: String,
        event: String,
    },
    /// A backlog limit dropped a waiting event.
    EventDroppedByLimit {
        endpoint: String,
        event: String,
        reason: String,
    },
    /// The memory of the store has changed since a process last read it.
    MemoryMeasured {
        used: u64,
        /// The history above the floor.
        spare_deliveries: u64,
        spare_failures: u64,
    },
    /// An append has stored events for an endpoint, and dropped this many because of the limit on events.
    BacklogGrew {
        endpoint: String,
        waiting: u64,
        dropped: u64,
    },
    /// The delivered events in a log after maintenance, and the events whose payloads are kept, newest first.
    LogMaintained {
        endpoint: String,
        delivered: Vec<String>,
        payloads: Vec<String>,
    },
    /// A log is about to lose recent rows and payloads, while the store has lent this much memory.
    RecentHistoryCut {
        endpoint: String,
        lent: u64,
    },
    /// Other endpoints than before are beyond the plain limits.
    BorrowersChanged {
        endpoints: Vec<String>,
    },
    /// Events beyond the plain limits were deleted to free memory. An `EventDroppedByLimit` follows for each waiting one.
    BorrowedEvicted {
        endpoint: String,
        waiting: u64,
        /// The events that still wait.
        left: u64,
        /// The plain limit on their number.
        limit: u64,
    },
    /// Dropped or waiting events were deleted to free memory.
    EventsEvicted {
        endpoint: String,
        /// How many of them were waiting. An `EventDroppedByLimit` follows for each.
        waiting: u64,
        /// Whether the deliverer took the endpoint to be behind, and not inactive.
        is_behind: bool,
    },
    /// The endpoint was deleted, alone or with its workspace.
    EndpointDeleted {
        endpoint: String,
    },
    /// A finished event was put at the end of its lane again.
    EventResent {
        endpoint: String,
        event: String,
    },
    /// A copy of a stopped replay was taken out of its lane.
    CopyWithdrawn {
        endpoint: String,
        event: String,
    },
    /// The owner asked for all dropped events again.
    ReplayStarted {
        endpoint: String,
    },

    // Orders of an operator.
    DeliveriesPaused,
    DeliveriesResumed,
    /// The events of this type that were stored from `since_ms` until now were recalled, in one workspace or in all.
    EventsRecalled {
        workspace: Option<String>,
        event_type: String,
        since_ms: u64,
    },

    // Attempts.
    /// The store leased a lane's head to a process, for one attempt.
    LaneClaimed {
        lease: u64,
        process: String,
        endpoint: String,
        event: String,
        attempt: u32,
        resend: bool,
        url: String,
    },
    /// A spilled event has returned to a lane.
    EventRefilled {
        endpoint: String,
        event: String,
    },
    /// Spilled events were counted as lost or as discarded.
    SpillCounted {
        endpoint: String,
        events: u64,
        is_lost: bool,
    },
    /// A contact was erased in the archive.
    ContactErased {
        workspace: String,
        contact: u64,
    },
    /// That lane is from before the last change of the endpoint's lanes. Only recorded in the profile `Moves`.
    OlderLaneClaimed {
        endpoint: String,
    },
    /// The process requested the same lease again, because it had no reply.
    LeaseRenewed {
        lease: u64,
    },
    /// The store extended a lease to these events, each with whether it was resent.
    FollowersLeased {
        lease: u64,
        events: Vec<(String, bool)>,
    },
    /// A receiver got a complete request. `timestamp` is its `webhook-timestamp` header. `event` is the first of a batch.
    RequestReceived {
        process: String,
        url: String,
        event: String,
        attempt: u32,
        resend: bool,
        timestamp: u64,
        batch: Option<Batch>,
    },
    /// A receiver answers a request with these events with status 200, in time.
    RequestAccepted {
        endpoint: String,
        events: Vec<String>,
    },
    /// That was only a bot filter.
    RequestChallenged {
        endpoint: String,
    },
    /// A receiver does not. `head` is the first event of the request.
    RequestFailed {
        endpoint: String,
        head: String,
        cause: Cause,
    },
    /// An attempt ended for the process that made it. `received` says whether the receiver got its request. There is no
    /// status if no status line arrived in time. `retry_after_s` is the response's `Retry-After` header.
    AttemptEnded {
        process: String,
        url: String,
        event: String,
        started_ms: u64,
        received: bool,
        status: Option<u16>,
        retry_after_s: Option<u64>,
        timed_out: bool,
        batch: Option<BatchLabel>,
    },
    /// The outcome of a batch added these rows to the log, and took `removed` events out of the backlog. This follows
    /// `AttemptRecorded` for its first event.
    BatchRecorded {
        lease: u64,
        rows: Vec<BatchRow>,
        removed: usize,
        dropped: bool,
    },
    /// The store recorded the outcome of an attempt. `exhausted` says whether this disabled the endpoint because the event
    /// is held, `recovered` whether it enabled the endpoint, and `excused` whether a failure was put down to an outage.
    AttemptRecorded {
        lease: u64,
        delivered: bool,
        disabled: bool,
        exhausted: bool,
        dropped: bool,
        recovered: bool,
        excused: bool,
        /// Whether it was a 429 that our pace has provoked.
        provoked: bool,
    },
    /// The store recorded that an event was skipped.
    EventSkipped {
        lease: u64,
        disabled: bool,
        dropped: bool,
    },

    // Processes and faults.
    ProcessStarted {
        process: String,
    },
    /// A process ended because it was asked to.
    ProcessStopped {
        process: String,
        /// Whether it used up its grace period.
        timed_out: bool,
    },
    ProcessCrashed {
        process: String,
    },
    ProcessPaused {
        process: String,
    },
    ProcessResumed {
        process: String,
    },
    /// A process got no reply, and cannot know whether the operation took effect.
    ReplyLost {
        process: String,
        operation: &'static str,
        effect: &'static str,
    },
    /// No process can reach the store while an outage is active.
    StoreOutage {
        active: bool,
    },
    /// The broker ended a process's subscription.
    ConsumerDisconnected {
        process: String,
    },
    /// A process's clock was moved, in addition to earlier moves.
    ClockSkewed {
        process: String,
        by_ms: i64,
    },
    /// The same for the store's clock.
    StoreClockStepped {
        by_ms: i64,
    },

    /// A notice was published to `recadero.outcomes`.
    NoticeSent {
        id: String,
        kind: String,
        endpoint: String,
        event: Option<String>,
        reason: String,
        count: u64,
    },
    /// No process can reach any receiver, or only this one cannot.
    EgressOutage {
        only: Option<String>,
        for_ms: u64,
    },
    /// Nobody can reach the host of this endpoint.
    ReceiverDied {
        endpoint: String,
        for_ms: u64,
    },

    // The end: no more faults, then the final state as the API shows it.
    /// From here on there are no faults, and all receivers are healthy.
    FaultsEnded,
    /// A row of the endpoint's attempt log, oldest first.
    LogRow {
        endpoint: String,
        event: String,
        attempt: u32,
        outcome: &'static str,
    },
    // What an export of the archive has, and its end.
    EventArchived {
        event: String,
    },
    RowArchived {
        endpoint: String,
        event: String,
        attempt: u32,
        outcome: &'static str,
    },
    DropArchived {
        endpoint: String,
        event: String,
    },
    /// What the event log says about an event at an endpoint, if it knows.
    StateListed {
        endpoint: String,
        event: String,
        state: Option<&'static str>,
    },
    /// After a commit, the endpoint's gentle start has a failure on record that delays its increase.
    StartSlowed {
        endpoint: String,
    },
    /// The found pace of an endpoint before and after a commit, if there is one or the attempt got a 429.
    FoundPace {
        endpoint: String,
        before: Option<u32>,
        after: Option<u32>,
    },
    /// The row of an attempt names another consequence than its commit had.
    WrongConsequence {
        event: String,
        logged: Option<&'static str>,
    },
    ArchiveGap {
        records: u64,
    },
    // What the followers of the event logs got.
    EventFollowed {
        event: String,
    },
    FollowerToldOfGap,
    /// An export has failed although the storage was intact.
    ExportFailed {
        error: String,
    },
    /// Without this file, an export had fewer records and did not say so.
    LossUnnoticed {
        file: String,
    },
    ArchiveExported,
    InDroppedList {
        endpoint: String,
        event: String,
        reason: String,
        bytes: u64,
    },
    EndpointState {
        endpoint: String,
        backlog_events: u64,
        status: String,
    },
    QuotaUse {
        workspace: String,
        used: u32,
        by_endpoint: Vec<(String, u32)>,
    },
    /// Messages that are still in the broker's queue.
    QueueDepth {
        messages: usize,
    },
}

impl TraceEvent {
    /// Whether this can delay notices by up to a minute.
    pub fn delays_notices(&self) -> bool {
        matches!(
            self,
            Self::ProcessCrashed { .. }
                | Self::ProcessStopped { .. }
                | Self::ProcessPaused { .. }
                | Self::ReplyLost { .. }
                | Self::StoreOutage { active: true }
                | Self::EventDroppedByLimit { .. }
                | Self::EventDiscarded { .. }
        )
    }
}

impl Display for TraceEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // `Debug` of plain text and numbers is readable and loses nothing.
        write!(f, "{self:?}")
    }
}

/// A line of the trace, with its time in milliseconds since the start of the simulation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Entry {
    pub at_ms: u64,
    pub event: TraceEvent,
}

/// Records what happens. Clones share one list of entries.
#[derive(Clone)]
pub struct Trace {
    start: Instant,
    entries: Arc<Mutex<Vec<Entry>>>,
}

impl Trace {
    /// Starts a trace, and the simulation's time, now.
    pub fn new() -> Self {
        Self { start: Instant::now(), entries: Arc::default() }
    }

    pub fn elapsed(&self) -> Duration {
        self.start.elapsed()
    }

    pub fn now_ms(&self) -> u64 {
        u64::try_from(self.elapsed().as_millis()).unwrap()
    }

    pub fn record(&self, event: TraceEvent) {
        let at_ms = self.now_ms();
        self.entries.lock().unwrap().push(Entry { at_ms, event });
    }

    /// The time of the last entry that matches.
    pub fn last_ms(&self, matches: impl Fn(&TraceEvent) -> bool) -> Option<u64> {
        let entries = self.entries.lock().unwrap();
        entries.iter().rev().find(|entry| matches(&entry.event)).map(|entry| entry.at_ms)
    }

    pub fn replace(&self, entries: Vec<Entry>) {
        *self.entries.lock().unwrap() = entries;
    }

    pub fn take(&self) -> Vec<Entry> {
        std::mem::take(&mut self.entries.lock().unwrap())
    }
}

/// Formats a trace for reading, one entry per line.
pub fn format(entries: &[Entry]) -> String {
    entries.iter().enumerate().fold(String::new(), |mut text, (n, Entry { at_ms, event })| {
        writeln!(text, "{n:5} {:4}.{:03} {event}", at_ms / 1000, at_ms % 1000).unwrap();
        text
    })
}
