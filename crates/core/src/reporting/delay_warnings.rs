//! When the owner of an endpoint is warned that its events are late: after an hour of sending while behind, if catching up
//! takes more than another hour, and at most once a day.
//!
//! Maintenance looks at a late backlog once a minute. The time since the previous look counts if the endpoint was sending,
//! and its own rate or receiver is [too slow](crate::memory_pressure::behind) or fails. Any other time is skipped: the
//! endpoint was disabled, or the delay was ours. The count starts again when no event is late.
//!
//! Rejected:
//!
//! - The age of the oldest event. It would warn right after an endpoint is enabled, and after our own outage.
//! - The speeds of the [forecast](super::progress). They cover only a minute, and a receiver that refuses everything has none.

use super::drop_warnings::DROP_WARNING_INTERVAL_MS;
use crate::process::clock::HOUR_MS;

/// How the id of the warning begins. Its reason is `behind`.
pub const DELAY_WARNING_PREFIX: &str = "delayed-";

/// A backlog is late once its oldest event is this old.
pub const LATE_AFTER_MS: u64 = 60_000;

/// The shortest time between two looks at a late backlog.
pub const DELAY_LOOK_MS: u64 = 60_000;

/// A longer time between two looks does not count, because no deliverer was working or the clock has stepped.
pub const DELAY_LOOK_MS_MAX: u64 = 5 * 60_000;

/// The speed of catching up is judged after each period of this much counted time.
pub const DELAY_PERIOD_MS: u64 = 10 * 60_000;

/// The time that an endpoint is behind before the warning, and that it must still need to catch up.
pub const LONG_DELAY_MS: u64 = HOUR_MS;

/// What an endpoint remembers of its delay. A time is 0 if there is none.
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
pub struct DelayWatch {
    /// The time of the last look, and the number of events that waited then.
    looked_ms: u64,
    waiting: u64,
    /// The time that has counted.
    behind_ms: u64,
    /// The part of it that is in the current period, and by how many events the backlog has grown and shrunk in that part.
    period_ms: u64,
    grown: u64,
    shrunk: u64,
    warned_ms: u64,
}

impl DelayWatch {
    /// No event is late.
    pub fn end(&mut self) {
        *self = Self { warned_ms: self.warned_ms, ..Self::default() };
    }

    /// The endpoint may not send, so the time until the next look does not count.
    pub fn interrupt(&mut self) {
        self.looked_ms = 0;
    }

    /// The time of the last look.
    pub fn looked_ms(&self) -> u64 {
        self.looked_ms
    }

    /// Whether it is time for a look.
    pub fn is_due(&self, now_ms: u64) -> bool {
        self.looked_ms + DELAY_LOOK_MS <= now_ms || self.looked_ms > now_ms
    }

    /// Records a look, and returns whether to warn. `is_own_delay` says whether the endpoint is sending, and is too slow.
    pub fn look(&mut self, waiting: u64, is_own_delay: bool, now_ms: u64) -> bool {
        let previous = *self;
        self.looked_ms = now_ms;
        self.waiting = waiting;
        self.warned_ms = self.warned_ms.min(now_ms);
        let elapsed_ms = now_ms.saturating_sub(previous.looked_ms);
        if !is_own_delay || previous.looked_ms == 0 || elapsed_ms == 0 || elapsed_ms > DELAY_LOOK_MS_MAX {
            return false;
        }
        self.behind_ms += elapsed_ms;
        self.period_ms += elapsed_ms;
        self.grown += waiting.saturating_sub(previous.waiting);
        self.shrunk += previous.waiting.saturating_sub(waiting);
        if self.behind_ms / DELAY_PERIOD_MS == previous.behind_ms / DELAY_PERIOD_MS {
            return false;
        }
        let is_long = self.behind_ms >= LONG_DELAY_MS;
        let stays_long = waiting * self.period_ms > self.shrunk.saturating_sub(self.grown) * LONG_DELAY_MS;
        let may_warn = self.warned_ms == 0 || self.warned_ms + DROP_WARNING_INTERVAL_MS <= now_ms;
        self.period_ms = 0;
        self.grown = 0;
        self.shrunk = 0;
        let warns = is_long && stays_long && may_warn;
        if warns {
            self.warned_ms = now_ms;
        }
        warns
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Looks in each of these minutes, and returns those with a warning. `look` gives the waiting events, and whether the
    /// delay is the endpoint's own.
    fn warned(minutes: impl Iterator<Item = u64>, look: impl Fn(u64) -> (u64, bool)) -> Vec<u64> {
        let mut watch = DelayWatch::default();
        let warns = |minute: &u64| {
            let (waiting, is_own_delay) = look(*minute);
            watch.look(waiting, is_own_delay, (minute + 1) * 60_000)
        };
        minutes.filter(warns).collect()
    }

    #[test]
    fn warns_after_an_hour_and_then_once_a_day() {
        assert_eq!(warned(0..3_000, |_| (500, true)), [60, 1_500, 2_940]);
    }

    #[test]
    fn warns_only_if_catching_up_takes_more_than_another_hour() {
        assert_eq!(warned(0..120, |minute| (1_200 - 10 * minute, true)), [0; 0]);
        assert_eq!(warned(0..120, |minute| (1_201 - 10 * minute, true)), [60]);
    }

    #[test]
    fn a_burst_in_the_last_minute_does_not_hide_the_speed_of_the_period() {
        let waiting = |minute| 7_000 - 100 * minute + if minute == 60 { 200 } else { 0 };
        assert_eq!(warned(0..70, |minute| (waiting(minute), true)), [0; 0]);
    }

    #[test]
    fn our_own_delays_and_times_without_a_look_are_skipped() {
        assert_eq!(warned(0..300, |minute| (500, !(31..=130).contains(&minute))), [160]);
        assert_eq!(warned((0..=30).chain(130..300), |_| (500, true)), [160]);
    }
}
