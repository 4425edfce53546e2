//! Patterns, as endpoints have them.

use std::sync::Arc;

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::value::RawValue;

use super::content::{Content, Value};
use super::error::PatternError;
use super::paths::{self, PathWarning};
use super::syntax::{self, Parsed};
use crate::events::event_types::Description;

/// A pattern for the content of events. Clones share their data.
#[derive(Clone, Debug)]
pub struct Pattern(Arc<Parsed>);

impl Pattern {
    /// Parses a pattern. Everything that any release has stored is accepted; see [`Pattern::check`].
    pub fn parse(json: &str) -> Result<Self, PatternError> {
        Ok(Self(Arc::new(syntax::parse(json)?)))
    }

    /// Checks a pattern that is about to be saved: one that can never match is an error.
    pub fn check(&self) -> Result<(), PatternError> {
        self.0.findings.flaw.clone().map_or(Ok(()), Err)
    }

    /// The paths at which the pattern cannot match, according to the sample and the schema of an event type.
    pub fn warnings(&self, description: &Description) -> Vec<PathWarning> {
        paths::warnings(&self.0.fields, description)
    }

    /// The pattern as compact JSON.
    pub fn as_str(&self) -> &str {
        &self.0.text
    }

    /// Whether an event with this content matches.
    pub fn matches(&self, content: &Content<'_>) -> bool {
        matches!(content.value(), Value::Object(members) if self.0.fields.match_members(members))
    }
}

impl PartialEq for Pattern {
    fn eq(&self, other: &Self) -> bool {
        self.as_str() == other.as_str()
    }
}

impl Eq for Pattern {}

impl Serialize for Pattern {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let json: &RawValue = serde_json::from_str(self.as_str()).map_err(serde::ser::Error::custom)?;
        json.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Pattern {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let json = Box::<RawValue>::deserialize(deserializer)?;
        Self::parse(json.get()).map_err(serde::de::Error::custom)
    }
}
