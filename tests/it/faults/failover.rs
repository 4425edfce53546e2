//! Failover of Redis to a replica.

use std::time::{Duration, Instant};

use serde_json::json;

use super::figures::{format_duration, report};
use super::installation::{Installation, create_endpoint, create_endpoints, metric, set_plan, until_idle};
use super::proxy::{Mode, Proxy};
use super::upstream::{Traffic, TrafficPlan};
use super::{TIMEOUT, ms, sized};
use crate::rig::publish::Publisher;
use crate::rig::rabbit::Rabbit;
use crate::rig::receiver::{Receiver, Response};
use crate::rig::redis::{Options, Redis};
use crate::rig::sentinel::Sentinel;
use crate::rig::until;

const LANES: [u16; 8] = [1, 1, 1, 1, 1, 1, 1, 4];
/// The maximum replication lag on a busy machine.
const LAG_MAX: Duration = Duration::from_secs(3);

pub(super) async fn start_replica(primary: u16) -> Redis {
    Redis::start(Options { replica_of: Some(primary), ..Options::default() }).await
}

/// Waits until the replica is in sync, according to the primary's reply to `WAIT`.
pub(super) async fn until_in_sync(primary: &Redis) {
    let mut connection = primary.connection().await;
    let in_sync = async || {
        redis::cmd("SET").arg("probe").arg(1).query_async::<()>(&mut connection).await.unwrap();
        redis::cmd("WAIT").arg(1).arg(1_000).query_async::<u32>(&mut connection).await.unwrap() == 1
    };
    until("the replica is in sync", TIMEOUT, in_sync).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_primary_that_sentinels_replace_under_traffic_loses_at_most_what_its_replica_lacked() {
    let receiver = Receiver::start(|_| Response::ok().after(ms(10))).await;
    let (mut primary, rabbit) = tokio::join!(Redis::start(Options::default()), Rabbit::shared());
    let replica = start_replica(primary.port()).await;
    until_in_sync(&primary).await;
    let sentinel = Sentinel::start(&primary).await;
    let process = Installation::durable(&sentinel.url(), rabbit.url()).serve().await;
    create_endpoints(&process, &receiver, &LANES).await;
    let traffic = Traffic::start(rabbit.url(), TrafficPlan::endless(LANES.len()));
    receiver.wait_for(400, TIMEOUT).await;

    primary.kill();
    let killed = Instant::now();
    let arrived = receiver.count();
    until("the replica is the new primary", TIMEOUT, async || sentinel.primary().await == replica.port()).await;
    let promoted = killed.elapsed();
    receiver.wait_for(arrived + 400, TIMEOUT).await;
    let recovered = killed.elapsed();
    // The old primary comes back as a replica, and must not be used.
    primary.restart().await;
    let arrived = receiver.count();
    receiver.wait_for(arrived + 100, TIMEOUT).await;

    let mut ledger = traffic.stop().await;
    let recently_confirmed = |confirmed: Instant| confirmed < killed && confirmed + LAG_MAX > killed;
    ledger.wait_for_arrival_except(&receiver, TIMEOUT, |entry| recently_confirmed(entry.confirmed_at)).await;
    until_idle(&process, LANES.len()).await;
    let lost = ledger.remove_lost(&receiver);
    ledger.verify(&receiver, &LANES).with_lost(lost).report(&[
        ("kills", 1.into()),
        ("promoted after", format_duration(promoted)),
        ("400 more delivered after", format_duration(recovered)),
    ]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_fail_over_to_a_lagging_replica_loses_what_it_lacked_and_nothing_else() {
    let receiver = Receiver::start(|_| Response::ok().after(ms(100))).await;
    let (mut primary, rabbit) = tokio::join!(Redis::start(Options::default()), Rabbit::shared());
    // One proxy for replication, and one for the process.
    let (feed, address) = (Proxy::to(primary.port()).await, Proxy::to(primary.port()).await);
    let replica = start_replica(feed.port()).await;
    let installation = Installation::durable(&format!("redis://127.0.0.1:{}", address.port()), rabbit.url());
    let installation = installation.with("RECADERO_DURABILITY", "memory");
    let process = installation.serve().await;
    create_endpoints(&process, &receiver, &LANES).await;
    let routed = async |count: usize| {
        let all = async || metric(&process, "events_routed_total", "").await == count as f64;
        until("all events are acknowledged", TIMEOUT, all).await;
    };
    let plan = |id_prefix, events| TrafficPlan { id_prefix, ..TrafficPlan::new(LANES.len(), events) };

    let mut ledger = Traffic::start(rabbit.url(), plan("had", sized(400, 2_000))).finish().await;
    let replicated = ledger.0.len();
    routed(replicated).await;
    until_in_sync(&primary).await;
    feed.set_mode(Mode::BlackHole);
    let received_before = receiver.count();
    ledger.0.extend(Traffic::start(rabbit.url(), plan("lacked", 200)).finish().await.0);
    routed(ledger.0.len()).await;
    let lacked = ledger.0.len() - replicated;

    primary.kill();
    let killed = Instant::now();
    address.redirect_to(replica.port());
    replica.cli(&["REPLICAOF", "NO", "ONE"]).await;
    let unrecorded = receiver.count() - received_before;
    ledger.0.extend(Traffic::start(rabbit.url(), plan("after", 200)).finish().await.0);
    ledger.wait_for_arrival_except(&receiver, TIMEOUT, |entry| entry.id.starts_with("lacked")).await;
    let recovered = killed.elapsed();
    until_idle(&process, LANES.len()).await;

    let lost = ledger.remove_lost(&receiver);
    let findings = ledger.verify(&receiver, &LANES).with_lost(lost);
    findings.report(&[
        ("acknowledged while replication was stopped", lacked.into()),
        ("delivered and not recorded on the replica", unrecorded.into()),
        ("remaining events delivered after", format_duration(recovered)),
    ]);
    assert!(lost > 0, "no event was lost, so the failover was not tested");
    // In addition to the deliveries that only the primary had recorded, each lane may repeat its attempts in progress.
    let lanes: usize = LANES.iter().map(|lanes| usize::from(*lanes)).sum();
    assert!(findings.repeats <= unrecorded + 2 * lanes, "{findings}, {unrecorded} unrecorded");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn caches_do_not_serve_changes_that_a_failover_has_lost() {
    let (receiver, rabbit) = (Receiver::ok().await, Rabbit::shared().await);
    let mut primary = Redis::start(Options::default()).await;
    let (feed, address) = (Proxy::to(primary.port()).await, Proxy::to(primary.port()).await);
    let replica = start_replica(feed.port()).await;
    let installation = Installation::durable(&format!("redis://127.0.0.1:{}", address.port()), rabbit.url());
    let process = installation.with("RECADERO_DURABILITY", "memory").serve().await;
    let publisher = Publisher::connect(rabbit.url()).await;
    set_plan(&process, "w").await;
    let moved = create_endpoint(&process, "w", &receiver.url(), 1).await;
    let moved = format!("/v1/workspaces/w/endpoints/{moved}");
    until_in_sync(&primary).await;
    // Both times, the routing is changed twice and the endpoint once.
    let change_and_publish = async |name: &str| {
        create_endpoint(&process, "w", &format!("{}/{name}/new", receiver.url()), 1).await;
        let change = json!({"url": format!("{}/{name}/moved", receiver.url())});
        assert_eq!(process.api("PATCH", &moved, Some(&change)).await.0, 200);
        publisher.event("message.sent", "w", name, b"{}").await;
        for path in [format!("/{name}/new"), format!("/{name}/moved")] {
            until(&format!("{path} gets the event"), TIMEOUT, async || receiver.requests_at(&path).len() == 1).await;
        }
    };

    feed.set_mode(Mode::BlackHole);
    change_and_publish("lost").await;
    until("the event is acknowledged", TIMEOUT, async || metric(&process, "events_routed_total", "").await == 1.0)
        .await;
    primary.kill();
    address.redirect_to(replica.port());
    replica.cli(&["REPLICAOF", "NO", "ONE"]).await;
    let mut replies = 0;
    until("all connections are replaced", TIMEOUT, async || {
        replies = if process.api("GET", &moved, None).await.0 == 200 { replies + 1 } else { 0 };
        replies == 5
    })
    .await;
    change_and_publish("kept").await;
    assert_eq!(receiver.count(), 4);
    report(&[("changes lost", 2.into()), ("deliveries to their URLs afterwards", 0.into())]);
}
