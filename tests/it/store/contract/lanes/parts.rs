//! Events that are appended in several parts.

use recadero_core::store::append::AppendOutcome::{Duplicate, Outdated, Partial, Stored, Unmatched};
use recadero_core::store::append::{Append, Part};
use recadero_core::store::short_forms::ShortForms;

use crate::store::backends::Open;
use crate::store::store_fixture::{StoreFixture, ep, lane};

promises! {
    an_event_is_seen_with_its_final_part,
    a_repeated_part_is_ignored_and_the_store_says_where_to_continue,
    a_part_is_ignored_if_the_store_has_lost_the_previous_one,
    the_parts_of_two_events_do_not_affect_each_other,
    the_final_part_has_the_body_after_the_lanes_of_the_first_were_emptied,
    the_parts_of_a_deleted_workspace_are_forgotten,
}

const ENDPOINTS: [&str; 4] = ["ep_a", "ep_b", "ep_c", "ep_d"];

async fn four_endpoints(open: &Open) -> StoreFixture {
    let fixture = StoreFixture::with_endpoint(open, ENDPOINTS[0]).await;
    for endpoint in &ENDPOINTS[1..] {
        fixture.create_endpoint(endpoint, 1).await;
    }
    fixture
}

/// The two calls that append an event.
async fn halves(fixture: &StoreFixture, id: &str) -> [[Append; 1]; 2] {
    let (event, middle) = (fixture.event("w", id, None).await, Some(ep("ep_b")));
    let first = (&event.lanes[..2], Part { after: None, until: middle.clone() });
    let last = (&event.lanes[2..], Part { after: middle, until: None });
    [first, last].map(|(lanes, part)| [Append { lanes: lanes.to_vec(), part, ..event.clone() }])
}

async fn backlogs(fixture: &StoreFixture) -> Vec<u64> {
    let mut backlogs = Vec::new();
    for endpoint in ENDPOINTS {
        backlogs.push(fixture.endpoint(endpoint).await.backlog_events);
    }
    backlogs
}

async fn an_event_is_seen_with_its_final_part(open: &Open) {
    let fixture = four_endpoints(open).await;
    let [first, last] = halves(&fixture, "1").await;
    for (part, outcome) in [(&first, Partial), (&last, Stored), (&first, Duplicate), (&last, Duplicate)] {
        assert_eq!(fixture.append(part).await.outcomes, [outcome]);
    }
    assert_eq!(backlogs(&fixture).await, [1; 4]);
}

async fn a_repeated_part_is_ignored_and_the_store_says_where_to_continue(open: &Open) {
    let fixture = four_endpoints(open).await;
    let [first, _] = halves(&fixture, "1").await;
    fixture.append(&first).await;
    let repeated = fixture.append(&first).await;
    assert_eq!((repeated.outcomes, repeated.stored_until), (vec![Outdated], vec![(0, ep("ep_b"))]));
    assert_eq!(fixture.publish(&["1", "2"]).await.outcomes, [Outdated, Outdated], "the whole event, and a later one");
    assert_eq!(backlogs(&fixture).await, [1, 1, 0, 0]);
}

async fn a_part_is_ignored_if_the_store_has_lost_the_previous_one(open: &Open) {
    let fixture = four_endpoints(open).await;
    let [_, last] = halves(&fixture, "1").await;
    let appended = fixture.append(&last).await;
    assert_eq!((appended.outcomes, appended.stored_until), (vec![Outdated], vec![]));
    assert_eq!(backlogs(&fixture).await, [0; 4]);
}

async fn the_parts_of_two_events_do_not_affect_each_other(open: &Open) {
    let fixture = four_endpoints(open).await;
    let (one, two) = (halves(&fixture, "1").await, halves(&fixture, "2").await);
    for (part, outcome) in [(&one[0], Partial), (&two[0], Partial), (&two[1], Stored), (&one[1], Stored)] {
        assert_eq!(fixture.append(part).await.outcomes, [outcome]);
    }
    assert_eq!(backlogs(&fixture).await, [2; 4]);
}

async fn the_final_part_has_the_body_after_the_lanes_of_the_first_were_emptied(open: &Open) {
    let fixture = four_endpoints(open).await;
    let [first, last] = halves(&fixture, "1").await;
    fixture.append(&first).await;
    for endpoint in &ENDPOINTS[..2] {
        fixture.disable(endpoint).await;
        let discarded = fixture.store.enable_fully(&first[0].workspace, &ep(endpoint), true).await.expect("enable");
        assert_eq!(discarded, Some(1));
    }
    fixture.append(&last).await;
    assert_eq!(fixture.lease(&lane("ep_d")).await.event.body, first[0].body);
}

async fn the_parts_of_a_deleted_workspace_are_forgotten(open: &Open) {
    let fixture = four_endpoints(open).await;
    let [first, _] = halves(&fixture, "1").await;
    fixture.append(&first).await;
    fixture.store.delete_workspace(&first[0].workspace).await.expect("delete");
    assert_eq!(fixture.publish(&["1"]).await.outcomes, [Unmatched]);
}
