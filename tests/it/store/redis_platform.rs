//! What a platform costs Redis, counted in calls, commands and round trips.

use recadero_core::security::renewal::Renewal;
use recadero_core::store::short_forms::ShortForms;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use futures_util::{StreamExt, stream};
use recadero_core::attempts::attempt::Outcome;
use recadero_core::attempts::endpoint_status::EndpointStatus;
use recadero_core::observe::telemetry::Telemetry;
use recadero_core::process::clock::Clock;
use recadero_core::reporting::notice::DropReason;
use recadero_core::settings::policy::{Limits, Policy};
use recadero_core::store::MaintenanceStore;
use recadero_core::store::append::{AppendOptions, ReservedPermits};
use recadero_core::store::lease::{ClaimRequest, DueQuery, NextStep, Pool};
use recadero_core::store::records::{Config, Retention, Workspace};
use recadero_redis::{Options, RedisStore};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use super::backends::{ALL_PARTITIONS, open_redis, redis_options};
use super::redis_data::key;
use super::store_fixture::{
    HOUR, SECOND, StoreFixture, counts, due_round, ep, ev, expect_leased, lane, partition_of, ws,
};
use crate::deliverer_fixture::{self, DelivererFixture};
use crate::fixtures::{endpoint_config, workspace_on};
use crate::rig::redis::Redis;
use crate::rig::until;

/// How often the server has executed each command since the last call.
async fn commands(server: &Redis) -> BTreeMap<String, u64> {
    let stats = server.info("commandstats").await;
    server.cli(&["CONFIG", "RESETSTAT"]).await;
    let count = |line: &str| {
        let (name, rest) = line.strip_prefix("cmdstat_")?.split_once(":calls=")?;
        Some((name.to_owned(), rest.split(',').next()?.parse().ok()?))
    };
    let is_of_test = |name: &str| ["config", "info", "client", "ping"].iter().any(|it| name.starts_with(it));
    stats.lines().filter_map(count).filter(|(name, _)| !is_of_test(name)).collect()
}

/// A store whose workspaces each have an endpoint with a delivery in its log.
async fn platform(fixture: &StoreFixture, workspaces: std::ops::Range<usize>) {
    let create = |number: usize| async move {
        let name = format!("w{number}");
        fixture.set_plan(&name, "advanced").await;
        fixture.store.put_endpoint(&ws(&name), &ep(&format!("ep_{number}")), &endpoint_config(1, 1)).await.unwrap();
        deliver_one(fixture, &name, "first").await;
    };
    stream::iter(workspaces).for_each_concurrent(32, create).await;
}

async fn deliver_one(fixture: &StoreFixture, workspace: &str, id: &str) {
    let permits = ReservedPermits { token: fixture.token(), count: 1 };
    let mut appended = fixture.append_with_permits(&[fixture.event(workspace, id, None).await], permits).await;
    let lease = appended.pre_leases.remove(0).lease(Arc::new(endpoint_config(1, 1)));
    assert!(matches!(fixture.deliver(&lease).await.next_step, NextStep::Idle));
}

/// The commands of 100 events with the maintenance that they cause, and those of maintenance alone.
async fn costs(fixture: &StoreFixture, workspaces: usize) -> [BTreeMap<String, u64>; 2] {
    let maintain = async || {
        fixture.advance(10 * SECOND);
        for partition in ALL_PARTITIONS {
            assert_eq!(due_round(&*fixture.store, partition).await.visited, 0);
        }
    };
    maintain().await;
    commands(fixture.server()).await;
    for event in 0..100 {
        deliver_one(fixture, &format!("w{}", event * workspaces / 100), &format!("of{workspaces}")).await;
    }
    maintain().await;
    let of_events = commands(fixture.server()).await;
    maintain().await;
    [of_events, commands(fixture.server()).await]
}

async fn assert_costs_do_not_grow(workspaces: usize) {
    let fixture = StoreFixture::open(&open_redis).await;
    platform(&fixture, 0..100).await;
    let of_few = costs(&fixture, 100).await;
    platform(&fixture, 100..workspaces).await;
    let of_many = costs(&fixture, workspaces).await;
    // The process renews its registration and checks the server by real time.
    for (few, many) in of_few.iter().zip(&of_many) {
        let [few, many] = [few, many].map(|it| (it["evalsha"], it.values().sum::<u64>()));
        assert!(few.0.abs_diff(many.0) <= 6 && few.1.abs_diff(many.1) <= 60, "{of_few:?}\n{of_many:?}");
    }
    assert!(of_many[0]["evalsha"] < 220 && of_many[0].values().sum::<u64>() < 2_600, "{:?}", of_many[0]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn events_and_idleness_cost_as_many_commands_with_500_workspaces_as_with_100() {
    assert_costs_do_not_grow(500).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn events_and_idleness_cost_as_many_commands_with_10000_workspaces_as_with_100() {
    assert_costs_do_not_grow(10_000).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_sweep_of_an_idle_installation_has_a_fixed_rate() {
    let server = Redis::start_with(&[]).await;
    let options =
        Options { prefix: "recadero".to_owned(), partitions: 16, ..redis_options(&server, Policy::default()) };
    let store = RedisStore::open(
        Options { encryption: Default::default(), ..options },
        Renewal::default(),
        Telemetry::default(),
    )
    .await;
    platform(&StoreFixture::with_store(Arc::new(store.unwrap()), Policy::default()).await, 0..1_000).await;
    commands(&server).await;
    let clock = Clock::system();
    let started_at = clock.monotonic();
    let _deliverer = DelivererFixture::start(&server.url(), &[]).await;
    let mut swept = 0;
    while swept < 200 {
        tokio::time::sleep(SECOND).await;
        swept += commands(&server).await.get("hkeys").copied().unwrap_or(0);
        let seconds = (clock.monotonic() - started_at).as_secs();
        assert!(swept <= 32 * seconds + 64 && seconds < 120, "{swept} workspaces in {seconds} s");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn thousands_of_due_visits_in_one_partition_do_not_delay_those_of_another() {
    let server = Redis::start_with(&[]).await;
    let _deliverer = DelivererFixture::start(&server.url(), &[]).await;
    let mut workspaces = ["a", "b"];
    workspaces.sort_by_key(|workspace| deliverer_fixture::partition_of(workspace));
    let [large, small] = workspaces.map(|workspace| deliverer_fixture::key(workspace, "visits"));
    assert_ne!(large, small);
    // A visit removes an endpoint that does not exist from the set.
    let request_visits = async |key: &str, workspace: &str, count: &str| {
        let script = "for i = 1, ARGV[2] do redis.call('ZADD', KEYS[1], 1, ARGV[1] .. '/ep_' .. i) end";
        server.cli(&["EVAL", script, "1", key, workspace, count]).await;
    };
    let due = async |key: &str| redis::from_redis_value::<u64>(server.cli(&["ZCARD", key]).await).unwrap();
    request_visits(&large, workspaces[0], "20000").await;
    until("the first visits", 60 * SECOND, async || due(&large).await < 20_000).await;
    request_visits(&small, workspaces[1], "1").await;
    until("the neighbour's visit", 60 * SECOND, async || due(&small).await == 0).await;
    assert!(due(&large).await > 5_000);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_full_append_leases_its_lanes_with_their_configurations_and_four_calls_give_them_back() {
    let fixture = StoreFixture::open(&open_redis).await;
    platform(&fixture, 0..512).await;
    let appender = fixture.store.open_appender().await.unwrap();
    let workspaces: Vec<_> = (0..512).map(|number| ws(&format!("w{number}"))).collect();
    commands(fixture.server()).await;
    let routings = appender.routings(&workspaces).await.unwrap();
    assert_eq!((routings.len(), commands(fixture.server()).await["hmget"]), (512, 512));
    let mut events = Vec::new();
    for (workspace, routing) in routings {
        assert_eq!(routing, fixture.store.routing(&workspace).await.unwrap());
        events.push(fixture.event(workspace.as_str(), "second", None).await);
    }
    let unknown_configs = events.iter().flat_map(|event| event.lanes.clone()).collect();
    let options = AppendOptions { unknown_configs, ..AppendOptions::default() };
    let permits = ReservedPermits { token: fixture.token(), count: 512 };
    let appended = appender.append(&events, permits, &options).await.unwrap();
    assert_eq!((appended.pre_leases.len(), appended.configs.len()), (512, 512));
    let queries = ALL_PARTITIONS.map(|partition| DueQuery { partition, pool: Pool::Healthy, limit: 512 });
    assert_eq!(fixture.store.due(&queries).await.unwrap().concat().len(), 0);
    let leases: Vec<_> = options.unknown_configs.into_iter().map(|lane| (lane, permits.token)).collect();
    // The first call also sends the script.
    fixture.store.give_back_one(&lane("ep_a"), permits.token).await.unwrap();
    commands(fixture.server()).await;
    fixture.store.give_back(&leases).await.unwrap();
    let calls = commands(fixture.server()).await["evalsha"];
    // The process also checks the server by real time.
    assert!((4..8).contains(&calls), "{calls} calls");
    assert_eq!(fixture.store.due(&queries).await.unwrap().concat().len(), 512);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_claim_gets_a_configuration_again_only_after_it_may_have_changed() {
    let fixture = StoreFixture::with_endpoint(&open_redis, "ep_a").await;
    let mut cache = [None];
    let mut claim = async |id| {
        let lane = fixture.publish(&[id]).await.ready.remove(0);
        let request = [ClaimRequest::new(lane, fixture.token(), None)];
        let mut earlier_cache = cache.clone();
        let lease = expect_leased(fixture.store.claim(&request, &mut cache).await.unwrap().remove(0));
        // A repeated claim does not take the fast path.
        let again = expect_leased(fixture.store.claim(&request, &mut earlier_cache).await.unwrap().remove(0));
        assert_eq!(again.config, lease.config);
        fixture.deliver(&lease).await;
        lease.config
    };
    let first = claim("1").await;
    assert!(Arc::ptr_eq(&first, &claim("2").await));

    let workspace = lane("ep_a").workspace;
    let successor = Config { url: "https://successor.test/".to_owned(), ..Config::clone(&first) };
    fixture.store.delete_endpoint(&workspace, &ep("ep_a")).await.unwrap();
    fixture.store.put_endpoint(&workspace, &ep("ep_a"), &successor).await.unwrap();
    let third = claim("3").await;
    assert_eq!((third.version, &third.url), (first.version, &successor.url));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_counts_of_appends_do_not_pass_for_endpoints() {
    let fixture = StoreFixture::with_endpoint(&open_redis, "ep_a").await;
    fixture.publish(&["1"]).await;
    fixture.server().cli(&["HSET", &key("partition"), "appended:7", "5"]).await;
    assert_eq!(fixture.partition_stats().await.endpoints, [(EndpointStatus::Enabled, 1)]);
}

/// A disabled endpoint with two events.
async fn store_with_held_events() -> StoreFixture {
    let fixture = StoreFixture::with_endpoint(&open_redis, "ep_a").await;
    fixture.disable("ep_a").await;
    fixture.publish(&["1", "2"]).await;
    fixture.claim(&lane("ep_a")).await;
    fixture
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn held_events_are_not_visited_until_they_expire_and_the_gauge_still_has_their_age() {
    let fixture = store_with_held_events().await;
    let after = async |time| {
        fixture.advance(time);
        due_round(&*fixture.store, partition_of("w")).await
    };
    fixture.create_endpoint("ep_b", 1).await;
    fixture.disable("ep_b").await;
    fixture.advance(SECOND);
    fixture.publish(&["3"]).await;
    fixture.claim(&lane("ep_b")).await;
    assert_eq!(after(SECOND).await.visited, 2);
    // Only the endpoint that the gauge shows is checked.
    let waiting = after(HOUR).await;
    assert_eq!((waiting.visited, waiting.oldest_ms, waiting.oldest_enabled_ms), (1, 3_602_000, 0));
    assert_eq!(counts(&after(71 * HOUR).await.dropped), [(DropReason::BacklogAge, 3), (DropReason::BacklogAge, 1)]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_store_of_an_earlier_release_gets_its_visits_from_maintenance() {
    let fixture = store_with_held_events().await;
    fixture.server().cli(&["DEL", &key("visits")]).await;
    fixture.server().cli(&["HDEL", &key("partition"), "visits_planned_for"]).await;
    assert_eq!(due_round(&*fixture.store, partition_of("w")).await.dropped, []);
    // Otherwise the endpoint would be checked as the one with the oldest event.
    fixture.server().cli(&["DEL", &key("oldest")]).await;
    fixture.advance(72 * HOUR);
    let expired = due_round(&*fixture.store, partition_of("w")).await;
    assert_eq!(counts(&expired.dropped), [(DropReason::BacklogAge, 2)]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_lower_limit_of_the_operator_or_the_workspace_applies_to_logs_that_were_planned_with_a_higher_one() {
    for is_of_operator in [true, false] {
        let fixture = StoreFixture::with_endpoint(&open_redis, "ep_a").await;
        fixture.publish(&["1"]).await;
        fixture.deliver_all().await;
        let mut policy = fixture.policy.clone();
        if is_of_operator {
            policy.limits.log_age = HOUR;
        } else {
            let retention = Retention { log_days: Some(1), ..Retention::default() };
            fixture.store.put_workspace(&ws("w"), &Workspace { retention, ..workspace_on("advanced") }).await.unwrap();
        }
        let options = redis_options(fixture.server(), policy);
        let store =
            RedisStore::open_at(options, Telemetry::default(), Clock::new(fixture.clock.clone())).await.unwrap();
        store.maintain_due(partition_of("w"), None).await.unwrap();
        fixture.advance(25 * HOUR);
        due_round(&store, partition_of("w")).await;
        assert_eq!(fixture.store.attempts(&ws("w"), &ep("ep_a"), None, 9).await.unwrap(), [], "{is_of_operator}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_payload_that_is_not_kept_is_deleted_also_if_no_pass_has_seen_its_event_wait() {
    let fixture = StoreFixture::with_endpoint(&open_redis, "ep_a").await;
    let retention = Retention { deletes_payloads: true, ..Retention::default() };
    fixture.store.put_workspace(&ws("w"), &Workspace { retention, ..workspace_on("advanced") }).await.unwrap();
    for id in ["1", "2"] {
        deliver_one(&fixture, "w", id).await;
        fixture.advance(10 * SECOND);
        due_round(&*fixture.store, partition_of("w")).await;
        assert!(fixture.store.payload(&ws("w"), &ep("ep_a"), &ev(id)).await.unwrap().is_none(), "{id}");
    }
}

/// A store behind a proxy that counts round trips: requests that follow a reply. Replies are late enough for all requests
/// that do not wait for one.
async fn distant_store(server: &Redis, policy: Policy) -> (StoreFixture, Arc<AtomicUsize>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (url, port) = (format!("redis://{}", listener.local_addr().unwrap()), server.port());
    let (round_trips, has_reply) = (Arc::new(AtomicUsize::new(0)), Arc::new(AtomicBool::new(true)));
    let counted = round_trips.clone();
    tokio::spawn(async move {
        while let Ok((client, _)) = listener.accept().await {
            let (mut requests, mut client) = client.into_split();
            let (mut replies, mut server) = TcpStream::connect(("127.0.0.1", port)).await.unwrap().into_split();
            let (counted, was_answered, has_reply) = (counted.clone(), has_reply.clone(), has_reply.clone());
            tokio::spawn(async move {
                let mut buffer = vec![0; 1 << 20];
                while let Ok(count @ 1..) = requests.read(&mut buffer).await {
                    // The store also asks other questions, from time to time.
                    let is_of_endpoint = buffer[..count].windows(3).any(|it| it == b"ep_");
                    let is_new = is_of_endpoint && was_answered.swap(false, Ordering::SeqCst);
                    counted.fetch_add(is_new.into(), Ordering::SeqCst);
                    let _ = server.write_all(&buffer[..count]).await;
                }
            });
            tokio::spawn(async move {
                let mut buffer = vec![0; 1 << 20];
                while let Ok(count @ 1..) = replies.read(&mut buffer).await {
                    tokio::time::sleep(Duration::from_millis(20)).await;
                    has_reply.store(true, Ordering::SeqCst);
                    let _ = client.write_all(&buffer[..count]).await;
                }
            });
        }
    });
    let store = RedisStore::open(
        Options { url, ..redis_options(server, policy.clone()) },
        Renewal::default(),
        Telemetry::default(),
    )
    .await;
    (StoreFixture::with_store(Arc::new(store.unwrap()), policy).await, round_trips)
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_busy_lane_needs_one_round_trip_per_event_also_for_bodies_that_it_shares() {
    let server = Redis::start_with(&[]).await;
    let policy = Policy { limits: Limits { log_payloads: 2, ..Limits::default() }, ..Policy::default() };
    let (fixture, round_trips) = distant_store(&server, policy).await;
    for endpoint in ["ep_a", "ep_b"] {
        fixture.create_endpoint(endpoint, 1).await;
    }
    let ids: Vec<String> = (0..30).map(|number| number.to_string()).collect();
    fixture.publish(&ids.iter().map(String::as_str).collect::<Vec<_>>()).await;
    // The first call of a script also loads it.
    let first = fixture.lease(&lane("ep_b")).await;
    fixture.commit(&fixture.commit_of(&first, Outcome::Delivered)).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    round_trips.store(0, Ordering::SeqCst);
    assert_eq!(fixture.deliver_from(lease).await, ids);
    assert_eq!(round_trips.load(Ordering::SeqCst), 30);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn endpoints_that_stand_at_their_limit_add_no_round_trips_to_an_append() {
    let server = Redis::start_with(&[]).await;
    let policy = Policy { limits: Limits { backlog_events: 2, ..Limits::default() }, ..Policy::default() };
    let (fixture, round_trips) = distant_store(&server, policy).await;
    for number in 0..5 {
        fixture.create_endpoint(&format!("ep_{number}"), 1).await;
    }
    fixture.publish(&["1", "2"]).await;
    let mut needed = Vec::new();
    for id in ["3", "4", "5", "6"] {
        let events = fixture.events(&[id]).await;
        round_trips.store(0, Ordering::SeqCst);
        assert_eq!(counts(&fixture.append(&events).await.dropped), [(DropReason::BacklogEvents, 1); 5]);
        needed.push(round_trips.load(Ordering::SeqCst));
    }
    // Reaching the limit takes two for each endpoint. A busy machine can delay a request until after a reply.
    assert!(needed[0] >= 11 && needed[1..].contains(&1), "{needed:?}");
    assert_eq!(fixture.endpoint("ep_0").await.backlog_events, 2);
}
