//! The part of an endpoint's first page that changes: its state, replay, figures, error quota, latest attempts and charts.
//!
//! The browser polls it every two seconds. An open page therefore costs a few bounded reads, holds no connection, and
//! misses nothing after a pause. Rejected: pushing updates over a connection. If the state or the settings have changed,
//! the response also has the new head of the page, with the actions that are possible now. A new state comes with a sentence.

use std::sync::Arc;

use askama::Template;
use askama::filters::HtmlSafe;
use axum::Router;
use axum::extract::State as Shared;
use axum::response::Response;
use axum::routing::get;
use recadero_api::endpoints::Depth;
use recadero_api::history::attempts::Filter;
use recadero_api::request::page::Params;
use recadero_api::request::path::EndpointPath;
use recadero_api::{Problem, Service};
use recadero_core::ids::WorkspaceId;
use recadero_core::report::delay::Lag;
use recadero_core::report::next_step::NextStep;
use recadero_core::report::state::StateName;
use recadero_core::store::records::Endpoint;
use recadero_core::store::seek::Seek;

use super::delay::{self, DelayNote};
use super::endpoint_head::{EndpointHead, Tab};
use super::figures::{Figures, Undelivered};
use super::quota::Quota;
use super::state::{may_have_expired, state_name};
use super::story::Story;
use crate::events::contacts;
use crate::events::event::batch::may_hide_failures;
use crate::events::event_log::{Column, EventLog, LoggedEvent};
use crate::events::replay_progress::ReplayProgress;
use crate::events::retries::{Retries, retries};
use crate::layout::page::{Page, show};
use crate::texts::{Text, Texts};
use crate::widgets::chart::{self, Chart};
use crate::widgets::sort::{Column as _, Heading};

/// The number of events on the page: those with the latest attempts.
const EVENTS: usize = 5;

/// The number of attempts among which these events are searched.
const ATTEMPTS: usize = 50;

#[derive(Template)]
#[template(path = "console/webhooks/live.html")]
pub struct Live {
    texts: &'static Texts,
    path: String,
    pub state: StateName,
    /// Whether an attempt has failed in the last 24 hours.
    pub has_recent_failures: bool,
    story: Story,
    replay: ReplayProgress,
    figures: Figures,
    delay: Option<DelayNote>,
    /// What would help if the receiver is far away.
    suggestion: Option<String>,
    /// Whether one of the latest batches counts as delivered, although some of its events may have failed.
    may_hide_failures: bool,
    /// Whether the delay or the suggestion leads to *Speed up deliveries*.
    offers_speed_up: bool,
    /// The number of lanes, if the user can take some back.
    lanes: Option<u16>,
    retries: Retries,
    quota: Option<Quota>,
    headings: [Heading; 2],
    events: Vec<LoggedEvent>,
    /// What stands in their place if there are none.
    no_events: Text,
    /// They come from the same read as the figures, so both agree. `None` without attempts.
    charts: Option<[Chart; 2]>,
    /// The version of the endpoint's settings.
    version: u64,
    /// The new head, if the page shows another state or version.
    head: Option<EndpointHead>,
    /// A sentence about the state, if the page shows another.
    change: Option<String>,
}

/// The template escapes its values.
impl HtmlSafe for Live {}

pub fn routes() -> Router<Arc<Service>> {
    Router::new()
        .route("/console/workspaces/{workspace}/endpoints/{endpoint}/live", get(poll))
        .route("/console/workspaces/{workspace}/endpoints/{endpoint}/head", get(poll_head))
}

/// The other tabs refresh only their head.
async fn poll_head(
    page: Page,
    at: EndpointPath,
    Shared(service): Shared<Arc<Service>>,
    params: Params,
) -> Result<Response, Problem> {
    let endpoint = service.endpoint_for(page.url_access(), &at.workspace, &at.endpoint).await?;
    let state = state_name(&service, &at.workspace, &endpoint).await;
    let tab = params.get("tab").and_then(Tab::parse).unwrap_or(Tab::Overview);
    Ok(show(&EndpointHead::new(&page, &at.workspace, &endpoint, state, tab)))
}

async fn poll(
    page: Page,
    at: EndpointPath,
    Shared(service): Shared<Arc<Service>>,
    params: Params,
) -> Result<Response, Problem> {
    let endpoint = service.endpoint_for(page.url_access(), &at.workspace, &at.endpoint).await?;
    let mut live = Live::find(&service, &page, &at.workspace, &endpoint).await?;
    if params.get("state") != Some(live.state.as_str()) {
        live.change = Some((page.texts.state.changed)((page.texts.state.label)(live.state)));
    }
    let has_other_settings = params.get("version").is_some_and(|shown| shown.parse() != Ok(live.version));
    if live.change.is_some() || has_other_settings {
        live.head = Some(EndpointHead::new(&page, &at.workspace, &endpoint, live.state, Tab::Overview).into_update());
    }
    Ok(show(&live))
}

impl Live {
    pub async fn find(
        service: &Service,
        page: &Page,
        workspace: &WorkspaceId,
        endpoint: &Endpoint,
    ) -> Result<Self, Problem> {
        let texts = page.texts;
        let path = format!("{}/workspaces/{workspace}/endpoints/{}", page.base(), endpoint.id);
        let report = service.report(page.url_access(), workspace, endpoint, Depth::Full).await;
        let attempts =
            service.history(workspace).recent_attempts(&endpoint.id, &Filter::default(), None, ATTEMPTS).await?;
        let may_hide_failures = attempts.rows.iter().any(|attempt| may_hide_failures(&attempt.row));
        let log = EventLog::new(attempts, &Filter::default());
        let events = log.page(service, texts, endpoint, &path, (&Seek::First, Column::DEFAULT), EVENTS);
        let mut events = events.map_or(Vec::new(), |page| page.rows);
        let at = EndpointPath { workspace: workspace.clone(), endpoint: endpoint.id.clone() };
        contacts::complete(service, page, (&at, endpoint), &mut events, contacts::Sources::Store).await?;
        let story = Story::tell(service, page, workspace, endpoint, &report).await?;
        let undelivered =
            Undelivered { lost: report.missing.lost_events(), ..Undelivered::of(endpoint, service.now_ms()) };
        let figures = Figures::new(texts, path.clone(), undelivered);
        let delay = match service.discard(workspace, endpoint).await? {
            Some(discard) => Some(DelayNote::of_discard(texts, discard)),
            None => DelayNote::of(texts, &report),
        };
        let suggestion = delay::suggestion(texts, &report);
        let has_button = report.next_step == Some(NextStep::SpeedUp);
        let could_speed_up = !report.remedies.is_empty() && (report.lag() >= Lag::Behind || suggestion.is_some());
        let hours = service.hours(workspace, &endpoint.id).await?;
        let has_attempts = hours.iter().any(|hour| hour.delivered + hour.failed > 0);
        Ok(Self {
            texts,
            state: report.state.name(),
            has_recent_failures: hours.iter().any(|hour| hour.failed > 0),
            story,
            replay: ReplayProgress::find(service, page, &at).await?.in_live_part(),
            figures: figures.with_attempts(&hours),
            charts: has_attempts.then(|| [chart::attempts_per_hour(texts, &hours), chart::durations(texts, &hours)]),
            delay,
            offers_speed_up: !has_button && page.may_write() && could_speed_up,
            lanes: (page.may_write() && endpoint.config.lanes > 1).then_some(endpoint.config.lanes),
            suggestion,
            may_hide_failures,
            retries: retries(service, texts, workspace, endpoint).await?,
            quota: Quota::of_endpoint(service, page, workspace, endpoint).await?,
            headings: [Heading::plain(texts.log.time, "w-3"), Heading::plain(texts.terms.duration, "w-2 number")],
            events,
            no_events: if may_have_expired(service, endpoint) { texts.event.no_attempts } else { texts.log.empty },
            version: endpoint.config.version,
            head: None,
            change: None,
            path,
        })
    }
}
