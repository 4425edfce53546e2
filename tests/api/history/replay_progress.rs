//! What a replay says about its events, and what a stop leaves of them.

use std::time::Duration;

use recadero_core::attempts::attempt::{FailureReason, Outcome};
use recadero_core::attempts::retry::AfterFailure;
use serde_json::{Value, json};

use crate::archive::replays::until_resent;
use crate::console::{Browser, location};
use crate::service::{Service, StoreKind};

promises! {
    a_replay_counts_what_was_delivered_what_waits_and_what_failed,
    a_stop_withdraws_the_copies_and_dropped_events_are_dropped_again,
    a_stop_leaves_delivered_events_delivered,
    a_resend_while_another_runs_shows_the_running_one,
}

const FAILED: Outcome = Outcome::Failed(FailureReason::Status);

/// An endpoint with the dropped events `e0` and so on, and a replay of them that has not begun.
async fn replay_of_dropped(kind: StoreKind, events: usize) -> (Service, String) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    for number in 0..events {
        service.drop_event(&endpoint, &format!("e{number}")).await;
    }
    service.pass(Duration::from_secs(1));
    assert_eq!(service.post(&format!("{endpoint}/replay"), "{}").await.body["matched"], events);
    (service, endpoint)
}

/// Drives the replay until it has queued so many events.
async fn queue(service: &Service, endpoint: &str, events: u64) {
    tokio::select! {
        () = service.drive_replays(None) => unreachable!("it runs for ever"),
        () = until_resent(service, endpoint, events) => {}
    }
}

async fn progress(service: &Service, endpoint: &str) -> Value {
    let replay = service.get(&format!("{endpoint}/replay")).await.body;
    assert_eq!(replay.get("unknown"), None, "{replay}");
    json!([replay["state"], replay["delivered"], replay["waiting"], replay["failed"], replay["unsent"]])
}

async fn a_replay_counts_what_was_delivered_what_waits_and_what_failed(kind: StoreKind) {
    let (service, endpoint) = replay_of_dropped(kind, 3).await;
    queue(&service, &endpoint, 3).await;
    service.append(&endpoint, "live").await;
    assert_eq!(progress(&service, &endpoint).await, json!(["running", 0, 3, 0, 0]));
    service.attempt(&endpoint, Outcome::Delivered, AfterFailure::Drop).await;
    service.attempt(&endpoint, FAILED, AfterFailure::RetryAfter(Duration::ZERO)).await;
    assert_eq!(progress(&service, &endpoint).await, json!(["running", 1, 2, 0, 0]));
    service.attempt(&endpoint, FAILED, AfterFailure::Drop).await;
    assert_eq!(progress(&service, &endpoint).await, json!(["running", 1, 1, 1, 0]));
    for _ in 0..2 {
        service.attempt(&endpoint, Outcome::Delivered, AfterFailure::Drop).await;
        assert_eq!(progress(&service, &endpoint).await, json!(["done", 2, 0, 1, 0]), "the live event does not count");
    }
    assert_eq!(service.post(&format!("{endpoint}/replay"), "{}").await.status, 200, "the next one can start at once");
}

async fn a_stop_withdraws_the_copies_and_dropped_events_are_dropped_again(kind: StoreKind) {
    let (service, endpoint) = replay_of_dropped(kind, 12).await;
    queue(&service, &endpoint, 3).await;
    assert!(service.get(&endpoint).await.body["backlog"]["events"].as_u64() < Some(12), "only a window is queued");
    service.append(&endpoint, "live").await;
    service.attempt(&endpoint, Outcome::Delivered, AfterFailure::Drop).await;
    service.attempt(&endpoint, FAILED, AfterFailure::RetryAfter(Duration::from_secs(90))).await;

    assert_eq!(service.post(&format!("{endpoint}/replay/cancel"), "").await.body["unsent"], 11);
    assert_eq!(progress(&service, &endpoint).await, json!(["cancelled", 1, 0, 0, 11]));
    let dropped = service.get(&format!("{endpoint}/dropped?reason=retries")).await.body;
    assert_eq!(dropped["data"].as_array().unwrap().len(), 11, "{dropped}");
    assert_eq!(service.get(&format!("{endpoint}/events/e1")).await.body["state"], "dropped");
    service.attempt(&endpoint, Outcome::Delivered, AfterFailure::Drop).await;
    let shown = service.get(&endpoint).await.body;
    assert_eq!(json!([shown["last_attempt"]["event_id"], shown["backlog"]["events"]]), json!(["live", 0]));
}

async fn a_stop_leaves_delivered_events_delivered(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    for event in ["e0", "e1"] {
        service.append(&endpoint, event).await;
        service.attempt(&endpoint, Outcome::Delivered, AfterFailure::Drop).await;
    }
    service.post(&format!("{endpoint}/events/e0/resend"), "").await;
    service.post(&format!("{endpoint}/replay"), "{}").await;
    queue(&service, &endpoint, 2).await;
    assert_eq!(service.get(&endpoint).await.body["backlog"]["events"], 2, "a waiting copy gets no second one");
    service.post(&format!("{endpoint}/replay/cancel"), "").await;
    let shown = service.get(&endpoint).await.body;
    assert_eq!([&shown["backlog"]["events"], &shown["dropped"]["events"]], [0, 0]);
    assert_eq!(service.get(&format!("{endpoint}/events/e1")).await.body["state"], "delivered");
}

async fn a_resend_while_another_runs_shows_the_running_one(kind: StoreKind) {
    let (service, endpoint) = replay_of_dropped(kind, 3).await;
    let path = format!("{}/replay", endpoint.replace("/v1", "/console"));
    let mut browser = Browser::of(&service, "acme", false).await;
    let page = browser.get(&endpoint.replace("/v1", "/console")).await;
    for fields in [&[("state", "dropped")][..], &[("state", "dropped"), ("confirmed", "1")]] {
        let pressed = browser.send(&page, &path, fields).await;
        let shown = browser.get(location(&pressed)).await.text;
        for text in ["A resend is already running", "0 of 3 delivered", "Remaining: 3", "Stop resending"] {
            assert!(shown.contains(text), "{text}: {shown}");
        }
    }
}
