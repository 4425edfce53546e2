//! The publisher of the load. It publishes in order on one channel, and receives the confirms in a separate task.
//!
//! Rejected: the service's own publisher. It waits for the confirms of a batch before it sends the next one, and that
//! time would count as latency of the service.

use std::time::Duration;

use anyhow::{Context, bail};
use lapin::options::{BasicPublishOptions, ConfirmSelectOptions};
use lapin::{Channel, Confirmation, Connection, PublisherConfirm};
use tokio::sync::mpsc;
use tokio::task::JoinHandle;

use super::plan::Plan;
use super::source::{self, Source};
use super::tally::Schedule;
use recadero_amqp::{AmqpUrl, to_amqp};
use recadero_core::messaging::publisher::OutgoingMessage;
use recadero_core::process::clock::Clock;

/// The maximum number of unconfirmed events. At the limit, the publisher waits.
const UNCONFIRMED_MAX: usize = 2_048;

/// Publishes the events of a plan.
pub struct Publisher {
    plan: Plan,
    exchange: String,
    /// Whether the exchange is that of a source.
    wraps: bool,
    channel: Channel,
    _connection: Connection,
    unconfirmed: mpsc::Sender<PublisherConfirm>,
    confirmed: JoinHandle<anyhow::Result<()>>,
}

impl Publisher {
    /// Connects to RabbitMQ.
    pub async fn connect(url: &AmqpUrl, exchange: &str, plan: Plan) -> anyhow::Result<Self> {
        let connection = recadero_amqp::connect(url, "bench").await.context("cannot connect to RabbitMQ")?;
        let channel = connection.create_channel().await?;
        channel.confirm_select(ConfirmSelectOptions::default()).await?;
        let (unconfirmed, confirms) = mpsc::channel(UNCONFIRMED_MAX);
        let confirmed = tokio::spawn(confirm(confirms));
        Ok(Self {
            plan,
            exchange: exchange.to_owned(),
            wraps: false,
            channel,
            _connection: connection,
            unconfirmed,
            confirmed,
        })
    }

    /// Publishes to a source instead.
    pub fn through(self, source: &Source) -> Self {
        Self { exchange: source.exchange.clone(), wraps: true, ..self }
    }

    /// Publishes events as fast as possible.
    pub async fn publish_all(&self, numbers: std::ops::Range<u64>) -> anyhow::Result<()> {
        for number in numbers {
            self.publish(number).await?;
        }
        Ok(())
    }

    /// Publishes each event when it is due, and overdue ones immediately.
    pub async fn publish_at_rate(&self, schedule: Schedule, end: u64, clock: &Clock) -> anyhow::Result<()> {
        for number in schedule.first..end {
            let delay = schedule.due(number).saturating_sub(clock.monotonic());
            // Timers have a resolution of a millisecond, so events that are due within one are published in a burst.
            if delay > Duration::from_millis(1) {
                tokio::time::sleep(delay).await;
            }
            self.publish(number).await?;
        }
        Ok(())
    }

    /// Waits until all events are confirmed.
    pub async fn finish(self) -> anyhow::Result<()> {
        drop(self.unconfirmed);
        self.confirmed.await?
    }

    async fn publish(&self, number: u64) -> anyhow::Result<()> {
        let event = self.plan.event(number);
        let message =
            OutgoingMessage::event(&self.exchange, &event.workspace, &event.event_type, Some(&event.id), event.body);
        let OutgoingMessage { exchange, routing_key, properties, body, mandatory } =
            if self.wraps { source::wrap(message, &event.workspace) } else { message };
        let options = BasicPublishOptions { mandatory, immediate: false };
        let confirm = self
            .channel
            .basic_publish(exchange.into(), routing_key.into(), options, &body, to_amqp(&properties)?)
            .await?;
        self.unconfirmed.send(confirm).await.context("RabbitMQ did not confirm an event")
    }
}

async fn confirm(mut confirms: mpsc::Receiver<PublisherConfirm>) -> anyhow::Result<()> {
    while let Some(confirm) = confirms.recv().await {
        match confirm.await? {
            Confirmation::Ack(None) => {}
            other => bail!("RabbitMQ did not accept an event: {other:?}"),
        }
    }
    Ok(())
}
