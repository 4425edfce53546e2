//! The Redis store and its server: which servers are accepted, and what happens if the server is full or unavailable.

use recadero_core::security::renewal::Renewal;
use recadero_core::store::short_forms::ShortAppend;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use recadero_core::attempts::attempt::Outcome;
use recadero_core::attempts::endpoint_status::EndpointStatus;
use recadero_core::observe::telemetry::Telemetry;
use recadero_core::settings::policy::Policy;
use recadero_core::store::append::{Appender, MemoryUsage, ReservedPermits};
use recadero_core::store::ephemeral::EphemeralKey;
use recadero_core::store::lease::{DueQuery, Pool};
use recadero_core::store::records::PutResult;
use recadero_core::store::seek::Seek;
use recadero_core::store::{AppendStore, MembershipStore, StoreError};
use recadero_redis::{Durability, Options, RedisStore};

use super::backends::{ALL_PARTITIONS, START_MS, redis_options};
use super::redis_data::key;
use super::store_fixture::{
    MINUTE, StoreFixture, contact, ep, lane, one_workspace_per_partition, partition_of, unmatched_event, ws,
};
use crate::fixtures::endpoint_config;
use crate::rig::redis::Redis;
use crate::rig::redis_cluster::RedisCluster;
use crate::rig::sentinel::Sentinel;

pub async fn open(server: &Redis, change: impl FnOnce(&mut Options)) -> Result<RedisStore, StoreError> {
    let mut options = redis_options(server, Policy::default());
    change(&mut options);
    RedisStore::open(options, Renewal::default(), Telemetry::default()).await
}

pub fn expect_refused(opened: Result<RedisStore, StoreError>) -> String {
    match opened {
        Err(StoreError::Refused(why)) => why,
        Err(other) => panic!("expected a permanent error: {other}"),
        Ok(_) => panic!("expected an error"),
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_redis_that_evicts_keys_is_refused() {
    let server = Redis::start_with(&["--maxmemory-policy", "allkeys-lru"]).await;
    assert!(expect_refused(open(&server, |_| ()).await).contains("noeviction"));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_different_number_of_partitions_is_refused() {
    let server = Redis::start_with(&[]).await;
    open(&server, |_| ()).await.expect("the first number is accepted");
    let why = expect_refused(open(&server, |options| options.partitions += 1).await);
    assert!(why.contains("RECADERO_PARTITIONS"), "{why}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn data_with_another_schema_version_is_refused() {
    for (version, advice) in
        [("1", "run `recadero migrate`"), ("7", "run `recadero migrate`"), ("1000", "use a newer release")]
    {
        let server = Redis::start_with(&[]).await;
        server.query(&["HSET", "t:meta", "schema", version]).await.expect("HSET");
        let why = expect_refused(open(&server, |_| ()).await);
        assert!(why.contains(&format!("has format {version},")) && why.contains(advice), "{why}");
        assert_eq!(why.lines().count(), 1, "{why}");
        let stored = server.query(&["HGET", "t:meta", "schema"]).await.expect("HGET");
        assert_eq!(redis::from_redis_value::<String>(stored).expect("a number"), version, "the data is unchanged");
    }
}

/// Opens an appender, or returns why the store is unavailable.
async fn open_appender(store: &RedisStore) -> Result<Box<dyn Appender>, String> {
    match store.open_appender().await {
        Err(StoreError::Unavailable(why)) => Err(why),
        result => Ok(result.expect("the store opens an appender, or is unavailable")),
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn no_events_are_appended_after_the_eviction_policy_has_changed() {
    let server = Redis::start_with(&[]).await;
    let store = open(&server, |_| ()).await.expect("opens");
    let appender = open_appender(&store).await.expect("the policy is noeviction");
    server.query(&["CONFIG", "SET", "maxmemory-policy", "allkeys-lru"]).await.expect("CONFIG SET");
    assert!(open_appender(&store).await.is_err_and(|why| why.contains("noeviction")));
    let mut appends = 0;
    while let Ok(appended) = appender.append_plainly(&[], ReservedPermits::NONE).await {
        assert!(appended.outcomes.is_empty() && appends < 100, "it checks the policy periodically");
        tokio::time::sleep(Duration::from_millis(200)).await;
        appends += 1;
    }
    server.query(&["CONFIG", "SET", "maxmemory-policy", "noeviction"]).await.expect("CONFIG SET");
    assert!(open_appender(&store).await.is_ok());
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn every_primary_of_a_cluster_is_checked() {
    let cluster = RedisCluster::start_without_replicas(&["--appendonly", "yes", "--appendfsync", "always"]).await;
    let options = Options { url: cluster.urls(), ..redis_options(&cluster.primaries[0], Policy::default()) };
    let options = Options { durability: Durability::Disk, ..options };
    let open = async || RedisStore::open(options.clone(), Renewal::default(), Telemetry::default()).await;
    let store = open().await.expect("opens");
    let appender = store.open_appender().await.expect("appender");
    for workspace in one_workspace_per_partition() {
        appender.append_plainly(&[unmatched_event(&workspace, "a")], ReservedPermits::NONE).await.expect("append");
    }
    appender.persist().await.expect("the events are on disk");
    for node in &cluster.primaries {
        node.query(&["CONFIG", "SET", "maxmemory-policy", "allkeys-lru"]).await.expect("CONFIG SET");
        assert!(expect_refused(open().await).contains("allkeys-lru"));
        node.query(&["CONFIG", "SET", "maxmemory-policy", "noeviction", "appendonly", "no"]).await.expect("CONFIG SET");
        assert!(expect_refused(open().await).contains("appendonly yes"));
        node.query(&["CONFIG", "SET", "appendonly", "yes"]).await.expect("CONFIG SET");
    }
    open().await.expect("all nodes have the original settings");
}

/// Deliverers conclude from a poll that the holders of leases can commit.
#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_poll_fails_exactly_when_a_commit_does() {
    let cases: [(&[&str], bool); 3] = [
        (&["CONFIG", "SET", "min-replicas-to-write", "1"], false),
        (&["REPLICAOF", "127.0.0.1", "1"], false),
        (&["CONFIG", "SET", "maxmemory", "1"], true),
    ];
    for (command, works) in cases {
        let server = Redis::start_with(&[]).await;
        let store = open(&server, |_| ()).await.expect("opens");
        let fixture = StoreFixture::with_store(Arc::new(store), Policy::default()).await;
        fixture.create_endpoint("ep_a", 1).await;
        fixture.publish(&["a"]).await;
        let lease = fixture.lease(&lane("ep_a")).await;
        server.query(command).await.expect("the command works");
        let query = DueQuery { partition: partition_of(lease.lane.workspace.as_str()), pool: Pool::Healthy, limit: 1 };
        let polled = fixture.store.due(&[query]).await;
        let committed = fixture.store.commit(&[fixture.commit_of(&lease, Outcome::Delivered)]).await;
        assert_eq!((polled.is_ok(), committed.is_ok()), (works, works), "{command:?}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_protocol_in_the_url_has_no_effect() {
    let server = Redis::start_with(&[]).await;
    let url = format!("{}?protocol=resp3", server.url());
    let store = open(&server, |options| options.url = url).await.expect("opens");
    assert!(store.memory_usage().await.expect("memory").used > 0);
    let fixture = StoreFixture::with_store(Arc::new(store), Policy::default()).await;
    fixture.create_endpoint("ep_a", 1).await;
    fixture.publish(&["a"]).await;
    assert_eq!(fixture.partition_stats().await.endpoints.len(), 1);
    assert_eq!(fixture.deliver_all().await, ["a"]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_primary_is_found_through_sentinels() {
    let server = Redis::start_with(&[]).await;
    let sentinel = Sentinel::start_with(server.port(), "").await;
    let options = Options { url: sentinel.url(), ..redis_options(&server, Policy::default()) };
    for _ in 0..3_000 {
        if let Ok(store) = RedisStore::open(options.clone(), Renewal::default(), Telemetry::default()).await {
            let mut notifications = store.ready_notifications("m").await.expect("notify_ready");
            store.notify_ready("m", &[lane("ep_a")]).await.expect("notify_ready");
            assert!(notifications.recv().await.is_some());
            let fixture = StoreFixture::with_store(Arc::new(store), Policy::default()).await;
            fixture.create_endpoint("ep_a", 1).await;
            fixture.publish(&["a"]).await;
            assert_eq!(fixture.deliver_all().await, ["a"]);
            return;
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    panic!("the store did not find the primary");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_full_redis_refuses_events_and_can_still_deliver() {
    let server = Redis::start_with(&[]).await;
    let store = open(&server, |_| ()).await.expect("opens");
    let fixture = StoreFixture::with_store(Arc::new(store), Policy::default()).await;
    fixture.create_endpoint("ep_a", 1).await;
    fixture.publish(&["a", "b"]).await;
    server.query(&["CONFIG", "SET", "maxmemory", "1"]).await.expect("CONFIG SET");
    let event = fixture.event("w", "c", contact(1)).await;
    let refused =
        fixture.store.open_appender().await.expect("appender").append_plainly(&[event], ReservedPermits::NONE).await;
    assert!(matches!(refused, Err(StoreError::Full(_))), "{refused:?}");
    assert_eq!(fixture.deliver_all().await, ["a", "b"]);
    let created = fixture.store.put_endpoint(&ws("w"), &ep("ep_b"), &endpoint_config(1, 1)).await;
    assert!(matches!(created, Err(StoreError::Full(_))), "{created:?}");
    // Sessions can still be stored, because an operator must sign in to free memory.
    let name = EphemeralKey::of(&["session"]);
    assert_eq!(fixture.store.put_if_absent(&name, "text", MINUTE).await.expect("put_if_absent"), None);
    assert_eq!(fixture.store.get_and_delete(&name).await.expect("get_and_delete").as_deref(), Some("text"));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_operation_is_refused_only_for_its_own_errors() {
    let server = Redis::start_with(&[]).await;
    let store = open(&server, |_| ()).await.expect("opens");
    let fixture = StoreFixture::with_store(Arc::new(store), Policy::default()).await;
    let event = [fixture.event("w", "a", None).await];
    server.query(&["ACL", "SETUSER", "default", "-evalsha"]).await.expect("ACL");
    let forbidden =
        fixture.store.open_appender().await.expect("appender").append_plainly(&event, ReservedPermits::NONE).await;
    assert!(matches!(forbidden, Err(StoreError::Unavailable(_))), "{forbidden:?}");
    server.query(&["ACL", "SETUSER", "default", "+evalsha"]).await.expect("ACL");
    server.query(&["SET", &key("workspace:w"), "damaged"]).await.expect("SET");
    let damaged =
        fixture.store.open_appender().await.expect("appender").append_plainly(&event, ReservedPermits::NONE).await;
    assert!(matches!(damaged, Err(StoreError::Refused(_))), "{damaged:?}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn missing_permissions_are_reported_when_the_store_opens() {
    let server = Redis::start_with(&[]).await;
    server.query(&["ACL", "SETUSER", "default", "-config"]).await.expect("ACL");
    open(&server, |_| ()).await.expect("INFO contains the required settings");
    server.query(&["ACL", "SETUSER", "default", "-info", "+config"]).await.expect("ACL");
    let store = open(&server, |_| ()).await.expect("CONFIG GET also returns them");
    assert_eq!(store.memory_usage().await.expect("unknown memory use is not an error"), MemoryUsage::default());
    server.query(&["ACL", "SETUSER", "default", "-config"]).await.expect("ACL");
    assert!(expect_refused(open(&server, |_| ()).await).contains("maxmemory-policy"));
    server.query(&["ACL", "SETUSER", "default", "+info"]).await.expect("ACL");
    server.query(&["ACL", "SETUSER", "default", "-hmget"]).await.expect("ACL");
    // This error is temporary, because an operator can grant the permission.
    let forbidden = open(&server, |_| ()).await.err();
    assert!(matches!(&forbidden, Some(StoreError::Unavailable(why)) if why.contains("hmget")), "{forbidden:?}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_store_reconnects_after_a_restart_of_redis() {
    let mut server = Redis::start_with(&[]).await;
    let store = open(&server, |_| ()).await.expect("opens");
    let fixture = StoreFixture::with_store(Arc::new(store), Policy::default()).await;
    let event = [fixture.event("w", "a", None).await];
    let appender = fixture.store.open_appender().await.expect("appender");
    server.restart().await;
    let cut = appender.append_plainly(&event, ReservedPermits::NONE).await;
    assert!(matches!(cut, Err(StoreError::Unavailable(_))), "{cut:?}");
    for _ in 0..3_000 {
        if fixture.store.workspace(&ws("w")).await.is_ok() {
            assert!(
                appender.append_plainly(&event, ReservedPermits::NONE).await.is_err(),
                "the appender of the old connection is no longer used"
            );
            return;
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    panic!("the store did not reconnect");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_time_is_that_of_the_server() {
    let server = Redis::start_with(&[]).await;
    let store = open(&server, |_| ()).await.expect("opens");
    let fixture = StoreFixture::with_store(Arc::new(store), Policy::default()).await;
    fixture.create_endpoint("ep_a", 1).await;
    fixture.publish(&["a"]).await;
    let at_ms = fixture.endpoint("ep_a").await.oldest_ms.expect("there is an event");
    assert_ne!(at_ms, START_MS);
    assert!(at_ms > 1_700_000_000_000, "{at_ms}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_deliverer_receives_its_notifications() {
    let server = Redis::start_with(&[]).await;
    let store = open(&server, |_| ()).await.expect("opens");
    let mut notifications = store.ready_notifications("m").await.expect("notify_ready");
    store.notify_ready("other", &[lane("ep_b")]).await.expect("notify_ready");
    store.notify_ready("m", &[lane("ep_a")]).await.expect("notify_ready");
    assert_eq!(notifications.recv().await.expect("a notification"), [lane("ep_a")]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_store_works_on_a_cluster() {
    let cluster = RedisCluster::start_without_replicas(&[]).await;
    let options = Options { url: cluster.urls(), ..redis_options(&cluster.primaries[0], Policy::default()) };
    let store = RedisStore::open(options, Renewal::default(), Telemetry::default()).await.expect("opens");
    let mut notifications = store.ready_notifications("m").await.expect("notify_ready");
    let fixture = StoreFixture::with_store(Arc::new(store), Policy::default()).await;
    fixture.create_endpoint("ep_a", 2).await;
    fixture.create_endpoint("ep_b", 1).await;
    fixture.publish(&["a", "b", "c"]).await;
    assert_eq!(fixture.change_lanes("ep_a", 3).await, PutResult::Done);
    fixture.publish(&["d"]).await;
    fixture.run_maintenance().await;
    let mut delivered = fixture.deliver_all().await;
    delivered.sort();
    assert_eq!(delivered, ["a", "a", "b", "b", "c", "c", "d", "d"]);
    for name in ["one", "two", "three", "four", "five"] {
        fixture.set_plan(name, "advanced").await;
    }
    assert_eq!(fixture.store.workspaces(Seek::First, None, 10).await.expect("workspaces").found.len(), 6);
    let groups: BTreeSet<u16> = ALL_PARTITIONS.iter().map(|partition| fixture.store.call_group(*partition)).collect();
    assert_eq!(groups.len(), ALL_PARTITIONS.len(), "partitions may be on different nodes");
    let stats = fixture.store.partition_stats(&ALL_PARTITIONS).await.expect("partition_stats");
    assert_eq!(stats.endpoints, [(EndpointStatus::Enabled, 2)]);
    fixture.store.notify_ready("m", &[lane("ep_a")]).await.expect("notify_ready");
    assert_eq!(notifications.recv().await.expect("a notification").len(), 1);
    assert!(fixture.store.memory_usage().await.expect("memory").used > 0);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn in_a_cluster_events_are_evicted_only_from_the_node_under_memory_pressure() {
    let cluster = RedisCluster::start_without_replicas(&[]).await;
    let options = Options { url: cluster.urls(), ..redis_options(&cluster.primaries[0], Policy::default()) };
    let store = RedisStore::open(options, Renewal::default(), Telemetry::default()).await.expect("opens");
    let fixture = StoreFixture::with_store(Arc::new(store), Policy::default()).await;
    fixture.create_endpoint("ep_a", 1).await;
    fixture.publish(&["1", "2", "3", "4"]).await;
    fixture.disable("ep_a").await;
    let mut dropped = Vec::new();
    for node in &cluster.primaries {
        assert_eq!(fixture.store.memory_usage().await.expect("memory").fullest.1, 0, "no node has a limit");
        node.query(&["CONFIG", "SET", "maxmemory", "1mb"]).await.expect("CONFIG SET");
        let (used, max) = fixture.store.memory_usage().await.expect("memory").fullest;
        assert!(used > max && max == 1 << 20, "{used} of {max}");
        let candidate =
            fixture.run_maintenance().await.eviction_candidates.pop().expect("the endpoint is an eviction candidate");
        dropped.push(fixture.store.evict(&candidate, 1).await.expect("evict").dropped);
        node.query(&["CONFIG", "SET", "maxmemory", "0"]).await.expect("CONFIG SET");
    }
    dropped.sort();
    assert_eq!(dropped, [0, 0, 1], "only the node that stores the endpoint evicts its events");
}
