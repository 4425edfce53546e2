//! Checks [`Invariant::EgressOutages`] and [`Invariant::DeadReceivers`]. In their scenarios, a receiver that is reached
//! accepts every event, and the fourth failure disables an endpoint.

use std::collections::BTreeMap;

use super::{Invariant, Violation};
use crate::trace::{Entry, TraceEvent};

/// How long a process that alone is cut off may claim lanes: an attempt, its probes and a heartbeat.
const LEAVES_WITHIN_MS: u64 = 15_000;

/// A shorter outage can be over before the first probes. The attempt that it has failed then stays counted.
const NOTICED_WITHIN_MS: u64 = 15_000;

pub fn check(trace: &[Entry]) -> Vec<Violation> {
    let mut violations = Vec::new();
    let mut add = |invariant, at, text| violations.push(Violation { invariant, at, text });
    // From when on no failure of a live receiver may be counted.
    let mut excused_from_ms = None;
    // The process that alone is cut off, and until when.
    let mut alone = None;
    let mut first_claim_ms = None;
    let mut leases = BTreeMap::new();
    // Until when each receiver is dead, and those that have been attempted but not disabled.
    let mut dead = BTreeMap::new();
    let mut still_enabled = BTreeMap::new();
    for (at, Entry { at_ms, event }) in trace.iter().enumerate() {
        match event {
            TraceEvent::EgressOutage { only, for_ms } => {
                excused_from_ms = Some(if *for_ms < NOTICED_WITHIN_MS { at_ms + NOTICED_WITHIN_MS } else { *at_ms });
                alone = only.as_ref().map(|process| (process, at_ms + for_ms));
            }
            TraceEvent::EventsEvicted { endpoint, .. } if excused_from_ms.is_some() && !dead.contains_key(endpoint) => {
                add(Invariant::EgressOutages, at, format!("our outage costs {endpoint} events"));
            }
            TraceEvent::ReceiverDied { endpoint, for_ms } => {
                dead.insert(endpoint, at_ms + for_ms);
            }
            TraceEvent::LaneClaimed { lease, endpoint, process, .. } => {
                leases.insert(lease, endpoint);
                if dead.get(endpoint).is_some_and(|until_ms| at_ms < until_ms) {
                    still_enabled.insert(endpoint, at);
                }
                let is_cut_off = alone.is_some_and(|(name, until_ms)| name == process && *at_ms < until_ms);
                if is_cut_off && *at_ms > *first_claim_ms.get_or_insert(*at_ms) + LEAVES_WITHIN_MS {
                    add(Invariant::EgressOutages, at, format!("{process} alone is cut off, and claims {endpoint}"));
                }
            }
            TraceEvent::AttemptRecorded { lease, delivered: false, disabled, .. } => {
                let Some(endpoint) = leases.get(lease) else { continue };
                if excused_from_ms.is_some_and(|from_ms| *at_ms >= from_ms || *disabled) && !dead.contains_key(endpoint)
                {
                    add(Invariant::EgressOutages, at, format!("our outage is counted as a failure of {endpoint}"));
                }
                if *disabled {
                    still_enabled.remove(endpoint);
                }
            }
            _ => {}
        }
    }
    for (endpoint, at) in still_enabled {
        add(Invariant::DeadReceivers, at, format!("the receiver of {endpoint} is dead, but it is not disabled"));
    }
    violations
}
