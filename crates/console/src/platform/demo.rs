//! The page of `recadero dev`: its receivers, which can be made to fail, and the e-mails that it would have sent.

use std::sync::Arc;

use askama::Template;
use axum::Router;
use axum::extract::{Path, State as Shared};
use axum::response::Response;
use axum::routing::{get, post};
use recadero_api::console::demo::{CaughtEmail, Receiver};
use recadero_api::{Code, Problem, ProblemReason, Service};
use recadero_core::ids::WorkspaceId;
use recadero_core::report::state::StateName;

use crate::access::form::FormData;
use crate::layout::flash::Flash;
use crate::layout::page::{Breadcrumb, Page, show};
use crate::layout::problem;
use crate::texts::{Text, Texts};
use crate::webhooks::state::state_name;
use crate::widgets::timestamp::{Timestamp, duration};
use crate::widgets::webhook_name::WebhookName;

#[derive(Template)]
#[template(path = "console/platform/demo.html")]
struct DemoPage {
    page: Page,
    breadcrumbs: Vec<Breadcrumb>,
    texts: &'static Texts,
    workspace: WorkspaceId,
    quota: String,
    rows: Vec<Row>,
    behaviours: Vec<&'static str>,
    emails: Vec<CaughtEmail>,
}

impl DemoPage {
    fn behaviour_label<'a>(&self, behaviour: &'a str) -> &'a str {
        behaviour_label(self.texts, behaviour)
    }
}

struct Row {
    receiver: Receiver,
    name: WebhookName,
    state: StateName,
    state_label: Text,
    queued: u64,
}

pub fn routes() -> Router<Arc<Service>> {
    Router::new()
        .route("/console/demo", get(show_demo))
        .route("/console/demo/receivers/{receiver}", post(set_behaviour))
}

async fn show_demo(page: Page, Shared(service): Shared<Arc<Service>>) -> Result<Response, Problem> {
    let demo = service.demo.as_deref().ok_or_else(crate::page_not_found)?;
    let workspace = demo.workspace().clone();
    let texts = page.texts;
    let receivers = demo.receivers();
    let ids: Vec<_> = receivers.iter().map(|receiver| receiver.endpoint.clone()).collect();
    let endpoints = service.endpoints_among(page.url_access(), &workspace, &ids).await?;
    let mut rows = Vec::new();
    for receiver in receivers {
        // The user may have deleted the endpoint.
        let Some(endpoint) = endpoints.iter().find(|endpoint| endpoint.id == receiver.endpoint) else { continue };
        let state = state_name(&service, &workspace, endpoint).await;
        rows.push(Row {
            name: WebhookName::of(endpoint),
            state,
            state_label: (texts.state.label)(state),
            queued: endpoint.backlog_events,
            receiver,
        });
    }
    let (used, rule) = (service.quota(&workspace).await?.used, service.policy.quota);
    Ok(show(&DemoPage {
        breadcrumbs: vec![Breadcrumb::current(texts.demo.title)],
        texts,
        workspace,
        quota: (texts.quota.used)(used, rule.limit, &duration(rule.window)),
        rows,
        behaviours: demo.behaviours(),
        emails: demo.caught_emails(),
        page,
    }))
}

async fn set_behaviour(
    page: Page,
    Shared(service): Shared<Arc<Service>>,
    Path(receiver): Path<String>,
    form: FormData,
) -> Result<Response, Problem> {
    let demo = service.demo.as_deref().ok_or_else(crate::page_not_found)?;
    let (texts, behaviour) = (page.texts, form.get("behaviour"));
    if !demo.set_behaviour(&receiver, behaviour) {
        return Err(problem::new(Code::NotFound, ProblemReason::ReceiverNotFound));
    }
    let flash = Flash::success((texts.demo.changed)(&receiver, behaviour_label(texts, behaviour)));
    Ok(flash.redirect(&page, "/demo"))
}

fn behaviour_label<'a>(texts: &Texts, behaviour: &'a str) -> &'a str {
    match behaviour {
        "fine" => texts.demo.healthy,
        "slow" => texts.demo.slow,
        "failing" => texts.demo.failing,
        "hanging" => texts.demo.hanging,
        "recovering" => texts.demo.recovering,
        other => other,
    }
}
