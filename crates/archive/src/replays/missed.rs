//! Finds the events that an endpoint wants today, and that were not routed to it.
//!
//! The store records each event that such a replay appends as routed to the endpoint, so the next one leaves it out. An
//! event whose copy was withdrawn by a stop, or discarded, is missed again. It keeps its number, and gets a further copy.

use std::collections::{BTreeMap, BTreeSet};

use recadero_core::events::event::Event;
use recadero_core::ids::{EndpointId, EventId};
use recadero_core::reporting::notice::DropReason;
use recadero_core::routing::route::RoutingTable;
use recadero_core::store::history::EventState;
use recadero_core::store::queued_event::QueuedEvent;
use recadero_core::store::replays::ReplayFilter;

use super::{Batch, Found};
use crate::entries::{Key, position_of};
use crate::error::Result;
use crate::event_log::late_recipients;
use crate::states::{Queued, last_known_states};
use crate::table::{Direction, Entry};
use crate::view::{Lookup, View, Walk, Wanted, in_batches};

/// The parts of an event are looked for during this time, and among so many later events of the endpoint.
const PARTS_SPAN_MS: u64 = 10 * 60 * 1000;
const OVERTAKING_EVENTS_MAX: usize = 256;

/// Reads the next ones behind the position `after`, up to a number and a size, and says how many events it has examined. What
/// replays have queued from `requested_ms` on is this one's own work.
pub async fn select(
    view: &View<'_>,
    endpoint: &EndpointId,
    filter: &ReplayFilter,
    (after, requested_ms): (u64, u64),
    (events_max, bytes_max): (u64, u64),
) -> Result<(Batch, usize)> {
    let archive = view.archive;
    let mut routing = archive.parts.store.routing(view.workspace).await?;
    routing.routes.retain(|route| route.endpoint == *endpoint);
    let routing = RoutingTable::new(routing, &archive.parts.event_types);
    let is_wanted = |queued: &QueuedEvent| {
        let QueuedEvent { id, event_type, contact, body, .. } = queued.clone();
        let event = Event { id, event_type, workspace: view.workspace.clone(), contact, traceparent: None, body };
        !event.body.is_empty()
            && !filter.is_recalled(&event.event_type, queued.at_ms)
            && (filter.event_types.is_empty() || filter.event_types.contains(&event.event_type))
            && routing.lane_count(&event, archive.plans.of(&event.event_type)) > 0
    };
    let wanted = Wanted {
        direction: Direction::Forward,
        positions: after + 1..u64::MAX,
        period: filter.period(),
        contact: filter.contact,
        with_payloads: true,
    };
    let mut walk = Walk::new(view, wanted);
    let mut batch = Batch { events: Vec::new(), after, has_more: false };
    let mut fitting = Vec::new();
    let mut bytes = 0;
    while !batch.has_more
        && let Some(examined) = walk.next().await?
    {
        if let Some(event) = examined.event
            && is_wanted(&event)
        {
            bytes += event.body.len() as u64;
            if bytes > bytes_max && !fitting.is_empty() {
                batch.has_more = true;
                break;
            }
            fitting.push((examined.position, event));
        }
        batch.after = examined.position;
        batch.has_more = fitting.len() as u64 >= events_max || walk.is_spent();
    }
    let routed = routed(view, endpoint, &fitting, requested_ms).await?;
    let withdrawn = withdrawn_numbers(view, routed.by_replays).await?;
    for (position, event) in fitting {
        let event = match withdrawn.get(&position) {
            Some(&seq) => QueuedEvent { original_seq: Some(seq), resend: true, ..event },
            None if routed.positions.contains(&position) => continue,
            None => QueuedEvent { original_seq: Some(0), ..event },
        };
        batch.events.push(Found { event, dropped: None, after: position });
    }
    Ok((batch, walk.examined))
}

/// The events that an endpoint got.
#[derive(Default)]
struct Routed {
    positions: BTreeSet<u64>,
    /// Those that it got from earlier replays, by their positions.
    by_replays: BTreeMap<u64, Queued>,
}

/// The numbers of those events whose last copies were withdrawn or discarded, by their positions.
async fn withdrawn_numbers(view: &View<'_>, by_replays: BTreeMap<u64, Queued>) -> Result<BTreeMap<u64, u64>> {
    let mut withdrawn = BTreeMap::new();
    let (positions, queued): (Vec<u64>, Vec<Queued>) = by_replays.into_iter().unzip();
    let deliveries = last_known_states(view, &queued).await?;
    for ((position, queued), delivery) in positions.into_iter().zip(queued).zip(deliveries) {
        if let Some((EventState::Dropped(DropReason::Discarded), _)) = delivery.state {
            withdrawn.insert(position, queued.seq);
        }
    }
    Ok(withdrawn)
}

/// Finds those events that the endpoint got, when they were published or from an earlier replay.
async fn routed(
    view: &View<'_>,
    endpoint: &EndpointId,
    events: &[(u64, QueuedEvent)],
    requested_ms: u64,
) -> Result<Routed> {
    let mut routed = Routed::default();
    let Some((last_position, _)) = events.last() else { return Ok(routed) };
    let since_ms = events.iter().map(|(_, event)| event.at_ms).fold(u64::MAX, u64::min);
    let until_ms = events.iter().map(|(_, event)| event.at_ms).fold(0, u64::max) + PARTS_SPAN_MS;
    // A later file can have a further part of these events only if it is not plain.
    let mut files = view.files.to_vec();
    files.retain(|file| file.label.positions.start() <= last_position || !file.label.is_plain);
    let mut queued = view.scan_files(files, Key::queued(view.workspace, endpoint).range(), since_ms..until_ms).await?;
    let mut queued_at: BTreeMap<EventId, BTreeSet<u64>> = BTreeMap::new();
    let mut later = 0;
    while later < OVERTAKING_EVENTS_MAX
        && let Some(entry) = queued.next().await?
    {
        later += usize::from(position_of(&entry.key) > *last_position);
        if entry.received_ms()?.is_none() {
            queued_at.entry(entry.event()?.id).or_default().insert(position_of(&entry.key));
        }
    }

    let late = late_recipients(view, events, requested_ms.saturating_add(1)).await?;
    let mut in_doubt = Vec::new();
    for (position, event) in events {
        for pointer in late.get(&event.id).into_iter().flatten() {
            // Earlier releases have not recorded which event with the id they queued.
            let is_own = pointer.received_ms()?.map_or(pointer.at_ms >= event.at_ms, |at_ms| at_ms == event.at_ms);
            let target = Entry { key: pointer.target(), ..pointer.clone() };
            if is_own && target.endpoint() == endpoint.as_str() {
                routed.positions.insert(*position);
                routed.by_replays.entry(*position).or_insert_with(|| Queued::of(&target, event.id.clone()));
            }
        }
        let Some(&next) = queued_at.get(&event.id).and_then(|positions| positions.range(position..).next()) else {
            continue;
        };
        if next == *position {
            routed.positions.insert(next);
        } else {
            in_doubt.push((*position, next, Key::id(view.workspace, &event.id, None).range()));
        }
    }

    // What was queued behind an event is a further part of it, unless another event with its id has come in between.
    let lookups =
        in_doubt.iter().map(|(_, _, keys)| Lookup { keys: keys.clone(), period: since_ms..until_ms }).collect();
    let with_ids = view.look_up(in_batches(lookups)).await?;
    for (position, next, keys) in in_doubt {
        if !with_ids.range(keys).any(|(key, _)| (position + 1..=next).contains(&position_of(key))) {
            routed.positions.insert(position);
        }
    }
    Ok(routed)
}
