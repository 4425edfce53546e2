//! Subscriptions: which event types an endpoint receives.
//!
//! Subscriptions are checked when an event is routed, and again when it becomes the head of its lane. An event whose
//! type is no longer subscribed is skipped then.
//!
//! A subscription is a type, a wildcard such as `order.*`, or `*`. Only routing leaves unknown types out of `*`. Stores and
//! deliverers do not know the catalogue, so an event that waits is not skipped when its type leaves it.
//!
//! A skip is neither an attempt nor a failure, and its payload is kept like that of a delivered event. An attempt in
//! progress ends normally. An event that waits for a retry is skipped before that is due. Nothing is skipped while the
//! endpoint is disabled or paused.
//!
//! Rejected: removing waiting events when the subscriptions change. That would take time in proportion to the backlog,
//! and could not be undone.

use crate::ids::{EventType, ID_BYTES_MAX};
use crate::names;

/// Subscribes to all event types.
pub const ALL_EVENTS: &str = "*";

names! {
    /// Why an event left its lane without an attempt. Labels `recadero_events_skipped_total`.
    #[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
    pub enum SkipReason {
        /// The endpoint is no longer subscribed to the event's type.
        Unsubscribed = "unsubscribed",
        /// The data of the event's contact was erased, and with it the body.
        Erased = "erased",
        /// The platform has withdrawn the event.
        Recalled = "recalled",
    }
    with serde, all;
}

/// Validates a wildcard such as `order.*`, which stands for all types that begin with `order.`.
pub fn parse_wildcard(text: &str) -> Option<EventType> {
    let is_valid = text.len() <= ID_BYTES_MAX && text.strip_suffix(".*").and_then(EventType::parse).is_some();
    is_valid.then(|| EventType::trusted(text))
}

/// What the types of a wildcard begin with, including the dot. `None` for a type and for `*`.
pub fn wildcard_prefix(subscription: &str) -> Option<&str> {
    subscription.strip_suffix('*').filter(|prefix| !prefix.is_empty())
}

/// Whether one subscription includes an event type.
pub fn includes(subscription: &str, event_type: &str) -> bool {
    subscription.strip_suffix('*').map_or(subscription == event_type, |prefix| event_type.starts_with(prefix))
}

/// Whether the subscriptions include an event type.
pub fn is_subscribed(subscriptions: &[EventType], event_type: &EventType) -> bool {
    subscriptions.iter().any(|wanted| includes(wanted.as_str(), event_type.as_str()))
}

/// Whether the subscriptions include a type, or some types of a wildcard or of `*`.
pub fn overlaps(subscriptions: &[EventType], name: &EventType) -> bool {
    is_subscribed(subscriptions, name) || subscriptions.iter().any(|wanted| includes(name.as_str(), wanted.as_str()))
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
    fn a_wildcard_is_a_name_followed_by_a_dot_and_an_asterisk() {
        assert!(parse_wildcard("order.*").is_some() && parse_wildcard("shop.order.*").is_some());
        for invalid in ["*", ".*", "order*", "*.paid", "order.*.*", "a b.*", &format!("{}.*", "a".repeat(127))] {
            assert_eq!(parse_wildcard(invalid), None, "{invalid}");
        }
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
            (&["message.*"], false, false),
            (&["mess.*", "message.sent.*"], false, true),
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
