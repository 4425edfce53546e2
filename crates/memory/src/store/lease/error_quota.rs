//! Counts failures in the window of the error quota.

use recadero_core::attempts::health::FailureScope;
use recadero_core::attempts::quota::{TOKEN_FAILURE_INTERVAL_MS, crosses_half, exceeds};
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::process::clock::millis;
use recadero_core::reporting::notice::Notice;
use recadero_core::reporting::notice::WarningCause;
use recadero_core::settings::policy::QuotaScope;

use super::classes::Recorder;

impl Recorder<'_, '_> {
    /// Whether a failure counts. Attempts that overlap with one that has counted fail for the same reason, and a failing
    /// token server counts once in a while.
    pub(super) fn counts_in_quota(&self, scope: FailureScope) -> bool {
        if !self.endpoint.health.counts(self.lane.failures_at_lease) {
            return false;
        }
        let policy = self.operation.policy.quota;
        let interval_ms = TOKEN_FAILURE_INTERVAL_MS.min(millis(policy.window));
        let quota = match policy.scope {
            QuotaScope::Workspace => &*self.shared_quota,
            QuotaScope::Endpoint => &self.endpoint.error_quota,
        };
        scope != FailureScope::TokenServer || !quota.failures.has_recent(&self.endpoint.id, self.ended_ms, interval_ms)
    }

    /// Adds the failure to the window. Returns whether the window now holds too many.
    pub(super) fn exceeds_quota(&mut self) -> bool {
        let Self { endpoint, commit, shared_quota, operation, ended_ms, .. } = self;
        let (now_ms, policy) = (operation.now_ms, operation.policy.quota);
        let window_ms = millis(policy.window);
        endpoint.health.counted_failures += 1;
        match commit.pause_after_429() {
            Some(pause) => {
                endpoint.record_429(millis(pause), now_ms);
                endpoint.throttling.has_dropped |= !matches!(commit.next, AfterFailure::RetryAfter(_));
            }
            None => endpoint.change_pace(now_ms, |pace| pace.record_failure(now_ms)),
        }
        let (quota, owner) = match policy.scope {
            QuotaScope::Workspace => (&mut **shared_quota, endpoint.workspace.as_str()),
            QuotaScope::Endpoint => (&mut endpoint.error_quota, endpoint.id.as_str()),
        };
        quota.failures.record(*ended_ms, &endpoint.id);
        quota.failures.expire(now_ms, window_ms);
        let count = quota.failures.count();
        if exceeds(count, policy.limit) {
            endpoint.quota_shares = quota.failures.shares();
            return true;
        }
        let was_warned = quota.warned_ms.is_some_and(|warned_ms| warned_ms + window_ms > now_ms);
        if crosses_half(count, policy.limit) && !was_warned {
            quota.warned_ms = Some(now_ms);
            let id = format!("warning-{owner}-{now_ms}");
            let notice = Notice { id, count: Some(count.into()), ..endpoint.warning(WarningCause::Quota, now_ms) };
            operation.outbox(&endpoint.workspace).record_unless_full(&notice);
        }
        false
    }
}
