//! `metadata`: texts of an endpoint that are only stored and returned.

use serde_json::json;

use crate::ENDPOINTS;
use crate::console::Browser;
use crate::moving::imports::imported;
use crate::service::{Service, StoreKind};

promises! {
    a_patch_sets_and_removes_single_entries,
    all_entries_together_have_at_most_4096_bytes,
    only_a_map_of_texts_is_accepted,
    an_edit_in_the_console_keeps_the_metadata,
}

async fn a_patch_sets_and_removes_single_entries(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = imported(&service, json!({"metadata": {"a": "1", "A": " ñ\n"}})).await;
    let token = service.token("acme", false).await;
    for (patch, expected, changed) in [
        (json!({"lanes": 2, "metadata": {}}), json!({"a": "1", "A": " ñ\n"}), "lanes"),
        (json!({"metadata": {"A": null, "b": "", "c": null}}), json!({"a": "1", "b": ""}), "metadata"),
        (json!({"metadata": {"a": "2"}}), json!({"a": "2", "b": ""}), "metadata"),
        (json!({"metadata": null}), json!({}), "metadata"),
    ] {
        assert_eq!(service.send_as(&token, "PATCH", &path, &patch.to_string()).await.body["metadata"], expected);
        assert_eq!(service.get(ENDPOINTS).await.body["data"][0]["metadata"], expected);
        assert_eq!(service.get("/v1/audit?workspace=acme").await.body["data"][0]["fields"], json!([changed]));
    }
}

async fn all_entries_together_have_at_most_4096_bytes(kind: StoreKind) {
    let service = Service::start(kind).await;
    let longest = "ñ".repeat((4096 - r#"{"a":""}"#.len()) / 2);
    let path = imported(&service, json!({"metadata": {"a": longest}})).await;
    let too_large = json!({"url": "https://r.example/", "events": ["*"], "metadata": {"ab": longest}});
    for (refused, bytes) in [
        (service.post(ENDPOINTS, &too_large.to_string()).await, 4097),
        (service.patch(&path, r#"{"metadata": {"b": ""}}"#).await, 4103),
    ] {
        let expected = format!("422 invalid_body metadata: would have {bytes} bytes as JSON; the maximum is 4096");
        assert!(refused.problem().starts_with(&expected), "{refused:?}");
    }
    assert_eq!(service.get(&path).await.body["metadata"], json!({"a": longest}));
    let renamed = service.patch(&path, &json!({"metadata": {"a": null, "b": longest}}).to_string()).await;
    assert_eq!(renamed.body["metadata"], json!({"b": longest}));
}

async fn only_a_map_of_texts_is_accepted(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = imported(&service, json!({})).await;
    for (metadata, expected) in [
        (json!({"id": 7}), "422 invalid_body metadata.id: must be text, but is a number"),
        (json!({"id": {}}), "422 invalid_body metadata.id: must be text, but is an object"),
        (json!(["id"]), "422 invalid_body metadata: must be an object with fields, but is a list"),
    ] {
        let body = json!({"url": "https://r.example/", "events": ["*"], "metadata": metadata}).to_string();
        for refused in [service.post(ENDPOINTS, &body).await, service.patch(&path, &body).await] {
            assert_eq!(refused.problem(), expected);
        }
    }
}

async fn an_edit_in_the_console_keeps_the_metadata(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = imported(&service, json!({"metadata": {"team": "billing"}})).await;
    let edit = format!("{}/edit", path.replace("/v1", "/console"));
    let mut browser = Browser::of(&service, "acme", false).await;
    let form = browser.get(&edit).await;
    let key = form.text.split("name=\"key\" value=\"").nth(1).unwrap().split('"').next().unwrap();
    browser.send(&form, &edit, &[("key", key), ("url", "https://r.example/new"), ("events", "*")]).await;
    let saved = service.get(&path).await.body;
    assert_eq!(saved["url"], "https://r.example/new");
    assert_eq!(saved["metadata"], json!({"team": "billing"}));
}
