//! The *tail* of a partition: the records that wait in its journal, as the entries that a file will have.
//!
//! A process keeps the tails that its requests have needed. Each request brings its tail up to date, by reading only the new
//! records, and requests that wait for the same tail share one read. A tail is as the journal has it: readers apply the erasures.
//!
//! The journals of a busy platform do not all fit. Their tails would evict each other, and each request would read a whole journal.
//! So when memory gets short, a tail takes only the records of workspaces that have readers, and is read again for a new one.
//! If it still gets too large, it ends early for its large workspaces, and goes on for the others.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use recadero_core::flow::keyed_permits::KeyedPermits;
use recadero_core::flow::sized_cache::SizedCache;
use recadero_core::ids::{Partition, WorkspaceId};
use recadero_core::store::journal::{Gap, JournalStart, Record};

use crate::Archive;
use crate::entries::{add_record, is_revision};
use crate::error::Result;
use crate::table::{Entry, Run};
use crate::writer::{RECORDS_PER_TURN, next_position};

/// The size at which a tail ends before its journal does, including the records that it leaves out.
const TAIL_BYTES_MAX: usize = 64 << 20;

/// From this size of a tail on, it takes no further records of the workspaces that have their share of it.
const CROWDED_FROM_BYTES: usize = 48 << 20;
const SHARE_BYTES: usize = 2 << 20;

/// The memory of all tails, and that from which they leave out the workspaces without readers.
const ALL_BYTES_MAX: usize = 96 << 20;
const SELECTIVE_FROM_BYTES: usize = 24 << 20;

/// For how long after a request its workspace has a reader.
const READER_KEPT: Duration = Duration::from_secs(60);

/// What an entry takes besides its key and value.
const OVERHEAD_BYTES: usize = 192;

/// After this time, a tail ends where it is. During a burst, each trim of the journal makes the read begin again.
const TAIL_TIME_MAX: Duration = Duration::from_secs(3);

/// How long a tail that is cut short is used as it is. Its journal may change at the front every second.
const CUT_SHORT_KEPT: Duration = Duration::from_secs(5);

/// The tails that a process keeps.
pub struct Tails {
    known: Mutex<SizedCache<Partition, Arc<Tail>>>,
    readers: KeyedPermits<Partition>,
    /// The last request of each workspace that has a reader, in monotonic time.
    requested_at: Mutex<BTreeMap<Partition, BTreeMap<WorkspaceId, Duration>>>,
    /// The number of reads that have begun.
    reads: AtomicU64,
}

impl Default for Tails {
    fn default() -> Self {
        Self {
            known: Mutex::new(SizedCache::new(ALL_BYTES_MAX)),
            readers: KeyedPermits::new(usize::MAX, 1),
            requested_at: Mutex::default(),
            reads: AtomicU64::new(0),
        }
    }
}

impl Tails {
    fn note_request(&self, partition: Partition, workspace: &WorkspaceId, now: Duration) {
        let mut partitions = self.requested_at.lock();
        let requested_at = partitions.entry(partition).or_default();
        requested_at.retain(|_, at| now < *at + READER_KEPT);
        requested_at.insert(workspace.clone(), now);
    }

    /// The workspaces that a tail takes from now on, during a request of one of them. `None` while there is room for all.
    fn selection(&self, partition: Partition, workspace: &WorkspaceId) -> Option<Arc<BTreeSet<WorkspaceId>>> {
        if self.known.lock().bytes() < SELECTIVE_FROM_BYTES {
            return None;
        }
        let mut partitions = self.requested_at.lock();
        Some(Arc::new(partitions.entry(partition).or_default().keys().chain([workspace]).cloned().collect()))
    }
}

/// A journal at one moment. Cheap to clone.
#[derive(Clone, Default)]
pub struct Tail {
    /// Each is at least twice as long as the next, so there are few.
    pub runs: Vec<Run>,
    pub start: JournalStart,
    /// The position of the last record, or else that of `start`.
    pub position: u64,
    /// The lowest time of a record.
    pub oldest_ms: Option<u64>,
    /// It has all that was recorded before this time.
    pub until_ms: u64,
    /// The time of the records that cannot be read.
    pub damage: Option<Gap>,
    /// The time of the last record that queues an earlier event, or 0.
    pub revised_ms: u64,
    /// When it has reached a limit, in monotonic time.
    cut_short_at: Option<Duration>,
    records: u64,
    /// By it, the next read knows that the journal is still the same. A failover can replace its end.
    last: Option<Arc<(u64, Record)>>,
    /// The workspaces of which it has every record. `None` stands for all.
    selection: Option<Arc<BTreeSet<WorkspaceId>>>,
    bytes: usize,
    left_out_bytes: usize,
    shares: Arc<BTreeMap<WorkspaceId, Share>>,
    /// The number of the read that has completed it, or 0.
    read: u64,
}

/// What a workspace has in a tail.
#[derive(Clone, Copy, Default)]
struct Share {
    bytes: usize,
    /// Where the tail ends for this workspace, if that is early.
    end: Option<EarlyEnd>,
}

/// The fields of [`Tail`] before the first record that a workspace had no room for.
#[derive(Clone, Copy)]
struct EarlyEnd {
    position: u64,
    until_ms: u64,
    cut_short_at: Duration,
}

impl Archive {
    /// The tail of a partition, with all that was recorded of a workspace before this call unless it is cut short.
    pub(crate) async fn tail(&self, partition: Partition, workspace: &WorkspaceId) -> Result<Arc<Tail>> {
        let tails = &self.tails;
        tails.note_request(partition, workspace, self.parts.clock.monotonic());
        let earlier_reads = tails.reads.load(Ordering::SeqCst);
        let _permit = tails.readers.acquire(partition).await;
        let known =
            tails.known.lock().get(&partition).filter(|tail| tail.takes(workspace)).cloned().unwrap_or_default();
        let now = self.parts.clock.monotonic();
        let own = known.clone().seen_by(workspace);
        if own.read > earlier_reads || own.cut_short_at.is_some_and(|at| now < at + CUT_SHORT_KEPT) {
            return Ok(own);
        }
        let read = tails.reads.fetch_add(1, Ordering::SeqCst) + 1;
        let mut tail = Tail { read: 0, cut_short_at: None, ..Tail::clone(&known) };
        loop {
            let last_number = tail.records.checked_sub(1).map(|index| tail.start.removed + index);
            let selection = tail.selection.clone().or_else(|| tails.selection(partition, workspace));
            let slice = match &selection {
                Some(workspaces) => {
                    let with_room =
                        workspaces.iter().filter(|it| last_number.is_none() || tail.early_end(it).is_none());
                    let with_room: BTreeSet<_> = with_room.cloned().collect();
                    self.journal()?.read_journal_slice(partition, last_number, Some(&with_room)).await?
                }
                None => self.journal()?.read_journal_slice(partition, last_number, None).await?,
            };
            let mut records = slice.records.into_iter();
            if last_number.is_none() {
                tail = Tail { start: slice.start, position: slice.start.position, ..Tail::default() };
            } else if slice.start != tail.start || records.next().as_ref() != tail.last.as_deref() {
                tail = Tail::default();
                continue;
            } else if records.len() == 0 && slice.has_more {
                // That record alone has filled the slice.
                let next =
                    self.journal()?.read_journal_slice(partition, last_number.map(|last| last + 1), None).await?;
                if next.start == tail.start {
                    records = next.records.into_iter();
                }
            }
            tail.selection = selection;
            let has_fitted = tail.extend(records, now).await;
            tail.left_out_bytes += slice.left_out_bytes;
            let is_late = slice.has_more && self.parts.clock.monotonic() >= now + TAIL_TIME_MAX;
            if !has_fitted || is_late {
                tail.cut_short_at = Some(now);
                tail.read = read;
            } else if !slice.has_more {
                tail.until_ms = slice.now_ms;
                tail.read = read;
            }
            // A request that runs out of time leaves its progress to the next one.
            let shared = Arc::new(tail.clone());
            tails.known.lock().put(partition, shared.clone(), tail.bytes);
            if tail.read == read {
                return Ok(shared.seen_by(workspace));
            }
        }
    }
}

impl Tail {
    /// Whether the journal has more records than it can take.
    pub fn is_cut_short(&self) -> bool {
        self.cut_short_at.is_some()
    }

    fn early_end(&self, workspace: &WorkspaceId) -> Option<EarlyEnd> {
        self.shares.get(workspace)?.end
    }

    /// The tail up to where it has all records of a workspace.
    fn seen_by(self: Arc<Self>, workspace: &WorkspaceId) -> Arc<Self> {
        let Some(EarlyEnd { position, until_ms, cut_short_at }) = self.early_end(workspace) else { return self };
        Arc::new(Self { position, until_ms, cut_short_at: Some(cut_short_at), ..Self::clone(&self) })
    }

    fn takes(&self, workspace: &WorkspaceId) -> bool {
        self.selection.as_ref().is_none_or(|selection| selection.contains(workspace))
    }

    /// Adds the next records. Returns whether all have fitted.
    async fn extend(&mut self, mut records: std::vec::IntoIter<(u64, Record)>, now: Duration) -> bool {
        let mut entries = Vec::new();
        while self.bytes + self.left_out_bytes < TAIL_BYTES_MAX
            && let Some((at_ms, record)) = records.next()
        {
            self.add(at_ms, record, now, &mut entries);
            if records.len() % RECORDS_PER_TURN == 1 {
                tokio::task::yield_now().await;
            }
        }
        if !entries.is_empty() {
            while let Some(run) = self.runs.pop_if(|run| run.len() < 2 * entries.len()) {
                entries.extend_from_slice(&run);
            }
            entries.sort_by(|one, other| one.key.cmp(&other.key));
            self.runs.push(entries.into());
        }
        records.len() == 0
    }

    fn add(&mut self, at_ms: u64, record: Record, now: Duration, entries: &mut Vec<Entry>) {
        let before = EarlyEnd { position: self.position, until_ms: self.until_ms, cut_short_at: now };
        self.records += 1;
        self.position = next_position(self.position, at_ms);
        self.until_ms = self.until_ms.max(at_ms);
        self.last = Some(Arc::new((at_ms, record.clone())));
        if record == Record::Unreadable {
            let since_ms = self.damage.map_or(self.until_ms, |gap| gap.since_ms);
            self.damage = Some(Gap { since_ms, until_ms: self.until_ms, records: 0 });
        } else {
            self.oldest_ms = Some(self.oldest_ms.map_or(at_ms, |oldest_ms| oldest_ms.min(at_ms)));
        }
        let Some(workspace) = record.workspace().filter(|workspace| self.takes(workspace)) else { return };
        let share = Arc::make_mut(&mut self.shares).entry(workspace.clone()).or_default();
        if self.bytes >= CROWDED_FROM_BYTES && share.bytes >= SHARE_BYTES {
            share.end.get_or_insert(before);
            return;
        }
        let first = entries.len();
        if is_revision(&record) {
            self.revised_ms = self.until_ms;
        }
        add_record(entries, record, self.position);
        let bytes = entries[first..].iter().map(|it| it.key.len() + it.value.len() + OVERHEAD_BYTES).sum::<usize>();
        share.bytes += bytes;
        self.bytes += bytes;
    }
}
