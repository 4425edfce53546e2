//! The texts about the pace of deliveries: the rate that people set, and what else delays events.

use recadero_core::decide::pace;

use super::Text;

/// The fields for a rate.
pub struct Rate {
    pub title: Text,
    pub hint: Text,
    pub events: Text,
    pub per_seconds: Text,
    pub burst: Text,
    /// A rate in words.
    pub value: fn(pace::Rate) -> String,
    pub of_workspace_hint: Text,
    pub saved: fn(&str) -> String,
}

/// What delays the events of an endpoint.
pub struct Delay {
    pub starting: Text,
    pub backlog_time: fn(&str) -> String,
    pub overloaded: Text,
}
