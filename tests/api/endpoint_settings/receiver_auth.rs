//! Authentication at receivers: credentials and Ed25519 signatures.

use recadero_core::credentials::receiver_auth::ReceiverAuth;
use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::webhook::sign::KeyPair;
use serde_json::{Value, json};

use crate::ENDPOINTS;
use crate::console::{Browser, location};
use crate::service::{Service, StoreKind};

promises!(
    the_password_of_basic_authentication_is_sent_but_never_shown,
    the_webhook_form_sets_keeps_and_removes_basic_authentication,
    the_client_secret_of_oauth2_is_never_shown,
    requests_have_ed25519_signatures_if_the_endpoint_enables_them,
);

/// Sends a test event and returns its `Authorization` header.
async fn sent_authorization(service: &Service, path: &str) -> Option<String> {
    let tested = service.post(&format!("{path}/test"), r#"{"event_type":"message.sent"}"#).await;
    assert_eq!(tested.status, 200, "{tested:?}");
    let request = service.receivers.requests.lock().unwrap().pop().unwrap();
    request.headers.get("authorization").map(|value| value.to_str().unwrap().to_owned())
}

async fn the_password_of_basic_authentication_is_sent_but_never_shown(kind: StoreKind) {
    let service = Service::start(kind).await;
    let body = json!({
        "url": "https://r.example/", "events": ["*"],
        "auth": {"type": "basic", "username": "Aladdin", "password": "open sesame"},
    });
    let created = service.post(ENDPOINTS, &body.to_string()).await;
    assert_eq!((created.status, &created.body["auth"]), (201, &json!({"type": "basic", "username": "Aladdin"})));
    let path = format!("{ENDPOINTS}/{}", created.body["id"].as_str().unwrap());
    assert_eq!(sent_authorization(&service, &path).await.unwrap(), "Basic QWxhZGRpbjpvcGVuIHNlc2FtZQ==");
    for (change, shown, header) in [
        (json!({"description": "x"}), json!({"type": "basic", "username": "Aladdin"}), Some("Aladdin:open sesame")),
        (
            json!({"auth": {"type": "basic", "username": "ali"}}),
            json!({"type": "basic", "username": "ali"}),
            Some("ali:open sesame"),
        ),
        (
            json!({"auth": {"type": "basic", "username": "ali", "password": ""}}),
            json!({"type": "basic", "username": "ali"}),
            Some("ali:"),
        ),
        (json!({"auth": null}), Value::Null, None),
    ] {
        let changed = service.patch(&path, &change.to_string()).await;
        assert_eq!((changed.status, &changed.body["auth"]), (200, &shown), "{change}");
        let expected = header.map(|credentials| format!("Basic {}", base64(credentials)));
        assert_eq!(sent_authorization(&service, &path).await, expected, "{change}");
    }
    service.patch(&path, r#"{"headers":{"Authorization":"Bearer x"}}"#).await;
    let both = service.patch(&path, r#"{"auth":{"type":"basic","username":"a"}}"#).await;
    assert!(both.problem().starts_with("422 invalid_body headers: `authorization` cannot be"), "{both:?}");
}

fn base64(text: &str) -> String {
    use base64::Engine as _;
    base64::engine::general_purpose::STANDARD.encode(text)
}

async fn the_webhook_form_sets_keeps_and_removes_basic_authentication(kind: StoreKind) {
    let service = Service::start(kind).await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let path = service.endpoint().await;
    let console_path = path.replace("/v1", "/console");
    let edit = format!("{console_path}/edit");
    for (username, password, header) in
        [("Aladdin", "open sesame", Some("Aladdin:open sesame")), ("ali", "", Some("ali:open sesame")), ("", "", None)]
    {
        let form = browser.get(&edit).await;
        assert!(!form.text.contains("sesame"), "{form:?}");
        let key = form.text.split("name=\"key\" value=\"").nth(1).unwrap().split('"').next().unwrap().to_owned();
        let fields = |username: &'static str| {
            let kind = if username.is_empty() { "" } else { "basic" };
            let endpoint = [("url", "https://r.example/"), ("events", "*"), ("key", key.as_str())];
            [&endpoint[..], &[("auth_type", kind), ("auth_username", username), ("auth_password", password)]].concat()
        };
        let refused = browser.send(&form, &edit, &fields("a:b")).await;
        assert!(refused.status == 422 && refused.text.contains("Enter a name without a colon."), "{refused:?}");
        let saved = browser.send(&form, &edit, &fields(username)).await;
        assert_eq!(location(&saved), format!("{console_path}/settings"), "{saved:?}");
        let expected = header.map(|credentials| format!("Basic {}", base64(credentials)));
        assert_eq!(sent_authorization(&service, &path).await, expected);
        let settings = browser.get(&format!("{console_path}/settings")).await.text;
        assert!(settings.contains("User name and password") == header.is_some() && !settings.contains("sesame"));
    }
}

async fn requests_have_ed25519_signatures_if_the_endpoint_enables_them(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = service.endpoint().await;
    let public_key = format!("{path}/public-key");
    assert_eq!(service.get(&public_key).await.body, json!({"public_key": null}));
    assert_eq!(service.patch(&path, r#"{"ed25519":true}"#).await.body["ed25519"], true);
    let shown = service.get(&public_key).await.body["public_key"].as_str().unwrap().to_owned();
    service.patch(&path, r#"{"ed25519":true,"description":"unchanged key"}"#).await;

    let id = EndpointId::trusted(path.rsplit('/').next().unwrap());
    let config = service.store.endpoint(&WorkspaceId::trusted("acme"), &id).await.unwrap().unwrap().config;
    let key_pair = KeyPair::parse(id, &config.signing_key.unwrap().private_key).unwrap();
    assert!(shown.starts_with("whpk_") && shown == key_pair.public_key(), "{shown}");
    service.post(&format!("{path}/test"), r#"{"event_type":"message.sent"}"#).await;
    let request = service.receivers.requests.lock().unwrap().pop().unwrap();
    let header = |name: &str| request.headers[name].to_str().unwrap();
    let expected = key_pair.sign(header("webhook-id"), header("webhook-timestamp"), &request.body);
    let (v1, others) = header("webhook-signature").split_once(' ').unwrap();
    assert!(v1.starts_with("v1,") && others == expected, "{others}");

    let settings = service.get(&path).await.body.to_string();
    assert!(!settings.contains("whsk_"), "{settings}");
    service.patch(&path, r#"{"ed25519":false}"#).await;
    assert_eq!(service.get(&public_key).await.body, json!({"public_key": null}));
}

async fn the_client_secret_of_oauth2_is_never_shown(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = service.endpoint().await;
    let shown = json!({"type": "oauth2", "token_url": "https://auth.example/token", "client_id": "c"});
    let mut auth = json!({"type": "oauth2", "token_url": "https://auth.example/token", "client_id": "c"});
    auth["client_secret"] = json!("s3cret");
    assert_eq!(service.patch(&path, &json!({"auth": auth}).to_string()).await.body["auth"], shown);
    // Otherwise, anyone who can change the endpoint could have the secret sent to their own server.
    let elsewhere = json!({"auth": {"type": "oauth2", "token_url": "https://other.example/", "client_id": "c"}});
    let refused = service.patch(&path, &elsewhere.to_string()).await;
    assert!(refused.problem().starts_with("409 conflict auth.client_secret: must be sent again"), "{refused:?}");
    auth["token_url"] = json!("https://10.0.0.1/token");
    let refused = service.patch(&path, &json!({"auth": auth}).to_string()).await;
    assert!(refused.problem().starts_with("422 invalid_url auth.token_url: "), "{refused:?}");

    let mut browser = Browser::of(&service, "acme", false).await;
    let edit = format!("{}/edit", path.replace("/v1", "/console"));
    let form = browser.get(&edit).await;
    assert!(form.text.contains("https://auth.example/token") && !form.text.contains("s3cret"), "{form:?}");
    let key = form.text.split("name=\"key\" value=\"").nth(1).unwrap().split('"').next().unwrap().to_owned();
    let fields = |token_url| {
        let endpoint = [("url", "https://r.example/"), ("events", "*"), ("key", key.as_str()), ("auth_type", "oauth2")];
        [&endpoint[..], &[("auth_token_url", token_url), ("auth_client_id", "d"), ("auth_scope", "events")]].concat()
    };
    let refused = browser.send(&form, &edit, &fields("https://10.0.0.1/")).await;
    assert!(refused.status == 422 && refused.text.contains("auth_token_url-error"), "{refused:?}");
    let refused = browser.send(&form, &edit, &fields("https://other.example/")).await;
    assert!(refused.status == 409 && refused.text.contains("Enter the client secret again."), "{refused:?}");
    browser.send(&form, &edit, &fields("https://auth.example/token")).await;
    let id = EndpointId::trusted(path.rsplit('/').next().unwrap());
    let config = service.store.endpoint(&WorkspaceId::trusted("acme"), &id).await.unwrap().unwrap().config;
    let Some(ReceiverAuth::OAuth2(client)) = config.auth else { panic!("{config:?}") };
    assert_eq!((&*client.client_id, &*client.client_secret, &*client.scope), ("d", "s3cret", "events"));
}
