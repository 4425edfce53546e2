//! Events that arrive while a queue or a dropped list is damaged, and after an operator has deleted its keys.

use recadero_core::memory_pressure::EvictionCandidate;
use recadero_core::settings::policy::{Limits, Policy};
use recadero_core::store::StoreError;
use recadero_core::store::records::ResendFrom;

use super::backends::open_redis;
use super::redis_data::key;
use super::store_fixture::{HOUR, StoreFixture, ep, ev, lane, partition_of, ws};

pub(super) const DROPPED_KEYS: [&str; 4] = ["dropped", "dropped_by_number", "dropped_by_time", "dropped_bodies"];

pub(super) async fn store_with(limits: Limits) -> StoreFixture {
    let fixture = StoreFixture::open_with(&open_redis, Policy { limits, ..Policy::default() }).await;
    fixture.create_endpoint("ep_a", 1).await;
    fixture
}

pub(super) async fn publish_each(fixture: &StoreFixture, ids: &[&str]) {
    for id in ids {
        fixture.publish(&[id]).await;
    }
}

pub(super) async fn sorted_dropped_ids(fixture: &StoreFixture) -> Vec<String> {
    let mut ids = fixture.dropped_ids("ep_a").await;
    ids.sort();
    ids
}

async fn evict_all(fixture: &StoreFixture) {
    fixture.disable("ep_a").await;
    let candidate = EvictionCandidate { bytes: u64::MAX, workspace: ws("w"), endpoint: ep("ep_a") };
    fixture.store.evict(&candidate, u64::from(u32::MAX)).await.unwrap();
}

pub(super) async fn assert_no_dropped_keys(fixture: &StoreFixture) {
    assert_eq!(fixture.endpoint("ep_a").await.dropped.events, 0);
    assert_eq!(fixture.server().cli(&["KEYS", "*:dropped*"]).await, redis::Value::Array(Vec::new()));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn events_that_arrive_after_a_queue_was_deleted_are_all_delivered() {
    for is_leased in [false, true] {
        let fixture = store_with(Limits { backlog_events: 3, ..Limits::default() }).await;
        publish_each(&fixture, &["kept-1", "kept-2"]).await;
        fixture.deliver_all().await;
        publish_each(&fixture, &["deleted-1", "deleted-2", "deleted-3"]).await;
        let lease = if is_leased { Some(fixture.lease(&lane("ep_a")).await) } else { None };
        fixture.server().cli(&["DEL", &key("queue:w/ep_a.1.0")]).await;

        publish_each(&fixture, &["1", "2", "3"]).await;
        assert_eq!(fixture.partition_stats().await.backlog_events, 3);
        if let Some(lease) = lease {
            fixture.deliver(&lease).await;
            fixture.store.give_back(&lease.lane, lease.token).await.unwrap();
        }
        assert_eq!(fixture.deliver_all().await, ["1", "2", "3"], "leased: {is_leased}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn events_that_are_resent_after_a_queue_was_deleted_are_all_delivered() {
    let fixture = store_with(Limits { backlog_events: 2, ..Limits::default() }).await;
    publish_each(&fixture, &["1", "2", "kept-1", "kept-2"]).await;
    fixture.deliver_all().await;
    fixture.server().cli(&["DEL", &key("queue:w/ep_a.1.0")]).await;
    fixture.store.resend(&ws("w"), &ep("ep_a"), ResendFrom::Dropped, &[ev("1"), ev("2")]).await.unwrap();
    assert_eq!(fixture.deliver_all().await, ["1", "2"]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_resend_that_a_damaged_key_refuses_leaves_the_event_in_the_dropped_list() {
    for name in ["queue:w/ep_a.1.0", "resent:w/ep_a", "dropped_by_time:w/ep_a"] {
        let fixture = store_with(Limits { backlog_events: 1, ..Limits::default() }).await;
        publish_each(&fixture, &["1", "2"]).await;
        fixture.deliver_all().await;
        let resend = async || fixture.store.resend(&ws("w"), &ep("ep_a"), ResendFrom::Dropped, &[ev("1")]).await;
        fixture.server().cli(&["SET", &key(name), "text"]).await;
        assert!(matches!(resend().await, Err(StoreError::Refused(_))), "{name}");

        fixture.server().cli(&["DEL", &key(name)]).await;
        assert_eq!(fixture.dropped_ids("ep_a").await, ["1"], "{name}");
        resend().await.unwrap();
        assert_eq!(fixture.deliver_all().await, ["1"], "{name}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_dropped_list_whose_keys_were_deleted_counts_only_later_events() {
    for later in [&[][..], &["4"]] {
        let fixture = store_with(Limits { backlog_events: 1, ..Limits::default() }).await;
        publish_each(&fixture, &["1", "2", "3"]).await;
        for name in DROPPED_KEYS {
            fixture.server().cli(&["DEL", &key(&format!("{name}:w/ep_a"))]).await;
        }
        publish_each(&fixture, later).await;
        fixture.run_maintenance().await;
        assert_eq!(fixture.endpoint("ep_a").await.dropped.events, later.len() as u64);
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn events_that_arrive_after_a_queue_was_shortened_are_all_delivered() {
    let fixture = store_with(Limits::default()).await;
    publish_each(&fixture, &["kept-1", "kept-2", "kept-3"]).await;
    fixture.deliver_all().await;
    fixture.publish(&["deleted"]).await;
    fixture.server().cli(&["LTRIM", &key("queue:w/ep_a.1.0"), "0", "1"]).await;
    publish_each(&fixture, &["1", "2", "3"]).await;
    assert_eq!(fixture.deliver_all().await, ["1", "2", "3"]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_exhausted_event_that_a_damaged_dropped_list_cannot_take_counts_as_lost() {
    for name in DROPPED_KEYS {
        let fixture = store_with(Limits::default()).await;
        let damaged = key(&format!("{name}:w/ep_a"));
        fixture.server().cli(&["SET", &damaged, "text"]).await;
        assert!(fixture.fail_times("ep_a", 1).await[0].dropped, "{name}");
        assert!(fixture.store.maintain(partition_of("w"), None).await.unwrap().is_incomplete, "{name}");

        fixture.server().cli(&["DEL", &damaged]).await;
        assert_eq!(fixture.endpoint("ep_a").await.dropped.gone, 1, "{name}");
        assert_no_dropped_keys(&fixture).await;
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_full_dropped_list_whose_keys_were_deleted_takes_further_events() {
    for names in [&DROPPED_KEYS[..1], &DROPPED_KEYS[..2], &DROPPED_KEYS[..]] {
        let fixture = store_with(Limits { backlog_events: 1, dropped_events: 2, ..Limits::default() }).await;
        publish_each(&fixture, &["1", "2", "3"]).await;
        for name in names {
            assert_eq!(fixture.server().cli(&["DEL", &key(&format!("{name}:w/ep_a"))]).await, redis::Value::Int(1));
        }
        publish_each(&fixture, &["4", "5", "6"]).await;
        assert_eq!(sorted_dropped_ids(&fixture).await, ["4", "5"], "{names:?}");
        assert_eq!(fixture.deliver_all().await, ["6"], "{names:?}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_dropped_list_without_its_index_can_be_evicted() {
    let fixture = store_with(Limits { backlog_events: 1, dropped_events: 3, ..Limits::default() }).await;
    publish_each(&fixture, &["1", "2", "3", "4"]).await;
    fixture.server().cli(&["DEL", &key("dropped_by_number:w/ep_a")]).await;
    evict_all(&fixture).await;
    assert_no_dropped_keys(&fixture).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_dropped_list_whose_entries_were_deleted_leaves_nothing_behind() {
    for expires in [false, true] {
        let fixture = store_with(Limits { backlog_events: 1, ..Limits::default() }).await;
        publish_each(&fixture, &["1", "2", "3"]).await;
        fixture.deliver_all().await;
        assert_eq!(fixture.server().cli(&["DEL", &key("dropped:w/ep_a")]).await, redis::Value::Int(1));
        if expires {
            fixture.advance(72 * HOUR);
            fixture.run_maintenance().await;
        } else {
            evict_all(&fixture).await;
        }
        assert_no_dropped_keys(&fixture).await;
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn maintenance_leaves_a_dropped_list_alone_while_some_of_its_keys_are_missing() {
    for names in [&DROPPED_KEYS[..1], &DROPPED_KEYS[..2], &DROPPED_KEYS[..3]] {
        let fixture = store_with(Limits { backlog_events: 1, ..Limits::default() }).await;
        publish_each(&fixture, &["1", "2", "3"]).await;
        fixture.deliver_all().await;
        for name in names {
            fixture.server().cli(&["RENAME", &key(&format!("{name}:w/ep_a")), &format!("aside-{name}")]).await;
        }
        fixture.run_maintenance().await;
        for name in names {
            fixture.server().cli(&["RENAME", &format!("aside-{name}"), &key(&format!("{name}:w/ep_a"))]).await;
        }
        assert_eq!(fixture.endpoint("ep_a").await.dropped.events, 2, "{names:?}");
        fixture.store.resend(&ws("w"), &ep("ep_a"), ResendFrom::Dropped, &[ev("1"), ev("2")]).await.unwrap();
        assert_eq!(fixture.deliver_all().await, ["1", "2"], "{names:?}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn relief_does_not_wait_for_borrowed_events_that_were_deleted() {
    for name in ["queue", "dropped"] {
        let limits = Limits { backlog_bytes: 30, ..Limits::default() };
        let policy = Policy { backlog_borrow: true, memory_max: Some(1 << 30), limits, ..Policy::default() };
        let fixture = StoreFixture::open_with(&open_redis, policy).await;
        fixture.create_endpoint("ep_a", 1).await;
        fixture.publish(&["kept"]).await;
        fixture.deliver_all().await;
        for id in 100..120 {
            fixture.publish(&[&id.to_string()]).await;
        }
        fixture.disable("ep_a").await;
        if name == "dropped" {
            fixture.advance(72 * HOUR);
            fixture.run_maintenance().await;
        }
        let keys = fixture.server().cli(&["KEYS", &format!("*:{name}:*")]).await;
        let [key]: [String; 1] = redis::from_redis_value(keys).unwrap();
        let borrowers = async || fixture.store.borrowers(&[partition_of("w")]).await.unwrap();
        let borrower = borrowers().await.remove(0);
        let deletion: &[&str] = if name == "queue" { &["LTRIM", &key, "0", "1"] } else { &["DEL", &key] };
        fixture.server().cli(deletion).await;

        let evicted = fixture.store.evict_borrowed(&borrower, u64::MAX, 0).await;
        if name == "queue" {
            assert!(matches!(evicted, Err(StoreError::Refused(_))), "relief skips a refused endpoint: {evicted:?}");
        }
        assert_eq!(borrowers().await, [], "{name}");
    }
}
