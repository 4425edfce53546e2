//! Dropped events in an endpoint's JSON, enabling with all of them, and holding events instead.

use recadero_core::attempts::attempt::{FailureReason, Outcome};
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::settings::policy::{Limits, OnExhausted, Policy};
use serde_json::{Value, json};

use crate::service::{Service, StoreKind};

promises! {
    an_endpoint_shows_its_dropped_events,
    enabling_with_all_says_how_many_events_were_restored_left_and_gone,
    enabling_with_the_backlog_deliver_restores_nothing,
    an_endpoint_has_the_operators_rule_for_exhausted_events_unless_it_has_its_own,
    a_held_event_is_skipped_while_its_endpoint_is_disabled,
}

async fn an_endpoint_shows_its_dropped_events(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = service.endpoint().await;
    let none = json!({"events": 0, "oldest_at": null, "expires_at": null});
    assert_eq!(service.get(&path).await.body["dropped"], none);
    service.drop_event(&path, "e1").await;
    service.drop_event(&path, "e2").await;
    let dropped = service.get("/v1/workspaces/acme/endpoints").await.body["data"][0]["dropped"].clone();
    let time = |name: &str| humantime::parse_rfc3339(dropped[name].as_str().unwrap()).unwrap();
    assert_eq!(dropped["events"], 2);
    assert_eq!(time("expires_at").duration_since(time("oldest_at")).unwrap(), Limits::default().dropped_retention);
}

async fn enabling_with_all_says_how_many_events_were_restored_left_and_gone(kind: StoreKind) {
    let service =
        Service::with_limits(kind, Limits { backlog_events: 3, dropped_events: 5, ..Limits::default() }).await;
    let path = service.endpoint().await;
    for number in 1..=6 {
        service.drop_event(&path, &format!("e{number}")).await;
    }
    service.post(&format!("{path}/disable"), "").await;
    let enabled = service.post(&format!("{path}/enable"), r#"{"backlog": "all"}"#).await.body;
    assert_eq!(["restored", "left", "gone"].map(|name| enabled[name].as_u64()), [3, 2, 1].map(Some));
    assert_eq!((&enabled["status"], &enabled["backlog"]["events"]), (&json!("enabled"), &json!(3)));

    let repeated = service.post(&format!("{path}/enable"), r#"{"backlog": "all"}"#).await.body;
    assert_eq!(["restored", "left"].map(|name| repeated[name].as_u64()), [0, 2].map(Some));
}

async fn enabling_with_the_backlog_deliver_restores_nothing(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = service.endpoint().await;
    service.drop_event(&path, "e1").await;
    service.post(&format!("{path}/disable"), "").await;
    let enabled = service.post(&format!("{path}/enable"), r#"{"backlog": "deliver"}"#).await.body;
    assert_eq!((&enabled["dropped"]["events"], enabled.get("restored")), (&json!(1), None));
}

async fn an_endpoint_has_the_operators_rule_for_exhausted_events_unless_it_has_its_own(kind: StoreKind) {
    let rule = |shown: &Value| json!([shown["on_exhausted"], shown["on_exhausted_is_default"]]);
    let service = Service::with_policy(kind, Policy { on_exhausted: OnExhausted::Hold, ..Policy::default() }).await;
    service.put("/v1/workspaces/acme", r#"{"plan": "advanced"}"#).await;
    let path = service.endpoint().await;
    assert_eq!(rule(&service.get(&path).await.body), json!(["hold", true]));
    assert_eq!(rule(&service.patch(&path, r#"{"on_exhausted": "drop"}"#).await.body), json!(["drop", false]));
    assert_eq!(rule(&service.patch(&path, r#"{"description": "x"}"#).await.body), json!(["drop", false]));
    assert_eq!(rule(&service.patch(&path, r#"{"on_exhausted": null}"#).await.body), json!(["hold", true]));
    let problem = service.patch(&path, r#"{"on_exhausted": "keep"}"#).await.problem();
    assert!(problem.starts_with("422 invalid_body on_exhausted") && problem.contains("hold"), "{problem}");
}

async fn a_held_event_is_skipped_while_its_endpoint_is_disabled(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = service.endpoint().await;
    service.append(&path, "e1").await;
    service.append(&path, "e2").await;
    service.attempt(&path, Outcome::Failed(FailureReason::Status), AfterFailure::Hold).await;
    assert_eq!(service.get(&path).await.body["disabled"]["reason"], "exhausted");
    assert_eq!(service.post(&format!("{path}/events/e2/skip"), "").await.status, 409, "it has not failed");
    assert_eq!(service.post(&format!("{path}/events/e1/skip"), "").await.status, 200);
    let shown = service.get(&path).await.body;
    assert_eq!(
        json!([shown["status"], shown["backlog"]["events"], shown["dropped"]["events"]]),
        json!(["disabled", 1, 1])
    );
}
