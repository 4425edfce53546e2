//! Says how far the work on many workspaces is.

use std::time::Duration;

use recadero_core::process::clock::Clock;

/// Fewer workspaces are done before anybody wonders.
const WORKSPACES_MIN: usize = 200;
const INTERVAL: Duration = Duration::from_secs(2);

pub struct Progress {
    verb: &'static str,
    total: usize,
    done: usize,
    clock: Clock,
    printed_at: Duration,
}

impl Progress {
    pub fn new(verb: &'static str, total: usize) -> Self {
        let clock = Clock::system();
        Self { verb, total, done: 0, printed_at: clock.monotonic(), clock }
    }

    /// Counts workspaces that are done.
    pub fn add(&mut self, workspaces: usize) {
        self.done += workspaces;
        let now = self.clock.monotonic();
        if self.total >= WORKSPACES_MIN && now - self.printed_at >= INTERVAL {
            self.printed_at = now;
            eprintln!("{} {} of {} workspaces", self.verb, self.done, self.total);
        }
    }
}
