//! The rejected events, for administrators. They can be replayed after their cause is fixed.

use std::collections::BTreeMap;
use std::sync::Arc;

use askama::Template;
use axum::Router;
use axum::extract::State;
use axum::response::Response;
use axum::routing::{get, post};
use recadero_api::access::auth::Admin;
use recadero_api::intake::rejected::RejectedView;
use recadero_api::request::page::{Params, encode_cursor};
use recadero_api::{Problem, ProblemReason, Service};
use recadero_core::events::event::RejectReason;
use recadero_core::ids::WorkspaceId;
use recadero_core::messaging::rejects::LIST_MAX;

use super::workspace_link::WorkspaceLink;
use crate::access::form::FormData;
use crate::layout::flash::Flash;
use crate::layout::outdated;
use crate::layout::page::{Breadcrumb, Page, show};
use crate::texts::Texts;
use crate::widgets::list_page::PageLinks;

/// Events per page.
const PAGE_ROWS: usize = 25;

#[derive(Template)]
#[template(path = "console/platform/rejected.html")]
struct RejectedEvents {
    page: Page,
    breadcrumbs: Vec<Breadcrumb>,
    texts: &'static Texts,
    rows: Vec<RejectedView>,
    /// The workspaces of the rows that exist, by id.
    workspaces: BTreeMap<String, WorkspaceLink>,
    links: PageLinks,
}

impl RejectedEvents {
    /// The label of a reason. RabbitMQ's own reasons have none and are shown as they are.
    fn reason_label<'a>(&self, reason: &'a str) -> &'a str {
        let known = RejectReason::ALL.into_iter().find(|known| known.as_str() == reason);
        known.map_or(reason, self.texts.problems.rejection)
    }
}

pub fn routes() -> Router<Arc<Service>> {
    Router::new().route("/console/rejected", get(list)).route("/console/rejected/replay", post(replay))
}

async fn list(page: Page, _: Admin, State(service): State<Arc<Service>>, params: Params) -> Result<Response, Problem> {
    let texts = page.texts;
    // Messages in RabbitMQ have no ids to continue from, so the cursor is a position, as in the API.
    let skip = params.cursor(|text| text.parse().ok().filter(|skip| *skip <= LIST_MAX))?.unwrap_or(0);
    let messages = service.list_rejected(skip, PAGE_ROWS + 1).await?;
    let next = (messages.len() > PAGE_ROWS).then(|| encode_cursor(&(skip + PAGE_ROWS).to_string()));
    let previous = (skip > 0).then(|| encode_cursor(&skip.saturating_sub(PAGE_ROWS).to_string()));
    let href = |cursor: &str| format!("{}/rejected?cursor={cursor}", page.base());
    let links = PageLinks::new(texts, previous.as_deref(), next.as_deref(), href);
    let rows: Vec<_> = messages.into_iter().take(PAGE_ROWS).map(RejectedView::from).collect();
    let mut workspaces = BTreeMap::new();
    for id in rows.iter().filter_map(|row| WorkspaceId::parse(row.workspace.as_deref()?)) {
        let state = service.workspace(&id).await?;
        if state.is_set {
            workspaces.insert(id.to_string(), WorkspaceLink::new(&page, &id, &state.record));
        }
    }
    let breadcrumbs = vec![Breadcrumb::current(texts.rejected.title)];
    Ok(show(&RejectedEvents { page, breadcrumbs, texts, rows, workspaces, links }))
}

async fn replay(
    page: Page,
    _: Admin,
    State(service): State<Arc<Service>>,
    form: FormData,
) -> Result<Response, Problem> {
    let id = Some(form.get("id")).filter(|id| !id.is_empty());
    let done = service.replay(id).await?;
    if id.is_some() && done.is_empty() {
        let why = (page.texts.problems.problem)(&ProblemReason::RejectedEventNotFound);
        return Ok(outdated::redirect(&page, "/rejected", why));
    }
    let texts = &page.texts.rejected;
    let mut sentences = vec![(texts.replayed)(done.replayed, done.left)];
    sentences.extend(done.erased.map(texts.erased));
    Ok(Flash::success(sentences.join(" ")).redirect(&page, "/rejected"))
}
