//! A rate limiter with a burst per key. It uses the generic cell rate algorithm (GCRA).
//!
//! Each use creates a debt, which decreases at the configured rate. For each key, the limiter stores only the time at
//! which its debt reaches zero. Keys without a debt are removed regularly.
//!
//! A use is allowed while the debt is below the burst, whatever the use costs. Otherwise, a use that costs more than
//! the burst would never be allowed.

use std::collections::HashMap;
use std::hash::Hash;
use std::time::Duration;

use parking_lot::Mutex;

/// While there are fewer keys than this, those without a debt are not removed.
const KEYS_MIN: usize = 1024;

/// The limits of a key.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Rate {
    /// Units per second in the long run. Must not be 0.
    pub per_second: u32,
    /// Units that can be used at once after a period without use.
    pub burst: u32,
}

/// A rate limiter for many keys.
#[derive(Debug)]
pub struct RateLimiter<K> {
    rate: Rate,
    debts: Mutex<Debts<K>>,
}

#[derive(Debug)]
struct Debts<K> {
    /// When the debt of each key reaches zero.
    zero_at: HashMap<K, Duration>,
    /// The number of keys at which keys without a debt are removed next.
    prune_at: usize,
}

impl<K: Eq + Hash> RateLimiter<K> {
    /// Creates a limiter with the same limits for all keys.
    pub fn new(rate: Rate) -> Self {
        Self { rate, debts: Mutex::new(Debts { zero_at: HashMap::new(), prune_at: KEYS_MIN }) }
    }

    /// Uses `units` units. `now` is a monotonic time ([`Clock::monotonic`](crate::process::clock::Clock::monotonic)).
    ///
    /// # Errors
    ///
    /// If the limit is reached, returns how long to wait. No units are used.
    pub fn try_consume(&self, key: K, units: u32, now: Duration) -> Result<(), Duration> {
        let per_unit = Duration::from_secs(1) / self.rate.per_second;
        let mut debts = self.debts.lock();
        let debt = debts.zero_at.get(&key).map_or(Duration::ZERO, |zero_at| zero_at.saturating_sub(now));
        let burst = per_unit * self.rate.burst;
        if debt >= burst {
            return Err(debt - burst + per_unit);
        }
        if debts.zero_at.len() >= debts.prune_at {
            debts.zero_at.retain(|_, zero_at| *zero_at > now);
            debts.prune_at = KEYS_MIN.max(2 * debts.zero_at.len());
        }
        debts.zero_at.insert(key, now + debt + per_unit * units);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const RATE: Rate = Rate { per_second: 10, burst: 5 };

    fn seconds(seconds: f64) -> Duration {
        Duration::from_secs_f64(seconds)
    }

    #[test]
    fn each_key_has_a_burst_and_then_a_steady_rate() {
        let limiter = RateLimiter::new(RATE);
        let count_allowed = |from: f64, tenths: u32| {
            (0..tenths)
                .filter(|tenth| limiter.try_consume("a", 1, seconds(from + f64::from(*tenth) / 10.0)).is_ok())
                .count()
        };
        assert!((0..5).all(|_| limiter.try_consume("a", 1, Duration::ZERO).is_ok()));
        let wait = limiter.try_consume("a", 1, Duration::ZERO).unwrap_err();
        assert_eq!(wait, seconds(0.1));
        assert!(limiter.try_consume("a", 1, wait).is_ok(), "allowed after the returned wait");
        assert!(limiter.try_consume("b", 1, Duration::ZERO).is_ok(), "other keys are not affected");
        assert_eq!(count_allowed(0.2, 50), 50);
    }

    #[test]
    fn a_use_above_the_burst_is_allowed_and_delays_the_next_one() {
        let limiter = RateLimiter::new(RATE);
        assert!(limiter.try_consume("a", 1_000, Duration::ZERO).is_ok());
        assert_eq!(limiter.try_consume("a", 1, Duration::ZERO), Err(seconds(99.6)));
        assert!(limiter.try_consume("a", 1, seconds(99.6)).is_ok());
    }

    #[test]
    fn keys_without_a_debt_are_removed() {
        let limiter = RateLimiter::new(RATE);
        for key in 0..100_000 {
            // They are one second apart, so the debt of each is zero when the next one follows.
            assert!(limiter.try_consume(key, 1, Duration::from_secs(key)).is_ok());
        }
        assert!(limiter.debts.lock().zero_at.len() <= KEYS_MIN);
    }
}
