//! Lanes whose first event has failed and waits for a retry.

use recadero_api::{Problem, Service};
use recadero_core::ids::{LaneId, WorkspaceId};
use recadero_core::store::records::Endpoint;
use recadero_core::store::retrying_lane::RetryingLane;

use super::attempt_summary::path_segment;
use crate::texts::Texts;
use crate::widgets::timestamp::Timestamp;

/// The number of lanes that are shown: those with the most events.
const LANES_SHOWN_MAX: usize = 20;

#[derive(Default)]
pub struct Retries {
    /// How many lanes wait for a retry, if the endpoint has several.
    pub summary: Option<String>,
    pub lanes: Vec<Retry>,
}

/// A lane and its first event.
pub struct Retry {
    /// The lane's name, if the endpoint has several.
    pub lane: Option<String>,
    pub event: String,
    /// The event as a segment of a path.
    pub event_path: String,
    /// The number of the next attempt.
    pub attempt: String,
    /// When the next attempt starts; `None` while it is in progress.
    pub at: Option<Timestamp>,
    /// False while an attempt is being made.
    pub can_skip: bool,
    /// How many events wait for this one.
    pub later_events: Option<String>,
}

/// The lanes of an endpoint that wait for a retry, or for the endpoint to recover. There are none while nothing is sent to
/// the endpoint.
pub async fn retries(
    service: &Service,
    texts: &Texts,
    workspace: &WorkspaceId,
    endpoint: &Endpoint,
) -> Result<Retries, Problem> {
    if endpoint.paused || endpoint.disabled.is_some() || endpoint.backlog_events == 0 {
        return Ok(Retries::default());
    }
    let mut retrying = service.retrying(workspace, &endpoint.id, LANES_SHOWN_MAX + 1).await?;
    let count = retrying.len();
    retrying.truncate(LANES_SHOWN_MAX);
    // Lanes of an earlier generation may be among them, so there can be more than the endpoint has now.
    let lanes = usize::from(endpoint.config.lanes).max(count);
    let summary = match count {
        _ if lanes == 1 || count == 0 => None,
        _ if count > LANES_SHOWN_MAX => Some((texts.queue.retrying_more_than)(LANES_SHOWN_MAX)),
        _ => Some((texts.queue.retrying)(count, lanes)),
    };
    let now_ms = service.now_ms();
    let lane = |retrying: &RetryingLane| retry(texts, retrying, lanes > 1, is_held(endpoint, &retrying.lane), now_ms);
    Ok(Retries { summary, lanes: retrying.iter().map(lane).collect() })
}

/// Whether a lane waits until the endpoint has recovered. While the endpoint is failing, only one lane makes attempts.
pub fn is_held(endpoint: &Endpoint, lane: &LaneId) -> bool {
    endpoint.health.probe.is_some() && !endpoint.health.is_prober((lane.generation, lane.index))
}

pub fn retry(texts: &Texts, retrying: &RetryingLane, has_several_lanes: bool, is_held: bool, now_ms: u64) -> Retry {
    let at = retrying.due_ms.filter(|due_ms| *due_ms > now_ms);
    let attempt = match at {
        Some(_) => texts.queue.attempt_at,
        None if is_held => texts.queue.attempt_after_recovery,
        None => texts.queue.attempt_in_progress,
    };
    Retry {
        lane: has_several_lanes.then(|| (texts.queue.lane)(retrying.lane.index + 1)),
        event: retrying.event.to_string(),
        event_path: path_segment(&retrying.event),
        attempt: attempt(retrying.attempt),
        at: at.map(Timestamp),
        can_skip: retrying.due_ms.is_some() || is_held,
        later_events: (retrying.events > 1).then(|| (texts.queue.later_events)(retrying.events - 1)),
    }
}
