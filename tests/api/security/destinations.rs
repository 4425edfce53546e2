//! Who may choose where events go, and what goes with them.

use serde_json::{Value, json};

use crate::ENDPOINTS;
use crate::service::{Service, StoreKind};

promises! {
    a_new_token_publishes_only_if_that_was_asked_for,
    choosing_a_url_needs_the_right_to_read_payloads,
    credentials_go_to_another_origin_only_after_a_confirmation,
    a_request_that_names_every_credential_needs_no_confirmation,
    a_reader_cannot_find_or_store_a_part_of_a_url,
}

pub async fn token(service: &Service, path: &str, settings: Value) -> String {
    service.post(path, &settings.to_string()).await.body["token"].as_str().unwrap().to_owned()
}

pub async fn staff(service: &Service, scopes: &[&str]) -> String {
    token(service, "/v1/staff-tokens", json!({"name": "n", "scopes": scopes})).await
}

/// An endpoint with a password and two headers.
async fn with_credentials(service: &Service) -> String {
    let path = service.endpoint().await;
    let auth = json!({"type": "basic", "username": "ana", "password": "s3cret"});
    let body = json!({"url": "https://old.example/a", "auth": auth, "headers": {"X-Key": "k3y-1", "X-Other": "k3y-2"}});
    assert_eq!(service.patch(&path, &body.to_string()).await.status, 200);
    path
}

async fn audited_fields(service: &Service) -> Value {
    service.get("/v1/audit?workspace=acme&action=endpoint_changed").await.body["data"][0]["fields"].take()
}

async fn a_new_token_publishes_only_if_that_was_asked_for(kind: StoreKind) {
    let service = Service::start(kind).await;
    service.endpoint().await;
    for (settings, expected) in [(json!({}), 403), (json!({"scopes": ["events:publish"]}), 202)] {
        let token = token(&service, "/v1/workspaces/acme/tokens", settings).await;
        let event = r#"{"event_type":"message.sent"}"#;
        assert_eq!(service.send_as(&token, "POST", "/v1/workspaces/acme/events", event).await.status, expected);
    }
}

async fn choosing_a_url_needs_the_right_to_read_payloads(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = service.endpoint().await;
    let url = service.get(&path).await.body["url"].take();
    let writer = staff(&service, &["endpoints:write"]).await;
    let both = staff(&service, &["endpoints:write", "payloads:read"]).await;
    let new = json!({"url": "https://new.example/", "events": ["*"]});
    let other_path = json!({"url": format!("{}x", url.as_str().unwrap())});

    let planned = json!({"endpoints": [{"body": new}, {"id": path.rsplit('/').next(), "body": other_path}]});
    let checked = service.send_as(&writer, "POST", "/v1/workspaces/acme/check", &planned.to_string()).await.body;
    assert!((0..2).all(|index| checked["endpoints"][index]["errors"][0]["code"] == "forbidden"), "{checked}");
    let same_url = json!({"url": url, "lanes": 2}).to_string();
    assert_eq!(service.send_as(&writer, "PATCH", &path, &same_url).await.status, 200);
    for action in ["disable", "enable", "replay"] {
        let response = service.send_as(&writer, "POST", &format!("{path}/{action}"), "{}").await;
        assert!(response.status < 300, "{response:?}");
    }
    for (method, target, body) in [("POST", ENDPOINTS, &new), ("PATCH", &path, &other_path), ("PATCH", &path, &new)] {
        let refused = service.send_as(&writer, method, target, &body.to_string()).await;
        assert!(refused.status == 403 && refused.text.contains("lacks the scope payloads:read"), "{refused:?}");
        assert!(service.send_as(&both, method, target, &body.to_string()).await.status < 300);
    }
}

async fn credentials_go_to_another_origin_only_after_a_confirmation(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = with_credentials(&service).await;
    let without_password = json!({"type": "basic", "username": "ana"});
    for (body, named) in [
        (json!({"url": "https://new.example/a"}), "the header x-key, the header x-other, the secret of auth;"),
        (json!({"url": "https://old.example:8443/a", "auth": null}), "the header x-key, the header x-other;"),
        (json!({"url": "https://new.example/", "auth": null, "headers": {"X-KEY": "k"}}), ": the header x-other;"),
        (json!({"url": "https://new.example/", "auth": without_password, "headers": null}), ": the secret of auth;"),
    ] {
        let refused = service.patch(&path, &body.to_string()).await;
        assert!(refused.status == 409 && refused.text.contains(named), "{refused:?}");
    }
    let same_origin = json!({"url": "https://OLD.example:443/b", "move_credentials": true});
    assert_eq!(service.patch(&path, &same_origin.to_string()).await.status, 200);
    assert_eq!(audited_fields(&service).await, json!(["url"]));

    let moved = service.patch(&path, r#"{"url": "https://new.example/a", "move_credentials": true}"#).await;
    assert_eq!((moved.status, &moved.body["headers"]), (200, &json!(["x-key", "x-other"])));
    assert_eq!(audited_fields(&service).await, json!(["url", "move_credentials"]));
}

async fn a_request_that_names_every_credential_needs_no_confirmation(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = with_credentials(&service).await;
    let auth = json!({"type": "basic", "username": "ana", "password": "s3cret"});
    for body in [
        json!({"url": "https://a.example/", "auth": auth, "headers": {"x-key": "k3y-1", "X-Other": null}}),
        json!({"url": "https://b.example/", "auth": null, "headers": null}),
    ] {
        assert_eq!(service.patch(&path, &body.to_string()).await.status, 200, "{body}");
        assert!(!audited_fields(&service).await.to_string().contains("move_credentials"));
    }
}

async fn a_reader_cannot_find_or_store_a_part_of_a_url(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = service.endpoint().await;
    service.patch(&path, r#"{"url": "https://flow.example/run?code=KEY"}"#).await;
    let reader = staff(&service, &["endpoints:read", "payloads:read"]).await;
    let writer = staff(&service, &["endpoints:write"]).await;
    for (query, of_reader) in [("flow.ex", 1), ("https://flow.example/run?code%3DKEY", 1), ("example/r", 0), ("KE", 0)]
    {
        for (token, expected) in [(&reader, of_reader), (&writer, 1)] {
            let found = service.send_as(token, "GET", &format!("/v1/endpoints?query={query}"), "").await.body;
            assert_eq!(found["data"].as_array().unwrap().len(), expected, "{query}");
        }
    }
    let url = service.send_as(&reader, "GET", &path, "").await.body["url"].take();
    assert_eq!(url, "https://flow.example/…");
    let body = json!({"url": url, "events": ["*"]}).to_string();
    for refused in [service.patch(&path, &body).await, service.post(ENDPOINTS, &body).await] {
        assert!(refused.status == 422 && refused.text.contains("is masked"), "{refused:?}");
    }
}
