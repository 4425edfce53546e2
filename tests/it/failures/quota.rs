//! The error quota, and the notices about it on `recadero.outcomes`.

mod on_virtual_time;

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::StreamExt;
use lapin::options::{BasicConsumeOptions, QueueBindOptions, QueueDeclareOptions};
use lapin::types::FieldTable;
use lapin::{Channel, Connection, Consumer};
use serde_json::{Value, json};

use crate::rig::rabbit::Rabbit;
use crate::rig::receiver::{Receiver, Response};
use crate::rig::until;
use crate::service::{Endpoint, Service, TIMEOUT};

/// How long tests wait for further messages after the last one that they expect.
const SETTLE_TIME: Duration = Duration::from_millis(400);

/// A consumer of messages that are published on `recadero.outcomes` from now on.
pub struct Outcomes {
    _connection: Connection,
    _channel: Channel,
    consumer: Consumer,
}

impl Outcomes {
    /// All of them, other than those about the audit log.
    async fn bind(rabbit: &Rabbit) -> Self {
        Self::bind_to(rabbit, &["endpoint.*", "event.*"]).await
    }

    pub async fn bind_to(rabbit: &Rabbit, routing_keys: &[&str]) -> Self {
        let connection = rabbit.connection().await;
        let channel = connection.create_channel().await.unwrap();
        let (exclusive, none) = (QueueDeclareOptions { exclusive: true, ..Default::default() }, FieldTable::default);
        let queue = channel.queue_declare("".into(), exclusive, none()).await.unwrap().name().clone();
        for key in routing_keys {
            let (key, bind) = ((*key).into(), QueueBindOptions::default());
            channel.queue_bind(queue.clone(), "recadero.outcomes".into(), key, bind, none()).await.unwrap();
        }
        let options = BasicConsumeOptions { no_ack: true, ..Default::default() };
        let consumer = channel.basic_consume(queue, "".into(), options, none()).await.unwrap();
        Self { _connection: connection, _channel: channel, consumer }
    }

    /// Returns the `message_id` and body of all messages up to the one for which `is_last` is true, and of those that
    /// follow shortly.
    pub async fn until(&mut self, mut is_last: impl FnMut(&Value) -> bool) -> Vec<(String, Value)> {
        let (mut messages, mut limit) = (Vec::new(), TIMEOUT);
        while let Ok(Some(message)) = tokio::time::timeout(limit, self.consumer.next()).await {
            let message = message.unwrap();
            let body: Value = serde_json::from_slice(&message.data).unwrap();
            assert_eq!(body["type"], message.routing_key.as_str());
            if is_last(&body) {
                limit = SETTLE_TIME;
            }
            messages.push((message.properties.message_id().as_ref().expect("the message has an id").to_string(), body));
        }
        assert_eq!(limit, SETTLE_TIME, "the last message did not arrive: {messages:#?}");
        messages
    }
}

/// The bodies of the messages of one type.
fn with_type<'a>(messages: &'a [(String, Value)], wanted: &str) -> Vec<&'a Value> {
    messages.iter().map(|(_, body)| body).filter(|body| body["type"] == wanted).collect()
}

impl Service {
    async fn publish(&self, workspace: &str, ids: impl IntoIterator<Item = u32>) {
        for id in ids {
            self.publisher.event("message.sent", workspace, &id.to_string(), b"{}").await;
        }
    }

    async fn until_failures(&self, workspace: &str, count: u64) {
        until(&format!("there are {count} failures"), TIMEOUT, async || self.failures(workspace).await == count).await;
    }

    async fn status(&self, endpoint: &Endpoint) -> Value {
        self.get_endpoint(endpoint).await["status"].clone()
    }

    async fn until_disabled(&self, endpoint: &Endpoint) {
        self.until_endpoint(endpoint, "the endpoint is disabled", |shown| shown["status"] == "disabled").await;
    }
}

/// The event ids and attempt numbers of the requests to a path, starting with the request number `from`.
fn requests_since(receiver: &Receiver, path: &str, from: usize) -> Vec<(String, String)> {
    let value = |request: &crate::rig::receiver::Request, name: &str| request.header(name).unwrap().to_owned();
    let requests = receiver.requests_at(path);
    requests[from..].iter().map(|r| (value(r, "webhook-id"), value(r, "x-webhook-attempt"))).collect()
}

/// Two workspaces with one endpoint each, whose receiver fails. Each event has two attempts, so 15 events fail 30 times.
struct FailingEndpoints {
    service: Service,
    outcomes: Outcomes,
    receiver: Receiver,
    acme: Endpoint,
    globex: Endpoint,
}

impl FailingEndpoints {
    /// Returns when `acme` has 30 failures and `globex` has 20.
    async fn at_the_limit() -> Self {
        let service = Service::start(&[("RECADERO_RETRY_DELAYS", "5ms")]).await;
        let outcomes = Outcomes::bind(&service.rabbit).await;
        let receiver = Receiver::start(|_| Response::status(503)).await;
        let acme = service.connect("acme", &format!("{}/acme", receiver.url())).await;
        let globex = service.connect("globex", &format!("{}/globex", receiver.url())).await;
        service.publish("globex", 1..=10).await;
        service.until_failures("globex", 20).await;
        let fixture = Self { service, outcomes, receiver, acme, globex };
        fixture.fail_30_times(1).await;
        fixture
    }

    /// Publishes 15 events for `acme`, and waits until all are dropped.
    async fn fail_30_times(&self, first_id: u32) {
        self.receiver.respond_with(|_| Response::status(503));
        self.service.publish("acme", first_id..first_id + 15).await;
        self.service.until_failures("acme", 30).await;
        self.service.until_idle(&self.acme).await;
    }

    /// Publishes the events 16 to 19, and waits until the endpoint of `acme` is disabled.
    async fn exceed_the_quota(&self) {
        self.service.publish("acme", 16..=19).await;
        self.service.until_disabled(&self.acme).await;
    }

    /// Publishes the events 20 and 21, enables the endpoint, and waits until the backlog is delivered. Returns the
    /// response of the API.
    async fn repair_and_enable(&self) -> Value {
        self.receiver.respond_with(|_| Response::ok());
        self.service.publish("acme", 20..=21).await;
        let enabled = self.service.call_endpoint(&self.acme, "POST", "/enable", Value::Null).await;
        self.service.until_idle(&self.acme).await;
        enabled
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_31st_failure_disables_an_endpoint_and_30_do_not() {
    let fixture = FailingEndpoints::at_the_limit().await;
    let FailingEndpoints { service, receiver, acme, globex, .. } = &fixture;
    assert_eq!(service.status(acme).await, "enabled", "30 failures do not disable the endpoint");

    fixture.exceed_the_quota().await;
    service.until_endpoint(acme, "four events wait", |shown| shown["backlog"]["events"] == 4).await;
    assert_eq!(receiver.requests_at("/acme").len(), 31, "no attempt starts after the endpoint was disabled");
    let shown = service.get_endpoint(acme).await;
    assert_eq!((&shown["disabled"]["reason"], &shown["backlog"]["events"]), (&json!("quota"), &json!(4)), "{shown}");
    assert_eq!(service.failures("acme").await, 0, "the failures of the endpoint have left the window");
    assert_eq!((service.failures("globex").await, service.status(globex).await), (20, json!("enabled")));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn enabling_delivers_the_backlog_in_new_retry_cycles_and_resets_the_count() {
    let fixture = FailingEndpoints::at_the_limit().await;
    let FailingEndpoints { service, receiver, acme, globex, .. } = &fixture;
    fixture.exceed_the_quota().await;
    let enabled = fixture.repair_and_enable().await;
    assert_eq!((&enabled["status"], &enabled["disabled"]), (&json!("enabled"), &Value::Null));
    let delivered_after_enabling: Vec<_> = (1..=21).map(|id| (id.to_string(), "1".to_owned())).collect();
    assert_eq!(
        requests_since(receiver, "/acme", 31),
        delivered_after_enabling,
        "the dropped and the waiting events are delivered in order, each in a new retry cycle"
    );

    fixture.fail_30_times(31).await;
    assert_eq!(service.status(acme).await, "enabled", "enabling resets the count");
    assert_eq!(service.status(globex).await, "enabled");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn each_warning_change_of_status_and_dropped_event_is_published_once() {
    let mut fixture = FailingEndpoints::at_the_limit().await;
    fixture.exceed_the_quota().await;
    fixture.repair_and_enable().await;
    fixture.fail_30_times(31).await;

    let messages = fixture.outcomes.until(|body| body["event"] == "45").await;
    let unique: BTreeSet<_> = messages.iter().map(|(id, _)| id).collect();
    assert_eq!(unique.len(), messages.len(), "each message is published once: {messages:#?}");
    for (_, body) in &messages {
        assert!(body["at"].as_str().unwrap().ends_with('Z'), "{body}");
    }
    let of_acme: Vec<_> = messages.iter().filter(|(_, body)| body["workspace"] == "acme").cloned().collect();
    assert!(of_acme.iter().all(|(_, body)| body["endpoint"] == fixture.acme.id.as_str()), "{of_acme:#?}");
    let disabled = with_type(&messages, "endpoint.disabled");
    assert_eq!(disabled.len(), 1, "the endpoint is disabled once: {messages:#?}");
    assert_eq!((&disabled[0]["workspace"], &disabled[0]["reason"]), (&json!("acme"), &json!("quota")));
    let enabled = with_type(&messages, "endpoint.enabled");
    assert_eq!((enabled.len(), &enabled[0]["workspace"]), (1, &json!("acme")));
    let warnings: Vec<_> = with_type(&of_acme, "endpoint.warning").iter().map(|body| &body["reason"]).collect();
    assert_eq!(warnings, ["dropped", "quota"], "one of the first drop, and one per window beyond half of the quota");
    let dropped: Vec<_> =
        with_type(&of_acme, "event.dropped").iter().map(|body| (&body["event"], &body["reason"])).collect();
    let mut dropped: Vec<u32> = dropped
        .iter()
        .map(|(event, reason)| {
            assert_eq!(*reason, "retries");
            event.as_str().unwrap().parse().unwrap()
        })
        .collect();
    dropped.sort_unstable();
    assert_eq!(dropped, (1..=15).chain(31..=45).collect::<Vec<_>>());
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn failures_of_all_endpoints_and_processes_count_together() {
    let delays = ("RECADERO_RETRY_DELAYS", "5ms");
    let service = Service::start(&[delays, ("RECADERO_ROLES", "router,api,notifier")]).await;
    let mut outcomes = Outcomes::bind(&service.rabbit).await;
    let receiver = Receiver::start(|_| Response::status(503)).await;
    let mut endpoints = Vec::new();
    for event_type in ["message.sent", "message.received", "comment.created"] {
        let body =
            json!({"url": format!("{}/{event_type}", receiver.url()), "events": [event_type, "contact.created"]});
        endpoints.push(service.connect_with("acme", body).await);
    }
    let publish = async |event_type: &str, id: u32| {
        service.publisher.event(event_type, "acme", &id.to_string(), b"{}").await;
    };
    let deliverer = [delays, ("RECADERO_ROLES", "deliverer")];

    let mut first = service.start_another(&deliverer).await;
    for id in 1..=3 {
        publish("contact.created", id).await;
    }
    service.until_failures("acme", 18).await;
    assert_eq!(first.term(TIMEOUT).await, 0);
    let second = service.start_another(&deliverer).await;
    for id in 4..=5 {
        publish("contact.created", id).await;
    }
    service.until_failures("acme", 30).await;
    for endpoint in &endpoints {
        service.until_idle(endpoint).await;
        assert_eq!(service.status(endpoint).await, "enabled", "30 failures do not disable the endpoint");
    }

    publish("message.received", 6).await;
    service.until_disabled(&endpoints[1]).await;
    let messages = outcomes.until(|body| body["type"] == "endpoint.disabled").await;
    assert_eq!(receiver.count(), 31, "the 31st failure disables the endpoint");
    let status = [service.status(&endpoints[0]).await, service.status(&endpoints[2]).await];
    assert_eq!(status, ["enabled", "enabled"], "only the endpoint that failed is disabled");
    assert_eq!(service.failures("acme").await, 20, "the failures of the other two endpoints remain");
    let disabled = with_type(&messages, "endpoint.disabled");
    assert_eq!((disabled.len(), &disabled[0]["endpoint"]), (1, &json!(endpoints[1].id)), "{messages:#?}");
    drop(second);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn failures_older_than_the_window_do_not_count() {
    let window = Duration::from_secs(8);
    let service = Service::start(&[
        ("RECADERO_RETRY_DELAYS", "5ms"),
        ("RECADERO_QUOTA_LIMIT", "4"),
        ("RECADERO_QUOTA_WINDOW", "8s"),
    ])
    .await;
    let receiver = Receiver::start(|_| Response::status(503)).await;
    let endpoint = service.connect("acme", &receiver.url()).await;
    for round in 0..2 {
        service.publish("acme", [2 * round, 2 * round + 1]).await;
        service.until_failures("acme", 4).await;
        until("the window is empty", window + TIMEOUT, async || service.failures("acme").await == 0).await;
        assert_eq!(service.status(&endpoint).await, "enabled");
    }
    service.publish("acme", 10..=12).await;
    service.until_disabled(&endpoint).await;
    let requests = receiver.requests();
    assert_eq!(requests.len(), 4 + 4 + 5);
    assert!(
        requests[4].at - requests[3].at > window - SETTLE_TIME,
        "the failures stayed in the window until they expired"
    );
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn enabling_can_discard_the_backlog() {
    let service = Service::start(&[]).await;
    let mut outcomes = Outcomes::bind(&service.rabbit).await;
    let receiver = Receiver::ok().await;
    let endpoint = service.connect("acme", &receiver.url()).await;
    let disabled = service.call_endpoint(&endpoint, "POST", "/disable", Value::Null).await;
    assert_eq!(disabled["disabled"]["reason"], "manual");
    service.publish("acme", 1..=5).await;
    service.until_endpoint(&endpoint, "all events are in the backlog", |shown| shown["backlog"]["events"] == 5).await;
    let enabled = service.call_endpoint(&endpoint, "POST", "/enable", json!({"backlog": "discard"})).await;
    assert_eq!((&enabled["status"], &enabled["backlog"]["events"]), (&json!("enabled"), &json!(0)));
    service.publish("acme", [6]).await;
    receiver.wait_for(1, TIMEOUT).await;
    service.until_idle(&endpoint).await;
    assert_eq!(requests_since(&receiver, "/", 0), [("6".to_owned(), "1".to_owned())]);
    let dropped = service.call_endpoint(&endpoint, "GET", "/dropped", Value::Null).await;
    let dropped: Vec<_> =
        dropped["data"].as_array().unwrap().iter().map(|row| (&row["event_id"], &row["reason"])).collect();
    let discarded = &json!("discarded");
    let ids = ["1", "2", "3", "4", "5"].map(|id| json!(id));
    let mut expected: Vec<_> = ids.iter().map(|id| (id, discarded)).collect();
    if dropped.first() != expected.first() {
        expected.reverse();
    }
    assert_eq!(dropped, expected);
    let messages = outcomes.until(|body| body["type"] == "endpoint.enabled").await;
    let types: Vec<_> =
        messages.iter().map(|(_, body)| (body["type"].as_str().unwrap(), body["reason"].as_str().unwrap())).collect();
    assert_eq!(types, [("endpoint.disabled", "manual"), ("endpoint.enabled", "manual")]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn every_entry_of_the_audit_log_is_published() {
    let service = Service::start(&[("RECADERO_RETRY_DELAYS", "5ms"), ("RECADERO_QUOTA_LIMIT", "1")]).await;
    let mut outcomes = Outcomes::bind_to(&service.rabbit, &["audit.*"]).await;
    let receiver = Receiver::start(|_| Response::status(503)).await;
    let endpoint = service.connect("acme", &receiver.url()).await;
    service.publish("acme", [1]).await;
    service.until_disabled(&endpoint).await;
    let mut messages = outcomes.until(|body| body["type"] == "audit.endpoint_disabled").await;
    let (id, disabled) = messages.pop().unwrap();
    let actor = json!({"kind": "quota", "console": false});
    assert_eq!((&disabled["actor"], &disabled["endpoint"]), (&actor, &json!(endpoint.id)), "{disabled}");
    assert_eq!((&disabled["workspace"], id), (&json!("acme"), format!("audit-{}", disabled["id"].as_str().unwrap())));
    assert!(with_type(&messages, "audit.endpoint_created")[0]["actor"]["kind"] == "admin", "{messages:#?}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn notices_about_an_endpoint_are_published_in_the_order_they_were_recorded() {
    let service = Service::start(&[]).await;
    let mut outcomes = Outcomes::bind(&service.rabbit).await;
    let receiver = Receiver::ok().await;
    let endpoint = service.connect("acme", &receiver.url()).await;
    // There are more notices than the notifier sends in one step, and their numbers have one and two digits.
    let mut recorded = Vec::new();
    for round in 0..12 {
        service.call_endpoint(&endpoint, "POST", "/disable", Value::Null).await;
        service.call_endpoint(&endpoint, "POST", "/enable", Value::Null).await;
        recorded.push(format!("disabled-{}-{}", endpoint.id, 2 * round + 1));
        recorded.push(format!("enabled-{}-{}", endpoint.id, 2 * round + 2));
    }
    let mut count = 0;
    let messages = outcomes
        .until(|_| {
            count += 1;
            count == recorded.len()
        })
        .await;
    assert_eq!(messages.into_iter().map(|(id, _)| id).collect::<Vec<_>>(), recorded);
}
