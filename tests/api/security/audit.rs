//! The audit log, and the scopes that each route and form requires.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use recadero_api::access::operations::{Access, OPERATIONS, Operation};
use recadero_core::attempts::attempt::{FailureReason, FinishedAttempt, Outcome, Postponed};
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::credentials::client_certificate::ClientCertificate;
use recadero_core::ids::{Partition, WorkspaceId};
use recadero_core::reporting::audit::AuditAction;
use recadero_core::settings::policy::Policy;
use recadero_core::webhook::client_certificate::CertificateProblem;
use recadero_core::webhook::{Request, Sender};
use serde_json::{Value, json};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;

use crate::console::Browser;
use crate::security::tokens::operations;
use crate::service::{PARTITIONS, Service, StoreKind, TOKEN, lane};

promises! {
    every_audited_operation_leaves_an_entry,
    a_scope_allows_its_routes_and_no_others,
    the_console_enforces_the_scopes_of_the_token,
    an_entry_names_the_changed_fields_but_not_their_values,
    requests_that_change_nothing_leave_no_entry,
    each_enabling_has_one_entry_whatever_happens_at_the_same_time,
    of_simultaneous_requests_only_the_one_that_switches_the_endpoint_counts,
    the_audit_log_can_be_filtered_and_is_limited_to_the_workspace,
    the_console_shows_the_audit_log_and_the_name_of_the_token,
    a_request_whose_client_disconnects_leaves_an_entry,
}

/// Operations other than `GET` that leave no entry. They change no settings and show no payloads.
const NOT_RECORDED: [&str; 11] = [
    "/v1/workspaces/{workspace}/check",
    "/v1/workspaces/{workspace}/events",
    "/v1/workspaces/{workspace}/endpoints/{endpoint}/match",
    "/v1/workspaces/{workspace}/endpoints/{endpoint}/verify",
    "/console/sign-out",
    "/console/demo/receivers/{receiver}",
    "/console/workspaces/{workspace}/endpoints/check",
    "/console/workspaces/{workspace}/endpoints/preview",
    "/console/workspaces/{workspace}/endpoints/warnings",
    "/console/workspaces/{workspace}/endpoints/match",
    "/console/workspaces/{workspace}/endpoints/{endpoint}/signatures",
];

#[test]
fn every_route_is_listed_and_every_change_has_an_audit_action() {
    let unrecorded = OPERATIONS.iter().filter(|operation| operation.method != "GET" && operation.action.is_none());
    assert_eq!(unrecorded.map(|operation| operation.path).collect::<Vec<_>>(), NOT_RECORDED);
    let routes: BTreeSet<_> = operations("w", "ep").into_iter().map(|(method, path, _)| (method, path)).collect();
    let rows = OPERATIONS.iter().filter(|operation| operation.path.starts_with("/v1"));
    let rows = rows.map(|operation| (operation.method.to_owned(), path_of(operation, "w", "ep", "some-event")));
    let rows: BTreeSet<_> = rows.collect();
    assert_eq!(rows, routes);
}

/// The path of an operation with its parameters filled in.
fn path_of(operation: &Operation, workspace: &str, endpoint: &str, event: &str) -> String {
    let path = operation.path.replace("{workspace}", workspace).replace("{endpoint}", endpoint);
    let path = path.replace("{event}", event).replace("{channel}", "slack");
    path.replace("{contact}", "some-contact").replace("{id}", "some-token").replace("{host}", "r.example")
}

const RECALL: &str = r#"{"event_types":["contact.updated"],"since":"2020-01-01T00:00:00Z","all_workspaces":true}"#;

/// The parameters with which an operation succeeds.
struct Prepared {
    endpoint: String,
    event: String,
    body: String,
    fields: Vec<(&'static str, String)>,
}

/// Creates an endpoint, puts it into the state that the operation requires, and returns the parameters.
async fn prepare(service: &Service, operation: &Operation) -> Prepared {
    let endpoint = service.endpoint().await;
    let id = endpoint.rsplit('/').next().unwrap().to_owned();
    // The ids of events are unique within a workspace.
    let event = format!("event-of-{id}");
    let failed = Outcome::Failed(FailureReason::Status);
    let name = operation.path.rsplit('/').next().unwrap();
    match name {
        "retry" | "skip" => {
            service.append(&endpoint, &event).await;
            service.attempt(&endpoint, failed, AfterFailure::RetryAfter(Duration::from_secs(3_600))).await;
        }
        "enable" => assert_eq!(service.post(&format!("{endpoint}/disable"), "").await.status, 200),
        "finish" => assert_eq!(service.post(&format!("{endpoint}/rotate-secret"), "").await.status, 200),
        _ => service.drop_event(&endpoint, &event).await,
    }
    if operation.path.contains("/notices/") {
        let set = service.put("/v1/workspaces/acme/notices/slack", r#"{"url":"https://chat.example/"}"#).await;
        assert_eq!(set.status, 200, "{set:?}");
    }
    if name == "cancel" {
        assert_eq!(service.post(&format!("{endpoint}/replay"), "").await.body["state"], "running");
    }
    let shown = service.get(&endpoint).await;
    let version = shown.head.split("etag: \"").nth(1).unwrap().split('"').next().unwrap().to_owned();
    let (url, all) = ("https://new.example/".to_owned(), "*".to_owned());
    let text = str::to_owned;
    Prepared {
        endpoint: id,
        event,
        body: match (operation.method, name) {
            ("PUT", "{channel}") => text(r#"{"url":"https://new.example/"}"#),
            ("PUT", _) | ("PATCH", "{workspace}") => text(r#"{"plan":"advanced"}"#),
            ("PATCH", _) => text(r#"{"url":"https://new.example/"}"#),
            (_, "addresses") => text(r#"{"address":"ana@acme.test"}"#),
            (_, "tokens" | "staff-tokens") => text(r#"{"name":"ERP"}"#),
            (_, "endpoints") => text(r#"{"url":"https://new.example/","events":["*"]}"#),
            (_, "test") => text(r#"{"event_type":"message.sent"}"#),
            (_, "recalls") => text(RECALL),
            (_, "recover") => text(r#"{"since":"2020-01-01T00:00:00Z"}"#),
            _ => String::new(),
        },
        fields: match name {
            "{channel}" => vec![("url", url)],
            "addresses" => vec![("address", text("ana@acme.test"))],
            "new" => vec![("url", url), ("events", all), ("lanes", text("1"))],
            "edit" => vec![("url", url), ("events", all), ("lanes", text("1")), ("key", version)],
            "enable" => vec![("anyway", text("1"))],
            "erase" => vec![("contact_id", text("42")), ("confirmed", text("1"))],
            "test" => vec![("event_type", text("message.sent"))],
            "accept" => vec![("status", text("204"))],
            "speed-up" => vec![("lanes", text("4"))],
            "replay" => vec![("confirmed", text("1")), ("state", text("dropped"))],
            _ => vec![("version", version)],
        },
    }
}

/// A browser that is signed in with this token.
async fn browser_of(service: &Service, token: &str) -> Browser {
    let mut browser = Browser::new(service);
    assert_eq!(browser.post("/console/sign-in", &[("token", token)]).await.status, 303);
    browser
}

/// Creates a token of `acme`.
async fn token_with(service: &Service, settings: Value) -> Value {
    let created = service.post("/v1/workspaces/acme/tokens", &settings.to_string()).await;
    assert_eq!(created.status, 201, "{created:?}");
    created.body
}

async fn newest(service: &Service, workspace: &str) -> Value {
    service.get(&format!("/v1/audit?limit=1&workspace={workspace}")).await.body["data"][0].clone()
}

async fn every_audited_operation_leaves_an_entry(kind: StoreKind) {
    let mut policy = Policy::default();
    policy.quota.limit = u32::MAX;
    let service = Service::with_policy(kind, policy).await;
    service.put("/v1/workspaces/acme", r#"{"plan":"advanced"}"#).await;
    let token = token_with(&service, json!({"name": "CRM"})).await["token"].as_str().unwrap().to_owned();
    let (mut admin, mut user) = (browser_of(&service, TOKEN).await, browser_of(&service, &token).await);
    for operation in OPERATIONS {
        let Some(action) = operation.action else { continue };
        if operation.path.starts_with("/v1/workspaces/{workspace}/events") {
            // These need an archive, and have their test there.
            continue;
        }
        let prepared = prepare(&service, operation).await;
        service.put("/v1/workspaces/other", r#"{"plan":"advanced"}"#).await;
        let revokes = [AuditAction::WorkspaceDeleted, AuditAction::TokensRevoked].contains(&action);
        let workspace = if revokes { "other" } else { "acme" };
        let mut path = path_of(operation, workspace, &prepared.endpoint, &prepared.event);
        if path.contains("/addresses/") {
            let added = service.post("/v1/workspaces/acme/notices/addresses", r#"{"address":"bo@acme.test"}"#).await;
            path = path.replace("some-token", added.body["id"].as_str().unwrap());
        }
        if path.starts_with("/v1/recalls/") {
            path = path.replace("some-token", service.post("/v1/recalls", RECALL).await.body["id"].as_str().unwrap());
        }
        if path.ends_with("/some-token") {
            let staff = service.post("/v1/staff-tokens", r#"{"name":"Support"}"#).await.body;
            path = path.replace("some-token", staff["id"].as_str().unwrap());
        }
        let (is_admin, console) = (operation.access == Access::Admin, path.starts_with("/console"));
        let response = if console {
            let browser = if is_admin { &mut admin } else { &mut user };
            let fields: Vec<_> = prepared.fields.iter().map(|(name, value)| (*name, value.as_str())).collect();
            let page = browser.get("/console/workspaces/acme").await;
            match operation.method {
                "GET" => browser.get(&path).await,
                _ => browser.send(&page, &path, &fields).await,
            }
        } else {
            service.send_as(if is_admin { TOKEN } else { &token }, operation.method, &path, &prepared.body).await
        };
        assert!(response.status < 400, "{} {path}: {response:?}", operation.method);
        let entry = newest(&service, if path.contains("/workspaces/") { workspace } else { "" }).await;
        let actor = match is_admin {
            true => json!({"kind": "admin", "token": null, "console": console}),
            false => json!({"kind": "workspace", "token": "CRM", "console": console}),
        };
        assert_eq!((&entry["action"], &entry["actor"]), (&json!(action.as_str()), &actor), "{path}: {entry}");
        assert!(!operation.path.contains("{endpoint}") || entry["endpoint"] == prepared.endpoint, "{path}: {entry}");
        let event = if operation.path.contains("{event}") { json!(prepared.event) } else { Value::Null };
        assert_eq!(entry["event"], event, "{path}");
    }
}

/// The scopes that a route requires. `None` if only administrators can use it.
fn required_scopes(method: &str, path: &str) -> Option<Vec<&'static str>> {
    let is_platform = ["/v1/workspaces", "/v1/endpoints", "/v1/rejected", "/v1/rejected/replay"].contains(&path);
    let is_incident = ["/v1/pause", "/v1/recalls", "/v1/hosts"].iter().any(|prefix| path.starts_with(prefix));
    if is_platform || is_incident || path.contains("tokens") || path == "/v1/workspaces/acme" && method != "GET" {
        return None;
    }
    Some(match method {
        _ if path == "/v1/event-types" => vec![],
        "GET" if path.ends_with("contact") => vec!["endpoints:write", "payloads:read"],
        "GET" if path.starts_with("/v1/workspaces/acme/events") => vec!["endpoints:read"],
        _ if path == "/v1/workspaces/acme/events" => vec!["events:publish"],
        _ if path.ends_with("/match") || path.ends_with("/verify") => vec!["endpoints:write", "payloads:read"],
        "POST" if path == "/v1/workspaces/acme/endpoints" => vec!["endpoints:write", "payloads:read"],
        "GET" if path.contains("/events/") => vec!["payloads:read"],
        "GET" => vec!["endpoints:read"],
        _ => vec!["endpoints:write"],
    })
}

async fn a_scope_allows_its_routes_and_no_others(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    let scopes = ["endpoints:read", "endpoints:write", "payloads:read", "events:publish"];
    for scope in scopes {
        let created = token_with(&service, json!({"scopes": [scope]})).await;
        assert_eq!(created["console_url"].is_string(), scope.starts_with("endpoints"), "{created}");
        let token = created["token"].as_str().unwrap();
        for (method, path, _) in operations("acme", "ep_none") {
            let includes =
                |required: &str| required == scope || (required, scope) == ("endpoints:read", "endpoints:write");
            let is_allowed = required_scopes(&method, &path).is_some_and(|required| required.into_iter().all(includes));
            let response = service.send_as(token, &method, &path, r#"{"event_type":"message.sent"}"#).await;
            assert_eq!(response.status != 403, is_allowed, "{scope}: {method} {path}: {response:?}");
        }
    }
    for (settings, expected) in [
        (json!({"scopes": []}), "422 invalid_body scopes: is empty"),
        (json!({"scopes": ["admin"]}), "422 invalid_body scopes: \"admin\" is not a scope"),
        (json!({"scopes": ["endpoints:read"], "read_only": true}), "422 invalid_body scopes: cannot be combined"),
        (json!({"name": "x".repeat(61)}), "422 invalid_body name: has 61 characters"),
    ] {
        let refused = service.post("/v1/workspaces/acme/tokens", &settings.to_string()).await;
        assert!(refused.problem().starts_with(expected), "{refused:?}");
    }
    // Without `payloads:read`, the response to a change has no payload.
    service.append_body(&endpoint, "e", r#"{"text":"hidden"}"#).await;
    let later = AfterFailure::RetryAfter(Duration::from_secs(3_600));
    service.attempt(&endpoint, Outcome::Failed(FailureReason::Status), later).await;
    let writer = token_with(&service, json!({"scopes": ["endpoints:write"]})).await;
    let token = writer["token"].as_str().unwrap();
    let retried = service.send_as(token, "POST", &format!("{endpoint}/events/e/retry"), "").await;
    assert_eq!((retried.status, &retried.body["payload"]), (200, &Value::Null), "{retried:?}");
}

async fn the_console_enforces_the_scopes_of_the_token(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    service.drop_event(&endpoint, "e").await;
    let id = endpoint.rsplit('/').next().unwrap();
    let reader = token_with(&service, json!({"scopes": ["endpoints:read"]})).await;
    let mut browser = browser_of(&service, reader["token"].as_str().unwrap()).await;
    let before = service.get(&endpoint).await.body;
    let page = browser.get("/console/workspaces/acme").await;
    for operation in OPERATIONS.iter().filter(|operation| operation.path.starts_with("/console")) {
        let path = path_of(operation, "acme", id, "e");
        let response = match operation.method {
            _ if operation.access == Access::Everyone => continue,
            "GET" => browser.get(&path).await,
            _ => browser.send(&page, &path, &[]).await,
        };
        // The pages of an event leave out the payload.
        let is_event_page = operation.method == "GET" && operation.path.ends_with("/events/{event}");
        assert_eq!(response.status, if is_event_page { 200 } else { 403 }, "{path}");
    }
    assert_eq!(
        browser.send(&page, "/console/workspaces/acme/unknown", &[]).await.status,
        404,
        "a form that does not exist"
    );
    assert_eq!(service.get(&endpoint).await.body, before);
    let publisher = token_with(&service, json!({"scopes": ["events:publish"]})).await;
    let token = publisher["token"].as_str().unwrap();
    assert_eq!(Browser::new(&service).post("/console/sign-in", &[("token", token)]).await.status, 403);
}

async fn an_entry_names_the_changed_fields_but_not_their_values(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    let change = r#"{"url":"https://secret.example/","headers":{"X-Key":"s3cret"},"lanes":1}"#;
    assert_eq!(service.patch(&endpoint, change).await.status, 200);
    let entry = newest(&service, "acme").await;
    assert_eq!(entry["fields"], json!(["url", "headers"]), "{entry}");
    assert!(!entry.to_string().contains("secret.example") && !entry.to_string().contains("s3cret"), "{entry}");
    service.put("/v1/workspaces/acme", r#"{"plan":"advanced","notify":["a@b.example"],"locale":"es"}"#).await;
    assert_eq!(newest(&service, "acme").await["fields"], json!(["notify", "locale"]));
    token_with(&service, json!({"name": "CRM"})).await;
    assert_eq!(newest(&service, "acme").await["token"], "CRM");
}

async fn requests_that_change_nothing_leave_no_entry(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    service.append(&endpoint, "e").await;
    service.attempt(&endpoint, Outcome::Delivered, AfterFailure::Drop).await;
    let mut browser = browser_of(&service, TOKEN).await;
    let before = newest(&service, "acme").await;
    let page = browser.get("/console/workspaces/acme").await;
    for (method, path, body) in [
        ("PATCH", "", r#"{"lanes":1}"#),
        ("PATCH", "", r#"{"lanes":1000}"#),
        ("POST", "/enable", ""),
        ("POST", "/rotate-secret/finish", ""),
        ("POST", "/replay", r#"{"dry_run":true}"#),
        ("POST", "/events/none/resend", ""),
        ("GET", "/events/none", ""),
        ("GET", "", ""),
    ] {
        service.send_with(method, &format!("{endpoint}{path}"), "", body).await;
    }
    // Without `confirmed`, the form only asks for confirmation.
    let replay = format!("{}/replay", endpoint.replace("/v1", "/console"));
    assert_eq!(browser.send_and_follow(&page, &replay, &[("state", "delivered")]).await.status, 200);
    assert_eq!(newest(&service, "acme").await, before);
}

async fn the_audit_log_can_be_filtered_and_is_limited_to_the_workspace(kind: StoreKind) {
    let service = Service::start(kind).await;
    let token = token_with(&service, json!({"name": "CRM"})).await["token"].as_str().unwrap().to_owned();
    let endpoint = service.endpoint().await;
    let id = endpoint.rsplit('/').next().unwrap();
    service.pass(Duration::from_secs(60));
    service.send_as(&token, "POST", &format!("{endpoint}/disable"), "").await;
    service.put("/v1/workspaces/other", r#"{"plan":"advanced"}"#).await;
    let actions = async |query: &str| {
        let listed = service.send_as(&token, "GET", &format!("/v1/audit?{query}"), "").await.body;
        let rows = listed["data"].as_array().unwrap_or_else(|| panic!("{listed}")).clone();
        rows.iter().map(|row| row["action"].as_str().unwrap().to_owned()).collect::<Vec<_>>()
    };
    let all = ["endpoint_disabled", "endpoint_created", "token_created", "workspace_changed"];
    assert_eq!(actions("").await, all);
    for (query, expected) in [
        ("workspace=acme&action=token_created", &all[2..3]),
        ("actor=workspace", &all[..1]),
        ("token=CRM", &all[..1]),
        (&format!("endpoint={id}"), &all[..2]),
        ("event_id=none", &[]),
        ("since=2026-01-01T00:01:00Z", &all[..1]),
        ("until=2026-01-01T00:01:00Z", &all[1..]),
    ] {
        assert_eq!(actions(query).await, *expected, "{query}");
    }
    let first = service.get("/v1/audit?workspace=acme&limit=3").await.body;
    let cursor = first["next_cursor"].as_str().unwrap();
    let last = service.get(&format!("/v1/audit?workspace=acme&limit=3&cursor={cursor}")).await.body;
    assert_eq!((&last["data"][0]["action"], &last["next_cursor"]), (&json!(all[3]), &Value::Null));
    let foreign = service.send_as(&token, "GET", "/v1/audit?workspace=other", "").await;
    assert!(foreign.problem().starts_with("403 forbidden "), "{foreign:?}");
    let invalid = service.get("/v1/audit?action=hacked").await;
    assert!(invalid.problem().starts_with("422 invalid_query action: must be one of signed_in, "), "{invalid:?}");
}

async fn the_console_shows_the_audit_log_and_the_name_of_the_token(kind: StoreKind) {
    let service = Service::start(kind).await;
    let token = token_with(&service, json!({"name": "CRM <b>", "read_only": true})).await;
    let mut browser = browser_of(&service, token["token"].as_str().unwrap()).await;
    let page = browser.get("/console/workspaces/acme").await.text;
    assert!(page.contains("CRM &#60;b&#62;</bdi>") && page.contains("Read-only access"), "{page}");
    assert!(page.contains(r#"<a href="/console/workspaces/acme/audit">Audit log</a>"#), "{page}");
    let log = browser.get("/console/workspaces/acme/audit").await.text;
    assert!(log.contains("Token created</th>") && log.contains("Signed in</th>"), "{log}");
    let filtered = browser.get("/console/workspaces/acme/audit?action=signed_in&lang=es").await.text;
    assert!(filtered.contains("Inicio de sesión</th>") && !filtered.contains("Token creado</th>"), "{filtered}");
    assert_eq!(browser.get("/console/audit").await.status, 403);
    let mut admin = browser_of(&service, TOKEN).await;
    assert!(admin.get("/console/audit").await.text.contains("Signed in</th>"));
}

async fn a_request_whose_client_disconnects_leaves_an_entry(kind: StoreKind) {
    let service = Service::start(kind).await;
    let endpoint = service.endpoint().await;
    let replica = service.replica(|api| api.sender = Arc::new(PendingSender)).await;
    let mut client = TcpStream::connect(replica).await.unwrap();
    let body = r#"{"event_type":"message.sent"}"#;
    let head = format!("POST {endpoint}/test HTTP/1.1\r\nHost: t\r\nAuthorization: Bearer {TOKEN}\r\n");
    let request = format!("{head}Content-Length: {}\r\n\r\n{body}", body.len());
    client.write_all(request.as_bytes()).await.unwrap();
    tokio::time::sleep(Duration::from_millis(100)).await;
    drop(client);
    for _ in 0..500 {
        if newest(&service, "acme").await["action"] == "test_sent" {
            return;
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    panic!("{}", newest(&service, "acme").await);
}

/// Never finishes an attempt.
struct PendingSender;

#[async_trait]
impl Sender for PendingSender {
    async fn send(&self, _: Request) -> Result<FinishedAttempt, Postponed> {
        std::future::pending().await
    }

    fn with_certificate(self: Arc<Self>, _: &ClientCertificate) -> Result<Arc<dyn Sender>, CertificateProblem> {
        Ok(self)
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_change_succeeds_if_its_entry_cannot_be_recorded() {
    let service = Service::start(StoreKind::Redis).await;
    let endpoint = service.endpoint().await;
    let partition = Partition::of(&WorkspaceId::trusted("acme"), PARTITIONS).0;
    let mut redis = redis::Client::open(service.redis_url()).unwrap().get_multiplexed_async_connection().await.unwrap();
    let key = format!("t:{{p{partition:04}}}:audit:acme");
    redis::cmd("SET").arg(key).arg("no log").query_async::<()>(&mut redis).await.unwrap();
    let disabled = service.post(&format!("{endpoint}/disable"), "").await;
    assert_eq!((disabled.status, &disabled.body["status"]), (200, &json!("disabled")), "{disabled:?}");
}

async fn count_entries(service: &Service, action: &str) -> usize {
    let log = service.get("/v1/audit?workspace=acme&limit=500").await.body;
    log["data"].as_array().unwrap().iter().filter(|entry| entry["action"] == action).count()
}

/// The store disables the endpoint, as the quota does, at another point of the request each time.
async fn each_enabling_has_one_entry_whatever_happens_at_the_same_time(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = service.endpoint().await;
    let (enable, lane) = (format!("{path}/enable"), lane(&path, 0));
    let rounds = 20;
    for reads in 0..rounds {
        let disable = async {
            for _ in 0..reads {
                service.store.token_generation(&lane.workspace).await.unwrap();
            }
            service.store.disable(&lane.workspace, &lane.endpoint).await.unwrap();
        };
        tokio::join!(service.post(&enable, ""), disable);
        assert_eq!(service.post(&enable, "").await.body["status"], "enabled");
    }
    assert_eq!(count_entries(&service, "endpoint_enabled").await, rounds);
    assert_eq!(service.seen.all(), vec!["enabled"; rounds]);
}

async fn of_simultaneous_requests_only_the_one_that_switches_the_endpoint_counts(kind: StoreKind) {
    let service = Service::start(kind).await;
    let path = service.endpoint().await;
    service.append(&path, "e1").await;
    for (action, body) in [("disable", ""), ("enable", ""), ("disable", ""), ("enable", r#"{"after": "e1"}"#)] {
        let path = format!("{path}/{action}");
        tokio::join!(service.post(&path, body), service.post(&path, body), service.post(&path, body));
    }
    assert_eq!(count_entries(&service, "endpoint_disabled").await, 2);
    assert_eq!(count_entries(&service, "endpoint_enabled").await, 2);
    assert_eq!(service.seen.all(), ["disabled manual", "enabled", "disabled manual", "handed over 1", "enabled"]);
}
