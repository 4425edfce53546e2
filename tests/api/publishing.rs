//! Publishing events over HTTP, and rejected messages.

use bytes::Bytes;
use recadero_core::events::event::RejectReason;
use recadero_core::events::message::{FieldValue, Message, Tag};
use recadero_core::ids::{EventId, EventType, WorkspaceId};
use recadero_core::messaging::broker::Broker;
use recadero_core::messaging::publisher::{OutgoingMessage, Publisher};
use recadero_core::messaging::rejects::REJECTED_AT_HEADER;
use serde_json::{Value, json};

use crate::service::{EVENT_BYTES_MAX, EXCHANGE, Service, StoreKind};

promises! {
    published_events_reach_the_broker_unchanged,
    requests_with_the_same_idempotency_key_get_the_same_event_id,
    a_contact_in_the_query_travels_beside_the_body,
    invalid_events_are_refused,
    lone_surrogates_are_published_unchanged,
    publishing_returns_503_while_the_broker_is_unavailable,
    listing_rejected_messages_does_not_remove_them,
    one_or_all_rejected_messages_are_replayed,
}

const EVENTS: &str = "/v1/workspaces/acme/events";

/// Consumes all messages in the queue.
async fn consume_all(service: &Service) -> Vec<Message> {
    let (ready, _) = service.broker.depth();
    if ready == 0 {
        return Vec::new();
    }
    let mut subscription = service.broker.subscribe(0, 1000).await.unwrap();
    let messages = subscription.next(1000).await.unwrap();
    subscription.ack(Tag(u64::MAX)).await.unwrap();
    messages
}

async fn published_events_reach_the_broker_unchanged(kind: StoreKind) {
    let service = Service::start(kind).await;
    let body = r#"{"event_type": "message.sent", "event_id": "e-1", "n": 1.50, "contact": {"id": 7}}"#;
    let trace = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
    let response = service.send_with("POST", EVENTS, &format!("traceparent: {trace}\r\n"), body).await;
    assert_eq!((response.status, response.body), (202, json!({"event_id": "e-1"})));
    let messages = consume_all(&service).await;
    let [message] = &messages[..] else { panic!("{messages:?}") };
    assert_eq!((message.routing_key.as_str(), &message.body[..]), ("message.sent", body.as_bytes()));
    assert_eq!(message.properties.message_id.as_deref(), Some("e-1"));
    assert_eq!(message.properties.delivery_mode, Some(2), "persistent");
    let text = |name: &str| message.properties.headers[name].as_text().unwrap().to_owned();
    assert_eq!((text("workspace_id"), text("traceparent")), ("acme".to_owned(), trace.to_owned()));
    // The plan does not matter, because publishers do not know it.
    assert_eq!(service.post("/v1/workspaces/free/events", body).await.status, 202);
}

async fn requests_with_the_same_idempotency_key_get_the_same_event_id(kind: StoreKind) {
    let service = Service::start(kind).await;
    let publish = async |path: &str, key: &str| {
        let response = service.send_with("POST", path, key, r#"{"event_type":"message.sent"}"#).await;
        assert_eq!(response.status, 202, "{response:?}");
        let id = response.body["event_id"].as_str().unwrap().to_owned();
        assert!(EventId::parse(&id).is_some(), "{id}");
        id
    };
    assert_ne!(publish(EVENTS, "").await, publish(EVENTS, "").await);
    let key = "Idempotency-Key: k1\r\n";
    assert_eq!(publish(EVENTS, key).await, publish(EVENTS, key).await);
    assert_ne!(publish(EVENTS, key).await, publish("/v1/workspaces/other/events", key).await);
    assert_ne!(publish(EVENTS, key).await, publish(EVENTS, "Idempotency-Key: k2\r\n").await);
    let ids: Vec<_> = consume_all(&service).await.into_iter().map(|message| message.properties.message_id).collect();
    assert!(ids.len() == 8 && ids.iter().all(Option::is_some), "{ids:?}");
}

async fn a_contact_in_the_query_travels_beside_the_body(kind: StoreKind) {
    let service = Service::start(kind).await;
    let body = r#"{"event_type":"message.sent","event_id":"e"}"#;
    assert_eq!(service.post(&format!("{EVENTS}?contact_id=order%2F1234&other=1"), body).await.status, 202);
    assert_eq!(service.post(&format!("{EVENTS}?other=1&other=2"), body).await.status, 202);
    for query in ["contact_id=a&contact_id=b".to_owned(), format!("contact_id={}", "x".repeat(1_025))] {
        let refused = service.post(&format!("{EVENTS}?{query}"), body).await;
        assert!(refused.problem().starts_with("422 invalid_query contact_id: "), "{refused:?}");
    }
    let messages = consume_all(&service).await;
    let [with, without] = &messages[..] else { panic!("{messages:?}") };
    assert_eq!(with.properties.headers["contact_id"].as_text(), Some("order/1234"));
    assert_eq!((&with.body[..], without.properties.headers.contains_key("contact_id")), (body.as_bytes(), false));
}

async fn invalid_events_are_refused(kind: StoreKind) {
    let service = Service::start(kind).await;
    let of_size = |bytes: usize| {
        let start = r#"{"event_type":"message.sent","a":""#;
        format!("{start}{}\"}}", "x".repeat(bytes - start.len() - 2))
    };
    for (body, expected) in [
        ("".to_owned(), "422 invalid_body the body is not accepted as JSON: it is empty"),
        ("{".to_owned(), "422 invalid_body the body is not accepted as JSON: the body is cut off at byte 1"),
        ("\u{feff}{}".to_owned(), "422 invalid_body event_type: is missing"),
        (
            "{'a':1}".to_owned(),
            "422 invalid_body the body is not accepted as JSON: JSON does not allow single quotes at byte 1",
        ),
        ("[]".to_owned(), "422 invalid_body the body is JSON, but an array; publish one object per message"),
        (r#"{"event_type":"message.sent\ud83d"}"#.to_owned(), "422 invalid_body event_type: must be valid Unicode"),
        (r#"{"event_type":"message.sent","event_id":"\ud83d"}"#.to_owned(), "422 invalid_body event_id: "),
        (r#"{"a":1}"#.to_owned(), "422 invalid_body event_type: is missing"),
        (r#"{"event_type":7}"#.to_owned(), "422 invalid_body event_type: must be a string"),
        (r#"{"event_type":"message.read"}"#.to_owned(), "422 invalid_event_type event_type: "),
        (r#"{"event_type":"message.sent","event_id":"a b"}"#.to_owned(), "422 invalid_body event_id: "),
        (r#"{"event_type":"message.sent","event_id":7}"#.to_owned(), "422 invalid_body event_id: "),
        (r#"{"event_type":"message.sent","event_id":""}"#.to_owned(), "422 invalid_body event_id: "),
        (r#"{"event_type":"message.sent","a":1,"a":2}"#.to_owned(), "422 invalid_body "),
        (of_size(EVENT_BYTES_MAX + 1), "413 too_large the request body is larger than 131072 bytes"),
    ] {
        let response = service.post(EVENTS, &body).await;
        assert!(response.problem().starts_with(expected), "{body:.80}: {response:?}");
    }
    let response = service.send_with("POST", EVENTS, "Content-Encoding: gzip\r\n", "H4sI").await;
    let expected = "422 invalid_body the body is not accepted as JSON: content_encoding is gzip; publish the body \
                    uncompressed (expected a value at byte 0)";
    assert_eq!(response.problem(), expected);
    assert_eq!(service.broker.depth(), (0, 0));
    assert_eq!(service.post(EVENTS, &of_size(EVENT_BYTES_MAX)).await.status, 202, "this is the maximum size");
    assert_eq!(consume_all(&service).await[0].body.len(), EVENT_BYTES_MAX, "the event is not rewritten");
}

async fn lone_surrogates_are_published_unchanged(kind: StoreKind) {
    let service = Service::start(kind).await;
    let body = r#"{"event_type":"message.sent","event_id":"e1","text":"cut \ud83d","\uDE00":1}"#;
    assert_eq!(service.post(EVENTS, body).await.status, 202);
    let messages = consume_all(&service).await;
    assert_eq!(messages[0].body, body);
}

async fn publishing_returns_503_while_the_broker_is_unavailable(kind: StoreKind) {
    let service = Service::with_exchange(kind, "another").await;
    let response = service.post(EVENTS, r#"{"event_type":"message.sent"}"#).await;
    assert!(response.problem().starts_with("503 broker_unavailable "), "{response:?}");
    assert!(response.head.contains("retry-after: 1") && !response.text.contains("another"), "{response:?}");
}

/// Publishes rejected messages with these ids, as a router does.
pub async fn reject(service: &Service, ids: std::ops::Range<usize>) {
    let workspace = WorkspaceId::trusted("acme");
    let rejected = ids.map(|id| {
        let (event_type, id) = (EventType::trusted("order.lost"), EventId::trusted(id.to_string()));
        let sent = OutgoingMessage::event(
            EXCHANGE,
            &workspace,
            &event_type,
            Some(&id),
            Bytes::from(format!("{{\"n\":{id}}}")),
        );
        let OutgoingMessage { routing_key, properties, body, .. } = sent;
        let message = Message { tag: Tag(0), routing_key, properties, body, redelivered: false };
        message.to_rejected(&RejectReason::UnknownEventType.with_detail("order.lost is not accepted"))
    });
    service.broker.publish(rejected.collect()).await.unwrap();
}

async fn listing_rejected_messages_does_not_remove_them(kind: StoreKind) {
    let service = Service::start(kind).await;
    assert_eq!(service.get("/v1/rejected").await.body, json!({"data": [], "next_cursor": null}));
    reject(&service, 0..5).await;
    let row = |number: usize, id: &Value| {
        json!({
            "id": id, "reason": "unknown_event_type", "detail": "order.lost is not accepted",
            "routing_key": "order.lost", "workspace": "acme", "message_id": number.to_string(),
            "body_bytes": 7, "body_excerpt": format!("{{\"n\":{number}}}"),
        })
    };
    let mut path = "/v1/rejected?limit=2".to_owned();
    let mut listed = Vec::new();
    loop {
        let page = service.get(&path).await.body;
        listed.extend(page["data"].as_array().unwrap().clone());
        // New messages are added at the end.
        reject(&service, 7..8).await;
        let Some(cursor) = page["next_cursor"].as_str() else { break };
        path = format!("/v1/rejected?limit=2&cursor={cursor}");
        if listed.len() >= 5 {
            break;
        }
    }
    for (number, shown) in listed.iter().take(5).enumerate() {
        assert_eq!(*shown, row(number, &shown["id"]));
    }
    let again = service.get("/v1/rejected?limit=200").await.body;
    assert_eq!(again["data"].as_array().unwrap()[..5], listed[..5], "all messages are still listed");
}

async fn one_or_all_rejected_messages_are_replayed(kind: StoreKind) {
    let service = Service::start(kind).await;
    reject(&service, 0..250).await;
    let third = service.get("/v1/rejected?limit=3").await.body["data"][2].clone();
    let replay = async |body: Value| service.post("/v1/rejected/replay", &body.to_string()).await;
    assert_eq!(replay(json!({"id": third["id"]})).await.body, json!({"replayed": 1, "left": 0}));
    let messages = consume_all(&service).await;
    let [message] = &messages[..] else { panic!("{messages:?}") };
    assert_eq!((message.routing_key.as_str(), &message.body[..]), ("order.lost", &b"{\"n\":2}"[..]));
    let headers: Vec<_> = message.properties.headers.clone().into_iter().collect();
    assert_eq!(
        headers,
        [(REJECTED_AT_HEADER.to_owned(), FieldValue::Int64(0)), ("workspace_id".to_owned(), "acme".into())]
    );
    assert!(
        replay(json!({"id": third["id"]})).await.problem().starts_with("404 not_found "),
        "it was replayed already"
    );
    assert_eq!(replay(json!({})).await.body, json!({"replayed": 249, "left": 0}));
    assert_eq!(consume_all(&service).await.len(), 249);
    assert_eq!(service.get("/v1/rejected").await.body["data"], json!([]));
    assert_eq!(service.post("/v1/rejected/replay", "").await.body, json!({"replayed": 0, "left": 0}));
    for wrong in [json!({"id": 7}), json!({"id": null}), json!({"ids": []})] {
        assert!(replay(wrong.clone()).await.problem().starts_with("422 invalid_body "), "{wrong}");
    }
}
