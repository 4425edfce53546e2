//! Test events: sends a sample event to an endpoint immediately.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use axum::{Extension, Json};
use bytes::Bytes;
use recadero_core::attempts::attempt::Postponed;
use recadero_core::events::event_types::Description;
use recadero_core::flow::keyed_permits::{Exhausted, Permit};
use recadero_core::ids::{EndpointId, EventId, LaneId, WorkspaceId};
use recadero_core::store::queued_event::QueuedEvent;
use recadero_core::store::records::{Attempt, AttemptRow};
use recadero_core::webhook::probe::probe;
use recadero_core::webhook::{BEGIN_WITHIN, PreparedEndpoints};
use serde::Deserialize;
use utoipa::ToSchema;
use uuid::Uuid;

use crate::document::schemas;
use crate::history::attempts::AttemptView;
use crate::request::body::Body;
use crate::request::path::EndpointPath;
use crate::{Caller, Code, Problem, ProblemReason, Service, UrlAccess, problem};

/// The maximum number of test events in progress at once. More are refused, so that endpoints that hang cannot use up
/// the API's permits.
pub const TEST_EVENTS_MAX: usize = 32;

/// The maximum number of test events of one workspace in progress at once.
pub const TEST_EVENTS_PER_WORKSPACE_MAX: usize = 4;

/// The test event to send.
#[derive(Deserialize, ToSchema)]
#[schema(as = TestEvent)]
#[serde(deny_unknown_fields)]
pub struct TestEvent {
    /// The event type of the sample.
    #[schema(schema_with = schemas::sample_type)]
    event_type: String,
}

/// Send a test event
///
/// Sends a sample event to the endpoint immediately, even if the endpoint is disabled. It is signed like any other
/// event, and has the header `X-Webhook-Test: true`. It does not wait for other events and is not retried. The list of
/// attempts has it with `test: true`. It does not count in the endpoint's statistics, its health or the error quota.
///
/// An endpoint whose URL is not verified yet gets no test events.
///
/// The id of a test event begins with `test-`. It has no sequence number, does not count towards the rate, and its body
/// is not kept. If the type comes from a source, the id is only in the headers. If the installation describes no event
/// type, any accepted type can be tested, and the body has only `event_type` and `event_id`.
#[utoipa::path(
    post,
    path = "/v1/workspaces/{workspace}/endpoints/{endpoint}/test",
    operation_id = "test_endpoint",
    tag = "Endpoints",
    params(EndpointPath),
    request_body = TestEvent,
    responses(
        (status = 200, description = "The result of the attempt.", body = AttemptView),
        (status = 409, description = "`conflict`: the URL of the endpoint is not verified",
            body = problem::Body, content_type = "application/problem+json"),
    ),
)]
pub async fn send(
    State(service): State<Arc<Service>>,
    Extension(caller): Extension<Caller>,
    at: EndpointPath,
    Body(test_event): Body<TestEvent>,
) -> Result<Json<AttemptView>, Problem> {
    let endpoint = service.endpoint_for(UrlAccess::of(&caller), &at.workspace, &at.endpoint).await?;
    let (_, attempt) = service
        .send_test_event(&at.workspace, &at.endpoint, test_id(Uuid::new_v4()), &test_event.event_type, None)
        .await?;
    Ok(Json(AttemptView::new(attempt, &endpoint.config, &service.policy, &caller)))
}

/// A sample that a user has edited.
pub struct EditedSample<'a> {
    /// The body, which replaces the sample.
    pub body: &'a str,
    /// The id that the event had when it was sent before. It is replaced by a new one.
    pub id: &'a str,
}

impl Service {
    /// Sends a sample event to an endpoint immediately, and returns the event and the attempt.
    /// `event_id` comes from [`test_id`].
    pub async fn send_test_event(
        &self,
        workspace: &WorkspaceId,
        id: &EndpointId,
        event_id: EventId,
        event_type: &str,
        edited: Option<EditedSample<'_>>,
    ) -> Result<(QueuedEvent, Attempt), Problem> {
        let description = self.event_types.for_test(event_type).ok_or_else(|| {
            let sentence = format!("there is no sample of {event_type:?}; GET /v1/event-types lists all samples");
            Problem::with_field(Code::InvalidEventType, "event_type", sentence)
                .with_reason(ProblemReason::NoSampleEvent { event_type: event_type.to_owned() })
        })?;
        let endpoint = self.endpoint_for(UrlAccess::WHOLE, workspace, id).await?;
        if endpoint.config.unverified {
            let detail = "the URL of the endpoint is not verified; enable the endpoint first";
            return Err(Problem::new(Code::Conflict, detail).with_reason(ProblemReason::EndpointUnverified));
        }
        self.require_plan(workspace).await?;
        let _permit = self.test_permit(workspace)?;
        let lane = LaneId { workspace: workspace.clone(), endpoint: id.clone(), generation: 0, index: 0 };
        let (endpoints, now) = (self.unprepared_endpoints(), self.clock.unix());
        let event = sample_event(&description, event_id, edited, self.now_ms());
        let begin_by = self.clock.monotonic() + BEGIN_WITHIN;
        let success = endpoint.config.success_under(&self.policy);
        let row = probe(endpoints, success, lane, endpoint, event.clone(), now, begin_by).await;
        let row = row.map_err(|postponed| not_sent(postponed, self.policy.timeout))?;
        let number = self.log_test_event(workspace, id, &row).await.unwrap_or_default();
        Ok((event, Attempt { number, seq: 0, at_ms: self.now_ms(), next_attempt_ms: None, row }))
    }

    /// Takes a permit for a test event, a test notice or a challenge.
    pub(crate) fn test_permit(&self, workspace: &WorkspaceId) -> Result<Permit<WorkspaceId>, Problem> {
        self.limiters.tests.try_acquire(workspace.clone()).map_err(|exhausted| too_many(exhausted, self.policy.timeout))
    }

    /// Sends a request outside the lanes. The endpoint is prepared for that request only.
    pub(crate) fn unprepared_endpoints(&self) -> PreparedEndpoints {
        PreparedEndpoints::new(self.sender.clone(), Arc::new(self.policy.clone()), Arc::new(self.event_types.clone()))
    }

    /// Returns the number of the row, if the log has it. The event was sent, so its result is shown even if the store fails.
    async fn log_test_event(&self, workspace: &WorkspaceId, endpoint: &EndpointId, row: &AttemptRow) -> Option<u64> {
        let recorded = self.store.record_test(workspace, endpoint, row).await;
        recorded
            .inspect_err(|error| tracing::warn!(%workspace, %endpoint, %error, "could not log a test event"))
            .ok()?
    }
}

/// The error if this process could not send a test event or a challenge.
pub(crate) fn not_sent(Postponed(shortage): Postponed, timeout: Duration) -> Problem {
    if !shortage.is_outage() {
        return too_many(Exhausted::Total, timeout);
    }
    let detail = "the service cannot send requests at the moment; the receiver is not at fault; try again later";
    Problem::new(Code::Overloaded, detail).with_reason(ProblemReason::EgressUnavailable)
}

/// The error if there is no permit for a test event. A permit is free when an attempt ends, after `timeout` at the
/// latest.
fn too_many(exhausted: Exhausted, timeout: Duration) -> Problem {
    match exhausted {
        Exhausted::Share => {
            let detail = "too many test events of this workspace are in progress; try again in a few seconds";
            // `Retry-After` is in whole seconds, and 0 would mean to try again at once.
            let wait = Duration::from_secs(timeout.as_secs().max(1));
            Problem::new(Code::RateLimited, detail).with_reason(ProblemReason::TooManyTestEvents).retry_after(wait)
        }
        Exhausted::Total => {
            Problem::new(Code::Overloaded, "too many test events are in progress; try again in a few seconds")
                .with_reason(ProblemReason::TooManyTestEvents)
        }
    }
}

/// The id of a test event. Each has another, so that receivers do not treat it as a duplicate.
pub fn test_id(uuid: Uuid) -> EventId {
    EventId::trusted(format!("test-{uuid}"))
}

/// A sample as an event with this id.
pub fn sample_event(
    description: &Description,
    id: EventId,
    edited: Option<EditedSample<'_>>,
    at_ms: u64,
) -> QueuedEvent {
    let event_type = description.event_type.clone();
    let body = match edited {
        Some(edited) if !edited.id.is_empty() => edited.body.replace(edited.id, id.as_str()),
        Some(edited) => edited.body.to_owned(),
        None => description.sample_with_id(&id),
    };
    let body = Bytes::from(body);
    QueuedEvent {
        id,
        event_type,
        contact: None,
        traceparent: None,
        at_ms,
        waited_ms: 0,
        resend: false,
        original_seq: None,
        first_at_ms: None,
        former_drop: None,
        body,
    }
}
