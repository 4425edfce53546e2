//! Changes of `lanes`: each starts a new lane generation, and the order per contact is kept.

use recadero_core::store::short_forms::ShortForms;
use std::time::Duration;

use recadero_core::settings::policy::Policy;
use recadero_core::store::lease::{Claim, Lease, NextStep, Pool};
use recadero_core::store::records::{LANE_GENERATIONS_MAX, PutResult};

use crate::store::backends::Open;
use crate::store::store_fixture::{LEASE, MINUTE, StoreFixture, ep, ev, expect_next, lane_of, ws};

promises! {
    a_new_lane_generation_is_not_due_until_the_older_one_is_empty,
    a_new_lane_generation_waits_for_the_leased_lanes_of_the_older_one,
    order_per_contact_is_kept_when_the_number_of_lanes_changes_repeatedly,
    without_a_backlog_the_new_lanes_are_used_at_once,
    an_unused_lane_generation_is_replaced,
    a_change_is_refused_while_too_many_lane_generations_have_events,
    a_lane_generation_emptied_by_the_limits_makes_the_next_one_ready,
    enabling_makes_only_the_oldest_lane_generation_ready,
    the_last_commit_of_a_finished_lane_generation_can_be_repeated,
    the_same_number_of_lanes_does_not_start_a_lane_generation,
    payloads_of_an_ended_lane_generation_are_kept_until_newer_lanes_have_enough,
    the_lanes_of_an_ended_generation_are_kept_for_the_duration_of_a_lease,
}

/// The number of the newest lane generation, and how many lanes it has.
async fn newest_generation(fixture: &StoreFixture) -> (u32, u16) {
    let route = &fixture.store.routing(&ws("w")).await.expect("routing").routes[0];
    (route.generation, route.lanes)
}

async fn a_new_lane_generation_is_not_due_until_the_older_one_is_empty(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish_for_contact("1", 3).await;
    assert_eq!(fixture.change_lanes("ep_a", 4).await, PutResult::Done);
    assert_eq!(fixture.publish_for_contact("2", 3).await.ready, []);
    assert_eq!(fixture.due(Pool::Healthy).await, [lane_of("w", "ep_a", 1, 0)]);
    assert!(matches!(fixture.claim(&lane_of("w", "ep_a", 2, 3)).await, Claim::Unavailable));
    let first = fixture.lease(&lane_of("w", "ep_a", 1, 0)).await;
    assert!(matches!(fixture.deliver(&first).await.next_step, NextStep::Idle));
    assert_eq!(fixture.due(Pool::Healthy).await, [lane_of("w", "ep_a", 2, 3)]);
    assert_eq!(fixture.deliver_all().await, ["2"]);
}

async fn a_new_lane_generation_waits_for_the_leased_lanes_of_the_older_one(open: &Open) {
    let fixture = StoreFixture::open(open).await;
    fixture.create_endpoint("ep_a", 2).await;
    fixture.publish_for_contact("even", 2).await;
    fixture.publish_for_contact("odd", 3).await;
    let (even, odd) = (lane_of("w", "ep_a", 1, 0), lane_of("w", "ep_a", 1, 1));
    let (even, odd) = (fixture.lease(&even).await, fixture.lease(&odd).await);
    fixture.change_lanes("ep_a", 1).await;
    fixture.publish_for_contact("even-2", 2).await;
    fixture.deliver(&even).await;
    assert_eq!(fixture.due(Pool::Healthy).await, [], "the other lane is leased");
    fixture.fail(&odd).await;
    assert_eq!(fixture.due(Pool::Healthy).await, [], "the other lane waits for its retry");
    fixture.advance(MINUTE);
    fixture.deliver(&fixture.lease(&odd.lane).await).await;
    assert_eq!(fixture.deliver_all().await, ["even-2"]);
}

async fn order_per_contact_is_kept_when_the_number_of_lanes_changes_repeatedly(open: &Open) {
    let fixture = StoreFixture::open(open).await;
    fixture.create_endpoint("ep_a", 2).await;
    let contacts = [2, 3, 8, 9];
    let mut in_progress: Vec<Lease> = Vec::new();
    for (turn, lanes) in [8, 1, 3].into_iter().enumerate() {
        for contact in contacts {
            fixture.publish_for_contact(&format!("{contact}-{turn}a"), contact).await;
            fixture.publish_for_contact(&format!("{contact}-{turn}b"), contact).await;
        }
        if turn == 0 {
            in_progress.push(fixture.lease(&lane_of("w", "ep_a", 1, 0)).await);
        }
        fixture.change_lanes("ep_a", lanes).await;
    }
    for contact in contacts {
        fixture.publish_for_contact(&format!("{contact}-3"), contact).await;
    }
    let mut delivered: Vec<String> = fixture.deliver_all().await;
    assert!(delivered.iter().all(|id| id.starts_with(['3', '9']) && id.contains("-0")), "{delivered:?}");
    let mut lease = in_progress.remove(0);
    loop {
        delivered.push(lease.event.id.to_string());
        let committed = fixture.deliver(&lease).await;
        match committed.next_step {
            NextStep::Next(_) => lease = expect_next(committed),
            _ => break,
        }
    }
    delivered.extend(fixture.deliver_all().await);
    assert_eq!(delivered.len(), 28);
    for contact in contacts {
        let of_contact: Vec<&str> = delivered.iter().filter_map(|id| id.strip_prefix(&format!("{contact}-"))).collect();
        assert_eq!(of_contact, ["0a", "0b", "1a", "1b", "2a", "2b", "3"]);
    }
}

async fn without_a_backlog_the_new_lanes_are_used_at_once(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    for lanes in [2, 3, 4, 5, 6, 7, 8, 9, 10, 11] {
        assert_eq!(fixture.change_lanes("ep_a", lanes).await, PutResult::Done);
    }
    assert_eq!(newest_generation(&fixture).await.1, 11);
    fixture.publish_for_contact("1", 10).await;
    assert_eq!(fixture.deliver_all().await, ["1"]);
}

async fn an_unused_lane_generation_is_replaced(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1"]).await;
    for lanes in 2..40 {
        assert_eq!(fixture.change_lanes("ep_a", lanes).await, PutResult::Done);
        assert_eq!(newest_generation(&fixture).await, (2, lanes));
    }
    fixture.publish_for_contact("2", 38).await;
    assert_eq!(fixture.deliver_all().await, ["1", "2"]);
}

async fn a_change_is_refused_while_too_many_lane_generations_have_events(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["0"]).await;
    for turn in 1..LANE_GENERATIONS_MAX {
        let lanes = u16::try_from(turn).expect("few lanes") + 1;
        assert_eq!(fixture.change_lanes("ep_a", lanes).await, PutResult::Done);
        fixture.publish(&[&turn.to_string()]).await;
    }
    let before = (fixture.endpoint("ep_a").await.config, fixture.store.routing(&ws("w")).await.expect("routing"));
    assert_eq!(fixture.change_lanes("ep_a", 60).await, PutResult::Draining);
    let after = (fixture.endpoint("ep_a").await.config, fixture.store.routing(&ws("w")).await.expect("routing"));
    assert_eq!(before, after);
    let first = fixture.lease(&lane_of("w", "ep_a", 1, 0)).await;
    fixture.deliver(&first).await;
    assert_eq!(fixture.change_lanes("ep_a", 60).await, PutResult::Done);
    assert_eq!(fixture.deliver_all().await, ["1", "2", "3", "4", "5", "6", "7"]);
}

async fn a_lane_generation_emptied_by_the_limits_makes_the_next_one_ready(open: &Open) {
    let mut policy = Policy::default();
    policy.limits.backlog_events = 2;
    let fixture = StoreFixture::open_with(open, policy).await;
    fixture.create_endpoint("ep_a", 1).await;
    fixture.publish(&["1"]).await;
    fixture.change_lanes("ep_a", 2).await;
    assert_eq!(fixture.publish_for_contact("2", 2).await.ready, []);
    let appended = fixture.publish_for_contact("3", 2).await;
    assert_eq!(appended.ready, [lane_of("w", "ep_a", 2, 0)]);
    assert_eq!(fixture.due(Pool::Healthy).await, [lane_of("w", "ep_a", 2, 0)], "the empty lane is no longer due");
    assert_eq!(fixture.deliver_all().await, ["2", "3"]);
}

async fn enabling_makes_only_the_oldest_lane_generation_ready(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1"]).await;
    fixture.disable("ep_a").await;
    fixture.claim(&lane_of("w", "ep_a", 1, 0)).await;
    fixture.change_lanes("ep_a", 2).await;
    fixture.publish(&["2"]).await;
    fixture.enable("ep_a").await;
    assert_eq!(fixture.due(Pool::Healthy).await, [lane_of("w", "ep_a", 1, 0)]);
    assert_eq!(fixture.deliver_all().await, ["1", "2"]);
}

async fn the_last_commit_of_a_finished_lane_generation_can_be_repeated(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1"]).await;
    let lease = fixture.lease(&lane_of("w", "ep_a", 1, 0)).await;
    fixture.change_lanes("ep_a", 2).await;
    fixture.publish(&["2"]).await;
    assert!(matches!(fixture.deliver(&lease).await.next_step, NextStep::Idle));
    fixture.run_maintenance().await;
    assert!(matches!(fixture.deliver(&lease).await.next_step, NextStep::Idle));
    let rows = fixture.store.attempts(&ws("w"), &ep("ep_a"), None, 10).await.expect("attempts");
    assert_eq!(rows.len(), 1);
}

async fn the_same_number_of_lanes_does_not_start_a_lane_generation(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1"]).await;
    let version = fixture.store.routing(&ws("w")).await.expect("routing").version;
    assert_eq!(fixture.change_lanes("ep_a", 1).await, PutResult::Done);
    assert_eq!(newest_generation(&fixture).await, (1, 1));
    assert_eq!(fixture.store.routing(&ws("w")).await.expect("routing").version, version + 1);
}

/// An endpoint that keeps two payloads per lane. Event 1 was delivered, and its lane generation has ended.
async fn fixture_with_ended_generation(open: &Open) -> StoreFixture {
    let mut policy = Policy::default();
    policy.limits.log_payloads = 2;
    let fixture = StoreFixture::open_with(open, policy).await;
    fixture.create_endpoint("ep_a", 1).await;
    fixture.publish(&["1"]).await;
    fixture.deliver_all().await;
    assert_eq!(fixture.change_lanes("ep_a", 2).await, PutResult::Done);
    fixture
}

/// Whether the payload of event 1 is kept after a round of maintenance.
async fn keeps_the_first_payload(fixture: &StoreFixture) -> bool {
    fixture.run_maintenance().await;
    fixture.store.payload(&ws("w"), &ep("ep_a"), &ev("1")).await.expect("payload").is_some()
}

async fn payloads_of_an_ended_lane_generation_are_kept_until_newer_lanes_have_enough(open: &Open) {
    let fixture = fixture_with_ended_generation(open).await;
    fixture.advance(10 * LEASE);
    assert!(keeps_the_first_payload(&fixture).await);
    fixture.publish_for_contact("2", 2).await;
    fixture.deliver_all().await;
    assert!(keeps_the_first_payload(&fixture).await, "the newer lanes have only one payload");
    fixture.publish_for_contact("3", 3).await;
    assert!(keeps_the_first_payload(&fixture).await, "event 3 is not delivered yet");
    fixture.deliver_all().await;
    assert!(!keeps_the_first_payload(&fixture).await);
}

async fn the_lanes_of_an_ended_generation_are_kept_for_the_duration_of_a_lease(open: &Open) {
    let fixture = fixture_with_ended_generation(open).await;
    fixture.publish(&["2", "3"]).await;
    fixture.deliver_all().await;
    fixture.advance(LEASE - Duration::from_millis(1));
    assert!(keeps_the_first_payload(&fixture).await, "its last commit may still be repeated");
    fixture.advance(Duration::from_millis(1));
    assert!(!keeps_the_first_payload(&fixture).await);
}
