//! Lists dropped events and resends them.

use std::ops::Range;
use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use recadero_core::events::event_types::EventTypes;
use recadero_core::ids::{ContactHash, EndpointId, EventId, EventType, WorkspaceId};
use recadero_core::observe::telemetry::TelemetryEvent;
use recadero_core::process::clock::rfc3339;
use recadero_core::reporting::notice::DropReason;
use recadero_core::store::records::{Endpoint, ResendFrom};
use recadero_core::store::replays::{Replay, ReplayFilter, ResendableEvent};
pub use recadero_history::DroppedFilter;
use serde::{Deserialize, Serialize};
use utoipa::openapi::{RefOr, Schema};
use utoipa::{PartialSchema, ToSchema};

use crate::document::schemas;
use crate::history::attempts::time_span;
use crate::history::events::Resent;
use crate::request::body::Body;
use crate::request::idempotency::IdempotencyKey;
use crate::request::page::{Page, PageParams, Params, TimeSpanParams};
use crate::request::path::{EndpointPath, EventPath};
use crate::request::time;
use crate::{Code, Problem, Service, UrlAccess, audit};

/// An event that was dropped.
#[derive(Serialize, ToSchema)]
#[schema(as = Dropped)]
pub struct DroppedView {
    /// The id of the event.
    #[schema(value_type = String)]
    event_id: EventId,
    /// The type of the event.
    #[schema(value_type = String)]
    event_type: EventType,
    /// Why the event was dropped: `retries`, `backlog_events`, `backlog_age` or `discarded`.
    #[schema(value_type = String)]
    reason: DropReason,
    /// When the event was received.
    #[schema(format = DateTime)]
    received_at: String,
    /// When the event was dropped.
    #[schema(format = DateTime)]
    dropped_at: String,
}

impl DroppedView {
    /// `None` if the event was not dropped.
    fn of(event: ResendableEvent) -> Option<Self> {
        let (reason, dropped_ms) = event.dropped?;
        Some(Self {
            event_id: event.id,
            event_type: event.event_type,
            reason,
            received_at: rfc3339(event.received_ms),
            dropped_at: rfc3339(dropped_ms),
        })
    }
}

/// The time span to recover. Either end may be left out, but not both.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Recover {
    since: Option<String>,
    until: Option<String>,
}

impl PartialSchema for Recover {
    fn schema() -> RefOr<Schema> {
        schemas::span().into()
    }
}

impl ToSchema for Recover {}

/// List dropped events
///
/// Lists the dropped events that can still be resent, oldest event first. Filters can be combined.
///
/// `since` and `until` refer to the time of the drop. Of several events that share an id, the list keeps the one that
/// was dropped last, and the others count as lost.
#[utoipa::path(
    get,
    path = "/v1/workspaces/{workspace}/endpoints/{endpoint}/dropped",
    operation_id = "list_dropped",
    tag = "Dropped events",
    params(
        EndpointPath,
        PageParams,
        TimeSpanParams,
        ("reason" = Option<String>, Query, nullable = false,
            pattern = "^(retries|backlog_events|backlog_age|discarded)?$",
            description = "Only return events that were dropped for this reason."),
        ("event_type" = Option<String>, Query, nullable = false,
            description = "Only return events of this type."),
        ("event_id" = Option<String>, Query, nullable = false, description = "Only return this event."),
        ("contact_id" = Option<String>, Query, nullable = false,
            description = "Only return events of this contact."),
    ),
    responses((status = 200, body = Page<DroppedView>)),
)]
pub async fn list(
    State(service): State<Arc<Service>>,
    at: EndpointPath,
    params: Params,
) -> Result<Json<Page<DroppedView>>, Problem> {
    params.allow_only(&["limit", "cursor", "reason", "event_type", "event_id", "contact_id", "since", "until"])?;
    let limit = params.limit()?;
    let filter = read_filter(&params, &service.event_types)?;
    let after = params.cursor(|text| text.parse().ok())?;
    service.endpoint(&at.workspace, &at.endpoint).await?;
    let events = service.dropped(&at.workspace, &at.endpoint, &filter, after.unwrap_or(0), limit + 1).await?;
    let page = Page::of(events, limit, |event| event.seq.to_string(), DroppedView::of);
    Ok(Json(Page { data: page.data.into_iter().flatten().collect(), next_cursor: page.next_cursor, incomplete: false }))
}

fn read_filter<'a>(params: &'a Params, types: &'a EventTypes) -> Result<DroppedFilter<'a>, Problem> {
    let reasons = DropReason::ALL.into_iter().filter(|reason| reason.is_resendable());
    let (since_ms, until_ms) = time_span(params)?;
    Ok(DroppedFilter {
        reason: params.one_of("reason", reasons, DropReason::as_str)?,
        event_type: params.event_type(types),
        event_id: params.get("event_id"),
        contact: params.get("contact_id").map(ContactHash::of),
        span_ms: since_ms.unwrap_or(0)..until_ms.unwrap_or(u64::MAX),
    })
}

/// Resend a dropped event
///
/// Moves the event from the list of dropped events to the end of its lane. If you repeat the request, the response is
/// 404, and the event is not resent again.
#[utoipa::path(
    post,
    path = "/v1/workspaces/{workspace}/endpoints/{endpoint}/dropped/{event}/resend",
    operation_id = "resend_dropped",
    tag = "Dropped events",
    params(EventPath),
    responses(
        (status = 200, body = Resent),
        (status = 409, description = "`conflict`: a part of the endpoint's backlog waits in the archive, or the platform has \
            withdrawn the event",
            body = crate::problem::Body, content_type = "application/problem+json"),
    ),
)]
pub async fn resend(State(service): State<Arc<Service>>, at: EventPath) -> Result<Json<Resent>, Problem> {
    let detail = "the event is not in the list of dropped events; it may have been resent already";
    service.resend_if_dropped(&at).await?.ok_or_else(|| Problem::new(Code::NotFound, detail))?;
    Ok(Json(Resent { resent: 1 }))
}

/// Recover dropped events
///
/// Resends all events that were dropped in a time span, in their original order, and returns their number. This starts a
/// replay, which adds them to the ends of their lanes a few at a time. You can follow and cancel it like any other.
///
/// It is safe to repeat the request. While its replay runs, the answer is then 0, or 409 if further events were dropped.
#[utoipa::path(
    post,
    path = "/v1/workspaces/{workspace}/endpoints/{endpoint}/recover",
    operation_id = "recover_dropped",
    tag = "Dropped events",
    params(EndpointPath),
    request_body = Recover,
    responses(
        (status = 200, body = Resent),
        (status = 409, description = "`conflict`: another replay is running",
            body = crate::problem::Body, content_type = "application/problem+json"),
    ),
)]
pub async fn recover(
    State(service): State<Arc<Service>>,
    at: EndpointPath,
    Body(recover): Body<Recover>,
) -> Result<Json<Resent>, Problem> {
    if recover.since.is_none() && recover.until.is_none() {
        return Err(Problem::with_field(Code::InvalidBody, "since", "is missing; set since, until or both"));
    }
    let since_ms = recover.since.map(|since| time::unix_ms("since", &since)).transpose()?;
    let until_ms = recover.until.map(|until| time::unix_ms("until", &until)).transpose()?;
    service.entitled_endpoint(UrlAccess::MASKED, &at.workspace, &at.endpoint).await?;
    let span_ms = since_ms.unwrap_or(0)..until_ms.unwrap_or(u64::MAX);
    let resent = service.recover(&at.workspace, &at.endpoint, span_ms).await?;
    if resent == 0 {
        audit::describe_void();
    }
    Ok(Json(Resent { resent }))
}

impl Service {
    /// Returns at most `limit` dropped events that match, with a number above `after`, oldest event first.
    pub async fn dropped(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        filter: &DroppedFilter<'_>,
        after: u64,
        limit: usize,
    ) -> Result<Vec<ResendableEvent>, Problem> {
        Ok(self.history(workspace).dropped(endpoint, filter, after, limit).await?)
    }

    /// Starts a replay of the events that were dropped in a span of Unix milliseconds. Returns their number.
    async fn recover(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        span_ms: Range<u64>,
    ) -> Result<u64, Problem> {
        let running = self.find_replay(workspace, endpoint).await?.filter(Replay::has_more_to_queue);
        let covers_span = |span: &Range<u64>| span.start <= span_ms.start && span_ms.end <= span.end;
        let earlier = running.filter(|replay| replay.filter.dropped_ms.as_ref().is_some_and(covers_span));
        // A repeated request finds only the events that the first one has yet to queue.
        let promised = earlier.map_or(0, |replay| replay.matched.saturating_sub(replay.resent));
        let filter = ReplayFilter { dropped: Some(true), dropped_ms: Some(span_ms), ..ReplayFilter::default() };
        if self.history(workspace).plan_from(endpoint, &filter).await?.events <= promised {
            return Ok(0);
        }
        Ok(self.start_replay(workspace, endpoint, &IdempotencyKey(None), filter).await?.matched)
    }

    /// Resends an event, if the workspace's plan includes webhooks. Returns the endpoint, or `None` if the event is not in
    /// its list of dropped events.
    pub async fn resend_if_dropped(&self, at: &EventPath) -> Result<Option<Endpoint>, Problem> {
        let endpoint = self.entitled_endpoint(UrlAccess::MASKED, &at.workspace, &at.endpoint).await?;
        self.require_not_recalled(&at.workspace, &at.endpoint, &at.event).await?;
        if !self.resend_stored(&at.workspace, &at.endpoint, &at.event, &[ResendFrom::Dropped]).await? {
            audit::describe_void();
            return Ok(None);
        }
        self.telemetry.emit(&TelemetryEvent::Resent {
            workspace: &at.workspace,
            endpoint: &at.endpoint,
            count: 1,
            event_id: Some(&at.event),
        });
        Ok(Some(endpoint))
    }
}
