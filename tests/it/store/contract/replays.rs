//! The records of replays, and the events that can be resent.

use recadero_core::attempts::attempt::Outcome;
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::ids::EventId;
use recadero_core::reporting::notice::DropReason;
use recadero_core::store::lease::{Claim, Commit};
use recadero_core::store::records::ResendFrom;
use recadero_core::store::replays::{QueuedCopy, Replay, ReplayFilter, ReplayState};
use recadero_core::store::short_forms::ShortForms;

use crate::store::backends::Open;
use crate::store::store_fixture::{HOUR, StoreFixture, contact, ep, ev, expect_next, failed, lane, partition_of, ws};

promises! {
    a_replay_is_only_replaced_by_its_next_version,
    running_replays_are_found_by_partition,
    swallowed_events_are_remembered_until_a_replay_has_resent_them,
    the_period_of_a_swallowed_copy_begins_when_its_event_was_received,
    dropped_and_delivered_events_can_be_resent_in_the_order_of_their_numbers,
    a_step_numbers_its_copies_and_queues_no_second_one,
    copies_are_withdrawn_unless_they_are_leased,
}

/// A running replay of all events.
pub fn new_replay(version: u64) -> Replay {
    Replay {
        version,
        id: "r".to_owned(),
        filter: ReplayFilter::default(),
        state: ReplayState::Running,
        created_ms: 1,
        matched: 2,
        resent: 0,
        gaps: Vec::new(),
        selection: Default::default(),
        progress: Default::default(),
        after: 0,
        until: 9,
    }
}

async fn a_replay_is_only_replaced_by_its_next_version(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    let put = async |version| fixture.store.put_replay(&ws("w"), &ep("ep_a"), &new_replay(version)).await.expect("put");
    assert_eq!(fixture.store.replay(&ws("w"), &ep("ep_a")).await.expect("replay"), None);
    assert!(!put(2).await);
    assert!(put(1).await && !put(1).await && !put(3).await && put(2).await);
    assert_eq!(fixture.store.replay(&ws("w"), &ep("ep_a")).await.expect("replay"), Some(new_replay(2)));
    let unknown = fixture.store.put_replay(&ws("w"), &ep("ep_none"), &new_replay(1)).await;
    assert!(!unknown.expect("put"), "the endpoint does not exist");
}

async fn swallowed_events_are_remembered_until_a_replay_has_resent_them(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    // Returns when the event was received.
    let swallow = async |hours_later: u32, id: &str, answer: &str| {
        fixture.advance(hours_later * HOUR);
        fixture.publish(&[id]).await;
        let Claim::Leased(lease) = fixture.claim(&lane("ep_a")).await else { panic!("the lane is due") };
        let mut commit = fixture.commit_of(&lease, Outcome::Delivered);
        let row = std::sync::Arc::make_mut(&mut commit.row);
        (row.status, row.excerpt) = (Some(200), answer.to_owned());
        fixture.commit(&commit).await;
        fixture.now_ms()
    };
    let replay = async |version, state, since_ms| {
        let filter = ReplayFilter { since_ms: Some(since_ms), ..ReplayFilter::default() };
        let replay = Replay { state, filter, created_ms: fixture.now_ms() + 1, ..new_replay(version) };
        assert!(fixture.store.put_replay(&ws("w"), &ep("ep_a"), &replay).await.expect("put"));
    };
    let missing_since_ms = async || {
        let swallowed = fixture.endpoint("ep_a").await.swallowed;
        swallowed.filter(|it| it.is_missing(fixture.now_ms())).map(|it| it.since_ms)
    };
    let captcha = "<p>Verify you are human";

    let first_ms = swallow(0, "e1", captcha).await;
    let second_ms = swallow(60, "e2", r#"{"code":19002,"msg":"msg_type need"}"#).await;
    replay(1, ReplayState::Running, first_ms).await;
    replay(2, ReplayState::Done, second_ms).await;
    assert_eq!(missing_since_ms().await, Some(first_ms), "neither a quiet weekend nor a part ends the period");
    replay(3, ReplayState::Done, first_ms).await;
    assert_eq!(missing_since_ms().await, None);

    swallow(1, "e3", captcha).await;
    assert_eq!(missing_since_ms().await, Some(first_ms), "the resend came too early");
    replay(4, ReplayState::Done, first_ms).await;
    replay(5, ReplayState::Done, second_ms).await;
    assert_eq!(missing_since_ms().await, None, "another replay changes nothing");
    let later_ms = swallow(25, "e4", captcha).await;
    assert_eq!(missing_since_ms().await, Some(later_ms));
}

async fn the_period_of_a_swallowed_copy_begins_when_its_event_was_received(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    let received_ms = fixture.now_ms();
    fixture.publish(&["e1"]).await;
    fixture.deliver(&fixture.lease(&lane("ep_a")).await).await;
    for answer in ["ok", "<p>Verify you are human"] {
        fixture.advance(HOUR);
        let ids = [EventId::trusted("e1")];
        fixture.store.resend(&ws("w"), &ep("ep_a"), ResendFrom::Kept, &ids).await.expect("resend");
        let mut commit = fixture.commit_of(&fixture.lease(&lane("ep_a")).await, Outcome::Delivered);
        let row = std::sync::Arc::make_mut(&mut commit.row);
        (row.status, row.excerpt) = (Some(200), answer.to_owned());
        fixture.commit(&commit).await;
    }
    let swallowed = fixture.endpoint("ep_a").await.swallowed.expect("the second copy was swallowed");
    assert_eq!(swallowed.since_ms..swallowed.until_ms, received_ms..fixture.now_ms() + 1);
}

async fn running_replays_are_found_by_partition(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    let running = async || fixture.store.replaying(&[partition_of("w")]).await.expect("replaying");
    let put = async |replay: Replay| fixture.store.put_replay(&ws("w"), &ep("ep_a"), &replay).await.expect("put");
    assert_eq!(running().await, []);
    put(new_replay(1)).await;
    assert_eq!(running().await, [(ws("w"), ep("ep_a"))]);
    put(Replay { state: ReplayState::Cancelled, ..new_replay(2) }).await;
    assert_eq!(running().await, []);
    put(new_replay(3)).await;
    fixture.store.delete_endpoint(&ws("w"), &ep("ep_a")).await.expect("delete");
    assert_eq!(running().await, [], "the endpoint was deleted");
}

async fn dropped_and_delivered_events_can_be_resent_in_the_order_of_their_numbers(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    for id in ["1", "2", "3", "4"] {
        fixture.publish_for_contact(id, 7).await;
    }
    let first = fixture.lease(&lane("ep_a")).await;
    let second = expect_next(fixture.deliver(&first).await);
    fixture.commit(&Commit { next: AfterFailure::Drop, ..fixture.commit_of(&second, failed()) }).await;
    let third = fixture.lease(&lane("ep_a")).await;
    fixture.deliver(&third).await;
    let resendable = async |after, limit| {
        let events = fixture.store.resendable(&ws("w"), &ep("ep_a"), after, limit).await.expect("resendable");
        assert!(events.iter().all(|event| event.contact == contact(7)));
        events
            .into_iter()
            .map(|event| (event.seq, event.id.to_string(), event.dropped.map(|(reason, _)| reason)))
            .collect::<Vec<_>>()
    };
    let expected =
        [(1, "1".to_owned(), None), (2, "2".to_owned(), Some(DropReason::Retries)), (3, "3".to_owned(), None)];
    assert_eq!(resendable(0, 10).await, expected);
    assert_eq!(resendable(1, 1).await, expected[1..2]);
    assert_eq!(resendable(3, 10).await, []);
}

/// Publishes these events, and drops each after an attempt.
async fn drop_events(fixture: &StoreFixture, ids: &[&str]) {
    fixture.publish(ids).await;
    for _ in ids {
        let commit = fixture.commit_of(&fixture.lease(&lane("ep_a")).await, failed());
        fixture.commit(&Commit { next: AfterFailure::Drop, wants_next: false, ..commit }).await;
    }
}

async fn a_step_numbers_its_copies_and_queues_no_second_one(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    let (store, workspace, endpoint) = (&fixture.store, ws("w"), ep("ep_a"));
    fixture.publish(&["1"]).await;
    fixture.deliver_all().await;
    drop_events(&fixture, &["2"]).await;
    store.resend(&workspace, &endpoint, ResendFrom::Kept, &[ev("1")]).await.expect("resend");

    let events = [(ev("1"), ResendFrom::Kept), (ev("gone"), ResendFrom::Dropped), (ev("2"), ResendFrom::Dropped)];
    let mut replay = new_replay(1);
    replay.add_copies([None, Some(DropReason::Retries), Some(DropReason::Retries)]);
    let step = async || store.resend_stored(&workspace, &endpoint, &events, &replay).await.expect("a step");
    assert_eq!(step().await.expect("it is the next version").done, [true, false, true]);
    assert_eq!(step().await, None, "a repeated step changes nothing");
    let stored = store.replay(&workspace, &endpoint).await.expect("replay").expect("it is stored");
    let copies = [QueuedCopy { seq: 3, dropped: None }, QueuedCopy { seq: 4, dropped: Some(DropReason::Retries) }];
    assert_eq!((stored.resent, stored.progress.queued), (2, copies.to_vec()));
    assert_eq!(fixture.deliver_all().await, ["1", "2"]);
}

async fn copies_are_withdrawn_unless_they_are_leased(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    let (store, workspace, endpoint) = (&fixture.store, ws("w"), ep("ep_a"));
    drop_events(&fixture, &["1", "2", "3"]).await;
    let before = fixture.dropped("ep_a").await;
    store.resend(&workspace, &endpoint, ResendFrom::Dropped, &[ev("1"), ev("2"), ev("3")]).await.expect("resend");
    fixture.publish(&["live"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    let retries = Some(DropReason::Retries);
    let copies = [(4, retries), (5, retries), (6, None), (7, None)].map(|(seq, dropped)| QueuedCopy { seq, dropped });
    let withdraw = async || store.withdraw(&workspace, &endpoint, &copies).await.expect("withdraw");
    assert_eq!(withdraw().await, 2, "the head is leased, and the last one is no copy");

    fixture.commit(&Commit { next: AfterFailure::RetryAfter(HOUR), ..fixture.commit_of(&lease, failed()) }).await;
    assert_eq!(withdraw().await, 1);
    assert_eq!(fixture.deliver_all().await, ["live"], "it does not wait for the retry");
    assert_eq!(fixture.dropped("ep_a").await, before, "each has the number and the time of its drop");
}
