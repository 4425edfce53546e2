//! Declares or checks the exchanges and queues in RabbitMQ.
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

use lapin::options::{ExchangeDeleteOptions, QueueDeleteOptions};
use lapin::types::{AMQPValue, FieldTable};
use lapin::{Connection, ExchangeKind};
use recadero_core::events::message::WORKSPACE_HEADER;
use recadero_core::messaging::publisher::{BrokerError, OUTCOMES};
use recadero_core::messaging::rejects::REJECTED;

use crate::entity::{Entity, HASH_TYPE, Presence, with_channel};
use crate::error::{AmqpError, Refusal};

/// How often a message may be redelivered. Each loss of a router that held it counts.
const DELIVERY_LIMIT: i32 = 1_000_000;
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
    if declare {
        entity.declare(connection).await?;
    } else {
        entity.check(connection).await?;
    }
    Ok(())
}

/// How an exchange or queue in RabbitMQ compares with the one that is required.
pub(super) enum EntityState {
    AsExpected,
    /// It exists. The user lacks the permission to compare its settings.
    NotConfigurable,
    /// The user lacks the permission to ask whether it exists.
    Hidden,
    Missing,
    /// What is different, and what to do.
    Different(String),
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
        self.prepare_again(connection, declare, false).await
    }

    /// Like [`Topology::prepare`]. `was_complete` says that this process has seen all of its queues before.
    pub(super) async fn prepare_again(
        &self,
        connection: &Connection,
        declare: bool,
        was_complete: bool,
    ) -> Result<Report, BrokerError> {
        self.check_queue_count(connection, was_complete).await?;
        let mut report = Vec::new();
        for entity in self.entities() {
            let checked = if declare { entity.declare(connection).await? } else { entity.check(connection).await? };
            let note = match checked {
                true => "",
                false if entity.is_binding() => " (AMQP cannot check bindings)",
                false => " (the user may not check it)",
            };
            report.push(format!("{entity}{note}"));
        }
        // Events do not need the canary, so a user who may not declare it is no error.
        for entity in if declare { Vec::from(self.canary()) } else { Vec::new() } {
            match entity.declare(connection).await {
                Ok(_) => report.push(entity.to_string()),
                Err(error) if error.refusal.is_some() => break,
                Err(error) => return Err(error.into()),
            }
        }
        Ok(Report(report))
    }

    /// Compares each exchange and queue, and changes nothing.
    ///
    /// # Errors
    /// The queues were declared for another number of queues, or RabbitMQ is unavailable.
    pub(super) async fn inspect(&self, connection: &Connection) -> Result<Vec<(String, EntityState)>, BrokerError> {
        self.check_queue_count(connection, false).await?;
        let mut states = Vec::new();
        for entity in self.entities() {
            if entity.is_binding() {
                continue;
            }
            let state = match entity.presence(connection).await? {
                Presence::Missing => EntityState::Missing,
                Presence::Hidden => EntityState::Hidden,
                Presence::Present => match entity.declare(connection).await {
                    Ok(_) => EntityState::AsExpected,
                    Err(error) if error.is(Refusal::AccessRefused) => EntityState::NotConfigurable,
                    Err(AmqpError { error: BrokerError::Refused(text), .. }) => EntityState::Different(text),
                    Err(error) => return Err(error.into()),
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

    /// Whether an exchange is one of Recadero's.
    pub fn has_exchange(&self, name: &str) -> bool {
        [self.exchange.as_str(), &self.hash(), &self.canary_name(), REJECTED, OUTCOMES].contains(&name)
    }

    fn canary_name(&self) -> String {
        format!("{}.canary", self.exchange)
    }

    pub(super) fn hash(&self) -> String {
        format!("{}.hash", self.exchange)
    }

    /// An exchange that shows whether the exchange for events has been deleted, and its binding to that exchange.
    /// RabbitMQ removes both together with it. No message passes through them.
    pub(super) fn canary(&self) -> [Entity; 2] {
        let name = self.canary_name();
        [
            Entity::Canary { name: name.clone() },
            Entity::ExchangeBinding { to: self.exchange.clone(), from: name, key: "" },
        ]
    }

    /// All entities in the order of declaration. The hash exchange receives events only after its queues are bound.
    /// Queue 0 is declared last of all queues: if it exists, all of them have been declared.
    pub(super) fn entities(&self) -> Vec<Entity> {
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
    async fn check_queue_count(&self, connection: &Connection, was_complete: bool) -> Result<(), BrokerError> {
        let hash = Entity::exchange(&self.hash(), ExchangeKind::default()).presence(connection).await?;
        let queue = async |index: usize| {
            Entity::Queue { name: self.queue(index), arguments: FieldTable::default() }.presence(connection).await
        };
        let queues = usize::from(self.queues);
        let has_more = queue(queues).await? == Presence::Present;
        let mut conflict = has_more.then(|| format!("the queue {} exists", self.queue(queues)));
        if queues == 1 && hash == Presence::Present {
            conflict = Some(format!("the exchange {} exists", self.hash()));
        }
        // Only a process that has seen the last queue can tell its loss from a topology with one queue less.
        let may_be_fewer = queues > 1 && (!was_complete || hash == Presence::Missing);
        if may_be_fewer && queue(0).await? == Presence::Present && queue(queues - 1).await? == Presence::Missing {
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
