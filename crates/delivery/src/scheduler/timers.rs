//! The times at which lanes are due.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::time::Duration;

use recadero_core::ids::LaneId;
use recadero_core::store::lease::Pool;
use tokio::time::Instant;

/// The maximum number of [`Timers`]. Polls find any other lanes when they are due.
const TIMERS_MAX: usize = 65_536;

/// Lanes with their pools, by the time at which they are due.
#[derive(Default)]
pub(super) struct Timers(BinaryHeap<Reverse<(Instant, LaneId, Pool)>>);

impl Timers {
    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    pub(super) fn next_at(&self) -> Option<Instant> {
        self.0.peek().map(|Reverse((at, ..))| *at)
    }

    /// Returns `false` if there is no room for another timer.
    pub(super) fn set(&mut self, pool: Pool, lane: LaneId, wait: Duration) -> bool {
        let has_room = self.len() < TIMERS_MAX;
        if has_room {
            self.0.push(Reverse((Instant::now() + wait, lane, pool)));
        }
        has_room
    }

    pub(super) fn pop_due(&mut self) -> Option<(Pool, LaneId)> {
        self.next_at().filter(|at| *at <= Instant::now())?;
        self.0.pop().map(|Reverse((_, lane, pool))| (pool, lane))
    }
}
