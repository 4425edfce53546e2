//! Finds out whether events pile up only because each request takes long.

use recadero_api::endpoints::health::{Health, HealthState};
use recadero_core::attempts::attempt::Outcome;
use recadero_core::store::records::{Attempt, Endpoint};

/// The number of latest attempts that are looked at. All of them must be deliveries.
const SAMPLE_ATTEMPTS: usize = 5;

/// A receiver that answers faster is not far away.
const ROUND_TRIP_MIN_MS: u64 = 50;

/// A backlog counts if its oldest event has waited this long, and sending it takes this long too.
const DELAY_MIN_MS: u64 = 10_000;

/// The median duration of the latest requests, if it explains the backlog of an endpoint. `log` has the newest row first.
pub fn limiting_round_trip_ms(endpoint: &Endpoint, health: &Health, log: &[Attempt], now_ms: u64) -> Option<u64> {
    let attempts: Vec<_> = log.iter().filter(|it| !it.is_test() && !it.row.outcome.is_skip()).collect();
    let sample = attempts.first_chunk::<SAMPLE_ATTEMPTS>()?;
    let mut durations = sample.map(|attempt| attempt.row.duration_ms);
    durations.sort_unstable();
    let round_trip_ms = durations[SAMPLE_ATTEMPTS / 2];
    let event_us = round_trip_ms * 1_000 / u64::from(endpoint.config.lanes.max(1));

    let is_delivering = sample.iter().all(|attempt| attempt.row.outcome == Outcome::Delivered)
        && now_ms.saturating_sub(sample[0].at_ms) < round_trip_ms + DELAY_MIN_MS;
    let is_unhindered = health.state == HealthState::Ok && endpoint.health.pace.interval_us < event_us;
    let is_behind = now_ms.saturating_sub(endpoint.oldest_ms?) >= DELAY_MIN_MS
        && endpoint.backlog_events.saturating_mul(event_us) / 1_000 >= DELAY_MIN_MS;
    let is_far = round_trip_ms >= ROUND_TRIP_MIN_MS;
    (is_delivering && is_unhindered && is_behind && is_far).then_some(round_trip_ms)
}
