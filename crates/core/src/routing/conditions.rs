//! Conditions: which events of a type an endpoint wants, by their content.
//!
//! A condition is a pattern in the syntax of Amazon EventBridge. It is checked when an event is routed, so an event that
//! does not match never reaches a lane. A change of conditions applies to later events only.
//!
//! Numbers are compared exactly, because ids often have more digits than a float can hold.
//!
//! A list of tests costs about one lookup for each value of the event. Wildcards, the objects of `$or` and several
//! `anything-but` in one list are tried one by one, so the intake makes a workspace pay for the time that they take.
//!
//! These points differ from EventBridge:
//!
//! - A path can stand inside and outside `$or`, and must then match both times. `$or` is never the name of a field.
//! - The event `{"a": [{"b": 1}], "a.b": 2}` is read as `{"a": [{"b": 1}, {"b": 2}]}`.
//! - More patterns are valid, such as `anything-but` with `null`, bounds in any order, and many stars.
//!
//! Rejected: an expression language such as CEL or JMESPath. Patterns are data, which a form can show and change, and
//! their cost is limited by their size.

mod content;
mod error;
mod matching;
mod paths;
mod pattern;
mod pattern_json;
mod syntax;
#[cfg(test)]
mod tests;
mod value_set;
mod wildcard;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

pub use self::content::Content;
pub use self::error::{OPERATORS, PatternError, PatternProblem};
pub use self::paths::{Mismatch, PathWarning, ValueKind};
pub use self::pattern::Pattern;
pub use self::pattern_json::PatternJson;
use crate::events::event_types::EventTypes;
use crate::ids::EventType;
use crate::settings::subscription::includes;

/// The maximum size of all patterns of an endpoint together, as compact JSON, in bytes.
pub const PATTERN_BYTES_MAX: usize = 4_096;

/// The maximum number of objects inside each other in a pattern.
pub const PATTERN_LEVELS_MAX: usize = 10;

/// The conditions of an endpoint: patterns by event type, by wildcard, or for `*`.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Conditions(BTreeMap<EventType, Pattern>);

impl Conditions {
    /// Whether there is no condition.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The size of all patterns in bytes.
    pub fn size(&self) -> usize {
        self.0.values().map(|pattern| pattern.as_str().len()).sum()
    }

    /// The patterns with their event types.
    pub fn iter(&self) -> impl Iterator<Item = (&EventType, &Pattern)> {
        self.0.iter()
    }

    /// The pattern for an event type.
    pub fn get(&self, event_type: &EventType) -> Option<&Pattern> {
        self.0.get(event_type)
    }

    /// Sets the pattern for an event type, or removes it.
    pub fn set(&mut self, event_type: EventType, pattern: Option<Pattern>) {
        match pattern {
            Some(pattern) => drop(self.0.insert(event_type, pattern)),
            None => drop(self.0.remove(&event_type)),
        }
    }

    /// The paths at which patterns cannot match the events of their type, as far as those are known. A type without a
    /// description has none, and neither has a wildcard.
    pub fn warnings<'a>(&'a self, types: &'a EventTypes) -> impl Iterator<Item = PathWarning> + 'a {
        let described = self.iter().filter_map(|(name, pattern)| Some((types.description(name.as_str())?, pattern)));
        described.flat_map(|(description, pattern)| pattern.warnings(description))
    }

    /// The patterns that apply to a type: its own, and those of the wildcards that include it.
    pub fn covering<'a>(&'a self, event_type: &'a EventType) -> impl Iterator<Item = &'a Pattern> {
        self.iter().filter(|(name, _)| includes(name.as_str(), event_type.as_str())).map(|(_, pattern)| pattern)
    }

    /// Whether an event fulfils all conditions that apply to its type. Without any, it does.
    pub fn accept(&self, event_type: &EventType, content: &Content<'_>) -> bool {
        self.covering(event_type).all(|pattern| pattern.matches(content))
    }
}
