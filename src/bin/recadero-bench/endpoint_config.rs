//! The configuration of the run's endpoints.

use recadero::decide::ids::EventType;
use recadero::decide::signing::Secrets;
use recadero::store::records::Config;
use recadero::webhook::sign::Secret;

/// The configuration of an endpoint that subscribes to one event type.
pub fn configuration(url: String, event_type: EventType, lanes: u16, now_ms: u64) -> Config {
    let text = Secret::from_random(rand::random()).expose().to_owned();
    Config { lanes, secrets: Secrets::new(text), ..Config::initial(url, vec![event_type], now_ms) }
}
