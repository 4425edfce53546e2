//! Lanes whose events wait for a retry. They show the owner of an endpoint with several lanes why some of its events do
//! not arrive.

use std::cmp::Reverse;

use crate::ids::{EventId, LaneId};

/// A lane whose first event has failed and will be retried before the others are sent.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RetryingLane {
    pub lane: LaneId,
    /// Its first event.
    pub event: EventId,
    /// The next attempt, or the one in progress. It is 1 only if no failure has used an attempt.
    pub attempt: u32,
    /// When that attempt is due, in Unix milliseconds. `None` if it is in progress or the lane is held.
    pub due_ms: Option<u64>,
    /// The number of events in the lane, including the first one.
    pub events: u64,
}

impl RetryingLane {
    /// Returns the `limit` lanes with the most events. Lanes with the same number are in the order of their ids.
    pub fn longest(mut lanes: Vec<Self>, limit: usize) -> Vec<Self> {
        lanes.sort_by(|a, b| (Reverse(a.events), &a.lane).cmp(&(Reverse(b.events), &b.lane)));
        lanes.truncate(limit);
        lanes
    }
}
