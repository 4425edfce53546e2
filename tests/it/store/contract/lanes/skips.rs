//! Changed subscriptions: events that are skipped, and lanes that do not wait to retry such an event.

use std::time::Duration;

use recadero_core::attempts::attempt::Outcome;
use recadero_core::ids::EventType;
use recadero_core::settings::subscription::SkipReason;
use recadero_core::store::lease::{Claim, Commit, Lease, NextStep, Pool};
use recadero_core::store::records::{Attempt, Config, PutResult, ResendFrom};

use crate::store::backends::Open;
use crate::store::store_fixture::{HOUR, SECOND, StoreFixture, ep, ev, expect_next, failed, lane, ws};

promises! {
    a_skipped_event_is_only_logged_and_the_lane_continues,
    a_skip_does_not_change_the_pool_of_the_lane,
    a_repeated_skip_has_the_same_result_and_is_logged_once,
    a_skip_after_the_endpoint_was_disabled_is_logged_and_the_lane_is_held,
    the_payload_of_a_skipped_event_is_kept_and_can_be_resent,
    a_skipped_event_does_not_count_as_the_last_attempt,
    a_lane_does_not_wait_to_retry_an_unsubscribed_event,
    a_lane_waits_to_retry_an_event_that_a_wildcard_includes,
    a_lane_waits_to_retry_a_resent_event_of_any_type,
    a_lane_waits_again_if_the_event_type_is_subscribed_again,
    an_event_unsubscribed_during_its_attempt_is_not_retried,
    an_attempt_in_progress_can_deliver_an_unsubscribed_event,
}

const SKIPPED: Outcome = Outcome::Skipped(SkipReason::Unsubscribed);

/// The type of the events that [`StoreFixture::publish`] appends, and another one.
const SUBSCRIBED: &str = "message.sent";
const OTHER: &str = "comment.created";

async fn subscribe(fixture: &StoreFixture, event_type: &str) {
    let current = fixture.endpoint("ep_a").await.config;
    let config = Config { version: current.version + 1, events: vec![EventType::trusted(event_type)], ..current };
    assert_eq!(
        fixture.store.put_endpoint(&ws("w"), &ep("ep_a"), &config).await.expect("put_endpoint"),
        PutResult::Done
    );
}

/// A commit that skips the event of a lease.
fn skip(fixture: &StoreFixture, lease: &Lease) -> Commit {
    let commit = fixture.commit_of(lease, SKIPPED);
    let mut row = (*commit.row).clone();
    (row.status, row.duration_ms, row.excerpt) = (None, 0, String::new());
    Commit { row: row.into(), ..commit }
}

async fn rows(fixture: &StoreFixture) -> Vec<Attempt> {
    fixture.store.attempts(&ws("w"), &ep("ep_a"), None, 10).await.expect("attempts")
}

/// An endpoint with two events. The first has failed once, and is retried after 30 seconds.
async fn fixture_waiting_for_a_retry(open: &Open) -> StoreFixture {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    assert!(matches!(fixture.fail(&lease).await.next_step, NextStep::Waiting { .. }));
    fixture.advance(10 * SECOND);
    fixture
}

async fn a_skipped_event_is_only_logged_and_the_lane_continues(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    let committed = fixture.commit(&skip(&fixture, &lease)).await;
    assert!(!committed.disabled && !committed.dropped);
    assert_eq!(expect_next(committed).event.id, ev("2"));
    let rows = rows(&fixture).await;
    let [row] = rows.as_slice() else { panic!("expected one row: {rows:?}") };
    assert_eq!((row.row.event_id.as_str(), row.row.outcome, row.row.attempt), ("1", SKIPPED, 1));
    assert_eq!(row.next_attempt_ms, None);
    assert_eq!(fixture.quota_used().await, 0, "a skip is not a failure");
    assert_eq!(fixture.store.stats(&ws("w"), &ep("ep_a")).await.expect("stats"), [], "a skip is not an attempt");
    assert_eq!(fixture.dropped("ep_a").await, [], "the event is not dropped");
    assert_eq!(fixture.endpoint("ep_a").await.backlog_events, 1);
}

async fn a_skip_does_not_change_the_pool_of_the_lane(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2", "3", "4"]).await;
    let first = fixture.lease(&lane("ep_a")).await;
    let second = expect_next(fixture.commit(&skip(&fixture, &first)).await);
    assert_eq!(second.pool, Pool::Healthy);
    fixture.fail(&second).await;
    fixture.advance(HOUR);
    let again = fixture.lease(&lane("ep_a")).await;
    let third = expect_next(fixture.commit(&skip(&fixture, &again)).await);
    assert_eq!((third.event.id.as_str(), third.attempt, third.pool), ("3", 1, Pool::Suspect));
    let last = Commit { wants_next: false, ..skip(&fixture, &third) };
    assert!(matches!(fixture.commit(&last).await.next_step, NextStep::Ready));
    assert_eq!((fixture.due(Pool::Suspect).await, fixture.due(Pool::Healthy).await), (vec![lane("ep_a")], vec![]));
}

async fn a_repeated_skip_has_the_same_result_and_is_logged_once(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    let first = skip(&fixture, &lease);
    for _ in 0..2 {
        assert_eq!(expect_next(fixture.commit(&first).await).event.id, ev("2"));
        assert_eq!(rows(&fixture).await.len(), 1);
    }
    let second = skip(&fixture, &expect_next(fixture.commit(&first).await));
    for _ in 0..2 {
        assert!(matches!(fixture.commit(&second).await.next_step, NextStep::Idle));
        assert_eq!(rows(&fixture).await.len(), 2);
    }
    assert!(matches!(fixture.commit(&first).await.next_step, NextStep::Lost), "a lane remembers only its last commit");
}

async fn a_skip_after_the_endpoint_was_disabled_is_logged_and_the_lane_is_held(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    fixture.disable("ep_a").await;
    assert!(matches!(fixture.commit(&skip(&fixture, &lease)).await.next_step, NextStep::Held));
    assert_eq!(rows(&fixture).await.len(), 1);
    fixture.enable("ep_a").await;
    assert_eq!(fixture.deliver_all().await, ["2"]);
}

async fn the_payload_of_a_skipped_event_is_kept_and_can_be_resent(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    fixture.commit(&skip(&fixture, &lease)).await;
    subscribe(&fixture, OTHER).await;
    let resent = fixture.store.resend(&ws("w"), &ep("ep_a"), ResendFrom::Kept, &[ev("1")]).await.expect("resend");
    assert_eq!(resent.done, [true]);
    let lease = fixture.lease(&lane("ep_a")).await;
    assert_eq!((lease.event.id.as_str(), lease.event.resend), ("1", true));
}

async fn a_skipped_event_does_not_count_as_the_last_attempt(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    let last = async || fixture.endpoint("ep_a").await.last_attempt.map(|last| last.row.event_id.to_string());
    fixture.publish(&["1", "2", "3", "4"]).await;
    let first = fixture.lease(&lane("ep_a")).await;
    let second = expect_next(fixture.commit(&skip(&fixture, &first)).await);
    assert_eq!(last().await, None);
    let third = expect_next(fixture.deliver(&second).await);
    let fourth = expect_next(fixture.commit(&skip(&fixture, &third)).await);
    assert_eq!(last().await.as_deref(), Some("2"));
    fixture.commit(&skip(&fixture, &fourth)).await;
    assert_eq!(last().await.as_deref(), Some("2"), "even after several skips");
    fixture.advance(fixture.policy.limits.log_age);
    fixture.run_maintenance().await;
    assert_eq!((last().await, rows(&fixture).await), (None, vec![]), "the log has expired");
}

async fn a_lane_does_not_wait_to_retry_an_unsubscribed_event(open: &Open) {
    let fixture = fixture_waiting_for_a_retry(open).await;
    subscribe(&fixture, SUBSCRIBED).await;
    assert_eq!(fixture.due(Pool::Suspect).await, [], "the event is still subscribed");
    subscribe(&fixture, OTHER).await;
    assert_eq!(fixture.due(Pool::Suspect).await, [lane("ep_a")]);
    let lease = fixture.lease(&lane("ep_a")).await;
    assert_eq!((lease.event.id.as_str(), lease.attempt, lease.retry_cycle), ("1", 2, 1));
    assert_eq!(lease.config.events, [EventType::trusted(OTHER)]);
    assert_eq!(expect_next(fixture.commit(&skip(&fixture, &lease)).await).event.id, ev("2"));
    assert_eq!(rows(&fixture).await[0].row.attempt, 2, "the number of the attempt that was skipped");
}

async fn a_lane_waits_to_retry_an_event_that_a_wildcard_includes(open: &Open) {
    let fixture = fixture_waiting_for_a_retry(open).await;
    subscribe(&fixture, "message.*").await;
    assert_eq!(fixture.due(Pool::Suspect).await, [], "the event is still subscribed");
    subscribe(&fixture, "mess.*").await;
    assert_eq!(fixture.due(Pool::Suspect).await, [lane("ep_a")]);
}

async fn a_lane_waits_to_retry_a_resent_event_of_any_type(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1"]).await;
    fixture.deliver_all().await;
    fixture.store.resend(&ws("w"), &ep("ep_a"), ResendFrom::Kept, &[ev("1")]).await.expect("resend");
    let lease = fixture.lease(&lane("ep_a")).await;
    fixture.fail(&lease).await;
    subscribe(&fixture, OTHER).await;
    assert_eq!(fixture.due(Pool::Suspect).await, []);
}

async fn a_lane_waits_again_if_the_event_type_is_subscribed_again(open: &Open) {
    let fixture = fixture_waiting_for_a_retry(open).await;
    subscribe(&fixture, OTHER).await;
    subscribe(&fixture, "*").await;
    assert!(matches!(fixture.claim(&lane("ep_a")).await, Claim::Waiting(_)));
    assert_eq!(fixture.due(Pool::Suspect).await, []);
    fixture.advance(Duration::from_millis(19_999));
    assert!(matches!(fixture.claim(&lane("ep_a")).await, Claim::Unavailable));
    fixture.advance(Duration::from_millis(1));
    assert_eq!(fixture.lease(&lane("ep_a")).await.attempt, 2);
}

async fn an_event_unsubscribed_during_its_attempt_is_not_retried(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    subscribe(&fixture, OTHER).await;
    let failed = fixture.commit_of(&lease, failed());
    for _ in 0..2 {
        assert!(matches!(fixture.commit(&failed).await.next_step, NextStep::Ready));
    }
    assert_eq!(fixture.quota_used().await, 1, "the failed attempt counts");
    assert_eq!(rows(&fixture).await.iter().map(|row| row.next_attempt_ms).collect::<Vec<_>>(), [None]);
    subscribe(&fixture, SUBSCRIBED).await;
    assert!(
        matches!(fixture.claim(&lane("ep_a")).await, Claim::Waiting(_)),
        "the event is subscribed again, and waits for its retry"
    );
    fixture.advance(30 * SECOND);
    assert_eq!(fixture.lease(&lane("ep_a")).await.attempt, 2);
}

async fn an_attempt_in_progress_can_deliver_an_unsubscribed_event(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    subscribe(&fixture, OTHER).await;
    assert!(matches!(fixture.claim(&lane("ep_a")).await, Claim::Unavailable));
    let second = expect_next(fixture.deliver(&lease).await);
    assert_eq!(rows(&fixture).await[0].row.outcome, Outcome::Delivered);
    assert_eq!(second.config.events, [EventType::trusted(OTHER)], "the next lease has the current configuration");
}
