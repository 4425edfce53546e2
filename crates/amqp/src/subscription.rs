//! A router's consumer, and the acknowledgements of its messages.

use std::collections::VecDeque;

use async_trait::async_trait;
use futures_util::FutureExt;
use futures_util::future::try_join_all;
use lapin::Acker;
use lapin::message::Delivery;
use lapin::options::{BasicAckOptions, BasicRejectOptions};
use recadero_core::events::message::{Message, Tag};
use recadero_core::messaging::broker::Subscription;
use recadero_core::messaging::publisher::BrokerError;

use crate::consumer_channel::ConsumerChannel;
use crate::error::{AmqpError, with_timeout};

pub(super) struct AmqpSubscription {
    channel: ConsumerChannel,
    /// RabbitMQ's address, for error messages.
    address: String,
    /// Messages that arrived while `closed` was waiting. Bounded by the prefetch.
    buffered: VecDeque<Delivery>,
    /// Messages that were returned by `next` and are not acknowledged. Bounded by the prefetch.
    unacked: VecDeque<(Tag, Acker)>,
    priorities: Priorities,
}

/// Notices publishers that disagree about the priority of an ordinary message. Many libraries send 0 unasked, and from
/// RabbitMQ 4.3, a message without a priority counts as 4. Either alone keeps the order.
#[derive(Default)]
struct Priorities {
    has_zero: bool,
    has_default: bool,
}

impl Priorities {
    /// Warns once, when both have been seen.
    fn record(&mut self, priority: Option<u8>) {
        if self.has_zero && self.has_default {
            return;
        }
        self.has_zero |= priority == Some(0);
        self.has_default |= matches!(priority, None | Some(4));
        if self.has_zero && self.has_default {
            let advice =
                "Spring AMQP, kombu and aio-pika send 0 by default; set their priority to 4, which equals none";
            tracing::warn!(advice, "only some events have priority 0; from RabbitMQ 4.3, the others overtake them");
        }
    }
}

impl AmqpSubscription {
    pub(super) fn new(channel: ConsumerChannel, address: String) -> Self {
        Self {
            channel,
            address,
            buffered: VecDeque::new(),
            unacked: VecDeque::new(),
            priorities: Priorities::default(),
        }
    }

    async fn next_delivery(&mut self) -> Result<Delivery, BrokerError> {
        let next = match self.channel.next().await {
            Some(delivery) => delivery.map_err(|error| AmqpError::from(error).into()),
            None => Err(closed_by_rabbitmq()),
        };
        next.map_err(|error: BrokerError| error.with_address(&self.address, |_| None))
    }

    fn take_ackers(&mut self, tags: &[Tag]) -> Vec<Acker> {
        let index = |tag: &Tag| self.unacked.binary_search_by_key(tag, |(tag, _)| *tag).ok();
        let taken = tags.iter().filter_map(|tag| Some(self.unacked[index(tag)?].1.clone())).collect();
        let mut tags = tags.to_vec();
        tags.sort_unstable();
        self.unacked.retain(|(tag, _)| tags.binary_search(tag).is_err());
        taken
    }

    fn track(&mut self, delivery: Delivery) -> Result<Message, BrokerError> {
        self.unacked.push_back((Tag(delivery.delivery_tag), delivery.acker));
        let message = self.channel.inbox.take(delivery.delivery_tag)?;
        self.priorities.record(message.properties.priority);
        Ok(message)
    }
}

#[async_trait]
impl Subscription for AmqpSubscription {
    async fn next(&mut self, limit: usize) -> Result<Vec<Message>, BrokerError> {
        if self.buffered.is_empty() {
            let first = self.next_delivery().await?;
            self.buffered.push_back(first);
        }
        while self.buffered.len() < limit
            && let Some(next) = self.next_delivery().now_or_never()
        {
            self.buffered.push_back(next?);
        }
        let count = self.buffered.len().min(limit);
        let taken: Vec<Delivery> = self.buffered.drain(..count).collect();
        taken.into_iter().map(|delivery| self.track(delivery)).collect()
    }

    async fn closed(&mut self) -> BrokerError {
        loop {
            match self.next_delivery().await {
                Ok(delivery) => self.buffered.push_back(delivery),
                Err(error) => return error,
            }
        }
    }

    async fn ack(&mut self, up_to: Tag) -> Result<(), BrokerError> {
        let count = self.unacked.partition_point(|(tag, _)| *tag <= up_to);
        let Some((_, last)) = self.unacked.drain(..count).next_back() else { return Ok(()) };
        acks_sent(try_join_all([last.ack(BasicAckOptions { multiple: true })])).await
    }

    async fn ack_each(&mut self, tags: &[Tag]) -> Result<(), BrokerError> {
        let ackers = self.take_ackers(tags);
        acks_sent(try_join_all(ackers.iter().map(|acker| acker.ack(BasicAckOptions::default())))).await
    }

    async fn dead_letter(&mut self, tags: &[Tag]) -> Result<(), BrokerError> {
        let ackers = self.take_ackers(tags);
        acks_sent(try_join_all(ackers.iter().map(|acker| acker.reject(BasicRejectOptions { requeue: false })))).await
    }

    async fn close(self: Box<Self>) {
        self.channel.close().await;
    }
}

/// Waits until the acknowledgements are written to the socket.
async fn acks_sent(sent: impl Future<Output = lapin::Result<Vec<bool>>>) -> Result<(), BrokerError> {
    match with_timeout(async { Ok(sent.await?) }).await?.contains(&false) {
        false => Ok(()),
        true => Err(BrokerError::Unavailable("the channel closed before the acknowledgement was sent".to_owned())),
    }
}

fn closed_by_rabbitmq() -> BrokerError {
    BrokerError::Unavailable("RabbitMQ closed the subscription".to_owned())
}
