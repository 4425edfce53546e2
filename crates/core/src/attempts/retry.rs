//! The retry schedule. After a 429, the delay is [spread](crate::store::lease::Commit::spread).

use std::time::Duration;

use crate::settings::policy::OnExhausted;

/// What follows a failed attempt.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum AfterFailure {
    /// Retry this long after the attempt ended.
    RetryAfter(Duration),
    /// It was the last attempt: move the event to the endpoint's dropped list.
    Drop,
    /// It was the last attempt: keep the event, and disable the endpoint.
    Hold,
}

impl AfterFailure {
    /// What follows at an endpoint with this rule.
    #[must_use]
    pub fn under(self, rule: OnExhausted) -> Self {
        match (self, rule) {
            (Self::Drop, OnExhausted::Hold) => Self::Hold,
            _ => self,
        }
    }
}

/// Decides what follows a failed attempt. `attempt` is its number in the retry cycle, from 1. `delays` are the waits
/// between attempts.
pub fn after_failure(attempt: u32, delays: &[Duration]) -> AfterFailure {
    let delays_used = usize::try_from(attempt.saturating_sub(1)).unwrap_or(usize::MAX);
    delays.get(delays_used).map_or(AfterFailure::Drop, |delay| AfterFailure::RetryAfter(*delay))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::settings::policy::Policy;

    #[test]
    fn retries_after_30_60_and_90_seconds_then_drops_the_event() {
        let delays = Policy::default().retry_delays;
        let next: Vec<AfterFailure> = (1..=4).map(|attempt| after_failure(attempt, &delays)).collect();
        let retry = |seconds| AfterFailure::RetryAfter(Duration::from_secs(seconds));
        assert_eq!(next, [retry(30), retry(60), retry(90), AfterFailure::Drop]);
    }

    #[test]
    fn the_rule_hold_changes_only_what_follows_the_last_attempt() {
        let delays = [Duration::from_secs(30)];
        let next = |attempt, rule| after_failure(attempt, &delays).under(rule);
        assert_eq!(next(1, OnExhausted::Hold), AfterFailure::RetryAfter(delays[0]));
        assert_eq!(next(2, OnExhausted::Hold), AfterFailure::Hold);
        assert_eq!(next(2, OnExhausted::Drop), AfterFailure::Drop);
    }

    #[test]
    fn without_delays_the_first_failure_drops_the_event() {
        assert_eq!(after_failure(1, &[]), AfterFailure::Drop);
    }
}
