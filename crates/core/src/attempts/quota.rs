//! The error quota: a sliding window of failed attempts.
//!
//! The Redis store keeps the window as a sorted set and counts it in the commit script. The memory store uses this
//! implementation, and tests compare the two.
//!
//! These failures do not count:
//!
//! - Those of a disabled or paused endpoint, including attempts that were still in progress. They leave the window, so
//!   the workspace's other endpoints have room again.
//! - One whose attempt began before another failure of the endpoint was counted. If eight lanes have a request open
//!   when the receiver crashes, that is one failure.
//! - Those of lanes other than the prober during an outage.
//! - That of a batch which is split.
//! - That of a token server, if a failure of the endpoint was counted in the last minute.
//!
//! If the last attempt of a held event also exceeds the quota or gets 410, the endpoint is disabled as `quota` or
//! `gone`. The event is held all the same.
//!
//! Failures that overlap count once. Each attempt notes how many failures its endpoint had when it began, and counts
//! only if that number is unchanged. So clocks and the order of commits do not matter.
//!
//! Rejected: counting one failure per second. A crash of the receiver would cost more or less, depending on its
//! timeouts.

use std::collections::{BTreeMap, VecDeque};

use crate::ids::EndpointId;

/// A failure of a token server counts only if no other failure of the endpoint has counted for this long.
pub const TOKEN_FAILURE_INTERVAL_MS: u64 = 60 * 1000;

/// The failures that count towards one quota: those of a workspace or of a single endpoint, depending on the scope.
#[derive(Clone, Default, Debug)]
pub struct ErrorWindow {
    failures: VecDeque<Failure>,
}

#[derive(Clone, Debug)]
struct Failure {
    at_ms: u64,
    endpoint: EndpointId,
}

impl ErrorWindow {
    /// Records a failure that ended at `at_ms` (Unix milliseconds).
    pub fn record(&mut self, at_ms: u64, endpoint: &EndpointId) {
        let index = self.failures.partition_point(|failure| failure.at_ms <= at_ms);
        self.failures.insert(index, Failure { at_ms, endpoint: endpoint.clone() });
    }

    /// Whether a failure of the endpoint has counted less than `interval_ms` before `at_ms`, or later.
    pub fn has_recent(&self, endpoint: &EndpointId, at_ms: u64, interval_ms: u64) -> bool {
        let recent = self.failures.iter().rev().take_while(|failure| failure.at_ms + interval_ms > at_ms);
        recent.into_iter().any(|failure| failure.endpoint == *endpoint)
    }

    /// Removes failures that are no longer in the window.
    pub fn expire(&mut self, now_ms: u64, window_ms: u64) {
        while self.failures.front().is_some_and(|failure| failure.at_ms + window_ms <= now_ms) {
            self.failures.pop_front();
        }
    }

    /// Removes failures that have ended after this time, which only a clock that has stepped back allows.
    pub fn remove_after(&mut self, at_ms: u64) {
        self.failures.retain(|failure| failure.at_ms <= at_ms);
    }

    /// Removes the failures of an endpoint that is no longer enabled, so they do not count against other endpoints.
    pub fn remove_endpoint(&mut self, endpoint: &EndpointId) {
        self.failures.retain(|failure| failure.endpoint != *endpoint);
    }

    /// When the oldest failure in the window ended, in Unix milliseconds.
    pub fn oldest_ms(&self) -> Option<u64> {
        self.failures.front().map(|failure| failure.at_ms)
    }

    /// The number of failures in the window.
    pub fn count(&self) -> u32 {
        u32::try_from(self.failures.len()).unwrap_or(u32::MAX)
    }

    /// The number of failures of each endpoint that has any, in the order of ids.
    pub fn shares(&self) -> Vec<(EndpointId, u32)> {
        let mut shares = BTreeMap::new();
        for failure in &self.failures {
            *shares.entry(failure.endpoint.clone()).or_default() += 1;
        }
        shares.into_iter().collect()
    }

    /// The number of an endpoint's failures in the window.
    pub fn count_of(&self, endpoint: &EndpointId) -> u32 {
        let of_endpoint = self.failures.iter().filter(|failure| failure.endpoint == *endpoint).count();
        u32::try_from(of_endpoint).unwrap_or(u32::MAX)
    }
}

/// Whether this many failures disable the endpoint that failed: only a count above the limit does.
pub fn exceeds(count: u32, limit: u32) -> bool {
    count > limit
}

/// Whether this failure is the first above half of the quota, which sends a warning.
pub fn crosses_half(count: u32, limit: u32) -> bool {
    count == limit / 2 + 1
}

#[cfg(test)]
mod tests {
    use super::*;

    const WINDOW_MS: u64 = 30 * 60 * 1000;

    fn endpoint(name: &str) -> EndpointId {
        EndpointId::trusted(name)
    }

    #[test]
    fn the_31st_failure_exceeds_a_quota_of_30() {
        let mut window = ErrorWindow::default();
        for at_ms in 0..30 {
            window.record(at_ms, &endpoint("ep_a"));
        }
        assert!(!exceeds(window.count(), 30));
        window.record(30, &endpoint("ep_b"));
        assert!(exceeds(window.count(), 30));
    }

    #[test]
    fn failures_count_until_they_are_as_old_as_the_window() {
        let mut window = ErrorWindow::default();
        window.record(1_000, &endpoint("ep_a"));
        window.expire(1_000 + WINDOW_MS - 1, WINDOW_MS);
        assert_eq!(window.count(), 1);
        window.expire(1_000 + WINDOW_MS, WINDOW_MS);
        assert_eq!(window.count(), 0);
    }

    #[test]
    fn failures_of_a_disabled_endpoint_are_removed() {
        let mut window = ErrorWindow::default();
        window.record(1, &endpoint("ep_a"));
        window.record(2, &endpoint("ep_b"));
        window.remove_endpoint(&endpoint("ep_a"));
        assert_eq!((window.count(), window.count_of(&endpoint("ep_b"))), (1, 1));
    }

    #[test]
    fn half_of_the_quota_is_crossed_once() {
        assert!(!crosses_half(15, 30));
        assert!(crosses_half(16, 30));
        assert!(!crosses_half(17, 30));
    }
}
