//! Finds the endpoints that got the events of a page, and what became of each event there.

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
    let lookup = |(_, event): &(u64, QueuedEvent)| Lookup {
        keys: Key::ids(view.workspace, &event.id).range(),
        period: event.at_ms..event.at_ms.saturating_add(span_ms),
    };
    let is_no_attempt = |id: &Entry| Kind::of(&id.target()) != Kind::Attempt;
    // This leaves room for other events with the same id.
    let entries_max = deliveries_max.saturating_mul(4);
    let batches = in_batches(events.iter().map(lookup).collect());
    let ids = view.look_up_some(batches, is_no_attempt, entries_max).await?;
    let late = late_recipients(view, &events, u64::MAX).await?;

    let mut logged = Vec::new();
    let mut recipients = Vec::new();
    let mut indexes = Vec::new();
    for (index, (position, event)) in events.into_iter().enumerate() {
        let pointers = ids.range(Key::ids(view.workspace, &event.id).range()).map(|(_, id)| id);
        let pointers = pointers.chain(late.get(&event.id).into_iter().flatten());
        let queued = first_queued(pointers, position, event.at_ms)?;
        let has_more_deliveries = queued.len() > deliveries_max;
        for entry in queued.into_values().take(deliveries_max) {
            recipients.push(Queued::of(&entry, event.id.clone()));
            indexes.push(index);
        }
        logged.push(LoggedEvent { event, deliveries: Vec::new(), has_more_deliveries });
    }
    for (index, delivery) in indexes.into_iter().zip(states(view, &recipients).await?) {
        logged[index].deliveries.push(delivery);
    }
    if breadth == Breadth::Listed {
        logged.iter_mut().for_each(LoggedEvent::shorten);
    }
    Ok(logged)
}

/// The entries that point to where replays of missed events have queued these before `until_ms`.
pub async fn late_recipients(
    view: &View<'_>,
    events: &[(u64, QueuedEvent)],
    until_ms: u64,
) -> Result<BTreeMap<EventId, Vec<Entry>>> {
    let Some(since_ms) = events.iter().map(|(_, event)| event.at_ms).min() else { return Ok(BTreeMap::new()) };
    // Few workspaces have any.
    if view.scan(Key::late(view.workspace).range(), since_ms..until_ms).await?.next().await?.is_none() {
        return Ok(BTreeMap::new());
    }
    let keys_of = |event: &QueuedEvent| Key::late_of(view.workspace, &event.id).range();
    let lookups = events.iter().map(|(_, event)| Lookup { keys: keys_of(event), period: since_ms..until_ms }).collect();
    let found = view.look_up(in_batches(lookups)).await?;
    let entries_of = |event: &QueuedEvent| found.range(keys_of(event)).map(|(_, entry)| entry.clone()).collect();
    Ok(events.iter().map(|(_, event)| (event.id.clone(), entries_of(event))).collect())
}

/// Where the event at a position was queued first for each endpoint, from the entries of its id.
fn first_queued<'e>(
    pointers: impl Iterator<Item = &'e Entry>,
    position: u64,
    received_ms: u64,
) -> Result<BTreeMap<EndpointId, Entry>> {
    let mut queued = BTreeMap::new();
    let mut positions = position..u64::MAX;
    for pointer in pointers {
        let target = Entry { key: pointer.target(), ..pointer.clone() };
        let found_at = position_of(&target.key);
        let is_own = match pointer.received_ms()? {
            Some(of_missed_ms) => of_missed_ms == received_ms,
            None => positions.contains(&found_at),
        };
        match Kind::of(&target.key) {
            // The keys of events come first. What follows the next one with this id belongs to that.
            Kind::Event if found_at > position => positions.end = positions.end.min(found_at),
            Kind::Queued if is_own => {
                queued.entry(EndpointId::trusted(target.endpoint())).or_insert(target);
            }
            _ => {}
        }
    }
    Ok(queued)
}
