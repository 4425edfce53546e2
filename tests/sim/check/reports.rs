//! Compares what the logs say about an event with what has happened to it.

use std::collections::BTreeSet;

use super::{Invariant, Violation};
use crate::trace::{Entry, TraceEvent};

pub fn check(trace: &[Entry]) -> Vec<Violation> {
    let mut delivered = BTreeSet::new();
    let mut has_gap = false;
    let mut violations = Vec::new();
    for (at, entry) in trace.iter().enumerate() {
        let mut violate = |text| violations.push(Violation { invariant: Invariant::Reports, at, text });
        match &entry.event {
            TraceEvent::WrongConsequence { event, logged } => {
                violate(format!("an attempt of {event} is logged with the consequence {logged:?}"));
            }
            TraceEvent::LogRow { endpoint, event, outcome: "delivered", .. } => {
                delivered.insert((endpoint, event));
            }
            TraceEvent::ArchiveGap { .. } => has_gap = true,
            TraceEvent::StateListed { state: Some("delivered"), .. } => {}
            TraceEvent::StateListed { state: None, .. } if has_gap => {}
            TraceEvent::StateListed { endpoint, event, state } if delivered.contains(&(endpoint, event)) => {
                violate(format!("{event} was delivered to {endpoint}, and the event log says {state:?}"));
            }
            _ => {}
        }
    }
    violations
}
