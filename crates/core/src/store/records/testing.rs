//! Records for tests. A test sets the fields that matter to it with struct update syntax.

use super::{Config, DroppedSummary, Endpoint, Retention};
use crate::attempts::health::Health;
use crate::ids::{EndpointId, EventType};
use crate::settings::found_pace::Throttling;
use crate::settings::policy::{OnExhausted, Policy};
use crate::settings::subscription::ALL_EVENTS;
use crate::store::journal::spill::BacklogRules;

impl Config {
    /// The first version of an endpoint with one lane that subscribes to all events. It has no secret.
    pub fn for_tests() -> Self {
        Self::initial("https://receiver.test".to_owned(), vec![EventType::trusted(ALL_EVENTS)], 0)
    }
}

impl Endpoint {
    /// An enabled endpoint that has had no event.
    pub fn for_tests() -> Self {
        Self {
            id: EndpointId::trusted("ep_a"),
            config: Config::for_tests(),
            paused: false,
            disabled: None,
            enable_epoch: 0,
            health: Health::default(),
            next_probe_ms: None,
            backlog_events: 0,
            spill: None,
            rules: BacklogRules::of(&Policy::default(), Retention::default(), false),
            oldest_ms: None,
            last_attempt: None,
            last_test: None,
            has_retrying_lane: false,
            is_replaying: false,
            throttling: Throttling::default(),
            quota_shares: Vec::new(),
            dropped: DroppedSummary::default(),
            loss: None,
            swallowed: None,
            on_exhausted: OnExhausted::default(),
        }
    }
}
