//! What the owner of an endpoint should do next.
//!
//! The steps form a loop: a change leads to a test, and a passed test to enabling or resending. No step sends kept events to a
//! receiver that is known to fail, because they would be dropped again or lose their order.

use super::cause::Cause;
use crate::settings::body_format::BodyFormat;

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
    /// Help the endpoint catch up.
    SpeedUp,
    /// Enable it, which restores its dropped events in order.
    Enable,
    /// Resend its dropped or lost events.
    Resend,
}

/// Whether an endpoint sends events, and why not.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum Sending {
    /// It is enabled.
    #[default]
    Enabled,
    /// A person has disabled it.
    DisabledManually,
    /// Failed attempts have disabled it.
    DisabledByFailures,
    /// Its URL has not answered a challenge.
    Unverified,
    /// Its plan has no webhooks, or the platform has an outage.
    OnHold,
}

/// What the next step depends on, besides the cause. *The row* is the attempt that has the cause.
#[derive(Clone, Copy, Default, Debug)]
pub struct EndpointState {
    /// Whether it sends events.
    pub sending: Sending,
    /// Whether the row is that of a test event.
    pub is_tested: bool,
    /// Whether the settings have changed since the row.
    pub has_changed: bool,
    /// Whether the last attempt or a later test has failed, at whichever URL.
    pub has_failed: bool,
    /// The status of the row, if the operator lets owners accept it.
    pub acceptable_status: Option<u16>,
    /// The format that the URL's host expects, if the endpoint has another.
    pub expected_format: Option<BodyFormat>,
    /// Whether its receiver answers 429, and no pace was found that it allows.
    pub needs_rate: bool,
    /// Whether it does not catch up with its backlog.
    pub is_behind: bool,
    /// Whether there are dropped or lost events to resend.
    pub has_missed_events: bool,
    /// Whether the error quota has disabled it mostly for the failures of another endpoint, while it delivered events.
    pub is_bystander: bool,
}

impl NextStep {
    /// `cause` is `None` if nothing is known about the current URL. Returns `None` if there is nothing to do.
    pub fn of(cause: Option<Cause>, state: &EndpointState) -> Option<Self> {
        let failure = cause.filter(|cause| cause.needs_repair());
        // Accepting a status is itself a change, and needs no further test.
        let is_test_outdated = state.is_tested && state.has_changed && cause != Some(Cause::AcceptedSince);
        match (state.sending, failure) {
            (Sending::OnHold, _) => None,
            (Sending::Unverified, _) => Some(state.expected_format.map_or(Self::Enable, Self::ChangeFormat)),
            (_, Some(failure)) => Some(Self::after_failure(failure, state)),
            (_, None) if state.has_failed && (cause.is_none() || is_test_outdated) => Some(Self::Test),
            (Sending::DisabledManually, None) => Some(Self::Enable),
            (Sending::DisabledByFailures, None) => {
                // A delivery in another lane, just as the endpoint was disabled, proves nothing.
                let has_passed_test = cause.is_some() && state.is_tested && !state.has_changed;
                let is_repaired = cause == Some(Cause::AcceptedSince) || has_passed_test;
                Some(if is_repaired { Self::Enable } else { Self::Test })
            }
            (Sending::Enabled, None) if state.is_behind => Some(Self::SpeedUp),
            (Sending::Enabled, None) if state.has_missed_events => Some(Self::Resend),
            (Sending::Enabled, None) if cause.is_none() => Some(Self::Test),
            (Sending::Enabled, None) => None,
        }
    }

    /// Whether it comes before the receiver is known to work.
    pub fn is_repair(self) -> bool {
        !matches!(self, Self::SpeedUp | Self::Enable | Self::Resend)
    }

    fn after_failure(cause: Cause, state: &EndpointState) -> Self {
        // The change may have been the repair, and the one failure of a bystander may have been chance.
        if state.has_changed || (state.is_bystander && !state.is_tested) {
            return Self::Test;
        }
        match cause {
            _ if cause.is_likely_success() => state.acceptable_status.map_or(Self::Test, Self::AcceptStatus),
            Cause::OtherFormat => state.expected_format.map_or(Self::Test, Self::ChangeFormat),
            Cause::PreviousSecret => Self::FinishRotation,
            Cause::TooMany if state.needs_rate => Self::SetRate,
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
}

#[cfg(test)]
mod tests {
    use super::NextStep::{AcceptStatus, ChangeFormat, ChangeUrl, Enable, Resend, SetRate, SpeedUp, Test};
    use super::*;

    #[test]
    fn a_cause_and_a_state_lead_to_one_step() {
        let enabled = EndpointState { acceptable_status: Some(202), ..EndpointState::default() };
        let missing = EndpointState { has_missed_events: true, ..enabled };
        let behind = EndpointState { is_behind: true, ..missing };
        let manual = EndpointState { sending: Sending::DisabledManually, ..missing };
        let disabled = EndpointState { sending: Sending::DisabledByFailures, has_failed: true, ..missing };
        let tested = EndpointState { is_tested: true, ..disabled };
        let bystander = EndpointState { is_bystander: true, ..disabled };
        let unverified = EndpointState { sending: Sending::Unverified, ..enabled };
        let slack = Some(BodyFormat::Slack);
        let to_slack = Some(ChangeFormat(BodyFormat::Slack));
        for (line, (cause, state, expected)) in [
            (None, enabled, Some(Test)),
            (None, missing, Some(Resend)),
            (None, EndpointState { has_failed: true, ..missing }, Some(Test)),
            (None, manual, Some(Enable)),
            (None, EndpointState { has_failed: false, ..disabled }, Some(Test)),
            (None, unverified, Some(Enable)),
            (None, EndpointState { expected_format: slack, ..unverified }, to_slack),
            (Some(Cause::Delivered), enabled, None),
            (Some(Cause::WebPage), enabled, None),
            (Some(Cause::Delivered), missing, Some(Resend)),
            (Some(Cause::Delivered), behind, Some(SpeedUp)),
            (Some(Cause::ChannelBusy), behind, Some(SpeedUp)),
            (Some(Cause::BatchTooLarge), enabled, None),
            (Some(Cause::Delivered), manual, Some(Enable)),
            (Some(Cause::Delivered), disabled, Some(Test)),
            (Some(Cause::Delivered), tested, Some(Enable)),
            (Some(Cause::Delivered), EndpointState { has_changed: true, ..tested }, Some(Test)),
            (
                Some(Cause::Delivered),
                EndpointState { has_changed: true, sending: Sending::Enabled, ..tested },
                Some(Test),
            ),
            (Some(Cause::AcceptedSince), EndpointState { has_changed: true, ..tested }, Some(Enable)),
            (Some(Cause::AcceptedSince), disabled, Some(Enable)),
            (Some(Cause::AcceptedRedirect), tested, Some(Test)),
            (Some(Cause::TrialUrl), tested, Some(ChangeUrl)),
            (Some(Cause::Gateway), missing, Some(Test)),
            (Some(Cause::Gateway), behind, Some(Test)),
            (Some(Cause::Gateway), manual, Some(Test)),
            (Some(Cause::Gateway), tested, Some(Test)),
            (Some(Cause::Gateway), EndpointState { sending: Sending::OnHold, ..missing }, None),
            (Some(Cause::Queued), disabled, Some(AcceptStatus(202))),
            (Some(Cause::Queued), EndpointState { acceptable_status: None, ..disabled }, Some(Test)),
            (Some(Cause::BotFilter), disabled, Some(Test)),
            (Some(Cause::PrivateScript), disabled, Some(Test)),
            (Some(Cause::Redirect), disabled, Some(ChangeUrl)),
            (Some(Cause::NotFound), disabled, Some(ChangeUrl)),
            (Some(Cause::NotFound), EndpointState { has_changed: true, ..disabled }, Some(Test)),
            (Some(Cause::NotFound), bystander, Some(Test)),
            (Some(Cause::NotFound), EndpointState { is_tested: true, ..bystander }, Some(ChangeUrl)),
            (Some(Cause::PreviousSecret), disabled, Some(NextStep::FinishRotation)),
            (Some(Cause::PreviousSecret), EndpointState { has_changed: true, ..disabled }, Some(Test)),
            (Some(Cause::FlowOff), disabled, Some(Test)),
            (Some(Cause::FlowDeleted), disabled, Some(ChangeUrl)),
            (Some(Cause::OtherFormat), EndpointState { expected_format: slack, ..disabled }, to_slack),
            (Some(Cause::TooMany), missing, Some(Test)),
            (Some(Cause::TooMany), EndpointState { needs_rate: true, ..disabled }, Some(SetRate)),
        ]
        .into_iter()
        .enumerate()
        {
            assert_eq!(NextStep::of(cause, &state), expected, "case {line}: {cause:?}, {state:?}");
        }
    }
}
