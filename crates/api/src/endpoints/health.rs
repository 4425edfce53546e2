//! Whether events wait at an endpoint, why, and for how long. The API and the console show it.

use std::time::Duration;

use recadero_core::attempts::endpoint_status::EndpointStatus;
use recadero_core::process::clock::{rfc3339, rounded_up};
use recadero_core::reporting::remedies::Remedy;
use recadero_core::settings::pace::GentleStart;
use recadero_core::store::records::{Attempt, Endpoint};
use recadero_core::store::scans::Discard;
use recadero_texts::Locale;
use serde::Serialize;
use utoipa::ToSchema;

use super::forecast::{Forecast, ForecastView};
use super::lag::Lag;
use crate::Service;

/// More events than the rate allows are only reported if the oldest one has waited for this long. Any burst looks the
/// same at first.
const OVERLOAD_AGE_MIN_MS: u64 = 60_000;

/// What delays the events of an endpoint.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum HealthState {
    /// Nothing but earlier events of the same lane.
    Ok,
    /// The configured rate, or the pace that the receiver's 429s have set.
    Paced,
    /// The endpoint was enabled, and events are sent slowly at first.
    Starting,
    /// The endpoint is failing. Single events are tried, and the others wait until one is delivered.
    Failing,
    /// The endpoint is disabled, and is tried again automatically.
    Recovering,
    /// The endpoint is disabled or paused.
    Stopped,
    /// An outage on the platform's side.
    Postponed,
}

/// The health of an endpoint.
pub struct Health {
    /// What delays its events.
    pub state: HealthState,
    /// When a failing or recovering endpoint is tried again, in Unix milliseconds. `None` if that is now.
    pub next_attempt_ms: Option<u64>,
    /// How long the waiting events take at the configured rate or the found pace. `None` without both, or without events.
    pub backlog_time: Option<Duration>,
    /// Whether more events arrive than the rate allows.
    pub is_overloaded: bool,
    /// How much longer a gentle start keeps the pace that a failure has halved.
    pub slowed_for: Option<Duration>,
    /// The requests per second, if the receiver's 429s have set a pace that is lower than its rate and its lanes allow.
    pub found_pace: Option<u32>,
    /// Whether the receiver may allow less than the lowest pace, so that only a rate helps.
    pub needs_rate: bool,
}

impl Health {
    /// Describes the health of an endpoint that was just read.
    pub fn of(endpoint: &Endpoint, service: &Service) -> Self {
        let now_ms = service.now_ms();
        let (health, events) = (&endpoint.health, endpoint.backlog_events);
        let request_ms = endpoint.last_attempt.as_ref().map_or(0, |last| last.row.duration_ms);
        let holds_back = |start: &GentleStart| start.holds_back(endpoint.config.lanes, request_ms);
        let is_below_rate = health.pace.demanded_interval_us() > health.pace.interval_us;
        let found = if is_below_rate { health.pace.found().filter(holds_back) } else { None };
        let mut pace = health.pace;
        if found.is_none() {
            pace.forget_found();
        }
        let state = match endpoint.status() {
            EndpointStatus::Disabled if health.probe.is_some() => HealthState::Recovering,
            EndpointStatus::Disabled | EndpointStatus::Paused => HealthState::Stopped,
            EndpointStatus::Enabled if service.is_postponed(endpoint) => HealthState::Postponed,
            EndpointStatus::Enabled if health.probe.is_some() => HealthState::Failing,
            EndpointStatus::Enabled if events == 0 || !pace.delays_events(now_ms) => HealthState::Ok,
            EndpointStatus::Enabled if pace.gentle_start().is_some() => HealthState::Starting,
            EndpointStatus::Enabled => HealthState::Paced,
        };
        let requests = events.div_ceil(events_per_request(endpoint));
        let backlog_us = pace.demanded_interval_us().saturating_mul(requests);
        let at_rate_us = pace.interval_us.saturating_mul(requests);
        // All events that have arrived since the oldest one are still waiting. Their number shows how fast they arrive.
        let age_ms = endpoint.oldest_ms.map_or(0, |oldest_ms| now_ms.saturating_sub(oldest_ms));
        let is_sending = matches!(state, HealthState::Ok | HealthState::Paced);
        let limiting_start = pace.gentle_start().filter(holds_back);
        let steady_ms = limiting_start.map_or(0, |start| start.steady_until_ms.saturating_sub(now_ms));
        Self {
            state,
            next_attempt_ms: endpoint.next_probe_ms.filter(|at_ms| *at_ms > now_ms && state != HealthState::Stopped),
            backlog_time: (backlog_us > 0).then(|| rounded_up(backlog_us.div_ceil(1_000_000))),
            is_overloaded: is_sending && age_ms >= OVERLOAD_AGE_MIN_MS && at_rate_us / 1_000 > age_ms,
            slowed_for: (steady_ms > 0).then(|| rounded_up(steady_ms.div_ceil(1_000))),
            found_pace: found.map(|found| found.pace),
            needs_rate: endpoint.needs_rate() && state != HealthState::Postponed,
        }
    }

    /// One line for people.
    fn detail(&self) -> Option<String> {
        let advice = self.needs_rate.then(|| {
            "the receiver keeps answering 429; if it allows less than one request per second, set a rate".to_owned()
        });
        let parts: Vec<_> = self.delay().into_iter().chain(advice).collect();
        (!parts.is_empty()).then(|| parts.join("; "))
    }

    fn delay(&self) -> Option<String> {
        let backlog_time = self.backlog_time.map(|time| Locale::En.duration(time));
        if let (HealthState::Paced, Some(pace), Some(time)) = (self.state, self.found_pace, &backlog_time) {
            return Some(format!(
                "the receiver has answered 429, so requests are limited to {pace} per second; at this rate the backlog \
                 takes {time}"
            ));
        }
        match (self.state, backlog_time) {
            (HealthState::Postponed, _) => {
                Some("delayed by an outage on the platform's side; the events wait in order".to_owned())
            }
            (HealthState::Failing, _) => Some("waiting for the endpoint to recover".to_owned()),
            (HealthState::Recovering, _) => Some("disabled, and tried again automatically".to_owned()),
            (HealthState::Starting, _) => Some(match self.slowed_for {
                Some(time) => format!(
                    "the platform sends slowly after a failure, to protect the receiver, and speeds up in about {}",
                    Locale::En.duration(time)
                ),
                None => "just enabled, so events are sent slowly at first".to_owned(),
            }),
            (HealthState::Ok | HealthState::Paced, Some(time)) if self.is_overloaded => {
                Some(format!("more events arrive than the rate allows; at this rate the backlog takes {time}"))
            }
            (HealthState::Paced, Some(time)) => Some(format!("at this rate the backlog takes {time}")),
            (HealthState::Ok | HealthState::Paced | HealthState::Stopped, _) => None,
        }
    }
}

/// An estimate of how many waiting events share a request, which is what the rate counts.
fn events_per_request(endpoint: &Endpoint) -> u64 {
    let Some(limits) = endpoint.config.batch else { return 1 };
    // A batch that left older events behind had no room for more.
    let was_full = |last: &&Attempt| endpoint.oldest_ms.is_some_and(|at_ms| at_ms + last.row.duration_ms < last.at_ms);
    let full = endpoint.last_attempt.as_ref().filter(was_full).and_then(|last| last.row.batch);
    full.map_or(limits.max_events, |batch| batch.events.min(limits.max_events)).max(1).into()
}

/// What delays the events of an endpoint, if anything does.
#[derive(Serialize, ToSchema)]
#[schema(as = Health)]
pub struct HealthView {
    /// - `ok`: events are sent as they arrive.
    /// - `paced`: events wait because of the rate, or because the receiver has answered 429.
    /// - `starting`: the endpoint was enabled, and its events are sent slowly at first.
    /// - `failing`: the endpoint has an outage. Single events are tried, and the others wait until one is delivered.
    /// - `recovering`: the endpoint is disabled, and is tried again automatically.
    /// - `postponed`: events wait because of an outage on the platform's side. No failure is counted.
    /// - `stopped`: the endpoint is disabled or paused.
    #[schema(value_type = String)]
    state: HealthState,
    /// The same in one line, for people. Null if there is nothing to say.
    detail: Option<String>,
    /// When a failing or recovering endpoint is tried again. Null for others, and while the attempt is in progress.
    #[schema(format = DateTime)]
    next_attempt_at: Option<String>,
    /// How long the waiting events take at the configured rate, or at the pace that 429s have set, in seconds. Null without
    /// such a limit or without events. With batches, it is an estimate.
    backlog_seconds: Option<u64>,
    /// Whether more events arrive than the rate allows. Estimated from the waiting events.
    overloaded: bool,
    /// Whether the endpoint will catch up. It is only returned when one endpoint is retrieved, while that delivers a backlog.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    forecast: Option<ForecastView>,
    /// What would deliver the backlog sooner, the best first. It is only returned when one endpoint is retrieved that has had
    /// a backlog for ten seconds, unless it needs a repair. Later releases may add values.
    ///
    /// - `lanes`: raise `lanes`. Events are then only in order for each contact.
    /// - `receiver_limit`: the receiver answers 429, so raise its own limit on requests.
    /// - `batches`: set `batch`, once the receiver is prepared for it.
    /// - `larger_batches`: raise the limits in `batch`.
    /// - `higher_rate`: raise `rate`.
    /// - `fewer_events`: subscribe to fewer `events`, or add `conditions`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<String>, required = false)]
    remedies: Vec<Remedy>,
}

impl HealthView {
    pub(super) fn add_discard(&mut self, discard: Discard) {
        let then = if discard.enables { "is enabled" } else { "stays disabled" };
        self.detail = Some(format!("the waiting events are being discarded; afterwards the endpoint {then}"));
    }

    pub(super) fn add_forecast(&mut self, forecast: Forecast) {
        let parts: Vec<_> = self.detail.take().into_iter().chain([forecast.detail()]).collect();
        self.detail = Some(parts.join("; "));
        self.forecast = Some(forecast.into());
    }

    pub(super) fn add_remedies(&mut self, lag: Lag) {
        if let Some(advice) = lag.advice() {
            let parts: Vec<_> = self.detail.as_deref().into_iter().chain([advice]).collect();
            self.detail = Some(parts.join("; "));
        }
        self.remedies = lag.remedies;
    }
}

impl From<Health> for HealthView {
    fn from(health: Health) -> Self {
        Self {
            state: health.state,
            detail: health.detail(),
            next_attempt_at: health.next_attempt_ms.map(rfc3339),
            backlog_seconds: health.backlog_time.map(|time| time.as_secs()),
            overloaded: health.is_overloaded,
            forecast: None,
            remedies: Vec::new(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_is_rounded_up_to_a_unit_that_people_read_easily() {
        for (seconds, shown) in [
            (1, "1 second"),
            (119, "119 seconds"),
            (121, "3 minutes"),
            (2_400, "40 minutes"),
            (7_199, "2 hours"),
            (7_201, "3 hours"),
        ] {
            assert_eq!(Locale::En.duration(rounded_up(seconds)), shown, "{seconds}");
        }
    }
}
