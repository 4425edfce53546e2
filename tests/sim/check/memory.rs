//! The part of the model for the memory of the store.

use super::Invariant;
use super::model::Model;

/// History is cut above this share of the limit, in percent, and events are evicted above the second.
const HISTORY_PERCENT: u64 = 70;
const PRESSURE_PERCENT: u64 = 80;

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
}

impl Model {
    fn exceeds(&self, bytes: u64, percent: u64) -> bool {
        self.settings.memory_max.is_some_and(|max| bytes > max / 100 * percent)
    }

    pub fn apply_memory(&mut self, used: u64, spare_deliveries: u64, spare_failures: u64) {
        let was_under_pressure = self.exceeds(self.memory.firm, PRESSURE_PERCENT);
        let pressure_ended_ms = if was_under_pressure { Some(self.now_ms) } else { self.memory.pressure_ended_ms };
        let firm = used - spare_deliveries - spare_failures;
        self.memory = MemoryModel { used, spare_deliveries, firm, pressure_ended_ms };
    }

    pub fn apply_eviction(&mut self, id: &str) {
        let MemoryModel { used, firm, pressure_ended_ms, .. } = self.memory;
        let delay_ms = if self.on_schedule { 1_000 } else { PAUSE_MS_MAX };
        let was_needed = pressure_ended_ms.is_some_and(|ended_ms| self.now_ms <= ended_ms + delay_ms);
        if !was_needed && !self.exceeds(firm, PRESSURE_PERCENT) {
            let text = format!("events of {id} are evicted, but {} of {used} bytes are history", used - firm);
            self.violation(Invariant::Memory, text);
        }
        let endpoint = self.endpoint(id);
        endpoint.was_evicted = true;
        if endpoint.disabled.is_none() && endpoint.recorded.iter().all(|(.., outcome)| *outcome != "failed") {
            self.violation(
                Invariant::Memory,
                format!("events of {id} are evicted, but it is enabled and never failed"),
            );
        }
    }

    /// Whether the store is full of what nothing may free, such as the backlog of a workspace without a plan.
    pub fn is_store_full(&self) -> bool {
        self.settings.memory_max.is_some_and(|max| self.memory.firm >= max)
    }

    pub fn check_memory_at_end(&mut self) {
        let MemoryModel { used, spare_deliveries, .. } = self.memory;
        if self.exceeds(used, HISTORY_PERCENT) && spare_deliveries > 0 {
            self.violation(
                Invariant::Memory,
                format!("{spare_deliveries} of {used} bytes are history that can be cut"),
            );
        }
    }
}
