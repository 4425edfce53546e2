//! Tells how far a long command has got.

use std::time::Duration;

use parking_lot::Mutex;
use recadero_core::process::clock::Clock;

/// The shortest time between two lines.
const LINE_EVERY: Duration = Duration::from_secs(2);

/// Prints lines on stderr. A quick command prints none.
pub struct Progress {
    clock: Clock,
    printed_at: Mutex<Duration>,
}

impl Default for Progress {
    fn default() -> Self {
        let clock = Clock::system();
        Self { printed_at: Mutex::new(clock.monotonic()), clock }
    }
}

impl Progress {
    /// Prints a line if one is due.
    pub fn report(&self, line: impl FnOnce() -> String) {
        let mut printed_at = self.printed_at.lock();
        if self.clock.monotonic() >= *printed_at + LINE_EVERY {
            *printed_at = self.clock.monotonic();
            eprintln!("{}", line());
        }
    }
}
