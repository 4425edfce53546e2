//! How late an endpoint's new events arrive, and whether it will catch up, from its measured speeds.

use std::time::Duration;

use recadero_core::attempts::attempt::Outcome;
use recadero_core::ids::WorkspaceId;
use recadero_core::process::clock::rounded_up;
use recadero_core::store::records::Endpoint;
use recadero_texts::Locale;
use serde::Serialize;
use utoipa::ToSchema;

use super::health::{Health, HealthState};
use crate::{Problem, Service};

/// The number of rows of the attempts log from which the receiver's time for an event is taken.
const SAMPLE_ROWS: usize = 20;

/// What happens if the speeds stay as they are. The times are rounded for people.
#[derive(Clone, Copy)]
pub struct Forecast {
    /// How long a new event waits.
    pub delay: Duration,
    /// The time until the backlog is gone. `None` if it does not shrink.
    pub catch_up: Option<Duration>,
    /// Whether a limit is dropping the oldest events.
    pub is_full: bool,
}

impl Service {
    /// `None` unless the endpoint is delivering a backlog, and has been measured for long enough. Also `None` while a
    /// gentle start sets the speed, which says nothing about the receiver or the future.
    pub async fn forecast(&self, workspace: &WorkspaceId, endpoint: &Endpoint) -> Result<Option<Forecast>, Problem> {
        // A gentle start lasts for a thousand deliveries, which can take a slow receiver an hour.
        let is_sending =
            matches!(Health::of(endpoint, self).state, HealthState::Ok | HealthState::Paced | HealthState::Starting);
        if !is_sending || endpoint.backlog_events == 0 {
            return Ok(None);
        }
        let Some(progress) = self.store.progress(workspace, &endpoint.id).await? else { return Ok(None) };
        let log = self.store.attempts(workspace, &endpoint.id, None, SAMPLE_ROWS).await?;
        let deliveries = log.iter().filter(|it| !it.is_test() && it.row.outcome == Outcome::Delivered);
        // A long lane fills its batches, even if the other lanes do not.
        let per_request = endpoint.config.batch.map_or(1, |limits| u64::from(limits.max_events).max(1));
        let Some(request_ms) = deliveries.map(|it| it.row.duration_ms).min() else { return Ok(None) };
        if endpoint.health.pace.gentle_start().is_some_and(|start| start.holds_back(endpoint.config.lanes, request_ms))
        {
            return Ok(None);
        }
        let rounded = |ms: u64| rounded_up(ms.div_ceil(1_000));
        Ok(progress.outlook(request_ms * 1_000 / per_request).map(|outlook| Forecast {
            delay: rounded(outlook.delay_ms),
            catch_up: outlook.catch_up_ms.map(rounded),
            is_full: progress.is_full,
        }))
    }
}

impl Forecast {
    /// One line for people.
    pub(super) fn detail(&self) -> String {
        let end = match self.catch_up {
            Some(time) => format!("will be gone in about {}", Locale::En.duration(time)),
            None => "will never be gone".to_owned(),
        };
        let full = if self.is_full { "a backlog limit is dropping the oldest events; " } else { "" };
        let delay = Locale::En.duration(self.delay);
        format!("{full}new events arrive about {delay} late; at this speed the backlog {end}")
    }
}

/// What happens if events keep arriving and leaving as fast as they have lately. The speeds are those of the last 30 to
/// 60 seconds, and resent events count as arrivals. There is no forecast in the first ten seconds of a backlog, or for
/// ten seconds after an eviction. If a backlog limit drops the oldest events, the delay is that of the events that
/// still arrive.
#[derive(Serialize, ToSchema)]
#[schema(as = Forecast)]
pub struct ForecastView {
    /// How late a new event arrives, in seconds.
    delay_seconds: u64,
    /// The time until the backlog is gone, in seconds. Null if it never will be; `remedies` then says what helps.
    catch_up_seconds: Option<u64>,
}

impl From<Forecast> for ForecastView {
    fn from(forecast: Forecast) -> Self {
        Self { delay_seconds: forecast.delay.as_secs(), catch_up_seconds: forecast.catch_up.map(|time| time.as_secs()) }
    }
}
