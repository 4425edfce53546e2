//! `RECADERO_DURABILITY=auto` when a replica or a Sentinel fails, and a Cluster whose only configured node does.

use std::time::{Duration, Instant};

use serde_json::json;

use super::TIMEOUT;
use super::failover::{start_replica, until_in_sync};
use super::figures::{format_duration, report};
use super::installation::{Installation, create_endpoints, key, metric, until_idle};
use super::ledger::Ledger;
use super::upstream::{Traffic, TrafficPlan};
use crate::rig::rabbit::Rabbit;
use crate::rig::recadero::Process;
use crate::rig::receiver::Receiver;
use crate::rig::redis::{Aof, Options, Redis};
use crate::rig::redis_cluster::RedisCluster;
use crate::rig::sentinel::Sentinel;
use crate::rig::until;

const LANES: [u16; 4] = [1, 1, 1, 4];
/// Longer than the grace period for a replica.
const BEYOND_GRACE: Duration = Duration::from_secs(8);

async fn publish(rabbit: &Rabbit, id_prefix: &'static str, ledger: &mut Ledger) {
    let plan = TrafficPlan { id_prefix, ..TrafficPlan::new(LANES.len(), 40) };
    ledger.0.extend(Traffic::start(rabbit.url(), plan).finish().await.0);
}

async fn acknowledged(process: &Process) -> usize {
    metric(process, "events_received_total", "").await as usize
}

async fn until_acknowledged(process: &Process, ledger: &Ledger) {
    until("all events are acknowledged", TIMEOUT, async || acknowledged(process).await == ledger.0.len()).await;
}

async fn until_replica_missing(process: &Process, value: f64) {
    let has_value = async || metric(process, "durability_degraded", "replica_missing").await == value;
    until(&format!("durability_degraded is {value}"), TIMEOUT, has_value).await;
}

async fn verify(process: &Process, receiver: &Receiver, ledger: &Ledger, figures: &[(&str, serde_json::Value)]) {
    ledger.wait_for_arrival(receiver, TIMEOUT).await;
    until_idle(process, LANES.len()).await;
    ledger.verify(receiver, &LANES).report(figures);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_replica_that_hangs_is_given_up_after_a_grace_period_and_awaited_again() {
    let (receiver, rabbit, mut ledger) = (Receiver::ok().await, Rabbit::shared().await, Ledger::default());
    let primary = Redis::start(Options::default()).await;
    let mut replica = start_replica(primary.port()).await;
    until_in_sync(&primary).await;
    let process = Installation::durable(&primary.url(), rabbit.url()).serve().await;
    create_endpoints(&process, &receiver, &LANES).await;
    let mut longest = Duration::ZERO;
    for id_prefix in ["first", "second"] {
        replica.pause();
        let (paused, before) = (Instant::now(), ledger.0.len());
        publish(&rabbit, id_prefix, &mut ledger).await;
        until("an event is acknowledged", TIMEOUT, async || acknowledged(&process).await > before).await;
        // The grace period begins with the replica's last report, up to two seconds earlier.
        assert!(paused.elapsed() >= Duration::from_secs(2), "acknowledged after {:?}", paused.elapsed());
        longest = longest.max(paused.elapsed());
        until_acknowledged(&process, &ledger).await;
        until_replica_missing(&process, 1.0).await;
        assert!(process.log().contains("not waiting for a replica"), "{}", process.log());
        replica.resume();
        until_replica_missing(&process, 0.0).await;
    }
    verify(&process, &receiver, &ledger, &[("acknowledged after at most", format_duration(longest))]).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_dead_replica_is_given_up_only_when_most_sentinels_confirm_the_primary() {
    let (receiver, rabbit, mut ledger) = (Receiver::ok().await, Rabbit::shared().await, Ledger::default());
    let primary = Redis::start(Options::default()).await;
    let mut replica = start_replica(primary.port()).await;
    until_in_sync(&primary).await;
    let sentinel = Sentinel::start_with(primary.port(), "sentinel down-after-milliseconds main 30000").await;
    // Two more Sentinels are reached through proxies, which lead nowhere at first.
    let (second, third) = (super::proxy::Proxy::to(1).await, super::proxy::Proxy::to(1).await);
    let hosts = [sentinel.port(), second.port(), third.port()].map(|port| format!("127.0.0.1:{port}")).join(";");
    let process = Installation::durable(&format!("redis-sentinel://{hosts}/main"), rabbit.url()).serve().await;
    create_endpoints(&process, &receiver, &LANES).await;

    replica.kill();
    publish(&rabbit, "e", &mut ledger).await;
    let (status, body) = process.api("PUT", "/v1/workspaces/w0", Some(&json!({"plan": "advanced"}))).await;
    assert_eq!(status, 503, "{body}");
    let is_named = async || process.log().contains("2 Sentinels must confirm that it is the primary, but only 1 do");
    until("the log names the cause", TIMEOUT, is_named).await;
    assert_eq!(acknowledged(&process).await, 0);

    let other = Sentinel::start_with(primary.port(), "sentinel down-after-milliseconds main 30000").await;
    second.redirect_to(other.port());
    until_acknowledged(&process, &ledger).await;
    until_replica_missing(&process, 1.0).await;
    verify(&process, &receiver, &ledger, &[]).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_dead_replica_of_a_cluster_is_given_up_when_the_primaries_agree() {
    let (receiver, rabbit, mut ledger) = (Receiver::ok().await, Rabbit::shared().await, Ledger::default());
    let mut cluster = RedisCluster::start_with_replicas(1).await;
    let process = Installation::durable(&cluster.urls(), rabbit.url()).serve().await;
    create_endpoints(&process, &receiver, &LANES).await;
    let number = RedisCluster::initial_primary(cluster.slot(&key(0, "partition")).await);
    // A process misses only a replica that it has seen, which it has once a write is confirmed.
    publish(&rabbit, "before", &mut ledger).await;
    until_acknowledged(&process, &ledger).await;
    cluster.replicas[number].kill();
    publish(&rabbit, "e", &mut ledger).await;
    until_acknowledged(&process, &ledger).await;
    until_replica_missing(&process, 1.0).await;
    cluster.replicas[number].restart().await;
    until_replica_missing(&process, 0.0).await;
    verify(&process, &receiver, &ledger, &[]).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn where_wait_is_refused_auto_warns_and_acts_as_memory() {
    let (receiver, rabbit, mut ledger) = (Receiver::ok().await, Rabbit::shared().await, Ledger::default());
    let primary = Redis::start(Options::default()).await;
    let _replica = start_replica(primary.port()).await;
    until_in_sync(&primary).await;
    primary.cli(&["ACL", "SETUSER", "default", "-wait"]).await;
    let process = Installation::durable(&primary.url(), rabbit.url()).serve().await;
    create_endpoints(&process, &receiver, &LANES).await;
    publish(&rabbit, "e", &mut ledger).await;
    until_acknowledged(&process, &ledger).await;
    assert_eq!(metric(&process, "durability_degraded", "wait_refused").await, 1.0);
    assert_eq!(process.log().matches("WAIT is refused").count(), 1, "{}", process.log());
    primary.cli(&["ACL", "SETUSER", "default", "+wait"]).await;
    let is_restored = async || metric(&process, "durability_degraded", "").await == 0.0;
    until("writes wait for the replica again", BEYOND_GRACE, is_restored).await;
    verify(&process, &receiver, &ledger, &[]).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_process_starts_and_takes_events_while_the_replica_is_missing_and_reports_that() {
    let (receiver, rabbit, mut ledger) = (Receiver::ok().await, Rabbit::shared().await, Ledger::default());
    let primary = Redis::start(Options::default()).await;
    let mut replica = start_replica(primary.port()).await;
    until_in_sync(&primary).await;
    let mut process = Installation::durable(&primary.url(), rabbit.url()).serve().await;
    create_endpoints(&process, &receiver, &LANES).await;
    process.term(TIMEOUT).await;
    replica.kill();
    let is_alone = async || primary.info("replication").await.contains("connected_slaves:0");
    until("the primary has no replica", TIMEOUT, is_alone).await;

    process.restart().await;
    until_replica_missing(&process, 1.0).await;
    publish(&rabbit, "e", &mut ledger).await;
    until_acknowledged(&process, &ledger).await;
    replica.restart().await;
    until_replica_missing(&process, 0.0).await;
    verify(&process, &receiver, &ledger, &[]).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_single_server_gets_no_further_command_per_write() {
    let (receiver, rabbit, mut ledger) = (Receiver::ok().await, Rabbit::shared().await, Ledger::default());
    let redis = Redis::start(Options { aof: Aof::Everysec, ..Options::default() }).await;
    let process = Installation::durable(&redis.url(), rabbit.url()).serve().await;
    create_endpoints(&process, &receiver, &LANES).await;
    publish(&rabbit, "e", &mut ledger).await;
    until_acknowledged(&process, &ledger).await;
    assert!(!redis.info("commandstats").await.contains("cmdstat_wait"));
    assert_eq!(redis.cli(&["KEYS", "*:durability"]).await, redis::Value::Array(Vec::new()));
    report(&[("events", ledger.0.len().into()), ("calls of WAIT", 0.into())]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_cluster_is_still_found_when_the_only_node_of_the_url_is_dead() {
    let (receiver, rabbit, mut ledger) = (Receiver::ok().await, Rabbit::shared().await, Ledger::default());
    let mut cluster = RedisCluster::start().await;
    let number = RedisCluster::initial_primary(cluster.slot(&key(0, "partition")).await);
    let process = Installation::durable(&cluster.primaries[number].url(), rabbit.url()).serve().await;
    create_endpoints(&process, &receiver, &LANES).await;
    cluster.primaries[number].kill();
    cluster.wait_for_promotion(number).await;
    publish(&rabbit, "e", &mut ledger).await;
    until_acknowledged(&process, &ledger).await;
    let survivors = cluster.primaries.iter().chain(&cluster.replicas).enumerate().filter(|(it, _)| *it != number);
    until("the deliverer has subscribed again", TIMEOUT, async || {
        let channels = survivors.clone().map(|(_, node)| node.cli(&["PUBSUB", "CHANNELS", "recadero:ready:*"]));
        futures_util::future::join_all(channels).await.iter().any(|list| *list != redis::Value::Array(Vec::new()))
    })
    .await;
    verify(&process, &receiver, &ledger, &[("kills", 1.into())]).await;
}
