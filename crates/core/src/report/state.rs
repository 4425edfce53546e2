//! The one word for how an endpoint is doing.

use super::Facts;
use super::delay::{Delay, Lag};
use super::missing::Missing;
use super::receiver::{Receiver, Verdict, current_cause};
use super::speed::limiting_ramp;
use crate::advice::cause::Cause;
use crate::attempts::attempt::Outcome;
use crate::attempts::endpoint_status::EndpointStatus;
use crate::names;
use crate::reporting::notice::DisableReason;
use crate::settings::policy::Policy;
use crate::store::records::{Attempt, Consequence, Disabled, Endpoint};

/// A receiver's limit is what delays its events once one has waited for this long, in milliseconds.
const LIMITED_AFTER_MS: u64 = 1_000;

/// How an endpoint is doing. Times are Unix milliseconds.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum State {
    /// There was no attempt in the time that the log covers.
    New,
    Healthy,
    /// Nothing needs a repair, but new events wait for more than a minute.
    Behind,
    /// Events wait because the receiver answers 429 if it gets more. The pace is in requests per minute, if one was found.
    Limited {
        pace: Option<u32>,
    },
    /// Nothing fails, but the receiver lacks events that can be resent.
    Dropped,
    /// Nothing fails, but in the last 24 hours its conditions have excluded every event that they apply to.
    Excluding {
        events: u64,
    },
    /// Events wait because of an outage on the platform's side.
    Postponed,
    /// An event has failed and will be retried.
    Retrying,
    Failing(Symptom),
    /// Failed attempts have disabled it. If it `recovers`, it is tried again automatically.
    DisabledAutomatically {
        reason: DisableReason,
        since_ms: u64,
        recovers: bool,
    },
    DisabledManually {
        since_ms: u64,
    },
    /// Its URL has to be verified before any event is sent.
    Unverified {
        since_ms: u64,
    },
    /// Its plan does not include webhooks.
    Paused,
}

/// What shows that an endpoint is failing.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Symptom {
    /// It has an outage: single events are tried, and the others wait.
    Outage,
    /// Its last event was dropped.
    Dropped,
    /// Its last attempt has failed, and that event no longer waits.
    Attempt,
    /// Its last test has failed.
    Test,
    /// Its answers count as delivered, but come from something in front of the receiver.
    Swallowing,
}

names! {
    /// The name of a [`State`], in the API and in URLs. Filters offer the names in this order.
    #[derive(Clone, Copy, PartialEq, Eq, Debug)]
    pub enum StateName {
        Healthy = "healthy",
        Behind = "behind",
        Limited = "limited",
        Dropped = "dropped",
        Excluding = "excluding",
        Postponed = "postponed",
        Retrying = "retrying",
        Failing = "failing",
        DisabledAutomatically = "disabled-automatically",
        DisabledManually = "disabled-manually",
        Unverified = "unverified",
        Paused = "paused",
        New = "new",
    }
    with all, parse;
}

impl State {
    pub(super) fn of(
        facts: &Facts<'_>,
        receiver: &Receiver,
        is_limited: bool,
        delay: Option<&Delay>,
        missing: &Missing,
    ) -> Self {
        let endpoint = facts.endpoint;
        if endpoint.paused {
            return Self::Paused;
        }
        if let Some(disabled) = endpoint.disabled {
            return Self::of_disabled(disabled, endpoint.health.probe.is_some());
        }
        if facts.is_our_outage {
            return Self::Postponed;
        }
        if is_limited {
            let found = limiting_ramp(endpoint).filter(|ramp| ramp.is_found());
            return Self::Limited { pace: found.map(|found| found.per_minute) };
        }
        let lag = delay.map_or(Lag::Burst, |delay| delay.lag);
        // A chat service's 429 uses no attempt, so its events only wait.
        if receiver.cause() == Some(Cause::ChannelBusy) && lag >= Lag::Behind {
            return Self::Behind;
        }
        if let Some(state) = Self::of_failures(endpoint, receiver) {
            return state;
        }
        match lag {
            Lag::Lasting => Self::Behind,
            _ if missing.has_resendable() => Self::Dropped,
            Lag::Behind => Self::Behind,
            _ if facts.conditions.excludes_all() => Self::Excluding { events: facts.conditions.excluded },
            _ if endpoint.last_attempt.is_none() => Self::New,
            _ => Self::Healthy,
        }
    }

    fn of_disabled(Disabled { reason, at_ms: since_ms }: Disabled, recovers: bool) -> Self {
        match reason {
            DisableReason::Manual => Self::DisabledManually { since_ms },
            DisableReason::Unverified => Self::Unverified { since_ms },
            DisableReason::Quota | DisableReason::Gone | DisableReason::Exhausted => {
                Self::DisabledAutomatically { reason, since_ms, recovers }
            }
        }
    }

    /// `None` if nothing fails, and no event waits for a retry.
    fn of_failures(endpoint: &Endpoint, receiver: &Receiver) -> Option<Self> {
        let consequence = endpoint.last_attempt.as_ref().and_then(Attempt::consequence);
        // The event may have been skipped since.
        let is_retried = endpoint.backlog_events > 0 && consequence == Some(Consequence::Retry);
        let is_retrying = is_retried || endpoint.has_retrying_lane;
        let is_waiting = is_retrying || endpoint.health.probe.is_some() && endpoint.backlog_events > 0;
        let symptom = match receiver.verdict {
            Verdict::Fails(_) if receiver.is_delivery_doubtful() => Symptom::Swallowing,
            // A web page that answers a test may be a sign-in, so that is no proof of a repair.
            Verdict::Repaired if !receiver.has_failed || !receiver.is_delivery_doubtful() => {
                return is_waiting.then_some(Self::Retrying);
            }
            Verdict::Works if receiver.cause() == Some(Cause::ChannelBusy) => {
                return is_waiting.then_some(Self::Retrying);
            }
            _ if endpoint.health.probe.is_some() => Symptom::Outage,
            _ if is_retrying => return Some(Self::Retrying),
            Verdict::Unknown | Verdict::Works => return None,
            _ if consequence == Some(Consequence::Dropped) => Symptom::Dropped,
            _ if endpoint.last_attempt.as_ref().is_some_and(has_failed) => Symptom::Attempt,
            Verdict::Fails(_) => Symptom::Test,
            Verdict::Untested | Verdict::Repaired => return None,
        };
        Some(Self::Failing(symptom))
    }

    pub fn name(self) -> StateName {
        match self {
            Self::New => StateName::New,
            Self::Healthy => StateName::Healthy,
            Self::Behind => StateName::Behind,
            Self::Limited { .. } => StateName::Limited,
            Self::Dropped => StateName::Dropped,
            Self::Excluding { .. } => StateName::Excluding,
            Self::Postponed => StateName::Postponed,
            Self::Retrying => StateName::Retrying,
            Self::Failing(_) => StateName::Failing,
            Self::DisabledAutomatically { .. } => StateName::DisabledAutomatically,
            Self::DisabledManually { .. } => StateName::DisabledManually,
            Self::Unverified { .. } => StateName::Unverified,
            Self::Paused => StateName::Paused,
        }
    }

    /// Whether the endpoint is enabled, and its receiver refuses events.
    pub fn has_failures(self) -> bool {
        matches!(self, Self::Retrying | Self::Failing(_) | Self::Limited { .. })
    }
}

fn has_failed(attempt: &Attempt) -> bool {
    matches!(attempt.row.outcome, Outcome::Failed(_))
}

/// Whether events wait because the receiver limits its requests. That holds in its pauses and between them, and ends with the
/// backlog, with another failure, or when a change of the settings has stopped the 429s.
pub(super) fn is_limited(facts: &Facts<'_>, receiver: &Receiver, policy: &Policy) -> bool {
    let Facts { endpoint, now_ms, .. } = *facts;
    let Some(last) = &endpoint.last_attempt else { return false };
    let has_other_failure = receiver.failure().is_some_and(|failure| failure.cause != Cause::TooMany);
    if endpoint.status() != EndpointStatus::Enabled || endpoint.backlog_events == 0 || has_other_failure {
        return false;
    }
    if current_cause(&endpoint.config, last, policy) == Some(Cause::TooMany) {
        return true;
    }
    let throttling = endpoint.throttling;
    let was_refused_lately = throttling.is_recent(now_ms) && throttling.at_ms >= endpoint.config.updated_ms;
    let has_found_pace = limiting_ramp(endpoint).is_some_and(|ramp| ramp.is_found());
    (was_refused_lately || has_found_pace) && !has_failed(last) && facts.backlog_age_ms() >= LIMITED_AFTER_MS
}

pub(super) fn next_attempt_ms(facts: &Facts<'_>) -> Option<u64> {
    let endpoint = facts.endpoint;
    let last = endpoint.last_attempt.as_ref();
    let retry_ms = match endpoint.status() {
        EndpointStatus::Paused => return None,
        EndpointStatus::Enabled if endpoint.backlog_events > 0 => last.and_then(|last| last.next_attempt_ms),
        EndpointStatus::Enabled | EndpointStatus::Disabled => None,
    };
    endpoint.next_probe_ms.or(retry_ms).filter(|at_ms| *at_ms > facts.now_ms)
}
