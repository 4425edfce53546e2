//! Applies the rules of [`leases::clock_steps`](recadero_core::leases::clock_steps).

use std::collections::BTreeMap;
use std::time::Duration;

use recadero_core::ids::Partition;
use recadero_core::leases::clock_steps::{
    CLOCK_TOLERANCE_MS, ClockReading, ClockWatch, EXPIRY_SUSPENSION_MS, WaitLimits,
};
use recadero_core::process::clock::millis;
use recadero_core::settings::pace::STEADY_MS_MAX;
use recadero_core::store::outbox::{NOTICE_LEASE, NOTICE_PAUSE_MAX};

use super::{EndpointState, ErrorQuota, Operation, Outbox};

/// What the store has noticed about its clock.
#[derive(Default)]
pub struct ClockSteps {
    watch: ClockWatch,
    expiry_suspended_until_ms: BTreeMap<Partition, u64>,
}

impl ClockSteps {
    /// Returns by how much the clock has stepped since the partition's last check. A jump ahead suspends expiry.
    pub fn check(&mut self, partition: Partition, now_ms: u64, monotonic: Duration) -> Option<i64> {
        let reading = ClockReading { store_ms: now_ms, asked_at: monotonic, answered_at: monotonic };
        let step_ms = self.watch.step_ms(partition, reading);
        self.watch.record(partition, reading);
        let until_ms = self.expiry_suspended_until_ms.entry(partition).or_default();
        if step_ms.is_some_and(i64::is_positive) || *until_ms > now_ms + EXPIRY_SUSPENSION_MS {
            *until_ms = now_ms + EXPIRY_SUSPENSION_MS;
        }
        step_ms
    }

    pub fn suspend_expiry(&mut self, partition: Partition, now_ms: u64) {
        self.expiry_suspended_until_ms.insert(partition, now_ms + EXPIRY_SUSPENSION_MS);
    }

    pub fn is_expiry_suspended(&self, partition: Partition, now_ms: u64) -> bool {
        self.expiry_suspended_until_ms.get(&partition).is_some_and(|until_ms| now_ms < *until_ms)
    }
}

impl EndpointState {
    /// Shortens the waits that are beyond their limits. Returns whether there were any.
    pub fn shorten_waits(&mut self, operation: &mut Operation<'_>) -> bool {
        let now_ms = operation.now_ms;
        let limits = WaitLimits::of(operation.policy);
        let limit_ms = now_ms + if self.disabled.is_none() { limits.enabled_ms } else { limits.disabled_ms };
        let token_limit_ms = self.token_limit_ms(now_ms);
        let (mut is_shortened, are_tokens_void) =
            self.shorten_health_waits(now_ms, limit_ms, limits.retry_ms, token_limit_ms);
        for lane in self.lanes.values_mut() {
            if lane.current.as_ref().is_some_and(|current| current.retry_ms > Some(limit_ms)) {
                lane.forget_retry();
            }
            let Some(due_ms) = lane.due_ms() else { continue };
            if lane.is_ready && due_ms > now_ms {
                lane.make_ready(now_ms);
                operation.ready.push(lane.id.clone());
                is_shortened |= due_ms > now_ms + CLOCK_TOLERANCE_MS;
            } else if lane.has_token && (are_tokens_void || due_ms > token_limit_ms) {
                lane.make_ready(now_ms);
                operation.ready.push(lane.id.clone());
                is_shortened = true;
            } else if lane.is_leased(now_ms) && due_ms > limit_ms {
                lane.end_lease_at(now_ms + super::lease_ms(operation.policy.longest_timeout()));
                is_shortened = true;
            } else if !lane.has_token && due_ms > limit_ms {
                lane.wait_until(now_ms + limits.retry_ms);
                is_shortened = true;
            }
        }
        is_shortened
    }

    /// Failures at a later time would stay in the window of the error quota for too long. Warnings at a later time would
    /// suppress the next ones.
    pub fn forget_later_times(&mut self, shared_quota: &mut ErrorQuota, now_ms: u64) {
        let latest_past_ms = now_ms + CLOCK_TOLERANCE_MS;
        let correct = |at_ms: &mut u64| {
            if *at_ms > latest_past_ms {
                *at_ms = now_ms;
            }
        };
        for quota in [shared_quota, &mut self.error_quota] {
            quota.failures.remove_after(latest_past_ms);
            quota.warned_ms.iter_mut().for_each(correct);
        }
        correct(&mut self.dropped_list.restored_ms);
        self.dropped_list.warnings.times_mut().into_iter().for_each(correct);
    }

    /// Returns whether a wait was shortened, and whether the tokens are void.
    fn shorten_health_waits(&mut self, now_ms: u64, limit_ms: u64, retry_ms: u64, token_limit_ms: u64) -> (bool, bool) {
        let mut is_shortened = false;
        if let Some(probe) = self.health.probe.as_mut().filter(|probe| probe.not_before_ms > limit_ms) {
            probe.not_before_ms = now_ms + retry_ms;
            is_shortened = true;
        }
        let pace = &mut self.health.pace;
        let steady_limit_ms = now_ms + CLOCK_TOLERANCE_MS + STEADY_MS_MAX;
        if let Some(ramp) = pace.ramp.as_mut().filter(|ramp| ramp.steady_until_ms > steady_limit_ms) {
            ramp.steady_until_ms = now_ms + STEADY_MS_MAX;
            is_shortened = true;
        }
        let are_tokens_void = pace.is_limited() && pace.taken_until_us > token_limit_ms * 1_000;
        if are_tokens_void {
            // No burst is left, because the last request may just have been sent.
            let burst = if pace.ramp.is_some() { 1 } else { pace.burst.max(1) };
            pace.taken_until_us = now_ms * 1_000 + u64::from(burst) * pace.token_interval_us();
        }
        (is_shortened || are_tokens_void, are_tokens_void)
    }

    /// The latest time for which a token can have been taken: after a burst, each lane with events reserves one.
    fn token_limit_ms(&self, now_ms: u64) -> u64 {
        let pace = &self.health.pace;
        let tokens = u64::from(pace.burst.max(1)) + self.lanes.values().filter(|lane| !lane.is_idle()).count() as u64;
        now_ms + CLOCK_TOLERANCE_MS + tokens * pace.token_interval_us() / 1_000
    }
}

impl Outbox {
    /// Shortens the pauses that are beyond their limit to one lease, because a notifier may be sending the notice. Returns
    /// whether there were any.
    pub fn shorten_pauses(&mut self, now_ms: u64) -> bool {
        let limit_ms = now_ms + millis(NOTICE_PAUSE_MAX) + CLOCK_TOLERANCE_MS;
        let late = self
            .entries
            .iter()
            .filter(|((_, channel), entry)| entry.due_ms > limit_ms && self.is_next(&entry.notice, *channel));
        let late: Vec<_> = late.map(|(key, _)| key.clone()).collect();
        for key in &late {
            self.entries.entry(key.clone()).and_modify(|entry| entry.due_ms = now_ms + millis(NOTICE_LEASE));
        }
        !late.is_empty()
    }
}
