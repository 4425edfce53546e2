//! What a deliverer gets from outside. The simulation passes its own store, sender and clock.

use std::sync::Arc;

use recadero_core::clock::Clock;
use recadero_core::observe::telemetry::Telemetry;
use recadero_core::store::Store;
use recadero_core::webhook::Sender;

/// The components that a deliverer uses.
#[derive(Clone)]
#[allow(missing_docs, reason = "the names say it")]
pub struct Components {
    pub store: Arc<dyn Store>,
    pub sender: Arc<dyn Sender>,
    pub clock: Clock,
    pub telemetry: Telemetry,
}
