//! Remembers when the last attempt ended on lanes that still have events.
//!
//! An event that arrived before that time had to wait for its receiver, not for Recadero. The metric of the delivery
//! latency distinguishes the two, because only one of them is the operator's problem.
//!
//! This is a hint for one process. After a restart, one event per lane is mistaken for one that did not wait.
//!
//! Rejected: storing the time with the lane, which would make every commit more expensive.

use std::num::NonZeroUsize;
use std::time::Duration;

use lru::LruCache;
use parking_lot::Mutex;
use recadero_core::ids::LaneId;

/// The maximum number of lanes.
const LANES_MAX: NonZeroUsize = NonZeroUsize::new(65_536).expect("it is not 0");

/// The end of the last attempt, as a Unix time, by lane.
pub struct Predecessors(Mutex<LruCache<LaneId, Duration>>);

impl Default for Predecessors {
    fn default() -> Self {
        Self(Mutex::new(LruCache::sparse(LANES_MAX)))
    }
}

impl Predecessors {
    /// When the last attempt ended. `None` if the lane was empty after it.
    pub fn get(&self, lane: &LaneId) -> Option<Duration> {
        self.0.lock().get(lane).copied()
    }

    /// Records when the last attempt ended; `None` if the lane is empty now.
    pub fn set(&self, lane: LaneId, ended_at: Option<Duration>) {
        let mut lanes = self.0.lock();
        match ended_at {
            None => lanes.pop(&lane),
            Some(ended_at) => lanes.put(lane, ended_at),
        };
    }
}
