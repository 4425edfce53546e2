//! Accepts a receiver that works, but answers with a status such as 204: one click adds it to those that count as delivered.

use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;
use axum::routing::post;
use axum::{Extension, Router};
use recadero_api::endpoints::update::Patch;
use recadero_api::request::conditional::IfMatch;
use recadero_api::request::path::EndpointPath;
use recadero_api::{Caller, Code, Problem, ProblemReason, Service};

use crate::access::form::FormData;
use crate::layout::flash::Flash;
use crate::layout::outdated::{self, is_outdated};
use crate::layout::page::Page;
use crate::layout::problem;
use crate::webhooks::questions::endpoint_path;

pub fn routes() -> Router<Arc<Service>> {
    Router::new().route("/console/workspaces/{workspace}/endpoints/{endpoint}/accept", post(accept))
}

async fn accept(
    page: Page,
    at: EndpointPath,
    State(service): State<Arc<Service>>,
    Extension(caller): Extension<Caller>,
    form: FormData,
) -> Result<Response, Problem> {
    let config = service.endpoint_for(page.url_access(), &at.workspace, &at.endpoint).await?.config;
    let current = config.success_under(&service.policy);
    let status = form.get("status").parse().unwrap_or(0);
    if current.accepts(status) {
        return Ok(outdated::redirect(&page, &endpoint_path(&at), (page.texts.outdated.already_accepted)(status)));
    }
    // The status may be that of another URL.
    if is_outdated(&form, "version", config.version) {
        return Ok(outdated::redirect(&page, &endpoint_path(&at), page.texts.outdated.settings_changed));
    }
    let rule = current.with(status).ok_or_else(invalid_statuses)?;
    let patch = Patch { success: Some(Some(rule)), ..Patch::default() };
    service.update_endpoint(&caller, &at.workspace, &at.endpoint, &IfMatch::version(config.version), patch).await?;
    Ok(Flash::success((page.texts.repair.accepted)(status)).redirect(&page, &endpoint_path(&at)))
}

pub fn invalid_statuses() -> Problem {
    problem::with_field(Code::InvalidBody, "success", ProblemReason::InvalidStatuses)
}
