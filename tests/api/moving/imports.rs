//! Imports: endpoints that come with their secrets, external ids and status.

use std::time::Duration;

use base64::prelude::*;
use recadero_core::settings::policy::Policy;
use recadero_core::webhook::sign::{Secret, private_key};
use serde_json::{Value, json};

use crate::ENDPOINTS;
use crate::service::{HttpResponse, Service, StoreKind};

promises! {
    a_secret_of_any_form_is_kept_exactly_and_makes_both_signatures,
    a_previous_secret_signs_until_its_end,
    repeating_an_import_changes_nothing_and_another_secret_replaces_the_active_ones,
    an_external_id_is_unique_in_its_workspace_and_filters_the_list,
    an_import_gets_no_challenge_but_its_url_must_be_allowed,
    only_an_admin_token_imports_and_exports,
    an_invalid_import_is_refused_without_repeating_a_secret,
    the_audit_log_names_what_was_imported_and_exported,
    the_export_of_a_paused_endpoint_can_be_imported,
}

const HOUR: Duration = Duration::from_secs(3600);

fn body(fields: &Value) -> Value {
    let mut body = json!({"url": "https://r.example/", "events": ["*"]});
    body.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
    body
}

async fn import(service: &Service, fields: Value) -> HttpResponse {
    service.post(ENDPOINTS, &body(&fields).to_string()).await
}

/// Returns the path of the endpoint.
pub async fn imported(service: &Service, fields: Value) -> String {
    let created = import(service, fields).await;
    assert_eq!(created.status, 201, "{created:?}");
    format!("{ENDPOINTS}/{}", created.body["id"].as_str().unwrap())
}

async fn export(service: &Service, path: &str) -> Value {
    service.post(&format!("{path}/reveal-secret?export=true"), "").await.body["export"].take()
}

/// Sends a test event, and checks that these secrets have signed it, newest first.
async fn assert_signed_by(service: &Service, path: &str, secrets: &[&str]) {
    service.post(&format!("{path}/test"), r#"{"event_type": "message.sent"}"#).await;
    let request = service.receivers.requests.lock().unwrap().pop().unwrap();
    let header = |name: &str| request.headers[name].to_str().unwrap();
    let standard = |text: &&str| {
        // What a library of Standard Webhooks is given.
        let encoded = format!("whsec_{}", BASE64_STANDARD.encode(text));
        let secret = Secret::from_text(if *text == "whsec_AAAA" { text } else { &encoded });
        let signature = secret.sign_standard(header("webhook-id"), header("webhook-timestamp"), &request.body);
        format!("v1,{}", signature.unwrap().as_str())
    };
    assert_eq!(header("webhook-signature"), secrets.iter().map(standard).collect::<Vec<_>>().join(" "), "{secrets:?}");
    let oldest = Secret::from_text(secrets.last().unwrap());
    assert_eq!(header("x-webhook-signature"), oldest.sign_body(&request.body).as_str());
}

async fn a_secret_of_any_form_is_kept_exactly_and_makes_both_signatures(kind: StoreKind) {
    let service = Service::start(kind).await;
    for secret in
        ["whsec_AAAA", "AAAA", "x", " It's a Secret \u{f1}\n", "whsec_", "whsec_not-base64!", &"k".repeat(1024)]
    {
        let path = imported(&service, json!({"secret": secret})).await;
        assert_eq!(service.post(&format!("{path}/reveal-secret"), "").await.body["secret"], secret);
        assert_signed_by(&service, &path, &[secret]).await;
    }
}

async fn a_previous_secret_signs_until_its_end(kind: StoreKind) {
    let service = Service::start(kind).await;
    let older = json!([{"secret": "ended", "until": "2025-01-01T00:00:00Z"}, {"secret": "older", "until": "2026-01-01T01:00:00Z"}]);
    let fields = json!({
        "secret": "new", "previous_secret": "old", "previous_secret_until": "2026-01-01T03:00:00+01:00", "older_secrets": older,
    });
    let path = imported(&service, fields).await;
    assert_eq!(service.get(&path).await.body["secret_overlap_until"], "2026-01-01T02:00:00.000Z");
    for secrets in [&["new", "old", "older"][..], &["new", "old"], &["new"]] {
        assert_signed_by(&service, &path, secrets).await;
        service.pass(HOUR);
    }
}

async fn repeating_an_import_changes_nothing_and_another_secret_replaces_the_active_ones(kind: StoreKind) {
    let service = Service::start(kind).await;
    let fields =
        json!({"secret": "new", "previous_secret": "old", "ed25519_key": private_key([1; 32]), "external_id": "a"});
    let path = imported(&service, fields.clone()).await;
    let before = service.get(&path).await.body;
    assert_eq!(
        (&before["secret_overlap_until"], &before["ed25519"]),
        (&json!("2026-01-02T00:00:00.000Z"), &json!(true))
    );
    service.pass(HOUR);
    for repeated in [&fields, &json!({"secret": "new"})] {
        assert_eq!(service.patch(&path, &repeated.to_string()).await.body, before);
    }
    assert_eq!(service.patch(&path, r#"{"secret": "other", "ed25519": false}"#).await.status, 200);
    assert_signed_by(&service, &path, &["other"]).await;
}

async fn an_external_id_is_unique_in_its_workspace_and_filters_the_list(kind: StoreKind) {
    let service = Service::start(kind).await;
    let id = json!({"external_id": "hook 7/\u{f1}"});
    let found = async || service.get(&format!("{ENDPOINTS}?external_id=hook+7%2F%C3%B1")).await.body["data"].take();
    let other = service.endpoint().await;
    assert_eq!(found().await, json!([]));
    let attempts = futures_util::future::join_all((0..10).map(|_| import(&service, id.clone()))).await;
    let (created, refused): (Vec<_>, Vec<_>) = attempts.iter().partition(|response| response.status == 201);
    assert_eq!(created.len(), 1);
    assert!(refused.iter().all(|it| it.problem().starts_with("409 conflict external_id: ")), "{refused:?}");
    let path = format!("{ENDPOINTS}/{}", created[0].body["id"].as_str().unwrap());
    assert_eq!(found().await, json!([service.get(&path).await.body]));
    assert_eq!(service.patch(&other, &id.to_string()).await.status, 409);

    let free = json!({"body": body(&json!({"external_id": "free"}))});
    let planned = json!({"endpoints": [{"body": body(&id)}, free, free]});
    let checked = service.post("/v1/workspaces/acme/check", &planned.to_string()).await.body;
    let fields: Vec<_> = (0..3).map(|index| checked["endpoints"][index]["errors"][0]["field"].as_str()).collect();
    assert_eq!(fields, [Some("external_id"), None, Some("external_id")]);

    service.put("/v1/workspaces/other", r#"{"plan": "advanced"}"#).await;
    assert_eq!(service.post("/v1/workspaces/other/endpoints", &body(&id).to_string()).await.status, 201);
    assert_eq!(service.patch(&path, r#"{"external_id": null}"#).await.body.get("external_id"), None);
    assert_eq!(service.patch(&other, &id.to_string()).await.status, 200);
}

async fn an_import_gets_no_challenge_but_its_url_must_be_allowed(kind: StoreKind) {
    let service = Service::with_policy(kind, Policy { verify_urls: true, ..Policy::default() }).await;
    service.put("/v1/workspaces/acme", r#"{"plan": "advanced"}"#).await;
    for (fields, reason) in [
        (json!({"secret": "s"}), None),
        (json!({"external_id": "a"}), None),
        (json!({"status": "disabled"}), Some("manual")),
        (json!({"status": "unverified"}), Some("unverified")),
    ] {
        let created = import(&service, fields).await;
        assert_eq!((created.status, created.body["disabled"]["reason"].as_str()), (201, reason), "{created:?}");
    }
    let path = imported(&service, json!({"status": "disabled"})).await;
    assert_eq!(service.post(&format!("{path}/enable"), "").await.body["status"], "enabled");
    assert_eq!(service.patch(&path, r#"{"url": "https://moved.example/", "external_id": "b"}"#).await.status, 200);
    assert_eq!(service.receivers.requests.lock().unwrap().len(), 0);

    let changed = service.patch(&path, r#"{"url": "https://again.example/"}"#).await;
    assert!(changed.problem().starts_with("422 unverified_url "), "{changed:?}");
    assert_eq!(import(&service, json!({"status": "enabled"})).await.body["disabled"]["reason"], "unverified");
    let private = import(&service, json!({"url": "https://127.0.0.1/", "secret": "s"})).await;
    assert!(private.problem().starts_with("422 invalid_url "), "{private:?}");
}

async fn only_an_admin_token_imports_and_exports(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (token, path) = (service.token("acme", false).await, service.endpoint().await);
    let before = service.get(ENDPOINTS).await.body;
    for (field, value, can_change) in [
        ("secret", json!("s"), true),
        ("previous_secret", json!("s"), true),
        ("older_secrets", json!([{"secret": "s", "until": "2030-01-01T00:00:00Z"}]), true),
        ("ed25519_key", json!(private_key([1; 32])), true),
        ("external_id", json!("a"), true),
        ("status", json!("disabled"), false),
        ("ignore_plan", json!(true), false),
    ] {
        let body = body(&json!({field: value}));
        let expected = format!("403 forbidden {field}: can only be set with an admin token; leave it out");
        assert_eq!(service.send_as(&token, "POST", ENDPOINTS, &body.to_string()).await.problem(), expected);
        if can_change {
            assert_eq!(service.send_as(&token, "PATCH", &path, &body.to_string()).await.problem(), expected);
        }
        let planned = json!({"endpoints": [{"body": body}]}).to_string();
        let checked = service.send_as(&token, "POST", "/v1/workspaces/acme/check", &planned).await.body;
        assert_eq!(checked["endpoints"][0]["errors"][0]["field"], field);
    }
    assert_eq!(service.get(ENDPOINTS).await.body, before);
    let refused = service.send_as(&token, "POST", &format!("{path}/reveal-secret?export=true"), "").await;
    assert_eq!(refused.problem(), "403 forbidden export: requires an admin token");
}

async fn an_invalid_import_is_refused_without_repeating_a_secret(kind: StoreKind) {
    let service = Service::start(kind).await;
    let older = json!({"secret": "s3cret", "until": "2030-01-01T00:00:00Z"});
    for (status, field, value) in [
        (422, "secret", json!("")),
        (422, "secret", json!("s3cret".repeat(200))),
        (422, "secret", json!(["s3cret"])),
        (422, "previous_secret_until", json!("tomorrow")),
        (409, "previous_secret_until", json!("2030-01-01T00:00:00Z")),
        (422, "older_secrets", json!(["s3cret"])),
        (422, "older_secrets", json!(vec![older; 7])),
        (422, "ed25519_key", json!("whsk_s3cret")),
        (422, "external_id", json!(" ")),
        (422, "external_id", json!("a".repeat(257))),
        (422, "status", json!("paused")),
    ] {
        let refused = import(&service, json!({field: value})).await;
        assert!(refused.status == status && refused.body["detail"].as_str().unwrap().starts_with(field), "{refused:?}");
        assert!(!refused.text.contains("s3cret"), "{refused:?}");
    }
    assert_eq!(service.get(ENDPOINTS).await.body["data"], json!([]));
    let path = service.endpoint().await;
    for invalid in [r#"{"secret": ""}"#, r#"{"external_id": ""}"#, r#"{"ed25519_key": ""}"#] {
        let stale = service.send_with("PATCH", &path, "If-Match: \"7\"\r\n", invalid).await;
        assert_eq!(stale.status, 422, "the body is checked before the version: {stale:?}");
    }
}

async fn the_audit_log_names_what_was_imported_and_exported(kind: StoreKind) {
    let service = Service::start(kind).await;
    let fields = json!({"secret": "s3cret", "external_id": "a", "status": "disabled", "headers": {"x-key": "s3cret"}});
    let path = imported(&service, fields).await;
    let expected = json!({"secret": "s3cret", "status": "disabled", "headers": {"x-key": "s3cret"}});
    assert_eq!(export(&service, &path).await, expected);
    service.patch(&path, r#"{"secret": "another s3cret"}"#).await;
    let log = service.get("/v1/audit?workspace=acme&limit=3").await;
    let entries: Value =
        log.body["data"].as_array().unwrap().iter().map(|it| json!([it["action"], it["fields"]])).collect();
    let expected = json!([
        ["endpoint_changed", ["secret"]],
        ["secret_revealed", ["secret", "headers"]],
        ["endpoint_created", ["external_id", "secret", "status"]],
    ]);
    assert_eq!(entries, expected);
    assert!(!log.text.contains("s3cret"), "{log:?}");
}

async fn the_export_of_a_paused_endpoint_can_be_imported(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = service.endpoint().await;
    service.put("/v1/workspaces/acme", r#"{"plan": "free"}"#).await;
    assert!(import(&service, json!({"secret": "s"})).await.problem().starts_with("403 plan_required "));
    let exported = export(&service, &path).await;
    let copy = imported(&service, exported.clone()).await;
    assert_eq!(
        (service.get(&copy).await.body["status"].take(), export(&service, &copy).await),
        (json!("paused"), exported)
    );
}
