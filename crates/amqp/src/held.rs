//! Holds the messages at the head of `recadero.rejected` while they are read.
//!
//! One consumer holds them. When its channel closes, RabbitMQ requeues them in order, but behind messages that were
//! requeued earlier. Every reader therefore holds [`LIST_MAX`] messages, however few it needs: holding only some of
//! those that another reader has requeued would change the order.
//!
//! Rejected: `basic.get`. A quorum queue treats each message fetched this way as a consumer of its own. If there are
//! more than 32, it requeues them in no particular order.

use std::sync::atomic::Ordering;
use std::time::Duration;

use lapin::Acker;
use lapin::options::BasicAckOptions;
use recadero_core::events::message::Message;
use recadero_core::messaging::publisher::BrokerError;
use recadero_core::messaging::rejects::{LIST_MAX, REJECTED};
use tokio::sync::{Mutex, MutexGuard};
use tokio::time::{Instant, sleep, timeout};

use crate::consumer_channel::ConsumerChannel;
use crate::error::{AmqpError, with_timeout};
use crate::link::{Link, QueueSize};

/// How long to wait for any part of the next message that the queue reported. RabbitMQ needs seconds to encode a header
/// that is nested thousands of levels deep.
const NEXT_WAIT_MAX: Duration = Duration::from_secs(20);
/// The same if the message may not exist: another client consumes the queue, or RabbitMQ does not tell its size.
const END_AFTER: Duration = Duration::from_secs(1);

/// How long to wait for other readers to finish. A client may consume the queue all the time.
pub(super) const READERS_WAIT_MAX: Duration = Duration::from_secs(6);
/// How long to wait for released messages to be back in the queue. Another client may have taken some.
const REQUEUE_WAIT_MAX: Duration = Duration::from_secs(1);
const CHECK_INTERVAL: Duration = Duration::from_millis(10);
/// How long released messages get to return if RabbitMQ does not tell their number. It needs a few milliseconds.
const REQUEUE_WAIT: Duration = Duration::from_millis(250);

/// The readers of a process take turns. Two that both count no consumer would each get a part of the queue. Against other
/// processes there is only that count, because quorum queues have no exclusive consumers.
static TURN: Mutex<()> = Mutex::const_new(());

/// Messages from the head of the queue. Other clients do not receive them while the channel is open.
pub(super) struct HeldMessages {
    /// It has no consumer if the queue is empty.
    channel: ConsumerChannel,
    /// The number of messages in the queue at the start, minus those that were removed.
    available: usize,
    /// The number of messages that may still be read.
    unread: usize,
    next_wait_max: Duration,
    last: Option<Acker>,
    _turn: Option<MutexGuard<'static, ()>>,
}

impl HeldMessages {
    /// Waits for other readers, and starts to consume. Of a body above `body_bytes_max` only an excerpt is read.
    pub(super) async fn open(link: &Link, body_bytes_max: usize) -> Result<Self, BrokerError> {
        let started_at = Instant::now();
        let turn = timeout(READERS_WAIT_MAX, TURN.lock()).await.ok();
        let wait_max = READERS_WAIT_MAX.saturating_sub(started_at.elapsed());
        let size = await_size(link, wait_max, |size| size.consumers == 0).await?;
        let (available, next_wait_max) = match size {
            Some(QueueSize { ready, consumers: 0 }) => (ready, NEXT_WAIT_MAX),
            Some(QueueSize { ready, .. }) => (ready, END_AFTER),
            None => (Self::count(link).await?, NEXT_WAIT_MAX),
        };
        Ok(Self { next_wait_max, _turn: turn, ..Self::consume(link, available, body_bytes_max).await? })
    }

    /// Counts up to [`LIST_MAX`] messages by reading them, for a user who may not ask for their number.
    async fn count(link: &Link) -> Result<usize, BrokerError> {
        let mut messages = Self::consume(link, LIST_MAX, 0).await?;
        let mut count = 0;
        while messages.next().await?.is_some() {
            count += 1;
        }
        messages.release(link).await;
        Ok(count)
    }

    async fn consume(link: &Link, available: usize, body_bytes_max: usize) -> Result<Self, BrokerError> {
        let mut channel = link.consumer_channel(body_bytes_max).await?;
        if available > 0 {
            let prefetch = u16::try_from(LIST_MAX).expect("LIST_MAX is a prefetch");
            channel = channel.consume(REJECTED, prefetch).await?;
        }
        let unread = available.min(LIST_MAX);
        Ok(Self { channel, available, unread, next_wait_max: END_AFTER, last: None, _turn: None })
    }

    /// The number of messages in the queue at the start, minus those that were removed.
    pub(super) fn available(&self) -> usize {
        self.available
    }

    /// Whether all messages that can be read were read.
    pub(super) fn is_read(&self) -> bool {
        self.unread == 0
    }

    /// Returns the next message, or `None` at the end or if no message arrives in time. The caller must drop earlier
    /// messages before they reach the connection's limit on memory.
    pub(super) async fn next(&mut self) -> Result<Option<Message>, BrokerError> {
        if self.is_read() {
            return Ok(None);
        }
        let next = loop {
            let parts = self.channel.inbox.parts.load(Ordering::Relaxed);
            match timeout(self.next_wait_max, self.channel.next()).await {
                Ok(next) => break next,
                Err(_) if self.channel.inbox.parts.load(Ordering::Relaxed) == parts => return Ok(None),
                Err(_) => {}
            }
        };
        let closed = || BrokerError::Unavailable("RabbitMQ closed the consumer".to_owned());
        let delivery = next.ok_or_else(closed)?.map_err(AmqpError::from)?;
        self.unread -= 1;
        self.last = Some(delivery.acker);
        self.channel.inbox.take(delivery.delivery_tag).map(Some)
    }

    /// Removes the last `count` messages that were read from the queue: one, or all that are left of them.
    pub(super) async fn remove_last(&mut self, count: usize) -> Result<(), BrokerError> {
        let Some(last) = self.last.take() else { return Ok(()) };
        if !with_timeout(async { Ok(last.ack(BasicAckOptions { multiple: count > 1 }).await?) }).await? {
            return Err(BrokerError::Unavailable(
                "the messages were published again, but could not be removed from recadero.rejected".to_owned(),
            ));
        }
        self.available -= count;
        Ok(())
    }

    /// Closes the channel, which requeues the remaining messages, and waits until they are back. Otherwise the next
    /// reader could see later messages before earlier ones.
    pub(super) async fn release(self, link: &Link) {
        let had_consumer = self.channel.has_consumer();
        self.channel.close().await;
        if !had_consumer {
            return;
        }
        if let Ok(None) = await_size(link, REQUEUE_WAIT_MAX, |size| size.ready >= self.available).await {
            sleep(REQUEUE_WAIT).await;
        }
    }
}

/// Waits a while for the queue to fulfil a condition. Returns its size, unless the user may not ask for it.
async fn await_size(
    link: &Link,
    wait_max: Duration,
    is_done: impl Fn(QueueSize) -> bool,
) -> Result<Option<QueueSize>, BrokerError> {
    let deadline = Instant::now() + wait_max;
    loop {
        match link.queue_size(REJECTED).await? {
            Some(size) if !is_done(size) && Instant::now() < deadline => sleep(CHECK_INTERVAL).await,
            size => return Ok(size),
        }
    }
}
