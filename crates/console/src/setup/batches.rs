//! The setting `batch` in the form of a webhook.

use recadero_api::setup::batch::BatchChange;
use recadero_core::attempts::batch::BatchLimits;

use crate::access::form::FormData;
use crate::texts::{Text, Texts};

const MAX_EVENTS: &str = "batch_max_events";
const MAX_BYTES: &str = "batch_max_bytes";

/// The values of the fields as they were entered.
#[derive(Clone)]
pub struct BatchValues {
    pub is_on: bool,
    max_events: String,
    /// In bytes, not in a larger unit, so that saving the form does not round a limit that was set through the API.
    max_bytes: String,
}

/// The field of a limit.
pub struct LimitInput<'a> {
    pub name: &'static str,
    pub label: Text,
    pub value: &'a str,
}

impl BatchValues {
    pub fn from_form(form: &FormData) -> Self {
        let value = |name| form.get(name).to_owned();
        Self { is_on: !form.get("batch").is_empty(), max_events: value(MAX_EVENTS), max_bytes: value(MAX_BYTES) }
    }

    pub fn from_limits(limits: Option<BatchLimits>) -> Self {
        let BatchLimits { max_events, max_bytes } = limits.unwrap_or_default();
        Self { is_on: limits.is_some(), max_events: max_events.to_string(), max_bytes: max_bytes.to_string() }
    }

    pub fn inputs(&self, texts: &Texts) -> [LimitInput<'_>; 2] {
        let input = |name, label, value| LimitInput { name, label, value };
        [
            input(MAX_EVENTS, texts.batches.max_events, self.max_events.as_str()),
            input(MAX_BYTES, texts.batches.max_bytes, self.max_bytes.as_str()),
        ]
    }

    /// An empty field means the default. What is not a number becomes 0, which the API refuses.
    pub fn to_change(&self) -> Option<BatchChange> {
        self.is_on.then(|| BatchChange {
            max_events: (!self.max_events.is_empty()).then(|| self.max_events.parse().unwrap_or(0)),
            max_bytes: (!self.max_bytes.is_empty()).then(|| self.max_bytes.parse().unwrap_or(0)),
        })
    }
}

impl Default for BatchValues {
    fn default() -> Self {
        Self::from_limits(None)
    }
}
