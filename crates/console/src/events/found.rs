//! A list of a workspace's events with what became of each: the newest, or those that a search has found.
//!
//! The list says how far the search has looked, so that "no event" can be believed. Below a complete result, that is folded away.
//!
//! The events of a contact who has the words come first, in a table of their own. If other events fill the page, further
//! steps look only for such contacts, and a link leads to the rest of the others.
//!
//! Rejected: a first pass for contacts. The search for an order would read the whole log twice.

use std::sync::Arc;

use askama::Template;
use askama::filters::HtmlSafe;
use recadero_api::access::auth::Proof;
use recadero_api::history::event_search::PayloadSearch;
use recadero_api::request::page::Params;
use recadero_api::{Problem, Service};
use recadero_core::ids::{EndpointId, EventId, WorkspaceId};
use recadero_core::parsing::contact::Contact;
use recadero_core::parsing::search_term::{Place, SearchTerm, TERM_CHARS_MAX};
use recadero_core::store::event_log::{Delivery, LoggedEvent};
use recadero_history::{Cause, Events, Limit, Missing};

use super::contacts;
use super::event::event_state::badge;
use super::workspace_event;
use crate::layout::page::Page;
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
#[template(path = "console/events/found_events.html")]
pub struct FoundEvents {
    texts: &'static Texts,
    /// The events whose contact has the words, and all others.
    contact_rows: Vec<Row>,
    rows: Vec<Row>,
    /// What is said if there is no event, in this step or in earlier ones.
    nothing: Option<Text>,
    continuation: Option<Continuation>,
    /// The next page.
    older: Option<String>,
    /// The next page of the other events, once the search has gone on without them.
    older_others: Option<String>,
    /// Why the bodies were not searched, if a later try can succeed.
    interruption: Option<Text>,
    /// The page that searches the bodies, if this one has not.
    bodies: Option<String>,
    reach: SearchNotes,
}

/// The template escapes its values.
impl HtmlSafe for FoundEvents {}

/// The sentences that say how far a search has looked.
pub struct SearchNotes {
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
    contact: Option<String>,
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
        let mut search = query.to_search(PAGE_ROWS);
        // The names of the contacts are in the payloads.
        search.query.with_payloads = page.may_read_payloads();
        let (mut found, payloads) = service.search_events(workspace, Proof::Session(session), &search).await?;
        let href =
            |query: SearchQuery| format!("{}/workspaces/{workspace}/events?{}", page.base(), query.to_url_query());

        let is_in_bodies = payloads == Some(PayloadSearch::Done);
        let in_contact = if is_in_bodies { SearchTerm::keywords(&query.text, Place::Contact) } else { None };
        let is_of_contact = |row: &LoggedEvent| in_contact.as_ref().is_some_and(|term| term.is_in(&row.event.body));
        let is_of_other_contact = |row: &LoggedEvent| Contact::of(&row.event.body).is_some() && !is_of_contact(row);

        let mut continuation = None;
        let mut older = None;
        let mut older_others = query.for_others();
        if found.next.is_some() {
            let shown = query.found.unwrap_or(0).saturating_add(found.rows.len());
            let place = query.place.or(is_in_bodies.then_some(Place::Anywhere));
            let next = SearchQuery { cursor: found.next, place, ..query.clone() };
            if found.has_stopped_early && shown < PAGE_ROWS {
                continuation = Some(SearchQuery { found: Some(shown), ..next });
            } else if place == Some(Place::Anywhere) && found.rows.iter().any(is_of_other_contact) {
                let for_contacts = next.for_contacts();
                older_others = for_contacts.for_others();
                continuation = Some(for_contacts);
            } else {
                older = Some(SearchQuery { found: None, is_later_page: true, ..next });
            }
        }
        let interruption = match payloads {
            Some(PayloadSearch::TooOften) => Some(own.bodies_too_often),
            Some(PayloadSearch::Unavailable) => Some(own.bodies_unavailable),
            _ => None,
        };
        let offers_bodies = interruption.is_some() || payloads == Some(PayloadSearch::NotNeeded);

        let mut reach = SearchNotes::of(service, texts, &found.missing);
        reach.notes.splice(0..0, note_on_bodies(texts, query, &found, payloads));
        let mut nothing = None;
        if found.has_ended_empty() && !query.has_found() && interruption.is_none() {
            nothing = Some(why_nothing(texts, query, &found.missing));
            if is_in_bodies && query.text.contains(['"', '“', '«']) {
                reach.notes.insert(0, (own.quoted.to_owned(), None));
            }
            if payloads == Some(PayloadSearch::NoLog) {
                reach.notes.push((own.unwanted_not_kept.to_owned(), None));
            }
        }
        let is_empty_later_page = query.is_later_page && query.found.unwrap_or(0) == 0 && found.has_ended_empty();
        if is_empty_later_page && interruption.is_none() {
            nothing = Some(own.no_older);
        }
        if found.rows.len() > STORED_ROWS_MAX {
            reach.notes.push(((own.newest)(STORED_ROWS_MAX, found.rows.len()), None));
            reach.is_cut_short = true;
            found.rows.truncate(STORED_ROWS_MAX);
        }
        let (of_contacts, others) = found.rows.into_iter().partition(is_of_contact);
        Ok(Self {
            texts,
            contact_rows: rows(service, page, workspace, of_contacts).await?,
            rows: rows(service, page, workspace, others).await?,
            nothing,
            continuation: continuation.map(|step| Continuation::new(texts, href(step), params)),
            older: older.map(href),
            older_others: older_others.map(href),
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
        let is_last = self.continuation.is_none() && self.older.is_none() && self.contact_rows.is_empty();
        match &self.rows[..] {
            [only] if is_last && only.id.as_str() == id => Some(&only.path),
            _ => None,
        }
    }
}

/// How far back the bodies were searched, or why they cannot be.
fn note_on_bodies(
    texts: &Texts,
    query: &SearchQuery,
    found: &Events,
    payloads: Option<PayloadSearch>,
) -> Option<(String, Option<Timestamp>)> {
    let texts = &texts.workspace_events;
    let reason = match payloads? {
        PayloadSearch::Done => {
            let since_ms = query
                .others
                .or(found.next)
                .map(|next| next.at_ms)
                .or(found.missing.kept_since_ms().max(query.since_ms));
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

fn why_nothing(texts: &Texts, query: &SearchQuery, missing: &Missing) -> Text {
    let texts = &texts.workspace_events;
    if query.text.is_empty() && missing.kept_since_ms().is_none() {
        texts.search_only
    } else if query.has_filter() || missing.is_incomplete() {
        texts.not_found
    } else {
        texts.empty
    }
}

impl SearchNotes {
    pub fn of(service: &Service, texts: &Texts, missing: &Missing) -> Self {
        let own = &texts.workspace_events;
        let gaps = missing.gaps().iter().map(|gap| (Timestamp(gap.since_ms), Timestamp(gap.until_ms))).collect();
        let mut notes = Vec::new();
        let mut is_cut_short = false;
        if let Some(since_ms) = missing.kept_since_ms() {
            let unwanted = if service.keeps_unrouted_events() { own.unwanted_kept } else { own.unwanted_not_kept };
            notes.push((own.has_routed.to_owned(), Some(Timestamp(since_ms))));
            notes.push((unwanted.to_owned(), None));
        }
        // The limits of the store's search matter only if no complete log has answered.
        if missing.has(Cause::NotKept) && (missing.kept_since_ms().is_none() || missing.is_incomplete()) {
            notes.push(((own.searched)(&duration(service.policy.limits.log_age)), None));
            for limit in missing.limits() {
                is_cut_short = true;
                notes.push(match limit {
                    Limit::Attempts { since_ms } => (own.complete_since.to_owned(), Some(Timestamp(since_ms))),
                    Limit::Endpoints { searched, total, .. } => ((texts.search.searched)(searched, total), None),
                    Limit::Contacts(events) => ((own.waiting_left)(events), None),
                    Limit::Backlog(progress) => ((own.not_reached)(progress.left), None),
                    Limit::Count => continue,
                });
            }
        }
        Self { notes, gaps, is_incomplete: missing.has(Cause::Unreadable), is_cut_short }
    }

    /// Whether something may be missing from the result.
    pub fn is_in_doubt(&self) -> bool {
        self.is_incomplete || self.is_cut_short || !self.gaps.is_empty()
    }
}

async fn rows(
    service: &Service,
    page: &Page,
    workspace: &WorkspaceId,
    events: Vec<LoggedEvent>,
) -> Result<Vec<Row>, Problem> {
    let texts = page.texts;
    let mut ids: Vec<_> = events.iter().flat_map(|event| &event.deliveries).map(|it| it.endpoint.clone()).collect();
    ids.sort();
    ids.dedup();
    let endpoints = service.endpoints_among(page.url_access(), workspace, &ids).await?;
    let name = |id: &EndpointId| match endpoints.iter().find(|endpoint| endpoint.id == *id) {
        Some(endpoint) => WebhookName::of(endpoint).text(),
        None => texts.workspace_events.deleted_webhook.to_owned(),
    };
    let names = contacts::of_found(service, page, workspace, &events).await;
    let row = |(LoggedEvent { event, deliveries, has_more_deliveries, is_incomplete }, contact)| {
        let mut groups: Vec<((&str, Text), Vec<&EndpointId>)> = Vec::new();
        for Delivery { endpoint, state, .. } in &deliveries {
            let badge = badge(texts, state.map(|(state, _)| state));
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
            contact,
            at: Timestamp(event.at_ms),
            has_more_deliveries,
            is_incomplete,
            id: event.id,
        }
    };
    Ok(events.into_iter().zip(names).map(row).collect())
}
