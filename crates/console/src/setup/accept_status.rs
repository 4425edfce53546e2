//! Accepts a receiver that works, but answers with a status such as 204: one click adds it to those that count as delivered.
//! If the receiver is a chat service that was sent JSON, its format is offered first.

use std::sync::Arc;

use askama::Template;
use askama::filters::HtmlSafe;
use axum::Router;
use axum::extract::State;
use axum::response::Response;
use axum::routing::post;
use recadero_api::endpoints::update::Patch;
use recadero_api::request::conditional::IfMatch;
use recadero_api::request::path::EndpointPath;
use recadero_api::{Code, Problem, ProblemReason, Service, audit};
use recadero_core::attempts::attempt::{FailureReason, Outcome};
use recadero_core::settings::body_format::BodyFormat;
use recadero_core::settings::success::SuccessRule;
use recadero_core::store::records::{AttemptRow, Config};

use super::chat::format_to_offer;
use crate::access::form::FormData;
use crate::layout::flash::Flash;
use crate::layout::page::Page;
use crate::layout::problem;
use crate::webhooks::questions::endpoint_path;

/// The button below the explanation of a failure.
#[derive(Template)]
#[template(path = "console/setup/accept_status.html")]
pub struct AcceptStatus {
    page: Page,
    /// The path of the endpoint's page.
    path: String,
    status: Option<u16>,
    chat: Option<BodyFormat>,
}

/// The template escapes its values.
impl HtmlSafe for AcceptStatus {}

impl AcceptStatus {
    /// `None` unless the attempt has failed with a 2xx status that the user can accept, or a chat service has refused JSON.
    pub fn offer(service: &Service, page: &Page, path: &str, config: &Config, row: &AttemptRow) -> Option<Self> {
        let status = row.status?;
        if row.outcome != Outcome::Failed(FailureReason::Status) || !page.may_write() {
            return None;
        }
        let can_accept = service.policy.endpoint_success
            && SuccessRule::Any2xx.accepts(status)
            && !config.success_under(&service.policy).accepts(status);
        let chat = format_to_offer(config);
        (can_accept || chat.is_some()).then(|| Self {
            page: page.clone(),
            path: path.to_owned(),
            status: can_accept.then_some(status),
            chat,
        })
    }
}

pub fn routes() -> Router<Arc<Service>> {
    Router::new().route("/console/workspaces/{workspace}/endpoints/{endpoint}/accept", post(accept))
}

async fn accept(
    page: Page,
    at: EndpointPath,
    State(service): State<Arc<Service>>,
    form: FormData,
) -> Result<Response, Problem> {
    let config = service.endpoint_for(page.url_access(), &at.workspace, &at.endpoint).await?.config;
    let current = config.success_under(&service.policy);
    let status = form.get("status").parse().unwrap_or(0);
    if current.accepts(status) {
        audit::describe_void();
    } else {
        let rule = current.with(status).ok_or_else(invalid_statuses)?;
        let patch = Patch { success: Some(Some(rule)), ..Patch::default() };
        service.update_endpoint(&at.workspace, &at.endpoint, &IfMatch::version(config.version), patch).await?;
    }
    Ok(Flash::success((page.texts.repair.accepted)(status)).redirect(&page, &endpoint_path(&at)))
}

pub fn invalid_statuses() -> Problem {
    problem::with_field(Code::InvalidBody, "success", ProblemReason::InvalidStatuses)
}
