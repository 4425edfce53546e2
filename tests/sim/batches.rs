//! What batches achieve. The invariants only say what they must not do, which batches of one event would fulfil too.

use crate::receivers::Behaviour;
use crate::regressions::empty_scenario;
use crate::scenario::{Action, Scenario};
use crate::trace::{BatchLimits, Entry, Rate, TraceEvent};

const ENABLED_MS: u64 = 5_000;

/// Enables an endpoint with batches of 16 when 48 events wait for it. The receiver keeps its behaviour for a retry cycle.
fn send_backlog(preparation: Action) -> Vec<Entry> {
    let limits = Some(BatchLimits { max_events: 16, max_bytes: 96 << 10 });
    let actions = vec![
        (0, preparation),
        (0, Action::ChangeBatches { endpoint: 0, limits }),
        (0, Action::Disable { endpoint: 0 }),
        (0, Action::Publish { workspace: 0, contacts: vec![Some(1); 48] }),
        (ENABLED_MS, Action::Enable { endpoint: 0, discard: false }),
        (220_000, Action::SetBehaviour { endpoint: 0, behaviour: Behaviour::Healthy }),
    ];
    let (trace, violations) =
        crate::run(&Scenario { actions, jitter: false, gentle_enable: false, ..empty_scenario() });
    assert_eq!(violations, []);
    trace
}

/// The times of all batches, and their numbers of events.
fn batches(trace: &[Entry]) -> (Vec<u64>, Vec<usize>) {
    let batch = |entry: &Entry| match &entry.event {
        TraceEvent::RequestReceived { batch: Some(batch), .. } => Some((entry.at_ms, batch.members.len())),
        _ => None,
    };
    trace.iter().filter_map(batch).unzip()
}

/// The dropped events, and the number of failures in the quota.
fn costs(trace: &[Entry]) -> (Vec<&str>, u32) {
    let (mut dropped, mut failures) = (Vec::new(), 0);
    for entry in trace {
        match &entry.event {
            TraceEvent::InDroppedList { event, .. } => dropped.push(event.as_str()),
            TraceEvent::QuotaUse { used, .. } => failures += used,
            _ => {}
        }
    }
    (dropped, failures)
}

#[test]
fn events_that_reach_an_idle_lane_together_share_a_batch() {
    let limits = Some(BatchLimits { max_events: 16, max_bytes: 96 << 10 });
    let publish = |events| Action::Publish { workspace: 0, contacts: vec![Some(1); events] };
    // With the first event, the deliverer learns the configuration. From then on it needs no claim.
    let actions = vec![(0, Action::ChangeBatches { endpoint: 0, limits }), (4_100, publish(1)), (8_100, publish(5))];
    let (trace, violations) = crate::run(&Scenario { actions, jitter: false, ..empty_scenario() });
    assert_eq!((batches(&trace).1, violations), (vec![1, 5], vec![]));
}

#[test]
fn a_batch_takes_what_waits_and_the_rate_counts_requests() {
    let rate = Some(Rate { events: 1, per_seconds: 3, burst: 1 });
    let (times_ms, sizes) = batches(&send_backlog(Action::ChangeRate { endpoint: 0, rate }));
    assert_eq!(sizes, [16, 16, 16]);
    assert!((6_000..12_000).contains(&(times_ms[2] - ENABLED_MS)), "{times_ms:?}");
}

#[test]
fn one_bad_event_costs_only_itself_and_the_size_grows_again() {
    for status in [400, 403, 422, 500, 503] {
        let behaviour = Behaviour::RefusesEvent { event: 5, status };
        let trace = send_backlog(Action::SetBehaviour { endpoint: 0, behaviour });
        assert_eq!(costs(&trace), (vec!["e5"], 4));
        let (_, sizes) = batches(&trace);
        assert!(sizes.starts_with(&[16, 8, 1]) && sizes[1..].contains(&16), "{sizes:?}");
    }
}

#[test]
fn a_batch_that_was_too_large_costs_nothing_and_is_remembered() {
    // After a 413, half of the bytes are remembered. Payloads contain their ids, so later ones are longer.
    let refused = (Behaviour::RefusesAbove(1_000), vec![16, 8, 7, 7, 7, 7, 7, 5]);
    let unanswered = (Behaviour::HangsAbove(1_000), [&[16, 1, 2, 4, 8, 1, 2, 4][..], &[3; 11], &[1]].concat());
    for (behaviour, sizes) in [refused, unanswered] {
        let trace = send_backlog(Action::SetBehaviour { endpoint: 0, behaviour });
        assert_eq!(costs(&trace), (Vec::new(), 0));
        assert_eq!(batches(&trace).1, sizes);
    }
}
