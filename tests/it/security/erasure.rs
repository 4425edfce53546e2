//! Erasing the data of a contact: nothing of it is left, and the lanes keep their order.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use tokio::sync::watch;

use crate::rig::receiver::{Receiver, Response};
use crate::rig::redis::Redis;
use crate::rig::until;
use crate::service::{Endpoint, Service, TIMEOUT, metric};

/// The contact whose data is erased. Its events and what the receiver answers to them contain this text.
const CONTACT: &str = "marta@example.test";

/// The whole append-only file after a rewrite, which has every key of the server as text.
async fn rewritten_aof(redis: &Redis) -> String {
    redis.cli(&["CONFIG", "SET", "aof-use-rdb-preamble", "no"]).await;
    redis.cli(&["CONFIG", "SET", "appendonly", "yes"]).await;
    let is_idle = async || {
        let info: String = redis::from_redis_value(redis.cli(&["INFO", "persistence"]).await).unwrap();
        ["aof_enabled:1", "aof_rewrite_in_progress:0", "aof_rewrite_scheduled:0"].iter().all(|line| info.contains(line))
    };
    until("the append-only file exists", TIMEOUT, is_idle).await;
    let files = redis.aof_files();
    redis.cli(&["BGREWRITEAOF"]).await;
    let is_replaced = async || is_idle().await && redis.aof_files().keys().all(|name| !files.contains_key(name));
    until("the append-only file is rewritten", TIMEOUT, is_replaced).await;
    redis.aof_files().into_values().map(|content| String::from_utf8_lossy(&content).into_owned()).collect()
}

/// Everything that the API shows of an endpoint's events.
async fn shown(service: &Service, endpoint: &Endpoint, events: &[&str]) -> String {
    let mut shown = service.get_endpoint(endpoint).await.to_string();
    for path in ["/attempts?limit=500", "/sequence", "/dropped"] {
        shown += &service.call_endpoint(endpoint, "GET", path, Value::Null).await.to_string();
    }
    for event in events {
        shown += &service.call_endpoint(endpoint, "GET", &format!("/events/{event}"), Value::Null).await.to_string();
    }
    shown
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn after_an_erasure_no_byte_of_the_contact_is_left_and_the_lanes_keep_their_order() {
    let service = Service::start(&[("RECADERO_RETRY_DELAYS", "10m,10m,10m"), ("RECADERO_TIMEOUT", "30s")]).await;
    let gate = watch::Sender::new(0);
    let slow = gate.clone();
    let receiver = Receiver::start(move |request| match request.header("webhook-id") {
        Some("dropped") => Response::status(500).body(request.text()).header("x-contact", CONTACT),
        Some("in-flight") => Response::ok().body(request.text()).gated(&slow, request),
        _ => Response::ok().body(request.text()),
    })
    .await;
    // The events are shared by two endpoints. One of them has delivered all of them by the time of the erasure.
    let other_receiver = Receiver::ok().await;
    let endpoint = service.connect("acme", &receiver.url()).await;
    let delivered = service.connect("acme", &other_receiver.url()).await;
    let ids = ["delivered", "dropped", "in-flight", "waiting", "of-another", "last", "last-of-another"];
    let body = |id: &str| match id.ends_with("another") {
        true => json!({"contact": {"id": "other"}, "text": "keep me"}).to_string(),
        false => json!({"contact": {"id": CONTACT}, "text": format!("from {CONTACT}")}).to_string(),
    };
    for id in &ids[..2] {
        service.publisher.event("message.sent", "acme", id, body(id).as_bytes()).await;
    }
    service
        .until_endpoint(&endpoint, "an attempt has failed", |shown| shown["last_attempt"]["outcome"] == "failed")
        .await;
    service.call_endpoint(&endpoint, "POST", "/events/dropped/skip", Value::Null).await;
    for id in &ids[2..] {
        service.publisher.event("message.sent", "acme", id, body(id).as_bytes()).await;
    }
    receiver.wait_for(3, TIMEOUT).await;
    other_receiver.wait_for(ids.len(), TIMEOUT).await;
    service.until_idle(&delivered).await;
    service.until_endpoint(&endpoint, "five events wait", |shown| shown["backlog"]["events"] == 5).await;
    assert!(rewritten_aof(&service.redis).await.contains(CONTACT), "the search finds what was not erased");

    let path = format!("/v1/workspaces/acme/contacts/{CONTACT}/data");
    let receipt = service.call("DELETE", &path, Value::Null).await;
    let counts = ["waiting_events", "payloads", "dropped_events", "attempts", "next_cursor"].map(|name| &receipt[name]);
    // Of the rows, five are about the deliveries to the other endpoint.
    assert_eq!(json!(counts), json!([3, 6, 1, 7, null]), "{receipt}");
    assert_eq!(service.get_endpoint(&endpoint).await["backlog"]["events"], 5, "the events keep their places");

    // The attempt in progress ends normally, and nothing of the contact is sent after it.
    gate.send_replace(usize::MAX);
    service.until_idle(&endpoint).await;
    let sent: Vec<_> =
        receiver.requests().iter().map(|request| request.header("webhook-id").unwrap().to_owned()).collect();
    assert_eq!(sent, ["delivered", "dropped", "in-flight", "of-another", "last-of-another"]);
    let rows = service.attempts(&endpoint).await;
    let row = |row: &Value| json!([row["event_id"], row["outcome"], row["reason"], row["sequence"]]);
    assert_eq!(
        rows.iter().map(row).collect::<Vec<_>>(),
        [
            json!(["delivered", "delivered", null, 1]),
            json!(["dropped", "failed", "status", 2]),
            json!(["in-flight", "delivered", null, 3]),
            json!(["waiting", "skipped", "erased", 4]),
            json!(["of-another", "delivered", null, 5]),
            json!(["last", "skipped", "erased", 6]),
            json!(["last-of-another", "delivered", null, 7]),
        ]
    );
    assert_eq!(metric(&service.process, "recadero_events_skipped_total{reason=\"erased\"}").await, 2.0);

    for endpoint in [&endpoint, &delivered] {
        let shown = shown(&service, endpoint, &ids).await;
        assert!(!shown.contains(CONTACT) && shown.contains("keep me"), "{shown}");
    }
    let stored = rewritten_aof(&service.redis).await;
    let found: BTreeSet<&str> = stored.lines().filter(|line| line.contains(CONTACT)).collect();
    assert!(found.is_empty() && stored.contains("keep me"), "{found:?}");
    let again = service.call("DELETE", &path, Value::Null).await;
    assert_eq!([&again["payloads"], &again["attempts"]], [0, 0], "{again}");
}
