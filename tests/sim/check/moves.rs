//! Checks [`Invariant::Moves`]: soon after a change of `lanes`, the older lanes have nothing left to send.

use std::collections::BTreeMap;

use super::{Invariant, TIMEOUT_MS, Violation};
use crate::trace::{Entry, TraceEvent};

/// The time in which maintenance finds a move and makes its steps.
const MOVED_WITHIN_MS: u64 = 20_000;

#[derive(Default)]
struct Lanes {
    /// The sum of all numbers of lanes that the endpoint has had.
    total: u64,
    /// Until when its older lanes may send.
    older_until_ms: u64,
}

pub fn check(trace: &[Entry]) -> Vec<Violation> {
    let mut endpoints: BTreeMap<&str, Lanes> = BTreeMap::new();
    for (at, Entry { at_ms, event }) in trace.iter().enumerate() {
        match event {
            TraceEvent::EndpointCreated { endpoint, lanes, .. } | TraceEvent::LanesChanged { endpoint, lanes } => {
                let known = endpoints.entry(endpoint).or_default();
                // The move can wait for one attempt in each older lane.
                known.older_until_ms = at_ms + MOVED_WITHIN_MS + known.total * TIMEOUT_MS;
                known.total += u64::from(*lanes);
            }
            TraceEvent::OlderLaneClaimed { endpoint } if *at_ms > endpoints[endpoint.as_str()].older_until_ms => {
                let text = format!("{endpoint} still sends from the lanes that it had before its last change");
                return vec![Violation { invariant: Invariant::Moves, at, text }];
            }
            // Each of these can delay a move, or keep an event current for longer than an attempt.
            TraceEvent::ProcessCrashed { .. }
            | TraceEvent::ProcessStopped { .. }
            | TraceEvent::ProcessPaused { .. }
            | TraceEvent::ReplyLost { .. }
            | TraceEvent::StoreOutage { .. }
            | TraceEvent::EndpointDisabled { .. }
            | TraceEvent::PlanChanged { entitled: false, .. }
            | TraceEvent::AttemptRecorded { delivered: false, .. } => break,
            _ => {}
        }
    }
    Vec::new()
}
