//! The configuration of the run's endpoints.

use recadero_core::credentials::signing::Secrets;
use recadero_core::ids::EventType;
use recadero_core::store::records::Config;
use recadero_core::webhook::sign::Secret;

/// The configuration of an endpoint that subscribes to one event type.
pub fn configuration(url: String, event_type: EventType, lanes: u16, now_ms: u64) -> Config {
    let text = Secret::from_random(rand::random()).expose().to_owned();
    Config { lanes, secrets: Secrets::new(text), ..Config::initial(url, vec![event_type], now_ms) }
}
