//! `timeout_seconds`: the time limit of an endpoint's attempts.

use std::time::Duration;

use recadero_core::attempts::attempt::{FailureReason, Outcome};
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::settings::policy::Policy;
use serde_json::{Value, json};

use crate::ENDPOINTS;
use crate::console::{Browser, location};
use crate::moving::imports::imported;
use crate::service::{Service, StoreKind, TOKEN, send_request};

promises! {
    an_endpoint_has_its_own_timeout_until_null_removes_it,
    a_timeout_is_from_1_up_to_the_maximum_of_the_operator,
    a_timeout_above_a_lowered_maximum_does_not_block_other_changes,
    a_timeout_is_explained_by_the_limit_of_its_endpoint,
    the_form_sets_and_removes_the_timeout,
}

/// A service that allows up to 20 seconds.
async fn start(kind: StoreKind) -> Service {
    let policy = Policy { timeout_max: Some(Duration::from_secs(20)), ..Policy::default() };
    let service = Service::with_policy(kind, policy).await;
    service.put("/v1/workspaces/acme", r#"{"plan": "advanced"}"#).await;
    service
}

async fn an_endpoint_has_its_own_timeout_until_null_removes_it(kind: StoreKind) {
    let service = start(kind).await;
    let path = imported(&service, json!({"timeout_seconds": 20})).await;
    let token = service.token("acme", false).await;
    for (patch, expected, changed) in [
        (json!({"lanes": 2}), Some(json!(20)), "lanes"),
        (json!({"timeout_seconds": 1.0}), Some(json!(1)), "timeout_seconds"),
        (json!({"timeout_seconds": null}), None, "timeout_seconds"),
    ] {
        assert_eq!(service.send_as(&token, "PATCH", &path, &patch.to_string()).await.status, 200);
        assert_eq!(service.get(&path).await.body.get("timeout_seconds"), expected.as_ref(), "{patch}");
        assert_eq!(service.get("/v1/audit?workspace=acme").await.body["data"][0]["fields"], json!([changed]));
    }
}

async fn a_timeout_is_from_1_up_to_the_maximum_of_the_operator(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = imported(&service, json!({"timeout_seconds": 5})).await;
    let too_long = "409 limit_reached timeout_seconds: is more than the operator's maximum of 5 (RECADERO_TIMEOUT_MAX)";
    for (seconds, expected) in [
        (json!(6), too_long),
        (json!(1e30), too_long),
        (json!(0), "422 invalid_body timeout_seconds: must be at least 1"),
        (json!(-1), "422 invalid_body timeout_seconds: must be at least 1"),
        (json!(1.5), "422 invalid_body timeout_seconds: must be an integer"),
        (json!("5s"), "422 invalid_body timeout_seconds: must be an integer"),
    ] {
        let body = json!({"url": "https://r.example/", "events": ["*"], "timeout_seconds": seconds}).to_string();
        for refused in [service.post(ENDPOINTS, &body).await, service.patch(&path, &body).await] {
            assert!(refused.problem().starts_with(expected), "{refused:?}");
        }
    }
    // The body is checked before the version.
    let refused = service.send_with("PATCH", &path, "If-Match: \"7\"\r\n", r#"{"timeout_seconds": 0}"#).await;
    assert_eq!(refused.status, 422, "{refused:?}");
}

async fn a_timeout_above_a_lowered_maximum_does_not_block_other_changes(kind: StoreKind) {
    let service = start(kind).await;
    let path = imported(&service, json!({"timeout_seconds": 20})).await;
    let lowered = service.replica(|api| api.policy.timeout_max = None).await;
    let authorization = format!("Authorization: Bearer {TOKEN}\r\n");
    for (seconds, status) in [(20, 200), (19, 409)] {
        let body = json!({"lanes": 2, "timeout_seconds": seconds}).to_string();
        assert_eq!(send_request(lowered, "PATCH", &path, &authorization, &body).await.status, status);
    }
}

async fn a_timeout_is_explained_by_the_limit_of_its_endpoint(kind: StoreKind) {
    let service = start(kind).await;
    let path = imported(&service, json!({"timeout_seconds": 12})).await;
    service.append(&path, "e1").await;
    let retry = AfterFailure::RetryAfter(Duration::from_secs(30));
    service.attempt(&path, Outcome::Failed(FailureReason::Timeout), retry).await;
    let attempts = service.get(&format!("{path}/attempts")).await.body;
    assert_eq!(attempts["data"][0]["explanation"]["what"], "Your server did not answer within 12 seconds.");
    let mut browser = Browser::of(&service, "acme", false).await;
    for tab in ["", "/attempts", "/events/e1"] {
        let page = browser.get(&format!("{}{tab}", path.replace("/v1", "/console"))).await.text;
        assert!(page.contains("Timed out after 12") && !page.contains("Timed out after 5"), "{tab}: {page}");
    }
}

async fn the_form_sets_and_removes_the_timeout(kind: StoreKind) {
    let service = start(kind).await;
    let path = imported(&service, json!({})).await;
    let edit = format!("{}/edit", path.replace("/v1", "/console"));
    let mut browser = Browser::of(&service, "acme", false).await;
    for (typed, status, saved) in
        [("17", 303, json!(17)), ("21", 409, json!(17)), ("soon", 422, json!(17)), ("", 303, Value::Null)]
    {
        let form = browser.get(&edit).await;
        let key = form.text.split("name=\"key\" value=\"").nth(1).unwrap().split('"').next().unwrap();
        let fields = [("key", key), ("url", "https://r.example/"), ("events", "*"), ("timeout_seconds", typed)];
        let sent = browser.send(&form, &edit, &fields).await;
        assert_eq!((sent.status, &service.get(&path).await.body["timeout_seconds"]), (status, &saved), "{sent:?}");
        if status == 303 {
            let settings = browser.get(location(&sent)).await.text;
            let shown = format!("<dt>Timeout</dt><dd>{}", saved.as_u64().unwrap_or(5));
            assert!(settings.contains(&shown), "{settings}");
        } else {
            assert!(sent.text.contains("id=\"timeout_seconds-error\""), "{sent:?}");
        }
    }
}
