//! Workspace tokens: their rights, expiry and revocation.

use std::time::Duration;

use recadero_api::access::scopes::Scopes;
use recadero_api::document::openapi;
use recadero_api::{CODE_TTL, INVALID_TOKENS_MAX};
use recadero_core::events::event_types::EventTypes;
use serde_json::{Value, json};

use super::destinations::token;
use crate::ENDPOINTS;
use crate::console::Browser;
use crate::service::{Service, StoreKind, TOKEN, send_request};

promises! {
    a_workspace_token_is_valid_for_its_workspace_until_it_expires,
    workspace_tokens_cannot_access_other_workspaces,
    read_only_tokens_cannot_change_anything,
    workspace_tokens_cannot_make_admin_requests,
    console_codes_are_valid_once_and_for_10_minutes,
    revocations_take_effect_on_every_replica_within_a_second,
    tokens_of_a_deleted_workspace_stay_invalid_when_it_is_created_again,
    wrong_tokens_are_rate_limited,
    invalid_requests_for_tokens_are_refused,
}

/// All operations of the OpenAPI document: method, path with these parameters, and description.
pub fn operations(workspace: &str, endpoint: &str) -> Vec<(String, String, Value)> {
    let document = serde_json::to_value(openapi::document(&openapi::Installation {
        event_types: &EventTypes::new([]),
        allow_http: false,
    }))
    .unwrap();
    let mut operations = Vec::new();
    for (path, item) in document["paths"].as_object().unwrap() {
        let path = path.replace("{workspace}", workspace).replace("{endpoint}", endpoint);
        let path = path.replace("{event}", "some-event").replace("{contact}", "some-contact");
        let path = path.replace("{channel}", "slack").replace("{id}", "some-token").replace("{host}", "r.example");
        assert!(!path.contains('{'), "{path}: a parameter has no value");
        for (method, operation) in item.as_object().unwrap() {
            operations.push((method.to_uppercase(), path.clone(), operation.clone()));
        }
    }
    assert!(operations.len() >= 26, "{}", operations.len());
    operations
}

async fn a_workspace_token_is_valid_for_its_workspace_until_it_expires(kind: StoreKind) {
    let service = Service::start(kind).await;
    let body = json!({"ttl_seconds": 60}).to_string();
    let created = service.post("/v1/workspaces/acme/tokens", &body).await;
    assert_eq!((created.status, &created.body["expires_at"]), (201, &json!("2026-01-01T00:01:00.000Z")), "{created:?}");
    let token = created.body["token"].as_str().unwrap();
    assert!(created.head.contains("cache-control: no-store"), "{}", created.head);
    let create = r#"{"url":"https://r.example/","events":["*"]}"#;
    assert_eq!(service.send_as(token, "POST", ENDPOINTS, create).await.status, 201);
    assert_eq!(service.send_as(token, "GET", "/v1/workspaces/acme", "").await.body["plan"], "advanced");
    assert_eq!(service.send_as(token, "GET", "/v1/event-types", "").await.status, 200);
    service.pass(Duration::from_secs(59));
    assert_eq!(service.send_as(token, "GET", ENDPOINTS, "").await.status, 200);
    service.pass(Duration::from_secs(1));
    assert!(service.send_as(token, "GET", ENDPOINTS, "").await.problem().starts_with("401 unauthorized "));
}

async fn workspace_tokens_cannot_access_other_workspaces(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    service.drop_event(&endpoint, "some-event").await;
    let id = endpoint.rsplit('/').next().unwrap();
    service.put("/v1/workspaces/other", r#"{"plan":"advanced"}"#).await;
    let token = service.token("other", false).await;
    let before = service.get(&endpoint).await.body;
    for (method, path, _) in operations("acme", id) {
        let is_shared = ["/v1/event-types", "/v1/audit"].contains(&&*path);
        for body in ["", "{}", r#"{"plan":"advanced"}"#, r#"{"event_type":"message.sent"}"#] {
            let response = service.send_as(&token, &method, &path, body).await;
            let refused = response.status == 403 || response.status == 404;
            assert!(is_shared || refused, "{method} {path}: {response:?}");
            assert!(is_shared || !response.body.to_string().contains("r.example"), "{response:?}");
        }
    }
    // The endpoint cannot be reached through the token's own workspace either.
    for (method, path, _) in operations("other", id).iter().filter(|(_, path, _)| path.contains(id)) {
        let response = service.send_as(&token, method, path, r#"{"since":"2020-01-01T00:00:00Z"}"#).await;
        assert!([404, 422].contains(&response.status), "{method} {path}: {response:?}");
    }
    assert_eq!(service.get(&endpoint).await.body, before);
    assert_eq!((service.broker.depth(), service.receivers.requests.lock().unwrap().len()), ((0, 0), 0));
}

async fn read_only_tokens_cannot_change_anything(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    service.drop_event(&endpoint, "some-event").await;
    let id = endpoint.rsplit('/').next().unwrap();
    let token = service.token("acme", true).await;
    let before = service.get(&endpoint).await.body;
    for (method, path, _) in operations("acme", id) {
        let response = service.send_as(&token, &method, &path, r#"{"event_type":"message.sent"}"#).await;
        let is_for_admins = ["/v1/workspaces", "/v1/endpoints", "/v1/pause", "/v1/recalls", "/v1/hosts"]
            .contains(&&*path)
            || path.starts_with("/v1/rejected")
            || path.starts_with("/v1/staff-tokens");
        let expected = match &*method {
            "GET" if path.ends_with("/replay") => 404,
            "GET" if path.ends_with("contact") => 403,
            "GET" if path.starts_with("/v1/workspaces/acme/events") => 409,
            "GET" if !is_for_admins => 200,
            _ => 403,
        };
        assert_eq!(response.status, expected, "{method} {path}: {response:?}");
        assert!(expected != 403 || response.problem().starts_with("403 forbidden "), "{response:?}");
    }
    assert_eq!(service.get(&endpoint).await.body, before);
    assert_eq!(service.broker.depth(), (0, 0));
}

async fn workspace_tokens_cannot_make_admin_requests(kind: StoreKind) {
    let service = Service::start(kind).await;
    let token = service.token("acme", false).await;
    for (method, path, body) in [
        ("GET", "/v1/workspaces", ""),
        ("PUT", "/v1/workspaces/acme", r#"{"plan":"enterprise"}"#),
        ("PATCH", "/v1/workspaces/acme", r#"{"plan":"enterprise"}"#),
        ("DELETE", "/v1/workspaces/acme", ""),
        ("POST", "/v1/workspaces/acme/tokens", "{}"),
        ("POST", "/v1/workspaces/acme/tokens/revoke-all", ""),
        ("GET", "/v1/rejected", ""),
        ("POST", "/v1/rejected/replay", "{}"),
    ] {
        let response = service.send_as(&token, method, path, body).await;
        assert!(response.problem().starts_with("403 forbidden this request requires"), "{method} {path}: {response:?}");
    }
    assert_eq!(service.get("/v1/workspaces/acme").await.body["plan"], "advanced");
}

async fn console_codes_are_valid_once_and_for_10_minutes(kind: StoreKind) {
    let service = Service::start(kind).await;
    let code = async |service: &Service| {
        let created = service.post("/v1/workspaces/acme/tokens", r#"{"read_only":true}"#).await.body;
        let url = created["console_url"].as_str().unwrap().to_owned();
        let code = url.strip_prefix("https://hooks.example/console/enter?code=").unwrap().to_owned();
        assert!(code.len() >= 32 && !url.contains(created["token"].as_str().unwrap()), "{url}");
        code
    };
    let first = code(&service).await;
    let grant = service.layer().redeem_code(&first).await.unwrap().expect("the code is valid").grant;
    assert_eq!((grant.workspace.as_str(), grant.scopes), ("acme", Scopes::READ_ONLY));
    assert_eq!(service.layer().redeem_code(&first).await.unwrap(), None, "a code can be used once");
    assert_eq!(service.layer().redeem_code("guessed").await.unwrap(), None);
    let expired = code(&service).await;
    service.pass(CODE_TTL);
    assert_eq!(service.layer().redeem_code(&expired).await.unwrap(), None, "the code has expired");
}

async fn revocations_take_effect_on_every_replica_within_a_second(kind: StoreKind) {
    const REVOKE: &str = "/v1/workspaces/acme/tokens/revoke-all";
    let service = Service::start(kind).await;
    let replica = service.replica(|_| {}).await;
    let created = service.post("/v1/workspaces/acme/tokens", "{}").await.body;
    let code = created["console_url"].as_str().unwrap().split_once("code=").unwrap().1.to_owned();
    let (token, other) = (created["token"].as_str().unwrap(), service.token("other", false).await);
    let mut browser = Browser::of(&service, "acme", false).await;
    let get_from_replica = async |token: &str, path: &str| {
        send_request(replica, "GET", path, &format!("Authorization: Bearer {token}\r\n"), "").await.status
    };
    assert_eq!(get_from_replica(token, ENDPOINTS).await, 200);

    assert_eq!(service.post(REVOKE, "").await.status, 204);
    assert!(service.send_as(token, "GET", ENDPOINTS, "").await.problem().starts_with("401 unauthorized "));
    assert_eq!(browser.get("/console/workspaces/acme").await.status, 303, "its sessions have ended");
    assert_eq!(service.layer().redeem_code(&code).await.unwrap(), None, "its codes are invalid");
    service.pass(Duration::from_secs(1));
    assert_eq!(get_from_replica(token, ENDPOINTS).await, 401);
    assert_eq!(
        get_from_replica(&other, "/v1/workspaces/other/endpoints").await,
        200,
        "tokens of other workspaces are still valid"
    );

    let new = service.token("acme", false).await;
    assert_eq!(
        (service.send_as(&new, "GET", ENDPOINTS, "").await.status, get_from_replica(&new, ENDPOINTS).await),
        (200, 200)
    );
    assert_eq!(
        service.post(REVOKE, "").await.status,
        204,
        "a second revocation in the same millisecond also takes effect"
    );
    assert_eq!(service.send_as(&new, "GET", ENDPOINTS, "").await.status, 401);
}

async fn tokens_of_a_deleted_workspace_stay_invalid_when_it_is_created_again(kind: StoreKind) {
    let service = Service::start(kind).await;
    let token = service.token("acme", false).await;
    assert_eq!(service.send_as(&token, "GET", "/v1/workspaces/acme", "").await.status, 200);
    assert_eq!(service.delete("/v1/workspaces/acme").await.status, 200);
    assert_eq!(service.put("/v1/workspaces/acme", r#"{"plan": "advanced"}"#).await.status, 200);
    assert_eq!(service.send_as(&token, "GET", "/v1/workspaces/acme", "").await.status, 401);
    let new = service.token("acme", false).await;
    assert_eq!(service.send_as(&new, "GET", "/v1/workspaces/acme", "").await.status, 200);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn known_tokens_can_publish_while_the_store_is_unavailable() {
    let mut service = Service::start(StoreKind::Redis).await;
    let scopes = json!({"scopes": ["endpoints:read", "events:publish"]});
    let known = token(&service, "/v1/workspaces/acme/tokens", scopes.clone()).await;
    let unknown = token(&service, "/v1/workspaces/other/tokens", scopes).await;
    assert_eq!(service.send_as(&known, "GET", ENDPOINTS, "").await.status, 200);
    service.stop_redis();
    service.pass(Duration::from_secs(3600 - 1));
    let publish = async |token: &str, workspace: &str| {
        let path = format!("/v1/workspaces/{workspace}/events");
        service.send_as(token, "POST", &path, r#"{"event_type":"message.sent"}"#).await
    };
    assert_eq!(publish(&known, "acme").await.status, 202);
    assert!(publish(&unknown, "other").await.problem().starts_with("503 store_unavailable "));
}

async fn wrong_tokens_are_rate_limited(kind: StoreKind) {
    let service = Service::start(kind).await;
    for number in 0..INVALID_TOKENS_MAX {
        let response = service.send_as(&format!("wrong-{number}"), "GET", ENDPOINTS, "").await;
        assert!(response.problem().starts_with("401 unauthorized "), "{response:?}");
    }
    let limited = service.send_as("wrong", "GET", ENDPOINTS, "").await;
    assert!(limited.problem().starts_with("429 rate_limited "), "{limited:?}");
    assert!(limited.head.contains("retry-after: 60"), "{}", limited.head);
    assert_eq!(
        service.send_as(TOKEN, "GET", ENDPOINTS, "").await.status,
        200,
        "valid tokens from the same address still work"
    );
    service.pass(Duration::from_secs(60));
    assert_eq!(service.send_as("wrong", "GET", ENDPOINTS, "").await.status, 401);
}

async fn invalid_requests_for_tokens_are_refused(kind: StoreKind) {
    let service = Service::start(kind).await;
    for (body, expected) in [
        (r#"{"ttl_seconds":0}"#, "422 invalid_body ttl_seconds: must be 1 to "),
        (r#"{"ttl_seconds":31536001}"#, "422 invalid_body ttl_seconds: must be 1 to "),
        (r#"{"ttl_seconds":-1}"#, "422 invalid_body ttl_seconds: "),
        (r#"{"ttl_seconds":"1"}"#, "422 invalid_body ttl_seconds: "),
        (r#"{"ttl_seconds":[]}"#, "422 invalid_body ttl_seconds: "),
        (r#"{"read_only":1}"#, "422 invalid_body read_only: "),
        (r#"{"admin":true}"#, "422 invalid_body admin: unknown field"),
    ] {
        let response = service.post("/v1/workspaces/acme/tokens", body).await;
        assert!(response.problem().starts_with(expected), "{body}: {response:?}");
    }
    let (short, long) = (r#"{"ttl_seconds":1}"#, r#"{"ttl_seconds":31536000}"#);
    for body in ["", "{}", short, long] {
        assert_eq!(service.post("/v1/workspaces/acme/tokens", body).await.status, 201, "{body}");
    }
}

#[tokio::test]
async fn whoever_creates_a_token_that_writes_and_reads_no_payloads_is_warned_that_it_chooses_no_urls() {
    let service = Service::start(StoreKind::Memory).await;
    for path in ["/v1/workspaces/acme/tokens", "/v1/staff-tokens"] {
        for (scopes, is_warned) in [
            (json!(["endpoints:write"]), true),
            (json!(["endpoints:write", "payloads:read"]), false),
            (json!(["endpoints:read"]), false),
        ] {
            let created = service.post(path, &json!({"name": "Ana", "scopes": scopes}).to_string()).await;
            let has_warning =
                created.body["warnings"][0].as_str().is_some_and(|text| text.contains("cannot create endpoints"));
            assert_eq!((created.status, has_warning), (201, is_warned), "{created:?}");
        }
    }
}
