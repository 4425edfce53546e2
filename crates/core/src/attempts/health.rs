//! The health of an endpoint: which of its lanes may make an attempt, and when.
//!
//! An endpoint is *failing* during an [`outage`]. Then only one lane uses attempts and quota, the *prober*. The others wait
//! until an event is delivered. An outage of an endpoint with 64 lanes therefore has the same consequences as that of an
//! endpoint with one.
//!
//! A disabled endpoint that may recover automatically is probed in the same way, after the waits of the policy.
//!
//! Rejected: a circuit breaker with a percentage of failures. It needs enough attempts to be meaningful, and most endpoints
//! have few.

pub mod outage;

use std::time::Duration;

use self::outage::{LastFailure, Trials};
use super::attempt::{FailureReason, Outcome};
use crate::process::clock::millis;
use crate::settings::body_format::BodyFormat;
use crate::settings::pace::Pace;
use crate::settings::policy::GoneRule;

/// When the prober succeeds, this many of the waiting lanes continue per second.
pub const LANES_PER_SECOND: u64 = 16;

/// An endpoint that was disabled longer ago does not recover automatically.
pub const RECOVERY_TIME_MAX: Duration = Duration::from_secs(72 * 60 * 60);

/// A lane of an endpoint, by generation and index.
pub type LaneNumber = (u32, u16);

/// The health of an endpoint.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Health {
    /// How many failures have counted in the error quota, ever. A failure counts only if no other has since its lane was
    /// leased, because attempts that overlap fail for the same reason.
    pub counted_failures: u32,
    /// Set while only one lane may make attempts.
    pub probe: Option<Probe>,
    /// How many automatic recoveries have failed since the endpoint was disabled.
    pub failed_recoveries: u32,
    /// How fast events are sent.
    pub pace: Pace,
    /// The last failure that may be part of an outage.
    pub last_failure: Option<LastFailure>,
}

/// Only one lane makes attempts.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Probe {
    /// The prober. Without one, the next lane that could make an attempt becomes the prober.
    pub lane: Option<LaneNumber>,
    /// No attempt is made before this time, in Unix milliseconds.
    pub not_before_ms: u64,
    /// Set while lanes that have not failed are tried too.
    pub trials: Option<Trials>,
}

/// What a failed attempt says about the other events of an endpoint with one lane. See also [`outage::Evidence`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FailureScope {
    /// Nothing. Only the event's own lane waits.
    Event,
    /// The endpoint is failing, and other events would fail as well.
    Endpoint,
    /// The endpoint is failing, but not because of its receiver: its token server issues no access tokens.
    TokenServer,
    /// The receiver says that the endpoint no longer exists.
    Gone,
}

/// Whether a lane may make an attempt.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Turn {
    /// It may make an attempt now.
    Now,
    /// It may make one from this time on, in Unix milliseconds.
    From(u64),
    /// It has to wait for the prober.
    AfterProber,
}

/// Returns what a failure says about the endpoint. `status` is that of the response, if there was one.
pub fn failure_scope(outcome: Outcome, status: Option<u16>, gone: GoneRule) -> FailureScope {
    let Outcome::Failed(reason) = outcome else { return FailureScope::Event };
    match (reason, status) {
        (FailureReason::Status, Some(410)) if gone == GoneRule::Disable => FailureScope::Gone,
        (FailureReason::Status, Some(408 | 425 | 429 | 502 | 503 | 504)) => FailureScope::Endpoint,
        (FailureReason::Auth, _) => FailureScope::TokenServer,
        (FailureReason::Status | FailureReason::Blocked, _) => FailureScope::Event,
        _ => FailureScope::Endpoint,
    }
}

/// The same for an endpoint with a format. Chat services answer 404 when a channel or its URL was deleted.
pub fn failure_scope_in(format: BodyFormat, outcome: Outcome, status: Option<u16>, gone: GoneRule) -> FailureScope {
    let is_deleted = format.is_chat() && status == Some(404);
    failure_scope(outcome, if is_deleted { Some(410) } else { status }, gone)
}

/// Returns when a waiting lane continues after the prober has succeeded. `position` is its place among those that wait,
/// from 0.
pub fn resume_ms(now_ms: u64, position: usize) -> u64 {
    now_ms + position as u64 * 1_000 / LANES_PER_SECOND
}

/// Returns when an endpoint is probed that is disabled since `disabled_ms` and may recover automatically, or `None` if it
/// is not probed again.
pub fn recovery_ms(waits: &[Duration], failed_recoveries: u32, disabled_ms: u64, now_ms: u64) -> Option<u64> {
    let wait = waits.get(failed_recoveries as usize).or(waits.last())?;
    Some(now_ms + millis(*wait)).filter(|at_ms| *at_ms <= disabled_ms + millis(RECOVERY_TIME_MAX))
}

impl Health {
    /// Whether anything restricts the attempts of the endpoint, or its next delivery has to be noticed.
    pub fn is_restricted(&self) -> bool {
        let awaits_delivery = self.last_failure.is_some_and(|last| last.awaits_delivery);
        self.probe.is_some() || self.pace.is_limited() || awaits_delivery
    }

    /// Asks whether a lane may make an attempt. If there is no prober, the lane becomes it.
    pub fn turn_of(&mut self, lane: LaneNumber, now_ms: u64) -> Turn {
        let Some(probe) = &mut self.probe else { return Turn::Now };
        let mut not_before_ms = probe.not_before_ms;
        if *probe.lane.get_or_insert(lane) != lane {
            let Some(trials) = probe.trials.filter(|trials| trials.witness == Some(lane)) else {
                return Turn::AfterProber;
            };
            not_before_ms = not_before_ms.max(trials.due_ms(now_ms));
        }
        if not_before_ms > now_ms { Turn::From(not_before_ms) } else { Turn::Now }
    }

    /// Whether a lane is the prober.
    pub fn is_prober(&self, lane: LaneNumber) -> bool {
        self.probe.is_some_and(|probe| probe.lane == Some(lane))
    }

    /// Ends a pause that the receiver has asked for, because its owner has changed the URL or wants an attempt now.
    /// Returns whether there was one.
    pub fn end_pause(&mut self, now_ms: u64) -> bool {
        let paused = self.probe.as_mut().filter(|probe| probe.not_before_ms > now_ms);
        paused.map(|probe| probe.not_before_ms = 0).is_some()
    }

    /// Records that the endpoint is failing, as an attempt of `lane` has shown. If it was failing already, the prober stays.
    /// `not_before_ms` is what the receiver asked for, or 0.
    pub fn start_probing(&mut self, lane: LaneNumber, not_before_ms: u64) {
        let probe = self.probe.get_or_insert(Probe { lane: Some(lane), not_before_ms: 0, trials: None });
        probe.not_before_ms = probe.not_before_ms.max(not_before_ms);
    }

    /// Whether a failure counts in the error quota. `failures_at_lease` is [`Self::counted_failures`] when the lane was
    /// leased.
    pub fn counts(&self, failures_at_lease: u32) -> bool {
        failures_at_lease == self.counted_failures
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failures_of_the_connection_and_of_overload_concern_the_endpoint() {
        let scope = |reason, status| failure_scope(Outcome::Failed(reason), status, GoneRule::Disable);
        for reason in [
            FailureReason::Connect,
            FailureReason::Dns,
            FailureReason::Tls,
            FailureReason::Timeout,
            FailureReason::Protocol,
        ] {
            assert_eq!(scope(reason, None), FailureScope::Endpoint, "{reason}");
        }
        for status in [408, 425, 429, 502, 503, 504] {
            assert_eq!(scope(FailureReason::Status, Some(status)), FailureScope::Endpoint, "{status}");
        }
        for status in [201, 301, 400, 401, 404, 422, 500, 501] {
            assert_eq!(scope(FailureReason::Status, Some(status)), FailureScope::Event, "{status}");
        }
        assert_eq!(scope(FailureReason::Status, Some(410)), FailureScope::Gone);
        assert_eq!(scope(FailureReason::Auth, None), FailureScope::TokenServer);
        let gone_fails = failure_scope(Outcome::Failed(FailureReason::Status), Some(410), GoneRule::Fail);
        assert_eq!(gone_fails, FailureScope::Event);
    }

    #[test]
    fn only_the_prober_of_a_failing_endpoint_has_a_turn() {
        let mut health = Health::default();
        assert_eq!(health.turn_of((1, 0), 5), Turn::Now);
        health.start_probing((1, 2), 0);
        assert_eq!(health.turn_of((1, 0), 5), Turn::AfterProber);
        assert_eq!(health.turn_of((1, 2), 5), Turn::Now);
        health.start_probing((1, 0), 9);
        assert_eq!(health.turn_of((1, 2), 5), Turn::From(9));
        health.probe = Some(Probe { lane: None, not_before_ms: 0, trials: None });
        assert_eq!(health.turn_of((1, 0), 5), Turn::Now);
        assert_eq!(health.turn_of((1, 2), 5), Turn::AfterProber);
    }

    #[test]
    fn a_disabled_endpoint_is_probed_for_three_days() {
        let waits = [5, 15].map(|minutes| Duration::from_secs(60 * minutes));
        let minutes = |count: u64| count * 60_000;
        assert_eq!(recovery_ms(&waits, 0, 0, 0), Some(minutes(5)));
        assert_eq!(recovery_ms(&waits, 1, 0, minutes(5)), Some(minutes(20)));
        assert_eq!(recovery_ms(&waits, 9, 0, minutes(72 * 60 - 15)), Some(minutes(72 * 60)));
        assert_eq!(recovery_ms(&waits, 9, 0, minutes(72 * 60 - 14)), None);
        assert_eq!(recovery_ms(&[], 0, 0, 0), None);
    }
}
