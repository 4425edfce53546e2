//! The event types that a workspace can subscribe to, with their samples and schemas.

use std::sync::Arc;

use askama::Template;
use axum::Router;
use axum::extract::State;
use axum::response::Response;
use axum::routing::get;
use recadero_api::request::path::WorkspacePath;
use recadero_api::{Problem, Service};

use crate::frame::page::{Breadcrumb, Page, show};
use crate::texts::Texts;
use crate::widgets::body::format_json;
use crate::widgets::event_names::{self, Choice};

#[derive(Template)]
#[template(path = "console/event_types.html")]
struct EventTypesPage {
    page: Page,
    breadcrumbs: Vec<Breadcrumb>,
    texts: &'static Texts,
    /// The plan of the workspace.
    plan: String,
    types: Vec<(Choice, Option<Schema>)>,
    /// Whether events of types that are not listed are delivered.
    has_others: bool,
}

struct Schema {
    json: String,
    /// Whether it is derived from the sample.
    is_derived: bool,
}

pub fn routes() -> Router<Arc<Service>> {
    Router::new().route("/console/workspaces/{workspace}/event-types", get(list))
}

async fn list(
    page: Page,
    WorkspacePath(workspace): WorkspacePath,
    State(service): State<Arc<Service>>,
) -> Result<Response, Problem> {
    let page = page.in_workspace(&service, &workspace).await?;
    let with_schema = |choice: Choice| {
        let schema = service.event_types.description(&choice.event_type).map(|description| Schema {
            json: format_json(&description.schema_or_shape().to_string()).text,
            is_derived: description.schema.is_none(),
        });
        (choice, schema)
    };
    let texts = page.texts;
    Ok(show(&EventTypesPage {
        breadcrumbs: page.breadcrumbs(vec![Breadcrumb::current(texts.event_types.title)]),
        texts,
        plan: page.workspace.as_ref().map(|workspace| workspace.plan.clone()).unwrap_or_default(),
        types: event_names::choices(texts, &service.event_types, &[]).into_iter().map(with_schema).collect(),
        has_others: service.event_types.accepts_unknown(),
        page,
    }))
}
