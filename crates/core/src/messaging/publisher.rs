//! The interface for publishing to RabbitMQ, used for events (API), notices (notifier) and rejected messages (router).

use async_trait::async_trait;
use bytes::Bytes;

use crate::events::message::{FieldValue, PUBLISHED_HEADER, Properties, WORKSPACE_HEADER};
use crate::ids::{EventId, EventType, WorkspaceId};

/// The default name of the topic exchange for events.
pub const DEFAULT_EXCHANGE: &str = "recadero.events";
/// The topic exchange for notices.
pub const OUTCOMES: &str = "recadero.outcomes";
/// AMQP's delivery mode for messages that survive a restart of the broker.
pub const PERSISTENT: u8 = 2;

/// Publishes messages to RabbitMQ.
#[async_trait]
pub trait Publisher: Send + Sync {
    /// Publishes messages in order and waits until the broker has confirmed all of them. After an error, some or all
    /// of them may have been published.
    async fn publish(&self, messages: Vec<OutgoingMessage>) -> Result<(), BrokerError>;

    /// Connects if there is no connection.
    async fn connect(&self) -> Result<(), BrokerError>;
}

/// A message to publish.
#[derive(Clone, PartialEq, Debug)]
pub struct OutgoingMessage {
    pub exchange: String,
    /// The routing key, of at most 255 bytes.
    pub routing_key: String,
    /// The properties, including headers.
    pub properties: Properties,
    pub body: Bytes,
    /// Whether publishing fails if no queue receives the message.
    pub mandatory: bool,
}

impl OutgoingMessage {
    /// Creates a message for an event. `id` is optional if the body has an `event_id`.
    pub fn event(
        exchange: &str,
        workspace: &WorkspaceId,
        event_type: &EventType,
        id: Option<&EventId>,
        body: Bytes,
    ) -> Self {
        let mut message = Self::json(exchange, event_type.as_str(), body);
        message.mandatory = true;
        if let Some(id) = id {
            message = message.with_message_id(id.as_str());
        }
        message.with_header(WORKSPACE_HEADER, workspace.as_str())
    }

    /// Creates a message for [`OUTCOMES`], where no queue has to receive it.
    pub fn outcome(kind: &str, message_id: &str, body: Bytes) -> Self {
        Self::json(OUTCOMES, kind, body).with_message_id(message_id)
    }

    /// Adds a header.
    #[must_use]
    pub fn with_header(mut self, name: &str, value: &str) -> Self {
        self.properties.headers.insert(name.to_owned(), value.into());
        self
    }

    /// Adds the time of publication, in Unix milliseconds.
    #[must_use]
    pub fn published_at(mut self, at_ms: u64) -> Self {
        self.properties.headers.insert(PUBLISHED_HEADER.to_owned(), FieldValue::Int64(at_ms.cast_signed()));
        self
    }

    fn with_message_id(mut self, id: &str) -> Self {
        self.properties.message_id = Some(id.to_owned());
        self
    }

    fn json(exchange: &str, routing_key: &str, body: Bytes) -> Self {
        let properties = Properties {
            delivery_mode: Some(PERSISTENT),
            content_type: Some("application/json".to_owned()),
            ..Properties::default()
        };
        let (exchange, routing_key) = (exchange.to_owned(), routing_key.to_owned());
        Self { exchange, routing_key, properties, body, mandatory: false }
    }
}

/// Why an operation of the broker failed. It may still have taken effect.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum BrokerError {
    /// The connection or the channel was closed, or the server cancelled the subscription.
    #[error("RabbitMQ cannot be reached: {0}")]
    Unavailable(String),
    /// RabbitMQ refused the operation and will refuse it again until its configuration changes.
    #[error("RabbitMQ refused the operation: {0}")]
    Refused(String),
    /// No queue receives a mandatory message.
    #[error("no queue is bound for this message in exchange {0}; run `recadero topology` to declare missing queues")]
    Unroutable(String),
}

impl BrokerError {
    /// Adds the server's address, unless the text begins with it, and advice if there is any.
    #[must_use]
    pub fn with_address(self, server: &str, advice: impl FnOnce(&str) -> Option<String>) -> Self {
        let with_address = |text: String| {
            if text.starts_with(server) {
                return text;
            }
            let advice = advice(&text).map(|advice| format!(" ({advice})")).unwrap_or_default();
            format!("{server}: {text}{advice}")
        };
        match self {
            Self::Unavailable(text) => Self::Unavailable(with_address(text)),
            Self::Refused(text) => Self::Refused(with_address(text)),
            Self::Unroutable(_) => self,
        }
    }
}
