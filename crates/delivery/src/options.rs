//! The settings of a deliverer. They are fixed when it starts.

use std::sync::Arc;
use std::time::Duration;

use recadero_core::events::event_types::EventTypes;
use recadero_core::settings::policy::Policy;

/// The settings of a deliverer.
#[derive(Clone, Debug)]
pub struct Options {
    /// This process's name among the deliverers. It is unique and made at startup.
    pub member: String,
    pub partitions: u16,
    pub policy: Arc<Policy>,
    /// The catalogue, which has the messages for chat channels.
    pub event_types: Arc<EventTypes>,
    /// Permits for healthy and suspect lanes (`RECADERO_MAX_INFLIGHT`).
    pub inflight_max: usize,
    /// Permits for slow attempts (`RECADERO_MAX_SLOW`).
    pub slow_max: usize,
    /// The shutdown grace period for attempts in progress.
    pub grace: Duration,
    /// The seed for fencing tokens. A simulation passes its own.
    pub seed: [u8; 32],
}
