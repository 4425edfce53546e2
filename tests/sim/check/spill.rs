//! Checks [`Invariant::Spill`], by what was routed, refilled and delivered. It knows nothing of lanes.

use std::collections::{BTreeMap, BTreeSet};

use super::{Invariant, Violation};
use crate::trace::{Entry, TraceEvent};

#[derive(Default)]
struct Backlog<'t> {
    /// Its events, each with its place in their order and the time at which it was routed.
    routed: BTreeMap<&'t str, (usize, u64)>,
    /// Those that were delivered, discarded or dropped in the lanes.
    ended: BTreeSet<&'t str>,
    /// The place of each contact's last delivered event.
    delivered_until: BTreeMap<Option<u64>, usize>,
    /// The number of spilled events that were counted as discarded or lost.
    counted: u64,
}

#[derive(Default)]
struct Model<'t> {
    /// The workspace and the contact of each event.
    events: BTreeMap<&'t str, (&'t str, Option<u64>)>,
    backlogs: BTreeMap<&'t str, Backlog<'t>>,
    leases: BTreeMap<u64, (&'t str, &'t str)>,
    /// When each contact of a workspace was last erased.
    erased_ms: BTreeMap<(&'t str, Option<u64>), u64>,
    has_gap: bool,
}

pub fn check(trace: &[Entry]) -> Vec<Violation> {
    let has_gap = trace.iter().any(|entry| matches!(entry.event, TraceEvent::ArchiveGap { .. }));
    let mut model = Model { has_gap, ..Model::default() };
    let violation = |(at, entry)| model.apply(entry).map(|text| Violation { invariant: Invariant::Spill, at, text });
    trace.iter().enumerate().filter_map(violation).collect()
}

impl<'t> Model<'t> {
    /// Returns what is wrong with an entry.
    fn apply(&mut self, Entry { at_ms, event }: &'t Entry) -> Option<String> {
        match event {
            TraceEvent::EventPublished { workspace, event, contact, .. } => {
                self.events.insert(event, (workspace, *contact));
            }
            TraceEvent::EventRouted { endpoint, event, .. } => {
                let routed = &mut self.backlog(endpoint).routed;
                let place = routed.len();
                routed.entry(event).or_insert((place, *at_ms));
            }
            TraceEvent::ContactErased { workspace, contact } => {
                self.erased_ms.insert((workspace, Some(*contact)), *at_ms);
            }
            TraceEvent::LaneClaimed { lease, endpoint, event, .. } => {
                self.leases.insert(*lease, (endpoint, event));
            }
            TraceEvent::EventDiscarded { endpoint, event } | TraceEvent::InDroppedList { endpoint, event, .. } => {
                self.backlog(endpoint).ended.insert(event);
            }
            TraceEvent::AttemptRecorded { lease, delivered: true, .. } => return self.deliver(*lease),
            TraceEvent::EventRefilled { endpoint, event } if self.is_erased(endpoint, event) => {
                return Some(format!("{event} returns to {endpoint} although it is erased"));
            }
            TraceEvent::SpillCounted { endpoint, events, is_lost } => {
                self.backlog(endpoint).counted += events;
                return (*is_lost && !self.has_gap).then(|| format!("{endpoint} loses events that the archive has"));
            }
            TraceEvent::EndpointState { endpoint, backlog_events, .. } => return self.end(endpoint, *backlog_events),
            _ => {}
        }
        None
    }

    fn backlog(&mut self, endpoint: &'t str) -> &mut Backlog<'t> {
        self.backlogs.entry(endpoint).or_default()
    }

    fn is_erased(&self, endpoint: &str, event: &str) -> bool {
        let (_, routed_ms) = self.backlogs[endpoint].routed[event];
        self.erased_ms.get(&self.events[event]).is_some_and(|erased_ms| routed_ms <= *erased_ms)
    }

    fn deliver(&mut self, lease: u64) -> Option<String> {
        let (endpoint, event) = self.leases[&lease];
        let (_, contact) = self.events[event];
        let backlog = self.backlog(endpoint);
        let (place, _) = backlog.routed[event];
        backlog.ended.insert(event);
        let is_late = backlog.delivered_until.insert(contact, place).is_some_and(|last| last >= place);
        is_late.then(|| format!("{endpoint} gets {event} twice, or after a later event of its contact"))
    }

    fn end(&self, endpoint: &str, waiting: u64) -> Option<String> {
        if waiting > 0 {
            return Some(format!("{waiting} events still wait for {endpoint}"));
        }
        let backlog = self.backlogs.get(endpoint)?;
        let is_missing = |event: &&&str| !backlog.ended.contains(**event) && !self.is_erased(endpoint, event);
        let missing: Vec<_> = backlog.routed.keys().filter(is_missing).collect();
        (missing.len() as u64 > backlog.counted)
            .then(|| format!("{endpoint} has counted {} events, and lacks {missing:?}", backlog.counted))
    }
}
