//! An endpoint that is taken over from another sender.

use recadero_core::reporting::notice::NoticeKind;
use recadero_core::settings::policy::{Limits, Policy};
use recadero_core::store::hand_over::{HandoverRequest, HandoverStep, hand_over};
use recadero_core::store::records::{DroppedSummary, ResendFrom};
use recadero_core::store::short_forms::ShortForms;

use crate::store::backends::Open;
use crate::store::store_fixture::{HOUR, StoreFixture, ep, ev, lane, ws};

promises! {
    the_events_up_to_the_named_one_are_removed_and_the_rest_follows_in_order,
    only_a_waiting_event_has_a_number,
    the_step_that_removes_the_named_event_enables_the_endpoint,
    dropped_events_that_the_other_sender_has_delivered_are_no_longer_missing,
    nothing_is_removed_during_an_attempt_or_from_an_enabled_endpoint,
    a_resent_event_has_its_first_number_until_the_last_step,
}

async fn disabled_with(open: &Open, limits: Limits, lanes: u16) -> StoreFixture {
    let fixture = StoreFixture::open_with(open, Policy { limits, gentle_enable: false, ..Policy::default() }).await;
    fixture.create_endpoint("ep_a", lanes).await;
    fixture.disable("ep_a").await;
    fixture
}

async fn seq_of(fixture: &StoreFixture, event: &str) -> Option<u64> {
    fixture.store.find_waiting_seq(&ws("w"), &ep("ep_a"), &ev(event)).await.expect("waiting_seq")
}

async fn step(fixture: &StoreFixture, last_seq: u64, limit: usize) -> HandoverStep {
    fixture.store.hand_over(&ws("w"), &ep("ep_a"), HandoverRequest { last_seq, limit }).await.expect("hand_over")
}

async fn the_events_up_to_the_named_one_are_removed_and_the_rest_follows_in_order(open: &Open) {
    let fixture = disabled_with(open, Limits::default(), 1).await;
    let ids: Vec<_> = (1..=1_203).map(|number| number.to_string()).collect();
    for ids in ids.chunks(100) {
        fixture.publish(&ids.iter().map(String::as_str).collect::<Vec<_>>()).await;
    }
    let (last_seq, mut steps) = (seq_of(&fixture, "1200").await.expect("it waits"), Vec::new());
    let count = |removed| steps.push(removed);
    hand_over(&*fixture.store, &ws("w"), &ep("ep_a"), last_seq, fixture.policy.timeout, count).await.expect("done");
    assert_eq!(steps, [1_000, 200]);
    assert_eq!(fixture.partition_stats().await.backlog_events, 3);
    assert_eq!(fixture.deliver_all().await, ["1201", "1202", "1203"]);
    assert_eq!(fixture.endpoint("ep_a").await.dropped, DroppedSummary::default());
    fixture.advance(HOUR);
    let kinds: Vec<_> = fixture.settle_notices().await.iter().map(|leased| leased.notice.kind).collect();
    assert!(kinds.contains(&NoticeKind::Enabled) && !kinds.contains(&NoticeKind::Dropped), "{kinds:?}");
}

async fn only_a_waiting_event_has_a_number(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["delivered"]).await;
    fixture.deliver_all().await;
    fixture.publish(&["first", "second"]).await;
    assert_eq!(seq_of(&fixture, "second").await, Some(3));
    assert_eq!((seq_of(&fixture, "delivered").await, seq_of(&fixture, "unknown").await), (None, None));
}

async fn the_step_that_removes_the_named_event_enables_the_endpoint(open: &Open) {
    let fixture = disabled_with(open, Limits::default(), 3).await;
    for (contact, id) in (0..).zip(["1", "2", "3", "4", "5"]) {
        fixture.publish_for_contact(id, contact).await;
    }
    assert_eq!(step(&fixture, 4, 2).await, HandoverStep::More(2));
    assert!(fixture.endpoint("ep_a").await.disabled.is_some());
    assert_eq!(seq_of(&fixture, "4").await, Some(4), "the request can be repeated");
    assert_eq!(step(&fixture, 4, 2).await, HandoverStep::Done(2));
    assert_eq!(fixture.deliver_all().await, ["5"]);
}

async fn dropped_events_that_the_other_sender_has_delivered_are_no_longer_missing(open: &Open) {
    let fixture = disabled_with(open, Limits { backlog_events: 2, dropped_events: 2, ..Limits::default() }, 1).await;
    fixture.publish(&["1", "2", "3", "4", "5"]).await;
    let dropped = fixture.endpoint("ep_a").await.dropped;
    assert_eq!((dropped.events, dropped.gone), (2, 1));
    assert_eq!(step(&fixture, 4, 1).await, HandoverStep::More(1));
    assert_eq!(step(&fixture, 4, 9).await, HandoverStep::Done(2));
    assert_eq!(fixture.endpoint("ep_a").await.dropped, DroppedSummary::default());
    assert_eq!(fixture.deliver_all().await, ["5"]);
}

async fn nothing_is_removed_during_an_attempt_or_from_an_enabled_endpoint(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2", "3"]).await;
    assert_eq!(step(&fixture, 2, 9).await, HandoverStep::NotDisabled);
    let lease = fixture.lease(&lane("ep_a")).await;
    fixture.disable("ep_a").await;
    assert_eq!(step(&fixture, 2, 9).await, HandoverStep::Leased);
    fixture.fail(&lease).await;
    assert_eq!(step(&fixture, 2, 9).await, HandoverStep::Done(2));
    assert_eq!(fixture.deliver_all().await, ["3"]);
}

async fn a_resent_event_has_its_first_number_until_the_last_step(open: &Open) {
    let fixture = disabled_with(open, Limits { backlog_events: 2, ..Limits::default() }, 1).await;
    let ids: Vec<_> = (1..=603).map(|number| number.to_string()).collect();
    for ids in ids.chunks(100) {
        fixture.publish(&ids.iter().map(String::as_str).collect::<Vec<_>>()).await;
    }
    fixture.store.resend(&ws("w"), &ep("ep_a"), ResendFrom::Dropped, &[ev("600")]).await.expect("resend");
    assert_eq!(seq_of(&fixture, "600").await, Some(600));
    assert_eq!(step(&fixture, 600, 500).await, HandoverStep::More(500));
    assert_eq!(seq_of(&fixture, "600").await, Some(600), "the request can be repeated");
    assert_eq!(step(&fixture, 600, 500).await, HandoverStep::Done(99));
    let history = fixture.store.history(&ws("w"), &ep("ep_a"), 500, 500).await.expect("history");
    assert_eq!(history.events.iter().map(|event| event.seq).collect::<Vec<_>>(), [601, 602, 603, 604]);
    assert_eq!(fixture.deliver_all().await, ["602", "603", "600"]);
}
