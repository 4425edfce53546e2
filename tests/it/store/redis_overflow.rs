//! The commands that Redis runs for events beyond a limit. `benches/overflow` measures their time.

use std::ops::Range;

use recadero_core::settings::policy::{ArchivePolicy, Limits, Policy};
use recadero_core::store::seek::Seek;

use super::backends::open_redis;
use super::store_fixture::{StoreFixture, contact, ep, lane, partition_of, ws};

const BODY_BYTES: u64 = 100;
const EVENTS: u64 = 250;

/// A single command for each event would exceed this.
const COMMANDS_PER_EVENT_MAX: f64 = 0.5;

/// Two endpoints that share their bodies, and have a journal. The head of the first one is leased.
async fn two_endpoints(policy: Policy) -> StoreFixture {
    let policy =
        Policy { archive: Some(ArchivePolicy { holds_backlogs: false, ..ArchivePolicy::default() }), ..policy };
    let fixture = StoreFixture::open_with(&open_redis, policy).await;
    fixture.create_endpoint("ep_a", 1).await;
    fixture.create_endpoint("ep_b", 4).await;
    publish(&fixture, 0..1).await;
    fixture.lease(&lane("ep_a")).await;
    fixture
}

/// Appends events in one call, and returns the number of commands that Redis has run for it.
async fn publish(fixture: &StoreFixture, numbers: Range<u64>) -> u64 {
    let mut events = Vec::new();
    for number in numbers {
        let mut event = fixture.event("w", &format!("e{number}"), contact(number)).await;
        event.body = vec![b'1'; BODY_BYTES as usize].into();
        events.push(event);
    }
    let before = commands(fixture).await;
    fixture.append(&events).await;
    commands(fixture).await - before
}

async fn commands(fixture: &StoreFixture) -> u64 {
    let stats = fixture.server().info("stats").await;
    let count = stats.lines().find_map(|line| line.strip_prefix("total_commands_processed:"));
    count.unwrap().trim().parse().unwrap()
}

fn assert_few(commands: u64, events: u64) {
    assert!(commands as f64 <= COMMANDS_PER_EVENT_MAX * events as f64, "{commands} commands for {events} events");
}

/// Appends four groups of events, of which the limits let one wait. The last one must take few commands.
async fn overflow(limits: Limits) -> StoreFixture {
    let fixture = two_endpoints(Policy { limits, ..Policy::default() }).await;
    publish(&fixture, 1..3 * EVENTS).await;
    assert_few(publish(&fixture, 3 * EVENTS..4 * EVENTS).await, 2 * EVENTS);
    for endpoint in ["ep_a", "ep_b"] {
        assert_eq!(fixture.endpoint(endpoint).await.backlog_events, EVENTS);
    }
    fixture
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_limit_on_bytes_drops_many_events_with_few_commands() {
    let fixture = overflow(Limits { backlog_bytes: EVENTS * BODY_BYTES, ..Limits::default() }).await;
    assert_eq!(fixture.endpoint("ep_a").await.dropped.gone, 3 * EVENTS);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_limit_on_events_moves_many_to_a_full_dropped_list_with_few_commands() {
    let fixture = overflow(Limits { backlog_events: EVENTS, dropped_events: EVENTS, ..Limits::default() }).await;
    let dropped = fixture.store.dropped(&ws("w"), &ep("ep_b"), Seek::First, 500).await.unwrap();
    assert!(dropped.iter().map(|event| event.seq).eq(2 * EVENTS + 1..=3 * EVENTS));
    assert_eq!(fixture.endpoint("ep_b").await.dropped.gone, 2 * EVENTS);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_eviction_takes_many_events_with_few_commands() {
    let limits = Limits { backlog_events: EVENTS, ..Limits::default() };
    let fixture =
        two_endpoints(Policy { backlog_borrow: true, memory_max: Some(1 << 30), limits, ..Policy::default() }).await;
    publish(&fixture, 1..2 * EVENTS).await;
    let borrowers = fixture.store.borrowers(&[partition_of("w")]).await.unwrap();
    assert_eq!(borrowers.len(), 2);
    for borrower in borrowers {
        let before = commands(&fixture).await;
        let evicted = fixture.store.evict_borrowed(&borrower, u64::MAX, 0).await.unwrap();
        assert_eq!(evicted.dropped, EVENTS);
        assert_few(commands(&fixture).await - before, EVENTS);
    }
}
