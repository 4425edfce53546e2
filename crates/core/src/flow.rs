//! Flow control: backoff, batches of limited size, permits, rate limits and caches.

pub mod backoff;
pub mod batching;
pub mod gate;
pub mod keyed_permits;
pub mod rate_limiter;
pub mod sized_cache;
