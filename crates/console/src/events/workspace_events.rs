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

use super::controls::{Controls, Field, Filters, Period};
use super::found::{FoundEvents, SearchQuery};
use crate::layout::page::{Breadcrumb, Page, show};
use crate::texts::Texts;
use crate::widgets::periods::Periods;

#[derive(Template)]
#[template(path = "console/events/workspace_events.html")]
struct WorkspaceEvents {
    page: Page,
    breadcrumbs: Vec<Breadcrumb>,
    texts: &'static Texts,
    controls: Controls,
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
    let texts = page.texts;
    let path = format!("{}/workspaces/{workspace}/events", page.base());
    let mut controls = Controls::new(&service, &page, &workspace, path).await?;
    controls.filters = Some(Filters {
        period: Period::of(&params)?,
        since_label: texts.replay.since,
        until_label: texts.replay.until,
        recent: Periods::new(&page, service.now_ms()),
        fields: vec![Field::event_type(&service, texts, &query.event_type)],
    });
    controls.text = query.text;
    Ok(show(&WorkspaceEvents {
        breadcrumbs: page.breadcrumbs(vec![Breadcrumb::current(texts.terms.events)]),
        texts,
        controls,
        found,
        page,
    }))
}
