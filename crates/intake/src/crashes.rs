//! Recognises a message that RabbitMQ cannot deliver.
//!
//! RabbitMQ 4 accepts AMQP 1.0 messages that it cannot convert to AMQP 0-9-1. Its channel crashes when it reaches one, and
//! the message returns to the head of the queue. A consumer never sees the message, so it cannot reject it. All that it
//! sees is that each subscription soon ends with an internal error.

use std::time::Duration;

use recadero_core::messaging::publisher::BrokerError;
use recadero_core::store::ephemeral::{EphemeralKey, EphemeralStore};

/// What the log, the health check and `recadero doctor` say.
pub(super) const LIKELY_CAUSE: &str = "RabbitMQ crashes with INTERNAL_ERROR whenever it delivers, probably at an AMQP 1.0 \
    message with a property that it cannot convert, such as a uuid; see \"A message blocks its queue\" in the runbook";

/// A subscription that lasts this long has passed the place of the crashes.
pub(super) const PASSED_AFTER: Duration = Duration::from_secs(10);

/// The pause before each further subscription. Every crash counts towards the delivery limit of the messages in flight.
pub(super) const PAUSE: Duration = Duration::from_secs(2);

/// Fewer crashes in a row can be those of a node that stops.
const CRASHES_MIN: u32 = 3;

/// The crashes of one queue's subscriptions, since the last one that lasted.
#[derive(Default)]
pub(super) struct Crashes {
    count: u32,
}

impl Crashes {
    /// Takes in how a subscription has ended. The reply code is only in the text, because `BrokerError` cannot grow.
    pub(super) fn record(&mut self, error: &BrokerError, lasted: Duration) {
        if lasted >= PASSED_AFTER {
            self.count = 0;
        }
        if error.to_string().contains("INTERNAL_ERROR") {
            self.count = self.count.saturating_add(1);
        }
    }

    pub(super) fn is_blocked(&self) -> bool {
        self.count >= CRASHES_MIN
    }
}

/// Stores the cause for a short time. The heartbeat reports a store that fails.
pub(super) async fn store_cause(store: &dyn EphemeralStore) {
    let _ = store.put(&EphemeralKey::undeliverable_message(), LIKELY_CAUSE, PASSED_AFTER).await;
}
