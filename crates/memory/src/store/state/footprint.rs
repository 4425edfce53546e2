//! The memory of an endpoint, and how its history is cut. The sizes are a model: about those of the Redis store.

use recadero_core::memory_pressure::behind::Backlog;
use recadero_core::memory_pressure::history::{HistoryKind, ROWS_FLOOR, failures_after_cut};
use recadero_core::memory_pressure::report::Footprint;
use recadero_core::process::clock::millis;
use recadero_core::settings::policy::Policy;
use recadero_core::store::lease::{POSTPONEMENT_MAX, Pool};
use recadero_core::store::maintenance::HistoryCut;

use super::attempts_log::keep_newest;
use super::{EndpointState, Lane};

/// What an event takes in addition to its body.
const EVENT_BYTES: u64 = 100;
/// What a complete row takes.
const ROW_BYTES: u64 = 200;
/// What a summary or the record of a drop takes.
const SUMMARY_BYTES: u64 = 50;
/// What an id that was seen takes.
pub const ID_BYTES: u64 = 20;

impl EndpointState {
    /// Whether it is disabled, failing, or suspect in every lane that has events.
    pub fn is_inactive(&self) -> bool {
        let mut pools = self.oldest_lanes().filter(|lane| !lane.is_idle()).map(|lane| lane.pool).peekable();
        let is_suspect = pools.peek().is_some() && pools.all(|pool| pool == Pool::Suspect);
        self.disabled.is_some() || self.health.probe.is_some() || is_suspect
    }

    /// Whether it can lose events because its own rate or receiver is too slow. An inactive endpoint is not behind.
    pub fn is_behind(&self, policy: &Policy) -> bool {
        if !self.can_be_behind(policy) {
            return false;
        }
        let events_of = |lane: &Lane| (lane.queue.len() + usize::from(lane.current.is_some())) as u64;
        let backlog = Backlog {
            events: self.backlog_events,
            longest_lane: self.lanes.values().map(events_of).max().unwrap_or(0),
            in_failing_lanes: self.lanes.values().filter(|lane| lane.pool == Pool::Suspect).map(events_of).sum(),
            interval_us: self.health.pace.demanded_interval_us(),
            deliveries: self.attempts_log.last_deliveries(),
        };
        backlog.is_behind()
    }

    /// Whether it can lose events when the intake is about to stop, although it is not inactive.
    pub fn is_behind_or_postponed(&self, policy: &Policy, now_ms: u64) -> bool {
        let is_head = |seq| self.lanes.values().any(|lane| lane.current.as_ref().is_some_and(|head| head.seq == seq));
        let is_recent = |at_ms: u64| now_ms.abs_diff(at_ms) < millis(POSTPONEMENT_MAX);
        let is_postponed = self.postponed.is_some_and(|(at_ms, seq)| is_recent(at_ms) && is_head(seq));
        self.is_behind(policy) || self.can_be_behind(policy) && is_postponed
    }

    fn can_be_behind(&self, policy: &Policy) -> bool {
        policy.evict_behind && !self.spills() && self.backlog_events > 0 && self.may_send() && !self.is_inactive()
    }

    pub fn footprint(&self, policy: &Policy, now_ms: u64) -> Footprint {
        let size = |body_bytes: usize| body_bytes as u64 + EVENT_BYTES;
        let lanes = || self.lanes.values();
        let leased =
            lanes().flat_map(|lane| lane.events().take(usize::from(lane.current.is_some()) + lane.followers()));
        let leased: u64 = leased.map(|(_, event)| size(event.body.len())).sum();
        let payloads: u64 = lanes().flat_map(|lane| lane.kept_payloads.values()).map(|it| size(it.body.len())).sum();
        let waiting = self.backlog_bytes + self.backlog_events * EVENT_BYTES;
        let dropped = self.dropped_list.bytes + self.dropped_list.count() * EVENT_BYTES;
        let ([recent, failures, summaries], drops) = (self.attempts_log.counts(), self.drops.len() as u64);
        let spare = |count: u64| count.saturating_sub(ROWS_FLOOR);
        let evictable = match self.spills() {
            true if self.has_many_dropped() => dropped,
            true => 0,
            false => waiting - leased + dropped,
        };
        let has_last_resort = policy.evict_behind && self.spills() && self.is_inactive() && !self.has_many_dropped();
        let last_resort = if self.may_send() { dropped } else { waiting - leased + dropped };
        Footprint {
            waiting,
            dropped,
            history: payloads + (recent + failures) * ROW_BYTES + (summaries + drops) * SUMMARY_BYTES,
            ids: 0,
            spare_deliveries: payloads + spare(recent) * ROW_BYTES + summaries * SUMMARY_BYTES,
            spare_failures: spare(failures) * ROW_BYTES + spare(drops) * SUMMARY_BYTES,
            evictable: if self.is_inactive() { evictable } else { 0 },
            behind: if has_last_resort {
                last_resort
            } else if self.is_behind_or_postponed(policy, now_ms) {
                waiting - leased + dropped
            } else {
                0
            },
        }
    }

    pub fn cut_summaries(&mut self, policy: &Policy, now_ms: u64) -> HistoryCut {
        let rows = self.attempts_log.cut_summaries();
        if rows > 0 {
            self.attempts_log.cut_ms = Some(now_ms);
        }
        HistoryCut { rows, payloads: 0, freed_bytes: rows * SUMMARY_BYTES, left: self.footprint(policy, now_ms) }
    }

    pub fn cut_history(&mut self, kind: HistoryKind, policy: &Policy, now_ms: u64) -> HistoryCut {
        let before = self.footprint(policy, now_ms);
        let (rows, payloads) = match kind {
            HistoryKind::Deliveries => {
                (self.attempts_log.cut_deliveries(), self.lanes.values_mut().map(cut_payloads).sum())
            }
            HistoryKind::Failures => {
                let drops = failures_after_cut(self.drops.len() as u64);
                (self.attempts_log.cut_failures() + keep_newest(&mut self.drops, drops), 0)
            }
        };
        if rows + payloads > 0 {
            self.attempts_log.cut_ms = Some(now_ms);
        }
        let left = self.footprint(policy, now_ms);
        HistoryCut { rows, payloads, freed_bytes: before.history - left.history, left }
    }
}

/// Deletes the older half of a lane's kept payloads. Returns how many these are.
fn cut_payloads(lane: &mut Lane) -> u64 {
    let count = lane.kept_payloads.len().div_ceil(2);
    for _ in 0..count {
        lane.kept_payloads.pop_first();
    }
    count as u64
}
