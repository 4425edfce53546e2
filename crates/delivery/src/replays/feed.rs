//! The steps of one replay.
//!
//! A step counts the copies that have ended, and adds as many events as the [pacer](recadero_core::store::replays::pacer) has room
//! for. There is one exception: events that their source is about to delete do not wait for room, or they could not be sent at all.

use std::time::Duration;

use recadero_core::attempts::endpoint_status::EndpointStatus;
use recadero_core::flow::keyed_permits::KeyedPermits;
use recadero_core::ids::{EndpointId, Partition, WorkspaceId};
use recadero_core::observe::telemetry::TelemetryEvent;
use recadero_core::store::Result;
use recadero_core::store::journal::{REPLAY_BACKLOG_MAX, replay_room};
use recadero_core::store::records::Endpoint;
use recadero_core::store::replays::pacer::ReplayPacer;
use recadero_core::store::replays::source::{ReplaySource, STEP_EVENTS_MAX, Step, Stepped};
use recadero_core::store::replays::{Replay, ReplayState};
use tokio::time::Instant;

use super::stored::StoredSource;
use super::{Replays, Server};

/// The pause after a step. It doubles while nothing can be added.
const PAUSE_MIN: Duration = Duration::from_millis(100);
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// The copies that have ended are counted after this time, or when the record has so many. The history keeps them longer.
const SETTLE_EVERY: Duration = Duration::from_secs(1);
const UNSETTLED_COPIES_MAX: usize = 2 * REPLAY_BACKLOG_MAX as usize;

/// The longest wait after the store has refused events.
const REFUSAL_PAUSE_MAX: Duration = Duration::from_secs(60);

/// What a process knows about one replay.
pub struct Feed<'a> {
    replays: &'a Replays,
    permits: &'a KeyedPermits<Server>,
    workspace: &'a WorkspaceId,
    endpoint: &'a EndpointId,
    began_at: Instant,
    settle_at: Instant,
    pacer: ReplayPacer,
    /// Whether the last step has found fewer events than it wanted.
    is_sparse: bool,
    /// Whether the source is about to delete the next events.
    is_expiring: bool,
    refusal: Option<Refusal>,
}

/// The store has refused events, probably for their size. They are read again when the backlog is down to so many events, or at
/// that time.
#[derive(Clone, Copy)]
struct Refusal {
    backlog_events: u64,
    until: Instant,
}

/// What follows a step.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Next {
    /// The step has added fewer events than there is room for.
    StepAtOnce,
    /// It has filled the room.
    StepSoon,
    /// It could add nothing.
    Wait,
    End,
}

impl<'a> Feed<'a> {
    pub fn new(
        replays: &'a Replays,
        permits: &'a KeyedPermits<Server>,
        workspace: &'a WorkspaceId,
        endpoint: &'a EndpointId,
    ) -> Self {
        let now = Instant::now();
        Self {
            replays,
            permits,
            workspace,
            endpoint,
            began_at: now,
            settle_at: now,
            pacer: ReplayPacer::default(),
            is_sparse: false,
            is_expiring: false,
            refusal: None,
        }
    }

    /// Takes steps until the replay has ended, another one has replaced it, or another process owns its partition.
    pub async fn run(mut self) -> Result<()> {
        let Replays { store, archive, owner, partitions, .. } = self.replays;
        let partition = Partition::of(self.workspace, *partitions);
        let mut own_id = None;
        let mut idle_pause = PAUSE_MIN;
        while owner.owns(partition) {
            let Some(replay) = store.replay(self.workspace, self.endpoint).await? else { break };
            if !replay.is_active() || *own_id.get_or_insert_with(|| replay.id.clone()) != replay.id {
                break;
            }
            let reads_archive = replay.filter.archive && replay.has_more_to_queue();
            if reads_archive && archive.is_none() {
                break;
            }
            let server = if reads_archive { Server::Archive } else { Server::Store(store.call_group(partition)) };
            let permit = self.permits.acquire(server).await;
            let next = self.step(&replay).await?;
            drop(permit);
            let pause = match next {
                Next::StepAtOnce => Duration::ZERO,
                Next::StepSoon => PAUSE_MIN,
                Next::Wait => idle_pause,
                Next::End => break,
            };
            idle_pause = if next == Next::Wait { PAUSE_MAX.min(2 * pause) } else { PAUSE_MIN };
            tokio::time::sleep(pause).await;
        }
        Ok(())
    }

    async fn step(&mut self, stored: &Replay) -> Result<Next> {
        let store = &*self.replays.store;
        let Some(endpoint) = store.endpoint(self.workspace, self.endpoint).await? else { return Ok(Next::End) };
        let is_enabled = endpoint.status() == EndpointStatus::Enabled;
        let mut replay = stored.clone();
        if replay.state == ReplayState::Cancelled {
            // A copy that was being attempted at the stop may have failed since.
            store.withdraw(self.workspace, self.endpoint, &replay.progress.queued).await?;
        } else if is_enabled {
            replay.follow_restored(endpoint.enable_epoch);
        }
        let has_many_copies = replay.progress.queued.len() >= UNSETTLED_COPIES_MAX;
        if Instant::now() >= self.settle_at || has_many_copies || !replay.has_more_to_queue() {
            replay.settle(store, self.workspace, self.endpoint).await?;
            self.settle_at = Instant::now() + SETTLE_EVERY;
        }
        let is_paused = !is_enabled || endpoint.spill.is_some();
        let may_queue = replay.has_more_to_queue() && !is_paused;
        let room = if may_queue { self.room(&endpoint, &replay) } else { 0 };
        if room > 0 {
            return self.queue(&endpoint, &replay, room).await;
        }
        if replay != *stored {
            replay.version += 1;
            store.put_replay(self.workspace, self.endpoint, &replay).await?;
        }
        // A pause can last for days. The next search looks again.
        Ok(if is_paused { Next::End } else { Next::Wait })
    }

    /// How many events the lanes have room for.
    fn room(&mut self, endpoint: &Endpoint, replay: &Replay) -> u64 {
        let (backlog_max, _) = replay_room(&self.replays.limits);
        let paced = self.pacer.room(endpoint, self.began_at.elapsed(), backlog_max);
        let is_refused = self
            .refusal
            .is_some_and(|refusal| endpoint.backlog_events > refusal.backlog_events && Instant::now() < refusal.until);
        if is_refused {
            return 0;
        }
        let below_limit = backlog_max.max(1).saturating_sub(endpoint.backlog_events);
        let room = if self.is_expiring { below_limit } else { paced.min(below_limit) };
        // Each delivery deletes a kept payload, so even a low limit must not hold them back.
        let kept_payloads = replay.selection.events_through_last_kept(replay.after);
        if endpoint.backlog_events < REPLAY_BACKLOG_MAX { room.max(kept_payloads) } else { room }
    }

    async fn queue(&mut self, endpoint: &Endpoint, replay: &Replay, room: u64) -> Result<Next> {
        let Replays { store, archive, owner, clock, telemetry, .. } = self.replays;
        let stored = StoredSource { store: &**store, clock };
        let source: &dyn ReplaySource = match archive {
            Some(archive) if replay.filter.archive => &**archive,
            _ => &stored,
        };
        let workspace = self.workspace;
        let events_max = room.min(STEP_EVENTS_MAX);
        self.refusal = None;
        match source.queue_next(Step { workspace, endpoint, replay, events_max, is_sparse: self.is_sparse }).await? {
            Stepped::Queued { events, ready, is_expiring } => {
                owner.notify_ready(ready);
                self.pacer.record_step(events);
                self.is_sparse = events < events_max;
                self.is_expiring = is_expiring;
                if events > 0 {
                    let endpoint = self.endpoint;
                    telemetry.emit(&TelemetryEvent::Resent { workspace, endpoint, count: events, event_id: None });
                }
                Ok(if events < room || is_expiring { Next::StepAtOnce } else { Next::StepSoon })
            }
            Stepped::Refused { events } => {
                let backlog_events = endpoint.backlog_events.saturating_sub(events);
                self.refusal = Some(Refusal { backlog_events, until: Instant::now() + REFUSAL_PAUSE_MAX });
                Ok(Next::Wait)
            }
            Stepped::Prepared => Ok(Next::StepAtOnce),
            Stepped::Failed => Ok(Next::End),
        }
    }
}
