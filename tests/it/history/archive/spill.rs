//! Backlogs that continue in the archive, with the real feed on each store.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use object_store::memory::InMemory;
use recadero_archive::{Archive, Storage};
use recadero_core::ids::ContactHash;
use recadero_core::process::clock::Clock;
use recadero_core::reporting::notice::WarningCause;
use recadero_core::settings::policy::{ArchivePolicy, Policy};
use recadero_core::store::journal::Erased;
use recadero_core::store::records::Config;
use recadero_core::store::restore::restore;
use recadero_core::store::{AdminStore, AppendStore, QueryStore};
use tokio_util::sync::{CancellationToken, DropGuard};

use super::on_virtual_time::{SoleOwner, archive_under};
use crate::in_process_service::{self, InProcessService, Reply, advance};
use crate::rig::storage::{self, Gate};
use crate::rig::{TIMEOUT, until};
use crate::store::backends::{Open, PARTITIONS, open_memory, open_redis};
use crate::store::store_fixture::{MINUTE, StoreFixture, ep, partition_of, ws};

const DAY: Duration = Duration::from_hours(24);

/// The limit of a backlog in the store.
const EVENTS_MAX: u64 = 40;

fn policy() -> Policy {
    let mut policy = Policy { archive: Some(ArchivePolicy::default()), ..Policy::default() };
    policy.limits.backlog_events = EVENTS_MAX;
    policy
}

#[derive(Default)]
struct Outage {
    is_on: AtomicBool,
    requests: AtomicUsize,
}

#[async_trait]
impl Gate for Outage {
    async fn admits(&self) -> bool {
        self.requests.fetch_add(1, Ordering::SeqCst);
        !self.is_on.load(Ordering::SeqCst)
    }
}

/// An endpoint with one lane, whose events the test delivers itself.
struct Spilling {
    fixture: StoreFixture,
    storage: Storage,
    outage: Arc<Outage>,
}

impl Spilling {
    async fn open(open: &Open) -> Self {
        let fixture = StoreFixture::open_with(open, policy()).await;
        fixture.create_endpoint("ep_a", 1).await;
        let outage = Arc::<Outage>::default();
        Self { fixture, storage: storage::gated(Arc::new(InMemory::new()), outage.clone()), outage }
    }

    /// The archive of a new process.
    fn archive(&self) -> Archive {
        let StoreFixture { store, clock, policy, .. } = &self.fixture;
        archive_under(policy, PARTITIONS, self.storage.clone(), store.clone(), Clock::new(clock.clone()))
    }

    /// Runs a feed until the result is dropped.
    fn feed(&self) -> DropGuard {
        let (archive, stop) = (self.archive(), CancellationToken::new());
        let work = async move { archive.run(Some(&SoleOwner), &CancellationToken::new()).await };
        tokio::spawn(stop.clone().run_until_cancelled_owned(work));
        stop.drop_guard()
    }

    /// An event's contact is its number modulo 5.
    async fn publish(&self, numbers: Range<u64>) {
        for number in numbers {
            self.fixture.publish_for_contact(&format!("e{number}"), number % 5).await;
            self.fixture.advance(Duration::from_millis(number % 2));
        }
        self.fixture.advance(Duration::from_secs(1));
    }

    async fn file(&self, numbers: Range<u64>) {
        self.publish(numbers).await;
        self.archive().flush().await.unwrap();
    }

    async fn in_lanes(&self) -> u64 {
        let endpoint = self.fixture.endpoint("ep_a").await;
        endpoint.backlog_events - endpoint.spill.map_or(0, |spill| spill.events)
    }

    async fn deliver(&self) -> Vec<u64> {
        self.fixture.deliver_all().await.iter().map(|id| id[1..].parse().unwrap()).collect()
    }

    /// Delivers until the spill has ended.
    async fn drain(&self) -> Vec<u64> {
        let mut numbers = Vec::new();
        until("the backlog is delivered", TIMEOUT, async || {
            numbers.extend(self.deliver().await);
            // A gentle start has pauses.
            self.fixture.advance(Duration::from_secs(5));
            let endpoint = self.fixture.endpoint("ep_a").await;
            endpoint.backlog_events == 0 && endpoint.spill.is_none()
        })
        .await;
        numbers
    }

    async fn lost(&self) -> u64 {
        self.fixture.endpoint("ep_a").await.loss.map_or(0, |loss| loss.events)
    }
}

async fn a_backlog_beyond_its_limit_returns_once_and_in_order_through_two_feeds(open: &Open) {
    let it = Spilling::open(open).await;
    it.file(0..100).await;
    it.file(100..200).await;
    it.publish(200..260).await;
    assert_eq!(it.fixture.endpoint("ep_a").await.backlog_events, 260);
    assert!(it.in_lanes().await <= EVENTS_MAX + 1);
    let _feeds = (it.feed(), it.feed());
    assert_eq!(it.drain().await, Vec::from_iter(0..260));
    it.publish(260..262).await;
    assert_eq!((it.deliver().await, it.lost().await), (vec![260, 261], 0));
}

async fn the_events_of_29_days_leave_the_store_and_arrive_after_enable(open: &Open) {
    let it = Spilling::open(open).await;
    it.fixture.disable("ep_a").await;
    for day in 0..29 {
        it.file(5 * day..5 * day + 5).await;
        it.fixture.advance(DAY);
        it.fixture.run_maintenance().await;
    }
    let feed = it.feed();
    until("the lanes keep only their reserve", TIMEOUT, async || it.in_lanes().await == EVENTS_MAX / 2).await;
    drop(feed);
    it.fixture.enable("ep_a").await;
    let _feed = it.feed();
    assert_eq!(it.drain().await, Vec::from_iter(0..145));
}

async fn the_lanes_shrink_past_a_gap_without_events_but_keep_those_of_another(open: &Open) {
    let it = Spilling::open(open).await;
    let journal = it.fixture.store.journal().unwrap();
    it.fixture.disable("ep_a").await;
    it.file(0..24).await;
    it.publish(24..27).await;
    journal.cut_journal(partition_of("w"), 0).await.unwrap();
    it.file(27..35).await;
    journal.add_gap_since(it.fixture.now_ms()).await.unwrap();
    it.fixture.advance(MINUTE);
    it.file(35..60).await;
    let feed = it.feed();
    until("the lanes end with the events of the cut", TIMEOUT, async || it.in_lanes().await == 27).await;
    drop(feed);
    it.fixture.enable("ep_a").await;
    let _feed = it.feed();
    assert_eq!(it.drain().await, Vec::from_iter(0..60));
}

async fn an_erased_contact_does_not_return_and_counts_as_no_loss(open: &Open) {
    for is_cleaned in [false, true] {
        let it = Spilling::open(open).await;
        it.file(0..100).await;
        it.publish(100..130).await;
        let in_lanes = it.deliver().await.len() as u64;
        let erased = Erased::Events { key: 7, contact: ContactHash(3).keyed(7) };
        it.fixture.store.mark_erased(&ws("w"), &erased).await.unwrap();
        it.fixture.advance(Duration::from_secs(1));
        if is_cleaned {
            // The writer leaves out what is erased.
            it.archive().flush().await.unwrap();
        }
        it.publish(130..135).await;
        let _feed = it.feed();
        assert_eq!(it.drain().await, Vec::from_iter((in_lanes..135).filter(|it| it % 5 != 3 || *it >= 130)));
        assert_eq!(it.lost().await, 0);
    }
}

async fn the_events_of_a_cut_journal_are_counted_as_lost_and_the_others_arrive(open: &Open) {
    let it = Spilling::open(open).await;
    it.file(0..80).await;
    it.publish(80..110).await;
    it.fixture.store.journal().unwrap().cut_journal(partition_of("w"), 0).await.unwrap();
    it.fixture.advance(Duration::from_secs(1));
    it.publish(110..120).await;
    let _feed = it.feed();
    assert_eq!(it.drain().await, Vec::from_iter((0..80).chain(110..120)));
    let lost = it.fixture.report("ep_a").await.missing.lost.unwrap();
    assert_eq!((lost.loss.events, lost.is_archived), (30, false));
}

async fn events_wait_for_a_storage_that_is_away(open: &Open) {
    let it = Spilling::open(open).await;
    it.file(0..80).await;
    it.publish(80..100).await;
    it.outage.is_on.store(true, Ordering::SeqCst);
    let _feed = it.feed();
    let in_lanes = it.deliver().await.len() as u64;
    it.fixture.advance(10 * MINUTE);
    advance(Duration::from_secs(3)).await;
    assert_eq!((it.in_lanes().await, it.lost().await), (0, 0));
    it.outage.is_on.store(false, Ordering::SeqCst);
    assert_eq!(it.drain().await, Vec::from_iter(in_lanes..100));
}

async fn events_in_the_journal_need_no_storage(open: &Open) {
    let it = Spilling::open(open).await;
    it.outage.is_on.store(true, Ordering::SeqCst);
    it.publish(0..100).await;
    let _feed = it.feed();
    assert_eq!(it.drain().await, Vec::from_iter(0..100));
}

async fn events_that_the_archive_has_expired_are_counted_and_later_ones_arrive(open: &Open) {
    let it = Spilling::open(open).await;
    it.file(0..80).await;
    let in_lanes = it.deliver().await.len() as u64;
    it.fixture.advance(31 * DAY);
    it.file(80..90).await;
    let _feed = it.feed();
    assert_eq!(it.drain().await, Vec::from_iter(80..90));
    assert_eq!(it.lost().await, 80 - in_lanes);
}

async fn a_restoration_delays_neither_the_warning_nor_the_count_of_what_expires_in_the_archive(open: &Open) {
    let it = Spilling::open(open).await;
    it.fixture.fail_times("ep_a", 1).await;
    it.fixture.disable("ep_a").await;
    it.file(0..100).await;
    it.fixture.advance(20 * DAY);
    assert_eq!(restore(&*it.fixture.store, &ws("w"), &ep("ep_a"), MINUTE).await.unwrap().events, 1);
    it.fixture.advance(9 * DAY + MINUTE);
    it.fixture.run_maintenance().await;
    assert!(it.fixture.notices().await.iter().any(|it| it.notice.cause == Some(WarningCause::Aging)));
    it.fixture.advance(DAY);
    let (in_lanes, _feed) = (it.in_lanes().await, it.feed());
    until("they count as lost", TIMEOUT, async || it.lost().await == 101 - in_lanes).await;
    assert_eq!(it.fixture.endpoint("ep_a").await.backlog_events, in_lanes);
}

async fn a_dropped_event_that_has_outlasted_the_archive_is_not_offered_for_a_replay(open: &Open) {
    let it = Spilling::open(open).await;
    it.fixture.fail_times("ep_a", 1).await;
    it.archive().flush().await.unwrap();
    // The first round takes a long time for a jump of the clock.
    for span in [30 * DAY, DAY] {
        it.fixture.advance(span);
        it.fixture.run_maintenance().await;
    }
    let lost = it.fixture.report("ep_a").await.missing.lost.unwrap();
    assert_eq!((lost.loss.events, lost.is_archived), (1, false));
}

macro_rules! on_both_stores {
    ($($test:ident),+ $(,)?) => {
        mod on_memory {
            $(#[tokio::test(start_paused = true)]
            async fn $test() {
                super::$test(&super::open_memory).await;
            })+
        }

        mod on_redis {
            $(#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
            #[tokio::test]
            async fn $test() {
                super::$test(&super::open_redis).await;
            })+
        }
    };
}

on_both_stores!(
    a_dropped_event_that_has_outlasted_the_archive_is_not_offered_for_a_replay,
    a_backlog_beyond_its_limit_returns_once_and_in_order_through_two_feeds,
    the_events_of_29_days_leave_the_store_and_arrive_after_enable,
    the_lanes_shrink_past_a_gap_without_events_but_keep_those_of_another,
    an_erased_contact_does_not_return_and_counts_as_no_loss,
    the_events_of_a_cut_journal_are_counted_as_lost_and_the_others_arrive,
    events_wait_for_a_storage_that_is_away,
    events_in_the_journal_need_no_storage,
    events_that_the_archive_has_expired_are_counted_and_later_ones_arrive,
    a_restoration_delays_neither_the_warning_nor_the_count_of_what_expires_in_the_archive,
);

#[tokio::test(start_paused = true)]
async fn a_disabled_endpoint_that_has_its_reserve_causes_no_requests_to_the_storage() {
    let mut requests = Vec::new();
    for events in [10, 200] {
        let it = Spilling::open(&open_memory).await;
        it.fixture.disable("ep_a").await;
        it.file(0..events).await;
        let _feed = it.feed();
        advance(MINUTE).await;
        it.outage.requests.store(0, Ordering::SeqCst);
        advance(10 * MINUTE).await;
        requests.push(it.outage.requests.load(Ordering::SeqCst));
    }
    assert_eq!(requests[0], requests[1]);
}

#[tokio::test(start_paused = true)]
async fn an_import_that_exceeds_the_memory_arrives_in_each_contacts_order_through_a_change_of_lanes() {
    const EVENTS: usize = 4_000;
    let mut policy = Policy { memory_max: Some(256 << 10), ..policy() };
    (policy.limits.backlog_events, policy.limits.log_attempts, policy.limits.log_events) = (100_000, 1, 1);
    policy.limits.dedupe_window = Duration::from_secs(10);
    let service = InProcessService::new(policy.clone(), |_| Reply::Status(200, Duration::from_millis(100)));
    let (store, storage) = (Arc::new(service.store.clone()), Storage::of(Arc::new(InMemory::new())));
    let archive = archive_under(&policy, in_process_service::PARTITIONS, storage, store, service.clock.clone());
    tokio::spawn(async move { archive.run(Some(&SoleOwner), &CancellationToken::new()).await });
    let workspace = service.create_workspace("w").await;
    service.create_endpoint(&workspace, "a", 1).await;
    for number in 0..EVENTS {
        service.publish(&workspace, &format!("e{number}"), number as u64 % 50).await;
        advance(Duration::from_millis(20)).await;
    }
    let endpoint = service.store.endpoint(&workspace, &ep("ep_a")).await.unwrap().unwrap();
    assert!(endpoint.spill.is_some_and(|spill| spill.events > 1_000), "{endpoint:?}");
    assert!(service.store.memory_usage().await.unwrap().used < 256 << 10);
    let config = Config { lanes: 16, version: 2, ..Config::clone(&endpoint.config) };
    service.store.put_endpoint(&workspace, &endpoint.id, &config).await.unwrap();
    advance(2 * MINUTE).await;

    let requests = service.requests("a");
    let mut numbers: Vec<usize> = requests.iter().map(|request| request.event[1..].parse().unwrap()).collect();
    numbers.sort_by_key(|number| number % 50);
    assert_eq!(numbers, Vec::from_iter((0..50).flat_map(|contact| (contact..EVENTS).step_by(50))));
}
