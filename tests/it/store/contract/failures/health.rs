//! Failing endpoints: which failures count, the prober, `Retry-After`, 410, and automatic recovery.

use std::time::Duration;

use recadero_core::attempts::attempt::{FailureReason, Outcome};
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::ids::LaneId;
use recadero_core::reporting::notice::{DisableReason, EnableReason, NoticeKind};
use recadero_core::settings::policy::{GoneRule, Policy, Quota};
use recadero_core::store::append::ReservedPermits;
use recadero_core::store::lease::{Claim, Commit, CommitResult, Lease, NextStep, Pool};
use recadero_core::store::records::{AttemptRow, Config, Disabled, PutResult};

use crate::fixtures::endpoint_config;
use crate::store::backends::Open;
use crate::store::store_fixture::{HOUR, MINUTE, SECOND, StoreFixture, contact, ep, failed, lane_of, ws};

promises! {
    failures_that_overlap_count_once,
    a_failure_counts_if_its_attempt_began_after_the_last_one_that_counted,
    a_single_lane_counts_every_failure,
    a_failing_token_server_counts_once_per_minute_and_endpoint,
    only_the_prober_of_a_failing_endpoint_makes_attempts,
    an_attempt_in_progress_can_deliver_its_event_while_the_endpoint_is_failing,
    a_status_that_concerns_one_event_holds_only_its_own_lane,
    after_a_successful_probe_16_lanes_per_second_continue_in_the_order_of_waiting,
    a_prober_that_was_held_during_its_attempt_does_not_delay_the_others,
    a_lane_that_continues_still_waits_for_its_own_retry,
    a_failed_probe_keeps_the_other_lanes_waiting,
    a_lane_that_fails_while_there_is_no_prober_waits_for_its_own_retry,
    the_lane_that_has_waited_longest_probes_after_the_event_of_the_prober_was_dropped,
    another_lane_probes_after_a_limit_has_dropped_the_events_of_the_prober,
    without_other_lanes_the_next_event_is_attempted_at_once_after_a_drop,
    an_event_for_a_failing_endpoint_waits_for_the_prober,
    the_next_attempt_waits_for_the_later_of_the_schedule_and_retry_after,
    retry_after_applies_to_all_lanes,
    retry_after_applies_to_the_next_event_after_a_drop,
    a_410_disables_the_endpoint_at_once,
    a_410_is_an_ordinary_failure_if_the_operator_wants_it,
    a_disabled_endpoint_recovers_when_a_waiting_event_is_delivered,
    a_failed_recovery_uses_no_attempt_and_no_quota,
    no_recovery_is_tried_later_than_72_hours_after_disabling,
    only_an_endpoint_that_the_quota_has_disabled_recovers,
    disabling_by_hand_ends_the_automatic_recovery,
    a_paused_endpoint_does_not_recover,
    enabling_by_hand_during_a_recovery_makes_no_second_attempt,
}

const MS: Duration = Duration::from_millis(1);

/// A lane of `ep_a`.
pub fn nth(index: u16) -> LaneId {
    lane_of("w", "ep_a", 1, index)
}

/// The endpoint `ep_a`. Each lane has one event, whose id is the index of the lane.
pub async fn fixture_with_lanes(open: &Open, lanes: u16) -> StoreFixture {
    let fixture = StoreFixture::open(open).await;
    fixture.create_endpoint("ep_a", lanes).await;
    publish_to_lanes(&fixture, lanes).await;
    fixture
}

async fn publish_to_lanes(fixture: &StoreFixture, lanes: u16) {
    let mut events = Vec::new();
    for index in 0..lanes {
        events.push(fixture.event("w", &index.to_string(), contact(index.into())).await);
    }
    fixture.append(&events).await;
}

/// The commit of an attempt that failed with this status.
pub fn failure(fixture: &StoreFixture, lease: &Lease, status: u16) -> Commit {
    let commit = fixture.commit_of(lease, failed());
    let row = AttemptRow { status: Some(status), ..(*commit.row).clone() };
    Commit { row: row.into(), ..commit }
}

pub async fn fail_with(fixture: &StoreFixture, lease: &Lease, status: u16) -> CommitResult {
    fixture.commit(&failure(fixture, lease, status)).await
}

/// Lets the receiver ask for a pause. The lane becomes the prober, and no other is tried.
async fn start_failing(fixture: &StoreFixture, index: u16) {
    let lease = fixture.lease(&nth(index)).await;
    assert!(matches!(fail_with(fixture, &lease, 429).await.next_step, NextStep::Waiting { .. }));
}

/// Claims lanes of a failing endpoint one after another. They have to wait for the prober.
pub async fn hold(fixture: &StoreFixture, indexes: impl IntoIterator<Item = u16>) {
    for index in indexes {
        assert!(matches!(fixture.claim(&nth(index)).await, Claim::Held), "lane {index}");
        fixture.advance(MS);
    }
}

/// All lanes that are due.
pub async fn due(fixture: &StoreFixture) -> Vec<u16> {
    let lanes = [fixture.due(Pool::Healthy).await, fixture.due(Pool::Suspect).await].concat();
    lanes.into_iter().map(|lane| lane.index).collect()
}

pub fn expect_wait(claim: Claim) -> Duration {
    match claim {
        Claim::Waiting(wait) => wait,
        other => panic!("expected that the lane waits: {other:?}"),
    }
}

async fn failures_that_overlap_count_once(open: &Open) {
    let fixture = fixture_with_lanes(open, 64).await;
    let mut commits = Vec::new();
    for index in 0..64 {
        commits.push(failure(&fixture, &fixture.lease(&nth(index)).await, 404));
    }
    fixture.advance(SECOND);
    fixture.store.commit(&commits).await.expect("commit");
    assert_eq!((fixture.quota_used().await, fixture.endpoint("ep_a").await.disabled), (1, None));
}

async fn a_failure_counts_if_its_attempt_began_after_the_last_one_that_counted(open: &Open) {
    let fixture = fixture_with_lanes(open, 3).await;
    let (first, second) = (fixture.lease(&nth(0)).await, fixture.lease(&nth(1)).await);
    fail_with(&fixture, &first, 404).await;
    let third = fixture.lease(&nth(2)).await;
    fail_with(&fixture, &second, 404).await;
    assert_eq!(fixture.quota_used().await, 1);
    fail_with(&fixture, &third, 404).await;
    assert_eq!(fixture.quota_used().await, 2);
}

async fn a_failing_token_server_counts_once_per_minute_and_endpoint(open: &Open) {
    let fixture = fixture_with_lanes(open, 1).await;
    let fail = async |reason| {
        let lease = fixture.lease(&nth(0)).await;
        let commit = fixture.commit_of(&lease, Outcome::Failed(reason));
        fixture.commit(&Commit { next: AfterFailure::RetryAfter(29 * SECOND), ..commit }).await;
        fixture.quota_used().await
    };
    for count in [1, 1, 1, 2, 2] {
        assert_eq!(fail(FailureReason::Auth).await, count);
        fixture.advance(29 * SECOND);
    }
    assert_eq!(fail(FailureReason::Timeout).await, 3, "other failures count");
}

async fn a_single_lane_counts_every_failure(open: &Open) {
    let fixture = fixture_with_lanes(open, 1).await;
    for count in 1..=4 {
        let lease = fixture.lease(&nth(0)).await;
        fail_with(&fixture, &lease, 503).await;
        assert_eq!(fixture.quota_used().await, count);
        fixture.advance(90 * SECOND);
    }
}

async fn only_the_prober_of_a_failing_endpoint_makes_attempts(open: &Open) {
    let fixture = fixture_with_lanes(open, 3).await;
    let (first, second) = (fixture.lease(&nth(0)).await, fixture.lease(&nth(1)).await);
    assert!(matches!(fail_with(&fixture, &first, 429).await.next_step, NextStep::Waiting { .. }));
    assert!(matches!(fail_with(&fixture, &second, 503).await.next_step, NextStep::Held));
    hold(&fixture, [2]).await;
    fixture.advance(30 * SECOND);
    assert_eq!(due(&fixture).await, [0]);
    assert_eq!(fixture.lease(&nth(0)).await.attempt, 2);
}

async fn an_attempt_in_progress_can_deliver_its_event_while_the_endpoint_is_failing(open: &Open) {
    let fixture = fixture_with_lanes(open, 2).await;
    fixture.publish_for_contact("next", 1).await;
    let other = fixture.lease(&nth(1)).await;
    start_failing(&fixture, 0).await;
    assert!(matches!(fixture.deliver(&other).await.next_step, NextStep::Held), "the next event is not leased");
    assert_eq!(fixture.endpoint("ep_a").await.backlog_events, 2);
    fixture.advance(30 * SECOND);
    assert_eq!(due(&fixture).await, [0], "the endpoint is still failing");
}

async fn a_status_that_concerns_one_event_holds_only_its_own_lane(open: &Open) {
    let fixture = fixture_with_lanes(open, 2).await;
    let lease = fixture.lease(&nth(0)).await;
    assert!(matches!(fail_with(&fixture, &lease, 422).await.next_step, NextStep::Waiting { .. }));
    fixture.lease(&nth(1)).await;
}

async fn after_a_successful_probe_16_lanes_per_second_continue_in_the_order_of_waiting(open: &Open) {
    let fixture = fixture_with_lanes(open, 20).await;
    start_failing(&fixture, 0).await;
    hold(&fixture, (1..20).rev()).await;
    fixture.advance(30 * SECOND);
    assert!(matches!(fixture.deliver(&fixture.lease(&nth(0)).await).await.next_step, NextStep::Idle));
    assert_eq!(due(&fixture).await, [19]);
    fixture.advance(SECOND - MS);
    assert_eq!(due(&fixture).await.len(), 16);
    fixture.advance(SECOND);
    assert_eq!(due(&fixture).await, (1..20).rev().collect::<Vec<_>>());
    assert_eq!(fixture.lease(&nth(1)).await.attempt, 1, "waiting is not an attempt");
    assert_eq!(fixture.quota_used().await, 1, "nor a failure");
}

async fn a_prober_that_was_held_during_its_attempt_does_not_delay_the_others(open: &Open) {
    let fixture = fixture_with_lanes(open, 3).await;
    start_failing(&fixture, 0).await;
    hold(&fixture, [2, 1]).await;
    fixture.advance(30 * SECOND);
    let lease = fixture.lease(&nth(0)).await;
    fixture.set_plan("w", "none").await;
    fixture.advance(MINUTE);
    assert!(matches!(fixture.claim(&nth(0)).await, Claim::Held));
    assert!(matches!(fixture.deliver(&lease).await.next_step, NextStep::Idle));
    assert_eq!(due(&fixture).await, [2]);
}

async fn a_lane_that_continues_still_waits_for_its_own_retry(open: &Open) {
    let fixture = fixture_with_lanes(open, 2).await;
    let other = fixture.lease(&nth(1)).await;
    start_failing(&fixture, 0).await;
    fixture.advance(10 * SECOND);
    assert!(matches!(fail_with(&fixture, &other, 503).await.next_step, NextStep::Held));
    fixture.advance(20 * SECOND);
    fixture.deliver(&fixture.lease(&nth(0)).await).await;
    assert_eq!(expect_wait(fixture.claim(&nth(1)).await), 10 * SECOND);
    fixture.advance(10 * SECOND);
    assert_eq!(fixture.lease(&nth(1)).await.attempt, 1, "the prober has paid for the outage");
}

async fn a_failed_probe_keeps_the_other_lanes_waiting(open: &Open) {
    let fixture = fixture_with_lanes(open, 2).await;
    start_failing(&fixture, 0).await;
    hold(&fixture, [1]).await;
    fixture.advance(30 * SECOND);
    fail_with(&fixture, &fixture.lease(&nth(0)).await, 429).await;
    fixture.advance(60 * SECOND);
    assert_eq!(due(&fixture).await, [0]);
}

async fn a_lane_that_fails_while_there_is_no_prober_waits_for_its_own_retry(open: &Open) {
    let fixture = fixture_with_lanes(open, 2).await;
    let (prober, other) = (fixture.lease(&nth(0)).await, fixture.lease(&nth(1)).await);
    let dropped = fixture.commit(&Commit { next: AfterFailure::Drop, ..failure(&fixture, &prober, 429) }).await;
    assert!(dropped.dropped);
    let failed = fail_with(&fixture, &other, 503).await;
    assert!(matches!(failed.next_step, NextStep::Waiting { wait, .. } if wait == 30 * SECOND), "{failed:?}");
    assert!(due(&fixture).await.is_empty());
}

async fn the_lane_that_has_waited_longest_probes_after_the_event_of_the_prober_was_dropped(open: &Open) {
    let fixture = fixture_with_lanes(open, 3).await;
    fixture.publish_for_contact("next", 0).await;
    start_failing(&fixture, 0).await;
    hold(&fixture, [2, 1]).await;
    fixture.advance(30 * SECOND);
    let lease = fixture.lease(&nth(0)).await;
    let dropped = fixture.commit(&Commit { next: AfterFailure::Drop, ..failure(&fixture, &lease, 429) }).await;
    assert!(dropped.dropped && matches!(dropped.next_step, NextStep::Held), "{dropped:?}");
    assert_eq!(due(&fixture).await, [2]);
    assert_eq!(fixture.lease(&nth(2)).await.attempt, 1);
}

async fn another_lane_probes_after_a_limit_has_dropped_the_events_of_the_prober(open: &Open) {
    let mut policy = Policy { gentle_enable: false, ..Policy::default() };
    policy.limits.backlog_events = 3;
    let fixture = StoreFixture::open_with(open, policy).await;
    fixture.create_endpoint("ep_a", 3).await;
    publish_to_lanes(&fixture, 3).await;
    let lease = fixture.lease(&nth(0)).await;
    let other = fixture.lease(&nth(2)).await;
    let retry_after = Some(2 * MINUTE);
    fixture.commit(&Commit { next: AfterFailure::Drop, retry_after, ..failure(&fixture, &lease, 503) }).await;
    // Lane 1 is the prober. Its event waits and has not been attempted, so a limit can drop it.
    assert_eq!(expect_wait(fixture.claim(&nth(1)).await), 2 * MINUTE);
    assert!(matches!(fail_with(&fixture, &other, 503).await.next_step, NextStep::Held));
    fixture.publish_for_contact("3", 2).await;
    fixture.publish_for_contact("4", 2).await;
    assert_eq!(fixture.dropped_ids("ep_a").await.len(), 2, "one after its last attempt, and one beyond the limit");
    fixture.advance(2 * MINUTE);
    assert_eq!(fixture.lease(&nth(2)).await.event.id.as_str(), "2");
}

async fn without_other_lanes_the_next_event_is_attempted_at_once_after_a_drop(open: &Open) {
    let fixture = fixture_with_lanes(open, 1).await;
    fixture.publish_for_contact("next", 0).await;
    let lease = fixture.lease(&nth(0)).await;
    fixture.commit(&Commit { next: AfterFailure::Drop, ..failure(&fixture, &lease, 503) }).await;
    let next = fixture.lease(&nth(0)).await;
    assert_eq!((next.event.id.as_str(), next.attempt), ("next", 1));
}

async fn an_event_for_a_failing_endpoint_waits_for_the_prober(open: &Open) {
    let fixture = StoreFixture::open(open).await;
    fixture.create_endpoint("ep_a", 2).await;
    publish_to_lanes(&fixture, 1).await;
    start_failing(&fixture, 0).await;
    let event = fixture.event("w", "new", contact(1)).await;
    let permits = ReservedPermits { token: fixture.token(), count: 4 };
    assert_eq!(fixture.append_with_permits(&[event], permits).await.pre_leases.len(), 0);
    hold(&fixture, [1]).await;
    fixture.advance(30 * SECOND);
    assert_eq!(due(&fixture).await, [0]);
}

async fn the_next_attempt_waits_for_the_later_of_the_schedule_and_retry_after(open: &Open) {
    for (retry_after, wait) in [(10 * SECOND, 30 * SECOND), (2 * MINUTE, 2 * MINUTE)] {
        let fixture = fixture_with_lanes(open, 1).await;
        let lease = fixture.lease(&nth(0)).await;
        let commit = Commit { retry_after: Some(retry_after), ..failure(&fixture, &lease, 429) };
        let NextStep::Waiting { wait: actual, .. } = fixture.commit(&commit).await.next_step else {
            panic!("the lane does not wait for a retry")
        };
        assert_eq!(actual, wait);
        fixture.advance(wait - MS);
        assert!(due(&fixture).await.is_empty());
        fixture.advance(MS);
        assert_eq!(fixture.lease(&nth(0)).await.attempt, 2, "it was a failed attempt");
    }
}

async fn retry_after_applies_to_all_lanes(open: &Open) {
    let fixture = fixture_with_lanes(open, 2).await;
    let other = fixture.lease(&nth(1)).await;
    start_failing(&fixture, 0).await;
    fixture.commit(&Commit { retry_after: Some(2 * MINUTE), ..failure(&fixture, &other, 503) }).await;
    fixture.advance(30 * SECOND);
    assert_eq!(expect_wait(fixture.claim(&nth(0)).await), 90 * SECOND);
    fixture.advance(90 * SECOND);
    assert_eq!(fixture.lease(&nth(0)).await.attempt, 2);
}

async fn retry_after_applies_to_the_next_event_after_a_drop(open: &Open) {
    let fixture = fixture_with_lanes(open, 2).await;
    let lease = fixture.lease(&nth(0)).await;
    let retry_after = Some(2 * MINUTE);
    fixture.commit(&Commit { next: AfterFailure::Drop, retry_after, ..failure(&fixture, &lease, 429) }).await;
    assert_eq!(expect_wait(fixture.claim(&nth(1)).await), 2 * MINUTE);
    fixture.advance(2 * MINUTE);
    assert_eq!(fixture.lease(&nth(1)).await.attempt, 1);
}

async fn a_410_disables_the_endpoint_at_once(open: &Open) {
    let fixture = fixture_with_lanes(open, 1).await;
    let result = fail_with(&fixture, &fixture.lease(&nth(0)).await, 410).await;
    assert!(result.disabled && !result.dropped && matches!(result.next_step, NextStep::Held), "{result:?}");
    let endpoint = fixture.endpoint("ep_a").await;
    assert_eq!(endpoint.disabled.map(|disabled| disabled.reason), Some(DisableReason::Gone));
    assert_eq!((endpoint.backlog_events, fixture.quota_used().await), (1, 0));
    let notices = fixture.settle_notices().await.into_iter().map(|it| it.notice);
    let reasons: Vec<_> = notices.filter(|it| it.kind == NoticeKind::Disabled).map(|it| it.reason).collect();
    assert_eq!(reasons, ["gone", "gone"], "one for AMQP and one for e-mail");
}

async fn a_410_is_an_ordinary_failure_if_the_operator_wants_it(open: &Open) {
    let fixture = StoreFixture::open_with(open, Policy { gone: GoneRule::Fail, ..Policy::default() }).await;
    fixture.create_endpoint("ep_a", 2).await;
    publish_to_lanes(&fixture, 2).await;
    let result = fail_with(&fixture, &fixture.lease(&nth(0)).await, 410).await;
    assert!(!result.disabled && matches!(result.next_step, NextStep::Waiting { .. }), "{result:?}");
    assert_eq!(fixture.quota_used().await, 1);
    fixture.lease(&nth(1)).await;
}

/// An endpoint with two lanes that may recover after these waits. The first failure exceeds the quota.
async fn fixture_with_recovery(open: &Open, waits: &[Duration]) -> StoreFixture {
    let quota = Quota { limit: 0, ..Policy::default().quota };
    let policy = Policy { recovery: waits.to_vec(), quota, gentle_enable: false, ..Policy::default() };
    let fixture = StoreFixture::open_with(open, policy).await;
    let config = Config { recover: true, ..endpoint_config(1, 2) };
    assert_eq!(
        fixture.store.put_endpoint(&ws("w"), &ep("ep_a"), &config).await.expect("put_endpoint"),
        PutResult::Done
    );
    publish_to_lanes(&fixture, 2).await;
    fixture
}

/// The same endpoint, after the quota has disabled it because of lane 0.
async fn disabled_fixture(open: &Open, waits: &[Duration]) -> StoreFixture {
    let fixture = fixture_with_recovery(open, waits).await;
    assert!(fixture.fail(&fixture.lease(&nth(0)).await).await.disabled);
    assert_eq!(expect_wait(fixture.claim(&nth(0)).await), waits[0]);
    hold(&fixture, [1]).await;
    fixture.settle_notices().await;
    fixture.advance(waits[0] - MS);
    fixture
}

async fn a_disabled_endpoint_recovers_when_a_waiting_event_is_delivered(open: &Open) {
    let fixture = disabled_fixture(open, &[5 * MINUTE]).await;
    assert_eq!(due(&fixture).await, [0]);
    let lease = fixture.lease(&nth(0)).await;
    assert_eq!((lease.event.id.as_str(), lease.attempt), ("0", 1));
    assert!(fixture.deliver(&lease).await.recovered);
    let notices = fixture.settle_notices().await.into_iter().map(|it| it.notice);
    let notices: Vec<_> = notices.filter(|notice| notice.kind != NoticeKind::Audit).collect();
    assert!(notices.iter().all(|notice| notice.kind == NoticeKind::Enabled), "{notices:?}");
    assert!(notices.iter().all(|notice| notice.reason == EnableReason::Recovered.as_str()), "{notices:?}");
    assert_eq!((fixture.endpoint("ep_a").await.disabled, fixture.quota_used().await), (None, 0));
    assert_eq!(fixture.deliver_all().await, ["1"]);
}

async fn a_failed_recovery_uses_no_attempt_and_no_quota(open: &Open) {
    let fixture = disabled_fixture(open, &[5 * MINUTE, 15 * MINUTE]).await;
    for _ in 0..3 {
        let lease = fixture.lease(&nth(0)).await;
        assert_eq!((lease.retry_cycle, lease.attempt), (2, 1));
        let result = fail_with(&fixture, &lease, 503).await;
        assert!(!result.disabled && !result.dropped, "{result:?}");
        let NextStep::Waiting { wait, .. } = result.next_step else { panic!("{result:?}") };
        assert_eq!(wait, 15 * MINUTE, "the last wait repeats");
        assert_eq!(fixture.quota_used().await, 0);
        fixture.advance(wait);
        assert_eq!(due(&fixture).await, [0]);
    }
    assert_eq!(fixture.settle_notices().await.len(), 0);
}

async fn no_recovery_is_tried_later_than_72_hours_after_disabling(open: &Open) {
    let fixture = disabled_fixture(open, &[36 * HOUR]).await;
    let first = fixture.fail(&fixture.lease(&nth(0)).await).await;
    assert!(matches!(first.next_step, NextStep::Waiting { .. }), "{first:?}");
    fixture.advance(36 * HOUR);
    let second = fixture.fail(&fixture.lease(&nth(0)).await).await;
    assert!(matches!(second.next_step, NextStep::Held), "{second:?}");
    fixture.advance(72 * HOUR);
    assert!(due(&fixture).await.is_empty());
}

async fn only_an_endpoint_that_the_quota_has_disabled_recovers(open: &Open) {
    for is_gone in [false, true] {
        let fixture = fixture_with_recovery(open, &[5 * MINUTE]).await;
        match is_gone {
            true => assert!(fail_with(&fixture, &fixture.lease(&nth(0)).await, 410).await.disabled),
            false => fixture.disable("ep_a").await,
        }
        fixture.advance(HOUR);
        for index in due(&fixture).await {
            assert!(matches!(fixture.claim(&nth(index)).await, Claim::Held));
        }
        fixture.advance(HOUR);
        assert!(due(&fixture).await.is_empty());
    }
}

async fn disabling_by_hand_ends_the_automatic_recovery(open: &Open) {
    let fixture = disabled_fixture(open, &[5 * MINUTE]).await;
    let before = fixture.endpoint("ep_a").await;
    fixture.disable("ep_a").await;
    let after = fixture.endpoint("ep_a").await;
    let disabled = before.disabled.map(|disabled| Disabled { reason: DisableReason::Manual, ..disabled });
    assert_eq!((after.disabled, after.enable_epoch), (disabled, before.enable_epoch), "only the reason changes");
    assert!(after.health.probe.is_none() && fixture.settle_notices().await.is_empty());
    fixture.advance(HOUR);
    for index in due(&fixture).await {
        assert!(matches!(fixture.claim(&nth(index)).await, Claim::Held));
    }
}

async fn a_paused_endpoint_does_not_recover(open: &Open) {
    let fixture = disabled_fixture(open, &[5 * MINUTE]).await;
    fixture.set_plan("w", "none").await;
    hold(&fixture, [0]).await;
    fixture.set_plan("w", "advanced").await;
    assert!(fixture.deliver(&fixture.lease(&nth(0)).await).await.recovered, "it does when the plan has returned");
}

async fn enabling_by_hand_during_a_recovery_makes_no_second_attempt(open: &Open) {
    let fixture = disabled_fixture(open, &[5 * MINUTE]).await;
    let lease = fixture.lease(&nth(0)).await;
    fixture.enable("ep_a").await;
    assert_eq!(due(&fixture).await, [1], "the attempt of lane 0 is in progress");
    assert!(!fixture.deliver(&lease).await.recovered);
    let notices: Vec<_> = fixture.settle_notices().await.into_iter().map(|it| it.notice.reason).collect();
    assert_eq!(notices, ["manual"]);
    assert_eq!(fixture.deliver_all().await, ["1"]);
}
