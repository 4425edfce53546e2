//! What happens when the store's clock steps.
//!
//! - **Back.** Stored times then lie too far ahead. Maintenance shortens each wait that is longer than any that the
//!   policy allows ([`WaitLimits`]). This needs no memory of the step, so it also works after a restart.
//! - **Ahead.** Everything then looks old. Maintenance compares the store's clock with its own monotonic one
//!   ([`ClockWatch`]), and suspends expiry after a jump. The end of the suspension is stored with the partition.
//!
//! A step is a change of more than a minute. After a step back, no endpoint exceeds its rate, earlier failures stop
//! counting towards the quota, and earlier events and logs expire later by the size of the step.
//!
//! Each jump ahead suspends expiry for an hour, but only if a deliverer is running. Retries and leases still end early,
//! so each lane may repeat one request. Event ids and the oldest audit entries are forgotten early.
//!
//! Rejected: a check in the heartbeat, because maintenance could expire events before the next one. Also rejected: a
//! corrected time for all scripts, which would cost every append and commit.

use std::collections::BTreeMap;
use std::time::Duration;

use super::takeover::LEASE_MARGIN;
use crate::attempts::health::outage::TRIAL_WAIT_MS_MAX;
use crate::ids::Partition;
use crate::process::clock::{HOUR_MS, millis};
use crate::settings::policy::Policy;

/// The store's clock may differ from the expected time by this much. A stored wait may exceed its limit by as much.
pub const CLOCK_TOLERANCE_MS: u64 = 60_000;

/// How long nothing expires in a partition after its clock has jumped ahead, or after a pause of deliveries.
pub const EXPIRY_SUSPENSION_MS: u64 = HOUR_MS;

/// The longest waits of lanes that a policy allows, in milliseconds. Those for a rate depend on the endpoint.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct WaitLimits {
    /// The longest retry delay. A wait beyond its limit is shortened to this one.
    pub retry_ms: u64,
    /// The limit at an enabled endpoint: of a retry, a lease, a trial during an outage, or a pause that the receiver has asked for.
    pub enabled_ms: u64,
    /// The limit at a disabled endpoint, which may also wait for its recovery.
    pub disabled_ms: u64,
}

impl WaitLimits {
    /// The limits of a policy. The last two include the tolerance.
    pub fn of(policy: &Policy) -> Self {
        let longest_ms = |waits: &[Duration]| waits.iter().copied().max().map_or(0, millis);
        let retry_ms = longest_ms(&policy.retry_delays);
        // A retry after a 429 is spread up to twice its delay.
        let enabled_ms = (2 * retry_ms)
            .max(longest_ms(&[policy.retry_after_max, policy.longest_timeout() + LEASE_MARGIN]))
            .max(TRIAL_WAIT_MS_MAX);
        let disabled_ms = enabled_ms.max(longest_ms(&policy.recovery));
        Self { retry_ms, enabled_ms: enabled_ms + CLOCK_TOLERANCE_MS, disabled_ms: disabled_ms + CLOCK_TOLERANCE_MS }
    }
}

/// The store's time, as read between two monotonic times.
#[derive(Clone, Copy, Debug)]
pub struct ClockReading {
    pub store_ms: u64,
    pub asked_at: Duration,
    pub answered_at: Duration,
}

/// Compares the store's clock with a monotonic one. Each partition notices a step by itself, because the nodes of a
/// Cluster have their own clocks.
#[derive(Default, Debug)]
pub struct ClockWatch {
    readings: BTreeMap<Partition, ClockReading>,
    last_step_at: Option<Duration>,
}

impl ClockWatch {
    /// The latest time that the store can show at `now` without having jumped. `None` before the first reading.
    pub fn trusted_until_ms(&self, partition: Partition, now: Duration) -> Option<u64> {
        let last = self.last_reading(partition)?;
        Some(last.store_ms + millis(now.saturating_sub(last.asked_at)) + CLOCK_TOLERANCE_MS)
    }

    /// By how many milliseconds the clock has stepped since the last reading, if it has. Negative if it went back.
    pub fn step_ms(&self, partition: Partition, reading: ClockReading) -> Option<i64> {
        let last = self.last_reading(partition)?;
        let earliest_ms = last.store_ms + millis(reading.asked_at.saturating_sub(last.answered_at));
        let latest_ms = last.store_ms + millis(reading.answered_at.saturating_sub(last.asked_at));
        let expected_ms = reading.store_ms.clamp(earliest_ms, latest_ms.max(earliest_ms));
        let step_ms = reading.store_ms.wrapping_sub(expected_ms).cast_signed();
        (step_ms.unsigned_abs() > CLOCK_TOLERANCE_MS).then_some(step_ms)
    }

    /// Accepts a reading. After a jump, the suspension must have been stored first.
    pub fn record(&mut self, partition: Partition, reading: ClockReading) {
        if self.step_ms(partition, reading).is_some() {
            self.last_step_at = Some(reading.answered_at);
        }
        self.readings.insert(partition, reading);
        // A partition that returns from another deliverer must not notice a step that is long past.
        let is_recent = |at: Duration| millis(reading.answered_at.saturating_sub(at)) < EXPIRY_SUSPENSION_MS;
        if !self.last_step_at.is_some_and(is_recent) {
            self.readings.retain(|_, other| is_recent(other.answered_at));
        }
    }

    /// A partition without a reading is compared with the oldest one, which is the least likely to include a step.
    fn last_reading(&self, partition: Partition) -> Option<&ClockReading> {
        self.readings.get(&partition).or_else(|| self.readings.values().min_by_key(|reading| reading.answered_at))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const START_MS: u64 = 1_000 * HOUR_MS;

    /// Reads a clock at a second, when it is this many seconds ahead. Returns the step.
    fn read(watch: &mut ClockWatch, partition: u16, second: u64, ahead_s: i64) -> Option<i64> {
        let store_ms = (START_MS + second * 1_000).saturating_add_signed(ahead_s * 1_000);
        let at = Duration::from_secs(second);
        let reading = ClockReading { store_ms, asked_at: at, answered_at: at };
        let step_ms = watch.step_ms(Partition(partition), reading);
        watch.record(Partition(partition), reading);
        step_ms
    }

    #[test]
    fn each_partition_notices_a_step_once() {
        let watch = &mut ClockWatch::default();
        assert_eq!([read(watch, 0, 0, 0), read(watch, 0, 2, 60), read(watch, 1, 2, 60)], [None; 3]);
        for partition in [0, 2, 1] {
            assert_eq!(read(watch, partition, 9_000, 160), Some(100_000), "{partition}");
        }
        assert_eq!([read(watch, 0, 9_002, 160), read(watch, 0, 9_004, 0)], [None, Some(-160_000)]);
    }

    #[test]
    fn a_partition_that_returns_does_not_notice_a_step_that_is_long_past() {
        let watch = &mut ClockWatch::default();
        assert_eq!([read(watch, 0, 0, 0), read(watch, 1, 0, 0), read(watch, 0, 2, 100)], [None, None, Some(100_000)]);
        assert_eq!([read(watch, 0, 9_000, 100), read(watch, 1, 9_000, 100)], [None; 2]);
    }

    #[test]
    fn a_late_reply_is_no_step() {
        let mut watch = ClockWatch::default();
        read(&mut watch, 0, 0, 0);
        for store_ms in [START_MS, START_MS + HOUR_MS] {
            let late = ClockReading { store_ms, asked_at: Duration::ZERO, answered_at: Duration::from_millis(HOUR_MS) };
            assert_eq!(watch.step_ms(Partition(0), late), None);
        }
    }
}
