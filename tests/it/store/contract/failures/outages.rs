//! Outages of endpoints with several lanes: which failures are excused, and which lanes are tried.

use std::time::Duration;

use recadero_core::store::lease::{CommitResult, NextStep};

use super::health::{due, expect_wait, fail_with, fixture_with_lanes, hold, nth};
use crate::store::backends::Open;
use crate::store::store_fixture::{MINUTE, SECOND, StoreFixture};

promises! {
    while_others_deliver_a_failure_is_that_of_its_own_lane,
    a_second_lane_that_fails_soon_uses_no_attempt_and_no_quota,
    failures_without_a_delivery_between_them_are_close_however_far_apart,
    a_refusal_is_no_evidence_of_an_outage,
    enabling_forgets_the_failures_before_it,
    lanes_that_have_not_failed_are_tried_one_at_a_time_and_ever_more_rarely,
    a_trial_that_delivers_ends_the_outage_and_the_same_lane_pays_for_the_next,
    a_lane_that_waits_for_its_trial_continues_when_the_prober_delivers,
    a_429_ends_the_trials_until_the_prober_fails_otherwise,
}

async fn fail(fixture: &StoreFixture, index: u16, status: u16) -> CommitResult {
    fail_with(fixture, &fixture.lease(&nth(index)).await, status).await
}

async fn deliver(fixture: &StoreFixture, index: u16) {
    fixture.deliver(&fixture.lease(&nth(index)).await).await;
}

async fn is_failing(fixture: &StoreFixture) -> bool {
    fixture.endpoint("ep_a").await.health.probe.is_some()
}

/// An outage in which lane 0 is the prober, and lane 1 has failed too.
async fn in_outage(open: &Open, lanes: u16) -> StoreFixture {
    let fixture = fixture_with_lanes(open, lanes).await;
    fail(&fixture, 0, 500).await;
    fail(&fixture, 1, 500).await;
    fixture
}

async fn while_others_deliver_a_failure_is_that_of_its_own_lane(open: &Open) {
    let fixture = fixture_with_lanes(open, 4).await;
    fail(&fixture, 0, 503).await;
    let leases = [fixture.lease(&nth(1)).await, fixture.lease(&nth(2)).await];
    fixture.deliver(&leases[0]).await;
    fixture.advance(10 * SECOND);
    assert!(!fail_with(&fixture, &leases[1], 503).await.excused);
    assert_eq!((fixture.quota_used().await, is_failing(&fixture).await), (2, false));
}

async fn a_second_lane_that_fails_soon_uses_no_attempt_and_no_quota(open: &Open) {
    for status in [204, 408, 425, 500, 503] {
        let fixture = fixture_with_lanes(open, 3).await;
        fail(&fixture, 0, status).await;
        deliver(&fixture, 2).await;
        fixture.advance(9 * SECOND);
        let second = fail(&fixture, 1, status).await;
        assert!(second.excused && matches!(second.next_step, NextStep::Held), "{second:?}");
        assert_eq!((fixture.quota_used().await, is_failing(&fixture).await), (1, true));
        fixture.advance(21 * SECOND);
        deliver(&fixture, 0).await;
        assert_eq!(expect_wait(fixture.claim(&nth(1)).await), 9 * SECOND);
        fixture.advance(9 * SECOND);
        assert_eq!(fixture.lease(&nth(1)).await.attempt, 1);
    }
}

async fn failures_without_a_delivery_between_them_are_close_however_far_apart(open: &Open) {
    let fixture = fixture_with_lanes(open, 2).await;
    fail(&fixture, 0, 500).await;
    fixture.advance(MINUTE);
    assert!(fail(&fixture, 1, 500).await.excused);
}

async fn enabling_forgets_the_failures_before_it(open: &Open) {
    let fixture = in_outage(open, 2).await;
    fixture.disable("ep_a").await;
    fixture.enable("ep_a").await;
    fixture.advance(SECOND);
    assert!(!fail(&fixture, 1, 500).await.excused);
}

async fn a_refusal_is_no_evidence_of_an_outage(open: &Open) {
    let fixture = fixture_with_lanes(open, 4).await;
    for (index, status) in [(0, 404), (1, 500), (2, 422), (3, 401)] {
        assert!(!fail(&fixture, index, status).await.excused, "{status}");
    }
    assert_eq!((fixture.quota_used().await, is_failing(&fixture).await), (4, false));
}

async fn lanes_that_have_not_failed_are_tried_one_at_a_time_and_ever_more_rarely(open: &Open) {
    let fixture = in_outage(open, 7).await;
    let mut trial = fixture.lease(&nth(2)).await;
    hold(&fixture, 3..7).await;
    for (index, wait_ms) in [(3, 250), (4, 500), (5, 1_000), (6, 2_000)] {
        assert!(fail_with(&fixture, &trial, 404).await.excused);
        assert_eq!(due(&fixture).await, [index]);
        let wait = expect_wait(fixture.claim(&nth(index)).await);
        assert_eq!(wait, Duration::from_millis(wait_ms));
        fixture.advance(wait);
        trial = fixture.lease(&nth(index)).await;
    }
    fail_with(&fixture, &trial, 500).await;
    fixture.advance(MINUTE);
    assert_eq!((due(&fixture).await, fixture.quota_used().await), (vec![0], 1), "only the prober is left");
}

async fn a_trial_that_delivers_ends_the_outage_and_the_same_lane_pays_for_the_next(open: &Open) {
    let fixture = in_outage(open, 4).await;
    let trial = fixture.lease(&nth(2)).await;
    hold(&fixture, [3]).await;
    fixture.deliver(&trial).await;
    assert!(!is_failing(&fixture).await);
    fixture.advance(SECOND);
    assert!(fail(&fixture, 3, 500).await.excused);
    assert!(fixture.endpoint("ep_a").await.health.is_prober((1, 0)));
    assert_eq!(fixture.quota_used().await, 1);
}

async fn a_lane_that_waits_for_its_trial_continues_when_the_prober_delivers(open: &Open) {
    let fixture = in_outage(open, 4).await;
    fixture.advance(30 * SECOND);
    fail(&fixture, 2, 500).await;
    expect_wait(fixture.claim(&nth(3)).await);
    deliver(&fixture, 0).await;
    fixture.advance(Duration::from_millis(200));
    assert!(due(&fixture).await.contains(&3));
}

async fn a_429_ends_the_trials_until_the_prober_fails_otherwise(open: &Open) {
    let fixture = in_outage(open, 4).await;
    assert!(fail(&fixture, 2, 429).await.excused);
    fixture.advance(29 * SECOND);
    hold(&fixture, [3]).await;
    fixture.advance(SECOND);
    fail(&fixture, 0, 500).await;
    assert_eq!(due(&fixture).await, [3]);
}
