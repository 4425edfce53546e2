//! Reads JSON that a person has written into a type.

use serde::de::DeserializeOwned;

use super::mistake::Mistake;
use crate::json::{self, ErrorKind, JsonError};

/// Reads a document.
pub fn read<T: DeserializeOwned>(text: &str) -> Result<T, Mistake> {
    let mut deserializer = serde_json::Deserializer::from_str(text);
    let value = serde_path_to_error::deserialize(&mut deserializer).map_err(|error| {
        let cause = error.inner();
        let (line, column) = (cause.line(), cause.column());
        let message = cause.to_string();
        let message = message.strip_suffix(&format!(" at line {line} column {column}")).unwrap_or(&message);
        match cause.is_data() {
            true => Mistake { place: Some((line, column)), ..Mistake::of_serde(error.path(), message) },
            false => syntax(text, cause),
        }
    })?;
    deserializer.end().map(|()| value).map_err(|error| syntax(text, &error))
}

/// The parser of events knows the usual mistakes. It accepts a few documents that have no value in Rust.
fn syntax(text: &str, error: &serde_json::Error) -> Mistake {
    let (place, cause) = match json::compact(text.as_bytes()) {
        Err(JsonError { kind: ErrorKind::Truncated, at }) => (place_of(text, at), "the text is cut off".to_owned()),
        Err(JsonError { kind, at }) => (place_of(text, at), kind.to_string()),
        Ok(_) => {
            ((error.line(), error.column()), "a number is too large, or half of a character is escaped".to_owned())
        }
    };
    Mistake { field: String::new(), place: Some(place), sentence: format!("is not valid JSON: {cause}") }
}

/// The line and column of a byte, from 1.
fn place_of(text: &str, at: usize) -> (usize, usize) {
    let before = text.get(..at).unwrap_or(text);
    let (lines, last) = (before.split('\n').count(), before.rsplit('\n').next().unwrap_or_default());
    (lines, last.chars().count() + 1)
}
