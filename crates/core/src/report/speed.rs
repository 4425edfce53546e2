//! How fast an endpoint can deliver, from its settings and its latest attempts.

use std::collections::HashMap;

use super::Facts;
use super::remedies::{Obstacle, Speed};
use crate::attempts::attempt::{FailureReason, Outcome};
use crate::attempts::endpoint_status::EndpointStatus;
use crate::settings::pace::{Ramp, RampReason};
use crate::store::records::{Attempt, Endpoint};

/// Fewer deliveries say too little about the receiver and the contacts.
const DELIVERIES_MIN: usize = 5;

/// A 429 shows the receiver's limit for this long before the newest attempt.
const REFUSAL_MS_MAX: u64 = 10 * 60_000;

pub(super) fn of(facts: &Facts<'_>, is_limited: bool) -> Speed {
    let Facts { endpoint, log, .. } = facts;
    let config = &endpoint.config;
    let attempts: Vec<_> = log.iter().filter(|it| !it.is_test() && !it.row.outcome.is_skip()).collect();
    let deliveries: Vec<_> = attempts.iter().copied().filter(|it| it.row.outcome == Outcome::Delivered).collect();
    let obstacle = obstacle(endpoint, &attempts, is_limited);
    // The time of a request says nothing about the speed of a stopped endpoint whose receiver has a limit.
    let has_unknown_limit = obstacle == Some(Obstacle::Held) && attempts.iter().any(|it| is_refusal(it));
    // More lanes cannot help a receiver that is too slow for those that it has.
    let has_timed_out = attempts.iter().any(|it| it.row.outcome == Outcome::Failed(FailureReason::Timeout));
    let is_overwhelmed = has_timed_out && config.lanes > 1;
    let pace = endpoint.health.pace;
    let has_found_pace = limiting_ramp(endpoint).is_some_and(|ramp| ramp.is_found());
    Speed {
        lanes: config.lanes,
        usable_lanes: usable_lanes(&deliveries).min(if is_overwhelmed { config.lanes } else { u16::MAX }),
        batch: config.batch,
        events_per_request: events_per_request(endpoint),
        request_us: if has_unknown_limit { 0 } else { median_duration_ms(&deliveries) * 1_000 },
        interval_us: if has_found_pace { pace.token_interval_us() } else { pace.interval_us },
        // A chat service's rate can depend on the path of the URL.
        chat_interval_us: config.whole().chat_rate().map(|rate| rate.interval_us()),
        obstacle,
    }
}

/// The gentle start or the found pace, if it allows less than the rate and the lanes would.
pub(super) fn limiting_ramp(endpoint: &Endpoint) -> Option<Ramp> {
    let pace = endpoint.health.pace;
    let request_ms = endpoint.last_attempt.as_ref().map_or(0, |last| last.row.duration_ms);
    let is_below_rate = pace.token_interval_us() > pace.interval_us;
    pace.ramp.filter(|ramp| is_below_rate && ramp.holds_back(endpoint.config.lanes, request_ms))
}

/// Whether no event leaves until the receiver is repaired. With several lanes, a single failed event stops only its own.
pub(super) fn is_stopped_by_failures(endpoint: &Endpoint) -> bool {
    let last = endpoint.last_attempt.as_ref();
    let has_failed =
        last.is_some_and(|it| it.row.outcome != Outcome::Delivered && !it.row.is_split() && !is_refusal(it));
    has_failed && (endpoint.config.lanes == 1 || endpoint.health.probe.is_some())
}

fn obstacle(endpoint: &Endpoint, attempts: &[&Attempt], is_limited: bool) -> Option<Obstacle> {
    if endpoint.status() != EndpointStatus::Enabled {
        return Some(Obstacle::Held);
    }
    if is_stopped_by_failures(endpoint) {
        return Some(Obstacle::Failures);
    }
    let last = endpoint.last_attempt.as_ref();
    let since_ms = last.map_or(0, |last| last.at_ms.saturating_sub(REFUSAL_MS_MAX));
    let was_refused = attempts.iter().copied().chain(last).any(|it| is_refusal(it) && it.at_ms >= since_ms);
    match limiting_ramp(endpoint).map(|ramp| ramp.reason) {
        _ if is_limited || was_refused => Some(Obstacle::Refusals),
        Some(RampReason::Throttled { .. }) => Some(Obstacle::Refusals),
        Some(RampReason::Enabled { .. }) => Some(Obstacle::Held),
        None => None,
    }
}

/// An estimate of how many waiting events share a request.
fn events_per_request(endpoint: &Endpoint) -> u16 {
    let Some(limits) = endpoint.config.batch else { return 1 };
    // A batch that left older events behind had no room for more.
    let was_full = |last: &&Attempt| endpoint.oldest_ms.is_some_and(|at_ms| at_ms + last.row.duration_ms < last.at_ms);
    let delivered = endpoint.last_attempt.as_ref().filter(|last| last.row.outcome == Outcome::Delivered);
    let full = delivered.filter(was_full).and_then(|last| last.row.batch);
    full.map_or(limits.max_events, |batch| batch.events.min(limits.max_events)).max(1)
}

/// Returns 0 if there are too few deliveries.
fn median_duration_ms(deliveries: &[&Attempt]) -> u64 {
    if deliveries.len() < DELIVERIES_MIN {
        return 0;
    }
    let mut durations: Vec<_> = deliveries.iter().map(|attempt| attempt.row.duration_ms).collect();
    durations.sort_unstable();
    durations[durations.len() / 2].max(1)
}

/// A contact that has a fifth of the events keeps its lane busy for a fifth of the time, so more than five lanes save nothing.
/// The events without a contact share a lane too.
fn usable_lanes(deliveries: &[&Attempt]) -> u16 {
    let mut counts = HashMap::new();
    for attempt in deliveries {
        *counts.entry(attempt.row.contact).or_insert(0_usize) += 1;
    }
    // Every contact in a sample occurs once. Only the repeats say something about its share.
    let repeats = counts.into_values().max().unwrap_or(0).saturating_sub(1);
    let lanes = deliveries.len().saturating_sub(1).checked_div(repeats);
    lanes.and_then(|lanes| u16::try_from(lanes).ok()).unwrap_or(u16::MAX)
}

fn is_refusal(attempt: &Attempt) -> bool {
    attempt.row.status == Some(429)
}
