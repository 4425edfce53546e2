//! Publishes messages that can never be delivered to [`REJECTED`](recadero_core::messaging::rejects::REJECTED), in parallel with the intake.
//!
//! During a memory or disk alarm RabbitMQ accepts no publishes, and consuming may be the only way to end the alarm. The
//! intake therefore never waits for a rejected message. The message stays unacknowledged until its publish is
//! confirmed, while the events behind it are processed. This must be bounded, because RabbitMQ
//!
//! - delivers no more unacknowledged messages than the prefetch allows,
//! - ends a consumer that holds a message for too long (30 minutes by default), and
//! - frees no disk space behind the oldest message of a quorum queue.
//!
//! Beyond [`HELD_MAX`], [`HELD_BYTES_MAX`] or [`DEAD_LETTER_AFTER`], the router tells RabbitMQ to dead-letter the
//! messages, which works during an alarm too. RabbitMQ keeps them until [`REJECTED`](recadero_core::messaging::rejects::REJECTED) exists and has
//! space. A message whose body was too large to keep is always dead-lettered, because only RabbitMQ has all of it.
//!
//! The held messages take at most a quarter of the prefetch. Those with the reason `store_error` wait only ten seconds.
//! RabbitMQ retries a failed dead-lettering every three minutes.
//!
//! Rejected: always dead-lettering. Such messages lack the headers with the reason.

use std::collections::VecDeque;
use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use recadero_core::events::event::Rejection;
use recadero_core::events::message::Message;
use recadero_core::flow::backoff::Backoff;
use recadero_core::messaging::broker::Broker;
use recadero_core::messaging::publisher::BrokerError;
use tokio::time::{Instant, sleep_until};

/// Maximum number of unpublished messages that stay unacknowledged. A quarter of the prefetch is the limit if it is
/// lower.
const HELD_MAX: usize = 128;
/// Maximum memory of these messages while publishing fails. They must leave room for the events behind them.
const HELD_BYTES_MAX: usize = 2 << 20;
/// How long publishing may fail before the messages are dead-lettered instead.
pub(super) const DEAD_LETTER_AFTER: Duration = Duration::from_secs(120);
/// How long a confirm usually takes at most. The acknowledgement of a batch waits this long for rejected messages, so
/// that one acknowledgement covers everything.
const CONFIRM_EXPECTED_WITHIN: Duration = Duration::from_secs(1);
/// Maximum number of messages in one publish. After a failure all of them are published again.
const PUBLISH_MAX: usize = 64;
/// The shortest and longest delay between attempts to publish.
pub(super) const BACKOFF_MIN: Duration = Duration::from_millis(100);
const BACKOFF_MAX: Duration = Duration::from_secs(5);

/// A message that can never be delivered, with the reason.
pub(super) struct Rejected {
    pub(super) message: Message,
    pub(super) rejection: Rejection,
}

/// The result of [`Rejecter::next`].
pub(super) enum Progress {
    /// RabbitMQ has confirmed these messages.
    Published(Vec<Rejected>),
    /// These messages could not be published. RabbitMQ has to dead-letter them.
    DeadLetter(Vec<Rejected>),
    /// Publishing failed or is taking longer than usual.
    Delayed,
}

/// Holds the rejected messages of a router until they are published. It outlives the subscriptions, so a new
/// subscription does not restart the time limit.
pub(super) struct Rejecter {
    broker: Arc<dyn Broker>,
    held_max: usize,
    /// Oldest first. Bounded by the prefetch.
    held: VecDeque<Rejected>,
    /// Messages that cannot be published, because their bodies are incomplete. Bounded by the prefetch.
    excerpts: Vec<Rejected>,
    publishing: Option<PendingPublish>,
    backoff: Backoff,
    /// The time of the next attempt after a failure.
    retry_at: Option<Instant>,
    failure: Option<Failure>,
}

struct PendingPublish {
    /// How many of the oldest messages are being published.
    count: usize,
    started_at: Instant,
    is_late: bool,
    confirmed: BoxFuture<'static, Result<(), BrokerError>>,
}

struct Failure {
    since: Instant,
    last: Instant,
    detail: String,
}

impl Rejecter {
    pub(super) fn new(broker: Arc<dyn Broker>, prefetch: u16, seed: u64) -> Self {
        Self {
            broker,
            held_max: HELD_MAX.min(usize::from(prefetch) / 4),
            held: VecDeque::new(),
            excerpts: Vec::new(),
            publishing: None,
            backoff: Backoff::new(BACKOFF_MIN, BACKOFF_MAX).with_jitter(seed),
            retry_at: None,
            failure: None,
        }
    }

    pub(super) fn extend(&mut self, rejected: impl IntoIterator<Item = Rejected>) {
        for rejected in rejected {
            if rejected.message.is_excerpt() { self.excerpts.push(rejected) } else { self.held.push_back(rejected) }
        }
    }

    /// Forgets the messages of a subscription that has ended. RabbitMQ redelivers them.
    pub(super) fn clear(&mut self) {
        self.held.clear();
        self.excerpts.clear();
        self.publishing = None;
    }

    /// The number of messages that are neither published nor dead-lettered.
    pub(super) fn held(&self) -> usize {
        self.held.len()
    }

    /// Whether the router has to stop taking messages from the queue. This does not last: the messages are published
    /// soon, or RabbitMQ dead-letters them.
    pub(super) fn is_full(&self) -> bool {
        self.held.len() > self.held_max
    }

    /// Whether RabbitMQ is expected to confirm within [`CONFIRM_EXPECTED_WITHIN`].
    pub(super) fn is_on_time(&self) -> bool {
        !self.is_delayed() && !self.held.is_empty()
    }

    /// The last error, if publishing currently fails.
    pub(super) fn failure(&self) -> Option<&str> {
        self.failure.as_ref().map(|failure| failure.detail.as_str())
    }

    /// Waits until the state of rejected messages changes. Cancel safe.
    pub(super) async fn next(&mut self) -> Progress {
        loop {
            let excess = self.take_excess();
            if !excess.is_empty() {
                return Progress::DeadLetter(excess);
            }
            let Some(publishing) = &mut self.publishing else {
                if self.held.is_empty() {
                    pending::<()>().await;
                }
                if let Some(retry_at) = self.retry_at {
                    sleep_until(retry_at).await;
                }
                self.publish();
                continue;
            };
            let confirmed = tokio::select! {
                biased;
                confirmed = &mut publishing.confirmed => confirmed,
                () = sleep_until(publishing.started_at + CONFIRM_EXPECTED_WITHIN), if !publishing.is_late => {
                    publishing.is_late = true;
                    return Progress::Delayed;
                }
            };
            let count = publishing.count;
            self.publishing = None;
            return match confirmed {
                Ok(()) => {
                    self.failure = None;
                    self.backoff.reset();
                    Progress::Published(self.held.drain(..count).collect())
                }
                Err(error) => self.record_failure(&error),
            };
        }
    }

    fn publish(&mut self) {
        let messages: Vec<_> =
            self.held.iter().take(PUBLISH_MAX).map(|held| held.message.to_rejected(&held.rejection)).collect();
        let (broker, count) = (Arc::clone(&self.broker), messages.len());
        let confirmed = Box::pin(async move { broker.reject(messages).await });
        self.retry_at = None;
        self.publishing = Some(PendingPublish { count, started_at: Instant::now(), is_late: false, confirmed });
    }

    fn record_failure(&mut self, error: &BrokerError) -> Progress {
        let now = Instant::now();
        self.retry_at = Some(now + self.backoff.next_delay());
        // An error long ago had another cause, even if nothing was published since.
        let ongoing = self.failure.as_ref().filter(|failure| now - failure.last < DEAD_LETTER_AFTER);
        let since = ongoing.map_or(now, |failure| failure.since);
        self.failure = Some(Failure { since, last: now, detail: error.to_string() });
        if now - since < DEAD_LETTER_AFTER {
            Progress::Delayed
        } else {
            Progress::DeadLetter(self.held.drain(..).collect())
        }
    }

    fn is_delayed(&self) -> bool {
        self.failure.is_some() || self.publishing.as_ref().is_some_and(|publishing| publishing.is_late)
    }

    /// Removes the excerpts, or else the oldest messages beyond the limits, except those that are being published.
    fn take_excess(&mut self) -> Vec<Rejected> {
        if !self.excerpts.is_empty() || !self.is_delayed() {
            return std::mem::take(&mut self.excerpts);
        }
        let mut kept = self.held_max;
        if self.failure.is_some() {
            let mut bytes = 0;
            let fitting = self.held.iter().rev().take_while(|held| {
                bytes += held.message.memory_bytes();
                bytes <= HELD_BYTES_MAX
            });
            kept = kept.min(fitting.count());
        }
        let first = self.publishing.as_ref().map_or(0, |publishing| publishing.count);
        let excess = self.held.len().saturating_sub(kept).min(self.held.len() - first);
        self.held.drain(first..first + excess).collect()
    }
}
