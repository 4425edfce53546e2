//! Checks that need the complete trace: the order of events, where each event ended up, repeated attempts, and notices.

use std::collections::BTreeMap;

use super::model::Model;
use super::state::{Delivery, DeliveryKey, DeliveryState, Endpoint};
use super::{Invariant, Settings};
use crate::trace::TraceEvent;

pub fn check(model: &mut Model) {
    let endpoint_ids: Vec<String> = model.endpoints.keys().cloned().collect();
    for id in endpoint_ids {
        let mut problems = Vec::new();
        check_order(model, &id, &mut problems);
        check_accounting(&model.endpoints[&id], &model.settings, &mut problems);
        check_expiry(model, &id, &mut problems);
        check_routing(model, &id, &mut problems);
        check_notices(model, &id, &mut problems);
        for (invariant, text) in problems {
            model.violation(invariant, format!("{id}: {text}"));
        }
    }
    check_repeats(model);
    model.check_memory_at_end();
}

const DAY_MS: u64 = 24 * 3_600_000;

/// The size of the largest event that a scenario publishes.
const EVENT_BYTES_MAX: u64 = 64;

/// No scenario publishes events of this size in total.
pub const REACHABLE_BYTES: u64 = 1 << 20;

/// The number of rows that a log keeps when memory is short.
const ROWS_FLOOR: usize = 5;

type Problems = Vec<(Invariant, String)>;

/// An event is first sent after its predecessors are finished, or behind them in a batch.
pub fn check_order(model: &Model, endpoint: &str, problems: &mut Problems) {
    let endpoint = &model.endpoints[endpoint];
    for (later_key, later) in &endpoint.deliveries {
        if later.first_request.is_none() && later.followed.is_empty() {
            continue;
        }
        for (earlier_key, earlier) in &endpoint.deliveries {
            // A tombstone has no contact, so a change of lanes can move it away from the contact's later events.
            // A restore checks the order too, when the tombstone may still wait.
            let is_tombstone =
                earlier.was_erased && matches!(earlier.state, DeliveryState::Pending | DeliveryState::Skipped);
            let has_same_contact =
                !is_tombstone && model.events[&earlier_key.0].contact == model.events[&later_key.0].contact;
            let batches = later.followed.iter().filter(|(_, ahead)| !ahead.contains(earlier_key));
            let mut requests = batches.map(|(at, _)| *at).chain(later.first_request);
            let is_finished = requests.all(|request| earlier.finished.is_some_and(|finished| finished < request));
            if (endpoint.has_total_order() || has_same_contact)
                && earlier.is_certain()
                && !is_finished
                && precedes(model, (earlier_key, earlier), (later_key, later))
            {
                let text = format!("{later_key:?} was sent before {earlier_key:?} was finished: {earlier:?}");
                problems.push((Invariant::Order, text));
            }
        }
    }
}

/// Whether one event certainly precedes the other in their lane.
pub fn precedes(model: &Model, earlier: (&DeliveryKey, &Delivery), later: (&DeliveryKey, &Delivery)) -> bool {
    let (earlier_event, later_event) = (&model.events[&earlier.0.0], &model.events[&later.0.0]);
    match (earlier.1.added_by_resend, later.1.added_by_resend) {
        (None, _) if earlier_event.was_excluded => false,
        (None, None) => earlier_event.queue_position < later_event.queue_position,
        (Some(resent), None) => later_event.consumed.is_some_and(|consumed| resent < consumed),
        (None, Some(resent)) => earlier_event.acked.is_some_and(|acked| acked < resent),
        (Some(earlier), Some(later)) => earlier < later,
    }
}

/// An event of a disabled endpoint expires even if it was tried.
fn check_expiry(model: &Model, id: &str, problems: &mut Problems) {
    const MAINTAINED_WITHIN_MS: u64 = 120_000;
    let endpoint = &model.endpoints[id];
    if endpoint.disabled.is_none() || endpoint.deleted || endpoint.restored.is_some() {
        return;
    }
    for lease in model.leases.iter().filter(|lease| lease.endpoint == id && lease.recorded) {
        let is_overdue = lease.granted_ms + model.settings.backlog_age_ms + MAINTAINED_WITHIN_MS < model.now_ms;
        if is_overdue && endpoint.deliveries[&lease.delivery].state == DeliveryState::Pending {
            problems.push((Invariant::Accounting, format!("{:?} waits beyond the age limit", lease.delivery)));
        }
    }
}

/// The final state shows every event in exactly one place.
fn check_accounting(endpoint: &Endpoint, settings: &Settings, problems: &mut Problems) {
    let may_be_cut = settings.memory_max.is_some() && is_cut_from(&endpoint.log_rows, &endpoint.recorded);
    let may_have_expired = settings.logs_expire && endpoint.recorded.ends_with(&endpoint.log_rows);
    if endpoint.log_rows != endpoint.recorded && !may_be_cut && !may_have_expired && !endpoint.deleted {
        let text = format!("the log shows {:?}, recorded were {:?}", endpoint.log_rows, endpoint.recorded);
        problems.push((Invariant::AttemptLog, text));
    }
    let Some((backlog, status)) = &endpoint.backlog_and_status else {
        if !endpoint.deleted {
            problems.push((Invariant::Accounting, "the endpoint is missing, but was not deleted".to_owned()));
        }
        return;
    };
    let expected_status = if endpoint.disabled.is_some() { "disabled" } else { "enabled" };
    if status != expected_status && status != "paused" {
        problems.push((Invariant::Accounting, format!("the status is {status}, expected {expected_status}")));
    }
    let waiting = || endpoint.deliveries_in(DeliveryState::Pending);
    let min = endpoint.certainly_waiting() as u64;
    let max = waiting().count() as u64;
    // By now, an endpoint that may recover has done so.
    let recovers = status == "disabled" && endpoint.health.probe.is_some();
    if (status == "enabled" || recovers) && (*backlog > 0 || min > 0) {
        let events: Vec<_> = waiting().collect();
        let text = format!("{backlog} events are waiting, but the endpoint is {status}: {events:?}");
        problems.push((if recovers { Invariant::Recovery } else { Invariant::Accounting }, text));
    }
    if !(min..=max).contains(backlog) {
        problems.push((Invariant::Accounting, format!("{backlog} events are waiting, expected {min} to {max}")));
    }
    check_dropped_list(endpoint, settings, problems);
}

/// Whether a log has some of the recorded rows, in order, and at least the last ones.
fn is_cut_from<T: PartialEq>(log: &[T], recorded: &[T]) -> bool {
    let mut rest = recorded.iter();
    log.iter().all(|row| rest.any(|other| other == row))
        && log.ends_with(&recorded[recorded.len().saturating_sub(ROWS_FLOOR)..])
}

/// The dropped list has all dropped events, unless they need too much memory.
fn check_dropped_list(endpoint: &Endpoint, settings: &Settings, problems: &mut Problems) {
    let dropped_states = [DeliveryState::RetriesExhausted, DeliveryState::Discarded, DeliveryState::DroppedByLimit];
    let mut expected: Vec<_> = dropped_states
        .into_iter()
        .flat_map(|state| endpoint.deliveries_in(state))
        .filter(|(_, delivery)| !delivery.was_erased)
        .map(|((event, _), delivery)| (event.clone(), drop_reason(delivery)))
        .filter(|(_, reason)| reason != "backlog_bytes")
        .collect();
    let mut listed = endpoint.dropped_list.clone();
    expected.sort();
    listed.sort();
    // Events that were being attempted when the limit was enforced may have been dropped since.
    let bytes_max = settings.backlog_bytes + u64::from(endpoint.lanes_max) * EVENT_BYTES_MAX;
    if endpoint.dropped_bytes > bytes_max {
        let text = format!("the dropped list has {} bytes, expected at most {bytes_max}", endpoint.dropped_bytes);
        problems.push((Invariant::Accounting, text));
    }
    if bytes_max < REACHABLE_BYTES || endpoint.was_evicted {
        expected.retain(|event| listed.contains(event));
    }
    if expected != listed {
        problems.push((Invariant::Accounting, format!("the dropped list has {listed:?}, expected {expected:?}")));
    }
}

fn drop_reason(delivery: &Delivery) -> String {
    delivery.limit.clone().unwrap_or_else(|| match delivery.state {
        DeliveryState::Discarded => "discarded".to_owned(),
        _ => "retries".to_owned(),
    })
}

/// An endpoint gets no events of other workspaces, none that it is not subscribed to, and none while it is paused.
fn check_routing(model: &Model, endpoint: &str, problems: &mut Problems) {
    for (key, delivery) in &model.endpoints[endpoint].deliveries {
        if !delivery.allowed && model.events[&key.0].acked.is_some() {
            let text = format!("{key:?} does not belong to this endpoint: {delivery:?}");
            problems.push((Invariant::Accounting, text));
        }
    }
}

/// An attempt is repeated only after a fault that could keep its outcome from being recorded.
fn check_repeats(model: &mut Model) {
    let mut last_leases: BTreeMap<(String, DeliveryKey), usize> = BTreeMap::new();
    let mut problems = Vec::new();
    for (number, lease) in model.leases.iter().enumerate().filter(|(_, lease)| lease.requested_ms.is_some()) {
        let previous = last_leases.insert((lease.endpoint.clone(), lease.delivery.clone()), number);
        let Some(previous) = previous.map(|previous| &model.leases[previous]) else { continue };
        // A restoration takes over leases that have ended, also while their commits are repeated after an outage.
        let restored = model.endpoints[&lease.endpoint].restored;
        let is_taken_over = !model.outages.is_empty() && restored.is_some_and(|(at, _)| at > previous.at);
        if !previous.recorded
            && !is_taken_over
            && !model.processes[&previous.process].allow_repeat(&model.outages, previous, lease)
        {
            problems.push((lease.at, format!("{previous:?} was not recorded and is repeated by {lease:?}")));
        }
    }
    for (at, text) in problems {
        model.at = at;
        model.violation(Invariant::Repeats, text);
    }
}

/// Each disabling, enabling and drop has its notice, and a notice is sent twice only after a fault.
fn check_notices(model: &Model, endpoint_id: &str, problems: &mut Problems) {
    let endpoint = &model.endpoints[endpoint_id];
    // For each kind and reason, the number of notices and the number of events that they report.
    let mut counts: BTreeMap<(&str, &str), (usize, u64)> = BTreeMap::new();
    for (id, (notice, times)) in &model.notices {
        let TraceEvent::NoticeSent { kind, endpoint, reason, count, .. } = notice else { continue };
        if endpoint == endpoint_id {
            let (notices, events) = counts.entry((kind.as_str(), reason.as_str())).or_default();
            (*notices, *events) = (*notices + 1, *events + count);
            if *times > 1 && !model.may_repeat {
                problems.push((Invariant::Notices, format!("{id} was sent {times} times")));
            }
        }
    }
    let count = |kind: &str, reason: &str| counts.get(&(kind, reason)).copied().unwrap_or_default();
    for reason in ["quota", "manual", "gone", "exhausted"] {
        let expected = endpoint.disable_reasons.iter().filter(|other| **other == reason).count();
        let (notices, _) = count("endpoint.disabled", reason);
        if notices != expected {
            let text = format!("{notices} notices of being disabled ({reason}), expected {expected}");
            problems.push((Invariant::Notices, text));
        }
    }
    for reason in ["manual", "recovered"] {
        let expected = endpoint.enable_reasons.iter().filter(|other| **other == reason).count();
        let (notices, _) = count("endpoint.enabled", reason);
        if notices != expected {
            let text = format!("{notices} notices of being enabled ({reason}), expected {expected}");
            problems.push((Invariant::Notices, text));
        }
    }
    // They come at most daily by the store's clock, which can jump. An id ends with that time.
    let prefix = format!("evicted-{endpoint_id}-");
    let told_ms: Vec<u64> =
        model.notices.keys().filter_map(|id| id.strip_prefix(prefix.as_str())).map(|ms| ms.parse().unwrap()).collect();
    let of_evictions = told_ms.len();
    let may_be_told = endpoint.was_evicted && told_ms.windows(2).all(|pair| pair[0] + DAY_MS <= pair[1]);
    let must_be_told = endpoint.lost_waiting_events && !endpoint.may_have_dropped_erased();
    if of_evictions == 0 && must_be_told || of_evictions > 0 && !may_be_told {
        problems.push((Invariant::Notices, format!("{of_evictions} warnings of evictions")));
    }
    let of_losses = model.notices.keys().filter(|id| id.starts_with(&format!("lost-{endpoint_id}-"))).count();
    let of_full = model.notices.keys().filter(|id| id.starts_with(&format!("full-{endpoint_id}-"))).count();
    if of_full > endpoint.enable_reasons.len() + 1 {
        problems.push((Invariant::Notices, format!("{of_full} warnings of a full backlog")));
    }
    // Each warning needs an event that has entered the backlog since the previous one.
    let of_filling = model.notices.keys().filter(|id| id.starts_with(&format!("filling-{endpoint_id}-"))).count();
    if of_filling > endpoint.deliveries.len() {
        problems.push((Invariant::Notices, format!("{of_filling} warnings of a backlog that fills up")));
    }
    // No scenario with a bot filter lasts for a day.
    let of_filters = model.notices.keys().filter(|id| id.starts_with(&format!("swallowed-{endpoint_id}-"))).count();
    if of_filters != usize::from(model.challenged.contains(endpoint_id)) {
        problems.push((Invariant::Notices, format!("{of_filters} warnings of swallowed events")));
    }
    let warnings = count("endpoint.warning", "dropped").0 - of_evictions - of_losses - of_full - of_filters;
    // Each outage has at most one. A warning of a drop in the same step takes its place.
    let outages = if model.settings.backlog_bytes < REACHABLE_BYTES { endpoint.enable_reasons.len() + 1 } else { 0 };
    if of_losses > outages || endpoint.lost_to_limit && of_losses + of_full + warnings == 0 {
        problems.push((Invariant::Notices, format!("{of_losses} warnings of lost events")));
    }
    if warnings != usize::from(endpoint.dropped_while_enabled) && !endpoint.may_have_dropped_erased() {
        problems.push((Invariant::Notices, format!("{warnings} warnings of drops")));
    }
    let after_retries = endpoint.deliveries.values().filter(|it| it.state == DeliveryState::RetriesExhausted).count()
        as u64
        + endpoint.restored_after_retries;
    let by_limit = endpoint.dropped_by_limit.iter().map(|(reason, count)| (reason.as_str(), *count));
    for (reason, expected) in by_limit.chain([("retries", after_retries), ("discarded", endpoint.discard_count)]) {
        let (_, events) = count("event.dropped", reason);
        if events != expected {
            let text = format!("the notices report {events} dropped events ({reason}), expected {expected}");
            problems.push((Invariant::Notices, text));
        }
    }
}
