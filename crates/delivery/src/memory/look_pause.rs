//! How long to wait between two looks at the memory of a store that has a limit.

use std::time::Duration;

/// The pause while memory grows slowly.
const PAUSE_MAX: Duration = Duration::from_millis(250);

/// The pause while memory grows fastest, or history grows faster than it is found.
pub const PAUSE_MIN: Duration = Duration::from_millis(10);

/// The number of looks in the time that is left until the store is full.
const LOOKS_UNTIL_FULL: u128 = 8;

/// Shortens the pause when the store fills so quickly that history could stop the intake between two looks.
pub struct LookPause {
    pause: Duration,
    /// The monotonic time of the last look, and the bytes that were used then.
    last: Option<(Duration, u64)>,
}

impl Default for LookPause {
    fn default() -> Self {
        Self { pause: PAUSE_MAX, last: None }
    }
}

impl LookPause {
    pub fn get(&self) -> Duration {
        self.pause
    }

    /// The store was nearly full.
    pub fn shorten(&mut self) {
        self.pause = PAUSE_MIN;
    }

    /// Takes in a look. The pause lengthens gradually, because a look after a cut shows no growth.
    pub fn update(&mut self, now: Duration, (used, max): (u64, u64)) {
        let (last_at, last_used) = self.last.replace((now, used)).unwrap_or((now, used));
        let (grown, free) = (u128::from(used.saturating_sub(last_used)), u128::from(max.saturating_sub(used)));
        let needed_ms = (now.saturating_sub(last_at).as_millis() * free).checked_div(grown * LOOKS_UNTIL_FULL);
        let needed = needed_ms.and_then(|ms| u64::try_from(ms).ok()).map_or(PAUSE_MAX, Duration::from_millis);
        self.pause = needed.min(self.pause * 3 / 2).clamp(PAUSE_MIN, PAUSE_MAX);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_pause_is_short_only_while_the_store_fills_quickly() {
        let mut pause = LookPause::default();
        let mut look = |at_ms, used| {
            pause.update(Duration::from_millis(at_ms), (used, 1_000));
            pause.get().as_millis()
        };
        assert_eq!([look(0, 500), look(250, 501)], [250, 250]);
        assert_eq!([look(500, 701), look(550, 650), look(620, 650)], [46, 69, 103]);
        assert_eq!(look(720, 1_001), 10);
    }
}
