//! Records for tests. A test sets the fields that matter to it with struct update syntax.

use super::Config;
use crate::ids::EventType;
use crate::settings::subscription::ALL_EVENTS;

impl Config {
    /// The first version of an endpoint with one lane that subscribes to all events. It has no secret.
    pub fn for_tests() -> Self {
        Self::initial("https://receiver.test".to_owned(), vec![EventType::trusted(ALL_EVENTS)], 0)
    }
}
