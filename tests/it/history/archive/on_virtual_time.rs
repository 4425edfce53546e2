//! What the archive does by itself in the course of minutes and days.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use object_store::memory::InMemory;
use recadero_archive::{Archive, Owner, Parts};
use recadero_core::events::event_types::EventTypes;
use recadero_core::ids::{LaneId, Partition};
use recadero_core::observe::telemetry::Telemetry;
use recadero_core::process::clock::Clock;
use recadero_core::settings::policy::{ArchivePolicy, Policy};
use recadero_core::store::journal::{Erased, JournalStore};
use recadero_core::store::{AppendStore, ErasureStore, QueryStore, Store};
use recadero_memory::store::MemoryStore;
use tokio_util::sync::CancellationToken;

use crate::in_process_service::{InProcessService, PARTITIONS, Reply, advance};
use crate::rig::storage::{self, Gate};
use crate::store::backends::ManualClock;
use crate::store::store_fixture::{MINUTE, StoreFixture, ws};

const DAY: Duration = Duration::from_secs(86_400);

/// Requests hang while it is true.
struct Hangs(AtomicBool);

#[async_trait]
impl Gate for Hangs {
    async fn admits(&self) -> bool {
        if self.0.load(Ordering::SeqCst) { std::future::pending().await } else { true }
    }
}

/// Each request takes this long.
struct Slow(Duration);

#[async_trait]
impl Gate for Slow {
    async fn admits(&self) -> bool {
        tokio::time::sleep(self.0).await;
        true
    }
}

pub struct SoleOwner;

impl Owner for SoleOwner {
    fn owns(&self, _: Partition) -> bool {
        true
    }

    fn notify_ready(&self, _: Vec<LaneId>) {}
}

fn archive(storage: recadero_archive::Storage, store: Arc<dyn Store>, clock: Clock) -> Archive {
    archive_under(&with_archive(), PARTITIONS, storage, store, clock)
}

pub fn archive_under(
    policy: &Policy,
    partitions: u16,
    storage: recadero_archive::Storage,
    store: Arc<dyn Store>,
    clock: Clock,
) -> Archive {
    let (policy, limits, telemetry) = (policy.archive.unwrap(), policy.limits.clone(), Telemetry::default());
    Archive::new(Parts {
        event_types: EventTypes::new([]),
        plans: Policy::default().plans,
        storage,
        store,
        partitions,
        policy,
        limits,
        cipher: None,
        clock,
        telemetry,
        seed: 0,
    })
}

pub fn with_archive() -> Policy {
    Policy { archive: Some(ArchivePolicy::default()), ..Policy::default() }
}

pub fn start(service: &InProcessService, objects: Arc<InMemory>, hangs: bool) -> Arc<Archive> {
    let storage = storage::gated(objects, Arc::new(Hangs(hangs.into())));
    let archive = Arc::new(archive(storage, Arc::new(service.store.clone()), service.clock.clone()));
    let running = archive.clone();
    tokio::spawn(async move { running.run(Some(&SoleOwner), &CancellationToken::new()).await });
    archive
}

#[tokio::test(start_paused = true)]
async fn records_arrive_within_two_minutes_in_one_file_per_partition_and_minute() {
    let service = InProcessService::new(with_archive(), |_| Reply::Status(200, Duration::from_millis(1)));
    let objects = Arc::new(InMemory::new());
    start(&service, objects.clone(), false);
    for number in 0..100 {
        let workspace = service.create_workspace(&format!("w{number}")).await;
        service.create_endpoint(&workspace, "a", 1).await;
        service.publish(&workspace, "e", 1).await;
    }
    advance(2 * MINUTE).await;
    assert_eq!(storage::objects(&*objects).await.len(), usize::from(PARTITIONS));
    let journals = service.store.journal_status(&Vec::from_iter((0..PARTITIONS).map(Partition))).await;
    assert!(journals.into_iter().all(|journal| journal.unwrap().bytes == 0));
}

#[tokio::test(start_paused = true)]
async fn records_are_evicted_before_any_event_when_the_storage_hangs_and_memory_is_short() {
    let policy = Policy { memory_max: Some(1 << 20), ..with_archive() };
    let service = InProcessService::new(policy, |_| Reply::Status(200, Duration::from_millis(1)));
    start(&service, Arc::new(InMemory::new()), true);
    let (busy, idle) = (service.create_workspace("busy").await, service.create_workspace("idle").await);
    service.create_endpoint(&busy, "a", 1).await;
    let disabled = service.create_endpoint(&idle, "b", 1).await;
    recadero_core::store::AdminStore::disable(&service.store, &idle, &disabled).await.unwrap();
    for number in 0..500 {
        service.publish(&idle, &format!("e{number}"), 1).await;
    }
    for number in 0..4_000 {
        service.publish(&busy, &format!("e{number}"), 1).await;
        advance(if number == 0 { 2 * MINUTE } else { Duration::from_millis(20) }).await;
    }
    advance(Duration::from_secs(5)).await;
    assert_eq!(service.requests("a").len(), 4_000);
    assert_eq!(service.store.endpoint(&idle, &disabled).await.unwrap().unwrap().backlog_events, 500);
    let journal = service.store.journal_status(&[Partition::of(&busy, PARTITIONS)]).await.remove(0).unwrap();
    assert!(journal.last_gap.is_some_and(|gap| gap.records > 4_000), "{journal:?}");
    assert!(service.store.memory_usage().await.unwrap().used < 1 << 20);
}

#[tokio::test(start_paused = true)]
async fn a_slow_storage_holds_up_an_import_that_would_fill_the_memory_and_loses_no_record() {
    let mut policy = Policy { memory_max: Some(256 << 10), ..with_archive() };
    policy.limits.log_attempts = 1;
    let service = InProcessService::new(policy, |_| Reply::Status(200, Duration::from_millis(1)));
    let storage = storage::gated(Arc::new(InMemory::new()), Arc::new(Slow(Duration::from_secs(5))));
    let archive = archive(storage, Arc::new(service.store.clone()), service.clock.clone());
    let gate = archive.intake_gate();
    tokio::spawn(async move { archive.run(Some(&SoleOwner), &CancellationToken::new()).await });
    let workspace = service.create_workspace("w").await;
    service.create_endpoint(&workspace, "a", 1).await;
    let mut waits = 0;
    for number in 0..1_500 {
        waits += u32::from(gate.is_closed());
        gate.until_open().await;
        service.publish(&workspace, &format!("e{number}"), 1).await;
        advance(Duration::from_millis(20)).await;
    }
    advance(2 * MINUTE).await;
    assert!(waits > 0);
    assert_eq!(service.requests("a").len(), 1_500);
    let journal = service.store.journal_status(&[Partition::of(&workspace, PARTITIONS)]).await.remove(0).unwrap();
    assert_eq!((journal.bytes, journal.last_gap), (0, None));
}

#[tokio::test(start_paused = true)]
async fn a_full_store_writes_no_early_file_while_loans_can_pay() {
    for (events_max, early_files) in [(100, 0), (100_000, 1)] {
        let borrowing = ArchivePolicy { holds_backlogs: false, ..ArchivePolicy::default() };
        let mut policy =
            Policy { backlog_borrow: true, memory_max: Some(1 << 20), archive: Some(borrowing), ..Policy::default() };
        policy.limits.backlog_events = events_max;
        let time = ManualClock::default();
        let clock = Clock::new(time.clone());
        let store = Arc::new(MemoryStore::new(policy.clone(), PARTITIONS, clock.clone()));
        let fixture = StoreFixture::with_clock(store.clone(), time, policy).await;
        fixture.create_endpoint("ep_a", 1).await;
        for number in 0.. {
            let mut event = fixture.event("w", &format!("e{number}"), None).await;
            event.body = vec![b'1'; 1_000].into();
            fixture.append(&[event]).await;
            if store.memory_usage().await.unwrap().used > 850 << 10 {
                break;
            }
        }
        let objects = Arc::new(InMemory::new());
        let archive = archive(recadero_archive::Storage::of(objects.clone()), store, clock);
        tokio::spawn(async move { archive.run(Some(&SoleOwner), &CancellationToken::new()).await });
        for files in [early_files, 1] {
            fixture.advance(MINUTE / 2);
            advance(MINUTE / 2).await;
            assert_eq!(storage::objects(&*objects).await.len(), files, "with a limit of {events_max}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn erased_data_leaves_the_files_within_a_week_and_files_are_deleted_after_the_retention() {
    let time = ManualClock::default();
    let clock = Clock::new(time.clone());
    let store = Arc::new(MemoryStore::new(with_archive(), PARTITIONS, clock.clone()));
    let fixture = StoreFixture::with_clock(store.clone(), time, with_archive()).await;
    fixture.create_endpoint("ep_a", 1).await;
    fixture.publish(&["personal"]).await;
    let objects = Arc::new(InMemory::new());
    let archive = archive(recadero_archive::Storage::of(objects.clone()), store.clone(), clock);
    tokio::spawn(async move { archive.run(Some(&SoleOwner), &CancellationToken::new()).await });
    // The clocks jump, and housekeeping gets one round.
    let text_after = async |span: Duration| {
        fixture.advance(span);
        advance(11 * MINUTE).await;
        let files = storage::objects(&*objects).await;
        String::from_iter(
            files.iter().map(|(_, file)| String::from_utf8_lossy(&storage::blocks(file).unwrap()).into_owned()),
        )
    };
    assert!(text_after(DAY).await.contains("personal"));
    store.mark_erased(&ws("w"), &Erased::Workspace).await.unwrap();
    assert!(text_after(2 * DAY).await.contains("personal"), "files are not rewritten for each erasure");
    fixture.publish(&["later"]).await;
    let cleaned = text_after(5 * DAY).await;
    assert!(!cleaned.contains("personal") && cleaned.contains("later"));
    assert!(text_after(24 * DAY).await.contains("later"));
    assert_eq!(text_after(DAY + MINUTE).await, "");
}
