//! The events that a router has received but not yet put into a batch. Bounded by the prefetch.

use std::collections::{HashMap, HashSet, VecDeque};
use std::time::Duration;

use recadero_core::events::message::Message;
use recadero_core::flow::batching::fitting_prefix;
use recadero_core::ids::WorkspaceId;
use recadero_core::process::clock::millis;

use crate::batch::{AppendContext, Cost, Decoder, Item};
use crate::fair::FairScheduler;
use crate::rejecter::Rejected;
use crate::session::PREFETCH_SHARE;

/// With more buffered events than this, workspaces take turns even if each event is cheap. It takes a raised prefetch.
const LONG_BUFFER: usize = 1_024;
/// So many events are worth a call of their own.
const FEW_BELOW: usize = 32;
/// By how much decoding and decompression may enlarge the buffered events. The broker's client limits only the bytes of messages.
const INFLATED_BYTES_MAX: usize = 16 << 20;
/// Maximum number of copies that one batch writes. Redis needs about 20 ms for this many, and
/// the next batch waits for that.
const BATCH_COPIES_MAX: u64 = 1_024;
/// How many copies of a batch may belong to one workspace before workspaces take turns. Taking turns requires an
/// acknowledgement per event.
const SHARE_COPIES_MAX: u64 = BATCH_COPIES_MAX / 4;
/// The assumed cost of further events of a workspace whose endpoints are not known yet.
const UNKNOWN_COPIES: u64 = 128;
/// If conditions take this long for an event, that time counts as copies. The later events of its workspace are assumed to cost
/// as much, because routing them all would already delay the others.
const SLOW_ROUTING: Duration = Duration::from_millis(1);
/// The time of Redis for one copy, in microseconds.
const COPY_US: u64 = 20;

/// Events in queue order, except that those which were put back come first.
pub(super) struct EventBuffer {
    events: VecDeque<Item>,
    /// Later messages, which are decoded when the events leave room.
    undecoded: VecDeque<Message>,
    /// The maximum number of events. Further ones stay in the broker's client.
    events_max: usize,
    few_below: usize,
    scheduler: FairScheduler,
}

impl EventBuffer {
    pub(super) fn new(whole_lanes_max: usize, prefetch: u16) -> Self {
        let scheduler = FairScheduler::new(1 + whole_lanes_max as u64);
        let events_max = usize::from(prefetch).max(LONG_BUFFER);
        let few_below = FEW_BELOW.min(usize::from(prefetch) / PREFETCH_SHARE);
        Self { events: VecDeque::new(), undecoded: VecDeque::new(), events_max, few_below, scheduler }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.events.is_empty()
    }

    /// Whether there are so few events that they may wait for more, without holding up RabbitMQ.
    pub(super) fn has_few(&self) -> bool {
        self.events.len() < self.few_below && !self.has_undecoded()
    }

    /// How many more events fit into the buffer.
    pub(super) fn room(&self) -> usize {
        if self.has_undecoded() { 0 } else { self.events_max.saturating_sub(self.events.len()) }
    }

    /// Whether messages wait for the next [`EventBuffer::extend`].
    pub(super) fn has_undecoded(&self) -> bool {
        !self.undecoded.is_empty()
    }

    /// Adds messages. Returns those that can never be delivered.
    #[must_use]
    pub(super) fn extend(&mut self, messages: Vec<Message>, decoder: &Decoder<'_>) -> Vec<Rejected> {
        let mut rejected = Vec::new();
        let mut inflated_bytes: usize = self.events.iter().map(Item::inflated_bytes).sum();
        self.undecoded.extend(messages);
        while inflated_bytes < INFLATED_BYTES_MAX
            && let Some(message) = self.undecoded.pop_front()
        {
            let event = decoder.decode(message, &mut rejected);
            inflated_bytes += event.as_ref().map_or(0, Item::inflated_bytes);
            self.events.extend(event);
        }
        rejected
    }

    /// Puts back events of a batch. They are older than all others of their workspaces.
    pub(super) fn put_back(&mut self, events: Vec<Item>) {
        for event in events.into_iter().rev() {
            self.scheduler.refund(event.workspace());
            self.events.push_front(event);
        }
    }

    /// Removes the oldest events.
    pub(super) fn take_oldest(&mut self, count_max: usize) -> Vec<Item> {
        self.events.drain(..count_max.min(self.events.len())).collect()
    }

    /// Removes the events of the next batch: the oldest ones, unless one workspace would delay the others. Returns none
    /// if all of them have to wait for the end of a pause.
    pub(super) fn take_batch(&mut self, count_max: usize, context: &AppendContext<'_>) -> Vec<Item> {
        let costs = self.costs(count_max, context);
        let fitting = fitting_prefix(costs.iter().copied(), BATCH_COPIES_MAX);
        let is_paused = context.pause.ends_at().is_some();
        let has_costly = costs[..fitting].iter().any(|cost| self.scheduler.is_costly(*cost));
        let is_crowded = fitting < costs.len() || self.events.len() > LONG_BUFFER;
        let is_unfair = is_crowded && self.exceeds_share(&costs[..fitting]);
        if !is_paused && !has_costly && !is_unfair {
            self.scheduler.reset();
            return self.take_oldest(fitting);
        }
        let costs = self.costs(usize::MAX, context);
        let listed: Vec<_> = self.events.iter().map(Item::workspace).zip(costs).collect();
        let selected = self.scheduler.select(&listed, BATCH_COPIES_MAX, count_max, is_paused);
        let mut selected = selected.into_iter().peekable();
        let (mut batch, mut remaining) = (Vec::new(), VecDeque::with_capacity(self.events.len()));
        for (index, event) in std::mem::take(&mut self.events).into_iter().enumerate() {
            if selected.next_if_eq(&index).is_some() { batch.push(event) } else { remaining.push_back(event) }
        }
        self.events = remaining;
        batch
    }

    /// The costs of the oldest events, in copies.
    fn costs(&mut self, count_max: usize, context: &AppendContext<'_>) -> Vec<u64> {
        let mut unknown = HashSet::new();
        let mut slow: HashMap<WorkspaceId, u64> = HashMap::new();
        let cost = |event: &mut Item| {
            if let Some(cost) = slow.get(event.workspace()) {
                return *cost;
            }
            match event.cost(context) {
                Some(Cost { copies, routing_time }) if routing_time >= SLOW_ROUTING => {
                    let cost = 1 + copies + millis(routing_time) * 1_000 / COPY_US;
                    slow.insert(event.workspace().clone(), cost);
                    cost
                }
                Some(Cost { copies, .. }) => 1 + copies,
                None if unknown.insert(event.workspace().clone()) => 1,
                None => UNKNOWN_COPIES,
            }
        };
        self.events.iter_mut().take(count_max).map(cost).collect()
    }

    /// Whether one workspace exceeds its share of the oldest events.
    fn exceeds_share(&self, costs: &[u64]) -> bool {
        let mut by_workspace = HashMap::new();
        self.events.iter().zip(costs).any(|(event, cost)| {
            let workspace_cost = by_workspace.entry(event.workspace()).or_insert(0);
            *workspace_cost += cost;
            *workspace_cost > SHARE_COPIES_MAX
        })
    }
}
