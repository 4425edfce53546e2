//! Declares or checks one exchange, queue or binding.

use std::fmt;

use lapin::options::{
    BasicConsumeOptions, ExchangeBindOptions, ExchangeDeclareOptions, QueueBindOptions, QueueDeclareOptions,
};
use lapin::types::{AMQPValue, FieldTable};
use lapin::{Channel, Connection, ExchangeKind};
use recadero_core::messaging::publisher::BrokerError;

use crate::error::{AmqpError, Refusal, with_timeout};

/// The type of RabbitMQ's consistent-hash exchange, which is a plugin.
pub(super) const HASH_TYPE: &str = "x-consistent-hash";

pub(super) enum Entity {
    Exchange {
        name: String,
        kind: ExchangeKind,
        arguments: FieldTable,
    },
    /// An exchange that RabbitMQ deletes when its last binding is removed.
    Canary {
        name: String,
    },
    Queue {
        name: String,
        arguments: FieldTable,
    },
    QueueBinding {
        queue: String,
        exchange: String,
        key: &'static str,
    },
    ExchangeBinding {
        to: String,
        from: String,
        key: &'static str,
    },
}

/// Whether an exchange or queue exists.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Presence {
    Present,
    Missing,
    /// RabbitMQ does not tell this user. From 4.2.6 on, it requires a permission for the name.
    Hidden,
}

impl Presence {
    /// Interprets the result of a passive declaration.
    pub(super) fn of(result: Result<(), AmqpError>) -> Result<Self, BrokerError> {
        match result {
            Ok(()) => Ok(Self::Present),
            Err(error) if error.is(Refusal::NotFound) => Ok(Self::Missing),
            Err(error) if error.is(Refusal::AccessRefused) => Ok(Self::Hidden),
            Err(error) => Err(error.into()),
        }
    }
}

impl Entity {
    pub(super) fn exchange(name: &str, kind: ExchangeKind) -> Self {
        Self::Exchange { name: name.to_owned(), kind, arguments: FieldTable::default() }
    }

    /// Declares the entity. If it already exists with the same settings, nothing changes. Always returns `true`.
    pub(super) async fn declare(&self, connection: &Connection) -> Result<bool, AmqpError> {
        match with_channel(connection, async |channel| self.declare_on(channel, false).await).await {
            Ok(()) => Ok(true),
            Err(error) => Err(self.explain(connection, error).await),
        }
    }

    /// Compares the entity with the existing one. Returns `false` if RabbitMQ does not show it.
    pub(super) async fn check(&self, connection: &Connection) -> Result<bool, BrokerError> {
        match self.presence(connection).await? {
            Presence::Present => {}
            Presence::Hidden => return Ok(false),
            Presence::Missing => {
                let advice = "`recadero topology` declares it";
                return Err(BrokerError::Refused(format!("{self} does not exist; {advice}")));
            }
        }
        // An active declaration of an existing entity changes nothing and compares all settings, unlike a passive one.
        // It requires the `configure` permission. Without that permission, it is enough that the entity exists.
        match self.declare(connection).await {
            Err(error) if error.is(Refusal::AccessRefused) => Ok(true),
            result => Ok(result?),
        }
    }

    pub(super) async fn presence(&self, connection: &Connection) -> Result<Presence, BrokerError> {
        if self.is_binding() {
            return Ok(Presence::Hidden);
        }
        let declared = with_channel(connection, async |channel| self.declare_on(channel, true).await).await;
        match (Presence::of(declared)?, self) {
            (Presence::Hidden, Self::Queue { name, .. }) => Presence::of(try_consuming(connection, name).await),
            (presence, _) => Ok(presence),
        }
    }

    pub(super) fn is_binding(&self) -> bool {
        matches!(self, Self::QueueBinding { .. } | Self::ExchangeBinding { .. })
    }

    pub(super) async fn declare_on(&self, channel: &Channel, passive: bool) -> Result<(), AmqpError> {
        let no_arguments = FieldTable::default;
        match self {
            Self::Exchange { name, kind, arguments } => {
                let options = ExchangeDeclareOptions { passive, durable: true, ..Default::default() };
                channel.exchange_declare(name.as_str().into(), kind.clone(), options, arguments.clone()).await?;
            }
            Self::Canary { name } => {
                let options =
                    ExchangeDeclareOptions { passive, durable: true, auto_delete: true, internal: true, nowait: false };
                channel.exchange_declare(name.as_str().into(), ExchangeKind::Fanout, options, no_arguments()).await?;
            }
            Self::Queue { name, arguments } => {
                let options = QueueDeclareOptions { passive, durable: true, ..Default::default() };
                channel.queue_declare(name.as_str().into(), options, arguments.clone()).await?;
            }
            Self::QueueBinding { queue, exchange, key } => {
                let (queue, exchange) = (queue.as_str().into(), exchange.as_str().into());
                channel.queue_bind(queue, exchange, (*key).into(), QueueBindOptions::default(), no_arguments()).await?;
            }
            Self::ExchangeBinding { to, from, key } => {
                let (to, from) = (to.as_str().into(), from.as_str().into());
                channel.exchange_bind(to, from, (*key).into(), ExchangeBindOptions::default(), no_arguments()).await?;
            }
        }
        Ok(())
    }

    /// Adds to the refusal of a declaration what it means.
    async fn explain(&self, connection: &Connection, error: AmqpError) -> AmqpError {
        let lacks_plugin = self.lacks_plugin(connection, error.refusal).await;
        let is_different = error.is(Refusal::PreconditionFailed);
        error.reword(|text| {
            if lacks_plugin {
                format!(
                    "more than one queue requires the consistent-hash exchange plugin, which is not enabled: run \
                     `rabbitmq-plugins enable rabbitmq_consistent_hash_exchange` on every node ({text})"
                )
            } else if is_different {
                format!(
                    "{self} exists with different settings: {text}. Delete it once it is empty, and Recadero will \
                     declare it again"
                )
            } else {
                format!("{self}: {text}")
            }
        })
    }

    /// Whether RabbitMQ does not know the type of this exchange. Version 3.10 has a reply code for that. Version 4 uses
    /// the code for different settings, which an exchange that does not exist cannot have.
    async fn lacks_plugin(&self, connection: &Connection, refusal: Option<Refusal>) -> bool {
        if !matches!(self, Self::Exchange { kind: ExchangeKind::Custom(_), .. }) {
            return false;
        }
        match refusal {
            Some(Refusal::CommandInvalid) => true,
            Some(Refusal::PreconditionFailed) => self.presence(connection).await == Ok(Presence::Missing),
            _ => false,
        }
    }
}

impl fmt::Display for Entity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Exchange { name, .. } | Self::Canary { name } => write!(f, "the exchange {name}"),
            Self::Queue { name, .. } => write!(f, "the queue {name}"),
            Self::QueueBinding { queue, exchange, .. } => {
                write!(f, "the binding of the queue {queue} to the exchange {exchange}")
            }
            Self::ExchangeBinding { to, from, .. } => {
                write!(f, "the binding of the exchange {to} to the exchange {from}")
            }
        }
    }
}

/// Tries to consume with an invalid argument. RabbitMQ checks the permission and looks for the queue before it refuses
/// that.
pub(super) async fn try_consuming(connection: &Connection, queue: &str) -> Result<(), AmqpError> {
    let consumed = with_channel(connection, async |channel| {
        let mut arguments = FieldTable::default();
        arguments.insert("x-priority".into(), AMQPValue::LongString("invalid".into()));
        channel.basic_consume(queue.into(), "".into(), BasicConsumeOptions::default(), arguments).await?;
        Ok(())
    });
    match consumed.await {
        Err(error) if error.is(Refusal::PreconditionFailed) => Ok(()),
        result => result,
    }
}

/// Runs an operation on its own channel, because RabbitMQ reports a refusal by closing the channel.
pub(super) async fn with_channel(
    connection: &Connection,
    operation: impl AsyncFnOnce(&Channel) -> Result<(), AmqpError>,
) -> Result<(), AmqpError> {
    with_timeout(async {
        let channel = connection.create_channel().await?;
        operation(&channel).await?;
        let _ = channel.close(200, "OK".into()).await;
        Ok(())
    })
    .await
}
