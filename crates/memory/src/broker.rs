//! A broker within the process, for `recadero dev` and for tests.
//!
//! It behaves as the router expects of RabbitMQ, and does nothing more: one ordered queue, one active subscription at a
//! time, at most `prefetch` unacknowledged messages, and requeueing in order when a subscription ends. Its messages do
//! not survive the process.
//!
//! Rejected: running `recadero dev` without a broker, which would exercise different code from production.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use async_trait::async_trait;
use parking_lot::Mutex;
use recadero_core::events::message::{Message, Tag};
use recadero_core::messaging::broker::{Broker, QueueDepth, Subscription};
use recadero_core::messaging::publisher::{BrokerError, OUTCOMES, OutgoingMessage, Publisher};
use recadero_core::messaging::rejects::{
    DEATH_REASON_HEADER, DEATH_REJECTED, REJECTED, RejectedMessages, ReplayError, ReplayFilter, ReplayResult, id,
    restore,
};
use tokio::sync::Notify;

/// Maximum number of messages in the queue. Further ones are refused.
pub(crate) const QUEUE_MAX: usize = 100_000;
/// Maximum number of messages kept for each of [`REJECTED`] and [`OUTCOMES`]. The oldest are deleted first.
pub(crate) const KEPT_MAX: usize = 1000;

/// An in-process broker. Clones share the same state.
#[derive(Clone)]
pub struct LocalBroker(Arc<Shared>);

struct Shared {
    exchange: String,
    state: Mutex<State>,
    changed: Notify,
}

#[derive(Default)]
struct State {
    next_id: u64,
    ready: VecDeque<Message>,
    unacked: VecDeque<Message>,
    subscriptions: BTreeSet<u64>,
    rejected: VecDeque<OutgoingMessage>,
    outcomes: VecDeque<OutgoingMessage>,
}

impl LocalBroker {
    /// Creates an empty broker with this name for the events exchange.
    pub fn new(exchange: impl Into<String>) -> Self {
        let (exchange, state, changed) = (exchange.into(), Mutex::default(), Notify::new());
        Self(Arc::new(Shared { exchange, state, changed }))
    }

    /// The rejected messages, oldest first.
    pub fn rejected(&self) -> Vec<OutgoingMessage> {
        self.0.state.lock().rejected.iter().cloned().collect()
    }

    /// The published outcomes, oldest first.
    pub fn outcomes(&self) -> Vec<OutgoingMessage> {
        self.0.state.lock().outcomes.iter().cloned().collect()
    }

    /// The number of ready and of unacknowledged messages in the queue.
    pub fn depth(&self) -> (usize, usize) {
        let state = self.0.state.lock();
        (state.ready.len(), state.unacked.len())
    }
}

#[async_trait]
impl Broker for LocalBroker {
    fn queues(&self) -> usize {
        1
    }

    async fn prepare(&self) -> Result<(), BrokerError> {
        Ok(())
    }

    async fn subscribe(&self, queue: usize, prefetch: u16) -> Result<Box<dyn Subscription>, BrokerError> {
        if queue != 0 {
            return Err(BrokerError::Refused(format!("queue {queue} does not exist")));
        }
        let mut state = self.0.state.lock();
        state.next_id += 1;
        let id = state.next_id;
        state.subscriptions.insert(id);
        Ok(Box::new(LocalSubscription { shared: Arc::clone(&self.0), id, prefetch: usize::from(prefetch) }))
    }

    async fn reject(&self, rejected: Vec<OutgoingMessage>) -> Result<(), BrokerError> {
        self.0.publish(rejected)
    }

    async fn queue_depth(&self, queue: usize) -> Result<Option<QueueDepth>, BrokerError> {
        let state = self.0.state.lock();
        let name = format!("{}.{queue}", self.0.exchange);
        Ok(Some(QueueDepth { name, ready: state.ready.len() as u64, is_consumed: !state.subscriptions.is_empty() }))
    }
}

#[async_trait]
impl Publisher for LocalBroker {
    async fn publish(&self, messages: Vec<OutgoingMessage>) -> Result<(), BrokerError> {
        self.0.publish(messages)
    }

    async fn connect(&self) -> Result<(), BrokerError> {
        Ok(())
    }
}

#[async_trait]
impl RejectedMessages for LocalBroker {
    async fn list(&self, skip: usize, limit: usize) -> Result<Vec<Message>, BrokerError> {
        Ok(self.0.state.lock().rejected.iter().skip(skip).take(limit).cloned().map(to_message).collect())
    }

    async fn replay(
        &self,
        exchange: &str,
        wanted: Option<&str>,
        limit: usize,
        filter: &dyn ReplayFilter,
    ) -> Result<ReplayResult, ReplayError> {
        let all = self.rejected();
        let is_wanted =
            |message: &&OutgoingMessage| wanted.is_none_or(|wanted| id(&to_message((*message).clone())) == wanted);
        let selected: Vec<_> = all.iter().filter(is_wanted).take(if wanted.is_some() { 1 } else { limit }).collect();
        let restored = selected.iter().map(|message| restore(&to_message((*message).clone()), exchange)).collect();
        let retained = filter.retain(restored).await?;
        let count = retained.len();
        self.0.publish(retained)?;
        let mut state = self.0.state.lock();
        for message in &selected {
            if let Some(position) = state.rejected.iter().position(|rejected| rejected == *message) {
                state.rejected.remove(position);
            }
        }
        Ok(ReplayResult { count, erased: selected.len() - count, remaining: all.len() - selected.len() })
    }
}

/// A stored message as a consumer receives it.
fn to_message(OutgoingMessage { routing_key, properties, body, .. }: OutgoingMessage) -> Message {
    Message { tag: Tag(0), routing_key, properties, body, redelivered: false }
}

/// A message as RabbitMQ dead-letters it.
fn to_dead_letter(message: &Message) -> OutgoingMessage {
    OutgoingMessage {
        exchange: REJECTED.to_owned(),
        routing_key: message.routing_key.clone(),
        properties: message.properties.clone(),
        body: message.body.clone(),
        mandatory: false,
    }
    .with_header(DEATH_REASON_HEADER, DEATH_REJECTED)
}

impl Shared {
    fn publish(&self, messages: Vec<OutgoingMessage>) -> Result<(), BrokerError> {
        let mut state = self.state.lock();
        for message in messages {
            match message.exchange.as_str() {
                REJECTED => push_bounded(&mut state.rejected, message),
                OUTCOMES => push_bounded(&mut state.outcomes, message),
                exchange if exchange == self.exchange => state.push(message)?,
                exchange => return Err(BrokerError::Refused(format!("exchange {exchange} does not exist"))),
            }
        }
        drop(state);
        self.changed.notify_waiters();
        Ok(())
    }
}

impl State {
    fn push(&mut self, message: OutgoingMessage) -> Result<(), BrokerError> {
        if self.ready.len() + self.unacked.len() >= QUEUE_MAX {
            return Err(BrokerError::Refused(format!("the queue is full: {QUEUE_MAX} messages")));
        }
        self.next_id += 1;
        let OutgoingMessage { routing_key, properties, body, .. } = message;
        self.ready.push_back(Message { tag: Tag(self.next_id), routing_key, properties, body, redelivered: false });
        Ok(())
    }

    fn deliver(&mut self, id: u64, prefetch: usize, limit: usize) -> Vec<Message> {
        if self.subscriptions.first() != Some(&id) {
            return Vec::new();
        }
        let room = prefetch.saturating_sub(self.unacked.len());
        let count = self.ready.len().min(limit).min(room);
        let taken: Vec<_> = self.ready.drain(..count).collect();
        self.unacked.extend(taken.iter().cloned());
        taken
    }

    fn unsubscribe(&mut self, id: u64) {
        let was_active = self.subscriptions.first() == Some(&id);
        if self.subscriptions.remove(&id) && was_active {
            while let Some(message) = self.unacked.pop_back() {
                self.ready.push_front(Message { redelivered: true, ..message });
            }
        }
    }
}

fn push_bounded(messages: &mut VecDeque<OutgoingMessage>, message: OutgoingMessage) {
    if messages.len() == KEPT_MAX {
        messages.pop_front();
    }
    messages.push_back(message);
}

struct LocalSubscription {
    shared: Arc<Shared>,
    id: u64,
    prefetch: usize,
}

#[async_trait]
impl Subscription for LocalSubscription {
    async fn next(&mut self, limit: usize) -> Result<Vec<Message>, BrokerError> {
        loop {
            // Enabled before checking the queue, so a message that arrives in between still wakes this task.
            let mut changed = std::pin::pin!(self.shared.changed.notified());
            changed.as_mut().enable();
            let taken = self.shared.state.lock().deliver(self.id, self.prefetch, limit);
            if !taken.is_empty() {
                return Ok(taken);
            }
            changed.await;
        }
    }

    async fn closed(&mut self) -> BrokerError {
        std::future::pending().await
    }

    async fn ack(&mut self, up_to: Tag) -> Result<(), BrokerError> {
        let mut state = self.shared.state.lock();
        while state.unacked.front().is_some_and(|message| message.tag <= up_to) {
            state.unacked.pop_front();
        }
        drop(state);
        self.shared.changed.notify_waiters();
        Ok(())
    }

    async fn ack_each(&mut self, tags: &[Tag]) -> Result<(), BrokerError> {
        self.shared.state.lock().unacked.retain(|message| !tags.contains(&message.tag));
        self.shared.changed.notify_waiters();
        Ok(())
    }

    async fn dead_letter(&mut self, tags: &[Tag]) -> Result<(), BrokerError> {
        let mut state = self.shared.state.lock();
        let unacked = std::mem::take(&mut state.unacked).into_iter();
        let (dead_letters, remaining): (VecDeque<Message>, _) =
            unacked.partition(|message| tags.contains(&message.tag));
        state.unacked = remaining;
        drop(state);
        self.shared.publish(dead_letters.iter().map(to_dead_letter).collect())
    }

    async fn close(self: Box<Self>) {}
}

impl Drop for LocalSubscription {
    fn drop(&mut self) {
        self.shared.state.lock().unsubscribe(self.id);
        self.shared.changed.notify_waiters();
    }
}

#[cfg(test)]
mod tests {
    use recadero_core::ids::{EventType, WorkspaceId};

    use super::*;

    async fn publish(broker: &LocalBroker, count: usize) {
        let (workspace, event_type) = (WorkspaceId::trusted("acme"), EventType::trusted("message.sent"));
        let event = |n: usize| OutgoingMessage::event("events", &workspace, &event_type, None, n.to_string().into());
        broker.publish((0..count).map(event).collect()).await.unwrap();
    }

    fn bodies(messages: &[Message]) -> Vec<&str> {
        messages.iter().map(|message| std::str::from_utf8(&message.body).unwrap()).collect()
    }

    #[tokio::test]
    async fn unacknowledged_messages_are_redelivered_in_order() {
        let broker = LocalBroker::new("events");
        publish(&broker, 5).await;
        let mut first = broker.subscribe(0, 4).await.unwrap();
        let taken = first.next(10).await.unwrap();
        assert_eq!(bodies(&taken), ["0", "1", "2", "3"], "limited by the prefetch");
        first.ack(taken[0].tag).await.unwrap();
        assert_eq!(bodies(&first.next(10).await.unwrap()), ["4"]);
        let mut second = broker.subscribe(0, 4).await.unwrap();
        assert!(
            tokio::time::timeout(std::time::Duration::from_millis(20), second.next(1)).await.is_err(),
            "not active"
        );
        drop(first);
        let again = second.next(10).await.unwrap();
        assert_eq!(bodies(&again), ["1", "2", "3", "4"]);
        assert!(again.iter().all(|message| message.redelivered) && taken.iter().all(|message| !message.redelivered));
    }

    #[tokio::test]
    async fn the_number_of_kept_messages_is_bounded() {
        let broker = LocalBroker::new("events");
        for n in 0..KEPT_MAX + 1 {
            broker.publish(vec![OutgoingMessage::outcome("event.dropped", &n.to_string(), "{}".into())]).await.unwrap();
        }
        assert_eq!(broker.outcomes().len(), KEPT_MAX);
        assert_eq!(broker.outcomes()[0].properties.message_id.as_deref(), Some("1"));
    }
}
