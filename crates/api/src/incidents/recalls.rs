//! Recalls: withdraws events that should not have been published.

use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use recadero_core::ids::{EventType, WORKSPACE_RULE, WorkspaceId};
use recadero_core::process::clock::{HOUR_MS, rfc3339};
use recadero_core::process::roles::Role;
use recadero_core::store::interventions::{RECALLS_MAX, Recall};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use uuid::Uuid;

use crate::access::auth::{Admin, Staff};
use crate::request::body::Body;
use crate::request::page::Page;
use crate::request::path::RecallPath;
use crate::request::{fields, time};
use crate::{Code, Problem, Service, audit, problem};

/// The maximum number of types in a recall.
const EVENT_TYPES_MAX: usize = 20;

/// How far ahead a period can end. A slip in the date must not withdraw the events of a year.
const AHEAD_MS_MAX: u64 = 24 * HOUR_MS;

/// How long a recall waits to learn what RabbitMQ holds.
const BROKER_TIME_MAX: Duration = Duration::from_secs(3);

/// The pause between two looks at whether the routers work.
const CENSUS_INTERVAL: Duration = Duration::from_millis(200);

/// A request to withdraw events.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewRecall {
    /// Events of these types.
    #[schema(min_items = 1, max_items = 20)]
    event_types: Vec<String>,
    /// Events that were received at or after this time.
    #[schema(format = DateTime)]
    since: String,
    /// Events that were received before this time. Defaults to now, and can be up to 24 hours ahead.
    #[schema(format = DateTime)]
    until: Option<String>,
    /// Events of this workspace. Set either this or `all_workspaces`.
    workspace: Option<String>,
    /// Events of every workspace.
    #[serde(default)]
    all_workspaces: bool,
    /// Only check the request. The event log of each workspace shows which endpoints have got the events.
    #[serde(default)]
    dry_run: bool,
}

/// A rule that withdraws events.
#[derive(Serialize, ToSchema)]
#[schema(as = Recall)]
pub struct RecallView {
    /// The id of the recall. Null for a dry run.
    id: Option<String>,
    /// The types of the events.
    #[schema(value_type = Vec<String>)]
    event_types: Vec<EventType>,
    /// The workspace of the events. Null for all workspaces.
    #[schema(value_type = Option<String>)]
    workspace: Option<WorkspaceId>,
    /// The beginning of the period in which they were received.
    #[schema(format = DateTime)]
    since: String,
    /// Its end, which is not included.
    #[schema(format = DateTime)]
    until: String,
    /// When the recall was made.
    #[schema(format = DateTime)]
    created_at: String,
    /// When it was undone. Absent while it applies.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false, format = DateTime)]
    undone_at: Option<String>,
    /// Only in the response to its creation: the events of any type that wait in RabbitMQ. Those that are received after
    /// `until` are not withdrawn. Absent if that is not known, for example because a router holds events that it cannot store.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    waiting_in_rabbitmq: Option<u64>,
}

impl From<Recall> for RecallView {
    fn from(recall: Recall) -> Self {
        Self {
            id: Some(recall.id),
            event_types: recall.event_types,
            workspace: recall.workspace,
            since: rfc3339(recall.since_ms),
            until: rfc3339(recall.until_ms),
            created_at: rfc3339(recall.created_ms),
            undone_at: recall.undone_ms.map(rfc3339),
            waiting_in_rabbitmq: None,
        }
    }
}

/// Recall events
///
/// Withdraws the events of some types that were received in a period. From two seconds on, none of them is sent, even
/// after an endpoint is enabled or they are resent. Each is skipped with the reason `recalled` when its turn comes, and
/// counts as waiting until then. Other events keep their order. Payloads are kept as usual.
///
/// Publish corrected events after `until`, and with new ids. Requires an admin token.
#[utoipa::path(
    post,
    path = "/v1/recalls",
    operation_id = "recall_events",
    tag = "Incidents",
    request_body = NewRecall,
    responses(
        (status = 201, body = RecallView),
        (status = 200, description = "The request of a dry run is valid.", body = RecallView),
        (status = 409, description = "`conflict`: the store needs `recadero migrate`; `limit_reached`: there are 100 recalls",
            body = problem::Body, content_type = "application/problem+json"),
    ),
)]
pub async fn create(
    State(service): State<Arc<Service>>,
    _: Admin,
    Body(request): Body<NewRecall>,
) -> Result<(StatusCode, Json<RecallView>), Problem> {
    // The count comes before the end of the period, so that no event slips through between the two.
    let waiting_in_rabbitmq = service.waiting_in_broker().await;
    let (_, now_ms) = service.store.read_interventions().await?;
    let recall = request.to_recall(&service, now_ms)?;
    if let Some(workspace) = &recall.workspace
        && service.store.workspace(workspace).await?.is_none()
        && service.store.routing(workspace).await?.routes.is_empty()
    {
        return Err(Problem::with_field(
            Code::InvalidBody,
            "workspace",
            "was never set up, and has no endpoints; check its id",
        ));
    }
    let view = RecallView { waiting_in_rabbitmq, ..recall.clone().into() };
    if request.dry_run {
        audit::describe_void();
        return Ok((StatusCode::OK, Json(RecallView { id: None, ..view })));
    }
    let is_added = service.intervene(|record, _| Ok(record.add_recall(recall.clone()))).await?;
    if !is_added {
        let detail = format!("there are {RECALLS_MAX} recalls; undo one whose events the archive no longer keeps");
        return Err(Problem::new(Code::LimitReached, detail));
    }
    Ok((StatusCode::CREATED, Json(view)))
}

/// List recalls
///
/// Lists the recalls that apply, newest first and without pages. Requires an admin token or a staff token.
#[utoipa::path(
    get,
    path = "/v1/recalls",
    operation_id = "list_recalls",
    tag = "Incidents",
    responses((status = 200, body = Page<RecallView>)),
)]
pub async fn list(State(service): State<Arc<Service>>, _: Staff) -> Result<Json<Page<RecallView>>, Problem> {
    let (interventions, _) = service.store.read_interventions().await?;
    let recalls = interventions.recalls.iter().rev().filter(|recall| recall.undone_ms.is_none());
    Ok(Json(Page::whole(recalls.cloned().map(RecallView::from).collect())))
}

/// Undo a recall
///
/// Its events that still wait are sent. Those that were skipped can be resent; `recadero recalls undo` does both. A repeated
/// request returns the same recall. Requires an admin token.
#[utoipa::path(
    delete,
    path = "/v1/recalls/{id}",
    operation_id = "undo_recall",
    tag = "Incidents",
    params(RecallPath),
    responses(
        (status = 200, body = RecallView),
        (status = 409, description = "`conflict`: the store needs `recadero migrate`",
            body = problem::Body, content_type = "application/problem+json"),
    ),
)]
pub async fn undo(
    State(service): State<Arc<Service>>,
    _: Admin,
    RecallPath(id): RecallPath,
) -> Result<Json<RecallView>, Problem> {
    let undone = service.intervene(|record, now_ms| {
        let recall = record.recalls.iter_mut().find(|recall| recall.id == id);
        let recall = recall.ok_or_else(|| Problem::new(Code::NotFound, "there is no recall with this id"))?;
        recall.undone_ms.get_or_insert(now_ms);
        Ok(recall.clone())
    });
    Ok(Json(undone.await?.into()))
}

impl NewRecall {
    fn to_recall(&self, service: &Service, now_ms: u64) -> Result<Recall, Problem> {
        let invalid = |field, sentence: &str| Problem::with_field(Code::InvalidBody, field, sentence);
        if !(1..=EVENT_TYPES_MAX).contains(&self.event_types.len()) {
            return Err(invalid("event_types", &format!("must name 1 to {EVENT_TYPES_MAX} types")));
        }
        let known = |name: &String| fields::known_event_type(&service.event_types, "event_types", name);
        let event_types = self.event_types.iter().map(known).collect::<Result<_, _>>()?;
        let workspace = match (&self.workspace, self.all_workspaces) {
            (Some(id), false) => Some(WorkspaceId::parse(id).ok_or_else(|| invalid("workspace", WORKSPACE_RULE))?),
            (None, true) => None,
            _ => return Err(invalid("workspace", "must be set if, and only if, `all_workspaces` is not")),
        };
        let since_ms = time::unix_ms("since", &self.since)?;
        let until_ms = match &self.until {
            Some(until) => time::unix_ms("until", until)?,
            None => now_ms + 1,
        };
        if until_ms > now_ms + AHEAD_MS_MAX {
            return Err(invalid("until", "is more than 24 hours ahead"));
        }
        if since_ms >= until_ms {
            return Err(invalid("since", &format!("must be before the end of the period, {}", rfc3339(until_ms))));
        }
        let id = format!("rcl_{}", Uuid::new_v4().simple());
        Ok(Recall { id, event_types, workspace, since_ms, until_ms, created_ms: now_ms, undone_ms: None })
    }
}

impl Service {
    /// The number of events that wait in RabbitMQ, if that is known. Its count leaves out those that a router has taken.
    async fn waiting_in_broker(&self) -> Option<u64> {
        let count = async {
            let mut waiting = 0;
            for queue in 0..self.broker.queues() {
                waiting += self.broker.queue_depth(queue).await.ok()??.ready;
            }
            // A router that fails may hold events. One that has just started says within seconds that it works.
            while waiting == 0 && self.census().is_some_and(|census| census.of(Role::Router).failing > 0) {
                tokio::time::sleep(CENSUS_INTERVAL).await;
            }
            Some(waiting)
        };
        tokio::time::timeout(BROKER_TIME_MAX, count).await.ok()?
    }
}
