//! Sources: the messages of foreign exchanges become events.

use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use lapin::options::ExchangeDeclareOptions;
use lapin::types::{AMQPValue, FieldTable};
use lapin::{BasicProperties, Channel, Confirmation, ExchangeKind};
use serde_json::{Value, json};
use tempfile::NamedTempFile;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use crate::rig::cluster::Cluster;
use crate::rig::publish::{EXCHANGE, Publisher, headers};
use crate::rig::rabbit::Rabbit;
use crate::rig::recadero::{ADMIN_TOKEN, Process, run};
use crate::rig::receiver::{Receiver, Response};
use crate::rig::redis::{Options, Redis};
use crate::rig::{node, until};
use crate::service::{Service, TIMEOUT, metric};

const EXAMPLE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/docs/examples/sources.yaml");
const GUIDE: &str = include_str!("../../../docs/guides/sources.md");
const FILE: &str = "RECADERO_SOURCES_FILE";
const TYPES: (&str, &str) = ("RECADERO_EXTRA_EVENT_TYPES", "billing.paid,order.placed,order.paid");
const DOMAIN: &str = "domain.events";
const EXCHANGES: [&str; 3] = [DOMAIN, "cloud.events", "nest.events"];
const MISSING: &str = "recadero_topology_missing";

pub fn file(text: &str) -> NamedTempFile {
    let file = NamedTempFile::new().unwrap();
    std::fs::write(&file, text).unwrap();
    file
}

pub fn path(file: &NamedTempFile) -> &str {
    file.path().to_str().unwrap()
}

/// A file with one source that takes all messages of [`DOMAIN`], gives them random ids, and has these fields besides.
fn source(fields: &str) -> NamedTempFile {
    source_with_only(&format!("keys: ['#'], event_id: random, {fields}"))
}

fn source_with_only(fields: &str) -> NamedTempFile {
    file(&format!("sources: [{{exchange: {DOMAIN}, event_type: {{routing_key: true}}, {fields}}}]"))
}

async fn channel(rabbit: &Rabbit) -> Channel {
    rabbit.connection().await.create_channel().await.unwrap()
}

async fn declare(rabbit: &Rabbit, exchange: &str, kind: ExchangeKind) {
    let durable = ExchangeDeclareOptions { durable: true, ..Default::default() };
    channel(rabbit).await.exchange_declare(exchange.into(), kind, durable, FieldTable::default()).await.unwrap();
}

/// Starts the service when these topic exchanges exist.
async fn start(exchanges: &[&str], variables: &[(&str, &str)]) -> Service {
    let (redis, rabbit) = tokio::join!(Redis::start(Options::default()), Rabbit::shared());
    for exchange in exchanges {
        declare(&rabbit, exchange, ExchangeKind::Topic).await;
    }
    let redis_url = redis.url();
    let servers = [("RECADERO_REDIS_URL", redis_url.as_str()), ("RECADERO_AMQP_URL", rabbit.url()), TYPES];
    let process = Process::serve(&[&servers[..], variables].concat()).await;
    Service { process, publisher: Publisher::connect(rabbit.url()).await, redis, rabbit }
}

fn of_customer(customer: &str, id: &str) -> BasicProperties {
    headers(&[("customer", AMQPValue::LongString(customer.into()))]).with_message_id(id.into())
}

fn envelope(payload: &str) -> Vec<u8> {
    format!(r#"{{"tenant": {{"id": 7}}, "data": {payload}, "secret": "internal"}}"#).into_bytes()
}

/// The id, the type and the body of the first deliveries.
async fn delivered(receiver: &Receiver, count: usize) -> Vec<[String; 3]> {
    let requests = receiver.wait_for(count, TIMEOUT).await;
    let parts = |request: &crate::rig::receiver::Request| {
        [request.header("webhook-id").unwrap(), request.header("x-webhook-event").unwrap(), request.text()]
            .map(String::from)
    };
    requests.iter().map(|request| parts(request)).collect()
}

async fn until_rejected(service: &Service, count: usize) -> Vec<Value> {
    let list = async || service.call("GET", "/v1/rejected", Value::Null).await["data"].as_array().unwrap().clone();
    until("the messages are rejected", TIMEOUT, async || list().await.len() == count).await;
    list().await
}

/// Publishes a message until a queue takes it.
async fn until_routed(service: &Service, key: &str, id: &str) {
    until(&format!("a queue takes {id}"), TIMEOUT, async || {
        let confirmation = service.publisher.try_message(DOMAIN, key, of_customer("c", id), &envelope("{}")).await;
        confirmation.unwrap() == Confirmation::Ack(None)
    })
    .await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_sample_the_test_event_and_the_delivery_of_a_source_have_one_shape() {
    let strict = json!({"properties": {"total": {}}, "additionalProperties": false});
    let entries = json!([
        {"event_type": "billing.paid", "names": "Paid", "sample": {"total": 1}, "schema": strict},
        {"event_type": "billing.booked", "names": "Booked", "sample": {"event_id": "e-1", "event_type": "concert"}},
        {"event_type": "billing.sent", "names": "Sent", "sample": {"total": 2}},
    ]);
    let types = file(&json!({"event_types": entries}).to_string());
    let variables = [(FILE, EXAMPLE), ("RECADERO_EVENT_TYPES_FILE", path(&types))];
    let service = start(&EXCHANGES, &variables).await;
    let receiver = Receiver::ok().await;
    let endpoint = service.connect("7", &receiver.url()).await;
    let listed = service.call("GET", "/v1/event-types", Value::Null).await;
    let document: Value = serde_json::from_str(&run(&["openapi"], &variables).await.1).unwrap();
    for (number, entry) in entries.as_array().unwrap().iter().enumerate() {
        let (event_type, sample) = (entry["event_type"].as_str().unwrap(), &entry["sample"]);
        let row = listed["data"].as_array().unwrap().iter().find(|row| row["event_type"] == event_type).unwrap();
        let content = &document["webhooks"][event_type]["post"]["requestBody"]["content"]["application/json"];
        assert_eq!([&row["sample"], &content["example"]], [sample; 2]);
        service.call_endpoint(&endpoint, "POST", "/test", json!({"event_type": event_type})).await;
        let payload = sample.to_string();
        service.publisher.message(DOMAIN, event_type, of_customer("c", event_type), &envelope(&payload)).await;
        let requests = delivered(&receiver, 2 * number + 2).await;
        assert_eq!([&requests[2 * number][2], &requests[2 * number + 1][2]], [&payload; 2]);
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_payload_of_a_source_is_delivered_byte_for_byte_in_order_and_once() {
    let service = start(&EXCHANGES, &[(FILE, EXAMPLE)]).await;
    let receiver = Receiver::ok().await;
    service.connect("7", &receiver.url()).await;
    let payload = "{ \"z\": 1.50,\n  \"a\": \"\\u00e9\\/\" }";
    for id in ["first", "first", "second"] {
        service.publisher.message(DOMAIN, "billing.paid", of_customer("c", id), &envelope(payload)).await;
    }
    let unbound = service.publisher.try_message(DOMAIN, "order.paid", of_customer("c", "x"), &envelope("{}")).await;
    assert!(matches!(unbound.unwrap(), Confirmation::Ack(Some(_))), "only the keys of the source are bound");
    service.publisher.event("order.paid", "7", "own", b"{ }").await;
    let own = ["own", "order.paid", r#"{"event_type":"order.paid","event_id":"own"}"#];
    let expected = [["first", "billing.paid", payload], ["second", "billing.paid", payload], own];
    assert_eq!(delivered(&receiver, 3).await, expected);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn nestjs_and_the_cloudevents_sdk_publish_to_the_ready_mappings() {
    let service = start(&EXCHANGES, &[(FILE, EXAMPLE)]).await;
    let receiver = Receiver::ok().await;
    let endpoint = service.connect("7", &receiver.url()).await;
    let mut command = Command::new("node");
    command
        .arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/publishing/sources/publishers.js"))
        .arg(service.rabbit.url());
    let run = move || command.env("NODE_PATH", node::packages()).output().unwrap();
    let output = tokio::task::spawn_blocking(run).await.unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let expected = [
        ["nest-placed", "order.placed", r#"{"shopId":7,"eventId":"nest-placed","note":"añadido"}"#],
        ["nest-paid", "order.paid", r#"{"shopId":7,"eventId":"nest-paid","note":"añadido"}"#],
        ["cloud-1", "order.paid", r#"{"total":12.5}"#],
    ];
    assert_eq!(delivered(&receiver, 3).await, expected);
    service.until_idle(&endpoint).await;
    let of_subject = service.call_endpoint(&endpoint, "GET", "/attempts?contact_id=customer-9", Value::Null).await;
    assert_eq!((&of_subject["data"][0]["event_id"], &of_subject["data"][1]), (&json!("cloud-1"), &Value::Null));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_order_key_selects_the_lane_and_what_is_erased() {
    let service = start(&EXCHANGES, &[(FILE, EXAMPLE), ("RECADERO_RETRY_DELAYS", "1h")]).await;
    let receiver = Receiver::start(|request| Response::status(if request.text() == "[0]" { 500 } else { 200 })).await;
    let endpoint = service.connect_with("7", json!({"url": receiver.url(), "events": ["*"], "lanes": 64})).await;
    for (number, customer) in ["marta", "marta", "juan"].into_iter().enumerate() {
        let (properties, body) = (of_customer(customer, &format!("e{number}")), envelope(&format!("[{number}]")));
        service.publisher.message(DOMAIN, "billing.paid", properties, &body).await;
    }
    until("both lanes are attempted", TIMEOUT, async || service.attempts(&endpoint).await.len() == 2).await;
    let mut ids: Vec<_> = delivered(&receiver, 2).await.into_iter().map(|[id, ..]| id).collect();
    ids.sort();
    assert_eq!(ids, ["e0", "e2"], "only the events with the same key wait");
    assert_eq!(service.get_endpoint(&endpoint).await["backlog"]["events"], 2);
    service.call("DELETE", "/v1/workspaces/7/contacts/marta/data", Value::Null).await;
    service.until_idle(&endpoint).await;
    assert_eq!(receiver.count(), 2);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_rejected_message_names_the_pointer_and_replays_through_recaderos_own_exchange() {
    let wrong = source("workspace: {body: /tenant/id}, payload: {body: /dada}");
    let mut service = start(&[DOMAIN], &[(FILE, path(&wrong))]).await;
    let receiver = Receiver::ok().await;
    service.connect("7", &receiver.url()).await;
    let channel = channel(&service.rabbit).await;
    for (queue, exchange) in [("theirs", DOMAIN), ("ours", EXCHANGE)] {
        let durable = lapin::options::QueueDeclareOptions { durable: true, ..Default::default() };
        channel.queue_declare(queue.into(), durable, FieldTable::default()).await.unwrap();
        channel
            .queue_bind(queue.into(), exchange.into(), "#".into(), Default::default(), FieldTable::default())
            .await
            .unwrap();
    }
    let posing = headers(&[("recadero-source", AMQPValue::LongString("other".into()))]);
    service.publisher.message(DOMAIN, "billing.paid", posing, &envelope("[1]")).await;
    let rejected = until_rejected(&service, 1).await.remove(0);
    assert_eq!((&rejected["reason"], &rejected["workspace"]), (&json!("missing_payload"), &json!("7")));
    assert_eq!(rejected["detail"], "source domain.events: payload: /dada in the body is missing");

    // RabbitMQ moves an expired message itself, without Recadero's headers.
    service.process.term(TIMEOUT).await;
    service.publisher.message(DOMAIN, "billing.paid", headers(&[]).with_expiration("1".into()), &envelope("[2]")).await;
    let right = source("workspace: {body: /tenant/id}, payload: {body: /data}");
    until("the message has expired", TIMEOUT, async || {
        let (_, listed) = run(&["rejected", "list"], &[("RECADERO_AMQP_URL", service.rabbit.url())]).await;
        listed.contains("expired")
    })
    .await;
    service.process = service.start_another(&[(FILE, path(&right)), TYPES]).await;
    assert_eq!(service.call("POST", "/v1/rejected/replay", json!({})).await["replayed"], 2);
    let [[first_id, _, first], [second_id, _, second]] = &delivered(&receiver, 2).await[..] else { panic!() };
    assert_eq!([first, second], ["[1]", "[2]"]);
    assert!(first_id.starts_with("evt_") && first_id != second_id, "ids are generated");
    for _ in 0..2 {
        let replayed = channel.basic_get("ours".into(), Default::default()).await.unwrap().unwrap();
        let source = replayed.properties.headers().clone().unwrap().inner()["recadero-source"].clone();
        assert_eq!(source, AMQPValue::LongString(DOMAIN.into()));
    }
    assert!(channel.basic_get("ours".into(), Default::default()).await.unwrap().is_none(), "only the replays");
    let mut theirs = 0;
    while let Some(message) = channel.basic_get("theirs".into(), Default::default()).await.unwrap() {
        theirs += usize::from(message.data == envelope("[1]"));
    }
    assert_eq!(theirs, 1, "the other consumers of the foreign exchange get no replay");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_missing_exchange_is_reported_stops_no_other_source_and_is_bound_when_it_appears() {
    let service = start(&EXCHANGES[1..], &[(FILE, EXAMPLE)]).await;
    let receiver = Receiver::ok().await;
    service.connect("7", &receiver.url()).await;
    let body = br#"{"pattern":"order.paid","data":{"shopId":7,"eventId":"other"}}"#;
    service.publisher.message("nest.events", "order.paid", headers(&[]), body).await;
    receiver.wait_for(1, TIMEOUT).await;
    until("it is reported", TIMEOUT, async || metric(&service.process, MISSING).await == 1.0).await;
    let is_logged = async || service.process.log().contains("the exchange domain.events of a source does not exist");
    until("it is logged", TIMEOUT, is_logged).await;

    // RabbitMQ would refuse this if Recadero had declared the exchange as one of topics.
    declare(&service.rabbit, DOMAIN, ExchangeKind::Fanout).await;
    until_routed(&service, "order.placed", "appeared").await;
    until("it is not reported", TIMEOUT, async || metric(&service.process, MISSING).await == 0.0).await;
    receiver.wait_for(2, TIMEOUT).await;
    let channel = channel(&service.rabbit).await;
    channel.exchange_delete(DOMAIN.into(), Default::default()).await.unwrap();
    declare(&service.rabbit, DOMAIN, ExchangeKind::Topic).await;
    until_routed(&service, "billing.paid", "replaced").await;
    receiver.wait_for(3, TIMEOUT).await;
    channel.queue_delete("recadero.events.0".into(), Default::default()).await.unwrap();
    until_routed(&service, "billing.paid", "restored").await;
    let ids: Vec<_> = delivered(&receiver, 4).await.into_iter().map(|[id, ..]| id).collect();
    assert_eq!(ids, ["other", "appeared", "replaced", "restored"]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn with_several_queues_the_header_chooses_the_queue_and_any_other_workspace_is_refused() {
    let queues = ("RECADERO_AMQP_QUEUES", "3");
    let (status, output) = run(&["serve"], &[(FILE, EXAMPLE), queues, ("RECADERO_ADMIN_TOKENS", ADMIN_TOKEN)]).await;
    assert!(status == 2 && output.contains("line 5 ") && output.contains("{header: workspace_id}"), "{output}");

    let sources = source("workspace: {header: workspace_id}");
    let service = start(&[DOMAIN], &[(FILE, path(&sources)), queues]).await;
    let receiver = Receiver::ok().await;
    let workspaces = ["a", "b", "c", "d", "e", "f"];
    for workspace in workspaces {
        service.connect(workspace, &format!("{}/{workspace}", receiver.url())).await;
    }
    let bodies: Vec<_> = (0..10).map(|number| format!(" {{\"n\": {number}}}\n")).collect();
    let messages = bodies.iter().flat_map(|body| {
        workspaces.map(|name| (headers(&[("workspace_id", AMQPValue::LongString(name.into()))]), body.clone()))
    });
    service.publisher.all(DOMAIN, "billing.paid", messages.collect()).await;
    let requests = receiver.wait_for(60, TIMEOUT).await;
    for workspace in workspaces {
        let own = requests.iter().filter(|request| request.path.ends_with(workspace)).map(|request| request.text());
        assert_eq!(own.collect::<Vec<_>>(), bodies);
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn topology_binds_the_sources_and_doctor_only_reports_them() {
    let (redis, rabbit) = tokio::join!(Redis::start(Options::default()), Rabbit::shared());
    declare(&rabbit, DOMAIN, ExchangeKind::Topic).await;
    let publisher = Publisher::connect(rabbit.url()).await;
    let is_bound = async || {
        publisher.try_message(DOMAIN, "billing.paid", headers(&[]), b"{}").await.unwrap() == Confirmation::Ack(None)
    };
    let variables = [("RECADERO_AMQP_URL", rabbit.url()), (FILE, EXAMPLE)];
    let missing = "the exchange cloud.events of a source does not exist";
    assert_eq!(run(&["topology"], &variables[..1]).await.0, 0);
    let (status, output) = run(&["topology", "--check"], &variables).await;
    assert!(status == 1 && output.contains(missing), "{output}");

    let management = Receiver::start(|_| Response::status(404)).await;
    let (redis_url, name_server) = (redis.url(), crate::command_line::doctor::start_name_server());
    let others =
        [("RECADERO_REDIS_URL", &*redis_url), ("RECADERO_ROLES", "router"), ("RECADERO_NAME_SERVERS", &*name_server)];
    let (status, output) =
        run(&["doctor", "--management-url", &management.url()], &[&variables[..], &others].concat()).await;
    assert!(status == 1 && output.contains(missing), "{output}");
    assert!(output.contains("nothing is wrong with the exchange domain.events"), "{output}");
    assert!(!is_bound().await);

    let (status, output) = run(&["topology"], &variables).await;
    assert!(
        status == 0 && output.contains(missing) && output.contains("bindings of the exchange domain.events"),
        "{output}"
    );
    assert!(is_bound().await);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_permission_to_read_is_enough_and_a_full_queue_refuses_the_foreign_publisher() {
    let (redis, cluster) = tokio::join!(Redis::start(Options::default()), Cluster::start(1, &[]));
    let admin = cluster.nodes[0].url();
    declare(&cluster.nodes[0], DOMAIN, ExchangeKind::Topic).await;
    cluster.ctl(0, &["add_user", "ours", "secret"]).await;
    let own = r"^recadero\.";
    cluster.ctl(0, &["set_permissions", "ours", own, own, own]).await;
    let url = format!("amqp://ours:secret@127.0.0.1:{}/%2f", url::Url::parse(admin).unwrap().port().unwrap());
    let (redis_url, sources) = (redis.url(), source("workspace: {body: /tenant/id}"));
    let variables = [("RECADERO_REDIS_URL", &*redis_url), ("RECADERO_AMQP_URL", &*url), (FILE, path(&sources)), TYPES];
    let (process, publisher) = (Process::serve(&variables).await, Publisher::connect(admin).await);
    let mut service = Service { process, publisher, redis, rabbit: Rabbit::at(admin) };
    let receiver = Receiver::ok().await;
    service.connect("7", &receiver.url()).await;
    let advice = "the permissions to read it and to write to recadero.events.0";
    until("it is reported", TIMEOUT, async || service.process.log().contains(advice)).await;
    cluster.ctl(0, &["set_permissions", "ours", own, own, r"^recadero\.|^domain\.events$"]).await;
    until_routed(&service, "billing.paid", "permitted").await;
    receiver.wait_for(1, TIMEOUT).await;

    service.process.term(TIMEOUT).await;
    cluster
        .ctl(0, &["set_policy", "limit", r"^recadero\.events\.0$", r#"{"max-length":1}"#, "--apply-to", "queues"])
        .await;
    until("the publisher gets a negative confirm", TIMEOUT, async || {
        let confirmation = service.publisher.try_message(DOMAIN, "billing.paid", headers(&[]), &envelope("{}")).await;
        confirmation.unwrap().is_nack()
    })
    .await;
}

#[tokio::test]
async fn publish_check_shows_what_the_messages_of_the_guide_would_become() {
    let blocks = |language: &'static str| {
        let blocks = GUIDE.split("```").skip(1).step_by(2).map(|block| block.split_once('\n').unwrap());
        blocks.filter(move |(name, _)| *name == language).map(|(_, code)| code)
    };
    let check = async |sources: &str, messages: &str| {
        let (sources, messages) = (file(sources), file(messages));
        run(&["publish", "--check", "--file", path(&messages), "--sources-file", path(&sources)], &[TYPES]).await
    };
    let ready = "sources: [{exchange: cloud.events, keys: ['#'], format: cloudevents, workspace: {body: /tenant}}]";
    // The files that the guide's commands write. `foreign.rs` tests its sources for frameworks.
    let files = GUIDE.split("<<'END'\n").skip(1).map(|rest| rest.split_once("END\n").unwrap().0);
    let [own, messages] = files.collect::<Vec<_>>()[..] else { panic!("a snippet is not tested") };
    let (status, output) = check(own, messages).await;
    assert!(status == 1 && output.contains(blocks("text").next().unwrap()), "{output}");

    let (status, output) = check(ready, r#"{"id":"1","type":"order.paid","tenant":"acme","data":{"a": 1}}"#).await;
    assert!(status == 0 && output.contains("  workspace   acme\n") && output.contains("{\"a\": 1}\n"), "{output}");
    let (status, output) = check(own, r#"{"exchange":"typo","body":{}}"#).await;
    assert!(status == 1 && output.contains("line 1: no source has the exchange \"typo\""), "{output}");
    let (_, output) = check(own, r#"{"routing_key":"order.paid","body":{}}"#).await;
    assert!(output.contains("line 1: warning: no entry of keys matches \"order.paid\""), "{output}");
}

#[tokio::test]
async fn a_source_that_does_not_say_what_it_takes_is_refused() {
    for (fields, expected) in [
        ("event_id: random", "keys: is missing; customers get whatever the keys let in"),
        ("keys: ['#']", "event_id: is missing"),
    ] {
        let sources = source_with_only(&format!("workspace: {{body: /tenant/id}}, {fields}"));
        let (status, output) = run(&["openapi"], &[(FILE, path(&sources))]).await;
        assert!(status == 2 && output.contains("line 1 ") && output.contains(expected), "{output}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_source_can_pass_on_only_the_known_types_of_a_fanout_exchange_and_counts_the_others() {
    let sources = source("workspace: {body: /tenant/id}, payload: {body: /data}, unknown_types: ignore");
    let service = start(&[], &[(FILE, path(&sources)), ("RECADERO_PRESET", "general")]).await;
    let receiver = Receiver::ok().await;
    service.connect("7", &receiver.url()).await;
    declare(&service.rabbit, DOMAIN, ExchangeKind::Fanout).await;
    until_routed(&service, "user.password_reset_requested", "internal").await;
    until_routed(&service, "billing.paid", "known").await;
    service.publisher.event("cart.left", "7", "own", b"{}").await;
    let types: Vec<_> = delivered(&receiver, 2).await.into_iter().map(|[_, event_type, _]| event_type).collect();
    assert_eq!(types, ["billing.paid", "cart.left"], "the preset still accepts any type on Recadero's own exchange");
    until("it is counted", TIMEOUT, async || metric(&service.process, "recadero_events_ignored_total").await == 1.0)
        .await;
    until("the console names it", TIMEOUT, async || {
        crate::operations::roles::page_for_operators(&service.process).await.contains("user.password_reset_requested")
    })
    .await;
    until_rejected(&service, 0).await;
}

#[tokio::test]
async fn a_source_that_would_ignore_every_message_is_refused() {
    let sources = source_with_only("keys: ['#'], event_id: random, workspace: {header: w}, unknown_types: ignore");
    let (status, output) = run(&["serve"], &[(FILE, path(&sources)), ("RECADERO_PRESET", "general")]).await;
    assert!(status == 2 && output.contains("would discard every message"), "{output}");
}

#[tokio::test]
async fn publish_check_does_not_pass_without_samples_or_without_their_type() {
    let variables = [(FILE, EXAMPLE), ("RECADERO_UNKNOWN_EVENT_TYPES", "ignore")];
    let (status, output) = run(&["publish", "--check"], &variables).await;
    assert!(status == 1 && output.contains("--file"), "{output}");
    let (status, output) = run(&["publish", "--check", "--file", path(&file("{}"))], &variables).await;
    assert!(status == 1 && output.contains("rejected: missing_event_type"), "{output}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_thousand_keys_are_all_bound_and_then_only_a_few_at_a_time() {
    const KEYS: usize = 1024;
    let (redis, rabbit) = tokio::join!(Redis::start(Options::default()), Rabbit::shared());
    declare(&rabbit, DOMAIN, ExchangeKind::Topic).await;
    let keys: Vec<_> = (0..KEYS).map(|number| format!("counted.{number}")).collect();
    let sources =
        source_with_only(&format!("keys: [{}], event_id: random, workspace: {{header: customer}}", keys.join(", ")));
    let (url, bindings) = counting(rabbit.url(), b"counted.").await;
    let variables = [("RECADERO_REDIS_URL", &*redis.url()), ("RECADERO_AMQP_URL", &url), (FILE, path(&sources))];
    let process = Process::serve(&variables).await;
    crate::faults::installation::set_plan(&process, "acme").await;
    until("the source is bound", 3 * TIMEOUT, async || process.log().contains("source bound")).await;
    let at_first = bindings.load(Ordering::Relaxed);
    assert!(at_first >= KEYS, "{at_first}");
    let publisher = Publisher::connect(rabbit.url()).await;
    for key in &keys[KEYS - 2..] {
        publisher.message(DOMAIN, key, of_customer("acme", key), b"{}").await;
    }
    let arrived = async || metric(&process, "recadero_events_rejected_total{reason=\"unknown_event_type\"}").await;
    until("messages with the last keys arrive", TIMEOUT, async || arrived().await == 2.0).await;
    until("keys have their turn", TIMEOUT, async || bindings.load(Ordering::Relaxed) > at_first).await;
    tokio::time::sleep(Duration::from_secs(2)).await;
    let again = bindings.load(Ordering::Relaxed) - at_first;
    assert!(again < KEYS / 20, "{again} keys were bound again");
    assert_eq!(metric(&process, MISSING).await, 0.0);
}

/// Starts a proxy to RabbitMQ. Returns its URL, and how often clients have sent a text.
async fn counting(url: &str, text: &'static [u8]) -> (String, Arc<AtomicUsize>) {
    let mut url = url::Url::parse(url).unwrap();
    let (listener, server) = (TcpListener::bind("127.0.0.1:0").await.unwrap(), url.port().unwrap());
    url.set_port(Some(listener.local_addr().unwrap().port())).unwrap();
    let count = Arc::new(AtomicUsize::new(0));
    let counted = count.clone();
    tokio::spawn(async move {
        while let Ok((client, _)) = listener.accept().await {
            let counted = counted.clone();
            tokio::spawn(async move {
                let (mut from_client, mut to_client) = client.into_split();
                let (mut from_server, mut to_server) = TcpStream::connect(("127.0.0.1", server)).await?.into_split();
                tokio::spawn(async move { tokio::io::copy(&mut from_server, &mut to_client).await });
                let mut buffer = vec![0; 8192];
                while let length @ 1.. = from_client.read(&mut buffer).await? {
                    let found = buffer[..length].windows(text.len()).filter(|it| *it == text).count();
                    counted.fetch_add(found, Ordering::Relaxed);
                    to_server.write_all(&buffer[..length]).await?;
                }
                std::io::Result::Ok(())
            });
        }
    });
    (url.to_string(), count)
}
