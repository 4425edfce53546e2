//! A channel with one consumer, which is closed however its owner ends.
//!
//! lapin's own clean-up is not enough:
//!
//! - If nobody waits for the reply to `basic.consume` any more, lapin still registers the consumer, and that keeps the channel
//!   open. RabbitMQ can make it the single active consumer, and the queue then stands still.
//! - lapin cancels a consumer that is dropped on an open channel. A cancelled consumer keeps its unacknowledged messages, while
//!   RabbitMQ already delivers later ones to the next consumer. That breaks the order.

use std::sync::Arc;

use futures_util::StreamExt;
use lapin::message::Delivery;
use lapin::options::{BasicConsumeOptions, BasicQosOptions};
use lapin::types::FieldTable;
use lapin::{Channel, Consumer};

use crate::error::{AmqpError, with_timeout};
use crate::inbox::Inbox;

pub(super) struct ConsumerChannel {
    /// The contents of the deliveries.
    pub(super) inbox: Arc<Inbox>,
    guard: CloseOnDrop,
}

/// Separate from the inbox, which has to be dropped before the channel can close: RabbitMQ's reply is behind the messages that
/// wait for room there.
struct CloseOnDrop {
    channel: Channel,
    consumer: Option<Consumer>,
}

impl ConsumerChannel {
    pub(super) fn new(channel: Channel, inbox: Arc<Inbox>) -> Self {
        Self { inbox, guard: CloseOnDrop { channel, consumer: None } }
    }

    /// Starts the consumer. An error or a cancellation closes the channel, because RabbitMQ may still start it.
    pub(super) async fn consume(mut self, queue: &str, prefetch: u16) -> Result<Self, AmqpError> {
        let channel = &self.guard.channel;
        let consuming = async {
            channel.basic_qos(prefetch, BasicQosOptions::default()).await?;
            Ok(channel
                .basic_consume(queue.into(), "".into(), BasicConsumeOptions::default(), FieldTable::default())
                .await?)
        };
        self.guard.consumer = Some(with_timeout(consuming).await?);
        Ok(self)
    }

    /// Whether the consumer was started.
    pub(super) fn has_consumer(&self) -> bool {
        self.guard.consumer.is_some()
    }

    /// Waits for the next delivery. `None` if there is no consumer, or RabbitMQ has ended it. Cancel safe.
    pub(super) async fn next(&mut self) -> Option<lapin::Result<Delivery>> {
        self.guard.consumer.as_mut()?.next().await
    }

    /// Closes the channel, which requeues the unacknowledged messages, and waits until RabbitMQ has done so.
    pub(super) async fn close(self) {
        drop(self.inbox);
        close(&self.guard.channel).await;
    }
}

impl Drop for CloseOnDrop {
    fn drop(&mut self) {
        if !self.channel.status().connected() {
            return;
        }
        // Without a runtime the process is exiting. That closes the socket, and RabbitMQ requeues the messages as well.
        let Ok(runtime) = tokio::runtime::Handle::try_current() else { return };
        let channel = self.channel.clone();
        let consumer = self.consumer.take();
        runtime.spawn(async move {
            close(&channel).await;
            drop(consumer);
        });
    }
}

/// If the time limit ends the wait, the request is still on its way, and RabbitMQ handles it after the earlier ones.
async fn close(channel: &Channel) {
    let _ = with_timeout(async { Ok(channel.close(200, "OK".into()).await?) }).await;
}
