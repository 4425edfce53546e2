//! The API and the pages tell what became of an event, and what was sent (contract, *State of an event*).

use std::time::Duration;

use recadero_core::attempts::attempt::{FailureReason, Outcome};
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::ids::{Partition, WorkspaceId};
use recadero_core::settings::policy::{Limits, Policy};
use serde_json::{Value, json};

use crate::console::{Browser, location};
use crate::pages::outage::assert_shows;
use crate::service::{PARTITIONS, Service, StoreKind};

promises! {
    a_held_event_and_its_automatic_tries_are_called_so_and_skipping_it_enables_the_endpoint,
    a_skipped_event_shows_no_retry,
    a_delivered_event_stays_delivered_while_its_copy_waits,
    a_dropped_copy_does_not_make_a_delivered_event_a_dropped_one,
    an_event_whose_delivery_has_left_the_log_is_not_called_dropped,
    an_event_of_which_only_the_drop_of_a_copy_is_left_is_not_called_dropped,
    an_event_that_was_lost_to_the_byte_limit_is_found_as_dropped,
    an_old_request_is_not_shown_with_new_settings,
    a_dropped_event_is_not_mistaken_for_a_delivered_one_with_its_id,
}

const FAILED: Outcome = Outcome::Failed(FailureReason::Status);
const MINUTE: Duration = Duration::from_secs(60);

/// The pages of an event at its endpoint, and for its workspace.
async fn pages(service: &Service, endpoint: &str, id: &str) -> [String; 2] {
    let mut browser = Browser::of(service, "acme", false).await;
    let own = browser.get(&format!("{}/events/{id}", endpoint.replace("/v1", "/console"))).await;
    [own.text, browser.get(&format!("/console/workspaces/acme/events/{id}")).await.text]
}

async fn state(service: &Service, endpoint: &str, id: &str) -> Value {
    let event = service.get(&format!("{endpoint}/events/{id}")).await;
    assert_eq!(event.status, 200, "{event:?}");
    json!([event.body["state"], event.body["reason"]])
}

async fn a_held_event_and_its_automatic_tries_are_called_so_and_skipping_it_enables_the_endpoint(kind: StoreKind) {
    let service = Service::with_policy(kind, Policy { recovery: vec![MINUTE], ..Policy::default() }).await;
    service.put("/v1/workspaces/acme", r#"{"plan": "advanced"}"#).await;
    let endpoint = service.endpoint().await;
    assert_eq!(service.patch(&endpoint, r#"{"on_exhausted": "hold", "recover": true}"#).await.status, 200);
    service.append(&endpoint, "e").await;
    let retry = AfterFailure::RetryAfter(MINUTE);
    for next in [retry, retry, retry, AfterFailure::Hold, retry] {
        service.pass(MINUTE);
        service.refuse_in(&endpoint, 0, next).await;
    }
    let attempts = service.get(&format!("{endpoint}/attempts")).await.body;
    let consequences =
        Vec::from_iter(attempts["data"].as_array().unwrap().iter().map(|row| row["consequence"].as_str()));
    assert_eq!(consequences, [Some("automatic_try"), Some("held"), None, None, None]);
    for page in pages(&service, &endpoint, "e").await {
        assert_shows(&page, &["· Held", "Automatic try"]);
        assert!(!page.contains("Dropped") && page.matches("Attempt 1 of 4").count() == 1, "{page}");
    }

    let path = endpoint.replace("/v1", "/console");
    let mut browser = Browser::of(&service, "acme", false).await;
    assert_shows(&browser.get(&format!("{path}/attempts")).await.text, &[">Held<"]);
    let question = browser.get(&format!("{path}/events/e/skip")).await;
    assert_shows(&question.text, &["Skip and enable</button>", r#"name="enable" value="true""#]);
    assert_eq!(location(&browser.send(&question, &format!("{path}/events/e/skip"), &[("enable", "true")]).await), path);
    assert_eq!(service.get(&endpoint).await.body["status"], "enabled");
    assert_eq!(state(&service, &endpoint, "e").await, json!(["dropped", "discarded"]));
    for action in ["event_skipped", "endpoint_enabled"] {
        let audit = service.get(&format!("/v1/audit?workspace=acme&action={action}")).await.body;
        assert_eq!(audit["data"].as_array().unwrap().len(), 1, "{action}");
    }
}

async fn a_skipped_event_shows_no_retry(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    service.append(&endpoint, "e").await;
    service.refuse_in(&endpoint, 0, AfterFailure::RetryAfter(MINUTE)).await;
    let path = endpoint.replace("/v1", "/console");
    let mut browser = Browser::of(&service, "acme", false).await;
    for waits in [true, false] {
        let lists = [browser.get(&path).await.text, browser.get(&format!("{path}/attempts")).await.text];
        for page in pages(&service, &endpoint, "e").await.iter().chain(&lists) {
            assert_eq!(page.contains("datetime=\"2026-01-01T00:01:00"), waits, "{page}");
        }
        service.post(&format!("{endpoint}/events/e/skip"), "").await;
    }
}

async fn a_delivered_event_stays_delivered_while_its_copy_waits(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    service.append(&endpoint, "e").await;
    service.attempt_for(&endpoint, 1).await;
    service.pass(MINUTE);
    service.post(&format!("{endpoint}/events/e/resend"), "").await;
    assert_eq!(state(&service, &endpoint, "e").await, json!(["delivered", null]));
    let [own, _] = pages(&service, &endpoint, "e").await;
    assert_shows(&own, &["healthy\">Delivered<", ">Queued<"]);
}

async fn an_event_whose_delivery_has_left_the_log_is_not_called_dropped(kind: StoreKind) {
    let limits = Limits { log_attempts: 3, log_events: 2, log_payloads: 1, ..Limits::default() };
    let service = Service::with_limits(kind, limits).await;
    let endpoint = service.endpoint().await;
    service.drop_event(&endpoint, "dropped").await;
    service.drop_event(&endpoint, "resent").await;
    service.post(&format!("{endpoint}/events/resent/resend"), "").await;
    service.attempt_for(&endpoint, 1).await;
    service.append(&endpoint, "retried").await;
    service.attempt(&endpoint, FAILED, AfterFailure::RetryAfter(MINUTE)).await;
    service.pass(MINUTE);
    for number in 0..9 {
        service.append(&endpoint, &format!("later-{number}")).await;
        service.attempt_for(&endpoint, 1).await;
    }
    assert_eq!(state(&service, &endpoint, "dropped").await, json!(["dropped", "retries"]));
    for id in ["resent", "retried"] {
        assert_eq!(state(&service, &endpoint, id).await, json!([null, null]), "{id}");
        for page in pages(&service, &endpoint, id).await {
            assert_shows(&page, &["Result not known"]);
        }
    }
}

async fn an_event_of_which_only_the_drop_of_a_copy_is_left_is_not_called_dropped(kind: StoreKind) {
    let limits = Limits { log_attempts: 3, log_events: 50, log_payloads: 60, dropped_events: 1, ..Limits::default() };
    let service = Service::with_limits(kind, limits).await;
    let endpoint = service.endpoint().await;
    let deliver = async |id: String| {
        service.append(&endpoint, &id).await;
        service.attempt_for(&endpoint, 1).await;
        service.pass(MINUTE);
    };
    deliver("delivered".to_owned()).await;
    for number in 0..58 {
        deliver(format!("earlier-{number}")).await;
    }
    assert_eq!(service.post(&format!("{endpoint}/events/delivered/resend"), "").await.status, 200);
    service.append(&endpoint, "discarded").await;
    service.post(&format!("{endpoint}/disable"), "").await;
    assert_eq!(service.post(&format!("{endpoint}/enable"), r#"{"backlog": "discard"}"#).await.status, 200);
    // These take the place of the payload. The log still begins before the drop.
    for number in 0..20 {
        deliver(format!("later-{number}")).await;
    }
    assert_eq!(state(&service, &endpoint, "delivered").await, json!([null, null]));
    assert_eq!(state(&service, &endpoint, "discarded").await, json!(["dropped", "discarded"]));
}

async fn an_event_that_was_lost_to_the_byte_limit_is_found_as_dropped(kind: StoreKind) {
    let service = Service::with_limits(kind, Limits { backlog_bytes: 5, ..Limits::default() }).await;
    let endpoint = service.endpoint().await;
    for id in ["lost", "second", "third"] {
        service.append(&endpoint, id).await;
    }
    assert_eq!(state(&service, &endpoint, "lost").await, json!(["dropped", "backlog_bytes"]));
    for page in pages(&service, &endpoint, "lost").await {
        assert_shows(&page, &["failing\">Dropped<"]);
    }
}

async fn an_old_request_is_not_shown_with_new_settings(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    service.append(&endpoint, "e").await;
    service.attempt_for(&endpoint, 1).await;
    let changed = service.patch(&endpoint, r#"{"url": "https://new.example/", "headers": {"X-New": "1"}}"#).await;
    assert_eq!(changed.status, 200);
    let event = service.get(&format!("{endpoint}/events/e")).await.body;
    assert_eq!(
        json!([event["url"], event["settings_changed"], event["headers"]["x-new"]]),
        json!(["https://r.example/", true, null])
    );
    for page in pages(&service, &endpoint, "e").await {
        assert_shows(&page, &["https://r.example/", " changed"]);
        assert!(!page.contains("x-new"), "{page}");
    }
}

async fn a_dropped_event_is_not_mistaken_for_a_delivered_one_with_its_id(kind: StoreKind) {
    let service = Service::with_limits(kind, Limits { dedupe_window: MINUTE, ..Limits::default() }).await;
    let endpoint = service.endpoint().await;
    service.append_body(&endpoint, "e", "[1]").await;
    service.attempt_for(&endpoint, 1).await;
    service.pass(5 * MINUTE);
    service.store.maintain(Partition::of(&WorkspaceId::trusted("acme"), PARTITIONS), None).await.unwrap();
    service.append_body(&endpoint, "e", "[2]").await;
    service.post(&format!("{endpoint}/disable"), "").await;
    service.post(&format!("{endpoint}/enable"), r#"{"backlog": "discard"}"#).await;
    for state in ["dropped", "waiting"] {
        let event = service.get(&format!("{endpoint}/events/e")).await.body;
        assert_eq!(json!([event["state"], event["payload"]]), json!([state, [2]]));
        service.post(&format!("{endpoint}/events/e/resend"), "").await;
    }
}

async fn a_dropped_copy_does_not_make_a_delivered_event_a_dropped_one(kind: StoreKind) {
    let service = Service::with_limits(kind, Limits { log_attempts: 2, log_events: 2, ..Limits::default() }).await;
    let endpoint = service.endpoint().await;
    service.append(&endpoint, "e").await;
    service.attempt_for(&endpoint, 1).await;
    service.post(&format!("{endpoint}/events/e/resend"), "").await;
    service.post(&format!("{endpoint}/disable"), "").await;
    service.post(&format!("{endpoint}/enable"), r#"{"backlog": "discard"}"#).await;
    assert_eq!(state(&service, &endpoint, "e").await, json!(["delivered", null]));
    // The copy is in the dropped list, from which a replay still sends it.
    for state in ["dropped", "delivered"] {
        let request = json!({"dry_run": true, "filter": {"state": state}}).to_string();
        assert_eq!(service.post(&format!("{endpoint}/replay"), &request).await.body["matched"], 1, "{state}");
    }
    for number in 0..9 {
        service.append(&endpoint, &format!("later-{number}")).await;
        service.attempt_for(&endpoint, 1).await;
    }
    assert_eq!(state(&service, &endpoint, "e").await, json!([null, null]), "its delivery has left the log");
}
