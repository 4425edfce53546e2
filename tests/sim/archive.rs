//! The archive in the scenarios of the profile `Archive`. Its storage loses requests and replies, and is away with the store.

#[path = "../it/rig/storage.rs"]
mod storage;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use object_store::ObjectStoreExt as _;
use recadero_archive::{Archive, Exported, Parts, Selection, Storage};
use recadero_core::events::event_types::EventTypes;
use recadero_core::ids::{EndpointId, LaneId, Partition, WorkspaceId};
use recadero_core::observe::telemetry::Telemetry;
use recadero_core::process::clock::Clock;
use recadero_core::settings::policy::Policy;
use recadero_core::settings::policy::{ArchivePolicy, ArchivedEvents};
use recadero_core::store::archive::Archive as _;
use recadero_core::store::event_log::EventQuery;
use recadero_core::store::journal::spill::{DiscardedSpill, Refill, Refilled, Shrink, SpillState, SpillStore};
use recadero_core::store::journal::{
    ArchiveLink, ArchivedResend, Erasure, JournalPart, JournalSlice, JournalStatus, JournalStore,
};
use recadero_core::store::seek::Seek;
use recadero_core::store::{QueryStore as _, Result, Store};
use tokio::time::Instant;

use crate::process::Process;
use crate::scenario::Profile;
use crate::simulation::Simulation;
use crate::store::Connection;
use crate::trace::{START_UNIX_MS, TraceEvent};
use crate::workload::workspace_id;

/// One in this many requests to the storage is lost, and as many replies.
const LOSS_ODDS: u64 = 12;

/// Between two requests of a follower, some seeds trim their journals and others do not.
const FOLLOW_EVERY: Duration = Duration::from_secs(4);

/// With a small buffer, the storage is away for so long at first. The intake waits, and then journals are cut.
const OUTAGE_MS: u64 = 60_000;
const SMALL_BUFFER_BYTES: u64 = 4 << 10;

/// The rules of a seed's archive. A quarter of the seeds have room for few records, and another quarter keep all events.
pub fn policy(profile: Profile, seed: u64) -> Option<ArchivePolicy> {
    let mut policy = ArchivePolicy {
        interval: Duration::from_secs(1 + seed % 7),
        holds_backlogs: profile == Profile::Spill,
        ..ArchivePolicy::default()
    };
    if seed % 4 == 3 {
        policy.buffer_bytes = SMALL_BUFFER_BYTES;
    }
    if seed % 4 == 2 {
        policy.events = ArchivedEvents::All;
    }
    matches!(profile, Profile::Archive | Profile::Spill).then_some(policy)
}

impl Simulation {
    /// The archive as a process reaches it.
    pub fn archive_of(&self, process: &Arc<Process>, store: Arc<dyn Store>) -> Option<Arc<Archive>> {
        let policy = self.policy.archive?;
        let away_ms = if policy.buffer_bytes == SMALL_BUFFER_BYTES { OUTAGE_MS } else { 0 };
        let back_at = Instant::now() + Duration::from_millis(away_ms.saturating_sub(self.trace.now_ms()));
        let storage =
            storage::gated(self.objects.clone(), Arc::new(WayToStorage { process: process.clone(), back_at }));
        Some(Arc::new(self.archive(storage, store, process.clock(), process.random(u64::MAX))))
    }

    fn archive(&self, storage: Storage, store: Arc<dyn Store>, clock: Clock, seed: u64) -> Archive {
        let (policy, limits) = (self.policy.archive.unwrap(), self.policy.limits.clone());
        let (partitions, telemetry) = (self.partitions, Telemetry::default());
        Archive::new(Parts {
            storage,
            store,
            partitions,
            policy,
            limits,
            event_types: EventTypes::new([]),
            plans: Policy::default().plans,
            cipher: None,
            clock,
            telemetry,
            seed,
        })
    }

    fn archive_without_faults(&self) -> Archive {
        let clock = Clock::new(self.store_clock.clone());
        self.archive(Storage::of(self.objects.clone()), Arc::new(self.store.memory.clone()), clock, 0)
    }

    /// Follows the log of each workspace, in small pages, while the processes write, trim and merge.
    pub async fn follow_event_logs(self: Arc<Self>, workspaces: usize) {
        let archive = self.archive_without_faults();
        let mut queries = vec![EventQuery { is_ascending: true, limit: 7, ..EventQuery::default() }; workspaces];
        loop {
            tokio::time::sleep(FOLLOW_EVERY).await;
            for (number, query) in queries.iter_mut().enumerate() {
                while let Ok(page) = archive.logged_events(&workspace_id(number), query).await {
                    let mut followed = self.followed.lock().unwrap();
                    followed.extend(
                        page.events.iter().map(|it| TraceEvent::EventFollowed { event: it.event.id.to_string() }),
                    );
                    followed
                        .extend(page.lacks.iter().filter_map(|lack| lack.gap()).map(|_| TraceEvent::FollowerToldOfGap));
                    query.cursor = page.next;
                    if !page.has_more {
                        break;
                    }
                }
            }
        }
    }

    /// Writes what an export has to the trace, after the processes have had two minutes for the last records.
    pub async fn trace_archive(&self) {
        if self.policy.archive.is_none() {
            return;
        }
        let (end_ms, traced) = (self.trace.now_ms(), self.trace.take());
        tokio::time::sleep(Duration::from_secs(120)).await;
        // The final state was traced, so what has happened since is left out.
        self.trace.replace(traced);
        let archive = self.archive_without_faults();
        let mut rows = Vec::new();
        let mut sink = |record: Exported<'_>| {
            match record {
                Exported::Event { event, .. } => {
                    self.trace.record(TraceEvent::EventArchived { event: event.id.to_string() })
                }
                Exported::Attempt { endpoint, attempt, .. } => {
                    rows.push((attempt.number, endpoint.to_owned(), attempt.row))
                }
                Exported::Drop { endpoint, event, .. } => {
                    self.trace.record(TraceEvent::DropArchived {
                        endpoint: endpoint.to_owned(),
                        event: event.id.to_string(),
                    });
                }
                Exported::Gap { gap, .. } => self.trace.record(TraceEvent::ArchiveGap { records: gap.records }),
                Exported::PartitionDone { .. } => {}
            }
            Ok(())
        };
        let selection = Selection { period: 0..START_UNIX_MS + end_ms + 1, workspace: None };
        if let Err(error) = archive.export(&selection, &mut sink).await {
            self.trace.record(TraceEvent::ExportFailed { error: error.to_string() });
        }
        rows.sort_by_key(|(number, ..)| *number);
        for (_, endpoint, row) in rows {
            let (event, outcome) = (row.event_id.to_string(), row.outcome.as_str());
            self.trace.record(TraceEvent::RowArchived { endpoint, event, attempt: row.attempt, outcome });
        }
        for event in self.followed.lock().unwrap().drain(..) {
            self.trace.record(event);
        }
        self.trace_states(&archive).await;
        self.trace_loss_of_a_file(&archive, &selection).await;
        self.trace.record(TraceEvent::ArchiveExported);
    }

    /// Exports a copy of the archive that lacks one file.
    async fn trace_loss_of_a_file(&self, intact: &Archive, selection: &Selection) {
        let copy = self.objects.fork();
        let files = storage::objects(&copy).await;
        let Some((file, _)) = files.get(files.len() / 2) else { return };
        copy.delete(&file.as_str().into()).await.unwrap();
        let clock = Clock::new(self.store_clock.clone());
        let harmed = self.archive(Storage::of(Arc::new(copy)), Arc::new(self.store.memory.clone()), clock, 0);
        if let Some(records) = count_if_complete(&harmed, selection).await
            && Some(records) != count_if_complete(intact, selection).await
        {
            self.trace.record(TraceEvent::LossUnnoticed { file: file.clone() });
        }
    }

    async fn trace_states(&self, archive: &Archive) {
        for workspace in self.store.memory.workspaces(Seek::First, None, usize::MAX).await.unwrap().found {
            let query = EventQuery { limit: 500, ..EventQuery::default() };
            for logged in archive.logged_events(&workspace, &query).await.unwrap().events {
                for delivery in logged.deliveries {
                    self.trace.record(TraceEvent::StateListed {
                        endpoint: delivery.endpoint.to_string(),
                        event: logged.event.id.to_string(),
                        state: delivery.state.map(|(state, _)| state.as_str()),
                    });
                }
            }
        }
    }
}

/// The number of records in an export. `None` if it fails or has a gap.
async fn count_if_complete(archive: &Archive, selection: &Selection) -> Option<usize> {
    let mut records = 0;
    let mut has_gap = false;
    let mut sink = |record: Exported<'_>| {
        has_gap |= matches!(record, Exported::Gap { .. });
        records += 1;
        Ok(())
    };
    archive.export(selection, &mut sink).await.ok()?;
    (!has_gap).then_some(records)
}

struct WayToStorage {
    process: Arc<Process>,
    back_at: Instant,
}

#[async_trait]
impl storage::Gate for WayToStorage {
    async fn admits(&self) -> bool {
        let Self { process, back_at } = self;
        process.step().await;
        process.call(async { Ok(()) }).await.is_ok() && process.random(LOSS_ODDS) > 0 && Instant::now() >= *back_at
    }

    async fn returns(&self) -> bool {
        self.admits().await
    }
}

#[async_trait]
impl JournalStore for Connection {
    fn archive_since_ms(&self) -> Option<u64> {
        self.memory().archive_since_ms()
    }

    async fn archive_link(&self) -> Result<ArchiveLink> {
        self.process.call(self.memory().archive_link()).await
    }

    async fn link_archive(&self, read: ArchiveLink, new: ArchiveLink, since_ms: Option<u64>) -> Result<bool> {
        let memory = self.memory().clone();
        self.process
            .call_with_faults("link_archive", async move { memory.link_archive(read, new, since_ms).await })
            .await
    }

    async fn add_gap_since(&self, since_ms: u64) -> Result<()> {
        self.process.call(self.memory().add_gap_since(since_ms)).await
    }

    async fn journal_status(&self, partitions: &[Partition]) -> Vec<Result<JournalStatus>> {
        let journals = self.process.call(async { Ok(self.memory().journal_status(partitions).await) }).await;
        journals.unwrap_or_else(|error| vec![Err(error); partitions.len()])
    }

    async fn read_journal(&self, partition: Partition) -> Result<JournalPart> {
        self.process.call(self.memory().read_journal(partition)).await
    }

    async fn read_journal_slice(
        &self,
        partition: Partition,
        first: Option<u64>,
        only: Option<&BTreeSet<WorkspaceId>>,
    ) -> Result<JournalSlice> {
        self.process.call(self.memory().read_journal_slice(partition, first, only)).await
    }

    async fn trim_journal(&self, partition: Partition, part: &JournalPart, position: u64) -> Result<()> {
        let (memory, part) = (self.memory().clone(), part.clone());
        self.process
            .call_with_faults("trim_journal", async move { memory.trim_journal(partition, &part, position).await })
            .await
    }

    async fn cut_journal(&self, partition: Partition, bytes: u64) -> Result<u64> {
        let memory = self.memory().clone();
        self.process.call_with_faults("cut_journal", async move { memory.cut_journal(partition, bytes).await }).await
    }

    async fn cut_journal_of(&self, workspace: &WorkspaceId, bytes: u64) -> Result<u64> {
        let (memory, workspace) = (self.memory().clone(), workspace.clone());
        self.process
            .call_with_faults("cut_journal", async move { memory.cut_journal_of(&workspace, bytes).await })
            .await
    }

    async fn sample_journal(&self, partition: Partition) -> Result<Vec<(WorkspaceId, u64)>> {
        self.process.call(self.memory().sample_journal(partition)).await
    }

    async fn note_cleaned(&self, partition: Partition, at_ms: u64) -> Result<()> {
        self.process.call(self.memory().note_cleaned(partition, at_ms)).await
    }

    async fn note_expired(&self, partition: Partition, newest_ms: u64) -> Result<()> {
        self.process.call(self.memory().note_expired(partition, newest_ms)).await
    }

    async fn waiting_erasures(&self, workspace: &WorkspaceId) -> Result<(Vec<Erasure>, u64)> {
        self.process.call(self.memory().waiting_erasures(workspace)).await
    }

    async fn resend_archived(
        &self,
        _: &WorkspaceId,
        _: &EndpointId,
        _: &ArchivedResend,
    ) -> Result<Option<Vec<LaneId>>> {
        panic!("no scenario replays the archive")
    }
}

#[async_trait]
impl SpillStore for Connection {
    async fn spilled(&self, partitions: &[Partition]) -> Result<Vec<(WorkspaceId, EndpointId)>> {
        self.process.call(self.memory().spilled(partitions)).await
    }

    async fn begin_spill(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<()> {
        self.process.call(self.memory().begin_spill(workspace, endpoint)).await
    }

    async fn spill_state(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Option<SpillState>> {
        self.process.call(self.memory().spill_state(workspace, endpoint)).await
    }

    async fn discarded_spills(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Vec<DiscardedSpill>> {
        self.process.call(self.memory().discarded_spills(workspace, endpoint)).await
    }

    async fn refill(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
        refill: &Refill,
    ) -> Result<Option<Refilled>> {
        let (memory, trace) = (self.memory().clone(), self.trace().clone());
        let (workspace, endpoint, refill) = (workspace.clone(), endpoint.clone(), refill.clone());
        let effect = async move {
            let Some(refilled) = memory.refill(&workspace, &endpoint, &refill).await? else { return Ok(None) };
            for (_, event) in &refill.events {
                trace.record(TraceEvent::EventRefilled { endpoint: endpoint.to_string(), event: event.id.to_string() });
            }
            if refilled.absent > 0 && refill.absence.reason().is_some() {
                let (endpoint, events) = (endpoint.to_string(), refilled.absent);
                trace.record(TraceEvent::SpillCounted { endpoint, events, is_lost: true });
            }
            Ok(Some(refilled))
        };
        self.process.call_with_faults("refill", effect).await
    }

    async fn shrink(&self, workspace: &WorkspaceId, endpoint: &EndpointId, shrink: &Shrink) -> Result<u64> {
        self.process.call(self.memory().shrink(workspace, endpoint, shrink)).await
    }
}
