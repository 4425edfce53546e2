//! An installation: the variables of its processes, its workspaces and endpoints, and its state.

use std::time::Instant;

use lapin::options::{BasicGetOptions, QueueBindOptions, QueueDeclareOptions};
use lapin::types::FieldTable;
use lapin::{Channel, Connection};
use recadero_core::ids::{Partition, WorkspaceId};
use serde_json::json;

use crate::rig::rabbit::Rabbit;
use crate::rig::recadero::{PARTITIONS, Process};
use crate::rig::receiver::Receiver;
use crate::rig::until;

use super::{TIMEOUT, ms};

/// An installation, defined by the variables that all of its processes have.
#[derive(Clone)]
pub struct Installation(Vec<(String, String)>);

impl Installation {
    /// The timeout is one second, so a lease lasts eleven. The error quota is high, so failures on a busy machine do
    /// not disable endpoints.
    pub fn new(redis: &str, amqp: &str) -> Self {
        Self(Vec::new())
            .with("RECADERO_REDIS_URL", redis)
            .with("RECADERO_AMQP_URL", amqp)
            .with("RECADERO_TIMEOUT", "1s")
            .with("RECADERO_RETRY_DELAYS", "1s,1s,1s")
            .with("RECADERO_QUOTA_LIMIT", "10000")
            .with("RECADERO_LOG", "info")
    }

    /// The same with the default durability, for a Redis with an append-only file or replicas.
    pub fn durable(redis: &str, amqp: &str) -> Self {
        Self::new(redis, amqp).with("RECADERO_DURABILITY", "auto")
    }

    /// For tests in which each of several processes must get work. With few partitions, one can own those of all workspaces.
    pub fn with_many_partitions(self) -> Self {
        self.with("RECADERO_PARTITIONS", "64")
    }

    /// Adds or replaces a variable.
    pub fn with(mut self, name: &str, value: &str) -> Self {
        self.0.retain(|(present, _)| present != name);
        self.0.push((name.into(), value.into()));
        self
    }

    /// The variables, as [`Process`] expects them.
    pub fn variables(&self) -> Vec<(&str, &str)> {
        self.0.iter().map(|(name, value)| (name.as_str(), value.as_str())).collect()
    }

    /// Starts `recadero serve`, and waits until it is ready.
    pub async fn serve(&self) -> Process {
        Process::serve(&self.variables()).await
    }
}

/// Creates one endpoint each in the workspaces `w0`, `w1`, …, with these numbers of lanes. They subscribe to all
/// events, and have the paths `/w0`, `/w1`, ….
pub async fn create_endpoints(process: &Process, receiver: &Receiver, lanes: &[u16]) {
    for (number, lanes) in lanes.iter().enumerate() {
        set_plan(process, &format!("w{number}")).await;
        let url = format!("{}/w{number}", receiver.url());
        create_endpoint(process, &format!("w{number}"), &url, *lanes).await;
    }
}

/// Sets a plan that includes webhooks.
pub async fn set_plan(process: &Process, workspace: &str) {
    let (status, body) =
        process.api("PUT", &format!("/v1/workspaces/{workspace}"), Some(&json!({"plan": "advanced"}))).await;
    assert!((200..300).contains(&status), "{status} {body}");
}

/// Creates an endpoint that subscribes to all events. Returns its id.
pub async fn create_endpoint(process: &Process, workspace: &str, url: &str, lanes: u16) -> String {
    let body = json!({"url": url, "events": ["*"], "lanes": lanes});
    let (status, body) = process.api("POST", &format!("/v1/workspaces/{workspace}/endpoints"), Some(&body)).await;
    assert_eq!(status, 201, "{body}");
    body["id"].as_str().unwrap().to_owned()
}

/// Waits until the backlogs of `w0`, `w1`, … are empty. After that, no more requests are sent.
pub async fn until_idle(process: &Process, tenants: usize) {
    for number in 0..tenants {
        until(&format!("the backlog of w{number} is empty"), TIMEOUT, async || backlog(process, number).await == 0)
            .await;
    }
}

/// The number of events in the backlog of a tenant's endpoint.
pub async fn backlog(process: &Process, tenant: usize) -> u64 {
    let (status, body) = process.api("GET", &format!("/v1/workspaces/w{tenant}/endpoints"), None).await;
    if status == 503 {
        return u64::MAX; // The store is unavailable, so the number is unknown.
    }
    assert_eq!(status, 200, "{body}");
    body["data"][0]["backlog"]["events"].as_u64().unwrap_or_else(|| panic!("{body}"))
}

/// The sum of all series of a metric whose labels contain `labels`, as in `metric(&process, "endpoints",
/// "status=\"enabled\"")`.
pub async fn metric(process: &Process, name: &str, labels: &str) -> f64 {
    let text = process.metrics().await;
    let prefix = format!("recadero_{name}");
    text.lines()
        .filter_map(|line| line.strip_prefix(&prefix))
        .filter(|rest| rest.starts_with(['{', ' ']) && rest.contains(labels))
        .filter_map(|rest| rest.rsplit(' ').next()?.parse::<f64>().ok())
        .sum()
}

/// A Redis key in the partition of a tenant.
pub fn key(tenant: usize, name: &str) -> String {
    let workspace = WorkspaceId::parse(&format!("w{tenant}")).unwrap();
    format!("recadero:{{p{:04}}}:{name}", Partition::of(&workspace, PARTITIONS.parse().unwrap()).0)
}

/// The number of successful attempts of a process.
pub async fn delivered(process: &Process) -> f64 {
    metric(process, "delivery_attempts_total", "outcome=\"delivered\"").await
}

/// A queue that is bound to `recadero.outcomes` with one routing key.
pub struct OutcomeQueue {
    _connection: Connection,
    channel: Channel,
}

impl OutcomeQueue {
    /// Binds the queue. It receives the messages that are published from now on.
    pub async fn bind(rabbit: &Rabbit, key: &str) -> Self {
        let connection = rabbit.connection().await;
        let channel = connection.create_channel().await.unwrap();
        let options = QueueDeclareOptions { exclusive: true, ..QueueDeclareOptions::default() };
        channel.queue_declare("outcomes".into(), options, FieldTable::default()).await.unwrap();
        let options = QueueBindOptions::default();
        let exchange = "recadero.outcomes".into();
        channel.queue_bind("outcomes".into(), exchange, key.into(), options, FieldTable::default()).await.unwrap();
        Self { _connection: connection, channel }
    }

    /// Waits until at least `count` messages have arrived, or for [`TIMEOUT`]. Returns all of them.
    pub async fn at_least(&self, count: usize) -> Vec<String> {
        let mut messages = Vec::new();
        let start = Instant::now();
        while messages.len() < count && start.elapsed() < TIMEOUT {
            tokio::time::sleep(ms(100)).await;
            messages.extend(self.all().await);
        }
        messages
    }

    /// Returns the messages that have arrived since the last call.
    pub async fn all(&self) -> Vec<String> {
        let mut messages = Vec::new();
        let options = BasicGetOptions { no_ack: true };
        while let Some(message) = self.channel.basic_get("outcomes".into(), options).await.unwrap() {
            messages.push(String::from_utf8(message.data.clone()).unwrap());
        }
        messages
    }
}

/// The queue for events.
pub const QUEUE: &str = "recadero.events.0";

/// The number of messages in a queue that no consumer has, or 0 if the queue does not exist.
pub async fn queue_depth(rabbit: &Rabbit, queue: &str) -> u32 {
    let connection = rabbit.connection().await;
    let channel = connection.create_channel().await.unwrap();
    let options = QueueDeclareOptions { passive: true, ..QueueDeclareOptions::default() };
    let declared = channel.queue_declare(queue.into(), options, FieldTable::default()).await;
    declared.map_or(0, |queue| queue.message_count())
}
