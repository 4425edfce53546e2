//! Target `cursor`: cursors of the API's lists, over HTTP. With any cursor, a list either refuses the request or
//! returns consecutive rows of what the caller sees without a cursor. `next_cursor` then continues right after these
//! rows.
//!
//! An input has three lines: the name of a list, a limit, and a cursor. A cursor after `=` is not encoded yet.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use percent_encoding::{NON_ALPHANUMERIC, percent_encode};
use recadero_core::attempts::attempt::{FailureReason, Outcome};
use recadero_core::attempts::retry::AfterFailure;
use serde_json::Value;
use tokio::runtime::Runtime;

use crate::service::{Service, StoreKind, TOKEN};

/// The number of endpoints in each workspace, and of dropped events at each endpoint.
const COUNT: usize = 5;

pub const VERDICTS: &[&str] = &[
    "endpoints: all rows",
    "endpoints: some rows",
    "endpoints: invalid_query",
    "attempts: some rows",
    "attempts: invalid_query",
    "dropped: some rows",
    "dropped: invalid_query",
    "workspaces: some rows",
    "workspaces: invalid_query",
    "rejected: all rows",
    "rejected: invalid_query",
];

pub struct Target {
    runtime: Runtime,
    service: Service,
    lists: Vec<List>,
}

struct List {
    name: &'static str,
    path: String,
    token: String,
    /// What the list returns without a cursor.
    rows: Vec<Value>,
}

struct Page {
    rows: Vec<Value>,
    next_cursor: Option<String>,
}

impl Target {
    /// Starts the API with two workspaces that have equal endpoints and events. The token for the lists of a workspace
    /// gives access to only one of them.
    pub fn new() -> Self {
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
        let (service, lists) = runtime.block_on(async {
            let service = Service::start(StoreKind::Memory).await;
            let mut endpoint = String::new();
            for workspace in ["acme", "other"] {
                service.put(&format!("/v1/workspaces/{workspace}"), r#"{"plan":"advanced"}"#).await;
                for number in 0..COUNT {
                    let url = format!("https://{workspace}.example/{number}");
                    let body = format!(r#"{{"url":"{url}","events":["*"]}}"#);
                    let path = format!("/v1/workspaces/{workspace}/endpoints");
                    let id = service.post(&path, &body).await.body["id"].as_str().unwrap().to_owned();
                    endpoint = format!("{path}/{id}");
                    for event in 0..COUNT {
                        service.append(&endpoint, &format!("{workspace}-{number}-{event}")).await;
                        service.attempt(&endpoint, Outcome::Failed(FailureReason::Status), AfterFailure::Drop).await;
                    }
                }
            }
            let workspace_token = service.token("other", true).await;
            let (workspace_token, admin_token) = (workspace_token.as_str(), TOKEN);
            let mut lists = Vec::new();
            for (name, path, token) in [
                ("endpoints", "/v1/workspaces/other/endpoints".to_owned(), workspace_token),
                ("attempts", format!("{endpoint}/attempts"), workspace_token),
                ("dropped", format!("{endpoint}/dropped"), workspace_token),
                ("workspaces", "/v1/workspaces".to_owned(), admin_token),
                ("rejected", "/v1/rejected".to_owned(), admin_token),
            ] {
                let response = service.send_as(token, "GET", &path, "").await;
                let rows = response.body["data"].as_array().unwrap().clone();
                lists.push(List { name, path, token: token.to_owned(), rows });
            }
            (service, lists)
        });
        Self { runtime, service, lists }
    }

    pub fn check(&self, input: &[u8]) -> String {
        let mut parts = input.splitn(3, |byte| *byte == b'\n');
        let mut part = || parts.next().unwrap_or_default();
        let (name, limit, cursor) = (part(), part(), part());
        let Some(list) = self.lists.iter().find(|list| list.name.as_bytes() == name) else {
            return "unknown list".to_owned();
        };
        let cursor = match cursor.split_first() {
            Some((b'=', content)) => URL_SAFE_NO_PAD.encode(content).into_bytes(),
            _ => cursor.to_vec(),
        };
        self.runtime.block_on(async {
            let Some(page) = self.page(list, limit, &cursor).await else {
                return format!("{}: invalid_query", list.name);
            };
            let start = match page.rows.len() {
                0 => list.rows.len(),
                length => {
                    let start = list.rows.windows(length).position(|rows| *rows == page.rows[..]);
                    start.expect("the page has consecutive rows of the list")
                }
            };
            let following = &list.rows[start + page.rows.len()..];
            match page.next_cursor {
                None => assert!(following.is_empty(), "no next_cursor, but {} more rows", following.len()),
                Some(next_cursor) => {
                    assert!(!following.is_empty(), "a next_cursor, but no more rows");
                    let next = self.page(list, b"200", next_cursor.as_bytes()).await.expect("next_cursor is valid");
                    assert_eq!(next.rows, following, "the next page does not begin where this one ends");
                }
            }
            let verdict = if page.rows.len() == list.rows.len() { "all rows" } else { "some rows" };
            format!("{}: {verdict}", list.name)
        })
    }

    /// Requests a page. Returns `None` if the request is refused with `invalid_query`.
    async fn page(&self, list: &List, limit: &[u8], cursor: &[u8]) -> Option<Page> {
        let encode = |bytes| percent_encode(bytes, NON_ALPHANUMERIC);
        let path = format!("{}?limit={}&cursor={}", list.path, encode(limit), encode(cursor));
        let response = self.service.send_as(&list.token, "GET", &path, "").await;
        if response.status != 200 {
            assert!(response.problem().starts_with("422 invalid_query "), "{response:?}");
            return None;
        }
        let rows = response.body["data"].as_array().unwrap().clone();
        Some(Page { rows, next_cursor: response.body["next_cursor"].as_str().map(str::to_owned) })
    }
}
