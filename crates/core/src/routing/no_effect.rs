//! Wildcards and conditions that are valid but select nothing. They are usually mistakes. They are no errors, because the
//! type or the subscription may be added later.
//!
//! A wildcard that matches no known type gets a warning, and one in the wrong letter case is corrected when it is
//! saved. If unknown types are accepted, nothing is corrected, and only a likely typing mistake gets a warning.

use std::fmt;

use super::conditions::Conditions;
use crate::events::event_types::EventTypes;
use crate::ids::EventType;
use crate::settings::subscription::{includes, overlaps, wildcard_prefix};

/// How many characters of a mistyped wildcard can be wrong.
const TYPOS_MAX: usize = 2;

/// A part of an endpoint's settings that has no effect.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum NoEffect {
    /// No known type matches a wildcard.
    Wildcard {
        /// `events` or `conditions`.
        field: &'static str,
        /// The wildcard.
        wildcard: EventType,
        /// A similar one that has types.
        nearest: Option<String>,
    },
    /// The endpoint receives no type that this condition is for.
    Condition(EventType),
}

impl fmt::Display for NoEffect {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Wildcard { field, wildcard, nearest } => {
                write!(f, "{field}: no known event type matches {wildcard}")?;
                nearest.iter().try_for_each(|nearest| write!(f, "; did you mean {nearest}?"))
            }
            Self::Condition(name) => write!(f, "conditions.{name}: has no effect, because events does not include it"),
        }
    }
}

/// Finds what has no effect among an endpoint's subscriptions and conditions.
pub fn find(events: &[EventType], conditions: &Conditions, types: &EventTypes) -> Vec<NoEffect> {
    let names = || conditions.iter().map(|(name, _)| name);
    let named = events.iter().map(|name| ("events", name)).chain(names().map(|name| ("conditions", name)));
    let unmatched = named.filter(|(_, name)| is_unmatched(name.as_str(), types)).filter_map(|(field, wildcard)| {
        let typed = wildcard.as_str().to_ascii_lowercase();
        let distances =
            wildcards(types).map(|known| (strsim::osa_distance(&typed, &known.to_ascii_lowercase()), known));
        let nearest = distances.min().filter(|(distance, _)| *distance <= TYPOS_MAX).map(|(_, known)| known);
        // Where any type is accepted, a wildcard is the usual way to get those that are not known.
        let is_suspect = nearest.is_some() || !types.accepts_unknown();
        is_suspect.then(|| NoEffect::Wildcard { field, wildcard: wildcard.clone(), nearest })
    });
    let unsubscribed = names().filter(|name| !overlaps(events, name));
    unmatched.chain(unsubscribed.cloned().map(NoEffect::Condition)).collect()
}

/// The wildcard that a person means, if it differs only in letter case from one that has types. Where any type is accepted,
/// both can have types.
pub fn spelling(wildcard: &str, types: &EventTypes) -> Option<String> {
    let is_doubtful = !types.accepts_unknown() && is_unmatched(wildcard, types);
    is_doubtful.then(|| wildcards(types).find(|known| known.eq_ignore_ascii_case(wildcard))).flatten()
}

fn is_unmatched(name: &str, types: &EventTypes) -> bool {
    wildcard_prefix(name).is_some() && !types.iter().any(|known| includes(name, known.as_str()))
}

/// The wildcards that match a known type.
fn wildcards(types: &EventTypes) -> impl Iterator<Item = String> {
    let names = types.iter().map(EventType::as_str);
    names.flat_map(|name| name.match_indices('.').map(|(dot, _)| format!("{}.*", &name[..dot])))
}
