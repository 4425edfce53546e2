//! The limits of requests, including those in `docs/reference/limits.md`: each is accepted, and the next number is refused.

use serde_json::{Map, Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::rig::recadero::ADMIN_TOKEN;
use crate::service::Service;

/// The limits that the page leaves out.
const OTHER_LIMITS: &[(&str, usize)] = &[
    ("request head", 65_536),
    ("request headers", 100),
    ("endpoints in one `check`", 100),
    ("`plan`", 64),
    ("`name`", 200),
    ("`notify`", 20),
    ("`log_days`", 3_650),
    ("`name` of a token", 60),
    ("`ttl_seconds`", 31_536_000),
    ("`description`", 500),
    ("name of a header", 128),
    ("value of a header", 4_096),
    ("levels of a pattern", 10),
    ("text in `auth`", 500),
    ("`auth.params`", 10),
    ("`rate.events`", 100_000),
    ("`rate.per_seconds`", 3_600),
    ("`rate.burst`", 10_000),
    ("`external_id`", 256),
    ("an imported secret", 1_024),
    ("`older_secrets`", 6),
    ("`overlap_hours`", 72),
];

/// The limit in [`OTHER_LIMITS`], or else the number in the page's cell behind this one.
fn limit(what: &str) -> usize {
    if let Some((_, limit)) = OTHER_LIMITS.iter().find(|(name, _)| *name == what) {
        return *limit;
    }
    let page = include_str!("../../../docs/reference/limits.md");
    let cell = page.split_once(&format!("| {what} | ")).unwrap_or_else(|| panic!("{what}")).1;
    cell.split([' ', ';']).next().unwrap().replace(',', "").parse().unwrap()
}

fn text(length: usize) -> String {
    "a".repeat(length)
}

fn fields(count: usize) -> Map<String, Value> {
    (0..count).map(|number| (format!("x-{number}"), json!("a"))).collect()
}

fn nested(levels: usize, innermost: Value) -> Value {
    (0..levels).fold(innermost, |inner, _| json!({"a": inner}))
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_field_may_reach_its_limit_and_the_error_names_it() {
    let service = Service::start(&[("RECADERO_TOKEN_KEYS", "a-key-for-tokens-of-tests-0123456789")]).await;
    let endpoint = service.connect("acme", "https://r.example/").await.path();
    let oauth2 = |n| json!({"auth": {"type": "oauth2", "token_url": "https://t.example/", "client_id": "a", "params": fields(n)}});
    type Body<'a> = &'a dyn Fn(usize) -> Value;
    let of_endpoint: [(&str, Body); 18] = [
        ("`url`", &|n| json!({"url": format!("https://r.example/{}", text(n - 18))})),
        ("`events`", &|n| json!({"events": vec!["message.sent"; n]})),
        ("`description`", &|n| json!({"description": text(n)})),
        ("`lanes`", &|n| json!({"lanes": n})),
        ("name of a header", &|n| json!({"headers": {text(n): null}})),
        ("value of a header", &|n| json!({"headers": {"x-0": text(n)}})),
        ("`headers`", &|n| json!({"headers": fields(n)})),
        ("levels of a pattern", &|n| json!({"conditions": {"message.sent": nested(n, json!([1]))}})),
        ("text in `auth`", &|n| json!({"auth": {"type": "basic", "username": "a", "password": text(n)}})),
        ("`auth.params`", &oauth2),
        ("`external_id`", &|n| json!({"external_id": text(n)})),
        ("an imported secret", &|n| json!({"secret": text(n)})),
        (
            "`older_secrets`",
            &|n| json!({"older_secrets": vec![json!({"secret": "a", "until": "2099-01-01T00:00:00Z"}); n]}),
        ),
        ("`rate.events`", &|n| json!({"rate": {"events": n}})),
        ("`rate.per_seconds`", &|n| json!({"rate": {"events": 1, "per_seconds": n}})),
        ("`rate.burst`", &|n| json!({"rate": {"events": 1, "burst": n}})),
        ("`batch.max_events`", &|n| json!({"batch": {"max_events": n}})),
        ("`batch.max_bytes`", &|n| json!({"batch": {"max_bytes": n}})),
    ];
    let of_workspace: [(&str, Body); 4] = [
        ("`plan`", &|n| json!({"plan": text(n)})),
        ("`name`", &|n| json!({"plan": "a", "name": text(n)})),
        ("`notify`", &|n| json!({"plan": "a", "notify": vec!["a@b.example"; n]})),
        ("`log_days`", &|n| json!({"plan": "a", "log_days": n})),
    ];
    let rotation = format!("{endpoint}/rotate-secret");
    let others: [(&str, &str, Body); 6] = [
        (&rotation, "`overlap_hours`", &|n| json!({"overlap_hours": n})),
        ("/v1/workspaces/acme/tokens", "`name` of a token", &|n| json!({"name": text(n)})),
        ("/v1/workspaces/acme/tokens", "`ttl_seconds`", &|n| json!({"ttl_seconds": n})),
        (
            "/v1/workspaces/acme/check",
            "endpoints in one `check`",
            &|n| json!({"endpoints": vec![json!({"body": {}}); n]}),
        ),
        (
            "/v1/workspaces/acme/events",
            "levels of JSON",
            &|n| json!({"event_type": "comment.created", "a": nested(n - 1, json!(1))}),
        ),
        ("/v1/workspaces/acme/check", "request body", &|n| json!({"workspace": {"a": text(n - 22)}})),
    ];
    let requests = (of_endpoint.map(|(what, body)| ("PATCH", endpoint.as_str(), what, body)).into_iter())
        .chain(of_workspace.map(|(what, body)| ("PUT", "/v1/workspaces/other", what, body)))
        .chain(others.map(|(path, what, body)| ("POST", path, what, body)));
    for (method, path, what, body) in requests {
        let limit = limit(what);
        let (status, response) = service.process.api(method, path, Some(&body(limit))).await;
        assert!(status < 300, "{what}: {response}");
        let (status, problem) = service.process.api(method, path, Some(&body(limit + 1))).await;
        let names_limit = problem["detail"].to_string().contains(&limit.to_string());
        assert!([409, 413, 422].contains(&status) && names_limit, "{what}: {problem}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_request_head_may_reach_its_limits() {
    let service = Service::start(&[]).await;
    let start = format!("GET /v1/workspaces HTTP/1.1\r\nAuthorization: Bearer {ADMIN_TOKEN}\r\n");
    let of_size = |bytes: usize| format!("{start}X: {}\r\n\r\n", text(bytes - start.len() - 7));
    let with_headers = |count: usize| format!("{start}{}\r\n", "X: a\r\n".repeat(count - 1));
    let (bytes, count) = (limit("request head"), limit("request headers"));
    for (head, expected) in [
        (of_size(bytes), "200"),
        (of_size(bytes + 1), "431"),
        (of_size(100_000), "431"),
        (with_headers(count), "200"),
        (with_headers(count + 1), "431"),
    ] {
        let mut stream =
            tokio::net::TcpStream::connect(service.process.http().trim_start_matches("http://")).await.unwrap();
        // The server may answer before it has read everything.
        let _ = stream.write_all(head.as_bytes()).await;
        let mut status_line = [0; 12];
        stream.read_exact(&mut status_line).await.unwrap();
        assert_eq!(String::from_utf8_lossy(&status_line[9..]), expected, "{} bytes", head.len());
    }
}
