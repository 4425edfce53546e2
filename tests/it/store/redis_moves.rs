//! Moves of a long backlog, beside other work that takes Redis several steps.

use bytes::Bytes;
use recadero_core::ids::ContactHash;
use recadero_core::store::append::Append;
use recadero_core::store::erasure::ErasurePosition;
use recadero_core::store::moves::{MOVE_STEP_BYTES, MOVE_STEP_EVENTS, MoveProgress, MoveStep};
use recadero_core::store::scans::Scope;
use recadero_core::store::short_forms::ShortForms;

use super::backends::open_redis;
use super::redis_data::key;
use super::store_fixture::{MINUTE, StoreFixture, contact, ep, ev, ws};

const EVENTS: u64 = 9_000;
const CONTACTS: u64 = 45;

/// A disabled endpoint whose lanes have just changed. The event `e7` has the number 7.
async fn backlog_to_move(from: u16, to: u16) -> StoreFixture {
    let fixture = StoreFixture::open(&open_redis).await;
    fixture.create_endpoint("ep_a", from).await;
    fixture.disable("ep_a").await;
    let mut events = Vec::new();
    for seq in 1..=EVENTS {
        events.push(fixture.event("w", &format!("e{seq}"), contact(seq % CONTACTS)).await);
    }
    for some in events.chunks(500) {
        fixture.append(some).await;
    }
    fixture.change_lanes("ep_a", to).await;
    fixture
}

async fn step(fixture: &StoreFixture) -> MoveStep {
    fixture.store.move_backlog(&ws("w"), &ep("ep_a"), MOVE_STEP_EVENTS).await.unwrap()
}

async fn finish_move(fixture: &StoreFixture) {
    while step(fixture).await.progress == MoveProgress::More {}
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_lookup_finds_an_event_that_is_moved_while_it_searches() {
    let fixture = backlog_to_move(1, 10).await;
    for (seq, next_lanes) in [(EVENTS - 600, 64), (EVENTS - 1, 3), (EVENTS - 1_700, 1), (EVENTS / 2, 2)] {
        let (w, a, id) = (ws("w"), ep("ep_a"), ev(&format!("e{seq}")));
        let (lookup, ()) =
            tokio::join!(fixture.store.look_up(&w, &a, &id, Scope::Within(MINUTE)), finish_move(&fixture));
        assert_eq!(lookup.unwrap().found().map(|found| found.event.id), Some(id));
        fixture.change_lanes("ep_a", next_lanes).await;
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_erasure_misses_no_event_that_is_moved_between_its_steps() {
    for (from, to, moves_per_step) in [(1, 8, 1), (3, 1, 2), (2, 7, 9)] {
        let fixture = backlog_to_move(from, to).await;
        let (mut erased, mut position) = (0, Some(ErasurePosition::default()));
        while let Some(from) = position {
            let erasure = fixture.store.erase_contact(&ws("w"), &ep("ep_a"), ContactHash(7), 0, from).await.unwrap();
            erased += erasure.erased.waiting_events;
            position = erasure.next;
            for _ in 0..moves_per_step {
                step(&fixture).await;
            }
        }
        assert_eq!(erased, EVENTS / CONTACTS, "from {from} lanes to {to}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_discard_drops_the_events_that_are_moved_meanwhile() {
    let fixture = backlog_to_move(2, 16).await;
    let (w, a) = (ws("w"), ep("ep_a"));
    let (discarded, ()) = tokio::join!(fixture.store.enable_fully(&w, &a, true), finish_move(&fixture));
    assert_eq!(discarded.unwrap(), Some(EVENTS));
    assert_eq!(fixture.partition_stats().await.backlog_events, 0);
    fixture.publish(&["new"]).await;
    assert_eq!(fixture.deliver_all().await, ["new"]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_step_moves_few_large_events_and_works_in_a_full_redis() {
    const BYTES: u64 = 200_000;
    let fixture = StoreFixture::with_endpoint(&open_redis, "ep_a").await;
    for number in 0..20 {
        let event = fixture.event("w", &number.to_string(), contact(number)).await;
        fixture.append(&[Append { body: Bytes::from(vec![b' '; BYTES as usize]), ..event }]).await;
    }
    fixture.change_lanes("ep_a", 4).await;
    fixture.server().query(&["CONFIG", "SET", "maxmemory", "1"]).await.unwrap();
    assert_eq!(step(&fixture).await.moved, MOVE_STEP_BYTES.div_ceil(BYTES));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_damaged_key_stops_a_move_before_it_has_changed_a_lane() {
    for damaged in ["queue:w/ep_a.2.3", "resent:w/ep_a"] {
        let fixture = StoreFixture::with_endpoint(&open_redis, "ep_a").await;
        for number in 0..8 {
            fixture.publish_for_contact(&number.to_string(), 7 - number).await;
        }
        fixture.change_lanes("ep_a", 4).await;
        fixture.server().query(&["SET", &key(damaged), "text"]).await.unwrap();
        fixture.store.move_backlog(&ws("w"), &ep("ep_a"), MOVE_STEP_EVENTS).await.expect_err("it is reported");
        fixture.server().query(&["DEL", &key(damaged)]).await.unwrap();
        assert_eq!(step(&fixture).await.moved, 8);
    }
}
