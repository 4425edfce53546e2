//! Backlogs that take Redis several steps. The memory store does the same in one, so no comparison covers them.

use recadero_core::security::renewal::Renewal;
use recadero_core::store::short_forms::ShortForms;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use rand::RngExt as _;
use recadero_core::ids::ContactHash;
use recadero_core::observe::operation::StoreOperation;
use recadero_core::observe::telemetry::{Sink, Telemetry, TelemetryEvent};
use recadero_core::process::clock::Clock;
use recadero_core::settings::policy::Policy;
use recadero_core::store::append::Append;
use recadero_core::store::erasure::ErasurePosition;
use recadero_core::store::scans::{Discard, Lookup, Scope};
use recadero_core::store::{AdminStore, ErasureStore, MaintenanceStore};
use recadero_redis::RedisStore;
use tokio::sync::Notify;

use super::backends::{open_redis, redis_options};
use super::redis_damage::neighbour;
use super::redis_data::key;
use super::store_fixture::{MINUTE, StoreFixture, contact, ep, erase_contact, ev, partition_of, ws};
use crate::fixtures::endpoint_config;

const EVENTS: u64 = 7_000;
const LISTED: u64 = 300;

/// One lane gets most events, and the others get theirs in bursts.
fn contact_of(seq: u64) -> u64 {
    if seq % 1_000 < 700 { 0 } else { seq * seq % 23 }
}

/// A disabled endpoint with four lanes. The event `e7` has the number 7.
async fn long_backlog() -> StoreFixture {
    let mut policy = Policy { gentle_enable: false, ..Policy::default() };
    policy.limits.dropped_events = LISTED;
    policy.limits.log_events = LISTED;
    let fixture = StoreFixture::open_with(&open_redis, policy).await;
    fixture.create_endpoint("ep_a", 4).await;
    fixture.disable("ep_a").await;
    let mut events = Vec::new();
    for seq in 1..=EVENTS {
        events.push(fixture.event("w", &format!("e{seq}"), contact(contact_of(seq))).await);
    }
    for some in events.chunks(500) {
        fixture.append(some).await;
    }
    fixture
}

/// Makes the first step of a discard in a process that then ends.
async fn begin_discard(fixture: &StoreFixture) {
    let options = redis_options(fixture.server(), fixture.policy.clone());
    let clock = Clock::new(fixture.clock.clone());
    let process = move || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
        runtime.block_on(async {
            let store = RedisStore::open_at(options, Telemetry::default(), clock).await.expect("a store");
            store.enable(&ws("w"), &ep("ep_a"), true, Duration::ZERO).await
        })
    };
    let enabling = tokio::task::spawn_blocking(process).await.unwrap().unwrap().unwrap();
    assert!(enabling.is_pending);
    assert!(fixture.endpoint("ep_a").await.backlog_events > EVENTS / 2);
}

async fn let_maintenance_finish(fixture: &StoreFixture) {
    fixture.advance(MINUTE);
    fixture.run_maintenance().await;
    let hash = key("endpoint:w/ep_a");
    let finished = async {
        while fixture.server().query(&["HEXISTS", &hash, "discard_until"]).await.unwrap() == redis::Value::Int(1) {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    tokio::time::timeout(MINUTE, finished).await.expect("the discard ends");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn events_are_found_anywhere_in_a_long_backlog_by_id_number_and_contact() {
    let fixture = long_backlog().await;
    let (store, w, a) = (&fixture.store, ws("w"), ep("ep_a"));
    for seq in (1..=EVENTS).step_by(97).chain(127..131).chain([EVENTS]) {
        let id = ev(&format!("e{seq}"));
        let ahead = (1..seq).filter(|other| contact_of(*other) % 4 == contact_of(seq) % 4).count() as u64;
        for scope in [Scope::Number(seq), Scope::Within(MINUTE)] {
            let found = store.look_up(&w, &a, &id, scope).await.unwrap().found().expect("it waits");
            assert_eq!((&found.event.id, found.place.unwrap().events_ahead), (&id, ahead), "{scope:?}");
        }
        let listed = store.history(&w, &a, seq - 1, 50).await.unwrap().events;
        assert!(listed.iter().map(|event| event.seq).eq((seq..=EVENTS).take(50)));
    }
    let mut numbers: Vec<_> = (1..EVENTS + 200).step_by(17).collect();
    let waiting = store.waiting_among(&w, &a, &numbers).await.unwrap();
    numbers.retain(|seq| *seq <= EVENTS);
    assert_eq!(waiting, numbers);

    let in_lane: Vec<_> = (1..=EVENTS).filter(|seq| contact_of(*seq) % 4 == 2).collect();
    let expected: Vec<_> = in_lane.iter().copied().take(500).filter(|seq| contact_of(*seq) == 6).collect();
    let found = store.waiting_of_contact(&w, &a, ContactHash(6)).await.unwrap();
    assert_eq!(found.events.iter().map(|event| event.seq).collect::<Vec<_>>(), expected);
    assert_eq!(found.left, in_lane.len() as u64 - 500);
    let of_contact = (1..=EVENTS).filter(|seq| contact_of(*seq) == 4).count() as u64;
    assert_eq!(erase_contact(&**store, &w, &a, ContactHash(4)).await.waiting_events, of_contact);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_lookup_that_cannot_finish_says_how_far_it_looked() {
    let fixture = long_backlog().await;
    let look_up =
        async |time| fixture.store.look_up(&ws("w"), &ep("ep_a"), &ev("e"), Scope::Within(time)).await.unwrap();
    let Lookup::Unfinished(progress) = look_up(Duration::ZERO).await else { panic!("it has finished") };
    assert!(progress.searched > 0 && progress.searched + progress.left == EVENTS, "{progress:?}");
    assert_eq!(look_up(MINUTE).await, Lookup::Absent);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_discard_outlives_its_process_and_none_of_its_events_is_sent() {
    let fixture = long_backlog().await;
    begin_discard(&fixture).await;
    fixture.publish(&["new"]).await;
    assert!(fixture.endpoint("ep_a").await.disabled.is_some());
    let_maintenance_finish(&fixture).await;
    assert_eq!(fixture.deliver_all().await, ["new"]);
    let listed = Vec::from_iter(fixture.dropped("ep_a").await.into_iter().map(|dropped| dropped.event.id));
    assert_eq!(listed, (EVENTS - LISTED + 1..=EVENTS).map(|seq| ev(&format!("e{seq}"))).collect::<Vec<_>>());
    assert_eq!(fixture.partition_stats().await.backlog_events, 0);
    fixture.advance(MINUTE);
    fixture.run_maintenance().await;
    assert_eq!(fixture.store.take_overflowed(), EVENTS - LISTED);
}

#[derive(Default)]
struct DiscardWatch {
    has_stepped: Notify,
    reported: AtomicU64,
}

impl Sink for DiscardWatch {
    fn record(&self, event: &TelemetryEvent<'_>) {
        match event {
            TelemetryEvent::StoreOperation { operation: StoreOperation::Enable, .. } => self.has_stepped.notify_one(),
            TelemetryEvent::Dropped { count, .. } => {
                self.reported.fetch_add(*count, Ordering::Relaxed);
            }
            _ => {}
        }
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_discard_whose_request_is_cut_off_reports_its_finished_steps() {
    let fixture = long_backlog().await;
    let (w, a, watch) = (ws("w"), ep("ep_a"), Arc::new(DiscardWatch::default()));
    let options = redis_options(fixture.server(), fixture.policy.clone());
    let telemetry = Telemetry::new([watch.clone() as Arc<dyn Sink>]);
    let store = RedisStore::open_at(options, telemetry, Clock::new(fixture.clock.clone())).await.expect("a store");
    let two_steps = async {
        watch.has_stepped.notified().await;
        watch.has_stepped.notified().await;
    };
    tokio::select! {
        biased;
        () = two_steps => {}
        _ = store.enable(&w, &a, true, MINUTE) => panic!("the discard has ended"),
    }
    let discarded = EVENTS - fixture.endpoint("ep_a").await.backlog_events;
    let reported = watch.reported.load(Ordering::Relaxed);
    // The reply to a third step, of at most 1,000 events, is lost.
    assert!(reported > 0 && (reported..=reported + 1_000).contains(&discarded), "{reported} of {discarded}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn enabling_during_a_discard_finishes_it_and_keeps_newer_events() {
    for discard in [false, true] {
        let fixture = long_backlog().await;
        begin_discard(&fixture).await;
        fixture.publish(&["new"]).await;
        fixture.store.enable_fully(&ws("w"), &ep("ep_a"), discard).await.unwrap();
        assert_eq!(fixture.deliver_all().await, ["new"]);
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_endpoint_that_is_disabled_during_a_discard_stays_disabled() {
    let fixture = long_backlog().await;
    begin_discard(&fixture).await;
    fixture.disable("ep_a").await;
    let_maintenance_finish(&fixture).await;
    let endpoint = fixture.endpoint("ep_a").await;
    assert_eq!((endpoint.disabled.is_some(), endpoint.backlog_events), (true, 0));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_searches_of_all_processes_share_a_budget_that_leaves_room_for_erasures() {
    let fixture = long_backlog().await;
    let (w, a, unknown) = (ws("w"), ep("ep_a"), ev("unknown"));
    let options = redis_options(fixture.server(), fixture.policy.clone());
    let store = RedisStore::open(options, Renewal::default(), Telemetry::default()).await.expect("a store");
    // Another process has just used up the share of searches.
    fixture.server().query(&["HSET", &key("workspace:w"), "scans", "9999999999999 5000"]).await.unwrap();
    let searches = async {
        // Without the other process, these would take Redis far less than the allowance.
        for _ in 0..10 {
            store.locate_event(&w, &a, &unknown).await.unwrap();
        }
    };
    let erasure = async {
        tokio::time::sleep(Duration::from_secs(1)).await;
        let mut next = Some(ErasurePosition::default());
        while let Some(from) = next {
            next = store.erase_contact(&w, &a, ContactHash(4), 0, from).await.unwrap().next;
        }
    };
    tokio::select! {
        biased;
        () = searches => panic!("the searches have not waited, or the erasure has waited for them"),
        () = erasure => {}
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn expiry_keeps_to_the_budget_of_its_workspace_and_delays_no_other() {
    let fixture = long_backlog().await;
    fixture.set_plan(&neighbour(), "advanced").await;
    fixture.store.put_endpoint(&ws(&neighbour()), &ep("ep_x"), &endpoint_config(1, 1)).await.unwrap();
    fixture.append(&[fixture.event(&neighbour(), "old", None).await]).await;
    // By the server's clock, all events have expired. Discards have used up their share.
    let store = RedisStore::open(
        redis_options(fixture.server(), fixture.policy.clone()),
        Renewal::default(),
        Telemetry::default(),
    );
    let store = store.await.expect("a store");
    fixture.server().query(&["HSET", &key("workspace:w"), "scans", "0 0 0 0 0 0 9999999999999 5000"]).await.unwrap();

    let step = store.maintain(partition_of("w"), None).await.unwrap();
    let expired = |endpoint| step.dropped.iter().find(|it| it.endpoint == ep(endpoint)).map_or(0, |it| it.count);
    assert!((1..EVENTS / 2).contains(&expired("ep_a")), "{:?}", step.dropped);
    assert_eq!(expired("ep_x"), 1);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_running_discard_can_be_read() {
    let fixture = long_backlog().await;
    let discard = async || {
        let epoch = fixture.endpoint("ep_a").await.enable_epoch;
        fixture.store.discard(&ws("w"), &ep("ep_a"), epoch).await.unwrap()
    };
    assert_eq!(discard().await, None);
    begin_discard(&fixture).await;
    assert_eq!(discard().await, Some(Discard { enables: true }));
    fixture.disable("ep_a").await;
    assert_eq!(discard().await, Some(Discard { enables: false }));
    let_maintenance_finish(&fixture).await;
    assert_eq!(discard().await, None);
}

/// A disabled endpoint with `large` events of 200 kB in front of 2,000 of 1 kB. Compression saves little of them.
async fn large_events_in_front(mut policy: Policy, large: usize) -> StoreFixture {
    policy.gentle_enable = false;
    let fixture = StoreFixture::open_with(&open_redis, policy).await;
    fixture.create_endpoint("ep_a", 1).await;
    fixture.disable("ep_a").await;
    let text: Bytes = rand::rng().sample_iter(rand::distr::Alphanumeric).take(200_000).collect();
    let mut events = Vec::new();
    for number in 0..large + 2_000 {
        let body = if number < large { text.clone() } else { text.slice(..1_000) };
        events.push(Append { body, ..fixture.event("w", &format!("e{number}"), contact(1)).await });
    }
    for some in events.chunks(20) {
        fixture.append(some).await;
    }
    fixture
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn one_large_head_does_not_inflate_the_memory_of_a_borrower() {
    let mut policy = Policy { backlog_borrow: true, memory_max: Some(1 << 30), ..Policy::default() };
    policy.limits.backlog_events = 100;
    let fixture = large_events_in_front(policy, 1).await;
    let borrower = fixture.store.borrowers(&[partition_of("w")]).await.unwrap().remove(0);
    assert!((1_400_000..2_600_000).contains(&borrower.memory), "{borrower:?}");
    let footprint = fixture.run_maintenance().await.memory[0].footprint;
    assert!(footprint.waiting < 4_000_000, "{footprint:?}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_few_large_events_count_for_a_borrower_even_if_redis_does_not_tell_its_memory() {
    let mut policy = Policy { backlog_borrow: true, memory_max: Some(1 << 30), ..Policy::default() };
    policy.limits.backlog_events = 100;
    let fixture = large_events_in_front(policy, 40).await;
    fixture.server().cli(&["ACL", "SETUSER", "default", "-memory"]).await;
    let borrower = fixture.store.borrowers(&[partition_of("w")]).await.unwrap().remove(0);
    assert!((6_000_000..11_000_000).contains(&borrower.memory), "{borrower:?}");

    let borrowers = async || fixture.store.borrowers(&[partition_of("w")]).await.unwrap().len();
    fixture.server().cli(&["LTRIM", &key("queue:w/ep_a.1.0"), "0", "399"]).await;
    assert_eq!(borrowers().await, 1, "a damaged lane hides no borrower");
    fixture.server().cli(&["DEL", &key("queue:w/ep_a.1.0")]).await;
    assert_eq!(borrowers().await, 0, "deleted events borrow nothing");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_dropped_list_of_a_borrower_is_measured_apart_from_its_waiting_events() {
    let mut policy = Policy { backlog_borrow: true, memory_max: Some(1 << 30), ..Policy::default() };
    policy.limits.backlog_bytes = 1_000_000;
    let fixture = large_events_in_front(policy, 40).await;
    fixture.store.enable_fully(&ws("w"), &ep("ep_a"), true).await.unwrap();
    let compressible = Append { body: vec![b'1'; 5_000].into(), ..fixture.event("w", "new", None).await };
    fixture.append(&[compressible]).await;
    let borrower = fixture.store.borrowers(&[partition_of("w")]).await.unwrap().remove(0);
    assert!((6_000_000..11_000_000).contains(&borrower.memory), "{borrower:?}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_step_ends_early_among_events_that_are_larger_than_their_average() {
    let fixture = large_events_in_front(Policy::default(), 80).await;
    let (w, a) = (ws("w"), ep("ep_a"));
    let step = fixture.store.enable(&w, &a, true, Duration::ZERO).await.unwrap().unwrap();
    assert!(step.is_pending && step.discarded <= 11, "{step:?}");

    let fixture = large_events_in_front(Policy::default(), 80).await;
    let step = fixture.store.erase_contact(&w, &a, ContactHash(1), 0, ErasurePosition::default()).await.unwrap();
    assert!((1..=32).contains(&step.erased.waiting_events), "{step:?}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_search_of_a_handover_continues_where_the_last_one_has_stopped() {
    let fixture = long_backlog().await;
    let mut reads = Vec::new();
    for _ in 0..2 {
        fixture.server().cli(&["CONFIG", "RESETSTAT"]).await;
        assert_eq!(fixture.store.find_waiting_seq(&ws("w"), &ep("ep_a"), &ev("e6690")).await.unwrap(), Some(6_690));
        let stats = fixture.server().info("commandstats").await;
        let calls = stats.split_once("cmdstat_lrange:calls=").unwrap().1.split_once(',').unwrap().0;
        reads.push(calls.parse::<u64>().unwrap());
    }
    assert!(3 * reads[1] < reads[0], "{reads:?}");
    assert_eq!(fixture.store.find_waiting_seq(&ws("w"), &ep("ep_a"), &ev("e900")).await.unwrap(), Some(900));
}
