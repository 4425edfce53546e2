//! Where the events of a replay come from: the store or the archive.

use async_trait::async_trait;

use super::Replay;
use crate::ids::{LaneId, WorkspaceId};
use crate::store::Result;
use crate::store::records::Endpoint;

/// The events that one step queues.
pub const STEP_EVENTS_MAX: u64 = 250;

/// Finds the events of replays.
#[async_trait]
pub trait ReplaySource: Send + Sync {
    /// Queues the next events of a replay, and stores its next version in the same operation. So a step that is repeated, or that
    /// comes after a stop, queues nothing.
    async fn queue_next(&self, step: Step<'_>) -> Result<Stepped>;
}

/// A request for the next events of a replay.
#[derive(Clone, Copy)]
pub struct Step<'a> {
    pub workspace: &'a WorkspaceId,
    pub endpoint: &'a Endpoint,
    pub replay: &'a Replay,
    /// How many events to queue, from 1 to [`STEP_EVENTS_MAX`].
    pub events_max: u64,
    /// Whether the last step has found fewer than it wanted. A source whose reads are costly then examines more at once.
    pub is_sparse: bool,
}

/// What a step has done.
pub enum Stepped {
    Queued {
        events: u64,
        /// The lanes that became ready.
        ready: Vec<LaneId>,
        /// Whether the source is about to delete the events that follow.
        is_expiring: bool,
    },
    /// The store has refused so many events, because they are too large for now, or because something has changed.
    Refused { events: u64 },
    /// The source had to prepare, and can be asked again at once.
    Prepared,
    /// The source has failed, and has reported that.
    Failed,
}
