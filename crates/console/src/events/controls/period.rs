//! The period of a list of events: a day, a first and a last time, or what all of these have in common.

use std::ops::Range;

use recadero_api::Problem;
use recadero_api::request::page::Params;
use recadero_core::process::clock::rfc3339;

use crate::widgets::time_field;

#[derive(Clone, Default)]
pub struct Period {
    pub since_ms: Option<u64>,
    pub until_ms: Option<u64>,
    /// A day as it was entered, the distances of its beginning and its end from UTC, and its period.
    pub day: String,
    day_offset: String,
    day_end_offset: String,
    day_ms: Option<Range<u64>>,
}

impl Period {
    /// The parameters that give a period.
    pub const PARAMS: [&'static str; 5] = ["day", "since", "until", "offset", "end_offset"];

    pub fn of(params: &Params) -> Result<Self, Problem> {
        let text = |name| params.get(name).unwrap_or_default();
        let time = |name| time_field::parse(name, text(name), text("offset"));
        Ok(Self {
            since_ms: time("since")?,
            until_ms: time("until")?,
            day: text("day").to_owned(),
            day_offset: params.get("day").and(params.get("offset")).unwrap_or_default().to_owned(),
            day_end_offset: text("end_offset").to_owned(),
            day_ms: time_field::parse_day("day", text("day"), text("offset"), params.get("end_offset"))?,
        })
    }

    pub fn start_ms(&self) -> Option<u64> {
        self.since_ms.into_iter().chain(self.day_ms.as_ref().map(|day| day.start)).max()
    }

    /// The first time after the period.
    pub fn end_ms(&self) -> Option<u64> {
        self.until_ms.into_iter().chain(self.day_ms.as_ref().map(|day| day.end)).min()
    }

    pub fn is_set(&self) -> bool {
        self.start_ms().is_some() || self.end_ms().is_some()
    }

    /// The parameters that [`Self::of`] reads.
    pub fn to_params(&self) -> [(&'static str, String); 5] {
        [
            ("day", self.day.clone()),
            ("since", self.since_ms.map(rfc3339).unwrap_or_default()),
            ("until", self.until_ms.map(rfc3339).unwrap_or_default()),
            ("offset", self.day_offset.clone()),
            ("end_offset", self.day_end_offset.clone()),
        ]
    }
}
