//! How many requests the storage gets, in one partition and on virtual time.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use object_store::ObjectStoreExt;
use object_store::memory::InMemory;
use recadero_archive::{Archive, Parts};
use recadero_core::events::event_types::EventTypes;
use recadero_core::ids::ContactHash;
use recadero_core::process::clock::Clock;
use recadero_core::settings::policy::ArchivePolicy;
use recadero_core::settings::policy::Policy;
use recadero_core::store::append::{Append, Part};
use recadero_core::store::archive::Archive as _;
use recadero_core::store::event_log::EventQuery;
use recadero_core::store::journal::Erased;
use recadero_core::store::replays::{Replay, ReplayFilter};
use recadero_delivery::replays::Replays;
use recadero_memory::store::MemoryStore;
use tokio_util::sync::CancellationToken;

use super::on_virtual_time::{SoleOwner, with_archive};
use crate::fixtures::endpoint_config;
use crate::in_process_service::advance;
use crate::rig::storage::{self, Gate};
use crate::store::backends::ManualClock;
use crate::store::contract::replays::new_replay;
use crate::store::store_fixture::{MINUTE, SECOND, StoreFixture, contact, ep, ev, lane, ws};

struct Counter(AtomicUsize);

#[async_trait]
impl Gate for Counter {
    async fn admits(&self) -> bool {
        self.0.fetch_add(1, Ordering::SeqCst);
        true
    }
}

/// A store with the endpoint `w/ep_a`, and its archive.
struct Counted {
    fixture: StoreFixture,
    clock: Clock,
    objects: Arc<InMemory>,
    requests: Arc<Counter>,
    stop: CancellationToken,
}

impl Counted {
    async fn new() -> Self {
        let time = ManualClock::default();
        let clock = Clock::new(time.clone());
        let store = Arc::new(MemoryStore::new(with_archive(), 1, clock.clone()));
        let fixture = StoreFixture::with_clock(store, time, with_archive()).await;
        fixture.create_endpoint("ep_a", 1).await;
        Self {
            fixture,
            clock,
            objects: Arc::default(),
            requests: Arc::new(Counter(0.into())),
            stop: CancellationToken::new(),
        }
    }

    /// The archive of a new process, which has cached nothing.
    fn archive(&self) -> Archive {
        Archive::new(Parts {
            event_types: EventTypes::new([]),
            plans: Policy::default().plans,
            storage: storage::gated(self.objects.clone(), self.requests.clone()),
            store: self.fixture.store.clone(),
            partitions: 1,
            policy: ArchivePolicy::default(),
            limits: with_archive().limits,
            cipher: None,
            clock: self.clock.clone(),
            telemetry: Default::default(),
            seed: self.fixture.now_ms() << 16,
        })
    }

    fn restart(&mut self) {
        std::mem::take(&mut self.stop).cancel();
        let (archive, stop) = (self.archive(), self.stop.clone());
        tokio::spawn(async move { archive.run(Some(&SoleOwner), &stop).await });
    }

    async fn pass(&self, span: Duration) {
        self.fixture.advance(span);
        advance(span).await;
    }

    async fn erase(&self, contact: u64) {
        let subject = Erased::Events { key: 7, contact: ContactHash(contact).keyed(7) };
        self.fixture.store.mark_erased(&ws("w"), &subject).await.unwrap();
    }

    async fn deliver(&self) -> usize {
        self.fixture.deliver_from(self.fixture.lease(&lane("ep_a")).await).await.len()
    }

    fn take_requests(&self) -> usize {
        self.requests.0.swap(0, Ordering::SeqCst)
    }
}

/// The requests of each day. Each minute has an event of the next workspace, and another workspace erases a contact at noon.
async fn requests_per_day(workspaces: u64, days: u64) -> Vec<usize> {
    let mut it = Counted::new().await;
    for name in (0..workspaces).map(|number| format!("w{number}")) {
        it.fixture.set_plan(&name, "advanced").await;
        it.fixture.store.put_endpoint(&ws(&name), &ep(&format!("ep_{name}")), &endpoint_config(1, 1)).await.unwrap();
    }
    let mut requests = Vec::new();
    for day in 0..days {
        it.restart();
        for minute in 1_440 * day..1_440 * (day + 1) {
            let event =
                it.fixture.event(&format!("w{}", minute % workspaces), &format!("e{minute}"), contact(minute)).await;
            it.fixture.append(&[event]).await;
            if minute % 1_440 == 720 {
                it.erase(day).await;
            }
            it.pass(MINUTE).await;
        }
        requests.push(it.take_requests());
    }
    it.stop.cancel();
    println!("requests per day with {workspaces} workspaces: {requests:?}");
    requests
}

#[tokio::test(start_paused = true)]
async fn the_requests_of_a_day_grow_neither_with_workspaces_nor_with_days() {
    // docs/operations/sizing.md has this number for 64 partitions.
    const EXPECTED: usize = 6_000;
    for workspaces in [100, 1_000] {
        for requests in requests_per_day(workspaces, 3).await {
            assert!(requests.abs_diff(EXPECTED) < EXPECTED / 25, "{requests} with {workspaces} workspaces");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn an_erasure_per_second_makes_a_few_files_per_minute() {
    let mut it = Counted::new().await;
    it.restart();
    for second in 0..120 {
        it.erase(second).await;
        it.pass(SECOND).await;
    }
    let files = storage::objects(&*it.objects).await.iter().filter(|(name, _)| name.ends_with(".rca")).count();
    assert!((2..=13).contains(&files), "{files} files");
}

#[tokio::test(start_paused = true)]
async fn a_replay_reads_nothing_while_its_endpoint_has_no_room() {
    let it = Counted::new().await;
    for number in 0..155 {
        let mut body = vec![0; 256 << 10];
        rand::fill(&mut body[..4 << 10]);
        it.fixture
            .append(&[Append { body: body.into(), ..it.fixture.event("w", &format!("e{number}"), None).await }])
            .await;
    }
    it.deliver().await;
    it.archive().flush().await.unwrap();
    let replay = Replay { filter: ReplayFilter { archive: true, ..ReplayFilter::default() }, ..new_replay(1) };
    it.fixture.store.put_replay(&ws("w"), &ep("ep_a"), &replay).await.unwrap();
    // Events that are about to expire wait for nothing but the limit on the backlog's size, which has room for 128.
    it.fixture.advance(ArchivePolicy::default().retention - 3 * MINUTE);
    let replays = Replays {
        store: it.fixture.store.clone(),
        archive: Some(Arc::new(it.archive())),
        owner: Arc::new(SoleOwner),
        partitions: 1,
        limits: with_archive().limits,
        clock: it.clock.clone(),
        telemetry: Default::default(),
    };
    tokio::spawn(replays.run(CancellationToken::new()));
    it.pass(10 * SECOND).await;
    it.take_requests();
    it.pass(10 * SECOND).await;
    assert_eq!(it.take_requests(), 0);
    let queued = it.deliver().await;
    assert!((64..=128).contains(&queued), "{queued}");
    it.pass(2 * SECOND).await;
    assert_eq!(queued + it.deliver().await, 155);
}

#[tokio::test(start_paused = true)]
async fn a_burst_is_counted_by_its_events_and_not_by_its_pace() {
    let it = Counted::new().await;
    let ids = Vec::from_iter((0..24_000).map(|number| format!("e{number}")));
    it.fixture.publish(&Vec::from_iter(ids.iter().map(String::as_str))).await;
    // Events that still wait are not counted.
    assert_eq!(it.deliver().await, 24_000);
    it.archive().flush().await.unwrap();
    it.fixture.advance(60 * MINUTE);
    let count = it.archive().count_replay(&ws("w"), &ep("ep_a"), &ReplayFilter::default()).await.unwrap().events;
    assert!(count.abs_diff(24_000) < 500, "{count}");
}

#[tokio::test(start_paused = true)]
async fn merges_go_on_around_a_damaged_file_and_keep_what_it_hides() {
    let mut it = Counted::new().await;
    for number in 0..4 {
        it.fixture.publish_for_contact(&format!("e{number}"), number).await;
        if number == 2 {
            it.erase(0).await;
        }
        it.archive().flush().await.unwrap();
        it.fixture.advance(MINUTE);
    }
    let mut damaged = storage::objects(&*it.objects).await;
    damaged.retain(|(name, _)| name.contains("-snx"));
    for (name, content) in &damaged {
        it.objects.put(&name.as_str().into(), content[1..].to_vec().into()).await.unwrap();
    }
    it.restart();
    it.pass(120 * MINUTE).await;
    assert_eq!(storage::objects(&*it.objects).await.len(), damaged.len() + 1);

    for (name, content) in damaged {
        it.objects.put(&name.into(), content.into()).await.unwrap();
    }
    for number in 0..4 {
        let found = it.archive().event(&ws("w"), &ep("ep_a"), &ev(&format!("e{number}"))).await.unwrap();
        assert_eq!(found.event.is_some(), number > 0, "e{number}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_page_has_the_deliveries_of_an_event_whose_parts_are_in_two_files() {
    let it = Counted::new().await;
    it.fixture.create_endpoint("ep_b", 1).await;
    let event = it.fixture.event("w", "e", None).await;
    let first = Part { after: None, until: Some(ep("ep_a")) };
    let second = Part { after: Some(ep("ep_a")), until: None };
    for (part, endpoint) in [(first, "ep_a"), (second, "ep_b")] {
        it.fixture.append(&[Append { part, lanes: vec![lane(endpoint)], ..event.clone() }]).await;
        it.archive().flush().await.unwrap();
        it.fixture.advance(SECOND);
    }
    let page = it.archive().logged_events(&ws("w"), &EventQuery::default()).await.unwrap();
    assert_eq!(Vec::from_iter(page.events[0].deliveries.iter().map(|it| it.endpoint.as_str())), ["ep_a", "ep_b"]);
}
