//! The words for the state of an event at an endpoint. The service decides that state; a waiting event also says why it waits.

use recadero_core::attempts::attempt::Outcome;
use recadero_core::settings::subscription::SkipReason;
use recadero_core::store::history::EventState;
use recadero_core::store::queue_place::LocatedEvent;
use recadero_core::store::records::{Attempt, Consequence, Endpoint};
use recadero_history::EventRecord;

use crate::texts::{Text, Texts};

/// The class and the label of a state.
pub type Badge = (&'static str, Text);

pub fn badge(texts: &Texts, state: Option<EventState>) -> Badge {
    match state {
        Some(EventState::Waiting) => ("warn", texts.event_list.waiting),
        Some(EventState::Delivered) => ("healthy", texts.event.delivered),
        Some(EventState::Skipped(SkipReason::Recalled)) => ("new", texts.outcome.recalled),
        Some(EventState::Skipped(_)) => ("new", texts.event.skipped),
        Some(EventState::Dropped(_)) => ("failing", texts.event.dropped),
        None => ("", texts.workspace_events.unknown),
    }
}

/// The same with the reason of a wait, and for a test event that has failed.
pub fn detailed_badge(texts: &Texts, record: &EventRecord, wait: Option<Wait>) -> Badge {
    match (record.state, wait) {
        (Some(EventState::Waiting), Some(wait)) => wait.badge(texts),
        (None, _) if record.attempts.first().is_some_and(Attempt::is_test) => ("failing", texts.outcome.failed),
        (state, _) => badge(texts, state),
    }
}

/// What an event in a lane waits for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Wait {
    /// It has not failed since it was queued, or since its endpoint was enabled.
    Queued,
    Retry,
    /// It has failed, and nothing is sent to its endpoint.
    Held,
}

impl Wait {
    /// `None` unless the event or a copy is in a lane. `last` is its most recent attempt.
    pub fn of(endpoint: &Endpoint, located: Option<&LocatedEvent>, last: Option<&Attempt>) -> Option<Self> {
        let LocatedEvent { event, place } = located?;
        let place = place.as_ref()?;
        let has_failed = |last: &Attempt| {
            // After a drop, it was resent or restored. A split uses no attempt.
            matches!(last.row.outcome, Outcome::Failed(_))
                && last.at_ms >= event.at_ms
                && last.consequence() != Some(Consequence::Dropped)
                && (!last.row.is_split() || last.row.attempt > 1)
        };
        Some(if place.events_ahead > 0 || !last.is_some_and(has_failed) {
            Self::Queued
        } else if endpoint.disabled.is_some() || endpoint.paused {
            Self::Held
        } else if place.retry.is_some() {
            Self::Retry
        } else {
            Self::Queued
        })
    }

    pub fn badge(self, texts: &Texts) -> Badge {
        match self {
            Self::Queued => ("new", texts.event.queued),
            Self::Retry => ("retrying", texts.event.retrying),
            Self::Held => ("retrying", texts.event.on_hold),
        }
    }
}
