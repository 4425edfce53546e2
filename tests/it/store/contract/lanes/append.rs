//! Appending events: order, duplicates and routing versions.

use recadero_core::ids::LaneId;
use recadero_core::store::append::{Append, AppendOutcome, ReservedPermits};
use recadero_core::store::lease::Pool;
use recadero_core::store::short_forms::ShortAppend;
use recadero_core::store::short_forms::ShortForms;

use crate::fixtures::endpoint_config;
use crate::store::backends::Open;
use crate::store::store_fixture::{HOUR, MINUTE, StoreFixture, contact, ep, ev, expect_next, lane, lane_of, ws};

promises! {
    events_are_delivered_in_the_order_they_were_appended,
    a_lease_has_the_appended_event,
    an_id_seen_within_the_window_is_a_duplicate,
    an_id_is_forgotten_after_a_window_and_a_quarter,
    a_duplicate_restarts_the_window,
    an_id_keeps_the_content_of_its_first_event,
    a_conflict_does_not_restart_the_window,
    an_event_that_the_plan_has_excluded_can_be_appended_again,
    an_id_that_was_stored_stays_known_without_the_plan,
    ids_are_remembered_per_workspace,
    a_repeated_batch_appends_only_new_events,
    an_event_without_lanes_is_unmatched_and_its_id_is_remembered,
    an_event_with_an_outdated_routing_version_is_ignored,
    no_event_overtakes_one_that_was_ignored,
    no_event_of_a_large_batch_overtakes_one_that_was_ignored,
    routing_version_0_never_matches,
    the_routing_version_is_checked_before_duplicates,
    only_an_idle_lane_becomes_ready,
    an_event_is_stored_in_each_of_its_lanes,
    unknown_lanes_do_not_affect_the_rest_of_the_batch,
    an_event_can_have_more_than_a_thousand_lanes,
    the_contact_selects_the_lane,
    persist_waits_for_appended_events,
}

async fn events_are_delivered_in_the_order_they_were_appended(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2"]).await;
    fixture.publish(&["3"]).await;
    assert_eq!(fixture.deliver_all().await, ["1", "2", "3"]);
}

async fn a_lease_has_the_appended_event(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    let sent = fixture.event("w", "1", contact(7)).await;
    fixture.append(std::slice::from_ref(&sent)).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    let event = &lease.event;
    assert_eq!((&event.id, &event.event_type, event.contact), (&sent.id, &sent.event_type, sent.contact));
    assert_eq!((&event.traceparent, &event.body), (&sent.traceparent, &sent.body));
    assert_eq!((event.at_ms, event.resend), (fixture.now_ms(), false));
    assert_eq!((lease.retry_cycle, lease.attempt, lease.enable_epoch, lease.pool), (1, 1, 0, Pool::Healthy));
    assert_eq!(*lease.config, endpoint_config(1, 1));
}

async fn an_id_seen_within_the_window_is_a_duplicate(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    assert_eq!(fixture.publish(&["1", "1"]).await.outcomes, [AppendOutcome::Stored, AppendOutcome::Duplicate]);
    fixture.advance(HOUR);
    assert_eq!(fixture.publish(&["1", "2"]).await.outcomes, [AppendOutcome::Duplicate, AppendOutcome::Stored]);
    assert_eq!(fixture.deliver_all().await, ["1", "2"]);
}

async fn an_id_keeps_the_content_of_its_first_event(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    let first = fixture.event("w", "1", None).await;
    let (mut other_body, mut other_type, mut other_trace) = (first.clone(), first.clone(), first.clone());
    (other_body.body, other_trace.traceparent) = ("{}".into(), None);
    other_type.event_type = recadero_core::ids::EventType::trusted("comment.created");
    assert_eq!(fixture.append(&[first.clone(), other_body.clone(), first]).await.conflicts, [1]);
    for _ in 0..3 {
        fixture.advance(HOUR);
        let appended = fixture.append(&[other_body.clone(), other_trace.clone(), other_type.clone()]).await;
        assert_eq!((appended.conflicts, appended.outcomes), (vec![0, 2], vec![AppendOutcome::Duplicate; 3]));
    }
    assert_eq!(fixture.deliver_all().await, ["1"]);
}

async fn an_id_is_forgotten_after_a_window_and_a_quarter(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2"]).await;
    fixture.advance(HOUR + 14 * MINUTE);
    assert_eq!(fixture.publish(&["1"]).await.outcomes, [AppendOutcome::Duplicate]);
    fixture.advance(MINUTE);
    assert_eq!(fixture.publish(&["2"]).await.outcomes, [AppendOutcome::Stored]);
    assert_eq!(fixture.deliver_all().await, ["1", "2", "2"]);
}

async fn a_duplicate_restarts_the_window(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1"]).await;
    for _ in 0..5 {
        fixture.advance(HOUR);
        assert_eq!(fixture.publish(&["1"]).await.outcomes, [AppendOutcome::Duplicate]);
    }
    fixture.advance(HOUR + 15 * MINUTE);
    assert_eq!(fixture.publish(&["1"]).await.outcomes, [AppendOutcome::Stored]);
}

async fn a_conflict_does_not_restart_the_window(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1"]).await;
    let other = [Append { body: "{}".into(), ..fixture.event("w", "1", None).await }];
    fixture.advance(HOUR);
    assert_eq!(fixture.append(&other).await.conflicts, [0]);
    fixture.advance(15 * MINUTE);
    assert_eq!(fixture.append(&other).await.outcomes, [AppendOutcome::Stored]);
}

/// The event as a router appends it while the plan lacks webhooks.
async fn excluded(fixture: &StoreFixture, id: &str) -> Append {
    Append { lanes: Vec::new(), is_excluded_by_plan: true, ..fixture.event("w", id, None).await }
}

async fn an_event_that_the_plan_has_excluded_can_be_appended_again(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    let event = excluded(&fixture, "1").await;
    assert_eq!(fixture.append(&[event.clone(), event]).await.outcomes, [AppendOutcome::Unmatched; 2]);
    assert_eq!(fixture.publish(&["1", "1"]).await.outcomes, [AppendOutcome::Stored, AppendOutcome::Duplicate]);
    assert_eq!(fixture.deliver_all().await, ["1"]);
}

async fn an_id_that_was_stored_stays_known_without_the_plan(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1"]).await;
    assert_eq!(fixture.append(&[excluded(&fixture, "1").await]).await.outcomes, [AppendOutcome::Duplicate]);
    assert_eq!(fixture.publish(&["1"]).await.outcomes, [AppendOutcome::Duplicate]);
}

async fn ids_are_remembered_per_workspace(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1"]).await;
    let elsewhere = fixture.event("other", "1", None).await;
    assert_eq!(fixture.append(&[elsewhere]).await.outcomes, [AppendOutcome::Unmatched]);
}

async fn a_repeated_batch_appends_only_new_events(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2"]).await;
    let again = fixture.publish(&["1", "2", "3"]).await;
    assert_eq!(again.outcomes, [AppendOutcome::Duplicate, AppendOutcome::Duplicate, AppendOutcome::Stored]);
    assert_eq!(fixture.deliver_all().await, ["1", "2", "3"]);
}

async fn an_event_without_lanes_is_unmatched_and_its_id_is_remembered(open: &Open) {
    let fixture = StoreFixture::open(open).await;
    let event = Append { is_excluded_by_plan: false, ..fixture.event("w", "1", None).await };
    let unmatched = fixture.append(&[event]).await;
    assert_eq!((unmatched.outcomes, unmatched.ready), (vec![AppendOutcome::Unmatched], vec![]));
    assert_eq!(fixture.publish(&["1"]).await.outcomes, [AppendOutcome::Duplicate]);
}

async fn an_event_with_an_outdated_routing_version_is_ignored(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    let outdated = [fixture.event("w", "1", None).await, fixture.event("w", "2", None).await];
    fixture.create_endpoint("ep_b", 1).await;
    let current = fixture.event("w", "0", None).await;
    let appended = fixture.append(&[current, outdated[0].clone(), outdated[1].clone()]).await;
    assert_eq!(appended.outcomes, [AppendOutcome::Stored, AppendOutcome::Outdated, AppendOutcome::Outdated]);
    let [(workspace, routing)] = &appended.routings[..] else { panic!("expected one routing: {appended:?}") };
    assert_eq!((workspace, routing), (&ws("w"), &fixture.store.routing(&ws("w")).await.expect("routing")));
    assert!(routing.version > outdated[0].routing_version);
    assert_eq!(fixture.endpoint("ep_a").await.backlog_events, 1);

    let again = fixture.publish(&["0", "1", "2"]).await;
    assert_eq!(again.outcomes, [AppendOutcome::Duplicate, AppendOutcome::Stored, AppendOutcome::Stored]);
    assert!(again.routings.is_empty());
}

async fn no_event_overtakes_one_that_was_ignored(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    let outdated = fixture.event("w", "1", None).await;
    fixture.create_endpoint("ep_b", 1).await;
    let mut events = vec![fixture.event("other", "a", None).await, outdated];
    events.extend([fixture.event("w", "2", None).await, fixture.event("other", "b", None).await]);
    let appended = fixture.append(&events).await;
    let unmatched = AppendOutcome::Unmatched;
    assert_eq!(appended.outcomes, [unmatched, AppendOutcome::Outdated, AppendOutcome::Outdated, unmatched]);
    assert_eq!(appended.routings.len(), 1, "other workspaces are not affected");
    assert_eq!(fixture.publish(&["1", "2"]).await.outcomes, [AppendOutcome::Stored; 2], "the ids are not remembered");
}

async fn no_event_of_a_large_batch_overtakes_one_that_was_ignored(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    let outdated = fixture.event("w", "outdated", None).await;
    fixture.create_endpoint("ep_b", 1).await;
    let current = fixture.event("w", "current", None).await;
    let numbered = (0..2_000).map(|number| Append { id: ev(&format!("e{number}")), ..current.clone() });
    let events: Vec<Append> = std::iter::once(outdated).chain(numbered).collect();
    let appended = fixture.append(&events).await;
    assert_eq!(appended.outcomes, vec![AppendOutcome::Outdated; events.len()]);
    assert_eq!(appended.routings.len(), 1);
    assert_eq!(fixture.due(Pool::Healthy).await, []);
}

async fn routing_version_0_never_matches(open: &Open) {
    let fixture = StoreFixture::open(open).await;
    for workspace in ["w", "never-set"] {
        let event = Append { routing_version: 0, ..fixture.event(workspace, "1", None).await };
        let appended = fixture.append(&[event]).await;
        assert_eq!(appended.outcomes, [AppendOutcome::Outdated]);
        assert!(appended.routings[0].1.version > 0);
    }
}

async fn the_routing_version_is_checked_before_duplicates(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1"]).await;
    let event = Append { routing_version: 0, ..fixture.event("w", "1", None).await };
    let appended = fixture.append(&[event]).await;
    assert_eq!((&appended.outcomes[..], appended.routings.len()), (&[AppendOutcome::Outdated][..], 1));
}

async fn only_an_idle_lane_becomes_ready(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    assert_eq!(fixture.publish(&["1", "2"]).await.ready, [lane("ep_a")]);
    assert_eq!(fixture.publish(&["3"]).await.ready, []);
    fixture.lease(&lane("ep_a")).await;
    assert_eq!(fixture.publish(&["4"]).await.ready, []);
}

async fn an_event_is_stored_in_each_of_its_lanes(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.create_endpoint("ep_b", 1).await;
    fixture.publish(&["1", "2"]).await;
    let lease_a = fixture.lease(&lane("ep_a")).await;
    fixture.deliver(&lease_a).await;
    let (a, b) = (fixture.endpoint("ep_a").await, fixture.endpoint("ep_b").await);
    assert_eq!((a.backlog_events, b.backlog_events), (1, 2));
    let kept = fixture.store.payload(&ws("w"), &ep("ep_a"), &lease_a.event.id).await.expect("payload");
    let lease_b = fixture.lease(&lane("ep_b")).await;
    assert_eq!(kept.as_ref(), Some(&*lease_b.event));
}

async fn unknown_lanes_do_not_affect_the_rest_of_the_batch(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    let mut events = Vec::new();
    for (id, lanes) in [("1", vec!["ep_a", "ep_x"]), ("2", vec!["ep_x"]), ("3", vec![]), ("4", vec!["ep_a"])] {
        let lanes = lanes.into_iter().map(lane).collect();
        events.push(Append { lanes, ..fixture.event("w", id, None).await });
    }
    let outcomes = [AppendOutcome::Stored, AppendOutcome::Stored, AppendOutcome::Unmatched, AppendOutcome::Stored];
    assert_eq!(fixture.append(&events).await.outcomes, outcomes);
    let first = fixture.lease(&lane("ep_a")).await;
    let fourth = expect_next(fixture.deliver(&first).await);
    for (lease, event) in [(first, &events[0]), (fourth, &events[3])] {
        assert_eq!((&lease.event.id, &lease.event.body), (&event.id, &event.body));
    }
}

async fn an_event_can_have_more_than_a_thousand_lanes(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    let mut lanes = Vec::new();
    for endpoint in 0..17 {
        let endpoint = format!("ep_{endpoint}");
        fixture.create_endpoint(&endpoint, 64).await;
        lanes.extend((0..64).map(|index| lane_of("w", &endpoint, 1, index)));
    }
    let event = async |id| Append { lanes: lanes.clone(), ..fixture.event("w", id, None).await };
    let (first, second) = (event("1").await, event("2").await);
    assert_eq!(fixture.append(&[first]).await.ready, lanes);
    assert_eq!(fixture.append(&[second]).await.ready, []);
    for lane in [0, 999, 1_000, 1_087] {
        let lease = fixture.lease(&lanes[lane]).await;
        assert_eq!(
            (lease.event.id.as_str(), fixture.endpoint(lease.lane.endpoint.as_str()).await.backlog_events),
            ("1", 128)
        );
    }
}

async fn the_contact_selects_the_lane(open: &Open) {
    let fixture = StoreFixture::open(open).await;
    fixture.create_endpoint("ep_a", 2).await;
    fixture.publish_for_contact("even-1", 2).await;
    fixture.publish_for_contact("odd-1", 3).await;
    fixture.publish_for_contact("even-2", 2).await;
    fixture.publish(&["none"]).await;
    let lanes: Vec<LaneId> = vec![lane_of("w", "ep_a", 1, 0), lane_of("w", "ep_a", 1, 1)];
    let mut due: Vec<LaneId> = fixture.due(Pool::Healthy).await;
    due.sort();
    assert_eq!(due, lanes);
    let (even, odd) = (fixture.lease(&lanes[0]).await, fixture.lease(&lanes[1]).await);
    assert_eq!((even.event.id.as_str(), odd.event.id.as_str()), ("even-1", "odd-1"));
    let even = expect_next(fixture.deliver(&even).await);
    let none = expect_next(fixture.deliver(&even).await);
    assert_eq!((even.event.id.as_str(), none.event.id.as_str()), ("even-2", "none"));
}

async fn persist_waits_for_appended_events(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    let appender = fixture.store.open_appender().await.expect("appender");
    let event = fixture.event("w", "1", None).await;
    appender.append_plainly(&[event], ReservedPermits::NONE).await.expect("append");
    appender.persist().await.expect("persist");
    assert_eq!(fixture.deliver_all().await, ["1"]);
}
