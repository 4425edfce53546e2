//! What the model knows about events, endpoints, leases and processes. Points in time are positions in the trace,
//! unless the name of the field ends in `_ms`.

use std::collections::BTreeMap;

use super::batches::{Follower, Splits};
use super::health::Health;
use crate::trace::{Batch, BatchLabel, BatchLimits};

/// The part of a lease that remains even if its attempt starts as late as possible and takes its full time limit.
const LEASE_SPARE_MS: u64 = 5_000;

/// An event as its publisher knows it.
pub struct Event {
    pub workspace: String,
    pub event_type: String,
    pub contact: Option<u64>,
    /// Its position in the queue.
    pub queue_position: usize,
    /// When it was first sent to a consumer, and first acknowledged.
    pub consumed: Option<usize>,
    pub acked: Option<usize>,
    /// Whether the plan has ever kept it from all lanes. A repeat can then bring it into them, behind later events.
    pub was_excluded: bool,
    /// Whether that has happened to each of its messages so far.
    pub is_excluded: bool,
}

/// A message that can never be delivered.
pub struct Poison {
    pub reason: &'static str,
    pub body: String,
    pub reject_count: usize,
}

/// An event's id, and how often the event had been resent before.
pub type DeliveryKey = (String, u32);

pub struct Endpoint {
    pub workspace: String,
    pub url: String,
    /// The event type that it is subscribed to, or `*`, and since when.
    pub subscription: (String, usize),
    /// The only contact whose events it wants, or `None` for all, and since when.
    pub condition: (Option<u64>, usize),
    pub lanes: u16,
    pub lanes_max: u16,
    pub batch_limits: Option<BatchLimits>,
    pub timeout_ms: u64,
    pub is_chat: bool,
    /// The batches that its receiver got.
    pub batches: Vec<Batch>,
    pub created: usize,
    /// When a change last stopped some or all new events: a new subscription or
    /// condition, the loss of the plan, or the deletion.
    pub routing_ended: Option<usize>,
    pub deleted: bool,
    /// The reason, while the endpoint is disabled.
    pub disabled: Option<&'static str>,
    /// Increases each time the endpoint is disabled or enabled.
    pub enable_epoch: u32,
    /// The reason of each disabling.
    pub disable_reasons: Vec<&'static str>,
    /// The reason of each enabling.
    pub enable_reasons: Vec<&'static str>,
    pub health: Health,
    pub discard_count: u64,
    /// Whether it has dropped an event against its owner's will while it was not disabled.
    pub dropped_while_enabled: bool,
    /// Whether the limit on bytes has deleted a waiting event.
    pub lost_to_limit: bool,
    /// When an event was last restored, and at which time.
    pub restored: Option<(usize, u64)>,
    /// How many events were restored that had been dropped after their last attempt.
    pub restored_after_retries: u64,
    /// Events dropped by backlog limits, by reason.
    pub dropped_by_limit: BTreeMap<String, u64>,
    pub deliveries: BTreeMap<DeliveryKey, Delivery>,
    /// The outcomes that the store recorded: event, attempt, outcome.
    pub recorded: Vec<(String, u32, &'static str)>,
    /// The final state as the API shows it.
    pub log_rows: Vec<(String, u32, &'static str)>,
    pub dropped_list: Vec<(String, String)>,
    pub dropped_bytes: u64,
    /// Whether events were deleted to free memory.
    pub was_evicted: bool,
    /// Whether waiting ones were among them.
    pub lost_waiting_events: bool,
    pub backlog_and_status: Option<(u64, String)>,
}

/// Where an event is at one endpoint.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DeliveryState {
    Pending,
    Delivered,
    /// Dropped after its last attempt.
    RetriesExhausted,
    /// Dropped when its endpoint was enabled.
    Discarded,
    DroppedByLimit,
    /// Removed because another sender has delivered it.
    HandedOver,
    Skipped,
}

/// The delivery of one event to one endpoint.
#[derive(Debug)]
pub struct Delivery {
    /// Whether the event must be delivered to this endpoint, and whether it may be. They differ if the configuration
    /// changed during intake, because the trace does not show which one was used.
    pub required: bool,
    pub allowed: bool,
    pub state: DeliveryState,
    /// The number of the next attempt, and its earliest time.
    pub next_attempt: u32,
    pub due_ms: u64,
    /// How much later it may be after a 429.
    pub spread_ms: u64,
    /// When these were determined.
    pub due_since: usize,
    /// The first request that began with it since events of the endpoint were last restored.
    pub first_request: Option<usize>,
    /// The batches in which it has followed other events since then: when each was sent, and these events.
    pub followed: Vec<(usize, Vec<DeliveryKey>)>,
    /// Set if the last batch that began with it was split.
    pub splits: Option<Splits>,
    /// Whether it was seen at the endpoint before that, or as a follower.
    pub was_in_lane: bool,
    /// When the delivery left the state `Pending`.
    pub finished: Option<usize>,
    /// When this copy of the event was added by a resend.
    pub added_by_resend: Option<usize>,
    /// Whether the event was resent after this copy had finished.
    pub was_resent: bool,
    /// Whether the data of its contact was erased. It is then skipped, or missing in the dropped list.
    pub was_erased: bool,
    /// The backlog limit that dropped the event.
    pub limit: Option<String>,
}

/// The right to make one attempt, and what became of it.
#[derive(Clone, Debug)]
pub struct Lease {
    pub process: String,
    pub endpoint: String,
    pub delivery: DeliveryKey,
    pub attempt: u32,
    pub url: String,
    /// Whether the endpoint was subscribed to the event at the time of the claim, and the event was not erased.
    pub subscribed: bool,
    /// The settings of the endpoint at that time.
    pub lanes: u16,
    pub batch_limits: Option<BatchLimits>,
    pub timeout_ms: u64,
    pub is_chat: bool,
    pub followers: Vec<Follower>,
    pub enable_epoch: u32,
    pub at: usize,
    pub at_ms: u64,
    /// When the store last granted it. A process that had no reply requests the same lease again.
    pub granted: usize,
    pub granted_ms: u64,
    pub requested_ms: Option<u64>,
    pub ended: Option<EndedAttempt>,
    pub recorded: bool,
}

/// How an attempt ended for its process.
#[derive(Clone, Debug)]
pub struct EndedAttempt {
    pub at_ms: u64,
    pub status: Option<u16>,
    /// The receiver's `Retry-After`.
    pub retry_after_s: Option<u64>,
    pub timed_out: bool,
    pub batch: Option<BatchLabel>,
}

/// The faults of a process.
#[derive(Default)]
pub struct ProcessFaults {
    pub crashed: Option<usize>,
    /// When it last got no reply from the store.
    pub reply_lost_ms: Option<u64>,
    pub pauses: Vec<Pause>,
}

pub struct Pause {
    pub start: usize,
    pub start_ms: u64,
    pub end: Option<(usize, u64)>,
}

impl ProcessFaults {
    /// Whether the attempt of `lease` may be repeated under the lease `next`: if the process crashed in between, or if it was
    /// paused for longer than a lease has to spare. An outage of the store makes a pause longer. After an outage alone,
    /// nothing is repeated.
    pub fn allow_repeat(&self, outages: &[Pause], lease: &Lease, next: &Lease) -> bool {
        let overlaps = |pause: &&Pause| pause.start < next.at && pause.end.is_none_or(|(end, _)| end > lease.at);
        let duration_ms = |pause: &Pause| pause.end.map_or(next.at_ms, |(_, end_ms)| end_ms) - pause.start_ms;
        let total_ms = |pauses: &[Pause]| pauses.iter().filter(overlaps).map(duration_ms).sum::<u64>();
        let paused_ms = total_ms(&self.pauses);
        let is_paused_too_long = paused_ms > 0 && paused_ms + total_ms(outages) >= LEASE_SPARE_MS;
        self.crashed.is_some_and(|crashed| crashed < next.at) || is_paused_too_long
    }
}

impl Delivery {
    pub fn new() -> Self {
        Self {
            required: false,
            allowed: false,
            state: DeliveryState::Pending,
            next_attempt: 1,
            due_ms: 0,
            spread_ms: 0,
            due_since: 0,
            first_request: None,
            followed: Vec::new(),
            splits: None,
            was_in_lane: false,
            finished: None,
            added_by_resend: None,
            was_resent: false,
            was_erased: false,
            limit: None,
        }
    }

    /// Whether the event has certainly reached this endpoint.
    pub fn is_certain(&self) -> bool {
        self.required || self.first_request.is_some() || self.was_in_lane
    }
}

impl Endpoint {
    pub fn new(workspace: &str, url: &str, lanes: u16, at: usize) -> Self {
        Self {
            workspace: workspace.to_owned(),
            url: url.to_owned(),
            subscription: ("*".to_owned(), at),
            condition: (None, at),
            lanes,
            lanes_max: lanes,
            batch_limits: None,
            timeout_ms: super::TIMEOUT_MS,
            is_chat: false,
            batches: Vec::new(),
            created: at,
            routing_ended: None,
            deleted: false,
            disabled: None,
            enable_epoch: 0,
            disable_reasons: Vec::new(),
            enable_reasons: Vec::new(),
            health: Health::default(),
            discard_count: 0,
            dropped_while_enabled: false,
            lost_to_limit: false,
            restored: None,
            restored_after_retries: 0,
            dropped_by_limit: BTreeMap::new(),
            deliveries: BTreeMap::new(),
            recorded: Vec::new(),
            log_rows: Vec::new(),
            dropped_list: Vec::new(),
            dropped_bytes: 0,
            was_evicted: false,
            lost_waiting_events: false,
            backlog_and_status: None,
        }
    }

    pub fn is_subscribed(&self, event_type: &str) -> bool {
        ["*", event_type].contains(&self.subscription.0.as_str())
    }

    /// Whether order holds for the whole endpoint, and not only per contact.
    pub fn has_total_order(&self) -> bool {
        self.lanes_max == 1
    }

    /// How often an event was resent.
    pub fn resend_count(&self, event: &str) -> u32 {
        let copies = self.deliveries.range((event.to_owned(), 0)..=(event.to_owned(), u32::MAX));
        copies.map(|((_, copy), _)| *copy).max().unwrap_or(0)
    }

    /// The deliveries in a state, without those that were resent since.
    pub fn deliveries_in(&self, state: DeliveryState) -> impl Iterator<Item = (&DeliveryKey, &Delivery)> {
        self.deliveries.iter().filter(move |(_, delivery)| delivery.state == state && !delivery.was_resent)
    }

    /// The number of events that are certainly in the backlog.
    pub fn certainly_waiting(&self) -> usize {
        let waiting = self.deliveries.values().filter(|it| it.state == DeliveryState::Pending && !it.was_resent);
        waiting.filter(|delivery| delivery.is_certain()).count()
    }

    /// There is no warning if the dropped event was erased.
    pub fn may_have_dropped_erased(&self) -> bool {
        self.deliveries.values().any(|it| it.was_erased && it.state == DeliveryState::RetriesExhausted)
    }

    pub fn disable(&mut self, reason: &'static str) {
        self.disabled = Some(reason);
        self.disable_reasons.push(reason);
        self.start_enable_epoch();
    }

    pub fn enable(&mut self, reason: &'static str) {
        self.disabled = None;
        self.enable_reasons.push(reason);
        self.start_enable_epoch();
    }

    /// Interrupted events start a new retry cycle.
    fn start_enable_epoch(&mut self) {
        self.enable_epoch += 1;
        for delivery in self.deliveries.values_mut() {
            (delivery.next_attempt, delivery.due_ms) = (1, 0);
        }
    }
}
