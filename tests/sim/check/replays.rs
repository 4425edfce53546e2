//! Checks [`Invariant::Replays`]: each event of an endpoint is either dropped, or has one copy that waits, or has arrived.
//! Those that stay dropped keep their order.

use std::collections::BTreeMap;

use super::{Invariant, Violation};
use crate::trace::{Entry, TraceEvent};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum State {
    Dropped,
    Resent,
    Arrived,
    /// It was dropped, and the dropped list has it at the end.
    Listed,
}

/// The events that were discarded, by their endpoints and ids.
type Events<'t> = BTreeMap<(&'t str, &'t str), State>;

pub fn check(trace: &[Entry]) -> Vec<Violation> {
    let mut events = Events::new();
    let mut violations = Vec::new();
    for (at, entry) in trace.iter().enumerate() {
        if let Some(text) = apply(&mut events, &entry.event) {
            violations.push(Violation { invariant: Invariant::Replays, at, text });
        }
    }
    violations.extend(check_order(trace));
    violations
}

/// Finds an event that the dropped list has behind one that was discarded after it.
fn check_order(trace: &[Entry]) -> Option<Violation> {
    let mut discarded_at = BTreeMap::new();
    let mut last_listed = BTreeMap::new();
    for (at, entry) in trace.iter().enumerate() {
        match &entry.event {
            TraceEvent::EventDiscarded { endpoint, event } => {
                discarded_at.insert((endpoint, event), at);
            }
            TraceEvent::InDroppedList { endpoint, event, .. } => {
                let Some(&place) = discarded_at.get(&(endpoint, event)) else { continue };
                if last_listed.insert(endpoint, place).is_some_and(|previous| previous > place) {
                    let text = format!("{event} of {endpoint} is listed behind a newer event");
                    return Some(Violation { invariant: Invariant::Replays, at, text });
                }
            }
            _ => {}
        }
    }
    None
}

/// Returns what is wrong with an entry.
fn apply<'t>(events: &mut Events<'t>, entry: &'t TraceEvent) -> Option<String> {
    match entry {
        TraceEvent::EventDiscarded { endpoint, event } | TraceEvent::CopyWithdrawn { endpoint, event } => {
            events.insert((endpoint, event), State::Dropped);
            None
        }
        TraceEvent::EventResent { endpoint, event } => {
            let before = events.insert((endpoint, event), State::Resent);
            (before != Some(State::Dropped)).then(|| format!("{event} of {endpoint} is resent, but was {before:?}"))
        }
        TraceEvent::LaneClaimed { endpoint, event, .. } => {
            let is_dropped = events.get(&(endpoint, event)) == Some(&State::Dropped);
            is_dropped.then(|| format!("{event} of {endpoint} is leased, although it is dropped"))
        }
        TraceEvent::RequestAccepted { endpoint, events: accepted } => {
            for event in accepted {
                // A worker whose lease has run out can still send a copy that was withdrawn since.
                if let Some(state @ State::Resent) = events.get_mut(&(endpoint, event)) {
                    *state = State::Arrived;
                }
            }
            None
        }
        TraceEvent::InDroppedList { endpoint, event, .. } => {
            let before = events.insert((endpoint, event), State::Listed);
            (before != Some(State::Dropped)).then(|| format!("{event} of {endpoint} is listed, but was {before:?}"))
        }
        TraceEvent::EndpointState { endpoint, .. } => {
            let is_missing = |state: &State| matches!(state, State::Dropped | State::Resent);
            let missing: Vec<_> =
                events.iter().filter(|((of, _), state)| of == endpoint && is_missing(state)).collect();
            (!missing.is_empty()).then(|| format!("neither delivered nor in the dropped list: {missing:?}"))
        }
        _ => None,
    }
}
