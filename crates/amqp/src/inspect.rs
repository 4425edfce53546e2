//! Checks RabbitMQ for `recadero doctor`: exchanges and queues, permissions, alarms and policies.
//!
//! The checks change nothing and consume nothing. AMQP has no operation that shows permissions, so each is tried with an
//! operation that RabbitMQ refuses for another reason, or that has no effect, once it has checked the permission:
//!
//! - write to an exchange: remove a binding that does not exist
//! - read from a queue: consume with an invalid argument
//! - configure: declare what exists
//!
//! Rejected: leaving everything to RabbitMQ's management API. Most installations do not let an application use it. It is
//! only necessary for policies.

mod management;
pub(crate) mod policies;
pub(crate) mod source_keys;

use std::time::Duration;

use futures_util::future::join_all;
use lapin::options::{BasicPublishOptions, ExchangeUnbindOptions};
use lapin::types::FieldTable;
use lapin::{BasicProperties, Connection};
use recadero_core::messaging::publisher::{BrokerError, OUTCOMES};
use recadero_core::messaging::rejects::REJECTED;
use recadero_core::observe::finding::{Finding, Severity};
use recadero_core::process::roles::Roles;

use crate::AmqpUrl;
use crate::entity::{try_consuming, with_channel};
use crate::error::{AmqpError, Refusal};
use crate::link::{Link, close_connection};
use crate::topology::{EntityState, Topology};

const SUBJECT: &str = "rabbitmq";

/// The routing key of the test message, which no queue has as its name.
const NO_QUEUE: &str = "recadero.doctor";

/// How long RabbitMQ may take to report that a connection is blocked.
const ALARM_WAIT: Duration = Duration::from_millis(300);
const ALARM_CHECK_INTERVAL: Duration = Duration::from_millis(20);

/// Checks everything except policies. `declare` is `RECADERO_DECLARE`.
pub async fn inspect(url: &AmqpUrl, topology: &Topology, roles: Roles, declare: bool) -> Vec<Finding> {
    let link = Link::new(url, "doctor");
    let connection = match link.connect().await {
        Ok(connection) => connection,
        Err(AmqpError { error, refusal }) => return vec![problem(format!("{error}; {}", connection_advice(refusal)))],
    };
    let inspector = Inspector { connection: &connection, url, roles, declare };
    let mut findings = match url.nodes().as_slice() {
        [_] => vec![connected(url)],
        nodes => join_all(nodes.iter().map(|(_, node)| inspect_node(node))).await,
    };
    findings.extend(inspector.topology(topology).await);
    findings.extend(inspector.permissions(topology).await);
    close_connection(&connection).await;
    findings.push(alarm(&link).await);
    findings
}

fn connected(url: &AmqpUrl) -> Finding {
    Finding::new(Severity::Ok, SUBJECT, format!("connected to {url}"))
}

/// Checks one of several nodes. The service works while another one does.
async fn inspect_node(node: &AmqpUrl) -> Finding {
    match Link::new(node, "doctor").connect().await {
        Ok(connection) => {
            close_connection(&connection).await;
            connected(node)
        }
        Err(AmqpError { error, refusal }) => {
            Finding::new(Severity::Warning, SUBJECT, format!("{error}; {}", connection_advice(refusal)))
        }
    }
}

fn problem(text: String) -> Finding {
    Finding::new(Severity::Problem, SUBJECT, text)
}

/// What to do about a connection that cannot be opened.
pub(super) fn connection_advice(refusal: Option<Refusal>) -> &'static str {
    match refusal {
        Some(Refusal::AccessRefused) => {
            "check the user and the password in RECADERO_AMQP_URL, or in RECADERO_AMQP_USERNAME and RECADERO_AMQP_PASSWORD"
        }
        Some(Refusal::NotAllowed) => {
            "create the virtual host (rabbitmqctl add_vhost) and give the user permissions, or correct RECADERO_AMQP_URL"
        }
        _ => "check the host and the port in RECADERO_AMQP_URL, and that RabbitMQ is running",
    }
}

struct Inspector<'a> {
    connection: &'a Connection,
    url: &'a AmqpUrl,
    roles: Roles,
    declare: bool,
}

impl Inspector<'_> {
    /// A finding for each exchange and queue that is missing or different.
    async fn topology(&self, topology: &Topology) -> Vec<Finding> {
        let states = match topology.inspect(self.connection).await {
            Ok(states) => states,
            Err(error) => return vec![problem(error.to_string())],
        };
        let mut findings = Vec::new();
        let (mut missing, mut hidden) = (Vec::new(), Vec::new());
        for (name, state) in states {
            match state {
                EntityState::AsExpected => {}
                EntityState::NotConfigurable if !self.declare => {}
                EntityState::Hidden if !self.declare => hidden.push(name),
                EntityState::NotConfigurable | EntityState::Hidden => findings.push(problem(format!(
                    "the user {} may not configure {name}; allow it, or set RECADERO_DECLARE=false",
                    self.url.username()
                ))),
                EntityState::Missing => missing.push(name),
                EntityState::Different(text) => findings.push(problem(text)),
            }
        }
        if !hidden.is_empty() {
            let (user, names) = (self.url.username(), hidden.join(", "));
            let text = format!("the user {user} may not check {names}; run `recadero topology --check` as one who may");
            findings.push(Finding::new(Severity::Skipped, SUBJECT, text));
        }
        if !missing.is_empty() {
            let names = missing.join(", ");
            findings.push(match self.declare {
                true => Finding::new(Severity::Ok, SUBJECT, format!("{names}: will be declared by `recadero serve`")),
                false => problem(format!(
                    "missing: {names}; run `recadero topology` with a user that may configure, or set RECADERO_DECLARE=true"
                )),
            });
        } else if findings.is_empty() {
            findings.push(Finding::new(
                Severity::Ok,
                SUBJECT,
                "all exchanges and queues exist with the right settings",
            ));
        }
        findings
    }

    /// A finding for each permission that the roles need and the user lacks.
    async fn permissions(&self, topology: &Topology) -> Vec<Finding> {
        let Roles { router, api, notifier, .. } = self.roles;
        // Each exchange is compared with another one, so that a refusal shows which of them it is about.
        let writes = [
            (router, REJECTED, OUTCOMES, "rejected messages cannot be dead-lettered with their reason"),
            (notifier, OUTCOMES, REJECTED, "no outcomes are published"),
            (api, &topology.exchange, OUTCOMES, "events cannot be published over HTTP"),
        ];
        let mut findings = Vec::new();
        for (_, exchange, other, consequence) in writes.into_iter().filter(|(is_needed, ..)| *is_needed) {
            if self.may_not_write(exchange, other).await {
                findings.push(self.missing_permission("write to the exchange", exchange, consequence));
            }
        }
        let queues =
            (0..usize::from(topology.queues)).map(|index| (router, topology.queue(index), "no events are received"));
        let rejected = (api, REJECTED.to_owned(), "rejected messages cannot be listed");
        for (_, queue, consequence) in queues.chain([rejected]).filter(|(is_needed, ..)| *is_needed) {
            if self.may_not_read(&queue).await {
                findings.push(self.missing_permission("read from the queue", &queue, consequence));
            }
        }
        if findings.is_empty() {
            findings.push(Finding::new(Severity::Ok, SUBJECT, "the user has the permissions that the roles need"));
        }
        findings
    }

    fn missing_permission(&self, operation: &str, name: &str, consequence: &str) -> Finding {
        let (user, vhost) = (self.url.username(), self.url.vhost());
        problem(format!(
            "the user {user} may not {operation} {name}: {consequence}; grant it with `rabbitmqctl set_permissions -p \
             {vhost} {user}`"
        ))
    }

    async fn may_not_write(&self, exchange: &str, other: &str) -> bool {
        let unbind = with_channel(self.connection, async |channel| {
            let options = ExchangeUnbindOptions::default();
            let (exchange, other) = (exchange.into(), other.into());
            Ok(channel.exchange_unbind(exchange, other, NO_QUEUE.into(), options, FieldTable::default()).await?)
        });
        unbind.await.is_err_and(|error| error.is(Refusal::AccessRefused) && error.names_exchange(exchange))
    }

    async fn may_not_read(&self, queue: &str) -> bool {
        try_consuming(self.connection, queue).await.is_err_and(|error| error.is(Refusal::AccessRefused))
    }
}

/// During an alarm, RabbitMQ blocks a connection as soon as it publishes. The test message reaches no queue.
async fn alarm(link: &Link) -> Finding {
    let publish = async {
        let connection = link.connect().await?;
        // Without permission for the default exchange only the channel is closed, and the connection is blocked as well.
        let _ = with_channel(&connection, async |channel| {
            let properties = BasicProperties::default();
            channel.basic_publish("".into(), NO_QUEUE.into(), BasicPublishOptions::default(), b"", properties).await?;
            let _ = tokio::time::timeout(ALARM_WAIT, async {
                while !connection.status().blocked() {
                    tokio::time::sleep(ALARM_CHECK_INTERVAL).await;
                }
            })
            .await;
            Ok(())
        })
        .await;
        let is_blocked = connection.status().blocked();
        if !is_blocked {
            close_connection(&connection).await;
        }
        Ok::<_, BrokerError>(is_blocked)
    };
    match publish.await {
        Ok(false) => Finding::new(Severity::Ok, SUBJECT, "no memory or disk alarm"),
        Ok(true) => problem(
            "a memory or disk alarm blocks all publishers; free memory or disk space on the nodes (rabbitmqctl status \
             shows which)"
                .to_owned(),
        ),
        Err(error) => problem(error.to_string()),
    }
}
