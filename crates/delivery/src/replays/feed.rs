//! The steps of one replay from the store.
//!
//! The [pacer](recadero_core::store::replays::pacer) says how many events a step adds. Some events cannot wait for that: each
//! delivery deletes a kept payload, and a dropped event expires. A feed reads ahead to find them. It adds them, and all before
//! them, until the backlog is at its ceiling.
//!
//! If a process ends between moving events and recording it, the next one examines the same events again. A dropped event
//! is moved only once. A delivered one may be sent twice, like any other after a crash.

use std::collections::VecDeque;
use std::time::Duration;

use recadero_core::attempts::endpoint_status::EndpointStatus;
use recadero_core::ids::{EndpointId, EventId, WorkspaceId};
use recadero_core::observe::telemetry::TelemetryEvent;
use recadero_core::process::clock::millis;
use recadero_core::store::Result;
use recadero_core::store::journal::{REPLAY_BACKLOG_MAX, replay_room};
use recadero_core::store::records::{Endpoint, ResendFrom};
use recadero_core::store::replays::pacer::{ReplayPacer, expiry_margin_ms, is_small};
use recadero_core::store::replays::{Replay, ReplayState};
use tokio::time::Instant;

use super::Replays;

/// The events that one call reads, and that one step adds.
const STEP_EVENTS_MAX: usize = 200;

/// How many events a feed reads ahead. No more could be in the lanes.
const UPCOMING_EVENTS: usize = REPLAY_BACKLOG_MAX as usize + STEP_EVENTS_MAX;

/// The time for each urgent event beyond half of the backlog's limit, where live events may make the limit drop it.
const URGENT_EVENT_TIME: Duration = Duration::from_millis(10);

/// The pause after a step. It doubles while the endpoint has no room.
const PAUSE_MIN: Duration = Duration::from_millis(100);
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// What a process knows about a running replay.
pub struct Feed {
    /// When the next step is due.
    pub due_at: Instant,
    pause: Duration,
    began_at: Instant,
    pacer: ReplayPacer,
    /// When urgent events may exceed that half again.
    urgent_at: Instant,
    /// The version of the replay for which the events below were read.
    version: u64,
    upcoming: VecDeque<Upcoming>,
    /// The number of the last event that was read, and whether no further one belongs to the replay.
    read_until: u64,
    has_read_all: bool,
}

/// A selected event that has not been added yet.
struct Upcoming {
    seq: u64,
    id: EventId,
    from: ResendFrom,
    /// From when it is urgent, in Unix milliseconds.
    urgent_ms: u64,
}

impl Feed {
    pub fn new() -> Self {
        let now = Instant::now();
        Self {
            due_at: now,
            pause: PAUSE_MIN,
            began_at: now,
            pacer: ReplayPacer::default(),
            urgent_at: now,
            version: 0,
            upcoming: VecDeque::new(),
            read_until: 0,
            has_read_all: false,
        }
    }

    /// Adds the events for which there is room. Returns whether the replay goes on. After an error, the feed is of no use.
    pub async fn step(&mut self, replays: &Replays, workspace: &WorkspaceId, id: &EndpointId) -> Result<bool> {
        let store = &replays.components.store;
        let replay = store.replay(workspace, id).await?;
        let Some(replay) = replay.filter(|replay| replay.state == ReplayState::Running && !replay.filter.archive)
        else {
            return Ok(false);
        };
        let Some(endpoint) = store.endpoint(workspace, id).await? else { return Ok(false) };
        if endpoint.status() != EndpointStatus::Enabled || endpoint.spill.is_some() {
            return Ok(false);
        }
        if replay.version != self.version {
            // The replay is new, or another process has advanced it.
            *self = Self { version: replay.version, read_until: replay.after, ..Self::new() };
        }
        let (window_max, _) = replay_room(&replays.limits);
        let room = self.pacer.room(&endpoint, self.began_at.elapsed(), window_max) as usize;
        if endpoint.backlog_events > REPLAY_BACKLOG_MAX {
            self.wait();
            return Ok(true);
        }

        self.read_ahead(replays, workspace, &endpoint, &replay).await?;
        let mut urgent = self.urgent_events(&replay, replays.components.clock.unix_ms());
        if Instant::now() < self.urgent_at {
            urgent = urgent.min(window_max.saturating_sub(endpoint.backlog_events) as usize);
        } else {
            self.urgent_at = Instant::now() + URGENT_EVENT_TIME * urgent.min(STEP_EVENTS_MAX) as u32;
        }
        let wanted = room.max(urgent);
        let count = wanted.min(STEP_EVENTS_MAX).min(self.upcoming.len());
        let events: Vec<Upcoming> = self.upcoming.drain(..count).collect();
        let after = self.upcoming.front().map_or(self.read_until, |next| next.seq - 1);
        let is_over = self.has_read_all && self.upcoming.is_empty();
        if after == replay.after && !is_over {
            self.wait();
            return Ok(true);
        }

        let Some(resent) = resend(replays, workspace, id, &events).await? else { return Ok(false) };
        self.pacer.record_step(resent);
        self.version += 1;
        self.pause = PAUSE_MIN;
        self.due_at = if wanted > count && count > 0 { Instant::now() } else { Instant::now() + PAUSE_MIN };
        let mut next = Replay { version: self.version, resent: replay.resent + resent, after, ..replay };
        if is_over {
            next = next.after_the_store();
        }
        // If it was cancelled in the meantime, the version is no longer the next one.
        Ok(store.put_replay(workspace, id, &next).await? && !is_over)
    }

    fn wait(&mut self) {
        self.due_at = Instant::now() + self.pause;
        self.pause = PAUSE_MAX.min(2 * self.pause);
    }

    async fn read_ahead(
        &mut self,
        replays: &Replays,
        workspace: &WorkspaceId,
        endpoint: &Endpoint,
        replay: &Replay,
    ) -> Result<()> {
        let (id, retention) = (&endpoint.id, endpoint.rules.dropped_retention);
        let patience_ms = millis(retention).saturating_sub(expiry_margin_ms(retention));
        for _ in 0..UPCOMING_EVENTS / STEP_EVENTS_MAX {
            if self.has_read_all || self.upcoming.len() >= UPCOMING_EVENTS {
                break;
            }
            let copies =
                replays.components.store.stored_copies(workspace, id, self.read_until, STEP_EVENTS_MAX).await?;
            self.read_until = copies.last().map_or(replay.until, |last| last.event.seq);
            self.has_read_all = copies.len() < STEP_EVENTS_MAX || self.read_until >= replay.until;
            for event in copies.into_iter().map(|copy| copy.event).filter(|event| event.seq <= replay.until) {
                let Some(from) = replay.selection.source_of(&replay.filter, &event) else { continue };
                let urgent_ms = event.dropped.map_or(0, |(_, dropped_ms)| dropped_ms + patience_ms);
                self.upcoming.push_back(Upcoming { seq: event.seq, id: event.id, from, urgent_ms });
            }
        }
        Ok(())
    }

    /// How many of the next events do not wait for the pacer.
    fn urgent_events(&self, replay: &Replay, now_ms: u64) -> usize {
        let last = self.upcoming.iter().rposition(|event| is_small(replay) || event.urgent_ms <= now_ms);
        last.map_or(0, |last| last + 1)
    }
}

/// Adds events to their lanes. Returns how many of them the store still had, or `None` if the endpoint has begun to spill.
async fn resend(
    replays: &Replays,
    workspace: &WorkspaceId,
    endpoint: &EndpointId,
    events: &[Upcoming],
) -> Result<Option<u64>> {
    let mut count = 0;
    // Events of different sources need different calls, which keep their order.
    for events in events.chunk_by(|one, other| one.from == other.from) {
        let ids: Vec<EventId> = events.iter().map(|event| event.id.clone()).collect();
        let resent = replays.components.store.resend(workspace, endpoint, events[0].from, &ids).await?;
        if resent.is_spilled {
            return Ok(None);
        }
        replays.waker.notify_ready(resent.ready);
        count += resent.done.into_iter().filter(|done| *done).count() as u64;
    }
    if count > 0 {
        replays.components.telemetry.emit(&TelemetryEvent::Resent { workspace, endpoint, count, event_id: None });
    }
    Ok(Some(count))
}
