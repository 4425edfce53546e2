//! While a key of an endpoint has the wrong type, its limits still bound its backlog, and no event is lost uncounted.

use recadero_core::process::clock::Clock;
use recadero_core::reporting::notice::Channel;
use recadero_core::settings::policy::{Limits, Policy};
use recadero_core::store::StoreError;
use recadero_core::store::records::Unblock;
use recadero_core::store::restore::restore;
use recadero_core::store::short_forms::ShortForms;
use recadero_notify::mail::EmailWriter;
use recadero_notify::smtp::{EmailChannel, Sender, SmtpRelay};
use recadero_notify::{NotificationChannel, SendFailure};

use super::backends::open_redis;
use super::redis_data::key;
use super::redis_repairs::{DROPPED_KEYS, assert_no_dropped_keys, publish_each, sorted_dropped_ids, store_with};
use super::store_fixture::{HOUR, SECOND, StoreFixture, ep, ev, lane, partition_of, ws};

/// The size of a body whose id has three digits.
pub(super) const BYTES: u64 = 12;

/// Overwrites a key, and keeps what it had for [`undo_damage`].
pub(super) async fn damage(fixture: &StoreFixture, name: &str) {
    let _ = fixture.server().query(&["RENAME", &key(name), "aside"]).await;
    fixture.server().cli(&["SET", &key(name), "text"]).await;
}

pub(super) async fn undo_damage(fixture: &StoreFixture, name: &str) {
    fixture.server().cli(&["DEL", &key(name)]).await;
    let _ = fixture.server().query(&["RENAME", "aside", &key(name)]).await;
}

async fn is_damage_reported(fixture: &StoreFixture) -> bool {
    fixture.store.maintain(partition_of("w"), None).await.unwrap().is_incomplete
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn events_beyond_a_limit_count_as_lost_while_the_dropped_list_is_damaged() {
    let by_events = Limits { backlog_events: 2, ..Limits::default() };
    let by_bytes = Limits { backlog_bytes: 2 * BYTES, ..Limits::default() };
    for limits in [by_events, by_bytes] {
        for name in DROPPED_KEYS.map(|name| format!("{name}:w/ep_a")) {
            let fixture = store_with(limits.clone()).await;
            damage(&fixture, &name).await;
            publish_each(&fixture, &["101", "102", "103", "104", "105"]).await;
            assert_eq!(fixture.partition_stats().await.backlog_events, 2, "{name}");
            assert!(is_damage_reported(&fixture).await, "{name}");

            undo_damage(&fixture, &name).await;
            assert_eq!(fixture.endpoint("ep_a").await.dropped.gone, 3, "{name}");
            assert_eq!(fixture.deliver_all().await, ["104", "105"], "{name}");
        }
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn events_beyond_a_limit_enter_the_dropped_list_while_another_key_is_damaged() {
    for name in ["drops:w/ep_a", "kept:w/ep_a.1.0", "queue:w/ep_a.1.1"] {
        let policy = Policy { limits: Limits { backlog_events: 2, ..Limits::default() }, ..Policy::default() };
        let fixture = StoreFixture::open_with(&open_redis, policy).await;
        fixture.create_endpoint("ep_a", 2).await;
        fixture.publish(&["delivered"]).await;
        fixture.deliver_all().await;
        damage(&fixture, name).await;
        publish_each(&fixture, &["1", "2", "3", "4"]).await;
        assert!(is_damage_reported(&fixture).await, "{name}");

        undo_damage(&fixture, name).await;
        assert_eq!(sorted_dropped_ids(&fixture).await, ["1", "2"], "{name}");
        assert_eq!(fixture.deliver_all().await, ["3", "4"], "{name}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_damaged_borrower_gives_back_its_dropped_list_and_what_its_other_lanes_have_borrowed() {
    for name in DROPPED_KEYS.map(|name| format!("{name}:w/ep_a")).into_iter().chain(["queue:w/ep_a.1.1".to_owned()]) {
        let limits = Limits { backlog_bytes: 3 * BYTES, ..Limits::default() };
        let policy = Policy { backlog_borrow: true, memory_max: Some(1 << 30), limits, ..Policy::default() };
        let fixture = StoreFixture::open_with(&open_redis, policy).await;
        fixture.create_endpoint("ep_a", 2).await;
        publish_each(&fixture, &["098", "099", "100"]).await;
        fixture.advance(73 * HOUR);
        fixture.run_maintenance().await;
        fixture.publish_for_contact("101", 1).await;
        publish_each(&fixture, &["102", "103", "104", "105", "106"]).await;
        damage(&fixture, &name).await;
        let in_damaged_lane = u64::from(name.starts_with("queue"));

        let borrowers = async || fixture.store.borrowers(&[partition_of("w")]).await.unwrap();
        let borrower = borrowers().await.remove(0);
        assert_eq!(borrower.bytes, (6 - in_damaged_lane) * BYTES, "{name}");
        let evicted = fixture.store.evict_borrowed(&borrower, u64::MAX, 0).await.unwrap();
        assert_eq!(evicted.deleted, if name.starts_with("dropped:") { 0 } else { 3 }, "{name}");
        assert_eq!(fixture.partition_stats().await.backlog_events, 3 + in_damaged_lane, "{name}");
        assert_eq!(borrowers().await, [], "{name}");
        fixture.server().cli(&["DEL", &key(&name)]).await;
        assert_no_dropped_keys(&fixture).await;
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_borrower_of_a_damaged_workspace_gives_back_what_it_has_borrowed_and_its_owner_is_told() {
    let limits = Limits { backlog_events: 2, ..Limits::default() };
    let policy = Policy { backlog_borrow: true, memory_max: Some(1 << 30), limits, ..Policy::default() };
    let fixture = StoreFixture::open_with(&open_redis, policy).await;
    fixture.create_endpoint("ep_a", 1).await;
    publish_each(&fixture, &["101", "102", "103", "104", "105"]).await;
    fixture.settle_notices().await;
    damage(&fixture, "workspace:w").await;

    let borrower = fixture.store.borrowers(&[partition_of("w")]).await.unwrap().remove(0);
    let evicted = fixture.store.evict_borrowed(&borrower, u64::MAX, 0).await.unwrap();
    assert_eq!(evicted.dropped, 3);

    undo_damage(&fixture, "workspace:w").await;
    let channels: Vec<_> = fixture.notices().await.iter().map(|leased| leased.channel).collect();
    assert!(Channel::WITH_URL.iter().chain([&Channel::Mail]).all(|it| channels.contains(it)), "{channels:?}");
    assert_eq!(fixture.endpoint("ep_a").await.dropped.gone, 3);
    assert_eq!(fixture.deliver_all().await, ["104", "105"]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_events_of_a_deleted_queue_take_no_room_from_other_lanes() {
    let policy = Policy { limits: Limits { backlog_events: 2, ..Limits::default() }, ..Policy::default() };
    let fixture = StoreFixture::open_with(&open_redis, policy).await;
    fixture.create_endpoint("ep_a", 2).await;
    fixture.disable("ep_a").await;
    fixture.publish(&["1"]).await;
    fixture.publish_for_contact("deleted-1", 1).await;
    fixture.publish_for_contact("deleted-2", 1).await;
    fixture.server().cli(&["DEL", &key("queue:w/ep_a.1.1")]).await;
    fixture.publish(&["2"]).await;
    assert_eq!(fixture.dropped_ids("ep_a").await, ["1"]);

    restore(&*fixture.store, &ws("w"), &ep("ep_a"), SECOND).await.unwrap();
    assert!(fixture.dropped_ids("ep_a").await.is_empty());
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_discard_and_a_skip_wait_for_the_repair_of_the_dropped_list() {
    for name in DROPPED_KEYS.map(|name| format!("{name}:w/ep_a")) {
        let fixture = store_with(Limits::default()).await;
        publish_each(&fixture, &["1", "2"]).await;
        fixture.fail(&fixture.lease(&lane("ep_a")).await).await;
        fixture.disable("ep_a").await;
        let discard = async || fixture.store.enable_fully(&ws("w"), &ep("ep_a"), true).await;
        damage(&fixture, &name).await;
        let skipped = fixture.store.unblock(&lane("ep_a"), &ev("1"), Unblock::Skip).await;
        assert!(matches!(skipped, Err(StoreError::Refused(_))), "{name}");
        assert!(matches!(discard().await, Err(StoreError::Refused(_))), "{name}");

        undo_damage(&fixture, &name).await;
        assert_eq!(discard().await.unwrap(), Some(2), "{name}");
        assert_eq!(sorted_dropped_ids(&fixture).await, ["1", "2"], "{name}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_discard_of_more_than_the_dropped_list_holds_waits_for_its_repair_too() {
    let ids: Vec<_> = (100..400).map(|id| id.to_string()).collect();
    for name in DROPPED_KEYS.map(|name| format!("{name}:w/ep_a")) {
        let fixture = store_with(Limits { dropped_events: 2, log_events: 2, ..Limits::default() }).await;
        fixture.publish(&ids.iter().map(String::as_str).collect::<Vec<_>>()).await;
        fixture.disable("ep_a").await;
        let discard = async || fixture.store.enable_fully(&ws("w"), &ep("ep_a"), true).await;
        damage(&fixture, &name).await;
        assert!(matches!(discard().await, Err(StoreError::Refused(_))), "{name}");
        assert_eq!(fixture.partition_stats().await.backlog_events, 300, "{name}");

        undo_damage(&fixture, &name).await;
        assert_eq!(discard().await.unwrap(), Some(300), "{name}");
        assert_eq!(sorted_dropped_ids(&fixture).await, ["398", "399"], "{name}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_notice_about_a_damaged_endpoint_does_not_pause_its_channel() {
    let fixture = store_with(Limits::default()).await;
    fixture.disable("ep_a").await;
    let notice = fixture.notices().await.remove(0).notice;
    damage(&fixture, "endpoint:w/ep_a").await;
    let (store, policy) = (fixture.store.clone(), Policy::default().into());
    let channel = EmailChannel {
        writer: EmailWriter { clock: Clock::system(), store, policy, public_url: None, platform: "Shop".to_owned() },
        relay: SmtpRelay::parse("smtp://127.0.0.1:1").unwrap(),
        from: Sender::parse("hooks@shop.test").unwrap(),
    };
    let sent = channel.send(&notice).await;
    assert!(matches!(sent, Err(SendFailure::NoticeRefused(_))), "{sent:?}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_restore_that_a_damaged_key_refuses_leaves_the_events_in_the_dropped_list() {
    for name in ["queue:w/ep_a.1.0", "kept:w/ep_a.1.0", "drops:w/ep_a", "dropped_by_time:w/ep_a"] {
        let fixture = store_with(Limits::default()).await;
        publish_each(&fixture, &["1", "2"]).await;
        fixture.disable("ep_a").await;
        fixture.advance(73 * HOUR);
        fixture.run_maintenance().await;
        let restore = async || restore(&*fixture.store, &ws("w"), &ep("ep_a"), SECOND).await;
        damage(&fixture, name).await;
        assert!(matches!(restore().await, Err(StoreError::Refused(_))), "{name}");

        undo_damage(&fixture, name).await;
        assert_eq!(sorted_dropped_ids(&fixture).await, ["1", "2"], "{name}");
        restore().await.unwrap();
        assert_eq!(fixture.endpoint("ep_a").await.backlog_events, 2, "{name}");
    }
}
