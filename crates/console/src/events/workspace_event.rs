//! The page of an event for all webhooks of its workspace: what became of it at each, and why the others did not get it.

use std::sync::Arc;

use askama::Template;
use axum::Router;
use axum::extract::State;
use axum::response::Response;
use axum::routing::get;
use futures_util::{StreamExt, stream};
use recadero_api::history::events::url_of;
use recadero_api::request::path::WorkspaceEventPath;
use recadero_api::{Problem, Service, audit};
use recadero_core::ids::{EndpointId, EventId, WorkspaceId};
use recadero_core::settings::subscription::{includes, is_subscribed};
use recadero_core::store::event_log::LoggedEvent;
use recadero_core::store::history;
use recadero_core::store::queued_event::QueuedEvent;
use recadero_core::store::records::Endpoint;
use recadero_history::{Answer, Cause};

use super::attempt_summary::{AttemptSummary, path_segment};
use super::contacts;
use super::event::event_state::{Wait, badge, detailed_badge};
use super::event::exchange::Body;
use super::event::place::QueuePlaceView;
use super::event::{can_resend, not_found};
use super::found::SearchNotes;
use crate::layout::page::{Breadcrumb, Page, show};
use crate::texts::{Text, Texts};
use crate::widgets::event_names;
use crate::widgets::timestamp::Timestamp;
use crate::widgets::webhook_name::WebhookName;
use crate::workspace::erasure;

/// The number of webhooks in each of the two lists.
const WEBHOOKS_MAX: usize = 100;

/// The number of webhooks whose attempts are read, and of those that are read at the same time.
const DETAILED_MAX: usize = 10;
const CONCURRENT_READS: usize = 4;

/// The number of attempts that are shown for a webhook: the most recent ones.
const ATTEMPTS_MAX: usize = 5;

#[derive(Template)]
#[template(path = "console/events/workspace_event.html")]
struct EventPage {
    page: Page,
    breadcrumbs: Vec<Breadcrumb>,
    texts: &'static Texts,
    name: String,
    event_id: EventId,
    contact: Option<String>,
    /// The question whether to erase the contact's data.
    erase_path: Option<String>,
    /// `None` if only the times of its attempts are left.
    received: Option<Timestamp>,
    recipients: Vec<Recipient>,
    /// How many there are, if not all are shown.
    shown: Option<String>,
    /// The webhooks that did not get it, with their paths and the likely reasons.
    others: Vec<(WebhookName, String, Text)>,
    others_shown: Option<String>,
    /// `None` if it is not stored, or the user may not read it.
    body: Option<Body>,
    reach: SearchNotes,
}

/// The event at a webhook that got it.
struct Recipient {
    /// The webhook, and the page of the event there. `None` if it was deleted.
    webhook: Option<(WebhookName, String)>,
    /// The class and the label of the state.
    state: (&'static str, Text),
    /// Where its latest attempt went, if that may not be the webhook's current URL.
    earlier_url: Option<String>,
    place: Option<QueuePlaceView>,
    attempts: Vec<AttemptSummary>,
    has_more_attempts: bool,
    can_resend: bool,
    /// Whether a resend would be refused until the webhook has caught up.
    is_spilled: bool,
    payload: Option<QueuedEvent>,
}

pub fn routes() -> Router<Arc<Service>> {
    Router::new().route("/console/workspaces/{workspace}/events/{event}", get(event))
}

/// The path of the page, below the console's.
pub fn path(workspace: &WorkspaceId, event: &EventId) -> String {
    format!("/workspaces/{workspace}/events/{}", path_segment(event))
}

async fn event(
    page: Page,
    WorkspaceEventPath { workspace, event: id }: WorkspaceEventPath,
    State(service): State<Arc<Service>>,
) -> Result<Response, Problem> {
    // Only a page that shows the payload leaves an entry.
    audit::describe_void();
    let page = page.in_workspace(&service, &workspace).await?;
    let texts = page.texts;
    let Answer { mut rows, missing, .. } = service.history(&workspace).find_event(&id).await?;
    let LoggedEvent { mut event, deliveries, .. } = rows.pop().ok_or_else(|| not_found(&service))?;
    let mut deliveries = Vec::from_iter(deliveries.into_iter().map(|it| (it.endpoint, it.state.unzip().0)));
    let mut payload = (!event.body.is_empty()).then(|| event.clone());
    // Otherwise the event has the time of the oldest record that is kept.
    let has_arrival_time = !missing.has(Cause::NotKept);
    let mut reach = SearchNotes::of(&service, texts, &missing);

    let mut other_ids = service.endpoint_ids(&workspace).await?;
    other_ids.retain(|id| !deliveries.iter().any(|(endpoint, _)| endpoint == id));
    let shown = |total: usize| (total > WEBHOOKS_MAX).then(|| (texts.workspace_events.shown)(WEBHOOKS_MAX, total));
    let (shown, others_shown) = (shown(deliveries.len()), shown(other_ids.len()));
    other_ids.truncate(WEBHOOKS_MAX);
    // Those at which something is wrong come first.
    deliveries.sort_by_key(|(_, state)| matches!(state, None | Some(history::EventState::Delivered)));
    deliveries.truncate(WEBHOOKS_MAX);
    let ids: Vec<_> = deliveries.iter().map(|(id, _)| id.clone()).collect();
    let endpoints = service.endpoints_among(page.url_access(), &workspace, &ids).await?;

    let read = async |(index, (id, state)): (usize, (EndpointId, Option<history::EventState>))| {
        let endpoint = endpoints.iter().find(|endpoint| endpoint.id == id);
        let mut recipient = Recipient::new(&page, &workspace, endpoint, &event.id, state);
        let is_read = match endpoint.filter(|_| index < DETAILED_MAX) {
            Some(endpoint) => recipient.read(&service, &page, &workspace, endpoint, &event.id).await.is_ok(),
            None => true,
        };
        (recipient, is_read)
    };
    let deliveries = stream::iter(deliveries.into_iter().enumerate());
    let (mut recipients, are_read): (Vec<_>, Vec<bool>) = deliveries.map(read).buffered(CONCURRENT_READS).unzip().await;
    reach.is_incomplete |= are_read.contains(&false);
    payload = payload.or_else(|| recipients.iter_mut().find_map(|recipient| recipient.payload.take()));

    let has_first_time = has_arrival_time || payload.as_ref().is_some_and(|payload| payload.at_ms <= event.at_ms);
    if let Some(payload) = payload.as_ref().filter(|_| !has_arrival_time) {
        event.at_ms = event.at_ms.min(payload.at_ms);
    }
    let other = |endpoint: Endpoint| {
        let path = format!("{}/workspaces/{workspace}/endpoints/{}", page.base(), endpoint.id);
        (WebhookName::of(&endpoint), path, reason_without(texts, &endpoint, &event))
    };
    let others =
        service.endpoints_among(page.url_access(), &workspace, &other_ids).await?.into_iter().map(other).collect();
    let payload = payload.filter(|_| page.may_read_payloads());
    audit::describe(|details| details.is_void = payload.is_none());
    let name = event_names::name(texts, &service.event_types, &event.event_type);
    let list =
        Breadcrumb { name: texts.terms.events.to_owned(), path: Some(format!("/workspaces/{workspace}/events")) };
    Ok(show(&EventPage {
        breadcrumbs: page.breadcrumbs(vec![list, Breadcrumb::current(&name)]),
        texts,
        name,
        contact: payload.as_ref().and_then(contacts::name),
        erase_path: erasure::link(&page, &workspace, payload.as_ref().unwrap_or(&event)),
        received: has_first_time.then_some(Timestamp(event.at_ms)),
        event_id: event.id,
        recipients,
        shown,
        others,
        others_shown,
        body: payload.map(|payload| Body::of(&payload, false)),
        reach,
        page,
    }))
}

impl Recipient {
    fn new(
        page: &Page,
        workspace: &WorkspaceId,
        endpoint: Option<&Endpoint>,
        event: &EventId,
        state: Option<history::EventState>,
    ) -> Self {
        let webhook = endpoint.map(|endpoint| {
            let path = format!(
                "{}/workspaces/{workspace}/endpoints/{}/events/{}",
                page.base(),
                endpoint.id,
                path_segment(event)
            );
            (WebhookName::of(endpoint), path)
        });
        let state = badge(page.texts, state);
        Self {
            webhook,
            state,
            earlier_url: None,
            place: None,
            attempts: Vec::new(),
            has_more_attempts: false,
            can_resend: false,
            is_spilled: endpoint.is_some_and(|endpoint| endpoint.spill.is_some()),
            payload: None,
        }
    }

    /// Adds the attempts, and what a waiting event waits for.
    async fn read(
        &mut self,
        service: &Service,
        page: &Page,
        workspace: &WorkspaceId,
        endpoint: &Endpoint,
        event: &EventId,
    ) -> Result<(), Problem> {
        let mut answer = service.history(workspace).event(&endpoint.id, event).await?;
        let Some(record) = answer.rows.pop() else { return Ok(()) };
        let texts = page.texts;
        let wait = Wait::of(endpoint, record.located.as_ref(), record.attempts.first());
        self.state = detailed_badge(texts, &record, wait.filter(|wait| *wait != Wait::Queued));
        self.can_resend = can_resend(page, endpoint, &record, wait);
        let (located, mut attempts) = (record.located, record.attempts);
        if let Some(sent) = attempts.iter().find(|attempt| !attempt.row.outcome.is_skip()) {
            let url = url_of(sent, &endpoint.config).unwrap_or(texts.event.unknown_url);
            self.earlier_url = (url != endpoint.config.url).then(|| url.to_owned());
        }
        let place = located.as_ref().and_then(|located| located.place.as_ref());
        self.place = place.map(|place| QueuePlaceView::new(service, texts, endpoint, place));
        self.has_more_attempts = attempts.len() > ATTEMPTS_MAX;
        attempts.truncate(ATTEMPTS_MAX);
        let path = format!("{}/workspaces/{workspace}/endpoints/{}", page.base(), endpoint.id);
        self.attempts =
            attempts.into_iter().map(|it| AttemptSummary::new(service, texts, endpoint, &path, it)).collect();
        if let Some(last) = self.attempts.first_mut() {
            last.add_retry(texts, wait);
        }
        self.payload = located.map(|located| located.event);
        if self.payload.is_none() {
            answer.missing.require_finished()?;
        }
        Ok(())
    }
}

/// Why an endpoint has probably not got an event. Its settings at that time are not known.
fn reason_without(texts: &Texts, endpoint: &Endpoint, event: &QueuedEvent) -> Text {
    let (texts, config) = (&texts.workspace_events, &endpoint.config);
    if config.created_ms > event.at_ms && !config.has_restored_id {
        texts.added_later
    } else if !is_subscribed(&config.events, &event.event_type) {
        texts.not_subscribed
    } else if config.conditions.iter().any(|(name, _)| includes(name.as_str(), event.event_type.as_str())) {
        texts.has_condition
    } else {
        texts.no_record
    }
}
