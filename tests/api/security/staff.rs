//! Staff tokens: access to all workspaces within their scopes.

use std::time::Duration;

use serde_json::{Value, json};

use crate::console::{Browser, location};
use crate::service::{Service, StoreKind};

promises! {
    a_staff_token_reads_all_workspaces_and_by_default_no_payloads,
    no_staff_token_can_do_what_needs_an_administrator,
    the_audit_log_names_a_staff_token,
    revoking_a_staff_token_ends_it_and_its_sessions_and_no_other,
    a_staff_token_needs_a_name_and_expires,
}

const TOKENS: &str = "/v1/staff-tokens";

/// Returns the token and its path.
async fn create(service: &Service, settings: Value) -> (String, String) {
    let created = service.post(TOKENS, &settings.to_string()).await;
    assert_eq!(created.status, 201, "{created:?}");
    let text = |name: &str| created.body[name].as_str().unwrap();
    (text("token").to_owned(), format!("{TOKENS}/{}", text("id")))
}

async fn signed_in(service: &Service, token: &str) -> Browser {
    let mut browser = Browser::new(service);
    location(&browser.post("/console/sign-in", &[("token", token)]).await);
    browser
}

async fn a_staff_token_reads_all_workspaces_and_by_default_no_payloads(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    service.append(&endpoint, "e1").await;
    let event = format!("{endpoint}/events/e1");
    let (token, _) = create(&service, json!({"name": "Ana"})).await;
    for path in ["/v1/workspaces", "/v1/endpoints", "/v1/audit", "/v1/workspaces/other/endpoints", &endpoint] {
        assert_eq!(service.send_as(&token, "GET", path, "").await.status, 200, "{path}");
    }
    assert_eq!(service.send_as(&token, "GET", &event, "").await.status, 403);
    assert_eq!(service.send_as(&token, "DELETE", &endpoint, "").await.status, 403);

    let mut browser = signed_in(&service, &token).await;
    assert_eq!(location(&browser.get("/console").await), "/console/workspaces");
    for path in ["/workspaces", "/trouble", "/audit", "/search?query=acm", "/workspaces/acme"] {
        let page = browser.get(&format!("/console{path}")).await;
        assert!(page.status == 200 && page.text.contains(">Ana</bdi>"), "{path}: {page:?}");
        assert!(!page.text.contains("/rejected") && !page.text.contains("/revoke-tokens"), "{path}: {page:?}");
    }
    assert_eq!(browser.get(&format!("{}/body", event.replace("/v1", "/console"))).await.status, 403);

    let (publisher, _) = create(&service, json!({"name": "Job", "scopes": ["events:publish"]})).await;
    assert_eq!(service.send_as(&publisher, "GET", "/v1/workspaces", "").await.status, 403);
}

async fn no_staff_token_can_do_what_needs_an_administrator(kind: StoreKind) {
    let service = Service::start(kind).await;
    service.endpoint().await;
    let scopes = ["endpoints:write", "payloads:read", "events:publish"];
    let (token, own) = create(&service, json!({"name": "Ana", "scopes": scopes})).await;
    for (method, path) in [
        ("POST", TOKENS),
        ("GET", TOKENS),
        ("DELETE", &own),
        ("POST", "/v1/workspaces/acme/tokens"),
        ("PUT", "/v1/workspaces/acme"),
        ("PATCH", "/v1/workspaces/acme"),
        ("DELETE", "/v1/workspaces/acme"),
        ("GET", "/v1/rejected"),
    ] {
        assert_eq!(service.send_as(&token, method, path, "{}").await.status, 403, "{method} {path}");
    }
    assert_eq!(signed_in(&service, &token).await.get("/console/rejected").await.status, 403);
    let customer = service.token("acme", false).await;
    for path in ["/v1/workspaces", "/v1/endpoints", TOKENS] {
        assert_eq!(service.send_as(&customer, "GET", path, "").await.status, 403, "{path}");
    }
}

async fn the_audit_log_names_a_staff_token(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    let (token, path) = create(&service, json!({"name": "Ana", "scopes": ["endpoints:write"]})).await;
    signed_in(&service, &token).await;
    assert_eq!(service.send_as(&token, "POST", &format!("{endpoint}/disable"), "").await.status, 200);
    service.delete(&path).await;
    let entry = &service.get("/v1/audit?workspace=acme&actor=staff").await.body["data"][0];
    assert_eq!((&entry["action"], &entry["actor"]["token"]), (&json!("endpoint_disabled"), &json!("Ana")));
    let of_platform = service.get("/v1/audit").await.body;
    let summary =
        |entry: &Value| json!([entry["action"], entry["actor"]["kind"], entry["actor"]["token"], entry["token"]]);
    assert_eq!(
        of_platform["data"].as_array().unwrap().iter().map(summary).collect::<Vec<_>>(),
        [
            json!(["staff_token_revoked", "admin", null, "Ana"]),
            json!(["signed_in", "staff", "Ana", null]),
            json!(["token_created", "admin", null, "Ana"]),
        ]
    );
}

async fn revoking_a_staff_token_ends_it_and_its_sessions_and_no_other(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (other, _) = create(&service, json!({"name": "😀".repeat(60)})).await;
    let (token, path) = create(&service, json!({"name": "Ana"})).await;
    let (mut browser, mut other_browser) = (signed_in(&service, &token).await, signed_in(&service, &other).await);
    let listed = service.get(TOKENS).await.body;
    assert_eq!((&listed["data"][0]["name"], &listed["data"][0]["scopes"]), (&json!("Ana"), &json!(["endpoints:read"])));
    assert_eq!((listed["data"].as_array().unwrap().len(), listed["data"][0].get("token")), (2, None));

    assert_eq!([service.delete(&path).await.status, service.delete(&path).await.status], [204, 404]);
    assert_eq!(service.send_as(&token, "GET", "/v1/workspaces", "").await.status, 401);
    assert_eq!(browser.get("/console/workspaces").await.status, 303);
    assert_eq!(browser.post("/console/sign-in", &[("token", &token)]).await.status, 401);
    assert_eq!(other_browser.get("/console/workspaces").await.status, 200);
}

async fn a_staff_token_needs_a_name_and_expires(kind: StoreKind) {
    let service = Service::start(kind).await;
    for (settings, problem) in [
        (json!({}), "422 invalid_body name: is missing"),
        (json!({"name": ""}), "422 invalid_body name: is empty"),
        (json!({"name": "Ana", "ttl_seconds": 0}), "422 invalid_body ttl_seconds: must be 1 to"),
        (json!({"name": "Ana", "scopes": ["all"]}), "422 invalid_body scopes: \"all\" is not a scope"),
    ] {
        let refused = service.post(TOKENS, &settings.to_string()).await;
        assert!(refused.problem().starts_with(problem), "{refused:?}");
    }
    let (token, _) = create(&service, json!({"name": "Ana", "ttl_seconds": 600})).await;
    let mut browser = signed_in(&service, &token).await;
    service.pass(Duration::from_secs(600));
    assert_eq!(service.send_as(&token, "GET", "/v1/workspaces", "").await.status, 401);
    assert_eq!(browser.get("/console/workspaces").await.status, 303);
}
