//! Pagination with `limit` and `cursor`, the pages `{data, next_cursor}`, and other query parameters.

use std::collections::BTreeMap;

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use recadero_core::events::event_types::EventTypes;
use recadero_core::ids::EventType;
use recadero_core::parsing::input::typed;
use recadero_core::store::PAGE_ROWS_MAX;
use serde::Serialize;
use utoipa::{IntoParams, ToSchema};

use crate::{Code, Problem, ProblemReason};

/// The default number of items on a page.
pub const LIMIT_DEFAULT: usize = 50;

/// The maximum number of items on a page; a larger `limit` is treated as this one. The store returns one row more,
/// which shows whether there is a next page.
pub const LIMIT_MAX: usize = PAGE_ROWS_MAX - 1;

/// The parameters of every list, for the API's document. [`Params`] reads them.
#[derive(IntoParams)]
#[into_params(parameter_in = Query)]
#[expect(dead_code, reason = "only describes the parameters")]
pub struct PageParams {
    /// The number of items to return. Defaults to 50, and values above 500 are treated as 500.
    #[param(nullable = false, minimum = 1)]
    limit: Option<usize>,
    /// The `next_cursor` of the previous page.
    #[param(nullable = false)]
    cursor: Option<String>,
}

/// The parameters of lists that can be filtered by time, for the API's document.
#[derive(IntoParams)]
#[into_params(parameter_in = Query)]
#[expect(dead_code, reason = "only describes the parameters")]
pub struct TimeSpanParams {
    /// Only return what happened at or after this time.
    #[param(nullable = false, pattern = "^([0-9]{4}-[0-9]{2}-[0-9]{2}.*)?$")]
    since: Option<String>,
    /// Only return what happened before this time.
    #[param(nullable = false, pattern = "^([0-9]{4}-[0-9]{2}-[0-9]{2}.*)?$")]
    until: Option<String>,
}

/// The query parameters of a request, each at most once and without white space or invisible characters around it.
#[derive(Default)]
pub struct Params(BTreeMap<String, String>);

impl<S: Send + Sync> FromRequestParts<S> for Params {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _state: &S) -> Result<Self, Problem> {
        let mut params = BTreeMap::new();
        for (name, value) in url::form_urlencoded::parse(parts.uri.query().unwrap_or_default().as_bytes()) {
            if params.insert(typed::clean(&name).to_ascii_lowercase(), typed::trim(&value).to_owned()).is_some() {
                return Err(Problem::with_field(Code::InvalidQuery, &name, "is set more than once; set it once")
                    .with_reason(ProblemReason::InvalidAddress));
            }
        }
        Ok(Self(params))
    }
}

impl Params {
    /// Returns an error if there are other parameters than these.
    pub fn allow_only(&self, known: &[&str]) -> Result<(), Problem> {
        match self.0.keys().find(|name| !known.contains(&name.as_str())) {
            None => Ok(()),
            Some(name) => {
                let sentence = format!("is not a parameter of this request; it accepts {}", known.join(", "));
                Err(Problem::with_field(Code::InvalidQuery, name, sentence))
            }
        }
    }

    /// The value of a parameter. An empty value is treated as unset.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str).filter(|value| !value.is_empty())
    }

    /// The value of a parameter for which an empty value is a mistake.
    pub(crate) fn get_even_if_empty(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str)
    }

    /// The value that a parameter names, out of all that it can have.
    pub fn one_of<T: Copy>(
        &self,
        name: &str,
        values: impl IntoIterator<Item = T> + Clone,
        as_str: impl Fn(T) -> &'static str,
    ) -> Result<Option<T>, Problem> {
        let Some(text) = self.get(name) else { return Ok(None) };
        let named = typed::choice(text, values.clone(), |value| as_str(*value));
        let names = || values.into_iter().map(&as_str).collect::<Vec<_>>().join(", ");
        let invalid = || Problem::with_field(Code::InvalidQuery, name, format!("must be one of {}", names()));
        named.map(Some).ok_or_else(invalid)
    }

    /// The parameter `event_type`. A type that is not accepted any more can still be in a log.
    pub fn event_type<'a>(&'a self, types: &'a EventTypes) -> Option<&'a str> {
        self.get("event_type").map(|name| types.typed(name).map_or(name, EventType::as_str))
    }

    /// The number of items to return.
    pub fn limit(&self) -> Result<usize, Problem> {
        let Some(text) = self.0.get("limit") else { return Ok(LIMIT_DEFAULT) };
        let is_number = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
        // A number that does not fit into `usize` is above the limit as well.
        match if is_number { text.parse().unwrap_or(LIMIT_MAX) } else { 0 } {
            0 => Err(Problem::with_field(Code::InvalidQuery, "limit", "must be an integer of at least 1")),
            limit => Ok(limit.min(LIMIT_MAX)),
        }
    }

    /// The position where the previous page ended, as parsed by `parse`.
    pub fn cursor<T>(&self, parse: impl FnOnce(&str) -> Option<T>) -> Result<Option<T>, Problem> {
        let Some(text) = self.get("cursor") else { return Ok(None) };
        let decoded = URL_SAFE_NO_PAD.decode(text).ok().and_then(|bytes| String::from_utf8(bytes).ok());
        let position = decoded.and_then(|decoded| parse(&decoded));
        let invalid = || {
            Problem::with_field(Code::InvalidQuery, "cursor", "must be the next_cursor of a page of this list")
                .with_reason(ProblemReason::InvalidAddress)
        };
        position.map(Some).ok_or_else(invalid)
    }
}

/// A position as a cursor, which [`Params::cursor`] reads.
pub fn encode_cursor(position: &str) -> String {
    URL_SAFE_NO_PAD.encode(position)
}

/// A page of a list.
#[derive(Serialize, ToSchema)]
pub struct Page<T> {
    /// The items of the page.
    pub data: Vec<T>,
    /// The `cursor` of the next page. Null on the last page.
    pub next_cursor: Option<String>,
    /// Present and true if the list has skipped data that is damaged or unreachable.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub incomplete: bool,
}

impl<T> Page<T> {
    /// A list that has a single page.
    pub fn whole(data: Vec<T>) -> Self {
        Self::with_cursor(data, None)
    }

    /// A page with the position at which the next one begins.
    pub fn with_cursor(data: Vec<T>, position: Option<String>) -> Self {
        Self { data, next_cursor: position.map(|position| encode_cursor(&position)), incomplete: false }
    }

    /// A page with the first `limit` rows. If there are more rows, there is a next page, which begins after the
    /// position of the last row here. Cursors are encoded to make them opaque: clients must not rely on their content.
    pub fn of<R>(mut rows: Vec<R>, limit: usize, position: impl Fn(&R) -> String, view: impl FnMut(R) -> T) -> Self {
        let has_more = rows.len() > limit;
        rows.truncate(limit);
        let last = rows.last().filter(|_| has_more);
        let next = last.map(position);
        Self::with_cursor(rows.into_iter().map(view).collect(), next)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_limit_above_the_maximum_is_treated_as_the_maximum() {
        let limit = |text: &str| Params(BTreeMap::from([("limit".to_owned(), text.to_owned())])).limit();
        for text in ["500", "501", "5000000000", "99999999999999999999999"] {
            assert_eq!(limit(text).ok(), Some(LIMIT_MAX), "{text}");
        }
        assert_eq!((limit("1").ok(), limit("499").ok()), (Some(1), Some(499)));
        for invalid in ["0", "", "-1", "+5", "1.5", "many"] {
            assert!(limit(invalid).is_err(), "{invalid:?}");
        }
    }
}
