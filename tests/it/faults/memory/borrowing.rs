//! Backlogs that borrow memory: what takes it back, and what must not.

use std::ops::Range;

use serde_json::json;

use super::behind::{Servers, create, evicted, received, until_routed};
use super::{MIB, call, publish};
use crate::faults::failover::{start_replica, until_in_sync};
use crate::faults::figures::report;
use crate::faults::installation::{Installation, backlog, metric};
use crate::faults::proxy::Proxy;
use crate::faults::{TIMEOUT, sized};
use crate::operations::formats::store_options;
use crate::rig::recadero::Process;
use crate::rig::receiver::Receiver;
use crate::rig::until;

fn borrowing(servers: &Servers, events_max: &str) -> Installation {
    servers.installation().with("RECADERO_BACKLOG_BORROW", "true").with("RECADERO_BACKLOG_MAX_EVENTS", events_max)
}

async fn create_disabled(process: &Process, tenant: usize, receiver: &Receiver) -> String {
    let path = create(process, tenant, receiver, json!({})).await;
    call(process, "POST", &format!("{path}/disable")).await;
    path
}

/// Publishes small events for `w0`. Returns its backlog after they are stored and its limits are enforced.
async fn backlog_after(servers: &Servers, process: &Process, numbers: Range<usize>) -> u64 {
    let routed = metric(process, "events_routed_total", "").await as usize + numbers.len();
    publish(&servers.publisher, 0..1, numbers, 100).await;
    until_routed(process, routed).await;
    backlog(process, 0).await
}

async fn borrowed(process: &Process) -> f64 {
    metric(process, "store_memory_bytes", "kind=\"borrowed\"").await
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn by_default_a_backlog_uses_free_memory_before_it_loses_an_event() {
    // Together they exceed the default limit of 64 MiB.
    const EVENTS: usize = 360;
    let servers = Servers::start(256 * MIB).await;
    let (process, receiver) = (servers.installation().serve().await, Receiver::ok().await);
    create_disabled(&process, 0, &receiver).await;
    publish(&servers.publisher, 0..1, 0..EVENTS, 200_000).await;
    until_routed(&process, EVENTS).await;
    assert_eq!(backlog(&process, 0).await, EVENTS as u64);
    until("the gauge shows the loan", TIMEOUT, async || borrowed(&process).await > 0.0).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_borrowed_backlog_outlasts_a_missing_reading_a_failover_and_the_option() {
    let mut servers = Servers::start(64 * MIB).await;
    let (address, receiver) = (Proxy::to(servers.redis.port()).await, Receiver::ok().await);
    let url = format!("redis://127.0.0.1:{}", address.port());
    let installation = borrowing(&servers, "10").with("RECADERO_REDIS_URL", &url);
    let mut process = installation.serve().await;
    let path = create_disabled(&process, 0, &receiver).await;
    assert_eq!(backlog_after(&servers, &process, 0..30).await, 30);

    process.term(TIMEOUT).await;
    servers.redis.cli(&["ACL", "SETUSER", "default", "-info"]).await;
    process = installation.serve().await;
    assert_eq!(backlog_after(&servers, &process, 30..40).await, 40, "without a reading");
    servers.redis.cli(&["ACL", "SETUSER", "default", "+info"]).await;

    let replica = start_replica(servers.redis.port()).await;
    until_in_sync(&servers.redis).await;
    servers.redis.kill();
    replica.cli(&["REPLICAOF", "NO", "ONE"]).await;
    address.redirect_to(replica.port());
    until("the process has reconnected", TIMEOUT, async || backlog(&process, 0).await == 40).await;
    assert_eq!(backlog_after(&servers, &process, 40..50).await, 50, "on a primary without maxmemory");

    process.term(TIMEOUT).await;
    replica.cli(&["CONFIG", "SET", "maxmemory", "64mb"]).await;
    process = installation.with("RECADERO_BACKLOG_BORROW", "false").serve().await;
    assert_eq!(backlog_after(&servers, &process, 50..60).await, 60, "without the option");
    until("the gauge shows it", TIMEOUT, async || borrowed(&process).await > 0.0).await;
    call(&process, "POST", &format!("{path}/enable")).await;
    assert_eq!(received(&receiver, 0, 59).await, Vec::from_iter(0..60));

    until("nothing is borrowed", TIMEOUT, async || borrowed(&process).await == 0.0).await;
    call(&process, "POST", &format!("{path}/disable")).await;
    assert_eq!(backlog_after(&servers, &process, 60..90).await, 10, "the next backlog has the plain limits");
    report(&[("events", 60.into()), ("lost", 0.into())]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn borrowing_waits_for_a_memory_limit_and_doctor_says_so() {
    let servers = Servers::start(0).await;
    let doctor_says = async |words: &str| {
        let mut options = store_options(&servers.redis);
        options.policy.backlog_borrow = true;
        let findings = recadero_redis::inspect(options, &recadero_core::process::clock::Clock::system()).await;
        assert!(findings.iter().any(|it| it.text.contains("borrow") && it.text.contains(words)), "{findings:?}");
    };
    doctor_says("known memory limit").await;
    servers.redis.cli(&["CONFIG", "SET", "maxmemory", "64mb"]).await;
    doctor_says("50 times").await;
    let (process, receiver) = (borrowing(&servers, "10").serve().await, Receiver::ok().await);
    create_disabled(&process, 0, &receiver).await;
    assert_eq!(backlog_after(&servers, &process, 0..20).await, 20);
    report(&[("events", 20.into())]);
}

/// `w0` gets several times the memory. `w1` has borrowed a little, and `w2` nothing. The deliverer lacks the option, and
/// cannot reach its proxy, so the drain time runs.
#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_fast_publisher_loses_only_its_own_borrowed_events_and_the_intake_goes_on() {
    let servers = Servers::start(24 * MIB).await;
    let (receiver, mut proxy) = (Receiver::ok().await, Receiver::ok().await);
    proxy.stop();
    let router = borrowing(&servers, "100").with("RECADERO_ROLES", "api,router").serve().await;
    let plain = borrowing(&servers, "100").with("RECADERO_BACKLOG_BORROW", "false").with("RECADERO_ROLES", "deliverer");
    let mut deliverer = plain.clone().with("RECADERO_EGRESS_PROXY", &proxy.url()).serve().await;
    create(&router, 0, &receiver, json!({})).await;
    for (tenant, events) in [(1, 130), (2, 100)] {
        create_disabled(&router, tenant, &receiver).await;
        servers.publish(tenant, 0..events).await;
    }
    let is_watching = async || metric(&deliverer, "store_memory_bytes", "kind=\"max\"").await > 0.0;
    until("the deliverer watches the memory", TIMEOUT, is_watching).await;
    let events = sized(2_500, 25_000);
    servers.publish(0, 0..events).await;
    until_routed(&router, 230 + events).await;
    until("the pressure has ended", TIMEOUT, async || servers.percent_used().await <= 80).await;
    deliverer.term(TIMEOUT).await;
    let stops = router.log().matches("store_full").count();
    let percent = servers.percent_used().await;
    assert!(percent >= 70, "more than necessary was taken back: {percent} % are used");
    assert_eq!([backlog(&router, 1).await, backlog(&router, 2).await], [130, 100]);

    servers.redis.cli(&["CONFIG", "SET", "maxmemory", "64mb"]).await;
    let waiting = backlog(&router, 0).await as usize;
    deliverer = plain.serve().await;
    let arrived = received(&receiver, 0, events - 1).await;
    // The head is never evicted.
    assert_eq!(arrived[1..], Vec::from_iter(events + 1 - waiting..events));
    assert!(waiting > 400 && evicted(&deliverer).await == 0.0, "{waiting}");
    report(&[("events", events.into()), ("kept", waiting.into()), ("pauses of the intake", stops.into())]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn endpoints_that_share_their_bodies_lose_only_what_the_shortage_needs() {
    let (servers, receiver) = (Servers::start(64 * MIB).await, Receiver::ok().await);
    let process = borrowing(&servers, "20").serve().await;
    let mut paths = Vec::new();
    for _ in 0..24 {
        paths.push(create_disabled(&process, 0, &receiver).await);
    }
    servers.publish(0, 0..600).await;
    until_routed(&process, 600).await;
    // About 92 % of this are used, so a fifth of the events has to go.
    let maxmemory = (servers.percent_used().await as usize + 1) * 64 * MIB / 94;
    servers.redis.cli(&["CONFIG", "SET", "maxmemory", &maxmemory.to_string()]).await;
    until("the pressure has ended", TIMEOUT, async || servers.percent_used().await <= 80).await;
    let mut kept = Vec::new();
    for path in &paths {
        kept.push(call(&process, "GET", path).await["backlog"]["events"].as_u64().unwrap());
    }
    assert!(kept.iter().all(|events| (420..600).contains(events)), "{kept:?}");
    report(&[("events", 600.into()), ("kept", kept[0].into())]);
}

/// `RECADERO_TEST_OLD` names the binary of an earlier release that can borrow.
#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_borrowed_backlog_stays_whole_across_an_upgrade() {
    let (servers, receiver) = (Servers::start(64 * MIB).await, Receiver::ok().await);
    let installation = borrowing(&servers, "10");
    let mut old = match std::env::var_os("RECADERO_TEST_OLD") {
        Some(program) => Process::serve_with_program(std::path::Path::new(&program), &installation.variables()).await,
        None => installation.serve().await,
    };
    let path = create_disabled(&old, 0, &receiver).await;
    assert_eq!(backlog_after(&servers, &old, 0..300).await, 300);
    let new = installation.clone().with("RECADERO_BACKLOG_BORROW", "false").serve().await;
    until("both see the loan", TIMEOUT, async || borrowed(&old).await > 0.0 && borrowed(&new).await > 0.0).await;
    old.term(TIMEOUT).await;
    assert_eq!(backlog_after(&servers, &new, 300..310).await, 310);
    call(&new, "POST", &format!("{path}/enable")).await;
    assert_eq!(received(&receiver, 0, 309).await, Vec::from_iter(0..310));
    report(&[("events", 310.into()), ("lost", 0.into())]);
}
