//! The events of a workspace, with one field that finds an event by an id or by words of its body.

use std::sync::Arc;

use askama::Template;
use axum::Router;
use axum::extract::State;
use axum::response::Response;
use axum::routing::get;
use recadero_api::request::page::Params;
use recadero_api::request::path::WorkspacePath;
use recadero_api::{Problem, Service};

use super::found::{FoundEvents, SearchQuery};
use crate::layout::page::{Breadcrumb, Page, show};
use crate::texts::Texts;
use crate::widgets::periods::Periods;
use crate::widgets::{event_names, time_field};

#[derive(Template)]
#[template(path = "console/events/workspace_events.html")]
struct WorkspaceEvents {
    page: Page,
    breadcrumbs: Vec<Breadcrumb>,
    texts: &'static Texts,
    path: String,
    query: SearchQuery,
    periods: Periods,
    /// Event types to filter by, with their names.
    event_types: Vec<(String, String)>,
    /// `None` if the period is empty.
    found: Option<FoundEvents>,
}

pub fn routes() -> Router<Arc<Service>> {
    Router::new().route("/console/workspaces/{workspace}/events", get(list))
}

async fn list(
    page: Page,
    WorkspacePath(workspace): WorkspacePath,
    State(service): State<Arc<Service>>,
    params: Params,
) -> Result<Response, Problem> {
    let page = page.in_workspace(&service, &workspace).await?;
    let query = SearchQuery::of(&service, &params)?;
    let mut found = None;
    if query.since_ms.unwrap_or(0) < query.until_ms.unwrap_or(u64::MAX) {
        found = Some(FoundEvents::find(&service, &page, &workspace, &query, &params).await?);
    }
    if let Some(path) = found.as_ref().and_then(|found| found.only_path(&query.text))
        && query.cursor.is_none()
    {
        return Ok(page.context.redirect_back(path));
    }
    Ok(show(&WorkspaceEvents {
        breadcrumbs: page.breadcrumbs(vec![Breadcrumb::current(page.texts.terms.events)]),
        texts: page.texts,
        path: format!("{}/workspaces/{workspace}/events", page.base()),
        query,
        periods: Periods::new(&page, service.now_ms()),
        event_types: event_names::options(page.texts, &service.event_types),
        found,
        page,
    }))
}
