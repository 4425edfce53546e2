//! What a process remembers between the steps of a replay, and how many events the next one appends.

use recadero_core::store::records::Endpoint;
use recadero_core::store::replays::Replay;
use recadero_core::store::replays::pacer::{ReplayPacer, is_small};
use tokio::time::Instant;

use super::Step;

/// What a process knows about a running replay.
pub struct Feed {
    pub replay_id: String,
    began_at: Instant,
    pub last_step: Step,
    pub pacer: ReplayPacer,
    /// Whether the last step has found fewer events than it wanted. The next one then examines as many as it can.
    pub is_sparse: bool,
    /// Whether the events of the last step were about to expire.
    pub is_urgent: bool,
}

impl Feed {
    pub fn new(replay_id: String) -> Self {
        Self {
            replay_id,
            began_at: Instant::now(),
            last_step: Step::Idle,
            pacer: ReplayPacer::default(),
            is_sparse: false,
            is_urgent: false,
        }
    }

    /// The number of events to append now. A step has at most `step_max`, and the backlog at most `events_room`.
    pub fn wanted(&mut self, endpoint: &Endpoint, replay: &Replay, step_max: u64, events_room: u64) -> u64 {
        let room = self.pacer.room(endpoint, self.began_at.elapsed(), events_room);
        let below_ceiling = events_room.max(1).saturating_sub(endpoint.backlog_events);
        if (self.is_urgent || is_small(replay)) && step_max <= below_ceiling {
            return step_max;
        }
        room.min(step_max).min(below_ceiling)
    }
}
