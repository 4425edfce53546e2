//! What a deliverer gets from outside. The simulation passes its own store, sender and clock.

use std::sync::Arc;

use recadero_core::observe::telemetry::Telemetry;
use recadero_core::process::clock::Clock;
use recadero_core::store::Store;

use crate::egress::Egress;

/// The components that a deliverer uses.
#[derive(Clone)]
pub struct Components {
    pub store: Arc<dyn Store>,
    pub egress: Egress,
    pub clock: Clock,
    pub telemetry: Telemetry,
}
