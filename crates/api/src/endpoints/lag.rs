//! Whether an endpoint is behind, how long its backlog takes, and what its owner can do about it.

use std::time::Duration;

use recadero_core::attempts::endpoint_status::EndpointStatus;
use recadero_core::ids::WorkspaceId;
use recadero_core::process::clock::{millis, rounded_up};
use recadero_core::reporting::delay_warnings::{LATE_AFTER_MS, LONG_DELAY_MS};
use recadero_core::reporting::remedies::{Obstacle, Remedy, Speed};
use recadero_core::store::records::Endpoint;
use recadero_history::read_speed;

use super::forecast::Forecast;
use crate::{Problem, Service};

/// A younger backlog is an ordinary burst.
const BACKLOG_AGE_MIN_MS: u64 = 10_000;

/// The delay of an enabled endpoint that has a backlog.
pub struct Lag {
    /// What limits the endpoint.
    pub speed: Speed,
    /// What helps, the best first.
    pub remedies: Vec<Remedy>,
    /// How long the waiting events take: as measured, or else as the rate and the latest requests suggest.
    pub delay_ms: Option<u64>,
    /// Whether new events wait for more than a minute.
    pub is_behind: bool,
    /// Whether it needs more than an hour to catch up, so that its owner should act.
    pub is_lasting: bool,
}

impl Service {
    /// `None` unless the endpoint is enabled and has had a backlog for some seconds. A delay that an outage on the platform's
    /// side causes has no remedy, and is left out too.
    pub async fn lag(&self, workspace: &WorkspaceId, endpoint: &Endpoint, forecast: Option<Forecast>) -> Option<Lag> {
        if !self.has_old_backlog(endpoint) {
            return None;
        }
        let speed = self.speed(workspace, endpoint).await?;
        let is_late = endpoint.oldest_ms.is_some_and(|at_ms| at_ms + LATE_AFTER_MS <= self.now_ms());
        // Nothing leaves while the receiver answers 429, so no time can be given.
        let is_refused = speed.obstacle == Some(Obstacle::Refusals) && endpoint.health.probe.is_some();
        let delay_ms = match forecast {
            Some(forecast) => Some(millis(forecast.delay)),
            None if is_refused => None,
            None => speed.time_ms(endpoint.backlog_events),
        };
        let is_lasting = match forecast {
            Some(forecast) => forecast.catch_up.is_none_or(|time| millis(time) > LONG_DELAY_MS),
            // A chat service's 429s can go on for ever. Those of other receivers lead to a pace or to a drop.
            None if is_refused => is_late && speed.chat_interval_us.is_some(),
            None => delay_ms.is_some_and(|ms| ms > LONG_DELAY_MS),
        };
        let is_behind = delay_ms.map_or(is_late, |ms| ms > LATE_AFTER_MS);
        Some(Lag { speed, remedies: speed.remedies(), delay_ms, is_behind, is_lasting })
    }

    /// Whether an endpoint [is behind](Lag::is_behind). It reads nothing for an endpoint that keeps up.
    pub async fn is_behind(&self, workspace: &WorkspaceId, endpoint: &Endpoint) -> Result<bool, Problem> {
        if !self.has_old_backlog(endpoint) {
            return Ok(false);
        }
        if let Some(forecast) = self.forecast(workspace, endpoint).await? {
            return Ok(millis(forecast.delay) > LATE_AFTER_MS);
        }
        Ok(self.lag(workspace, endpoint, None).await.is_some_and(|lag| lag.is_behind))
    }

    /// How fast an endpoint can deliver. That of a disabled one comes from its rate and its last deliveries. `None` if its log
    /// cannot be read, which must not keep anybody from seeing or enabling it.
    pub async fn speed(&self, workspace: &WorkspaceId, endpoint: &Endpoint) -> Option<Speed> {
        if endpoint.config.format.is_json() {
            return read_speed(&*self.store, workspace, endpoint).await.ok();
        }
        // A chat service's rate can depend on the path of the URL, which may be masked in `endpoint`.
        let stored = self.store.endpoint(workspace, &endpoint.id).await.ok()??;
        read_speed(&*self.store, workspace, &stored).await.ok()
    }

    fn has_old_backlog(&self, endpoint: &Endpoint) -> bool {
        let is_old = endpoint.oldest_ms.is_some_and(|at_ms| at_ms + BACKLOG_AGE_MIN_MS <= self.now_ms());
        is_old && endpoint.status() == EndpointStatus::Enabled && !self.is_postponed(endpoint)
    }
}

impl Lag {
    /// The best remedy in a few words, if the owner should act.
    pub(super) fn advice(&self) -> Option<&'static str> {
        if !self.is_lasting {
            return None;
        }
        Some(match self.remedies.first()? {
            Remedy::Lanes => "use more lanes, which keep the order only for each contact",
            Remedy::ReceiverLimit => "raise the receiver's limit on requests",
            Remedy::Batches => "use batches",
            Remedy::LargerBatches => "use larger batches or a faster receiver",
            Remedy::HigherRate => "raise the rate",
            Remedy::FewerEvents => "select fewer event types, or add a condition",
        })
    }
}

/// An estimate in milliseconds, rounded for people.
pub fn about(ms: u64) -> Duration {
    rounded_up(ms.div_ceil(1_000).max(1))
}
