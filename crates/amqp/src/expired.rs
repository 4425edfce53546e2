//! Counts the messages in `recadero.rejected`, and finds those that have expired.
//!
//! RabbitMQ moves an expired message there without telling a consumer. So the head of the queue is read whenever the
//! queue has grown by more than what this process has published to it. Every process with a router does so, and counts
//! the same messages.
//!
//! Rejected:
//!
//! - A second queue at the exchange, to count each message once. While `recadero.rejected` is missing, it would take
//!   messages that RabbitMQ otherwise keeps.
//! - Publishing expired messages again with a mark. That changes their order.

use std::collections::HashMap;
use std::sync::atomic::{AtomicUsize, Ordering};

use recadero_core::messaging::broker::RejectedQueue;
use recadero_core::messaging::publisher::BrokerError;
use recadero_core::messaging::rejects::{DEATH_EXPIRED, LIST_MAX, id, reason};
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout};

use crate::AmqpUrl;
use crate::held::{HeldMessages, READERS_WAIT_MAX};
use crate::link::Link;

/// After the queue was read, it is left alone for this many times as long as that took.
const PAUSE_FACTOR: u32 = 20;

pub(super) struct ExpiredMessages {
    /// Connected only while the queue is read.
    link: Link,
    /// The messages that this process has rejected since the last check.
    rejected: AtomicUsize,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The number of messages at the last check.
    messages: usize,
    had_consumers: bool,
    /// Whether messages have arrived from elsewhere since the queue was read.
    has_grown: bool,
    paused_until: Option<Instant>,
    /// How many expired messages with each id were counted, among those that can be listed.
    counted: HashMap<String, u64>,
}

impl ExpiredMessages {
    pub(super) fn new(url: &AmqpUrl) -> Self {
        Self { link: Link::new(url, "expired"), rejected: AtomicUsize::new(0), state: Mutex::default() }
    }

    /// Records that this process has published messages to the queue.
    pub(super) fn note_rejected(&self, count: usize) {
        self.rejected.fetch_add(count, Ordering::Relaxed);
    }

    /// The state of the queue, which has this many ready messages and consumers. `None` if a reader seems to hold the
    /// messages for a moment.
    pub(super) async fn check(&self, ready: usize, consumers: usize) -> Option<RejectedQueue> {
        let mut state = self.state.lock().await;
        let had_consumers = std::mem::replace(&mut state.had_consumers, consumers > 0);
        if consumers > 0 && !had_consumers {
            return None;
        }
        state.has_grown |= ready > state.messages + self.rejected.swap(0, Ordering::Relaxed);
        state.messages = ready;
        if ready == 0 && consumers == 0 {
            state.counted.clear();
        }
        let (mut newly_expired, started_at) = (0, Instant::now());
        if state.has_grown && consumers == 0 && state.paused_until.is_none_or(|until| until <= started_at) {
            match self.count(&mut state).await {
                Ok(count) => newly_expired = count,
                Err(error) => tracing::warn!(%error, "cannot look for expired events in recadero.rejected"),
            }
            self.link.close().await;
            state.paused_until = Some(Instant::now() + PAUSE_FACTOR * started_at.elapsed());
        }
        Some(RejectedQueue { messages: ready as u64, newly_expired })
    }

    /// Reads the queue, and returns the number of expired messages that were not counted before.
    async fn count(&self, state: &mut State) -> Result<u64, BrokerError> {
        let mut messages = HeldMessages::open(&self.link, 0).await?;
        let mut found: HashMap<String, u64> = HashMap::new();
        let mut has_read_any = false;
        let reading = async {
            while let Some(message) = messages.next().await? {
                has_read_any = true;
                if reason(&message) == DEATH_EXPIRED {
                    *found.entry(id(&message)).or_default() += 1;
                }
            }
            Ok::<_, BrokerError>(messages.is_read())
        };
        // Listings wait for this reader, so it stops early if the messages are large.
        let read = timeout(READERS_WAIT_MAX / 2, reading).await;
        messages.release(&self.link).await;
        let is_read = read.unwrap_or(Ok(false))?;
        let is_new = |(id, count): (&String, &u64)| count.saturating_sub(*state.counted.get(id).unwrap_or(&0));
        let newly_expired = found.iter().map(is_new).sum();
        if is_read || state.counted.len() > LIST_MAX {
            state.counted.clear();
        }
        state.counted.extend(found);
        // Otherwise another reader was faster.
        state.has_grown = !is_read && !has_read_any;
        Ok(newly_expired)
    }
}
