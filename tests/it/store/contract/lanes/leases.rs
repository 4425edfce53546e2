//! Claims: due lanes, the duration of leases, tokens, and giving leases back.

use recadero_core::store::short_forms::ShortForms;
use std::time::Duration;

use recadero_core::settings::policy::Policy;
use recadero_core::store::lease::{Claim, ClaimRequest, LEASE_RENEWAL, Lease, NextStep, Pool, Token};

use crate::store::backends::Open;
use crate::store::store_fixture::{LEASE, SECOND, StoreFixture, expect_leased, expect_next, lane, lane_of, ws};

promises! {
    due_lanes_are_returned_longest_due_first,
    a_leased_lane_is_not_available_to_others,
    a_repeated_claim_gets_the_same_lease,
    a_lane_is_due_again_when_its_lease_ends,
    a_claim_that_may_not_take_over_gets_only_lanes_without_a_holder,
    a_claim_takes_over_only_a_lease_that_had_ended_by_the_time_that_it_names,
    a_commit_is_lost_after_another_token_has_taken_the_lane,
    a_late_commit_counts_if_no_other_token_has_taken_the_lane,
    an_idle_or_unknown_lane_is_not_available,
    the_results_of_a_claim_are_in_the_order_of_its_requests,
    the_lanes_of_a_disabled_endpoint_are_held,
    a_repeated_claim_is_held_after_the_endpoint_was_disabled,
    a_held_lane_can_still_be_committed_by_its_last_token,
    a_lane_that_is_given_back_is_ready_at_once_with_the_same_event,
    only_the_token_that_holds_the_lease_can_give_it_back,
    a_commit_renews_the_lease_for_the_next_event,
    a_commit_does_not_renew_a_recent_lease,
    a_commit_continues_past_the_numbers_of_other_lanes_without_a_new_lease,
    a_renewed_lease_lasts_for_its_timeout_and_ten_seconds,
    only_the_current_attempt_renews_a_lease_and_only_until_it_ends,
    a_repeated_claim_or_commit_does_not_shorten_a_lease,
    the_next_event_does_not_inherit_a_shortened_lease,
}

async fn due_lanes_are_returned_longest_due_first(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_b").await;
    fixture.publish(&["1"]).await;
    fixture.advance(SECOND);
    fixture.create_endpoint("ep_a", 1).await;
    fixture.publish(&["2"]).await;
    fixture.advance(2 * SECOND);
    let due = fixture.due_with_limit(Pool::Healthy, 10).await;
    let due: Vec<_> = due.iter().map(|due| (due.lane.endpoint.as_str(), due.late_ms)).collect();
    assert_eq!(due, [("ep_b", 3_000), ("ep_a", 2_000)]);
    assert_eq!(fixture.due_with_limit(Pool::Healthy, 1).await.len(), 1);
    assert_eq!(fixture.due(Pool::Suspect).await, []);
}

async fn a_leased_lane_is_not_available_to_others(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2"]).await;
    fixture.lease(&lane("ep_a")).await;
    assert_eq!(fixture.due(Pool::Healthy).await, []);
    assert!(matches!(fixture.claim(&lane("ep_a")).await, Claim::Unavailable));
}

async fn a_repeated_claim_gets_the_same_lease(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2"]).await;
    let token = fixture.token();
    let first = expect_leased(fixture.claim_as(&lane("ep_a"), token).await);
    fixture.advance(10 * SECOND);
    let again = expect_leased(fixture.claim_as(&lane("ep_a"), token).await);
    let attempt = |lease: &Lease| (lease.seq, lease.retry_cycle, lease.attempt, lease.enable_epoch);
    assert_eq!((attempt(&first), &first.event), (attempt(&again), &again.event));
    fixture.advance(10 * SECOND);
    assert!(
        matches!(fixture.claim(&lane("ep_a")).await, Claim::Unavailable),
        "the repeated claim has renewed the lease"
    );
    fixture.advance(5 * SECOND);
    let other = fixture.lease(&lane("ep_a")).await;
    assert_eq!(attempt(&other), attempt(&first));
    assert!(matches!(fixture.claim_as(&lane("ep_a"), token).await, Claim::Unavailable));
}

async fn a_lane_is_due_again_when_its_lease_ends(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1"]).await;
    fixture.lease(&lane("ep_a")).await;
    fixture.advance(LEASE - Duration::from_millis(1));
    assert!(matches!(fixture.claim(&lane("ep_a")).await, Claim::Unavailable));
    fixture.advance(Duration::from_millis(1));
    assert_eq!(fixture.due(Pool::Healthy).await, [lane("ep_a")]);
    assert_eq!(fixture.lease(&lane("ep_a")).await.attempt, 1);
}

async fn a_claim_that_may_not_take_over_gets_only_lanes_without_a_holder(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1"]).await;
    let claim = async |token| {
        let request = ClaimRequest { lane: lane("ep_a"), token, config: None, takeover_until_ms: 0 };
        fixture.store.claim_uncached(&[request]).await.expect("claim").remove(0)
    };
    let lease = expect_leased(claim(Token(1)).await);
    fixture.advance(LEASE);
    assert!(matches!(claim(Token(2)).await, Claim::Unavailable));
    assert!(matches!(fixture.fail(&lease).await.next_step, NextStep::Waiting { .. }));
    fixture.advance(30 * SECOND);
    assert_eq!(expect_leased(claim(Token(2)).await).attempt, 2);
}

async fn a_claim_takes_over_only_a_lease_that_had_ended_by_the_time_that_it_names(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1"]).await;
    let first = fixture.lease(&lane("ep_a")).await;
    fixture.advance(LEASE + SECOND);
    let ended_ms = fixture.due_with_limit(Pool::Healthy, 1).await[0].due_ms;
    assert_eq!(ended_ms, fixture.now_ms() - 1_000);
    let claim = async |takeover_until_ms| {
        let request = ClaimRequest { lane: lane("ep_a"), token: fixture.token(), config: None, takeover_until_ms };
        fixture.store.claim_uncached(&[request]).await.expect("claim").remove(0)
    };
    assert!(matches!(claim(ended_ms - 1).await, Claim::Unavailable));
    assert_eq!(expect_leased(claim(ended_ms).await).seq, first.seq);
}

async fn a_commit_is_lost_after_another_token_has_taken_the_lane(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2"]).await;
    let first = fixture.lease(&lane("ep_a")).await;
    fixture.advance(LEASE);
    let second = fixture.lease(&lane("ep_a")).await;
    assert!(matches!(fixture.deliver(&first).await.next_step, NextStep::Lost));
    assert_eq!(fixture.endpoint("ep_a").await.last_attempt, None, "nothing was recorded");
    assert!(matches!(fixture.deliver(&second).await.next_step, NextStep::Next(_)));
}

async fn a_late_commit_counts_if_no_other_token_has_taken_the_lane(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    fixture.advance(10 * LEASE);
    let next = expect_next(fixture.deliver(&lease).await);
    assert_eq!(next.event.id.as_str(), "2");
}

async fn an_idle_or_unknown_lane_is_not_available(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    assert!(matches!(fixture.claim(&lane("ep_a")).await, Claim::Unavailable));
    fixture.publish(&["1"]).await;
    for unknown in [lane_of("w", "ep_a", 1, 5), lane_of("w", "ep_none", 1, 0), lane_of("none", "ep_a", 1, 0)] {
        assert!(matches!(fixture.claim(&unknown).await, Claim::Unavailable));
    }
    fixture.deliver_all().await;
    assert!(matches!(fixture.claim(&lane("ep_a")).await, Claim::Unavailable));
}

async fn the_results_of_a_claim_are_in_the_order_of_its_requests(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.create_endpoint("ep_b", 1).await;
    fixture.publish(&["1"]).await;
    fixture.disable("ep_b").await;
    let requests = ["ep_b", "ep_none", "ep_a"].map(|endpoint| ClaimRequest::new(lane(endpoint), fixture.token(), None));
    let claims = fixture.store.claim_uncached(&requests).await.expect("claim");
    assert!(matches!(&claims[..], [Claim::Held, Claim::Unavailable, Claim::Leased(_)]), "{claims:?}");
}

async fn the_lanes_of_a_disabled_endpoint_are_held(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1"]).await;
    fixture.disable("ep_a").await;
    assert_eq!(fixture.due(Pool::Healthy).await, [lane("ep_a")]);
    assert!(matches!(fixture.claim(&lane("ep_a")).await, Claim::Held));
    assert_eq!(fixture.due(Pool::Healthy).await, []);
    assert_eq!(fixture.publish(&["2"]).await.ready, []);
    assert!(matches!(fixture.claim(&lane("ep_a")).await, Claim::Unavailable));
    assert_eq!(fixture.endpoint("ep_a").await.backlog_events, 2);
}

async fn a_repeated_claim_is_held_after_the_endpoint_was_disabled(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1"]).await;
    let token = fixture.token();
    fixture.claim_as(&lane("ep_a"), token).await;
    fixture.disable("ep_a").await;
    assert!(matches!(fixture.claim_as(&lane("ep_a"), token).await, Claim::Held));
    fixture.enable("ep_a").await;
    assert_eq!(fixture.lease(&lane("ep_a")).await.retry_cycle, 2);
}

async fn a_held_lane_can_still_be_committed_by_its_last_token(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    fixture.disable("ep_a").await;
    fixture.advance(LEASE);
    assert!(matches!(fixture.claim(&lane("ep_a")).await, Claim::Held));
    assert!(matches!(fixture.deliver(&lease).await.next_step, NextStep::Held));
    fixture.enable("ep_a").await;
    assert_eq!(fixture.deliver_all().await, ["2"]);
}

async fn a_lane_that_is_given_back_is_ready_at_once_with_the_same_event(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    fixture.store.give_back_one(&lane("ep_a"), lease.token).await.expect("give_back");
    assert_eq!(fixture.due(Pool::Healthy).await, [lane("ep_a")]);
    assert!(matches!(fixture.deliver(&lease).await.next_step, NextStep::Lost));
    let again = fixture.lease(&lane("ep_a")).await;
    assert_eq!((again.seq, again.retry_cycle, again.attempt), (lease.seq, lease.retry_cycle, lease.attempt));
}

async fn only_the_token_that_holds_the_lease_can_give_it_back(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1"]).await;
    fixture.lease(&lane("ep_a")).await;
    fixture.store.give_back_one(&lane("ep_a"), Token(999)).await.expect("give_back");
    fixture.store.give_back_one(&lane("ep_none"), Token(999)).await.expect("give_back");
    assert_eq!(fixture.due(Pool::Healthy).await, []);
    assert_eq!(fixture.store.routing(&ws("w")).await.expect("routing").routes.len(), 1);
}

async fn a_commit_renews_the_lease_for_the_next_event(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    fixture.advance(10 * SECOND);
    fixture.deliver(&lease).await;
    fixture.advance(LEASE - SECOND);
    assert!(matches!(fixture.claim(&lane("ep_a")).await, Claim::Unavailable));
    fixture.advance(SECOND);
    assert_eq!(fixture.lease(&lane("ep_a")).await.event.id.as_str(), "2");
}

async fn a_commit_does_not_renew_a_recent_lease(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    fixture.advance(LEASE_RENEWAL);
    let next = expect_next(fixture.deliver(&lease).await);
    fixture.advance(LEASE - LEASE_RENEWAL - Duration::from_millis(1));
    assert!(matches!(fixture.claim(&lane("ep_a")).await, Claim::Unavailable));
    fixture.advance(Duration::from_millis(1));
    let taken_over = fixture.lease(&lane("ep_a")).await;
    assert_eq!((taken_over.seq, taken_over.attempt), (next.seq, 1));
    assert!(matches!(fixture.deliver(&next).await.next_step, NextStep::Lost));
}

/// If Redis named the wrong event, the store would get the right one with a claim. Only the lease shows that.
async fn a_commit_continues_past_the_numbers_of_other_lanes_without_a_new_lease(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.create_endpoint("ep_b", 2).await;
    for (id, contact) in [("1", 0), ("2", 1), ("3", 0)] {
        fixture.publish_for_contact(id, contact).await;
    }
    let lease = fixture.lease(&lane("ep_b")).await;
    fixture.advance(SECOND);
    let next = expect_next(fixture.deliver(&lease).await);
    assert_eq!((next.seq, next.event.id.as_str()), (3, "3"));
    fixture.advance(LEASE - SECOND);
    assert!(fixture.due(Pool::Healthy).await.contains(&lane("ep_b")));
}

async fn renew(fixture: &StoreFixture, lease: &Lease, timeout_seconds: u32) -> bool {
    fixture.store.renew(lease, timeout_seconds * SECOND).await.expect("renew")
}

async fn assert_lease_ends_after(fixture: &StoreFixture, duration: Duration) {
    fixture.advance(duration - Duration::from_millis(1));
    assert_eq!(fixture.due(Pool::Healthy).await, []);
    fixture.advance(Duration::from_millis(1));
    assert_eq!(fixture.due(Pool::Healthy).await, [lane("ep_a")]);
}

async fn a_renewed_lease_lasts_for_its_timeout_and_ten_seconds(open: &Open) {
    let fixture = StoreFixture::open_with(open, Policy { timeout_max: Some(300 * SECOND), ..Policy::default() }).await;
    fixture.create_endpoint("ep_a", 1).await;
    fixture.publish(&["1"]).await;
    fixture.lease(&lane("ep_a")).await;
    assert_lease_ends_after(&fixture, LEASE).await;
    for seconds in [60, 1] {
        let lease = fixture.lease(&lane("ep_a")).await;
        fixture.advance(SECOND);
        assert!(renew(&fixture, &lease, seconds).await);
        assert_lease_ends_after(&fixture, (seconds + 10) * SECOND).await;
    }
}

async fn only_the_current_attempt_renews_a_lease_and_only_until_it_ends(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2"]).await;
    let first = fixture.lease(&lane("ep_a")).await;
    let second = expect_next(fixture.deliver(&first).await);
    assert!(!renew(&fixture, &first, 1).await);
    assert!(!renew(&fixture, &Lease { token: Token(999), ..second.clone() }, 1).await);
    assert!(!renew(&fixture, &Lease { lane: lane("ep_none"), ..second.clone() }, 1).await);
    assert_lease_ends_after(&fixture, LEASE).await;
    assert!(!renew(&fixture, &second, 60).await);
    assert_eq!(fixture.due(Pool::Healthy).await, [lane("ep_a")]);
}

async fn a_repeated_claim_or_commit_does_not_shorten_a_lease(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2"]).await;
    let first = fixture.lease(&lane("ep_a")).await;
    let second = expect_next(fixture.deliver(&first).await);
    assert!(renew(&fixture, &second, 60).await);
    expect_next(fixture.deliver(&first).await);
    expect_leased(fixture.claim_as(&lane("ep_a"), first.token).await);
    assert_lease_ends_after(&fixture, 70 * SECOND).await;
}

async fn the_next_event_does_not_inherit_a_shortened_lease(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2"]).await;
    let first = fixture.lease(&lane("ep_a")).await;
    assert!(renew(&fixture, &first, 1).await);
    expect_next(fixture.deliver(&first).await);
    assert_lease_ends_after(&fixture, LEASE).await;
}
