//! The names of the contacts in a list of events.
//!
//! The log only has a hash of each contact, so a name comes from a payload that is still stored. It is shown to those who may
//! read payloads, and disappears when the contact's data is erased.

use std::collections::HashMap;
use std::time::Duration;

use futures_util::{StreamExt, TryStreamExt, future, stream};
use recadero_api::request::path::EndpointPath;
use recadero_api::workspace::contacts::Person;
use recadero_api::{Problem, Service};
use recadero_core::ids::{ContactHash, EventId, WorkspaceId};
use recadero_core::store::event_log::{self, EventQuery};
use recadero_core::store::queue_place::LocatedEvent;
use recadero_core::store::queued_event::QueuedEvent;
use recadero_core::store::records::Endpoint;
use tokio::time::timeout;

use super::event_log::LoggedEvent;
use crate::layout::page::Page;

/// How many payloads of the latest deliveries are read for each row of the log. Lanes deliver in another order than the one in
/// which payloads are listed.
const KEPT_PAYLOADS_PER_ROW: usize = 2;

const CONCURRENT_READS: usize = 4;

/// No further event is looked up after this time. Finding one deep in a long queue takes many steps.
const LOOKUP_TIME_MAX: Duration = Duration::from_millis(500);

/// How many of the workspace's events a list reads from the archive for their names, and how long it waits for them.
const ARCHIVED_EVENTS: usize = 200;
const ARCHIVE_TIME_MAX: Duration = Duration::from_secs(1);

/// Where the payloads of a webhook's log are looked for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Sources {
    /// For a list that refreshes. The store has the payloads of the latest events.
    Store,
    StoreAndArchive,
}

/// The name of an event's contact, or else what identifies it. `None` if the event was published for another contact
/// than the one in its body.
pub fn name(event: &QueuedEvent) -> Option<String> {
    Person::of(event)?.label().map(str::to_owned)
}

/// The names of the contacts of events that wait or were dropped, given with their numbers.
pub async fn of_events(
    service: &Service,
    page: &Page,
    at: &EndpointPath,
    events: Vec<(EventId, u64)>,
) -> Result<HashMap<EventId, String>, Problem> {
    let events = if page.may_read_payloads() { locate(service, at, events).await? } else { Vec::new() };
    Ok(events.into_iter().filter_map(|found| Some((found.event.id.clone(), name(&found.event)?))).collect())
}

/// The name of the contact of each event that a search has found. A payload that cannot be read only leaves a name out.
pub async fn of_found(
    service: &Service,
    page: &Page,
    workspace: &WorkspaceId,
    events: &[event_log::LoggedEvent],
) -> Vec<Option<String>> {
    let deadline = service.clock.monotonic() + LOOKUP_TIME_MAX;
    let mut lookups = Vec::new();
    for event_log::LoggedEvent { event, deliveries, .. } in events {
        lookups.push(async move {
            if !page.may_read_payloads() {
                return None;
            }
            if !event.body.is_empty() {
                return name(event);
            }
            // The store may have a payload that the archive lacks.
            for delivery in deliveries {
                if service.clock.monotonic() >= deadline {
                    break;
                }
                let history = service.history(workspace);
                if let Some(found) = history.locate_at(&delivery.endpoint, &event.id, delivery.seq).await.ok()? {
                    return name(&found.event);
                }
            }
            None
        });
    }
    stream::iter(lookups).buffered(CONCURRENT_READS).collect().await
}

/// Completes rows of the log from the stored events: the contact, and the state of an event whose latest attempt has failed.
pub async fn complete(
    service: &Service,
    page: &Page,
    (at, endpoint): (&EndpointPath, &Endpoint),
    rows: &mut [LoggedEvent],
    sources: Sources,
) -> Result<(), Problem> {
    let deadline = service.clock.monotonic() + LOOKUP_TIME_MAX;
    let mut lookups = Vec::new();
    for row in rows.iter_mut().filter(|row| !row.undecided.is_empty()) {
        lookups.push(async move {
            if service.clock.monotonic() >= deadline {
                return Ok::<_, Problem>(None);
            }
            let attempts = std::mem::take(&mut row.undecided);
            let id = &row.latest.event_id;
            let records = service.history(&at.workspace).records_with(&at.endpoint, id, attempts, row.missing).await?;
            row.latest.show_present(page.texts, endpoint, &records);
            Ok(records.located)
        });
    }
    let failed: Vec<_> = stream::iter(lookups).buffered(CONCURRENT_READS).try_collect().await?;
    if !page.may_read_payloads() || rows.iter().all(|row| row.latest.contact.is_none()) {
        return Ok(());
    }
    let kept = service.kept_payloads(at, KEPT_PAYLOADS_PER_ROW * rows.len()).await?;
    let mut names: HashMap<ContactHash, Option<String>> = HashMap::new();
    let add = |names: &mut HashMap<_, _>, event: &QueuedEvent| {
        if let Some(contact) = event.contact {
            names.entry(contact.keyed(endpoint.config.contact_key)).or_insert_with(|| name(event));
        }
    };
    for event in failed.iter().flatten().map(|found| &found.event).chain(&kept) {
        add(&mut names, event);
    }
    let unnamed = rows.iter().filter(|row| row.latest.contact.is_some_and(|contact| !names.contains_key(&contact)));
    if sources == Sources::StoreAndArchive
        && let Some(latest_ms) = unnamed.map(|row| row.latest.at.0).max()
        && service.logs_payloads(&at.workspace).await?
    {
        for logged in archived_until(service, &at.workspace, latest_ms).await {
            add(&mut names, &logged.event);
        }
    }
    for row in rows {
        row.contact = row.latest.contact.and_then(|contact| names.get(&contact)?.clone());
    }
    Ok(())
}

/// The workspace's last events up to a time, with their payloads. Most events are sent as they arrive, so these are the events
/// of the attempts before that time. A read that fails only leaves names out.
///
/// Rejected: looking each event up by its id, which opens every file of the archive.
async fn archived_until(service: &Service, workspace: &WorkspaceId, at_ms: u64) -> Vec<event_log::LoggedEvent> {
    let query =
        EventQuery { until_ms: Some(at_ms + 1), with_payloads: true, limit: ARCHIVED_EVENTS, ..EventQuery::default() };
    match timeout(ARCHIVE_TIME_MAX, service.history(workspace).events(&query)).await {
        Ok(Ok(page)) => page.rows,
        _ => Vec::new(),
    }
}

async fn locate(
    service: &Service,
    at: &EndpointPath,
    events: Vec<(EventId, u64)>,
) -> Result<Vec<LocatedEvent>, Problem> {
    let deadline = service.clock.monotonic() + LOOKUP_TIME_MAX;
    let in_time = stream::iter(events).take_while(|_| future::ready(service.clock.monotonic() < deadline));
    let history = service.history(&at.workspace);
    let find = async |(event, seq): (EventId, u64)| history.locate_at(&at.endpoint, &event, seq).await;
    let found: Vec<_> = in_time.map(find).buffered(CONCURRENT_READS).try_collect().await?;
    Ok(found.into_iter().flatten().collect())
}
