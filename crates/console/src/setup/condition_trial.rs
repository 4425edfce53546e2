//! Tries the condition in a form on recent events, before it is saved.

use std::sync::Arc;

use askama::Template;
use axum::Router;
use axum::extract::State;
use axum::response::Response;
use axum::routing::post;
use recadero_api::request::fields;
use recadero_api::request::path::WorkspacePath;
use recadero_api::{Problem, Service};

use super::endpoint_form::conditions::ConditionForm;
use crate::access::form::FormData;
use crate::layout::page::{Breadcrumb, Page, show};
use crate::layout::problem::explain;
use crate::texts::Texts;
use crate::widgets::event_names;
use crate::widgets::timestamp::Timestamp;

/// The response to a press of the button: a page, of which the script only shows the result.
#[derive(Template)]
#[template(path = "console/setup/condition_trial.html")]
struct Trial {
    page: Page,
    breadcrumbs: Vec<Breadcrumb>,
    texts: &'static Texts,
    result: String,
    /// Events, and whether they fulfil the condition.
    events: Vec<(String, Timestamp, bool)>,
}

pub fn routes() -> Router<Arc<Service>> {
    Router::new().route("/console/workspaces/{workspace}/endpoints/match", post(try_condition))
}

async fn try_condition(
    page: Page,
    WorkspacePath(workspace): WorkspacePath,
    State(service): State<Arc<Service>>,
    form: FormData,
) -> Result<Response, Problem> {
    let event_type = fields::known_event_type(&service.event_types, "try", form.get("try"))?;
    let page = page.in_workspace(&service, &workspace).await?;
    let texts = page.texts;
    let pattern = ConditionForm::from_form(&service.event_types, &form).to_pattern(&event_type);
    let pattern = pattern.and_then(|it| it.map(|it| fields::pattern("try", &it)).transpose());
    let (result, events) = match pattern {
        Err(problem) => (explain(texts, &problem).text, Vec::new()),
        Ok(pattern) => {
            let tried = service.try_condition(&workspace, None, &event_type, pattern.as_ref()).await?;
            let matched = tried.iter().filter(|event| event.matches).count();
            ((texts.conditions.tried)(matched, tried.len()), tried)
        }
    };
    Ok(show(&Trial {
        breadcrumbs: page.breadcrumbs(vec![Breadcrumb::current(event_names::name(
            texts,
            &service.event_types,
            &event_type,
        ))]),
        texts,
        result,
        events: events.into_iter().map(|it| (it.event_id.to_string(), Timestamp(it.received_ms), it.matches)).collect(),
        page,
    }))
}
