//! How long it takes until a node is full, at the present rate.

use std::collections::VecDeque;
use std::time::Duration;

/// The longest forecast. It also stands for memory that does not grow, or has no limit.
pub const FORECAST_MAX: Duration = Duration::from_secs(30 * 24 * 60 * 60);

/// The rate is the average over this time.
const WINDOW: Duration = Duration::from_secs(10 * 60);

/// The time between two remembered values. No rate is known for a shorter time.
const INTERVAL: Duration = Duration::from_secs(5);

/// The recent memory usage of a node.
#[derive(Default, Debug)]
pub struct Forecast {
    /// Monotonic times with the bytes used, oldest first.
    samples: VecDeque<(Duration, u64)>,
}

impl Forecast {
    /// Records the bytes used and the limit, and returns how long it takes until they meet.
    pub fn update(&mut self, now: Duration, (used, max): (u64, u64)) -> Duration {
        self.samples.retain(|(at, _)| now.saturating_sub(*at) <= WINDOW);
        if self.samples.back().is_none_or(|(at, _)| now.saturating_sub(*at) >= INTERVAL) {
            self.samples.push_back((now, used));
        }
        let (since, before) = self.samples.front().copied().unwrap_or((now, used));
        let (span, growth) = (now.saturating_sub(since), used.saturating_sub(before));
        match max.saturating_sub(used) {
            _ if max == 0 => FORECAST_MAX,
            0 => Duration::ZERO,
            _ if growth == 0 || span < INTERVAL => FORECAST_MAX,
            room => Duration::try_from_secs_f64(span.as_secs_f64() * room as f64 / growth as f64)
                .map_or(FORECAST_MAX, |time| time.min(FORECAST_MAX)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_forecast_follows_the_rate_of_the_last_ten_minutes() {
        let mut forecast = Forecast::default();
        let mut update = |second, used| forecast.update(Duration::from_secs(second), (used, 1_000)).as_secs();
        let never = FORECAST_MAX.as_secs();
        assert_eq!([update(0, 100), update(1, 150), update(100, 200), update(600, 200)], [never, never, 800, 4_800]);
        assert_eq!([update(700, 200), update(800, 100), update(900, 1_000)], [never, never, 0]);
    }
}
