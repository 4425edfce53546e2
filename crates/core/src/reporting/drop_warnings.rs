//! When the owner of an endpoint is warned of dropped events.
//!
//! An endpoint with little traffic never exceeds the error quota, so without these warnings it could lose every event
//! unnoticed. Drops that the owner has asked for cause none.

use std::time::Duration;

use crate::process::clock::{HOUR_MS, millis};

/// The shortest time between two warnings of the same kind about an endpoint.
pub const DROP_WARNING_INTERVAL_MS: u64 = 24 * HOUR_MS;

/// The owner is warned at most this long before events expire.
pub const EXPIRY_WARNING_MS_MAX: u64 = 24 * HOUR_MS;

/// How long after a drop the owner is warned that the event expires: a day before it does, or after two thirds of a
/// shorter retention.
pub fn expiry_warning_after_ms(retention: Duration) -> u64 {
    let retention_ms = millis(retention);
    retention_ms - (retention_ms / 3).min(EXPIRY_WARNING_MS_MAX)
}

/// What an endpoint remembers of its warnings. Times are Unix milliseconds.
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
pub struct DropWarnings {
    warned_ms: Option<u64>,
    expiry_warned_ms: Option<u64>,
    behind_warned_ms: Option<u64>,
    eviction_warned_ms: Option<u64>,
    /// When the first event was dropped of whose expiry the owner has not been warned.
    unwarned_since_ms: Option<u64>,
}

impl DropWarnings {
    /// An enabled endpoint has dropped an event. Returns whether to warn.
    pub fn warns_of_drop(&mut self, now_ms: u64) -> bool {
        let warns = is_allowed(self.warned_ms, now_ms);
        if warns {
            self.warned_ms = Some(now_ms);
        }
        warns
    }

    /// Whether the owner was warned of a drop at this time.
    pub fn has_warned_at(&self, at_ms: u64) -> bool {
        self.warned_ms == Some(at_ms)
    }

    /// The endpoint is behind, and may soon lose events to memory pressure. Returns whether to warn. An owner who has just
    /// been told of such a loss needs no warning of it.
    pub fn warns_of_being_behind(&mut self, now_ms: u64) -> bool {
        let warns = is_allowed(self.behind_warned_ms, now_ms) && is_allowed(self.eviction_warned_ms, now_ms);
        if warns {
            self.behind_warned_ms = Some(now_ms);
        }
        warns
    }

    /// Events were evicted. Returns whether to warn. Warnings of other drops do not count, because those can be resent.
    pub fn warns_of_eviction(&mut self, now_ms: u64) -> bool {
        let warns = is_allowed(self.eviction_warned_ms, now_ms);
        if warns {
            self.eviction_warned_ms = Some(now_ms);
        }
        warns
    }

    /// All times that are remembered.
    pub fn times_mut(&mut self) -> Vec<&mut u64> {
        let Self { warned_ms, expiry_warned_ms, behind_warned_ms, eviction_warned_ms, unwarned_since_ms } = self;
        [warned_ms, expiry_warned_ms, behind_warned_ms, eviction_warned_ms, unwarned_since_ms]
            .into_iter()
            .flatten()
            .collect()
    }

    /// An event was added to the dropped list.
    pub fn record_kept(&mut self, now_ms: u64) {
        self.unwarned_since_ms.get_or_insert(now_ms);
    }

    /// The dropped list is empty, so nothing can expire.
    pub fn record_empty(&mut self) {
        self.unwarned_since_ms = None;
    }

    /// Returns whether to warn that dropped events expire. One warning covers all events that are in the list.
    pub fn warns_of_expiry(&mut self, retention: Duration, now_ms: u64) -> bool {
        let is_due = |since_ms: u64| since_ms + expiry_warning_after_ms(retention) <= now_ms;
        let warns = self.unwarned_since_ms.is_some_and(is_due) && is_allowed(self.expiry_warned_ms, now_ms);
        if warns {
            (self.unwarned_since_ms, self.expiry_warned_ms) = (None, Some(now_ms));
        }
        warns
    }
}

fn is_allowed(previous_ms: Option<u64>, now_ms: u64) -> bool {
    previous_ms.is_none_or(|previous_ms| previous_ms + DROP_WARNING_INTERVAL_MS <= now_ms)
}

#[cfg(test)]
mod tests {
    use super::*;

    const RETENTION: Duration = Duration::from_secs(72 * 60 * 60);

    #[test]
    fn warns_at_the_first_drop_and_then_at_most_once_a_day() {
        let mut warnings = DropWarnings::default();
        let warned = [5, 6, 28, 29, 52, 53].map(|hour| warnings.warns_of_drop(hour * HOUR_MS));
        assert_eq!(warned, [true, false, false, true, false, true]);
    }

    #[test]
    fn warns_once_a_day_before_the_oldest_event_expires() {
        let mut warnings = DropWarnings::default();
        warnings.record_kept(HOUR_MS);
        warnings.record_kept(40 * HOUR_MS);
        let warned = [48, 49, 50, 100].map(|hour| warnings.warns_of_expiry(RETENTION, hour * HOUR_MS));
        assert_eq!(warned, [false, true, false, false]);
    }

    #[test]
    fn does_not_warn_of_events_that_were_recovered() {
        let mut warnings = DropWarnings::default();
        warnings.record_kept(HOUR_MS);
        warnings.record_empty();
        assert!(!warnings.warns_of_expiry(RETENTION, 60 * HOUR_MS));
    }

    #[test]
    fn a_short_retention_leaves_a_third_of_it_to_act() {
        assert_eq!(expiry_warning_after_ms(Duration::from_secs(3)), 2_000);
    }
}
