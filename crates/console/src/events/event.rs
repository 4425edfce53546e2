//! The page of an event at an endpoint: its state, its body, and all attempts with their requests and responses. The event
//! can be resent.

use std::sync::Arc;

use askama::Template;
use axum::Router;
use axum::extract::State;
use axum::http::{HeaderValue, header};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use recadero_api::history::events::unblock::holds_events;
use recadero_api::request::page::Params;
use recadero_api::request::path::{EndpointPath, EventPath};
use recadero_api::{Code, Problem, ProblemReason, Service, audit};
use recadero_core::ids::EventId;
use recadero_core::store::history::EventState;
use recadero_core::store::queued_event::QueuedEvent;
use recadero_core::store::records::{Attempt, Endpoint};
use recadero_core::webhook::batch::body_of_one;
use recadero_history::{Answer, EventRecord};

use self::elsewhere::Elsewhere;
use self::event_state::{Badge, Wait, detailed_badge};
use self::exchange::{AttemptDetails, Body};
use self::place::QueuePlaceView;
use self::unblock::{event_path, skip_label};
use super::dropped::reason_name;
use super::retries::is_held;
use super::send_again::may_resend;
use super::{contacts, workspace_event};
use crate::layout::flash::Flash;
use crate::layout::page::{Breadcrumb, Page, show};
use crate::layout::problem;
use crate::texts::{Text, Texts};
use crate::webhooks::enable::may_enable;
use crate::webhooks::questions::{endpoint_path, overview_path};
use crate::widgets::event_names;
use crate::widgets::timestamp::{Timestamp, duration};
use crate::widgets::webhook_name::WebhookName;
use crate::workspace::erasure;

pub mod batch;
mod elsewhere;
pub mod event_state;
pub mod exchange;
pub mod place;
mod unblock;

/// The number of attempts in the list: the most recent ones.
const ATTEMPTS_MAX: usize = 20;

#[derive(Template)]
#[template(path = "console/events/event.html")]
struct EventPage {
    page: Page,
    breadcrumbs: Vec<Breadcrumb>,
    texts: &'static Texts,
    path: String,
    /// The path of the webhook's page.
    endpoint_path: String,
    name: String,
    event_id: EventId,
    contact: Option<String>,
    /// The question whether to erase the contact's data.
    erase_path: Option<String>,
    /// When it entered the queue, with the name of that time.
    received: Option<(Text, Timestamp)>,
    is_test: bool,
    state: Badge,
    /// The state of a resent copy that waits, although the event was delivered.
    copy_state: Option<Badge>,
    /// Why it was dropped.
    reason: Option<Text>,
    is_incomplete: bool,
    gaps: Vec<(Timestamp, Timestamp)>,
    can_resend: bool,
    /// Whether a resend would be refused until the webhook has caught up.
    is_spilled: bool,
    /// Whether it was dropped, and the webhook has to be enabled first.
    can_enable: bool,
    can_retry: bool,
    /// Whether it has failed and is first in its lane, and the user may skip it.
    can_skip: bool,
    skip_label: Text,
    is_expired: bool,
    /// `None` if it is no longer stored, or the user may not read it.
    body: Option<Body>,
    attempts: Vec<AttemptDetails>,
    /// Whether the open attempt has failed. The attempts then come before the body.
    shows_failure: bool,
    has_more_attempts: bool,
    newest: String,
    place: Option<QueuePlaceView>,
    /// Other webhooks that the event was sent to.
    elsewhere: Elsewhere,
    /// The page of the event for all webhooks.
    story_path: String,
    /// The query that selects the attempt.
    attempt_query: String,
    /// The size of the body, and the note if only a part is shown.
    bytes: String,
    truncated: String,
}

pub fn routes() -> Router<Arc<Service>> {
    Router::new()
        .route("/console/workspaces/{workspace}/endpoints/{endpoint}/events/{event}", get(event))
        .route("/console/workspaces/{workspace}/endpoints/{endpoint}/events/{event}/body", get(download_body))
        .route("/console/workspaces/{workspace}/endpoints/{endpoint}/events/{event}/resend", post(resend))
        .merge(unblock::routes())
}

async fn event(
    page: Page,
    at: EventPath,
    State(service): State<Arc<Service>>,
    params: Params,
) -> Result<Response, Problem> {
    let texts = page.texts;
    if !page.may_read_payloads() {
        audit::describe_void();
    }
    let endpoint = service.endpoint_for(page.url_access(), &at.workspace, &at.endpoint).await?;
    let Answer { mut rows, missing, .. } = service.history(&at.workspace).event(&at.endpoint, &at.event).await?;
    let record = rows.pop().ok_or_else(|| not_found(&service))?;
    let wait = Wait::of(&endpoint, record.located.as_ref(), record.attempts.first());
    let badge = detailed_badge(texts, &record, wait);
    let can_resend = can_resend(&page, &endpoint, &record, wait);
    let EventRecord { event_type, state, located, mut attempts } = record;
    if located.is_none() {
        audit::describe_void();
    }
    let place = located.as_ref().and_then(|located| located.place.as_ref());
    let is_first = place.is_some_and(|place| place.events_ahead == 0);
    // Neither action applies to an attempt in progress, and only a retry that is due later can be made earlier.
    let retry = place.and_then(|place| place.retry.as_ref()).filter(|_| wait == Some(Wait::Retry));
    let is_due_later = retry.is_some_and(|retry| retry.due_ms > Some(service.now_ms()));
    let awaits_retry = retry.is_some_and(|retry| retry.due_ms.is_some() || is_held(&endpoint, &retry.lane));
    let place = place.map(|place| QueuePlaceView::new(&service, texts, &endpoint, place));
    let stored = located.map(|located| located.event);
    let page = page.in_workspace(&service, &at.workspace).await?;
    let name = event_names::name(texts, &service.event_types, &event_type);
    let is_test = attempts.first().is_some_and(Attempt::is_test);
    let received = stored.as_ref().map(|event| received(texts, event, &attempts));
    let elsewhere =
        if is_test { Elsewhere::default() } else { elsewhere::find(&service, &page, &at, &event_type).await? };
    // The attempt that a link names, or the most recent one.
    let number = params.get("attempt").and_then(|number| number.parse().ok());
    let selected = attempts.iter().position(|attempt| Some(attempt.number) == number).unwrap_or(0);
    let readable = stored.as_ref().filter(|_| page.may_read_payloads());
    let body = readable.map(|event| Body::of(event, params.get("body") == Some("raw")));
    let bytes = body.as_ref().map_or(0, |body| body.bytes);
    let has_more_attempts = attempts.len() > ATTEMPTS_MAX;
    // The selected attempt is shown even if it is older.
    let older = (selected >= ATTEMPTS_MAX).then(|| attempts.remove(selected));
    let selected = older.as_ref().or(attempts.get(selected)).map(|attempt| attempt.number);
    attempts.truncate(ATTEMPTS_MAX);
    attempts.extend(older);
    let parent = EndpointPath { workspace: at.workspace.clone(), endpoint: at.endpoint.clone() };
    let parent_path = format!("{}{}", page.base(), endpoint_path(&parent));
    let details = |attempt: Attempt| {
        let is_open = selected == Some(attempt.number);
        AttemptDetails::new(&service, &page, &parent_path, &endpoint, readable, attempt, is_open)
    };
    let mut attempts: Vec<_> = attempts.into_iter().map(details).collect();
    if let Some(last) = attempts.first_mut() {
        last.summary.add_retry(texts, wait);
    }
    if let Some(open) = attempts.iter_mut().find(|it| it.is_open && it.is_summary && it.shares_request)
        && let Some(batch) = &mut open.batch
    {
        batch.find_first(&service, (&parent, &parent_path), open.summary.number).await?;
    }
    let may_act = page.may_write() && !endpoint.paused;
    Ok(show(&EventPage {
        breadcrumbs: page.breadcrumbs(vec![
            Breadcrumb { name: WebhookName::of(&endpoint).text(), path: Some(endpoint_path(&parent)) },
            Breadcrumb::current(&name),
        ]),
        texts,
        path: format!("{}{}", page.base(), event_path(&at)),
        endpoint_path: parent_path.clone(),
        name,
        contact: readable.and_then(contacts::name),
        erase_path: readable.and_then(|event| erasure::link(&page, &at.workspace, event)),
        received,
        is_test,
        state: badge,
        reason: if let Some(EventState::Dropped(reason)) = state { Some(reason_name(texts, reason)) } else { None },
        copy_state: if state == Some(EventState::Delivered) { wait.map(|wait| wait.badge(texts)) } else { None },
        is_incomplete: missing.is_interrupted(),
        gaps: missing.gaps().iter().map(|gap| (Timestamp(gap.since_ms), Timestamp(gap.until_ms))).collect(),
        can_resend,
        is_spilled: endpoint.spill.is_some(),
        can_enable: may_enable(&page, &endpoint) && stored.is_some() && matches!(state, Some(EventState::Dropped(_))),
        can_retry: may_act && (is_due_later || is_first && endpoint.is_in_pause(service.now_ms())),
        can_skip: may_act && (awaits_retry || wait == Some(Wait::Held) && holds_events(&endpoint)),
        skip_label: skip_label(texts, &endpoint),
        is_expired: stored.is_none() && missing.require_finished().is_ok(),
        body,
        shows_failure: attempts.iter().any(|attempt| attempt.is_open && attempt.explanation.is_some()),
        attempts,
        has_more_attempts,
        newest: (texts.event.newest)(ATTEMPTS_MAX),
        place,
        elsewhere,
        story_path: format!("{}{}", page.base(), workspace_event::path(&at.workspace, &at.event)),
        attempt_query: selected.map_or(String::new(), |number| format!("attempt={number}")),
        bytes: (texts.event.bytes)(bytes),
        truncated: (texts.event.truncated)(bytes),
        event_id: at.event,
        page,
    }))
}

/// An event that is in the queue is sent anyway, and one that was skipped would be skipped again.
pub fn can_resend(page: &Page, endpoint: &Endpoint, record: &EventRecord, wait: Option<Wait>) -> bool {
    may_resend(page, endpoint)
        && record.located.is_some()
        && wait.is_none()
        && !matches!(record.state, Some(EventState::Waiting | EventState::Skipped(_)))
}

/// The error for an event of which there is no record.
pub fn not_found(service: &Service) -> Problem {
    let archived_for = service.policy.archive.map(|archive| archive.retention).unwrap_or_default();
    let kept_for = duration(service.policy.limits.log_age.max(archived_for));
    problem::new(Code::NotFound, ProblemReason::EventNotInLog { kept_for })
}

/// The store has only the last time that an event entered the queue, which a resend or a restore replaces.
fn received(texts: &Texts, event: &QueuedEvent, attempts: &[Attempt]) -> (Text, Timestamp) {
    let is_first_time = !event.resend && attempts.iter().all(|attempt| attempt.at_ms >= event.at_ms);
    (if is_first_time { texts.terms.received } else { texts.event_list.queued_again }, Timestamp(event.at_ms))
}

/// The body as a file, byte for byte. It is an attachment, so that no browser shows it as a page. With `sequence`, it is
/// the body of a batch that has only this event.
async fn download_body(
    at: EventPath,
    State(service): State<Arc<Service>>,
    params: Params,
) -> Result<Response, Problem> {
    let event = service.history(&at.workspace).payload(&at.endpoint, &at.event).await?.ok_or_else(Problem::no_event)?;
    let headers = [
        (header::CONTENT_TYPE, HeaderValue::from_static("application/json")),
        (header::CONTENT_DISPOSITION, HeaderValue::from_static("attachment; filename=\"event.json\"")),
    ];
    let batch = params.get("sequence").and_then(|seq| seq.parse().ok()).map(|seq| body_of_one(seq, &event));
    Ok((headers, batch.unwrap_or(event.body)).into_response())
}

async fn resend(page: Page, at: EventPath, State(service): State<Arc<Service>>) -> Result<Response, Problem> {
    let endpoint = service.resend(&at).await?;
    let texts = &page.texts.event;
    let flash = match endpoint.disabled {
        None => Flash::success(texts.queued_again),
        Some(_) => Flash::warning(texts.queued_while_disabled),
    };
    Ok(flash.redirect(&page, &overview_path(&at)))
}
