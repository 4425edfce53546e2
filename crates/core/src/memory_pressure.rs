//! What is evicted when the store is short of memory.
//!
//! Limits apply to single endpoints, so many endpoints can still fill Redis and stop the intake for everyone. Each node
//! therefore gives up, in this order:
//!
//! 1. above 70 % of its limit, the [history] of deliveries
//! 2. above 80 %, which is *memory pressure*, the events that backlogs have borrowed room for; then the history of failures,
//!    and records that the archive's storage has stopped taking
//! 3. if that is not enough, the dropped and waiting events of inactive endpoints
//! 4. above 90 %, where the intake is about to stop for other workspaces, also those of endpoints that are [behind], or
//!    that an egress outage has postponed
//!
//! Other records for the archive count as memory that is about to be freed. A backlog that may [spill](crate::store::journal::spill) does so
//! from 75 % on. It loses waiting events only in the last step, and only if it may not send.
//!
//! Borrowed memory does not count towards pressure, the faster sweep or early archive files. While borrowed events can pay for a
//! shortage, the newest history stays.
//!
//! After Recadero itself has delayed deliveries, enabled endpoints keep their events for a [`drain_time`]. An egress outage
//! starts none while most workspaces are served.
//!
//! Maintenance measures each endpoint and adds up a [report] for each partition. From the reports of a node, [`relief`]
//! decides how much of each has to go, so all deliverers come to the same result.
//!
//! Rejected: a memory limit per workspace. See `docs/design.md#memory-pressure`.

pub mod behind;
pub mod borrowing;
pub mod drain_time;
pub mod forecast;
pub mod history;
pub mod relief;
pub mod report;

use std::collections::{BTreeMap, BTreeSet};

use crate::ids::{EndpointId, WorkspaceId};

/// Memory usage above which the history of deliveries is cut, in percent of the limit.
const HISTORY_PERCENT: u64 = 70;
/// Memory usage above which there is memory pressure, in percent of the limit.
pub const PRESSURE_PERCENT: u64 = 80;
/// Memory usage at which the pressure ends, in percent of the limit. It is lower than [`PRESSURE_PERCENT`], to avoid
/// repeated warnings when the usage fluctuates.
const RELAXED_PERCENT: u64 = 75;
/// Memory usage above which the intake is about to stop, in percent of the limit.
pub const CRITICAL_PERCENT: u64 = 90;
/// Memory usage at which that danger is over, in percent of the limit.
const SAFE_PERCENT: u64 = 85;
/// Maximum number of candidates in memory. The largest are kept.
const CANDIDATES_MAX: usize = 1_024;

/// An endpoint that can free memory. For events, it must be [behind] or inactive: it is disabled, or the last attempt
/// failed in every lane that has events.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct EvictionCandidate {
    /// Total size of the bodies of waiting and dropped events, or the memory of history that can be cut.
    pub bytes: u64,
    pub workspace: WorkspaceId,
    pub endpoint: EndpointId,
}

/// Detects memory pressure, with hysteresis.
#[derive(Default, Debug)]
pub struct MemoryPressure {
    is_active: bool,
}

impl MemoryPressure {
    /// Updates the state with the memory usage of the fullest node: bytes used, and the limit (0 for none). Returns
    /// whether memory pressure has just begun.
    pub fn update(&mut self, (used, max): (u64, u64)) -> bool {
        let was_short = self.is_active;
        let percent = if was_short { RELAXED_PERCENT } else { PRESSURE_PERCENT };
        self.is_active = excess(used, max, percent) > 0;
        self.is_active && !was_short
    }

    /// Whether there is memory pressure.
    pub fn is_active(&self) -> bool {
        self.is_active
    }
}

/// How many bytes a node must free to end its memory pressure, from the bytes used and the limit.
pub fn bytes_to_free((used, max): (u64, u64)) -> u64 {
    excess(used, max, PRESSURE_PERCENT)
}

/// How many bytes a node must free so that the intake is not about to stop, from the bytes used and the limit.
pub fn critical_bytes((used, max): (u64, u64)) -> u64 {
    excess(used, max, CRITICAL_PERCENT)
}

/// Whether a node is so close to memory pressure that nothing should wait in it which can leave.
pub fn is_near_pressure(usage: (u64, u64)) -> bool {
    bytes_near_pressure(usage) > 0
}

/// How many bytes it must free to end that.
pub fn bytes_near_pressure((used, max): (u64, u64)) -> u64 {
    excess(used, max, RELAXED_PERCENT)
}

/// How many bytes of history a node must free, from the bytes used and the limit.
pub fn history_to_free((used, max): (u64, u64)) -> u64 {
    excess(used, max, HISTORY_PERCENT)
}

/// The share of its memory limit that a node uses, in thousandths; 0 without a limit.
pub fn usage_permille(used: u64, max: u64) -> u64 {
    used.saturating_mul(1_000).checked_div(max).unwrap_or(0)
}

fn excess(used: u64, max: u64, percent: u64) -> u64 {
    if max == 0 { 0 } else { used.saturating_sub(max / 100 * percent) }
}

/// The known endpoints that can free the most bytes.
#[derive(Default, Debug)]
pub struct EvictionCandidates {
    by_size: BTreeSet<EvictionCandidate>,
    bytes: BTreeMap<(WorkspaceId, EndpointId), u64>,
    total: u64,
}

impl EvictionCandidates {
    /// Adds or updates a candidate. One without any bytes is removed.
    pub fn update(&mut self, candidate: EvictionCandidate) {
        let key = (candidate.workspace.clone(), candidate.endpoint.clone());
        if let Some(bytes) = self.bytes.remove(&key) {
            self.total -= bytes;
            self.by_size.remove(&EvictionCandidate { bytes, ..candidate.clone() });
        }
        if candidate.bytes > 0 {
            self.total += candidate.bytes;
            self.bytes.insert(key, candidate.bytes);
            self.by_size.insert(candidate);
        }
        if self.by_size.len() > CANDIDATES_MAX
            && let Some(smallest) = self.by_size.pop_first()
        {
            self.total -= smallest.bytes;
            self.bytes.remove(&(smallest.workspace, smallest.endpoint));
        }
    }

    /// Adds the bytes of a candidate to those that it has.
    pub fn add(&mut self, candidate: EvictionCandidate) {
        let known = self.bytes.get(&(candidate.workspace.clone(), candidate.endpoint.clone())).copied().unwrap_or(0);
        self.update(EvictionCandidate { bytes: known + candidate.bytes, ..candidate });
    }

    /// The bytes of all candidates.
    pub fn total(&self) -> u64 {
        self.total
    }

    /// The largest candidate.
    pub fn largest(&self) -> Option<&EvictionCandidate> {
        self.by_size.last()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn candidate(endpoint: usize, bytes: u64) -> EvictionCandidate {
        let (workspace, endpoint) = (WorkspaceId::trusted("w"), EndpointId::trusted(format!("ep_{endpoint}")));
        EvictionCandidate { bytes, workspace, endpoint }
    }

    #[test]
    fn memory_pressure_begins_above_80_percent_and_ends_at_75() {
        let mut pressure = MemoryPressure::default();
        let states: Vec<(bool, bool)> = [800, 801, 900, 790, 751, 750, 800, 801]
            .into_iter()
            .map(|used| (pressure.update((used, 1_000)), pressure.is_active()))
            .collect();
        let (relaxed, begins, short) = ((false, false), (true, true), (false, true));
        assert_eq!(states, [relaxed, begins, short, short, short, relaxed, relaxed, begins]);
        assert_eq!((bytes_to_free((790, 1_000)), bytes_to_free((1_000, 1_000))), (0, 200));
    }

    #[test]
    fn without_a_memory_limit_there_is_no_pressure() {
        assert!(!MemoryPressure::default().update((u64::MAX, 0)));
        assert_eq!((bytes_to_free((u64::MAX, 0)), usage_permille(u64::MAX, 0)), (0, 0));
    }

    #[test]
    fn the_largest_candidate_follows_updates() {
        let mut candidates = EvictionCandidates::default();
        for (endpoint, bytes) in [(1, 10), (2, 30), (3, 20), (2, 15), (3, 0)] {
            candidates.update(candidate(endpoint, bytes));
        }
        assert_eq!(candidates.largest(), Some(&candidate(2, 15)));
        candidates.update(candidate(2, 0));
        assert_eq!(candidates.largest(), Some(&candidate(1, 10)));
        candidates.update(candidate(1, 0));
        assert_eq!(candidates.largest(), None);
    }

    #[test]
    fn only_the_largest_candidates_are_kept() {
        let mut candidates = EvictionCandidates::default();
        for bytes in 1..=2 * CANDIDATES_MAX {
            candidates.update(candidate(bytes, bytes as u64));
        }
        assert_eq!((candidates.by_size.len(), candidates.bytes.len()), (CANDIDATES_MAX, CANDIDATES_MAX));
        assert_eq!(candidates.largest(), Some(&candidate(2 * CANDIDATES_MAX, 2 * CANDIDATES_MAX as u64)));
    }
}
