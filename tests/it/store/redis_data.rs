//! The data of the Redis store: which keys remain, and how interrupted operations and damaged data are repaired.

use recadero_core::security::renewal::Renewal;
use recadero_core::store::short_forms::ShortForms;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use recadero_core::attempts::attempt::Outcome;
use recadero_core::attempts::endpoint_status::EndpointStatus;
use recadero_core::ids::Partition;
use recadero_core::observe::telemetry::Telemetry;
use recadero_core::process::clock::Clock;
use recadero_core::reporting::notice::DropReason;
use recadero_core::settings::policy::Policy;
use recadero_core::store::AdminStore;
use recadero_core::store::append::{AppendOutcome, ReservedPermits};
use recadero_core::store::lease::{Claim, NextStep, Pool};
use recadero_core::store::records::{PutResult, ResendFrom};
use recadero_redis::RedisStore;

use super::backends::{PARTITIONS, open_redis, redis_options};
use super::store_fixture::{
    HOUR, MINUTE, StoreFixture, counts, ep, ev, failed, lane, lane_of, maintenance_round, partition_of, ws,
};
use crate::fixtures::endpoint_config;
use crate::rig::redis::Redis;

/// The names of all keys, without the prefix and the partition.
async fn keys(server: &Redis) -> BTreeSet<String> {
    let keys = server.query(&["KEYS", "t:{*"]).await.expect("KEYS");
    let keys: Vec<String> = redis::from_redis_value(keys).expect("a list of names");
    keys.iter().filter_map(|key| Some(key.split_once("}:")?.1.to_owned())).collect()
}

/// A key of `w`'s partition.
pub fn key(name: &str) -> String {
    let Partition(partition) = Partition::of(&ws("w"), PARTITIONS);
    format!("t:{{p{partition:04}}}:{name}")
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn deleting_a_workspace_deletes_its_keys() {
    let fixture = StoreFixture::open(&open_redis).await;
    fixture.create_endpoint("ep_a", 1).await;
    fixture.create_endpoint("ep_b", 2).await;
    fixture.publish(&["a", "b", "c"]).await;
    fixture.deliver_all().await;
    fixture.publish(&["d", "e", "f"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    fixture.fail(&lease).await;
    fixture.store.resend(&ws("w"), &ep("ep_b"), ResendFrom::Kept, &[ev("a")]).await.expect("resend");
    fixture.disable("ep_b").await;
    fixture.advance(HOUR);
    assert_eq!(fixture.store.enable_fully(&ws("w"), &ep("ep_b"), true).await.expect("enable"), Some(4));
    assert_eq!(fixture.change_lanes("ep_a", 3).await, PutResult::Done);
    fixture.publish(&["g"]).await;
    assert!(keys(fixture.server()).await.contains("bodies"), "endpoints share the bodies of events");

    fixture.store.delete_endpoint(&ws("w"), &ep("ep_a")).await.expect("delete");
    assert!(keys(fixture.server()).await.contains("bodies"), "the other endpoint still has events");
    fixture.store.delete_workspace(&ws("w")).await.expect("delete");
    let remaining = keys(fixture.server()).await;
    let remaining: Vec<&str> = remaining.iter().map(String::as_str).filter(|key| !key.starts_with("ids_")).collect();
    let expected = ["notices", "outbox", "partition", "workspace:w"];
    assert_eq!(remaining, expected, "only the routing version, unsent notices and counters remain");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_shared_body_is_deleted_with_its_last_event() {
    let fixture = StoreFixture::open(&open_redis).await;
    fixture.create_endpoint("ep_a", 1).await;
    fixture.create_endpoint("ep_b", 1).await;
    let kept = usize::try_from(fixture.policy.limits.log_payloads).expect("a small number");
    let ids: Vec<String> = (0..kept + 17).map(|number| format!("e{number}")).collect();
    fixture.publish(&ids.iter().map(String::as_str).collect::<Vec<_>>()).await;
    fixture.deliver_all().await;
    // Payloads beyond the limit are deleted in groups of seventeen.
    for name in ["bodies", "body_uses"] {
        let count: usize = redis::from_redis_value(fixture.server().query(&["HLEN", &key(name)]).await.expect("HLEN"))
            .expect("a number");
        assert_eq!(count, kept, "{name}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn maintenance_completes_an_interrupted_release_of_lanes() {
    let fixture = StoreFixture::with_endpoint(&open_redis, "ep_a").await;
    fixture.publish(&["a"]).await;
    fixture.disable("ep_a").await;
    assert!(matches!(fixture.claim(&lane("ep_a")).await, Claim::Held));
    fixture.server().query(&["SADD", &key("releasing"), "w/ep_a"]).await.expect("SADD");
    assert_eq!(fixture.run_maintenance().await.ready, [lane("ep_a")]);
    assert_eq!(fixture.due(Pool::Healthy).await, [lane("ep_a")]);
    assert!(!keys(fixture.server()).await.contains("releasing"));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn maintenance_completes_an_interrupted_deletion() {
    let fixture = StoreFixture::with_endpoint(&open_redis, "ep_a").await;
    // An event with the shared body 7.
    let (metadata, body) = ("1 2 2 0 - message.sent a - 7", "");
    fixture.server().query(&["HSET", &key("purging"), "w/ep_gone", "1 1:1:0:1"]).await.expect("HSET");
    fixture.server().query(&["HSET", &key("bodies"), "7", "{}"]).await.expect("HSET");
    fixture.server().query(&["HSET", &key("body_uses"), "7", "1"]).await.expect("HSET");
    fixture.server().query(&["RPUSH", &key("queue:w/ep_gone.1.0"), metadata, body]).await.expect("RPUSH");
    fixture.run_maintenance().await;
    let remaining = keys(fixture.server()).await;
    assert!(!remaining.iter().any(|key| key.contains("ep_gone")), "{remaining:?}");
    for key in ["purging", "bodies", "body_uses"] {
        assert!(!remaining.contains(key), "{remaining:?}");
    }
}

/// Opens the same Redis with another dedupe window.
async fn with_dedupe_window(fixture: &StoreFixture, window: Duration) -> StoreFixture {
    with_policy(fixture, |policy| policy.limits.dedupe_window = window).await
}

/// Opens the same Redis with another policy.
async fn with_policy(fixture: &StoreFixture, change: impl FnOnce(&mut Policy)) -> StoreFixture {
    let mut policy = fixture.policy.clone();
    change(&mut policy);
    let options = redis_options(fixture.server(), policy.clone());
    let store =
        RedisStore::open_at(options, Telemetry::default(), Clock::new(fixture.clock.clone())).await.expect("opens");
    StoreFixture::with_clock(Arc::new(store), fixture.clock.clone(), policy).await
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_process_that_does_not_lend_respects_a_loan_until_it_ends() {
    let mut policy = Policy { backlog_borrow: true, memory_max: Some(1 << 30), ..Policy::default() };
    policy.limits.backlog_events = 2;
    let lender = StoreFixture::open_with(&open_redis, policy).await;
    lender.create_endpoint("ep_a", 1).await;
    let other = with_policy(&lender, |policy| policy.backlog_borrow = false).await;

    lender.publish(&["1", "2", "3"]).await;
    other.publish(&["4"]).await;
    assert_eq!(lender.deliver_all().await, ["1", "2", "3", "4"]);

    // The loan ends when a measurement finds the backlog within the limits.
    assert_eq!(lender.store.borrowers(&[partition_of("w")]).await.unwrap(), []);
    other.publish(&["5", "6", "7"]).await;
    assert_eq!(lender.deliver_all().await, ["6", "7"]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_longer_dedupe_window_applies_at_once() {
    let fixture = StoreFixture::with_endpoint(&open_redis, "ep_a").await;
    for hours in 0..6 {
        let id = format!("before-{hours}");
        fixture.publish(&[&id]).await;
        let longer = with_dedupe_window(&fixture, (24 + hours) * HOUR).await;
        assert_eq!(
            longer.publish(&[&id, &format!("after-{hours}")]).await.outcomes,
            [AppendOutcome::Duplicate, AppendOutcome::Stored]
        );
        fixture.advance(15 * MINUTE);
    }
    let longer = with_dedupe_window(&fixture, 24 * HOUR).await;
    longer.publish(&["a"]).await;
    fixture.advance(36 * HOUR);
    assert_eq!(longer.publish(&["a"]).await.outcomes, [AppendOutcome::Stored]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_shorter_dedupe_window_forgets_no_recent_id() {
    let fixture = StoreFixture::with_endpoint(&open_redis, "ep_a").await;
    for minutes in 1..7 {
        let id = format!("before-{minutes}");
        fixture.publish(&[&id]).await;
        let shorter = with_dedupe_window(&fixture, minutes * MINUTE).await;
        assert_eq!(shorter.publish(&[&id]).await.outcomes, [AppendOutcome::Duplicate]);
        fixture.advance(15 * MINUTE);
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_lanes_of_a_finished_lane_generation_are_deleted() {
    let fixture = StoreFixture::with_endpoint(&open_redis, "ep_a").await;
    let queue_exists = async || keys(fixture.server()).await.contains("queue:w/ep_a.1.0");
    fixture.publish(&["a"]).await;
    fixture.deliver_all().await;
    assert_eq!(fixture.change_lanes("ep_a", 2).await, PutResult::Done);
    fixture.advance(MINUTE);
    fixture.run_maintenance().await;
    assert!(queue_exists().await, "the payload can still be viewed");

    let newer: Vec<String> = (0..fixture.policy.limits.log_payloads).map(|number| format!("e{number}")).collect();
    fixture.publish(&newer.iter().map(String::as_str).collect::<Vec<_>>()).await;
    assert_eq!(fixture.deliver_all().await.len(), newer.len());
    fixture.run_maintenance().await;
    assert!(!queue_exists().await, "there are enough newer payloads");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_lanes_of_a_finished_lane_generation_remain_while_commits_can_be_repeated() {
    let mut policy = Policy::default();
    policy.limits.log_payloads = 0;
    let fixture = StoreFixture::open_with(&open_redis, policy).await;
    fixture.create_endpoint("ep_a", 1).await;
    fixture.publish(&["a"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    assert!(matches!(fixture.deliver(&lease).await.next_step, NextStep::Idle));
    assert_eq!(fixture.change_lanes("ep_a", 2).await, PutResult::Done);
    fixture.run_maintenance().await;
    assert!(matches!(fixture.deliver(&lease).await.next_step, NextStep::Idle), "it has the same result as before");
    fixture.advance(MINUTE);
    fixture.run_maintenance().await;
    assert!(matches!(fixture.deliver(&lease).await.next_step, NextStep::Lost));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_lane_whose_current_event_is_missing_continues_with_the_next() {
    for (number, outcome) in [Outcome::Delivered, failed()].into_iter().enumerate() {
        let fixture = StoreFixture::with_endpoint(&open_redis, "ep_a").await;
        fixture.publish(&["gone", "next"]).await;
        let lease = fixture.lease(&lane("ep_a")).await;
        fixture.server().query(&["LPOP", &key("queue:w/ep_a.1.0"), "2"]).await.expect("LPOP");
        assert!(
            matches!(fixture.commit(&fixture.commit_of(&lease, outcome)).await.next_step, NextStep::Lost),
            "{number}"
        );
        assert_eq!(fixture.store.attempts(&ws("w"), &ep("ep_a"), None, 10).await.expect("attempts"), []);
        assert_eq!(fixture.deliver_all().await, ["next"], "{number}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_lane_whose_only_event_is_missing_becomes_idle() {
    let fixture = StoreFixture::with_endpoint(&open_redis, "ep_a").await;
    for claimed_again in [false, true] {
        let id = format!("gone-{claimed_again}");
        fixture.publish(&[&id]).await;
        let lease = fixture.lease(&lane("ep_a")).await;
        fixture.server().query(&["DEL", &key("queue:w/ep_a.1.0")]).await.expect("DEL");
        if claimed_again {
            fixture.advance(HOUR);
            assert!(matches!(fixture.claim(&lane("ep_a")).await, Claim::Unavailable));
        }
        assert!(matches!(fixture.deliver(&lease).await.next_step, NextStep::Lost));
        assert_eq!(fixture.due(Pool::Healthy).await, []);
    }
    let ready = fixture.publish(&["next"]).await.ready;
    assert_eq!((ready, fixture.deliver_all().await), (vec![lane("ep_a")], vec!["next".to_owned()]));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_lease_is_for_the_first_event_in_the_queue() {
    let fixture = StoreFixture::with_endpoint(&open_redis, "ep_a").await;
    fixture.publish(&["gone", "next"]).await;
    fixture.lease(&lane("ep_a")).await;
    fixture.server().query(&["LPOP", &key("queue:w/ep_a.1.0"), "2"]).await.expect("LPOP");
    fixture.advance(HOUR);
    let lease = fixture.lease(&lane("ep_a")).await;
    assert_eq!((lease.event.id.as_str(), lease.retry_cycle, lease.attempt), ("next", 1, 1));
    assert!(matches!(fixture.deliver(&lease).await.next_step, NextStep::Idle));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_event_that_is_twice_in_its_queue_does_not_repeat_forever() {
    const REPEAT_FIRST: &str =
        "local event = redis.call('LRANGE', KEYS[1], 0, 1) return redis.call('LPUSH', KEYS[1], event[2], event[1])";
    let fixture = StoreFixture::with_endpoint(&open_redis, "ep_a").await;
    fixture.publish(&["twice", "next"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    let queue = key("queue:w/ep_a.1.0");
    fixture.server().query(&["EVAL", REPEAT_FIRST, "1", &queue]).await.expect("EVAL");
    assert!(
        matches!(fixture.deliver(&lease).await.next_step, NextStep::Lost),
        "the queue has one event more than the endpoint counts"
    );
    let delivered = fixture.deliver_all().await;
    assert_eq!(delivered.last().map(String::as_str), Some("next"), "{delivered:?}");
    assert!(delivered.len() <= 3, "{delivered:?}");
}

/// Copies a field of `ep_a`'s hash, such as the record of a lane.
async fn copy_field(fixture: &StoreFixture, from: &str, to: &str) {
    const COPY: &str = "return redis.call('HSET', KEYS[1], ARGV[2], redis.call('HGET', KEYS[1], ARGV[1]))";
    fixture.server().query(&["EVAL", COPY, "1", &key("endpoint:w/ep_a"), from, to]).await.expect("EVAL");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn maintenance_makes_lanes_due_that_are_missing_from_the_set_of_due_lanes() {
    let fixture = StoreFixture::with_endpoint(&open_redis, "ep_a").await;
    fixture.publish(&["a"]).await;
    fixture.server().query(&["ZREM", &key("due_healthy"), "w/ep_a.1.0"]).await.expect("ZREM");
    assert_eq!(fixture.due(Pool::Healthy).await, []);
    fixture.run_maintenance().await;
    assert_eq!(fixture.due(Pool::Healthy).await, [lane("ep_a")]);

    assert_eq!(fixture.deliver_all().await, ["a"]);
    copy_field(&fixture, "1.0", "idle").await;
    fixture.publish(&["b"]).await;
    copy_field(&fixture, "idle", "1.0").await;
    fixture.server().query(&["ZREM", &key("due_healthy"), "w/ep_a.1.0"]).await.expect("ZREM");
    assert_eq!(fixture.run_maintenance().await.ready, [lane("ep_a")]);
    assert_eq!(fixture.deliver_all().await, ["b"]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_append_does_not_lease_a_lane_that_already_has_events() {
    let fixture = StoreFixture::with_endpoint(&open_redis, "ep_a").await;
    fixture.publish(&["a"]).await;
    assert_eq!(fixture.deliver_all().await, ["a"]);
    copy_field(&fixture, "1.0", "idle").await;
    fixture.publish(&["b"]).await;
    copy_field(&fixture, "idle", "1.0").await;
    let event = fixture.event("w", "c", None).await;
    let appended = fixture.append_with_permits(&[event], ReservedPermits { token: fixture.token(), count: 1 }).await;
    assert_eq!((appended.pre_leases.len(), appended.ready), (0, vec![lane("ep_a")]));
    assert_eq!(fixture.deliver_all().await, ["b", "c"]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn maintenance_releases_held_lanes_when_the_entitled_plans_have_changed() {
    let fixture = StoreFixture::with_endpoint(&open_redis, "ep_a").await;
    fixture.publish(&["1", "2"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;

    let without = with_policy(&fixture, |policy| policy.plans.entitled.clear()).await;
    assert!(matches!(without.deliver(&lease).await.next_step, NextStep::Held));
    assert_eq!(without.run_maintenance().await.ready, []);
    assert_eq!(without.endpoint("ep_a").await.status(), EndpointStatus::Paused);
    assert_eq!(without.deliver_all().await, [] as [&str; 0]);

    assert_eq!(fixture.run_maintenance().await.ready, [lane("ep_a")]);
    assert_eq!(fixture.run_maintenance().await.ready, [], "the lane is released only once");
    assert_eq!(fixture.deliver_all().await, ["2"]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_held_lane_that_its_previous_worker_continues_is_not_released() {
    let fixture = StoreFixture::with_endpoint(&open_redis, "ep_a").await;
    fixture.publish(&["1", "2"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    fixture.advance(HOUR);
    let without = with_policy(&fixture, |policy| policy.plans.entitled.clear()).await;
    assert!(matches!(without.claim(&lane("ep_a")).await, Claim::Held));
    assert!(matches!(fixture.deliver(&lease).await.next_step, NextStep::Ready));
    assert_eq!(fixture.run_maintenance().await.ready, [], "the commit has ended the hold");

    // The worker continues with a new claim, because the events that it has read ahead may have been erased.
    let Claim::Leased(next) = fixture.claim_as(&lane("ep_a"), lease.token).await else { panic!("the lane is ready") };
    assert_eq!(next.event.id, ev("2"));
    assert_eq!(fixture.run_maintenance().await.ready, [], "the worker is sending the next event");
    assert!(matches!(fixture.claim(&lane("ep_a")).await, Claim::Unavailable), "no other worker gets the lane");
    assert!(matches!(fixture.deliver(&next).await.next_step, NextStep::Idle));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn maintenance_releases_held_lanes_when_the_default_plan_has_changed() {
    let fixture = StoreFixture::open(&open_redis).await;
    fixture.store.put_endpoint(&ws("n"), &ep("ep_n"), &endpoint_config(1, 1)).await.expect("put_endpoint");
    let entitled = with_policy(&fixture, |policy| policy.plans.default = "advanced".to_owned()).await;
    let event = entitled.event("n", "1", None).await;
    entitled.append(&[event]).await;
    let lane = lane_of("n", "ep_n", 1, 0);
    assert!(matches!(fixture.claim(&lane).await, Claim::Held));
    let ready = async |fixture: &StoreFixture| maintenance_round(fixture.store.as_ref(), partition_of("n")).await.ready;
    assert_eq!(ready(&fixture).await, []);
    assert_eq!(ready(&entitled).await, std::slice::from_ref(&lane));
    assert_eq!(entitled.lease(&lane).await.event.id, ev("1"));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn maintenance_releases_neither_disabled_endpoints_nor_newer_lane_generations() {
    let fixture = StoreFixture::with_endpoint(&open_redis, "ep_a").await;
    fixture.create_endpoint("ep_b", 1).await;
    fixture.publish(&["1"]).await;
    fixture.disable("ep_a").await;
    assert!(matches!(fixture.claim(&lane("ep_a")).await, Claim::Held));
    assert_eq!(fixture.change_lanes("ep_b", 2).await, PutResult::Done);
    fixture.publish(&["2"]).await;
    assert_eq!(fixture.run_maintenance().await.ready, []);
    assert_eq!(fixture.due(Pool::Healthy).await, [lane("ep_b")]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_append_succeeds_when_enforcing_the_limits_fails() {
    let mut policy = Policy::default();
    policy.limits.backlog_events = 1;
    let fixture = StoreFixture::open_with(&open_redis, policy).await;
    fixture.create_endpoint("ep_a", 1).await;
    fixture.server().query(&["SET", &key("dropped:w/ep_a"), "damaged"]).await.expect("SET");
    assert_eq!(fixture.publish(&["1", "2"]).await.outcomes, [AppendOutcome::Stored, AppendOutcome::Stored]);
    assert_eq!(fixture.publish(&["2"]).await.outcomes, [AppendOutcome::Duplicate]);
    fixture.server().query(&["DEL", &key("dropped:w/ep_a")]).await.expect("DEL");
    assert_eq!(fixture.publish(&["3"]).await.outcomes, [AppendOutcome::Stored], "the same connection can still append");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_step_of_maintenance_drops_a_bounded_number_of_events() {
    const EVENTS: usize = 1_500;
    let fixture = StoreFixture::with_endpoint(&open_redis, "ep_a").await;
    fixture.create_endpoint("ep_b", 1).await;
    let ids: Vec<String> = (0..EVENTS).map(|number| format!("e{number}")).collect();
    fixture.publish(&ids.iter().map(String::as_str).collect::<Vec<_>>()).await;
    fixture.advance(100 * HOUR);
    fixture.server().query(&["CONFIG", "RESETSTAT"]).await.expect("CONFIG");
    assert_eq!(
        counts(&fixture.run_maintenance().await.dropped),
        [(DropReason::BacklogAge, EVENTS as u64); 2],
        "all events are dropped in one round"
    );
    let stats = fixture.server().query(&["INFO", "commandstats"]).await.expect("INFO");
    let stats: String = redis::from_redis_value(stats).expect("a string");
    let calls = |name: &str| -> usize {
        let line = stats.lines().find_map(|line| line.strip_prefix(&format!("cmdstat_{name}:calls=")));
        line.and_then(|line| line.split(',').next()?.parse().ok()).unwrap_or(0)
    };
    assert!(calls("evalsha") >= 2 * EVENTS / 200, "{stats}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn several_processes_can_create_endpoints_in_one_workspace_at_once() {
    const PROCESSES: usize = 4;
    const ENDPOINTS: usize = 100;
    let fixture = StoreFixture::open(&open_redis).await;
    let mut processes = Vec::new();
    for _ in 0..PROCESSES {
        let options = redis_options(fixture.server(), Policy::default());
        processes.push(RedisStore::open(options, Renewal::default(), Telemetry::default()).await.expect("opens"));
    }
    let create = |number: usize| {
        let store = processes[number % PROCESSES].clone();
        async move { store.put_endpoint(&ws("w"), &ep(&format!("ep_{number}")), &endpoint_config(1, 1)).await }
    };
    for put in futures_util::future::join_all((0..ENDPOINTS).map(create)).await {
        assert_eq!(put.expect("put_endpoint"), PutResult::Done);
    }
    assert_eq!(fixture.store.endpoints(&ws("w")).await.expect("endpoints").len(), ENDPOINTS);
}
