//! Ends the wait of an event that has failed and keeps its lane waiting.

use std::sync::Arc;

use axum::extract::State;
use axum::{Extension, Json};
use recadero_core::decide::notice::{DisableReason, DropReason};
use recadero_core::decide::policy::OnExhausted;
use recadero_core::store::PAGE_ROWS_MAX;
use recadero_core::store::records::{Endpoint, Unblock};

use super::EventView;
use crate::path::EventPath;
use crate::{Api, Caller, Code, Problem, ProblemReason, problem};

/// Retry an event now
///
/// Makes the next attempt for an event without waiting until it is due. It also ends a pause that the receiver has asked
/// for. The endpoint's rate still applies.
#[utoipa::path(
    post,
    path = "/v1/workspaces/{workspace}/endpoints/{endpoint}/events/{event}/retry",
    operation_id = "retry_event",
    tag = "Logs",
    params(EventPath),
    responses(
        (status = 200, body = EventView),
        (status = 409, description = "`conflict`: the event does not wait for a retry",
            body = problem::Body, content_type = "application/problem+json"),
    ),
)]
pub async fn retry(
    State(api): State<Arc<Api>>,
    Extension(caller): Extension<Caller>,
    at: EventPath,
) -> Result<Json<EventView>, Problem> {
    api.unblock(&at, Unblock::Retry).await?;
    Ok(Json(api.event_view(&caller, at).await?))
}

/// Skip an event
///
/// Drops an event that waits for a retry, so that the events behind it are sent. It can be resent like other dropped
/// events. An event that is held after its last attempt can be skipped while the endpoint is disabled.
#[utoipa::path(
    post,
    path = "/v1/workspaces/{workspace}/endpoints/{endpoint}/events/{event}/skip",
    operation_id = "skip_event",
    tag = "Logs",
    params(EventPath),
    responses(
        (status = 200, body = EventView),
        (status = 409, description = "`conflict`: the event does not wait for a retry",
            body = problem::Body, content_type = "application/problem+json"),
    ),
)]
pub async fn skip(
    State(api): State<Arc<Api>>,
    Extension(caller): Extension<Caller>,
    at: EventPath,
) -> Result<Json<EventView>, Problem> {
    api.unblock(&at, Unblock::Skip).await?;
    Ok(Json(api.event_view(&caller, at).await?))
}

impl Api {
    /// Retries an event now, or skips it. Fails if the event does not wait for a retry, and is not held.
    pub async fn unblock(&self, at: &EventPath, how: Unblock) -> Result<(), Problem> {
        let endpoint = self.endpoint(&at.workspace, &at.endpoint).await?;
        self.require_plan(&at.workspace).await?;
        let retrying = self.store.retrying(&at.workspace, &at.endpoint, PAGE_ROWS_MAX).await?;
        let mut lane = retrying.into_iter().find(|retrying| retrying.event == at.event).map(|retrying| retrying.lane);
        if lane.is_none() && how == Unblock::Skip && holds_events(&endpoint) {
            let located = self.store.locate_event(&at.workspace, &at.endpoint, &at.event).await?;
            lane = located.and_then(|located| located.place).map(|place| place.lane);
        }
        let is_done = match lane {
            Some(lane) => self.store.unblock(&lane, &at.event, how).await?,
            None => false,
        };
        if !is_done {
            return Err(Problem::new(Code::Conflict, "the event does not wait for a retry")
                .with_reason(ProblemReason::EventNotRetrying));
        }
        if how == Unblock::Skip {
            self.report_dropped(&at.workspace, &at.endpoint, DropReason::Discarded, 1);
        }
        Ok(())
    }
}

/// Whether the endpoint can have an event that has failed and waits for no retry, only for its owner.
fn holds_events(endpoint: &Endpoint) -> bool {
    let holds = |reason| reason == DisableReason::Exhausted || endpoint.on_exhausted == OnExhausted::Hold;
    endpoint.disabled.is_some_and(|disabled| holds(disabled.reason))
}
