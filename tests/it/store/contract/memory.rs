//! What the memory is used for, how history is cut, and how far back the log then reaches.

use std::sync::Arc;

use recadero_core::attempts::attempt::Outcome;
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::ids::{EventType, Partition};
use recadero_core::memory_pressure::EvictionCandidate;
use recadero_core::memory_pressure::history::HistoryKind;
use recadero_core::memory_pressure::report::{Footprint, MemoryReport};
use recadero_core::settings::policy::Policy;
use recadero_core::store::append::Append;
use recadero_core::store::history::LogReach;
use recadero_core::store::lease::Commit;
use recadero_core::store::records::{Attempt, AttemptRow};

use crate::store::backends::Open;
use crate::store::store_fixture::{
    HOUR, SECOND, StoreFixture, contact, due_round, ep, ev, failed, lane, partition_of, ws,
};

promises! {
    payloads_expire_with_the_log,
    the_payload_of_an_event_that_has_waited_stays_as_long_as_its_row,
    cuts_take_the_oldest_deliveries_first_and_failures_only_on_request,
    cuts_of_history_leave_waiting_and_dropped_events,
    the_log_says_from_when_it_is_complete_and_when_it_was_cut,
    a_summary_keeps_every_field_whatever_its_id_type_and_duration,
    only_what_is_behind_the_heads_of_inactive_endpoints_is_evictable,
    bodies_count_as_long_as_one_of_their_endpoints_has_them,
    maintenance_forgets_ids_beyond_the_dedupe_window,
    the_report_of_a_partition_is_read_with_its_node,
}

/// An endpoint whose events 1 to `count` had one attempt each, a second apart. Every fourth was dropped after it.
async fn with_history(open: &Open, count: u64) -> StoreFixture {
    let mut policy = Policy::default();
    (policy.limits.log_attempts, policy.limits.log_payloads) = (12, 4);
    let fixture = StoreFixture::open_with(open, policy).await;
    fixture.create_endpoint("ep_a", 1).await;
    for number in 1..=count {
        fixture.advance(SECOND);
        fixture.publish(&[&number.to_string()]).await;
        let outcome = if number % 4 == 0 { failed() } else { Outcome::Delivered };
        let commit = fixture.commit_of(&fixture.lease(&lane("ep_a")).await, outcome);
        fixture.commit(&Commit { next: AfterFailure::Drop, ..commit }).await;
    }
    fixture
}

/// Returns how many rows and payloads were deleted.
async fn cut(fixture: &StoreFixture, kind: HistoryKind) -> (u64, u64) {
    let candidate = EvictionCandidate { bytes: 0, workspace: ws("w"), endpoint: ep("ep_a") };
    let cut = fixture.store.cut_history(&candidate, kind).await.expect("cut_history");
    (cut.rows, cut.payloads)
}

async fn rows(fixture: &StoreFixture) -> Vec<Attempt> {
    let mut rows = fixture.store.attempts(&ws("w"), &ep("ep_a"), None, 500).await.expect("attempts");
    rows.reverse();
    rows
}

async fn numbers(fixture: &StoreFixture) -> Vec<u64> {
    rows(fixture).await.iter().map(|row| row.number).collect()
}

async fn footprint(fixture: &StoreFixture) -> Footprint {
    fixture.run_maintenance().await.memory.iter().map(|endpoint| endpoint.footprint).sum()
}

async fn cuts_take_the_oldest_deliveries_first_and_failures_only_on_request(open: &Open) {
    let fixture = with_history(open, 41).await;
    let payloads = async || {
        let payloads = fixture.store.kept_payloads(&ws("w"), &ep("ep_a"), 10).await.expect("payloads");
        payloads.iter().map(|event| event.id.to_string()).collect::<Vec<_>>()
    };
    assert_eq!(cut(&fixture, HistoryKind::Deliveries).await, (15, 2));
    assert_eq!(numbers(&fixture).await[..7], [4, 8, 12, 16, 20, 21, 22]);
    assert_eq!(payloads().await, ["41", "39"]);
    for _ in 0..4 {
        cut(&fixture, HistoryKind::Deliveries).await;
    }
    assert_eq!(numbers(&fixture).await, [4, 8, 12, 16, 20, 24, 28, 32, 36, 37, 38, 39, 40, 41]);
    assert_eq!((cut(&fixture, HistoryKind::Deliveries).await, payloads().await.len()), ((0, 0), 0));
    let Footprint { spare_deliveries, spare_failures, .. } = footprint(&fixture).await;
    assert!(spare_deliveries == 0 && spare_failures > 0);

    assert_eq!(cut(&fixture, HistoryKind::Failures).await, (4 + 5, 0), "failed attempts and records of drops");
    assert_eq!(numbers(&fixture).await, [20, 24, 28, 32, 36, 37, 38, 39, 40, 41]);
    assert_eq!((cut(&fixture, HistoryKind::Failures).await, footprint(&fixture).await.spare_failures), ((0, 0), 0));
}

async fn cuts_of_history_leave_waiting_and_dropped_events(open: &Open) {
    let fixture = with_history(open, 11).await;
    fixture.publish(&["a", "b", "c"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    for kind in [HistoryKind::Deliveries, HistoryKind::Failures].repeat(4) {
        cut(&fixture, kind).await;
    }
    assert_eq!(fixture.deliver_from(lease).await, ["a", "b", "c"]);
    assert_eq!(fixture.dropped_ids("ep_a").await, ["4", "8"]);
}

async fn the_log_says_from_when_it_is_complete_and_when_it_was_cut(open: &Open) {
    let fixture = with_history(open, 41).await;
    let at = |number: u64| Some(fixture.now_ms() - (41 - number) * 1_000);
    let reach = async |endpoint| fixture.store.log_reach(&ws("w"), &ep(endpoint)).await.expect("log_reach");
    assert_eq!(reach("ep_a").await, LogReach { oldest_ms: at(1), complete_since_ms: at(1), cut_ms: None });
    cut(&fixture, HistoryKind::Deliveries).await;
    assert_eq!(reach("ep_a").await, LogReach { oldest_ms: at(4), complete_since_ms: at(21), cut_ms: at(41) });
    assert_eq!(reach("ep_none").await, LogReach::default());
}

async fn a_summary_keeps_every_field_whatever_its_id_type_and_duration(open: &Open) {
    let mut policy = Policy::default();
    policy.limits.log_attempts = 1;
    let fixture = StoreFixture::open_with(open, policy).await;
    fixture.create_endpoint("ep_a", 1).await;
    let ids = [
        "0198f1d2-0000-7000-8000-fffffffffffe",
        "0198F1D2-0000-7000-8000-00000000000A",
        "0198f1d20-000-7000-8000-000000000001",
        "ffffffff-ffff-ffff-ffff-ffffffffffff",
        "1",
    ];
    let mut expected = Vec::new();
    // An endpoint numbers 256 event types.
    for number in 0..260 {
        fixture.publish(&[&format!("e{number}")]).await;
        let commit = fixture.commit_of(&fixture.lease(&lane("ep_a")).await, Outcome::Delivered);
        let row = AttemptRow {
            event_id: ev(ids[number % 5]),
            event_type: EventType::trusted(format!("type.{number}")),
            contact: [None, contact(1), contact(u64::MAX), contact(1 << 32)][number % 4],
            resend: number % 2 == 0,
            attempt: if number == 7 { 300 } else { 99 },
            duration_ms: if number == 9 { 70_000 } else { 9_999 },
            ..(*commit.row).clone()
        };
        let row = if number == 11 { AttemptRow { contact: contact(0), ..row } } else { row };
        expected.push((number as u64 + 1, fixture.now_ms(), row.summary()));
        fixture.commit(&Commit { row: Arc::new(row), ..commit }).await;
    }
    let shown: Vec<_> = rows(&fixture).await.into_iter().map(|row| (row.seq, row.at_ms, row.row.summary())).collect();
    assert_eq!(shown, expected);
}

async fn only_what_is_behind_the_heads_of_inactive_endpoints_is_evictable(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2", "3"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    let healthy = footprint(&fixture).await;
    assert!(healthy.waiting > 0 && healthy.evictable == 0 && healthy.history == 0, "{healthy:?}");
    fixture.fail(&lease).await;
    let failing = footprint(&fixture).await;
    assert!(failing.evictable > 0 && failing.evictable < failing.waiting, "{failing:?}");
    let candidate = EvictionCandidate { bytes: 0, workspace: ws("w"), endpoint: ep("ep_a") };
    assert_eq!(fixture.store.evict(&candidate, 1 << 20).await.expect("evict").dropped, 2);
    let only_the_head = footprint(&fixture).await;
    assert!(only_the_head.waiting > 0 && only_the_head.evictable == 0, "{only_the_head:?}");
}

async fn bodies_count_as_long_as_one_of_their_endpoints_has_them(open: &Open) {
    const EVENTS: u64 = 200;
    const BODY_BYTES: u64 = 8 << 10;
    let fixture = StoreFixture::open(open).await;
    let endpoints = ["ep_a", "ep_b", "ep_c", "ep_d", "ep_e", "ep_f"];
    for endpoint in endpoints {
        fixture.create_endpoint(endpoint, 1).await;
        fixture.disable(endpoint).await;
    }
    let body: bytes::Bytes = (0..BODY_BYTES).map(|_| rand::random::<u8>()).collect();
    for number in 0..EVENTS {
        fixture.append(&[Append { body: body.clone(), ..fixture.event("w", &number.to_string(), None).await }]).await;
    }
    // An eviction that ends before the last endpoint frees no body.
    for endpoint in &endpoints[1..] {
        let candidate = EvictionCandidate { bytes: 0, workspace: ws("w"), endpoint: ep(endpoint) };
        assert_eq!(fixture.store.evict(&candidate, 90 * BODY_BYTES).await.expect("evict").dropped, 90);
    }
    let (evictable, bodies) = (footprint(&fixture).await.evictable, EVENTS * BODY_BYTES);
    assert!(evictable > bodies * 9 / 10, "{evictable} bytes are counted for {bodies}");
}

async fn maintenance_forgets_ids_beyond_the_dedupe_window(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1"]).await;
    fixture.advance(HOUR - SECOND);
    assert!(fixture.run_maintenance().await.ids_bytes > 0);
    fixture.advance(HOUR / 2);
    assert_eq!(fixture.run_maintenance().await.ids_bytes, 0);
}

async fn the_report_of_a_partition_is_read_with_its_node(open: &Open) {
    let fixture = StoreFixture::open(open).await;
    let footprint = Footprint { history: 7, ..Footprint::default() };
    let report =
        MemoryReport { footprint, is_under_pressure: true, largest: vec![(ws("w"), 7)], ..MemoryReport::default() };
    fixture.store.put_memory_report(partition_of("w"), &report).await.expect("put_memory_report");
    let nodes = fixture.store.memory_reports().await.expect("memory_reports");
    let mut reports: Vec<_> = nodes.into_iter().flat_map(|node| node.partitions).collect();
    reports.sort_by_key(|(partition, _)| *partition);
    let expected = crate::store::backends::ALL_PARTITIONS.map(|partition: Partition| {
        (partition, if partition == partition_of("w") { report.clone() } else { MemoryReport::default() })
    });
    assert_eq!(reports, expected);
}

async fn payloads_expire_with_the_log(open: &Open) {
    let fixture = StoreFixture::open_with(open, Policy::default()).await;
    fixture.create_endpoint("ep_a", 1).await;
    let step = fixture.policy.limits.log_age.mul_f64(0.6);
    for ids in [&["1", "2"][..], &["3"], &[]] {
        for id in ids {
            fixture.publish(&[id]).await;
        }
        fixture.deliver_all().await;
        fixture.advance(step);
        due_round(&*fixture.store, partition_of("w")).await;
        let kept = fixture.store.kept_payloads(&ws("w"), &ep("ep_a"), 10).await.expect("payloads");
        assert_eq!(Vec::from_iter(kept.iter().rev().map(|event| event.id.as_str())), ids);
    }
}

async fn the_payload_of_an_event_that_has_waited_stays_as_long_as_its_row(open: &Open) {
    let mut policy = Policy::default();
    policy.limits.log_age = 24 * HOUR;
    let fixture = StoreFixture::open_with(open, policy).await;
    fixture.create_endpoint("ep_a", 1).await;
    fixture.publish(&["1"]).await;
    fixture.advance(48 * HOUR);
    fixture.deliver_all().await;
    for (hours, expected) in [(23, 1), (2, 0)] {
        fixture.advance(hours * HOUR);
        fixture.run_maintenance().await;
        assert_eq!(fixture.store.kept_payloads(&ws("w"), &ep("ep_a"), 10).await.expect("payloads").len(), expected);
    }
}
