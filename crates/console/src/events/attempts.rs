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
use recadero_core::clock::millis;
use recadero_core::failures::FailureCause;
use recadero_core::ids::EventId;
use recadero_core::store::seek::Seek;

use self::query::{Before, LogQuery};
use super::attempt_summary::path_segment;
use super::contacts;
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
use crate::widgets::sort::Heading;
use crate::widgets::timestamp::{Timestamp, duration};
use crate::widgets::{event_names, list_page, result, time_field};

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
    views: Views,
    /// Whether the log has anything to filter.
    has_events: bool,
    query: LogQuery,
    /// Event types to filter by, with their names.
    event_types: Vec<(String, String)>,
    /// Reasons of failures, with their names.
    reasons: Vec<(&'static str, String)>,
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
    periods: Periods,
    may_resend: bool,
    /// `None` if the list has a filter that a replay lacks.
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
    let log = if query.looks_back() && service.has_archive() {
        let mut part = EventLog::read_part(&history, &endpoint, &filter, before).await?;
        part.totals = EventLog::read(&service, &at, &Filter::default(), None).await?.totals;
        part
    } else {
        EventLog::read(&service, &at, &filter, newest).await?
    };
    let is_incomplete = log.is_incomplete;
    let older = match log.older {
        Some(number) => Some(Before::Number(number)),
        None if log.newest.is_none() && !query.looks_back() => Some(Before::End),
        None => None,
    };
    let older = older.map(|before| LogQuery { before: Some(before), ..query.clone() }.to_url_query("", ""));
    let what = if query.outcome == "failed" {
        texts.replay.these_dropped
    } else if !query.day.is_empty() {
        texts.replay.this_day
    } else if query.has_filter() {
        texts.replay.these
    } else {
        texts.replay.all
    };
    let selection = query.to_selection(&endpoint.config);
    let send_again = selection.map(|selection| SendAgain::of_log(&service, &page, path, selection, what));
    let count_new = query.to_url_query("after", &log.newest.unwrap_or_default().to_string());
    let href = |cursor: &str| format!("{path}/attempts?{}", query.to_url_query("cursor", cursor));
    let (reach, extent) = history.reach(&endpoint).await?;
    let is_part = extent.is_some() && log.older.is_some();
    let count = if is_part { texts.log.events_in_part } else { texts.log.events };
    let (count, totals) = (count(log.count()), log.totals);
    let Some(mut list) = log.page(&service, texts, &endpoint, path, (&seek, query.sort), PAGE_ROWS) else {
        return Ok(page.context.redirect_back(&href("")));
    };
    let links = list.links(texts, href);
    contacts::complete(&service, &page, (&at, &endpoint), &mut list.rows).await?;
    let sorted = |sort| format!("{path}/attempts?{}", LogQuery { sort, ..query.clone() }.to_url_query("", ""));
    let headings = [
        query.sort.heading(Column::Time, texts.log.time, "w-3", sorted),
        query.sort.heading(Column::Duration, texts.terms.duration, "w-2 number", sorted),
    ];
    query.is_live &= seek == Seek::First;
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
    Ok(show(&Attempts {
        texts,
        views: Views::new(texts, path, &endpoint, totals, query.view()),
        has_events: reach.oldest_ms.is_some(),
        event_types: event_names::options(texts, &service.event_types),
        reasons: reasons(texts, endpoint.config.timeout_under(&service.policy)),
        kept,
        complete_since: reach.complete_since_ms.map(Timestamp),
        cut_at: cut_ms.map(Timestamp),
        gap: extent.and_then(|extent| extent.gap).map(|gap| (Timestamp(gap.since_ms), Timestamp(gap.until_ms))),
        is_incomplete,
        older,
        continuation,
        progress: ReplayProgress::find(&service, &page, &at).await?,
        periods: Periods::new(&page, service.now_ms()),
        may_resend: may_resend(&page, &endpoint),
        send_again,
        newest: query.to_url_query("", ""),
        count_new,
        refresh: query.to_url_query("live", "1"),
        count,
        headings,
        is_first_page: list.is_first() && query.before.is_none(),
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
    let count = newest.iter().filter(|attempt| attempt.number > after).count();
    let text = (page.texts.log.new_attempts)(count.min(NEW_MAX), count > NEW_MAX);
    let path = format!(
        "{}{}/attempts?{}",
        page.base(),
        crate::webhooks::questions::endpoint_path(&at),
        query.to_url_query("", "")
    );
    Ok(show(&NewAttempts { path, text: (count > 0).then_some(text) }))
}

/// The reasons to filter by. Those with a response are found by its status.
fn reasons(texts: &Texts, timeout: Duration) -> Vec<(&'static str, String)> {
    let reasons = FailureReason::ALL.into_iter().filter(|reason| *reason != FailureReason::Status);
    reasons
        .map(|reason| (reason.as_str(), result::failure(texts, FailureCause { reason, status: None }, timeout)))
        .collect()
}
