//! Backlogs that borrow memory.

use std::ops::Range;

use recadero_core::memory_pressure::borrowing::Borrower;
use recadero_core::report::delay::CatchUp;
use recadero_core::reporting::notice::WarningCause;
use recadero_core::settings::policy::{Limits, Policy};
use recadero_core::store::restore::restore;

use crate::store::backends::Open;
use crate::store::store_fixture::{HOUR, SECOND, StoreFixture, ep, partition_of, ws};

promises! {
    a_borrower_holds_fifty_times_each_limit,
    without_a_known_memory_limit_nothing_is_borrowed,
    only_what_is_needed_and_beyond_the_plain_limits_is_taken_back,
    the_age_limit_stays_and_the_dropped_list_and_restores_have_the_larger_size,
    a_restore_into_an_empty_lane_can_make_a_borrower,
    a_full_backlog_drops_in_groups_of_a_hundredth,
    evicted_events_do_not_count_as_progress,
    a_forecast_knows_that_a_full_backlog_drops_events,
}

/// The size of a body whose id has three digits.
const BYTES: u64 = 12;

fn policy(backlog_events: u64, backlog_bytes: u64) -> Policy {
    let limits = Limits { backlog_events, backlog_bytes, ..Limits::default() };
    Policy { backlog_borrow: true, memory_max: Some(1 << 30), limits, ..Policy::default() }
}

async fn with_events(open: &Open, policy: Policy, ids: Range<u32>) -> StoreFixture {
    let fixture = StoreFixture::open_with(open, policy).await;
    fixture.create_endpoint("ep_a", 1).await;
    for id in ids {
        fixture.publish(&[&id.to_string()]).await;
    }
    fixture
}

async fn borrowers(fixture: &StoreFixture) -> Vec<Borrower> {
    fixture.store.borrowers(&[partition_of("w")]).await.expect("borrowers")
}

async fn a_borrower_holds_fifty_times_each_limit(open: &Open) {
    for policy in [policy(2, 1 << 20), policy(1_000, 2 * BYTES)] {
        let fixture = with_events(open, policy, 100..203).await;
        assert_eq!(fixture.endpoint("ep_a").await.backlog_events, 100);
        assert_eq!(borrowers(&fixture).await[0].bytes, 98 * BYTES);
        assert_eq!(fixture.deliver_all().await[0], "103");
        assert!(borrowers(&fixture).await.is_empty());
    }
}

async fn without_a_known_memory_limit_nothing_is_borrowed(open: &Open) {
    let fixture = with_events(open, Policy { memory_max: None, ..policy(2, 1 << 20) }, 100..105).await;
    assert!(!fixture.store.may_borrow(&ws("w"), &ep("ep_a")).await.expect("may_borrow"));
    assert_eq!(fixture.deliver_all().await, ["103", "104"]);
}

async fn only_what_is_needed_and_beyond_the_plain_limits_is_taken_back(open: &Open) {
    let fixture = with_events(open, policy(2, 1 << 20), 100..201).await;
    let borrower = borrowers(&fixture).await.remove(0);
    for (bytes, used_min, dropped) in [(BYTES, 1 << 30, 0), (3 * BYTES, 0, 3), (u64::MAX, 0, 95), (u64::MAX, 0, 0)] {
        let evicted = fixture.store.evict_borrowed(&borrower, bytes, used_min).await.expect("evict_borrowed");
        assert_eq!(evicted.dropped, dropped);
    }
    assert!(fixture.settle_notices().await.iter().any(|it| it.notice.cause == Some(WarningCause::Evicted)));
    assert_eq!(fixture.dropped_ids("ep_a").await, ["100"]);
    assert_eq!(fixture.deliver_all().await, ["199", "200"]);
}

async fn the_age_limit_stays_and_the_dropped_list_and_restores_have_the_larger_size(open: &Open) {
    for policy in [policy(2, 1 << 20), policy(1_000, 2 * BYTES)] {
        let fixture = with_events(open, policy, 100..110).await;
        fixture.disable("ep_a").await;
        fixture.advance(72 * HOUR);
        fixture.run_maintenance().await;
        fixture.publish(&["110"]).await;
        assert_eq!(fixture.dropped_ids("ep_a").await.len(), 10);
        assert_eq!(borrowers(&fixture).await.is_empty(), fixture.policy.limits.backlog_events == 2);
        restore(&*fixture.store, &ws("w"), &ep("ep_a"), SECOND).await.expect("restore");
        assert_eq!(fixture.endpoint("ep_a").await.backlog_events, 11);
        assert_eq!(borrowers(&fixture).await[0].bytes, 9 * BYTES);
    }
}

async fn a_restore_into_an_empty_lane_can_make_a_borrower(open: &Open) {
    let fixture = with_events(open, policy(2, 1 << 20), 100..110).await;
    fixture.disable("ep_a").await;
    fixture.advance(72 * HOUR);
    fixture.run_maintenance().await;
    assert_eq!(borrowers(&fixture).await, []);
    restore(&*fixture.store, &ws("w"), &ep("ep_a"), SECOND).await.expect("restore");
    assert_eq!(borrowers(&fixture).await[0].bytes, 8 * BYTES);
}

async fn evicted_events_do_not_count_as_progress(open: &Open) {
    let fixture = with_events(open, policy(2, 1 << 20), 100..200).await;
    let progress = async || fixture.store.progress(&ws("w"), &ep("ep_a")).await.expect("progress");
    fixture.advance(10 * SECOND);
    fixture.run_maintenance().await;
    assert_eq!(progress().await.and_then(|it| it.readings).expect("a reading")[0].waiting, 100);

    let borrower = borrowers(&fixture).await.remove(0);
    fixture.store.evict_borrowed(&borrower, 40 * BYTES, 0).await.expect("evict_borrowed");
    fixture.run_maintenance().await;
    fixture.advance(10 * SECOND);
    let progress = progress().await.expect("the endpoint");
    let [earlier, _] = progress.readings.expect("a new reading");
    assert_eq!((earlier.waiting, progress.now.left_since(earlier)), (60, 0));
}

async fn a_forecast_knows_that_a_full_backlog_drops_events(open: &Open) {
    let fixture = with_events(open, policy(2, 1 << 20), 100..200).await;
    let progress = async || fixture.store.progress(&ws("w"), &ep("ep_a")).await.expect("progress").expect("a reading");
    fixture.advance(10 * SECOND);
    fixture.run_maintenance().await;
    assert_eq!(progress().await.limit_drop_ms, None);

    fixture.advance(10 * SECOND);
    for id in 200..250 {
        fixture.publish(&[&id.to_string()]).await;
    }
    // The limit replaces these events in 20 seconds.
    let delay = fixture.report("ep_a").await.delay.expect("a delay");
    assert_eq!((delay.is_overflowing, delay.wait_ms, delay.catch_up), (true, Some(20_000), CatchUp::Never));
    fixture.advance(60 * SECOND);
    assert!(!fixture.report("ep_a").await.delay.expect("a delay").is_overflowing);
}

async fn a_full_backlog_drops_in_groups_of_a_hundredth(open: &Open) {
    for policy in [policy(200, 1 << 20), policy(1_000, 200 * BYTES)] {
        let fixture = with_events(open, Policy { backlog_borrow: false, ..policy }, 100..300).await;
        for (id, waiting) in [("300", 201), ("301", 202), ("302", 200), ("303", 201)] {
            fixture.publish(&[id]).await;
            assert_eq!(fixture.endpoint("ep_a").await.backlog_events, waiting);
        }
        assert_eq!(fixture.deliver_all().await[0], "103");
    }
}
