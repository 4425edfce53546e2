//! The archive: the history of events and attempts in object storage.
//!
//! ```text
//!  journal ──writer──▶ a file per minute ──housekeeping──▶ per hour ──▶ per day ──▶ deleted
//!  (store)                    └───────────────────┬────────────┴───────────┘
//!                                     queries, replays and the export
//! ```
//!
//! - A file is an immutable, sorted `table` of `entries`. Its name says what it covers, so the listing of a partition's
//!   folder is the whole catalogue (`files`).
//! - Each entry has the *position* of its record in its key. Two files can have the same entry, and every reader merges
//!   files by key. Writers therefore need no lock: a crash or a second writer leaves at worst a duplicate.
//! - Requests also read the `tail`: the records that still wait in the journal, as the entries that they will become.
//! - A file is deleted only by whoever has merged it into another one, or after its retention.
//! - Files follow each other without a hole, so a reader knows when one is missing (`coverage`).
//! - Every reader applies the `privacy` of a workspace, whether or not the files have been cleaned yet.
//! - Nothing is read, written or deleted unless the archive has the `identity` that the store remembers.
//! - Readers and merges skip a file with `damage`. Erasures are `notes`, which are stored twice.
//!
//! `docs/design.md#archive` has the reasons.

#![warn(clippy::print_stdout, clippy::print_stderr)]

mod coverage;
mod damage;
mod due;
mod entries;
mod error;
mod event_log;
mod export;
mod files;
mod housekeeping;
mod identity;
mod listing;
mod notes;
mod privacy;
mod queries;
mod refills;
mod replays;
mod states;
mod storage;
mod table;
mod tail;
mod view;
mod writer;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use recadero_core::events::event_types::{EventTypes, PlansByType};
use recadero_core::flow::gate::Gate;
use recadero_core::flow::keyed_permits::KeyedPermits;
use recadero_core::ids::{EndpointId, Partition, WorkspaceId};
use recadero_core::observe::telemetry::{ArchiveWork, Telemetry, TelemetryEvent};
use recadero_core::process::clock::Clock;
use recadero_core::settings::policy::{ArchivePolicy, Limits, Plans};
use recadero_core::store::archive::BlockCipher;
use recadero_core::store::journal::{JournalStatus, JournalStore};
pub use recadero_core::store::membership::Owner;
use recadero_core::store::{self, Store};
use tokio_util::sync::CancellationToken;

use self::damage::DamagedFiles;
use self::error::Result;
pub use self::error::{Error, Refusal};
pub use self::export::{Exported, Selection};
pub use self::housekeeping::{Cleaned, Inventory};
use self::identity::LastCheck;
use self::listing::Listings;
use self::notes::KnownErasures;
pub use self::storage::{DeletedVersion, Location, Storage};
use self::table::Cache;
use self::tail::Tails;

/// The number of requests that read the archive at the same time, and a workspace's share of them.
const READS_MAX: usize = 8;
const READS_PER_WORKSPACE_MAX: usize = 2;

/// The same for the readers of event logs, which leave those permits to people.
const FOLLOWS_MAX: usize = 16;
const FOLLOWS_PER_WORKSPACE_MAX: usize = 2;

/// The pause between two reports of the archive's state, and the time limit of the checks for one.
const WATCH_EVERY: Duration = Duration::from_secs(3);
const WATCH_TIME_MAX: Duration = Duration::from_secs(30);

/// What an archive is made of.
pub struct Parts {
    pub storage: Storage,
    pub store: Arc<dyn Store>,
    pub partitions: u16,
    pub policy: ArchivePolicy,
    pub limits: Limits,
    /// The types of the routers. Replays of missed events decide by them and by `plans`.
    pub event_types: EventTypes,
    pub plans: Plans,
    /// The key ring, which may be empty. `None` if the store has none.
    pub cipher: Option<Arc<dyn BlockCipher>>,
    pub clock: Clock,
    pub telemetry: Telemetry,
    /// A random number, which makes the names of this process's files unique.
    pub seed: u64,
}

/// The archive of an installation.
pub struct Archive {
    parts: Parts,
    cache: Cache,
    listings: Listings,
    last_check: LastCheck,
    damaged: DamagedFiles,
    known_erasures: KnownErasures,
    tails: Tails,
    reads: KeyedPermits<WorkspaceId>,
    follows: KeyedPermits<WorkspaceId>,
    plans: PlansByType,
    intake_gate: Gate,
    /// The number of files that this process has begun.
    files: AtomicU64,
    /// The last position that this process has written in each partition.
    written: Mutex<BTreeMap<Partition, u64>>,
}

impl Archive {
    /// Creates the handle of an archive. This connects to nothing.
    pub fn new(parts: Parts) -> Self {
        Self {
            cache: Cache::default(),
            listings: Listings::default(),
            last_check: LastCheck::default(),
            damaged: DamagedFiles::default(),
            known_erasures: KnownErasures::default(),
            reads: KeyedPermits::new(READS_MAX, READS_PER_WORKSPACE_MAX),
            follows: KeyedPermits::new(FOLLOWS_MAX, FOLLOWS_PER_WORKSPACE_MAX),
            tails: Tails::default(),
            intake_gate: Gate::default(),
            plans: PlansByType::new(&parts.event_types, parts.plans.clone()),
            parts,
            files: AtomicU64::new(0),
            written: Mutex::default(),
        }
    }

    /// Closed while routers have to wait for the writer.
    pub fn intake_gate(&self) -> Gate {
        self.intake_gate.clone()
    }

    /// Keeps the journals within their limit until `stop`. With an owner, it also writes and maintains files and advances
    /// refills, and stores what waits before it returns.
    pub async fn run(&self, owner: Option<&dyn Owner>, stop: &CancellationToken) {
        // The store may have other data than in an earlier run.
        self.last_check.forget();
        let statuses = writer::Statuses::new(self, owner);
        let writes = owner.is_some();
        let owned_work = async {
            if let Some(owner) = owner {
                tokio::join!(biased; self.write(owner, &statuses), self.keep_house(owner), self.feed(owner));
            }
        };
        stop.run_until_cancelled(async {
            tokio::join!(biased; self.limit_journals(&statuses, writes), self.watch(writes), owned_work)
        })
        .await;
        if writes {
            self.write_before_exit().await;
        }
    }

    /// Reports whether the archive is the store's and whether files are damaged, for ever.
    async fn watch(&self, may_write: bool) {
        loop {
            if self.journal().is_ok() {
                let _ = tokio::time::timeout(WATCH_TIME_MAX, async {
                    match self.check_identity_at_times(may_write).await {
                        Ok(()) => self.forget_repaired_files().await,
                        Err(error @ Error::Refused(_)) => self.report(ArchiveWork::Write, &error),
                        // The work that needs the storage reports this.
                        Err(_) => {}
                    }
                })
                .await;
                let is_refused = self.last_check.has_refused();
                self.parts
                    .telemetry
                    .emit(&TelemetryEvent::ArchiveState { is_refused, damaged_files: self.damaged.count() });
            }
            tokio::time::sleep(WATCH_EVERY).await;
        }
    }

    fn partitions(&self) -> impl Iterator<Item = Partition> + use<> {
        (0..self.parts.partitions).map(Partition)
    }

    fn partition_of(&self, workspace: &WorkspaceId) -> Partition {
        Partition::of(workspace, self.parts.partitions)
    }

    /// Searches the owner's partitions for endpoints. A partition that fails is left to maintenance to report.
    async fn find_among_own<F: Future<Output = store::Result<Vec<(WorkspaceId, EndpointId)>>>>(
        &self,
        owner: &dyn Owner,
        search: impl Fn(Vec<Partition>) -> F,
    ) -> Vec<(WorkspaceId, EndpointId)> {
        let mine: Vec<_> = self.partitions().filter(|partition| owner.owns(*partition)).collect();
        if let Ok(found) = search(mine.clone()).await {
            return found;
        }
        let mut searches = Vec::new();
        for partition in mine {
            searches.push(search(vec![partition]));
        }
        futures_util::future::join_all(searches).await.into_iter().flatten().flatten().collect()
    }

    fn journal(&self) -> Result<&dyn JournalStore> {
        self.parts.store.journal().ok_or(Error::Off)
    }

    async fn status(&self, partition: Partition) -> Result<JournalStatus> {
        Ok(self.journal()?.journal_status(&[partition]).await.pop().ok_or(Error::Off)??)
    }

    /// The time by which data expires. One clock that is ahead must not delete anything.
    fn now_ms(&self, status: &JournalStatus) -> u64 {
        status.now_ms.min(self.parts.clock.unix_ms())
    }

    /// A number that no other file has.
    fn next_file_id(&self) -> u64 {
        self.parts.seed.wrapping_add(self.files.fetch_add(1, Ordering::Relaxed))
    }

    /// The key for a new file. What was encrypted stays so, even if a command lacks the option.
    fn key_for(&self, was_encrypted: bool) -> Option<String> {
        let cipher = self.parts.cipher.as_ref()?;
        if was_encrypted || cipher.is_required() { cipher.key_id().map(str::to_owned) } else { None }
    }

    /// Reports an error, unless the store's own telemetry does.
    fn report(&self, work: ArchiveWork, error: &Error) {
        if !error.is_of_unreachable_store() {
            self.parts.telemetry.emit(&TelemetryEvent::ArchiveFailed { work, detail: &error.to_string() });
        }
    }
}
