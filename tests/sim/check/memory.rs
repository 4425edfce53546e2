//! The part of the model for the memory of the store.

use std::collections::BTreeMap;

use super::Invariant;
use super::model::Model;
use super::state::DeliveryState;

/// History is cut above this share of the limit, in percent, and events are evicted above the second.
const HISTORY_PERCENT: u64 = 70;
const PRESSURE_PERCENT: u64 = 80;
/// Endpoints that are behind lose events above this share.
const CRITICAL_PERCENT: u64 = 90;

/// Loans leave this share to the history of deliveries.
const PROTECTED_PERCENT: u64 = 10;

/// A receiver that answers within 5 s needs at most a minute for this many events.
const EVENTS_PER_MINUTE_MIN: usize = 12;

/// The time between a decision and its eviction, unless a process is paused.
const DECISION_MS_MAX: u64 = 1_000;

/// A process may have been paused for this long between its decision and the eviction.
const PAUSE_MS_MAX: u64 = 62_000;

#[derive(Default)]
pub struct MemoryModel {
    used: u64,
    spare_deliveries: u64,
    /// The memory that no cut of history can free.
    firm: u64,
    /// When that last stopped being above [`PRESSURE_PERCENT`].
    pressure_ended_ms: Option<u64>,
    /// The waiting events of the last eviction whose drops are still to follow in the trace.
    evicted_events: u64,
    /// When the memory without the unprotected history last stopped being above [`PRESSURE_PERCENT`].
    shortage_ended_ms: Option<u64>,
    /// The endpoints beyond the plain limits, and since when.
    borrowers: BTreeMap<String, u64>,
}

impl MemoryModel {
    /// Returns whether a drop belongs to an eviction.
    pub fn take_evicted_event(&mut self) -> bool {
        let is_evicted = self.evicted_events > 0;
        self.evicted_events -= u64::from(is_evicted);
        is_evicted
    }
}

impl Model {
    fn exceeds(&self, bytes: u64, percent: u64) -> bool {
        self.settings.memory_max.is_some_and(|max| bytes > max / 100 * percent)
    }

    pub fn apply_memory(&mut self, used: u64, spare_deliveries: u64, spare_failures: u64) {
        let was_under_pressure = self.exceeds(self.memory.firm, PRESSURE_PERCENT);
        let pressure_ended_ms = if was_under_pressure { Some(self.now_ms) } else { self.memory.pressure_ended_ms };
        let firm = used - spare_deliveries - spare_failures;
        if self.is_short_without_deliveries() {
            self.memory.shortage_ended_ms = Some(self.now_ms);
        }
        let before = std::mem::take(&mut self.memory);
        self.memory = MemoryModel { used, spare_deliveries, firm, pressure_ended_ms, evicted_events: 0, ..before };
    }

    fn is_short_without_deliveries(&self) -> bool {
        // Between two measurements, deliverers count new payloads with half of their size.
        self.exceeds(self.memory.used - self.unprotected_history(2 * PROTECTED_PERCENT), PRESSURE_PERCENT)
    }

    fn unprotected_history(&self, percent: u64) -> u64 {
        let percent = if self.memory.borrowers.is_empty() { 0 } else { percent };
        self.memory.spare_deliveries.saturating_sub(self.settings.memory_max.unwrap_or(0) / 100 * percent)
    }

    /// Cuts halve logs, and deliverers cut at the same time. So half of the protected history is certain to stay.
    pub fn check_floor_of_logs(&mut self, id: &str, lent: u64) {
        let MemoryModel { used, spare_deliveries, .. } = self.memory;
        let is_known = self.memory.borrowers.values().any(|since_ms| since_ms + DECISION_MS_MAX < self.now_ms);
        let can_pay = is_known && !self.exceeds(used.saturating_sub(lent), HISTORY_PERCENT);
        if can_pay && !self.exceeds(spare_deliveries, PROTECTED_PERCENT / 2) {
            let text = format!("the log of {id} is cut, but {lent} bytes are lent and {spare_deliveries} are history");
            self.violation(Invariant::Memory, text);
        }
    }

    pub fn apply_borrowers(&mut self, endpoints: &[String]) {
        self.memory.borrowers.retain(|id, _| endpoints.contains(id));
        for id in endpoints {
            self.memory.borrowers.entry(id.clone()).or_insert(self.now_ms);
        }
    }

    pub fn apply_eviction_of_borrowed(&mut self, id: &str, waiting: u64, is_below_limit: bool) {
        let was_needed =
            self.memory.shortage_ended_ms.is_some_and(|ended_ms| self.now_ms <= ended_ms + DECISION_MS_MAX);
        if !was_needed && !self.is_short_without_deliveries() {
            self.violation(Invariant::Memory, format!("borrowed events of {id} are evicted, but the store has room"));
        }
        if is_below_limit {
            self.violation(Invariant::Memory, format!("{id} loses more than it has borrowed"));
        }
        self.note_eviction(id, waiting);
    }

    fn note_eviction(&mut self, id: &str, waiting: u64) {
        self.memory.evicted_events = waiting;
        let endpoint = self.endpoint(id);
        endpoint.was_evicted = true;
        endpoint.lost_waiting_events |= waiting > 0;
    }

    pub fn apply_eviction(&mut self, id: &str, waiting: u64, is_behind: bool) {
        let MemoryModel { used, firm, pressure_ended_ms, .. } = self.memory;
        let delay_ms = if self.on_schedule { DECISION_MS_MAX } else { PAUSE_MS_MAX };
        let was_needed = pressure_ended_ms.is_some_and(|ended_ms| self.now_ms <= ended_ms + delay_ms);
        if !was_needed && !self.exceeds(firm, PRESSURE_PERCENT) {
            let text = format!("events of {id} are evicted, but {} of {used} bytes are history", used - firm);
            self.violation(Invariant::Memory, text);
        }
        self.note_eviction(id, waiting);
        let borrowers = &self.memory.borrowers;
        if !borrowers.contains_key(id) && borrowers.values().any(|since_ms| since_ms + DECISION_MS_MAX < self.now_ms) {
            let text = format!("{id} loses events within its limits, while {:?} have borrowed", borrowers.keys());
            self.violation(Invariant::Memory, text);
        }
        if let Some(objection) = self.objection_to_eviction(id, is_behind) {
            self.violation(Invariant::Memory, format!("events of {id} are evicted, but {objection}"));
        }
    }

    fn objection_to_eviction(&self, id: &str, is_behind: bool) -> Option<&'static str> {
        let endpoint = &self.endpoints[id];
        let has_failed = endpoint.recorded.iter().any(|(.., outcome)| *outcome == "failed");
        if !is_behind {
            return (endpoint.disabled.is_none() && !has_failed).then_some("it is enabled and never failed");
        }
        let waiting = endpoint.deliveries.values().filter(|it| it.state == DeliveryState::Pending).count();
        let may_be_slow = endpoint.health.rate.is_some() || waiting > EVENTS_PER_MINUTE_MIN;
        if !self.exceeds(self.memory.used, CRITICAL_PERCENT) {
            Some("the intake is not about to stop")
        } else if self.endpoints.values().all(|other| other.workspace == endpoint.workspace) {
            Some("there is no other workspace")
        } else if endpoint.disabled.is_none() && !has_failed && !may_be_slow {
            Some("neither its rate nor its receiver holds it back")
        } else {
            None
        }
    }

    /// Whether the store is full of what nothing may free, such as the backlog of a workspace without a plan.
    pub fn is_store_full(&self) -> bool {
        self.settings.memory_max.is_some_and(|max| self.memory.firm >= max)
    }

    pub fn check_memory_at_end(&mut self) {
        let MemoryModel { used, spare_deliveries, .. } = self.memory;
        if self.exceeds(used, HISTORY_PERCENT) && self.unprotected_history(PROTECTED_PERCENT) > 0 {
            self.violation(
                Invariant::Memory,
                format!("{spare_deliveries} of {used} bytes are history that can be cut"),
            );
        }
    }
}
