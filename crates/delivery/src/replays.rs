//! Moves the events of replays into their lanes, a few in each round of maintenance. New events therefore never wait
//! behind thousands of old ones, and a replay can be cancelled.
//!
//! If a process ends between moving events and recording it, the next one examines the same events again. A dropped event
//! is moved only once. A delivered one may be sent twice, like any other after a crash.

use std::collections::BTreeSet;

use recadero_core::attempts::endpoint_status::EndpointStatus;
use recadero_core::ids::{EndpointId, EventId, Partition, WorkspaceId};
use recadero_core::observe::telemetry::TelemetryEvent;
use recadero_core::store::damage::{Omissions, StorePart};
use recadero_core::store::journal::REPLAY_BACKLOG_MAX;
use recadero_core::store::records::ResendFrom;
use recadero_core::store::replays::{Replay, ReplayState};
use recadero_core::store::{Result, StoreError};

use crate::components::Components;
use crate::partition_reads;
use crate::scheduler::Waker;

/// How many events of a replay are examined in a round.
const EVENTS_PER_ROUND: usize = 200;

/// Continues all replays of these partitions, and passes over those that fail.
pub async fn advance(
    components: &Components,
    waker: &Waker,
    partitions: &[Partition],
    partition_count: u16,
) -> Result<()> {
    let Components { store, telemetry, .. } = components;
    let omissions = Omissions::new(telemetry, "replay");
    let replaying =
        partition_reads::read(&**store, &omissions, partitions, |it| *it, |some| store.replaying(some)).await?;
    let endpoints: Vec<_> = replaying.into_iter().flat_map(|(_, endpoints)| endpoints).collect();
    // A store that has just stopped answering must not cost a timeout for each replay.
    let mut unavailable_groups = BTreeSet::new();
    for (workspace, endpoint) in endpoints {
        let group = store.call_group(Partition::of(&workspace, partition_count));
        if unavailable_groups.contains(&group) {
            continue;
        }
        let result = advance_one(components, waker, &workspace, &endpoint).await;
        // The next round continues after other errors, such as a full store.
        if let Err(StoreError::Unavailable(_)) =
            omissions.unless_damaged(result, || StorePart::Endpoint(workspace, endpoint))
        {
            unavailable_groups.insert(group);
        }
    }
    Ok(())
}

async fn advance_one(
    components: &Components,
    waker: &Waker,
    workspace: &WorkspaceId,
    endpoint: &EndpointId,
) -> Result<()> {
    let store = &components.store;
    let replay = store.replay(workspace, endpoint).await?;
    let Some(replay) = replay.filter(|replay| replay.state == ReplayState::Running && !replay.filter.archive) else {
        return Ok(());
    };
    let Some(state) = store.endpoint(workspace, endpoint).await? else { return Ok(()) };
    if state.status() != EndpointStatus::Enabled || state.backlog_events > REPLAY_BACKLOG_MAX {
        return Ok(());
    }
    let events = store.resendable(workspace, endpoint, replay.after, EVENTS_PER_ROUND).await?;
    let last_seq = events.last().map_or(replay.until, |last| last.seq);
    let is_over = events.len() < EVENTS_PER_ROUND || last_seq >= replay.until;
    let mut selected: Vec<_> =
        events.iter().filter(|event| event.seq <= replay.until && replay.filter.matches(event)).collect();
    // An event that was resent earlier is stored once for each copy, and is moved once. If a copy was dropped, that one is
    // moved, so that it leaves the dropped list.
    let dropped: BTreeSet<_> =
        selected.iter().filter(|event| event.dropped.is_some()).map(|event| event.id.clone()).collect();
    let mut seen = BTreeSet::new();
    selected.retain(|event| seen.insert(event.id.clone()));
    let mut moved = BTreeSet::new();
    // Events of different sources need different calls, which keep their order.
    for events in selected.chunk_by(|one, other| dropped.contains(&one.id) == dropped.contains(&other.id)) {
        let from = if dropped.contains(&events[0].id) { ResendFrom::Dropped } else { ResendFrom::Kept };
        let ids: Vec<EventId> = events.iter().map(|event| event.id.clone()).collect();
        let resent = store.resend(workspace, endpoint, from, &ids).await?;
        waker.notify_ready(resent.ready);
        moved.extend(ids.into_iter().zip(resent.done).filter_map(|(id, done)| done.then_some(id)));
    }
    let count = moved.len() as u64;
    if count > 0 {
        components.telemetry.emit(&TelemetryEvent::Resent { workspace, endpoint, count, event_id: None });
    }
    let state = if is_over { ReplayState::Done } else { ReplayState::Running };
    let (version, resent, after) = (replay.version + 1, replay.resent + count, last_seq);
    // If it was cancelled in the meantime, the version is no longer the next one.
    store.put_replay(workspace, endpoint, &Replay { version, state, resent, after, ..replay }).await?;
    Ok(())
}
