//! Events that keep a lane waiting: retrying them now, and skipping them.

use recadero_core::store::lease::{Claim, Pool};
use recadero_core::store::records::Unblock;
use recadero_core::store::seek::Seek;
use recadero_core::store::short_forms::ShortForms;

use crate::store::backends::Open;
use crate::store::store_fixture::{SECOND, StoreFixture, ep, ev, lane, lane_of, ws};

promises! {
    a_retry_can_be_brought_forward,
    a_ready_lane_waits_for_no_retry_although_the_clock_has_stepped_back,
    an_early_retry_that_fails_is_followed_by_the_usual_wait,
    a_skipped_event_is_dropped_and_the_next_one_is_sent,
    only_an_event_that_waits_for_a_retry_can_be_unblocked,
    skipping_the_last_event_of_an_old_generation_releases_the_next,
}

async fn unblock(fixture: &StoreFixture, event: &str, how: Unblock) -> bool {
    fixture.store.unblock(&lane("ep_a"), &ev(event), how).await.expect("unblock")
}

/// The endpoint `ep_a` with the events `1` and `2`, after this many failed attempts of the first.
async fn fixture_with_failures(open: &Open, failures: usize) -> StoreFixture {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2"]).await;
    for _ in 0..failures {
        fixture.advance(100 * SECOND);
        let lease = fixture.lease(&lane("ep_a")).await;
        fixture.fail(&lease).await;
    }
    fixture
}

async fn a_retry_can_be_brought_forward(open: &Open) {
    let fixture = fixture_with_failures(open, 1).await;
    assert!(unblock(&fixture, "1", Unblock::Retry).await);
    assert_eq!(fixture.due(Pool::Suspect).await, [lane("ep_a")]);
    let lease = fixture.lease(&lane("ep_a")).await;
    assert_eq!((lease.event.id.as_str(), lease.attempt), ("1", 2));
    // It is still early after the lease was given back.
    fixture.store.give_back_one(&lease.lane, lease.token).await.expect("give_back");
    let lease = fixture.lease(&lane("ep_a")).await;
    assert_eq!(fixture.deliver_from(lease).await, ["1"]);
    assert_eq!(fixture.deliver_all().await, ["2"]);
}

async fn a_ready_lane_waits_for_no_retry_although_the_clock_has_stepped_back(open: &Open) {
    let fixture = fixture_with_failures(open, 1).await;
    assert!(unblock(&fixture, "1", Unblock::Retry).await);
    fixture.clock.step(-2_000);
    assert!(!unblock(&fixture, "1", Unblock::Retry).await);
}

async fn an_early_retry_that_fails_is_followed_by_the_usual_wait(open: &Open) {
    let fixture = fixture_with_failures(open, 1).await;
    assert!(unblock(&fixture, "1", Unblock::Retry).await);
    let lease = fixture.lease(&lane("ep_a")).await;
    fixture.fail(&lease).await;
    fixture.advance(59 * SECOND);
    assert!(matches!(fixture.claim(&lane("ep_a")).await, Claim::Unavailable));
    fixture.advance(SECOND);
    assert_eq!(fixture.lease(&lane("ep_a")).await.attempt, 3);
}

async fn a_skipped_event_is_dropped_and_the_next_one_is_sent(open: &Open) {
    let fixture = fixture_with_failures(open, 2).await;
    assert!(unblock(&fixture, "1", Unblock::Skip).await);
    assert!(!unblock(&fixture, "1", Unblock::Skip).await, "it is gone");
    assert_eq!(fixture.endpoint("ep_a").await.backlog_events, 1);
    let dropped = fixture.store.dropped(&ws("w"), &ep("ep_a"), Seek::First, 10).await.expect("dropped");
    let dropped: Vec<_> = dropped.iter().map(|dropped| (dropped.event.id.as_str(), dropped.reason.as_str())).collect();
    assert_eq!(dropped, [("1", "discarded")]);
    let lease = fixture.lease(&lane("ep_a")).await;
    assert_eq!((lease.event.id.as_str(), lease.attempt), ("2", 1));
    fixture.deliver(&lease).await;
    assert_eq!(fixture.due(Pool::Healthy).await, []);
}

async fn only_an_event_that_waits_for_a_retry_can_be_unblocked(open: &Open) {
    for how in [Unblock::Retry, Unblock::Skip] {
        let fixture = fixture_with_failures(open, 0).await;
        assert!(!unblock(&fixture, "1", how).await, "it was never attempted");
        let lease = fixture.lease(&lane("ep_a")).await;
        assert!(!unblock(&fixture, "1", how).await, "its first attempt is in progress");
        fixture.fail(&lease).await;
        for unknown in ["2", "3"] {
            assert!(!unblock(&fixture, unknown, how).await, "{unknown} does not wait for a retry");
        }
        fixture.advance(30 * SECOND);
        let lease = fixture.lease(&lane("ep_a")).await;
        assert!(!unblock(&fixture, "1", how).await, "its second attempt is in progress");
        fixture.fail(&lease).await;
        assert!(unblock(&fixture, "1", how).await);
        let elsewhere = fixture.store.unblock(&lane("ep_none"), &ev("1"), how).await.expect("unblock");
        assert!(!elsewhere, "there is no such endpoint");
    }
}

async fn skipping_the_last_event_of_an_old_generation_releases_the_next(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    fixture.fail(&lease).await;
    fixture.change_lanes("ep_a", 2).await;
    fixture.publish_for_contact("2", 1).await;
    let next = lane_of("w", "ep_a", 2, 1);
    assert!(matches!(fixture.claim(&next).await, Claim::Unavailable));
    assert!(unblock(&fixture, "1", Unblock::Skip).await);
    assert_eq!(fixture.lease(&next).await.event.id, ev("2"));
}
