//! Client certificates of endpoints: setting, renewing and removing them, and their validation.

use std::time::Duration;

use rcgen::{CertificateParams, DnType, KeyPair, date_time_ymd};
use recadero_core::ids::{EndpointId, WorkspaceId};
use serde_json::{Value, json};

use crate::ENDPOINTS;
use crate::console::{Browser, location};
use crate::service::{Service, StoreKind};

promises!(
    a_client_certificate_can_be_renewed_and_its_private_key_is_never_returned,
    an_invalid_client_certificate_is_refused_with_its_field_and_changes_nothing,
    the_webhook_form_sets_keeps_and_removes_a_client_certificate,
    the_webhook_overview_warns_before_a_client_certificate_expires,
);

/// A self-signed certificate that expires on 1 January of the year `expires`.
fn issue(name: &str, key: &KeyPair, expires: i32) -> String {
    let mut params = CertificateParams::new([]).unwrap();
    params.distinguished_name.push(DnType::CommonName, name);
    (params.not_before, params.not_after) = (date_time_ymd(2020, 1, 1), date_time_ymd(expires, 1, 1));
    params.self_signed(key).unwrap().pem()
}

/// The private key of an endpoint's client certificate in the store.
async fn stored_key(service: &Service, path: &str) -> Option<String> {
    let id = EndpointId::trusted(path.rsplit('/').next().unwrap());
    let endpoint = service.store.endpoint(&WorkspaceId::trusted("acme"), &id).await.unwrap().unwrap();
    endpoint.config.client_certificate.map(|certificate| certificate.private_key)
}

async fn a_client_certificate_can_be_renewed_and_its_private_key_is_never_returned(kind: StoreKind) {
    let service = Service::start(kind).await;
    let key = KeyPair::generate().unwrap();
    let certificate = json!({"certificate": issue("one", &key, 2028), "private_key": key.serialize_pem()});
    let body = json!({"url": "https://r.example/", "events": ["*"], "client_certificate": certificate});
    let created = service.post(ENDPOINTS, &body.to_string()).await;
    let shown = &created.body["client_certificate"];
    assert_eq!((created.status, &shown["subject"], &shown["issuer"]), (201, &json!("CN=one"), &json!("CN=one")));
    assert_eq!(shown["expires_at"], "2028-01-01T00:00:00.000Z");
    assert!(shown.as_object().unwrap().len() == 4 && shown["fingerprint"].as_str().unwrap().len() == 64, "{shown}");

    let path = format!("{ENDPOINTS}/{}", created.body["id"].as_str().unwrap());
    for (change, subject) in [
        (json!({"description": "x"}), json!("CN=one")),
        // A renewed certificate for the same key.
        (json!({"client_certificate": {"certificate": issue("two", &key, 2029)}}), json!("CN=two")),
        (json!({"client_certificate": null}), Value::Null),
    ] {
        let changed = service.patch(&path, &change.to_string()).await;
        assert_eq!((changed.status, &changed.body["client_certificate"]["subject"]), (200, &subject), "{changed:?}");
        assert!(!changed.text.contains("PRIVATE"), "{changed:?}");
        assert_eq!(stored_key(&service, &path).await, subject.is_string().then(|| key.serialize_pem()));
    }
    let log = service.get("/v1/audit?workspace=acme").await;
    assert_eq!(log.body["data"][0]["fields"], json!(["client_certificate"]));
    assert!(!log.text.contains("PRIVATE") && !log.text.contains("CERTIFICATE"), "{log:?}");
}

async fn an_invalid_client_certificate_is_refused_with_its_field_and_changes_nothing(kind: StoreKind) {
    let mut service = Service::start(kind).await;
    let path = service.endpoint().await;
    let key = KeyPair::generate().unwrap();
    let (pem, valid, other) = (key.serialize_pem(), issue("one", &key, 2028), KeyPair::generate().unwrap());
    let with = |certificate: &str, key: &str| json!({"certificate": certificate, "private_key": key});
    for (certificate, problem) in [
        (with("no PEM", &pem), "certificate: must have a certificate in PEM format"),
        (with(&issue("old", &key, 2021), &pem), "certificate: the certificate expired at 2021-01-01"),
        (with(&"x".repeat(20_000), &pem), "certificate: has 20000 characters; the maximum is 16384"),
        (json!({"certificate": &valid}), "private_key: must be a private key in PEM format"),
        (with(&valid, &other.serialize_pem()), "private_key: the key does not fit the certificate"),
        (with(&valid, "-----BEGIN ENCRYPTED PRIVATE KEY-----"), "private_key: the key is encrypted"),
    ] {
        let change = json!({"description": "changed", "client_certificate": certificate});
        let refused = service.patch(&path, &change.to_string()).await;
        let expected = format!("422 invalid_body client_certificate.{problem}");
        assert!(refused.problem().starts_with(&expected), "{refused:?}");
        assert!(!refused.text.contains(&pem[40..80]), "{refused:?}");
    }
    let not_an_object = service.patch(&path, &json!({"client_certificate": pem}).to_string()).await;
    assert!(
        not_an_object.problem().starts_with("422 invalid_body client_certificate: must be an object"),
        "{not_an_object:?}"
    );
    assert_eq!(service.get(&path).await.body["description"], "");

    service.address = service.replica(|api| api.guard.allow_http = true).await;
    let body = json!({"url": "http://r.example/", "client_certificate": with(&valid, &pem)});
    let refused = service.patch(&path, &body.to_string()).await;
    assert!(refused.problem().contains("client_certificate.certificate: can only be used with a URL"), "{refused:?}");
}

async fn the_webhook_form_sets_keeps_and_removes_a_client_certificate(kind: StoreKind) {
    let service = Service::start(kind).await;
    let mut browser = Browser::of(&service, "acme", false).await;
    let path = service.endpoint().await;
    let webhook = path.replace("/v1", "/console");
    let edit = format!("{webhook}/edit");
    let key = KeyPair::generate().unwrap();
    let (pem, other) = (key.serialize_pem(), KeyPair::generate().unwrap().serialize_pem());
    // Browsers send line breaks as CRLF.
    let certificate = issue("Acme client", &key, 2028).replace('\n', "\r\n");
    for (certificate, private_key, removed, expected) in
        [(&*certificate, &*pem, "", true), ("", "", "", true), ("", "", "yes", false)]
    {
        let form = browser.get(&edit).await;
        assert!(!form.text.contains("BEGIN"), "{form:?}");
        let version = form.text.split("name=\"key\" value=\"").nth(1).unwrap().split('"').next().unwrap().to_owned();
        let endpoint = [("url", "https://r.example/"), ("events", "*"), ("key", version.as_str())];
        let with = |certificate, key| {
            [("client_certificate_certificate", certificate), ("client_certificate_private_key", key)]
        };
        if !certificate.is_empty() {
            let refused = browser.send(&form, &edit, &[&endpoint[..], &with(certificate, &other)].concat()).await;
            assert!(refused.status == 422 && refused.text.contains("This key does not belong"), "{refused:?}");
            assert!(refused.text.contains("BEGIN CERTIFICATE") && !refused.text.contains("PRIVATE KEY"), "{refused:?}");
        }
        let fields = [&endpoint[..], &with(certificate, private_key), &[("remove_certificate", removed)]].concat();
        let saved = browser.send(&form, &edit, &fields).await;
        assert_eq!(location(&saved), format!("{webhook}/settings"), "{saved:?}");
        assert_eq!(stored_key(&service, &path).await.is_some(), expected);
        let settings = browser.get(&format!("{webhook}/settings")).await.text;
        assert!(settings.contains("CN=Acme client") == expected && !settings.contains("BEGIN"), "{settings}");
    }
}

async fn the_webhook_overview_warns_before_a_client_certificate_expires(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = service.endpoint().await;
    let key = KeyPair::generate().unwrap();
    let certificate = json!({"certificate": issue("one", &key, 2027), "private_key": key.serialize_pem()});
    service.patch(&path, &json!({"client_certificate": certificate}).to_string()).await;
    let page = path.replace("/v1", "/console");
    // The clock starts on 1 January 2026.
    for (days, warning) in
        [(334, None), (2, Some("Client certificate expires: ")), (30, Some("Client certificate expired: "))]
    {
        service.pass(Duration::from_secs(days * 24 * 60 * 60));
        let text = Browser::of(&service, "acme", false).await.get(&page).await.text;
        assert_eq!(text.contains("Client certificate"), warning.is_some(), "{text}");
        assert!(warning.is_none_or(|warning| text.contains(warning)), "{text}");
    }
}
