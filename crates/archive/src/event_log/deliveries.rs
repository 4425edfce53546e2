//! Finds the endpoints that got the events of a page, and what became of each event there.
//!
//! Recipients are stored in the order of their events, so a page reads neighbouring blocks. The index of ids is needed only for
//! events from before storage format 7, and for those with so many endpoints that they were appended in parts.

use std::collections::BTreeMap;

use recadero_core::ids::{EndpointId, EventId};
use recadero_core::store::event_log::LoggedEvent;
use recadero_core::store::queued_event::QueuedEvent;

use crate::entries::{Key, Kind, position_of};
use crate::error::Result;
use crate::states::{Queued, states};
use crate::table::Entry;
use crate::view::{Lookup, View, in_batches};

/// The time after an event in which a list looks for its other parts.
const NEARBY_MS: u64 = 60_000;

/// The number of deliveries that a page examines, to list those that have failed. Its events get equal shares.
const EXAMINED_DELIVERIES_MAX: usize = 50_000;

/// How many deliveries of an event are returned.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Breadth {
    Listed,
    All,
}

/// Completes events, each of which comes with its position.
pub async fn with_deliveries(
    view: &View<'_>,
    events: Vec<(u64, QueuedEvent)>,
    breadth: Breadth,
) -> Result<Vec<LoggedEvent>> {
    let (deliveries_max, span_ms) = match breadth {
        Breadth::Listed => (EXAMINED_DELIVERIES_MAX / events.len().max(1), NEARBY_MS),
        Breadth::All => (usize::MAX, u64::MAX),
    };
    let mut of_whole = recipients_of_whole(view, &events).await?;
    let mut lookups = Vec::new();
    for (_, event) in events.iter().filter(|(position, _)| !of_whole.contains_key(position)) {
        let period = event.at_ms..event.at_ms.saturating_add(span_ms);
        lookups.push(Lookup { keys: Key::ids(view.workspace, &event.id).range(), period });
    }
    let is_no_attempt = |id: &Entry| Kind::of(&id.target()) != Kind::Attempt;
    // This leaves room for other events with the same id.
    let entries_max = deliveries_max.saturating_mul(4);
    let ids = view.look_up_some(in_batches(lookups), is_no_attempt, entries_max).await?;
    let late = late_recipients(view, &events, u64::MAX).await?;

    let mut logged = Vec::new();
    let mut recipients = Vec::new();
    let mut indexes = Vec::new();
    for (index, (position, event)) in events.into_iter().enumerate() {
        let mut pointers = Vec::new();
        if !of_whole.contains_key(&position) {
            pointers.extend(ids.range(Key::ids(view.workspace, &event.id).range()).map(|(_, id)| id));
        }
        pointers.extend(late.get(&event.id).into_iter().flatten());
        let mut queued = first_queued(pointers.into_iter(), position, &event)?;
        for (endpoint, seq) in of_whole.remove(&position).unwrap_or_default() {
            queued
                .insert(endpoint.clone(), Queued { endpoint, seq, id: event.id.clone(), position, at_ms: event.at_ms });
        }
        let has_more_deliveries = queued.len() > deliveries_max;
        for recipient in queued.into_values().take(deliveries_max) {
            recipients.push(recipient);
            indexes.push(index);
        }
        logged.push(LoggedEvent { event, deliveries: Vec::new(), has_more_deliveries, is_incomplete: false });
    }
    for (index, delivery) in indexes.into_iter().zip(states(view, &recipients).await?) {
        logged[index].deliveries.push(delivery);
    }
    if breadth == Breadth::Listed {
        logged.iter_mut().for_each(LoggedEvent::shorten);
    }
    for logged in &mut logged {
        logged.is_incomplete = view.skipped_periods.has_any_since(logged.event.at_ms);
    }
    Ok(logged)
}

/// The endpoints and numbers of the events that were appended in one part, by their positions, as far as the files list them.
async fn recipients_of_whole(
    view: &View<'_>,
    events: &[(u64, QueuedEvent)],
) -> Result<BTreeMap<u64, Vec<(EndpointId, u64)>>> {
    let since_ms = events.iter().map(|(_, event)| event.at_ms).fold(u64::MAX, u64::min);
    let parts_of = |event: &QueuedEvent| Key::further_parts(view.workspace, &event.id).range();
    let lookups =
        events.iter().map(|(_, event)| Lookup { keys: parts_of(event), period: since_ms..u64::MAX }).collect();
    let parts = view.revisions().look_up(vec![lookups]).await?;

    let mut lookups = Vec::new();
    for (position, event) in events {
        if parts.range(parts_of(event)).next().is_none() {
            let keys = Key::recipients(view.workspace).number(*position).range();
            lookups.push(Lookup { keys, period: event.at_ms..event.at_ms + 1 });
        }
    }
    let own_files = view.near(&events.iter().map(|(position, _)| *position).collect(), 0);
    let found = own_files.look_up(vec![lookups]).await?;
    found.values().map(|entry| Ok((position_of(&entry.key), entry.recipients()?))).collect()
}

/// The entries that point to where replays of missed events have queued these before `until_ms`.
pub async fn late_recipients(
    view: &View<'_>,
    events: &[(u64, QueuedEvent)],
    until_ms: u64,
) -> Result<BTreeMap<EventId, Vec<Entry>>> {
    let Some(since_ms) = events.iter().map(|(_, event)| event.at_ms).min() else { return Ok(BTreeMap::new()) };
    let keys_of = |QueuedEvent { id, at_ms, .. }: &QueuedEvent| {
        [Key::late_of(view.workspace, id).range(), Key::late_by_time(view.workspace, *at_ms, id).range()]
    };
    let mut lookups = Vec::new();
    for (_, event) in events {
        lookups.extend(keys_of(event).map(|keys| Lookup { keys, period: since_ms..until_ms }));
    }
    let found = view.revisions().look_up(vec![lookups]).await?;
    let mut late: BTreeMap<EventId, Vec<Entry>> = BTreeMap::new();
    for (_, event) in events {
        for keys in keys_of(event) {
            late.entry(event.id.clone()).or_default().extend(found.range(keys).map(|(_, entry)| entry.clone()));
        }
    }
    Ok(late)
}

/// Where the event at a position was queued first for each endpoint, from the entries of its id.
fn first_queued<'e>(
    pointers: impl Iterator<Item = &'e Entry>,
    position: u64,
    event: &QueuedEvent,
) -> Result<BTreeMap<EndpointId, Queued>> {
    let mut queued = BTreeMap::new();
    let mut positions = position..u64::MAX;
    for pointer in pointers {
        let target = Entry { key: pointer.target(), ..pointer.clone() };
        let found_at = position_of(&target.key);
        let is_own = match pointer.received_ms()? {
            Some(of_missed_ms) => of_missed_ms == event.at_ms,
            None => positions.contains(&found_at),
        };
        match Kind::of(&target.key) {
            // The keys of events come first. What follows the next one with this id belongs to that.
            Kind::Event if found_at > position => positions.end = positions.end.min(found_at),
            Kind::Queued if is_own => {
                queued
                    .entry(EndpointId::trusted(target.endpoint()))
                    .or_insert_with(|| Queued::of(&target, event.id.clone()));
            }
            _ => {}
        }
    }
    Ok(queued)
}
