//! A list of a workspace's events with what became of each: the newest, or those that an id stands for.
//!
//! The archive's log answers if there is one. The store is searched if it has not found anything, or cannot be read. The list
//! always says how far it has looked, so that "no event" can be believed.

use askama::Template;
use askama::filters::HtmlSafe;
use recadero_api::history::stored_events::{StoredEvents, Wanted};
use recadero_api::request::page::Params;
use recadero_api::{Problem, Service};
use recadero_core::clock::millis;
use recadero_core::ids::{EndpointId, EventId, EventType, WorkspaceId};
use recadero_core::store::history;

use super::event::event_state::badge;
use super::workspace_event;
use crate::frame::page::Page;
use crate::texts::{Text, Texts};
use crate::widgets::continuation::Continuation;
use crate::widgets::event_names;
use crate::widgets::timestamp::{Timestamp, duration};
use crate::widgets::url_query::url_query;
use crate::widgets::webhook_name::WebhookName;

pub mod logged;

/// Events per page of the log, and the most that a search of the store shows.
const PAGE_ROWS: usize = 25;
const STORED_ROWS_MAX: usize = 100;

/// The number of webhooks that a row names for a state.
const NAMES_MAX: usize = 2;

#[derive(Template)]
#[template(path = "console/found_events.html")]
pub struct FoundEvents {
    texts: &'static Texts,
    rows: Vec<Row>,
    /// What is said if there is no event, in this step or in earlier ones.
    nothing: Option<Text>,
    continuation: Option<Continuation>,
    /// The next page.
    older: Option<String>,
    reach: Reach,
}

/// The template escapes its values.
impl HtmlSafe for FoundEvents {}

/// An event, from the log or from the store.
pub struct Event {
    pub id: EventId,
    pub event_type: EventType,
    pub at_ms: u64,
    /// Each endpoint that got it, and its state there if that is known.
    pub deliveries: Vec<(EndpointId, Option<history::EventState>)>,
    pub has_more_deliveries: bool,
}

/// How far a search has looked.
#[derive(Default)]
pub struct Reach {
    /// Sentences, some of which end with a time.
    pub notes: Vec<(String, Option<Timestamp>)>,
    pub gaps: Vec<(Timestamp, Timestamp)>,
    pub is_incomplete: bool,
}

struct Row {
    id: EventId,
    path: String,
    name: String,
    at: Timestamp,
    /// The class and the label of each state, and the webhooks at which the event is in it.
    states: Vec<(&'static str, Text, String)>,
    has_more_deliveries: bool,
}

impl FoundEvents {
    /// Finds the events with an id of their own, of their contact or of their batch. Without one, it lists the newest.
    /// `params` has the position of a later step or page.
    pub async fn find(
        service: &Service,
        page: &Page,
        workspace: &WorkspaceId,
        id: &str,
        params: &Params,
    ) -> Result<Self, Problem> {
        let texts = page.texts;
        let mut found =
            Self { texts, rows: Vec::new(), nothing: None, continuation: None, older: None, reach: Reach::default() };
        let mut events = Vec::new();
        let earlier: usize = params.get("found").and_then(|count| count.parse().ok()).unwrap_or(0);
        let mut wanted = Wanted::any(id);
        let mut is_log_whole = false;
        if service.has_archive() {
            let step = logged::step(service, workspace, id, params.get("cursor"), PAGE_ROWS).await?;
            events = step.events;
            if let Some(cursor) = step.next {
                let shown = earlier.saturating_add(events.len());
                let query = url_query([("query", id), ("cursor", &cursor)]);
                let href = format!("{}/workspaces/{workspace}/events?{query}", page.base());
                if step.has_stopped_early && shown < PAGE_ROWS {
                    found.continuation = Some(Continuation::new(texts, format!("{href}&found={shown}"), params));
                } else {
                    found.older = Some(href);
                }
            }
            is_log_whole = !step.is_incomplete;
            found.reach.add_log(service, texts, step.kept_since_ms);
            found.reach.is_incomplete = step.is_incomplete && step.gaps.is_empty();
            found.reach.gaps = step.gaps;
            // Only a young log can lack events of a contact that the store has.
            let stored_since_ms = service.now_ms().saturating_sub(millis(service.policy.limits.log_age));
            if is_log_whole && step.kept_since_ms.is_some_and(|since_ms| since_ms <= stored_since_ms) {
                wanted.contact = None;
            }
        }
        let is_last = found.continuation.is_none() && found.older.is_none();
        let is_later_page = params.get("cursor").is_some() && params.get("found").is_none();
        if events.is_empty() && earlier == 0 && is_last && !is_later_page {
            if !id.is_empty() {
                let stored = service.stored_events(workspace, &wanted).await?;
                if !is_log_whole {
                    found.reach.add_store(service, texts, &stored);
                }
                events = Event::of_store(stored);
                if events.len() > STORED_ROWS_MAX {
                    found.reach.notes.push(((texts.workspace_events.newest)(STORED_ROWS_MAX, events.len()), None));
                    events.truncate(STORED_ROWS_MAX);
                }
            }
            if events.is_empty() {
                found.nothing = Some(match (id.is_empty(), service.has_archive()) {
                    (true, false) => texts.workspace_events.search_only,
                    (true, true) if is_log_whole => texts.workspace_events.empty,
                    _ => texts.workspace_events.not_found,
                });
            }
        }
        found.rows = rows(service, page, workspace, events).await?;
        Ok(found)
    }

    /// Whether the search has ended without a result.
    pub fn is_empty(&self) -> bool {
        self.nothing.is_some()
    }

    /// The page of the event with this id, if nothing else was found or can follow.
    pub fn only_path(&self, id: &str) -> Option<&str> {
        let is_last = self.continuation.is_none() && self.older.is_none();
        match &self.rows[..] {
            [only] if is_last && only.id.as_str() == id => Some(&only.path),
            _ => None,
        }
    }
}

impl Event {
    /// The events that a search of the store has found.
    pub fn of_store(stored: StoredEvents) -> Vec<Self> {
        let events = stored.events.into_iter().map(|event| Self {
            id: event.id,
            event_type: event.event_type,
            at_ms: event.at_ms,
            deliveries: event.deliveries,
            has_more_deliveries: false,
        });
        events.collect()
    }
}

impl Reach {
    fn add_log(&mut self, service: &Service, texts: &Texts, kept_since_ms: Option<u64>) {
        let texts = &texts.workspace_events;
        let Some(since) = kept_since_ms.map(Timestamp) else { return };
        let unwanted = if service.keeps_unrouted_events() { texts.unwanted_kept } else { texts.unwanted_not_kept };
        self.notes.push((texts.has_routed.to_owned(), Some(since)));
        self.notes.push((unwanted.to_owned(), None));
    }

    /// Adds how far a search of the store has looked.
    pub fn add_store(&mut self, service: &Service, texts: &Texts, stored: &StoredEvents) {
        let own = &texts.workspace_events;
        self.notes.push(((own.searched)(&duration(service.policy.limits.log_age)), None));
        if let Some(since_ms) = stored.complete_since_ms {
            self.notes.push((own.complete_since.to_owned(), Some(Timestamp(since_ms))));
        }
        if let Some((searched, total)) = stored.endpoints {
            self.notes.push(((texts.search.searched)(searched, total), None));
        }
        if stored.waiting_left > 0 {
            self.notes.push(((own.waiting_left)(stored.waiting_left), None));
        }
        if !service.has_archive() && stored.events.is_empty() {
            self.notes.push((own.unwanted_not_kept.to_owned(), None));
        }
        self.is_incomplete |= stored.is_incomplete;
    }
}

async fn rows(
    service: &Service,
    page: &Page,
    workspace: &WorkspaceId,
    events: Vec<Event>,
) -> Result<Vec<Row>, Problem> {
    let texts = page.texts;
    let mut ids: Vec<_> = events.iter().flat_map(|event| &event.deliveries).map(|(id, _)| id.clone()).collect();
    ids.sort();
    ids.dedup();
    let endpoints = service.endpoints_among(workspace, &ids).await?;
    let name = |id: &EndpointId| match endpoints.iter().find(|endpoint| endpoint.id == *id) {
        Some(endpoint) => WebhookName::of(&endpoint.config).text(),
        None => texts.workspace_events.deleted_webhook.to_owned(),
    };
    let row = |event: Event| {
        let mut groups: Vec<((&str, Text), Vec<&EndpointId>)> = Vec::new();
        for (endpoint, state) in &event.deliveries {
            let badge = badge(texts, *state);
            match groups.iter_mut().find(|(known, _)| *known == badge) {
                Some((_, endpoints)) => endpoints.push(endpoint),
                None => groups.push((badge, vec![endpoint])),
            }
        }
        let states = groups.into_iter().map(|((class, label), endpoints)| {
            let names = endpoints.iter().take(NAMES_MAX).map(|id| name(id)).collect::<Vec<_>>().join(", ");
            match endpoints.len().saturating_sub(NAMES_MAX) {
                0 => (class, label, names),
                more => (class, label, (texts.webhooks.and_more)(&names, more)),
            }
        });
        Row {
            states: states.collect(),
            path: format!("{}{}", page.base(), workspace_event::path(workspace, &event.id)),
            name: event_names::name(texts, &service.event_types, &event.event_type),
            at: Timestamp(event.at_ms),
            has_more_deliveries: event.has_more_deliveries,
            id: event.id,
        }
    };
    Ok(events.into_iter().map(row).collect())
}
