//! RabbitMQ as the broker, through lapin.
//!
//! - `url`: address, credentials and TLS settings
//! - `transport`: opens a connection, over TCP or TLS
//! - `split_stream`, `frames`, `content_header`: read messages in front of lapin, whatever their bytes are
//! - `inbox`: where messages wait for their consumers, within a limit on memory
//! - `link`: a connection that is opened on demand and reopened after a loss
//! - `consumer_channel`: a channel with one consumer, which never stays behind
//! - `subscription`: a router's consumer and its acknowledgements
//! - `publisher`: publishing with confirms
//! - `topology`, `entity`, `keeper`: declare exchanges, queues and bindings, and restore lost ones
//! - `sources`, `source_keeper`: bind the exchanges of other services, and keep them bound
//! - `rejects`, `expired`, `held`: list, replay and count rejected messages
//! - `properties`: converts the properties of messages to publish
//! - `fit`: makes headers fit into a frame
//! - `error`: errors of lapin, and the time limit of its operations
//! - `inspect`, `policies`: the checks of `recadero doctor`
//!
//! Consuming and publishing use separate connections. During a memory or disk alarm RabbitMQ stops reading from
//! connections that publish, which would also block acknowledgements. Periodic checks have a third connection, because
//! the one for consuming is not read while its messages wait for memory. lapin's automatic recovery is off: it would keep
//! the delivery tags of a lost connection, although RabbitMQ has already requeued their messages. See
//! `docs/design.md#one-active-consumer`.

#![warn(clippy::print_stdout, clippy::print_stderr)]

mod consumer_channel;
mod content_header;
mod entity;
mod error;
mod expired;
mod fit;
mod frames;
mod held;
mod inbox;
mod inspect;
mod keeper;
mod link;
mod properties;
mod publisher;
mod rejects;
mod source_keeper;
mod sources;
mod split_stream;
mod subscription;
#[cfg(feature = "testing")]
pub mod testing;
pub mod topology;
mod transport;
mod url;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use lapin::types::ShortString;
use parking_lot::Mutex;
use recadero_core::events::sources::Sources;
use recadero_core::messaging::broker::{Broker, QueueDepth, RejectedQueue, Subscription, TopologyStatus};
use recadero_core::messaging::publisher::{BrokerError, OutgoingMessage, Publisher};
use recadero_core::messaging::rejects::REJECTED;
use tokio::time::Instant;

use self::expired::ExpiredMessages;
use self::inbox::{BODY_BYTES_MAX, MEMORY_BYTES_MAX};
pub use self::inspect::inspect;
pub use self::inspect::policies::inspect_policies;
pub use self::inspect::source_keys::inspect_source_keys;
use self::keeper::TopologyKeeper;
use self::link::{Link, QueueSize, RequiredTopology, close_connection};
pub use self::properties::to_amqp;
pub use self::publisher::AmqpPublisher;
pub use self::rejects::AmqpRejectedMessages;
pub use self::sources::{SourceStatus, inspect_sources, prepare_sources};
use self::subscription::AmqpSubscription;
use self::topology::{Report, Topology};
pub use self::transport::connect;
pub use self::url::AmqpUrl;

/// The memory for the messages of each queue, if that is more than [`MEMORY_BYTES_MAX`] for all of them. It has room for
/// several batches of ordinary events.
const QUEUE_MEMORY_BYTES: usize = 4 << 20;

/// How long the size of a queue is not asked for after a refusal. RabbitMQ logs an error for each one.
const SIZE_HIDDEN_FOR: Duration = Duration::from_secs(10 * 60);

/// RabbitMQ as a [`Broker`].
pub struct AmqpBroker {
    link: Link,
    /// For the periodic checks.
    monitor: Link,
    keeper: Arc<TopologyKeeper>,
    expired: ExpiredMessages,
    /// The queues whose size RabbitMQ has refused to tell, and when it last did.
    hidden_sizes: Mutex<BTreeMap<String, Instant>>,
    topology: Topology,
    publisher: Arc<AmqpPublisher>,
    /// Set when an exchange or queue turns out to be missing. The topology is then declared or checked again before the
    /// next use.
    topology_missing: AtomicBool,
}

impl AmqpBroker {
    /// Creates a broker that connects on first use. On each new connection, and after an exchange or queue turned out
    /// to be missing, it declares the topology, or only checks it if `declare` is false (`RECADERO_DECLARE`). Rejected
    /// messages are sent through `publisher`. The topology includes the bindings of the sources.
    pub fn new(
        url: &AmqpUrl,
        topology: Topology,
        sources: Sources,
        declare: bool,
        publisher: Arc<AmqpPublisher>,
    ) -> Self {
        let keeper =
            Arc::new(TopologyKeeper::new(topology.clone(), sources, declare, Arc::clone(&publisher.unroutable)));
        let link = Link::new(url, "consume")
            .requiring(RequiredTopology::All(Arc::clone(&keeper)))
            .with_memory_bytes_max(MEMORY_BYTES_MAX.max(usize::from(topology.queues) * QUEUE_MEMORY_BYTES));
        let (monitor, expired) = (Link::new(url, "monitor").with_small_frames(), ExpiredMessages::new(url));
        let (hidden_sizes, topology_missing) = Default::default();
        Self { link, monitor, keeper, expired, hidden_sizes, topology, publisher, topology_missing }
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
        self.monitor.close().await;
    }

    async fn consume(&self, queue: usize, prefetch: u16) -> Result<Box<dyn Subscription>, BrokerError> {
        let channel = self.link.consumer_channel(BODY_BYTES_MAX).await?;
        channel.inbox.own_exchange.get_or_init(|| self.topology.exchange.clone());
        self.ensure_topology().await?;
        match channel.consume(&self.topology.queue(queue), prefetch).await {
            Ok(channel) => Ok(Box::new(AmqpSubscription::new(channel, self.link.address()))),
            Err(error) => {
                if error.refusal.is_some() {
                    self.topology_missing.store(true, Ordering::Relaxed);
                }
                Err(self.link.add_address(error.into()))
            }
        }
    }

    async fn queue_size(&self, queue: &str) -> Result<Option<QueueSize>, BrokerError> {
        if self.hidden_sizes.lock().get(queue).is_some_and(|refused_at| refused_at.elapsed() < SIZE_HIDDEN_FOR) {
            return Ok(None);
        }
        let size = self.monitor.queue_size(queue).await?;
        if size.is_some() {
            self.hidden_sizes.lock().remove(queue);
        } else if self.hidden_sizes.lock().insert(queue.to_owned(), Instant::now()).is_none() {
            let advice = "give the user the permission to read it, or on RabbitMQ 4.2.6 and 4.3.0 to configure it";
            tracing::warn!(queue, advice, "RabbitMQ does not tell the size of a queue; its metrics are missing");
        }
        Ok(size)
    }
}

#[async_trait]
impl Broker for AmqpBroker {
    fn queues(&self) -> usize {
        usize::from(self.topology.queues)
    }

    fn sources(&self) -> &Sources {
        &self.keeper.sources
    }

    async fn prepare(&self) -> Result<(), BrokerError> {
        self.link.connected().await.map(drop)
    }

    async fn subscribe(&self, queue: usize, prefetch: u16) -> Result<Box<dyn Subscription>, BrokerError> {
        self.consume(queue, prefetch).await
    }

    async fn reject(&self, rejected: Vec<OutgoingMessage>) -> Result<(), BrokerError> {
        self.ensure_topology().await?;
        let count = rejected.len();
        let published = self.publisher.publish(rejected).await;
        self.expired.note_rejected(if published.is_ok() { count } else { 0 });
        if matches!(published, Err(BrokerError::Unroutable(_) | BrokerError::Refused(_))) {
            self.topology_missing.store(true, Ordering::Relaxed);
        }
        published
    }

    async fn queue_depth(&self, queue: usize) -> Result<Option<QueueDepth>, BrokerError> {
        let name = self.topology.queue(queue);
        Ok(self.queue_size(&name).await?.map(|size| QueueDepth {
            name,
            ready: size.ready as u64,
            is_consumed: size.consumers > 0,
        }))
    }

    async fn rejected_queue(&self) -> Result<Option<RejectedQueue>, BrokerError> {
        let Some(QueueSize { ready, consumers }) = self.queue_size(REJECTED).await? else { return Ok(None) };
        Ok(self.expired.check(ready, consumers).await)
    }

    async fn check_topology(&self) -> Result<Option<TopologyStatus>, BrokerError> {
        Ok(Some(self.keeper.check(&self.monitor.connected().await?.connection).await?))
    }
}

/// Declares the missing parts of a topology, or only checks it. Uses a separate connection.
pub async fn prepare(url: &AmqpUrl, topology: &Topology, declare: bool) -> Result<Report, BrokerError> {
    let connection = Link::new(url, "declare").connect().await.map_err(|error| {
        let advice = inspect::connection_advice(error.refusal);
        error.reword(|text| format!("{text}; {advice}"))
    })?;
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
