//! Finds a workspace's events by the id of an event, a contact or a batch.
//!
//! The archive has indexes. It lacks test events, batches, and events from before it was turned on.
//!
//! The store keeps events per endpoint and has no index, so it reads each endpoint's queue, dropped events and attempts. It
//! covers up to 100 endpoints. It looks for an event's id among all waiting events, but for a contact only among the first
//! 500, for at most 3 seconds. Its rows have no payloads, and the time of their oldest record.

use std::cmp::Reverse;
use std::collections::{BTreeSet, HashMap, HashSet};

use async_trait::async_trait;
use futures_util::{StreamExt, stream};
use recadero_core::attempts::batch::BatchId;
use recadero_core::ids::{ContactHash, EventId, EventType};
use recadero_core::process::clock::millis;
use recadero_core::store::damage::{Omissions, StorePart};
use recadero_core::store::event_log::{Delivery, EventQuery, LogCursor, LoggedEvent};
use recadero_core::store::event_state::Origin;
use recadero_core::store::queued_event::QueuedEvent;
use recadero_core::store::records::{Attempt, Endpoint};
use recadero_core::store::scans::{Lookup, Matches, Progress};
use recadero_core::store::{self, PAGE_ROWS_MAX};
use tokio::time::timeout;

use crate::answer::ALL_TIME;
use crate::event_log::set_state;
use crate::merge::BySource;
use crate::reader::{Archived, Kind, Question, Source, Stored};
use crate::{Answer, Cause, Error, Events, Limit, Missing, MissingAttempts, Reader, Records};

/// The number of a workspace's endpoints that are searched, and of the reads at the same time.
const ENDPOINTS_MAX: usize = 100;
pub(crate) const CONCURRENT_READS: usize = 8;

impl Reader<'_> {
    /// Takes one step of a search for everything that a text can be the id of. `has_found` says whether an earlier step has.
    pub async fn search(&self, id: &str, query: &EventQuery, has_found: bool) -> store::Result<Events> {
        let event = EventId::parse(id);
        let contact = Some(ContactHash::of(id));
        self.ask(&Search { event: event.as_ref(), contact, batch: BatchId::parse(id), query, has_found }).await
    }

    /// Returns the latest events of a contact.
    pub async fn find_contact(&self, contact: ContactHash, query: &EventQuery) -> store::Result<Events> {
        self.ask(&Search { event: None, contact: Some(contact), batch: None, query, has_found: false }).await
    }

    /// Returns the latest event with an id as the only row, if anything is recorded about it.
    pub async fn find_event(&self, id: &EventId) -> Result<Events, Error> {
        let query = &EventQuery::default();
        let search = Search { event: Some(id), contact: None, batch: None, query, has_found: false };
        self.ask(&search).await?.unless_empty_by_failure()
    }
}

/// An event is found if one of the ids is its own, and it has the query's type and period.
#[derive(Clone, Copy)]
struct Search<'q> {
    event: Option<&'q EventId>,
    contact: Option<ContactHash>,
    batch: Option<BatchId>,
    query: &'q EventQuery,
    has_found: bool,
}

/// What the store has of the wanted events at one endpoint.
struct FoundAt {
    events: HashMap<EventId, Records>,
    /// The time up to which the endpoint's log lacks attempts, if it lacks any.
    missing_until_ms: Option<u64>,
    /// How far the search of its backlog has come, if it has not finished.
    backlog: Option<Progress>,
}

impl Search<'_> {
    fn admits(&self, LoggedEvent { event, .. }: &LoggedEvent) -> bool {
        self.query.period().contains(&event.at_ms)
            && self.query.event_type.as_ref().is_none_or(|wanted| wanted == event.event_type.as_str())
    }
}

impl Question for Search<'_> {
    type Row = LoggedEvent;
    type Cursor = LogCursor;
    const ASKED_FIRST: Kind = Kind::Archive;

    /// The store is only asked if the archive has found nothing, so no row is in both.
    fn unite(rows: BySource<Vec<LoggedEvent>>) -> Vec<LoggedEvent> {
        rows.stored.into_iter().chain(rows.archived).collect()
    }
}

#[async_trait]
impl<'q> Source<Search<'q>> for Archived<'_> {
    async fn read(&self, search: &Search<'q>, _: &Events) -> store::Result<Events> {
        let by_id = match (search.event, search.query.cursor) {
            (Some(id), None) => self.0.logged_event(id).await,
            _ => Ok(None),
        };
        let mut found = Events::default();
        if search.contact.is_some() {
            // The journal can answer one of the two reads while the storage fails.
            match self.0.events(&EventQuery { contact: search.contact, ..search.query.clone() }).await {
                Ok(page) => found = page,
                Err(error) => found.missing = Missing::after_failure(error),
            }
        }
        match by_id {
            Ok(Some(logged)) if search.admits(&logged) => {
                found.missing.add_if(logged.is_incomplete, Cause::Unreadable);
                found.rows.retain(|other| other.event.id != logged.event.id);
                found.rows.insert(0, logged);
            }
            // The archive does not keep all events. A search for a contact has already said what it lacks.
            Ok(_) => found.missing.add_if(search.contact.is_none(), Cause::NotKept),
            Err(error) if search.contact.is_none() => return Err(error),
            Err(_) => found.missing.add(ALL_TIME, Cause::Unreadable),
        }
        Ok(Answer { covers_alone: search.has_found || !found.has_ended_empty(), ..found })
    }
}

#[async_trait]
impl<'q> Source<Search<'q>> for Stored<'_> {
    async fn read(&self, search: &Search<'q>, known: &Events) -> store::Result<Events> {
        let Reader { parts, workspace, .. } = self.0;
        let mut search = *search;
        // The store has no further events of a contact if the archive lacks nothing that is as recent as the store's log.
        let stored_since_ms = parts.now_ms.saturating_sub(millis(parts.policy.limits.log_age));
        if !known.missing.is_incomplete() && known.missing.until_ms().is_some_and(|at_ms| at_ms < stored_since_ms) {
            search.contact = None;
        }
        let routes = parts.store.routing(workspace).await?.routes;
        let ids: Vec<_> = routes.iter().take(ENDPOINTS_MAX).map(|route| route.endpoint.clone()).collect();
        let omissions = Omissions::new(parts.telemetry, "search");
        let endpoints = omissions.endpoints_among(parts.store, workspace, &ids).await;
        let mut for_contact = 0;
        let mut reads = Vec::new();
        for endpoint in &endpoints {
            // These short scans come first, because the long ones for an id would use up the workspace's budget.
            let mut waiting = Ok(Ok(Matches::default()));
            if let Some(contact) = search.contact
                && endpoint.backlog_events > 0
            {
                let scan = parts.store.waiting_of_contact(workspace, &endpoint.id, contact);
                waiting = timeout((parts.read_time_left)(), scan).await;
            }
            for_contact += waiting.iter().flatten().map(|matches| matches.left).sum::<u64>();
            reads.push(
                async move { timeout((parts.read_time_left)(), self.search_at(endpoint, search, waiting?)).await },
            );
        }
        let results: Vec<_> = stream::iter(reads).buffered(CONCURRENT_READS).collect().await;
        let searched = ids.len() - results.iter().filter(|result| result.is_err()).count();

        let mut events: HashMap<EventId, LoggedEvent> = HashMap::new();
        let mut attempts_missing_until_ms = None;
        let mut for_id = Progress::default();
        for (endpoint, result) in endpoints.iter().zip(results) {
            let Ok(result) = result else { continue };
            let part = || StorePart::Endpoint((*workspace).clone(), endpoint.id.clone());
            let Some(found) = omissions.unless_failed(result, part) else { continue };
            attempts_missing_until_ms = attempts_missing_until_ms.max(found.missing_until_ms);
            if let Some(backlog) = found.backlog {
                for_id.searched += backlog.searched;
                for_id.left += backlog.left;
            }
            for (id, records) in found.events {
                let Some((event_type, at_ms)) = records.type_and_time() else { continue };
                let mut delivery = Delivery { endpoint: endpoint.id.clone(), seq: 0, state: None };
                set_state(&mut delivery, records.latest_fact());
                let row = events.entry(id.clone()).or_insert_with(|| new_row(id, event_type, at_ms));
                row.event.at_ms = row.event.at_ms.min(at_ms);
                row.deliveries.push(delivery);
            }
        }
        let mut rows: Vec<_> = events.into_values().filter(|row| search.admits(row)).collect();
        rows.sort_by_key(|row| Reverse((row.event.at_ms, row.event.id.clone())));

        let total = routes.len();
        let mut missing = Missing::of(ALL_TIME, Cause::NotKept);
        missing.add_if(omissions.is_incomplete(), Cause::Unreadable);
        if let Some(since_ms) = attempts_missing_until_ms {
            missing.add(ALL_TIME, Cause::NotSearched(Limit::Attempts { since_ms }));
        }
        for (is_met, limit) in [
            (searched < total, Limit::Endpoints { searched, total, has_timed_out: searched < ids.len() }),
            (for_contact > for_id.left, Limit::Contacts(for_contact.saturating_sub(for_id.left))),
            (for_id.left > 0, Limit::Backlog(for_id)),
        ] {
            missing.add_if(is_met, Cause::NotSearched(limit));
        }
        Ok(Answer::new(rows, missing))
    }
}

impl Stored<'_> {
    /// The queue comes first: an event that leaves it meanwhile is then in the log.
    async fn search_at(
        &self,
        endpoint: &Endpoint,
        search: Search<'_>,
        waiting: store::Result<Matches>,
    ) -> store::Result<FoundAt> {
        let reader @ Reader { parts, workspace, .. } = self.0;
        let mut events: HashMap<EventId, Records> = HashMap::new();
        let mut backlog = None;
        if let Some(id) = search.event {
            let lookup = reader.look_up(&endpoint.id, id).await?;
            if let Lookup::Unfinished(progress) = lookup {
                backlog = Some(progress);
            }
            events.insert(id.clone(), reader.payloads(&endpoint.id, lookup.found()).await?);
        }
        for event in waiting?.events {
            events.entry(event.id.clone()).or_default().numbers.push((event, Origin::Unknown));
        }
        if search.contact.is_some() && endpoint.dropped.events > 0 {
            for copy in reader.stored_copies(&endpoint.id).await? {
                if copy.event.dropped.is_some() && copy.event.contact == search.contact {
                    let records = events.entry(copy.event.id.clone()).or_default();
                    records.listed = Some(copy);
                }
            }
        }

        let contact = search.contact.map(|contact| contact.keyed(endpoint.config.contact_key));
        let is_wanted = |attempt: &Attempt| {
            let is_of_contact = contact.is_some() && attempt.row.contact == contact && !attempt.is_test();
            let is_of_batch = attempt.row.batch.is_some_and(|batch| search.batch == Some(batch.id));
            is_of_contact || is_of_batch || search.event == Some(&attempt.row.event_id)
        };
        // The events of a batch can have further attempts in other batches.
        let log = reader.whole_log(&endpoint.id, &|row| search.batch.is_some() || is_wanted(row)).await?;
        let ids: HashSet<_> = log.rows.iter().filter(|row| is_wanted(row)).map(|it| it.row.event_id.clone()).collect();
        for attempt in log.rows.into_iter().filter(|attempt| ids.contains(&attempt.row.event_id)) {
            events.entry(attempt.row.event_id.clone()).or_default().attempts.push(attempt);
        }

        let attempted: BTreeSet<_> = events.values().filter_map(|it| Some(it.attempts.first()?.seq)).collect();
        let mut waiting = Vec::new();
        for numbers in Vec::from_iter(attempted).chunks(PAGE_ROWS_MAX) {
            waiting.extend(parts.store.waiting_among(workspace, &endpoint.id, numbers).await?);
        }
        for (id, records) in &mut events {
            records.missing = MissingAttempts::up_to(log.missing.until_ms());
            records.add_waiting(&waiting);
            if search.event == Some(id) {
                reader.complete(&endpoint.id, id, records).await?;
            }
        }
        Ok(FoundAt { events, missing_until_ms: log.missing.until_ms(), backlog })
    }
}

fn new_row(id: EventId, event_type: EventType, at_ms: u64) -> LoggedEvent {
    let body = Default::default();
    let event = QueuedEvent {
        id,
        event_type,
        at_ms,
        waited_ms: 0,
        body,
        contact: None,
        traceparent: None,
        resend: false,
        original_seq: None,
        first_at_ms: None,
        former_drop: None,
    };
    LoggedEvent { event, deliveries: Vec::new(), has_more_deliveries: false, is_incomplete: false }
}
