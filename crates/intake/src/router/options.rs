//! The settings of a router.

use std::sync::Arc;
use std::time::Duration;

use recadero_core::decide::event_types::EventTypes;
use recadero_core::decide::policy::Plans;

/// How long a router holds messages that the store does not accept.
pub const STORE_WAIT_MAX: Duration = Duration::from_secs(60);

/// An event for more lanes is appended in parts. Redis executes no other command during an append.
pub const WHOLE_LANES_MAX: usize = 128;

/// The settings of a router.
#[derive(Clone, Debug)]
pub struct Options {
    /// The index of the queue to consume.
    pub queue: usize,
    /// Maximum number of unacknowledged events (`RECADERO_AMQP_PREFETCH`).
    ///
    /// Lower it only while the queue is empty. When a router is lost, a quorum queue puts its messages back in front of
    /// all others. But if the next router fails too, its messages are put *behind* those of the first one that it had
    /// not yet received. The order is only kept if it had received all of them.
    pub prefetch: u16,
    /// Maximum body size (`RECADERO_MAX_EVENT_BYTES`).
    pub event_bytes_max: usize,
    /// The number of partitions (`RECADERO_PARTITIONS`).
    pub partitions: u16,
    /// The accepted event types.
    pub types: Arc<EventTypes>,
    /// The plans that include webhooks.
    pub plans: Plans,
    /// See [`STORE_WAIT_MAX`].
    pub store_wait_max: Duration,
    /// See [`WHOLE_LANES_MAX`].
    pub whole_lanes_max: usize,
    /// Seeds the jitter of the delays. Must differ between routers.
    pub seed: u64,
}
