//! Notices when Recadero itself delays deliveries, which starts the [`DrainTime`].
//!
//! - **No deliverer.** This process has not polled for a while, or never, and finds that nobody else has taken the lanes
//!   that were due. Lanes that only wait for a permit do not count, because polls go on meanwhile.
//! - **A pause** of all deliveries.
//! - **Postponed attempts**, unless what they lacked depends on the receiver, or most workspaces are served during an
//!   egress outage.

use std::time::Duration;

use parking_lot::Mutex;
use recadero_core::attempts::attempt::Shortage;
use recadero_core::memory_pressure::drain_time::DrainTime;
use recadero_core::process::clock::{Clock, millis};

/// A shorter time without a poll is no delay.
const ABSENCE_MIN: Duration = Duration::from_secs(3);

/// A postponed attempt stands for the time since the previous one, up to this.
const POSTPONEMENT_MAX: Duration = Duration::from_secs(5);

pub struct Delays {
    clock: Clock,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    drain_time: DrainTime,
    /// Monotonic times.
    polled_at: Option<Duration>,
    postponed_at: Option<Duration>,
}

impl Delays {
    pub fn new(clock: Clock) -> Self {
        Self { clock, state: Mutex::default() }
    }

    /// Takes in a poll, with the longest time for which one of its lanes has been due.
    pub fn record_poll(&self, late: Duration) {
        let mut state = self.state.lock();
        let absence = self.time_since(state.polled_at).min(late);
        state.polled_at = Some(self.clock.monotonic());
        if absence >= ABSENCE_MIN {
            state.drain_time.extend(self.clock.unix_ms(), millis(absence));
        }
    }

    pub fn record_postponed(&self, shortage: Shortage) {
        // One customer's name or address can use these up, which must not suspend evictions for all.
        if matches!(shortage, Shortage::Lookups | Shortage::Ports) {
            return;
        }
        self.record_pause();
    }

    /// Takes in that no attempt can begin at this moment.
    pub fn record_pause(&self) {
        let mut state = self.state.lock();
        let delay = self.time_since(state.postponed_at).min(POSTPONEMENT_MAX);
        state.postponed_at = Some(self.clock.monotonic());
        state.drain_time.extend(self.clock.unix_ms(), millis(delay));
    }

    /// Takes in the end of the drain time from a report.
    pub fn adopt(&self, until_ms: u64) {
        self.state.lock().drain_time.adopt(self.clock.unix_ms(), until_ms);
    }

    /// When the drain time ends, or 0.
    pub fn drain_until_ms(&self) -> u64 {
        self.state.lock().drain_time.until_ms(self.clock.unix_ms())
    }

    /// Whether the drain time runs, or may begin with the next poll.
    pub fn is_draining(&self) -> bool {
        let polled_at = self.state.lock().polled_at;
        self.drain_until_ms() > 0 || self.time_since(polled_at) >= ABSENCE_MIN
    }

    fn time_since(&self, at: Option<Duration>) -> Duration {
        at.map_or(Duration::MAX, |at| self.clock.monotonic().saturating_sub(at))
    }
}
