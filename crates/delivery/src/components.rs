//! What a deliverer gets from outside. The simulation passes its own store, sender and clock.

use std::sync::Arc;

use crate::clock::Clock;
use crate::observe::telemetry::Telemetry;
use crate::store::Store;
use crate::webhook::Sender;

/// The components that a deliverer uses.
#[derive(Clone)]
#[allow(missing_docs, reason = "the names say it")]
pub struct Components {
    pub store: Arc<dyn Store>,
    pub sender: Arc<dyn Sender>,
    pub clock: Clock,
    pub telemetry: Telemetry,
}
