//! Spreads out the starts of a workspace's *cold* lanes, which probably need a new connection.
//!
//! A DNS lookup, a connection and a TLS handshake cost much more than a request on an open connection. If a thousand
//! lanes start at once, every task of other workspaces waits behind them, and again when their attempts time out and
//! are retried together. Permits do not prevent this: they limit how many attempts are in progress, not how fast they
//! begin.
//!
//! Warm lanes never wait here, and neither does a workspace that has the process to itself.
//!
//! While others are active, a workspace starts eight cold lanes at once, and then at least 250 per second, spread over
//! up to 2 s. Retries, paced attempts and pre-leases are exempt.
//!
//! Rejected: threads of low priority, which would not protect Redis; and a rate for all lanes, which would limit large,
//! healthy workspaces.

use std::collections::{HashMap, HashSet};
use std::mem;
use std::time::Duration;

use recadero_core::ids::{LaneId, WorkspaceId};

/// The time between two cold starts of a workspace. It shrinks as their delay approaches [`DELAY_MAX`].
const INTERVAL: Duration = Duration::from_millis(4);

/// How many cold lanes of a workspace can start at once.
const BURST: u32 = 8;

const DELAY_MAX: Duration = Duration::from_secs(2);

/// How long a workspace counts as active after one of its lanes has started.
const ACTIVE_FOR: Duration = Duration::from_secs(60);

/// A lane stays warm for one to two periods. Many receivers close an idle connection after 5 s.
const PERIOD: Duration = Duration::from_secs(4);

/// The maximum number of lanes that become warm in one period.
const WARM_LANES_MAX: usize = 65_536;

/// Decides when lanes may start. All times are monotonic.
#[derive(Default)]
pub struct ColdStarts {
    /// The lanes that were warm in this period, and in the previous one.
    warm: [HashSet<LaneId>; 2],
    period_ends_at: Duration,
    /// The end of each workspace's last reserved interval.
    used_until: HashMap<WorkspaceId, Duration>,
    /// The last two workspaces that started a lane, and when; the latest first.
    active: [Option<(WorkspaceId, Duration)>; 2],
}

impl ColdStarts {
    /// Records that a lane of this workspace has started.
    pub fn record_start(&mut self, workspace: WorkspaceId, now: Duration) {
        if self.active[0].as_ref().is_some_and(|(latest, _)| *latest != workspace) {
            self.active.swap(0, 1);
        }
        self.active[0] = Some((workspace, now));
    }

    /// Records that a turn has ended. `is_warm` says whether its last event was delivered without a new connection.
    pub fn record_end(&mut self, lane: &LaneId, is_warm: bool, now: Duration) {
        self.expire(now);
        if !is_warm {
            for lanes in &mut self.warm {
                lanes.remove(lane);
            }
        } else if self.warm[0].len() < WARM_LANES_MAX {
            self.warm[0].insert(lane.clone());
        }
    }

    /// Reserves a start for a lane. Returns how long the lane has to wait for it.
    pub fn reserve(&mut self, lane: &LaneId, now: Duration) -> Duration {
        self.expire(now);
        let mut active = self.active.iter().flatten().filter(|(_, at)| now < *at + ACTIVE_FOR);
        let is_alone = active.all(|(workspace, _)| *workspace == lane.workspace);
        if is_alone || self.warm.iter().any(|lanes| lanes.contains(lane)) {
            return Duration::ZERO;
        }
        let used_until = self.used_until.entry(lane.workspace.clone()).or_default();
        let free_until = now + BURST * INTERVAL;
        let room = DELAY_MAX.saturating_sub(used_until.saturating_sub(free_until));
        *used_until = now.max(*used_until) + INTERVAL.mul_f64(room.div_duration_f64(DELAY_MAX));
        used_until.saturating_sub(free_until)
    }

    fn expire(&mut self, now: Duration) {
        if now >= self.period_ends_at {
            let ended = mem::take(&mut self.warm[0]);
            self.warm[1] = if now < self.period_ends_at + PERIOD { ended } else { HashSet::new() };
            self.used_until.retain(|_, until| *until > now);
            self.period_ends_at = now + PERIOD;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Duration = Duration::from_secs(100);

    fn lane(workspace: &str, index: u16) -> LaneId {
        LaneId::parse(&format!("{workspace}/ep_1.1.{index}")).unwrap()
    }

    fn with_active(workspaces: &[&str]) -> ColdStarts {
        let mut starts = ColdStarts::default();
        workspaces.iter().for_each(|name| starts.record_start(WorkspaceId::trusted(*name), NOW));
        starts
    }

    fn delays_ms(starts: &mut ColdStarts, lanes: u16, now: Duration) -> Vec<u128> {
        (0..lanes).map(|index| starts.reserve(&lane("loud", index), now).as_micros().div_ceil(1_000)).collect()
    }

    #[test]
    fn after_a_burst_cold_lanes_start_one_by_one_but_wait_for_at_most_two_seconds() {
        let mut starts = with_active(&["calm", "loud", "loud"]);
        let delays = delays_ms(&mut starts, 20_000, NOW);
        assert_eq!((&delays[6..11], delays[999] / 100, delays[19_999]), (&[0, 0, 4, 8, 12][..], 17, 2_000));
        assert_eq!(starts.reserve(&lane("calm", 0), NOW), Duration::ZERO);
    }

    #[test]
    fn a_workspace_does_not_wait_while_no_other_is_active() {
        assert_eq!(delays_ms(&mut with_active(&["loud"]), 100, NOW), [0; 100]);
        assert_eq!(delays_ms(&mut with_active(&["calm"]), 100, NOW + ACTIVE_FOR), [0; 100]);
    }

    #[test]
    fn a_warm_lane_does_not_wait_until_it_fails_or_is_idle_for_long() {
        let mut starts = with_active(&["calm"]);
        (0..100).for_each(|index| starts.record_end(&lane("loud", index), true, NOW));
        (0..10).for_each(|index| starts.record_end(&lane("loud", index), false, NOW));
        assert_eq!(delays_ms(&mut starts, 100, NOW)[8..12], [4, 8, 0, 0]);
        let later = NOW + 2 * PERIOD;
        starts.record_start(WorkspaceId::trusted("calm"), later);
        assert_eq!(delays_ms(&mut starts, 100, later)[8..12], [4, 8, 12, 16]);
    }
}
