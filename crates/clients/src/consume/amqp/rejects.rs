//! Lists and replays the rejected messages in RabbitMQ.
//!
//! One consumer holds the messages while they are read. When its channel closes, RabbitMQ requeues them in order, but
//! behind messages that were requeued earlier. Every read therefore holds all messages that can be listed, because
//! holding only some of them would change the order.
//!
//! Rejected: `basic.get`. A quorum queue treats each message fetched this way as a consumer of its own. If there are
//! more than 32, it requeues them in no particular order.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use futures_util::StreamExt;
use lapin::options::{BasicAckOptions, BasicConsumeOptions, BasicQosOptions, QueueDeclareOptions};
use lapin::types::FieldTable;
use lapin::{Acker, Channel, Consumer};
use tokio::sync::Mutex;
use tokio::time::timeout;

use super::AmqpUrl;
use super::error::{AmqpError, with_timeout};
use super::link::Link;
use super::properties::from_amqp;
use crate::message::{Message, Tag};
use crate::publisher::{BrokerError, Publisher};
use crate::rejects::{LIST_MAX, REJECTED, RejectedMessages, ReplayResult, id, restore};

/// How long to wait for the next message that the queue reported. Another client may hold it.
const NEXT_WAIT_MAX: Duration = Duration::from_secs(2);

/// How often to check whether the released messages are back in the queue. RabbitMQ needs a few milliseconds. The count
/// may stay lower if another client has taken some.
const REQUEUE_CHECKS_MAX: usize = 100;
const REQUEUE_CHECK_INTERVAL: Duration = Duration::from_millis(10);

/// The rejected messages, read over a separate connection.
pub struct AmqpRejectedMessages {
    link: Link,
    publisher: Arc<dyn Publisher>,
    /// Allows one operation at a time, because the messages that one operation holds are invisible to others.
    exclusive: Mutex<()>,
}

impl AmqpRejectedMessages {
    /// Creates a reader that connects on first use. Replayed messages are sent through `publisher`.
    pub fn new(url: &AmqpUrl, publisher: Arc<dyn Publisher>) -> Self {
        Self { link: Link::new(url, "rejected"), publisher, exclusive: Mutex::default() }
    }

    /// Closes the connection. The next operation opens a new one.
    pub async fn close(&self) {
        self.link.close().await;
    }

    async fn replay_held(
        &self,
        messages: &mut HeldMessages,
        exchange: &str,
        wanted: Option<&str>,
    ) -> Result<ReplayResult, BrokerError> {
        let mut batch = Vec::new();
        while let Some(message) = messages.next().await? {
            if wanted.is_none_or(|wanted| id(&message) == wanted) {
                batch.push(restore(&message, exchange));
            }
            if wanted.is_some() && !batch.is_empty() {
                break;
            }
        }
        let replayed = ReplayResult { count: batch.len(), remaining: messages.available - messages.ackers.len() };
        if replayed.count > 0 {
            self.publisher.publish(batch).await?;
            // Acknowledges all held messages, or only the replayed one if an id was given.
            messages.ack_last(wanted.is_none()).await?;
            messages.available -= replayed.count;
        }
        Ok(replayed)
    }
}

#[async_trait]
impl RejectedMessages for AmqpRejectedMessages {
    async fn list(&self, skip: usize, limit: usize) -> Result<Vec<Message>, BrokerError> {
        let _guard = self.exclusive.lock().await;
        let mut messages = HeldMessages::open(&self.link, LIST_MAX).await?;
        let listed = messages.list(skip, limit).await;
        messages.release(&self.link).await;
        listed
    }

    async fn replay(&self, exchange: &str, id: Option<&str>, limit: usize) -> Result<ReplayResult, BrokerError> {
        let _guard = self.exclusive.lock().await;
        let mut messages = HeldMessages::open(&self.link, if id.is_some() { LIST_MAX } else { limit }).await?;
        let replayed = self.replay_held(&mut messages, exchange, id).await;
        messages.release(&self.link).await;
        replayed
    }
}

/// Messages from the head of the queue. Other clients do not receive them while the channel is open.
struct HeldMessages {
    channel: Channel,
    /// `None` if the queue is empty.
    consumer: Option<Consumer>,
    /// The number of messages in the queue at the start, minus those that were replayed.
    available: usize,
    /// The number of messages that may be held.
    limit: usize,
    ackers: Vec<Acker>,
}

impl HeldMessages {
    /// Starts to consume at most `limit` messages, and no more than [`LIST_MAX`].
    async fn open(link: &Link, limit: usize) -> Result<Self, BrokerError> {
        let channel = link.channel().await?;
        let available = ready_count(&channel).await?;
        let limit = limit.min(available).min(LIST_MAX);
        let mut messages = Self { channel, consumer: None, available, limit, ackers: Vec::new() };
        if limit > 0 {
            let prefetch = u16::try_from(limit).expect("LIST_MAX is a prefetch");
            messages.consumer = Some(with_timeout(messages.consume(prefetch)).await?);
        }
        Ok(messages)
    }

    async fn consume(&self, prefetch: u16) -> Result<Consumer, AmqpError> {
        self.channel.basic_qos(prefetch, BasicQosOptions::default()).await?;
        let (options, none) = (BasicConsumeOptions::default(), FieldTable::default());
        Ok(self.channel.basic_consume(REJECTED.into(), "".into(), options, none).await?)
    }

    /// Returns the next message, or `None` if the limit is reached or no message arrives in time.
    async fn next(&mut self) -> Result<Option<Message>, BrokerError> {
        let Some(consumer) = self.consumer.as_mut().filter(|_| self.ackers.len() < self.limit) else { return Ok(None) };
        let Ok(next) = timeout(NEXT_WAIT_MAX, consumer.next()).await else { return Ok(None) };
        let closed = || BrokerError::Unavailable("RabbitMQ closed the consumer".to_owned());
        let delivery = next.ok_or_else(closed)?.map_err(AmqpError::from)?;
        self.ackers.push(delivery.acker);
        Ok(Some(Message {
            tag: Tag(delivery.delivery_tag),
            routing_key: delivery.routing_key.to_string(),
            properties: from_amqp(&delivery.properties),
            body: delivery.data.into(),
            redelivered: delivery.redelivered,
        }))
    }

    async fn list(&mut self, skip: usize, limit: usize) -> Result<Vec<Message>, BrokerError> {
        let mut listed = Vec::new();
        while listed.len() < limit
            && let Some(message) = self.next().await?
        {
            if self.ackers.len() > skip {
                listed.push(message);
            }
        }
        Ok(listed)
    }

    /// Removes the last message from the queue and, with `multiple`, all messages before it.
    async fn ack_last(&self, multiple: bool) -> Result<(), BrokerError> {
        let Some(last) = self.ackers.last() else { return Ok(()) };
        match with_timeout(async { Ok(last.ack(BasicAckOptions { multiple }).await?) }).await? {
            true => Ok(()),
            false => Err(BrokerError::Unavailable(
                "the messages were published again, but could not be removed from recadero.rejected".to_owned(),
            )),
        }
    }

    /// Closes the channel, which requeues the remaining messages, and waits until they are back. Otherwise the next
    /// reader could see later messages before earlier ones.
    ///
    /// The consumer is dropped only after the channel is closed. Dropping it first would cancel it, and RabbitMQ would
    /// deliver later messages to other consumers.
    async fn release(self, link: &Link) {
        let _ = with_timeout(async { Ok(self.channel.close(200, "OK".into()).await?) }).await;
        drop(self.consumer);
        let Ok(channel) = link.channel().await else { return };
        for _ in 0..REQUEUE_CHECKS_MAX {
            match ready_count(&channel).await {
                Ok(count) if count < self.available => tokio::time::sleep(REQUEUE_CHECK_INTERVAL).await,
                _ => break,
            }
        }
        let _ = with_timeout(async { Ok(channel.close(200, "OK".into()).await?) }).await;
    }
}

/// The number of messages ready for delivery.
async fn ready_count(channel: &Channel) -> Result<usize, BrokerError> {
    let passive = QueueDeclareOptions { passive: true, ..QueueDeclareOptions::default() };
    let declared = channel.queue_declare(REJECTED.into(), passive, FieldTable::default());
    let queue = with_timeout(async { Ok(declared.await?) }).await?;
    Ok(usize::try_from(queue.message_count()).unwrap_or(usize::MAX))
}
