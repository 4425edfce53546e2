//! Records for tests. A test sets the fields that matter to it with struct update syntax.

use super::Config;
use crate::decide::conditions::Conditions;
use crate::decide::ids::EventType;
use crate::decide::signing::Secrets;
use crate::decide::subscription::ALL_EVENTS;

impl Config {
    /// The first version of an endpoint with one lane that subscribes to all events. It has no secret.
    pub fn for_tests() -> Self {
        Self {
            version: 1,
            url: "https://receiver.test".to_owned(),
            past_urls: Vec::new(),
            events: vec![EventType::trusted(ALL_EVENTS)],
            conditions: Conditions::default(),
            description: String::new(),
            lanes: 1,
            headers: Vec::new(),
            auth: None,
            client_certificate: None,
            secrets: Secrets::default(),
            signing_key: None,
            rate: None,
            recover: false,
            on_exhausted: None,
            unverified: false,
            external_id: None,
            success: None,
            starts_disabled: false,
            batch: None,
            timeout_seconds: None,
            contact_key: 0,
            created_ms: 0,
            updated_ms: 0,
        }
    }
}
