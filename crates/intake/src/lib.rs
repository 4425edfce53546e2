//! Intake: moves events from RabbitMQ's ordered queues into the store's lanes (contract, section 2).
//!
//! One [`router::Router`] per queue takes the available messages in order, appends them, waits until they are durable
//! and acknowledges the whole batch at once. The router uses RabbitMQ only through the traits below. The same router
//! therefore runs on RabbitMQ, on [`local`] (`recadero dev`, within the process) and on a simulated broker.
//!
//! Rejected: several consumers on one queue, or one task per event. Both are simpler, but lose the order.

mod batch;
mod event_buffer;
mod fair;
pub mod intake_health;
pub mod local;
pub mod queue_monitor;
mod queue_positions;
mod rejecter;
pub mod router;
mod routings;
mod session;
mod topology_monitor;
mod unacked;

use async_trait::async_trait;

use crate::decide::ids::{LaneId, Partition};
use crate::message::{Message, Tag};
use crate::publisher::{BrokerError, OutgoingMessage};
use crate::rejects::REJECTED;
use crate::store::append::{Append, PermitReservation};

/// The source of events.
#[async_trait]
pub trait Broker: Send + Sync {
    /// The number of ordered queues.
    fn queues(&self) -> usize;

    /// Subscribes to a queue. The subscription holds at most `prefetch` unacknowledged messages.
    async fn subscribe(&self, queue: usize, prefetch: u16) -> Result<Box<dyn Subscription>, BrokerError>;

    /// Publishes messages to [`REJECTED`] and waits until all are confirmed. After an error, any of them may have been
    /// published.
    async fn reject(&self, rejected: Vec<OutgoingMessage>) -> Result<(), BrokerError>;

    /// The number of messages in a queue. `None` if the broker does not show it.
    async fn queue_depth(&self, _queue: usize) -> Result<Option<QueueDepth>, BrokerError> {
        Ok(None)
    }

    /// The state of [`REJECTED`]. `None` if the broker does not show it.
    async fn rejected_queue(&self) -> Result<Option<RejectedQueue>, BrokerError> {
        Ok(None)
    }

    /// Restores lost exchanges, queues and bindings if it may. `None` if the broker cannot lose them.
    async fn check_topology(&self) -> Result<Option<TopologyStatus>, BrokerError> {
        Ok(None)
    }
}

/// What is in [`REJECTED`].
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

    /// Makes the broker dead-letter unacknowledged messages to [`REJECTED`], for when nothing can be published there.
    /// These messages lack the headers with the reason. The broker keeps them until the queue accepts them.
    async fn dead_letter(&mut self, tags: &[Tag]) -> Result<(), BrokerError>;

    /// Ends the subscription and waits until it has ended.
    async fn close(self: Box<Self>);
}

/// Receives lanes that became ready. Notifications are hints: if one is lost, a poll finds the lane.
pub trait ReadyNotifier: Send + Sync {
    /// Reports ready lanes. Must not block.
    fn notify_ready(&self, lanes: Vec<LaneId>);

    /// Whether an append may lease lanes of this partition to the deliverer of this process.
    fn may_reserve(&self, partition: Partition) -> bool;

    /// Reserves permits for the lanes that an append of these events finds idle. Returns `None` if no deliverer could
    /// attempt them immediately. Must not block.
    fn reserve(&self, events: &[Append]) -> Option<Box<dyn PermitReservation>>;
}
