//! Publishing with confirms.
//!
//! Only one call uses a channel at a time. lapin attaches a returned message to whichever confirm arrives next. On a
//! shared channel, one caller's returned message could fail another caller's publish, while its own counts as
//! confirmed. Within a call this does not matter, because a call succeeds or fails as a whole.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use lapin::options::{BasicPublishOptions, ConfirmSelectOptions};
use lapin::{Channel, Confirmation};
use parking_lot::Mutex;
use recadero_core::flow::batching::fitting_prefix;
use recadero_core::messaging::publisher::{BrokerError, OutgoingMessage, Publisher};
use tokio::sync::Semaphore;
use tokio::time::timeout;

use crate::error::{AmqpError, Refusal, timed_out, with_timeout};
use crate::fit::fit_headers;
use crate::keeper::Unroutable;
use crate::link::{Link, RequiredTopology};
use crate::properties::to_amqp;
use crate::{AmqpUrl, short_string};

/// Maximum number of concurrent publish calls, each on its own channel. Further calls wait.
const CHANNELS_MAX: usize = 8;
/// How long RabbitMQ may take to confirm a chunk. During an alarm it reads nothing from publishers.
const CONFIRM_WAIT_MAX: Duration = Duration::from_secs(10);
/// Maximum number of messages and body bytes that are unconfirmed at a time. A single larger message is sent alone.
/// With these limits, [`CONFIRM_WAIT_MAX`] detects a slow RabbitMQ and not a large batch.
const CHUNK_MESSAGES_MAX: usize = 64;
const CHUNK_BYTES_MAX: usize = 1 << 20;

/// Publishes over its own connection.
pub struct AmqpPublisher {
    link: Link,
    channel_permits: Semaphore,
    idle_channels: Mutex<Vec<Channel>>,
    /// Set when the exchange turns out to be missing. It is then declared or checked again before the next message.
    topology_missing: AtomicBool,
    pub(super) unroutable: Unroutable,
}

impl AmqpPublisher {
    /// Creates a publisher that connects on first use.
    pub fn new(url: &AmqpUrl) -> Self {
        let (link, channel_permits) = (Link::new(url, "publish"), Semaphore::new(CHANNELS_MAX));
        let (idle_channels, topology_missing, unroutable) = Default::default();
        Self { link, channel_permits, idle_channels, topology_missing, unroutable }
    }

    /// Also declares the exchange for outcomes, or only checks it (`RECADERO_DECLARE`): on each new connection and
    /// after it turned out to be missing. A process without a router needs this, because nothing else in it declares
    /// the exchange.
    #[must_use]
    pub fn declaring_outcomes(self, declare: bool) -> Self {
        Self { link: self.link.requiring(RequiredTopology::Outcomes { declare }), ..self }
    }

    /// Closes the connection. The next publish opens a new one.
    pub async fn close(&self) {
        self.link.close().await;
    }

    /// Fails during an alarm, when messages would only accumulate in this process.
    async fn ensure_not_blocked(&self) -> Result<(), BrokerError> {
        match self.link.is_blocked().await {
            true => {
                let alarm = BrokerError::Unavailable("publishing is blocked by a memory or disk alarm".to_owned());
                Err(self.link.add_address(alarm))
            }
            false => Ok(()),
        }
    }

    /// Remembers which exchanges return messages, because that shows a lost binding.
    fn note_routing(&self, chunk: &[OutgoingMessage], result: &Result<(), BrokerError>) {
        let mut unroutable = self.unroutable.lock();
        match result {
            Ok(()) => unroutable.retain(|exchange| chunk.iter().all(|message| message.exchange != *exchange)),
            Err(BrokerError::Unroutable(exchange)) => _ = unroutable.insert(exchange.clone()),
            Err(_) => {}
        }
    }

    async fn channel(&self) -> Result<Channel, BrokerError> {
        if self.topology_missing.load(Ordering::Relaxed) {
            self.link.prepare().await?;
            self.topology_missing.store(false, Ordering::Relaxed);
        }
        loop {
            let idle = self.idle_channels.lock().pop();
            match idle {
                Some(channel) if channel.status().connected() => return Ok(channel),
                Some(_) => {}
                None => break,
            }
        }
        let channel = self.link.channel().await?;
        with_timeout(async { Ok(channel.confirm_select(ConfirmSelectOptions::default()).await?) }).await?;
        Ok(channel)
    }
}

#[async_trait]
impl Publisher for AmqpPublisher {
    async fn publish(&self, messages: Vec<OutgoingMessage>) -> Result<(), BrokerError> {
        let _permit = self.channel_permits.acquire().await.expect("the semaphore is never closed");
        self.ensure_not_blocked().await?;
        let channel = self.channel().await?;
        let frame_bytes_max = self.link.frame_bytes_max().await;
        let mut remaining = &messages[..];
        while !remaining.is_empty() {
            self.ensure_not_blocked().await?;
            let (chunk, next) = remaining.split_at(chunk_len(remaining));
            // After an error or timeout the channel is dropped, because confirms of this call may still arrive on it.
            let result = timeout(CONFIRM_WAIT_MAX, publish_chunk(&channel, chunk, frame_bytes_max)).await;
            let result = result.unwrap_or_else(|_| Err(timed_out(CONFIRM_WAIT_MAX).into())).map_err(with_advice);
            if matches!(result, Err(BrokerError::Refused(_))) {
                self.topology_missing.store(true, Ordering::Relaxed);
            }
            self.note_routing(chunk, &result);
            result.map_err(|error| self.link.add_address(error))?;
            remaining = next;
        }
        self.idle_channels.lock().push(channel);
        Ok(())
    }

    async fn connect(&self) -> Result<(), BrokerError> {
        let channel = self.channel().await?;
        self.idle_channels.lock().push(channel);
        Ok(())
    }
}

/// Says what to do about an exchange that does not exist.
fn with_advice(error: AmqpError) -> BrokerError {
    if error.is(Refusal::NotFound) {
        return error.reword(|text| format!("{text}; `recadero topology` declares it")).into();
    }
    error.into()
}

/// The number of messages in the next chunk, at least one.
fn chunk_len(messages: &[OutgoingMessage]) -> usize {
    let sizes = messages.iter().take(CHUNK_MESSAGES_MAX).map(|message| message.body.len() as u64);
    fitting_prefix(sizes, CHUNK_BYTES_MAX as u64)
}

async fn publish_chunk(
    channel: &Channel,
    messages: &[OutgoingMessage],
    frame_bytes_max: usize,
) -> Result<(), AmqpError> {
    let mut confirmations = Vec::with_capacity(messages.len());
    let mut publish_error = None;
    for message in messages {
        let (exchange, routing_key) = (short_string(&message.exchange)?, short_string(&message.routing_key)?);
        let options = BasicPublishOptions { mandatory: message.mandatory, immediate: false };
        let properties = fit_headers(to_amqp(&message.properties)?, frame_bytes_max);
        match channel.basic_publish(exchange, routing_key, options, &message.body, properties).await {
            Ok(confirmation) => confirmations.push(confirmation),
            Err(error) => {
                publish_error = Some(error);
                break;
            }
        }
    }
    for confirmation in confirmations {
        match confirmation.await? {
            Confirmation::Ack(None) => {}
            Confirmation::Ack(Some(returned)) | Confirmation::Nack(Some(returned)) => {
                return Err(BrokerError::Unroutable(returned.exchange.to_string()).into());
            }
            Confirmation::Nack(None) => {
                return Err(BrokerError::Unavailable("a message was not accepted (basic.nack)".to_owned()).into());
            }
            Confirmation::NotRequested => unreachable!("the channel is in confirm mode"),
        }
    }
    // Checked last: if RabbitMQ closed the channel, this error only says so. The confirms above have the reason.
    publish_error.map_or(Ok(()), |error| Err(error.into()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_chunk_is_bounded_in_messages_and_bytes() {
        let outcome = |bytes: usize| OutgoingMessage::outcome("event.dropped", "1", vec![0; bytes].into());
        assert_eq!(chunk_len(&vec![outcome(2); 200]), CHUNK_MESSAGES_MAX);
        assert_eq!(chunk_len(&vec![outcome(2); 3]), 3);
        assert_eq!(chunk_len(&vec![outcome(CHUNK_BYTES_MAX / 2); 3]), 2);
        assert_eq!(chunk_len(&[outcome(CHUNK_BYTES_MAX + 1), outcome(1)]), 1, "a larger message is sent alone");
    }
}
