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
use recadero_core::events::message::Message;
use recadero_core::events::sources::Sources;
use recadero_core::messaging::publisher::{BrokerError, OutgoingMessage, Publisher};
use recadero_core::messaging::rejects::{
    RejectedMessages, ReplayError, ReplayFilter, ReplayResult, Summarize, Summary, id, restore,
};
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
    pub fn new(url: &AmqpUrl, publisher: Arc<dyn Publisher>, sources: Sources) -> Self {
        Self { link: Link::new(url, "rejected"), publisher, sources, exclusive: Mutex::default() }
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
}

/// One step of a replay.
struct Replay<'a> {
    held: &'a mut HeldMessages,
    publisher: &'a dyn Publisher,
    exchange: &'a str,
    filter: &'a dyn ReplayFilter,
    result: ReplayResult,
}

impl Replay<'_> {
    async fn one(&mut self, wanted: &str) -> Result<(), ReplayError> {
        while let Some(message) = self.held.next().await? {
            if id(&message) == wanted {
                return self.finish(vec![restore(&message, self.exchange)]).await;
            }
        }
        Ok(())
    }

    async fn first(&mut self, limit: usize) -> Result<(), ReplayError> {
        let started_at = Instant::now();
        while started_at.elapsed() < STEP_TIME_MAX {
            let (mut chunk, mut bytes) = (Vec::new(), 0);
            while chunk.len() < CHUNK_MESSAGES_MAX.min(limit - self.result.removed())
                && bytes < CHUNK_BYTES_MAX
                && let Some(message) = self.held.next().await?
            {
                bytes += message.memory_bytes();
                chunk.push(restore(&message, self.exchange));
            }
            if chunk.is_empty() {
                break;
            }
            self.finish(chunk).await?;
        }
        Ok(())
    }

    /// Publishes what the filter retains of the messages that were read last, and removes all of them from the queue.
    async fn finish(&mut self, chunk: Vec<OutgoingMessage>) -> Result<(), ReplayError> {
        let read = chunk.len();
        let retained = self.filter.retain(chunk).await?;
        let published = retained.len();
        if published > 0 {
            self.publisher.publish(retained).await?;
        }
        self.held.remove_last(read).await?;
        self.result.count += published;
        self.result.erased += read - published;
        Ok(())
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

    async fn replay(
        &self,
        exchange: &str,
        id: Option<&str>,
        limit: usize,
        filter: &dyn ReplayFilter,
    ) -> Result<ReplayResult, ReplayError> {
        let _guard = self.exclusive.lock().await;
        let mut messages = HeldMessages::open(&self.link, usize::MAX).await?;
        let publisher = &*self.publisher;
        let mut replay = Replay { held: &mut messages, publisher, exchange, filter, result: ReplayResult::default() };
        let ended = match id {
            Some(id) => replay.one(id).await,
            None => replay.first(limit).await,
        };
        let result = ReplayResult { remaining: replay.held.available(), ..replay.result };
        messages.release(&self.link).await;
        ended.map(|()| result)
    }
}
