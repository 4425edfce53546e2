//! Two releases that use the same Redis, as during an upgrade or a rollback.
//!
//! One binary simulates both: for one process, the same scripts get different hashes. `tests/tools/upgrade OLD NEW` runs this
//! test with two actual releases.

mod archive;
mod moves;
mod replays;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use recadero_core::store::format::FORMAT_NEWEST;
use serde_json::{Value, json};

use super::installation::{Installation, create_endpoints, delivered, until_idle};
use super::ledger::Ledger;
use super::upstream::{Traffic, TrafficPlan};
use super::{TIMEOUT, ms, sized};
use crate::rig::rabbit::Rabbit;
use crate::rig::recadero::{Process, run};
use crate::rig::receiver::{Receiver, Response};
use crate::rig::redis::{Aof, Options, Redis};
use crate::rig::until;

const LANES: [u16; 8] = [1, 1, 1, 1, 1, 1, 1, 4];

/// The binary of an actual release, if this variable names one.
fn binary(name: &str) -> Option<PathBuf> {
    std::env::var_os(name).map(PathBuf::from)
}

async fn stored_format(redis: &Redis) -> u64 {
    redis::from_redis_value(redis.cli(&["HGET", "recadero:meta", "schema"]).await).unwrap()
}

/// It does not matter which process delivers them, because hashing can give one of them all workspaces.
async fn until_more_are_delivered(receiver: &Receiver, events: usize) {
    receiver.wait_for(receiver.count() + events, TIMEOUT).await;
}

/// The number of scripts that Redis has cached.
async fn scripts(redis: &Redis) -> usize {
    let info: String = redis::from_redis_value(redis.cli(&["INFO", "memory"]).await).unwrap();
    let count = info.lines().find_map(|line| line.strip_prefix("number_of_cached_scripts:"));
    count.unwrap().trim().parse().unwrap()
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn two_releases_side_by_side_killed_at_random_lose_nothing_and_keep_order() {
    let receiver = Receiver::start(|_| Response::ok().after(ms(10))).await;
    let (redis, rabbit) =
        tokio::join!(Redis::start(Options { aof: Aof::Everysec, ..Options::default() }), Rabbit::shared());
    let installation = Installation::durable(&redis.url(), rabbit.url()).with_many_partitions();
    let other = installation.clone().with("RECADERO_TEST_SCRIPTS", "another release's");
    // The old release creates the data that the new release finds.
    let old = match binary("RECADERO_TEST_OLD") {
        Some(old) => Process::serve_with_program(&old, &installation.variables()).await,
        None => installation.serve().await,
    };
    create_endpoints(&old, &receiver, &LANES).await;
    let traffic = Traffic::start(rabbit.url(), TrafficPlan::endless(LANES.len()));
    until("the old release delivers events", TIMEOUT, async || delivered(&old).await >= 200.0).await;
    let of_one = scripts(&redis).await;
    let new = match binary("RECADERO_TEST_NEW") {
        Some(new) => Process::serve_with_program(&new, &installation.variables()).await,
        None => other.serve().await,
    };
    until_more_are_delivered(&receiver, 400).await;
    let of_both = scripts(&redis).await;

    // Kills a random process at a random time, so every run is different.
    let (start, mut processes, mut kills) = (Instant::now(), [old, new], 0);
    while kills < 3 || start.elapsed() < Duration::from_secs(sized(8, 60)) {
        tokio::time::sleep(ms(rand::random_range(100..1_500))).await;
        let process = &mut processes[rand::random_range(0..2)];
        process.kill9();
        kills += 1;
        process.restart().await;
    }

    let ledger = traffic.stop().await;
    ledger.wait_while_events_arrive(&receiver).await;
    until_idle(&processes[1], LANES.len()).await;
    let findings = ledger.verify(&receiver, &LANES);
    findings.report(&[("kills", kills.into()), ("scripts of one", of_one.into()), ("scripts of both", of_both.into())]);
    assert!(findings.repeats_per_lane_max <= kills, "{findings}");
    let actual_releases = binary("RECADERO_TEST_OLD").is_some();
    assert!(
        actual_releases || of_both >= of_one + 4,
        "the second process has its own scripts: {of_one} before, {of_both} after"
    );
}

#[ignore = "needs the binary of the previous release: run tests/tools/upgrade"]
#[tokio::test]
async fn a_rolling_upgrade_its_rollback_and_the_migration_lose_nothing_and_keep_order() {
    let old = binary("RECADERO_TEST_OLD").expect("RECADERO_TEST_OLD names the previous release");
    let new = binary("RECADERO_TEST_NEW").unwrap_or_else(|| env!("CARGO_BIN_EXE_recadero").into());
    let receiver = Receiver::start(|_| Response::ok().after(ms(10))).await;
    let (redis, rabbit) =
        tokio::join!(Redis::start(Options { aof: Aof::Everysec, ..Options::default() }), Rabbit::shared());
    let installation = Installation::durable(&redis.url(), rabbit.url())
        .with_many_partitions()
        .with("RECADERO_GENTLE_ENABLE", "false")
        .with("RECADERO_TIMEOUT", "5s")
        .with("RECADERO_RETRY_DELAYS", &["300ms"; 16].join(","))
        .with("RECADERO_QUOTA_LIMIT", "100000");
    let variables = installation.variables();
    let mut processes = Vec::new();
    for _ in 0..2 {
        processes.push(Process::serve_with_program(&old, &variables).await);
    }
    create_endpoints(&processes[0], &receiver, &LANES).await;
    let old_format = stored_format(&redis).await;
    let troubled = TroubledEndpoint::create(&processes[0]).await;
    let traffic = Traffic::start(rabbit.url(), TrafficPlan { rate: Some(200), ..TrafficPlan::endless(LANES.len()) });

    // The upgrade, the rollback and the upgrade again. A process is started before the oldest one is stopped.
    let mut delivered_by = BTreeMap::new();
    for (step, program) in [&new, &new, &old, &old, &new, &new].into_iter().enumerate() {
        processes.push(Process::serve_with_program(program, &variables).await);
        if old_format < FORMAT_NEWEST {
            let (status, output) = run(&["migrate"], &variables).await;
            assert!(status == 1 && output.contains("an old process is running"), "step {step}: {output}");
        }
        assert_eq!(processes.remove(0).term(TIMEOUT).await, 0);
        change_and_read(&processes[1], &processes[0], step).await;
        until_more_are_delivered(&receiver, 400).await;
        *delivered_by.entry(program).or_default() += delivered(&processes[1]).await;
        assert_eq!(stored_format(&redis).await, old_format);
    }
    assert!(delivered_by.values().all(|events: &f64| *events > 0.0), "{delivered_by:?}");
    let (status, output) = run(&["migrate"], &variables).await;
    assert_eq!((status, stored_format(&redis).await), (0, FORMAT_NEWEST), "{output}");
    change_and_read(&processes[1], &processes[0], 6).await;
    until_more_are_delivered(&receiver, 1_000).await;

    let ledger = traffic.stop().await;
    ledger.wait_while_events_arrive(&receiver).await;
    until_idle(&processes[1], LANES.len()).await;
    let findings = ledger.verify(&receiver, &LANES);
    println!("{findings}");
    assert_eq!(findings.repeats, 0, "{findings}");
    troubled.verify(&ledger).await;
}

/// An endpoint with many lanes whose receiver has an outage every few seconds, so that one release finds the outages and the
/// split batches of the other. It gets the events of the last workspace.
struct TroubledEndpoint {
    receiver: Receiver,
    /// The contacts and ids of the events that the receiver has accepted.
    accepted: Arc<Mutex<Vec<(u64, String)>>>,
}

impl TroubledEndpoint {
    const TENANT: usize = LANES.len() - 1;

    async fn create(process: &Process) -> Self {
        let accepted = Arc::<Mutex<Vec<_>>>::default();
        let log = accepted.clone();
        let started = Instant::now();
        let receiver = Receiver::start(move |request| {
            if started.elapsed().as_secs().is_multiple_of(4) {
                return Response::status(500);
            }
            let body = request.json();
            let event = |payload: &Value, id: &str| (payload["contact"]["id"].as_u64().unwrap(), id.to_owned());
            let mut log = log.lock().unwrap();
            match body["events"].as_array() {
                Some(members) => log.extend(members.iter().map(|it| event(&it["payload"], it["id"].as_str().unwrap()))),
                None => log.push(event(&body, request.header("webhook-id").unwrap())),
            }
            Response::ok()
        })
        .await;
        let body = json!({"url": receiver.url(), "events": ["*"], "lanes": 16, "batch": {}});
        let path = format!("/v1/workspaces/w{}/endpoints", Self::TENANT);
        let (status, response) = process.api("POST", &path, Some(&body)).await;
        assert_eq!(status, 201, "{response}");
        Self { receiver, accepted }
    }

    /// Checks that each event was accepted once, those of each contact in order.
    async fn verify(&self, ledger: &Ledger) {
        let of_tenant = ledger.0.iter().filter(|event| event.tenant == Self::TENANT);
        let mut expected: Vec<_> = of_tenant.map(|event| (event.contact, event.id.clone())).collect();
        let has_all = async || self.accepted.lock().unwrap().len() >= expected.len();
        until("the troubled receiver has accepted all events", TIMEOUT, has_all).await;
        let mut accepted = self.accepted.lock().unwrap().clone();
        println!("troubled receiver: {} events, {} requests", accepted.len(), self.receiver.count());
        accepted.sort_by_key(|(contact, _)| *contact);
        expected.sort_by_key(|(contact, _)| *contact);
        assert_eq!(accepted, expected);
    }
}

/// One process changes, disables and enables an endpoint. Another one reads everything about it.
async fn change_and_read(writer: &Process, reader: &Process, step: usize) {
    let (_, list) = writer.api("GET", "/v1/workspaces/w0/endpoints", None).await;
    let path = format!("/v1/workspaces/w0/endpoints/{}", list["data"][0]["id"].as_str().unwrap());
    let change = json!({"description": format!("step {step}")});
    for (method, suffix, body) in
        [("PATCH", "", &change), ("POST", "/disable", &json!({})), ("POST", "/enable", &json!({}))]
    {
        let (status, response) = writer.api(method, &format!("{path}{suffix}"), Some(body)).await;
        assert_eq!(status, 200, "{response}");
    }
    assert_eq!(reader.api("GET", &path, None).await.1["description"], change["description"]);
    for path in [format!("{path}/attempts"), format!("{path}/stats"), "/v1/audit?workspace=w0".to_owned()] {
        let (status, response) = reader.api("GET", &path, None).await;
        assert_eq!(status, 200, "{path}: {response}");
    }
}
