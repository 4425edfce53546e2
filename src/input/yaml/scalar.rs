//! What a value without quotes means.

use recadero_core::parsing::input::typed::{choice, clean};
use serde_json::Number;
use serde_json::value::RawValue;

/// Fields of patterns and JSON Schemas that can only be true or false, so `no` has one meaning.
const BOOLEAN_FIELDS: [&str; 7] =
    ["exists", "additionalProperties", "unevaluatedProperties", "uniqueItems", "deprecated", "readOnly", "writeOnly"];

/// The same for numbers, such as `+5` and `0x10`.
const NUMBER_FIELDS: [&str; 10] = [
    "numeric",
    "minimum",
    "maximum",
    "exclusiveMinimum",
    "exclusiveMaximum",
    "multipleOf",
    "minLength",
    "maxLength",
    "minItems",
    "maxItems",
];

/// A value in a place where any may stand.
pub enum Scalar {
    Null,
    Boolean(bool),
    /// In the syntax of JSON.
    Number(String),
    Text,
}

impl Scalar {
    /// The meaning of a text as the value of a field.
    pub fn of(text: &str, field: &str) -> Self {
        let of_field = match field {
            _ if BOOLEAN_FIELDS.contains(&field) => boolean(text).map(Self::Boolean),
            _ if NUMBER_FIELDS.contains(&field) && !is_json_number(text) => {
                number(text).map(|number| Self::Number(number.to_string()))
            }
            _ => None,
        };
        of_field.unwrap_or(match text {
            "null" | "Null" | "NULL" => Self::Null,
            "true" | "True" | "TRUE" => Self::Boolean(true),
            "false" | "False" | "FALSE" => Self::Boolean(false),
            _ if is_json_number(text) => Self::Number(text.to_owned()),
            _ => loose_number(text).map_or(Self::Text, Self::Number),
        })
    }
}

/// `.5` and `1_000` as JSON writes them. Nobody means text by these.
fn loose_number(text: &str) -> Option<String> {
    let (sign, digits) = text.strip_prefix('-').map_or(("", text), |digits| ("-", digits));
    let is_grouped = digits.split('.').next()?.split('_').skip(1).all(|group| group.len() == 3);
    let zero = if digits.starts_with('.') { "0" } else { "" };
    let json = format!("{sign}{zero}{}", digits.replace('_', ""));
    (is_grouped && !digits.starts_with('_') && is_json_number(&json)).then_some(json)
}

fn is_json_number(text: &str) -> bool {
    text.starts_with(|c: char| c == '-' || c.is_ascii_digit()) && serde_json::from_str::<&RawValue>(text).is_ok()
}

/// The value of a field that is true or false.
pub fn boolean(text: &str) -> Option<bool> {
    let is_one_of = |names: [&str; 4]| choice(text, names, |name| name).is_some();
    is_one_of(["true", "yes", "y", "on"]).then_some(true).or(is_one_of(["false", "no", "n", "off"]).then_some(false))
}

/// The value of a field that is a number.
pub fn number(text: &str) -> Option<Number> {
    let text = clean(text).replace('_', "");
    let in_radix = |(prefix, radix)| i64::from_str_radix(text.strip_prefix(prefix)?, radix).ok();
    let whole = [("0x", 16), ("0o", 8), ("0b", 2), ("", 10)].into_iter().find_map(in_radix);
    whole.map(Number::from).or_else(|| Number::from_f64(text.parse().ok()?))
}
