//! `RECADERO_DURABILITY`: which replies the Redis store waits for, and which servers it refuses.

use recadero_core::security::renewal::Renewal;
use recadero_core::store::short_forms::ShortAppend;
use std::sync::Arc;
use std::time::Duration;

use recadero_core::observe::telemetry::Telemetry;
use recadero_core::settings::policy::Policy;
use recadero_core::store::append::{Appender, DiskSync, ReservedPermits};
use recadero_core::store::{AppendStore, StoreError};
use recadero_redis::{Access, Durability, Encryption, Options, RedisStore};

use super::backends::PARTITIONS;
use super::redis_open::{expect_refused, open};
use super::store_fixture::{StoreFixture, one_workspace_per_partition, partition_of, unmatched_event, ws};
use crate::rig::redis::{self as rig, Aof, Redis};
use crate::rig::redis_cluster::RedisCluster;
use crate::rig::{STARTUP_TIMEOUT, until};

fn require_disk(options: &mut Options) {
    options.durability = Durability::Disk;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn durability_disk_requires_a_server_that_syncs() {
    let without_aof = Redis::start_with(&["--appendonly", "no"]).await;
    assert!(expect_refused(open(&without_aof, require_disk).await).contains("appendfsync always"));
    let always = Redis::start_with(&["--appendonly", "yes", "--appendfsync", "always"]).await;
    let store = open(&always, require_disk).await.expect("the server is accepted");
    store.open_appender().await.expect("appender").persist().await.expect("the events are on disk");
}

/// Appends an event, and returns its sync.
async fn append_for_sync(appender: &dyn Appender, id: &str) -> DiskSync {
    appender.append_plainly(&[unmatched_event(&ws("w"), id)], ReservedPermits::NONE).await.expect("append");
    appender.persist().await.expect("persist").expect("the event waits for the disk")
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_sync_ends_when_its_events_are_on_disk_at_whatever_moment_they_were_appended() {
    let server = Redis::start(rig::Options { aof: Aof::Everysec, faulty_disk: true, ..rig::Options::default() }).await;
    let store = open(&server, |options| options.durability = Durability::Auto).await.expect("opens");
    let appender = store.open_appender().await.expect("appender");
    let check = async |number: u32| {
        tokio::time::sleep(number * Duration::from_millis(35)).await;
        let sync = append_for_sync(&*appender, &format!("e{number}")).await;
        let written = server.aof_bytes();
        sync.await.expect("the event is on disk");
        assert!(server.synced_aof_bytes() >= written, "event {number} was confirmed before the sync");
    };
    futures_util::future::join_all((0..60).map(check)).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_sync_waits_for_a_slow_disk() {
    let server = Redis::start(rig::Options { aof: Aof::Everysec, faulty_disk: true, ..rig::Options::default() }).await;
    let store = open(&server, require_disk).await.expect("opens");
    let appender = store.open_appender().await.expect("appender");
    server.stall_syncs(true);
    let mut sync = append_for_sync(&*appender, "a").await;
    assert!(tokio::time::timeout(Duration::from_secs(4), &mut sync).await.is_err(), "no sync has ended");
    let written = server.aof_bytes();
    server.stall_syncs(false);
    sync.await.expect("the event is on disk");
    assert!(server.synced_aof_bytes() >= written);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_sync_fails_if_the_server_restarts_or_turns_its_file_off() {
    let mut server = Redis::start(rig::Options { aof: Aof::Everysec, ..rig::Options::default() }).await;
    let store = open(&server, require_disk).await.expect("opens");
    let sync = append_for_sync(&*store.open_appender().await.expect("appender"), "a").await;
    server.restart().await;
    assert!(matches!(sync.await, Err(StoreError::Unavailable(_))));

    let sync = append_for_sync(&*store.open_appender().await.expect("appender"), "b").await;
    server.cli(&["CONFIG", "SET", "appendonly", "no"]).await;
    assert!(matches!(sync.await, Err(StoreError::NotDurable(_))));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn disk_follows_a_change_of_appendfsync() {
    let server = Redis::start(rig::Options { aof: Aof::Always, ..rig::Options::default() }).await;
    let store = open(&server, require_disk).await.expect("opens");
    store.try_durability().await.expect("the server confirms writes");
    let appender = store.open_appender().await.expect("appender");
    assert!(appender.persist().await.expect("persist").is_none(), "nothing is missing on disk");

    server.cli(&["CONFIG", "SET", "appendfsync", "everysec"]).await;
    // The contract allows this much time to notice it.
    tokio::time::sleep(Duration::from_secs(5)).await;
    append_for_sync(&*appender, "a").await.await.expect("the event is on disk");
}

#[ignore = "needs WAITAOF of Redis 7.2: run tests/run"]
#[tokio::test]
async fn a_confirmation_by_waitaof_ends_when_primary_and_replica_have_no_append_only_file() {
    let primary = Redis::start_with(&["--appendonly", "yes"]).await;
    let replica = Redis::start_with(&["--replicaof", "127.0.0.1", &primary.port().to_string()]).await;
    let store = open(&primary, |options| options.durability = Durability::Replica).await.expect("opens");
    let is_in_sync = async || has_replication_state(&replica, "master_link_status:up").await;
    until("the replica is in sync", STARTUP_TIMEOUT, is_in_sync).await;

    primary.cli(&["CONFIG", "SET", "appendonly", "no"]).await;
    let appender = store.open_appender().await.expect("appender");
    appender.append_plainly(&[unmatched_event(&ws("w"), "a")], ReservedPermits::NONE).await.expect("append");
    appender.persist().await.expect("the event is on the replica");
}

#[ignore = "needs WAITAOF of Redis 7.2: run tests/run"]
#[tokio::test]
async fn durability_replica_waits_for_the_disk_of_the_replica() {
    let aof = ["--appendonly", "yes"];
    let primary = Redis::start_with(&aof).await;
    let replica =
        Redis::start_with(&[&aof[..], &["--replicaof", "127.0.0.1", &primary.port().to_string()]].concat()).await;
    let store = open(&primary, |options| options.durability = Durability::Replica).await.expect("opens");
    let persisted = async || {
        let appender = store.open_appender().await.expect("appender");
        appender.append_plainly(&[unmatched_event(&ws("w"), "a")], ReservedPermits::NONE).await.expect("append");
        appender.persist().await.map(drop)
    };
    for attempt in 0.. {
        match persisted().await {
            Ok(()) => break,
            Err(error) => assert!(attempt < 5, "the replica never has the events: {error}"),
        }
    }
    replica.query(&["CONFIG", "SET", "appendonly", "no"]).await.expect("CONFIG SET");
    let result = persisted().await;
    assert!(matches!(&result, Err(StoreError::NotDurable(why)) if why.contains("replica's disk")), "{result:?}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn durability_disk_checks_the_settings_of_the_server_again() {
    let aof = ["--appendonly", "yes", "--appendfsync", "always"];
    let server = Redis::start_with(&aof).await;
    let store = open(&server, require_disk).await.expect("opens");
    server.query(&["CONFIG", "SET", "appendfsync", "no"]).await.expect("CONFIG SET");
    let persisted = store.open_appender().await.expect("appender").persist().await;
    assert!(matches!(persisted, Err(StoreError::NotDurable(why)) if why.contains("appendfsync")));
    server.query(&["CONFIG", "SET", "appendfsync", "always"]).await.expect("CONFIG SET");
    store.open_appender().await.expect("appender").persist().await.expect("the events are on disk again");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_server_with_several_partitions_is_waited_for_once() {
    let primary = Redis::start_with(&[]).await;
    let _replica = Redis::start_with(&["--replicaof", "127.0.0.1", &primary.port().to_string()]).await;
    let store = open(&primary, |options| options.durability = Durability::Replica).await.expect("opens");
    for _ in 0..5 {
        primary.query(&["CONFIG", "RESETSTAT"]).await.expect("CONFIG");
        let appender = store.open_appender().await.expect("appender");
        let workspaces = one_workspace_per_partition();
        let events: Vec<_> = workspaces.iter().map(|workspace| unmatched_event(workspace, "a")).collect();
        appender.append_plainly(&events, ReservedPermits::NONE).await.expect("append");
        if appender.persist().await.is_err() {
            continue; // The replica is not connected yet.
        }
        let stats = primary.query(&["INFO", "commandstats"]).await.expect("INFO");
        let stats: String = redis::from_redis_value(stats).expect("a string");
        assert!(stats.contains("cmdstat_wait:calls=1,"), "{stats}");
        return;
    }
    panic!("the replica never has the events");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn durability_replica_fails_without_a_replica() {
    let primary = Redis::start_with(&[]).await;
    let store = open(&primary, |options| options.durability = Durability::Replica).await.expect("opens");
    let fixture = StoreFixture::with_store(Arc::new(store), Policy::default()).await;
    let event = [fixture.event("w", "a", None).await];
    let appender = fixture.store.open_appender().await.expect("appender");
    appender.append_plainly(&event, ReservedPermits::NONE).await.expect("append");
    assert!(matches!(appender.persist().await, Err(StoreError::NotDurable(_))), "the server has no replica");
    assert!(
        matches!(appender.append_plainly(&event, ReservedPermits::NONE).await, Err(StoreError::Unavailable(_))),
        "the connection is no longer used"
    );
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn durability_replica_requires_one_replica() {
    let primary = Redis::start_with(&[]).await;
    let _replica = Redis::start_with(&["--replicaof", "127.0.0.1", &primary.port().to_string()]).await;
    let store = open(&primary, |options| options.durability = Durability::Replica).await.expect("opens");
    let fixture = StoreFixture::with_store(Arc::new(store), Policy::default()).await;
    let event = [fixture.event("w", "a", None).await];
    for _ in 0..5 {
        let appender = fixture.store.open_appender().await.expect("appender");
        appender.append_plainly(&event, ReservedPermits::NONE).await.expect("append");
        if appender.persist().await.is_ok() {
            return;
        }
    }
    panic!("the replica never has the events");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn on_a_cluster_events_lost_in_a_failover_are_not_reported_as_durable() {
    let cluster = RedisCluster::start().await;
    let (url, prefix, durability) = (cluster.urls(), "t".to_owned(), Durability::Replica);
    let (policy, encryption, access) = (Policy::default(), Encryption::default(), Access::default());
    let options = Options { url, prefix, partitions: PARTITIONS, durability, policy, encryption, access };
    let store = RedisStore::open(options, Renewal::default(), Telemetry::default()).await.expect("opens");
    let fixture = StoreFixture::with_store(Arc::new(store), Policy::default()).await;
    let number =
        RedisCluster::initial_primary(cluster.slot(&format!("t:{{p{:04}}}:partition", partition_of("w").0)).await);
    let (primary, replica) = (&cluster.primaries[number], &cluster.replicas[number]);
    let appender = fixture.store.open_appender().await.expect("appender");
    appender.append_plainly(&[fixture.event("w", "a", None).await], ReservedPermits::NONE).await.expect("append");
    appender.persist().await.expect("the event is on the replica");

    // The replica is disconnected, so it does not get the next event. Then it takes over.
    for words in [["CONFIG", "SET", "masteruser", "nobody"], ["CONFIG", "SET", "masterauth", "wrong"]] {
        replica.cli(&words).await;
    }
    replica.cli(&["CLIENT", "KILL", "TYPE", "master"]).await;
    until("the replica is disconnected", STARTUP_TIMEOUT, async || {
        has_replication_state(replica, "master_link_status:down").await
    })
    .await;
    appender.append_plainly(&[fixture.event("w", "b", None).await], ReservedPermits::NONE).await.expect("append");
    replica.cli(&["CLUSTER", "FAILOVER", "TAKEOVER"]).await;
    until("the old primary has become a replica", STARTUP_TIMEOUT, async || {
        has_replication_state(primary, "master_link_status:up").await
    })
    .await;
    // The old primary takes over again. The connection of the store to it was never closed.
    replica.cli(&["CONFIG", "SET", "masterauth", ""]).await;
    primary.cli(&["CLUSTER", "FAILOVER", "TAKEOVER"]).await;
    until("the replica is in sync again", STARTUP_TIMEOUT, async || {
        has_replication_state(replica, "master_link_status:up").await
    })
    .await;

    let persisted = appender.persist().await.map(drop);
    assert!(matches!(&persisted, Err(StoreError::NotDurable(why)) if why.contains("lacks 1 event")), "{persisted:?}");
}

async fn has_replication_state(node: &Redis, line: &str) -> bool {
    let info: String = redis::from_redis_value(node.cli(&["INFO", "replication"]).await).expect("a string");
    info.contains(line)
}

#[ignore = "needs WAITAOF of Redis 7.2: run tests/run"]
#[tokio::test]
async fn no_confirmation_by_waitaof_begins_when_only_the_primary_gets_an_append_only_file() {
    let primary = Redis::start_with(&[]).await;
    let replica = Redis::start_with(&["--replicaof", "127.0.0.1", &primary.port().to_string()]).await;
    let store = open(&primary, |options| options.durability = Durability::Replica).await.expect("opens");
    let is_in_sync = async || has_replication_state(&replica, "master_link_status:up").await;
    until("the replica is in sync", STARTUP_TIMEOUT, is_in_sync).await;
    for id in ["a", "b"] {
        let appender = store.open_appender().await.expect("appender");
        appender.append_plainly(&[unmatched_event(&ws("w"), id)], ReservedPermits::NONE).await.expect("append");
        appender.persist().await.expect("the event is on the replica");
        primary.cli(&["CONFIG", "SET", "appendonly", "yes"]).await;
    }
}
