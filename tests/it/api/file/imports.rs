//! Files that import endpoints, and `recadero endpoints export --with-secrets`.

use recadero_core::webhook::sign::Secret;
use serde_json::{Value, json};

use super::{all_workspaces, apply};
use crate::rig::ca::Ca;
use crate::rig::recadero::{ADMIN_TOKEN, run};
use crate::rig::receiver::{Receiver, Response};
use crate::service::{Endpoint, Service, TIMEOUT};

async fn export_with_secrets(service: &Service, token: &str) -> (i32, String) {
    let url = service.process.http();
    run(&["endpoints", "export", "--with-secrets"], &[("RECADERO_API_URL", &url), ("RECADERO_API_TOKEN", token)]).await
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_imported_endpoint_collects_events_and_its_redirect_counts_as_delivered() {
    let service = Service::start(&[("RECADERO_VERIFY_URLS", "true")]).await;
    let receiver = Receiver::start(|_| Response::status(302).header("Location", "/result")).await;
    let file = |path: &str| {
        let settings = "events: ['*'], external_id: 007, secret: 0123456, status: disabled, success: [302]";
        format!(
            "workspaces: [{{id: acme, plan: advanced, endpoints: [{{url: '{}{path}', {settings}}}]}}]",
            receiver.url()
        )
    };
    let (status, output) = apply(&service, file("/old"), &[]).await;
    assert!(status == 0 && !output.contains("0123456"), "{output}");
    let found = service.call("GET", "/v1/workspaces/acme/endpoints?external_id=007", Value::Null).await;
    let id = found["data"][0]["id"].as_str().unwrap().to_owned();
    let endpoint = Endpoint { workspace: "acme".to_owned(), id, secret: "0123456".to_owned() };
    service.publisher.event("message.sent", "acme", "e1", b"{}").await;
    service.until_endpoint(&endpoint, "the event waits", |shown| shown["backlog"]["events"] == 1).await;

    let (status, output) = apply(&service, file("/new"), &[]).await;
    assert!(status == 0 && output.starts_with(&format!("~ acme/{}: url: ", endpoint.id)), "{output}");
    assert_eq!(receiver.count(), 0);
    service.call_endpoint(&endpoint, "POST", "/enable", Value::Null).await;
    let output = apply(&service, file("/new"), &[]).await.1;
    assert!(output.ends_with("it stays enabled\nno changes\n"), "the status counts only at creation: {output}");
    let request = receiver.wait_for(1, TIMEOUT).await.remove(0);
    let signature = Secret::from_text(&endpoint.secret).sign_body(&request.body);
    assert_eq!(request.header("x-webhook-signature"), Some(signature.as_str()));
    service.until_idle(&endpoint).await;
    assert_eq!(service.attempts(&endpoint).await[0]["outcome"], "delivered");
    assert_eq!((receiver.count(), receiver.requests_at("/new").len()), (1, 1));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_wrong_import_is_refused_with_its_line() {
    let service = Service::start(&[]).await;
    for (field, expected) in [
        ("external_id: a", "endpoints[0] also has the external id a"),
        ("success: 3xx", "must be \"200\", \"2xx\" or a list"),
        ("status: disbled", "must be one of enabled, disabled"),
        ("secret: null", "must have 1 to 1024 characters"),
        ("secret: ''", "must have 1 to 1024 characters"),
    ] {
        let entry = |field: &str| format!("      - {{url: 'https://r.example/', events: ['*'], {field}}}\n");
        let entries = entry("external_id: a, success: 200") + &entry(field);
        let file = format!("workspaces:\n  - id: acme\n    plan: advanced\n    endpoints:\n{entries}");
        let (status, output) = apply(&service, file, &[]).await;
        assert!(status == 1 && output.contains("line 6 ") && output.contains(expected), "{output}");
    }
    assert_eq!(all_workspaces(&service).await, json!({"workspaces": []}));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_export_with_secrets_applies_to_another_installation_without_loss() {
    let (old, new) = tokio::join!(Service::start(&[]), Service::start(&[]));
    let ca = Ca::new();
    let (files, read) = (ca.issue("client.example"), |path: &str| std::fs::read_to_string(path).unwrap());
    let certificate = json!({"certificate": read(files.certificate()), "private_key": read(files.key())});
    let everything = json!({
        "url": "https://r.example/a", "events": ["message.sent"], "lanes": 3, "description": "CRM", "recover": true,
        "conditions": {"message.sent": {"channel": {"source": ["sms"]}}}, "rate": {"events": 5}, "on_exhausted": "hold",
        "headers": {"x-key": "007"}, "auth": {"type": "basic", "username": "u", "password": "pa55word"}, "ed25519": true,
        "client_certificate": certificate, "success": [200, 302], "external_id": "1e3", "secret": " null\n",
        "timeout_seconds": 3, "metadata": {"<<": "null", "": "", "1e3": " a: #b\n\0"},
    });
    let rotated = old.connect_with("acme", everything).await;
    let mut secrets = vec!["pa55word".to_owned(), "cl1ent".to_owned(), "PRIVATE KEY".to_owned(), "whsk_".to_owned()];
    for _ in 0..2 {
        let secret = old.call_endpoint(&rotated, "POST", "/rotate-secret", Value::Null).await["secret"].take();
        secrets.push(secret.as_str().unwrap().to_owned());
    }
    let auth =
        json!({"type": "oauth2", "token_url": "https://t.example/", "client_id": "c", "client_secret": "cl1ent"});
    let disabled = old.connect_with("acme", json!({"url": "https://r.example/a", "events": ["*"], "auth": auth})).await;
    old.call_endpoint(&disabled, "POST", "/disable", Value::Null).await;
    old.connect("paused", "https://r.example/b").await;
    old.call("PUT", "/v1/workspaces/paused", json!({"plan": "free"})).await;

    let (status, exported) = export_with_secrets(&old, ADMIN_TOKEN).await;
    assert!(status == 0 && secrets.iter().all(|secret| exported.contains(secret)), "{exported}");
    let (status, output) = apply(&new, &exported, &[]).await;
    assert_eq!(status, 0, "{output}");
    let stored = async |service: &Service| {
        let mut all = all_workspaces(service).await;
        for workspace in all["workspaces"].as_array_mut().unwrap() {
            let list = format!("/v1/workspaces/{}/endpoints", workspace["id"].as_str().unwrap());
            for endpoint in workspace["endpoints"].as_array_mut().unwrap() {
                let path = format!("{list}/{}", endpoint["id"].as_str().unwrap());
                *endpoint = service.call("POST", &format!("{path}/reveal-secret?export=true"), Value::Null).await;
                endpoint["public_key"] = service.call("GET", &format!("{path}/public-key"), Value::Null).await;
                for own in ["/id", "/created_at", "/updated_at", "/disabled/at"] {
                    endpoint.pointer_mut(own).map(Value::take);
                }
            }
        }
        all
    };
    let expected = stored(&old).await;
    assert_eq!(expected["workspaces"][0]["endpoints"][0]["export"]["older_secrets"][0]["secret"], " null\n");
    assert_eq!(stored(&new).await, expected);
    for service in [&old, &new] {
        assert_eq!(apply(service, &exported, &[]).await.1.trim(), "no changes");
    }
    let (status, output) = export_with_secrets(&old, "not-the-admin-token-0123456789abcdef").await;
    assert!(status == 1 && !output.contains("whsec_"), "{output}");
}
