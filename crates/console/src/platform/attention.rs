//! What is wrong now, for staff: the webhooks that fail, lack events or are disabled, and the workspaces that they belong to.
//!
//! The page reads the reports of all endpoints that [may need a person](recadero_api::endpoints::attention), so its counts and
//! filters cover all. Each list shows one page of them.

use std::sync::Arc;

use askama::Template;
use axum::Router;
use axum::extract::State as Shared;
use axum::response::Response;
use axum::routing::get;
use recadero_api::access::auth::Staff;
use recadero_api::endpoints::Reported;
use recadero_api::endpoints::attention::Place;
use recadero_api::request::page::Params;
use recadero_api::{Problem, Service};
use recadero_core::attempts::endpoint_status::EndpointStatus;
use recadero_core::process::roles::Census;
use recadero_core::store::ignored_types::IgnoredType;
use recadero_core::store::seek::Seek;

use self::hosts::Hosts;
use self::rows::{Row, WorkspaceRow};
use self::selection::{Count, Criterion, Entry, Group, Selection, SelectionLink};
use crate::layout::page::{Breadcrumb, Page, show};
use crate::texts::{Text, Texts};
use crate::widgets::list_page::{self, ListPage, PageLinks};
use crate::widgets::timestamp::{Age, Timestamp};

mod hosts;
mod owner;
mod rows;
mod selection;

/// Rows per page of a list.
const PAGE_ROWS: usize = 25;

#[derive(Template)]
#[template(path = "console/platform/attention.html")]
struct NeedsAttention {
    page: Page,
    breadcrumbs: Vec<Breadcrumb>,
    texts: &'static Texts,
    /// What is wrong with the installation itself.
    faults: Vec<Text>,
    figures: Vec<Figure>,
    /// Whether no webhook needs attention.
    is_all_well: bool,
    /// Whether a part of the store was skipped.
    is_incomplete: bool,
    path: String,
    selection: Selection,
    /// How many webhooks have the same cause, and the same host.
    causes: Vec<Count>,
    main_hosts: Vec<Count>,
    all_hosts: SelectionLink,
    /// The table of all hosts, which replaces the lists.
    hosts: Option<Hosts>,
    workspaces: Vec<WorkspaceRow>,
    lists: Vec<List>,
    /// The event types that were discarded, and when.
    ignored: Vec<(IgnoredType, Timestamp)>,
}

struct Figure {
    name: Text,
    value: String,
    /// Selects the webhooks that are counted, if there is a list of them.
    link: Option<SelectionLink>,
}

struct List {
    id: &'static str,
    title: Text,
    empty: Text,
    /// How many webhooks it has on all pages.
    count: String,
    rows: Vec<Row>,
    links: PageLinks,
}

pub fn routes() -> Router<Arc<Service>> {
    Router::new().route("/console/trouble", get(needs_attention))
}

/// A line for lost data, or else one for each role that no process performs.
fn faults(service: &Service, texts: &'static Texts) -> Vec<Text> {
    if service.is_data_lost() {
        return vec![texts.attention.data_lost];
    }
    let missing =
        service.census().into_iter().flat_map(Census::roles).filter(|(_, performers)| performers.is_missing());
    missing.map(|(role, _)| (texts.attention.missing_role)(role)).collect()
}

async fn needs_attention(
    page: Page,
    _: Staff,
    Shared(service): Shared<Arc<Service>>,
    params: Params,
) -> Result<Response, Problem> {
    let texts = page.texts;
    let selection = Selection::of(&params);
    let path = format!("{}/trouble", page.base());
    let omissions = service.omissions();
    let overview = service.overview(1, &omissions).await?;
    let places = service.attention(&omissions).await?;
    let reported = service.reported_at(page.url_access(), &places, &omissions).await;
    let mut entries: Vec<_> = reported.into_iter().filter_map(|it| Entry::of(&service, texts, it)).collect();
    entries.sort_by(|one, other| one.place.cmp(&other.place));
    let selected: Vec<_> = entries.iter().filter(|entry| selection.matches(entry)).collect();

    let mut lists = Vec::new();
    let mut shown: Vec<&Reported> = Vec::new();
    for group in Group::ALL.into_iter().filter(|group| selection.shows(*group)) {
        let all: Vec<_> = selected.iter().copied().filter(|entry| entry.group == group).collect();
        let seek = if selection.has_one_list() { list_page::seek(&params, Place::parse)? } else { Seek::First };
        let rows = seek.select(all.iter().copied(), PAGE_ROWS + 1, |entry, place| entry.place.cmp(place));
        let href = |cursor: &str| selection.page_of(&path, group.as_str(), cursor);
        let Some(list) = ListPage::new(&seek, rows, PAGE_ROWS, |entry| entry.place.to_text()) else {
            return Ok(page.context.redirect_back(&href("")));
        };
        let endpoints: Vec<_> = list.rows.iter().map(|entry| &entry.reported).collect();
        let (title, empty) = group.titles(texts);
        lists.push(List {
            id: group.as_str(),
            title,
            empty,
            count: (texts.webhooks.total)(all.len()),
            rows: rows::endpoints(&service, &page, &endpoints, &omissions).await,
            links: list.links(texts, href),
        });
        shown.extend(endpoints);
    }
    let mut hosts = None;
    if selection.shows_hosts() {
        hosts = Hosts::of(texts, &selection, &path, &selected, &params)?;
        if hosts.is_none() {
            return Ok(page.context.redirect_back(&selection.page_of(&path, selection::HOSTS, "")));
        }
    }

    let oldest_ms = entries.iter().filter_map(|entry| entry.reported.endpoint.oldest_ms).min();
    let oldest = oldest_ms.map_or(texts.terms.none.to_owned(), |at_ms| Age::new(at_ms, service.now_ms()).text());
    let with_status = |status| {
        overview.endpoints.iter().find(|(other, _)| *other == status).map_or(0, |(_, count)| *count).to_string()
    };
    let in_group = |group| entries.iter().filter(|entry| entry.group == group).count().to_string();
    let figure = |name, value| Figure { name, value, link: None };
    let linked = |name, value, group: Group| Figure {
        name,
        value,
        link: Some(selection.link(&path, Criterion::List, group.as_str())),
    };
    let figures = vec![
        linked(texts.attention.failing, in_group(Group::Failing), Group::Failing),
        linked(texts.attention.missing, in_group(Group::Missing), Group::Missing),
        linked(texts.attention.disabled, with_status(EndpointStatus::Disabled), Group::Disabled),
        figure(texts.attention.paused, with_status(EndpointStatus::Paused)),
        figure(texts.attention.enabled, with_status(EndpointStatus::Enabled)),
        figure(texts.queue.title, overview.backlog_events.to_string()),
        figure(texts.terms.oldest_event, oldest),
    ];
    let workspaces = rows::workspaces(&service, &page, &shown, &selected, &omissions).await;
    let ignored = service.ignored_types(&omissions).await;
    Ok(show(&NeedsAttention {
        ignored: ignored.into_iter().map(|ignored| (ignored.clone(), Timestamp(ignored.at_ms))).collect(),
        breadcrumbs: vec![Breadcrumb::current(texts.attention.title)],
        texts,
        faults: faults(&service, texts),
        figures,
        is_all_well: entries.is_empty(),
        is_incomplete: omissions.is_incomplete(),
        causes: selection.count_causes(texts, &path, &entries),
        main_hosts: selection.count_hosts(texts, &path, &entries),
        all_hosts: selection.link(&path, Criterion::List, selection::HOSTS),
        hosts,
        path,
        selection,
        workspaces,
        lists,
        page,
    }))
}
