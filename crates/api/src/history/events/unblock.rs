//! Ends the wait of an event that keeps its lane waiting, or says what to do instead.

use std::sync::Arc;

use axum::extract::State;
use axum::{Extension, Json};
use recadero_core::ids::EventId;
use recadero_core::reporting::notice::{DisableReason, DropReason};
use recadero_core::settings::policy::OnExhausted;
use recadero_core::store::PAGE_ROWS_MAX;
use recadero_core::store::queue_place::QueuePlace;
use recadero_core::store::records::{Endpoint, Unblock};
use recadero_core::store::retrying_lane::RetryingLane;

use super::EventView;
use crate::request::path::EventPath;
use crate::{Caller, Code, Problem, ProblemReason, Service, UrlAccess, problem};

/// Retry an event now
///
/// Makes the next attempt for an event without waiting until it is due. It also ends a pause that the receiver has asked
/// for; during such a pause, it works for the first event of any lane. The endpoint's rate still applies. A held event
/// is retried by enabling the endpoint.
#[utoipa::path(
    post,
    path = "/v1/workspaces/{workspace}/endpoints/{endpoint}/events/{event}/retry",
    operation_id = "retry_event",
    tag = "Logs",
    params(EventPath),
    responses(
        (status = 200, body = EventView),
        (status = 409, description = "`conflict`: the event does not wait for a retry; `detail` says what to do instead",
            body = problem::Body, content_type = "application/problem+json"),
    ),
)]
pub async fn retry(
    State(service): State<Arc<Service>>,
    Extension(caller): Extension<Caller>,
    at: EventPath,
) -> Result<Json<EventView>, Problem> {
    service.unblock(&at, Unblock::Retry).await?;
    Ok(Json(service.event_view(&caller, at).await?))
}

/// Skip an event
///
/// Drops an event that waits for a retry, so that the events behind it are sent. It can be resent like other dropped
/// events. An event that is held after its last attempt can be skipped while the endpoint is disabled.
///
/// The event is `dropped` with the reason `discarded`. A disabled endpoint stays disabled.
#[utoipa::path(
    post,
    path = "/v1/workspaces/{workspace}/endpoints/{endpoint}/events/{event}/skip",
    operation_id = "skip_event",
    tag = "Logs",
    params(EventPath),
    responses(
        (status = 200, body = EventView),
        (status = 409, description = "`conflict`: the event does not wait for a retry; `detail` says what to do instead",
            body = problem::Body, content_type = "application/problem+json"),
    ),
)]
pub async fn skip(
    State(service): State<Arc<Service>>,
    Extension(caller): Extension<Caller>,
    at: EventPath,
) -> Result<Json<EventView>, Problem> {
    service.unblock(&at, Unblock::Skip).await?;
    Ok(Json(service.event_view(&caller, at).await?))
}

impl Service {
    /// Retries an event now, or skips it. Fails if the event waits for something else, or does not wait.
    pub async fn unblock(&self, at: &EventPath, how: Unblock) -> Result<(), Problem> {
        let endpoint = self.entitled_endpoint(UrlAccess::MASKED, &at.workspace, &at.endpoint).await?;
        let retrying = self.store.retrying(&at.workspace, &at.endpoint, PAGE_ROWS_MAX).await?;
        let mut lane =
            retrying.iter().find(|retrying| retrying.event == at.event).map(|retrying| retrying.lane.clone());
        let located = self.history(&at.workspace).locate(&at.endpoint, &at.event).await?;
        let place = located.and_then(|located| located.place);
        if lane.is_none() && (how == Unblock::Retry || holds_events(&endpoint)) {
            lane = place.as_ref().map(|place| place.lane.clone());
        }
        let is_done = match lane {
            Some(lane) => self.store.unblock(&lane, &at.event, how).await?,
            None => false,
        };
        if !is_done {
            return Err(refusal(&endpoint, &at.event, place.as_ref(), &retrying));
        }
        if how == Unblock::Skip {
            self.report_dropped(&at.workspace, &at.endpoint, DropReason::Discarded, 1);
        }
        Ok(())
    }
}

/// Says why an event was neither retried nor skipped, and what to do instead.
fn refusal(endpoint: &Endpoint, event: &EventId, place: Option<&QueuePlace>, retrying: &[RetryingLane]) -> Problem {
    let problem = |advice: &str, reason| {
        Problem::new(Code::Conflict, format!("the event does not wait for a retry; {advice}")).with_reason(reason)
    };
    let Some(place) = place else {
        return problem("it is not in the queue, so resend it to send it again", ProblemReason::EventNotRetrying);
    };
    if endpoint.disabled.is_some() {
        return problem(
            "the endpoint is disabled, so enable it to send the event",
            ProblemReason::EventWaitsForEnabling,
        );
    }
    match event_in_the_way(endpoint, place, retrying).filter(|other| *other != event) {
        Some(other) => problem(
            &format!("it waits for the event {other}, so retry or skip that one"),
            ProblemReason::EventWaitsForAnother { event: other.to_string() },
        ),
        None => problem("it is being sent, or will be when its turn comes", ProblemReason::EventNotRetrying),
    }
}

/// The failed event that an event at this place waits for: that of a failing endpoint's prober, or the first of its own lane.
fn event_in_the_way<'a>(endpoint: &Endpoint, place: &QueuePlace, retrying: &'a [RetryingLane]) -> Option<&'a EventId> {
    let of_prober = retrying.iter().find(|it| endpoint.health.is_prober((it.lane.generation, it.lane.index)));
    let of_own_lane = retrying.iter().find(|it| it.lane == place.lane);
    of_prober.or(of_own_lane).map(|it| &it.event)
}

/// Whether the endpoint can have an event that has failed and waits for no retry, only for its owner.
pub fn holds_events(endpoint: &Endpoint) -> bool {
    let holds = |reason| reason == DisableReason::Exhausted || endpoint.on_exhausted == OnExhausted::Hold;
    endpoint.disabled.is_some_and(|disabled| holds(disabled.reason))
}
