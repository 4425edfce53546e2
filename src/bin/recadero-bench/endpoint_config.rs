//! The configuration of the run's endpoints.

use recadero::decide::conditions::Conditions;
use recadero::decide::ids::EventType;
use recadero::decide::signing::Secrets;
use recadero::store::records::Config;
use recadero::webhook::sign::Secret;

/// The configuration of an endpoint that subscribes to one event type.
pub fn configuration(url: String, event_type: EventType, lanes: u16, now_ms: u64) -> Config {
    let text = Secret::from_random(rand::random()).expose().to_owned();
    Config {
        version: 1,
        url,
        events: vec![event_type],
        description: String::new(),
        lanes,
        headers: Vec::new(),
        secrets: Secrets::new(text),
        past_urls: Vec::new(),
        conditions: Conditions::default(),
        external_id: None,
        success: None,
        starts_disabled: false,
        batch: None,
        timeout_seconds: None,
        contact_key: 0,
        created_ms: now_ms,
        updated_ms: now_ms,
        rate: None,
        recover: false,
        on_exhausted: None,
        auth: None,
        client_certificate: None,
        signing_key: None,
        unverified: false,
    }
}
