//! Finds the copies that were resent before storage format 7. The store knows those that wait, and the attempts of the
//! others lead from an event's id to their numbers.

use std::collections::BTreeMap;

use bytes::Bytes;
use recadero_core::ids::EndpointId;
use recadero_core::store::replays::COPY_IDS_MAX;

use super::{Queued, Trail};
use crate::entries::{Key, Kind, position_of};
use crate::error::Result;
use crate::view::{Lookup, View, in_batches};

/// The number of an event's latest attempts at an endpoint that are examined, and of the entries that lead to them.
const ATTEMPTS_MAX: usize = 64;
const ENTRIES_MAX: usize = 1_000;

/// Adds the numbers of such copies to the trails that may lack some. No event is older than `since_ms`.
pub(super) async fn follow(view: &View<'_>, trails: &mut [Trail<'_>], since_ms: u64) -> Result<()> {
    let trails: Vec<_> = trails.iter_mut().filter(|trail| trail.may_lack_copies && !trail.is_delivered()).collect();
    let ids_of = |queued: &Queued| Key::id(view.workspace, &queued.id, Some(&queued.endpoint)).range();
    let lookups =
        trails.iter().map(|trail| Lookup { keys: ids_of(trail.queued), period: since_ms..u64::MAX }).collect();
    let ids = view.look_up_some(in_batches(lookups), |_| true, ENTRIES_MAX).await?;

    let mut batches: BTreeMap<&EndpointId, Vec<Lookup>> = BTreeMap::new();
    let mut searches = Vec::new();
    for trail in trails {
        let queued = trail.queued;
        // No copy was attempted before the event first ended.
        let ended_ms = trail.facts.iter().find(|fact| fact.state.is_some()).map_or(0, |fact| fact.at_ms);
        let later =
            ids.range(ids_of(queued)).filter(|(_, id)| id.at_ms >= ended_ms || Kind::of(&id.target()) == Kind::Queued);
        let keys = own_attempts(later.map(|(_, id)| id.target()).collect(), queued.position);
        for key in &keys {
            let keys = key.clone()..[&key[..], &[0]].concat().into();
            batches.entry(&queued.endpoint).or_default().push(Lookup { keys, period: since_ms..u64::MAX });
        }
        searches.push((trail, keys));
    }
    let attempts = view.look_up(batches.into_values().collect()).await?;
    for (trail, keys) in searches {
        for entry in keys.iter().filter_map(|key| attempts.get(key)) {
            let seq = entry.attempt()?.seq;
            if seq > trail.queued.seq {
                trail.follow(seq, entry.at_ms);
            }
        }
    }
    Ok(())
}

/// Adds the numbers of such copies that wait at an endpoint.
pub(super) async fn follow_waiting(
    view: &View<'_>,
    endpoint: &EndpointId,
    trails: &mut [&mut Trail<'_>],
) -> Result<()> {
    let ids: Vec<_> =
        trails.iter().filter(|trail| trail.may_lack_copies).map(|trail| trail.queued.id.clone()).collect();
    for ids in ids.chunks(COPY_IDS_MAX) {
        for copy in view.archive.parts.store.waiting_copies(view.workspace, endpoint, ids).await? {
            for trail in trails.iter_mut().filter(|trail| trail.queued.id == copy.event.id) {
                if copy.first_seq().is_none_or(|first_seq| first_seq == trail.queued.seq) {
                    trail.follow(copy.event.seq, copy.event.received_ms);
                }
            }
        }
    }
    Ok(())
}

/// Of the keys that an endpoint has for an id, the newest attempts between a position and the next event with that id.
fn own_attempts(mut keys: Vec<Bytes>, position: u64) -> Vec<Bytes> {
    let queued = keys.iter().filter(|key| Kind::of(key) == Kind::Queued).map(|key| position_of(key));
    let until = queued.filter(|later| *later > position).min().unwrap_or(u64::MAX);
    keys.retain(|key| Kind::of(key) == Kind::Attempt && (position..until).contains(&position_of(key)));
    keys.truncate(ATTEMPTS_MAX);
    keys
}
