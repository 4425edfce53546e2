//! Invalid messages and duplicates. Invalid messages are moved to `recadero.rejected`, and do not
//! affect other events.

use std::time::Duration;

use futures_util::StreamExt;
use lapin::options::{BasicAckOptions, BasicConsumeOptions};
use lapin::types::{AMQPValue, FieldTable};
use lapin::{BasicProperties, Connection, Consumer};
use serde_json::json;

use crate::rig::publish::{EXCHANGE, event, headers};
use crate::rig::rabbit::Rabbit;
use crate::rig::recadero::ADMIN_TOKEN;
use crate::rig::receiver::Receiver;
use crate::rig::until;
use crate::service::{Service, TIMEOUT, metric};

const MAX_BYTES: usize = 262_144;

/// A consumer of `recadero.rejected`.
pub struct Rejected {
    _connection: Connection,
    consumer: Consumer,
}

impl Rejected {
    pub async fn consume(rabbit: &Rabbit) -> Self {
        let connection = rabbit.connection().await;
        let channel = connection.create_channel().await.unwrap();
        let (options, none) = (BasicConsumeOptions::default(), FieldTable::default());
        let consumer = channel.basic_consume("recadero.rejected".into(), "".into(), options, none).await.unwrap();
        Self { _connection: connection, consumer }
    }

    /// Returns the next message as it was published, with the reason and the detail.
    pub async fn next(&mut self) -> (String, String, Message) {
        let next = tokio::time::timeout(TIMEOUT, self.consumer.next()).await.expect("a message is rejected");
        let message = next.unwrap().unwrap();
        message.ack(BasicAckOptions::default()).await.unwrap();
        let mut table = message.properties.headers().clone().unwrap().inner().clone();
        let mut header = |name: &str| table.remove(name).unwrap().as_long_string().unwrap().to_string();
        let (reason, detail) = (header("recadero-reason"), header("recadero-detail"));
        assert!(table.remove("recadero-rejected-at").is_some());
        let properties = message.properties.clone().with_headers(table.into());
        (reason, detail, (message.routing_key.to_string(), properties, message.data.clone()))
    }

    pub async fn assert_empty(&mut self) {
        let more = tokio::time::timeout(Duration::from_millis(300), self.consumer.next()).await;
        assert!(more.is_err(), "another message was rejected: {more:?}");
    }
}

/// The routing key, the properties and the body.
pub type Message = (String, BasicProperties, Vec<u8>);

fn text(text: &str) -> AMQPValue {
    AMQPValue::LongString(text.into())
}

/// JSON with this many nested levels.
fn nested(levels: usize) -> Vec<u8> {
    format!("{{\"a\":{}{}}}", "[".repeat(levels - 1), "]".repeat(levels - 1)).into_bytes()
}

/// A JSON object of this size.
fn of_size(bytes: usize) -> Vec<u8> {
    format!("{{\"a\":\"{}\"}}", "x".repeat(bytes - 8)).into_bytes()
}

fn invalid_messages() -> Vec<(&'static str, &'static str, BasicProperties, Vec<u8>)> {
    let sent = "message.sent";
    let valid = || event("acme", "1");
    let workspace = |value: AMQPValue| headers(&[("workspace_id", value)]).with_message_id("1".into());
    let no_id = || headers(&[("workspace_id", text("acme"))]);
    let too_long = "x".repeat(129);
    let bytes = |body: &str| body.as_bytes().to_vec();
    vec![
        ("too_large", sent, valid(), of_size(MAX_BYTES + 1)),
        // The first failed check determines the reason. This message is also not JSON, and has no headers.
        ("too_large", "no.such", BasicProperties::default(), vec![0; MAX_BYTES + 1]),
        ("not_json", sent, valid(), bytes("")),
        ("not_json", sent, valid(), bytes("{\"a\":1")),
        ("not_json", sent, valid(), bytes("{} {}")),
        ("not_json", sent, valid(), bytes("{'a':1}")),
        ("not_json", sent, valid(), bytes("\u{feff}\u{feff}{}")),
        ("not_json", sent, valid(), bytes("{\"a\":NaN}")),
        ("not_json", sent, valid(), b"{\"a\":\"\xff\"}".to_vec()),
        ("not_json", sent, valid(), b"{\"a\":\"\xed\xa0\x80\"}".to_vec()),
        ("not_json", sent, valid(), b"{\"a\":\"\0\"}".to_vec()),
        ("not_json", sent, valid(), b"{}\0".to_vec()),
        ("not_json", sent, valid(), bytes("{\"a\":1,\"a\":2}")),
        ("not_json", sent, valid(), bytes("{\"x\":[{\"a\":1,\"\\u0061\":2}]}")),
        ("not_json", sent, valid(), nested(129)),
        ("not_json", sent, valid(), bytes(&"[".repeat(200_000))),
        ("not_an_object", sent, valid(), bytes("[{}]")),
        ("not_an_object", sent, valid(), bytes("null")),
        ("missing_workspace_id", sent, BasicProperties::default(), bytes("{}")),
        ("missing_workspace_id", sent, headers(&[]).with_message_id("1".into()), bytes("{}")),
        ("invalid_workspace_id", sent, workspace(text("a b")), bytes("{}")),
        ("invalid_workspace_id", sent, workspace(text("")), bytes("{}")),
        ("invalid_workspace_id", sent, workspace(text(&too_long)), bytes("{}")),
        ("invalid_workspace_id", sent, workspace(AMQPValue::Boolean(true)), bytes("{}")),
        ("missing_event_id", sent, no_id(), bytes("{}")),
        ("invalid_event_id", sent, event("acme", "a b"), bytes("{}")),
        ("invalid_event_id", sent, event("acme", &too_long), bytes("{}")),
        ("invalid_event_id", sent, no_id(), bytes("{\"event_id\":\"a b\"}")),
        ("invalid_event_id", sent, no_id(), bytes("{\"event_id\":7}")),
        ("event_type_mismatch", sent, valid(), bytes("{\"event_type\":\"message.received\"}")),
        ("unknown_event_type", "no.such", valid(), bytes("{}")),
        ("unknown_event_type", "", valid(), bytes("{}")),
    ]
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn invalid_messages_are_rejected_unchanged_and_valid_ones_are_delivered_in_order() {
    let service = Service::start(&[]).await;
    let receiver = Receiver::ok().await;
    service.connect("acme", &receiver.url()).await;
    let mut rejected = Rejected::consume(&service.rabbit).await;

    let mut expected = Vec::new();
    for (number, (reason, key, properties, body)) in invalid_messages().into_iter().enumerate() {
        service.publisher.event("message.sent", "acme", &format!("valid-{number}"), b"{}").await;
        // Properties that Recadero does not use are kept.
        let properties = match properties.headers() {
            None => properties,
            Some(_) => properties.with_content_type("text/x".into()).with_priority(3).with_timestamp(1_700_000_000),
        };
        service.publisher.message(EXCHANGE, key, properties.clone(), &body).await;
        expected.push((reason, (key.to_owned(), properties, body)));
    }
    let last = format!("valid-{}", expected.len());
    service.publisher.event("message.sent", "acme", &last, b"{}").await;

    for (number, (expected_reason, message)) in expected.iter().enumerate() {
        let (reason, detail, (key, properties, body)) = rejected.next().await;
        assert_eq!(reason, *expected_reason, "{number}: {detail}");
        assert!(!detail.is_empty() && !detail.contains(char::is_control), "{number}: {detail:?}");
        // If the message had no headers, the reason and the detail are the only ones.
        let published = match message.1.headers() {
            None => message.1.clone().with_headers(FieldTable::default()),
            Some(_) => message.1.clone(),
        };
        assert_eq!((&key, &properties), (&message.0, &published), "{number}: {reason}");
        assert!(body == message.2, "{number}: {reason}: the body has changed");
    }
    rejected.assert_empty().await;
    let count = expected.len() + 1;
    let requests = receiver.wait_for(count, TIMEOUT).await;
    let arrived: Vec<_> = requests.iter().map(|request| request.header("webhook-id").unwrap().to_owned()).collect();
    assert_eq!(arrived, (0..count).map(|number| format!("valid-{number}")).collect::<Vec<_>>());
    let count = metric(&service.process, "recadero_events_rejected_total{reason=\"not_json\"}").await;
    assert_eq!(count, expected.iter().filter(|(reason, _)| *reason == "not_json").count() as f64);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_unpaired_surrogate_is_delivered_and_shown_unchanged() {
    let service = Service::start(&[]).await;
    let receiver = Receiver::ok().await;
    let endpoint = service.connect("acme", &receiver.url()).await;
    let bodies = [
        r#"{"event_type":"message.received","event_id":"e1","text":"cut \ud83d"}"#,
        r#"{"event_type":"message.received","event_id":"e2","\uDE00\uD83D":["\uDBFF","😀"],"contact":{"id":"\ud83d"}}"#,
    ];
    for (id, body) in ["e1", "e2"].into_iter().zip(bodies) {
        service.publisher.event("message.received", "acme", id, body.as_bytes()).await;
    }
    let requests = receiver.wait_for(2, TIMEOUT).await;
    assert_eq!(requests.iter().map(|request| &request.body[..]).collect::<Vec<_>>(), bodies.map(str::as_bytes));
    // serde_json refuses unpaired surrogates, so the response is compared as text.
    let path = format!("{}{}/events/e2", service.process.http(), endpoint.path());
    let get = reqwest::Client::new().get(path).bearer_auth(ADMIN_TOKEN).send().await.unwrap();
    assert_eq!(get.status(), 200);
    let text = get.text().await.unwrap();
    assert!(text.contains(&format!("\"payload\":{}", bodies[1])), "{text}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_detail_of_not_json_names_the_cause() {
    let service = Service::start(&[]).await;
    let mut rejected = Rejected::consume(&service.rabbit).await;
    let gzip: &[u8] = b"\x1f\x8b\x08\0\0\0\0\0\0\x03";
    let plain = || event("acme", "1");
    let encoded = |encoding: &str| plain().with_content_encoding(encoding.into());
    for (properties, body, cause) in [
        (plain(), gzip, "the body is not valid gzip data"),
        (plain(), b"\x28\xb5\x2f\xfd", "invalid UTF-8 (byte B5) at byte 1"),
        (encoded("br"), b"\x0b\x02\x80", "content_encoding is br; publish the body uncompressed (invalid UTF-8"),
        (plain(), b"", "it is empty"),
        (plain(), b"{\"a\":NaN}", "JSON does not allow NaN at byte 5"),
        (plain(), b"{\"a\":1", "the body is cut off at byte 6"),
    ] {
        service.publisher.message(EXCHANGE, "message.sent", properties, body).await;
        let (reason, detail, _) = rejected.next().await;
        assert_eq!(reason, "not_json", "{detail}");
        assert!(detail.contains(cause), "{detail}: {cause}");
    }
}

/// AMQP sends all headers in one frame of limited size.
#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn large_headers_are_omitted_if_the_reason_does_not_fit() {
    let service = Service::start(&[]).await;
    let receiver = Receiver::ok().await;
    service.connect("acme", &receiver.url()).await;
    let mut rejected = Rejected::consume(&service.rabbit).await;
    for (bytes, stays) in [(130_000, true), (130_960, false)] {
        let large_headers = headers(&[("workspace_id", text("acme")), ("large", text(&"x".repeat(bytes)))]);
        service.publisher.message(EXCHANGE, "message.sent", large_headers.with_message_id("1".into()), b"{").await;
        let (reason, _, (_, properties, body)) = rejected.next().await;
        assert_eq!((reason.as_str(), &body[..]), ("not_json", &b"{"[..]));
        let headers = properties.headers().clone().unwrap();
        let (large_headers, omitted) = (headers.inner().get("large"), headers.inner().get("recadero-omitted"));
        assert_eq!((large_headers.is_some(), omitted.cloned()), (stays, (!stays).then(|| text("large"))));
        assert!(headers.inner().contains_key("workspace_id"));
    }
    service.publisher.event("message.sent", "acme", "2", b"{}").await;
    receiver.wait_for(1, TIMEOUT).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn messages_at_the_limits_are_delivered() {
    let service = Service::start(&[("RECADERO_EXTRA_EVENT_TYPES", "order.placed")]).await;
    let receiver = Receiver::ok().await;
    service.connect("acme", &receiver.url()).await;
    service.connect("42", &receiver.url()).await;
    let mut rejected = Rejected::consume(&service.rabbit).await;
    let number = |value: AMQPValue| headers(&[("workspace_id", value)]);
    let longest_id = "~".repeat(128);
    let publish = async |key: &str, properties: BasicProperties, body: &[u8]| {
        service.publisher.message(EXCHANGE, key, properties, body).await;
    };
    publish("message.sent", event("acme", "size"), &of_size(MAX_BYTES)).await;
    publish("message.sent", event("acme", "deep"), &nested(128)).await;
    publish("message.sent", event("acme", &longest_id), b"{}").await;
    publish("message.sent", event("acme", "nul"), b"{\"a\":\"\\u0000\"}").await;
    publish("order.placed", event("acme", "extra"), b"{}").await;
    receiver.wait_for(5, TIMEOUT).await;
    // A workspace id can be an integer of any size, and the event id can be only in the body.
    publish("message.sent", number(AMQPValue::LongLongInt(42)), b"{\"event_id\":\"i64\"}").await;
    publish("message.sent", number(AMQPValue::LongInt(42)), b"{\"event_id\":\"i32\"}").await;
    publish("message.sent", number(AMQPValue::ShortShortUInt(42)), b"{\"event_id\":\"u8\"}").await;
    publish("message.sent", number(text("42")), b"{\"event_id\":\"text\"}").await;
    let requests = receiver.wait_for(9, TIMEOUT).await;
    let arrived: Vec<_> = requests.iter().map(|request| request.header("webhook-id").unwrap()).collect();
    assert_eq!(arrived, ["size", "deep", &longest_id, "nul", "extra", "i64", "i32", "u8", "text"]);
    assert_eq!(requests[3].text(), "{\"a\":\"\\u0000\",\"event_type\":\"message.sent\",\"event_id\":\"nul\"}");
    rejected.assert_empty().await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_event_id_is_delivered_once_per_workspace() {
    let service = Service::start(&[]).await;
    let receiver = Receiver::ok().await;
    let acme = service.connect("acme", &format!("{}/acme", receiver.url())).await;
    let globex = service.connect("globex", &format!("{}/globex", receiver.url())).await;
    for (workspace, id, body) in [
        ("acme", "1", "{\"n\":1}"),
        ("acme", "1", "{\"n\":2}"),
        ("globex", "1", "{\"n\":3}"),
        ("acme", "2", "{\"n\":4}"),
        ("acme", "1", "{\"n\":5}"),
        ("acme", "3", "{\"n\":6}"),
    ] {
        service.publisher.event("message.sent", workspace, id, body.as_bytes()).await;
    }
    receiver.wait_for(4, TIMEOUT).await;
    service.until_idle(&acme).await;
    service.until_idle(&globex).await;
    let numbers = |path: &str| -> Vec<u64> {
        receiver.requests_at(path).iter().map(|request| request.json()["n"].as_u64().unwrap()).collect()
    };
    assert_eq!((numbers("/acme"), numbers("/globex")), (vec![1, 4, 6], vec![3]));
    assert_eq!(metric(&service.process, "recadero_events_rejected_total{reason=\"id_conflict\"}").await, 2.0);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn events_are_not_stored_while_the_plan_does_not_include_webhooks() {
    let service = Service::start(&[]).await;
    let receiver = Receiver::ok().await;
    let endpoint = service.connect("free", &receiver.url()).await;
    service.call("PUT", "/v1/workspaces/free", json!({"plan": "starter"})).await;
    assert_eq!(service.get_endpoint(&endpoint).await["status"], "paused");
    service.publisher.event("message.sent", "free", "1", b"{}").await;
    service.publisher.event("message.sent", "never-set", "1", b"{}").await;
    until("both events are acknowledged", TIMEOUT, async || {
        metric(&service.process, "recadero_events_unmatched_total").await == 2.0
    })
    .await;
    assert_eq!(service.get_endpoint(&endpoint).await["backlog"]["events"], 0);

    service.set_advanced_plan("free").await;
    service.publisher.event("message.sent", "free", "2", b"{}").await;
    receiver.wait_for(1, TIMEOUT).await;
    service.until_idle(&endpoint).await;
    let requests = receiver.requests();
    let ids: Vec<_> = requests.iter().map(|request| request.header("webhook-id").unwrap()).collect();
    assert_eq!(ids, ["2"], "events without a plan were not stored");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_event_that_the_store_refuses_is_rejected_as_store_error_and_the_others_are_delivered() {
    let service = Service::start(&[]).await;
    let receiver = Receiver::ok().await;
    let broken_endpoint = json!({"url": format!("{}/broken", receiver.url()), "events": ["comment.created"]});
    let broken_endpoint = service.connect_with("acme", broken_endpoint).await;
    let fine = json!({"url": format!("{}/fine", receiver.url()), "events": ["message.sent"]});
    service.connect_with("acme", fine).await;
    let mut rejected = Rejected::consume(&service.rabbit).await;

    // Replaces the queue of the endpoint's lane with a string, so scripts that use it fail. The key of the endpoint's
    // record contains the partition.
    let record = service.redis.cli(&["KEYS", &format!("recadero:*:endpoint:acme/{}", broken_endpoint.id)]).await;
    let record: Vec<String> = redis::from_redis_value(record).unwrap();
    let queue = record[0].replace(":endpoint:", ":queue:") + ".1.0";
    service.redis.cli(&["SET", &queue, "a string"]).await;

    let ids: Vec<_> = (0..20).map(|number| number.to_string()).collect();
    let key = |number: usize| if number % 5 == 2 { "comment.created" } else { "message.sent" };
    // All events are published at once, so they are appended in the same batches.
    let events = ids.iter().enumerate().map(|(number, id)| (key(number), "acme", id.as_str(), &b"{}"[..]));
    service.publisher.events(events).await;
    let mut refused_ids = Vec::new();
    for _ in 0..4 {
        let (reason, detail, (key, properties, body)) = rejected.next().await;
        assert_eq!(
            (reason.as_str(), key.as_str(), &body[..]),
            ("store_error", "comment.created", &b"{}"[..]),
            "{detail}"
        );
        assert!(!detail.is_empty() && !detail.contains(char::is_control), "{detail:?}");
        refused_ids.push(properties.message_id().as_ref().unwrap().to_string());
    }
    assert_eq!(refused_ids, ["2", "7", "12", "17"]);
    let requests = receiver.wait_for(16, TIMEOUT).await;
    let arrived: Vec<_> = requests.iter().map(|r| r.header("webhook-id").unwrap().parse::<u32>().unwrap()).collect();
    assert_eq!(arrived, (0..20).filter(|number| number % 5 != 2).collect::<Vec<_>>());
    rejected.assert_empty().await;
}
