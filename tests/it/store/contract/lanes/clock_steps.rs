//! Steps of the store's clock.

use std::collections::BTreeMap;
use std::time::Duration;

use recadero_core::reporting::notice::{DropReason, NoticeKind};
use recadero_core::settings::pace::Rate;
use recadero_core::settings::policy::{Limits, Policy, Quota};
use recadero_core::store::append::AppendOutcome;
use recadero_core::store::lease::{Claim, Pool};
use recadero_core::store::records::Config;

use crate::fixtures::endpoint_config;
use crate::store::backends::Open;
use crate::store::store_fixture::{HOUR, LEASE, MINUTE, SECOND, StoreFixture, counts, ep, ev, lane, lane_of, ws};

promises! {
    after_a_step_back_a_ready_lane_is_due_and_a_retry_waits_for_the_longest_delay,
    after_a_step_back_a_lease_lasts_one_lease_and_its_holder_can_commit,
    a_step_back_does_not_revive_the_lease_of_an_expired_event,
    after_a_step_back_a_rate_is_neither_exceeded_nor_stalled,
    the_longest_legitimate_waits_are_not_shortened,
    after_a_step_back_failures_leave_the_quota_notices_are_due_and_dead_deliverers_are_forgotten,
    a_minute_that_repeats_has_a_new_notice_of_its_drops,
    a_jump_ahead_suspends_expiry_for_an_hour,
    after_a_jump_and_its_correction_nothing_is_lost_and_ids_are_forgotten_in_time,
    a_recovery_that_a_jump_has_ended_continues_after_the_correction,
    only_one_lane_probes_if_a_generation_expires_as_a_recovery_continues,
}

const HOUR_MS: i64 = 3_600_000;
const FOUR_DAYS_MS: i64 = 96 * HOUR_MS;
const MS: Duration = Duration::from_millis(1);

async fn with_config(open: &Open, policy: Policy, config: Config) -> StoreFixture {
    let fixture = StoreFixture::open_with(open, Policy { gentle_enable: false, ..policy }).await;
    fixture.store.put_endpoint(&ws("w"), &ep("ep_a"), &config).await.expect("put_endpoint");
    fixture
}

/// Asserts that the lane of `ep_a` becomes due after exactly this time.
async fn assert_due_after(fixture: &StoreFixture, pool: Pool, wait: Duration) {
    fixture.advance(wait - MS);
    assert_eq!(fixture.due(pool).await, []);
    fixture.advance(MS);
    assert_eq!(fixture.due(pool).await, [lane("ep_a")]);
}

/// No maintenance has seen the time before the step, as after a restart.
async fn after_a_step_back_a_ready_lane_is_due_and_a_retry_waits_for_the_longest_delay(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.create_endpoint("ep_b", 1).await;
    fixture.publish(&["1"]).await;
    fixture.fail(&fixture.lease(&lane("ep_a")).await).await;
    fixture.clock.step(-HOUR_MS);

    let round = fixture.run_maintenance().await;
    assert_eq!((round.ready, round.has_shortened_waits), (vec![lane("ep_b")], true));
    assert_eq!(fixture.due(Pool::Healthy).await, [lane("ep_b")]);
    assert!(!fixture.run_maintenance().await.has_shortened_waits);
    assert_due_after(&fixture, Pool::Suspect, 90 * SECOND).await;
    assert_eq!(fixture.lease(&lane("ep_a")).await.attempt, 2);
}

async fn after_a_step_back_a_lease_lasts_one_lease_and_its_holder_can_commit(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    fixture.run_maintenance().await;
    fixture.clock.step(-HOUR_MS);

    assert_eq!(fixture.run_maintenance().await.clock_step_ms, Some(-HOUR_MS));
    assert_eq!(fixture.run_maintenance().await.clock_step_ms, None);
    assert_due_after(&fixture, Pool::Healthy, LEASE).await;
    assert_eq!(fixture.deliver_from(lease).await, ["1"]);
    assert_eq!(fixture.endpoint("ep_a").await.backlog_events, 0);
}

/// A gentle start allows one attempt at a time, so a revived lease would hold up the other lane.
async fn a_step_back_does_not_revive_the_lease_of_an_expired_event(open: &Open) {
    let limits = Limits { backlog_age: 10 * MINUTE, ..Limits::default() };
    let fixture = StoreFixture::open_with(open, Policy { limits, ..Policy::default() }).await;
    fixture.create_endpoint("ep_a", 2).await;
    fixture.disable("ep_a").await;
    fixture.publish_for_contact("expires", 0).await;
    fixture.advance(9 * MINUTE);
    fixture.publish_for_contact("behind", 0).await;
    fixture.publish_for_contact("beside", 1).await;
    fixture.enable("ep_a").await;
    fixture.lease(&lane("ep_a")).await;
    fixture.advance(2 * MINUTE);
    assert_eq!(counts(&fixture.run_maintenance().await.dropped), [(DropReason::BacklogAge, 1)]);
    fixture.clock.step(-115_000);

    assert_eq!(fixture.lease(&lane_of("w", "ep_a", 1, 1)).await.event.id, ev("beside"));
}

async fn after_a_step_back_a_rate_is_neither_exceeded_nor_stalled(open: &Open) {
    let rate = Some(Rate { events: 1, per_seconds: 10, burst: 1 });
    let fixture = with_config(open, Policy::default(), Config { rate, ..endpoint_config(1, 1) }).await;
    fixture.publish(&["1", "2", "3"]).await;
    fixture.deliver(&fixture.lease(&lane("ep_a")).await).await;
    fixture.clock.step(-HOUR_MS);

    assert_eq!(fixture.run_maintenance().await.ready, [lane("ep_a")]);
    assert!(matches!(fixture.claim(&lane("ep_a")).await, Claim::Waiting(_)));
    for _ in 0..2 {
        assert_due_after(&fixture, Pool::Healthy, 10 * SECOND).await;
        fixture.deliver(&fixture.lease(&lane("ep_a")).await).await;
    }
}

async fn the_longest_legitimate_waits_are_not_shortened(open: &Open) {
    let rate = Some(Rate { events: 1, per_seconds: 3_600, burst: 1 });
    let fixture = with_config(open, Policy::default(), Config { rate, ..endpoint_config(1, 8) }).await;
    for contact in 0..64 {
        fixture.publish_for_contact(&contact.to_string(), contact).await;
    }
    let lanes = fixture.due(Pool::Healthy).await;
    assert_eq!(lanes.len(), 8);
    for lane in &lanes {
        fixture.claim(lane).await;
    }
    assert!(!fixture.run_maintenance().await.has_shortened_waits, "the last lane waits for seven hours");

    let policy = Policy { retry_delays: vec![9 * HOUR], ..Policy::default() };
    let fixture = with_config(open, policy, endpoint_config(1, 1)).await;
    fixture.publish(&["1"]).await;
    fixture.fail(&fixture.lease(&lane("ep_a")).await).await;
    assert!(!fixture.run_maintenance().await.has_shortened_waits);
}

async fn after_a_step_back_failures_leave_the_quota_notices_are_due_and_dead_deliverers_are_forgotten(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.create_endpoint("ep_b", 1).await;
    fixture.fail_times("ep_a", 2).await;
    fixture.disable("ep_b").await;
    fixture.store.heartbeat(Some("dead")).await.expect("heartbeat");
    assert_eq!(fixture.quota_used().await, 2);
    fixture.clock.step(-HOUR_MS);

    assert_eq!(fixture.store.heartbeat(Some("alive")).await.expect("heartbeat"), ["alive"]);
    fixture.run_maintenance().await;
    assert_eq!(fixture.quota_used().await, 0);
    assert_eq!(fixture.notices().await, [], "a notifier may be sending them");
    fixture.advance(MINUTE);
    assert!(fixture.notices().await.iter().any(|leased| leased.notice.endpoint == ep("ep_b")));
}

/// An endpoint with a dropped event, attempts in its log, and a waiting event.
async fn fixture_with_history(open: &Open) -> StoreFixture {
    let policy = Policy { retry_delays: Vec::new(), ..Policy::default() };
    let fixture = with_config(open, policy, endpoint_config(1, 1)).await;
    fixture.publish(&["dropped"]).await;
    assert!(fixture.fail(&fixture.lease(&lane("ep_a")).await).await.dropped);
    fixture.publish(&["waiting"]).await;
    fixture.run_maintenance().await;
    fixture
}

/// Runs maintenance. Returns the waiting events, the dropped list and the number of attempts in the log.
async fn after_maintenance(fixture: &StoreFixture) -> (u64, Vec<String>, usize) {
    fixture.run_maintenance().await;
    let attempts = fixture.store.attempts(&ws("w"), &ep("ep_a"), None, 9).await.expect("attempts");
    (fixture.endpoint("ep_a").await.backlog_events, fixture.dropped_ids("ep_a").await, attempts.len())
}

async fn a_jump_ahead_suspends_expiry_for_an_hour(open: &Open) {
    let fixture = fixture_with_history(open).await;
    fixture.clock.step(10 * FOUR_DAYS_MS);

    assert_eq!(fixture.run_maintenance().await.clock_step_ms, Some(10 * FOUR_DAYS_MS));
    fixture.advance(HOUR - MS);
    assert_eq!(after_maintenance(&fixture).await, (1, vec!["dropped".to_owned()], 1));
    fixture.advance(MS);
    assert_eq!(after_maintenance(&fixture).await, (0, vec!["waiting".to_owned()], 0));
}

async fn after_a_jump_and_its_correction_nothing_is_lost_and_ids_are_forgotten_in_time(open: &Open) {
    let fixture = fixture_with_history(open).await;
    fixture.clock.step(FOUR_DAYS_MS);
    fixture.run_maintenance().await;
    fixture.publish(&["during"]).await;
    fixture.advance(MINUTE);
    fixture.clock.step(-FOUR_DAYS_MS);

    assert_eq!(after_maintenance(&fixture).await, (2, vec!["dropped".to_owned()], 1));
    assert_eq!(fixture.publish(&["during"]).await.outcomes, [AppendOutcome::Duplicate]);
    fixture.advance(2 * fixture.policy.limits.dedupe_window);
    assert_eq!(fixture.run_maintenance().await.ids_bytes, 0);
    fixture.advance(72 * HOUR);
    assert_eq!(
        counts(&fixture.run_maintenance().await.dropped),
        [(DropReason::BacklogAge, 1)],
        "the suspension has ended"
    );
}

async fn a_recovery_that_a_jump_has_ended_continues_after_the_correction(open: &Open) {
    let quota = Quota { limit: 0, ..Policy::default().quota };
    let policy = Policy { recovery: vec![5 * MINUTE], quota, ..Policy::default() };
    let fixture = with_config(open, policy, Config { recover: true, ..endpoint_config(1, 1) }).await;
    fixture.publish(&["1"]).await;
    assert!(fixture.fail(&fixture.lease(&lane("ep_a")).await).await.disabled);
    fixture.run_maintenance().await;
    fixture.clock.step(FOUR_DAYS_MS);
    fixture.fail(&fixture.lease(&lane("ep_a")).await).await;
    fixture.run_maintenance().await;
    assert_eq!(fixture.endpoint("ep_a").await.health.probe, None);
    fixture.clock.step(-FOUR_DAYS_MS);

    assert_eq!(fixture.run_maintenance().await.ready, [lane("ep_a")]);
    fixture.advance(5 * MINUTE);
    assert!(fixture.deliver(&fixture.lease(&lane("ep_a")).await).await.recovered);
}

async fn only_one_lane_probes_if_a_generation_expires_as_a_recovery_continues(open: &Open) {
    let quota = Quota { limit: 0, ..Policy::default().quota };
    let limits = Limits { backlog_age: 20 * MINUTE, ..Limits::default() };
    let policy = Policy { recovery: vec![5 * MINUTE], quota, limits, ..Policy::default() };
    let fixture = with_config(open, policy, Config { recover: true, ..endpoint_config(1, 1) }).await;
    fixture.publish(&["1"]).await;
    assert!(fixture.fail(&fixture.lease(&lane("ep_a")).await).await.disabled);
    let two_lanes = Config { recover: true, ..endpoint_config(2, 2) };
    fixture.store.put_endpoint(&ws("w"), &ep("ep_a"), &two_lanes).await.expect("put_endpoint");
    fixture.advance(10 * MINUTE);
    fixture.publish_for_contact("2", 0).await;
    fixture.publish_for_contact("3", 1).await;
    fixture.clock.step(FOUR_DAYS_MS);
    fixture.fail(&fixture.lease(&lane("ep_a")).await).await;
    assert_eq!(fixture.endpoint("ep_a").await.health.probe, None);
    fixture.clock.step(-FOUR_DAYS_MS);

    fixture.advance(10 * MINUTE);
    assert_eq!(fixture.run_maintenance().await.ready, [lane_of("w", "ep_a", 2, 0)]);
    assert_eq!(fixture.dropped_ids("ep_a").await, ["1"]);
}

async fn a_minute_that_repeats_has_a_new_notice_of_its_drops(open: &Open) {
    let limits = Limits { backlog_events: 1, ..Limits::default() };
    let fixture = StoreFixture::open_with(open, Policy { limits, ..Policy::default() }).await;
    fixture.create_endpoint("ep_a", 1).await;
    let mut counts_by_id = BTreeMap::new();
    for ids in [["1", "2", "3"], ["4", "5", "6"], ["7", "8", "9"]] {
        fixture.publish(&ids[..2]).await;
        fixture.publish(&ids[2..]).await;
        fixture.clock.step(HOUR_MS);
        let notices = fixture.settle_notices().await.into_iter().map(|leased| leased.notice);
        counts_by_id.extend(notices.filter(|it| it.kind == NoticeKind::Dropped).map(|it| (it.id, it.count)));
        fixture.clock.step(-HOUR_MS);
    }
    assert_eq!(Vec::from_iter(counts_by_id.into_values()), [Some(2), Some(3), Some(3)]);
}
