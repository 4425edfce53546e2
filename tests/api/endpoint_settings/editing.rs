//! Concurrent changes, idempotency keys, and the rotation of secrets.

use std::time::Duration;

use recadero_core::attempts::attempt::Outcome;
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::events::event_types::EventTypes;
use recadero_core::webhook::sign::Secret;
use serde_json::{Value, json};

use crate::ENDPOINTS;
use crate::service::{HttpResponse, Service, StoreKind};

promises! {
    a_change_based_on_an_outdated_version_is_refused,
    a_tag_that_a_compressing_proxy_has_changed_still_matches,
    a_type_that_has_left_the_catalogue_can_stay_but_not_be_added,
    an_error_in_the_settings_of_a_workspace_causes_no_errors_about_its_plan,
    a_creation_repeated_with_its_idempotency_key_returns_the_same_endpoint,
    an_idempotency_key_is_valid_for_one_workspace_and_one_body,
    an_idempotency_key_does_not_recreate_a_deleted_endpoint,
    a_refused_creation_can_be_repeated_with_its_idempotency_key,
    a_rotation_returns_a_new_secret_and_both_sign_for_24_hours,
    the_previous_secret_signs_for_the_requested_hours,
    a_rotation_with_an_unknown_field_is_refused_and_changes_nothing,
    x_webhook_signature_is_made_with_the_oldest_active_secret,
    finishing_a_rotation_ends_the_overlap_now_and_can_be_repeated,
    a_rotation_that_would_end_an_overlap_early_is_refused,
    an_event_keeps_its_original_signatures_after_a_rotation_is_finished,
}

fn etag(response: &HttpResponse) -> String {
    let etag = response.head.lines().find_map(|line| line.strip_prefix("etag: "));
    etag.unwrap_or_else(|| panic!("{response:?}")).to_owned()
}

async fn a_change_based_on_an_outdated_version_is_refused(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = service.endpoint().await;
    let first = etag(&service.get(&path).await);
    assert_eq!(first, "\"1\"");
    let if_match = |tag: &str| format!("If-Match: {tag}\r\n");
    let patched = service.send_with("PATCH", &path, &if_match(&first), r#"{"description":"mine"}"#).await;
    assert_eq!((patched.status, etag(&patched)), (200, "\"2\"".to_owned()));
    let rotate = format!("{path}/rotate-secret");
    let finish = format!("{path}/rotate-secret/finish");
    for (method, path, body) in [
        ("PATCH", &path, r#"{"description":"theirs"}"#),
        ("PATCH", &path, r#"{"description":"mine"}"#),
        ("POST", &rotate, ""),
        ("POST", &finish, ""),
        ("DELETE", &path, ""),
    ] {
        for stale in [first.as_str(), "\"3\"", "W/\"1\"", "\"1-gzip\"", "2", "\"1\", \"3\"", ""] {
            let response = service.send_with(method, path, &if_match(stale), body).await;
            assert!(response.problem().starts_with("412 conflict "), "{method} {stale}: {response:?}");
        }
    }
    assert_eq!(service.get(&path).await.body["description"], "mine");
    let several = service.send_with("PATCH", &path, &if_match("\"1\", \"2\""), r#"{"description":"ours"}"#).await;
    assert_eq!(etag(&several), "\"3\"");
    // New events and the status do not change the version.
    service.append(&path, "e1").await;
    service.post(&format!("{path}/disable"), "").await;
    assert_eq!(etag(&service.get(&path).await), "\"3\"");
    assert_eq!(service.send_with("PATCH", &path, &if_match("*"), r#"{"lanes":2}"#).await.status, 200);
    assert_eq!(service.send_with("DELETE", &path, &if_match("\"4\""), "").await.status, 204);
}

async fn a_tag_that_a_compressing_proxy_has_changed_still_matches(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = service.endpoint().await;
    for (lanes, tag) in [(2, "W/\"1\""), (3, "\"2-gzip\"")] {
        let body = json!({"lanes": lanes}).to_string();
        let changed = service.send_with("PATCH", &path, &format!("If-Match: {tag}\r\n"), &body).await;
        assert_eq!((changed.status, &changed.body["lanes"]), (200, &json!(lanes)), "{tag}");
    }
}

async fn a_type_that_has_left_the_catalogue_can_stay_but_not_be_added(kind: StoreKind) {
    let mut service = Service::start(kind).await;
    let (path, other) = (service.endpoint().await, service.endpoint().await);
    let own = json!({"events": ["order.placed", "message.sent"], "conditions": {"order.placed": {"paid": [true]}}});
    service.patch(&path, &own.to_string()).await;
    service.address = service.replica(|api| api.event_types = EventTypes::new([])).await;
    let more =
        json!({"events": ["contact.created", "order.placed"], "conditions": {"order.placed": {"paid": [false]}}});
    for patch in [&own, &more] {
        let planned = json!({"endpoints": [{"id": path.rsplit('/').next(), "body": patch}]});
        let checked = service.post("/v1/workspaces/acme/check", &planned.to_string()).await.body;
        assert_eq!(checked["endpoints"][0]["errors"], json!([]));
        let saved = service.patch(&path, &patch.to_string()).await.body;
        assert_eq!([&saved["events"], &saved["conditions"]], [&patch["events"], &patch["conditions"]]);
    }
    let refused = service.patch(&other, &own.to_string()).await.problem();
    assert!(refused.starts_with("422 invalid_event_type events: \"order.placed\" is not a known"), "{refused}");
    let removed = service.patch(&path, r#"{"events": ["*"], "conditions": {"order.placed": null}}"#).await.body;
    assert_eq!([&removed["events"], &removed["conditions"]], [&json!(["*"]), &json!({})]);
}

async fn an_error_in_the_settings_of_a_workspace_causes_no_errors_about_its_plan(kind: StoreKind) {
    let service = Service::start(kind).await;
    let count_errors = async |workspace: Value| {
        let endpoints = ["https://r.example/", "no URL"].map(|url| json!({"body": {"url": url, "events": ["*"]}}));
        let planned = json!({"workspace": workspace, "endpoints": endpoints});
        let checked = service.post("/v1/workspaces/new/check", &planned.to_string()).await.body;
        [&checked["workspace"], &checked["endpoints"][0], &checked["endpoints"][1]]
            .map(|result| result["errors"].as_array().unwrap().len())
    };
    assert_eq!(count_errors(json!({"plan": "advanced", "notify": ["no address"]})).await, [1, 0, 1]);
    assert_eq!(count_errors(json!({"plan": "starter"})).await, [0, 1, 1]);
}

async fn create(service: &Service, path: &str, key: &str, url: &str) -> HttpResponse {
    let body = json!({"url": url, "events": ["*"]}).to_string();
    service.send_with("POST", path, &format!("Idempotency-Key: {key}\r\n"), &body).await
}

const URL: &str = "https://r.example/";
const DAY: Duration = Duration::from_secs(24 * 3600);

async fn count(service: &Service) -> usize {
    service.get(ENDPOINTS).await.body["data"].as_array().unwrap().len()
}

async fn a_creation_repeated_with_its_idempotency_key_returns_the_same_endpoint(kind: StoreKind) {
    let service = Service::start(kind).await;
    let first = create(&service, ENDPOINTS, "k1", URL).await;
    assert_eq!(first.status, 201, "{first:?}");
    service.pass(Duration::from_secs(3600));
    let repeated = create(&service, ENDPOINTS, "k1", URL).await;
    assert_eq!((repeated.status, &repeated.body, count(&service).await), (201, &first.body, 1), "with the same secret");
    assert!(create(&service, ENDPOINTS, "k2", URL).await.body["id"] != first.body["id"]);
    let both = tokio::join!(create(&service, ENDPOINTS, "k3", URL), create(&service, ENDPOINTS, "k3", URL));
    assert_eq!(both.0.body, both.1.body, "for concurrent requests");
    assert_eq!(count(&service).await, 3);
    service.pass(Duration::from_secs(24 * 3600));
    assert!(
        create(&service, ENDPOINTS, "k1", URL).await.body["id"] != first.body["id"],
        "an idempotency key is valid for 24 hours"
    );
}

async fn an_idempotency_key_is_valid_for_one_workspace_and_one_body(kind: StoreKind) {
    let service = Service::start(kind).await;
    service.put("/v1/workspaces/other", r#"{"plan":"advanced"}"#).await;
    let first = create(&service, ENDPOINTS, "k1", URL).await;
    let in_other_workspace = create(&service, "/v1/workspaces/other/endpoints", "k1", URL).await;
    assert!(
        in_other_workspace.status == 201 && in_other_workspace.body["id"] != first.body["id"],
        "{in_other_workspace:?}"
    );
    let other_body = create(&service, ENDPOINTS, "k1", "https://r.example/other").await;
    assert!(other_body.problem().starts_with("409 conflict Idempotency-Key: was already used with"), "{other_body:?}");
    for invalid in ["a b", "é", &"k".repeat(256)] {
        let response = create(&service, ENDPOINTS, invalid, URL).await;
        assert!(response.problem().starts_with("422 invalid_body Idempotency-Key: "), "{invalid}: {response:?}");
    }
    assert_eq!(count(&service).await, 1);
}

async fn an_idempotency_key_does_not_recreate_a_deleted_endpoint(kind: StoreKind) {
    let service = Service::start(kind).await;
    let first = create(&service, ENDPOINTS, "k1", URL).await;
    service.delete(&format!("{ENDPOINTS}/{}", first.body["id"].as_str().unwrap())).await;
    service.pass(Duration::from_secs(60));
    let repeated = create(&service, ENDPOINTS, "k1", URL).await;
    assert!(
        repeated.problem().starts_with("409 conflict Idempotency-Key: created an endpoint that has been deleted"),
        "{repeated:?}"
    );
    assert_eq!(count(&service).await, 0);
}

async fn a_refused_creation_can_be_repeated_with_its_idempotency_key(kind: StoreKind) {
    let limits = recadero_core::settings::policy::Limits { endpoints: 1, ..Default::default() };
    let service = Service::with_limits(kind, limits).await;
    let path = service.endpoint().await;
    assert!(create(&service, ENDPOINTS, "k1", URL).await.problem().starts_with("409 limit_reached "));
    service.delete(&path).await;
    service.pass(Duration::from_secs(3600));
    assert_eq!(create(&service, ENDPOINTS, "k1", URL).await.status, 201);
}

/// Creates an endpoint, and returns its path and the body of the response.
async fn create_endpoint(service: &Service) -> (String, Value) {
    let created = service.post(ENDPOINTS, &json!({"url": URL, "events": ["*"]}).to_string()).await.body;
    (format!("{ENDPOINTS}/{}", created["id"].as_str().unwrap()), created)
}

async fn rotate(service: &Service, path: &str) -> Value {
    let rotated = service.post(&format!("{path}/rotate-secret"), "").await;
    assert_eq!(rotated.status, 200, "{rotated:?}");
    rotated.body
}

/// Asserts that these secrets sign `webhook-signature`, in this order, and the last one `X-Webhook-Signature`.
async fn assert_signed_by(service: &Service, path: &str, secrets: &[&Value]) {
    service.post(&format!("{path}/test"), r#"{"event_type":"message.sent"}"#).await;
    let request = service.receivers.requests.lock().unwrap().pop().unwrap();
    let header = |name: &str| request.headers[name].to_str().unwrap();
    let secrets: Vec<_> = secrets.iter().map(|secret| Secret::parse(secret.as_str().unwrap()).unwrap()).collect();
    let sign = |secret: &Secret| {
        let signature = secret.sign_standard(header("webhook-id"), header("webhook-timestamp"), &request.body);
        format!("v1,{}", signature.unwrap().as_str())
    };
    let expected: Vec<_> = secrets.iter().map(sign).collect();
    assert_eq!(header("webhook-signature"), expected.join(" "));
    let oldest = secrets.last().unwrap();
    assert_eq!(header("x-webhook-signature"), oldest.sign_body(&request.body).as_str());
}

async fn a_rotation_returns_a_new_secret_and_both_sign_for_24_hours(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (path, created) = create_endpoint(&service).await;
    assert_eq!(created["secret_overlap_until"], Value::Null);
    service.pass(Duration::from_secs(1));
    let rotated = service.post(&format!("{path}/rotate-secret"), "").await;
    let mut expected = created.clone();
    expected["secret"] = rotated.body["secret"].clone();
    expected["updated_at"] = json!("2026-01-01T00:00:01.000Z");
    expected["secret_overlap_until"] = json!("2026-01-02T00:00:01.000Z");
    assert_eq!((rotated.status, &rotated.body), (200, &expected));
    assert!(created["secret"] != rotated.body["secret"] && etag(&rotated) == "\"2\"");
    let shown = service.get(&path).await.body;
    assert_eq!((shown.get("secret"), &shown["secret_overlap_until"]), (None, &expected["secret_overlap_until"]));

    // `X-Webhook-Signature` has room for one signature, so the previous secret makes it until the overlap ends.
    let (old, new) = (&created["secret"], &rotated.body["secret"]);
    assert_signed_by(&service, &path, &[new, old]).await;
    service.pass(DAY - Duration::from_millis(1));
    assert_signed_by(&service, &path, &[new, old]).await;
    service.pass(Duration::from_millis(1));
    assert_signed_by(&service, &path, &[new]).await;
    let shown = service.get(&path).await.body;
    assert_eq!(shown["secret_overlap_until"], Value::Null);
    assert_eq!(service.get(ENDPOINTS).await.body["data"][0], shown);
}

async fn the_previous_secret_signs_for_the_requested_hours(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (path, created) = create_endpoint(&service).await;
    let rotate = format!("{path}/rotate-secret");
    for hours in ["0", "73", "65537"] {
        let refused = service.post(&rotate, &format!(r#"{{"overlap_hours":{hours}}}"#)).await;
        assert_eq!(refused.problem(), "422 invalid_body overlap_hours: must be 1 to 72", "{hours}");
    }
    let rotated = service.post(&rotate, r#"{"overlap_hours":1}"#).await.body;
    assert_eq!(rotated["secret_overlap_until"], "2026-01-01T01:00:00.000Z");
    let (old, new) = (&created["secret"], &rotated["secret"]);
    service.pass(Duration::from_secs(3600) - Duration::from_millis(1));
    assert_signed_by(&service, &path, &[new, old]).await;
    service.pass(Duration::from_millis(1));
    assert_signed_by(&service, &path, &[new]).await;
}

async fn a_rotation_with_an_unknown_field_is_refused_and_changes_nothing(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (path, created) = create_endpoint(&service).await;
    let refused = service.post(&format!("{path}/rotate-secret"), r#"{"overlap_hour":0}"#).await;
    assert!(refused.status == 422 && refused.text.contains("did you mean overlap_hours?"), "{refused:?}");
    assert_signed_by(&service, &path, &[&created["secret"]]).await;
}

async fn x_webhook_signature_is_made_with_the_oldest_active_secret(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (path, created) = create_endpoint(&service).await;
    let a = &created["secret"];
    let b = &rotate(&service, &path).await["secret"];
    service.pass(Duration::from_secs(3600));
    let rotated = rotate(&service, &path).await;
    let c = &rotated["secret"];
    assert_eq!(rotated["secret_overlap_until"], "2026-01-02T01:00:00.000Z", "when the last older secret expires");
    assert_signed_by(&service, &path, &[c, b, a]).await;
    service.pass(DAY - Duration::from_secs(3600) - Duration::from_millis(1));
    assert_signed_by(&service, &path, &[c, b, a]).await;
    service.pass(Duration::from_millis(1));
    assert_signed_by(&service, &path, &[c, b]).await;
    service.pass(Duration::from_secs(3600) - Duration::from_millis(1));
    assert_signed_by(&service, &path, &[c, b]).await;
    service.pass(Duration::from_millis(1));
    assert_signed_by(&service, &path, &[c]).await;
}

async fn finishing_a_rotation_ends_the_overlap_now_and_can_be_repeated(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (path, created) = create_endpoint(&service).await;
    let finish = format!("{path}/rotate-secret/finish");
    let not_rotated = service.post(&finish, "").await;
    let mut expected = created.clone();
    expected.as_object_mut().unwrap().remove("secret");
    assert_eq!((not_rotated.status, &not_rotated.body, etag(&not_rotated)), (200, &expected, "\"1\"".to_owned()));

    rotate(&service, &path).await;
    let newest = &rotate(&service, &path).await["secret"];
    service.pass(Duration::from_secs(1));
    let if_match = format!("If-Match: {}\r\n", etag(&service.get(&path).await));
    let finished = service.send_with("POST", &finish, &if_match, "").await;
    expected["updated_at"] = json!("2026-01-01T00:00:01.000Z");
    assert_eq!((finished.status, &finished.body, etag(&finished)), (200, &expected, "\"4\"".to_owned()));
    assert_signed_by(&service, &path, &[newest]).await;
    // That was a test event, which has passed.
    expected["report"]["next_step"] = json!(null);
    service.pass(Duration::from_secs(1));
    let repeated = service.post(&finish, "").await;
    assert_eq!((repeated.status, &repeated.body, etag(&repeated)), (200, &expected, "\"4\"".to_owned()));
    let stale = service.send_with("POST", &finish, &if_match, "").await;
    assert!(stale.problem().starts_with("412 conflict "), "{stale:?}");
    let unknown = service.post(&format!("{ENDPOINTS}/ep_0/rotate-secret/finish"), "").await;
    assert!(unknown.problem().starts_with("404 not_found "), "{unknown:?}");
    let after = rotate(&service, &path).await;
    assert_signed_by(&service, &path, &[&after["secret"], newest]).await;
}

async fn a_rotation_that_would_end_an_overlap_early_is_refused(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (path, created) = create_endpoint(&service).await;
    let mut secrets = vec![created["secret"].clone()];
    for _ in 1..8 {
        secrets.insert(0, rotate(&service, &path).await["secret"].clone());
    }
    let refused = service.post(&format!("{path}/rotate-secret"), "").await;
    assert!(refused.problem().starts_with("409 limit_reached "), "{refused:?}");
    assert_signed_by(&service, &path, &secrets.iter().collect::<Vec<_>>()).await;
    service.post(&format!("{path}/rotate-secret/finish"), "").await;
    rotate(&service, &path).await;
}

async fn an_event_keeps_its_original_signatures_after_a_rotation_is_finished(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (path, created) = create_endpoint(&service).await;
    let rotated = rotate(&service, &path).await;
    service.append(&path, "e1").await;
    service.attempt(&path, Outcome::Delivered, AfterFailure::Drop).await;
    let shown = async || service.get(&format!("{path}/events/e1")).await.body;
    let before = shown().await;
    let payload = before["payload"].to_string();
    let previous = Secret::parse(created["secret"].as_str().unwrap()).unwrap();
    assert_eq!(before["headers"]["x-webhook-signature"], previous.sign_body(payload.as_bytes()).as_str());
    assert_eq!(before["headers"]["webhook-signature"].as_str().unwrap().matches("v1,").count(), 2);
    service.post(&format!("{path}/rotate-secret/finish"), "").await;
    rotate(&service, &path).await;
    assert_eq!(shown().await["headers"], before["headers"], "{rotated}");
}
