//! Retries an event now, or skips it after asking. The events behind it in its lane wait for it.

use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::response::Response;
use axum::routing::{get, post};
use recadero_api::request::path::{EndpointPath, EventPath};
use recadero_api::{Problem, Service};
use recadero_core::reporting::notice::DisableReason;
use recadero_core::store::records::{Endpoint, Unblock};

use crate::access::form::FormData;
use crate::events::attempt_summary::path_segment;
use crate::layout::flash::Flash;
use crate::layout::outdated;
use crate::layout::page::{Breadcrumb, Page};
use crate::texts::{Text, Texts};
use crate::webhooks::enable;
use crate::webhooks::questions::{endpoint_path, overview_path};
use crate::widgets::confirm::Question;
use crate::widgets::timestamp::duration;
use crate::widgets::webhook_name::WebhookName;

pub fn routes() -> Router<Arc<Service>> {
    Router::new()
        .route("/console/workspaces/{workspace}/endpoints/{endpoint}/events/{event}/retry", post(retry))
        .route("/console/workspaces/{workspace}/endpoints/{endpoint}/events/{event}/skip", get(ask_skip).post(skip))
}

async fn retry(page: Page, at: EventPath, State(service): State<Arc<Service>>) -> Result<Response, Problem> {
    if let Err(problem) = service.unblock(&at, Unblock::Retry).await {
        return outdated::redirect_or_fail(&page, &overview_path(&at), problem);
    }
    Ok(Flash::success(page.texts.event.retried).redirect(&page, &overview_path(&at)))
}

async fn ask_skip(page: Page, at: EventPath, State(service): State<Arc<Service>>) -> Result<Response, Problem> {
    page.require_write()?;
    let endpoint = service.endpoint_for(page.url_access(), &at.workspace, &at.endpoint).await?;
    let page = page.in_workspace(&service, &at.workspace).await?;
    let texts = &page.texts.event;
    let name = WebhookName::of(&endpoint).text();
    let parent = EndpointPath { workspace: at.workspace.clone(), endpoint: at.endpoint.clone() };
    let breadcrumbs = page.breadcrumbs(vec![Breadcrumb { name, path: Some(endpoint_path(&parent)) }]);
    let enables = is_disabled_by_failures(&endpoint);
    let later_events = match endpoint.disabled {
        None => texts.skip_sends,
        Some(_) if enables => texts.skip_enables,
        Some(_) => texts.skip_sends_nothing,
    };
    let limits = &service.policy.limits;
    // A full list deletes the event with the lowest number, which can be this one.
    let afterwards = if endpoint.dropped.events >= limits.dropped_events {
        texts.skip_without_room.to_owned()
    } else {
        (texts.skip_effect)(&duration(endpoint.rules.dropped_retention))
    };
    let question = Question {
        title: (texts.skip_question)(at.event.as_str()),
        effects: vec![later_events.to_owned(), afterwards],
        fields: if enables { vec![("enable", "true".to_owned())] } else { Vec::new() },
        button: skip_label(page.texts, &endpoint).to_owned(),
        action: format!("{}/skip", event_path(&at)),
        cancel: event_path(&at),
        ..Question::default()
    };
    Ok(question.show(page, breadcrumbs))
}

async fn skip(
    page: Page,
    at: EventPath,
    State(service): State<Arc<Service>>,
    form: FormData,
) -> Result<Response, Problem> {
    if let Err(problem) = service.unblock(&at, Unblock::Skip).await {
        return outdated::redirect_or_fail(&page, &overview_path(&at), problem);
    }
    let endpoint = service.endpoint_for(page.url_access(), &at.workspace, &at.endpoint).await?;
    if endpoint.disabled.is_some() {
        let parent = EndpointPath { workspace: at.workspace, endpoint: at.endpoint };
        let flash = if form.get("enable") == "true" && is_disabled_by_failures(&endpoint) {
            enable::after_skip(&service, page.texts, &parent, &endpoint).await
        } else {
            Flash::success(page.texts.event_list.skipped_while_disabled)
        };
        return Ok(flash.redirect(&page, &endpoint_path(&parent)));
    }
    Ok(Flash::success(page.texts.event.was_skipped).redirect(&page, &event_path(&at)))
}

/// Skipping also enables such an endpoint. One that a person has disabled stays so.
fn is_disabled_by_failures(endpoint: &Endpoint) -> bool {
    endpoint.disabled.is_some_and(|disabled| matches!(disabled.reason, DisableReason::Exhausted | DisableReason::Quota))
}

pub fn skip_label(texts: &Texts, endpoint: &Endpoint) -> Text {
    if is_disabled_by_failures(endpoint) { texts.event.skip_and_enable } else { texts.event.skip }
}

/// The path of the event's page, below the console's.
pub fn event_path(at: &EventPath) -> String {
    format!("/workspaces/{}/endpoints/{}/events/{}", at.workspace, at.endpoint, path_segment(&at.event))
}
