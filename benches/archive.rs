//! Measures lookups in thirty days of history, with 30 ms added to each request to the storage:
//!
//! ```text
//! cargo bench --features testing --bench archive
//! ```
//!
//! A request reads one partition, so the history is that of one: 16 workspaces, in the last minute of a day, when it has the
//! most files. Each lookup starts with empty caches. The files are in a temporary folder, and the store is in memory.

#![allow(clippy::unwrap_used, clippy::disallowed_methods, clippy::print_stdout)]

#[path = "../tests/it/rig/storage.rs"]
mod storage;

use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use async_trait::async_trait;
use object_store::local::LocalFileSystem;
use recadero::archive::{Archive, Exported, Parts, Selection};
use recadero::clock::{Clock, TimeSource};
use recadero::observe::telemetry::Telemetry;
use recadero::store::append::{Append, Appender, ReservedPermits};
use recadero::store::archive::{Archive as _, AttemptQuery};
use recadero::store::lease::{Claim, ClaimRequest, Commit, Token};
use recadero::store::memory::MemoryStore;
use recadero::store::records::{AttemptRow, Config, Workspace};
use recadero::store::{AdminStore, LeaseStore, QueryStore};
use recadero_core::attempts::attempt::Outcome;
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::events::event::Event;
use recadero_core::events::event_types::EventTypes;
use recadero_core::ids::{ContactHash, EndpointId, EventId, LaneId, WorkspaceId};
use recadero_core::settings::policy::{ArchivePolicy, Limits, Policy};

const SIZES: [u64; 2] = [50_000, 500_000];
const WORKSPACES: u64 = 16;
const LATENCY: Duration = Duration::from_millis(30);
const LOOKUPS: u64 = 15;

const MINUTE_MS: u64 = 60_000;
const DAY_MS: u64 = 1_440 * MINUTE_MS;
const START_MS: u64 = 20_000 * DAY_MS;
const END_MS: u64 = START_MS + 30 * DAY_MS - MINUTE_MS;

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
        let limits = Limits { log_attempts: 1, log_events: 0, log_payloads: 0, ..Limits::default() };
        let policy = Policy { archive: Some(ArchivePolicy::default()), limits, ..Policy::default() };
        Self { store: MemoryStore::new(policy, 1, Clock::new(SetTime(now_ms.clone()))), now_ms }
    }

    fn archive(&self, folder: &Path, latency: Duration) -> (Archive, Arc<Distance>) {
        let distance = Arc::new(Distance { latency, requests: AtomicU64::new(0) });
        let archive = Archive::new(Parts {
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

fn workspace(number: u64) -> WorkspaceId {
    WorkspaceId::trusted(format!("workspace-{}", number % WORKSPACES))
}

fn endpoint() -> EndpointId {
    EndpointId::trusted("ep_01j9z3k8m2n4p6q8r0s2t4v6w8")
}

fn event_id(number: u64) -> EventId {
    EventId::trusted(format!("{:032x}", u128::from(number + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835)))
}

/// Delivers events at an even pace, and writes the files. Returns the size of all payloads.
async fn fill(folder: &Path, events: u64) -> u64 {
    let installation = Installation::at(START_MS);
    let (store, (archive, _)) = (&installation.store, installation.archive(folder, Duration::ZERO));
    for number in 0..WORKSPACES {
        store
            .put_workspace(&workspace(number), &Workspace { plan: "advanced".to_owned(), ..Workspace::default() })
            .await
            .unwrap();
        store.put_endpoint(&workspace(number), &endpoint(), &Config::for_tests()).await.unwrap();
    }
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
        // The sample of a type, with 128 bytes that no compression shortens much.
        let description = &types.descriptions()[(number % 7) as usize];
        let noise: String = (0..4).map(|_| format!("{:032x}", rand::random::<u128>())).collect();
        let body = format!(r#"{{"text":"{noise}",{}"#, &description.sample.trim_start()[1..]);
        payload_bytes += body.len() as u64;
        let (id, event_type) = (event_id(number), description.event_type.clone());
        let contact = Some(ContactHash::of(&(number % 1_009).to_string()));
        let event =
            Event { id, event_type, workspace: workspace(number), contact, traceparent: None, body: body.into() };
        let append = Append::new(&event, &store.routing(&event.workspace).await.unwrap().into(), &plans);
        store.append(std::slice::from_ref(&append), ReservedPermits::NONE).await.unwrap();
        deliver(store, append.lanes[0].clone(), now_ms).await;
    }
    archive.flush().await.unwrap();
    payload_bytes
}

async fn deliver(store: &MemoryStore, lane: LaneId, now_ms: u64) {
    let claimed = store.claim(&[ClaimRequest::new(lane, Token(now_ms), None)]).await.unwrap();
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

/// Merges, reads and exports the files, in a process of its own for the sake of its memory.
async fn measure(folder: &Path, events: u64) {
    let installation = Installation::at(END_MS);
    let (archive, _) = installation.archive(folder, Duration::ZERO);
    while archive.clean(&|_| {}).await.unwrap().rewritten > 0 {}
    let inventory = archive.inventory().await.unwrap();
    println!("  {} files, {} bytes per event with its attempt", inventory.files, inventory.bytes / events);
    for name in ["an event by its id", "a page of a day"] {
        let mut runs = Vec::new();
        for run in 0..LOOKUPS {
            let (archive, distance) = installation.archive(folder, LATENCY);
            let number = run * (events - 1) / (LOOKUPS - 1);
            let start = Instant::now();
            if name == "an event by its id" {
                let found = archive.event(&workspace(number), &endpoint(), &event_id(number)).await.unwrap();
                assert!(found.event.is_some() && found.attempts.len() == 1);
            } else {
                let day_ms = START_MS + run * 29 / (LOOKUPS - 1) * DAY_MS;
                let query = AttemptQuery {
                    before: None,
                    period: day_ms..day_ms + DAY_MS,
                    event: None,
                    matches: &|_| true,
                    limit: 51,
                };
                assert_eq!(archive.attempts(&workspace(number), &endpoint(), &query).await.unwrap().rows.len(), 51);
            }
            runs.push((start.elapsed().as_millis(), distance.requests.load(Ordering::Relaxed)));
        }
        runs.sort_unstable();
        let ((median, requests), least, most) = (runs[runs.len() / 2], runs[0].0, runs[runs.len() - 1].0);
        println!("  {name}: {median} ms ({least} to {most}), {requests} requests");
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
    if let [_, step, folder, events] = &std::env::args().collect::<Vec<_>>()[..]
        && step == "measure"
    {
        return measure(Path::new(folder), events.parse().unwrap()).await;
    }
    for events in SIZES {
        let folder = tempfile::tempdir().unwrap();
        println!("{events} events of {} bytes", fill(folder.path(), events).await / events);
        let mut measuring = Command::new(std::env::current_exe().unwrap());
        assert!(measuring.arg("measure").arg(folder.path()).arg(events.to_string()).status().unwrap().success());
    }
}
