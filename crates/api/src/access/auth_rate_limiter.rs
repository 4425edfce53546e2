//! Limits how many invalid tokens an address can send.
//!
//! Beyond the limit, the response to an invalid token is 429 instead of 401. Valid tokens are always accepted.
//!
//! Rejected: blocking the address. One client with an outdated token would lock out everyone behind the same proxy or
//! ingress. Blocking is not needed either: no rate of guessing finds a token of at least 32 characters.

use std::net::IpAddr;
use std::num::NonZeroUsize;
use std::time::Duration;

use lru::LruCache;
use parking_lot::Mutex;

use crate::serve::client_prefix;

/// The maximum number of invalid tokens from one address within a minute.
pub const INVALID_TOKENS_MAX: u32 = 60;

/// The time over which invalid tokens are counted.
pub const WINDOW: Duration = Duration::from_secs(60);

/// The maximum number of addresses that are remembered. Beyond that, the one that was seen least recently is forgotten.
const ADDRESSES_MAX: NonZeroUsize = NonZeroUsize::new(4096).expect("it is not 0");

/// Counts the invalid tokens of each address.
pub struct AuthRateLimiter {
    by_address: Mutex<LruCache<IpAddr, Failures>>,
}

impl Default for AuthRateLimiter {
    fn default() -> Self {
        Self { by_address: Mutex::new(LruCache::sparse(ADDRESSES_MAX)) }
    }
}

struct Failures {
    since: Duration,
    count: u32,
}

impl AuthRateLimiter {
    /// Counts an invalid token. Returns whether the address has exceeded the limit.
    pub fn count(&self, address: IpAddr, now: Duration) -> bool {
        let mut by_address = self.by_address.lock();
        let address = client_prefix(address);
        let current = by_address.get(&address).filter(|failures| now < failures.since + WINDOW);
        let (since, count) = current.map_or((now, 1), |failures| (failures.since, failures.count.saturating_add(1)));
        by_address.put(address, Failures { since, count });
        count > INVALID_TOKENS_MAX
    }

    /// Whether another invalid token from this address would exceed the limit.
    pub fn is_at_limit(&self, address: IpAddr, now: Duration) -> bool {
        let mut by_address = self.by_address.lock();
        let failures = by_address.get(&client_prefix(address));
        failures.is_some_and(|failures| now < failures.since + WINDOW && failures.count >= INVALID_TOKENS_MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn address(text: &str) -> IpAddr {
        text.parse().unwrap()
    }

    #[test]
    fn each_address_can_send_a_limited_number_of_invalid_tokens_in_a_window() {
        let limiter = AuthRateLimiter::default();
        let a = address("192.0.2.1");
        assert!((0..INVALID_TOKENS_MAX).all(|_| !limiter.count(a, Duration::ZERO)));
        assert!(limiter.count(a, WINDOW - Duration::from_millis(1)));
        assert!(limiter.count(address("::ffff:192.0.2.1"), Duration::ZERO), "the same address");
        assert!(!limiter.count(address("192.0.2.2"), Duration::ZERO));
        assert!(!limiter.count(a, WINDOW), "a new window");
        let of = |last: u32| address(&format!("2001:db8::{last:x}"));
        assert!((0..INVALID_TOKENS_MAX).all(|last| !limiter.count(of(last), Duration::ZERO)));
        assert!(limiter.count(of(INVALID_TOKENS_MAX), Duration::ZERO), "a /64 network counts as one address");
    }

    #[test]
    fn an_address_that_keeps_failing_stays_limited_among_many_others() {
        let (limiter, guesser) = (AuthRateLimiter::default(), address("0.0.0.0"));
        (0..INVALID_TOKENS_MAX).for_each(|_| assert!(!limiter.count(guesser, Duration::ZERO)));
        for number in 1..u32::try_from(ADDRESSES_MAX.get()).unwrap() + 100 {
            limiter.count(std::net::Ipv4Addr::from_bits(number).into(), Duration::ZERO);
            assert!(limiter.count(guesser, Duration::ZERO));
        }
    }

    #[test]
    fn the_number_of_remembered_addresses_is_limited() {
        let limiter = AuthRateLimiter::default();
        for number in 0..u32::try_from(ADDRESSES_MAX.get()).unwrap() + 100 {
            limiter.count(std::net::Ipv4Addr::from_bits(number).into(), Duration::ZERO);
        }
        assert_eq!(limiter.by_address.lock().len(), ADDRESSES_MAX.get());
    }
}
