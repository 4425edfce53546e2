//! A worker gets the events of a lane in order, whatever the store has read ahead and how the lane has changed since.

use recadero_core::attempts::attempt::Outcome;
use recadero_core::ids::{EventType, LaneId};
use recadero_core::settings::policy::Policy;
use recadero_core::settings::subscription::SkipReason;
use recadero_core::store::append::Append;
use recadero_core::store::lease::{Commit, Lease, NextStep};
use recadero_core::store::records::{Config, PutResult, ResendFrom};
use recadero_core::store::short_forms::ShortForms;

use crate::store::backends::Open;
use crate::store::store_fixture::{LEASE, StoreFixture, ep, ev, expect_next, lane, ws};

promises! {
    the_events_of_a_long_lane_follow_each_other_with_their_bodies,
    a_lease_says_whether_more_events_wait,
    events_dropped_by_the_limits_are_skipped,
    discarded_events_are_skipped,
    events_of_a_disabled_endpoint_follow_when_it_is_enabled,
    events_of_a_deleted_endpoint_are_gone,
    a_new_holder_gets_the_events_that_its_predecessor_has_not_delivered,
    an_earlier_holder_gets_the_current_events_when_it_claims_the_lane_again,
    events_resent_in_the_meantime_follow_at_the_end,
    a_new_subscription_applies_to_the_next_event,
}

const SKIPPED: Outcome = Outcome::Skipped(SkipReason::Unsubscribed);

/// More events than any store reads at once.
const EVENTS: usize = 50;

fn names(first: usize, last: usize) -> Vec<String> {
    (first..=last).map(|number| number.to_string()).collect()
}

async fn publish(fixture: &StoreFixture, first: usize, last: usize) {
    fixture.publish(&names(first, last).iter().map(String::as_str).collect::<Vec<_>>()).await;
}

/// An endpoint with events 1 to [`EVENTS`]. The first three were delivered, and the fourth is leased.
async fn fixture_with_lease(open: &Open) -> (StoreFixture, Lease) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    publish(&fixture, 1, EVENTS).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    let lease = deliver_some(&fixture, lease, 3).await;
    assert_eq!(lease.event.id, ev("4"));
    (fixture, lease)
}

/// Delivers this many events, and returns the lease of the one behind them.
async fn deliver_some(fixture: &StoreFixture, mut lease: Lease, count: usize) -> Lease {
    for _ in 0..count {
        lease = expect_next(fixture.deliver(&lease).await);
    }
    lease
}

async fn the_events_of_a_long_lane_follow_each_other_with_their_bodies(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.create_endpoint("ep_b", 1).await;
    let (mut events, only_a) = (Vec::new(), vec![lane("ep_a")]);
    for number in 0..EVENTS {
        // Some bodies are much longer than the one before, and some are shared with the other endpoint.
        let body = format!("{number}").repeat(if number % 7 == 0 { 10_000 } else { 1 });
        let event = Append { body: body.into(), ..fixture.event("w", &format!("e{number}"), None).await };
        events.push(if number % 3 == 0 { event } else { Append { lanes: only_a.clone(), ..event } });
    }
    fixture.append(&events).await;
    let check = async |lane: LaneId, expected: Vec<&Append>| {
        let mut lease = fixture.lease(&lane).await;
        for (position, event) in expected.iter().enumerate() {
            assert_eq!((&lease.event.id, &lease.event.body), (&event.id, &event.body));
            let committed = fixture.deliver(&lease).await;
            if position + 1 == expected.len() {
                assert!(matches!(committed.next_step, NextStep::Idle));
                return;
            }
            lease = expect_next(committed);
        }
    };
    check(lane("ep_a"), events.iter().collect()).await;
    check(lane("ep_b"), events.iter().step_by(3).collect()).await;
}

async fn a_lease_says_whether_more_events_wait(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2", "3"]).await;
    let first = fixture.lease(&lane("ep_a")).await;
    let second = expect_next(fixture.deliver(&first).await);
    let third = expect_next(fixture.deliver(&second).await);
    assert_eq!([first.has_more, second.has_more, third.has_more], [true, true, false]);
}

async fn events_dropped_by_the_limits_are_skipped(open: &Open) {
    let mut policy = Policy::default();
    policy.limits.backlog_events = 20;
    let fixture = StoreFixture::open_with(open, policy).await;
    fixture.create_endpoint("ep_a", 1).await;
    publish(&fixture, 1, 20).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    let lease = deliver_some(&fixture, lease, 3).await;
    publish(&fixture, 21, 26).await;
    assert_eq!(fixture.dropped_ids("ep_a").await, ["5", "6", "7"]);
    let mut expected = names(8, 26);
    expected.insert(0, "4".to_owned());
    assert_eq!(fixture.deliver_from(lease).await, expected);
}

async fn discarded_events_are_skipped(open: &Open) {
    let (fixture, lease) = fixture_with_lease(open).await;
    fixture.disable("ep_a").await;
    let discarded = fixture.store.enable_fully(&ws("w"), &ep("ep_a"), true).await.expect("enable");
    assert_eq!(discarded, Some(EVENTS as u64 - 4));
    fixture.publish(&["new-1", "new-2"]).await;
    assert_eq!(fixture.deliver_from(lease).await, ["4", "new-1", "new-2"]);
}

async fn events_of_a_disabled_endpoint_follow_when_it_is_enabled(open: &Open) {
    let (fixture, lease) = fixture_with_lease(open).await;
    fixture.disable("ep_a").await;
    assert!(matches!(fixture.deliver(&lease).await.next_step, NextStep::Held));
    fixture.publish(&["new"]).await;
    fixture.enable("ep_a").await;
    let lease = Lease { read_ahead: lease.read_ahead, ..fixture.lease(&lane("ep_a")).await };
    let expected = [names(5, EVENTS), vec!["new".to_owned()]].concat();
    assert_eq!(fixture.deliver_from(lease).await, expected);
}

async fn events_of_a_deleted_endpoint_are_gone(open: &Open) {
    let (fixture, lease) = fixture_with_lease(open).await;
    fixture.store.delete_endpoint(&ws("w"), &ep("ep_a")).await.expect("delete_endpoint");
    assert!(matches!(fixture.deliver(&lease).await.next_step, NextStep::Gone));
}

async fn a_new_holder_gets_the_events_that_its_predecessor_has_not_delivered(open: &Open) {
    let (fixture, lost) = fixture_with_lease(open).await;
    fixture.advance(LEASE);
    let lease = fixture.lease(&lane("ep_a")).await;
    assert!(matches!(fixture.deliver(&lost).await.next_step, NextStep::Lost));
    assert_eq!(fixture.deliver_from(lease).await, names(4, EVENTS));
}

async fn an_earlier_holder_gets_the_current_events_when_it_claims_the_lane_again(open: &Open) {
    let (fixture, lost) = fixture_with_lease(open).await;
    fixture.advance(LEASE);
    let other = fixture.lease(&lane("ep_a")).await;
    let other = deliver_some(&fixture, other, 5).await;
    fixture.store.give_back_one(&other.lane, other.token).await.expect("give_back");
    let lease = Lease { read_ahead: lost.read_ahead, ..fixture.lease(&lane("ep_a")).await };
    assert_eq!(fixture.deliver_from(lease).await, names(9, EVENTS));
}

async fn events_resent_in_the_meantime_follow_at_the_end(open: &Open) {
    let (fixture, lease) = fixture_with_lease(open).await;
    let resent = fixture.store.resend(&ws("w"), &ep("ep_a"), ResendFrom::Kept, &[ev("2"), ev("1")]).await;
    assert_eq!(resent.expect("resend").done, [true, true]);
    let expected = [names(4, EVENTS), names(2, 2), names(1, 1)].concat();
    assert_eq!(fixture.deliver_from(lease).await, expected);
}

async fn a_new_subscription_applies_to_the_next_event(open: &Open) {
    let (fixture, lease) = fixture_with_lease(open).await;
    let current = fixture.endpoint("ep_a").await.config;
    let events = vec![EventType::trusted("comment.created")];
    let config = Config { version: current.version + 1, events: events.clone(), ..current };
    assert_eq!(
        fixture.store.put_endpoint(&ws("w"), &ep("ep_a"), &config).await.expect("put_endpoint"),
        PutResult::Done
    );
    let mut lease = expect_next(fixture.deliver(&lease).await);
    for number in 5..EVENTS {
        assert_eq!((lease.event.id.to_string(), &lease.config.events), (number.to_string(), &events));
        let skip = fixture.commit_of(&lease, SKIPPED);
        lease = expect_next(fixture.commit(&skip).await);
    }
    let last = Commit { wants_next: false, ..fixture.commit_of(&lease, SKIPPED) };
    assert!(matches!(fixture.commit(&last).await.next_step, NextStep::Idle));
}
