//! RabbitMQ as the broker, through lapin.
//!
//! - `url`: address, credentials and TLS settings
//! - `transport`: opens a connection, over TCP or TLS
//! - `link`: a connection that is opened on demand and reopened after a loss
//! - `subscription`: one consumer on its own channel
//! - `publisher`: publishing with confirms
//! - `rejects`: lists and replays rejected messages
//! - `properties`: converts the properties of messages
//! - `fit`: makes headers fit into a frame
//! - `error`: errors of lapin, and the time limit of its operations
//! - `inspect`, `policies`: the checks of `recadero doctor`
//!
//! Consuming and publishing use separate connections. During a memory or disk alarm RabbitMQ stops reading from
//! connections that publish, which would also block acknowledgements. lapin's automatic recovery is off: it would keep
//! the delivery tags of a lost connection, although RabbitMQ has already requeued their messages. See
//! `docs/adr/0008-single-active-consumer.md`.

mod error;
mod fit;
mod inspect;
mod link;
mod policies;
mod properties;
mod publisher;
mod rejects;
mod subscription;
pub mod topology;
mod transport;
mod url;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use async_trait::async_trait;
use lapin::options::QueueDeclareOptions;
use lapin::types::{FieldTable, ShortString};

use self::error::with_timeout;
pub use self::inspect::inspect;
use self::link::{Link, RequiredTopology, close_connection};
pub use self::policies::inspect_policies;
pub use self::properties::to_amqp;
pub use self::publisher::AmqpPublisher;
pub use self::rejects::AmqpRejectedMessages;
use self::subscription::AmqpSubscription;
use self::topology::{Report, Topology};
pub use self::transport::connect;
pub use self::url::AmqpUrl;
use super::{Broker, QueueDepth, Subscription};
use crate::publisher::{BrokerError, OutgoingMessage, Publisher};

/// RabbitMQ as a [`Broker`].
pub struct AmqpBroker {
    link: Link,
    topology: Topology,
    publisher: Arc<AmqpPublisher>,
    /// Set when an exchange or queue turns out to be missing. The topology is then declared or checked again before the
    /// next use.
    topology_missing: AtomicBool,
}

impl AmqpBroker {
    /// Creates a broker that connects on first use. On each new connection, and after an exchange or queue turned out
    /// to be missing, it declares the topology, or only checks it if `declare` is false (`RECADERO_DECLARE`). Rejected
    /// messages are sent through `publisher`.
    pub fn new(url: &AmqpUrl, topology: Topology, declare: bool, publisher: Arc<AmqpPublisher>) -> Self {
        let link = Link::new(url, "consume").requiring(RequiredTopology::All(topology.clone()), declare);
        Self { link, topology, publisher, topology_missing: AtomicBool::default() }
    }

    /// Declares or checks the topology again if part of it was missing.
    async fn ensure_topology(&self) -> Result<(), BrokerError> {
        if self.topology_missing.load(Ordering::Relaxed) {
            self.link.prepare().await?;
            self.topology_missing.store(false, Ordering::Relaxed);
        }
        Ok(())
    }

    /// Closes the connection and all its subscriptions. The next subscription opens a new one.
    pub async fn close(&self) {
        self.link.close().await;
    }
}

#[async_trait]
impl Broker for AmqpBroker {
    fn queues(&self) -> usize {
        usize::from(self.topology.queues)
    }

    async fn subscribe(&self, queue: usize, prefetch: u16) -> Result<Box<dyn Subscription>, BrokerError> {
        let queue = self.topology.queue(queue);
        let channel = self.link.channel().await?;
        self.ensure_topology().await?;
        let subscription = AmqpSubscription::open(channel, &queue, prefetch, self.link.address()).await;
        if matches!(subscription, Err(BrokerError::Refused(_))) {
            self.topology_missing.store(true, Ordering::Relaxed);
        }
        Ok(Box::new(subscription.map_err(|error| self.link.add_address(error))?))
    }

    async fn reject(&self, rejected: Vec<OutgoingMessage>) -> Result<(), BrokerError> {
        self.ensure_topology().await?;
        let published = self.publisher.publish(rejected).await;
        if matches!(published, Err(BrokerError::Unroutable(_) | BrokerError::Refused(_))) {
            self.topology_missing.store(true, Ordering::Relaxed);
        }
        published
    }

    async fn queue_depth(&self, queue: usize) -> Result<Option<QueueDepth>, BrokerError> {
        let name = self.topology.queue(queue);
        let channel = self.link.channel().await?;
        let declaring = async {
            let passive = QueueDeclareOptions { passive: true, ..QueueDeclareOptions::default() };
            let declared = channel.queue_declare(name.as_str().into(), passive, FieldTable::default()).await?;
            let _ = channel.close(200, "OK".into()).await;
            Ok(declared.message_count())
        };
        let ready = with_timeout(declaring).await?.into();
        Ok(Some(QueueDepth { name, ready }))
    }
}

/// Declares the missing parts of a topology, or only checks it. Uses a separate connection.
pub async fn prepare(url: &AmqpUrl, topology: &Topology, declare: bool) -> Result<Report, BrokerError> {
    let connection = Link::new(url, "declare").connect().await?;
    let report = topology.prepare(&connection, declare).await;
    close_connection(&connection).await;
    report
}

/// Deletes the exchanges and queues that belong only to this topology; see [`Topology::delete`]. Uses a separate
/// connection.
pub async fn remove(url: &AmqpUrl, topology: &Topology) -> Result<(), BrokerError> {
    let connection = Link::new(url, "declare").connect().await?;
    let removed = topology.delete(&connection).await;
    let _ = connection.close(200, "OK".into()).await;
    removed
}

/// Converts a text to AMQP's type for short texts.
fn short_string(text: &str) -> Result<ShortString, BrokerError> {
    ShortString::try_new(text).map_err(|error| BrokerError::Refused(format!("{text:.40}…: {error}")))
}
