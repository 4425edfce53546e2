//! A change of `lanes` applies to the events that already wait: they move to the newest lanes.

use recadero_core::store::short_forms::ShortForms;
use std::collections::BTreeMap;

use recadero_core::attempts::batch::BatchLimits;
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::ids::{ContactHash, LaneId};
use recadero_core::store::lease::{Commit, NextStep, Pool};
use recadero_core::store::moves::{MoveProgress, MoveStep};
use recadero_core::store::records::{LANE_GENERATIONS_MAX, PutResult, ResendFrom};
use recadero_core::store::restore::restore;

use crate::store::backends::Open;
use crate::store::store_fixture::{MINUTE, StoreFixture, ep, erase_contact, ev, failed, lane_of, ws};

promises! {
    waiting_events_move_to_the_new_lanes_and_keep_their_numbers,
    each_contact_keeps_its_order_whenever_a_move_stops,
    a_move_to_one_lane_brings_back_the_order_of_all_events,
    a_leased_head_and_its_batch_stay_in_their_lane,
    the_other_lanes_keep_their_events_while_one_waits_for_a_retry,
    a_move_to_fewer_lanes_relieves_a_receiver_that_fails,
    maintenance_reports_a_move_until_it_is_done,
    lanes_that_have_only_moved_events_are_not_resized,
    lanes_can_change_any_number_of_times_while_the_events_move,
    the_kept_payloads_of_ended_lanes_do_not_hold_up_a_move,
    a_moved_copy_is_found_and_not_resent_twice,
    an_erasure_finds_the_events_on_both_sides_of_a_move,
    a_restored_event_comes_before_the_moved_ones_of_its_contact,
}

const ALL: usize = 1_000;

/// An endpoint with a backlog. Event `n` has the number `n`, and the contact `n % contacts`.
async fn backlog(open: &Open, lanes: u16, events: u64, contacts: u64) -> StoreFixture {
    let fixture = StoreFixture::open(open).await;
    fixture.create_endpoint("ep_a", lanes).await;
    for number in 1..=events {
        fixture.publish_for_contact(&number.to_string(), number % contacts).await;
    }
    fixture
}

async fn step(fixture: &StoreFixture, limit: usize) -> MoveStep {
    fixture.store.move_backlog(&ws("w"), &ep("ep_a"), limit).await.expect("move_backlog")
}

async fn lane_of_event(fixture: &StoreFixture, id: &str) -> LaneId {
    let located = fixture.store.locate_event(&ws("w"), &ep("ep_a"), &ev(id)).await.expect("locate_event");
    located.and_then(|located| located.place).expect("the event waits").lane
}

/// Checks that these are the events from `first` to `last`, and that those of each contact are in order.
fn assert_whole_and_in_order(delivered: &[String], first: u64, last: u64, contacts: u64) {
    let by_contact = |numbers: &mut dyn Iterator<Item = u64>| {
        let mut lists: BTreeMap<u64, Vec<u64>> = BTreeMap::new();
        numbers.for_each(|number| lists.entry(number % contacts).or_default().push(number));
        lists
    };
    assert_eq!(by_contact(&mut delivered.iter().map(|id| id.parse().unwrap())), by_contact(&mut (first..=last)));
}

async fn waiting_events_move_to_the_new_lanes_and_keep_their_numbers(open: &Open) {
    let fixture = backlog(open, 1, 12, 4).await;
    let before = fixture.store.history(&ws("w"), &ep("ep_a"), 0, 100).await.expect("history");
    fixture.change_lanes("ep_a", 4).await;
    assert_eq!(step(&fixture, 5).await, MoveStep { moved: 5, progress: MoveProgress::More, ready: Vec::new() });
    assert_eq!(fixture.due(Pool::Healthy).await, [lane_of("w", "ep_a", 1, 0)], "the new lanes are held");
    let mut last = step(&fixture, ALL).await;
    last.ready.sort();
    let new_lanes: Vec<_> = (0..4).map(|index| lane_of("w", "ep_a", 2, index)).collect();
    assert_eq!(last, MoveStep { moved: 7, progress: MoveProgress::Done, ready: new_lanes });
    assert_eq!(fixture.store.history(&ws("w"), &ep("ep_a"), 0, 100).await.expect("history"), before);
    assert_eq!(fixture.endpoint("ep_a").await.backlog_events, 12);
    let lease = fixture.lease(&lane_of("w", "ep_a", 2, 3)).await;
    assert_eq!(lease.seq, 3);
    assert_eq!(fixture.deliver_from(lease).await, ["3", "7", "11"]);
}

async fn each_contact_keeps_its_order_whenever_a_move_stops(open: &Open) {
    const CONTACTS: u64 = 13;
    for changes in [&[10, 64][..], &[1, 64, 8], &[64, 1]] {
        for moved in [1, 17, 45] {
            let fixture = backlog(open, changes[0], 30, CONTACTS).await;
            let mut last = 30;
            for lanes in &changes[1..] {
                fixture.change_lanes("ep_a", *lanes).await;
                for _ in 0..10 {
                    last += 1;
                    fixture.publish_for_contact(&last.to_string(), last % CONTACTS).await;
                }
                assert!(step(&fixture, moved).await.moved > 0);
            }
            assert_whole_and_in_order(&fixture.deliver_all().await, 1, last, CONTACTS);
        }
    }
}

async fn a_move_to_one_lane_brings_back_the_order_of_all_events(open: &Open) {
    let fixture = backlog(open, 64, 40, 7).await;
    fixture.change_lanes("ep_a", 1).await;
    while step(&fixture, 3).await.progress == MoveProgress::More {}
    let in_order: Vec<_> = (1..=40).map(|number| number.to_string()).collect();
    assert_eq!(fixture.deliver_all().await, in_order);
}

async fn a_leased_head_and_its_batch_stay_in_their_lane(open: &Open) {
    let fixture = backlog(open, 1, 8, 4).await;
    let old = lane_of("w", "ep_a", 1, 0);
    let lease = fixture.lease(&old).await;
    let limits = BatchLimits { max_events: 3, ..BatchLimits::default() };
    assert_eq!(fixture.store.lease_followers(&lease, limits).await.expect("lease_followers").len(), 2);
    fixture.change_lanes("ep_a", 4).await;
    assert_eq!(step(&fixture, ALL).await, MoveStep { moved: 5, progress: MoveProgress::Leased, ready: Vec::new() });
    assert_eq!(lane_of_event(&fixture, "3").await, old);
    assert_eq!(lane_of_event(&fixture, "4").await, lane_of("w", "ep_a", 2, 0));
    assert_eq!(fixture.due(Pool::Healthy).await, []);
    assert_eq!(fixture.deliver_from(lease).await, ["1", "2", "3"]);
    assert_whole_and_in_order(&fixture.deliver_all().await, 4, 8, 4);
}

async fn the_other_lanes_keep_their_events_while_one_waits_for_a_retry(open: &Open) {
    let fixture = backlog(open, 2, 6, 2).await;
    let even = lane_of("w", "ep_a", 1, 0);
    let NextStep::Next(lease) = fixture.deliver(&fixture.lease(&even).await).await.next_step else { panic!() };
    assert_eq!(lease.seq, 4);
    fixture.fail(&lease).await;
    fixture.change_lanes("ep_a", 4).await;
    assert_eq!(step(&fixture, ALL).await, MoveStep { moved: 0, progress: MoveProgress::Done, ready: Vec::new() });
    assert_eq!(lane_of_event(&fixture, "5").await, lane_of("w", "ep_a", 1, 1));
    fixture.advance(MINUTE);
    let retry = fixture.lease(&even).await;
    assert_eq!((retry.seq, retry.attempt), (4, 2));
    fixture.deliver(&retry).await;
    fixture.run_maintenance().await;
    assert_eq!(fixture.store.take_due_moves(), [(ws("w"), ep("ep_a"))]);
    assert_eq!(step(&fixture, ALL).await.moved, 4);
    assert_eq!(lane_of_event(&fixture, "1").await, lane_of("w", "ep_a", 2, 1));
}

async fn a_move_to_fewer_lanes_relieves_a_receiver_that_fails(open: &Open) {
    let fixture = backlog(open, 2, 6, 2).await;
    fixture.fail(&fixture.lease(&lane_of("w", "ep_a", 1, 1)).await).await;
    fixture.change_lanes("ep_a", 1).await;
    assert_eq!(step(&fixture, ALL).await, MoveStep { moved: 5, progress: MoveProgress::Done, ready: Vec::new() });
    fixture.advance(MINUTE);
    assert_eq!(fixture.deliver_all().await, ["1", "2", "3", "4", "5", "6"]);
}

async fn maintenance_reports_a_move_until_it_is_done(open: &Open) {
    let fixture = backlog(open, 1, 4, 4).await;
    let due_moves = async || {
        fixture.run_maintenance().await;
        fixture.store.take_due_moves()
    };
    assert_eq!(due_moves().await, []);
    fixture.disable("ep_a").await;
    fixture.change_lanes("ep_a", 4).await;
    assert_eq!(due_moves().await, [(ws("w"), ep("ep_a"))]);
    step(&fixture, 2).await;
    assert_eq!(due_moves().await, [(ws("w"), ep("ep_a"))], "the process that made the step may have crashed");
    step(&fixture, 2).await;
    assert_eq!(due_moves().await, []);
}

async fn lanes_that_have_only_moved_events_are_not_resized(open: &Open) {
    let fixture = backlog(open, 1, 20, 10).await;
    fixture.change_lanes("ep_a", 64).await;
    step(&fixture, 12).await;
    fixture.change_lanes("ep_a", 2).await;
    fixture.publish_for_contact("21", 1).await;
    fixture.publish_for_contact("22", 2).await;
    assert_eq!(fixture.endpoint("ep_a").await.backlog_events, 22);
    assert_whole_and_in_order(&fixture.deliver_all().await, 1, 22, 10);
}

async fn lanes_can_change_any_number_of_times_while_the_events_move(open: &Open) {
    let fixture = backlog(open, 1, 9, 3).await;
    let lease = fixture.lease(&lane_of("w", "ep_a", 1, 0)).await;
    for turn in 0..2 * LANE_GENERATIONS_MAX {
        assert_eq!(fixture.change_lanes("ep_a", 2 + u16::try_from(turn).unwrap()).await, PutResult::Done);
        assert_eq!(step(&fixture, ALL).await.moved, 8);
    }
    fixture.deliver(&lease).await;
    assert_whole_and_in_order(&fixture.deliver_all().await, 2, 9, 3);
}

async fn the_kept_payloads_of_ended_lanes_do_not_hold_up_a_move(open: &Open) {
    let fixture = backlog(open, 1, 4, 2).await;
    fixture.deliver_all().await;
    fixture.change_lanes("ep_a", 2).await;
    for number in 5..=8 {
        fixture.publish_for_contact(&number.to_string(), number % 2).await;
    }
    fixture.change_lanes("ep_a", 4).await;
    assert_eq!(step(&fixture, ALL).await.moved, 4);
    assert_whole_and_in_order(&fixture.deliver_all().await, 5, 8, 2);
}

async fn a_moved_copy_is_found_and_not_resent_twice(open: &Open) {
    let fixture = backlog(open, 1, 1, 4).await;
    fixture.deliver_all().await;
    let resend = async || fixture.store.resend(&ws("w"), &ep("ep_a"), ResendFrom::Kept, &[ev("1")]).await.unwrap();
    resend().await;
    fixture.change_lanes("ep_a", 4).await;
    assert_eq!(step(&fixture, ALL).await.moved, 1);
    assert_eq!(lane_of_event(&fixture, "1").await, lane_of("w", "ep_a", 2, 1));
    resend().await;
    assert_eq!(fixture.deliver_all().await, ["1"]);
}

async fn an_erasure_finds_the_events_on_both_sides_of_a_move(open: &Open) {
    let fixture = backlog(open, 2, 12, 3).await;
    fixture.change_lanes("ep_a", 5).await;
    step(&fixture, 6).await;
    let waiting = fixture.store.waiting_of_contact(&ws("w"), &ep("ep_a"), ContactHash(1)).await.unwrap();
    assert_eq!(waiting.events.iter().map(|event| event.seq).collect::<Vec<_>>(), [1, 4, 7, 10]);
    let erased = erase_contact(fixture.store.as_ref(), &ws("w"), &ep("ep_a"), ContactHash(1)).await;
    assert_eq!(erased.waiting_events, 4);
    assert_eq!(step(&fixture, ALL).await.moved, 6, "tombstones move too");
}

async fn a_restored_event_comes_before_the_moved_ones_of_its_contact(open: &Open) {
    let fixture = backlog(open, 1, 6, 2).await;
    let lease = fixture.lease(&lane_of("w", "ep_a", 1, 0)).await;
    fixture.store.commit(&[Commit { next: AfterFailure::Drop, ..fixture.commit_of(&lease, failed()) }]).await.unwrap();
    assert_eq!(fixture.dropped_ids("ep_a").await, ["1"]);
    fixture.disable("ep_a").await;
    fixture.change_lanes("ep_a", 2).await;
    step(&fixture, 4).await;
    let restored = restore(&*fixture.store, &ws("w"), &ep("ep_a"), fixture.policy.timeout).await.unwrap();
    assert_eq!(restored.events, 1);
    assert_eq!(step(&fixture, ALL).await.moved, 2);
    fixture.enable("ep_a").await;
    assert_eq!(lane_of_event(&fixture, "1").await, lane_of("w", "ep_a", 2, 1));
    assert_eq!(fixture.lease(&lane_of("w", "ep_a", 2, 1)).await.seq, 1);
}
