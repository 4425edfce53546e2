//! Exponential backoff.

use std::time::Duration;

use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};

/// A series of delays that double up to a maximum.
pub struct Backoff {
    min: Duration,
    max: Duration,
    next: Duration,
    jitter: Option<SmallRng>,
}

impl Backoff {
    /// Starts with the shortest delay.
    pub fn new(min: Duration, max: Duration) -> Self {
        Self { min, max, next: min, jitter: None }
    }

    /// Shortens each delay at random, by up to a half, which keeps replicas from retrying all at once. The seed differs
    /// between the routers of a process and is the same in each run of a simulation.
    #[must_use]
    pub fn with_jitter(self, seed: u64) -> Self {
        Self { jitter: Some(SmallRng::seed_from_u64(seed)), ..self }
    }

    /// Returns the current delay and doubles it.
    pub fn next_delay(&mut self) -> Duration {
        let delay = self.next;
        self.next = (delay * 2).min(self.max);
        match &mut self.jitter {
            Some(rng) => delay.mul_f64(rng.random_range(0.5..=1.0)),
            None => delay,
        }
    }

    /// Starts again with the shortest delay.
    pub fn reset(&mut self) {
        self.next = self.min;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIN: Duration = Duration::from_secs(1);
    const MAX: Duration = Duration::from_secs(5);

    #[test]
    fn delays_double_up_to_the_maximum_and_reset() {
        let mut backoff = Backoff::new(MIN, MAX);
        assert_eq!([1, 2, 4, 5, 5].map(Duration::from_secs), std::array::from_fn(|_| backoff.next_delay()));
        backoff.reset();
        assert_eq!(backoff.next_delay(), MIN);
    }

    #[test]
    fn jitter_shortens_a_delay_by_up_to_a_half() {
        let (mut full, mut backoff) = (Backoff::new(MIN, MAX), Backoff::new(MIN, MAX).with_jitter(7));
        for _ in 0..20 {
            let (full, delay) = (full.next_delay(), backoff.next_delay());
            assert!(full / 2 <= delay && delay <= full, "{delay:?} of {full:?}");
        }
    }
}
