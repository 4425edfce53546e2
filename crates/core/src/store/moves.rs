//! Moves the events that wait in older lane generations to the newest one, so that a change of `lanes` applies to them.
//!
//! The generations of an endpoint divide its sequence numbers into ranges, and a generation sends only when the older ones
//! are empty. A move lowers the boundary of the newest range: it takes the event with the highest number from the older
//! lanes, and puts it at the front of its contact's lane in the newest generation. The event keeps its number and its time.
//!
//! Every step therefore leaves the same kind of data as a change of `lanes` without a move. A move needs no record of its
//! own, any process can continue it, and a release that does not know moves delivers the events in order.
//!
//! - A lane's current event stays, and so do the followers that its lease covers. The move waits there until they have left.
//! - The older lanes keep sending during the move. The new ones start when the older ones are empty.
//! - A move to more lanes waits while an older lane has a failed event. The other lanes would otherwise hand over their events,
//!   and nothing would be sent until the retries end. A move to fewer lanes does not wait: it may be what ends the failures.
//! - A generation between the oldest and the newest is removed when it is empty. It has never sent, so it keeps nothing.
//!
//! Rejected:
//!
//! - Moving past a current event. The ranges would overlap, and a restore could put a dropped event behind a later one of
//!   its contact. The new lanes have to wait for the current event anyway.
//! - Moving the oldest events first, so that the new lanes can start at once. New events would need a third set of lanes.

use crate::ids::LaneId;

/// The number of events that one step moves.
pub const MOVE_STEP_EVENTS: usize = 300;

/// A step also ends when it has moved this many bytes.
pub const MOVE_STEP_BYTES: u64 = 2 << 20;

/// The result of a step.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct MoveStep {
    /// The number of events that it has moved.
    pub moved: u64,
    pub progress: MoveProgress,
    /// Lanes that became ready.
    pub ready: Vec<LaneId>,
}

/// How a move continues.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum MoveProgress {
    /// The next step can move events.
    More,
    /// The next event is being attempted.
    Leased,
    /// No event is left, or the move waits for a retry. Maintenance reports the endpoint when that changes.
    #[default]
    Done,
}
