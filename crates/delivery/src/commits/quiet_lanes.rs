//! The leased lanes whose outcome can wait, because no event is expected behind it.
//!
//! - A lane is quiet if this process has appended its only event, and none since. Its next event will come through this
//!   process too, and ends the wait.
//! - If another process appends, nothing announces the next event. Such a lane is quiet if a claim has leased its only event,
//!   and the previous claim was not recent. So only the second event of a burst is delayed.

use std::collections::{HashMap, HashSet};
use std::time::Duration;

use recadero_core::ids::LaneId;
use tokio::time::Instant;

/// A lane that is claimed again within this time is not quiet.
const RECENT: Duration = Duration::from_millis(50);

/// The maximum number of lanes in each collection. If there are more, all are forgotten.
const LANES_MAX: usize = 1_024;

#[derive(Default)]
pub struct QuietLanes {
    lanes: HashSet<LaneId>,
    claimed_at: HashMap<LaneId, Instant>,
}

impl QuietLanes {
    pub fn contains(&self, lane: &LaneId) -> bool {
        self.lanes.contains(lane)
    }

    pub fn insert(&mut self, lane: LaneId) {
        if self.lanes.len() >= LANES_MAX {
            self.lanes.clear();
        }
        self.lanes.insert(lane);
    }

    /// Returns whether the lane was quiet.
    pub fn remove(&mut self, lane: &LaneId) -> bool {
        self.lanes.remove(lane)
    }

    /// Records that a claim has leased the only event of a lane.
    pub fn record_claim(&mut self, lane: &LaneId, now: Instant) {
        if self.claimed_at.len() >= LANES_MAX {
            self.claimed_at.clear();
        }
        let previous = self.claimed_at.insert(lane.clone(), now);
        if previous.is_none_or(|at| now >= at + RECENT) {
            self.insert(lane.clone());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lane_that_is_claimed_often_is_not_quiet() {
        let lane = LaneId::parse("acme/ep_a.1.0").unwrap();
        let mut lanes = QuietLanes::default();
        let start = Instant::now();
        let are_quiet = [0, 30, 60, 90, 1_000].map(|at_ms| {
            lanes.record_claim(&lane, start + Duration::from_millis(at_ms));
            lanes.remove(&lane)
        });
        assert_eq!(are_quiet, [true, false, false, false, true]);
    }
}
