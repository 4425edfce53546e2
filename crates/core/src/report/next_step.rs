//! What the owner of an endpoint should do next.
//!
//! The steps form a loop: a change leads to a test, and a passed test to enabling or resending. No step sends kept events to a
//! receiver that is known to fail, because they would be dropped again or lose their order. Nor does one add them to a backlog
//! that does not shrink.

use super::delay::Lag;
use super::receiver::{Latest, Verdict, has_changed_since};
use super::state::State;
use super::{Facts, Report};
use crate::advice::cause::Cause;
use crate::settings::body_format::BodyFormat;
use crate::settings::policy::Policy;
use crate::store::records::{Config, Endpoint};

/// The one thing that pages and notices recommend.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NextStep {
    /// Send a test event, after any change that the cause asks for at the receiver.
    Test,
    /// Give the endpoint another URL.
    ChangeUrl,
    /// Check that the event has arrived, and then count this status as delivered.
    AcceptStatus(u16),
    /// Send this format.
    ChangeFormat(BodyFormat),
    /// Stop signing with the previous secret.
    FinishRotation,
    /// Set a rate that the receiver allows.
    SetRate,
    /// The same, if the endpoint has one already.
    LowerRate,
    /// Help the endpoint catch up.
    SpeedUp,
    /// Enable it, which restores its dropped events in order.
    Enable,
    /// Resend the events that the receiver lacks.
    Resend,
}

impl NextStep {
    /// Returns `None` if there is nothing to do. `report` has everything but its next step.
    pub(super) fn of(report: &Report, facts: &Facts<'_>, policy: &Policy) -> Option<Self> {
        let config = &facts.endpoint.config;
        let receiver = &report.receiver;
        match (report.state, receiver.verdict) {
            (State::Paused | State::Postponed, _) => None,
            (State::Unverified { .. }, _) => Some(Self::change_format(config).unwrap_or(Self::Enable)),
            // A rate would outlast the recovery.
            (State::Limited { .. }, _) if facts.is_host_busy => None,
            (State::Limited { pace: None }, _) if has_changed_since_429(facts.endpoint) => None,
            (State::Limited { .. }, _) => Some(Self::change_rate(config)),
            // The few failures of a bystander may have been chance.
            (_, Verdict::Fails(_)) if report.is_bystander() => Some(Self::Test),
            (_, Verdict::Fails(_)) => receiver.latest.as_ref().map(|failure| Self::repair(failure, config, policy)),
            (_, Verdict::Untested) => Some(Self::Test),
            (State::DisabledManually { .. }, _) => Some(Self::Enable),
            (State::DisabledAutomatically { .. }, Verdict::Repaired) => Some(Self::Enable),
            // A delivery in another lane, just as the endpoint was disabled, proves nothing.
            (State::DisabledAutomatically { .. }, _) => Some(Self::Test),
            _ if report.lag() == Lag::Lasting && !report.remedies.is_empty() => Some(Self::SpeedUp),
            _ if report.missing.has_resendable() && !report.missing.is_resending => Some(Self::Resend),
            (_, Verdict::Unknown) => Some(Self::Test),
            (_, Verdict::Works | Verdict::Repaired) => None,
        }
    }

    fn repair(Latest { attempt, cause, .. }: &Latest, config: &Config, policy: &Policy) -> Self {
        match cause {
            // A summary lacks the response, without which a captcha looks like a receiver that works.
            _ if cause.is_likely_success() && policy.endpoint_success && !attempt.row.is_summary() => {
                attempt.row.status.map_or(Self::Test, Self::AcceptStatus)
            }
            Cause::OtherFormat => Self::change_format(config).unwrap_or(Self::Test),
            Cause::PreviousSecret => Self::FinishRotation,
            // No rate applies to a test.
            Cause::TooMany if !attempt.is_test() => Self::change_rate(config),
            Cause::Redirect
            | Cause::NotFound
            | Cause::Method
            | Cause::Gone
            | Cause::Dns
            | Cause::Blocked
            | Cause::DeniedByProxy
            | Cause::TrialUrl
            | Cause::FlowDeleted
            | Cause::FlowPrivate
            | Cause::UnsupportedChat
            | Cause::ChannelRevoked
            | Cause::ChannelGone
            | Cause::ChannelDenied
            | Cause::ChannelIsForum => Self::ChangeUrl,
            _ => Self::Test,
        }
    }

    /// `None` unless the URL's host expects another format.
    fn change_format(config: &Config) -> Option<Self> {
        BodyFormat::instead_of(config.format, &config.whole().url).map(Self::ChangeFormat)
    }

    fn change_rate(config: &Config) -> Self {
        if config.rate.is_some() { Self::LowerRate } else { Self::SetRate }
    }

    /// Whether it comes before the receiver is known to work.
    pub fn is_repair(self) -> bool {
        !matches!(self, Self::SpeedUp | Self::Enable | Self::Resend)
    }

    /// Its name in the API.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Test => "test",
            Self::ChangeUrl => "change_url",
            Self::AcceptStatus(_) => "accept_status",
            Self::ChangeFormat(_) => "change_format",
            Self::FinishRotation => "finish_rotation",
            Self::SetRate => "set_rate",
            Self::LowerRate => "lower_rate",
            Self::SpeedUp => "speed_up",
            Self::Enable => "enable",
            Self::Resend => "resend",
        }
    }
}

/// Whether the last attempt got 429, and the owner has changed the settings since. The next attempt shows whether that helps.
fn has_changed_since_429(endpoint: &Endpoint) -> bool {
    let refused = endpoint.last_attempt.as_ref().filter(|last| last.row.status == Some(429));
    refused.is_some_and(|last| has_changed_since(&endpoint.config, last))
}
