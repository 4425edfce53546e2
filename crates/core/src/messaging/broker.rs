//! The source of events: ordered queues whose messages are acknowledged. The intake uses RabbitMQ only through these
//! traits, so the same router runs on RabbitMQ, in the memory of one process, and on a simulated broker.

use async_trait::async_trait;

use super::publisher::{BrokerError, OutgoingMessage};
use crate::events::message::{Message, Tag};
use crate::events::sources::Sources;

/// The source of events.
#[async_trait]
pub trait Broker: Send + Sync {
    /// The number of ordered queues.
    fn queues(&self) -> usize;

    /// The foreign exchanges that are bound to the queues.
    fn sources(&self) -> &Sources {
        Sources::none()
    }

    /// Connects unless there is a connection, and declares or checks the queues, as a subscription would.
    async fn prepare(&self) -> Result<(), BrokerError>;

    /// Subscribes to a queue. The subscription holds at most `prefetch` unacknowledged messages. Only the oldest
    /// subscription of a queue gets any.
    async fn subscribe(&self, queue: usize, prefetch: u16) -> Result<Box<dyn Subscription>, BrokerError>;

    /// Publishes messages to [`REJECTED`](crate::messaging::rejects::REJECTED) and waits until all are confirmed. After an error, any of them may have been
    /// published.
    async fn reject(&self, rejected: Vec<OutgoingMessage>) -> Result<(), BrokerError>;

    /// The number of messages in a queue. `None` if the broker does not show it.
    async fn queue_depth(&self, _queue: usize) -> Result<Option<QueueDepth>, BrokerError> {
        Ok(None)
    }

    /// The state of [`REJECTED`](crate::messaging::rejects::REJECTED). `None` if the broker does not show it.
    async fn rejected_queue(&self) -> Result<Option<RejectedQueue>, BrokerError> {
        Ok(None)
    }

    /// Restores lost exchanges, queues and bindings if it may. `None` if the broker cannot lose them.
    async fn check_topology(&self) -> Result<Option<TopologyStatus>, BrokerError> {
        Ok(None)
    }
}

/// What is in [`REJECTED`](crate::messaging::rejects::REJECTED).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RejectedQueue {
    /// The number of messages.
    pub messages: u64,
    /// The number of expired messages that no earlier call has reported.
    pub newly_expired: u64,
}

/// The result of [`Broker::check_topology`].
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct TopologyStatus {
    /// What was lost and has been declared again since the last check.
    pub restored: Vec<String>,
    /// What is still missing, and what to do.
    pub missing: Option<String>,
}

/// How full a queue is.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct QueueDepth {
    /// The broker's name for the queue.
    pub name: String,
    /// The messages that are not delivered to a consumer.
    pub ready: u64,
    /// Whether it has a subscription. RabbitMQ does not count those that stand by.
    pub is_consumed: bool,
}

/// One uninterrupted subscription to one queue. When it fails or is dropped, its unacknowledged messages return to
/// their position in the queue before another consumer receives any of them.
#[async_trait]
pub trait Subscription: Send {
    /// Waits for at least one message and returns those that are available, at most `limit`. Cancel safe.
    async fn next(&mut self, limit: usize) -> Result<Vec<Message>, BrokerError>;

    /// Waits until the subscription has ended. Cancel safe.
    async fn closed(&mut self) -> BrokerError;

    /// Acknowledges all messages up to and including this one.
    async fn ack(&mut self, up_to: Tag) -> Result<(), BrokerError>;

    /// Acknowledges only these messages. All of them must be unacknowledged.
    async fn ack_each(&mut self, tags: &[Tag]) -> Result<(), BrokerError>;

    /// Makes the broker dead-letter unacknowledged messages to [`REJECTED`](crate::messaging::rejects::REJECTED), for when nothing can be published there.
    /// These messages lack the headers with the reason. The broker keeps them until the queue accepts them.
    async fn dead_letter(&mut self, tags: &[Tag]) -> Result<(), BrokerError>;

    /// Ends the subscription and waits until it has ended.
    async fn close(self: Box<Self>);
}
