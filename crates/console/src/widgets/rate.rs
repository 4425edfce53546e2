//! The fields for a rate, which the forms of a webhook and of a workspace have.
//!
//! Like all fields for numbers, they are text fields. With `type="number"`, a browser sends what it cannot read as nothing.

use askama::Template;
use askama::filters::HtmlSafe;
use recadero_api::Problem;
use recadero_api::request::fields;
use recadero_core::settings::pace::Rate;

use crate::access::form::FormData;
use crate::layout::problem::explain;
use crate::texts::{Text, Texts};

/// The values of the fields as they were entered.
#[derive(Clone, Default)]
pub struct RateValues {
    events: String,
    per_seconds: String,
    burst: String,
}

impl RateValues {
    pub fn from_form(form: &FormData) -> Self {
        let value = |name| form.get(name).to_owned();
        Self { events: value("rate_events"), per_seconds: value("rate_per_seconds"), burst: value("rate_burst") }
    }

    pub fn from_rate(rate: Option<Rate>) -> Self {
        let Some(Rate { events, per_seconds, burst }) = rate else { return Self::default() };
        Self { events: events.to_string(), per_seconds: per_seconds.to_string(), burst: burst.to_string() }
    }

    pub fn is_empty(&self) -> bool {
        [&self.events, &self.per_seconds, &self.burst].iter().all(|value| value.is_empty())
    }

    /// Returns `None` if all fields are empty.
    pub fn parse(&self) -> Result<Option<Rate>, Problem> {
        if self.is_empty() {
            return Ok(None);
        }
        // 0 is refused, like everything that is not a number.
        let number = |value: &str| value.parse().unwrap_or(0);
        let number_or_one = |value: &str| if value.is_empty() { 1 } else { number(value) };
        let rate = Rate {
            events: number(&self.events),
            per_seconds: number_or_one(&self.per_seconds),
            burst: number_or_one(&self.burst),
        };
        fields::rate(rate).map(Some)
    }
}

/// A part of a form.
#[derive(Template)]
#[template(path = "console/widgets/rate_fields.html")]
pub struct RateFields {
    title: Text,
    hint: Text,
    inputs: [Input; 3],
}

/// The template escapes its values.
impl HtmlSafe for RateFields {}

struct Input {
    name: &'static str,
    label: Text,
    value: String,
    error: Option<String>,
}

impl RateFields {
    pub fn new(texts: &Texts, title: Text, hint: Text, values: &RateValues, problem: Option<&Problem>) -> Self {
        let error = |field| problem.and_then(|problem| problem.in_field(field)).map(|it| explain(texts, it).text);
        let [events, per_seconds, burst] = ["rate.events", "rate.per_seconds", "rate.burst"].map(error);
        let input = |name, label, value: &String, error| Input { name, label, value: value.clone(), error };
        let inputs = [
            input("rate_events", texts.rate.events, &values.events, events),
            input("rate_per_seconds", texts.rate.per_seconds, &values.per_seconds, per_seconds),
            input("rate_burst", texts.rate.burst, &values.burst, burst),
        ];
        Self { title, hint, inputs }
    }
}
