//! The place of an event in the queue.

use recadero_core::store::queue_place::{LocatedEvent, QueuePlace};
use recadero_core::store::records::ResendFrom;
use recadero_core::store::retrying_lane::RetryingLane;
use recadero_core::store::short_forms::ShortForms;

use crate::store::backends::Open;
use crate::store::store_fixture::{SECOND, StoreFixture, ep, ev, lane, lane_of, ws};

promises! {
    a_waiting_event_knows_how_many_are_ahead_of_it,
    only_events_of_its_own_lane_are_ahead_of_an_event,
    a_place_says_whether_the_first_event_is_being_retried,
    a_resent_event_waits_again,
    a_new_lane_waits_for_those_of_the_older_generation,
    a_place_is_found_in_a_large_backlog,
}

async fn locate(fixture: &StoreFixture, event: &str) -> LocatedEvent {
    let located = fixture.store.locate_event(&ws("w"), &ep("ep_a"), &ev(event)).await.expect("locate_event");
    located.expect("the event is stored")
}

async fn place(fixture: &StoreFixture, event: &str) -> QueuePlace {
    locate(fixture, event).await.place.expect("the event waits")
}

async fn a_waiting_event_knows_how_many_are_ahead_of_it(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2", "3"]).await;
    let ahead = async |event| locate(&fixture, event).await.place.map(|place| place.events_ahead);
    assert_eq!([ahead("1").await, ahead("2").await, ahead("3").await], [Some(0), Some(1), Some(2)]);
    let lease = fixture.lease(&lane("ep_a")).await;
    assert_eq!([ahead("1").await, ahead("3").await], [Some(0), Some(2)], "the first event is being attempted");
    fixture.deliver(&lease).await;
    assert_eq!([ahead("1").await, ahead("2").await, ahead("3").await], [None, Some(0), Some(1)]);
}

async fn only_events_of_its_own_lane_are_ahead_of_an_event(open: &Open) {
    let fixture = StoreFixture::open(open).await;
    fixture.create_endpoint("ep_a", 2).await;
    for (event, contact) in [("1", 2), ("2", 3), ("3", 2), ("4", 3)] {
        fixture.publish_for_contact(event, contact).await;
    }
    let expected = |index, events_ahead| QueuePlace {
        lane: lane_of("w", "ep_a", 1, index),
        events_ahead,
        retry: None,
        waits_for_older_lanes: false,
    };
    assert_eq!(place(&fixture, "3").await, expected(0, 1));
    assert_eq!(place(&fixture, "4").await, expected(1, 1));
}

async fn a_place_says_whether_the_first_event_is_being_retried(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2", "3"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    assert_eq!(place(&fixture, "3").await.retry, None, "its first attempt is in progress");
    fixture.fail(&lease).await;
    let retrying = fixture.store.retrying(&ws("w"), &ep("ep_a"), 1).await.expect("retrying");
    let retry = place(&fixture, "3").await.retry.expect("the first event is being retried");
    assert_eq!(retry, retrying[0]);
    assert_eq!((&*retry.event.to_string(), retry.attempt, retry.events), ("1", 2, 3));
    fixture.advance(100 * SECOND);
    let lease = fixture.lease(&lane("ep_a")).await;
    assert_eq!(place(&fixture, "3").await.retry, Some(RetryingLane { due_ms: None, ..retry }), "it is in progress");
    fixture.deliver(&lease).await;
    assert_eq!(place(&fixture, "3").await.retry, None);
}

async fn a_resent_event_waits_again(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1"]).await;
    fixture.deliver_all().await;
    assert_eq!(locate(&fixture, "1").await.place, None);
    fixture.publish(&["2"]).await;
    fixture.store.resend(&ws("w"), &ep("ep_a"), ResendFrom::Kept, &[ev("1")]).await.expect("resend");
    assert_eq!(place(&fixture, "1").await.events_ahead, 1);
    assert!(locate(&fixture, "1").await.event.resend);
    fixture.deliver_all().await;
    assert_eq!(locate(&fixture, "1").await.place, None);
}

async fn a_new_lane_waits_for_those_of_the_older_generation(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1"]).await;
    fixture.change_lanes("ep_a", 2).await;
    fixture.publish(&["2"]).await;
    let waits = async |event| place(&fixture, event).await.waits_for_older_lanes;
    assert_eq!((waits("1").await, waits("2").await), (false, true));
    let lease = fixture.lease(&lane("ep_a")).await;
    fixture.deliver(&lease).await;
    assert!(!waits("2").await);
}

async fn a_place_is_found_in_a_large_backlog(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    let names: Vec<String> = (0..2_500).map(|number| format!("e{number}")).collect();
    for group in names.chunks(100) {
        fixture.publish(&group.iter().map(String::as_str).collect::<Vec<_>>()).await;
    }
    for number in [0, 1, 999, 1_000, 1_001, 2_499] {
        assert_eq!(place(&fixture, &format!("e{number}")).await.events_ahead, number, "event {number}");
    }
}
