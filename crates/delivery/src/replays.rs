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
use recadero_core::store::replays::{Replay, ReplayState};
use recadero_core::store::{Result, StoreError};

use crate::components::Components;
use crate::partition_reads;
use crate::scheduler::Waker;

/// How many events of a replay are examined in a round.
const EVENTS_PER_ROUND: usize = 200;

/// Continues all replays of these partitions, and skips those that fail.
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
    let mut selected = Vec::new();
    for event in events.into_iter().filter(|event| event.seq <= replay.until) {
        if let Some(from) = replay.selection.source_of(&replay.filter, &event) {
            selected.push((from, event.id));
        }
    }
    let mut count = 0;
    // Events of different sources need different calls, which keep their order.
    for events in selected.chunk_by(|one, other| one.0 == other.0) {
        let ids: Vec<EventId> = events.iter().map(|(_, id)| id.clone()).collect();
        let resent = store.resend(workspace, endpoint, events[0].0, &ids).await?;
        waker.notify_ready(resent.ready);
        count += resent.done.into_iter().filter(|done| *done).count() as u64;
    }
    if count > 0 {
        components.telemetry.emit(&TelemetryEvent::Resent { workspace, endpoint, count, event_id: None });
    }
    let mut next = Replay { version: replay.version + 1, resent: replay.resent + count, after: last_seq, ..replay };
    if is_over {
        next = next.after_the_store();
    }
    // If it was cancelled in the meantime, the version is no longer the next one.
    store.put_replay(workspace, endpoint, &next).await?;
    Ok(())
}
