//! Faults of Redis's disk: a full disk, and a power failure.

use std::time::Instant;

use super::failover::{start_replica, until_in_sync};
use super::figures::format_duration;
use super::installation::{Installation, QUEUE, create_endpoints, metric, queue_depth, until_idle};
use super::upstream::{Traffic, TrafficPlan};
use super::{TIMEOUT, ms, sized};
use crate::rig::rabbit::Rabbit;
use crate::rig::receiver::{Receiver, Response};
use crate::rig::redis::{Aof, Options, Redis};
use crate::rig::until;

const LANES: [u16; 6] = [1, 1, 1, 1, 1, 4];
/// The free space on the disk, in bytes.
const FREE_BYTES: u64 = 64 << 10;
/// The minimum number of unsynced bytes that the power failure must lose. With fewer, the test proves nothing.
const UNSYNCED_BYTES: u64 = 64 << 10;

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_full_disk_pauses_the_intake_until_there_is_room() {
    let receiver = Receiver::start(|_| Response::ok().after(ms(10))).await;
    let (redis, rabbit) =
        tokio::join!(Redis::start(Options { aof: Aof::Everysec, ..Options::default() }), Rabbit::shared());
    let installation = Installation::durable(&redis.url(), rabbit.url()).with("RECADERO_AMQP_PREFETCH", "64");
    let process = installation.serve().await;
    create_endpoints(&process, &receiver, &LANES).await;
    let plan = TrafficPlan { filler: 1 << 10, ..TrafficPlan::new(LANES.len(), sized(1_000, 10_000)) };
    let traffic = Traffic::start(rabbit.url(), plan);
    receiver.wait_for(100, TIMEOUT).await;

    redis.limit_file_size(Some(redis.aof_bytes() + FREE_BYTES));
    let refuses_writes = async || {
        let info: String = redis::from_redis_value(redis.cli(&["INFO", "persistence"]).await).unwrap();
        info.contains("aof_last_write_status:err")
    };
    until("Redis refuses writes", TIMEOUT, refuses_writes).await;
    until("events remain in RabbitMQ", TIMEOUT, async || queue_depth(&rabbit, QUEUE).await > 100).await;
    let (arrived, taken) = (receiver.count(), metric(&process, "events_routed_total", "").await);
    tokio::time::sleep(ms(1_000)).await;
    assert_eq!(receiver.count(), arrived, "there are no attempts while outcomes cannot be recorded");
    assert_eq!(metric(&process, "events_routed_total", "").await, taken, "intake is paused");
    let held = queue_depth(&rabbit, QUEUE).await;

    redis.limit_file_size(None);
    let freed = Instant::now();
    receiver.wait_for(arrived + 100, TIMEOUT).await;
    let recovery = freed.elapsed();
    let ledger = traffic.finish().await;
    ledger.wait_for_arrival(&receiver, TIMEOUT).await;
    until_idle(&process, LANES.len()).await;
    let findings = ledger.verify(&receiver, &LANES);
    findings.report(&[("held in RabbitMQ", held.into()), ("100 more delivered after", format_duration(recovery))]);
    assert_eq!(findings.repeats, 0, "{findings}");
    assert_eq!(metric(&process, "events_rejected_total", "").await, 0.0, "a full disk does not cause rejected events");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn acknowledged_events_survive_when_redis_exits_on_a_full_disk() {
    let receiver = Receiver::start(|_| Response::ok().after(ms(10))).await;
    let (mut redis, rabbit) =
        tokio::join!(Redis::start(Options { aof: Aof::Always, ..Options::default() }), Rabbit::shared());
    let installation = Installation::durable(&redis.url(), rabbit.url()).with("RECADERO_DURABILITY", "disk");
    let process = installation.serve().await;
    create_endpoints(&process, &receiver, &LANES).await;
    let plan = TrafficPlan { filler: 1 << 10, ..TrafficPlan::new(LANES.len(), sized(1_000, 10_000)) };
    let traffic = Traffic::start(rabbit.url(), plan);
    receiver.wait_for(100, TIMEOUT).await;

    redis.limit_file_size(Some(redis.aof_bytes() + FREE_BYTES));
    // With `appendfsync always`, Redis exits if it cannot write.
    redis.wait_for_exit().await;
    redis.restart().await;
    let freed = Instant::now();
    receiver.wait_for(receiver.count() + 100, TIMEOUT).await;
    let recovery = freed.elapsed();
    let ledger = traffic.finish().await;
    ledger.wait_for_arrival(&receiver, TIMEOUT).await;
    until_idle(&process, LANES.len()).await;
    let findings = ledger.verify(&receiver, &LANES);
    findings.report(&[("100 more delivered after", format_duration(recovery))]);
    assert_eq!(findings.repeats, 0, "{findings}");
}

/// What loses power.
#[derive(PartialEq)]
enum Machine {
    Redis,
    Both,
    /// The same, while Redis has a replica that nothing promotes.
    BothWithReplica,
}

/// Simulates a power failure while at least `unsynced` bytes of the append-only file are not on disk. Returns the number of
/// lost events.
async fn lose_power(machine: Machine, aof: Aof, durability: &str, unsynced: u64) -> usize {
    let receiver = Receiver::start(|_| Response::ok().after(ms(50))).await;
    let options = Options { aof, faulty_disk: true, ..Options::default() };
    let (mut redis, rabbit) = tokio::join!(Redis::start(options), Rabbit::shared());
    let mut replica = None;
    if machine == Machine::BothWithReplica {
        replica = Some(start_replica(redis.port()).await);
        until_in_sync(&redis).await;
    }
    let installation = Installation::durable(&redis.url(), rabbit.url()).with("RECADERO_DURABILITY", durability);
    let mut process = installation.serve().await;
    create_endpoints(&process, &receiver, &LANES).await;
    // The endpoints must not be lost, only events.
    let written = redis.aof_bytes();
    let synced = async || redis.synced_aof_bytes() >= written;
    until("the endpoints are on disk", TIMEOUT, synced).await;
    // If no unsynced data are required, publishing only has to continue until the failure.
    let pause = if unsynced > 0 { ms(100) } else { ms(200) };
    let plan = TrafficPlan { filler: 1 << 10, pause, ..TrafficPlan::new(LANES.len(), sized(600, 6_000)) };
    let traffic = Traffic::start(rabbit.url(), plan);
    receiver.wait_for(60, TIMEOUT).await;
    until("some writes are not on disk", TIMEOUT, async || redis.aof_bytes() >= redis.synced_aof_bytes() + unsynced)
        .await;

    redis.kill();
    if machine != Machine::Redis {
        process.kill9();
    }
    let bytes = redis.truncate_unsynced();
    let arrived = receiver.count();
    let published_during_fault = !traffic.is_finished();
    redis.restart().await;
    if machine != Machine::Redis {
        process.restart().await;
    }

    let mut ledger = traffic.finish().await;
    if durability == "memory" {
        let published_before_kill = |entry: &super::ledger::ConfirmedEvent| entry.id.starts_with('e');
        ledger.wait_for_arrival_except(&receiver, TIMEOUT, published_before_kill).await;
        until("the queue is empty", TIMEOUT, async || queue_depth(&rabbit, QUEUE).await == 0).await;
    } else {
        ledger.wait_for_arrival(&receiver, TIMEOUT).await;
    }
    until_idle(&process, LANES.len()).await;
    let lost = ledger.remove_lost(&receiver);
    let findings = ledger.verify(&receiver, &LANES).with_lost(lost);
    findings.report(&[("delivered before", arrived.into()), ("unsynced bytes", bytes.into())]);
    assert!(published_during_fault, "publishing ended before the power failure");
    drop(replica);
    lost
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn disk_by_appendfsync_always_keeps_acknowledged_events_after_a_power_failure() {
    assert_eq!(lose_power(Machine::Both, Aof::Always, "disk", 0).await, 0);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn disk_by_everysec_keeps_acknowledged_events_after_a_power_failure() {
    assert_eq!(lose_power(Machine::Both, Aof::Everysec, "disk", UNSYNCED_BYTES).await, 0);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn by_default_a_power_failure_of_redis_and_recadero_loses_no_confirmed_event() {
    assert_eq!(lose_power(Machine::Both, Aof::Everysec, "auto", UNSYNCED_BYTES).await, 0);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn by_default_a_power_failure_of_redis_alone_loses_no_confirmed_event_and_keeps_the_order() {
    assert_eq!(lose_power(Machine::Redis, Aof::Everysec, "auto", UNSYNCED_BYTES).await, 0);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn by_default_a_power_failure_loses_no_confirmed_event_although_the_primary_overwrites_its_replica() {
    assert_eq!(lose_power(Machine::BothWithReplica, Aof::Everysec, "auto", UNSYNCED_BYTES).await, 0);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn memory_loses_unsynced_events_in_a_power_failure() {
    assert!(
        lose_power(Machine::Both, Aof::Everysec, "memory", UNSYNCED_BYTES).await > 0,
        "no event was lost, so the tests of `disk` are not meaningful"
    );
}
