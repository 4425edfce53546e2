//! A second count of the error quota.
//!
//! A failure counts from the end of its attempt. A process reports how long ago that was, and its commit can take a
//! while to arrive, above all if the process is paused just then. The time that the store uses is therefore somewhere
//! between the end of the attempt and the recording of the outcome, and a count is a range. Its two bounds are nearly
//! always equal.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use super::QuotaSettings;
use super::state::Endpoint;

/// All failures that count, including those older than the window. When an endpoint is disabled or deleted, its
/// failures are removed.
pub struct QuotaModel {
    settings: QuotaSettings,
    failures: Vec<Failure>,
}

struct Failure {
    ended_ms: u64,
    recorded_ms: u64,
    endpoint: String,
}

impl QuotaModel {
    pub fn new(settings: QuotaSettings) -> Self {
        Self { settings, failures: Vec::new() }
    }

    /// Adds a failure. Returns whether its endpoint may be disabled, and whether it may stay enabled.
    pub fn add_failure(
        &mut self,
        endpoints: &BTreeMap<String, Endpoint>,
        endpoint: &str,
        ended_ms: u64,
        now_ms: u64,
    ) -> (bool, bool) {
        self.failures.push(Failure { ended_ms, recorded_ms: now_ms, endpoint: endpoint.to_owned() });
        let (count, limit) = (self.window_count(endpoints, endpoint, now_ms), self.settings.limit);
        (*count.end() > limit, *count.start() <= limit)
    }

    pub fn remove_endpoint(&mut self, endpoint: &str) {
        self.failures.retain(|failure| failure.endpoint != endpoint);
    }

    pub fn endpoint_count(&self, endpoint: &str, now_ms: u64) -> RangeInclusive<u32> {
        self.count(|other| other == endpoint, now_ms)
    }

    pub fn describe(&self, endpoints: &BTreeMap<String, Endpoint>, endpoint: &str, now_ms: u64) -> String {
        let count = self.window_count(endpoints, endpoint, now_ms);
        format!("the window holds {count:?} failures, the limit is {}", self.settings.limit)
    }

    /// The number of failures in the window that this endpoint's failures belong to.
    fn window_count(&self, endpoints: &BTreeMap<String, Endpoint>, endpoint: &str, now_ms: u64) -> RangeInclusive<u32> {
        let workspace = &endpoints[endpoint].workspace;
        match self.settings.per_endpoint {
            true => self.endpoint_count(endpoint, now_ms),
            false => self.count(|other| endpoints[other].workspace == *workspace, now_ms),
        }
    }

    fn count(&self, includes: impl Fn(&str) -> bool, now_ms: u64) -> RangeInclusive<u32> {
        let included = || self.failures.iter().filter(|failure| includes(&failure.endpoint));
        let in_window = |at_ms: u64| at_ms + self.settings.window_ms > now_ms;
        let min = included().filter(|failure| in_window(failure.ended_ms)).count();
        let max = included().filter(|failure| in_window(failure.recorded_ms)).count();
        u32::try_from(min).unwrap()..=u32::try_from(max).unwrap()
    }
}
