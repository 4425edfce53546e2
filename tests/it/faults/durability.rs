//! `RECADERO_DURABILITY`: where an event is stored when its message in RabbitMQ is acknowledged.

use std::time::Duration;

use super::figures::report;
use super::installation::{Installation, QUEUE, create_endpoints, metric, queue_depth, until_idle};
use super::upstream::{Traffic, TrafficPlan};
use super::{TIMEOUT, sized};
use crate::rig::rabbit::Rabbit;
use crate::rig::recadero::{PARTITIONS, run};
use crate::rig::receiver::Receiver;
use crate::rig::redis::{Aof, Options, Redis};
use crate::rig::until;

const LANES: [u16; 4] = [1, 1, 1, 4];

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn memory_is_acknowledged_by_a_redis_that_keeps_nothing() {
    let (receiver, rabbit) = (Receiver::ok().await, Rabbit::shared().await);
    let redis = Redis::start(Options::default()).await;
    let process = Installation::new(&redis.url(), rabbit.url()).with("RECADERO_DURABILITY", "memory").serve().await;
    create_endpoints(&process, &receiver, &LANES).await;
    let ledger = Traffic::start(rabbit.url(), TrafficPlan::new(LANES.len(), 200)).finish().await;
    ledger.wait_for_arrival(&receiver, TIMEOUT).await;
    until_idle(&process, LANES.len()).await;
    ledger.verify(&receiver, &LANES).report(&[]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn disk_by_appendfsync_always_keeps_acknowledged_events_after_a_kill() {
    disk_keeps_acknowledged_events_after_a_kill(Redis::start(Options { aof: Aof::Always, ..Options::default() }).await)
        .await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn disk_by_everysec_keeps_acknowledged_events_after_a_kill() {
    let redis = Redis::start(Options { aof: Aof::Everysec, ..Options::default() }).await;
    disk_keeps_acknowledged_events_after_a_kill(redis).await;
}

async fn disk_keeps_acknowledged_events_after_a_kill(mut redis: Redis) {
    let (receiver, rabbit) = (Receiver::ok().await, Rabbit::shared().await);
    let installation = Installation::new(&redis.url(), rabbit.url()).with("RECADERO_DURABILITY", "disk");
    let mut process = installation.clone().with("RECADERO_ROLES", "router,api").serve().await;
    create_endpoints(&process, &receiver, &LANES).await;
    let ledger = Traffic::start(rabbit.url(), TrafficPlan::new(LANES.len(), sized(500, 5_000))).finish().await;
    let routed = async || metric(&process, "events_routed_total", "").await == ledger.0.len() as f64;
    until("all messages are acknowledged", TIMEOUT, routed).await;
    process.term(TIMEOUT).await;
    assert_eq!(queue_depth(&rabbit, QUEUE).await, 0, "RabbitMQ has no copy left");

    redis.restart().await;
    assert_eq!(receiver.count(), 0);
    let process = installation.serve().await;
    ledger.wait_for_arrival(&receiver, TIMEOUT).await;
    until_idle(&process, LANES.len()).await;
    let findings = ledger.verify(&receiver, &LANES);
    findings.report(&[("kills", 1.into())]);
    assert_eq!(findings.repeats, 0, "{findings}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn disk_on_a_server_that_cannot_promise_it_is_refused_at_the_start() {
    let never_syncs = Redis::start_with(&["--appendonly", "yes", "--appendfsync", "no"]).await;
    let nothing = Redis::start(Options::default()).await;
    let mut refused = 0;
    for redis in [&never_syncs, &nothing] {
        let url = redis.url();
        let variables = [
            ("RECADERO_REDIS_URL", url.as_str()),
            ("RECADERO_DURABILITY", "disk"),
            ("RECADERO_ROLES", "deliverer"),
            ("RECADERO_OPS_ADDR", "127.0.0.1:0"),
            ("RECADERO_LOG", "warn"),
        ];
        let (status, output) = run(&["serve"], &variables).await;
        assert_eq!(status, 2, "{output}");
        assert!(output.contains("RECADERO_DURABILITY=disk") && output.contains("appendfsync always"), "{output}");
        refused += 1;
    }
    report(&[("servers refused", refused.into())]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn by_default_events_wait_in_rabbitmq_while_a_single_server_has_no_append_only_file() {
    let (receiver, rabbit) = (Receiver::ok().await, Rabbit::shared().await);
    let redis = Redis::start(Options { aof: Aof::Everysec, ..Options::default() }).await;
    let process = Installation::durable(&redis.url(), rabbit.url()).serve().await;
    create_endpoints(&process, &receiver, &LANES).await;
    redis.cli(&["CONFIG", "SET", "appendonly", "no"]).await;
    let ledger = Traffic::start(rabbit.url(), TrafficPlan::new(LANES.len(), 40)).finish().await;
    until("the intake stops", TIMEOUT, async || metric(&process, "intake_stopped", "durability").await == 1.0).await;
    assert_eq!(metric(&process, "events_received_total", "").await, 0.0);

    redis.cli(&["CONFIG", "SET", "appendonly", "yes"]).await;
    until("all are acknowledged", TIMEOUT, async || metric(&process, "events_received_total", "").await == 40.0).await;
    assert_eq!(metric(&process, "intake_stopped", "").await, 0.0);
    ledger.wait_for_arrival(&receiver, TIMEOUT).await;
    until_idle(&process, LANES.len()).await;
    ledger.verify(&receiver, &LANES).report(&[]);
}

/// A router of format 8 holds 512 events. If it took over more than that and stopped, RabbitMQ would reorder them.
#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_router_holds_more_than_512_events_only_after_migrate() {
    let (receiver, rabbit) = (Receiver::ok().await, Rabbit::shared().await);
    let redis = Redis::start(Options { aof: Aof::Everysec, ..Options::default() }).await;
    redis.cli(&["HSET", "recadero:meta", "schema", "8", "partitions", &PARTITIONS]).await;
    let installation = Installation::durable(&redis.url(), rabbit.url());
    let process = installation.serve().await;
    create_endpoints(&process, &receiver, &LANES).await;
    // Without its file, Redis lets no event be acknowledged.
    redis.cli(&["CONFIG", "SET", "appendonly", "no"]).await;
    let ledger = Traffic::start(rabbit.url(), TrafficPlan::new(LANES.len(), 800)).finish().await;
    until("the router holds 512 events", TIMEOUT, async || queue_depth(&rabbit, QUEUE).await == 800 - 512).await;

    let (status, output) = run(&["migrate"], &installation.variables()).await;
    assert_eq!(status, 0, "{output}");
    until("the router holds all events", TIMEOUT, async || queue_depth(&rabbit, QUEUE).await == 0).await;
    assert_eq!(metric(&process, "events_received_total", "").await, 0.0);
    redis.cli(&["CONFIG", "SET", "appendonly", "yes"]).await;
    ledger.wait_for_arrival(&receiver, TIMEOUT).await;
    until_idle(&process, LANES.len()).await;
    let findings = ledger.verify(&receiver, &LANES);
    findings.report(&[]);
    assert_eq!(findings.repeats, 0, "{findings}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn replica_is_acknowledged_only_when_the_replica_has_it() {
    let (receiver, rabbit) = (Receiver::ok().await, Rabbit::shared().await);
    let primary = Redis::start(Options::default()).await;
    let mut replica = Redis::start(Options { replica_of: Some(primary.port()), ..Options::default() }).await;
    let installation = Installation::new(&primary.url(), rabbit.url()).with("RECADERO_DURABILITY", "replica");
    let mut process = installation.clone().with("RECADERO_ROLES", "router,api").serve().await;
    create_endpoints(&process, &receiver, &LANES).await;
    let mut ledger = Traffic::start(rabbit.url(), TrafficPlan::new(LANES.len(), 40)).finish().await;
    until("the first 40 events are acknowledged", TIMEOUT, async || {
        metric(&process, "events_routed_total", "").await == 40.0
    })
    .await;

    replica.pause();
    let plan = TrafficPlan { id_prefix: "paused", ..TrafficPlan::new(LANES.len(), 40) };
    ledger.0.extend(Traffic::start(rabbit.url(), plan).finish().await.0);
    // Longer than a router waits for a replica before it repeats the batch.
    tokio::time::sleep(Duration::from_secs(6)).await;
    assert_eq!(metric(&process, "events_routed_total", "").await, 40.0, "none of the second 40 events is acknowledged");
    process.kill9();
    until("the unacknowledged events are back in the queue", TIMEOUT, async || queue_depth(&rabbit, QUEUE).await == 40)
        .await;

    process.restart().await;
    replica.resume();
    let acknowledged = async || metric(&process, "events_received_total", "").await == 40.0;
    until("the store knows the events, and they are acknowledged", TIMEOUT, acknowledged).await;
    process.term(TIMEOUT).await;
    assert_eq!(queue_depth(&rabbit, QUEUE).await, 0);
    let process = installation.serve().await;
    ledger.wait_for_arrival(&receiver, TIMEOUT).await;
    until_idle(&process, LANES.len()).await;
    let findings = ledger.verify(&receiver, &LANES);
    findings.report(&[("kills", 1.into())]);
    assert_eq!(findings.repeats, 0, "{findings}");
}
