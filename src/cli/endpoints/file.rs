//! The format of the file: the desired workspaces and endpoints, with the API's field names.
//!
//! Responses of the API are valid files: read-only fields are ignored, and a header without a value keeps its current
//! value. Unknown fields are errors.

use std::collections::BTreeMap;

use recadero_core::decide::conditions::PatternJson;
use serde::de::IgnoredAny;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::{Map, Value};

#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct File {
    /// The workspaces to manage. Others do not change.
    pub workspaces: Vec<Workspace>,
}

/// The desired state of a workspace.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Workspace {
    /// The platform's id of the workspace.
    pub id: String,
    pub plan: String,
    /// The display name.
    #[serde(default, deserialize_with = "or_default")]
    pub name: String,
    /// The e-mail addresses that receive notices.
    #[serde(default, deserialize_with = "or_default")]
    pub notify: Vec<String>,
    /// The language of notices.
    #[serde(default = "english")]
    pub locale: String,
    /// The rate for endpoints that have none of their own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rate: Option<Rate>,
    /// Whether payloads of delivered events are kept.
    #[serde(default = "yes", skip_serializing_if = "is_true")]
    pub keep_payloads: bool,
    /// The maximum age of the logs in days.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub log_days: Option<u16>,
    /// All endpoints: others are deleted. Without this field, the endpoints do not change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub endpoints: Option<Vec<Endpoint>>,
    #[serde(default, skip_serializing)]
    entitled: ReadOnly,
}

/// The desired state of an endpoint.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Endpoint {
    /// The id. An endpoint without an id, or with an unknown one, is matched by its URL.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
    /// The URL that events are sent to.
    pub url: String,
    /// The subscribed event types.
    pub events: Vec<String>,
    /// Conditions on the content of events, by event type.
    #[serde(default, deserialize_with = "conditions", skip_serializing_if = "Map::is_empty")]
    pub conditions: Map<String, Value>,
    #[serde(default, deserialize_with = "or_default")]
    pub description: String,
    /// The number of lanes. Events of different lanes are delivered concurrently.
    #[serde(default = "one")]
    pub lanes: u16,
    /// Custom headers.
    #[serde(default, deserialize_with = "or_default", skip_serializing_if = "Headers::is_empty")]
    pub headers: Headers,
    /// The credentials for the receiver. Without its secret part, it keeps the current one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub auth: Option<Map<String, Value>>,
    /// The client certificate and its private key. What the API shows of a certificate keeps the current one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client_certificate: Option<Map<String, Value>>,
    /// Whether events are also signed with Ed25519.
    #[serde(default, deserialize_with = "or_default", skip_serializing_if = "std::ops::Not::not")]
    pub ed25519: bool,
    /// The highest rate at which events are sent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rate: Option<Rate>,
    /// Whether the endpoint may be enabled automatically.
    #[serde(default, deserialize_with = "or_default", skip_serializing_if = "std::ops::Not::not")]
    pub recover: bool,
    #[serde(default, skip_serializing)]
    status: ReadOnly,
    #[serde(default, skip_serializing)]
    disabled: ReadOnly,
    #[serde(default, skip_serializing)]
    health: ReadOnly,
    #[serde(default, skip_serializing)]
    backlog: ReadOnly,
    #[serde(default, skip_serializing)]
    last_attempt: ReadOnly,
    #[serde(default, skip_serializing)]
    secret_overlap_until: ReadOnly,
    #[serde(default, skip_serializing)]
    created_at: ReadOnly,
    #[serde(default, skip_serializing)]
    updated_at: ReadOnly,
}

/// A rate: so many events in a period, after a burst.
#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Rate {
    events: u32,
    #[serde(default = "one")]
    per_seconds: u32,
    #[serde(default = "one")]
    burst: u32,
}

/// The custom headers of an endpoint.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Headers {
    /// Names only: the headers keep their current values.
    Names(Vec<String>),
    /// Names and new values.
    Values(BTreeMap<String, String>),
}

/// A field of the API's responses that cannot be set. It is accepted and ignored.
#[derive(Clone, Debug, Default, Deserialize)]
struct ReadOnly(#[allow(dead_code)] Option<IgnoredAny>);

impl PartialEq for ReadOnly {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Default for Headers {
    fn default() -> Self {
        Self::Names(Vec::new())
    }
}

impl Headers {
    /// Whether there are no headers.
    pub fn is_empty(&self) -> bool {
        match self {
            Self::Names(names) => names.is_empty(),
            Self::Values(values) => values.is_empty(),
        }
    }

    /// The names in lower case, sorted.
    pub fn names(&self) -> Vec<String> {
        let mut names: Vec<_> = match self {
            Self::Names(names) => names.iter().map(|name| name.to_ascii_lowercase()).collect(),
            Self::Values(values) => values.keys().map(|name| name.to_ascii_lowercase()).collect(),
        };
        names.sort();
        names
    }
}

/// Treats a field without a value, such as `name:`, like a missing field.
fn or_default<'de, D: Deserializer<'de>, T: Deserialize<'de> + Default>(deserializer: D) -> Result<T, D::Error> {
    Option::<T>::deserialize(deserializer).map(Option::unwrap_or_default)
}

/// Gives a pattern in a string the form that it has in a response, so that they can be compared.
fn conditions<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Map<String, Value>, D::Error> {
    let mut conditions: Map<String, Value> = or_default(deserializer)?;
    for (event_type, pattern) in conditions.iter_mut().filter(|(_, pattern)| pattern.is_string()) {
        let invalid = |error| serde::de::Error::custom(format!("the pattern for {event_type} is not JSON: {error}"));
        *pattern = PatternJson::parse(&pattern.to_string()).map_err(invalid)?.to_value();
    }
    Ok(conditions)
}

/// A number of a pattern that may have lost digits, because it was read as a float.
pub fn rounded_number(pattern: &Value) -> Option<&Value> {
    let digits =
        |float: f64| format!("{float:e}").bytes().take_while(|byte| *byte != b'e').filter(u8::is_ascii_digit).count();
    match pattern {
        Value::Object(members) => members.values().find_map(rounded_number),
        Value::Array(elements) => elements.iter().find_map(rounded_number),
        Value::Number(number) if number.is_f64() => {
            let float = number.as_f64()?;
            (float.abs() >= 2_f64.powi(53) || digits(float) > f64::DIGITS as usize).then_some(pattern)
        }
        _ => None,
    }
}

fn yes() -> bool {
    true
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
fn is_true(value: &bool) -> bool {
    *value
}

fn english() -> String {
    "en".to_owned()
}

fn one<T: From<u8>>() -> T {
    1.into()
}
