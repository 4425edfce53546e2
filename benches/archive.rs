//! Measures lookups in thirty days of history, with 30 ms added to each request to the storage:
//!
//! ```text
//! cargo bench --features testing --bench archive
//! ```
//!
//! A request reads one partition, so the history is that of one, in the last minute of a day, when it has the most files.
//! Each lookup starts with empty caches. The files are in a temporary folder, and the store is in memory.
//!
//! There are two histories: 16 workspaces with an endpoint each, and for the event log one workspace with 100 endpoints. The
//! last 50 events of that go to all of them, and the others to one. Numbers as arguments replace the sizes of both.

#![allow(clippy::unwrap_used, clippy::disallowed_methods, clippy::print_stdout)]

use recadero_core::store::short_forms::ShortAppend;
use recadero_core::store::short_forms::ShortForms;
#[path = "../tests/it/rig/storage.rs"]
mod storage;

use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use async_trait::async_trait;
use object_store::local::LocalFileSystem;
use recadero_archive::{Archive, Exported, Parts, Selection};
use recadero_core::attempts::attempt::Outcome;
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::events::event::Event;
use recadero_core::events::event_types::EventTypes;
use recadero_core::ids::{ContactHash, EndpointId, EventId, LaneId, WorkspaceId};
use recadero_core::observe::telemetry::Telemetry;
use recadero_core::process::clock::{Clock, TimeSource};
use recadero_core::routing::route::RoutingTable;
use recadero_core::settings::policy::{ArchivePolicy, Limits, Policy};
use recadero_core::store::append::{Append, ReservedPermits};
use recadero_core::store::archive::{Archive as _, AttemptQuery};
use recadero_core::store::event_log::EventQuery;
use recadero_core::store::lease::{Claim, ClaimRequest, Commit, Token};
use recadero_core::store::records::{AttemptRow, Config, Workspace};
use recadero_core::store::{AdminStore, LeaseStore, QueryStore};
use recadero_memory::store::MemoryStore;

const PAGE: usize = 50;
const CONTACTS: u64 = 1_009;
const FOLLOWERS: usize = 200;
const LATENCY: Duration = Duration::from_millis(30);
const LOOKUPS: u64 = 15;

const MINUTE_MS: u64 = 60_000;
const DAY_MS: u64 = 1_440 * MINUTE_MS;
const START_MS: u64 = 20_000 * DAY_MS;
const END_MS: u64 = START_MS + 30 * DAY_MS - MINUTE_MS;

/// Whose history it is.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Shape {
    name: &'static str,
    workspaces: u64,
    endpoints: usize,
    sizes: [u64; 2],
}

const SHARED: Shape = Shape { name: "shared", workspaces: 16, endpoints: 1, sizes: [50_000, 500_000] };
const LARGE: Shape = Shape { name: "large", workspaces: 1, endpoints: 100, sizes: [100_000, 1_000_000] };

struct SetTime(Arc<AtomicU64>);

impl TimeSource for SetTime {
    fn monotonic(&self) -> Duration {
        self.unix()
    }

    fn unix(&self) -> Duration {
        Duration::from_millis(self.0.load(Ordering::Relaxed))
    }
}

struct Distance {
    latency: Duration,
    requests: AtomicU64,
}

#[async_trait]
impl storage::Gate for Distance {
    async fn admits(&self) -> bool {
        self.requests.fetch_add(1, Ordering::Relaxed);
        if !self.latency.is_zero() {
            tokio::time::sleep(self.latency).await;
        }
        true
    }
}

struct Installation {
    now_ms: Arc<AtomicU64>,
    store: MemoryStore,
}

impl Installation {
    fn at(now_ms: u64) -> Self {
        let now_ms = Arc::new(AtomicU64::new(now_ms));
        let limits = Limits { endpoints: 100, log_attempts: 1, log_events: 0, log_payloads: 0, ..Limits::default() };
        let policy = Policy { archive: Some(ArchivePolicy::default()), limits, ..Policy::default() };
        Self { store: MemoryStore::new(policy, 1, Clock::new(SetTime(now_ms.clone()))), now_ms }
    }

    /// Creates the workspaces and their endpoints, and returns the routing of each.
    async fn set_up(&self, shape: Shape) -> Vec<RoutingTable> {
        let mut routings = Vec::new();
        for workspace in (0..shape.workspaces).map(|number| workspace(shape, number)) {
            let record = Workspace { plan: "advanced".to_owned(), ..Workspace::default() };
            self.store.put_workspace(&workspace, &record).await.unwrap();
            for number in 0..shape.endpoints {
                self.store.put_endpoint(&workspace, &endpoint(number), &Config::for_tests()).await.unwrap();
            }
            routings.push(self.store.routing(&workspace).await.unwrap().into());
        }
        routings
    }

    fn archive(&self, folder: &Path, latency: Duration) -> (Archive, Arc<Distance>) {
        let distance = Arc::new(Distance { latency, requests: AtomicU64::new(0) });
        let archive = Archive::new(Parts {
            event_types: EventTypes::new([]),
            plans: Policy::default().plans,
            storage: storage::gated(Arc::new(LocalFileSystem::new_with_prefix(folder).unwrap()), distance.clone()),
            store: Arc::new(self.store.clone()),
            partitions: 1,
            policy: ArchivePolicy::default(),
            limits: Limits::default(),
            cipher: None,
            clock: Clock::new(SetTime(self.now_ms.clone())),
            telemetry: Telemetry::default(),
            seed: rand::random(),
        });
        (archive, distance)
    }
}

fn workspace(shape: Shape, number: u64) -> WorkspaceId {
    WorkspaceId::trusted(format!("workspace-{}", number % shape.workspaces))
}

fn endpoint(number: usize) -> EndpointId {
    EndpointId::trusted(format!("ep_01j9z3k8m2n4p6q8r0s2t4v6{number:02}"))
}

fn contact(number: u64) -> ContactHash {
    ContactHash::of(&(number % CONTACTS).to_string())
}

/// The sample of a type, with 128 bytes that no compression shortens much.
fn event(shape: Shape, types: &EventTypes, number: u64) -> Event {
    let description = &types.descriptions()[(number % 7) as usize];
    let noise: String = (0..4).map(|_| format!("{:032x}", rand::random::<u128>())).collect();
    Event {
        id: event_id(number),
        event_type: description.event_type.clone(),
        workspace: workspace(shape, number),
        contact: Some(contact(number)),
        traceparent: None,
        body: format!(r#"{{"text":"{noise}",{}"#, &description.sample.trim_start()[1..]).into(),
    }
}

fn event_id(number: u64) -> EventId {
    EventId::trusted(format!("{:032x}", u128::from(number + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835)))
}

/// Delivers events at an even pace, and writes the files. Returns the size of all payloads.
async fn fill(folder: &Path, shape: Shape, events: u64) -> u64 {
    let installation = Installation::at(START_MS);
    let (store, (archive, _)) = (&installation.store, installation.archive(folder, Duration::ZERO));
    let routings = installation.set_up(shape).await;
    let (types, plans) = (EventTypes::new([]), Policy::default().plans);
    let (mut payload_bytes, mut minute) = (0, 0);
    for number in 0..events {
        let now_ms = START_MS + number * (END_MS - START_MS) / events;
        // Earlier files are merged anyway, so they can be fewer.
        if now_ms / MINUTE_MS >= minute + if now_ms + 65 * MINUTE_MS > END_MS { 1 } else { 10 } {
            archive.flush().await.unwrap();
            minute = now_ms / MINUTE_MS;
        }
        installation.now_ms.store(now_ms, Ordering::Relaxed);
        let event = event(shape, &types, number);
        payload_bytes += event.body.len() as u64;
        let mut append = Append::new(&event, &routings[(number % shape.workspaces) as usize], &plans);
        if number + (PAGE as u64) < events {
            append.lanes = vec![append.lanes.swap_remove(number as usize % shape.endpoints)];
        }
        store.append_plainly(std::slice::from_ref(&append), ReservedPermits::NONE).await.unwrap();
        for lane in append.lanes {
            deliver(store, lane, now_ms).await;
        }
    }
    archive.flush().await.unwrap();
    payload_bytes
}

async fn deliver(store: &MemoryStore, lane: LaneId, now_ms: u64) {
    let claimed = store.claim_uncached(&[ClaimRequest::new(lane, Token(now_ms), None)]).await.unwrap();
    let Claim::Leased(lease) = &claimed[0] else { panic!("{claimed:?}") };
    let row = AttemptRow {
        event_id: lease.event.id.clone(),
        event_type: lease.event.event_type.clone(),
        contact: lease.event.contact,
        attempt: 1,
        duration_ms: rand::random_range(20..400),
        outcome: Outcome::Delivered,
        status: Some(200),
        excerpt: r#"{"ok":true}"#.to_owned(),
        detail: String::new(),
        remarks: Vec::new(),
        response_headers: String::new(),
        reconnected: false,
        connect_times: Default::default(),
        signed_ms: now_ms,
        signed_by: Default::default(),
        batch: None,
        resend: false,
        config_version: 1,
        kept_whole: false,
        applied: None,
    };
    store.commit(&[Commit { wants_next: false, ..Commit::of(lease, row, AfterFailure::Drop) }]).await.unwrap();
}

/// Runs a lookup several times, each with empty caches.
async fn time(installation: &Installation, folder: &Path, name: &str, look_up: impl AsyncFn(&Archive, u64)) {
    let mut runs = Vec::new();
    for run in 0..LOOKUPS {
        let (archive, distance) = installation.archive(folder, LATENCY);
        let start = Instant::now();
        look_up(&archive, run).await;
        runs.push((start.elapsed().as_millis(), distance.requests.load(Ordering::Relaxed)));
    }
    runs.sort_unstable();
    let ((median, requests), least, most) = (runs[runs.len() / 2], runs[0].0, runs[runs.len() - 1].0);
    println!("  {name}: {median} ms ({least} to {most}), {requests} requests");
}

async fn measure_endpoints(installation: &Installation, folder: &Path, events: u64) {
    let number_of = |run| run * (events - 1) / (LOOKUPS - 1);
    time(installation, folder, "an event by its id", async |archive, run| {
        let number = number_of(run);
        let found = archive.event(&workspace(SHARED, number), &endpoint(0), &event_id(number)).await.unwrap();
        assert!(found.event.is_some() && found.attempts.len() == 1);
    })
    .await;
    time(installation, folder, "a page of a day", async |archive, run| {
        let day_ms = START_MS + run * 29 / (LOOKUPS - 1) * DAY_MS;
        let period = day_ms..day_ms + DAY_MS;
        let query =
            AttemptQuery { before: None, period, event: None, index: None, matches: &|_| true, limit: PAGE + 1 };
        let found = archive.attempts(&workspace(SHARED, number_of(run)), &endpoint(0), &query).await.unwrap();
        assert_eq!(found.rows.len(), PAGE + 1);
    })
    .await;
}

async fn measure_event_log(installation: &Installation, folder: &Path, events: u64) {
    let (workspace, first_page) = (workspace(LARGE, 0), EventQuery { limit: PAGE, ..EventQuery::default() });
    let list = async |archive: &Archive, query: &EventQuery| {
        let page = archive.logged_events(&workspace, query).await.unwrap();
        let has_states = page.events.iter().flat_map(|event| &event.deliveries).all(|it| it.state.is_some());
        assert!(has_states && !page.has_stopped_early, "{page:?}");
        page
    };
    time(installation, folder, "the first page of events", async |archive, _| {
        let page = list(archive, &first_page).await;
        assert!(page.events.len() == PAGE && page.events.iter().all(|event| event.has_more_deliveries));
    })
    .await;
    time(installation, folder, "the events of a contact", async |archive, run| {
        let page = list(archive, &EventQuery { contact: Some(contact(run)), ..first_page.clone() }).await;
        assert_eq!(page.events.len(), PAGE.min((events - run).div_ceil(CONTACTS) as usize));
    })
    .await;
    time(installation, folder, "an event with 100 deliveries", async |archive, run| {
        let found = archive.logged_event(&workspace, &event_id(events - 1 - run)).await.unwrap();
        assert_eq!(found.unwrap().deliveries.len(), LARGE.endpoints);
    })
    .await;

    let (archive, distance) = installation.archive(folder, LATENCY);
    let mut following = EventQuery { is_ascending: true, since_ms: Some(END_MS), ..first_page.clone() };
    following.cursor = list(&archive, &following).await.next;
    let routing = installation.set_up(LARGE).await.remove(0);
    let append = Append::new(&event(LARGE, &EventTypes::new([]), events), &routing, &Policy::default().plans);
    installation.store.append_plainly(&[append], ReservedPermits::NONE).await.unwrap();
    time(installation, folder, "the first page, with an event in the journal", async |archive, _| {
        assert_eq!(list(archive, &first_page).await.events[0].event.id, event_id(events));
    })
    .await;
    distance.requests.store(0, Ordering::Relaxed);
    let start = Instant::now();
    for _ in 0..FOLLOWERS {
        assert_eq!(list(&archive, &following).await.events.len(), 1);
    }
    let requests = distance.requests.load(Ordering::Relaxed);
    println!("  {FOLLOWERS} followers get that event: {} ms, {requests} requests", start.elapsed().as_millis());
}

/// Merges, reads and exports the files, in a process of its own for the sake of its memory.
async fn measure(folder: &Path, shape: Shape, events: u64) {
    let installation = Installation::at(END_MS);
    let (archive, _) = installation.archive(folder, Duration::ZERO);
    // This process has another store than the one that wrote the files.
    archive.take_over().await.unwrap();
    while archive.clean(&|_| {}).await.unwrap().rewritten > 0 {}
    let inventory = archive.inventory().await.unwrap();
    println!("  {} files, {} bytes per event with its attempt", inventory.files, inventory.bytes / events);
    if shape == SHARED {
        measure_endpoints(&installation, folder, events).await;
    } else {
        measure_event_log(&installation, folder, events).await;
    }
    let mut exported = 0;
    let mut sink = |record: Exported<'_>| {
        exported += u64::from(matches!(record, Exported::Event { .. }));
        Ok(())
    };
    archive.export(&Selection { period: 0..u64::MAX, workspace: None }, &mut sink).await.unwrap();
    assert_eq!(exported, events);
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap();
    println!("  peak memory of merges, lookups and the export: {}", peak.trim());
}

#[tokio::main(flavor = "current_thread")]
async fn main() {
    let arguments: Vec<_> = std::env::args().collect();
    if let [_, step, folder, name, events] = &arguments[..]
        && step == "measure"
    {
        let shape = if name == SHARED.name { SHARED } else { LARGE };
        return measure(Path::new(folder), shape, events.parse().unwrap()).await;
    }
    let sizes: Vec<u64> = arguments.iter().filter_map(|argument| argument.parse().ok()).collect();
    for shape in [SHARED, LARGE] {
        for &events in if sizes.is_empty() { &shape.sizes[..] } else { &sizes } {
            let folder = tempfile::tempdir().unwrap();
            let bytes = fill(folder.path(), shape, events).await / events;
            println!("{events} events of {bytes} bytes, {} workspaces", shape.workspaces);
            let mut measuring = Command::new(std::env::current_exe().unwrap());
            measuring.arg("measure").arg(folder.path()).arg(shape.name).arg(events.to_string());
            assert!(measuring.status().unwrap().success());
        }
    }
}
