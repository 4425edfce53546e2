//! Pauses and resumes all deliveries.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use recadero_core::process::clock::rfc3339;
use serde::Serialize;
use utoipa::ToSchema;

use crate::access::auth::{Admin, Staff};
use crate::{Problem, Service, problem};

const LIMITS_WITH_ARCHIVE: &str = "a backlog cannot continue in the archive if its workspace keeps no payloads, or keeps them only \
                                   briefly; it keeps its limits on size, and drops its oldest events there";

const LIMITS_WITHOUT_ARCHIVE: &str =
    "there is no archive, so all backlogs keep their limits on size, and drop their oldest events there";

/// Whether deliveries are paused.
#[derive(Serialize, ToSchema)]
#[schema(as = Pause)]
pub struct PauseView {
    /// Whether deliveries are paused.
    paused: bool,
    /// When the pause began. Null without one.
    #[schema(format = DateTime)]
    since: Option<String>,
    /// During a pause, which events it can cost, in a sentence.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    note: Option<&'static str>,
}

impl PauseView {
    fn of(since_ms: Option<u64>, service: &Service) -> Self {
        let note = if service.has_archive() { LIMITS_WITH_ARCHIVE } else { LIMITS_WITHOUT_ARCHIVE };
        Self { paused: since_ms.is_some(), since: since_ms.map(rfc3339), note: since_ms.map(|_| note) }
    }
}

/// Retrieve the pause
///
/// Requires an admin token or a staff token.
#[utoipa::path(
    get,
    path = "/v1/pause",
    operation_id = "get_pause",
    tag = "Incidents",
    responses((status = 200, body = PauseView)),
)]
pub async fn get(State(service): State<Arc<Service>>, _: Staff) -> Result<Json<PauseView>, Problem> {
    let (interventions, _) = service.store.read_interventions().await?;
    Ok(Json(PauseView::of(interventions.paused_since_ms, &service)))
}

/// Pause all deliveries
///
/// No attempt begins from two seconds on, until deliveries are resumed. Attempts in progress end normally. Events are still
/// received, and test events and notices are still sent.
///
/// A pause uses no attempt and no error quota. Nothing expires in Redis during it, or in the hour after it. A backlog that
/// cannot continue in the archive keeps its limits on size. Requires an admin token.
#[utoipa::path(
    put,
    path = "/v1/pause",
    operation_id = "pause_deliveries",
    tag = "Incidents",
    responses(
        (status = 200, body = PauseView),
        (status = 409, description = "`conflict`: the store needs `recadero migrate`",
            body = problem::Body, content_type = "application/problem+json"),
    ),
)]
pub async fn put(State(service): State<Arc<Service>>, _: Admin) -> Result<Json<PauseView>, Problem> {
    let since_ms = service.intervene(|record, now_ms| Ok(*record.paused_since_ms.get_or_insert(now_ms))).await?;
    Ok(Json(PauseView::of(Some(since_ms), &service)))
}

/// Resume all deliveries
///
/// They continue within two seconds. Without a pause, nothing changes. Requires an admin token.
#[utoipa::path(
    delete,
    path = "/v1/pause",
    operation_id = "resume_deliveries",
    tag = "Incidents",
    responses(
        (status = 200, body = PauseView),
        (status = 409, description = "`conflict`: the store needs `recadero migrate`",
            body = problem::Body, content_type = "application/problem+json"),
    ),
)]
pub async fn delete(State(service): State<Arc<Service>>, _: Admin) -> Result<Json<PauseView>, Problem> {
    service.intervene(|record, _| Ok(record.paused_since_ms.take())).await?;
    Ok(Json(PauseView::of(None, &service)))
}
