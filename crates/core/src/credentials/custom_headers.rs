//! Custom headers: headers that an endpoint's owner adds to each request, mostly credentials.

use std::collections::BTreeMap;
use std::fmt;

use http::header::AUTHORIZATION;
use http::{HeaderName, HeaderValue};
use serde::{Deserialize, Serialize};

use super::header_names::RESERVED;

/// The maximum number of custom headers of an endpoint.
pub const CUSTOM_HEADERS_MAX: usize = 10;

/// The longest name, in bytes.
pub const HEADER_NAME_BYTES_MAX: usize = 128;

/// The longest value, in bytes. It has room for a signed token, and few servers accept more.
pub const HEADER_VALUE_BYTES_MAX: usize = 4096;

/// Hop-by-hop headers (RFC 9110, section 7.6.1) and those that the HTTP client sets.
const CONNECTION_HEADERS: [&str; 8] =
    ["connection", "content-length", "host", "keep-alive", "te", "trailer", "transfer-encoding", "upgrade"];

/// The prefix of the hop-by-hop headers for proxies.
const PROXY_PREFIX: &str = "proxy-";

/// At most [`CUSTOM_HEADERS_MAX`] valid headers. Values are secrets, so `Debug` shows only the names.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "BTreeMap<String, String>", into = "BTreeMap<String, String>")]
pub struct CustomHeaders(Vec<(HeaderName, HeaderValue)>);

/// Why a header cannot be set. The message never contains the value.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum HeaderProblem {
    /// More than [`CUSTOM_HEADERS_MAX`] headers.
    #[error("an endpoint may have at most {CUSTOM_HEADERS_MAX} custom headers")]
    TooMany,
    /// The name is not valid in HTTP, or too long.
    #[error("`{0}` is not a valid header name; use 1 to {HEADER_NAME_BYTES_MAX} letters, digits and hyphens")]
    Name(String),
    /// The value is not valid in HTTP, or too long.
    #[error(
        "the value of `{0}` must be at most {HEADER_VALUE_BYTES_MAX} visible ASCII characters, \
         with spaces only between them"
    )]
    Value(HeaderName),
    /// Two headers have the same name.
    #[error("the header `{0}` is set twice")]
    Duplicate(HeaderName),
    /// Recadero sets the header.
    #[error("the header `{0}` is set by Recadero and cannot be changed")]
    SetByRecadero(HeaderName),
    /// The header belongs to the connection, not to the request.
    #[error("the header `{0}` belongs to the HTTP connection and cannot be set")]
    ConnectionHeader(HeaderName),
}

impl CustomHeaders {
    /// Validates names and values.
    ///
    /// # Errors
    ///
    /// The first problem found.
    pub fn check(pairs: impl IntoIterator<Item = (String, String)>) -> Result<Self, HeaderProblem> {
        let mut headers: Vec<(HeaderName, HeaderValue)> = Vec::new();
        for (name, value) in pairs {
            if headers.len() == CUSTOM_HEADERS_MAX {
                return Err(HeaderProblem::TooMany);
            }
            let name = check_name(name)?;
            if headers.iter().any(|(other, _)| *other == name) {
                return Err(HeaderProblem::Duplicate(name));
            }
            let value = check_value(value).ok_or_else(|| HeaderProblem::Value(name.clone()))?;
            headers.push((name, value));
        }
        Ok(Self(headers))
    }

    /// Adds the header `authorization`, in place of one with this name.
    #[must_use]
    pub(crate) fn with_authorization(mut self, value: HeaderValue) -> Self {
        self.0.retain(|(name, _)| *name != AUTHORIZATION);
        self.0.push((AUTHORIZATION, value));
        self
    }

    /// The number of headers.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether there are no headers.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The names, which are not secret.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.0.iter().map(|(name, _)| name.as_str())
    }

    /// The names and the secret values, for sending.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &(HeaderName, HeaderValue)> {
        self.0.iter()
    }
}

/// The names that cannot be set, in lower case, and the prefix of further such names.
pub fn reserved_names() -> (Vec<String>, &'static str) {
    let set_by_recadero = RESERVED.map(|name| name.to_string()).into_iter();
    (set_by_recadero.chain(CONNECTION_HEADERS.map(str::to_owned)).collect(), PROXY_PREFIX)
}

/// Whether a header belongs to the connection, not to the request.
pub(crate) fn is_connection_header(name: &HeaderName) -> bool {
    CONNECTION_HEADERS.contains(&name.as_str()) || name.as_str().starts_with(PROXY_PREFIX)
}

fn check_name(text: String) -> Result<HeaderName, HeaderProblem> {
    let name = match HeaderName::try_from(&text) {
        Ok(name) if text.len() <= HEADER_NAME_BYTES_MAX => name,
        _ => return Err(HeaderProblem::Name(text.chars().take(HEADER_NAME_BYTES_MAX).collect())),
    };
    if RESERVED.contains(&name) {
        return Err(HeaderProblem::SetByRecadero(name));
    }
    if is_connection_header(&name) {
        return Err(HeaderProblem::ConnectionHeader(name));
    }
    Ok(name)
}

fn check_value(text: String) -> Option<HeaderValue> {
    let is_valid = text.bytes().all(|b| b.is_ascii_graphic() || b == b' ') && text.trim() == text;
    if !is_valid || text.len() > HEADER_VALUE_BYTES_MAX {
        return None;
    }
    let mut value = HeaderValue::try_from(text).ok()?;
    // Keeps the value out of debug output and out of HTTP/2's compression tables.
    value.set_sensitive(true);
    Some(value)
}

impl TryFrom<BTreeMap<String, String>> for CustomHeaders {
    type Error = HeaderProblem;

    fn try_from(headers: BTreeMap<String, String>) -> Result<Self, HeaderProblem> {
        Self::check(headers)
    }
}

impl From<CustomHeaders> for BTreeMap<String, String> {
    fn from(headers: CustomHeaders) -> Self {
        let text = |value: &HeaderValue| value.to_str().expect("checked to be visible ASCII").to_owned();
        headers.0.iter().map(|(name, value)| (name.to_string(), text(value))).collect()
    }
}

impl fmt::Debug for CustomHeaders {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.names()).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(headers: &[(&str, &str)]) -> Result<CustomHeaders, HeaderProblem> {
        CustomHeaders::check(headers.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())))
    }

    #[test]
    fn an_endpoint_has_at_most_ten_custom_headers() {
        let names: Vec<_> = (0..11).map(|n| format!("X-{n}")).collect();
        let headers: Vec<_> = names.iter().map(|name| (name.as_str(), "v")).collect();
        assert_eq!(check(&headers[..10]).unwrap().len(), 10);
        assert_eq!(check(&headers), Err(HeaderProblem::TooMany));
    }

    #[test]
    fn reserved_and_hop_by_hop_headers_are_refused_in_any_case() {
        for name in RESERVED {
            let upper_case = name.as_str().to_uppercase();
            assert_eq!(check(&[(&upper_case, "v")]), Err(HeaderProblem::SetByRecadero(name)));
        }
        for name in [
            "Host",
            "Connection",
            "Keep-Alive",
            "Proxy-Authorization",
            "Proxy-Connection",
            "TE",
            "Trailer",
            "Transfer-Encoding",
            "Upgrade",
            "Content-Length",
        ] {
            assert!(matches!(check(&[(name, "v")]), Err(HeaderProblem::ConnectionHeader(_))), "{name}");
        }
    }

    #[test]
    fn no_name_is_reserved_that_the_first_release_allowed() {
        let (names, prefix) = reserved_names();
        let of_first_release = "content-type user-agent x-webhook-signature x-webhook-event x-webhook-attempt \
            x-webhook-resend webhook-id webhook-timestamp webhook-signature traceparent \
            connection content-length host keep-alive te trailer transfer-encoding upgrade";
        assert_eq!((names.join(" ").as_str(), prefix), (of_first_release, "proxy-"));
    }

    #[test]
    fn names_and_values_must_be_valid_in_http() {
        let long_name = "x".repeat(HEADER_NAME_BYTES_MAX + 1);
        for name in ["", "a b", "a:b", "ä", "a\r\nb", &long_name] {
            assert!(matches!(check(&[(name, "v")]), Err(HeaderProblem::Name(_))), "{name:?}");
        }
        let long_value = "x".repeat(HEADER_VALUE_BYTES_MAX + 1);
        for value in ["a\r\nX-Evil: 1", "a\nb", "a\0", "ä", " a", "a ", "\t", &long_value] {
            assert!(matches!(check(&[("X-A", value)]), Err(HeaderProblem::Value(_))), "{value:?}");
        }
        assert!(check(&[("Authorization", "Bearer a.b-c=="), ("X-Empty", "")]).is_ok());
    }

    #[test]
    fn a_name_set_twice_is_refused() {
        assert!(matches!(check(&[("X-A", "1"), ("x-a", "2")]), Err(HeaderProblem::Duplicate(_))));
    }

    #[test]
    fn values_are_stored_but_not_shown() {
        let headers = check(&[("X-Api-Key", "s3cret")]).unwrap();
        assert_eq!(format!("{headers:?}"), r#"["x-api-key"]"#);
        let stored = serde_json::to_string(&headers).unwrap();
        assert_eq!(stored, r#"{"x-api-key":"s3cret"}"#);
        assert_eq!(serde_json::from_str::<CustomHeaders>(&stored).unwrap(), headers);
        assert!(serde_json::from_str::<CustomHeaders>(r#"{"host":"a"}"#).is_err());
    }
}
