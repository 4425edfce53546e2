//! Reads request bodies: one JSON object, parsed strictly, so that a misspelt field is an error instead of being
//! ignored.
//!
//! The media type is not checked. `curl -d` sends a different one, and the check would protect nothing: a form on
//! another site cannot send a bearer token.

use std::borrow::Cow;
use std::fmt;
use std::marker::PhantomData;

use axum::body::Bytes;
use axum::extract::{FromRequest, Request};
use axum::http::StatusCode;
use recadero_core::parsing::input::mistake::Mistake;
use recadero_core::parsing::input::{file, json};
use serde::de::{DeserializeOwned, Unexpected, Visitor};
use serde::{Deserialize, Serialize};

use crate::{Code, Problem};

/// The largest request body, in bytes. It leaves room for a field that is far too long, so that the error can name it.
pub const BODY_BYTES_MAX: usize = 512 << 10;

/// The largest form that the console accepts, in bytes.
pub const FORM_BYTES_MAX: usize = 64 << 10;

/// A parsed request body. An empty body is treated as an empty object.
pub struct Body<T>(pub T);

impl<S: Send + Sync, T: DeserializeOwned> FromRequest<S> for Body<T> {
    type Rejection = Problem;

    async fn from_request(request: Request, state: &S) -> Result<Self, Problem> {
        let bytes = Bytes::from_request(request, state).await.map_err(|rejection| match rejection.status() {
            StatusCode::PAYLOAD_TOO_LARGE => {
                Problem::new(Code::TooLarge, format!("the request body is larger than {BODY_BYTES_MAX} bytes"))
            }
            _ => Problem::new(Code::InvalidBody, "the request body ended too early; send it again"),
        })?;
        parse(&bytes).map(Self)
    }
}

/// The text of a body, whatever its encoding.
pub(crate) fn text(bytes: &[u8]) -> Result<Cow<'_, str>, Problem> {
    file::text(bytes).map_err(|cause| Problem::new(Code::InvalidBody, format!("the request body is not text: {cause}")))
}

pub(crate) fn parse<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, Problem> {
    let text = text(bytes)?;
    let text = match text.trim_start().chars().next() {
        None => "{}",
        Some('{') => &text,
        // serde would also accept an array with the fields in their order.
        Some(_) => return Err(Problem::new(Code::InvalidBody, "the request body must be a JSON object")),
    };
    json::read(text).map_err(|Mistake { field, place, sentence }| {
        if !field.is_empty() {
            return Problem::with_field(Code::InvalidBody, &field, sentence);
        }
        let place = place.map(|(line, column)| format!(" (line {line}, column {column})")).unwrap_or_default();
        Problem::new(Code::InvalidBody, format!("the request body {sentence}{place}"))
    })
}

/// For optional fields: `null` means the default value.
pub fn null_as_default<'de, D, T>(deserializer: D) -> Result<T, D::Error>
where
    D: serde::Deserializer<'de>,
    T: Deserialize<'de> + Default,
{
    Option::<T>::deserialize(deserializer).map(Option::unwrap_or_default)
}

/// For objects. Without this, serde would also read the fields from a list.
pub fn object<'de, D, T>(deserializer: D) -> Result<T, D::Error>
where
    D: serde::Deserializer<'de>,
    T: serde::de::DeserializeOwned,
{
    let object = serde_json::Map::deserialize(deserializer)?;
    T::deserialize(serde_json::Value::Object(object)).map_err(serde::de::Error::custom)
}

/// For fields of a patch that can be removed: `null` sets the default value.
pub fn patch_or_default<'de, D, T>(deserializer: D) -> Result<Option<T>, D::Error>
where
    D: serde::Deserializer<'de>,
    T: Deserialize<'de> + Default,
{
    null_as_default(deserializer).map(Some)
}

/// For fields that may be missing but not `null`, such as those of a patch that cannot be removed.
pub fn not_null<'de, D, T>(deserializer: D) -> Result<Option<T>, D::Error>
where
    D: serde::Deserializer<'de>,
    T: Deserialize<'de>,
{
    T::deserialize(deserializer).map(Some)
}

/// For integers. JSON has one kind of number, and for JSON Schema `3600.0` and `3.6e3` are the integer 3600. A number
/// outside of the type's range becomes the nearest one inside: every field has narrower limits, which refuse it.
pub fn integer<'de, D, T>(deserializer: D) -> Result<T, D::Error>
where
    D: serde::Deserializer<'de>,
    T: Unsigned,
{
    deserializer.deserialize_any(IntegerVisitor(PhantomData))
}

/// A number that is read by [`integer`].
#[derive(Clone, Copy, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Integer<T: Unsigned>(#[serde(deserialize_with = "integer")] pub T);

/// Like [`integer`], for fields that may be `null`.
pub fn integer_or_null<'de, D, T>(deserializer: D) -> Result<Option<T>, D::Error>
where
    D: serde::Deserializer<'de>,
    T: Unsigned,
{
    Ok(Option::<Integer<T>>::deserialize(deserializer)?.map(|Integer(number)| number))
}

/// Like [`integer`], for fields that may be missing but not `null`.
pub fn integer_not_null<'de, D, T>(deserializer: D) -> Result<Option<T>, D::Error>
where
    D: serde::Deserializer<'de>,
    T: Unsigned,
{
    integer(deserializer).map(Some)
}

/// An unsigned integer type.
pub trait Unsigned: Sized {
    /// The value that is nearest to a number.
    fn saturating_from(number: u64) -> Self;
}

impl Unsigned for u64 {
    fn saturating_from(number: u64) -> Self {
        number
    }
}

impl Unsigned for u32 {
    fn saturating_from(number: u64) -> Self {
        Self::try_from(number).unwrap_or(Self::MAX)
    }
}

impl Unsigned for u16 {
    fn saturating_from(number: u64) -> Self {
        Self::try_from(number).unwrap_or(Self::MAX)
    }
}

struct IntegerVisitor<T>(PhantomData<T>);

impl<T: Unsigned> Visitor<'_> for IntegerVisitor<T> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an integer")
    }

    fn visit_u64<E: serde::de::Error>(self, number: u64) -> Result<T, E> {
        Ok(T::saturating_from(number))
    }

    fn visit_i64<E: serde::de::Error>(self, number: i64) -> Result<T, E> {
        Ok(T::saturating_from(u64::try_from(number).unwrap_or(0)))
    }

    fn visit_f64<E: serde::de::Error>(self, number: f64) -> Result<T, E> {
        if number.fract() != 0.0 {
            return Err(E::invalid_type(Unexpected::Float(number), &self));
        }
        // The cast of a float saturates at the bounds of the type.
        Ok(T::saturating_from(number as u64))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Deserialize, PartialEq, Debug)]
    struct Numbers {
        #[serde(default, deserialize_with = "integer_or_null")]
        wide: Option<u64>,
        #[serde(default, deserialize_with = "integer_or_null")]
        narrow: Option<u16>,
    }

    #[test]
    fn an_integer_may_be_written_as_a_fraction_or_with_an_exponent() {
        for (written, wide, narrow) in [
            ("3600", 3600, 3600),
            ("3600.0", 3600, 3600),
            ("3.6e3", 3600, 3600),
            ("1E3", 1000, 1000),
            ("0", 0, 0),
            ("-0.0", 0, 0),
            ("-1", 0, 0),
            ("-1e300", 0, 0),
            ("70000", 70_000, u16::MAX),
            ("18446744073709551616", u64::MAX, u16::MAX),
            ("1e300", u64::MAX, u16::MAX),
        ] {
            let body = format!("{{\"wide\":{written},\"narrow\":{written}}}");
            let parsed: Numbers = parse(body.as_bytes()).expect(written);
            assert_eq!(parsed, Numbers { wide: Some(wide), narrow: Some(narrow) }, "{written}");
        }
        assert_eq!(parse::<Numbers>(br#"{"wide":null}"#), Ok(Numbers { wide: None, narrow: None }));
        for invalid in ["3600.5", "1e-1", "\"3600\"", "true", "[]"] {
            let problem = parse::<Numbers>(format!("{{\"wide\":{invalid}}}").as_bytes()).expect_err(invalid);
            assert_eq!(problem.field(), Some("wide"), "{invalid}");
        }
    }
}
