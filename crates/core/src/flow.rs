//! Flow control: backoff, batches of limited size, permits and rate limits.

pub mod backoff;
pub mod batching;
pub mod keyed_permits;
pub mod rate_limiter;
