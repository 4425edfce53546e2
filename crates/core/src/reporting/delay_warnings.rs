//! When the owner of an endpoint is warned that its events are late: after an hour of sending while behind, if catching up
//! takes more than another hour, and at most once a day.
//!
//! Maintenance looks at a late backlog once a minute, and asks the endpoint's [report](crate::report) for a [`Finding`]. The time
//! since the previous look counts if the delay is the endpoint's own. Any other time is skipped: the endpoint was disabled, or
//! the delay was ours. The count starts again when no event is late.
//!
//! Rejected: the age of the oldest event. It would warn right after an endpoint is enabled, and after our own outage.

use super::drop_warnings::DROP_WARNING_INTERVAL_MS;
use crate::process::clock::HOUR_MS;

/// A backlog is late once its oldest event is this old.
pub const LATE_AFTER_MS: u64 = 60_000;

/// The shortest time between two looks at a late backlog.
pub const DELAY_LOOK_MS: u64 = 60_000;

/// A longer time between two looks does not count, because no deliverer was working or the clock has stepped.
pub const DELAY_LOOK_MS_MAX: u64 = 5 * 60_000;

/// The time that an endpoint is behind before the warning, and that it must still need to catch up.
pub const LONG_DELAY_MS: u64 = HOUR_MS;

/// What a look at a late backlog finds.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Finding {
    /// Neither its rate nor its receiver explains the delay.
    Blameless,
    /// One of them does, but it is not known to need another hour.
    Passing,
    /// It needs more than that.
    Lasting,
}

/// What an endpoint remembers of its delay. A time is 0 if there is none.
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
pub struct DelayWatch {
    /// The time of the last look.
    looked_ms: u64,
    /// The time that has counted.
    behind_ms: u64,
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

    /// Whether it is time for a look.
    pub fn is_due(&self, now_ms: u64) -> bool {
        self.looked_ms + DELAY_LOOK_MS <= now_ms || self.looked_ms > now_ms
    }

    /// Records a look, and returns whether to warn.
    pub fn look(&mut self, finding: Finding, now_ms: u64) -> bool {
        let looked_ms = std::mem::replace(&mut self.looked_ms, now_ms);
        self.warned_ms = self.warned_ms.min(now_ms);
        let elapsed_ms = now_ms.saturating_sub(looked_ms);
        if finding == Finding::Blameless || looked_ms == 0 || elapsed_ms == 0 || elapsed_ms > DELAY_LOOK_MS_MAX {
            return false;
        }
        self.behind_ms += elapsed_ms;
        let may_warn = self.warned_ms == 0 || self.warned_ms + DROP_WARNING_INTERVAL_MS <= now_ms;
        let warns = self.behind_ms >= LONG_DELAY_MS && finding == Finding::Lasting && may_warn;
        if warns {
            self.warned_ms = now_ms;
        }
        warns
    }
}

#[cfg(test)]
mod tests {
    use super::Finding::{Blameless, Lasting, Passing};
    use super::*;

    /// Looks in each of these minutes, and returns those with a warning.
    fn warned(minutes: impl Iterator<Item = u64>, finding: impl Fn(u64) -> Finding) -> Vec<u64> {
        let mut watch = DelayWatch::default();
        minutes.filter(|minute| watch.look(finding(*minute), (minute + 1) * 60_000)).collect()
    }

    #[test]
    fn warns_after_an_hour_and_then_once_a_day() {
        assert_eq!(warned(0..3_000, |_| Lasting), [60, 1_500, 2_940]);
    }

    #[test]
    fn warns_only_if_catching_up_takes_more_than_another_hour() {
        assert_eq!(warned(0..120, |minute| if minute < 90 { Passing } else { Lasting }), [90]);
    }

    #[test]
    fn our_own_delays_and_times_without_a_look_are_skipped() {
        assert_eq!(warned(0..300, |minute| if (31..=130).contains(&minute) { Blameless } else { Lasting }), [160]);
        assert_eq!(warned((0..=30).chain(130..300), |_| Lasting), [160]);
    }
}
