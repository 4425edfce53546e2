//! Events that arrive while a queue or a dropped list is damaged, and after an operator has deleted its keys.

use recadero_core::memory_pressure::EvictionCandidate;
use recadero_core::settings::policy::{Limits, Policy};
use recadero_core::store::StoreError;
use recadero_core::store::records::ResendFrom;

use super::backends::open_redis;
use super::redis_data::key;
use super::store_fixture::{StoreFixture, ep, ev, partition_of, ws};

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
