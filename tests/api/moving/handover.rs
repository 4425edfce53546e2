//! Enabling an endpoint after the last event that another sender has delivered.

use recadero_core::settings::policy::Limits;
use serde_json::json;

use crate::service::{Service, StoreKind};

promises! {
    events_up_to_the_named_one_are_removed_and_counted_but_cannot_be_resent,
    an_event_that_does_not_wait_is_a_conflict_and_changes_nothing,
    after_is_refused_with_another_backlog_and_for_an_enabled_endpoint,
    the_id_of_a_resent_event_means_its_first_place,
    a_resent_event_whose_first_place_is_forgotten_is_a_conflict,
    dropped_events_before_the_named_one_leave_the_list_of_events,
    an_erased_event_can_be_named,
}

/// The path of a disabled endpoint, for which `e1` to `e4` wait.
async fn collecting(service: &Service) -> String {
    let path = service.endpoint().await;
    service.post(&format!("{path}/disable"), "").await;
    for event in ["e1", "e2", "e3", "e4"] {
        service.append(&path, event).await;
    }
    path
}

async fn events_up_to_the_named_one_are_removed_and_counted_but_cannot_be_resent(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = collecting(&service).await;
    let enabled = service.post(&format!("{path}/enable"), r#"{"after": "e3"}"#).await.body;
    assert_eq!((&enabled["status"], &enabled["removed"]), (&json!("enabled"), &json!(3)));
    assert_eq!((&enabled["backlog"]["events"], &enabled["dropped"]["events"]), (&json!(1), &json!(0)));
    assert!(service.seen.all().ends_with(&["handed over 3".to_owned(), "enabled".to_owned()]));
    assert_eq!(service.post(&format!("{path}/events/e3/resend"), "").await.status, 409);
    let entry = &service.get("/v1/audit?workspace=acme").await.body["data"][0];
    assert_eq!((&entry["action"], &entry["event"]), (&json!("endpoint_enabled"), &json!("e3")));
}

async fn an_event_that_does_not_wait_is_a_conflict_and_changes_nothing(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = collecting(&service).await;
    let before = service.get(&path).await.body;
    let problem = service.post(&format!("{path}/enable"), r#"{"after": "e5"}"#).await.problem();
    assert!(problem.starts_with("409 conflict the event e5 does not wait"), "{problem}");
    assert_eq!(service.get(&path).await.body, before);
}

async fn after_is_refused_with_another_backlog_and_for_an_enabled_endpoint(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = collecting(&service).await;
    let enable = format!("{path}/enable");
    for body in [
        r#"{"after": "e1", "backlog": "discard"}"#,
        r#"{"after": "e1", "backlog": "all"}"#,
        r#"{"after": ""}"#,
        r#"{"after": null}"#,
    ] {
        let problem = service.post(&enable, body).await.problem();
        assert!(problem.starts_with("422 invalid_body after: "), "{problem}");
    }
    service.post(&enable, "").await;
    let problem = service.post(&enable, r#"{"after": "e2"}"#).await.problem();
    assert!(problem.starts_with("409 conflict the endpoint is enabled already"), "{problem}");
    assert_eq!(service.get(&path).await.body["backlog"]["events"], 4);
}

/// The entries of an endpoint's list of events, such as `4 e4 waiting`.
async fn sequence(service: &Service, path: &str) -> Vec<String> {
    let page = service.get(&format!("{path}/sequence")).await.body;
    let entries = page["data"].as_array().unwrap().iter();
    entries.map(|it| format!("{} {} {}", it["sequence"], it["event_id"], it["state"]).replace('"', "")).collect()
}

async fn the_id_of_a_resent_event_means_its_first_place(kind: StoreKind) {
    let service = Service::with_limits(kind, Limits { backlog_events: 2, ..Limits::default() }).await;
    let path = collecting(&service).await;
    assert_eq!(service.post(&format!("{path}/dropped/e2/resend"), "").await.status, 200);
    let enabled = service.post(&format!("{path}/enable"), r#"{"after": "e2"}"#).await.body;
    assert_eq!((&enabled["status"], &enabled["removed"]), (&json!("enabled"), &json!(1)));
    assert_eq!(sequence(&service, &path).await, ["3 e3 waiting", "4 e4 waiting", "5 e2 waiting"]);
}

async fn a_resent_event_whose_first_place_is_forgotten_is_a_conflict(kind: StoreKind) {
    let service = Service::with_limits(kind, Limits { backlog_events: 2, log_events: 1, ..Limits::default() }).await;
    let path = collecting(&service).await;
    assert_eq!(service.post(&format!("{path}/dropped/e1/resend"), "").await.status, 200);
    assert_eq!(service.post(&format!("{path}/enable"), r#"{"after": "e1"}"#).await.status, 409);
    assert_eq!(sequence(&service, &path).await, ["2 e2 dropped", "3 e3 waiting", "4 e4 waiting", "5 e1 waiting"]);
}

async fn dropped_events_before_the_named_one_leave_the_list_of_events(kind: StoreKind) {
    let service = Service::with_limits(kind, Limits { backlog_events: 2, ..Limits::default() }).await;
    let path = collecting(&service).await;
    service.post(&format!("{path}/enable"), r#"{"after": "e3"}"#).await;
    assert_eq!(sequence(&service, &path).await, ["4 e4 waiting"]);
}

async fn an_erased_event_can_be_named(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = collecting(&service).await;
    service.append_for(&path, 0, "erased", Some("7"), "{}").await;
    service.append(&path, "e6").await;
    let receipt = service.delete("/v1/workspaces/acme/contacts/7/data").await;
    assert_eq!(receipt.status, 200, "{receipt:?}");
    assert_eq!(service.post(&format!("{path}/enable"), r#"{"after": "erased"}"#).await.body["removed"], 5);
    assert_eq!(sequence(&service, &path).await, ["6 e6 waiting"]);
}
