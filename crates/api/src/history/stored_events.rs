//! Searches what the store has of a workspace's events, for installations without an archive and for what the archive
//! lacks: test events, batches, and events from before it was turned on.
//!
//! The store keeps events per endpoint and has no index, so the search reads each endpoint's queue, dropped events and
//! attempts. Its result says how far it has looked.
//!
//! It covers up to 100 endpoints. It looks for an event's id among all waiting events, but for a contact only among the
//! first 500, for at most 3 seconds.

use std::cmp::Reverse;
use std::collections::{BTreeSet, HashMap, HashSet};

use futures_util::{StreamExt, stream};
use recadero_core::attempts::batch::BatchId;
use recadero_core::ids::{ContactHash, EndpointId, EventId, EventType, WorkspaceId};
use recadero_core::store::PAGE_ROWS_MAX;
use recadero_core::store::history::{EventState, PastEvent};
use recadero_core::store::records::{Attempt, Endpoint};
use recadero_core::store::scans::{Lookup, Matches, Progress};
use tokio::time::timeout;

use crate::history::event_record::StoredRecords;
use crate::serve::admit::read_time_left;
use crate::{Problem, Service};

/// The number of a workspace's endpoints that are searched, and of the reads at the same time.
const ENDPOINTS_MAX: usize = 100;
const CONCURRENT_READS: usize = 8;

/// What a search looks for. An event is found if one of these is its own.
#[derive(Default)]
pub struct Wanted {
    pub event: Option<EventId>,
    pub contact: Option<ContactHash>,
    /// A batch that it was sent in.
    pub batch: Option<BatchId>,
}

impl Wanted {
    /// Everything that a text can be the id of.
    pub fn any(id: &str) -> Self {
        Self { event: EventId::parse(id), contact: Some(ContactHash::of(id)), batch: BatchId::parse(id) }
    }
}

/// An event, and what has become of it at each endpoint that has a record of it.
pub struct StoredEvent {
    pub id: EventId,
    pub event_type: EventType,
    /// The earliest time at which an endpoint has a record of it, in Unix milliseconds.
    pub at_ms: u64,
    /// The state is `None` if it is unknown.
    pub deliveries: Vec<(EndpointId, Option<EventState>)>,
}

/// The result of a search.
#[derive(Default)]
pub struct StoredEvents {
    /// Newest first.
    pub events: Vec<StoredEvent>,
    /// How many endpoints were searched and how many there are, if these differ.
    pub endpoints: Option<(usize, usize)>,
    /// How many waiting events were not searched for the contact.
    pub waiting_left: u64,
    /// The sum of the searches for the id that did not finish.
    pub unfinished: Progress,
    /// The time before which some log lacks attempts, in Unix milliseconds.
    pub complete_since_ms: Option<u64>,
    /// Whether an endpoint could not be read.
    pub is_incomplete: bool,
    /// Whether the request's time was over before all endpoints were searched.
    pub has_timed_out: bool,
}

/// What an endpoint has of the wanted events.
struct Records {
    unfinished: Progress,
    events: HashMap<EventId, StoredRecords>,
    complete_since_ms: Option<u64>,
}

impl Service {
    /// Finds events in the store.
    pub async fn stored_events(&self, workspace: &WorkspaceId, wanted: &Wanted) -> Result<StoredEvents, Problem> {
        let ids = self.endpoint_ids(workspace).await?;
        let searched: Vec<_> = ids.iter().take(ENDPOINTS_MAX).map(|id| (workspace.clone(), id.clone())).collect();
        let omissions = self.omissions();
        let endpoints = self.readable_endpoints(&searched, &omissions).await;
        let mut found = StoredEvents { is_incomplete: omissions.is_incomplete(), ..StoredEvents::default() };
        let mut too_late = 0;
        // The queues come first: an event that leaves one meanwhile is then in the log.
        let mut with_waiting = Vec::new();
        for (_, endpoint) in endpoints {
            match timeout(read_time_left(), self.waiting_of_contact(workspace, &endpoint, wanted)).await {
                Ok(Ok(Matches { events: waiting, left })) => {
                    found.waiting_left += left;
                    with_waiting.push((endpoint, waiting));
                }
                // The log has the cause.
                Ok(Err(_)) => found.is_incomplete = true,
                Err(_) => too_late += 1,
            }
        }
        let read = async |(endpoint, waiting): (Endpoint, Vec<PastEvent>)| {
            let records = timeout(read_time_left(), self.records_of(workspace, &endpoint, wanted, waiting)).await;
            (endpoint.id, records)
        };
        let all: Vec<_> = stream::iter(with_waiting).map(read).buffered(CONCURRENT_READS).collect().await;
        let mut events: HashMap<EventId, StoredEvent> = HashMap::new();
        for (endpoint, records) in all {
            let Ok(records) = records else {
                too_late += 1;
                continue;
            };
            let Ok(records) = records else {
                found.is_incomplete = true;
                continue;
            };
            found.unfinished.searched += records.unfinished.searched;
            found.unfinished.left += records.unfinished.left;
            found.complete_since_ms = found.complete_since_ms.max(records.complete_since_ms);
            for (id, records) in records.events {
                let Some((event_type, at_ms)) = records.type_and_time() else { continue };
                let new = StoredEvent { id: id.clone(), event_type, at_ms, deliveries: Vec::new() };
                let event = events.entry(id).or_insert(new);
                event.at_ms = event.at_ms.min(at_ms);
                event.deliveries.push((endpoint.clone(), records.state()));
            }
        }
        let count = searched.len() - too_late;
        found.endpoints = (count < ids.len()).then_some((count, ids.len()));
        found.has_timed_out = too_late > 0;
        found.events = events.into_values().collect();
        found.events.sort_by_key(|event| Reverse((event.at_ms, event.id.clone())));
        Ok(found)
    }

    /// The waiting events of the wanted contact, and the number of those that were not looked at.
    async fn waiting_of_contact(
        &self,
        workspace: &WorkspaceId,
        endpoint: &Endpoint,
        wanted: &Wanted,
    ) -> Result<Matches, Problem> {
        match wanted.contact {
            Some(contact) if endpoint.backlog_events > 0 => {
                Ok(self.store.waiting_of_contact(workspace, &endpoint.id, contact).await?)
            }
            _ => Ok(Matches::default()),
        }
    }

    /// Adds the dropped and the attempted events to those that are known to wait.
    async fn records_of(
        &self,
        workspace: &WorkspaceId,
        endpoint: &Endpoint,
        wanted: &Wanted,
        waiting: Vec<PastEvent>,
    ) -> Result<Records, Problem> {
        let mut events: HashMap<EventId, StoredRecords> = HashMap::new();
        let mut unfinished = Progress::default();
        if let Some(id) = &wanted.event {
            let lookup = self.look_up(workspace, &endpoint.id, id).await?;
            if let Lookup::Unfinished(progress) = lookup {
                unfinished = progress;
            }
            events.entry(id.clone()).or_default().located = lookup.found();
        }
        if wanted.contact.is_some() && endpoint.dropped.events > 0 {
            for copy in self.stored_copies(workspace, &endpoint.id).await? {
                if copy.event.dropped.is_some() && copy.event.contact == wanted.contact {
                    let records = events.entry(copy.event.id.clone()).or_default();
                    records.listed = Some(copy);
                }
            }
        }
        for event in waiting {
            events.entry(event.id.clone()).or_default().waiting.push(event);
        }

        let contact = wanted.contact.map(|contact| contact.keyed(endpoint.config.contact_key));
        let is_wanted = |attempt: &Attempt| {
            let is_of_contact = contact.is_some() && attempt.row.contact == contact && !attempt.is_test();
            let is_of_batch = attempt.row.batch.is_some_and(|batch| wanted.batch == Some(batch.id));
            is_of_contact || is_of_batch || wanted.event.as_ref() == Some(&attempt.row.event_id)
        };
        // The events of a batch can have further attempts in other batches.
        let log = self.stored_rows(workspace, &endpoint.id, |row| wanted.batch.is_some() || is_wanted(row)).await?;
        let ids: HashSet<_> = log.rows.iter().filter(|row| is_wanted(row)).map(|it| it.row.event_id.clone()).collect();
        for attempt in log.rows.into_iter().filter(|attempt| ids.contains(&attempt.row.event_id)) {
            events.entry(attempt.row.event_id.clone()).or_default().attempts.push(attempt);
        }

        let attempted: BTreeSet<_> =
            events.values().filter_map(|records| Some(records.attempts.first()?.seq)).collect();
        let mut waiting = Vec::new();
        for numbers in Vec::from_iter(attempted).chunks(PAGE_ROWS_MAX) {
            waiting.extend(self.store.waiting_among(workspace, &endpoint.id, numbers).await?);
        }
        for (id, records) in &mut events {
            records.missing_until_ms = log.missing_until_ms;
            records.add_waiting(&waiting);
            if wanted.event.as_ref() == Some(id) {
                self.complete_records(workspace, &endpoint.id, id, records).await?;
            }
        }
        Ok(Records { unfinished, events, complete_since_ms: log.missing_until_ms })
    }
}
