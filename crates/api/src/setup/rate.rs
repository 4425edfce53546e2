//! The rate at which events are sent, in requests and responses.

use recadero_core::settings::pace::Rate;
use serde::{Deserialize, Deserializer, Serialize};
use utoipa::ToSchema;

use crate::Problem;
use crate::request::body::{integer, integer_or_null};
use crate::request::fields;

/// The highest rate at which events are sent.
#[derive(Serialize, ToSchema)]
#[schema(as = Rate)]
pub struct RateView {
    /// The number of events that are sent in each period, at equal intervals. A batch counts as one.
    events: u32,
    /// The length of the period in seconds.
    per_seconds: u32,
    /// How many events are sent without an interval after a pause.
    burst: u32,
}

impl From<Rate> for RateView {
    fn from(Rate { events, per_seconds, burst }: Rate) -> Self {
        Self { events, per_seconds, burst }
    }
}

/// A rate in a request. A field that is missing keeps its value, and null sets the default value, 1.
#[derive(Clone, Copy, Serialize, Deserialize)]
#[serde(deny_unknown_fields, expecting = "an object such as {\"events\": 10}")]
pub struct RateChange {
    #[serde(deserialize_with = "integer")]
    events: u32,
    #[serde(default, deserialize_with = "patch_integer")]
    per_seconds: Option<Option<u32>>,
    #[serde(default, deserialize_with = "patch_integer")]
    burst: Option<Option<u32>>,
}

fn patch_integer<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Option<u32>>, D::Error> {
    integer_or_null(deserializer).map(Some)
}

impl RateChange {
    /// Applies the change to the current rate and checks the result.
    pub fn apply(self, current: Option<Rate>) -> Result<Rate, Problem> {
        let value = |change: Option<Option<u32>>, current| change.unwrap_or(current).unwrap_or(1);
        fields::rate(Rate {
            events: self.events,
            per_seconds: value(self.per_seconds, current.map(|rate| rate.per_seconds)),
            burst: value(self.burst, current.map(|rate| rate.burst)),
        })
    }
}

impl From<Rate> for RateChange {
    fn from(Rate { events, per_seconds, burst }: Rate) -> Self {
        Self { events, per_seconds: Some(Some(per_seconds)), burst: Some(Some(burst)) }
    }
}
