//! The simulated broker: one ordered queue with a single active consumer, publisher confirms and redelivery.
//!
//! When a subscription ends, its unacknowledged messages return to their places in the queue, and the oldest remaining
//! subscription becomes the active one. A paused process misses heartbeats and so loses its connection.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard};

use async_trait::async_trait;
use recadero_core::events::message::{FieldValue, Message, Properties, Tag};
use recadero_core::messaging::broker::{Broker, Subscription};
use recadero_core::messaging::publisher::{BrokerError, OUTCOMES, OutgoingMessage, Publisher};
use recadero_core::messaging::rejects::REJECTED;
use tokio::sync::Notify;

use crate::process::{LostReply, Process};
use crate::trace::{Trace, TraceEvent};

/// The broker. Clones share one queue.
#[derive(Clone)]
pub struct SimBroker(Arc<Shared>);

struct Shared {
    trace: Trace,
    queue: Mutex<Queue>,
    changed: Notify,
}

#[derive(Default)]
struct Queue {
    /// The last number used for a message or a subscription.
    last_id: u64,
    ready: VecDeque<Message>,
    unacked: VecDeque<Message>,
    /// The id and process of each subscription. The first one is active.
    subscriptions: Vec<(u64, String)>,
}

impl SimBroker {
    pub fn new(trace: Trace) -> Self {
        Self(Arc::new(Shared { trace, queue: Mutex::default(), changed: Notify::new() }))
    }

    /// Publishes a message as an upstream service does. It is confirmed at once.
    pub fn publish(&self, message: OutgoingMessage) {
        let mut queue = self.0.queue();
        queue.last_id += 1;
        let OutgoingMessage { routing_key, properties, body, .. } = message;
        let tag = Tag(queue.last_id);
        queue.ready.push_back(Message { tag, routing_key, properties, body, redelivered: false });
        drop(queue);
        self.0.changed.notify_waiters();
    }

    /// The number of messages that are not acknowledged.
    pub fn depth(&self) -> usize {
        let queue = self.0.queue();
        queue.ready.len() + queue.unacked.len()
    }

    /// Ends all subscriptions of a process.
    pub fn disconnect(&self, process: &str) {
        let mut queue = self.0.queue();
        let ids: Vec<u64> =
            queue.subscriptions.iter().filter(|(_, owner)| owner == process).map(|(id, _)| *id).collect();
        for id in &ids {
            queue.unsubscribe(*id);
        }
        drop(queue);
        if !ids.is_empty() {
            self.0.trace.record(TraceEvent::ConsumerDisconnected { process: process.to_owned() });
            self.0.changed.notify_waiters();
        }
    }

    /// A connection for a process.
    pub fn connection(&self, process: Arc<Process>) -> Connection {
        Connection { shared: self.0.clone(), process }
    }
}

impl Shared {
    fn queue(&self) -> MutexGuard<'_, Queue> {
        self.queue.lock().unwrap()
    }
}

impl Queue {
    fn unsubscribe(&mut self, id: u64) {
        if self.is_active(id) {
            while let Some(message) = self.unacked.pop_back() {
                self.ready.push_front(Message { redelivered: true, ..message });
            }
        }
        self.subscriptions.retain(|(other, _)| *other != id);
    }

    fn is_subscribed(&self, id: u64) -> bool {
        self.subscriptions.iter().any(|(other, _)| *other == id)
    }

    fn is_active(&self, id: u64) -> bool {
        self.subscriptions.first().is_some_and(|(active, _)| *active == id)
    }

    fn take_ready(&mut self, id: u64, prefetch: usize, limit: usize) -> Vec<Message> {
        if !self.is_active(id) {
            return Vec::new();
        }
        let room = prefetch.saturating_sub(self.unacked.len());
        let count = self.ready.len().min(limit).min(room);
        let taken: Vec<Message> = self.ready.drain(..count).collect();
        self.unacked.extend(taken.iter().cloned());
        taken
    }
}

/// The connection of one process.
pub struct Connection {
    shared: Arc<Shared>,
    process: Arc<Process>,
}

#[async_trait]
impl Broker for Connection {
    fn queues(&self) -> usize {
        1
    }

    async fn prepare(&self) -> Result<(), BrokerError> {
        Ok(())
    }

    async fn subscribe(&self, _: usize, prefetch: u16) -> Result<Box<dyn Subscription>, BrokerError> {
        self.process.step().await;
        let mut queue = self.shared.queue();
        queue.last_id += 1;
        let id = queue.last_id;
        queue.subscriptions.push((id, self.process.name.clone()));
        let (shared, process) = (self.shared.clone(), self.process.clone());
        Ok(Box::new(SimSubscription { shared, process, id, prefetch: usize::from(prefetch) }))
    }

    async fn reject(&self, messages: Vec<OutgoingMessage>) -> Result<(), BrokerError> {
        self.process.step().await;
        let lost = self.process.next_lost_reply("reject");
        if matches!(lost, None | Some(LostReply::Applied)) {
            for OutgoingMessage { exchange, properties, body, mandatory, .. } in messages {
                assert_eq!((exchange.as_str(), mandatory), (REJECTED, true));
                self.shared.trace.record(rejected(&properties, &body));
            }
        }
        self.process.step().await;
        if lost.is_some() { Err(disconnected()) } else { Ok(()) }
    }
}

#[async_trait]
impl Publisher for Connection {
    /// In a simulation, processes publish only notices.
    async fn publish(&self, messages: Vec<OutgoingMessage>) -> Result<(), BrokerError> {
        self.process.step().await;
        let lost = self.process.next_lost_reply("publish");
        if matches!(lost, None | Some(LostReply::Applied)) {
            let is_audit = |message: &OutgoingMessage| message.routing_key.starts_with("audit.");
            for message in messages.iter().filter(|message| message.exchange == OUTCOMES && !is_audit(message)) {
                self.shared.trace.record(notice_sent(message));
            }
        }
        self.process.step().await;
        if lost.is_some() { Err(disconnected()) } else { Ok(()) }
    }

    async fn connect(&self) -> Result<(), BrokerError> {
        self.process.wait_while_paused().await;
        Ok(())
    }
}

struct SimSubscription {
    shared: Arc<Shared>,
    process: Arc<Process>,
    id: u64,
    prefetch: usize,
}

impl SimSubscription {
    /// Removes the selected unacknowledged messages, and records a trace event for each.
    async fn settle(
        &self,
        selects: impl Fn(&Message) -> bool + Send,
        trace_event: fn(&Properties, &[u8]) -> TraceEvent,
    ) -> Result<(), BrokerError> {
        self.process.step().await;
        let lost = self.process.next_lost_reply("ack");
        let mut queue = self.shared.queue();
        if !queue.is_subscribed(self.id) {
            return Err(disconnected());
        }
        if matches!(lost, None | Some(LostReply::Applied)) {
            let (settled, unacked): (VecDeque<Message>, _) =
                std::mem::take(&mut queue.unacked).into_iter().partition(selects);
            queue.unacked = unacked;
            for message in &settled {
                self.shared.trace.record(trace_event(&message.properties, &message.body));
            }
        }
        if lost.is_some() {
            queue.unsubscribe(self.id);
        }
        drop(queue);
        self.shared.changed.notify_waiters();
        if lost.is_some() { Err(disconnected()) } else { Ok(()) }
    }
}

#[async_trait]
impl Subscription for SimSubscription {
    async fn next(&mut self, limit: usize) -> Result<Vec<Message>, BrokerError> {
        loop {
            self.process.wait_while_paused().await;
            let changed = self.shared.changed.notified();
            {
                let mut queue = self.shared.queue();
                if !queue.is_subscribed(self.id) {
                    return Err(disconnected());
                }
                let messages = queue.take_ready(self.id, self.prefetch, limit);
                for message in &messages {
                    let (event, process) = (event_id(&message.properties), self.process.name.clone());
                    self.shared.trace.record(TraceEvent::MessageConsumed { event, process });
                }
                if !messages.is_empty() {
                    return Ok(messages);
                }
            }
            changed.await;
        }
    }

    async fn closed(&mut self) -> BrokerError {
        loop {
            let changed = self.shared.changed.notified();
            if !self.shared.queue().is_subscribed(self.id) {
                self.process.wait_while_paused().await;
                return disconnected();
            }
            changed.await;
        }
    }

    async fn ack(&mut self, up_to: Tag) -> Result<(), BrokerError> {
        self.settle(|message| message.tag <= up_to, acked).await
    }

    async fn ack_each(&mut self, tags: &[Tag]) -> Result<(), BrokerError> {
        self.settle(|message| tags.contains(&message.tag), acked).await
    }

    async fn dead_letter(&mut self, tags: &[Tag]) -> Result<(), BrokerError> {
        self.settle(|message| tags.contains(&message.tag), rejected).await
    }

    async fn close(self: Box<Self>) {
        self.process.wait_while_paused().await;
    }
}

impl Drop for SimSubscription {
    fn drop(&mut self) {
        // Has no effect if `SimBroker::disconnect` has already ended the subscription.
        self.shared.queue().unsubscribe(self.id);
        self.shared.changed.notify_waiters();
    }
}

fn acked(properties: &Properties, _: &[u8]) -> TraceEvent {
    TraceEvent::MessageAcked { event: event_id(properties) }
}

/// The reason is empty if the broker dead-lettered the message.
fn rejected(properties: &Properties, body: &[u8]) -> TraceEvent {
    let reason = header(properties, "recadero-reason");
    TraceEvent::MessageRejected { event: event_id(properties), reason, body: String::from_utf8(body.to_vec()).unwrap() }
}

fn notice_sent(message: &OutgoingMessage) -> TraceEvent {
    let body: serde_json::Value = serde_json::from_slice(&message.body).unwrap();
    let text = |name: &str| body[name].as_str().map(str::to_owned);
    TraceEvent::NoticeSent {
        id: event_id(&message.properties),
        kind: text("type").unwrap(),
        endpoint: text("endpoint").unwrap(),
        event: text("event"),
        reason: text("reason").unwrap(),
        count: body["count"].as_u64().unwrap_or(1),
    }
}

fn event_id(properties: &Properties) -> String {
    properties.message_id.clone().unwrap_or_default()
}

fn header(properties: &Properties, name: &str) -> String {
    properties.headers.get(name).and_then(FieldValue::as_text).unwrap_or_default().to_owned()
}

fn disconnected() -> BrokerError {
    BrokerError::Unavailable("disconnected".to_owned())
}
