//! A list of a workspace's events with what became of each: the newest, or those that a search has found.
//!
//! The list says how far the search has looked, so that "no event" can be believed. Below a complete result, that is folded away.

use std::sync::Arc;

use askama::Template;
use askama::filters::HtmlSafe;
use recadero_api::access::auth::Proof;
use recadero_api::history::event_search::{Findings, FoundEvent, PayloadSearch, SearchReach};
use recadero_api::history::stored_events::StoredEvents;
use recadero_api::request::page::Params;
use recadero_api::{Problem, Service};
use recadero_core::ids::{EndpointId, EventId, WorkspaceId};
use recadero_core::parsing::search_term::TERM_CHARS_MAX;

use super::event::event_state::badge;
use super::workspace_event;
use crate::frame::page::Page;
use crate::texts::{Text, Texts};
use crate::widgets::continuation::Continuation;
use crate::widgets::event_names;
use crate::widgets::timestamp::{Timestamp, duration};
use crate::widgets::webhook_name::WebhookName;

mod query;

pub use query::SearchQuery;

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
    /// Why the bodies were not searched, if a later try can succeed.
    interruption: Option<Text>,
    /// The page that searches the bodies, if this one has not.
    bodies: Option<String>,
    reach: Reach,
}

/// The template escapes its values.
impl HtmlSafe for FoundEvents {}

/// How far a search has looked.
pub struct Reach {
    /// Sentences, some of which end with a time.
    pub notes: Vec<(String, Option<Timestamp>)>,
    pub gaps: Vec<(Timestamp, Timestamp)>,
    pub is_incomplete: bool,
    /// Whether a limit of the search may have hidden events.
    is_cut_short: bool,
}

struct Row {
    id: EventId,
    path: String,
    name: String,
    at: Timestamp,
    /// The class and the label of each state, and the webhooks at which the event is in it.
    states: Vec<(&'static str, Text, String)>,
    has_more_deliveries: bool,
    is_incomplete: bool,
}

impl FoundEvents {
    /// Takes one step of a search. `params` are those of the page.
    pub async fn find(
        service: &Arc<Service>,
        page: &Page,
        workspace: &WorkspaceId,
        query: &SearchQuery,
        params: &Params,
    ) -> Result<Self, Problem> {
        let texts = page.texts;
        let own = &texts.workspace_events;
        let session = page.context.session.as_ref().ok_or_else(crate::page_not_found)?;
        let mut found = service.search_events(workspace, Proof::Session(session), &query.to_search(PAGE_ROWS)).await?;
        let href =
            |query: SearchQuery| format!("{}/workspaces/{workspace}/events?{}", page.base(), query.to_url_query());

        let mut continuation = None;
        let mut older = None;
        if found.next.is_some() {
            let shown = query.found.unwrap_or(0).saturating_add(found.events.len());
            let is_in_bodies = found.payloads == Some(PayloadSearch::Done);
            let next = SearchQuery { cursor: found.next, is_in_bodies, ..query.clone() };
            if found.has_stopped_early && shown < PAGE_ROWS {
                continuation = Some(Continuation::new(texts, href(SearchQuery { found: Some(shown), ..next }), params));
            } else {
                older = Some(href(SearchQuery { found: None, is_later_page: true, ..next }));
            }
        }
        let interruption = match found.payloads {
            Some(PayloadSearch::TooOften) => Some(own.bodies_too_often),
            Some(PayloadSearch::Unavailable) => Some(own.bodies_unavailable),
            _ => None,
        };
        let offers_bodies = interruption.is_some() || found.payloads == Some(PayloadSearch::NotNeeded);

        let mut reach = Reach::of(service, texts, &found.reach);
        reach.notes.splice(0..0, note_on_bodies(texts, query, &found));
        let mut nothing = None;
        if found.has_ended_empty() && !query.has_found() && interruption.is_none() {
            nothing = Some(why_nothing(texts, query, &found.reach));
            if found.payloads == Some(PayloadSearch::NoLog) {
                reach.notes.push((own.unwanted_not_kept.to_owned(), None));
            }
        }
        if found.events.len() > STORED_ROWS_MAX {
            reach.notes.push(((own.newest)(STORED_ROWS_MAX, found.events.len()), None));
            reach.is_cut_short = true;
            found.events.truncate(STORED_ROWS_MAX);
        }
        Ok(Self {
            texts,
            rows: rows(service, page, workspace, found.events).await?,
            nothing,
            continuation,
            older,
            interruption,
            bodies: offers_bodies.then(|| href(query.in_bodies())),
            reach,
        })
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

/// How far back the bodies were searched, or why they cannot be.
fn note_on_bodies(texts: &Texts, query: &SearchQuery, found: &Findings) -> Option<(String, Option<Timestamp>)> {
    let texts = &texts.workspace_events;
    let reason = match found.payloads? {
        PayloadSearch::Done => {
            let since_ms = found.next.map(|next| next.at_ms).or(found.reach.kept_since_ms.max(query.since_ms));
            return Some((texts.bodies_searched.to_owned(), since_ms.map(Timestamp)));
        }
        PayloadSearch::NoLog => texts.bodies_no_log.to_owned(),
        PayloadSearch::NoAccess => texts.bodies_no_access.to_owned(),
        PayloadSearch::NotKept => texts.bodies_not_kept.to_owned(),
        PayloadSearch::TooLong => (texts.bodies_too_long)(TERM_CHARS_MAX),
        PayloadSearch::NotNeeded | PayloadSearch::TooOften | PayloadSearch::Unavailable => return None,
    };
    Some((reason, None))
}

fn why_nothing(texts: &Texts, query: &SearchQuery, reach: &SearchReach) -> Text {
    let texts = &texts.workspace_events;
    if query.text.is_empty() && reach.kept_since_ms.is_none() {
        texts.search_only
    } else if query.has_filter() || reach.is_incomplete || !reach.gaps.is_empty() {
        texts.not_found
    } else {
        texts.empty
    }
}

impl Reach {
    pub fn of(service: &Service, texts: &Texts, searched: &SearchReach) -> Self {
        let gaps = searched.gaps.iter().map(|gap| (Timestamp(gap.since_ms), Timestamp(gap.until_ms))).collect();
        let mut reach = Self { notes: Vec::new(), gaps, is_incomplete: searched.is_incomplete, is_cut_short: false };
        reach.add_log(service, texts, searched.kept_since_ms);
        if let Some(stored) = &searched.stored {
            reach.add_store(service, texts, stored);
        }
        reach
    }

    /// Whether something may be missing from the result.
    pub fn is_in_doubt(&self) -> bool {
        self.is_incomplete || self.is_cut_short || !self.gaps.is_empty()
    }

    fn add_log(&mut self, service: &Service, texts: &Texts, kept_since_ms: Option<u64>) {
        let texts = &texts.workspace_events;
        let Some(since) = kept_since_ms.map(Timestamp) else { return };
        let unwanted = if service.keeps_unrouted_events() { texts.unwanted_kept } else { texts.unwanted_not_kept };
        self.notes.push((texts.has_routed.to_owned(), Some(since)));
        self.notes.push((unwanted.to_owned(), None));
    }

    /// Adds how far a search of the store has looked.
    fn add_store(&mut self, service: &Service, texts: &Texts, stored: &StoredEvents) {
        let own = &texts.workspace_events;
        self.is_cut_short = stored.complete_since_ms.is_some()
            || stored.endpoints.is_some()
            || stored.waiting_left > 0
            || stored.unfinished.left > 0;
        self.notes.push(((own.searched)(&duration(service.policy.limits.log_age)), None));
        if let Some(since_ms) = stored.complete_since_ms {
            self.notes.push((own.complete_since.to_owned(), Some(Timestamp(since_ms))));
        }
        if let Some((searched, total)) = stored.endpoints {
            self.notes.push(((texts.search.searched)(searched, total), None));
        }
        let by_id_only = stored.waiting_left.saturating_sub(stored.unfinished.left);
        if by_id_only > 0 {
            self.notes.push(((own.waiting_left)(by_id_only), None));
        }
        if stored.unfinished.left > 0 {
            self.notes.push(((own.not_reached)(stored.unfinished.left), None));
        }
    }
}

async fn rows(
    service: &Service,
    page: &Page,
    workspace: &WorkspaceId,
    events: Vec<FoundEvent>,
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
    let row = |event: FoundEvent| {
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
            is_incomplete: event.is_incomplete,
            id: event.id,
        }
    };
    Ok(events.into_iter().map(row).collect())
}
