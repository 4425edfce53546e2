//! The values of an event as short, single lines.
//!
//! Rejected: a `serde_json::Value`. It rounds long numbers, and refuses a whole event for one emoji that was cut in half.

use std::collections::BTreeMap;
use std::fmt;

use serde::de::{Deserializer, Visitor};
use serde_json::value::RawValue;
use unicode_normalization::char::is_combining_mark;

use super::shorten;
use crate::parsing::text::is_invisible;

/// The longest value and name. Together they leave room for the rest of their sentence at every service.
const VALUE_LENGTH_MAX: usize = 1_500;
const NAME_LENGTH_MAX: usize = 100;

/// More accents than this on one letter would cover the lines around it.
const MARKS_MAX: usize = 4;

/// The members of a JSON object.
pub struct Values<'a>(BTreeMap<String, &'a RawValue>);

impl<'a> Values<'a> {
    /// Anything other than an object has no values.
    pub fn of(json: &'a [u8]) -> Self {
        Self(serde_json::from_slice(json).unwrap_or_default())
    }

    /// The JSON at a path such as `order.items.0.name`.
    pub fn json(&self, path: &str) -> Option<&'a str> {
        let mut steps = path.split('.');
        let first = self.0.get(steps.next()?).copied()?.get();
        steps.try_fold(first, |json, step| match json.starts_with('[') {
            true => elements(json).get(step.parse::<usize>().ok()?).copied().map(RawValue::get),
            false => Self::of(json.as_bytes()).0.get(step).copied().map(RawValue::get),
        })
    }

    /// The value at a path, unless it is missing, null or empty. A list is joined with commas, and an object has its name.
    pub fn text(&self, path: &str) -> Option<String> {
        let json = self.json(path)?;
        if json.starts_with('{') {
            return Self::of(json.as_bytes()).name().map(|name| shorten(&name, NAME_LENGTH_MAX));
        }
        if json.starts_with('[') {
            return join(elements(json).iter().filter_map(|it| scalar(it.get())), ", ");
        }
        scalar(json)
    }

    /// The string, number or Boolean at a path, with every character that it has.
    pub fn exact(&self, path: &str) -> Option<String> {
        let json = self.json(path)?;
        if json == "null" || json.starts_with(['{', '[']) {
            return None;
        }
        if json.starts_with('"') { serde_json::from_str(json).ok() } else { Some(json.to_owned()) }
    }

    /// The members of the object at a path.
    pub fn object(&self, path: &str) -> Self {
        Self::of(self.json(path).unwrap_or_default().as_bytes())
    }

    /// The members of each element of the list at a path.
    pub fn objects(&self, path: &str) -> Vec<Self> {
        let list = elements(self.json(path).unwrap_or_default());
        list.into_iter().map(|element| Self::of(element.get().as_bytes())).collect()
    }

    fn name(&self) -> Option<String> {
        let member = |name: &str| scalar(self.json(name)?);
        join(["firstName", "lastName"].into_iter().filter_map(member), " ")
            .or_else(|| ["name", "phone", "email"].into_iter().find_map(member))
            .or_else(|| member("id").map(|id| format!("#{id}")))
    }
}

fn elements(json: &str) -> Vec<&RawValue> {
    serde_json::from_str(json).unwrap_or_default()
}

fn scalar(json: &str) -> Option<String> {
    if json == "null" || json.starts_with(['{', '[']) {
        return None;
    }
    let mut text = match json.starts_with('"') {
        true => serde_json::Deserializer::from_str(json).deserialize_bytes(WholeCharacters).ok()?,
        false => json.to_owned(),
    };
    text.retain(|c| c.is_whitespace() || !(c.is_control() || is_invisible(c)));
    let mut marks = 0;
    text.retain(|c| {
        marks = if is_combining_mark(c) { marks + 1 } else { 0 };
        marks <= MARKS_MAX
    });
    join(text.split_whitespace().map(str::to_owned), " ")
}

fn join(parts: impl Iterator<Item = String>, separator: &str) -> Option<String> {
    let parts: Vec<_> = parts.take(VALUE_LENGTH_MAX).collect();
    (!parts.is_empty()).then(|| shorten(&parts.join(separator), VALUE_LENGTH_MAX))
}

/// Reads a string without its lone surrogates.
struct WholeCharacters;

impl Visitor<'_> for WholeCharacters {
    type Value = String;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a string")
    }

    fn visit_bytes<E>(self, bytes: &[u8]) -> Result<String, E> {
        Ok(bytes.utf8_chunks().map(|chunk| chunk.valid()).collect())
    }
}
