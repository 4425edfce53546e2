//! Measures the response times of the API and the console with many endpoints. It prints a table and asserts nothing.
//!
//! `cargo bench --features testing --bench pages` creates 100,000 endpoints, 100 of them with full logs, on a private
//! redis-server. `-- 5000` creates fewer. The API and the client share this process, and each request uses a new
//! connection.

#![allow(clippy::disallowed_methods, clippy::unwrap_used, dead_code)]

use recadero_core::store::short_forms::ShortAppend;
use recadero_core::store::short_forms::ShortForms;
#[path = "../tests/it/rig/redis_only.rs"]
mod rig;
#[path = "../tests/api/service.rs"]
mod service;

use std::sync::Arc;
use std::time::{Duration, Instant};

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use bytes::Bytes;
use futures_util::{StreamExt, stream};
use recadero_core::attempts::attempt::{ConnectTimes, FailureReason, Outcome};
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::credentials::signing::{Secrets, SignedBy};
use recadero_core::ids::{ContactHash, EndpointId, EventId, EventType, LaneId, WorkspaceId};
use recadero_core::store::Store;
use recadero_core::store::append::{Append, Part, ReservedPermits};
use recadero_core::store::lease::{Claim, ClaimRequest, Commit, Lease, NextStep, Token};
use recadero_core::store::records::{AttemptRow, Config, PutResult, Workspace};
use service::{Service, StoreKind, TOKEN};

const ENDPOINTS: usize = 100_000;
const ENDPOINTS_PER_WORKSPACE: usize = 100;
const FULL_LOGS: usize = 100;
const LOG_ROWS: usize = 500;
const CONCURRENT_WORKSPACES: usize = 16;
/// The number of the disabled endpoint in a workspace.
const DISABLED: usize = 2;
/// The number of the endpoint that has [`LANES_MAX`] lanes.
const WITH_LANES: usize = 3;
/// Both keep their failures.
const HAS_NO_LOG: [usize; 2] = [DISABLED, WITH_LANES];
const LANES_MAX: u16 = 64;
/// The number of those lanes that wait for a retry. The error quota does not allow more.
const RETRIED: u16 = 30;
const REQUESTS: usize = 200;

fn main() {
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build().unwrap();
    let endpoints = std::env::args().skip(1).find_map(|argument| argument.parse().ok()).unwrap_or(ENDPOINTS);
    runtime.block_on(measure(endpoints));
}

async fn measure(endpoints: usize) {
    let service = Service::start(StoreKind::Redis).await;
    let start = Instant::now();
    let workspaces = endpoints.div_ceil(ENDPOINTS_PER_WORKSPACE);
    stream::iter(0..workspaces)
        .for_each_concurrent(CONCURRENT_WORKSPACES, |number| set_up(service.store.clone(), number))
        .await;
    let full = FULL_LOGS.min(workspaces);
    let full_logs = stream::iter(0..full);
    full_logs.for_each_concurrent(CONCURRENT_WORKSPACES, |number| fill_log(service.store.clone(), number, 0)).await;
    // All logs of the first workspace are full.
    let others = (1..ENDPOINTS_PER_WORKSPACE).filter(|index| !HAS_NO_LOG.contains(index));
    stream::iter(others)
        .for_each_concurrent(CONCURRENT_WORKSPACES, |index| fill_log(service.store.clone(), 0, index))
        .await;
    let failures = stream::iter(0..full);
    failures.for_each_concurrent(CONCURRENT_WORKSPACES, |number| add_failures(service.store.clone(), number)).await;
    println!("{endpoints} endpoints, {full} with {LOG_ROWS} attempts, created in {:?}", start.elapsed());

    let session = sign_in(&service).await;
    println!("{:<44} {:>10} {:>10}", "page", "median", "p99");
    let endpoint = |number: usize| format!("/v1/workspaces/{}/endpoints/{}", workspace(number), endpoint(number, 0));
    let console = |number: usize| format!("/console/workspaces/{}", workspace(number));
    let console_endpoint = |number: usize| format!("{}/endpoints/{}", console(number), endpoint_id(number));
    let with_lanes = |number: usize, suffix: &str| {
        format!("{}/endpoints/{}{suffix}", console(number), self::endpoint(number, WITH_LANES))
    };
    let search = |number: usize| format!("{}?query=unknown&logs=1", console(number));
    let pages: [(&str, &dyn Fn(usize) -> String); 30] = [
        ("workspaces, 50 rows", &|_| "/v1/workspaces".to_owned()),
        ("endpoints, 50 rows", &|number| format!("/v1/workspaces/{}/endpoints", workspace(number))),
        ("attempts, 50 rows", &|number| format!("{}/attempts", endpoint(number))),
        ("attempts, 200 rows", &|number| format!("{}/attempts?limit=200", endpoint(number))),
        ("attempts of one contact", &|number| format!("{}/attempts?contact_id=c2", endpoint(number))),
        ("attempts by status, type and time, none found", &|number| {
            format!("{}/attempts?status=5xx&event_type=message.sent&since=2020-01-01T00:00:00Z", endpoint(number))
        }),
        ("attempts of one event", &|number| format!("{}/attempts?event_id=1", endpoint(number))),
        ("event with its payload", &|number| format!("{}/events/{}", endpoint(number), LOG_ROWS - 1)),
        ("endpoints of all workspaces by backlog", &|_| "/v1/endpoints?sort=backlog".to_owned()),
        ("failing endpoints of all workspaces", &|_| "/v1/endpoints?sort=failing".to_owned()),
        ("statistics", &|number| format!("{}/stats", endpoint(number))),
        ("console: webhooks of a workspace", &console),
        ("console: … next 25", &|number| format!("{}?cursor={}", console(number), after_24(number))),
        ("console: add a webhook", &|number| format!("{}/endpoints/new", console(number))),
        ("console: edit a webhook", &|number| format!("{}/edit", console_endpoint(number))),
        ("console: delete a webhook", &|number| format!("{}/delete", console_endpoint(number))),
        ("console: endpoint", &console_endpoint),
        ("console: … part that refreshes", &|number| format!("{}/live?state=healthy", console_endpoint(number))),
        ("console: … with 64 lanes, 30 of them retrying", &|number| with_lanes(number, "")),
        ("console: … part that refreshes", &|number| with_lanes(number, "/live?state=healthy")),
        ("console: … log, filtered", &|number| format!("{}/attempts?outcome=failed", console_endpoint(number))),
        ("console: … log of one contact", &|number| format!("{}/attempts?contact_id=c3", console_endpoint(number))),
        ("console: search for an event", &|number| format!("/console/search?query={number}-40")),
        ("console: search in the logs of 100 webhooks", &|number| search(number.max(1))),
        ("console: … all of them full", &|_| search(0)),
        ("console: event", &|number| format!("{}/events/{}", console_endpoint(number), LOG_ROWS - 1)),
        ("console: dropped events", &|number| format!("{}/dropped", console_endpoint(number))),
        ("console: all workspaces", &|_| "/console/workspaces".to_owned()),
        ("console: endpoints that need attention", &|_| "/console/trouble".to_owned()),
        ("console: rejected events", &|_| "/console/rejected".to_owned()),
    ];
    for (name, path) in pages {
        let mut times = Vec::new();
        for number in 0..REQUESTS {
            let path = path(number % full);
            let start = Instant::now();
            let response = service.send_with("GET", &path, &session, "").await;
            times.push(start.elapsed());
            // A search with one result leads there.
            assert!(matches!(response.status, 200 | 303), "{path}: {response:?}");
        }
        times.sort();
        println!("{name:<44} {:>10.1?} {:>10.1?}", times[REQUESTS / 2], times[REQUESTS * 99 / 100]);
    }
}

/// Signs in to the console as an administrator. Returns the `Cookie` header.
async fn sign_in(service: &Service) -> String {
    let response = service.send_with("POST", "/console/sign-in", "", &format!("token={TOKEN}&next=")).await;
    let cookie = response.head.lines().find_map(|line| line.strip_prefix("set-cookie: ")).expect("a session");
    format!("Cookie: {}\r\n", cookie.split(';').next().unwrap())
}

fn endpoint_id(workspace: usize) -> EndpointId {
    endpoint(workspace, 0)
}

fn workspace(number: usize) -> WorkspaceId {
    WorkspaceId::trusted(format!("workspace-{number}"))
}

fn endpoint(workspace: usize, number: usize) -> EndpointId {
    EndpointId::trusted(format!("ep_{workspace}x{number}"))
}

async fn set_up(store: Arc<dyn Store>, number: usize) {
    let record = Workspace { plan: "advanced".to_owned(), locale: "en".to_owned(), ..Workspace::default() };
    store.put_workspace(&workspace(number), &record).await.unwrap();
    for index in 0..ENDPOINTS_PER_WORKSPACE {
        let config = Config {
            url: format!("https://r.example/{index}"),
            description: "One of many".to_owned(),
            lanes: if index == WITH_LANES { LANES_MAX } else { 1 },
            secrets: Secrets::new("whsec_AAAA".to_owned()),
            created_ms: index as u64,
            updated_ms: index as u64,
            ..Config::for_tests()
        };
        let put = store.put_endpoint(&workspace(number), &endpoint(number, index), &config).await.unwrap();
        assert_eq!(put, PutResult::Done);
    }
}

/// The cursor after a workspace's 25th endpoint.
fn after_24(number: usize) -> String {
    URL_SAFE_NO_PAD.encode(format!("24 {}", endpoint(number, 24)))
}

/// Disables an endpoint of a workspace, and adds failed attempts to lanes of another.
async fn add_failures(store: Arc<dyn Store>, number: usize) {
    let workspace = workspace(number);
    assert!(store.disable(&workspace, &endpoint(number, DISABLED)).await.unwrap().is_some());
    let lane =
        |index| LaneId { workspace: workspace.clone(), endpoint: endpoint(number, WITH_LANES), generation: 1, index };
    let routing_version = store.routing(&workspace).await.unwrap().version;
    let event = |index: u16| event(format!("{number}-{index}"), &workspace, routing_version, &lane(index));
    let events: Vec<_> = (0..LANES_MAX).map(event).collect();
    store.open_appender().await.unwrap().append_plainly(&events, ReservedPermits::NONE).await.unwrap();
    for index in 0..RETRIED {
        let claim = ClaimRequest::new(lane(index), Token(1), None);
        let Some(Claim::Leased(lease)) = store.claim_uncached(&[claim]).await.unwrap().pop() else {
            panic!("no lease")
        };
        let failed = Commit {
            outcome: Outcome::Failed(FailureReason::Status),
            next: AfterFailure::RetryAfter(Duration::from_secs(90)),
            wants_next: false,
            ..delivered(&lease)
        };
        store.commit(&[failed]).await.unwrap();
    }
}

fn event(id: String, workspace: &WorkspaceId, routing_version: u64, lane: &LaneId) -> Append {
    let contact = ContactHash::of(&format!("c{}", id.len()));
    Append {
        workspace: workspace.clone(),
        body: Bytes::from(format!("{{\"id\":\"{id}\",\"text\":\"{}\"}}", "x".repeat(512))),
        id: EventId::trusted(id),
        event_type: EventType::trusted("message.sent"),
        contact: Some(contact),
        traceparent: None,
        routing_version,
        published_ms: None,
        lanes: vec![lane.clone()],
        part: Part::WHOLE,
        is_excluded_by_plan: false,
    }
}

/// The commit of a successful attempt.
fn delivered(lease: &Lease) -> Commit {
    let row = AttemptRow {
        event_id: lease.event.id.clone(),
        event_type: lease.event.event_type.clone(),
        contact: lease.event.contact.map(|contact| contact.keyed(0)),
        attempt: 1,
        duration_ms: 12,
        outcome: Outcome::Delivered,
        status: Some(200),
        excerpt: "{\"ok\":true}".repeat(20),
        detail: String::new(),
        remarks: Vec::new(),
        response_headers: String::new(),
        reconnected: false,
        connect_times: ConnectTimes::default(),
        signed_ms: 1_700_000_000_000,
        signed_by: SignedBy::default(),
        batch: None,
        resend: false,
        config_version: 1,
        kept_whole: false,
        applied: None,
    };
    Commit::of(lease, row, AfterFailure::Drop)
}

/// Delivers [`LOG_ROWS`] events to an endpoint.
async fn fill_log(store: Arc<dyn Store>, number: usize, index: usize) {
    let workspace = workspace(number);
    let lane = LaneId { workspace: workspace.clone(), endpoint: endpoint(number, index), generation: 1, index: 0 };
    let routing_version = store.routing(&workspace).await.unwrap().version;
    let event = |id: usize| event(id.to_string(), &workspace, routing_version, &lane);
    let events: Vec<_> = (0..LOG_ROWS).map(event).collect();
    store.open_appender().await.unwrap().append_plainly(&events, ReservedPermits::NONE).await.unwrap();
    let claim = ClaimRequest::new(lane.clone(), Token(1), None);
    let Some(Claim::Leased(mut lease)) = store.claim_uncached(&[claim]).await.unwrap().pop() else {
        panic!("no lease")
    };
    loop {
        let commit = delivered(&lease);
        match store.commit(&[commit]).await.unwrap().remove(0).next_step {
            NextStep::Next(next) => lease = next,
            _ => return,
        }
    }
}
