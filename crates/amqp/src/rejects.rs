//! Lists and replays the rejected messages in RabbitMQ.
//!
//! Both handle a few messages at a time, so their memory does not depend on the contents of the queue.
//!
//! A listing has the first KiB of each body. A replayed message of a source goes to Recadero's own exchange with the
//! header `recadero-source`, and is mapped again.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use recadero_core::events::sources::Sources;
use recadero_core::message::Message;
use recadero_core::publisher::{BrokerError, Publisher};
use recadero_core::rejects::{RejectedMessages, ReplayResult, Summarize, Summary, id, restore};
use tokio::sync::Mutex;
use tokio::time::Instant;

use crate::AmqpUrl;
use crate::held::HeldMessages;
use crate::inbox::{BODY_BYTES_MAX, MEMORY_BYTES_MAX};
use crate::link::Link;

/// Maximum number of messages that are published again before they are removed from the queue, and their memory.
const CHUNK_MESSAGES_MAX: usize = 100;
const CHUNK_BYTES_MAX: usize = MEMORY_BYTES_MAX / 4;
/// After this long a step of a replay begins no further chunk, so that its caller can keep to a time limit.
const STEP_TIME_MAX: Duration = Duration::from_secs(4);

/// The rejected messages, read over a separate connection.
pub struct AmqpRejectedMessages {
    link: Link,
    publisher: Arc<dyn Publisher>,
    sources: Sources,
    /// Allows one operation at a time, because the messages that one operation holds are invisible to others.
    exclusive: Mutex<()>,
}

impl AmqpRejectedMessages {
    /// Creates a reader that connects on first use. Replayed messages are sent through `publisher`.
    pub fn new(url: &AmqpUrl, publisher: Arc<dyn Publisher>) -> Self {
        Self { link: Link::new(url, "rejected"), publisher, sources: Sources::default(), exclusive: Mutex::default() }
    }

    /// Lets listings read the messages of these sources.
    #[must_use]
    pub fn with_sources(self, sources: Sources) -> Self {
        Self { sources, ..self }
    }

    /// Closes the connection. The next operation opens a new one.
    pub async fn close(&self) {
        self.link.close().await;
    }

    /// Converts at most `limit` messages after the first `skip`.
    async fn read<T>(
        &self,
        (skip, limit): (usize, usize),
        body_bytes_max: usize,
        convert: impl Fn(Message) -> T,
    ) -> Result<Vec<T>, BrokerError> {
        let _guard = self.exclusive.lock().await;
        let mut messages = HeldMessages::open(&self.link, body_bytes_max).await?;
        let reading = async {
            let mut listed = Vec::new();
            for position in 0..skip.saturating_add(limit) {
                let Some(message) = messages.next().await? else { break };
                listed.extend((position >= skip).then(|| convert(message)));
            }
            Ok(listed)
        };
        let listed = reading.await;
        messages.release(&self.link).await;
        listed
    }

    async fn replay_one(&self, held: &mut HeldMessages, exchange: &str, wanted: &str) -> Result<usize, BrokerError> {
        while let Some(message) = held.next().await? {
            if id(&message) == wanted {
                self.publisher.publish(vec![restore(&message, exchange)]).await?;
                held.remove_last(1).await?;
                return Ok(1);
            }
        }
        Ok(0)
    }

    async fn replay_first(&self, held: &mut HeldMessages, exchange: &str, limit: usize) -> Result<usize, BrokerError> {
        let (started_at, mut count) = (Instant::now(), 0);
        loop {
            let (mut chunk, mut bytes) = (Vec::new(), 0);
            while chunk.len() < CHUNK_MESSAGES_MAX.min(limit - count)
                && bytes < CHUNK_BYTES_MAX
                && let Some(message) = held.next().await?
            {
                bytes += message.memory_bytes();
                chunk.push(restore(&message, exchange));
            }
            let chunk_len = chunk.len();
            if chunk_len > 0 {
                self.publisher.publish(chunk).await?;
                held.remove_last(chunk_len).await?;
                count += chunk_len;
            }
            if chunk_len == 0 || started_at.elapsed() >= STEP_TIME_MAX {
                return Ok(count);
            }
        }
    }
}

#[async_trait]
impl RejectedMessages for AmqpRejectedMessages {
    fn sources(&self) -> &Sources {
        &self.sources
    }

    async fn list(&self, skip: usize, limit: usize) -> Result<Vec<Message>, BrokerError> {
        // The caller keeps these bodies, so they are copies that do not count towards the connection's limit.
        let copy = |message: Message| Message { body: Bytes::copy_from_slice(&message.body), ..message };
        self.read((skip, limit), usize::MAX, copy).await
    }

    async fn summaries(
        &self,
        skip: usize,
        limit: usize,
        summarize: Summarize<'_>,
    ) -> Result<Vec<Summary>, BrokerError> {
        self.read((skip, limit), BODY_BYTES_MAX, |message| summarize(&message)).await
    }

    async fn replay(&self, exchange: &str, id: Option<&str>, limit: usize) -> Result<ReplayResult, BrokerError> {
        let _guard = self.exclusive.lock().await;
        let mut messages = HeldMessages::open(&self.link, usize::MAX).await?;
        let count = match id {
            Some(id) => self.replay_one(&mut messages, exchange, id).await,
            None => self.replay_first(&mut messages, exchange, limit).await,
        };
        let remaining = messages.available();
        messages.release(&self.link).await;
        Ok(ReplayResult { count: count?, remaining })
    }
}
