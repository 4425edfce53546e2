//! The event types that a workspace can subscribe to, with their samples and schemas.

use std::sync::Arc;

use askama::Template;
use axum::Router;
use axum::extract::State;
use axum::response::Response;
use axum::routing::get;
use recadero_api::request::page::Params;
use recadero_api::request::path::WorkspacePath;
use recadero_api::{Problem, Service};
use recadero_core::store::seek::Seek;

use crate::layout::page::{Breadcrumb, Page, show};
use crate::texts::Texts;
use crate::widgets::body::format_json;
use crate::widgets::event_names::{self, Choice};
use crate::widgets::list_page::{self, ListPage, PageLinks};
use crate::widgets::url_query::url_query;

/// Types per page.
const PAGE_ROWS: usize = 30;

#[derive(Template)]
#[template(path = "console/workspace/event_types.html")]
struct EventTypesPage {
    page: Page,
    breadcrumbs: Vec<Breadcrumb>,
    texts: &'static Texts,
    /// The plan of the workspace.
    plan: String,
    types: Vec<(Choice, Option<Schema>)>,
    /// Whether events of types that are not listed are delivered.
    has_others: bool,
    /// The text that the types are filtered by, if the catalogue is long.
    query: Option<String>,
    links: PageLinks,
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
    params: Params,
) -> Result<Response, Problem> {
    let page = page.in_workspace(&service, &workspace).await?;
    let with_schema = |choice: Choice| {
        let schema = service.event_types.description(&choice.event_type).map(|description| Schema {
            json: format_json(&description.schema_or_shape().to_string()).text,
            is_derived: description.schema.is_none(),
        });
        (choice.with_sample(&service.event_types), schema)
    };
    let texts = page.texts;
    let query = params.get("query").unwrap_or_default();
    let words = query.to_lowercase();
    let mut choices = event_names::choices(texts, &service.event_types, &[]);
    choices.retain(|choice| {
        let names = format!("{} {}", choice.name, choice.event_type).to_lowercase();
        words.split_whitespace().all(|word| names.contains(word))
    });
    let path = format!("{}/workspaces/{workspace}/event-types", page.base());
    let href = |cursor: &str| format!("{path}?{}", url_query([("query", query), ("cursor", cursor)]));
    let seek: Seek<usize> = list_page::seek(&params, |text| text.parse().ok())?;
    let rows = seek.select(choices.into_iter().enumerate(), PAGE_ROWS + 1, |(index, _), other| index.cmp(other));
    let Some(list) = ListPage::new(&seek, rows, PAGE_ROWS, |(index, _)| index.to_string()) else {
        return Ok(page.context.redirect_back(&href("")));
    };
    let has_filter = event_names::is_long_catalogue(&service.event_types) || !query.is_empty();
    Ok(show(&EventTypesPage {
        breadcrumbs: page.breadcrumbs(vec![Breadcrumb::current(texts.event_types.title)]),
        texts,
        plan: page.workspace.as_ref().map(|workspace| workspace.plan.clone()).unwrap_or_default(),
        query: has_filter.then(|| query.to_owned()),
        links: list.links(texts, href),
        types: list.rows.into_iter().map(|(_, choice)| with_schema(choice)).collect(),
        has_others: service.event_types.accepts_unknown(),
        page,
    }))
}
