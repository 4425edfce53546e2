//! The queue of an endpoint: the events that block it, and those that are sent next.

use std::sync::Arc;

use askama::Template;
use axum::Router;
use axum::extract::State;
use axum::response::Response;
use axum::routing::get;
use recadero_api::request::page::Params;
use recadero_api::request::path::EndpointPath;
use recadero_api::{Problem, Service};
use recadero_core::ids::EventId;
use recadero_core::store::history::PastEvent;
use recadero_core::store::records::Endpoint;
use recadero_core::store::seek::Seek;

use super::attempt_summary::path_segment;
use super::contacts;
use super::controls::Controls;
use super::retries::{Retries, retries};
use super::views::{View, Views};
use crate::layout::page::{Page, show};
use crate::texts::{Text, Texts};
use crate::webhooks::endpoint_head::Tab;
use crate::webhooks::endpoint_tab::EndpointTab;
use crate::widgets::list_page::{ListPage, PageLinks};
use crate::widgets::panel::Panel;
use crate::widgets::timestamp::Timestamp;
use crate::widgets::url_query::url_query;
use crate::widgets::{event_names, list_page};

/// Events per page.
const PAGE_ROWS: usize = 50;

#[derive(Template)]
#[template(path = "console/events/queue.html")]
struct Queue {
    page: Page,
    texts: &'static Texts,
    tab: EndpointTab,
    controls: Controls,
    /// Why no events are sent.
    held: Option<Text>,
    retries: Retries,
    has_several_lanes: bool,
    /// Whether the list ends before events that wait in the archive.
    lacks_archived: bool,
    /// How many events there are.
    count: String,
    rows: Vec<Row>,
    has_contacts: bool,
    links: PageLinks,
    panel: Panel,
}

struct Row {
    event_name: String,
    event_id: EventId,
    event_path: String,
    contact: Option<String>,
    /// When it was received, resent or restored.
    since: Timestamp,
}

pub fn routes() -> Router<Arc<Service>> {
    Router::new().route("/console/workspaces/{workspace}/endpoints/{endpoint}/queue", get(queue))
}

async fn queue(
    page: Page,
    at: EndpointPath,
    State(service): State<Arc<Service>>,
    params: Params,
) -> Result<Response, Problem> {
    if let Some(search) = Controls::redirect_to_search(&page, &at.workspace, &params) {
        return Ok(search);
    }
    let texts = page.texts;
    let endpoint = service.endpoint_for(page.url_access(), &at.workspace, &at.endpoint).await?;
    let page = page.in_workspace(&service, &at.workspace).await?;
    let tab = EndpointTab::find(&service, &page, &at, &endpoint, Tab::Queue).await?;
    let href = |cursor: &str| format!("{}/queue?{}", tab.path, url_query([("cursor", cursor)]));
    let seek = list_page::seek(&params, |text| text.parse().ok())?;
    let events = service.waiting_events(&at, &endpoint, &seek, PAGE_ROWS + 1).await?;
    let cursor = endpoint.spill.filter(|spill| spill.events > 0).map(|spill| spill.cursor);
    let lacks_archived = matches!(seek, Seek::First)
        && events.len() <= PAGE_ROWS
        && cursor.is_some_and(|cursor| events.iter().all(|event| event.seq <= cursor));
    let Some(list) = ListPage::new(&seek, events, PAGE_ROWS, |event| event.seq.to_string()) else {
        return Ok(page.context.redirect_back(&href("")));
    };
    let links = list.links(texts, href);
    let names = contacts::of_events(
        &service,
        &page,
        &at,
        list.rows.iter().map(|event| (event.id.clone(), event.seq)).collect(),
    )
    .await?;
    let row = |event: PastEvent| Row {
        contact: names.get(&event.id).cloned(),
        event_name: event_names::name(texts, &service.event_types, &event.event_type),
        event_path: path_segment(&event.id),
        event_id: event.id,
        since: Timestamp(event.at_ms),
    };
    let mut controls = Controls::new(&service, &page, &at.workspace, format!("{}/queue", tab.path)).await?;
    controls.views = Some(Views::find(&service, texts, (&at, &tab.path, &params), &endpoint, View::Waiting).await?);
    Ok(show(&Queue {
        texts,
        controls,
        panel: Panel::new(texts, &tab.path, &params),
        has_contacts: !names.is_empty(),
        tab,
        held: held(texts, &endpoint),
        retries: retries(&service, texts, &at.workspace, &endpoint).await?,
        lacks_archived,
        has_several_lanes: endpoint.config.lanes > 1,
        count: (texts.queue.queued)(endpoint.backlog_events),
        rows: list.rows.into_iter().map(row).collect(),
        links,
        page,
    }))
}

/// Why no events are sent to an endpoint, if it is paused or disabled.
pub fn held(texts: &Texts, endpoint: &Endpoint) -> Option<Text> {
    match (endpoint.paused, endpoint.disabled.is_some()) {
        (true, _) => Some(texts.queue.held_by_plan),
        (_, true) => Some(texts.queue.held_by_disabling),
        _ => None,
    }
}
