//! A complete service: `recadero serve` with Redis and RabbitMQ, the API and a publisher.

use serde_json::{Value, json};

use crate::rig::publish::Publisher;
use crate::rig::rabbit::Rabbit;
use crate::rig::recadero::Process;
use crate::rig::redis::{Options, Redis};
use crate::rig::until;

pub use crate::rig::TIMEOUT;

/// A running `recadero serve` with its own Redis and RabbitMQ.
pub struct Service {
    pub process: Process,
    pub publisher: Publisher,
    pub redis: Redis,
    pub rabbit: Rabbit,
}

/// An endpoint, as returned when it was created.
pub struct Endpoint {
    pub workspace: String,
    pub id: String,
    pub secret: String,
}

impl Service {
    /// Starts the servers and the process, with additional variables.
    pub async fn start(variables: &[(&str, &str)]) -> Self {
        Self::start_with(Options::default(), variables).await
    }

    /// Starts the servers, of which Redis has these options, and the process.
    pub async fn start_with(redis: Options, variables: &[(&str, &str)]) -> Self {
        let (redis, rabbit) = tokio::join!(Redis::start(redis), Rabbit::shared());
        // As in an installation that has had customers, events are taken from the start.
        redis.cli(&["HSET", "recadero:{p0000}:partition", "had_workspace", "1"]).await;
        let process = Process::serve(&with_servers(&redis, &rabbit, variables)).await;
        let publisher = Publisher::connect(rabbit.url()).await;
        Self { process, publisher, redis, rabbit }
    }

    /// Starts another process that uses the same servers.
    pub async fn start_another(&self, variables: &[(&str, &str)]) -> Process {
        Process::serve(&with_servers(&self.redis, &self.rabbit, variables)).await
    }

    /// Sets the Advanced plan for a workspace.
    pub async fn set_advanced_plan(&self, workspace: &str) {
        self.call("PUT", &format!("/v1/workspaces/{workspace}"), json!({"plan": "advanced"})).await;
    }

    /// Sets the Advanced plan, and creates an endpoint that subscribes to all events.
    pub async fn connect(&self, workspace: &str, url: &str) -> Endpoint {
        self.connect_with(workspace, json!({"url": url, "events": ["*"]})).await
    }

    /// Sets the Advanced plan, and creates an endpoint with this request body.
    pub async fn connect_with(&self, workspace: &str, body: Value) -> Endpoint {
        self.set_advanced_plan(workspace).await;
        let endpoint = self.call("POST", &format!("/v1/workspaces/{workspace}/endpoints"), body).await;
        let text = |name: &str| endpoint[name].as_str().unwrap().to_owned();
        Endpoint { workspace: workspace.to_owned(), id: text("id"), secret: text("secret") }
    }

    /// Calls the API and returns the response body. Panics if the call fails.
    pub async fn call(&self, method: &str, path: &str, body: Value) -> Value {
        let (status, response) = self.process.api(method, path, Some(&body).filter(|body| !body.is_null())).await;
        assert!((200..300).contains(&status), "{method} {path}: {status} {response}");
        response
    }

    /// Calls the API for an endpoint. `path` is relative to the endpoint.
    pub async fn call_endpoint(&self, endpoint: &Endpoint, method: &str, path: &str, body: Value) -> Value {
        self.call(method, &format!("{}{path}", endpoint.path()), body).await
    }

    /// The current state of an endpoint.
    pub async fn get_endpoint(&self, endpoint: &Endpoint) -> Value {
        self.call_endpoint(endpoint, "GET", "", Value::Null).await
    }

    /// The attempts in the log of an endpoint, oldest first.
    pub async fn attempts(&self, endpoint: &Endpoint) -> Vec<Value> {
        let page = self.call_endpoint(endpoint, "GET", "/attempts?limit=100", Value::Null).await;
        assert_eq!(page["next_cursor"], Value::Null);
        page["data"].as_array().unwrap().iter().rev().cloned().collect()
    }

    /// The number of failures in the error quota window of a workspace.
    pub async fn failures(&self, workspace: &str) -> u64 {
        let quota = self.call("GET", &format!("/v1/workspaces/{workspace}/quota"), Value::Null).await;
        quota["used"].as_u64().unwrap()
    }

    /// Waits until `condition` is true for the state of the endpoint.
    pub async fn until_endpoint(&self, endpoint: &Endpoint, what: &str, condition: impl Fn(&Value) -> bool) {
        until(what, TIMEOUT, async || condition(&self.get_endpoint(endpoint).await)).await;
    }

    /// Waits until the backlog of the endpoint is empty.
    pub async fn until_idle(&self, endpoint: &Endpoint) {
        self.until_endpoint(endpoint, "the backlog is empty", |shown| shown["backlog"]["events"] == 0).await;
    }
}

impl Endpoint {
    /// The path of the endpoint in the API.
    pub fn path(&self) -> String {
        format!("/v1/workspaces/{}/endpoints/{}", self.workspace, self.id)
    }
}

/// The value of one series of `/metrics`, such as `recadero_events_rejected_total{reason="reject_invalid_json"}`.
pub async fn metric(process: &Process, series: &str) -> f64 {
    let metrics = process.metrics().await;
    let line = metrics.lines().find_map(|line| line.strip_prefix(series)?.strip_prefix(' '));
    line.unwrap_or_else(|| panic!("no {series} in\n{metrics}")).parse().unwrap()
}

pub fn with_servers(redis: &Redis, rabbit: &Rabbit, variables: &[(&str, &str)]) -> Vec<(&'static str, &'static str)> {
    // The strings are leaked. They are short, and the test process ends soon.
    let leak = |text: &str| -> &'static str { Box::leak(text.to_owned().into_boxed_str()) };
    let servers = [("RECADERO_REDIS_URL", leak(&redis.url())), ("RECADERO_AMQP_URL", leak(rabbit.url()))];
    let others = variables.iter().map(|(name, value)| (leak(name), leak(value)));
    let durability = redis.has_aof().then_some(("RECADERO_DURABILITY", "auto"));
    servers.into_iter().chain(durability).chain(others).collect()
}
