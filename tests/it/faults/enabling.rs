//! Endpoints and workspaces that are disabled and enabled while many attempts are in progress.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Instant;

use serde_json::json;
use tokio::sync::watch;

use super::figures::{format_duration, report};
use super::installation::{
    Installation, OutcomeQueue, create_endpoint, create_endpoints, key, metric, set_plan, until_idle,
};
use super::ledger::Ledger;
use super::upstream::{Traffic, TrafficPlan};
use super::{TIMEOUT, ms, sized};
use crate::rig::rabbit::Rabbit;
use crate::rig::recadero::Process;
use crate::rig::receiver::{Receiver, Request, Response};
use crate::rig::redis::{Options, Redis};
use crate::rig::until;

/// One endpoint with 64 lanes, two processes, and a receiver whose responses the test releases.
struct Stage {
    gate: watch::Sender<usize>,
    receiver: Receiver,
    processes: [Process; 2],
    endpoint: String,
}

impl Stage {
    /// Releases the failing responses to the first `count` requests, and waits until they are recorded.
    async fn fail(&self, count: usize) {
        self.gate.send_replace(count);
        let failed = async || {
            let mut failed = 0.0;
            for process in &self.processes {
                failed += metric(process, "delivery_attempts_total", "outcome=\"failed\"").await;
            }
            failed == count as f64
        };
        until(&format!("{count} failures are recorded"), TIMEOUT, failed).await;
    }

    /// Waits until `count` requests have arrived, and checks that there are no more.
    async fn until_attempts(&self, count: usize) {
        self.receiver.wait_for(count, TIMEOUT).await;
        tokio::time::sleep(ms(500)).await;
        assert_eq!(self.receiver.count(), count, "number of attempts");
    }

    /// Enables or disables the endpoint.
    async fn change(&self, action: &str) {
        let path = format!("/v1/workspaces/w0/endpoints/{}/{action}", self.endpoint);
        // Restoring would wait for the attempts in progress.
        let request = if action == "enable" { json!({"backlog": "deliver"}) } else { json!({}) };
        let (status, body) = self.processes[0].api("POST", &path, Some(&request)).await;
        assert!((200..300).contains(&status), "{action}: {status} {body}");
    }

    /// Whether the endpoint is enabled, and the number of failures in the window.
    async fn state(&self) -> (bool, u64) {
        let (_, listed) = self.processes[1].api("GET", "/v1/workspaces/w0/endpoints", None).await;
        let (_, quota) = self.processes[1].api("GET", "/v1/workspaces/w0/quota", None).await;
        (listed["data"][0]["status"] == "enabled", quota["used"].as_u64().unwrap())
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn sixty_four_lanes_failing_while_their_endpoint_is_disabled_and_enabled_count_exactly() {
    const LANES: usize = 64;
    let gate = watch::Sender::new(0);
    let receiver_gate = gate.clone();
    let receiver = Receiver::start(move |request| Response::status(500).gated(&receiver_gate, request)).await;
    let (redis, rabbit) = tokio::join!(Redis::start(Options::default()), Rabbit::shared());
    let installation = Installation::new(&redis.url(), rabbit.url())
        .with("RECADERO_TIMEOUT", "60s")
        .with("RECADERO_RETRY_DELAYS", "600s,600s,600s")
        .with("RECADERO_QUOTA_LIMIT", "1")
        .with("RECADERO_GENTLE_ENABLE", "false");
    let (one, two) = tokio::join!(installation.serve(), installation.serve());
    create_endpoints(&one, &receiver, &[64]).await;
    let (_, listed) = one.api("GET", "/v1/workspaces/w0/endpoints", None).await;
    let endpoint = listed["data"][0]["id"].as_str().unwrap().to_owned();
    let notices = OutcomeQueue::bind(&rabbit, "endpoint.disabled").await;
    let stage = Stage { gate, receiver, processes: [one, two], endpoint };
    let plan = TrafficPlan { contacts: 800, ..TrafficPlan::new(1, 800) };
    let ledger = Traffic::start(rabbit.url(), plan).finish().await;

    // All lanes fail at once, which counts once. When the endpoint is disabled, the failure leaves the window.
    stage.until_attempts(LANES).await;
    stage.fail(LANES).await;
    assert_eq!(stage.state().await, (true, 1));
    stage.change("disable").await;
    assert_eq!(stage.state().await, (false, 0));
    stage.until_attempts(LANES).await;

    // The endpoint is disabled and enabled while all lanes have attempts in progress. Their failures do not count, and
    // the lanes start new retry cycles.
    stage.change("enable").await;
    stage.until_attempts(2 * LANES).await;
    stage.change("disable").await;
    assert_eq!(stage.state().await, (false, 0));
    stage.change("enable").await;
    stage.until_attempts(2 * LANES).await;
    stage.fail(2 * LANES).await;
    stage.until_attempts(3 * LANES).await;
    assert_eq!(stage.state().await, (true, 0));

    // The same after twenty lanes have failed. They no longer wait for a retry.
    stage.fail(2 * LANES + 20).await;
    assert_eq!(stage.state().await, (true, 1));
    stage.change("disable").await;
    assert_eq!(stage.state().await, (false, 0));
    stage.until_attempts(3 * LANES).await;
    stage.change("enable").await;
    stage.until_attempts(3 * LANES + 20).await;
    stage.fail(3 * LANES).await;
    stage.until_attempts(4 * LANES).await;
    assert_eq!(stage.state().await, (true, 0));

    // The other failures of the same time do not count either if they arrive later.
    stage.fail(3 * LANES + 1).await;
    assert_eq!(stage.state().await, (true, 1));
    stage.fail(4 * LANES).await;
    assert_eq!(stage.state().await, (true, 1));
    stage.until_attempts(4 * LANES).await;

    stage.receiver.respond_with(|_| Response::ok());
    stage.change("disable").await;
    stage.change("enable").await;
    ledger.wait_for_arrival(&stage.receiver, TIMEOUT).await;
    until_idle(&stage.processes[0], 1).await;
    // Events of interrupted retry cycles have arrived before with attempt 1, so the ledger counts them as repeats.
    ledger.verify(&stage.receiver, &[64]);
    let notices = notices.at_least(4).await;
    let requests = stage.receiver.count();
    report(&[
        ("events", ledger.0.len().into()),
        ("failures", (4 * LANES).into()),
        ("times disabled", 4.into()),
        ("notices", notices.len().into()),
        ("requests", requests.into()),
    ]);
    assert_eq!(notices.len(), 4, "there is one notice each time the endpoint is disabled: {notices:?}");
    assert_eq!(requests, 4 * LANES + ledger.0.len(), "each failure and each delivery is one request");
}

/// The ids in order of arrival, by endpoint and contact. Also the number of repeats in total, and the maximum for one
/// contact at one endpoint.
fn lines(requests: &[Arc<Request>]) -> (HashMap<(String, u64), Vec<String>>, usize, usize) {
    let mut lines: HashMap<(String, u64), (Vec<String>, usize)> = HashMap::new();
    for request in requests {
        let contact = request.json()["contact"]["id"].as_u64().unwrap();
        let (line, repeats) = lines.entry((request.path.clone(), contact)).or_default();
        let id = request.header("webhook-id").unwrap().to_owned();
        if line.contains(&id) { *repeats += 1 } else { line.push(id) }
    }
    let (deliveries, most_repeats) = lines
        .values()
        .fold((0, 0), |(deliveries, most_repeats), (_, repeats)| (deliveries + repeats, most_repeats.max(*repeats)));
    (lines.into_iter().map(|(name, (line, _))| (name, line)).collect(), deliveries, most_repeats)
}

fn ids(ledger: &Ledger, contact: u64) -> Vec<String> {
    ledger.0.iter().filter(|entry| entry.contact == contact).map(|entry| entry.id.clone()).collect()
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_crash_while_thousands_of_lanes_resume_loses_and_reorders_nothing() {
    const CONTACTS: u64 = 60;
    let endpoints = sized(400, 600);
    let receiver = Receiver::ok().await;
    let (redis, rabbit) = tokio::join!(Redis::start(Options::default()), Rabbit::shared());
    // With one partition, maintenance soon finds the interrupted release.
    let installation = Installation::new(&redis.url(), rabbit.url()).with("RECADERO_PARTITIONS", "1");
    let mut first_process = installation.clone().with("RECADERO_ROLES", "router,api").serve().await;
    set_plan(&first_process, "w0").await;
    for number in 0..endpoints {
        create_endpoint(&first_process, "w0", &format!("{}/{number}", receiver.url()), 64).await;
    }
    let plan = TrafficPlan { contacts: CONTACTS, ..TrafficPlan::new(1, sized(60, 300)) };
    let ledger = Traffic::start(rabbit.url(), plan).finish().await;
    let deliveries = ledger.0.len() * endpoints;
    let routed = async || metric(&first_process, "events_routed_total", "").await == ledger.0.len() as f64;
    until("all events are in their lanes", TIMEOUT, routed).await;
    let body = json!({"plan": "none"});
    let (status, _) = first_process.api("PUT", "/v1/workspaces/w0", Some(&body)).await;
    assert_eq!(status, 200);
    first_process.term(TIMEOUT).await;

    let mut process = installation.serve().await;
    // A lane becomes held only when it is claimed.
    let due = "recadero:{p0000}:due_healthy";
    let held = async || redis::from_redis_value::<usize>(redis.cli(&["ZCARD", due]).await).unwrap() == 0;
    until("all lanes are held", TIMEOUT, held).await;
    assert_eq!(receiver.count(), 0, "nothing is delivered while the plan does not include webhooks");
    let enabled = Instant::now();
    // The endpoints whose lanes must be released are recorded first. The first kill interrupts the release.
    let releasing = "recadero:{p0000}:releasing";
    let unreleased = async || redis::from_redis_value::<usize>(redis.cli(&["SCARD", releasing]).await).unwrap();
    let body = json!({"plan": "advanced"});
    let _ = tokio::join!(process.try_api("PUT", "/v1/workspaces/w0", Some(&body)), async {
        until("some endpoints are released", TIMEOUT, async || (1..endpoints).contains(&unreleased().await)).await;
        process.kill9_during_request();
    });
    let unreleased = unreleased().await;
    assert!(unreleased > 0, "all endpoints were released before the kill");
    process.wait(TIMEOUT).await;
    process.restart().await;
    let mut kills = 1;
    for reached in [deliveries / 4, deliveries / 2] {
        receiver.wait_for(reached, TIMEOUT).await;
        process.kill9();
        kills += 1;
        process.restart().await;
    }
    let arrived = async || {
        // Counting is slow, so do not do it too often.
        tokio::time::sleep(ms(200)).await;
        receiver.count() >= deliveries
            && lines(&receiver.requests()).0.values().map(Vec::len).sum::<usize>() == deliveries
    };
    until("all events have arrived", 2 * TIMEOUT, arrived).await;
    let elapsed = enabled.elapsed();
    let requests = receiver.requests();
    let (lines, repeats, most_repeats) = lines(&requests);
    report(&[
        ("endpoints with 64 lanes", endpoints.into()),
        ("not released at the first kill", unreleased.into()),
        ("deliveries", deliveries.into()),
        ("kills", kills.into()),
        ("repeats", repeats.into()),
        ("at most per contact", most_repeats.into()),
        ("all delivered after", format_duration(elapsed)),
    ]);
    for ((path, contact), line) in &lines {
        assert_eq!(*line, ids(&ledger, *contact), "{path}, contact {contact}");
    }
    assert!(most_repeats <= kills, "{most_repeats} repeats for one contact, {kills} kills");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_crash_while_ten_thousand_dropped_events_are_restored_loses_and_reorders_nothing() {
    const DROPPED: u64 = 10_000;
    // A limit below 100 is exact.
    const WAITING: u64 = 99;
    let receiver = Receiver::ok().await;
    let (redis, rabbit) = tokio::join!(Redis::start(Options::default()), Rabbit::shared());
    let installation = Installation::new(&redis.url(), rabbit.url()).with("RECADERO_GENTLE_ENABLE", "false");
    let mut limited = installation.clone().with("RECADERO_BACKLOG_MAX_EVENTS", &WAITING.to_string()).serve().await;
    create_endpoints(&limited, &receiver, &[64]).await;
    let (_, listed) = limited.api("GET", "/v1/workspaces/w0/endpoints", None).await;
    let id = listed["data"][0]["id"].as_str().unwrap().to_owned();
    let path = format!("/v1/workspaces/w0/endpoints/{id}");
    limited.api("POST", &format!("{path}/disable"), None).await;
    let plan = TrafficPlan { contacts: 800, ..TrafficPlan::new(1, usize::try_from(DROPPED + WAITING).unwrap()) };
    let ledger = Traffic::start(rabbit.url(), plan).finish().await;
    let is_dropped = async || limited.api("GET", &path, None).await.1["dropped"]["events"] == DROPPED;
    until("the limit has dropped the oldest events", TIMEOUT, is_dropped).await;
    limited.term(TIMEOUT).await;

    let mut process = installation.serve().await;
    let (enable, all) = (format!("{path}/enable"), json!({"backlog": "all"}));
    let mut connection = redis.connection().await;
    let count_dropped = redis::cmd("HLEN").arg(key(0, &format!("dropped:w0/{id}"))).clone();
    let (interrupted, ()) = tokio::join!(process.try_api("POST", &enable, Some(&all)), async {
        while count_dropped.query_async::<u64>(&mut connection).await.unwrap() > DROPPED * 3 / 4 {}
        process.kill9_during_request();
    });
    assert!(interrupted.is_err(), "the restoration ended before the kill: {interrupted:?}");
    process.wait(TIMEOUT).await;
    process.restart().await;
    let (_, shown) = process.api("GET", &path, None).await;
    let left = shown["dropped"]["events"].as_u64().unwrap();
    assert!((1..DROPPED).contains(&left), "{shown}");
    assert_eq!((&shown["status"], &shown["backlog"]["events"]), (&json!("disabled"), &json!(DROPPED + WAITING - left)));
    assert_eq!(receiver.count(), 0);

    let started = Instant::now();
    let (status, enabled) = process.api("POST", &enable, Some(&all)).await;
    let elapsed = started.elapsed();
    assert_eq!(
        (status, ["restored", "left", "gone"].map(|name| enabled[name].as_u64())),
        (200, [left, 0, 0].map(Some))
    );
    ledger.wait_for_arrival(&receiver, 2 * TIMEOUT).await;
    until_idle(&process, 1).await;
    let findings = ledger.verify(&receiver, &[64]);
    report(&[
        ("dropped", DROPPED.into()),
        ("not restored at the kill", left.into()),
        ("restored in", format_duration(elapsed)),
        ("delivered", receiver.count().into()),
    ]);
    assert_eq!((findings.lost, findings.repeats, receiver.count()), (0, 0, ledger.0.len()));
}
