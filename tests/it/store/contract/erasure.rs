//! Erasing the data of a contact, and the retention of a workspace.

use recadero_core::attempts::attempt::Outcome;
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::ids::ContactHash;
use recadero_core::settings::subscription::SkipReason;
use recadero_core::store::erasure::ErasedData;
use recadero_core::store::history::EventState;
use recadero_core::store::lease::{Claim, Commit, Lease, NextStep, Pool};
use recadero_core::store::records::{Attempt, AttemptRow, ResendFrom, Retention, Workspace};
use recadero_core::store::short_forms::ShortForms;

use crate::fixtures::workspace_on;
use crate::store::backends::Open;
use crate::store::store_fixture::{
    HOUR, LEASE, SECOND, StoreFixture, contact, ep, erase_contact, ev, expect_next, failed, lane, ws,
};

promises! {
    erased_events_keep_their_places_in_the_lane,
    an_event_that_is_being_attempted_ends_normally_and_is_erased,
    an_attempt_of_an_erased_event_ends_without_its_contact_after_the_endpoint_was_disabled,
    events_that_a_worker_may_have_read_ahead_are_not_sent,
    erased_events_are_not_sent_although_the_lane_was_held_during_its_attempt,
    a_held_lane_that_is_released_just_as_its_lease_ends_is_not_continued,
    a_lane_does_not_wait_to_retry_an_erased_event,
    an_erased_event_is_neither_retried_nor_kept_for_resending,
    payloads_dropped_events_and_log_rows_of_the_contact_are_erased,
    the_last_attempt_is_erased_although_a_skipped_event_follows_it,
    a_long_lane_is_erased_in_several_steps,
    a_workspace_can_keep_no_payloads_and_a_shorter_log,
}

/// The contact whose data is erased, and another one.
const ERASED: u64 = 7;
const OTHER: u64 = 8;

async fn erase(fixture: &StoreFixture) -> ErasedData {
    erase_contact(fixture.store.as_ref(), &ws("w"), &ep("ep_a"), ContactHash(ERASED)).await
}

/// An endpoint with one lane, and an event for each of these contacts: `1`, `2`, …
async fn fixture_with_events(open: &Open, contacts: &[u64]) -> StoreFixture {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    for (position, hash) in contacts.iter().enumerate() {
        fixture.publish_for_contact(&(position + 1).to_string(), *hash).await;
    }
    fixture
}

/// A commit whose row names the event's contact.
fn commit_of(fixture: &StoreFixture, lease: &Lease, outcome: Outcome) -> Commit {
    let commit = fixture.commit_of(lease, outcome);
    let row = AttemptRow { contact: lease.event.contact.map(|contact| contact.keyed(0)), ..(*commit.row).clone() };
    Commit { row: row.into(), ..commit }
}

async fn rows(fixture: &StoreFixture) -> Vec<Attempt> {
    fixture.store.attempts(&ws("w"), &ep("ep_a"), None, 10).await.expect("attempts")
}

async fn has_payload(fixture: &StoreFixture, event: &str) -> bool {
    fixture.store.payload(&ws("w"), &ep("ep_a"), &ev(event)).await.expect("payload").is_some()
}

async fn erased_events_keep_their_places_in_the_lane(open: &Open) {
    let fixture = fixture_with_events(open, &[ERASED, OTHER, ERASED]).await;
    assert_eq!(erase(&fixture).await, ErasedData { waiting_events: 2, ..ErasedData::default() });
    assert_eq!(erase(&fixture).await, ErasedData::default(), "it can be repeated");
    assert_eq!(fixture.endpoint("ep_a").await.backlog_events, 3);
    assert_eq!([has_payload(&fixture, "1").await, has_payload(&fixture, "2").await], [false, true]);

    let mut lease = fixture.lease(&lane("ep_a")).await;
    for (id, hash) in [("1", None), ("2", contact(OTHER)), ("3", None)] {
        assert_eq!((lease.event.id.as_str(), lease.event.contact), (id, hash));
        assert_eq!((lease.event.is_erased(), lease.event.traceparent.is_none()), (hash.is_none(), hash.is_none()));
        let outcome = if hash.is_none() { Outcome::Skipped(SkipReason::Erased) } else { Outcome::Delivered };
        match fixture.commit(&commit_of(&fixture, &lease, outcome)).await.next_step {
            NextStep::Next(next) => lease = *next,
            next_step => assert!(matches!(next_step, NextStep::Idle) && id == "3", "{next_step:?} after {id}"),
        }
    }
    let history = fixture.store.history(&ws("w"), &ep("ep_a"), 0, 10).await.expect("history");
    let states: Vec<_> = history.events.iter().map(|event| event.state).collect();
    let erased = EventState::Skipped(SkipReason::Erased);
    assert_eq!(states, [erased, EventState::Delivered, erased]);
    assert_eq!(fixture.store.kept_payloads(&ws("w"), &ep("ep_a"), 10).await.expect("payloads").len(), 1);
}

async fn an_event_that_is_being_attempted_ends_normally_and_is_erased(open: &Open) {
    let fixture = fixture_with_events(open, &[ERASED, OTHER]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    assert_eq!(erase(&fixture).await.waiting_events, 1);
    assert_eq!(fixture.due(Pool::Healthy).await, [], "the attempt is in progress");
    let delivery = commit_of(&fixture, &lease, Outcome::Delivered);
    for _ in 0..2 {
        assert!(matches!(fixture.commit(&delivery).await.next_step, NextStep::Ready), "also if it is repeated");
    }
    let rows = rows(&fixture).await;
    let [row] = rows.as_slice() else { panic!("expected one row: {rows:?}") };
    assert_eq!(row.row, delivery.row.without_contact());
    assert_eq!((row.row.event_id.as_str(), row.row.outcome, row.row.excerpt.as_str()), ("1", Outcome::Delivered, ""));
    assert!(!has_payload(&fixture, "1").await);
    let resent = fixture.store.resend(&ws("w"), &ep("ep_a"), ResendFrom::Kept, &[ev("1")]).await.expect("resend");
    assert_eq!(resent.done, [false]);
    assert_eq!(fixture.deliver_all().await, ["2"]);
}

async fn an_attempt_of_an_erased_event_ends_without_its_contact_after_the_endpoint_was_disabled(open: &Open) {
    let fixture = fixture_with_events(open, &[ERASED]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    erase(&fixture).await;
    fixture.disable("ep_a").await;
    assert!(matches!(fixture.claim_as(&lane("ep_a"), lease.token).await, Claim::Held));
    let delivery = commit_of(&fixture, &lease, Outcome::Delivered);
    fixture.commit(&delivery).await;
    assert_eq!(rows(&fixture).await[0].row, delivery.row.without_contact());
}

async fn events_that_a_worker_may_have_read_ahead_are_not_sent(open: &Open) {
    let fixture = fixture_with_events(open, &[OTHER, OTHER, ERASED, ERASED]).await;
    let first = fixture.lease(&lane("ep_a")).await;
    // The store reads the events behind the second one together with it.
    let second = expect_next(fixture.commit(&commit_of(&fixture, &first, Outcome::Delivered)).await);
    let delivery = commit_of(&fixture, &second, Outcome::Delivered);
    let third = expect_next(fixture.commit(&delivery).await);
    assert!(!third.event.is_erased());
    assert_eq!(erase(&fixture).await.waiting_events, 2);
    for _ in 0..2 {
        let repeated = fixture.commit(&delivery).await;
        assert!(matches!(repeated.next_step, NextStep::Ready | NextStep::Lost), "{repeated:?}");
    }
    let third = fixture.lease(&lane("ep_a")).await;
    assert!(third.event.is_erased());
    let skip = commit_of(&fixture, &third, Outcome::Skipped(SkipReason::Erased));
    assert!(expect_next(fixture.commit(&skip).await).event.is_erased());
}

async fn erased_events_are_not_sent_although_the_lane_was_held_during_its_attempt(open: &Open) {
    for is_repeated in [false, true] {
        let fixture = fixture_with_events(open, &[OTHER, OTHER, ERASED]).await;
        let first = fixture.lease(&lane("ep_a")).await;
        let second = expect_next(fixture.deliver(&first).await);
        erase(&fixture).await;
        fixture.disable("ep_a").await;
        assert!(matches!(fixture.claim_as(&lane("ep_a"), second.token).await, Claim::Held));
        fixture.enable("ep_a").await;
        let result = fixture.deliver(if is_repeated { &first } else { &second }).await;
        assert!(matches!(result.next_step, NextStep::Ready), "{result:?}");
        let mut next = fixture.lease(&lane("ep_a")).await;
        if is_repeated {
            assert_eq!(next.event.id, ev("2"));
            next = expect_next(fixture.deliver(&next).await);
        }
        assert_eq!(next.event.id, ev("3"));
        assert!(next.event.is_erased() && next.event.contact.is_none(), "{:?}", next.event);
        assert!(!has_payload(&fixture, "3").await);
    }
}

async fn a_held_lane_that_is_released_just_as_its_lease_ends_is_not_continued(open: &Open) {
    let fixture = fixture_with_events(open, &[OTHER, OTHER]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    fixture.disable("ep_a").await;
    assert!(matches!(fixture.claim_as(&lane("ep_a"), lease.token).await, Claim::Held));
    fixture.advance(LEASE);
    fixture.enable("ep_a").await;
    let result = fixture.deliver(&lease).await;
    assert!(matches!(result.next_step, NextStep::Ready), "{result:?}");
}

async fn a_lane_does_not_wait_to_retry_an_erased_event(open: &Open) {
    let fixture = fixture_with_events(open, &[ERASED, OTHER]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    fixture.commit(&commit_of(&fixture, &lease, failed())).await;
    fixture.advance(SECOND);
    assert_eq!(fixture.due(Pool::Suspect).await, []);
    assert_eq!(erase(&fixture).await, ErasedData { waiting_events: 1, attempts: 1, ..ErasedData::default() });
    assert_eq!(fixture.due(Pool::Suspect).await, [lane("ep_a")]);
    let lease = fixture.lease(&lane("ep_a")).await;
    assert_eq!((lease.event.id.as_str(), lease.attempt, lease.event.is_erased()), ("1", 2, true));
}

async fn an_erased_event_is_neither_retried_nor_kept_for_resending(open: &Open) {
    for next in [AfterFailure::RetryAfter(30 * SECOND), AfterFailure::Drop] {
        let fixture = fixture_with_events(open, &[ERASED, OTHER]).await;
        let lease = fixture.lease(&lane("ep_a")).await;
        erase(&fixture).await;
        let failure = Commit { next, ..commit_of(&fixture, &lease, failed()) };
        assert!(matches!(fixture.commit(&failure).await.next_step, NextStep::Ready));
        assert_eq!(fixture.quota_used().await, 1, "the failure counts");
        assert_eq!(fixture.dropped("ep_a").await, []);
        let rest = if next == AfterFailure::Drop { ["2"].as_slice() } else { &["1", "2"] };
        assert_eq!(fixture.deliver_all().await, rest);
    }
}

async fn payloads_dropped_events_and_log_rows_of_the_contact_are_erased(open: &Open) {
    let fixture = fixture_with_events(open, &[ERASED, OTHER, ERASED, OTHER]).await;
    let mut lease = fixture.lease(&lane("ep_a")).await;
    for (outcome, next) in
        [(Outcome::Delivered, true), (Outcome::Delivered, true), (failed(), false), (failed(), false)]
    {
        let commit = Commit { next: AfterFailure::Drop, ..commit_of(&fixture, &lease, outcome) };
        let committed = fixture.commit(&commit).await;
        match next {
            true => lease = expect_next(committed),
            false if lease.event.id == ev("3") => lease = fixture.lease(&lane("ep_a")).await,
            false => {}
        }
    }
    assert_eq!(fixture.dropped_ids("ep_a").await, ["3", "4"]);
    let before = rows(&fixture).await;
    assert_eq!(erase(&fixture).await, ErasedData { waiting_events: 0, payloads: 1, dropped_events: 1, attempts: 2 });
    assert_eq!(fixture.dropped_ids("ep_a").await, ["4"]);
    let mut payloads = Vec::new();
    for id in ["1", "2", "3", "4"] {
        payloads.push(has_payload(&fixture, id).await);
    }
    assert_eq!(payloads, [false, true, false, true]);
    for (before, after) in before.into_iter().zip(rows(&fixture).await) {
        let is_erased = ["1", "3"].contains(&before.row.event_id.as_str());
        let expected = if is_erased { before.row.without_contact() } else { before.row.clone() };
        assert_eq!(after, Attempt { row: expected, ..before });
    }
    let resendable = fixture.store.resendable(&ws("w"), &ep("ep_a"), 0, 10).await.expect("resendable");
    assert_eq!(resendable.iter().map(|event| event.id.as_str()).collect::<Vec<_>>(), ["2", "4"]);
}

async fn the_last_attempt_is_erased_although_a_skipped_event_follows_it(open: &Open) {
    let fixture = fixture_with_events(open, &[ERASED, OTHER]).await;
    let first = fixture.lease(&lane("ep_a")).await;
    let second = expect_next(fixture.commit(&commit_of(&fixture, &first, Outcome::Delivered)).await);
    fixture.commit(&commit_of(&fixture, &second, Outcome::Skipped(SkipReason::Unsubscribed))).await;
    let last_attempt = async || {
        let row = fixture.endpoint("ep_a").await.last_attempt.expect("there was an attempt").row;
        (row.event_id, row.contact)
    };
    assert_eq!(last_attempt().await, (ev("1"), Some(ContactHash(ERASED).keyed(0))));
    erase(&fixture).await;
    assert_eq!(last_attempt().await, (ev("1"), None));
}

async fn a_long_lane_is_erased_in_several_steps(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    let template = fixture.event("w", "0", contact(ERASED)).await;
    let mut events = Vec::new();
    for number in 0..1_200_u64 {
        let hash = if number % 4 == 0 { ERASED } else { OTHER };
        events.push(recadero_core::store::append::Append {
            id: ev(&number.to_string()),
            contact: contact(hash),
            ..template.clone()
        });
    }
    for events in events.chunks(400) {
        fixture.append(events).await;
    }
    assert_eq!(erase(&fixture).await, ErasedData { waiting_events: 300, ..ErasedData::default() });
    assert_eq!(erase(&fixture).await, ErasedData::default());
    assert_eq!(fixture.endpoint("ep_a").await.backlog_events, 1_200);
    let delivered = fixture.deliver_all().await;
    assert!(delivered.iter().map(String::as_str).eq(events.iter().map(|event| event.id.as_str())), "in order");
}

async fn a_workspace_can_keep_no_payloads_and_a_shorter_log(open: &Open) {
    let fixture = fixture_with_events(open, &[OTHER, OTHER, OTHER]).await;
    let retention = Retention { deletes_payloads: true, log_days: Some(2) };
    let workspace = Workspace { retention, ..workspace_on("advanced") };
    fixture.store.put_workspace(&ws("w"), &workspace).await.expect("put_workspace");
    let first = fixture.lease(&lane("ep_a")).await;
    let second = expect_next(fixture.deliver(&first).await);
    fixture.run_maintenance().await;
    assert_eq!([has_payload(&fixture, "1").await, has_payload(&fixture, "2").await], [false, true]);
    assert_eq!(fixture.deliver_from(second).await, ["2", "3"], "the lane continues in order");
    fixture.advance(47 * HOUR);
    fixture.run_maintenance().await;
    assert!(!has_payload(&fixture, "3").await);
    assert_eq!(rows(&fixture).await.len(), 3);
    fixture.advance(HOUR);
    fixture.run_maintenance().await;
    assert_eq!(rows(&fixture).await, []);
}
