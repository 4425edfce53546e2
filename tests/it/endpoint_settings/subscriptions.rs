//! Changed subscriptions: waiting events of types that are no longer subscribed are skipped.

use std::sync::Arc;

use serde_json::{Value, json};

use crate::rig::receiver::{Receiver, Request, Response};
use crate::service::{Service, TIMEOUT, metric};

/// Longer than the test, so no retry happens in it.
const RETRY_DELAYS: &str = "10m,10m,10m";

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn waiting_events_of_unsubscribed_types_are_skipped() {
    let service = Service::start(&[("RECADERO_RETRY_DELAYS", RETRY_DELAYS)]).await;
    let receiver = Receiver::start(|request| match request.header("x-webhook-event") {
        Some("message.sent") if request.header("x-webhook-resend").is_none() => Response::status(500),
        _ => Response::ok(),
    })
    .await;
    let body = json!({"url": receiver.url(), "events": ["message.sent", "comment.created"]});
    let endpoint = service.connect_with("acme", body).await;
    for (event_type, id) in [("message.sent", "retried"), ("message.sent", "waiting"), ("comment.created", "wanted")] {
        service.publisher.event(event_type, "acme", id, b"{}").await;
    }
    service
        .until_endpoint(&endpoint, "there are a failed attempt and three events", |shown| {
            shown["last_attempt"]["outcome"] == "failed" && shown["backlog"]["events"] == 3
        })
        .await;

    service.call_endpoint(&endpoint, "PATCH", "", json!({"events": ["comment.created"]})).await;
    service.until_idle(&endpoint).await;
    let request_ids = |requests: &[Arc<Request>]| -> Vec<String> {
        requests.iter().map(|request| request.header("webhook-id").unwrap().to_owned()).collect()
    };
    assert_eq!(request_ids(&receiver.wait_for(2, TIMEOUT).await), ["retried", "wanted"]);
    let rows = service.attempts(&endpoint).await;
    let row = |row: &Value| json!([row["event_id"], row["attempt"], row["outcome"], row["reason"], row["status"]]);
    assert_eq!(
        rows.iter().map(row).collect::<Vec<_>>(),
        [
            json!(["retried", 1, "failed", "status", 500]),
            json!(["retried", 2, "skipped", "unsubscribed", null]),
            json!(["waiting", 1, "skipped", "unsubscribed", null]),
            json!(["wanted", 1, "delivered", null, 200]),
        ]
    );
    assert!(rows[1..3].iter().all(|row| row["duration_ms"] == 0 && row["next_attempt_at"].is_null()), "{rows:?}");
    let skipped = service.call_endpoint(&endpoint, "GET", "/attempts?outcome=skipped", Value::Null).await;
    assert_eq!(skipped["data"].as_array().unwrap().len(), 2);
    assert_eq!(service.failures("acme").await, 1, "a skipped event is not a failure");
    assert_eq!(metric(&service.process, "recadero_events_skipped_total{reason=\"unsubscribed\"}").await, 2.0);

    // An event that is resent explicitly is delivered whether or not its type is subscribed.
    service.call_endpoint(&endpoint, "POST", "/events/waiting/resend", Value::Null).await;
    assert_eq!(request_ids(&receiver.wait_for(3, TIMEOUT).await), ["retried", "wanted", "waiting"]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_endpoint_gets_the_event_types_that_it_was_added_with() {
    let (service, receiver) = (Service::start(&[]).await, Receiver::ok().await);
    service.connect_with("acme", json!({"url": receiver.url(), "events": ["comment.created"]})).await;
    service.publisher.event("message.sent", "acme", "other", b"{}").await;
    service.publisher.event("comment.created", "acme", "wanted", b"{}").await;
    assert_eq!(receiver.wait_for(1, TIMEOUT).await[0].header("webhook-id"), Some("wanted"));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn only_a_workspace_on_the_advanced_plan_or_higher_has_webhooks() {
    let (service, receiver) = (Service::start(&[]).await, Receiver::ok().await);
    let body = json!({"url": receiver.url(), "events": ["*"]});
    for (plan, status) in [("free", 403), ("advanced", 201), ("enterprise", 201)] {
        let path = format!("/v1/workspaces/{plan}");
        service.call("PUT", &path, json!({"plan": plan})).await;
        assert_eq!(service.process.api("POST", &format!("{path}/endpoints"), Some(&body)).await.0, status, "{plan}");
        service.publisher.event("message.sent", plan, plan, b"{}").await;
    }
    let requests = receiver.wait_for(2, TIMEOUT).await;
    let mut ids: Vec<_> = requests.iter().map(|request| request.header("webhook-id").unwrap()).collect();
    ids.sort_unstable();
    assert_eq!(ids, ["advanced", "enterprise"]);
}
