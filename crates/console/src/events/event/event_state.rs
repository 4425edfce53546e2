//! What has become of an event at an endpoint.

use recadero_core::attempts::attempt::Outcome;
use recadero_core::store::history;
use recadero_core::store::queue_place::LocatedEvent;
use recadero_core::store::records::{Attempt, Endpoint};

use crate::texts::{Text, Texts};

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum EventState {
    Delivered,
    Retrying,
    Dropped,
    /// It has failed, and waits for the endpoint to be enabled.
    OnHold,
    Queued,
    Skipped,
    /// A test event that has failed.
    FailedTest,
}

impl EventState {
    /// `stored` is the event if its body is still stored, and `last` its most recent attempt.
    pub fn of(endpoint: &Endpoint, stored: Option<&LocatedEvent>, last: Option<&Attempt>) -> Self {
        let queued_ms = stored.filter(|stored| stored.place.is_some()).map(|stored| stored.event.at_ms);
        // An event that was resent after its last attempt is in the queue again.
        let last = last.filter(|last| queued_ms.is_none_or(|queued_ms| queued_ms <= last.at_ms));
        // A split uses no attempt, so an event that had none before has not failed.
        let last = last.filter(|last| !last.row.is_split() || last.row.attempt > 1);
        match (last.map(|last| last.row.outcome), queued_ms) {
            (Some(Outcome::Delivered), _) => Self::Delivered,
            (Some(Outcome::Skipped(_)), _) => Self::Skipped,
            (_, None) if last.is_some_and(Attempt::is_test) => Self::FailedTest,
            (_, None) => Self::Dropped,
            (None, Some(_)) => Self::Queued,
            (Some(Outcome::Failed(_)), Some(_)) if endpoint.disabled.is_some() || endpoint.paused => Self::OnHold,
            (Some(Outcome::Failed(_)), Some(_)) => Self::Retrying,
        }
    }

    /// The state as far as a history knows it.
    pub fn of_history(state: history::EventState) -> Self {
        match state {
            history::EventState::Waiting => Self::Queued,
            history::EventState::Delivered => Self::Delivered,
            history::EventState::Skipped(_) => Self::Skipped,
            history::EventState::Dropped(_) => Self::Dropped,
        }
    }

    pub fn is_waiting(self) -> bool {
        matches!(self, Self::Queued | Self::Retrying | Self::OnHold)
    }

    /// Whether *Resend* can work. An event that is in the queue is sent anyway, and one that was skipped would be skipped
    /// again.
    pub fn can_be_resent(self) -> bool {
        matches!(self, Self::Delivered | Self::Dropped)
    }

    pub fn class(self) -> &'static str {
        match self {
            Self::Delivered => "healthy",
            Self::Dropped | Self::FailedTest => "failing",
            Self::Retrying | Self::OnHold => "retrying",
            Self::Queued | Self::Skipped => "new",
        }
    }

    pub fn label(self, texts: &Texts) -> Text {
        match self {
            Self::Delivered => texts.event.delivered,
            Self::Retrying => texts.event.retrying,
            Self::Dropped => texts.event.dropped,
            Self::OnHold => texts.event.on_hold,
            Self::Queued => texts.event.queued,
            Self::Skipped => texts.event.skipped,
            Self::FailedTest => texts.outcome.failed,
        }
    }
}
