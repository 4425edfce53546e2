//! Pre-leases: the leases that an append takes with reserved permits.

use recadero_core::store::short_forms::ShortForms;
use std::sync::Arc;

use recadero_core::attempts::retry::AfterFailure;
use recadero_core::reporting::notice::DropReason;
use recadero_core::settings::policy::Policy;
use recadero_core::store::append::{Append, AppendOutcome, Appended, ReservedPermits};
use recadero_core::store::lease::{Claim, Commit, Lease, NextStep, Pool};

use crate::fixtures::endpoint_config;
use crate::store::backends::Open;
use crate::store::store_fixture::{
    LEASE, SECOND, StoreFixture, counts, ep, ev, expect_leased, expect_next, failed, lane, lane_of, ws,
};

promises! {
    a_pre_lease_is_the_lease_that_a_claim_would_get,
    a_pre_lease_works_like_any_lease,
    an_append_leases_as_many_lanes_as_there_are_permits,
    the_number_of_permits_applies_to_the_whole_batch,
    held_lanes_are_not_leased,
    suspect_lanes_are_not_leased,
    only_idle_lanes_of_the_oldest_lane_generation_are_leased,
    an_event_is_leased_at_each_of_its_endpoints,
    a_repeated_append_does_not_lease_the_lanes_again,
    pre_leases_can_be_given_back,
    an_unused_pre_lease_ends,
    the_limits_do_not_drop_a_leased_event,
}

fn reserve(fixture: &StoreFixture, permits: usize) -> ReservedPermits {
    ReservedPermits { token: fixture.token(), count: permits }
}

async fn append(fixture: &StoreFixture, ids: &[&str], permits: usize) -> Appended {
    fixture.append_with_permits(&fixture.events(ids).await, reserve(fixture, permits)).await
}

async fn a_pre_lease_is_the_lease_that_a_claim_would_get(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    let appended = append(&fixture, &["1", "2"], 4).await;
    assert_eq!(appended.outcomes, [AppendOutcome::Stored, AppendOutcome::Stored]);
    assert_eq!(appended.ready, []);
    let [pre_lease] = &appended.pre_leases[..] else { panic!("{appended:?}") };
    assert_eq!((&pre_lease.lane, pre_lease.config_version), (&lane("ep_a"), 1));
    assert_eq!((pre_lease.event.id.as_str(), pre_lease.event.at_ms), ("1", fixture.now_ms()));
    let claimed = expect_leased(fixture.claim_as(&lane("ep_a"), pre_lease.token).await);
    // Event 2 was appended after the lease was taken.
    let lease = Lease { has_more: true, ..pre_lease.clone().lease(Arc::new(endpoint_config(1, 1))) };
    assert_eq!(format!("{lease:?}"), format!("{claimed:?}"), "a claim with its token gets the same lease");
    assert!(matches!(fixture.claim(&lane("ep_a")).await, Claim::Unavailable), "no other token can claim the lane");
    assert_eq!(fixture.due(Pool::Healthy).await, []);
}

async fn a_pre_lease_works_like_any_lease(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    let pre_lease = append(&fixture, &["1", "2"], 1).await.pre_leases.remove(0);
    let lease = pre_lease.lease(Arc::new(endpoint_config(1, 1)));
    let second = expect_next(fixture.deliver(&lease).await);
    assert_eq!(second.event.id.as_str(), "2");
    assert!(matches!(fixture.fail(&second).await.next_step, NextStep::Waiting { .. }));
    fixture.advance(30 * SECOND);
    assert_eq!(fixture.deliver_all().await, ["2"]);
    assert_eq!(append(&fixture, &["3"], 1).await.pre_leases.len(), 1, "the lane is idle and healthy again");
}

async fn an_append_leases_as_many_lanes_as_there_are_permits(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.create_endpoint("ep_b", 1).await;
    fixture.create_endpoint("ep_c", 1).await;
    let appended = append(&fixture, &["1"], 2).await;
    assert_eq!((appended.pre_leases.len(), appended.ready.len()), (2, 1));
    assert_eq!(fixture.due(Pool::Healthy).await, appended.ready);
    assert_eq!(append(&fixture, &["2"], 3).await.pre_leases.len(), 0, "no lane is idle");
}

async fn the_number_of_permits_applies_to_the_whole_batch(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.create_endpoint("ep_b", 1).await;
    let mut events = Vec::new();
    for number in 0..300 {
        let endpoint = if number < 299 { "ep_a" } else { "ep_b" };
        let event = fixture.event("w", &format!("e{number}"), None).await;
        events.push(Append { lanes: vec![lane(endpoint)], ..event });
    }
    let appended = fixture.append_with_permits(&events, reserve(&fixture, 1)).await;
    let leased: Vec<_> = appended.pre_leases.iter().map(|pre_lease| &pre_lease.lane).collect();
    assert_eq!((leased, appended.ready), (vec![&lane("ep_a")], vec![lane("ep_b")]));
}

async fn held_lanes_are_not_leased(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.disable("ep_a").await;
    let appended = append(&fixture, &["1"], 1).await;
    assert_eq!((appended.pre_leases.len(), appended.ready), (0, vec![lane("ep_a")]));
    assert!(matches!(fixture.claim(&lane("ep_a")).await, Claim::Held));

    fixture.create_endpoint("ep_b", 1).await;
    let event = fixture.event("w", "2", None).await;
    fixture.set_plan("w", "none").await;
    let routing_version = fixture.store.routing(&ws("w")).await.expect("routing").version;
    let event = Append { lanes: vec![lane("ep_b")], routing_version, ..event };
    let appended = fixture.append_with_permits(&[event], reserve(&fixture, 1)).await;
    assert_eq!((appended.pre_leases.len(), appended.ready), (0, vec![lane("ep_b")]));
}

async fn suspect_lanes_are_not_leased(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    let dropped = Commit { next: AfterFailure::Drop, ..fixture.commit_of(&lease, failed()) };
    assert!(matches!(fixture.commit(&dropped).await.next_step, NextStep::Idle));
    let appended = append(&fixture, &["2"], 1).await;
    assert_eq!((appended.pre_leases.len(), appended.ready), (0, vec![lane("ep_a")]));
    assert_eq!(fixture.due(Pool::Suspect).await, [lane("ep_a")]);
}

async fn only_idle_lanes_of_the_oldest_lane_generation_are_leased(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1"]).await;
    assert_eq!(append(&fixture, &["2"], 1).await.pre_leases.len(), 0, "the lane is ready, not idle");
    fixture.change_lanes("ep_a", 2).await;
    let appended = append(&fixture, &["3"], 1).await;
    assert_eq!((appended.pre_leases.len(), appended.ready.len()), (0, 0), "the older lane generation is not empty");
    assert_eq!(fixture.deliver_all().await, ["1", "2", "3"]);
    let appended = append(&fixture, &["4"], 1).await;
    assert_eq!(appended.pre_leases[0].lane, lane_of("w", "ep_a", 2, 0));
}

async fn an_event_is_leased_at_each_of_its_endpoints(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.create_endpoint("ep_b", 1).await;
    let appended = append(&fixture, &["1"], 2).await;
    for pre_lease in appended.pre_leases {
        let lease = pre_lease.lease(Arc::new(endpoint_config(1, 1)));
        assert_eq!(lease.event.body, "{\"id\":\"1\"}");
        assert!(matches!(fixture.deliver(&lease).await.next_step, NextStep::Idle));
    }
    for endpoint in ["ep_a", "ep_b"] {
        let payload = fixture.store.payload(&ws("w"), &ep(endpoint), &ev("1")).await;
        assert!(payload.expect("payload").is_some(), "{endpoint} keeps the payload of the delivered event");
    }
}

async fn a_repeated_append_does_not_lease_the_lanes_again(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    assert_eq!(append(&fixture, &["1"], 1).await.pre_leases.len(), 1);
    let again = append(&fixture, &["1", "2"], 1).await;
    assert_eq!(again.outcomes, [AppendOutcome::Duplicate, AppendOutcome::Stored]);
    assert_eq!((again.pre_leases.len(), again.ready.len()), (0, 0));
}

async fn pre_leases_can_be_given_back(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    let pre_lease = append(&fixture, &["1"], 1).await.pre_leases.remove(0);
    fixture.store.give_back_one(&pre_lease.lane, pre_lease.token).await.expect("give_back");
    assert_eq!(fixture.due(Pool::Healthy).await, [lane("ep_a")]);
    assert_eq!(fixture.deliver_all().await, ["1"]);
}

async fn an_unused_pre_lease_ends(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    append(&fixture, &["1", "2"], 1).await;
    fixture.advance(LEASE - SECOND);
    assert_eq!(fixture.due(Pool::Healthy).await, []);
    fixture.advance(SECOND);
    assert_eq!(fixture.deliver_all().await, ["1", "2"]);
}

async fn the_limits_do_not_drop_a_leased_event(open: &Open) {
    let mut policy = Policy::default();
    policy.limits.backlog_events = 1;
    let fixture = StoreFixture::open_with(open, policy).await;
    fixture.create_endpoint("ep_a", 1).await;
    let appended = append(&fixture, &["1", "2", "3"], 1).await;
    assert_eq!(counts(&appended.dropped), [(DropReason::BacklogEvents, 2)]);
    let lease = appended.pre_leases[0].clone().lease(Arc::new(endpoint_config(1, 1)));
    assert!(matches!(fixture.deliver(&lease).await.next_step, NextStep::Idle));
}
