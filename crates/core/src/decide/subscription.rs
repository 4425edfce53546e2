//! Subscriptions: which event types an endpoint receives (contract, section 3, *Changed subscriptions*).
//!
//! Subscriptions are checked when an event is routed, and again when it becomes the head of its lane. An event whose
//! type is no longer subscribed is skipped then.
//!
//! Rejected: removing waiting events when the subscriptions change. See
//! `docs/design.md#changed-subscriptions`.

use serde::{Deserialize, Serialize};

use super::ids::EventType;

/// Subscribes to all event types (contract, section 5).
pub const ALL_EVENTS: &str = "*";

/// Why an event left its lane without an attempt. Labels `recadero_events_skipped_total` (contract, section 6).
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum SkipReason {
    /// The endpoint is no longer subscribed to the event's type.
    Unsubscribed,
    /// The data of the event's contact was erased, and with it the body.
    Erased,
}

impl SkipReason {
    /// All values.
    pub const ALL: [Self; 2] = [Self::Unsubscribed, Self::Erased];

    /// The name on the wire.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Unsubscribed => "unsubscribed",
            Self::Erased => "erased",
        }
    }
}

/// Whether the subscriptions include an event type.
pub fn is_subscribed(subscriptions: &[EventType], event_type: &EventType) -> bool {
    subscriptions.iter().any(|wanted| wanted == event_type || wanted.as_str() == ALL_EVENTS)
}

/// Why the head of a lane is skipped, if it is. Events that a user has resent or recovered are only skipped if they were
/// erased.
pub fn skip_reason(
    subscriptions: &[EventType],
    event_type: &EventType,
    resend: bool,
    is_erased: bool,
) -> Option<SkipReason> {
    if is_erased {
        return Some(SkipReason::Erased);
    }
    let is_skipped = !resend && !is_subscribed(subscriptions, event_type);
    is_skipped.then_some(SkipReason::Unsubscribed)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn types(names: &[&str]) -> Vec<EventType> {
        names.iter().map(|name| EventType::trusted(*name)).collect()
    }

    #[test]
    fn erased_events_are_skipped_and_those_of_unsubscribed_types_unless_resent() {
        let event_type = EventType::trusted("message.sent");
        for (subscriptions, resend, skipped) in [
            (&["message.sent"][..], false, false),
            (&["comment.created", "message.sent"], false, false),
            (&["*"], false, false),
            (&["comment.created"], false, true),
            (&["comment.created"], true, false),
            (&["message"], false, true),
        ] {
            let expected = skipped.then_some(SkipReason::Unsubscribed);
            assert_eq!(
                skip_reason(&types(subscriptions), &event_type, resend, false),
                expected,
                "{subscriptions:?}, {resend}"
            );
            let erased = skip_reason(&types(subscriptions), &event_type, resend, true);
            assert_eq!(erased, Some(SkipReason::Erased), "{subscriptions:?}, {resend}");
        }
    }
}
