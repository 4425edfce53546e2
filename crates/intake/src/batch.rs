//! The events that are appended to the store together, and what became of each.
//!
//! A batch is appended as a whole through one appender. After a failure it starts again at its first event. That is
//! safe, because the store recognises ids that it already has.
//!
//! No event is appended before an earlier one of its workspace, because each call continues where the previous one was
//! answered. This also holds if the store carries out a call late, after its reply was lost: the call contains either
//! the events that come next or events that are already stored.

mod calls;
mod isolate_poison;
mod parts;
mod report;

use std::collections::BTreeMap;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use futures_util::future::try_join_all;
use parking_lot::Mutex;
use recadero_core::events::event::{Event, Rejection, reject_id_conflict};
use recadero_core::events::event_types::{EventTypes, PlansByType};
use recadero_core::events::message::{Message, Tag};
use recadero_core::events::sources::Sources;
use recadero_core::ids::{Partition, WorkspaceId};
use recadero_core::observe::telemetry::{Telemetry, TelemetryEvent};
use recadero_core::observe::trace::{StartedSpan, Traces};
use recadero_core::store::Result;
use recadero_core::store::append::{AppendOutcome, AppendStore, Appender, ReadyNotifier};
use tokio::time::Instant;

pub(super) use self::isolate_poison::Quarantine;
use self::parts::Parts;
pub(super) use self::report::Report;
use crate::condition_tally::ConditionTally;
use crate::fair::Pause;
use crate::rejecter::Rejected;
use crate::routings::RoutingCache;

/// What is needed to append events, besides the appender.
pub(super) struct AppendContext<'a> {
    pub(super) store: &'a dyn AppendStore,
    pub(super) routing_cache: &'a RoutingCache,
    pub(super) plans: &'a PlansByType,
    pub(super) ready_notifier: &'a dyn ReadyNotifier,
    pub(super) telemetry: &'a Telemetry,
    pub(super) pause: &'a Pause,
    pub(super) condition_tally: &'a ConditionTally,
    pub(super) whole_lanes_max: usize,
    /// Whether the archive is to keep events without a lane.
    pub(super) keeps_unrouted: bool,
    /// How long the previous batch took to become durable. A batch appends further parts for as long, or else each part
    /// could have to wait for the disk.
    pub(super) persist_time: Duration,
}

/// Turns messages into events.
pub(super) struct Decoder<'a> {
    pub(super) sources: &'a Sources,
    pub(super) types: &'a EventTypes,
    pub(super) event_bytes_max: usize,
    pub(super) partitions: u16,
    pub(super) traces: &'a dyn Traces,
    /// Unix milliseconds.
    pub(super) now_ms: u64,
}

/// Events in the order of their queue.
#[derive(Default)]
pub(super) struct Batch {
    items: Vec<Item>,
    /// The events after a rejected one. They are appended only after that one has left the queue.
    deferred: Vec<Item>,
    /// Set once the store has refused a call. From then on each call contains one event.
    one_by_one: bool,
    /// How often [`Batch::isolate_poison`] has run on these events.
    isolation_rounds: usize,
}

/// A message and the event decoded from it.
pub(super) struct Item {
    message: Message,
    prepared: PreparedEvent,
    /// The cached result of [`Item::cost`].
    cost: Option<Cost>,
}

/// What it takes to route and store an event.
#[derive(Clone, Copy)]
pub(super) struct Cost {
    /// The number of its lanes.
    pub(super) copies: u64,
    /// How long it has taken to find them. Conditions can make that long.
    pub(super) routing_time: Duration,
}

struct PreparedEvent {
    event: Event,
    partition: Partition,
    /// Unix milliseconds.
    published_ms: u64,
    /// Set if the store refuses only this event.
    rejection: Option<Rejection>,
    /// Present if the event is traced.
    span: Option<StartedSpan>,
    /// Whether an earlier call, by this or another router, may have stored the event without a reply.
    maybe_stored: AtomicBool,
    /// The number of subscribed endpoints whose condition the event does not fulfil, as of the last append.
    filtered: AtomicUsize,
    /// The store's first answer. After a restart of the batch, later answers are just `Duplicate`.
    result: OnceLock<AppendResult>,
    parts: Mutex<Parts>,
    /// Whether the last append has left the event for a later batch.
    is_unfinished: AtomicBool,
}

struct AppendResult {
    outcome: AppendOutcome,
    lanes: usize,
    /// Whether an earlier call may have stored the event. A `Duplicate` then does not mean that it was published twice.
    is_repeat: bool,
    /// Whether the id is known with other content.
    is_conflict: bool,
    is_workspace_deleted: bool,
}

impl Batch {
    pub(super) fn of(items: Vec<Item>) -> Self {
        Self { items, ..Self::default() }
    }

    pub(super) fn len(&self) -> usize {
        self.items.len() + self.deferred.len()
    }

    /// Removes and returns the settled events. The batch continues with the deferred ones.
    pub(super) fn advance(&mut self) -> Vec<Item> {
        self.isolation_rounds = 0;
        std::mem::replace(&mut self.items, std::mem::take(&mut self.deferred))
    }

    /// The messages to acknowledge once the batch is stored: all except the refused ones.
    pub(super) fn tags(&self) -> impl Iterator<Item = Tag> {
        self.items.iter().filter(|item| item.prepared.rejection.is_none()).map(|item| item.message.tag)
    }

    pub(super) fn extend(&mut self, events: Vec<Item>) {
        if self.deferred.is_empty() { &mut self.items } else { &mut self.deferred }.extend(events);
    }

    /// Appends all events. Those that can share a call are appended in order, with one call at a time; the others
    /// concurrently.
    pub(super) async fn append(&self, appender: &dyn Appender, context: &AppendContext<'_>) -> Result<()> {
        let mut groups: BTreeMap<(u16, bool), Vec<&PreparedEvent>> = BTreeMap::new();
        for (_, prepared) in self.pending() {
            prepared.is_unfinished.store(false, Ordering::Relaxed);
            let partition = prepared.partition;
            let group = (context.store.call_group(partition), context.ready_notifier.may_reserve(partition));
            groups.entry(group).or_default().push(prepared);
        }
        for group in groups.values_mut() {
            // A call costs less if the events of a partition follow each other.
            group.sort_by_key(|prepared| prepared.partition);
        }
        // The first failure cancels the calls for other groups. They may still take effect.
        try_join_all(groups.values().map(|group| context.append(appender, group, self.one_by_one))).await?;
        Ok(())
    }

    /// Removes the events that need another part or another step of routing, and those that have to wait for them.
    pub(super) fn take_unfinished(&mut self) -> Vec<Item> {
        let is_unfinished = |item: &mut Item| item.pending().is_some_and(|it| it.is_unfinished.load(Ordering::Relaxed));
        self.items.extract_if(.., is_unfinished).collect()
    }

    /// Removes the events whose id is known with other content.
    pub(super) fn take_conflicts(&mut self) -> Vec<Rejected> {
        let is_conflict =
            |item: &mut Item| item.pending().and_then(|it| it.result.get()).is_some_and(|it| it.is_conflict);
        let reject =
            |Item { message, prepared, .. }| Rejected { message, rejection: reject_id_conflict(&prepared.event.id) };
        self.items.extract_if(.., is_conflict).map(reject).collect()
    }

    /// The events that the store refuses, with the reason.
    pub(super) fn refused(&self) -> Vec<Rejected> {
        let refused = self.items.iter().filter_map(|item| Some((item, item.prepared.rejection.clone()?)));
        refused.map(|(item, rejection)| Rejected { message: item.message.clone(), rejection }).collect()
    }

    /// The events to append, with their positions in the batch.
    fn pending(&self) -> impl Iterator<Item = (usize, &PreparedEvent)> {
        self.items.iter().enumerate().filter_map(|(index, item)| Some((index, item.pending()?)))
    }
}

impl Item {
    pub(super) fn workspace(&self) -> &WorkspaceId {
        &self.prepared.event.workspace
    }

    /// By how many bytes the event is larger than its message.
    pub(super) fn inflated_bytes(&self) -> usize {
        size_of::<PreparedEvent>() + self.prepared.event.body.len().saturating_sub(self.message.body.len())
    }

    /// `None` if the routing of its workspace is not cached.
    pub(super) fn cost(&mut self, context: &AppendContext<'_>) -> Option<Cost> {
        let event = &self.prepared.event;
        if self.cost.is_none() {
            let routing = context.routing_cache.get(&event.workspace);
            if routing.version() > 0 {
                let began_at = Instant::now();
                let mut parts = self.prepared.parts.lock();
                parts.route(event, &routing, context.plans.of(&event.event_type));
                self.cost = Some(Cost { copies: parts.lane_count() as u64, routing_time: began_at.elapsed() });
                // The append uses these lanes, but a full buffer of events for many endpoints would take too much memory.
                parts.forget_lanes_beyond(context.whole_lanes_max);
            }
        }
        self.cost
    }

    /// Reports that the store has answered, and keeps what [`Report::emit`] needs. The body must not wait for the
    /// acknowledgement, because the broker's client reads no more messages while their bodies fill its memory.
    pub(super) fn into_report(self, telemetry: &Telemetry) -> Report {
        let PreparedEvent { event, span, result, filtered, .. } = self.prepared;
        telemetry.emit(&TelemetryEvent::Appended { event: &event });
        Report {
            event: Event { body: Default::default(), ..event },
            priority: self.message.properties.priority,
            span,
            result: result.into_inner(),
            filtered: filtered.into_inner(),
        }
    }

    fn pending(&self) -> Option<&PreparedEvent> {
        Some(&self.prepared).filter(|prepared| prepared.rejection.is_none())
    }
}

impl Decoder<'_> {
    /// Decodes a message. If it can never be delivered, adds it to `rejected` and returns `None`.
    pub(super) fn decode(&self, message: Message, rejected: &mut Vec<Rejected>) -> Option<Item> {
        let decoded = message.decode(self.sources, self.types, self.event_bytes_max);
        let mut event = match decoded {
            Ok(event) => event,
            Err(rejection) => {
                rejected.push(Rejected { message, rejection });
                return None;
            }
        };
        let span = self.traces.begin_append(event.traceparent.as_deref(), &event.workspace, &event.id);
        if let Some(span) = span {
            event.traceparent = Some(span.context.to_string().into());
        }
        let partition = Partition::of(&event.workspace, self.partitions);
        let (maybe_stored, filtered, result) = (message.redelivered.into(), AtomicUsize::new(0), OnceLock::new());
        let published_ms = message.published_ms(self.now_ms);
        Some(Item {
            message,
            prepared: PreparedEvent {
                event,
                partition,
                published_ms,
                rejection: None,
                span,
                maybe_stored,
                filtered,
                result,
                parts: Mutex::default(),
                is_unfinished: AtomicBool::new(false),
            },
            cost: None,
        })
    }
}

#[cfg(test)]
mod tests;
