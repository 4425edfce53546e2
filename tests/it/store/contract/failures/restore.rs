//! Dropped events that are put back at their places.

use recadero_core::attempts::attempt::Outcome;
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::settings::policy::{Limits, Policy};
use recadero_core::settings::subscription::SkipReason;
use recadero_core::store::history::EventState;
use recadero_core::store::lease::Commit;
use recadero_core::store::records::{Config, DroppedSummary, ResendFrom, Unblock};
use recadero_core::store::restore::{
    RestoreProgress, RestoreRequest, RestoreStep, Restored, count_restorable, restore,
};
use recadero_core::store::short_forms::ShortForms;

use crate::fixtures::endpoint_config;
use crate::store::backends::{Open, open_redis};
use crate::store::store_fixture::{HOUR, LEASE, MINUTE, StoreFixture, ep, ev, failed, lane, lane_of, ws};

promises! {
    an_endpoint_shows_how_many_events_it_has_dropped_and_when_they_expire,
    events_dropped_since_the_last_delivery_are_sent_before_those_that_wait,
    restored_events_are_merged_around_a_head_that_has_outlasted_them,
    a_skipped_event_is_no_delivery_and_what_the_owner_skips_stays_out,
    each_lane_has_its_own_last_delivery,
    events_of_ended_lanes_go_to_the_oldest_lanes_that_are_left,
    the_newest_events_that_fit_are_restored_and_those_that_are_gone_are_counted,
    a_restored_copy_is_found_before_a_newer_copy_of_its_event,
    the_age_of_the_backlog_starts_again,
    nothing_is_restored_during_an_attempt_or_to_an_enabled_endpoint,
    an_interrupted_restoration_is_continued_by_the_next_one,
    automatic_recovery_does_not_overtake_an_interrupted_restoration,
}

async fn with_limits(open: &Open, limits: Limits) -> StoreFixture {
    let fixture = StoreFixture::open_with(open, Policy { limits, gentle_enable: false, ..Policy::default() }).await;
    fixture.create_endpoint("ep_a", 1).await;
    fixture
}

/// Ends the next events of a lane in the first generation with this outcome. A failure drops the event.
async fn finish(fixture: &StoreFixture, index: u16, outcome: Outcome, events: usize) {
    for _ in 0..events {
        let lease = fixture.lease(&lane_of("w", "ep_a", 1, index)).await;
        let commit = Commit { next: AfterFailure::Drop, wants_next: false, ..fixture.commit_of(&lease, outcome) };
        fixture.commit(&commit).await;
    }
}

/// Disables the endpoint, restores its events and enables it.
async fn restore_all(fixture: &StoreFixture) -> Restored {
    fixture.disable("ep_a").await;
    let restored = restore(&*fixture.store, &ws("w"), &ep("ep_a"), fixture.policy.timeout).await.expect("restore");
    fixture.enable("ep_a").await;
    restored
}

async fn step(fixture: &StoreFixture, limit: usize) -> RestoreStep {
    let request = RestoreRequest { below: None, limit, only_counts: false };
    fixture.store.restore(&ws("w"), &ep("ep_a"), request).await.expect("restore")
}

async fn an_endpoint_shows_how_many_events_it_has_dropped_and_when_they_expire(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    assert_eq!(fixture.endpoint("ep_a").await.dropped, DroppedSummary::default());
    let first_ms = fixture.now_ms();
    fixture.fail_times("ep_a", 1).await;
    fixture.advance(HOUR);
    fixture.fail_times("ep_a", 2).await;
    let expires_ms = Some(first_ms + 72 * 3_600_000);
    assert_eq!(
        fixture.endpoint("ep_a").await.dropped,
        DroppedSummary { events: 3, oldest_ms: Some(first_ms), expires_ms, discarded: 0, gone: 0 }
    );
}

async fn events_dropped_since_the_last_delivery_are_sent_before_those_that_wait(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2", "3", "4", "5", "6"]).await;
    finish(&fixture, 0, failed(), 1).await;
    finish(&fixture, 0, Outcome::Delivered, 1).await;
    finish(&fixture, 0, failed(), 2).await;
    fixture.fail(&fixture.lease(&lane("ep_a")).await).await;
    fixture.disable("ep_a").await;
    assert_eq!(count_restorable(&*fixture.store, &ws("w"), &ep("ep_a")).await.expect("count").events, 2);
    assert_eq!(fixture.endpoint("ep_a").await.dropped.events, 3, "counting changes nothing");

    assert_eq!(restore_all(&fixture).await, Restored { events: 2, gone: 0 });
    let endpoint = fixture.endpoint("ep_a").await;
    assert_eq!((endpoint.backlog_events, endpoint.dropped.events), (4, 1));
    assert_eq!(fixture.partition_stats().await.backlog_events, 4);
    let lease = fixture.lease(&lane("ep_a")).await;
    assert_eq!((lease.seq, lease.attempt, lease.event.resend), (3, 1, false));
    assert_eq!([fixture.deliver_from(lease).await, fixture.deliver_all().await].concat(), ["3", "4", "5", "6"]);
    let history = fixture.store.history(&ws("w"), &ep("ep_a"), 0, 10).await.expect("history").events;
    let delivered: Vec<_> = history.iter().map(|event| event.state == EventState::Delivered).collect();
    assert_eq!(delivered, [false, true, true, true, true, true]);
}

async fn restored_events_are_merged_around_a_head_that_has_outlasted_them(open: &Open) {
    let fixture = with_limits(open, Limits { backlog_age: HOUR, ..Limits::default() }).await;
    fixture.publish(&["1", "2", "3", "4"]).await;
    finish(&fixture, 0, failed(), 1).await;
    fixture.fail(&fixture.lease(&lane("ep_a")).await).await;
    fixture.advance(HOUR);
    fixture.publish(&["5"]).await;
    fixture.run_maintenance().await;
    assert_eq!(restore_all(&fixture).await.events, 3);
    assert_eq!(fixture.deliver_all().await, ["1", "2", "3", "4", "5"]);
}

async fn a_skipped_event_is_no_delivery_and_what_the_owner_skips_stays_out(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2", "3", "4"]).await;
    finish(&fixture, 0, failed(), 1).await;
    finish(&fixture, 0, Outcome::Skipped(SkipReason::Unsubscribed), 1).await;
    fixture.fail(&fixture.lease(&lane("ep_a")).await).await;
    assert!(fixture.store.unblock(&lane("ep_a"), &ev("3"), Unblock::Skip).await.expect("skip"));
    let dropped = fixture.endpoint("ep_a").await.dropped;
    assert_eq!((dropped.events, dropped.missed()), (2, 1));
    assert_eq!(restore_all(&fixture).await.events, 1);
    assert_eq!(fixture.deliver_all().await, ["1", "4"]);
}

async fn each_lane_has_its_own_last_delivery(open: &Open) {
    let fixture = StoreFixture::open(open).await;
    fixture.create_endpoint("ep_a", 2).await;
    for (id, contact) in [("even1", 0), ("odd1", 1), ("even2", 0), ("odd2", 1)] {
        fixture.publish_for_contact(id, contact).await;
    }
    finish(&fixture, 0, failed(), 2).await;
    finish(&fixture, 1, failed(), 1).await;
    finish(&fixture, 1, Outcome::Delivered, 1).await;
    assert_eq!(restore_all(&fixture).await.events, 2);
    assert_eq!(fixture.deliver_all().await, ["even1", "even2"]);
}

async fn events_of_ended_lanes_go_to_the_oldest_lanes_that_are_left(open: &Open) {
    let fixture = StoreFixture::open(open).await;
    fixture.create_endpoint("ep_a", 2).await;
    for (id, contact) in [("overtaken", 1), ("delivered", 1), ("1", 0), ("2", 1), ("3", 0)] {
        fixture.publish_for_contact(id, contact).await;
    }
    finish(&fixture, 1, failed(), 1).await;
    finish(&fixture, 1, Outcome::Delivered, 1).await;
    finish(&fixture, 1, failed(), 1).await;
    finish(&fixture, 0, failed(), 2).await;
    fixture.change_lanes("ep_a", 1).await;
    fixture.publish_for_contact("4", 1).await;
    fixture.change_lanes("ep_a", 3).await;
    fixture.publish_for_contact("5", 1).await;
    assert_eq!(restore_all(&fixture).await.events, 3);
    assert_eq!(fixture.deliver_all().await, ["1", "2", "3", "4", "5"]);
}

async fn the_newest_events_that_fit_are_restored_and_those_that_are_gone_are_counted(open: &Open) {
    let fixture = with_limits(open, Limits { backlog_events: 6, dropped_events: 4, ..Limits::default() }).await;
    fixture.publish(&["1", "2", "3", "4", "5", "6"]).await;
    finish(&fixture, 0, failed(), 6).await;
    fixture.publish(&["7", "8", "9"]).await;
    assert_eq!(fixture.endpoint("ep_a").await.dropped.gone, 2);
    assert_eq!(restore_all(&fixture).await, Restored { events: 3, gone: 2 });
    assert_eq!(fixture.endpoint("ep_a").await.dropped.events, 1);
    assert_eq!(fixture.deliver_all().await, ["4", "5", "6", "7", "8", "9"]);
    assert_eq!(restore_all(&fixture).await, Restored::default(), "the next outage starts from zero");
}

async fn a_restored_copy_is_found_before_a_newer_copy_of_its_event(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    let resend = async || fixture.store.resend(&ws("w"), &ep("ep_a"), ResendFrom::Kept, &[ev("1")]).await.unwrap();
    fixture.publish(&["1"]).await;
    fixture.deliver_all().await;
    resend().await;
    finish(&fixture, 0, failed(), 1).await;
    resend().await;
    restore_all(&fixture).await;
    assert_eq!(fixture.endpoint("ep_a").await.backlog_events, 2);
    let located = fixture.store.locate_event(&ws("w"), &ep("ep_a"), &ev("1")).await.unwrap().expect("it waits");
    assert_eq!(located.place.expect("it waits").events_ahead, 0);
}

async fn the_age_of_the_backlog_starts_again(open: &Open) {
    let fixture = with_limits(open, Limits { backlog_age: HOUR, ..Limits::default() }).await;
    fixture.publish(&["1"]).await;
    fixture.advance(MINUTE);
    fixture.publish(&["2"]).await;
    fixture.advance(59 * MINUTE);
    fixture.run_maintenance().await;
    assert_eq!(restore_all(&fixture).await.events, 1);
    fixture.advance(59 * MINUTE);
    assert_eq!(fixture.run_maintenance().await.dropped, []);
    fixture.advance(MINUTE);
    fixture.run_maintenance().await;
    assert_eq!(fixture.endpoint("ep_a").await.dropped.events, 2);
}

async fn nothing_is_restored_during_an_attempt_or_to_an_enabled_endpoint(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2"]).await;
    finish(&fixture, 0, failed(), 1).await;
    assert_eq!(step(&fixture, 10).await, RestoreStep::NOTHING);
    let lease = fixture.lease(&lane("ep_a")).await;
    fixture.disable("ep_a").await;
    assert_eq!(step(&fixture, 10).await, RestoreStep { restored: 0, progress: RestoreProgress::Leased });
    fixture.advance(LEASE);
    assert_eq!(step(&fixture, 10).await.restored, 1);
    fixture.deliver(&lease).await;
    fixture.enable("ep_a").await;
    assert_eq!(fixture.deliver_all().await, ["1", "2"], "the late commit has no effect");
}

async fn an_interrupted_restoration_is_continued_by_the_next_one(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2", "3", "4", "5", "6"]).await;
    finish(&fixture, 0, failed(), 5).await;
    fixture.disable("ep_a").await;
    assert_eq!(step(&fixture, 2).await, RestoreStep { restored: 2, progress: RestoreProgress::Below(4) });
    assert_eq!(restore_all(&fixture).await.events, 3);
    assert_eq!(fixture.deliver_all().await, ["1", "2", "3", "4", "5", "6"]);
}

async fn automatic_recovery_does_not_overtake_an_interrupted_restoration(open: &Open) {
    let mut policy = Policy { recovery: vec![MINUTE], gentle_enable: false, ..Policy::default() };
    policy.quota.limit = 2;
    let fixture = StoreFixture::open_with(open, policy).await;
    let config = Config { recover: true, ..endpoint_config(1, 1) };
    fixture.store.put_endpoint(&ws("w"), &ep("ep_a"), &config).await.expect("put_endpoint");
    fixture.publish(&["1", "2", "3"]).await;
    finish(&fixture, 0, failed(), 3).await;
    fixture.advance(MINUTE);
    assert_eq!(step(&fixture, 1).await, RestoreStep { restored: 1, progress: RestoreProgress::Below(3) });
    fixture.run_maintenance().await;
    fixture.advance(MINUTE);
    assert_eq!(fixture.deliver_all().await, [] as [&str; 0]);
    assert_eq!(restore_all(&fixture).await.events, 2);
    assert_eq!(fixture.deliver_all().await, ["1", "2", "3"]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_lane_of_format_3_is_judged_by_its_newest_kept_payload() {
    let fixture = StoreFixture::with_endpoint(&open_redis, "ep_a").await;
    fixture.publish(&["1", "2", "3", "4"]).await;
    finish(&fixture, 0, failed(), 1).await;
    finish(&fixture, 0, Outcome::Delivered, 1).await;
    finish(&fixture, 0, failed(), 1).await;
    // The release of format 3 writes the record without its last field.
    let shorten = "local key = redis.call('KEYS', '*:endpoint:w/ep_a')[1] \
                   return redis.call('HSET', key, '1.0', string.sub(redis.call('HGET', key, '1.0'), 1, -9))";
    fixture.server().cli(&["EVAL", shorten, "0"]).await;
    finish(&fixture, 0, Outcome::Skipped(SkipReason::Unsubscribed), 1).await;
    assert_eq!(restore_all(&fixture).await.events, 1);
    assert_eq!(fixture.deliver_all().await, ["3"]);
}
