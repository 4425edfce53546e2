//! Workspaces with their plans and quotas, and event types.

use std::time::Duration;

use recadero_core::attempts::attempt::{FailureReason, Outcome};
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::events::event_types::KNOWN_EVENT_TYPES;
use recadero_core::settings::policy::{Limits, Policy};
use serde_json::{Value, json};

use crate::ENDPOINTS;
use crate::service::{Service, StoreKind};

promises! {
    a_workspace_can_be_created_changed_and_deleted,
    a_put_with_if_none_match_creates_a_workspace_and_replaces_none,
    a_put_keeps_the_fields_that_it_does_not_name_and_null_resets_one,
    a_patch_changes_only_the_fields_that_are_sent_and_null_resets_one,
    concurrent_patches_of_different_fields_all_take_effect,
    a_deletion_answers_204_if_the_client_prefers_a_minimal_response,
    workspaces_are_listed_in_pages_and_found_by_name,
    a_list_has_the_named_workspaces_with_all_their_endpoints_or_none,
    the_quota_shows_failures_by_endpoint,
    built_in_event_types_have_names_and_samples_and_precede_custom_ones,
    without_an_entitled_plan_endpoints_can_only_be_read_and_deleted,
    a_workspace_that_was_never_set_has_the_default_plan,
    the_number_of_endpoints_of_a_workspace_is_limited,
}

async fn a_workspace_can_be_created_changed_and_deleted(kind: StoreKind) {
    let service = Service::start(kind).await;
    let set = r#"{"plan":"free","name":"Acmé","notify":["a@b.example","a@b.example"],"locale":"es"}"#;
    let shown = json!({
        "id": "w.1", "plan": "free", "name": "Acmé", "notify": ["a@b.example"], "locale": "es", "rate": null,
        "keep_payloads": true, "log_days": null, "entitled": false,
    });
    assert_eq!(service.put("/v1/workspaces/w.1", set).await.body, shown);
    assert_eq!(service.get("/v1/workspaces/w.1").await.body, shown);
    let short = service.put("/v1/workspaces/w.1", r#"{"plan":"free","keep_payloads":false,"log_days":3.0}"#).await.body;
    assert_eq!((&short["keep_payloads"], &short["log_days"]), (&json!(false), &json!(3)));
    let invalid = service.put("/v1/workspaces/w.1", r#"{"plan":"free","log_days":0}"#).await.problem();
    assert!(invalid.starts_with("422 invalid_body log_days: must be from 1 to 3650"), "{invalid}");
    let changed = service.put("/v1/workspaces/w.1", r#"{"plan":"enterprise"}"#).await.body;
    assert_eq!(
        (&changed["entitled"], &changed["name"], &changed["locale"]),
        (&json!(true), &json!("Acmé"), &json!("es"))
    );
    let deleted = service.delete("/v1/workspaces/w.1").await;
    let now = "2026-01-01T00:00:00.000Z";
    let receipt = json!({"started_at": now, "ended_at": now, "endpoints": 0, "waiting_events": 0});
    assert_eq!((deleted.status, deleted.body), (200, receipt));
    assert!(service.delete("/v1/workspaces/w.1").await.problem().starts_with("404 not_found "));
}

async fn a_put_with_if_none_match_creates_a_workspace_and_replaces_none(kind: StoreKind) {
    let service = Service::start(kind).await;
    let create = async |body| service.send_with("PUT", "/v1/workspaces/w", "If-None-Match: *\r\n", body).await;
    let (first, second) = tokio::join!(create(r#"{"plan":"free"}"#), create(r#"{"plan":"advanced"}"#));
    let (created, refused) = if first.status == 200 { (first, second) } else { (second, first) };
    assert!(refused.problem().starts_with("412 conflict "), "{}", refused.text);
    assert_eq!(create(r#"{"plan":"enterprise"}"#).await.status, 412);
    assert_eq!(service.get("/v1/workspaces/w").await.body, created.body);
}

/// A value for each setting that differs from its default.
fn all_settings() -> Value {
    json!({
        "plan": "enterprise", "name": "Acmé", "notify": ["a@b.example"], "locale": "es", "keep_payloads": false,
        "log_days": 3, "rate": {"events": 5, "per_seconds": 2, "burst": 3},
    })
}

async fn a_put_keeps_the_fields_that_it_does_not_name_and_null_resets_one(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = "/v1/workspaces/w";
    assert_eq!(service.put(path, r#"{"name":"New"}"#).await.status, 422, "a new workspace needs a plan");
    let defaults = service.put(path, r#"{"plan":"advanced"}"#).await.body;
    let mut expected = service.put(path, &all_settings().to_string()).await.body;
    expected["plan"] = json!("advanced");
    assert_eq!(service.put(path, r#"{"plan":"advanced"}"#).await.body, expected);
    assert_eq!(service.put(path, "{}").await.body, expected);
    assert_eq!(service.put(path, r#"{"plan":null}"#).await.status, 422);
    expected["rate"] = json!({"events": 9, "per_seconds": 1, "burst": 1});
    assert_eq!(service.put(path, r#"{"rate":{"events":9}}"#).await.body, expected);
    for field in ["name", "notify", "locale", "keep_payloads", "log_days", "rate"] {
        expected[field] = defaults[field].clone();
        service.put(path, &json!({field: null}).to_string()).await;
        assert_eq!(service.get(path).await.body, expected, "{field}");
    }
}

async fn a_patch_changes_only_the_fields_that_are_sent_and_null_resets_one(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = "/v1/workspaces/w";
    assert_eq!(service.patch(path, r#"{"plan":"advanced"}"#).await.status, 404);
    let defaults = service.put(path, r#"{"plan":"advanced"}"#).await.body;
    let mut expected = service.put(path, &all_settings().to_string()).await.body;
    expected["plan"] = json!("advanced");
    expected["rate"]["events"] = json!(9);
    assert_eq!(service.patch(path, r#"{"plan":"advanced","rate":{"events":9}}"#).await.body, expected);
    let entry = service.get("/v1/audit?workspace=w").await.body["data"][0].take();
    assert_eq!(entry["fields"], json!(["plan", "rate"]), "{entry}");

    for invalid in [r#"{"plan":null}"#, r#"{"name":"New","log_days":0}"#, r#"{"locale":"fr"}"#, r#"{"nmae":""}"#] {
        assert_eq!(service.patch(path, invalid).await.status, 422, "{invalid}");
    }
    assert_eq!(service.patch(path, "{}").await.body, expected);
    for field in ["name", "notify", "locale", "keep_payloads", "log_days", "rate"] {
        expected[field] = defaults[field].clone();
        service.patch(path, &json!({field: null}).to_string()).await;
        assert_eq!(service.get(path).await.body, expected, "{field}");
    }
}

async fn concurrent_patches_of_different_fields_all_take_effect(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = "/v1/workspaces/w";
    let settings = all_settings();
    let expected = service.put(path, &settings.to_string()).await.body;
    service.delete(path).await;
    service.put(path, r#"{"plan":"advanced"}"#).await;
    let bodies: Vec<_> =
        settings.as_object().unwrap().iter().map(|(field, value)| json!({field: value}).to_string()).collect();
    futures_util::future::join_all(bodies.iter().map(|body| service.patch(path, body))).await;
    assert_eq!(service.get(path).await.body, expected);
}

async fn a_deletion_answers_204_if_the_client_prefers_a_minimal_response(kind: StoreKind) {
    let service = Service::start(kind).await;
    for (preferences, status) in [
        ("return=minimal", 204),
        ("wait=5, Return = \"minimal\"; other=1", 204),
        ("respond-async\r\nPrefer: return=minimal", 204),
        ("return=representation, return=minimal", 200),
        ("nonsense", 200),
    ] {
        service.put("/v1/workspaces/w", r#"{"plan":"advanced"}"#).await;
        let deleted = service.send_with("DELETE", "/v1/workspaces/w", &format!("Prefer: {preferences}\r\n"), "").await;
        let is_applied = deleted.head.contains("preference-applied: return=minimal");
        assert_eq!((deleted.status, deleted.text.is_empty(), is_applied), (status, status == 204, status == 204));
        assert_eq!(service.get("/v1/workspaces/w").await.status, 404, "{preferences}");
    }
}

async fn workspaces_are_listed_in_pages_and_found_by_name(kind: StoreKind) {
    let service = Service::start(kind).await;
    for name in ["beta", "alpha", "gamma"] {
        service.put(&format!("/v1/workspaces/{name}"), r#"{"plan":"advanced"}"#).await;
    }
    let ids = |page: &Value| -> Vec<String> {
        page["data"].as_array().unwrap().iter().map(|row| row["id"].as_str().unwrap().to_owned()).collect()
    };
    let first = service.get("/v1/workspaces?limit=2").await.body;
    assert_eq!(ids(&first), ["acme", "alpha"]);
    let cursor = first["next_cursor"].as_str().unwrap();
    let second = service.get(&format!("/v1/workspaces?limit=2&cursor={cursor}")).await.body;
    assert_eq!((ids(&second), &second["next_cursor"]), (vec!["beta".to_owned(), "gamma".to_owned()], &Value::Null));
    assert_eq!(ids(&service.get("/v1/workspaces?query=ph").await.body), ["alpha"]);
    for limit in ["501", "99999999999999999999"] {
        assert_eq!(ids(&service.get(&format!("/v1/workspaces?limit={limit}")).await.body).len(), 4, "{limit}");
    }
    for (query, field) in [
        ("limit=0", "limit"),
        ("limit=-1", "limit"),
        ("limit=", "limit"),
        ("cursor=%21", "cursor"),
        ("page=2", "page"),
        ("ids=", "ids"),
        ("ids=a,,b", "ids"),
        ("include=events", "include"),
        ("limit=1&limit=2", "limit"),
    ] {
        let problem = service.get(&format!("/v1/workspaces?{query}")).await.problem();
        assert!(problem.starts_with(&format!("422 invalid_query {field}: ")), "{problem}");
    }
}

async fn a_list_has_the_named_workspaces_with_all_their_endpoints_or_none(kind: StoreKind) {
    let service = Service::start(kind).await;
    for (name, endpoints) in [("a", 2), ("b", 499), ("c%2B1", 3), ("d", 0), ("unnamed", 1)] {
        service.put(&format!("/v1/workspaces/{name}"), r#"{"plan":"advanced"}"#).await;
        for number in 0..endpoints {
            let endpoint = json!({"url": format!("https://r.example/secret-{number}"), "events": ["*"]});
            let created = service.post(&format!("/v1/workspaces/{name}/endpoints"), &endpoint.to_string()).await;
            assert_eq!(created.status, 201);
        }
    }
    let path = "/v1/workspaces?ids=d,c%2B1,unknown,b,a,a&include=endpoints";
    let listed = service.get(path).await.body["data"].take();
    let summary = |it: &Value| json!([it["id"], it["endpoints"].as_array().map(Vec::len)]);
    let summaries: Value = listed.as_array().unwrap().iter().map(summary).collect();
    assert_eq!(summaries, json!([["a", 2], ["b", null], ["c+1", 3], ["d", 0]]));
    assert_eq!(listed[2]["endpoints"], service.get("/v1/workspaces/c%2B1/endpoints").await.body["data"]);
    assert_eq!(service.get("/v1/workspaces?ids=a").await.body["data"][0].get("endpoints"), None);

    let staff = service.post("/v1/staff-tokens", r#"{"name":"Support"}"#).await.body["token"].take();
    let masked = service.send_as(staff.as_str().unwrap(), "GET", path, "").await.body.to_string();
    assert!(masked.contains("r.example") && !masked.contains("secret-"), "{masked}");
}

async fn the_quota_shows_failures_by_endpoint(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = service.endpoint().await;
    let empty = service.get("/v1/workspaces/acme/quota").await.body;
    assert_eq!(
        empty,
        json!({"used": 0, "limit": 30, "window_seconds": 1800, "by_endpoint": {}, "next_leaves_at": null})
    );
    service.append(&path, "e1").await;
    service
        .attempt(&path, Outcome::Failed(FailureReason::Status), AfterFailure::RetryAfter(Duration::from_secs(30)))
        .await;
    let quota = service.get("/v1/workspaces/acme/quota").await.body;
    let id = path.rsplit('/').next().unwrap();
    assert_eq!((&quota["used"], &quota["by_endpoint"]), (&json!(1), &json!({id: 1})));
    assert_eq!(quota["next_leaves_at"], "2026-01-01T00:30:00.000Z");
}

async fn built_in_event_types_have_names_and_samples_and_precede_custom_ones(kind: StoreKind) {
    let service = Service::start(kind).await;
    let page = service.get("/v1/event-types").await.body;
    let (custom, built_in) = page["data"].as_array().unwrap().split_last().unwrap();
    assert_eq!(built_in.len(), KNOWN_EVENT_TYPES.len());
    assert_eq!(built_in[0]["names"], json!({"en": "Conversation Closed", "es": "Conversación cerrada"}));
    for row in built_in {
        assert_eq!(row["sample"]["event_type"], row["event_type"]);
    }
    assert_eq!((&custom["event_type"], &custom["sample"]), (&json!("order.placed"), &Value::Null));
}

async fn without_an_entitled_plan_endpoints_can_only_be_read_and_deleted(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = service.endpoint().await;
    service.put("/v1/workspaces/acme", r#"{"plan":"free"}"#).await;
    assert_eq!(service.get(&path).await.body["status"], "paused");
    let body = r#"{"url":"https://r.example/","events":["*"]}"#;
    for (method, path) in [("create", ENDPOINTS), ("enable", &format!("{path}/enable"))] {
        let response = service.post(path, if method == "create" { body } else { "" }).await;
        assert!(
            response.problem().starts_with("403 plan_required the workspace's plan, free, "),
            "{method}: {response:?}"
        );
    }
    let unset = service.post("/v1/workspaces/unset/endpoints", body).await;
    assert!(unset.problem().starts_with("403 plan_required the workspace's plan, none, "), "{unset:?}");
    assert_eq!(service.delete(&path).await.status, 204);
}

async fn a_workspace_that_was_never_set_has_the_default_plan(kind: StoreKind) {
    let mut policy = Policy::default();
    policy.plans.default = "advanced".to_owned();
    let service = Service::with_policy(kind, policy).await;
    assert_eq!(service.get("/v1/workspaces/new").await.status, 404);
    let created = service.post("/v1/workspaces/new/endpoints", r#"{"url":"https://r.example/","events":["*"]}"#).await;
    assert_eq!((created.status, &created.body["status"]), (201, &json!("enabled")));
    let shown = service.get("/v1/workspaces/new").await.body;
    assert_eq!(
        (&shown["plan"], &shown["entitled"], &shown["locale"]),
        (&json!("advanced"), &json!(true), &json!("en"))
    );
}

async fn the_number_of_endpoints_of_a_workspace_is_limited(kind: StoreKind) {
    let service = Service::with_limits(kind, Limits { endpoints: 1, ..Limits::default() }).await;
    let path = service.endpoint().await;
    let body = r#"{"url":"https://r.example/","events":["*"]}"#;
    assert!(service.post(ENDPOINTS, body).await.problem().starts_with("409 limit_reached "));
    service.delete(&path).await;
    assert_eq!(service.post(ENDPOINTS, body).await.status, 201);
}
