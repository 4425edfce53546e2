//! Binds the exchanges of sources to Recadero's queues.
//!
//! These exchanges belong to other services. Recadero only adds bindings to them, and one that is missing is a problem of
//! its source alone.
//!
//! The bindings lead to the queue, or to the hash exchange if there are several. Rejected: binding to the exchange for
//! events. The platform's own queues on that exchange would receive the foreign messages.

use std::collections::{BTreeMap, BTreeSet};

use lapin::options::{ExchangeBindOptions, ExchangeDeclareOptions, ExchangeUnbindOptions, QueueBindOptions};
use lapin::types::FieldTable;
use lapin::{Channel, Connection, ExchangeKind};
use recadero_core::events::sources::Sources;
use recadero_core::messaging::publisher::BrokerError;
use recadero_core::observe::finding::{Finding, Severity};

use crate::AmqpUrl;
use crate::entity::with_channel;
use crate::error::{AmqpError, Refusal, with_timeout};
use crate::link::{Link, close_connection};
use crate::topology::Topology;

/// A binding key that no source has. Removing its binding needs the same permissions as adding one, and has no effect.
const UNUSED_KEY: &str = "recadero.doctor";

/// What became of the exchange of one or more sources.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SourceStatus {
    /// The name of the exchange.
    pub exchange: String,
    /// Why its messages do not arrive, and what to do.
    pub problem: Option<String>,
}

/// What to do with each exchange.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Step {
    Bind,
    /// Ask whether it exists. AMQP cannot show its bindings.
    Check,
    /// Also find out whether the user may bind it.
    CheckPermissions,
}

/// Binds the exchanges of sources, or only checks that they exist. Uses a separate connection.
pub async fn prepare_sources(
    url: &AmqpUrl,
    topology: &Topology,
    sources: &Sources,
    declare: bool,
) -> Result<Vec<SourceStatus>, BrokerError> {
    visit_separately(url, topology, sources, if declare { Step::Bind } else { Step::Check }).await
}

/// Checks the sources for `recadero doctor`, and changes nothing. `binds` says whether the service will bind them.
pub async fn inspect_sources(url: &AmqpUrl, topology: &Topology, sources: &Sources, binds: bool) -> Vec<Finding> {
    let finding = |severity, text: String| Finding::new(severity, "rabbitmq", text);
    let describe = |SourceStatus { exchange, problem }| match problem {
        Some(problem) => finding(Severity::Problem, problem),
        None => finding(Severity::Ok, format!("nothing is wrong with the exchange {exchange} of a source")),
    };
    match visit_separately(url, topology, sources, if binds { Step::CheckPermissions } else { Step::Check }).await {
        Ok(statuses) => statuses.into_iter().map(describe).collect(),
        Err(error) => vec![finding(Severity::Problem, error.to_string())],
    }
}

async fn visit_separately(
    url: &AmqpUrl,
    topology: &Topology,
    sources: &Sources,
    step: Step,
) -> Result<Vec<SourceStatus>, BrokerError> {
    if sources.as_slice().is_empty() {
        return Ok(Vec::new());
    }
    let connection = Link::new(url, "declare").connect().await?;
    let statuses = visit(&connection, topology, sources, step).await;
    close_connection(&connection).await;
    statuses
}

/// Takes the step for each exchange.
///
/// # Errors
/// Only if RabbitMQ is unavailable.
pub(super) async fn visit(
    connection: &Connection,
    topology: &Topology,
    sources: &Sources,
    step: Step,
) -> Result<Vec<SourceStatus>, BrokerError> {
    let mut statuses = Vec::new();
    for (exchange, keys) in keys_by_exchange(sources) {
        let result = match step {
            Step::Bind => bind_all(connection, topology, exchange, &keys).await,
            Step::Check | Step::CheckPermissions => check(connection, topology, exchange, step).await,
        };
        let problem = match result {
            Ok(()) => None,
            Err(error) => Some(explain(error, topology, exchange, step)?),
        };
        statuses.push(SourceStatus { exchange: exchange.to_owned(), problem });
    }
    Ok(statuses)
}

pub(super) fn keys_by_exchange(sources: &Sources) -> BTreeMap<&str, BTreeSet<&str>> {
    let mut keys_by_exchange = BTreeMap::<&str, BTreeSet<&str>>::new();
    for source in sources.as_slice() {
        keys_by_exchange.entry(&source.exchange).or_default().extend(source.keys.iter().map(String::as_str));
    }
    keys_by_exchange
}

async fn bind_all(
    connection: &Connection,
    topology: &Topology,
    exchange: &str,
    keys: &BTreeSet<&str>,
) -> Result<(), AmqpError> {
    let channel = with_timeout(async { Ok(connection.create_channel().await?) }).await?;
    for key in keys {
        bind(&channel, topology, exchange, key).await?;
    }
    Ok(())
}

/// Binds one key. Each has a time limit of its own, because a source can have a thousand.
pub(super) async fn bind(channel: &Channel, topology: &Topology, exchange: &str, key: &str) -> Result<(), AmqpError> {
    let (to, from, key, arguments) = (entrance(topology).into(), exchange.into(), key.into(), FieldTable::default());
    with_timeout(async {
        match topology.queues {
            1 => channel.queue_bind(to, from, key, QueueBindOptions::default(), arguments).await?,
            _ => channel.exchange_bind(to, from, key, ExchangeBindOptions::default(), arguments).await?,
        }
        Ok(())
    })
    .await
}

async fn check(connection: &Connection, topology: &Topology, exchange: &str, step: Step) -> Result<(), AmqpError> {
    let asked = with_channel(connection, async |channel| {
        let passive = ExchangeDeclareOptions { passive: true, ..ExchangeDeclareOptions::default() };
        Ok(channel.exchange_declare(exchange.into(), ExchangeKind::Topic, passive, FieldTable::default()).await?)
    });
    match asked.await {
        // Some versions of RabbitMQ tell only a user who may configure it.
        Err(error) if error.is(Refusal::AccessRefused) => {}
        result => result?,
    }
    if step != Step::CheckPermissions {
        return Ok(());
    }
    let unbound = with_channel(connection, async |channel| {
        let (to, from, key) = (entrance(topology).into(), exchange.into(), UNUSED_KEY.into());
        let arguments = FieldTable::default();
        match topology.queues {
            1 => channel.queue_unbind(to, from, key, arguments).await?,
            _ => channel.exchange_unbind(to, from, key, ExchangeUnbindOptions::default(), arguments).await?,
        }
        Ok(())
    });
    match unbound.await {
        // Recadero's queues may not exist yet.
        Err(AmqpError { refusal: Some(refusal), .. }) if refusal != Refusal::AccessRefused => Ok(()),
        result => result,
    }
}

/// The queue or exchange that the bindings lead to.
fn entrance(topology: &Topology) -> String {
    if topology.queues == 1 { topology.queue(0) } else { topology.hash() }
}

/// The problem of a source after a refusal. Any other error is returned.
pub(super) fn explain(
    error: AmqpError,
    topology: &Topology,
    exchange: &str,
    step: Step,
) -> Result<String, BrokerError> {
    let BrokerError::Refused(refusal) = &error.error else { return Err(error.error) };
    Ok(if error.is(Refusal::NotFound) && error.names_exchange(exchange) {
        let then = if step == Step::Check { ", and then run `recadero topology`" } else { "" };
        format!(
            "the exchange {exchange} of a source does not exist; correct RECADERO_SOURCES_FILE, or have its publisher \
             declare it{then}"
        )
    } else if error.is(Refusal::AccessRefused) {
        format!(
            "the exchange {exchange} of a source cannot be bound; give the user the permissions to read it and to write \
             to {} ({refusal})",
            entrance(topology)
        )
    } else {
        format!("the exchange {exchange} of a source cannot be bound: {refusal}")
    })
}
