//! Limits the rate at which a workspace can publish over HTTP.
//!
//! The cost of an event depends on the number of endpoints that subscribe to its type. This number is read from the store
//! and cached for a few seconds. If the store is unavailable, the last known number is used. Without one, an event counts
//! as a single copy: publishing continues, and events wait in RabbitMQ.

use std::num::NonZeroUsize;
use std::time::Duration;

use lru::LruCache;
use parking_lot::Mutex;
use recadero_core::events::event_types::PlansByType;
use recadero_core::flow::rate_limiter::{Rate, RateLimiter};
use recadero_core::ids::{EventType, WorkspaceId};
use recadero_core::routing::route::RoutingTable;

use crate::{Code, Problem, Service};

/// How many copies of events a workspace can publish. An event counts as one copy, plus one for each endpoint that
/// subscribes to its type.
///
/// Rejected: a limit on events per second. It would either stop a workspace with one endpoint too early, or let one
/// with a thousand endpoints fill the store.
const COPIES: Rate = Rate { per_second: 5_000, burst: 10_000 };

/// How long the number of endpoints is cached.
const CACHE_TTL: Duration = Duration::from_secs(10);
/// How long to wait before reading it again after a failure. Without a pause, every event would wait for the store.
const FAILURE_TTL: Duration = Duration::from_secs(1);
/// How long to wait for the store to return it.
const STORE_WAIT_MAX: Duration = Duration::from_millis(250);
/// The maximum number of cache entries, one for each workspace and event type.
const CACHE_ENTRIES_MAX: NonZeroUsize = NonZeroUsize::new(50_000).expect("it is not 0");

/// Counts the copies that each workspace publishes.
pub struct PublishLimiter {
    copies: RateLimiter<WorkspaceId>,
    endpoints: Mutex<LruCache<(WorkspaceId, EventType), CachedCount>>,
}

#[derive(Clone, Copy)]
struct CachedCount {
    count: u32,
    until: Duration,
}

impl Default for PublishLimiter {
    fn default() -> Self {
        Self { copies: RateLimiter::new(COPIES), endpoints: Mutex::new(LruCache::sparse(CACHE_ENTRIES_MAX)) }
    }
}

impl PublishLimiter {
    /// Counts an event, or returns an error if the workspace has reached its limit.
    pub(super) async fn check(
        &self,
        service: &Service,
        workspace: &WorkspaceId,
        event_type: &EventType,
    ) -> Result<(), Problem> {
        let (key, read) =
            ((workspace.clone(), event_type.clone()), read_endpoint_count(service, workspace, event_type));
        let copies = 1 + self.endpoint_count(key, service.clock.monotonic(), read).await;
        self.copies.try_consume(workspace.clone(), copies, service.clock.monotonic()).map_err(|wait| {
            let detail = "this workspace publishes too many events for its number of endpoints; try again later";
            // Rounded up: a client that tries again too early is refused again.
            let wait = Duration::from_secs(wait.as_secs() + 1);
            Problem::new(Code::RateLimited, detail).retry_after(wait)
        })
    }

    /// How many endpoints subscribe to an event type: the cached number, or the result of `read`.
    async fn endpoint_count(
        &self,
        key: (WorkspaceId, EventType),
        now: Duration,
        read: impl Future<Output = Option<u32>>,
    ) -> u32 {
        if let Some(known) = self.endpoints.lock().get(&key).copied().filter(|known| now < known.until) {
            return known.count;
        }
        let count = read.await;
        let mut endpoints = self.endpoints.lock();
        let cached = match count {
            Some(count) => CachedCount { count, until: now + CACHE_TTL },
            None => CachedCount { count: endpoints.get(&key).map_or(0, |known| known.count), until: now + FAILURE_TTL },
        };
        endpoints.put(key, cached);
        cached.count
    }
}

/// Reads how many endpoints subscribe to an event type. `None` if the store fails or does not answer in time.
async fn read_endpoint_count(service: &Service, workspace: &WorkspaceId, event_type: &EventType) -> Option<u32> {
    let routing = tokio::time::timeout(STORE_WAIT_MAX, service.store.routing(workspace)).await.ok()?.ok()?;
    let plans = PlansByType::new(&service.event_types, service.policy.plans.clone());
    let count = RoutingTable::new(routing, &service.event_types).subscriber_count(event_type, plans.of(event_type));
    Some(u32::try_from(count).unwrap_or(u32::MAX - 1))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The number of endpoints at a time when the store would answer with `stored`.
    async fn count(limiter: &PublishLimiter, now: Duration, stored: Option<u32>) -> u32 {
        let key = (WorkspaceId::trusted("acme"), EventType::trusted("message.sent"));
        limiter.endpoint_count(key, now, std::future::ready(stored)).await
    }

    #[tokio::test]
    async fn the_last_number_of_endpoints_is_used_while_the_store_fails() {
        let limiter = PublishLimiter::default();
        assert_eq!(count(&limiter, Duration::ZERO, Some(1_000)).await, 1_000);
        assert_eq!(count(&limiter, CACHE_TTL, None).await, 1_000);
        assert_eq!(count(&limiter, 2 * CACHE_TTL, None).await, 1_000);
    }

    #[tokio::test]
    async fn a_full_cache_keeps_the_numbers_that_are_in_use() {
        let limiter = PublishLimiter::default();
        count(&limiter, Duration::ZERO, Some(1_000)).await;
        for number in 0..CACHE_ENTRIES_MAX.get() + 10 {
            let key = (WorkspaceId::trusted(number.to_string()), EventType::trusted("message.sent"));
            limiter.endpoint_count(key, Duration::ZERO, std::future::ready(Some(1))).await;
            assert_eq!(count(&limiter, Duration::ZERO, None).await, 1_000);
        }
        assert_eq!(limiter.endpoints.lock().len(), CACHE_ENTRIES_MAX.get());
    }

    #[tokio::test]
    async fn a_failure_of_the_store_is_cached_only_briefly() {
        let limiter = PublishLimiter::default();
        assert_eq!(count(&limiter, Duration::ZERO, None).await, 0);
        assert_eq!(count(&limiter, FAILURE_TTL / 2, Some(1_000)).await, 0);
        assert_eq!(count(&limiter, FAILURE_TTL, Some(1_000)).await, 1_000);
    }
}
