//! All workspaces, for administrators.

use std::sync::Arc;

use askama::Template;
use axum::Router;
use axum::extract::State;
use axum::response::Response;
use axum::routing::get;
use futures_util::{StreamExt, stream};
use recadero_api::access::auth::{Admin, Staff};
use recadero_api::request::page::Params;
use recadero_api::request::path::WorkspacePath;
use recadero_api::{Problem, Service, WorkspaceState};
use recadero_core::ids::WorkspaceId;
use recadero_core::store::StoreError;
use recadero_core::store::damage::StorePart;

use super::workspace_link::WorkspaceLink;
use crate::layout::flash::Flash;
use crate::layout::page::{Breadcrumb, Page, show};
use crate::texts::Texts;
use crate::widgets::confirm::Question;
use crate::widgets::list_page;
use crate::widgets::list_page::{ListPage, PageLinks};
use crate::widgets::url_query::url_query;

/// Workspaces per page.
const PAGE_ROWS: usize = 50;

/// The number of workspaces that are read at the same time.
const CONCURRENT_READS: usize = 16;

#[derive(Template)]
#[template(path = "console/platform/workspaces.html")]
struct Workspaces {
    page: Page,
    breadcrumbs: Vec<Breadcrumb>,
    texts: &'static Texts,
    query: String,
    rows: Vec<Row>,
    links: PageLinks,
    /// Whether a part of the store was skipped.
    is_incomplete: bool,
}

struct Row {
    link: WorkspaceLink,
    plan: String,
    /// Whether the plan includes webhooks.
    is_entitled: bool,
    endpoints: usize,
    /// Whether it has settings, or only exists because it has webhooks.
    is_set: bool,
    notified: String,
}

pub fn routes() -> Router<Arc<Service>> {
    Router::new()
        .route("/console/workspaces", get(list))
        .route("/console/workspaces/{workspace}/revoke-tokens", get(confirm_revoke).post(revoke))
}

async fn list(page: Page, _: Staff, State(service): State<Arc<Service>>, params: Params) -> Result<Response, Problem> {
    let texts = page.texts;
    let query = params.get("query").unwrap_or_default().to_owned();
    let href =
        |cursor: &str| format!("{}/workspaces?{}", page.base(), url_query([("query", &*query), ("cursor", cursor)]));
    let seek = list_page::seek(&params, WorkspaceId::parse)?;
    let omissions = service.omissions();
    let ids = service.matching_workspaces(seek.as_ref(), query.trim(), PAGE_ROWS + 1, &omissions).await?;
    let Some(list) = ListPage::new(&seek, ids, PAGE_ROWS, ToString::to_string) else {
        return Ok(page.context.redirect_back(&href("")));
    };
    let links = list.links(texts, href);
    let read = async |id: WorkspaceId| {
        omissions.unless_failed(row(&service, &page, &id).await, || StorePart::Workspace(id.clone()))
    };
    let rows: Vec<_> = stream::iter(list.rows).map(read).buffered(CONCURRENT_READS).collect().await;
    let rows = rows.into_iter().flatten().collect();
    let breadcrumbs = vec![Breadcrumb::current(texts.workspaces.title)];
    Ok(show(&Workspaces { page, breadcrumbs, texts, query, rows, links, is_incomplete: omissions.is_incomplete() }))
}

async fn confirm_revoke(page: Page, _: Admin, WorkspacePath(workspace): WorkspacePath) -> Response {
    let texts = &page.texts.workspaces;
    let question = Question {
        title: (texts.revoke_question)(workspace.as_str()),
        effects: vec![texts.revoke_effect.to_owned(), page.texts.confirm.cannot_undo.to_owned()],
        button: texts.revoke.to_owned(),
        is_dangerous: true,
        action: format!("/workspaces/{workspace}/revoke-tokens"),
        cancel: "/workspaces".to_owned(),
        ..Question::default()
    };
    let above = page.breadcrumbs(Vec::new());
    question.show(page, above)
}

async fn revoke(
    page: Page,
    _: Admin,
    WorkspacePath(workspace): WorkspacePath,
    State(service): State<Arc<Service>>,
) -> Result<Response, Problem> {
    service.revoke_tokens(&workspace).await?;
    Ok(Flash::success((page.texts.workspaces.revoked)(workspace.as_str())).redirect(&page, "/workspaces"))
}

async fn row(service: &Service, page: &Page, id: &WorkspaceId) -> Result<Row, StoreError> {
    let WorkspaceState { record, is_set, is_entitled } = service.workspace(id).await?;
    let endpoints = service.endpoint_ids(id).await?.len();
    let link = WorkspaceLink::new(page, id, &record);
    let notified = service.mail_recipients(id, &record).await?.join(", ");
    Ok(Row { link, plan: record.plan, is_entitled, endpoints, is_set, notified })
}
