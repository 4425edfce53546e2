//! The dropped events of an endpoint, which can be resent one by one. `send_again` resends many.
//!
//! The list is bounded. All of it is read without bodies, to filter and count the events.

use std::collections::HashMap;
use std::sync::Arc;

use askama::Template;
use axum::Router;
use axum::extract::State;
use axum::response::Response;
use axum::routing::{get, post};
use futures_util::TryFutureExt;
use futures_util::future::try_join3;
use recadero_api::endpoints::Depth;
use recadero_api::request::page::Params;
use recadero_api::request::path::{EndpointPath, EventPath};
use recadero_api::{Problem, Service};
use recadero_core::ids::EventId;
use recadero_core::report::next_step::NextStep;
use recadero_core::reporting::notice::DropReason;
use recadero_core::store::replays::{ResendableEvent, StoredCopy};
use recadero_core::store::seek::Seek;
use recadero_history::count_among;

use super::attempt_summary::path_segment;
use super::contacts;
use super::controls::Controls;
use super::replay_progress::ReplayProgress;
use super::send_again::{SendAgain, may_resend};
use super::views::{View, Views};
use crate::layout::flash::Flash;
use crate::layout::page::{Page, show};
use crate::texts::{Text, Texts};
use crate::webhooks::diagnosis::Diagnosis;
use crate::webhooks::endpoint_head::Tab;
use crate::webhooks::endpoint_tab::EndpointTab;
use crate::webhooks::missing::LostNote;
use crate::webhooks::questions::overview_path;
use crate::widgets::list_page::{ListPage, PageLinks};
use crate::widgets::panel::Panel;
use crate::widgets::timestamp::{Timestamp, duration};
use crate::widgets::{event_names, list_page};

mod filters;

use filters::Filters;
pub use filters::reason_name;

/// Events per page.
const PAGE_ROWS: usize = 50;

#[derive(Template)]
#[template(path = "console/events/dropped.html")]
struct DroppedEvents {
    page: Page,
    texts: &'static Texts,
    tab: EndpointTab,
    controls: Controls,
    /// When the oldest event is deleted.
    expires: Option<Timestamp>,
    /// The note about lost events, which this list lacks.
    lost: Option<String>,
    empty_hint: String,
    filters: Filters,
    /// How many events match the filters.
    count: String,
    rows: Vec<Row>,
    has_contacts: bool,
    links: PageLinks,
    panel: Panel,
    send_again: Option<SendAgain>,
    /// The text and the query of a link to the discarded events, which that button leaves out.
    discarded: Option<(String, String)>,
    progress: ReplayProgress,
    /// Whether events can be resent.
    may_resend: bool,
    /// Whether resends have to wait until the webhook has caught up.
    resends_wait: bool,
    /// `None` for a user who may only read.
    step: Option<NextStep>,
    /// What is wrong, if the webhook has to be repaired first.
    problem: Option<String>,
    /// Says that the receiver probably has these events.
    probably_has: Option<String>,
}

struct Row {
    event_name: String,
    event_id: EventId,
    event_path: String,
    reason: Text,
    contact: Option<String>,
    dropped: Timestamp,
}

pub fn routes() -> Router<Arc<Service>> {
    Router::new()
        .route("/console/workspaces/{workspace}/endpoints/{endpoint}/dropped", get(list))
        .route("/console/workspaces/{workspace}/endpoints/{endpoint}/dropped/{event}/resend", post(resend))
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
    let (seek, filters): (Seek<u64>, _) = (list_page::seek(&params, |text| text.parse().ok())?, Filters::of(&params)?);
    let endpoint = service.endpoint_for(page.url_access(), &at.workspace, &at.endpoint).await?;
    let page = page.in_workspace(&service, &at.workspace).await?;
    let texts = page.texts;
    let tab = EndpointTab::find(&service, &page, &at, &endpoint, Tab::Dropped).await?;
    let href = |cursor: &str| {
        let query = filters.to_url_query(cursor);
        format!("{}/dropped{}{query}", tab.path, if query.is_empty() { "" } else { "?" })
    };
    let history = service.history(&at.workspace);
    let (copies, replay, views) = try_join3(
        history.stored_copies(&at.endpoint).err_into::<Problem>(),
        service.find_replay(&at.workspace, &at.endpoint),
        Views::find(&service, texts, (&at, &tab.path, &params), &endpoint, View::Dropped),
    )
    .await?;
    let report = service.report(page.url_access(), &at.workspace, &endpoint, Depth::Full).await;
    let lost = report.missing.lost.filter(|_| report.missing.lost_events() > 0);
    let progress = ReplayProgress::new(&service, &page, &at, replay);
    let may_resend = may_resend(&page, &endpoint);
    let mut send_again = None;
    let filter = filters.to_api();
    if may_resend && copies.iter().any(|copy| filter.matches(&copy.event)) && !progress.is_running() {
        send_again = resend_button(&service, &page, &tab.path, &filters, &copies)?;
    }
    let dropped: Vec<_> = copies.into_iter().map(|copy| copy.event).filter(|event| filter.matches(event)).collect();
    let mut discarded = None;
    if may_resend && filters.reason.is_none() {
        let events = dropped.iter().filter(|event| matches!(event.dropped, Some((DropReason::Discarded, _)))).count();
        let query = Filters { reason: Some(DropReason::Discarded), ..filters.clone() }.to_url_query("");
        discarded = (events > 0).then(|| ((texts.dropped.show_discarded)(events as u64), query));
    }
    let count = (texts.log.events)(dropped.len());
    let dropped = seek.select(dropped.into_iter(), PAGE_ROWS + 1, |event, seq| event.seq.cmp(seq));
    let Some(list) = ListPage::new(&seek, dropped, PAGE_ROWS, |row| row.seq.to_string()) else {
        return Ok(page.context.redirect_back(&href("")));
    };
    let links = list.links(texts, href);
    let retention = duration(endpoint.rules.dropped_retention);
    let names = contacts::of_events(
        &service,
        &page,
        &at,
        list.rows.iter().map(|event| (event.id.clone(), event.seq)).collect(),
    )
    .await?;
    let step = report.next_step;
    let mut problem = None;
    if report.is_under_repair() && step.is_some_and(NextStep::is_repair) {
        problem = Diagnosis::of(&service, &page, &tab.path, &endpoint, &report).map(|diagnosis| diagnosis.summary);
    }
    let mut controls = Controls::new(&service, &page, &at.workspace, format!("{}/dropped", tab.path)).await?;
    controls.views = Some(views);
    controls.filters = Some(filters.to_controls(&service, &page));
    let list = DroppedEvents {
        controls,
        panel: Panel::new(texts, &tab.path, &params),
        has_contacts: !names.is_empty(),
        tab,
        expires: endpoint.dropped.expires_ms.map(Timestamp),
        lost: lost.map(|lost| LostNote::count(&page, &lost)),
        empty_hint: (texts.dropped.empty_hint)(&retention),
        count,
        rows: list.rows.into_iter().filter_map(|event| row(&service, texts, event, &names)).collect(),
        links,
        filters,
        send_again: send_again.map(|button| button.following(&report)),
        discarded,
        progress,
        may_resend: may_resend && endpoint.spill.is_none(),
        resends_wait: may_resend && endpoint.spill.is_some(),
        step: if page.may_write() { step } else { None },
        problem,
        probably_has: report.receiver.accepted_status.map(texts.repair.probably_has),
        texts,
        page,
    };
    Ok(show(&list))
}

/// Counts as the confirmation does. `None` if the button would send nothing.
fn resend_button(
    service: &Service,
    page: &Page,
    path: &str,
    filters: &Filters,
    copies: &[StoredCopy],
) -> Result<Option<SendAgain>, Problem> {
    let Some(selection) = filters.to_selection() else { return Ok(None) };
    let mut counted = selection.clone();
    counted.move_to_arrivals(copies);
    let events = count_among(copies, &counted.to_filter(service)?);
    let label = (page.texts.replay.counted)(events);
    Ok((events > 0).then(|| SendAgain::named(page, path, &page.context.path, selection, label)))
}

/// `None` if the event was not dropped.
fn row(service: &Service, texts: &Texts, event: ResendableEvent, contacts: &HashMap<EventId, String>) -> Option<Row> {
    let (reason, dropped_ms) = event.dropped?;
    Some(Row {
        event_name: event_names::name(texts, &service.event_types, &event.event_type),
        event_path: path_segment(&event.id),
        reason: reason_name(texts, reason),
        contact: contacts.get(&event.id).cloned(),
        dropped: Timestamp(dropped_ms),
        event_id: event.id,
    })
}

async fn resend(page: Page, at: EventPath, State(service): State<Arc<Service>>) -> Result<Response, Problem> {
    let texts = &page.texts.dropped;
    let overview = overview_path(&at);
    let flash = match service.resend_if_dropped(&at).await? {
        Some(endpoint) if endpoint.disabled.is_some() => Flash::warning((texts.queued_while_disabled)(1)),
        Some(_) => Flash::success((texts.queued)(1)),
        None => return Ok(Flash::failure(texts.gone).redirect(&page, &format!("{overview}/dropped"))),
    };
    Ok(flash.redirect(&page, &overview))
}
