//! What readers see of a receiver's response. `tests/it/security/disclosure.rs` checks every route with a real receiver.

use recadero_core::attempts::attempt::AttemptResult;
use recadero_core::settings::policy::Policy;
use serde_json::{Value, json};

use super::destinations::staff;
use crate::ENDPOINTS;
use crate::service::{Service, StoreKind};

promises! {
    a_stored_response_shows_no_credential_and_no_earlier_url,
    support_gets_the_cause_that_only_the_url_and_the_body_show,
    a_failed_verification_quotes_the_body_only_to_those_who_may_read_it,
}

fn answer(service: &Service, status: u16, body: &str) {
    *service.receivers.answer.lock().unwrap() = AttemptResult::Response { status, excerpt: body.to_owned() };
}

async fn send_test(service: &Service, path: &str) -> Value {
    service.post(&format!("{path}/test"), r#"{"event_type":"message.sent"}"#).await.body
}

async fn last_row(service: &Service, token: &str, path: &str) -> Value {
    service.send_as(token, "GET", &format!("{path}/attempts"), "").await.body["data"][0].take()
}

async fn a_stored_response_shows_no_credential_and_no_earlier_url(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = service.endpoint().await;
    service.patch(&path, r#"{"url": "https://r.example/T0KEN"}"#).await;
    // The key is not yet a credential, so the row is stored with it, as by an earlier release.
    answer(&service, 500, "k3y-4711 at /T0KEN failed");
    assert_eq!(send_test(&service, &path).await["response_excerpt"], "k3y-4711 at /T0KEN failed");
    service.patch(&path, r#"{"url": "https://r.example/other", "headers": {"X-Key": "k3y-4711"}}"#).await;
    for (scopes, expected, is_hidden) in [
        (&["endpoints:write", "payloads:read"][..], "… at /T0KEN failed", Value::Null),
        (&["endpoints:read", "payloads:read"], "… at /… failed", Value::Null),
        (&["endpoints:write"], "", json!(true)),
    ] {
        let row = last_row(&service, &staff(&service, scopes).await, &path).await;
        assert_eq!((&row["response_excerpt"], &row["response_hidden"]), (&json!(expected), &is_hidden), "{scopes:?}");
    }
}

async fn support_gets_the_cause_that_only_the_url_and_the_body_show(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = service.endpoint().await;
    let support = staff(&service, &["endpoints:read"]).await;
    let mut causes = Vec::new();
    for (url, body) in [("/webhook-test/1", ""), ("/webhook/1", "The webhook is not registered"), ("/webhook/1", "")] {
        service.patch(&path, &json!({"url": format!("https://n8n.example{url}")}).to_string()).await;
        answer(&service, 404, body);
        let of_owner = send_test(&service, &path).await;
        let row = last_row(&service, &support, &path).await;
        assert_eq!((&row["status"], &row["explanation"]), (&json!(404), &of_owner["explanation"]));
        assert!(!causes.contains(&row["explanation"]), "{row}");
        causes.push(row["explanation"].clone());
    }
}

async fn a_failed_verification_quotes_the_body_only_to_those_who_may_read_it(kind: StoreKind) {
    let service = Service::with_policy(kind, Policy { verify_urls: true, ..Policy::default() }).await;
    service.put("/v1/workspaces/acme", r#"{"plan": "advanced"}"#).await;
    answer(&service, 401, "wrong key k3y-4711");
    let body = json!({"url": "https://r.example/", "events": ["*"], "headers": {"X-Key": "k3y-4711"}});
    let created = service.post(ENDPOINTS, &body.to_string()).await.body;
    assert!(created["verification_error"].as_str().unwrap().ends_with("HTTP 401 with the body \"wrong key …\""));
    let enable = format!("{ENDPOINTS}/{}/enable", created["id"].as_str().unwrap());
    assert!(service.post(&enable, "{}").await.text.contains("wrong key …"));
    let refused = service.send_as(&staff(&service, &["endpoints:write"]).await, "POST", &enable, "{}").await;
    assert!(refused.body["detail"].as_str().unwrap().ends_with("HTTP 401"), "{refused:?}");
}
