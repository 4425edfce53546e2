//! The archive as a workspace may see it: the files of its partition, its tail, and its privacy.

mod lookups;
mod walk;

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::join3;
use futures_util::{StreamExt, TryStreamExt, stream};
use recadero_core::ids::{EndpointId, EventId, Partition, WorkspaceId};
use recadero_core::observe::telemetry::ArchiveWork;
use recadero_core::process::clock::millis;
use recadero_core::store::StoreError;
use recadero_core::store::journal::{Gap, JournalStatus};
use recadero_core::store::queued_event::QueuedEvent;
use tokio::time::Instant;

pub use self::lookups::{Lookup, in_batches};
pub use self::walk::{EXAMINED_EVENTS_MAX, FIRST_FILES, GROWTH, Walk, Wanted};
use crate::Archive;
use crate::coverage::{Coverage, is_erasure_needed};
use crate::damage::SkippedPeriods;
use crate::entries::{Key, position_of, workspace_of};
use crate::error::{Error, Result};
use crate::files::{File, overlapping};
use crate::privacy::Privacy;
use crate::replays::joined;
use crate::table::{self, Bounds, Direction, Entry, OPENED_AT_ONCE, Scan};
use crate::tail::Tail;

/// A search stops after this time, and says where to continue.
pub const SEARCH_TIME_MAX: Duration = Duration::from_secs(2);

/// What a workspace has in the archive at one moment.
#[derive(Clone)]
pub struct View<'a> {
    pub archive: &'a Archive,
    pub workspace: &'a WorkspaceId,
    pub status: JournalStatus,
    pub privacy: Privacy,
    /// The time of the workspace's last erasure. `privacy` includes it.
    pub erased_ms: u64,
    /// Erasures up to this time may be in a damaged or missing file, so entries up to then are not shown. 0 if there is none.
    pub hidden_until_ms: u64,
    pub skipped_periods: SkippedPeriods,
    pub files: Arc<[File]>,
    pub coverage: Coverage,
    /// Empty unless the view is for a request.
    pub tail: Arc<Tail>,
    pub began_at: Instant,
}

/// What a view is made of.
#[derive(Clone, Copy)]
pub enum Extent {
    Files,
    FilesAndTail,
    /// The files, with a privacy that holds only for the entries from this time on.
    FilesSince(u64),
}

impl Archive {
    /// Reads from the view of a workspace, and from a new one if a merge has deleted a file in the meantime.
    pub(crate) async fn read<'a, T, F: Future<Output = Result<T>>>(
        &'a self,
        workspace: &'a WorkspaceId,
        extent: Extent,
        read: impl Fn(View<'a>) -> F,
    ) -> Result<T> {
        self.check_identity().await?;
        self.read_unchecked(workspace, extent, read).await
    }

    /// The same for work that has checked the identity.
    async fn read_unchecked<'a, T, F: Future<Output = Result<T>>>(
        &'a self,
        workspace: &'a WorkspaceId,
        extent: Extent,
        read: impl Fn(View<'a>) -> F,
    ) -> Result<T> {
        let partition = Partition::of(workspace, self.parts.partitions);
        match async { read(self.view(partition, workspace, extent).await?).await }.await {
            Err(error) if error.is_outdated_listing() => self.listings.forget(partition),
            result => return result,
        }
        read(self.view(partition, workspace, extent).await?).await
    }

    async fn view<'a>(&'a self, partition: Partition, workspace: &'a WorkspaceId, extent: Extent) -> Result<View<'a>> {
        let began_at = Instant::now();
        let since_ms = if let Extent::FilesSince(since_ms) = extent { since_ms } else { 0 };
        let tail = async {
            match extent {
                Extent::FilesAndTail => self.tail(partition, workspace).await,
                Extent::Files | Extent::FilesSince(_) => Ok(Arc::default()),
            }
        };
        // Erasures and records move from the store to a file, so the store is read first.
        let (erasures, settings, tail) =
            join3(self.journal()?.waiting_erasures(workspace), self.parts.store.workspace(workspace), tail).await;
        let (waiting, erased_ms) = erasures?;
        let retention = settings?.unwrap_or_default().retention;
        let tail = tail?;
        let status = self.status(partition).await?;
        let listing = self.current_listing(&status).await?;
        let coverage = self.coverage(&status, &listing)?;
        if coverage.missing_end.is_some() && matches!(extent, Extent::FilesAndTail) {
            // The files may still be on their way here.
            self.listings.forget(partition);
        }
        let files = listing.files;
        let (privacy, unreadable) = self.erasures(workspace, waiting, (&status, &files, &coverage), since_ms).await?;
        // The store knows when the workspace has last erased, unless it has lost that, or never wrote these files.
        let latest_ms = if status.trims == 0 { u64::MAX } else { erased_ms.max(status.writes_lost_ms) };
        let may_have_erasures = |period: &&Gap| period.since_ms <= latest_ms;
        let mut hidden_until_ms =
            unreadable.iter().filter(may_have_erasures).map(|period| period.until_ms).max().unwrap_or(0);
        // The loss of a file of a release up to 0.3.0 leaves no hole, but it shows if the file had the last erasure.
        let lacks_last_erasure = erased_ms >= since_ms && privacy.erased_ms < erased_ms;
        if lacks_last_erasure && hidden_until_ms == 0 && is_erasure_needed(erased_ms, &files, &coverage) {
            hidden_until_ms = erased_ms;
            self.report(ArchiveWork::Read, &Error::LostErasure { workspace: workspace.to_string(), at_ms: erased_ms });
        }
        let privacy = privacy.under(retention, self.now_ms(&status));
        let skipped_periods = SkippedPeriods::default();
        Ok(View {
            archive: self,
            workspace,
            status,
            privacy,
            erased_ms,
            hidden_until_ms,
            skipped_periods,
            files,
            coverage,
            tail,
            began_at,
        })
    }

    /// A view without files, which needs no storage. `None` if an erasure that only a file has may cover a record of the tail.
    pub(crate) async fn view_of_tail<'a>(&'a self, workspace: &'a WorkspaceId) -> Result<Option<View<'a>>> {
        let began_at = Instant::now();
        let partition = Partition::of(workspace, self.parts.partitions);
        // Log readers ask every second, so these share a round trip. The status comes later, to have every gap before the tail.
        let (erasures, settings, tail) = join3(
            self.journal()?.waiting_erasures(workspace),
            self.parts.store.workspace(workspace),
            self.tail(partition, workspace),
        )
        .await;
        let (waiting, erased_ms) = erasures?;
        let retention = settings?.unwrap_or_default().retention;
        let tail = tail?;
        let status = self.status(partition).await?;
        let filed_erasure_ms = status.filed.map_or(erased_ms, |filed| filed.erased_ms.min(erased_ms));
        if tail.oldest_ms.is_some_and(|oldest_ms| oldest_ms <= filed_erasure_ms) {
            return Ok(None);
        }
        Ok(Some(View {
            archive: self,
            workspace,
            privacy: Privacy::default().with(waiting).under(retention, self.now_ms(&status)),
            coverage: self.coverage_of_journal(&status)?,
            status,
            erased_ms,
            hidden_until_ms: 0,
            skipped_periods: SkippedPeriods::default(),
            files: Arc::default(),
            tail,
            began_at,
        }))
    }

    /// The time of the oldest record that has not exceeded the retention.
    pub(crate) fn retained_since_ms(&self, status: &JournalStatus) -> u64 {
        self.now_ms(status).saturating_sub(millis(self.parts.policy.retention)) + 1
    }
}

impl<'a> View<'a> {
    /// Reads the entries with these keys that have not expired. The caller applies the privacy.
    pub async fn scan(&self, keys: Range<Bytes>, period: Range<u64>) -> Result<Scan<'a>> {
        self.scan_files(self.files.to_vec(), keys, period).await
    }

    /// Prepares to [get](Scan::get) the entries with these keys. It opens only the files that can have them.
    pub async fn scan_for(&self, keys: &[Bytes]) -> Result<Scan<'a>> {
        let has_any = |file: &&File| keys.iter().any(|key| file.label.positions.contains(&position_of(key)));
        let files = self.files.iter().filter(has_any).cloned().collect();
        let start = keys.iter().min().cloned().unwrap_or_default();
        let end = [keys.iter().max().map_or(&[][..], |last| &last[..]), &[0]].concat().into();
        self.scan_files(files, start..end, 0..u64::MAX).await
    }

    /// Reads some of the files, and the tail.
    pub async fn scan_files(&self, files: Vec<File>, keys: Range<Bytes>, period: Range<u64>) -> Result<Scan<'a>> {
        Ok(self.open(Direction::Forward, files, keys, period).await?.with_runs(&self.tail.runs))
    }

    /// Reads some of the files, without the tail.
    pub async fn open(
        &self,
        direction: Direction,
        files: Vec<File>,
        keys: Range<Bytes>,
        period: Range<u64>,
    ) -> Result<Scan<'a>> {
        Scan::open_towards(direction, self.archive, files, self.visible(keys, period), Some(&self.skipped_periods))
            .await
    }

    /// The time of the oldest entry that has not expired.
    pub fn kept_since_ms(&self) -> u64 {
        self.privacy.since_ms().max(self.coverage.kept_since_ms)
    }

    /// The bounds of a read. It also notes what is known to be unreadable within them.
    fn visible(&self, keys: Range<Bytes>, period: Range<u64>) -> Bounds {
        let since_ms = period.start.max(self.kept_since_ms());
        let mut unread = Vec::from_iter(self.tail.damage);
        unread.extend(self.coverage.lost_records.iter().map(|hole| hole.period));
        if self.tail.is_cut_short() {
            let since_ms = self.tail.until_ms + 1;
            unread.push(Gap { since_ms, until_ms: self.status.now_ms.max(since_ms), records: 0 });
        }
        for gap in unread.iter().filter(|gap| gap.touches(&(since_ms..period.end))) {
            self.skipped_periods.add(gap.since_ms, gap.until_ms);
        }
        if since_ms <= self.hidden_until_ms {
            self.skipped_periods.add(since_ms, self.hidden_until_ms);
        }
        Bounds { keys, period: since_ms.max(self.hidden_until_ms + 1)..period.end }
    }

    /// Whether a read has skipped records from this time on that may yet become readable. An accepted loss is final.
    pub fn awaits_records_since(&self, at_ms: u64) -> bool {
        self.awaits_records_in(&(at_ms..u64::MAX))
    }

    /// The same for a period.
    pub fn awaits_records_in(&self, period: &Range<u64>) -> bool {
        let is_accepted =
            |gap: &Gap| self.coverage.lost_records.iter().any(|hole| hole.is_accepted && hole.period == *gap);
        self.skipped_periods.gaps().iter().any(|gap| gap.touches(period) && !is_accepted(gap))
    }

    /// The error for an event that was not found while something was skipped.
    pub fn may_have_event(&self) -> Error {
        let part = if self.tail.is_cut_short() {
            "too many records wait for the archive, and the newest"
        } else {
            "a missing or unreadable part of the archive"
        };
        StoreError::Unavailable(format!("{part} may have the event")).into()
    }

    /// About how many entries a scan would return.
    pub async fn estimate(&self, keys: Range<Bytes>, period: Range<u64>) -> Result<u64> {
        let bounds = self.visible(keys, period);
        let mut estimates = Vec::new();
        for group in overlapping(&self.files) {
            estimates.push(self.estimate_group(group, &bounds));
        }
        let counts: Vec<u64> = stream::iter(estimates).buffered(OPENED_AT_ONCE).try_collect().await?;
        Ok(counts.iter().sum())
    }

    /// Of files that overlap, the largest usually has all that the others have.
    async fn estimate_group(&self, group: &[File], bounds: &Bounds) -> Result<u64> {
        let touching = group.iter().filter(|file| file.label.touches(&bounds.period));
        let Some(largest) = touching.max_by_key(|file| file.size) else { return Ok(0) };
        match table::estimate(self.archive, largest.clone(), bounds).await {
            Err(Error::Unreadable { .. }) => {
                self.skipped_periods.add(largest.label.oldest_ms, largest.label.newest_ms);
                Ok(0)
            }
            result => result,
        }
    }

    /// What may be missing of a period. It includes what the view's reads have skipped, so it comes after the last of them.
    pub async fn gaps(&self, period: &Range<u64>) -> Result<Vec<Gap>> {
        let mut gaps = Vec::new();
        if !period.is_empty() {
            gaps =
                self.archive.missing((&self.status, &self.files, &self.coverage), period, Some(self.workspace)).await?;
            gaps.extend(self.skipped_periods.gaps());
        }
        Ok(joined(gaps, period))
    }

    /// The gaps that a read of a whole period would report, as far as this process knows without reading it.
    pub async fn expected_gaps(&self, period: &Range<u64>) -> Result<Vec<Gap>> {
        for File { label, .. } in self.files.iter().filter(|file| self.archive.damaged.error_of(&file.path).is_some()) {
            self.skipped_periods.add(label.oldest_ms, label.newest_ms);
        }
        if self.hidden_until_ms >= self.kept_since_ms() {
            self.skipped_periods.add(self.kept_since_ms(), self.hidden_until_ms);
        }
        self.gaps(period).await
    }

    /// The keys of an event's payloads, or of what an endpoint has of it, in order. There are at most `limit`.
    pub async fn find(
        &self,
        event: &EventId,
        endpoint: Option<&EndpointId>,
        period: Range<u64>,
        limit: usize,
    ) -> Result<Vec<Bytes>> {
        let mut ids = self.scan(Key::id(self.workspace, event, endpoint).range(), period).await?;
        let mut keys = Vec::new();
        while keys.len() < limit
            && let Some(id) = ids.next().await?
        {
            keys.push(id.target());
        }
        Ok(keys)
    }

    /// The key that the payload of a queued event usually has.
    pub fn payload_key(&self, queued: &Entry) -> Bytes {
        Key::events(self.workspace).number(position_of(&queued.key)).finish()
    }

    /// The event of a queued one, if its payload is kept. `payloads` was prepared for its [key](Self::payload_key).
    pub async fn payload(&self, queued: &Entry, payloads: &mut Scan<'a>) -> Result<Option<QueuedEvent>> {
        let key = self.payload_key(queued);
        let mut entry = payloads.get(&key).await?;
        if entry.is_none() {
            // An event for many endpoints is appended in parts, and only the first has the payload. So is one that was missed.
            let period = queued.received_ms()?.map_or(0..queued.at_ms + 1, |at_ms| at_ms..at_ms + 1);
            let mut keys = self.find(&queued.event()?.id, None, period, usize::MAX).await?;
            keys.retain(|earlier| *earlier <= key);
            if let Some(latest) = keys.pop() {
                entry = self.scan_for(std::slice::from_ref(&latest)).await?.next().await?;
            }
        }
        let Some(entry) = entry else { return Ok(None) };
        let Some(entry) = self.privacy.apply(entry)? else { return Ok(None) };
        let event = QueuedEvent { original_seq: Some(queued.number()), resend: queued.is_late()?, ..entry.event()? };
        Ok((!event.is_erased()).then_some(event))
    }
}

/// The privacy of the workspaces of a partition, for work that covers all of them. Each is read once.
#[derive(Default)]
pub struct Privacies {
    /// The time of the oldest entry that they are for.
    since_ms: u64,
    known: BTreeMap<String, (Privacy, u64)>,
}

impl Privacies {
    pub fn since(since_ms: u64) -> Self {
        Self { since_ms: since_ms.max(1), known: BTreeMap::new() }
    }

    /// The privacy of the workspace that a key belongs to, and its [`View::hidden_until_ms`].
    pub async fn of(&mut self, archive: &Archive, key: &[u8]) -> Result<&(Privacy, u64)> {
        let name = workspace_of(key);
        if !self.known.contains_key(name) {
            let rules = match name {
                "" => Default::default(),
                _ => {
                    let workspace = WorkspaceId::trusted(name);
                    archive
                        .read_unchecked(&workspace, Extent::FilesSince(self.since_ms), |view| async move {
                            Ok((view.privacy, view.hidden_until_ms))
                        })
                        .await?
                }
            };
            self.known.insert(name.to_owned(), rules);
        }
        Ok(&self.known[name])
    }
}
