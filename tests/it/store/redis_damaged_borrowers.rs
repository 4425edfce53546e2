//! A loan holds, and its memory is taken back, even if one of the keys that record it is overwritten, deleted or copied from a
//! backup.

use std::sync::Arc;

use recadero::clock::Clock;
use recadero::observe::telemetry::Telemetry;
use recadero::store::lease::Commit;
use recadero::store::redis::RedisStore;
use recadero_core::attempts::attempt::Outcome;
use recadero_core::memory_pressure::borrowing::Borrower;
use recadero_core::settings::policy::{Limits, Policy};
use recadero_core::settings::subscription::SkipReason;
use recadero_core::store::maintenance::Evicted;
use redis::Value;

use super::backends::{open_redis, redis_options};
use super::redis_damaged_backlogs::{BYTES, damage, undo_damage};
use super::redis_data::key;
use super::redis_repairs::publish_each;
use super::store_fixture::{HOUR, StoreFixture, due_round, ep, lane, partition_of, ws};

const HASH: &str = "endpoint:w/ep_a";

async fn lender(limits: Limits) -> StoreFixture {
    let policy = Policy { backlog_borrow: true, memory_max: Some(1 << 30), limits, ..Policy::default() };
    let fixture = StoreFixture::open_with(&open_redis, policy).await;
    fixture.create_endpoint("ep_a", 1).await;
    fixture
}

/// Another process on the same Redis.
async fn without_the_option(lender: &StoreFixture) -> StoreFixture {
    let policy = Policy { backlog_borrow: false, ..lender.policy.clone() };
    let options = redis_options(lender.server(), policy.clone());
    let store = RedisStore::open_at(options, Telemetry::default(), Clock::new(lender.clock.clone())).await.unwrap();
    StoreFixture::with_clock(Arc::new(store), lender.clock.clone(), policy).await
}

async fn borrowers(fixture: &StoreFixture) -> Vec<Borrower> {
    fixture.store.borrowers(&[partition_of("w")]).await.unwrap()
}

async fn borrowed_bytes(fixture: &StoreFixture) -> u64 {
    borrowers(fixture).await.iter().map(|borrower| borrower.bytes).sum()
}

async fn evict(fixture: &StoreFixture, bytes: u64) -> Evicted {
    fixture.store.evict_borrowed(&borrowers(fixture).await[0], bytes, 0).await.unwrap()
}

async fn skip_head(fixture: &StoreFixture) {
    let skip = fixture.commit_of(&fixture.lease(&lane("ep_a")).await, Outcome::Skipped(SkipReason::Unsubscribed));
    fixture.commit(&Commit { wants_next: false, ..skip }).await;
}

async fn back_up(fixture: &StoreFixture) {
    fixture.server().cli(&["COPY", &key(HASH), "aside"]).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_borrower_without_a_readable_hash_loses_its_newest_events_and_no_more_than_it_has_borrowed() {
    let hash = key(HASH);
    for command in [&["SET", &hash, "text"][..], &["DEL", &hash], &["HSET", &hash, "generations", "text"]] {
        let fixture = lender(Limits { backlog_events: 3, ..Limits::default() }).await;
        publish_each(&fixture, &["099", "100"]).await;
        fixture.deliver_all().await;
        publish_each(&fixture, &["101", "102", "103", "104", "105", "106", "107"]).await;
        back_up(&fixture).await;
        fixture.server().cli(command).await;

        assert_eq!(borrowed_bytes(&fixture).await, 4 * BYTES, "{command:?}");
        let evicted = evict(&fixture, BYTES).await;
        assert_eq!((evicted.dropped, evicted.freed_bytes), (1, BYTES), "{command:?}");
        assert_eq!(evict(&fixture, u64::MAX).await.dropped, 3, "{command:?}");
        assert_eq!(borrowers(&fixture).await, [], "{command:?}");

        undo_damage(&fixture, HASH).await;
        assert_eq!(borrowers(&fixture).await, [], "{command:?}");
        assert_eq!(fixture.partition_stats().await.backlog_events, 3, "{command:?}");
        assert_eq!(fixture.deliver_all().await, ["101", "102", "103"], "{command:?}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn such_a_borrower_gives_back_its_dropped_list_all_generations_and_its_uses_of_shared_bodies() {
    let fixture = lender(Limits { backlog_bytes: 2 * BYTES, ..Limits::default() }).await;
    fixture.create_endpoint("ep_b", 1).await;
    publish_each(&fixture, &["098", "099", "100"]).await;
    fixture.advance(73 * HOUR);
    fixture.run_maintenance().await;
    publish_each(&fixture, &["101", "102"]).await;
    fixture.change_lanes("ep_a", 2).await;
    publish_each(&fixture, &["103", "104", "105"]).await;
    assert_eq!(borrowed_bytes(&fixture).await, 2 * 6 * BYTES);
    damage(&fixture, HASH).await;

    let evicted = evict(&fixture, u64::MAX).await;
    assert_eq!((evicted.deleted, evicted.dropped), (3, 3));
    assert_eq!(fixture.server().cli(&["KEYS", "*:dropped*ep_a"]).await, Value::Array(Vec::new()));
    fixture.store.delete_endpoint(&ws("w"), &ep("ep_b")).await.unwrap();
    assert_eq!(fixture.server().cli(&["HLEN", &key("bodies")]).await, Value::Int(2));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_hash_from_an_older_backup_hides_nothing_that_was_borrowed_since() {
    for gets_event in [false, true] {
        let fixture = lender(Limits { backlog_bytes: 2 * BYTES, ..Limits::default() }).await;
        back_up(&fixture).await;
        publish_each(&fixture, &["099", "100"]).await;
        fixture.advance(73 * HOUR);
        fixture.run_maintenance().await;
        publish_each(&fixture, &["101", "102", "103", "104", "105"]).await;
        undo_damage(&fixture, HASH).await;
        if gets_event {
            fixture.publish(&["106"]).await;
        }

        let waiting = 5 + u64::from(gets_event);
        assert_eq!(borrowed_bytes(&fixture).await, waiting * BYTES);
        let evicted = evict(&fixture, u64::MAX).await;
        assert_eq!((evicted.deleted, evicted.dropped), (2, waiting - 2));
        fixture.run_maintenance().await;
        assert_eq!(fixture.deliver_all().await, if gets_event { ["105", "106"] } else { ["104", "105"] });
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_hash_from_before_an_eviction_takes_no_waiting_event_for_a_delivered_one() {
    let fixture = lender(Limits { backlog_events: 3, ..Limits::default() }).await;
    publish_each(&fixture, &["099", "100"]).await;
    fixture.deliver_all().await;
    back_up(&fixture).await;
    publish_each(&fixture, &["101", "102", "103", "104"]).await;
    evict(&fixture, u64::MAX).await;
    undo_damage(&fixture, HASH).await;
    fixture.publish(&["105"]).await;
    assert_eq!(fixture.deliver_all().await, ["102", "103", "104", "105"]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_hash_from_before_the_first_shared_body_still_finds_and_releases_such_bodies() {
    let fixture = lender(Limits { backlog_events: 1, ..Limits::default() }).await;
    back_up(&fixture).await;
    fixture.create_endpoint("ep_b", 1).await;
    publish_each(&fixture, &["101", "102", "103"]).await;
    fixture.store.delete_endpoint(&ws("w"), &ep("ep_b")).await.unwrap();
    undo_damage(&fixture, HASH).await;
    borrowers(&fixture).await;
    fixture.run_maintenance().await;

    let lease = fixture.lease(&lane("ep_a")).await;
    assert_eq!(fixture.deliver_from(lease).await, ["101", "102", "103"]);
    fixture.store.delete_endpoint(&ws("w"), &ep("ep_a")).await.unwrap();
    assert_eq!(fixture.server().cli(&["HLEN", &key("bodies")]).await, Value::Int(0));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn large_events_among_small_ones_count_with_their_size_during_the_damage_and_after_the_copy() {
    let fixture = lender(Limits { backlog_bytes: 2 * BYTES, ..Limits::default() }).await;
    fixture.server().cli(&["COPY", &key(HASH), "old"]).await;
    let (early, late) = (format!("104{}", "x".repeat(100)), format!("107{}", "x".repeat(30)));
    publish_each(&fixture, &["101", "102", "103", &early, "105", "106", &late]).await;
    assert_eq!(borrowed_bytes(&fixture).await, 5 * BYTES + 130);

    damage(&fixture, HASH).await;
    assert_eq!(borrowed_bytes(&fixture).await, 5 * BYTES + 130);
    assert_eq!(evict(&fixture, 1).await.freed_bytes, BYTES + 30);
    assert_eq!(borrowed_bytes(&fixture).await, 4 * BYTES + 100);

    fixture.server().cli(&["RENAME", "old", &key(HASH)]).await;
    assert_eq!(borrowed_bytes(&fixture).await, 4 * BYTES + 100);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn events_that_arrive_between_a_copy_and_its_correction_count_with_their_own_size() {
    // The copy is noticed by its lower sequence number, or because the damage was.
    for (is_damage_seen, later) in [(false, &["105"][..]), (true, &["105", "106", "107", "108", "109"])] {
        let fixture = lender(Limits { backlog_bytes: 2 * BYTES, ..Limits::default() }).await;
        back_up(&fixture).await;
        publish_each(&fixture, &[&format!("101{}", "x".repeat(100)), "102", "103"]).await;
        if is_damage_seen {
            fixture.server().cli(&["DEL", &key(HASH)]).await;
        }
        assert_eq!(borrowed_bytes(&fixture).await, BYTES + 100);
        undo_damage(&fixture, HASH).await;
        publish_each(&fixture, later).await;
        assert_eq!(borrowed_bytes(&fixture).await, (1 + later.len() as u64) * BYTES + 100, "{later:?}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_burst_after_an_exact_copy_keeps_its_bytes() {
    let fixture = lender(Limits { backlog_bytes: 50 * BYTES, ..Limits::default() }).await;
    let ids: Vec<_> = (0..1_200).map(|id| format!("{id:03x}")).collect();
    let ids: Vec<_> = ids.iter().map(String::as_str).collect();
    fixture.publish(&ids[..100]).await;
    damage(&fixture, HASH).await;
    assert_eq!(borrowed_bytes(&fixture).await, 50 * BYTES);
    undo_damage(&fixture, HASH).await;
    fixture.publish(&ids[100..]).await;
    assert_eq!(borrowed_bytes(&fixture).await, 1_150 * BYTES);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn events_that_were_discarded_just_before_the_damage_still_count() {
    let fixture = lender(Limits { backlog_bytes: 2 * BYTES, ..Limits::default() }).await;
    publish_each(&fixture, &["101", "102", "103", "104"]).await;
    fixture.disable("ep_a").await;
    fixture.store.enable(&ws("w"), &ep("ep_a"), true).await.unwrap();
    damage(&fixture, HASH).await;
    assert_eq!(borrowed_bytes(&fixture).await, 2 * BYTES);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_copy_does_not_bring_back_the_bytes_of_a_dropped_list_of_the_same_length() {
    let fixture = lender(Limits { backlog_bytes: 2 * BYTES, dropped_events: 1, ..Limits::default() }).await;
    for (id, is_backed_up) in [("101".to_owned(), true), (format!("102{}", "x".repeat(100)), false)] {
        fixture.publish(&[&id]).await;
        fixture.advance(73 * HOUR);
        fixture.run_maintenance().await;
        if is_backed_up {
            back_up(&fixture).await;
        }
    }
    undo_damage(&fixture, HASH).await;
    assert_eq!(borrowed_bytes(&fixture).await, 100 - BYTES);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_recounted_lane_that_becomes_empty_keeps_no_estimated_bytes() {
    for is_evicted in [false, true] {
        let fixture = lender(Limits { backlog_bytes: 2 * BYTES, ..Limits::default() }).await;
        publish_each(&fixture, &[&format!("101{}", "x".repeat(90)), "102", "103"]).await;
        assert_eq!(borrowed_bytes(&fixture).await, BYTES + 90);
        fixture.server().cli(&["LPOP", &key("queue:w/ep_a.1.0"), "2"]).await;
        assert_eq!(borrowed_bytes(&fixture).await, 60);
        if is_evicted {
            assert_eq!(evict(&fixture, u64::MAX).await.dropped, 2);
        } else {
            assert_eq!(fixture.deliver_all().await.len(), 2);
        }
        publish_each(&fixture, &["104", "105"]).await;
        assert_eq!(borrowers(&fixture).await, [], "evicted: {is_evicted}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_hash_from_the_time_of_an_earlier_loan_does_not_borrow_unseen() {
    let fixture = lender(Limits { backlog_events: 2, ..Limits::default() }).await;
    publish_each(&fixture, &["101", "102", "103"]).await;
    fixture.deliver_all().await;
    back_up(&fixture).await;
    assert_eq!(borrowers(&fixture).await, []);
    undo_damage(&fixture, HASH).await;
    publish_each(&fixture, &["104", "105", "106"]).await;
    assert_eq!(borrowed_bytes(&fixture).await, BYTES);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_borrower_whose_keys_are_all_deleted_is_forgotten() {
    let fixture = lender(Limits { backlog_events: 1, ..Limits::default() }).await;
    publish_each(&fixture, &["101", "102"]).await;
    fixture.server().cli(&["DEL", &key(HASH), &key("queue:w/ep_a.1.0")]).await;
    assert_eq!(fixture.server().cli(&["HLEN", &key("borrowers")]).await, Value::Int(1));
    assert_eq!(borrowers(&fixture).await, []);
    assert_eq!(fixture.server().cli(&["HLEN", &key("borrowers")]).await, Value::Int(0));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_damaged_list_of_borrowers_leaves_the_larger_limits_in_force() {
    let fixture = lender(Limits { backlog_events: 1, ..Limits::default() }).await;
    damage(&fixture, "borrowers").await;
    let ids: Vec<_> = (100..160).map(|id| id.to_string()).collect();
    publish_each(&fixture, &ids.iter().map(String::as_str).collect::<Vec<_>>()).await;
    assert_eq!(fixture.deliver_all().await, ids[10..]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_process_without_the_option_keeps_a_loan_that_either_key_records() {
    let (list, hash) = (key("borrowers"), key(HASH));
    let ids: Vec<_> = (100..160).map(|id| id.to_string()).collect();
    let ids: Vec<_> = ids.iter().map(String::as_str).collect();
    for command in [&["DEL", &list][..], &["SET", &list, "text"], &["RENAME", "aside", &hash]] {
        let fixture = lender(Limits { backlog_events: 1, ..Limits::default() }).await;
        back_up(&fixture).await;
        publish_each(&fixture, &ids[..3]).await;
        fixture.server().cli(command).await;
        let other = without_the_option(&fixture).await;
        publish_each(&other, &ids[3..]).await;
        assert_eq!(other.deliver_all().await, ids[10..], "{command:?}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_event_or_a_sweep_lists_a_borrower_again() {
    for gets_event in [false, true] {
        let fixture = lender(Limits { backlog_events: 1, ..Limits::default() }).await;
        publish_each(&fixture, &["101", "102", "103"]).await;
        fixture.server().cli(&["DEL", &key("borrowers")]).await;
        let other = without_the_option(&fixture).await;
        assert!(other.store.may_borrow(&ws("w"), &ep("ep_a")).await.unwrap());
        if gets_event {
            other.publish(&["104"]).await;
        } else {
            other.run_maintenance().await;
        }
        assert_eq!(evict(&other, u64::MAX).await.dropped, 2 + u64::from(gets_event));

        assert_eq!(borrowers(&other).await, []);
        other.publish(&["105"]).await;
        assert_eq!(other.deliver_all().await, ["105"], "the loan has ended");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_loan_outlasts_a_copy_and_then_the_loss_of_the_list() {
    let fixture = lender(Limits { backlog_events: 1, ..Limits::default() }).await;
    back_up(&fixture).await;
    publish_each(&fixture, &["101", "102", "103"]).await;
    undo_damage(&fixture, HASH).await;
    assert_eq!(borrowed_bytes(&fixture).await, 2 * BYTES);
    fixture.server().cli(&["DEL", &key("borrowers")]).await;
    fixture.run_maintenance().await;
    assert_eq!(borrowed_bytes(&fixture).await, 2 * BYTES);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_copy_that_counts_as_many_events_as_its_lane_has_takes_none_for_a_delivered_one() {
    let fixture = lender(Limits { backlog_events: 1, ..Limits::default() }).await;
    fixture.publish(&["100"]).await;
    fixture.deliver_all().await;
    publish_each(&fixture, &["101", "102"]).await;
    back_up(&fixture).await;
    publish_each(&fixture, &["103", "104"]).await;
    assert_eq!(evict(&fixture, 1).await.dropped, 1);
    assert_eq!(borrowed_bytes(&fixture).await, 2 * BYTES);
    undo_damage(&fixture, HASH).await;

    // A visit must not replace the measurement by which the copy is noticed.
    fixture.run_maintenance().await;
    assert_eq!(borrowed_bytes(&fixture).await, 2 * BYTES);
    assert_eq!(fixture.deliver_all().await, ["102", "103", "104"]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn damage_to_the_shared_bodies_does_not_mark_the_hash_as_unreadable() {
    let fixture = lender(Limits { backlog_events: 1, ..Limits::default() }).await;
    fixture.create_endpoint("ep_b", 1).await;
    publish_each(&fixture, &["101", "102", "103"]).await;
    assert_eq!(borrowed_bytes(&fixture).await, 4 * BYTES);
    let listed = async || fixture.server().cli(&["HGET", &key("borrowers"), "w/ep_a"]).await;
    let before = listed().await;
    damage(&fixture, "bodies").await;
    assert_eq!(borrowers(&fixture).await, []);
    assert_eq!(listed().await, before);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_event_that_was_skipped_since_the_last_measurement_does_not_wait_again_after_an_exact_copy() {
    let fixture = lender(Limits { backlog_events: 1, ..Limits::default() }).await;
    fixture.publish(&["099"]).await;
    fixture.deliver_all().await;
    publish_each(&fixture, &["100", "101", "102", "103"]).await;
    skip_head(&fixture).await;
    damage(&fixture, HASH).await;
    borrowers(&fixture).await;
    undo_damage(&fixture, HASH).await;
    assert_eq!(borrowed_bytes(&fixture).await, 2 * BYTES);
    assert_eq!(fixture.deliver_all().await, ["101", "102", "103"]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_skipped_event_does_not_wait_again_in_a_lane_that_is_as_an_older_copy_says() {
    let fixture = lender(Limits { backlog_events: 1, ..Limits::default() }).await;
    fixture.publish(&["099"]).await;
    fixture.deliver_all().await;
    fixture.publish(&["100"]).await;
    skip_head(&fixture).await;
    fixture.change_lanes("ep_a", 2).await;
    back_up(&fixture).await;
    publish_each(&fixture, &["101", "102", "103"]).await;
    undo_damage(&fixture, HASH).await;
    assert_eq!(borrowed_bytes(&fixture).await, 2 * BYTES);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_unreadable_list_fails_no_deletion_and_is_rebuilt_without_a_new_event() {
    let list = key("borrowers");
    let not_utf_8 = "redis.call('HSET', KEYS[1], 'w/ep_b', '\\255')";
    for command in [
        &["SET", &list, "text"][..],
        &["HSET", &list, "text", "text"],
        &["HSET", &list, "w/ep_a", "text", "w/ep_b", "0 3 1:1:1:0 0 0 1.0:0:"],
        &["EVAL", not_utf_8, "1", &list],
    ] {
        let fixture = lender(Limits { backlog_events: 1, ..Limits::default() }).await;
        // Each round visits the endpoint with the oldest event, and lanes that are due. Only a sweep finds the other one.
        fixture.create_endpoint("ep_b", 1).await;
        fixture.disable("ep_a").await;
        fixture.disable("ep_b").await;
        publish_each(&fixture, &["101", "102", "103"]).await;
        fixture.deliver_all().await;
        fixture.create_endpoint("ep_c", 1).await;
        due_round(&*fixture.store, partition_of("w")).await;
        fixture.server().cli(command).await;
        fixture.store.delete_endpoint(&ws("w"), &ep("ep_c")).await.unwrap();

        borrowers(&fixture).await;
        due_round(&*fixture.store, partition_of("w")).await;
        assert_eq!(borrowed_bytes(&fixture).await, 2 * 2 * BYTES, "{command:?}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_stray_field_in_the_list_costs_no_other_entry() {
    let fixture = lender(Limits { backlog_events: 1, ..Limits::default() }).await;
    publish_each(&fixture, &["101", "102", "103"]).await;
    damage(&fixture, HASH).await;
    fixture.server().cli(&["HSET", &key("borrowers"), "text", "text"]).await;
    assert_eq!(borrowed_bytes(&fixture).await, 2 * BYTES);
    assert_eq!(fixture.server().cli(&["HLEN", &key("borrowers")]).await, Value::Int(1));
}
