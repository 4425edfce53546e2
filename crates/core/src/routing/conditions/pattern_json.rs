//! The JSON of a pattern on its way from a request, a form or a file to the parser.
//!
//! A `serde_json::Value` would round `123456789012345678901` to a float, which is another id. Rejected: the feature
//! `arbitrary_precision`, which changes how every crate of a program reads and writes numbers.

use std::collections::BTreeMap;

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::value::RawValue;
use serde_json::{Error, Number, Value};

use super::PATTERN_LEVELS_MAX;
use crate::json::Decimal;

/// The depth of the deepest valid pattern: a list for each `$or`, and the lists and objects of `anything-but`.
const DEPTH_MAX: usize = 2 * PATTERN_LEVELS_MAX + 4;

/// Compact JSON with sorted names, in which numbers have all their digits. Of two equal names, the later one counts.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PatternJson {
    text: String,
    /// Whether a [`Value`] has the same numbers.
    fits_value: bool,
}

impl PatternJson {
    /// Reads a pattern, or a string that contains one, as the API of EventBridge takes it.
    pub fn parse(json: &str) -> Result<Self, Error> {
        let json: &RawValue = serde_json::from_str(json)?;
        let inner: Option<String> = serde_json::from_str(json.get()).ok();
        // Any other string is left to the parser of patterns, which says what it expects.
        let inner = inner.as_deref().filter(|text| text.trim_start().starts_with('{'));
        let mut pattern = Self { text: String::new(), fits_value: true };
        pattern.write(inner.map_or(Ok(json), serde_json::from_str)?, DEPTH_MAX)?;
        Ok(pattern)
    }

    /// The JSON.
    pub fn as_str(&self) -> &str {
        &self.text
    }

    /// The pattern as a value. If that would change a number, it is a string that contains the pattern.
    pub fn to_value(&self) -> Value {
        let value = self.fits_value.then(|| serde_json::from_str(&self.text).ok());
        value.flatten().unwrap_or_else(|| self.text.clone().into())
    }

    fn write(&mut self, json: &RawValue, depth_left: usize) -> Result<(), Error> {
        let json = json.get();
        match json.as_bytes().first() {
            Some(b'{') if depth_left > 0 => {
                let members: BTreeMap<String, &RawValue> = serde_json::from_str(json)?;
                self.text.push('{');
                for (index, (name, value)) in members.into_iter().enumerate() {
                    self.text += if index > 0 { "," } else { "" };
                    self.text += &serde_json::to_string(&name)?;
                    self.text.push(':');
                    self.write(value, depth_left - 1)?;
                }
                self.text.push('}');
            }
            Some(b'[') if depth_left > 0 => {
                self.text.push('[');
                for (index, element) in serde_json::from_str::<Vec<&RawValue>>(json)?.into_iter().enumerate() {
                    self.text += if index > 0 { "," } else { "" };
                    self.write(element, depth_left - 1)?;
                }
                self.text.push(']');
            }
            Some(b'"') => self.text += &serde_json::to_string(&serde_json::from_str::<String>(json)?)?,
            Some(b'-' | b'0'..=b'9') => {
                let is_same = |number: Number| Decimal::parse(&number.to_string()) == Decimal::parse(json);
                self.fits_value &= json.parse().is_ok_and(is_same);
                self.text += json;
            }
            _ => self.text += json,
        }
        Ok(())
    }
}

impl Serialize for PatternJson {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let json: &RawValue = serde_json::from_str(&self.text).map_err(serde::ser::Error::custom)?;
        json.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for PatternJson {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Self::parse(Box::<RawValue>::deserialize(deserializer)?.get()).map_err(serde::de::Error::custom)
    }
}
