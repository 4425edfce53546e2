//! When the owner of an endpoint is warned that its backlog fills up, and that the backlog of a disabled one is full.
//!
//! A backlog that may [spill](crate::store::journal::spill) never fills up. Its owner is reminded of it instead, and warned of its age.
//!
//! Maintenance compares a backlog with its limits. Rejected: doing so in each append, which every event would pay for.

use std::time::Duration;

use super::drop_warnings::expiry_warning_after_ms;
use super::notice::WarningCause;
use crate::process::clock::HOUR_MS;
use crate::settings::policy::Limits;

/// The owner of a disabled endpoint is reminded when its oldest event has this age.
pub const REMINDER_AFTER_MS: u64 = 72 * HOUR_MS;

/// The shortest time between two reminders, and between two warnings of the age.
pub const REMINDER_INTERVAL_MS: u64 = 7 * 24 * HOUR_MS;

/// That warning waits this long, so that it also tells of the losses in the same burst of events.
pub const FULL_WARNING_DELAY_MS: u64 = 2_000;

/// What an endpoint remembers of these warnings.
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
pub struct BacklogWarnings {
    is_filling: bool,
    /// The enable epoch and the time of the last warning of a full backlog.
    full: Option<(u64, u64)>,
    /// When the owner was last reminded, and warned of the age.
    reminded_ms: Option<u64>,
    aging_warned_ms: Option<u64>,
}

impl BacklogWarnings {
    /// Returns whether to warn of a backlog of this size. It must fall below a quarter of the limits before the next warning,
    /// so one that stays near the half causes only one. A single event is no backlog.
    pub fn warns_of_filling(&mut self, events: u64, bytes: u64, limits: &Limits) -> bool {
        let reaches = |part: u64| part * events >= limits.backlog_events || part * bytes >= limits.backlog_bytes;
        let was_filling = self.is_filling;
        self.is_filling = events > 1 && reaches(if was_filling { 4 } else { 2 });
        self.is_filling && !was_filling
    }

    /// A limit has moved an event of a disabled endpoint to the dropped list. Returns whether to warn.
    pub fn warns_of_being_full(&mut self, enable_epoch: u64, now_ms: u64) -> bool {
        let warns = self.full.is_none_or(|(epoch, _)| epoch != enable_epoch);
        if warns {
            self.full = Some((enable_epoch, now_ms));
        }
        warns
    }

    /// Returns what to warn of if the oldest event has waited for so long.
    pub fn warns_of_age(
        &mut self,
        age_ms: u64,
        age_max: Duration,
        is_disabled: bool,
        now_ms: u64,
    ) -> Option<WarningCause> {
        let (cause, last_ms) = if age_ms >= expiry_warning_after_ms(age_max) {
            (WarningCause::Aging, &mut self.aging_warned_ms)
        } else if is_disabled && age_ms >= REMINDER_AFTER_MS {
            (WarningCause::Waiting, &mut self.reminded_ms)
        } else {
            return None;
        };
        if last_ms.is_some_and(|last_ms| now_ms.abs_diff(last_ms) < REMINDER_INTERVAL_MS) {
            return None;
        }
        *last_ms = Some(now_ms);
        Some(cause)
    }

    /// Whether the warning of a full backlog still waits at this time.
    pub fn is_pending_at(&self, at_ms: u64) -> bool {
        self.full.is_some_and(|(_, warned_ms)| (warned_ms..warned_ms + FULL_WARNING_DELAY_MS).contains(&at_ms))
    }
}
