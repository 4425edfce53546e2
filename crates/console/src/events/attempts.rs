//! The log of an endpoint's attempts, by event and with filters.
//!
//! Rows do not move while someone reads them: a new attempt is announced above the list, and shown on request. With
//! *Live*, the list refreshes automatically.

mod query;

use std::sync::Arc;
use std::time::Duration;

use askama::Template;
use axum::Router;
use axum::extract::State;
use axum::response::Response;
use axum::routing::get;
use recadero_api::history::attempts::Filter;
use recadero_api::request::page::Params;
use recadero_api::request::path::EndpointPath;
use recadero_api::{Problem, Service};
use recadero_core::attempts::attempt::FailureReason;
use recadero_core::failures::FailureCause;
use recadero_core::ids::EventId;
use recadero_core::process::clock::millis;
use recadero_core::store::records::Endpoint;
use recadero_core::store::seek::Seek;

use self::query::{Before, LogQuery};
use super::attempt_summary::path_segment;
use super::contacts;
use super::controls::{Controls, Field, Filters};
use super::event_log::{Column, EventLog, LoggedEvent, Position};
use super::replay_progress::ReplayProgress;
use super::send_again::{SendAgain, may_resend};
use super::views::Views;
use crate::layout::page::{Page, show};
use crate::texts::Texts;
use crate::webhooks::endpoint_head::Tab;
use crate::webhooks::endpoint_tab::EndpointTab;
use crate::widgets::continuation::Continuation;
use crate::widgets::list_page::PageLinks;
use crate::widgets::panel::Panel;
use crate::widgets::periods::Periods;
use crate::widgets::sort::{Heading, Sort};
use crate::widgets::timestamp::{Timestamp, duration};
use crate::widgets::{list_page, result};

/// Events per page.
const PAGE_ROWS: usize = 25;

/// The number of new attempts that are counted.
const NEW_MAX: usize = 99;

#[derive(Template)]
#[template(path = "console/events/attempts.html")]
struct Attempts {
    page: Page,
    texts: &'static Texts,
    tab: EndpointTab,
    controls: Controls,
    query: LogQuery,
    /// How many events match the filters.
    count: String,
    headings: [Heading; 2],
    events: Vec<LoggedEvent>,
    is_first_page: bool,
    links: PageLinks,
    panel: Panel,
    /// The page of the event that was searched for, if the log has no attempt of it.
    event_path: Option<String>,
    /// How much of the past the log has.
    kept: String,
    complete_since: Option<Timestamp>,
    /// When history was cut, if the log would otherwise still have it.
    cut_at: Option<Timestamp>,
    /// The latest gap of the archive.
    gap: Option<(Timestamp, Timestamp)>,
    is_incomplete: bool,
    /// The query of the part of the log that follows the last page.
    older: Option<String>,
    /// The same part, if nothing has matched so far.
    continuation: Option<Continuation>,
    progress: ReplayProgress,
    /// `None` if the user may not resend, or the list has a filter that a replay lacks.
    send_again: Option<SendAgain>,
    /// The queries of other pages: the newest one without and with automatic updates, and the one that counts new attempts.
    newest: String,
    count_new: String,
    refresh: String,
}

/// How many attempts are newer than the page. Empty if there are none.
#[derive(Template)]
#[template(
    source = r#"{% if let Some(text) = text %}<a class="button" href="{{ path }}">{{ text }}</a>{% endif %}"#,
    ext = "html"
)]
struct NewAttempts {
    path: String,
    text: Option<String>,
}

pub fn routes() -> Router<Arc<Service>> {
    Router::new()
        .route("/console/workspaces/{workspace}/endpoints/{endpoint}/attempts", get(list))
        .route("/console/workspaces/{workspace}/endpoints/{endpoint}/attempts/new", get(count_new))
}

async fn list(
    page: Page,
    at: EndpointPath,
    State(service): State<Arc<Service>>,
    params: Params,
) -> Result<Response, Problem> {
    if let Some(search) = Controls::redirect_to_search(&page, &at.workspace, &params) {
        return Ok(search);
    }
    let (texts, mut query) = (page.texts, LogQuery::of(&params)?);
    let seek = list_page::seek(&params, Position::parse)?;
    let endpoint = service.endpoint_for(page.url_access(), &at.workspace, &at.endpoint).await?;
    let page = page.in_workspace(&service, &at.workspace).await?;
    let tab = EndpointTab::find(&service, &page, &at, &endpoint, Tab::Attempts).await?;
    let path = &tab.path;
    let newest = match &seek {
        Seek::First => None,
        Seek::After(position) | Seek::Before(position) => Some(position.newest),
    };
    let filter = query.filter(&endpoint.config);
    let before = newest.map(|newest| newest.saturating_add(1)).or(query.before.map(Before::end));
    let history = service.history(&at.workspace);
    let mut log = if query.looks_back() && service.has_archive() {
        let mut part = EventLog::read_part(&history, &endpoint, &filter, before).await?;
        part.totals = EventLog::read(&service, &at, &Filter::default(), None).await?.totals;
        part
    } else {
        EventLog::read(&service, &at, &filter, newest).await?
    };
    log.retain(|attempt| query.admits(attempt));
    let is_incomplete = log.is_incomplete;
    let older = match log.older {
        Some(number) => Some(Before::Number(number)),
        None if log.newest.is_none() && !query.looks_back() => Some(Before::End),
        None => None,
    };
    let older = older.map(|before| LogQuery { before: Some(before), ..query.clone() }.to_url_query("", ""));
    let count_new = query.to_url_query("after", &log.newest.unwrap_or_default().to_string());
    let href = |cursor: &str| format!("{path}/attempts?{}", query.to_url_query("cursor", cursor));
    let (reach, mut extent) = history.reach(&endpoint).await?;
    if !query.can_be_archived() {
        extent = None;
    }
    let is_part = extent.is_some() && log.older.is_some();
    let count = if is_part { texts.log.events_in_part } else { texts.log.events };
    let (count, totals) = (count(log.count()), log.totals);
    let Some(mut list) = log.page(&service, texts, &endpoint, path, (&seek, query.sort), PAGE_ROWS) else {
        return Ok(page.context.redirect_back(&href("")));
    };
    let links = list.links(texts, href);
    query.is_live &= seek == Seek::First;
    let sources = if query.is_live { contacts::Sources::Store } else { contacts::Sources::StoreAndArchive };
    contacts::complete(&service, &page, (&at, &endpoint), &mut list.rows, sources).await?;
    let sorted = |sort| format!("{path}/attempts?{}", LogQuery { sort, ..query.clone() }.to_url_query("", ""));
    let headings = [
        query.sort.heading(Column::Time, texts.log.time, "w-3", sorted),
        query.sort.heading(Column::Duration, texts.terms.duration, "w-2 number", sorted),
    ];
    // An open section would keep the list from refreshing.
    list.rows.iter_mut().for_each(|event| event.is_open &= !query.is_live);
    let event_path = match EventId::parse(&query.event_id).filter(|_| list.rows.is_empty()) {
        Some(event) if service.event(&at.workspace, &at.endpoint, &event).await?.is_some() => {
            Some(format!("{path}/events/{}", path_segment(&event)))
        }
        _ => None,
    };
    let limits = &service.policy.limits;
    let cut_ms = reach.cut_ms.filter(|cut_ms| extent.is_none() && cut_ms + millis(limits.log_age) > service.now_ms());
    let kept = match extent {
        Some(extent) => (texts.log.archived)(&duration(extent.kept_for)),
        None => (texts.log.kept)(limits.log_attempts, limits.log_events, &duration(limits.log_age)),
    };
    let older = older.filter(|_| extent.is_some() && reach.oldest_ms.is_some() && list.is_last());
    let continuation = match &older {
        Some(older) if list.rows.is_empty() && query.has_filter() && !query.is_live && !is_incomplete => {
            Some(Continuation::new(texts, format!("{path}/attempts?{older}"), &params))
        }
        _ => None,
    };
    let is_first_page = list.is_first() && query.before.is_none();
    let refresh = query.to_url_query("live", "1");
    let mut controls = Controls::new(&service, &page, &at.workspace, format!("{path}/attempts")).await?;
    controls.views = Some(Views::new(texts, (path, &params), &endpoint, totals, query.view));
    if is_first_page && !query.is_live {
        controls.live = Some(format!("{path}/attempts?{refresh}"));
    }
    controls.filters = Some(filters(&service, &page, &endpoint, &query));
    let mut send_again = None;
    if may_resend(&page, &endpoint) && (reach.oldest_ms.is_some() || query.has_filter()) {
        // Only the confirmation counts the events, because that can take seconds.
        let button =
            |selection| SendAgain::named(&page, path, &page.context.path, selection, texts.replay.title.to_owned());
        send_again = query.to_selection().map(button);
    }
    Ok(show(&Attempts {
        texts,
        controls,
        kept,
        complete_since: reach.complete_since_ms.map(Timestamp),
        cut_at: cut_ms.map(Timestamp),
        gap: extent.and_then(|extent| extent.gap).map(|gap| (Timestamp(gap.since_ms), Timestamp(gap.until_ms))),
        is_incomplete,
        older,
        continuation,
        progress: ReplayProgress::find(&service, &page, &at).await?,
        send_again,
        newest: query.to_url_query("", ""),
        count_new,
        refresh,
        count,
        headings,
        is_first_page,
        events: list.rows,
        links,
        panel: Panel::new(texts, path, &params),
        event_path,
        query,
        tab,
        page,
    }))
}

async fn count_new(
    page: Page,
    at: EndpointPath,
    State(service): State<Arc<Service>>,
    params: Params,
) -> Result<Response, Problem> {
    let query = LogQuery::of(&params)?;
    let after = params.get("after").and_then(|after| after.parse().ok()).unwrap_or(0);
    let config = service.endpoint_for(page.url_access(), &at.workspace, &at.endpoint).await?.config;
    let newest = service.attempts(&at.workspace, &at.endpoint, &query.filter(&config), None, NEW_MAX + 1).await?;
    let count = newest.iter().filter(|attempt| attempt.number > after && query.admits(attempt)).count();
    let text = (page.texts.log.new_attempts)(count.min(NEW_MAX), count > NEW_MAX);
    let path = format!(
        "{}{}/attempts?{}",
        page.base(),
        crate::webhooks::questions::endpoint_path(&at),
        query.to_url_query("", "")
    );
    Ok(show(&NewAttempts { path, text: (count > 0).then_some(text) }))
}

fn filters(service: &Service, page: &Page, endpoint: &Endpoint, query: &LogQuery) -> Filters {
    let texts = page.texts;
    let reasons = reasons(texts, endpoint.config.timeout_under(&service.policy));
    let status = Field::typed("status", texts.log.http_status, &query.status);
    let mut fields = vec![
        Field::event_type(service, texts, &query.event_type),
        Field::choice("reason", texts.terms.reason, &query.reason, texts.terms.any, reasons),
        Field::typed("event_id", texts.log.event_id, &query.event_id),
        Field::typed("contact_id", texts.log.contact_id, &query.contact_id),
        Field { format: Some(("[1-5](xx|XX|[0-9][0-9])", "5xx")), ..status },
        order(texts, query.sort),
    ];
    if !query.batch.is_empty() {
        fields.push(Field::typed("batch", texts.batches.id, &query.batch));
    }
    Filters {
        period: query.period.clone(),
        since_label: texts.log.since,
        until_label: texts.log.until,
        recent: Periods::new(page, service.now_ms()),
        fields,
    }
}

/// The order as a field. A phone has no headings that change it.
fn order(texts: &Texts, current: Sort<Column>) -> Field {
    let labels = &texts.event_list;
    let option = |by, is_descending, label: &str| (Sort { by, is_descending }.to_param(), label.to_owned());
    let others = vec![
        option(Column::Time, false, labels.oldest_first),
        option(Column::Duration, true, labels.slowest_first),
        option(Column::Duration, false, labels.fastest_first),
    ];
    Field::choice("sort", labels.order, &current.to_param(), labels.newest_first, others)
}

/// The reasons to filter by. Those with a response are found by its status.
fn reasons(texts: &Texts, timeout: Duration) -> Vec<(String, String)> {
    let reasons = FailureReason::ALL.into_iter().filter(|reason| *reason != FailureReason::Status);
    reasons
        .map(|reason| {
            (reason.as_str().to_owned(), result::failure(texts, FailureCause { reason, status: None }, timeout))
        })
        .collect()
}
