//! Checks [`Invariant::Incidents`], by what was stored, ordered and received. It knows nothing of lanes.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use super::{Invariant, Violation};
use crate::trace::{Entry, TraceEvent};

/// A request that has begun arrives within this time, unless its process is paused.
const LATENCY_MS: u64 = 500;

struct Published<'t> {
    workspace: &'t str,
    event_type: &'t str,
    contact: Option<u64>,
}

struct Recall<'t> {
    workspace: Option<&'t str>,
    event_type: &'t str,
    /// It was ordered at the end of this period.
    period_ms: Range<u64>,
}

#[derive(Default)]
struct Backlog<'t> {
    /// Its events, each with its place in their order and the time at which it was stored.
    stored: BTreeMap<&'t str, (usize, u64)>,
    /// The events that still have to arrive, or a copy of them.
    owed: BTreeSet<&'t str>,
    /// Those that have no place in the order, because they have arrived or were discarded.
    unordered: BTreeSet<&'t str>,
    /// The place of each contact's last event that has arrived.
    arrived_until: BTreeMap<Option<u64>, usize>,
}

#[derive(Default)]
struct Model<'t> {
    events: BTreeMap<&'t str, Published<'t>>,
    /// The event that the store has just taken. Lanes are also traced for appends that it has refused.
    just_stored: Option<&'t str>,
    backlogs: BTreeMap<&'t str, Backlog<'t>>,
    leases: BTreeMap<u64, (&'t str, &'t str)>,
    paused_since_ms: Option<u64>,
    recalls: Vec<Recall<'t>>,
    /// When each process last continued after it was paused.
    resumed_ms: BTreeMap<&'t str, u64>,
}

pub fn check(trace: &[Entry]) -> Vec<Violation> {
    let mut model = Model::default();
    let violation =
        |(at, entry)| model.apply(entry).map(|text| Violation { invariant: Invariant::Incidents, at, text });
    trace.iter().enumerate().filter_map(violation).collect()
}

impl<'t> Model<'t> {
    /// Returns what is wrong with an entry.
    fn apply(&mut self, Entry { at_ms, event }: &'t Entry) -> Option<String> {
        let just_stored = self.just_stored.take();
        match event {
            TraceEvent::EventPublished { workspace, event, event_type, contact } => {
                self.events.insert(event, Published { workspace, event_type, contact: *contact });
            }
            TraceEvent::EventStored { event } => self.just_stored = Some(event),
            TraceEvent::EventRouted { endpoint, event, .. } if just_stored == Some(event) => {
                self.just_stored = just_stored;
                let backlog = self.backlog(endpoint);
                if !backlog.stored.contains_key(event.as_str()) {
                    backlog.stored.insert(event, (backlog.stored.len(), *at_ms));
                    backlog.owed.insert(event);
                }
            }
            TraceEvent::DeliveriesPaused => self.paused_since_ms = Some(*at_ms),
            TraceEvent::DeliveriesResumed => self.paused_since_ms = None,
            TraceEvent::EventsRecalled { workspace, event_type, since_ms } => {
                self.recalls.push(Recall { workspace: workspace.as_deref(), event_type, period_ms: *since_ms..*at_ms });
            }
            TraceEvent::ProcessResumed { process } => {
                self.resumed_ms.insert(process, *at_ms);
            }
            TraceEvent::EventDiscarded { endpoint, event } => {
                self.backlog(endpoint).owed.remove(event.as_str());
                self.backlog(endpoint).unordered.insert(event);
            }
            TraceEvent::EventResent { endpoint, event } => {
                self.backlog(endpoint).owed.insert(event);
            }
            TraceEvent::LaneClaimed { lease, endpoint, event, .. } => {
                self.leases.insert(*lease, (endpoint, event));
            }
            TraceEvent::EventSkipped { lease, .. } => return self.skip(*lease),
            TraceEvent::RequestReceived { process, url, event, batch, .. } => {
                let endpoint = url.rsplit('/').nth(1).unwrap();
                let members = batch.iter().flat_map(|batch| &batch.members).map(|member| &member.event);
                return std::iter::once(event)
                    .chain(members)
                    .find_map(|it| self.receive(process, endpoint, it, *at_ms));
            }
            TraceEvent::RequestAccepted { endpoint, events } => {
                return events.iter().find_map(|event| self.arrive(endpoint, event));
            }
            TraceEvent::EndpointState { endpoint, backlog_events, .. } => {
                let owed = &self.backlog(endpoint).owed;
                let is_settled = owed.is_empty() && *backlog_events == 0;
                return (!is_settled).then(|| format!("{endpoint} lacks {owed:?}, and {backlog_events} events wait"));
            }
            TraceEvent::QueueDepth { messages: 1.. } => return Some("events stay in the broker".to_owned()),
            _ => {}
        }
        None
    }

    fn backlog(&mut self, endpoint: &'t str) -> &mut Backlog<'t> {
        self.backlogs.entry(endpoint).or_default()
    }

    /// When an event was first recalled, if it was.
    fn recalled_ms(&self, endpoint: &str, event: &str) -> Option<u64> {
        let published = &self.events[event];
        let (_, stored_ms) = self.backlogs[endpoint].stored[event];
        let covers = |recall: &&Recall| {
            recall.workspace.is_none_or(|workspace| workspace == published.workspace)
                && recall.event_type == published.event_type
                && recall.period_ms.contains(&stored_ms)
        };
        self.recalls.iter().find(covers).map(|recall| recall.period_ms.end)
    }

    fn skip(&mut self, lease: u64) -> Option<String> {
        let (endpoint, event) = self.leases[&lease];
        self.backlog(endpoint).owed.remove(event);
        self.recalled_ms(endpoint, event).is_none().then(|| format!("{endpoint} skips {event}, which is not recalled"))
    }

    fn receive(&self, process: &str, endpoint: &str, event: &str, at_ms: u64) -> Option<String> {
        let resumed_ms = self.resumed_ms.get(process).copied().unwrap_or(0);
        let has_begun_after = |order_ms: u64| at_ms > order_ms.max(resumed_ms) + LATENCY_MS;
        if self.paused_since_ms.is_some_and(has_begun_after) {
            return Some(format!("{endpoint} gets {event} during a pause"));
        }
        let is_recalled = self.recalled_ms(endpoint, event).is_some_and(has_begun_after);
        is_recalled.then(|| format!("{endpoint} gets {event} after its recall"))
    }

    fn arrive(&mut self, endpoint: &'t str, event: &'t str) -> Option<String> {
        let contact = self.events[event].contact;
        let backlog = self.backlog(endpoint);
        backlog.owed.remove(event);
        if !backlog.unordered.insert(event) {
            return None;
        }
        let (place, _) = backlog.stored[event];
        let is_late = backlog.arrived_until.insert(contact, place).is_some_and(|last| last > place);
        is_late.then(|| format!("{endpoint} gets {event} after a later event of its contact"))
    }
}
