//! Finds lost exchanges, queues and bindings while the service runs, and declares them again.
//!
//! AMQP shows whether an exchange or queue exists, but not a binding. Every check therefore declares Recadero's own
//! bindings, which changes nothing if they exist. That a binding was lost is known in two cases:
//!
//! - The exchange for events was deleted, even if somebody declared it again at once: the [canary](Topology::canary) is
//!   gone.
//! - RabbitMQ returned a message of this process, because no queue took it.
//!
//! Other lost bindings are restored without a report. While one is missing, RabbitMQ confirms and discards events that
//! are not `mandatory`. With several queues, the loss of a queue or of its binding moves workspaces to other queues,
//! where new events can overtake waiting ones.
//!
//! Rejected: publishing a probe. The platform's own queues would receive it.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use lapin::{Channel, Connection};
use recadero_core::events::sources::Sources;
use recadero_core::messaging::broker::TopologyStatus;
use recadero_core::messaging::publisher::BrokerError;
use tokio::sync::Mutex;

use crate::entity::{Entity, Presence};
use crate::error::{AmqpError, Refusal, with_timeout};
use crate::source_keeper::{Kept, SourceKeeper};
use crate::sources::{self, Step};
use crate::topology::Topology;

/// After this many checks, those are tried again that RabbitMQ has refused. It logs an error for each refusal.
const RETRY_AFTER_CHECKS: u64 = 100;

/// How long a new connection waits for the bindings of sources.
const SOURCES_WAIT_MAX: Duration = Duration::from_secs(5);

/// The exchanges that have returned the last mandatory message of this process.
pub(super) type Unroutable = Arc<parking_lot::Mutex<BTreeSet<String>>>;

pub(super) struct TopologyKeeper {
    topology: Topology,
    pub(super) sources: Sources,
    /// Whether to declare missing entities or only report them.
    declare: bool,
    unroutable: Unroutable,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// Whether the topology has been complete. Only then is a missing entity a lost one.
    was_complete: bool,
    has_seen_canary: bool,
    checks: u64,
    /// Entities that RabbitMQ does not show to this user, and a canary that has never existed.
    skipped: BTreeSet<String>,
    /// Entities that were found missing and have not been declared since.
    lost: BTreeSet<String>,
    /// Entities that were declared again and are not reported yet.
    restored: BTreeSet<String>,
    sources: SourceKeeper,
}

impl TopologyKeeper {
    pub(super) fn new(topology: Topology, sources: Sources, declare: bool, unroutable: Unroutable) -> Self {
        let state = Mutex::new(State { sources: SourceKeeper::new(&sources), ..State::default() });
        Self { topology, sources, declare, unroutable, state }
    }

    /// Declares or compares the whole topology, before a connection is used.
    pub(super) async fn prepare(&self, connection: &Connection) -> Result<(), BrokerError> {
        let mut state = self.state.lock().await;
        let mut channel = ReusedChannel { connection, channel: None };
        let preparing = async {
            if self.declare && state.was_complete {
                self.find_lost(&mut channel, &mut state).await?;
            }
            self.prepare_all(&mut channel, &mut state).await?;
            // The periodic check continues, and reports a source that has a problem.
            let _ = tokio::time::timeout(SOURCES_WAIT_MAX, self.keep_sources(connection, &mut state)).await;
            Ok(())
        };
        let prepared = preparing.await;
        channel.close().await;
        prepared
    }

    /// Restores or reports what is missing.
    pub(super) async fn check(&self, connection: &Connection) -> Result<TopologyStatus, BrokerError> {
        let mut state = self.state.lock().await;
        state.checks += 1;
        if state.checks.is_multiple_of(RETRY_AFTER_CHECKS) {
            state.skipped.clear();
            // A process that declares nothing cannot see that a binding is back, unless it publishes again.
            self.unroutable.lock().retain(|_| self.declare);
        }
        let mut channel = ReusedChannel { connection, channel: None };
        let missing = match (self.declare, state.was_complete) {
            (false, _) => self.report(&mut channel, &mut state).await,
            (true, true) => self.restore(&mut channel, &mut state).await.map(|()| None),
            // The routers are declaring it, and report why they cannot.
            (true, false) => Ok(None),
        };
        channel.close().await;
        let missing = match missing {
            Err(BrokerError::Refused(text)) => Some(text),
            missing => missing?,
        };
        let mut problems = Vec::from_iter(missing);
        if state.was_complete {
            problems.extend(self.keep_sources(connection, &mut state).await?);
        }
        let missing = (!problems.is_empty()).then(|| problems.join("; "));
        Ok(TopologyStatus { restored: std::mem::take(&mut state.restored).into_iter().collect(), missing })
    }

    /// Binds the exchanges of the sources, or only looks for them. Returns their problems.
    async fn keep_sources(&self, connection: &Connection, state: &mut State) -> Result<Vec<String>, BrokerError> {
        if !self.declare {
            let statuses = sources::visit(connection, &self.topology, &self.sources, Step::Check).await?;
            return Ok(statuses.into_iter().filter_map(|status| status.problem).collect());
        }
        let Kept { problems, restored } = state.sources.keep(connection, &self.topology).await?;
        state.restored.extend(restored.iter().map(|exchange| bindings_of(exchange)));
        Ok(problems)
    }

    async fn report(&self, channel: &mut ReusedChannel<'_>, state: &mut State) -> Result<Option<String>, BrokerError> {
        state.lost.clear();
        self.find_lost(channel, state).await?;
        let names = Vec::from_iter(state.lost.iter().map(String::as_str)).join(", ");
        Ok((!names.is_empty())
            .then(|| format!("missing: {names}; run `recadero topology` with a user that may configure")))
    }

    async fn restore(&self, channel: &mut ReusedChannel<'_>, state: &mut State) -> Result<(), BrokerError> {
        self.find_lost(channel, state).await?;
        let [_, canary_binding] = self.topology.canary();
        let bindings = self.topology.entities().into_iter().filter(Entity::is_binding);
        let mut bindings = Vec::from_iter(bindings.map(|binding| (binding.to_string(), binding)));
        // The canary stands for all bindings of the exchange, also if it was lost after `find_lost` had seen it.
        bindings.extend(state.has_seen_canary.then(|| (bindings_of(&self.topology.exchange), canary_binding)));
        for (name, binding) in bindings {
            if !state.lost.is_empty() {
                break;
            }
            match channel.declare(&binding, false).await {
                Err(error) if error.is(Refusal::NotFound) => _ = state.lost.insert(name),
                result => result?,
            }
        }
        if state.lost.is_empty() { Ok(()) } else { self.prepare_all(channel, state).await }
    }

    async fn prepare_all(&self, channel: &mut ReusedChannel<'_>, state: &mut State) -> Result<(), BrokerError> {
        self.topology.prepare_again(channel.connection, self.declare, state.was_complete).await?;
        state.was_complete = true;
        state.sources.doubt_all();
        let [canary, _] = self.topology.canary();
        let has_canary = Presence::of(channel.declare(&canary, true).await)? == Presence::Present;
        if self.declare {
            state.restored.append(&mut state.lost);
            self.unroutable.lock().clear();
        }
        state.has_seen_canary = has_canary || state.has_seen_canary && !self.declare;
        Ok(())
    }

    /// Adds what is known to be missing to `state.lost`.
    async fn find_lost(&self, channel: &mut ReusedChannel<'_>, state: &mut State) -> Result<(), BrokerError> {
        let [canary, _] = self.topology.canary();
        let mut entities = self.topology.entities();
        entities.retain(|entity| !entity.is_binding());
        for (entity, is_canary) in
            entities.iter().map(|entity| (entity, false)).chain([(&canary, true)]).collect::<Vec<_>>()
        {
            let name = entity.to_string();
            if state.skipped.contains(&name) {
                continue;
            }
            match Presence::of(channel.declare(entity, true).await)? {
                Presence::Present => state.has_seen_canary |= is_canary,
                Presence::Missing if !is_canary => _ = state.lost.insert(name),
                Presence::Missing if state.has_seen_canary => {
                    _ = state.lost.insert(bindings_of(&self.topology.exchange))
                }
                Presence::Missing | Presence::Hidden => _ = state.skipped.insert(name),
            }
        }
        // Otherwise the loss that was found explains the returned messages.
        if state.lost.is_empty() {
            state.lost.extend(self.unroutable.lock().iter().map(|exchange| bindings_of(exchange)));
        }
        Ok(())
    }
}

fn bindings_of(exchange: &str) -> String {
    format!("the bindings of the exchange {exchange}")
}

/// One channel for all declarations of a check. It is replaced after a refusal, because RabbitMQ closes it.
struct ReusedChannel<'a> {
    connection: &'a Connection,
    channel: Option<Channel>,
}

impl ReusedChannel<'_> {
    async fn declare(&mut self, entity: &Entity, passive: bool) -> Result<(), AmqpError> {
        with_timeout(async {
            let channel = match self.channel.take() {
                Some(channel) => channel,
                None => self.connection.create_channel().await?,
            };
            entity.declare_on(&channel, passive).await?;
            self.channel = Some(channel);
            Ok(())
        })
        .await
    }

    async fn close(self) {
        if let Some(channel) = self.channel {
            let _ = with_timeout(async { Ok(channel.close(200, "OK".into()).await?) }).await;
        }
    }
}
