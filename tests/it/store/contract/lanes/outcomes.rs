//! Commits: the effect of each outcome, and of repeated commits.

use std::time::Duration;

use recadero_core::attempts::attempt::Outcome;
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::reporting::notice::DropReason;
use recadero_core::store::lease::{Claim, Commit, CommitResult, NextStep, Pool, Token};

use crate::store::backends::Open;
use crate::store::store_fixture::{LEASE, SECOND, StoreFixture, ep, expect_next, failed, lane, lane_of, ws};

promises! {
    a_delivery_leases_the_next_event_until_the_lane_is_idle,
    a_worker_that_does_not_continue_leaves_the_lane_ready,
    a_repeated_commit_has_the_same_result_and_counts_once,
    a_repeated_commit_is_lost_if_the_next_lease_was_taken_over,
    a_repeated_commit_is_held_if_the_endpoint_was_disabled_since,
    a_commit_of_another_attempt_than_the_current_one_is_lost,
    the_retry_delay_starts_when_the_attempt_has_failed,
    a_lane_is_not_available_before_its_retry,
    later_events_wait_while_the_first_is_retried,
    after_the_fourth_failure_the_event_is_dropped_and_the_next_follows,
    a_failure_makes_the_lane_suspect_and_a_delivery_makes_it_healthy,
    a_commit_leases_the_next_event_only_if_the_lane_stays_in_its_pool,
    a_delivery_counts_after_the_endpoint_was_disabled,
    a_failure_before_enabling_does_not_count_and_starts_a_new_retry_cycle,
    a_last_failure_after_disabling_drops_the_event,
    a_failure_after_disabling_leaves_the_lane_held,
    a_commit_of_a_deleted_endpoint_returns_gone,
    commits_of_several_lanes_have_their_results_in_order,
}

fn summary(committed: &CommitResult) -> (String, bool, bool) {
    let after = match &committed.next_step {
        NextStep::Next(lease) => {
            format!("next {} {} {} {}", lease.seq, lease.retry_cycle, lease.attempt, lease.event.id)
        }
        other => format!("{other:?}"),
    };
    (after, committed.disabled, committed.dropped)
}

async fn a_delivery_leases_the_next_event_until_the_lane_is_idle(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2"]).await;
    let first = fixture.lease(&lane("ep_a")).await;
    let second = expect_next(fixture.deliver(&first).await);
    assert_eq!((second.event.id.as_str(), second.token), ("2", first.token));
    assert!(second.seq > first.seq);
    assert!(matches!(fixture.deliver(&second).await.next_step, NextStep::Idle));
    assert_eq!(fixture.endpoint("ep_a").await.backlog_events, 0);
    assert_eq!(fixture.due(Pool::Healthy).await, []);
}

async fn a_worker_that_does_not_continue_leaves_the_lane_ready(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    let last = Commit { wants_next: false, ..fixture.commit_of(&lease, Outcome::Delivered) };
    assert!(matches!(fixture.commit(&last).await.next_step, NextStep::Ready));
    assert_eq!(fixture.due(Pool::Healthy).await, [lane("ep_a")]);
    assert_eq!(fixture.lease(&lane("ep_a")).await.event.id.as_str(), "2");
}

async fn a_repeated_commit_has_the_same_result_and_counts_once(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2", "3", "4"]).await;
    let mut kinds = Vec::new();
    let mut lease = fixture.lease(&lane("ep_a")).await;
    for step in 0..6 {
        let commit = match step {
            0 => fixture.commit_of(&lease, Outcome::Delivered),
            1 => fixture.commit_of(&lease, failed()),
            2 => Commit { next: AfterFailure::Drop, ..fixture.commit_of(&lease, failed()) },
            3 => fixture.commit_of(&lease, Outcome::Delivered),
            4 => {
                fixture.disable("ep_a").await;
                fixture.commit_of(&lease, failed())
            }
            _ => fixture.commit_of(&lease, Outcome::Delivered),
        };
        let first = fixture.commit(&commit).await;
        let rows = fixture.store.attempts(&ws("w"), &ep("ep_a"), None, 100).await.expect("attempts");
        let used = fixture.quota_used().await;
        let stats = fixture.store.stats(&ws("w"), &ep("ep_a")).await.expect("stats");
        let again = fixture.commit(&commit).await;
        assert_eq!(summary(&again), summary(&first), "step {step}");
        assert_eq!(fixture.store.attempts(&ws("w"), &ep("ep_a"), None, 100).await.expect("attempts"), rows);
        assert_eq!(fixture.store.stats(&ws("w"), &ep("ep_a")).await.expect("stats"), stats);
        assert_eq!((rows.len(), fixture.quota_used().await), (step + 1, used));
        kinds.push(summary(&first).0.split(' ').next().unwrap_or_default().to_owned());
        lease = match first.next_step {
            NextStep::Next(lease) => *lease,
            NextStep::Idle => break,
            NextStep::Held => {
                fixture.enable("ep_a").await;
                fixture.lease(&lane("ep_a")).await
            }
            _ => {
                fixture.advance(30 * SECOND);
                fixture.lease(&lane("ep_a")).await
            }
        };
    }
    assert_eq!(kinds, ["next", "Waiting", "next", "Ready", "Held", "Idle"]);
}

async fn a_repeated_commit_is_lost_if_the_next_lease_was_taken_over(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    let commit = fixture.commit_of(&lease, Outcome::Delivered);
    fixture.commit(&commit).await;
    fixture.advance(LEASE);
    fixture.lease(&lane("ep_a")).await;
    assert!(matches!(fixture.commit(&commit).await.next_step, NextStep::Lost));
}

async fn a_repeated_commit_is_held_if_the_endpoint_was_disabled_since(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    let commit = fixture.commit_of(&lease, Outcome::Delivered);
    fixture.commit(&commit).await;
    fixture.disable("ep_a").await;
    assert!(matches!(fixture.commit(&commit).await.next_step, NextStep::Held));
}

async fn a_commit_of_another_attempt_than_the_current_one_is_lost(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    let valid = fixture.commit_of(&lease, Outcome::Delivered);
    let invalid = [
        Commit { token: Token(999), ..valid.clone() },
        Commit { seq: lease.seq + 1, ..valid.clone() },
        Commit { retry_cycle: 2, ..valid.clone() },
        Commit { attempt: 2, ..valid.clone() },
        Commit { lane: lane_of("w", "ep_a", 1, 3), ..valid.clone() },
    ];
    for commit in invalid {
        let committed = fixture.commit(&commit).await;
        assert!(matches!(committed.next_step, NextStep::Lost), "{commit:?}");
        assert!(!committed.disabled && !committed.dropped);
    }
    let endpoint = fixture.endpoint("ep_a").await;
    assert_eq!((endpoint.last_attempt, endpoint.backlog_events), (None, 2));
    assert!(matches!(fixture.commit(&valid).await.next_step, NextStep::Next(_)));
}

async fn the_retry_delay_starts_when_the_attempt_has_failed(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1"]).await;
    for (attempt, delay_s) in [(1, 30), (2, 60), (3, 90)] {
        let lease = fixture.lease(&lane("ep_a")).await;
        assert_eq!(lease.attempt, attempt);
        fixture.advance(7 * SECOND);
        let commit = Commit { ended_ago: 2 * SECOND, ..fixture.commit_of(&lease, failed()) };
        let ended_ms = fixture.now_ms() - 2_000;
        let NextStep::Waiting { at_ms, .. } = fixture.commit(&commit).await.next_step else {
            panic!("the lane does not wait for a retry")
        };
        assert_eq!(at_ms, ended_ms + delay_s * 1_000);
        let row = fixture.endpoint("ep_a").await.last_attempt.expect("the attempt is logged");
        assert_eq!((row.at_ms, row.next_attempt_ms, row.row), (ended_ms, Some(at_ms), (*commit.row).clone()));
        fixture.advance(Duration::from_millis(at_ms - fixture.now_ms()));
    }
}

async fn a_lane_is_not_available_before_its_retry(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    fixture.fail(&lease).await;
    fixture.advance(30 * SECOND - Duration::from_millis(1));
    assert!(matches!(fixture.claim(&lane("ep_a")).await, Claim::Unavailable));
    assert!(matches!(fixture.claim_as(&lane("ep_a"), lease.token).await, Claim::Unavailable));
    fixture.advance(Duration::from_millis(1));
    assert_eq!(fixture.lease(&lane("ep_a")).await.attempt, 2);
}

async fn later_events_wait_while_the_first_is_retried(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1"]).await;
    fixture.fail(&fixture.lease(&lane("ep_a")).await).await;
    assert_eq!(fixture.publish(&["2"]).await.ready, []);
    assert_eq!(fixture.deliver_all().await, [] as [&str; 0]);
    fixture.advance(30 * SECOND);
    assert_eq!(fixture.deliver_all().await, ["1", "2"]);
}

async fn after_the_fourth_failure_the_event_is_dropped_and_the_next_follows(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2"]).await;
    for _ in 0..3 {
        assert!(!fixture.fail(&fixture.lease(&lane("ep_a")).await).await.dropped);
        fixture.advance(90 * SECOND);
    }
    let fourth = fixture.fail(&fixture.lease(&lane("ep_a")).await).await;
    assert!(fourth.dropped);
    let second = expect_next(fourth);
    assert_eq!((second.event.id.as_str(), second.attempt, second.retry_cycle), ("2", 1, 1));
    let dropped = fixture.dropped("ep_a").await;
    assert_eq!(dropped.len(), 1);
    assert_eq!((dropped[0].event.id.as_str(), dropped[0].reason), ("1", DropReason::Retries));
    assert_eq!(dropped[0].dropped_ms, fixture.now_ms());
    let row = fixture.endpoint("ep_a").await.last_attempt.expect("the attempt is logged");
    assert_eq!(row.next_attempt_ms, None);
}

async fn a_failure_makes_the_lane_suspect_and_a_delivery_makes_it_healthy(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2"]).await;
    fixture.fail(&fixture.lease(&lane("ep_a")).await).await;
    fixture.advance(30 * SECOND);
    assert_eq!((fixture.due(Pool::Healthy).await, fixture.due(Pool::Suspect).await), (vec![], vec![lane("ep_a")]));
    let lease = fixture.lease(&lane("ep_a")).await;
    assert_eq!(lease.pool, Pool::Suspect);
    assert!(matches!(fixture.deliver(&lease).await.next_step, NextStep::Ready));
    assert_eq!((fixture.due(Pool::Healthy).await, fixture.due(Pool::Suspect).await), (vec![lane("ep_a")], vec![]));
}

async fn a_commit_leases_the_next_event_only_if_the_lane_stays_in_its_pool(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2", "3", "4"]).await;
    let drop_now = |lease| Commit { next: AfterFailure::Drop, ..fixture.commit_of(lease, failed()) };
    let lease = fixture.lease(&lane("ep_a")).await;
    assert!(matches!(fixture.commit(&drop_now(&lease)).await.next_step, NextStep::Ready), "the lane became suspect");
    let second = expect_next(fixture.commit(&drop_now(&fixture.lease(&lane("ep_a")).await)).await);
    assert_eq!((second.event.id.as_str(), second.pool), ("3", Pool::Suspect));
    assert!(matches!(fixture.deliver(&second).await.next_step, NextStep::Ready), "the lane became healthy");
}

async fn a_delivery_counts_after_the_endpoint_was_disabled(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    fixture.disable("ep_a").await;
    assert!(matches!(fixture.deliver(&lease).await.next_step, NextStep::Held));
    fixture.enable("ep_a").await;
    let second = fixture.lease(&lane("ep_a")).await;
    assert_eq!((second.event.id.as_str(), second.retry_cycle, second.enable_epoch), ("2", 1, 2));
}

async fn a_failure_before_enabling_does_not_count_and_starts_a_new_retry_cycle(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1"]).await;
    fixture.fail(&fixture.lease(&lane("ep_a")).await).await;
    fixture.advance(30 * SECOND);
    let lease = fixture.lease(&lane("ep_a")).await;
    assert_eq!(lease.attempt, 2);
    fixture.disable("ep_a").await;
    fixture.enable("ep_a").await;
    assert!(matches!(fixture.claim(&lane("ep_a")).await, Claim::Unavailable), "an attempt is in progress");
    let again = expect_next(fixture.fail(&lease).await);
    assert_eq!((again.seq, again.retry_cycle, again.attempt, again.enable_epoch), (lease.seq, 2, 1, 2));
    assert_eq!(fixture.quota_used().await, 0);
    assert_eq!(fixture.endpoint("ep_a").await.last_attempt.expect("the attempt is logged").number, 2);
}

async fn a_last_failure_after_disabling_drops_the_event(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    fixture.disable("ep_a").await;
    let committed = fixture.commit(&Commit { next: AfterFailure::Drop, ..fixture.commit_of(&lease, failed()) }).await;
    assert_eq!((summary(&committed).0.as_str(), committed.dropped, committed.disabled), ("Idle", true, false));
    assert_eq!((fixture.dropped_ids("ep_a").await, fixture.quota_used().await), (vec!["1".to_owned()], 0));
}

async fn a_failure_after_disabling_leaves_the_lane_held(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    fixture.disable("ep_a").await;
    assert!(matches!(fixture.fail(&lease).await.next_step, NextStep::Held));
    fixture.advance(10 * LEASE);
    assert_eq!(fixture.due(Pool::Suspect).await, []);
}

async fn a_commit_of_a_deleted_endpoint_returns_gone(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    fixture.store.delete_endpoint(&ws("w"), &ep("ep_a")).await.expect("delete_endpoint");
    assert!(matches!(fixture.deliver(&lease).await.next_step, NextStep::Gone));
    assert!(matches!(fixture.claim(&lane("ep_a")).await, Claim::Unavailable));
}

async fn commits_of_several_lanes_have_their_results_in_order(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.create_endpoint("ep_b", 1).await;
    fixture.publish(&["1", "2"]).await;
    let (a, b) = (fixture.lease(&lane("ep_a")).await, fixture.lease(&lane("ep_b")).await);
    let commits = [fixture.commit_of(&b, failed()), fixture.commit_of(&a, Outcome::Delivered)];
    let results = fixture.store.commit(&commits).await.expect("commit");
    assert!(matches!(results[0].next_step, NextStep::Waiting { .. }));
    assert!(matches!(&results[1].next_step, NextStep::Next(lease) if lease.lane == a.lane));
}
