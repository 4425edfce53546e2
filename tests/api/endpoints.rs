//! Creating, validating, changing, listing, enabling and disabling endpoints.

use std::time::Duration;

use serde_json::{Value, json};

use crate::ENDPOINTS;
use crate::console::Browser;
use crate::service::{Service, StoreKind};

promises! {
    creating_an_endpoint_returns_201_with_its_id_and_secret,
    the_secret_is_revealed_only_by_post_and_never_to_read_only_users,
    fifty_endpoints_can_be_created_concurrently,
    an_invalid_endpoint_is_refused_with_the_name_of_the_field,
    a_patch_changes_only_the_fields_that_it_contains,
    pages_of_endpoints_stay_correct_after_a_deletion,
    disabling_holds_events_and_enabling_delivers_or_discards_them,
    an_integer_can_be_written_as_a_decimal_or_with_an_exponent,
    a_limit_is_at_least_1_and_above_500_is_treated_as_500,
    optional_fields_can_be_null,
}

async fn creating_an_endpoint_returns_201_with_its_id_and_secret(kind: StoreKind) {
    let service = Service::start(kind).await;
    let body = r#"{"url":"https://r.example/hook?x=1","events":["message.sent","order.placed","message.sent"],
                   "description":"CRM","lanes":8,"headers":{"X-Api-Key":"s3cret"}}"#;
    let created = service.post(ENDPOINTS, body).await;
    assert_eq!(created.status, 201, "{created:?}");
    let (id, secret) = (created.body["id"].as_str().unwrap(), created.body["secret"].as_str().unwrap());
    assert!(id.starts_with("ep_") && id.len() >= 23 && id[3..].bytes().all(|b| b.is_ascii_alphanumeric()), "{id}");
    assert!(secret.starts_with("whsec_"), "{secret}");
    assert!(created.head.contains(&format!("location: {ENDPOINTS}/{id}")), "{}", created.head);
    assert!(created.head.contains("cache-control: no-store"), "{}", created.head);

    let shown = service.get(&format!("{ENDPOINTS}/{id}")).await;
    let expected = json!({
        "id": id, "url": "https://r.example/hook?x=1", "events": ["message.sent", "order.placed"],
        "conditions": {}, "description": "CRM", "lanes": 8, "headers": ["x-api-key"], "auth": null,
        "client_certificate": null, "ed25519": false, "rate": null, "recover": false,
        "batch": null, "format": "json", "metadata": {},
        "on_exhausted": "drop", "on_exhausted_is_default": true, "status": "enabled", "disabled": null,
        "dropped": {"events": 0, "oldest_at": null, "expires_at": null},
        "health": {
            "state": "ok", "detail": null, "next_attempt_at": null, "backlog_seconds": null, "overloaded": false,
        },
        "report": {"state": "new", "cause": null, "explanation": null, "next_step": "test"},
        "backlog": {"events": 0, "archived": 0, "oldest_at": null}, "last_attempt": null,
        "secret_overlap_until": null,
        "created_at": "2026-01-01T00:00:00.000Z", "updated_at": "2026-01-01T00:00:00.000Z",
    });
    assert_eq!(shown.body, expected);
    let all = format!("{:?}{:?}", shown.body, service.get(ENDPOINTS).await.body);
    assert!(!all.contains(secret) && !all.contains("s3cret"), "{all}");
}

async fn the_secret_is_revealed_only_by_post_and_never_to_read_only_users(kind: StoreKind) {
    let service = Service::start(kind).await;
    let created = service.post(ENDPOINTS, r#"{"url":"https://r.example/","events":["*"]}"#).await.body;
    let (path, secret) =
        (format!("{ENDPOINTS}/{}", created["id"].as_str().unwrap()), created["secret"].as_str().unwrap());
    let reveal = format!("{path}/reveal-secret");
    let revealed = service.send_as(&service.token("acme", false).await, "POST", &reveal, "").await;
    assert_eq!((revealed.status, &revealed.body), (200, &created));
    assert!(revealed.head.contains("cache-control: no-store"), "{}", revealed.head);
    let refused = service.send_as(&service.token("acme", true).await, "POST", &reveal, "").await;
    assert!(
        refused.problem().starts_with("403 forbidden ") && !refused.body.to_string().contains(secret),
        "{refused:?}"
    );
    assert_eq!(service.get(&reveal).await.status, 405);

    let signing = format!("{}/signatures", path.replace("/v1", "/console"));
    let reveal = reveal.replace("/v1", "/console");
    let mut browser = Browser::of(&service, "acme", false).await;
    let page = browser.get(&signing).await;
    assert!(page.text.contains("Show secret") && !page.text.contains(secret), "{page:?}");
    assert!(browser.send_and_follow(&page, &reveal, &[]).await.text.contains(secret));
    assert_eq!(browser.get(&reveal).await.status, 405);
    let mut reader = Browser::of(&service, "acme", true).await;
    let page = reader.get(&signing).await;
    let refused = reader.send(&page, &reveal, &[]).await;
    assert!(
        !page.text.contains("Show secret") && refused.status == 403 && !refused.text.contains(secret),
        "{refused:?}"
    );
}

async fn fifty_endpoints_can_be_created_concurrently(kind: StoreKind) {
    const CONCURRENT: usize = 50;
    let service = Service::start(kind).await;
    let create = || service.post(ENDPOINTS, r#"{"url":"https://r.example/","events":["*"]}"#);
    for created in futures_util::future::join_all((0..CONCURRENT).map(|_| create())).await {
        assert_eq!(created.status, 201, "{created:?}");
    }
    let listed = service.get(&format!("{ENDPOINTS}?limit=100")).await.body;
    assert_eq!(listed["data"].as_array().unwrap().len(), CONCURRENT);
}

async fn an_invalid_endpoint_is_refused_with_the_name_of_the_field(kind: StoreKind) {
    let service = Service::start(kind).await;
    let with = |field: &str, value: Value| {
        let mut body = json!({"url": "https://r.example/", "events": ["*"]});
        body[field] = value;
        body.to_string()
    };
    let path = service.endpoint().await;
    let before = service.get(&path).await.body;
    for (field, value, expected) in [
        ("url", json!("http://r.example/"), "422 invalid_url url: the URL must begin with https://"),
        ("url", json!("https://127.0.0.1/"), "422 invalid_url url: "),
        ("url", json!("https://[::ffff:10.0.0.1]/"), "422 invalid_url url: "),
        ("url", json!("https://169.254.169.254/latest"), "422 invalid_url url: "),
        ("url", json!("r.example"), "422 invalid_url url: the URL must begin with https://"),
        ("url", json!("r.example:8443/hook"), "422 invalid_url url: the URL must begin with https://"),
        ("url", json!("javascript:alert(1)"), "422 invalid_url url: the URL must begin with https://"),
        ("url", json!("file:///etc/passwd"), "422 invalid_url url: the URL must begin with https://"),
        (
            "url",
            json!("https://user:pass@r.example/"),
            "422 invalid_url url: the URL must not contain a user name or password",
        ),
        ("url", json!("https://r.example/#fragment"), "422 invalid_url url: the URL must not contain a fragment"),
        ("url", json!("https://"), "422 invalid_url url: the URL has no host"),
        ("url", json!("https://r exa.mple/"), "422 invalid_url url: the URL's host contains a space"),
        (
            "url",
            json!("https://r.example:0/"),
            "422 invalid_url url: port 0 is not allowed for endpoints; use 1 to 65535",
        ),
        (
            "url",
            json!("https://r.example:99999/"),
            "422 invalid_url url: the URL's port is not a number from 1 to 65535",
        ),
        (
            "url",
            json!("https://1.2.3.4.5/"),
            "422 invalid_url url: the URL's host ends in a number, but is not an IPv4 address",
        ),
        ("url", json!("https://xn--a/"), "422 invalid_url url: the URL's host is not a valid host name"),
        ("url", json!("https://0x7f.1/"), "422 invalid_url url: the URL's host is a non-public address"),
        ("url", json!(format!("https://r.example/{}", "x".repeat(10_000))), "422 invalid_url url: "),
        ("url", json!(""), "422 invalid_url url: the URL is empty; use one like https://example.com/webhooks"),
        ("url", json!("https://r.exa\tmple/"), "422 invalid_url url: has control characters"),
        ("url", json!(7), "422 invalid_body url: "),
        ("events", json!([]), "422 invalid_body events: is empty"),
        ("events", json!(["message.read"]), "422 invalid_event_type events: \"message.read\""),
        ("events", json!(["*", "message.sent"]), "422 invalid_body events: \"*\" means all"),
        ("events", json!("*"), "422 invalid_body events: "),
        ("events", json!([1]), "422 invalid_body events[0]: "),
        ("events", json!(vec!["contact.assignee.updated"; 10_000]), "422 invalid_body events: has 10000 event types"),
        ("events", json!(["message.sent\0"]), "422 invalid_event_type events: "),
        ("description", json!("a\x1bb"), "422 invalid_body description: has control characters"),
        ("description", json!({}), "422 invalid_body description: "),
        ("lanes", json!(-1), "422 invalid_body lanes: must be 1 to 64"),
        ("lanes", json!(1.5), "422 invalid_body lanes: must be an integer, but is a number with a fraction"),
        ("lanes", json!(1e300), "422 invalid_body lanes: must be 1 to 64"),
        ("lanes", json!("2"), "422 invalid_body lanes: "),
        ("headers", json!([]), "422 invalid_body headers: "),
        ("headers", json!({"X-A": 1}), "422 invalid_body headers.X-A: "),
        ("headers", json!({"Connection": "x"}), "422 invalid_body headers: "),
        ("headers", json!({"X-A": "x".repeat(100_000)}), "422 invalid_body headers: "),
        ("lanes", json!(0), "422 invalid_body lanes: must be 1 to 64"),
        ("lanes", json!(65), "422 invalid_body lanes: must be 1 to 64"),
        ("lanes", json!(70_000), "422 invalid_body lanes: must be 1 to 64"),
        ("description", json!("x".repeat(501)), "422 invalid_body description: has 501 characters"),
        ("headers", json!({"Host": "x"}), "422 invalid_body headers: "),
        ("headers", json!({"X-Webhook-Signature": "x"}), "422 invalid_body headers: "),
        ("headers", json!({"X-A": "a\r\nX-B: b"}), "422 invalid_body headers: "),
        ("auth", json!("basic"), "422 invalid_body auth: "),
        ("auth", json!(["basic", "a", "b"]), "422 invalid_body auth: "),
        ("auth", json!({"type": "basic"}), "422 invalid_body auth: username is missing"),
        ("auth", json!({"type": "digest", "username": "a"}), "422 invalid_body auth: must be one of basic, oauth2"),
        ("auth", json!({"type": "basic", "username": "a", "realm": "b"}), "422 invalid_body auth: unknown field"),
        ("auth", json!({"type": "basic", "username": "a:b"}), "422 invalid_body auth.username: must not be empty"),
        ("auth", json!({"type": "basic", "username": "a\nb"}), "422 invalid_body auth.username: has control"),
        ("rate", json!(10), "422 invalid_body rate: "),
        ("rate", json!({"burst": 5}), "422 invalid_body rate: events is missing"),
        ("rate", json!({"events": 0}), "422 invalid_body rate.events: must be 1 to 100000"),
        ("rate", json!({"events": 1.5}), "422 invalid_body rate.events: "),
        ("rate", json!({"events": 1, "per_seconds": 3601}), "422 invalid_body rate.per_seconds: must be 1 to 3600"),
        ("rate", json!({"events": 1, "burst": 10_001}), "422 invalid_body rate.burst: must be 1 to 10000"),
        ("rate", json!({"events": 1, "per_minute": 1}), "422 invalid_body rate.per_minute: unknown field"),
        ("recover", json!("yes"), "422 invalid_body recover: "),
        ("secret", json!(""), "422 invalid_body secret: must have 1 to 1024 characters"),
        ("password", json!("mine"), "422 invalid_body password: unknown field"),
    ] {
        let body = with(field, value.clone());
        let created = service.post(ENDPOINTS, &body).await;
        assert!(created.problem().starts_with(expected), "{body}: {created:?}");
        assert_eq!(created.body["field"].as_str().unwrap().split(['[', '.']).next().unwrap(), field);
        let patched = service.patch(&path, &json!({field: value}).to_string()).await;
        assert!(patched.problem().starts_with(expected), "{field}: {patched:?}");
    }
    let missing = service.post(ENDPOINTS, r#"{"url":"https://r.example/"}"#).await;
    assert!(missing.problem().starts_with("422 invalid_body events: is missing"), "{missing:?}");
    assert_eq!(missing.body["field"], "events");
    assert_eq!(service.get(ENDPOINTS).await.body["data"].as_array().unwrap().len(), 1);
    assert_eq!(service.get(&path).await.body, before, "an invalid request changes nothing");
    let international = service.post(ENDPOINTS, &with("url", json!("https://m\u{fc}nchen.example/\u{e1}"))).await;
    assert_eq!(international.body["url"], "https://xn--mnchen-3ya.example/%C3%A1");
    let without_path = service.post(ENDPOINTS, &with("url", json!("https://r.example"))).await;
    assert_eq!(without_path.body["url"], "https://r.example", "no slash is added");
}

async fn an_integer_can_be_written_as_a_decimal_or_with_an_exponent(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = service.endpoint().await;
    for lanes in ["2.0", "2e0", "0.2e1"] {
        service.patch(&path, r#"{"lanes":1}"#).await;
        let patched = service.patch(&path, &format!("{{\"lanes\":{lanes}}}")).await;
        assert_eq!((patched.status, &patched.body["lanes"]), (200, &json!(2)), "{lanes}");
        let body = format!("{{\"url\":\"https://r.example/\",\"events\":[\"*\"],\"lanes\":{lanes}}}");
        let created = service.post(ENDPOINTS, &body).await;
        assert_eq!((created.status, &created.body["lanes"]), (201, &json!(2)), "{lanes}");
    }
    let tokens = "/v1/workspaces/acme/tokens";
    for ttl in ["3600", "3600.0", "3.6e3"] {
        let token = service.post(tokens, &format!("{{\"ttl_seconds\":{ttl}}}")).await;
        assert_eq!((token.status, &token.body["expires_at"]), (201, &json!("2026-01-01T01:00:00.000Z")), "{ttl}");
    }
    for (ttl, expected) in [
        ("3600.5", "must be an integer, but is a number with a fraction"),
        ("1e300", "must be 1 to 31536000"),
        ("99999999999999999999", "must be 1 to 31536000"),
        ("-1.0", "must be 1 to 31536000"),
    ] {
        let problem = service.post(tokens, &format!("{{\"ttl_seconds\":{ttl}}}")).await.problem();
        assert!(problem.starts_with(&format!("422 invalid_body ttl_seconds: {expected}")), "{ttl}: {problem}");
    }
}

async fn a_limit_is_at_least_1_and_above_500_is_treated_as_500(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    let document: Value = service.get("/openapi.json").await.body;
    let takes_limit = |item: &Value| {
        let parameters = item["get"]["parameters"].as_array();
        parameters.into_iter().flatten().find(|parameter| parameter["name"] == "limit").cloned()
    };
    let mut lists = 0;
    for (path, item) in document["paths"].as_object().unwrap() {
        let Some(limit) = takes_limit(item) else { continue };
        lists += 1;
        assert_eq!((&limit["schema"]["minimum"], &limit["schema"]["maximum"]), (&json!(1), &Value::Null), "{path}");
        assert!(limit["description"].as_str().unwrap().contains("above 500 are treated as 500"), "{path}: {limit}");
        let id = endpoint.rsplit('/').next().unwrap();
        let path = path.replace("{workspace}", "acme").replace("{endpoint}", id);
        for limit in ["1", "%201", "500", "501", "4294967296", "99999999999999999999"] {
            let response = service.get(&format!("{path}?limit={limit}")).await;
            // The event log accepts the limit, and then lacks an archive.
            let expected = if path.ends_with("/events") { 409 } else { 200 };
            assert_eq!(response.status, expected, "{path} {limit}: {response:?}");
        }
        for invalid in ["0", "00", "-1", "", "ten", "1.5", "1e3", "%2B1"] {
            let problem = service.get(&format!("{path}?limit={invalid}")).await.problem();
            let expected = "422 invalid_query limit: must be an integer of at least 1";
            assert_eq!(problem, expected, "{path} {invalid}");
        }
    }
    assert_eq!(lists, 9, "all lists except that of the event types");
}

async fn optional_fields_can_be_null(kind: StoreKind) {
    let service = Service::start(kind).await;
    let set =
        service.put("/v1/workspaces/acme", r#"{"plan":"advanced","name":null,"notify":null,"locale":null}"#).await;
    assert_eq!((&set.body["name"], &set.body["notify"], &set.body["locale"]), (&json!(""), &json!([]), &json!("en")));
    let body = r#"{"url":"https://r.example/","events":["*"],"description":null,"lanes":null,"headers":null}"#;
    let created = service.post(ENDPOINTS, body).await.body;
    assert_eq!((&created["description"], &created["lanes"], &created["headers"]), (&json!(""), &json!(1), &json!([])));
    let path = format!("{ENDPOINTS}/{}", created["id"].as_str().unwrap());
    let enabled = service.post(&format!("{path}/enable"), r#"{"backlog":null}"#).await;
    assert_eq!(enabled.status, 200, "{enabled:?}");
    let token = service.post("/v1/workspaces/acme/tokens", r#"{"ttl_seconds":null,"read_only":null}"#).await;
    assert_eq!((token.status, &token.body["expires_at"]), (201, &json!("2026-01-01T01:00:00.000Z")));
}

async fn a_patch_changes_only_the_fields_that_it_contains(kind: StoreKind) {
    let service = Service::start(kind).await;
    let body = r#"{"url":"https://r.example/","events":["*"],"headers":{"X-A":"1","X-B":"2"}}"#;
    let created = service.post(ENDPOINTS, body).await.body;
    let path = format!("{ENDPOINTS}/{}", created["id"].as_str().unwrap());
    service.pass(Duration::from_secs(1));
    let patched = service.patch(&path, r#"{"description":"new","lanes":2,"headers":{"x-b":null,"X-C":"3"}}"#).await;
    let mut expected = created.clone();
    expected.as_object_mut().unwrap().remove("secret");
    expected["description"] = json!("new");
    expected["lanes"] = json!(2);
    expected["headers"] = json!(["x-a", "x-c"]);
    expected["updated_at"] = json!("2026-01-01T00:00:01.000Z");
    assert_eq!(patched.body, expected);
    service.pass(Duration::from_secs(1));
    assert_eq!(
        service.patch(&path, r#"{"description":"new"}"#).await.body,
        expected,
        "a patch without changes keeps `updated_at`"
    );
    let many: Value = (0..9).map(|n| (format!("X-{n}"), json!("v"))).collect::<serde_json::Map<_, _>>().into();
    let full = service.patch(&path, &json!({"headers": many}).to_string()).await;
    let expected = "409 limit_reached headers: the endpoint would have 11 custom headers; the maximum is 10, ";
    assert!(full.problem().starts_with(expected), "{full:?}");
    let removed = service.patch(&path, r#"{"description":null,"headers":null}"#).await.body;
    assert_eq!((&removed["description"], &removed["headers"]), (&json!(""), &json!([])));
    for body in [
        r#"{"url":null}"#,
        r#"{"events":null}"#,
        r#"{"lanes":null}"#,
        r#"{"status":"enabled"}"#,
        r#"{"headers":{"X-A":"1","x-a":"2"}}"#,
    ] {
        assert!(service.patch(&path, body).await.problem().starts_with("422 invalid_body "), "{body}");
    }
}

async fn pages_of_endpoints_stay_correct_after_a_deletion(kind: StoreKind) {
    let service = Service::start(kind).await;
    let mut paths = Vec::new();
    for _ in 0..5 {
        paths.push(service.endpoint().await);
        service.pass(Duration::from_secs(1));
    }
    let ids = |page: &Value| -> Vec<String> {
        let rows = page["data"].as_array().unwrap().iter();
        rows.map(|row| format!("{ENDPOINTS}/{}", row["id"].as_str().unwrap())).collect()
    };
    let first = service.get(&format!("{ENDPOINTS}?limit=2")).await.body;
    assert_eq!(ids(&first), paths[..2]);
    let cursor = first["next_cursor"].as_str().unwrap();
    let second = service.get(&format!("{ENDPOINTS}?limit=2&cursor={cursor}")).await.body;
    assert_eq!(ids(&second), paths[2..4]);
    assert_eq!(service.delete(&paths[1]).await.status, 204);
    let rest = service.get(&format!("{ENDPOINTS}?cursor={cursor}")).await.body;
    assert_eq!((ids(&rest), &rest["next_cursor"]), (paths[2..].to_vec(), &Value::Null));
}

async fn disabling_holds_events_and_enabling_delivers_or_discards_them(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = service.endpoint().await;
    service.pass(Duration::from_secs(5));
    let disabled = service.post(&format!("{path}/disable"), "").await.body;
    assert_eq!(disabled["status"], "disabled");
    assert_eq!(disabled["disabled"], json!({"reason": "manual", "at": "2026-01-01T00:00:05.000Z"}));
    service.append(&path, "e1").await;
    service.append(&path, "e2").await;
    let backlog = service.get(&path).await.body["backlog"].clone();
    assert_eq!(backlog, json!({"events": 2, "archived": 0, "oldest_at": "2026-01-01T00:00:05.000Z"}));

    let invalid = service.post(&format!("{path}/enable"), r#"{"backlog":"keep"}"#).await;
    assert!(invalid.problem().starts_with("422 invalid_body backlog: must be one of deliver, discard"), "{invalid:?}");
    assert_eq!(service.post(&format!("{path}/enable"), "[]").await.status, 422);
    let enabled = service.post(&format!("{path}/enable"), "").await.body;
    assert_eq!(
        (&enabled["status"], &enabled["disabled"], &enabled["backlog"]["events"]),
        (&json!("enabled"), &json!(null), &json!(2))
    );
    service.post(&format!("{path}/enable"), "{}").await;
    service.post(&format!("{path}/disable"), "").await;
    service.post(&format!("{path}/disable"), "").await;
    let discarded = service.post(&format!("{path}/enable"), r#"{"backlog":"discard"}"#).await.body;
    assert_eq!(discarded["backlog"], json!({"events": 0, "archived": 0, "oldest_at": null}));
    let expected = ["disabled manual", "enabled", "disabled manual", "enabled", "dropped discarded 2"];
    assert_eq!(service.seen.all(), expected, "one telemetry event for each change");

    service.append(&path, "e3").await;
    assert_eq!(service.delete(&path).await.status, 204);
    assert_eq!(service.seen.all().last().unwrap(), "dropped endpoint_deleted 1");
    for unknown in
        [service.post(&format!("{path}/enable"), "").await, service.post(&format!("{path}/disable"), "").await]
    {
        assert!(unknown.problem().starts_with("404 not_found "), "{unknown:?}");
    }
}
