//! How fast an endpoint can deliver, from its settings and its latest attempts.

use std::collections::HashMap;

use recadero_core::attempts::attempt::{FailureReason, Outcome};
use recadero_core::attempts::endpoint_status::EndpointStatus;
use recadero_core::ids::WorkspaceId;
use recadero_core::reporting::remedies::{Obstacle, Speed};
use recadero_core::store::records::{Attempt, Endpoint};
use recadero_core::store::{Result, Store};

/// The number of rows of the attempts log that are read. A disabled endpoint's last deliveries lie behind its failures.
const SAMPLE_ROWS: usize = 100;

/// Fewer deliveries say too little about the receiver and the contacts.
const DELIVERIES_MIN: usize = 5;

/// A 429 shows the receiver's limit for this long before the newest attempt.
const REFUSAL_MS_MAX: u64 = 10 * 60_000;

/// Reads the speed of an endpoint.
///
/// # Errors
///
/// Those of the store.
pub async fn read_speed(store: &dyn Store, workspace: &WorkspaceId, endpoint: &Endpoint) -> Result<Speed> {
    let mut log = store.attempts(workspace, &endpoint.id, None, SAMPLE_ROWS).await?;
    log.retain(|attempt| !attempt.is_test() && !attempt.row.outcome.is_skip());
    let deliveries: Vec<_> = log.iter().filter(|attempt| attempt.row.outcome == Outcome::Delivered).collect();
    let config = &endpoint.config;
    let request_ms = median_duration_ms(&deliveries);
    let obstacle = obstacle(endpoint, &log, request_ms);
    let pace = endpoint.health.pace;
    // The time of a request says nothing about the speed of a stopped endpoint whose receiver has a limit.
    let has_unknown_limit = obstacle == Some(Obstacle::Held) && log.iter().any(is_refusal);
    // More lanes cannot help a receiver that is too slow for those that it has.
    let has_timed_out = log.iter().any(|attempt| attempt.row.outcome == Outcome::Failed(FailureReason::Timeout));
    let is_overwhelmed = has_timed_out && config.lanes > 1;
    Ok(Speed {
        lanes: config.lanes,
        usable_lanes: usable_lanes(&deliveries).min(if is_overwhelmed { config.lanes } else { u16::MAX }),
        batch: config.batch,
        request_us: if has_unknown_limit { 0 } else { request_ms * 1_000 },
        interval_us: if obstacle == Some(Obstacle::Refusals) { pace.token_interval_us() } else { pace.interval_us },
        chat_interval_us: config.chat_rate().map(|rate| rate.interval_us()),
        obstacle,
    })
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

/// `log` has the newest attempt first.
fn obstacle(endpoint: &Endpoint, log: &[Attempt], request_ms: u64) -> Option<Obstacle> {
    if endpoint.status() != EndpointStatus::Enabled {
        return Some(Obstacle::Held);
    }
    let last = endpoint.last_attempt.as_ref();
    let has_failed =
        last.is_some_and(|it| it.row.outcome != Outcome::Delivered && !it.row.is_split() && !is_refusal(it));
    // With several lanes, a single failed event stops only its own.
    if has_failed && (endpoint.config.lanes == 1 || endpoint.health.probe.is_some()) {
        return Some(Obstacle::Failures);
    }
    let since_ms = last.map_or(0, |last| last.at_ms.saturating_sub(REFUSAL_MS_MAX));
    if log.iter().chain(last).any(|attempt| is_refusal(attempt) && attempt.at_ms >= since_ms) {
        return Some(Obstacle::Refusals);
    }
    let pace = endpoint.health.pace;
    if !pace.start.is_some_and(|start| start.holds_back(endpoint.config.lanes, request_ms)) {
        return None;
    }
    Some(if pace.found().is_some() { Obstacle::Refusals } else { Obstacle::Held })
}
