//! The search behind the console's one field. It tries a text as an id first, and then looks for it in the payloads.
//!
//! The event log answers if there is one. The store is searched for an id that the log lacks, or while the log cannot be
//! read. The result says how far the search has looked, so that "no event" can be believed.

use std::sync::Arc;

use recadero_core::clock::millis;
use recadero_core::ids::{ContactHash, EndpointId, EventId, EventType, WorkspaceId};
use recadero_core::parsing::search_term::SearchTerm;
use recadero_core::store::event_log::{EventPage, EventQuery, LogCursor, LoggedEvent};
use recadero_core::store::history::EventState;
use recadero_core::store::journal::Gap;
use recadero_core::store::queued_event::QueuedEvent;

use crate::access::auth::Proof;
use crate::access::scopes::Scopes;
use crate::history::lookup::unfinished;
use crate::history::stored_events::{StoredEvent, StoredEvents, Wanted};
use crate::{Code, Problem, Service};

/// One step of a search.
pub struct EventSearch<'a> {
    /// An id of an event, a contact or a batch, or words of a payload. If it is empty, the newest events are listed.
    pub text: &'a str,
    /// The type, the period, the cursor and the limit.
    pub query: EventQuery,
    pub stage: Stage,
}

/// What a step does with the text.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Stage {
    /// It tries it as an id, and goes on to the payloads if that finds nothing.
    Ids,
    /// It looks for more events with this id, after earlier steps have found some.
    MoreIds,
    Payloads,
}

/// An event, from the log or from the store.
pub struct FoundEvent {
    pub id: EventId,
    pub event_type: EventType,
    pub at_ms: u64,
    /// Each endpoint that got it, and its state there if that is known.
    pub deliveries: Vec<(EndpointId, Option<EventState>)>,
    pub has_more_deliveries: bool,
    /// Whether deliveries may be missing.
    pub is_incomplete: bool,
}

/// The result of a step.
#[derive(Default)]
pub struct Findings {
    pub events: Vec<FoundEvent>,
    /// Where the search continues. It has looked back to the time of this cursor.
    pub next: Option<LogCursor>,
    /// Whether the step has ended at a bound of work, before its page was full.
    pub has_stopped_early: bool,
    /// `None` if there is no text.
    pub payloads: Option<PayloadSearch>,
    pub reach: SearchReach,
}

/// Whether a step has searched the payloads, or why not.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum PayloadSearch {
    Done,
    /// The text is an id, or is still being tried as one.
    NotNeeded,
    NoLog,
    NoAccess,
    NotKept,
    TooLong,
    TooOften,
    Unavailable,
}

/// How far a search has looked.
#[derive(Default)]
pub struct SearchReach {
    /// How far back the log reaches. `None` if none was read.
    pub kept_since_ms: Option<u64>,
    pub gaps: Vec<Gap>,
    /// The bounds of a search of the store, if the answer depends on them.
    pub stored: Option<StoredEvents>,
    /// Whether something could not be read.
    pub is_incomplete: bool,
}

/// A single event with all its deliveries.
pub struct EventWithPayload {
    pub event: FoundEvent,
    /// `None` if the log has none. An endpoint may still have it.
    pub payload: Option<QueuedEvent>,
    /// Whether the event's time is that of its arrival, and not that of its oldest record.
    pub has_arrival_time: bool,
    pub reach: SearchReach,
}

impl Service {
    /// Takes one step of a search.
    pub async fn search_events(
        self: &Arc<Self>,
        workspace: &WorkspaceId,
        reader: Proof<'_>,
        search: &EventSearch<'_>,
    ) -> Result<Findings, Problem> {
        let mut found = Findings::default();
        if search.text.is_empty() {
            if self.has_archive() {
                found.add_page(self.workspace_events(workspace, &search.query).await?);
            }
            return Ok(found);
        }
        let mut query = EventQuery { contains: SearchTerm::new(search.text), ..search.query.clone() };
        let mut needs_payloads = true;
        if search.stage != Stage::Payloads {
            found = self.search_ids(workspace, search).await?;
            needs_payloads = search.stage == Stage::Ids && found.has_ended_empty();
            query.cursor = None;
        }
        let payloads = if !self.has_archive() {
            PayloadSearch::NoLog
        } else if !reader.access().has(Scopes::PAYLOADS_READ) {
            PayloadSearch::NoAccess
        } else if !self.logs_payloads(workspace).await? {
            PayloadSearch::NotKept
        } else if query.contains.is_none() {
            PayloadSearch::TooLong
        } else if !needs_payloads {
            PayloadSearch::NotNeeded
        } else {
            match self.search_payloads(workspace, reader, &query).await {
                Ok(page) => {
                    found.add_page(page);
                    PayloadSearch::Done
                }
                Err(problem) if problem.code() == Code::RateLimited => PayloadSearch::TooOften,
                Err(_) => PayloadSearch::Unavailable,
            }
        };
        Ok(Findings { payloads: Some(payloads), ..found })
    }

    /// Finds the latest event with an id. Fails if only a log that cannot be read may have it.
    pub async fn find_event(&self, workspace: &WorkspaceId, id: &EventId) -> Result<Option<EventWithPayload>, Problem> {
        let in_log = if self.has_archive() { self.workspace_event(workspace, id).await } else { Ok(None) };
        if let Ok(Some(logged)) = in_log {
            let event = FoundEvent::from(&logged);
            let reach = SearchReach { is_incomplete: logged.is_incomplete, ..SearchReach::default() };
            let payload = (!logged.event.body.is_empty()).then_some(logged.event);
            return Ok(Some(EventWithPayload { event, payload, has_arrival_time: true, reach }));
        }
        let mut stored =
            self.stored_events(workspace, &Wanted { event: Some(id.clone()), ..Wanted::default() }).await?;
        if stored.events.is_empty() && stored.unfinished.left > 0 {
            return Err(unfinished(stored.unfinished));
        }
        if let Some((searched, total)) = stored.endpoints
            && stored.has_timed_out
            && stored.events.is_empty()
        {
            let detail = format!("searched {searched} of {total} endpoints before the time was over; try again later");
            return Err(Problem::new(Code::TimedOut, detail));
        }
        let Some(event) = stored.events.pop() else { return in_log.map(|_| None) };
        let is_incomplete = in_log.is_err() || stored.is_incomplete;
        let reach = SearchReach { is_incomplete, stored: Some(stored), ..SearchReach::default() };
        Ok(Some(EventWithPayload { event: event.into(), payload: None, has_arrival_time: false, reach }))
    }

    async fn search_ids(&self, workspace: &WorkspaceId, search: &EventSearch<'_>) -> Result<Findings, Problem> {
        let mut found =
            if self.has_archive() { self.search_logged_ids(workspace, search).await } else { Findings::default() };
        if search.stage == Stage::MoreIds || !found.has_ended_empty() {
            return Ok(found);
        }
        let reach = &mut found.reach;
        let is_log_whole = self.has_archive() && !reach.is_incomplete && reach.gaps.is_empty();
        let mut wanted = Wanted::any(search.text);
        // Only a young log can lack events of a contact that the store has.
        let stored_since_ms = self.now_ms().saturating_sub(millis(self.policy.limits.log_age));
        if is_log_whole && reach.kept_since_ms.is_some_and(|since_ms| since_ms <= stored_since_ms) {
            wanted.contact = None;
        }
        let mut stored = self.stored_events(workspace, &wanted).await?;
        found.events.extend(stored.events.drain(..).map(FoundEvent::from).filter(|event| event.fits(&search.query)));
        if !is_log_whole || stored.unfinished.left > 0 || stored.has_timed_out {
            reach.is_incomplete |= stored.is_incomplete;
            reach.stored = Some(stored);
        }
        Ok(found)
    }

    /// The events of the contact with this id, and in the first step the event with it.
    async fn search_logged_ids(&self, workspace: &WorkspaceId, search: &EventSearch<'_>) -> Findings {
        let mut found = Findings::default();
        if let (Some(id), None) = (EventId::parse(search.text), search.query.cursor) {
            match self.workspace_event(workspace, &id).await {
                Ok(logged) => {
                    found.events.extend(logged.iter().map(FoundEvent::from).filter(|it| it.fits(&search.query)))
                }
                Err(_) => found.reach.is_incomplete = true,
            }
        }
        let query = EventQuery { contact: Some(ContactHash::of(search.text)), ..search.query.clone() };
        match self.workspace_events(workspace, &query).await {
            Ok(page) => found.add_page(page),
            Err(_) => found.reach.is_incomplete = true,
        }
        found
    }
}

impl Findings {
    /// Whether nothing was found, and no step follows.
    pub fn has_ended_empty(&self) -> bool {
        self.events.is_empty() && self.next.is_none()
    }

    fn add_page(&mut self, mut page: EventPage) {
        page.events.retain(|logged| self.events.iter().all(|listed| listed.id != logged.event.id));
        self.events.extend(page.events.iter().map(FoundEvent::from));
        self.next = page.next;
        self.has_stopped_early = page.has_stopped_early;
        self.reach.kept_since_ms = Some(page.kept_since_ms);
        self.reach.is_incomplete |= page.is_incomplete && page.gaps.is_empty();
        self.reach.gaps = page.gaps;
    }
}

impl FoundEvent {
    fn fits(&self, query: &EventQuery) -> bool {
        query.period().contains(&self.at_ms)
            && query.event_type.as_ref().is_none_or(|wanted| wanted == self.event_type.as_str())
    }
}

impl From<&LoggedEvent> for FoundEvent {
    fn from(logged: &LoggedEvent) -> Self {
        let deliveries = logged.deliveries.iter();
        Self {
            id: logged.event.id.clone(),
            event_type: logged.event.event_type.clone(),
            at_ms: logged.event.at_ms,
            deliveries: deliveries.map(|it| (it.endpoint.clone(), it.state.map(|(state, _)| state))).collect(),
            has_more_deliveries: logged.has_more_deliveries,
            is_incomplete: logged.is_incomplete,
        }
    }
}

impl From<StoredEvent> for FoundEvent {
    fn from(event: StoredEvent) -> Self {
        Self {
            id: event.id,
            event_type: event.event_type,
            at_ms: event.at_ms,
            deliveries: event.deliveries,
            has_more_deliveries: false,
            is_incomplete: false,
        }
    }
}
