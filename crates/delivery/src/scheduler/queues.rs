//! Puts lanes into the ready queues, at once or when they are due.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::time::Duration;

use recadero_core::decide::ids::{LaneId, Partition};
use recadero_core::store::lease::Pool;
use tokio::time::Instant;

use super::{PendingWake, Scheduler};

/// The maximum number of [`Timers`]. Polls find any other lanes when they are due.
const TIMERS_MAX: usize = 65_536;

impl Scheduler {
    pub(super) fn enqueue_all(&mut self, pool: Pool, lanes: Vec<LaneId>) {
        for lane in lanes {
            self.enqueue_ready(pool, lane);
        }
    }

    /// Adds a lane to a ready queue, after a delay if it is cold. The pool may be wrong; the claim returns the right one.
    pub(super) fn enqueue_ready(&mut self, pool: Pool, lane: LaneId) {
        self.enqueue(pool, lane, true);
    }

    /// Adds a lane without a delay. It has waited already, or a retry delay or its endpoint's rate has set its time. A
    /// delayed attempt could be too close to the next one and exceed the rate.
    pub(super) fn enqueue_now(&mut self, pool: Pool, lane: LaneId) {
        self.enqueue(pool, lane, false);
    }

    fn enqueue(&mut self, pool: Pool, lane: LaneId, may_delay: bool) {
        if let Some(pending) = self.busy.get_mut(&lane) {
            if let PendingWake::Nothing = pending {
                *pending = PendingWake::Ready;
            }
        } else if self.queued.insert(lane.clone()) {
            let delay = if may_delay { self.cold_starts.reserve(&lane, self.now()) } else { Duration::ZERO };
            if !delay.is_zero() && self.delayed.set(pool, lane.clone(), delay) {
                *self.delayed_count(&lane) += 1;
            } else {
                self.push_ready(pool, &lane);
            }
        }
    }

    /// Sets a timer for a lane that is due later.
    pub(super) fn wait(&mut self, pool: Pool, lane: LaneId, wait: Duration) {
        self.waiting.set(pool, lane, wait);
    }

    pub(super) fn enqueue_due_lanes(&mut self) {
        while let Some((pool, lane)) = self.waiting.pop_due() {
            self.enqueue_now(pool, lane);
        }
        while let Some((pool, lane)) = self.delayed.pop_due() {
            *self.delayed_count(&lane) -= 1;
            self.push_ready(pool, &lane);
        }
    }

    fn push_ready(&mut self, pool: Pool, lane: &LaneId) {
        if !self.ready[pool].push(lane.clone()) {
            self.queued.remove(lane);
        }
    }

    fn delayed_count(&mut self, lane: &LaneId) -> &mut usize {
        &mut self.delayed_counts[usize::from(Partition::of(&lane.workspace, self.context.partitions).0)]
    }
}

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
    fn set(&mut self, pool: Pool, lane: LaneId, wait: Duration) -> bool {
        let has_room = self.len() < TIMERS_MAX;
        if has_room {
            self.0.push(Reverse((Instant::now() + wait, lane, pool)));
        }
        has_room
    }

    fn pop_due(&mut self) -> Option<(Pool, LaneId)> {
        self.next_at().filter(|at| *at <= Instant::now())?;
        self.0.pop().map(|Reverse((_, lane, pool))| (pool, lane))
    }
}
