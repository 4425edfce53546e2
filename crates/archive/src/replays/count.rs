//! Counts the events of a replay, with the same selection as its steps.

use recadero_core::ids::EndpointId;
use recadero_core::store::archive::{Counted, Lack};
use recadero_core::store::replays::ReplayFilter;

use super::{missed, select};
use crate::entries::Key;
use crate::error::Result;
use crate::view::{SEARCH_TIME_MAX, View};

/// The events and the bytes that a count holds at a time.
const EVENTS_AT_ONCE: u64 = 2_000;
const BYTES_AT_ONCE: u64 = 8 << 20;

/// The number of events after which a count stops.
const EXAMINED_MAX: usize = 200_000;

/// If there are too many events to examine, this assumes that as many of the others match, and says so.
pub async fn count(view: View<'_>, endpoint: &EndpointId, filter: &ReplayFilter) -> Result<Counted> {
    let mut events = 0;
    let mut examined = 0;
    let mut after = 0;
    while examined == 0 || examined < EXAMINED_MAX && view.began_at.elapsed() < SEARCH_TIME_MAX {
        let has_more = if filter.missed {
            let size = (EVENTS_AT_ONCE, BYTES_AT_ONCE);
            let (batch, examined_now) = missed::select(&view, endpoint, filter, (after, u64::MAX), size).await?;
            events += batch.events.len() as u64;
            examined += examined_now;
            after = batch.after;
            batch.has_more
        } else {
            let selected = select(&view, endpoint, filter, after, EVENTS_AT_ONCE).await?;
            events +=
                selected.entries.iter().filter(|(queued, _)| view.privacy.keeps_payload(queued.at_ms)).count() as u64;
            examined += selected.examined;
            after = selected.examined_until;
            selected.has_more
        };
        if !has_more {
            let lacks = if view.skipped_periods.has_any() { vec![Lack::Unreadable] } else { Vec::new() };
            return Ok(Counted { events, lacks });
        }
    }
    let keys = match filter.contact {
        _ if !filter.missed => Key::queued(view.workspace, endpoint),
        Some(contact) => Key::events_of(view.workspace, contact),
        None => Key::events(view.workspace),
    };
    let others = view.estimate(keys.above(after), filter.period()).await?;
    Ok(Counted { events: events + others * events / examined as u64, lacks: vec![Lack::NotCounted] })
}
