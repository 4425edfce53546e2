//! The pace that is found for a receiver that answers 429.

use std::time::Duration;

use recadero_core::attempts::attempt::Outcome;
use recadero_core::settings::pace::Rate;
use recadero_core::settings::policy::Policy;
use recadero_core::store::lease::{Claim, Commit, Lease, NextStep};
use recadero_core::store::records::{Config, PutResult};

use super::pace::attempts_per_second;
use crate::store::backends::Open;
use crate::store::contract::failures::health::fail_with;
use crate::store::store_fixture::{SECOND, StoreFixture, ep, lane, ws};

promises! {
    one_429_sets_no_pace_and_neither_does_another_after_more_than_a_minute,
    after_the_second_429_within_a_minute_the_pace_doubles_from_one_per_second,
    only_the_first_429_of_a_refusal_halves_a_found_pace,
    a_refused_pace_is_approached_in_steps_and_then_doubles,
    the_429s_of_a_receiver_that_has_just_delivered_are_not_charged_for_a_minute,
    the_429_of_a_single_event_is_not_put_down_to_our_pace,
    a_429_after_a_minute_of_sending_does_not_halve_the_pace,
    a_found_pace_outlasts_an_empty_backlog_for_ten_minutes,
    a_found_pace_ends_at_the_rate_after_a_minute_without_a_429,
    another_url_or_rate_ends_a_found_pace,
    two_429s_turn_a_gentle_start_into_a_found_pace,
}

const MINUTE: Duration = Duration::from_secs(60);

async fn publish(fixture: &StoreFixture, prefix: &str, events: usize) {
    let ids: Vec<String> = (0..events).map(|number| format!("{prefix}{number}")).collect();
    fixture.publish(&ids.iter().map(String::as_str).collect::<Vec<_>>()).await;
}

/// Leases the only lane as soon as the pace allows it.
async fn next_lease(fixture: &StoreFixture) -> Lease {
    loop {
        match fixture.claim(&lane("ep_a")).await {
            Claim::Leased(lease) => return *lease,
            Claim::Waiting(wait) => fixture.advance(wait),
            other => panic!("{other:?}"),
        }
    }
}

async fn deliver_one(fixture: &StoreFixture) {
    let commit = fixture.commit_of(&next_lease(fixture).await, Outcome::Delivered);
    fixture.commit(&Commit { wants_next: false, ..commit }).await;
}

/// Fails the next attempt, and waits until its retry is due.
async fn fail_and_wait(fixture: &StoreFixture, status: u16) {
    match fail_with(fixture, &next_lease(fixture).await, status).await.next_step {
        NextStep::Waiting { wait, .. } => fixture.advance(wait),
        other => panic!("{other:?}"),
    }
}

/// In requests per minute.
async fn found_pace(fixture: &StoreFixture) -> Option<u32> {
    fixture.endpoint("ep_a").await.health.pace.found().map(|found| found.per_minute)
}

async fn configure(fixture: &StoreFixture, change: impl FnOnce(&mut Config)) {
    let mut config = fixture.endpoint("ep_a").await.config;
    config.version += 1;
    change(&mut config);
    assert_eq!(fixture.store.put_endpoint(&ws("w"), &ep("ep_a"), &config).await.unwrap(), PutResult::Done);
}

/// The first of these events has had two 429s, and its retry is due.
async fn paced_fixture(open: &Open, events: usize, rate: Option<Rate>) -> StoreFixture {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    configure(&fixture, |config| config.rate = rate).await;
    publish(&fixture, "e", events).await;
    fail_and_wait(&fixture, 429).await;
    fail_and_wait(&fixture, 429).await;
    fixture
}

async fn one_429_sets_no_pace_and_neither_does_another_after_more_than_a_minute(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    for prefix in ["a", "b"] {
        publish(&fixture, prefix, 5).await;
        fail_and_wait(&fixture, 429).await;
        assert_eq!(fixture.deliver_all().await.len(), 5);
        fixture.advance(61 * SECOND);
    }
}

async fn after_the_second_429_within_a_minute_the_pace_doubles_from_one_per_second(open: &Open) {
    let fixture = paced_fixture(open, 20, None).await;
    assert_eq!(fixture.quota_used().await, 2);
    assert_eq!(attempts_per_second(&fixture, 4).await, [1, 2, 4, 8]);
}

async fn only_the_first_429_of_a_refusal_halves_a_found_pace(open: &Open) {
    for (statuses, per_minute) in [(&[500, 503][..], 480), (&[429], 240), (&[429, 429, 429], 240)] {
        let fixture = paced_fixture(open, 20, None).await;
        attempts_per_second(&fixture, 3).await;
        for status in statuses {
            fail_and_wait(&fixture, *status).await;
        }
        assert_eq!(found_pace(&fixture).await, Some(per_minute), "{statuses:?}");
    }
}

async fn a_refused_pace_is_approached_in_steps_and_then_doubles(open: &Open) {
    let fixture = paced_fixture(open, 40, None).await;
    attempts_per_second(&fixture, 3).await;
    fail_and_wait(&fixture, 429).await;
    for per_minute in [240, 360, 420, 450, 465, 480] {
        deliver_one(&fixture).await;
        assert_eq!(found_pace(&fixture).await, Some(per_minute));
        fixture.advance(15 * SECOND);
    }
    assert_eq!(attempts_per_second(&fixture, 2).await, [8, 16]);
}

async fn the_429s_of_a_receiver_that_has_just_delivered_are_not_charged_for_a_minute(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    publish(&fixture, "e", 3).await;
    deliver_one(&fixture).await;
    let began_ms = fixture.now_ms();
    let mut waits = Vec::new();
    while fixture.now_ms() < began_ms + 60_000 {
        let lease = next_lease(&fixture).await;
        let result = fail_with(&fixture, &lease, 429).await;
        assert_eq!((lease.attempt, result.provoked, fixture.quota_used().await), (1, true, 0));
        let NextStep::Waiting { wait, .. } = result.next_step else { panic!("{result:?}") };
        waits.push(wait);
        fixture.advance(wait);
    }
    assert!((SECOND..2 * SECOND).contains(&waits[0]) && waits.is_sorted(), "{waits:?}");
    assert_eq!(waits.last(), Some(&(15 * SECOND)));
    fail_and_wait(&fixture, 429).await;
    assert_eq!((next_lease(&fixture).await.attempt, fixture.quota_used().await), (2, 1));
}

async fn the_429_of_a_single_event_is_not_put_down_to_our_pace(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    publish(&fixture, "e", 2).await;
    deliver_one(&fixture).await;
    fail_and_wait(&fixture, 429).await;
    assert_eq!(fixture.quota_used().await, 1);
}

async fn a_429_after_a_minute_of_sending_does_not_halve_the_pace(open: &Open) {
    let fixture = paced_fixture(open, 80, None).await;
    attempts_per_second(&fixture, 6).await;
    // The fourth halving keeps the pace for two minutes.
    for per_minute in [1_920, 960, 480, 240] {
        fail_and_wait(&fixture, 429).await;
        deliver_one(&fixture).await;
        assert_eq!(found_pace(&fixture).await, Some(per_minute));
    }
    fixture.advance(MINUTE + SECOND);
    for per_minute in [240, 120] {
        fail_and_wait(&fixture, 429).await;
        deliver_one(&fixture).await;
        assert_eq!(found_pace(&fixture).await, Some(per_minute));
    }
}

async fn a_found_pace_outlasts_an_empty_backlog_for_ten_minutes(open: &Open) {
    let fixture = paced_fixture(open, 1, None).await;
    assert_eq!(attempts_per_second(&fixture, 1).await, [1]);
    fixture.advance(10 * MINUTE - SECOND);
    publish(&fixture, "a", 6).await;
    assert_eq!(attempts_per_second(&fixture, 2).await, [2, 4]);
    fixture.advance(10 * MINUTE + SECOND);
    publish(&fixture, "b", 20).await;
    assert_eq!(fixture.deliver_all().await.len(), 20);
    assert_eq!(found_pace(&fixture).await, None);
}

async fn a_found_pace_ends_at_the_rate_after_a_minute_without_a_429(open: &Open) {
    let fixture = paced_fixture(open, 20, Some(Rate { events: 4, per_seconds: 1, burst: 1 })).await;
    assert_eq!(attempts_per_second(&fixture, 3).await, [1, 2, 2]);
    fixture.advance(MINUTE);
    assert_eq!(attempts_per_second(&fixture, 2).await[1], 4);
    assert_eq!(found_pace(&fixture).await, None);
}

async fn another_url_or_rate_ends_a_found_pace(open: &Open) {
    type Change = fn(&mut Config);
    let changes: [(Change, Option<u32>); 3] = [
        (|config| config.description.push('!'), Some(60)),
        (|config| config.url.push_str("/other"), None),
        (|config| config.rate = Some(Rate { events: 9, per_seconds: 1, burst: 1 }), None),
    ];
    for (change, pace) in changes {
        let fixture = paced_fixture(open, 2, None).await;
        configure(&fixture, change).await;
        assert_eq!(found_pace(&fixture).await, pace);
    }
}

async fn two_429s_turn_a_gentle_start_into_a_found_pace(open: &Open) {
    let fixture = StoreFixture::open_with(open, Policy::default()).await;
    fixture.create_endpoint("ep_a", 1).await;
    fixture.disable("ep_a").await;
    publish(&fixture, "e", 20).await;
    fixture.enable("ep_a").await;
    attempts_per_second(&fixture, 3).await;
    for pace in [None, Some(60)] {
        fail_and_wait(&fixture, 429).await;
        assert_eq!(found_pace(&fixture).await, pace);
    }
}
