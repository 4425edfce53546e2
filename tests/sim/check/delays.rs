//! The owner is warned of a delay only after an hour in which the endpoint was enabled, and at most once a day.

use std::collections::BTreeMap;

use super::Invariant;
use super::model::Model;

const HOUR_MS: u64 = 3_600_000;
const DAY_MS: u64 = 24 * HOUR_MS;

/// Maintenance can miss a time of this length in which an endpoint was disabled.
const UNNOTICED_MS: u64 = 60_000;

/// What is known about the delays of endpoints, by their ids.
#[derive(Default)]
pub struct DelayModel {
    /// For how long each was enabled, until the previous entry of the trace.
    enabled_ms: BTreeMap<String, u64>,
    /// The time of its last warning, by the store's clock.
    warned_ms: BTreeMap<String, u64>,
}

impl Model {
    /// Counts the time since the previous entry.
    pub fn pass_enabled_time(&mut self, elapsed_ms: u64) {
        if elapsed_ms == 0 {
            return;
        }
        for (id, _) in self.endpoints.iter().filter(|(_, endpoint)| endpoint.disabled.is_none()) {
            *self.delays.enabled_ms.entry(id.clone()).or_default() += elapsed_ms;
        }
    }

    /// Checks a notice that is sent for the first time, if it warns of a delay. Its id ends with its time.
    pub fn check_delay_warning(&mut self, notice_id: &str, endpoint: &str) {
        let Some(at_ms) = notice_id.strip_prefix(&format!("delayed-{endpoint}-")) else { return };
        let at_ms: u64 = at_ms.parse().unwrap();
        let enabled_ms = self.delays.enabled_ms.get(endpoint).copied().unwrap_or(0);
        if enabled_ms + UNNOTICED_MS < HOUR_MS {
            self.violation(Invariant::Notices, format!("{notice_id} is sent after only {enabled_ms} ms of sending"));
        }
        let previous_ms = self.delays.warned_ms.insert(endpoint.to_owned(), at_ms);
        if previous_ms.is_some_and(|previous_ms| previous_ms.abs_diff(at_ms) < DAY_MS) {
            self.violation(Invariant::Notices, format!("{notice_id} is the second warning of a delay within a day"));
        }
    }
}
