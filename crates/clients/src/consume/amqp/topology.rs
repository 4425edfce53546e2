//! Declares or checks the exchanges and queues in RabbitMQ (contract, section 2).
//!
//! ```text
//!                                      one queue                   several queues
//! publishers ─▶ recadero.events ──#──▶ recadero.events.0     ──#──▶ recadero.events.hash ─▶ recadero.events.0 … N−1
//!                   (topic)                                          (workspace_id)
//! recadero.rejected (fanout) ─▶ recadero.rejected         recadero.outcomes (topic)
//! ```
//!
//! Event queues are quorum queues with a single active consumer. RabbitMQ must never drop their messages:
//!
//! - The delivery limit is explicit and very high. Without one, RabbitMQ 3.x requeues messages at the end of the queue.
//!   The default of 4.x is reached in an ordinary crash loop.
//! - Messages that exceed it nevertheless are dead-lettered with the strategy `at-least-once`, which requires
//!   `reject-publish`.
//!
//! AMQP cannot list bindings, so a check does not cover them. It does detect queues or a hash exchange that were
//! declared for another number of queues. In that case nothing is declared: two different distributions of the
//! workspaces would break the order of events.

use std::fmt;

use lapin::options::{
    ExchangeBindOptions, ExchangeDeclareOptions, ExchangeDeleteOptions, QueueBindOptions, QueueDeclareOptions,
    QueueDeleteOptions,
};
use lapin::types::{AMQPValue, FieldTable};
use lapin::{Channel, Connection, ExchangeKind};

use super::error::{AmqpError, with_timeout};
use crate::message::WORKSPACE_HEADER;
use crate::publisher::{BrokerError, OUTCOMES};
use crate::rejects::REJECTED;

/// How often a message may be redelivered. Each loss of a router that held it counts.
const DELIVERY_LIMIT: i32 = 1_000_000;
/// The type of RabbitMQ's consistent-hash exchange, which is a plugin.
const HASH_TYPE: &str = "x-consistent-hash";
/// The binding key of each queue at the hash exchange: its relative share of the workspaces.
const HASH_WEIGHT: &str = "1";

/// The exchanges and queues of one installation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Topology {
    /// The topic exchange that upstream services publish to (`RECADERO_AMQP_EXCHANGE`).
    pub exchange: String,
    /// The number of ordered queues that events are distributed over (`RECADERO_AMQP_QUEUES`), at least 1.
    pub queues: u16,
}

/// One line for each exchange, queue and binding that was declared or checked.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Report(Vec<String>);

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|line| writeln!(f, "{line}"))
    }
}

/// Declares or checks only [`OUTCOMES`], for a process that publishes outcomes but consumes no events.
///
/// # Errors
/// The same as for [`Topology::prepare`].
pub(super) async fn prepare_outcomes(connection: &Connection, declare: bool) -> Result<(), BrokerError> {
    let entity = Entity::exchange(OUTCOMES, ExchangeKind::Topic);
    let checked = if declare { entity.declare(connection).await } else { entity.check(connection).await };
    checked.map(drop)
}

/// How an exchange or queue in RabbitMQ compares with the one that is required.
pub(super) enum EntityState {
    AsExpected,
    /// It exists. The user lacks the permission to compare its settings.
    NotConfigurable,
    Missing,
    /// What is different, and what to do.
    Different(String),
}

enum Entity {
    Exchange { name: String, kind: ExchangeKind, arguments: FieldTable },
    Queue { name: String, arguments: FieldTable },
    QueueBinding { queue: String, exchange: String, key: &'static str },
    ExchangeBinding { to: String, from: String, key: &'static str },
}

impl Topology {
    /// The name of a queue.
    pub fn queue(&self, index: usize) -> String {
        format!("{}.{index}", self.exchange)
    }

    /// Declares what is missing, or only checks what exists.
    ///
    /// # Errors
    /// [`BrokerError::Refused`] says what is missing, different or in conflict, and what to do.
    pub async fn prepare(&self, connection: &Connection, declare: bool) -> Result<Report, BrokerError> {
        self.check_queue_count(connection).await?;
        let mut report = Vec::new();
        for entity in self.entities() {
            let checked = if declare { entity.declare(connection).await } else { entity.check(connection).await };
            let note = if checked? { "" } else { " (AMQP cannot check bindings)" };
            report.push(format!("{entity}{note}"));
        }
        Ok(Report(report))
    }

    /// Compares each exchange and queue, and changes nothing.
    ///
    /// # Errors
    /// The queues were declared for another number of queues, or RabbitMQ is unavailable.
    pub(super) async fn inspect(&self, connection: &Connection) -> Result<Vec<(String, EntityState)>, BrokerError> {
        self.check_queue_count(connection).await?;
        let mut states = Vec::new();
        for entity in self.entities() {
            if matches!(entity, Entity::QueueBinding { .. } | Entity::ExchangeBinding { .. }) {
                continue;
            }
            let state = match exists(connection, &entity).await? {
                false => EntityState::Missing,
                true => match entity.declare(connection).await {
                    Ok(_) => EntityState::AsExpected,
                    Err(BrokerError::Refused(text)) if text.contains("ACCESS_REFUSED") => EntityState::NotConfigurable,
                    Err(BrokerError::Refused(text)) => EntityState::Different(text),
                    Err(error) => return Err(error),
                },
            };
            states.push((entity.to_string(), state));
        }
        Ok(states)
    }

    /// Deletes the exchanges and queues that belong only to this topology, even if the queues hold messages.
    /// [`REJECTED`] and [`OUTCOMES`] stay, because all topologies share them. Missing entities are ignored.
    pub async fn delete(&self, connection: &Connection) -> Result<(), BrokerError> {
        for queue in (0..usize::from(self.queues)).map(|index| self.queue(index)) {
            let options = QueueDeleteOptions::default();
            with_channel(connection, async |channel| {
                Ok(channel.queue_delete(queue.into(), options).await.map(drop)?)
            })
            .await?;
        }
        for exchange in [self.exchange.clone(), self.hash()] {
            let options = ExchangeDeleteOptions::default();
            with_channel(connection, async |channel| Ok(channel.exchange_delete(exchange.into(), options).await?))
                .await?;
        }
        Ok(())
    }

    fn hash(&self) -> String {
        format!("{}.hash", self.exchange)
    }

    /// All entities in the order of declaration. The hash exchange receives events only after its queues are bound.
    /// Queue 0 is declared last of all queues: if it exists, all of them have been declared.
    fn entities(&self) -> Vec<Entity> {
        let mut entities = vec![
            Entity::exchange(REJECTED, ExchangeKind::Fanout),
            Entity::Queue { name: REJECTED.to_owned(), arguments: quorum_queue_arguments() },
            Entity::QueueBinding { queue: REJECTED.to_owned(), exchange: REJECTED.to_owned(), key: "" },
            Entity::exchange(OUTCOMES, ExchangeKind::Topic),
            Entity::exchange(&self.exchange, ExchangeKind::Topic),
        ];
        let has_hash_exchange = self.queues > 1;
        if has_hash_exchange {
            let mut arguments = FieldTable::default();
            arguments.insert("hash-header".into(), AMQPValue::LongString(WORKSPACE_HEADER.into()));
            entities.push(Entity::Exchange {
                name: self.hash(),
                kind: ExchangeKind::Custom(HASH_TYPE.into()),
                arguments,
            });
        }
        let queues = || (0..usize::from(self.queues)).rev().map(|index| self.queue(index));
        entities.extend(queues().map(|name| Entity::Queue { name, arguments: event_queue_arguments() }));
        let (exchange, key) = if has_hash_exchange { (self.hash(), HASH_WEIGHT) } else { (self.exchange.clone(), "#") };
        entities.extend(queues().map(|queue| Entity::QueueBinding { queue, exchange: exchange.clone(), key }));
        if has_hash_exchange {
            entities.push(Entity::ExchangeBinding { to: exchange, from: self.exchange.clone(), key: "#" });
        }
        entities
    }

    /// Fails if RabbitMQ has entities that were declared for another number of queues.
    async fn check_queue_count(&self, connection: &Connection) -> Result<(), BrokerError> {
        let hash_exchange_exists = exists(connection, &Entity::exchange(&self.hash(), ExchangeKind::default())).await?;
        let queue = async |index: usize| {
            let entity = Entity::Queue { name: self.queue(index), arguments: FieldTable::default() };
            exists(connection, &entity).await
        };
        let queues = usize::from(self.queues);
        let mut conflict = queue(queues).await?.then(|| format!("the queue {} exists", self.queue(queues)));
        if queues == 1 && hash_exchange_exists {
            conflict = Some(format!("the exchange {} exists", self.hash()));
        }
        if queues > 1 && queue(0).await? && !(hash_exchange_exists && queue(queues - 1).await?) {
            conflict = Some(format!("the queue {} was declared for fewer queues", self.queue(0)));
        }
        match conflict {
            None => Ok(()),
            Some(conflict) => Err(BrokerError::Refused(format!(
                "{conflict}, but RECADERO_AMQP_QUEUES is {queues}: changing the number of queues would break the order \
                 of events. Restore the previous number, or stop publishing, let the queues drain, and delete them \
                 together with {}",
                self.hash()
            ))),
        }
    }
}

fn quorum_queue_arguments() -> FieldTable {
    let mut arguments = FieldTable::default();
    arguments.insert("x-queue-type".into(), AMQPValue::LongString("quorum".into()));
    arguments.insert("x-delivery-limit".into(), AMQPValue::LongInt(DELIVERY_LIMIT));
    arguments
}

fn event_queue_arguments() -> FieldTable {
    let mut arguments = quorum_queue_arguments();
    arguments.insert("x-single-active-consumer".into(), AMQPValue::Boolean(true));
    arguments.insert("x-dead-letter-exchange".into(), AMQPValue::LongString(REJECTED.into()));
    arguments.insert("x-dead-letter-strategy".into(), AMQPValue::LongString("at-least-once".into()));
    arguments.insert("x-overflow".into(), AMQPValue::LongString("reject-publish".into()));
    arguments
}

impl Entity {
    fn exchange(name: &str, kind: ExchangeKind) -> Self {
        Self::Exchange { name: name.to_owned(), kind, arguments: FieldTable::default() }
    }

    /// Declares the entity. If it already exists with the same settings, nothing changes. Always returns `true`.
    async fn declare(&self, connection: &Connection) -> Result<bool, BrokerError> {
        with_channel(connection, async |channel| self.declare_on(channel, false).await)
            .await
            .map_err(|e| self.explain(e))?;
        Ok(true)
    }

    /// Compares the entity with the existing one. Returns `false` if AMQP cannot show it.
    async fn check(&self, connection: &Connection) -> Result<bool, BrokerError> {
        if matches!(self, Self::QueueBinding { .. } | Self::ExchangeBinding { .. }) {
            return Ok(false);
        }
        if !exists(connection, self).await? {
            let advice = "`recadero topology` declares it";
            return Err(BrokerError::Refused(format!("{self} does not exist; {advice}")));
        }
        // An active declaration of an existing entity changes nothing and compares all settings, unlike a passive one.
        // It requires the `configure` permission. Without that permission, it is enough that the entity exists.
        match self.declare(connection).await {
            Err(BrokerError::Refused(text)) if text.contains("ACCESS_REFUSED") => Ok(true),
            result => result,
        }
    }

    async fn declare_on(&self, channel: &Channel, passive: bool) -> Result<(), AmqpError> {
        let no_arguments = FieldTable::default;
        match self {
            Self::Exchange { name, kind, arguments } => {
                let options = ExchangeDeclareOptions { passive, durable: true, ..Default::default() };
                channel.exchange_declare(name.as_str().into(), kind.clone(), options, arguments.clone()).await?;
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

    fn explain(&self, error: BrokerError) -> BrokerError {
        let BrokerError::Refused(text) = error else { return error };
        BrokerError::Refused(if text.contains(HASH_TYPE) && text.contains("unknown exchange type") {
            format!(
                "more than one queue requires the consistent-hash exchange plugin, which is not enabled: run \
                 `rabbitmq-plugins enable rabbitmq_consistent_hash_exchange` on every node ({text})"
            )
        } else if text.contains("PRECONDITION_FAILED") {
            format!(
                "{self} exists with different settings: {text}. Delete it once it is empty, and Recadero will declare \
                 it again"
            )
        } else {
            format!("{self}: {text}")
        })
    }
}

impl fmt::Display for Entity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Exchange { name, .. } => write!(f, "the exchange {name}"),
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

async fn exists(connection: &Connection, entity: &Entity) -> Result<bool, BrokerError> {
    match with_channel(connection, async |channel| entity.declare_on(channel, true).await).await {
        Ok(()) => Ok(true),
        Err(BrokerError::Refused(text)) if text.contains("NOT_FOUND") => Ok(false),
        Err(error) => Err(error),
    }
}

/// Runs an operation on its own channel, because RabbitMQ reports a refusal by closing the channel.
pub(super) async fn with_channel(
    connection: &Connection,
    operation: impl AsyncFnOnce(&Channel) -> Result<(), AmqpError>,
) -> Result<(), BrokerError> {
    with_timeout(async {
        let channel = connection.create_channel().await?;
        operation(&channel).await?;
        let _ = channel.close(200, "OK".into()).await;
        Ok(())
    })
    .await
}
