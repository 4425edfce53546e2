//! The lists of attempts and of dropped events.

use std::time::Duration;

use recadero_core::attempts::attempt::{FailureReason, Outcome};
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::settings::subscription::SkipReason;
use serde_json::{Value, json};

use crate::ENDPOINTS;
use crate::service::{Service, StoreKind};

promises! {
    attempts_are_listed_newest_first_and_filtered,
    a_skipped_event_is_logged_but_is_not_the_last_attempt,
    dropped_events_are_listed_in_their_original_order,
}

async fn attempts_are_listed_newest_first_and_filtered(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = service.endpoint().await;
    for event in ["e1", "e2", "e3"] {
        service.append(&path, event).await;
    }
    service.attempt(&path, Outcome::Delivered, AfterFailure::Drop).await;
    service.attempt(&path, Outcome::Delivered, AfterFailure::Drop).await;
    service
        .attempt(&path, Outcome::Failed(FailureReason::Status), AfterFailure::RetryAfter(Duration::from_secs(30)))
        .await;

    let first = service.get(&format!("{path}/attempts?limit=1")).await.body;
    let failed = json!({
        "event_id": "e3", "event_type": "message.sent", "sequence": 3, "attempt": 1, "at": "2026-01-01T00:00:00.000Z",
        "duration_ms": 12, "outcome": "failed", "status": 500, "reason": "status", "response_excerpt": "oh",
        "detail": null, "reconnected": false, "response_headers": "", "dns_ms": null, "tcp_ms": null, "tls_ms": null,
        "next_attempt_at": "2026-01-01T00:00:30.000Z", "resend": false, "test": false,
        "batch": null, "batch_events": null, "split": false,
        "explanation": {
            "what": "Your server answered 500: it had an error while it handled the event.",
            "cause": "Its code, or a service that it needs, probably failed.",
            "action": "Look for the error in its response and in its own log.",
        },
    });
    assert_eq!(first["data"], json!([failed]));
    assert_eq!(service.get(&path).await.body["last_attempt"], failed);
    let cursor = first["next_cursor"].as_str().unwrap();
    let events = |page: Value| -> Vec<String> {
        page["data"].as_array().unwrap().iter().map(|row| row["event_id"].as_str().unwrap().to_owned()).collect()
    };
    assert_eq!(events(service.get(&format!("{path}/attempts?cursor={cursor}")).await.body), ["e2", "e1"]);
    for (filter, expected) in [
        ("outcome=delivered", vec!["e2", "e1"]),
        ("outcome=failed", vec!["e3"]),
        ("event_id=e1", vec!["e1"]),
        ("event_type=contact.created", vec![]),
        ("event_type=message.sent&outcome=delivered&event_id=e2", vec!["e2"]),
    ] {
        assert_eq!(events(service.get(&format!("{path}/attempts?{filter}")).await.body), expected, "{filter}");
    }
    let invalid = service.get(&format!("{path}/attempts?outcome=lost")).await;
    assert!(invalid.problem().starts_with("422 invalid_query outcome: "), "{invalid:?}");
    assert_eq!(service.get(&format!("{ENDPOINTS}/ep_none/attempts")).await.status, 404);
}

async fn a_skipped_event_is_logged_but_is_not_the_last_attempt(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = service.endpoint().await;
    for event in ["e1", "e2"] {
        service.append(&path, event).await;
    }
    service.attempt(&path, Outcome::Delivered, AfterFailure::Drop).await;
    service.attempt(&path, Outcome::Skipped(SkipReason::Unsubscribed), AfterFailure::Drop).await;
    let page = service.get(&format!("{path}/attempts?outcome=skipped")).await.body;
    let [row] = page["data"].as_array().unwrap().as_slice() else { panic!("{page}") };
    assert_eq!(json!([row["event_id"], row["outcome"], row["reason"]]), json!(["e2", "skipped", "unsubscribed"]));
    assert_eq!(service.get(&path).await.body["last_attempt"]["event_id"], "e1");
    let event = service.get(&format!("{path}/events/e2")).await.body;
    assert_eq!((&event["headers"], event["payload"].is_object()), (&Value::Null, true), "nothing was sent: {event}");
}

async fn dropped_events_are_listed_in_their_original_order(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = service.endpoint().await;
    for event in ["e1", "e2", "e3"] {
        service.drop_event(&path, event).await;
    }
    let first = service.get(&format!("{path}/dropped?limit=2")).await.body;
    let at = "2026-01-01T00:00:00.000Z";
    let row = |event| {
        json!({
            "event_id": event, "event_type": "message.sent", "reason": "retries", "received_at": at, "dropped_at": at,
        })
    };
    assert_eq!(first["data"], json!([row("e1"), row("e2")]));
    let cursor = first["next_cursor"].as_str().unwrap();
    let rest = service.get(&format!("{path}/dropped?cursor={cursor}")).await.body;
    assert_eq!(rest, json!({"data": [row("e3")], "next_cursor": null}));
}
