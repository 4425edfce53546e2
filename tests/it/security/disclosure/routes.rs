//! Uses every operation of the OpenAPI document.

use serde_json::{Value, json};

use super::Viewer;
use super::site::Site;
use crate::rig::recadero::HTTP;

/// The body of an operation. A new one that needs a body fails the test until it has one here.
fn body(site: &Site, method: &str, path: &str) -> Value {
    let endpoint = json!({"url": site.receiver.url(), "events": ["comment.created"]});
    match (method, path.rsplit('/').next().unwrap()) {
        ("POST", "staff-tokens") => json!({"name": "n"}),
        ("POST", "addresses") => json!({"address": "ana@acme.test"}),
        ("POST", "endpoints") => endpoint,
        ("POST", "check") => json!({"endpoints": [{"id": site.endpoints[0].id, "body": {"url": site.notices.url()}}]}),
        ("POST", "events" | "test") if !path.contains("notices") => json!({"event_type": "message.sent"}),
        ("POST", "match") => json!({"event_type": "message.sent", "pattern": {"contact": {"id": [7]}}}),
        ("POST", "verify") => json!({"headers": {"webhook-id": "e1"}, "body": "{}"}),
        ("POST", "recover") => json!({"since": "2020-01-01T00:00:00Z"}),
        ("POST", "recalls") => {
            json!({"event_types": ["comment.created"], "since": "2020-01-01T00:00:00Z", "all_workspaces": true})
        }
        ("PUT", "{workspace}") => json!({"plan": "advanced"}),
        ("PUT", "{channel}") => json!({"url": site.notices.url()}),
        _ => json!({}),
    }
}

/// Further queries of an operation, with which it shows more.
fn queries(operation: &Value) -> &'static [&'static str] {
    match operation["operationId"].as_str().unwrap() {
        "find_endpoints" => &["?query=127.0.0.1", "?sort=backlog"],
        "list_workspace_events" => &["?payloads=true"],
        _ => &[],
    }
}

/// An operation comes after those whose data it would remove. The workspace is deleted last.
fn rank(method: &str, path: &str) -> u8 {
    match method {
        "DELETE" if path.ends_with("{workspace}") => 5,
        "POST" if path.ends_with("revoke-all") => 4,
        "DELETE" => 3,
        "POST" if path.ends_with("reveal-secret") || path.ends_with("test") => 1,
        "GET" => 0,
        _ => 2,
    }
}

fn fill(path: &str, endpoint: &str) -> String {
    let segments = path.split('/').map(|segment| match segment {
        "{workspace}" => "acme",
        "{endpoint}" => endpoint,
        "{event}" => "e1",
        "{channel}" => "slack",
        "{contact}" => "7",
        "{host}" => "127.0.0.1",
        "{id}" => "st_0",
        _ if segment.starts_with('{') => panic!("{path} needs a value for {segment}"),
        _ => segment,
    });
    segments.collect::<Vec<_>>().join("/")
}

/// The last viewer is an administrator, whose requests must be understood.
pub async fn use_all(site: &Site, viewers: &mut [Viewer]) {
    let document = site.service.call("GET", "/openapi.json", Value::Null).await;
    let mut operations = Vec::new();
    for (path, methods) in document["paths"].as_object().unwrap() {
        let methods = methods.as_object().unwrap().iter();
        operations.extend(methods.map(|(method, operation)| (method.to_uppercase(), path, operation)));
    }
    operations.sort_by_key(|(method, path, _)| rank(method, path));
    for (method, path, operation) in operations {
        let mut targets = Vec::from(site.endpoints.each_ref().map(|endpoint| fill(path, &endpoint.id)));
        targets.dedup();
        let mut statuses = Vec::new();
        for target in &targets {
            for query in [""].iter().chain(queries(operation)) {
                let body = operation.get("requestBody").map(|_| body(site, &method, path));
                statuses.push(call(site, viewers, &method, &format!("{target}{query}"), body).await);
            }
        }
        assert!(statuses.iter().any(|status| ![400, 401, 403, 422].contains(status)), "{method} {path}: {statuses:?}");
    }
}

/// Makes a request as each viewer, and returns the last status.
async fn call(site: &Site, viewers: &mut [Viewer], method: &str, target: &str, body: Option<Value>) -> u16 {
    let mut status = 0;
    for viewer in viewers {
        let url = format!("{}{target}", site.service.process.http());
        let mut request = HTTP.request(method.parse().unwrap(), url).bearer_auth(&viewer.token);
        if let Some(body) = &body {
            request = request.header("content-type", "application/json").body(body.to_string());
        }
        let response = request.send().await.unwrap();
        status = response.status().as_u16();
        let headers = format!("{:?}", response.headers());
        viewer.seen.push((format!("{method} {target}"), headers + &response.text().await.unwrap()));
    }
    status
}
