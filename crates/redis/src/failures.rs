//! Logs operations that keep failing while the server answers heartbeats.
//!
//! Callers repeat a failed operation, or leave it to the next poll, and an outage is reported by the heartbeat. An
//! operation that the server refuses for another reason, or only in one partition, would otherwise fail in silence.

use std::collections::BTreeMap;
use std::time::Duration;

use parking_lot::Mutex;
use recadero_core::observe::operation::StoreOperation;
use recadero_core::store::StoreError;

/// An operation keeps failing if it has failed this often, over at least this time.
const FAILURES_MIN: u64 = 3;
const FAILING_FOR: Duration = Duration::from_secs(2);
/// The shortest time between two lines about an operation. Failures that are further apart are unrelated.
const INTERVAL: Duration = Duration::from_secs(60);

/// The recent failures of each operation.
#[derive(Default)]
pub(super) struct Failures(Mutex<State>);

#[derive(Default)]
struct State {
    is_outage: bool,
    operations: BTreeMap<StoreOperation, Series>,
}

struct Series {
    last_at: Duration,
    /// The earliest time of the next line, and the failures since the previous one.
    report_at: Duration,
    count: u64,
}

impl Failures {
    /// Records how an operation has ended, at a monotonic time.
    pub fn record(&self, operation: StoreOperation, error: Option<&StoreError>, now: Duration) {
        if let (Some(failures), Some(error)) = (self.count(operation, error.is_some(), now), error) {
            tracing::warn!(%operation, failures, %error, "store operation keeps failing");
        }
    }

    /// Returns the number of failures if they have to be logged.
    fn count(&self, operation: StoreOperation, has_failed: bool, now: Duration) -> Option<u64> {
        match operation {
            StoreOperation::Heartbeat => {
                let mut state = self.0.lock();
                state.is_outage = has_failed;
                state.operations.retain(|_, series| !has_failed && now.saturating_sub(series.last_at) < INTERVAL);
                None
            }
            // The router reports these.
            StoreOperation::Append | StoreOperation::Persist => None,
            // A success does not end a series: it may have been in another partition.
            _ if !has_failed => None,
            _ => {
                let mut state = Some(self.0.lock()).filter(|state| !state.is_outage)?;
                let first = Series { last_at: now, report_at: now + FAILING_FOR, count: 0 };
                let series = state.operations.entry(operation).or_insert(first);
                (series.last_at, series.count) = (now, series.count + 1);
                (series.count >= FAILURES_MIN && now >= series.report_at).then(|| {
                    series.report_at = now + INTERVAL;
                    std::mem::take(&mut series.count)
                })
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The seconds in which a line is written, if polls fail and succeed in each.
    fn lines(heartbeat_fails: bool) -> Vec<u64> {
        let failures = Failures::default();
        let is_logged = |second: &u64| {
            let now = Duration::from_secs(*second);
            failures.count(StoreOperation::Heartbeat, heartbeat_fails, now);
            failures.count(StoreOperation::Due, false, now);
            failures.count(StoreOperation::Due, true, now).is_some()
        };
        (0..130).filter(is_logged).collect()
    }

    #[test]
    fn an_operation_that_keeps_failing_is_logged_once_a_minute_except_during_an_outage() {
        assert_eq!(lines(false), [2, 62, 122]);
        assert_eq!(lines(true), [0_u64; 0]);
    }
}
