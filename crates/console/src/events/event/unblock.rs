//! Retries an event now, or skips it after asking. The events behind it in its lane wait for it.

use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::response::Response;
use axum::routing::{get, post};
use recadero_api::request::path::{EndpointPath, EventPath};
use recadero_api::{Problem, Service};
use recadero_core::store::records::Unblock;

use crate::events::attempt_summary::path_segment;
use crate::frame::flash::Flash;
use crate::frame::page::{Breadcrumb, Page};
use crate::webhooks::questions::endpoint_path;
use crate::widgets::confirm::Question;
use crate::widgets::timestamp::duration;
use crate::widgets::webhook_name::WebhookName;

pub fn routes() -> Router<Arc<Service>> {
    Router::new()
        .route("/console/workspaces/{workspace}/endpoints/{endpoint}/events/{event}/retry", post(retry))
        .route("/console/workspaces/{workspace}/endpoints/{endpoint}/events/{event}/skip", get(ask_skip).post(skip))
}

async fn retry(page: Page, at: EventPath, State(service): State<Arc<Service>>) -> Result<Response, Problem> {
    service.unblock(&at, Unblock::Retry).await?;
    Ok(Flash::success(page.texts.event.retried).redirect(&page, &event_path(&at)))
}

async fn ask_skip(page: Page, at: EventPath, State(service): State<Arc<Service>>) -> Result<Response, Problem> {
    page.require_write()?;
    let endpoint = service.endpoint(&at.workspace, &at.endpoint).await?;
    let page = page.in_workspace(&service, &at.workspace).await?;
    let texts = &page.texts.event;
    let name = WebhookName::of(&endpoint.config).text();
    let parent = EndpointPath { workspace: at.workspace.clone(), endpoint: at.endpoint.clone() };
    let breadcrumbs = page.breadcrumbs(vec![Breadcrumb { name, path: Some(endpoint_path(&parent)) }]);
    let question = Question {
        title: (texts.skip_question)(at.event.as_str()),
        effects: vec![(texts.skip_effect)(&duration(service.policy.limits.dropped_retention))],
        button: texts.skip.to_owned(),
        action: format!("{}/skip", event_path(&at)),
        cancel: event_path(&at),
        ..Question::default()
    };
    Ok(question.show(page, breadcrumbs))
}

async fn skip(page: Page, at: EventPath, State(service): State<Arc<Service>>) -> Result<Response, Problem> {
    service.unblock(&at, Unblock::Skip).await?;
    // The next step is to enable the endpoint, which its first page offers.
    if service.endpoint(&at.workspace, &at.endpoint).await?.disabled.is_some() {
        let parent = EndpointPath { workspace: at.workspace, endpoint: at.endpoint };
        return Ok(
            Flash::success(page.texts.event_list.skipped_while_disabled).redirect(&page, &endpoint_path(&parent))
        );
    }
    Ok(Flash::success(page.texts.event.was_skipped).redirect(&page, &event_path(&at)))
}

/// The path of the event's page, below the console's.
pub fn event_path(at: &EventPath) -> String {
    format!("/workspaces/{}/endpoints/{}/events/{}", at.workspace, at.endpoint, path_segment(&at.event))
}
