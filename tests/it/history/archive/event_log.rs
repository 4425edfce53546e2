//! The log of a workspace's events, from the publisher to the receiver.

use serde_json::{Value, json};

use super::{Archived, files};
use crate::rig::receiver::Receiver;
use crate::rig::{TIMEOUT, until};

const EVENTS: &str = "/v1/workspaces/w/events";

impl Archived {
    /// Publishes an event over HTTP, for the contact `order-<id>`.
    async fn publish_order(&self, workspace: &str, event_type: &str, id: &str) {
        let path = format!("/v1/workspaces/{workspace}/events?contact_id=order-{id}");
        self.service
            .call("POST", &path, json!({"event_type": event_type, "event_id": id, "text": "private words"}))
            .await;
    }

    async fn logged(&self, path: &str) -> Value {
        let page = self.service.call("GET", path, Value::Null).await;
        let events = page["data"].as_array().unwrap().iter();
        events.map(|event| json!([event["event_id"], event["deliveries"].as_array().unwrap().len()])).collect()
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_event_that_nobody_wanted_is_kept_if_all_events_would_include_it_and_can_be_had_later() {
    let it = Archived::start(&[
        ("RECADERO_ARCHIVE_EVENTS", "all"),
        ("RECADERO_UNKNOWN_EVENT_TYPES", "accept"),
        ("RECADERO_EXTRA_EVENT_TYPES", "order.paid"),
        ("RECADERO_ENCRYPTION_KEYS", "k:AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA="),
        ("RECADERO_ENCRYPT_PAYLOADS", "true"),
    ])
    .await;
    let receiver = Receiver::ok().await;
    let first = it.service.connect_with("w", json!({"url": receiver.url(), "events": ["message.sent"]})).await;
    it.service.call("PUT", "/v1/workspaces/free", json!({"plan": "free"})).await;
    it.publish_order("free", "order.paid", "unentitled").await;
    for (event_type, id) in [("order.paid", "unwanted"), ("billing.internal", "internal"), ("message.sent", "wanted")] {
        it.publish_order("w", event_type, id).await;
    }
    receiver.wait_for(1, TIMEOUT).await;
    for _ in 0..2 {
        assert_eq!(it.logged(EVENTS).await, json!([["wanted", 1], ["unwanted", 0]]));
        assert_eq!(it.logged(&format!("{EVENTS}?contact_id=order-unwanted")).await, json!([["unwanted", 0]]));
        assert_eq!(it.logged("/v1/workspaces/free/events").await, json!([]));
        let event = it.service.call("GET", &format!("{EVENTS}/unwanted"), Value::Null).await;
        assert_eq!(event["payload"]["text"], "private words");
        it.until_archived(&first).await;
    }
    let page = it.service.call("GET", EVENTS, Value::Null).await;
    assert_eq!([&page["keeps_unrouted"], &page["note"]], [&json!(true), &Value::Null]);
    assert!(files(&it.root()).iter().all(|file| crate::rig::storage::blocks(file).is_err()), "a file is not encrypted");

    let second = it.service.connect("w", &receiver.url()).await;
    for expected in [2, 0] {
        let request = json!({"archive": true, "missed": true, "filter": {"since": "2020-01-01"}});
        let mut replay = it.service.call_endpoint(&second, "POST", "/replay", request).await;
        assert_eq!(replay["matched"], expected);
        until("the replay is done", TIMEOUT, async || {
            replay = it.service.call_endpoint(&second, "GET", "/replay", Value::Null).await;
            replay["state"] == "done"
        })
        .await;
        assert_eq!(replay["resent"], expected);
    }
    it.service.until_idle(&second).await;
    let requests = receiver.requests();
    let numbers = ["webhook-id", "x-webhook-sequence", "x-webhook-original-sequence"];
    let late = Vec::from_iter(requests[1..].iter().map(|request| numbers.map(|name| request.header(name).unwrap())));
    assert_eq!(late, [["unwanted", "1", "0"], ["wanted", "2", "0"]]);
    assert_eq!(it.logged(EVENTS).await, json!([["wanted", 2], ["unwanted", 1]]));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn by_default_the_log_has_only_routed_events_and_says_so() {
    let it = Archived::start(&[]).await;
    let receiver = Receiver::ok().await;
    it.service.connect_with("w", json!({"url": receiver.url(), "events": ["message.sent"]})).await;
    it.publish_order("w", "message.received", "unwanted").await;
    it.publish_order("w", "message.sent", "wanted").await;
    receiver.wait_for(1, TIMEOUT).await;
    assert_eq!(it.logged(EVENTS).await, json!([["wanted", 1]]));
    assert_eq!(it.service.call("GET", EVENTS, Value::Null).await["keeps_unrouted"], false);
}
