//! `POST …/verify`: which signatures of a request are valid, and why others are not.

use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use recadero_core::webhook::sign::Secret;
use serde_json::{Value, json};

use crate::ENDPOINTS;
use crate::service::{Service, StoreKind};

promises! {
    the_signatures_of_a_delivered_request_are_valid,
    an_invalid_signature_is_explained,
    secrets_are_recognised_during_and_after_a_rotation,
    a_changed_body_is_compared_with_the_sent_payload,
    checking_signatures_requires_write_access_to_the_workspace,
    invalid_requests_to_check_signatures_are_refused,
}

const BODY: &str = r#"{"contact":{"id":1,"firstName":"Ana"},"event_type":"contact.created","event_id":"e1"}"#;

/// The service's time at the start of a test.
const START_SECONDS: u64 = 1_767_225_600;

/// Creates an endpoint. Returns its path and its secret.
async fn endpoint(service: &Service) -> (String, Secret) {
    let created = service.post(ENDPOINTS, r#"{"url":"https://r.example/","events":["*"]}"#).await.body;
    let path = format!("{ENDPOINTS}/{}", created["id"].as_str().unwrap());
    (path, Secret::parse(created["secret"].as_str().unwrap()).unwrap())
}

/// The headers of a delivery of `e1`.
fn headers(secret: &Secret, body: &str) -> Value {
    let (at, body) = (START_SECONDS.to_string(), body.as_bytes());
    let standard = secret.sign_standard("e1", &at, body).unwrap();
    json!({
        "Webhook-Id": "e1", "Webhook-Timestamp": at, "Webhook-Signature": format!("v1,{}", standard.as_str()),
        "X-Webhook-Signature": secret.sign_body(body).as_str(), "Accept": "*/*",
    })
}

async fn verify(service: &Service, path: &str, headers: &Value, body: &str) -> Value {
    let request = json!({"headers": headers, "body": body});
    let response = service.post(&format!("{path}/verify"), &request.to_string()).await;
    assert_eq!(response.status, 200, "{response:?}");
    // Explanations may contain the prefix of secrets, but no secret.
    let has_secret = |rest: &str| rest.starts_with(|character: char| character.is_ascii_alphanumeric());
    assert!(!response.text.split("whsec_").skip(1).any(has_secret), "{response:?}");
    response.body
}

/// The mistakes of `webhook-signature` and `X-Webhook-Signature`.
fn mistakes(response: &Value) -> [Option<&str>; 2] {
    let verdicts = [&response["webhook_signature"], &response["x_webhook_signature"]];
    for verdict in verdicts {
        let is_valid = verdict["valid"].as_bool().unwrap();
        assert_eq!((verdict["mistake"].is_null(), verdict["secrets"] != json!([])), (is_valid, is_valid), "{response}");
    }
    verdicts.map(|verdict| verdict["mistake"].as_str())
}

async fn the_signatures_of_a_delivered_request_are_valid(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (path, _) = endpoint(&service).await;
    service.post(&format!("{path}/test"), r#"{"event_type":"message.sent"}"#).await;
    let sent = service.receivers.requests.lock().unwrap().pop().unwrap();
    let headers: serde_json::Map<_, _> =
        sent.headers.iter().map(|(name, value)| (name.to_string(), value.to_str().unwrap().into())).collect();
    let valid = json!({"valid": true, "secrets": [1], "mistake": null, "detail": null});
    let expected = json!({"webhook_signature": valid, "x_webhook_signature": valid});
    let body = std::str::from_utf8(&sent.body).unwrap();
    assert_eq!(verify(&service, &path, &headers.clone().into(), body).await, expected);
    let request = json!({"headers": headers, "body_base64": STANDARD.encode(&sent.body), "received_at": null});
    assert_eq!(service.post(&format!("{path}/verify"), &request.to_string()).await.body, expected);

    service.pass(Duration::from_secs(3_600));
    let late = verify(&service, &path, &headers.clone().into(), body).await;
    assert_eq!(mistakes(&late), [Some("outside_tolerance"), None]);
    let request = json!({"headers": headers, "body": body, "received_at": "2026-01-01T00:00:02Z"});
    assert_eq!(service.post(&format!("{path}/verify"), &request.to_string()).await.body, expected);
}

async fn an_invalid_signature_is_explained(kind: StoreKind) {
    let service = Service::start(kind).await;
    let ((path, secret), (other_path, other)) = (endpoint(&service).await, endpoint(&service).await);
    let valid = headers(&secret, BODY);
    let with = |name: &str, value: &str| {
        let mut headers = valid.clone();
        headers[name] = value.into();
        headers
    };
    let spaced = BODY.replace("\":", "\": ").replace(",\"", ", \"");
    let encoded = Secret::parse(secret.expose().trim_start_matches("whsec_")).unwrap();
    let without_prefix = with("X-Webhook-Signature", encoded.sign_body(BODY.as_bytes()).as_str());
    for (headers, body, expected) in [
        (&valid, format!("{BODY}\n"), [Some("outer_whitespace"); 2]),
        (&valid, spaced, [Some("reserialized"); 2]),
        (&valid, BODY.replace("Ana", "Eva"), [Some("unknown"); 2]),
        (&self::headers(&other, BODY), BODY.to_owned(), [Some("other_endpoint"); 2]),
        (&without_prefix, BODY.to_owned(), [None, Some("wrong_key")]),
        (&with("Webhook-Signature", "v1,nonsense"), BODY.to_owned(), [Some("wrong_format"), None]),
        (&with("Webhook-Timestamp", "soon"), BODY.to_owned(), [Some("invalid_timestamp"), None]),
        (&json!({}), BODY.to_owned(), [Some("missing_header"); 2]),
    ] {
        let response = verify(&service, &path, headers, &body).await;
        assert_eq!(mistakes(&response), expected, "{response}");
    }
    let response = verify(&service, &path, &self::headers(&other, BODY), BODY).await;
    let detail = response["webhook_signature"]["detail"].as_str().unwrap();
    assert!(detail.contains(other_path.rsplit('/').next().unwrap()), "{detail}");
}

async fn secrets_are_recognised_during_and_after_a_rotation(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (path, previous) = endpoint(&service).await;
    let rotated = service.post(&format!("{path}/rotate-secret"), "").await.body;
    let current = Secret::parse(rotated["secret"].as_str().unwrap()).unwrap();
    let secrets = |response: &Value| response["x_webhook_signature"]["secrets"].clone();
    let of_current = verify(&service, &path, &headers(&current, BODY), BODY).await;
    assert_eq!(secrets(&of_current), json!([1]));
    let of_previous = verify(&service, &path, &headers(&previous, BODY), BODY).await;
    assert_eq!((mistakes(&of_previous), secrets(&of_previous)), ([None; 2], json!([2])));
    let detail = of_previous["x_webhook_signature"]["detail"].as_str().unwrap();
    assert!(detail.contains("a rotation is in progress"), "{detail}");

    service.post(&format!("{path}/rotate-secret/finish"), "").await;
    let late = verify(&service, &path, &headers(&previous, BODY), BODY).await;
    assert_eq!(mistakes(&late), [Some("previous_secret"); 2]);
}

async fn a_changed_body_is_compared_with_the_sent_payload(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (path, secret) = endpoint(&service).await;
    let sent = r#"{"id":9007199254740993,"price":1.0}"#;
    service.append_body(&path, "e1", sent).await;
    for (received, expected, detail) in [
        (r#"{"id":9007199254740992,"price":1}"#, "reserialized", "`JSON.stringify(JSON.parse(body))`"),
        (r#"{"id":9007199254740993,"price":2.0}"#, "body_changed", "from byte 31 on"),
    ] {
        let response = verify(&service, &path, &headers(&secret, sent), received).await;
        assert_eq!(mistakes(&response), [Some(expected); 2]);
        assert!(response["webhook_signature"]["detail"].as_str().unwrap().contains(detail), "{response}");
    }
}

async fn checking_signatures_requires_write_access_to_the_workspace(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (path, secret) = endpoint(&service).await;
    let body = json!({"headers": headers(&secret, BODY), "body": BODY}).to_string();
    for (workspace, read_only, expected) in [("acme", false, 200), ("acme", true, 403), ("other", false, 403)] {
        let token = service.token(workspace, read_only).await;
        let response = service.send_as(&token, "POST", &format!("{path}/verify"), &body).await;
        assert_eq!(response.status, expected, "{workspace} {read_only}: {response:?}");
    }
    // Secrets of other workspaces are not tried.
    service.put("/v1/workspaces/other", r#"{"plan":"advanced"}"#).await;
    let created =
        service.post("/v1/workspaces/other/endpoints", r#"{"url":"https://r.example/","events":["*"]}"#).await;
    let other_path = format!("/v1/workspaces/other/endpoints/{}", created.body["id"].as_str().unwrap());
    let response = verify(&service, &other_path, &headers(&secret, BODY), BODY).await;
    assert_eq!(mistakes(&response), [Some("unknown"); 2]);
}

async fn invalid_requests_to_check_signatures_are_refused(kind: StoreKind) {
    let service = Service::start(kind).await;
    let (path, _) = endpoint(&service).await;
    for (body, expected) in [
        (json!({"body": "{}"}), "422 invalid_body headers: is missing"),
        (json!({"headers": {}}), "422 invalid_body body: is missing"),
        (json!({"headers": {}, "body": null}), "422 invalid_body body: is missing"),
        (json!({"headers": {"a": 1}, "body": ""}), "422 invalid_body headers.a: "),
        (json!({"headers": {}, "body": {}}), "422 invalid_body body: "),
        (json!({"headers": {}, "body": "", "body_base64": ""}), "422 invalid_body body_base64: cannot be combined"),
        (json!({"headers": {}, "body_base64": "e30"}), "422 invalid_body body_base64: is not padded base64"),
        (json!({"headers": {}, "body": "", "received_at": "now"}), "422 invalid_body received_at: "),
        (json!({"headers": {}, "body": "", "secret": "x"}), "422 invalid_body secret: unknown field"),
    ] {
        let response = service.post(&format!("{path}/verify"), &body.to_string()).await;
        assert!(response.problem().starts_with(expected), "{body}: {response:?}");
    }
    let missing = service.post(&format!("{ENDPOINTS}/ep_none/verify"), r#"{"headers":{},"body":""}"#).await;
    assert!(missing.problem().starts_with("404 not_found "), "{missing:?}");
}
