//! The log of an endpoint's attempts, by event and with filters.
//!
//! Rows do not move while someone reads them: a new attempt is announced above the list, and shown on request. With
//! *Live*, the list refreshes automatically.

use std::sync::Arc;
use std::time::Duration;

use askama::Template;
use axum::Router;
use axum::extract::State;
use axum::response::Response;
use axum::routing::get;
use recadero_api::attempts::{Filter, OUTCOMES, StatusFilter};
use recadero_api::page::Params;
use recadero_api::path::EndpointPath;
use recadero_api::{Problem, Service};
use recadero_core::clock::{millis, rfc3339};
use recadero_core::decide::attempt::FailureReason;
use recadero_core::decide::ids::{ContactHash, EventId};
use recadero_core::failures::FailureCause;
use recadero_core::store::records::Config;
use recadero_core::store::seek::Seek;

use super::attempt_summary::path_segment;
use super::contacts;
use super::event_log::{Column, EventLog, LoggedEvent, Position};
use super::views::{View, Views};
use crate::frame::page::{Page, show};
use crate::texts::Texts;
use crate::webhooks::endpoint_head::Tab;
use crate::webhooks::endpoint_tab::EndpointTab;
use crate::widgets::list_page::PageLinks;
use crate::widgets::panel::Panel;
use crate::widgets::sort::{Heading, Sort};
use crate::widgets::timestamp::{Timestamp, duration};
use crate::widgets::url_query::url_query;
use crate::widgets::{event_names, list_page, result, time_field};

/// Events per page.
const PAGE_ROWS: usize = 25;

/// The number of new attempts that are counted.
const NEW_MAX: usize = 99;

/// Which part of the log is shown. An empty filter matches all attempts.
#[derive(Clone)]
struct LogQuery {
    outcome: String,
    /// A status or a class of them, as in the API.
    status: String,
    reason: String,
    event_type: String,
    event_id: String,
    contact_id: String,
    batch: String,
    since_ms: Option<u64>,
    until_ms: Option<u64>,
    sort: Sort<Column>,
    is_live: bool,
}

impl LogQuery {
    /// Reads the query of a page's URL. An unknown outcome, reason or status is ignored.
    fn of(params: &Params) -> Result<Self, Problem> {
        let text = |name| params.get(name).unwrap_or_default().to_owned();
        let text_if = |name, is_known: fn(&str) -> bool| {
            let value = text(name);
            if is_known(&value) { value } else { String::new() }
        };
        let time = |name| time_field::parse(name, &text(name), &text("offset"));
        Ok(Self {
            outcome: text_if("outcome", |text| OUTCOMES.contains(&text)),
            status: text_if("status", |text| StatusFilter::parse(text).is_some()),
            reason: text_if("reason", |text| FailureReason::ALL.iter().any(|it| it.as_str() == text)),
            event_type: text("event_type"),
            event_id: text("event_id"),
            contact_id: text("contact_id"),
            batch: text("batch"),
            since_ms: time("since")?,
            until_ms: time("until")?,
            sort: Sort::of(params),
            is_live: params.get("live").is_some(),
        })
    }

    fn filter(&self, config: &Config) -> Filter<'_> {
        let [outcome, reason, event_type, event_id, contact, batch] =
            [&self.outcome, &self.reason, &self.event_type, &self.event_id, &self.contact_id, &self.batch]
                .map(|text| Some(text.as_str()).filter(|it| !it.is_empty()));
        Filter {
            outcome,
            status: StatusFilter::parse(&self.status),
            reason,
            event_type,
            event_id,
            batch,
            contact: contact.map(|contact| ContactHash::of(contact).keyed(config.contact_key)),
            since_ms: self.since_ms,
            until_ms: self.until_ms,
        }
    }

    /// The filters with their names in a URL, the outcome first.
    fn filters(&self) -> [(&'static str, String); 9] {
        let time = |at_ms: Option<u64>| at_ms.map(rfc3339).unwrap_or_default();
        [
            ("outcome", self.outcome.clone()),
            ("event_type", self.event_type.clone()),
            ("event_id", self.event_id.clone()),
            ("status", self.status.clone()),
            ("reason", self.reason.clone()),
            ("contact_id", self.contact_id.clone()),
            ("batch", self.batch.clone()),
            ("since", time(self.since_ms)),
            ("until", time(self.until_ms)),
        ]
    }

    fn has_filter(&self) -> bool {
        self.filters().iter().any(|(_, value)| !value.is_empty())
    }

    /// Whether a filter is set that the links above the list do not show.
    fn has_more_filters(&self) -> bool {
        self.outcome == "skipped" || self.filters()[1..].iter().any(|(_, value)| !value.is_empty())
    }

    fn view(&self) -> View {
        match self.outcome.as_str() {
            "delivered" => View::Delivered,
            "failed" => View::Failed,
            _ => View::Sent,
        }
    }

    /// The filters and the order as the query of a URL, followed by another parameter.
    fn to_url_query(&self, name: &'static str, value: &str) -> String {
        url_query(self.filters().into_iter().chain([("sort", self.sort.to_param()), (name, value.to_owned())]))
    }
}

#[derive(Template)]
#[template(path = "console/attempts.html")]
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
    let endpoint = service.endpoint(&at.workspace, &at.endpoint).await?;
    let page = page.in_workspace(&service, &at.workspace).await?;
    let tab = EndpointTab::find(&service, &page, &at, &endpoint, Tab::Attempts).await?;
    let path = &tab.path;
    let newest = match &seek {
        Seek::First => None,
        Seek::After(position) | Seek::Before(position) => Some(position.newest),
    };
    let log = EventLog::read(&service, &at, &query.filter(&endpoint.config), newest).await?;
    let count_new = query.to_url_query("after", &log.newest.to_string());
    let href = |cursor: &str| format!("{path}/attempts?{}", query.to_url_query("cursor", cursor));
    let (count, totals) = ((texts.log.events)(log.count()), log.totals);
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
    let reach = service.log_reach(&at.workspace, &at.endpoint).await?;
    let expired_ms = service.clock.unix_ms().saturating_sub(millis(limits.log_age));
    Ok(show(&Attempts {
        texts,
        views: Views::new(texts, path, &endpoint, totals, query.view()),
        has_events: totals.all > 0,
        event_types: event_names::options(texts, &service.event_types),
        reasons: reasons(texts, endpoint.config.timeout_under(&service.policy)),
        kept: (texts.log.kept)(limits.log_attempts, limits.log_events, &duration(limits.log_age)),
        complete_since: reach.complete_since_ms.map(Timestamp),
        cut_at: reach.cut_ms.filter(|cut_ms| *cut_ms > expired_ms).map(Timestamp),
        newest: query.to_url_query("", ""),
        count_new,
        refresh: query.to_url_query("live", "1"),
        count,
        headings,
        is_first_page: list.is_first(),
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
    let config = service.endpoint(&at.workspace, &at.endpoint).await?.config;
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
