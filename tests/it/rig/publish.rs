//! A client that publishes events with publisher confirms, as every publisher should.

use lapin::options::{BasicPublishOptions, ConfirmSelectOptions};
use lapin::types::{AMQPValue, FieldTable};
use lapin::{BasicProperties, Channel, Confirmation, Connection, ConnectionProperties, PublisherConfirm};

/// The exchange that events are published to.
pub const EXCHANGE: &str = "recadero.events";
/// The AMQP delivery mode "persistent".
const PERSISTENT: u8 = 2;

/// A connection with one channel in confirm mode. An error fails the test. Only the methods `try_*` return it, for tests
/// that make RabbitMQ unavailable.
pub struct Publisher {
    _connection: Connection,
    channel: Channel,
}

impl Publisher {
    /// Connects to RabbitMQ. The exchange must exist before the first event is published.
    pub async fn connect(url: &str) -> Self {
        Self::try_connect(url).await.expect("the publisher connects to RabbitMQ")
    }

    /// Connects to RabbitMQ, or returns the error.
    pub async fn try_connect(url: &str) -> lapin::Result<Self> {
        let connection = Connection::connect(url, ConnectionProperties::default()).await?;
        let channel = connection.create_channel().await?;
        channel.confirm_select(ConfirmSelectOptions::default()).await?;
        Ok(Self { _connection: connection, channel })
    }

    /// Publishes one event and waits for the confirm.
    pub async fn event(&self, event_type: &str, workspace: &str, id: &str, body: &[u8]) {
        self.message(EXCHANGE, event_type, event(workspace, id), body).await;
    }

    /// Publishes one event. The caller waits for the confirm, with [`expect_confirmed`].
    pub async fn begin_event(&self, event_type: &str, workspace: &str, id: &str, body: &[u8]) -> PublisherConfirm {
        self.send(EXCHANGE, event_type, event(workspace, id), body).await.expect("the message is published")
    }

    /// Publishes events in this order, then waits for all confirms. An event is `(event_type, workspace, id, body)`.
    pub async fn events<'a>(&self, events: impl IntoIterator<Item = (&'a str, &'a str, &'a str, &'a [u8])>) {
        let mut confirms = Vec::new();
        for (event_type, workspace, id, body) in events {
            confirms.push(
                self.send(EXCHANGE, event_type, event(workspace, id), body).await.expect("the message is published"),
            );
        }
        for confirm in confirms {
            expect_confirmed(confirm.await.expect("RabbitMQ confirms the message"));
        }
    }

    /// Publishes messages as mandatory in this order, and then waits for all confirms.
    pub async fn all(&self, exchange: &str, routing_key: &str, messages: Vec<(BasicProperties, String)>) {
        let mut confirms = Vec::new();
        for (properties, body) in messages {
            confirms.push(
                self.send(exchange, routing_key, properties, body.as_bytes()).await.expect("the message is published"),
            );
        }
        for confirm in confirms {
            expect_confirmed(confirm.await.expect("RabbitMQ confirms the message"));
        }
    }

    /// Publishes events like [`Publisher::events`]. Returns whether all were confirmed and none was returned.
    pub async fn try_events<'a>(
        &self,
        events: impl IntoIterator<Item = (&'a str, &'a str, &'a str, &'a [u8])>,
    ) -> lapin::Result<bool> {
        let mut confirms = Vec::new();
        for (event_type, workspace, id, body) in events {
            confirms.push(self.send(EXCHANGE, event_type, event(workspace, id), body).await?);
        }
        let mut all = true;
        for confirm in confirms {
            all &= confirm.await? == Confirmation::Ack(None);
        }
        Ok(all)
    }

    /// Publishes a message as mandatory and waits for the confirm.
    pub async fn message(&self, exchange: &str, routing_key: &str, properties: BasicProperties, body: &[u8]) {
        let confirmation = self.try_message(exchange, routing_key, properties, body).await;
        expect_confirmed(confirmation.expect("RabbitMQ confirms the message"));
    }

    /// Publishes a message like [`Publisher::message`], and returns the confirmation.
    pub async fn try_message(
        &self,
        exchange: &str,
        routing_key: &str,
        properties: BasicProperties,
        body: &[u8],
    ) -> lapin::Result<Confirmation> {
        self.send(exchange, routing_key, properties, body).await?.await
    }

    async fn send(
        &self,
        exchange: &str,
        routing_key: &str,
        properties: BasicProperties,
        body: &[u8],
    ) -> lapin::Result<PublisherConfirm> {
        let options = BasicPublishOptions { mandatory: true, ..BasicPublishOptions::default() };
        self.channel.basic_publish(exchange.into(), routing_key.into(), options, body, properties).await
    }
}

/// The properties of an event: persistent, `message_id`, and the header `workspace_id` as a string.
pub fn event(workspace: &str, id: &str) -> BasicProperties {
    headers(&[("workspace_id", AMQPValue::LongString(workspace.into()))]).with_message_id(id.into())
}

/// The properties of a persistent message that has only these headers. Tests build invalid messages from it.
pub fn headers(headers: &[(&str, AMQPValue)]) -> BasicProperties {
    let mut table = FieldTable::default();
    for (name, value) in headers {
        table.insert((*name).into(), value.clone());
    }
    BasicProperties::default().with_delivery_mode(PERSISTENT).with_headers(table)
}

/// Panics unless RabbitMQ has confirmed the message.
pub fn expect_confirmed(confirmation: Confirmation) {
    // RabbitMQ also confirms a message that no queue takes, but returns it first.
    assert_eq!(confirmation, Confirmation::Ack(None), "the message was not confirmed, or no queue took it");
}
