//! Moves the records of the journals into files.

mod limiter;
mod statuses;

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::{StreamExt, stream};
use recadero_core::ids::Partition;
use recadero_core::memory_pressure::borrowing::without_loans;
use recadero_core::memory_pressure::report::NodeMemory;
use recadero_core::memory_pressure::usage_permille;
use recadero_core::observe::telemetry::{ArchiveWork, TelemetryEvent};
use recadero_core::store::journal::{Gap, JournalPart, JournalStatus, POSITIONS_PER_MS, Record};

pub(crate) use self::statuses::Statuses;
use crate::due::{WriteRule, can_wait_for_others};
use crate::entries::{add_record, is_revision, workspace_of};
use crate::error::{Error, Result};
use crate::files::{Label, last_position};
use crate::notes::FileWriter;
use crate::privacy::Privacy;
use crate::table::Entry;
use crate::{Archive, Owner};

/// The pause after the storage has failed. Each try reads its records from the store again.
const FAILURE_PAUSE: Duration = Duration::from_secs(3);

/// The number of journals that are written at the same time.
const WRITES_AT_ONCE: usize = 4;

/// The time limit of writing a segment.
const WRITE_TIME_MAX: Duration = Duration::from_secs(30);

/// How long a process that stops goes on writing. Its successor writes the rest.
const EXIT_TIME_MAX: Duration = Duration::from_millis(1500);

/// The number of records that become entries before other tasks get the thread.
pub const RECORDS_PER_TURN: usize = 256;

impl Archive {
    /// Writes the journals that are due, for ever.
    pub(crate) async fn write(&self, owner: &dyn Owner, statuses: &Statuses<'_>) {
        let mut round = 0;
        loop {
            // An earlier look may show records that the last round has written.
            let mut due = self.due_journals(owner, statuses.look().await).await;
            // A round ends at a failure, so each begins elsewhere.
            let first = round % due.len().max(1);
            due.rotate_left(first);
            round += 1;
            match self.write_segments(&due).await {
                Ok(true) => {}
                Ok(false) => while self.due_journals(owner, statuses.next_look().await).await.is_empty() {},
                Err(error) => {
                    self.report(ArchiveWork::Write, &error);
                    tokio::time::sleep(FAILURE_PAUSE).await;
                }
            }
        }
    }

    pub(crate) async fn write_before_exit(&self) {
        let _ = tokio::time::timeout(EXIT_TIME_MAX, self.flush()).await;
    }

    /// Stores all records that wait now.
    pub async fn flush(&self) -> Result<()> {
        self.journal()?;
        let mut until_ms = None;
        loop {
            let journals = self.all_journals().await;
            let Some(until_ms) = journals.first().map(|first| *until_ms.get_or_insert(first.now_ms)) else {
                return Ok(());
            };
            let waiting = journals.iter().filter(|journal| journal.oldest_ms.is_some_and(|at_ms| at_ms <= until_ms));
            let waiting: Vec<_> = waiting.map(|journal| journal.partition).collect();
            if !self.write_segments(&waiting).await? {
                return Ok(());
            }
        }
    }

    async fn all_journals(&self) -> Vec<JournalStatus> {
        self.journals(&self.partitions().collect::<Vec<_>>()).await
    }

    /// The journals that can be read.
    async fn journals(&self, partitions: &[Partition]) -> Vec<JournalStatus> {
        let Ok(store) = self.journal() else { return Vec::new() };
        let journals = store.journal_status(partitions).await;
        let readable = |journal: std::result::Result<_, _>| {
            journal.map_err(|error| self.report(ArchiveWork::Write, &Error::Store(error))).ok()
        };
        journals.into_iter().filter_map(readable).collect()
    }

    async fn due_journals(&self, owner: &dyn Owner, mut journals: Vec<JournalStatus>) -> Vec<Partition> {
        journals.retain(|journal| journal.oldest_ms.is_some());
        if journals.is_empty() {
            return Vec::new();
        }
        let memory = self.parts.store.memory_usage().await.map(|usage| usage.fullest).unwrap_or_default();
        let due_at = |memory| -> Vec<Partition> {
            let rule = WriteRule::new(&self.parts.policy, &journals, memory);
            let is_due = |journal: &&JournalStatus| rule.is_due(journal, owner.owns(journal.partition));
            journals.iter().filter(is_due).map(|journal| journal.partition).collect()
        };
        let due = due_at(memory);
        // Borrowed memory is no reason for early files. It is measured only if the memory makes a difference.
        if due == due_at((0, 0)) {
            return due;
        }
        let usages = self.nodes_without_loans().await.into_iter().flatten().map(|node| node.usage);
        due_at(usages.max_by_key(|(used, max)| usage_permille(*used, *max)).unwrap_or(memory))
    }

    /// The nodes of the store, as if no backlog had borrowed memory.
    async fn nodes_without_loans(&self) -> Option<Vec<NodeMemory>> {
        let mut nodes = self.parts.store.memory_reports().await.ok()?;
        for node in &mut nodes {
            let partitions: Vec<_> = node.partitions.iter().map(|(partition, _)| *partition).collect();
            let borrowers = self.parts.store.borrowers(&partitions).await.ok()?;
            node.usage = without_loans(node.usage, borrowers.iter().map(|it| it.memory).sum());
        }
        Some(nodes)
    }

    /// Writes a segment of each partition, unless the storage fails. Returns whether any has more records.
    pub(crate) async fn write_segments(&self, partitions: &[Partition]) -> Result<bool> {
        if !partitions.is_empty() {
            tokio::time::timeout(WRITE_TIME_MAX, self.claim()).await.unwrap_or(Err(Error::TimedOut))?;
        }
        let mut writes = Vec::new();
        for partition in partitions {
            writes.push(tokio::time::timeout(WRITE_TIME_MAX, self.write_segment(*partition)));
        }
        let mut results = stream::iter(writes).buffer_unordered(WRITES_AT_ONCE);
        let mut has_more = false;
        let mut failure = None;
        while let Some(result) = results.next().await {
            match result.unwrap_or(Err(Error::TimedOut)) {
                Ok(more) => has_more |= more,
                // It may be the partition's own.
                Err(error @ Error::Store(_)) => failure = Some(error),
                Err(error) => return Err(error),
            }
        }
        failure.map_or(Ok(has_more), Err)
    }

    /// Stores the first records of a journal in a file, and trims it. Returns whether more records follow.
    async fn write_segment(&self, partition: Partition) -> Result<bool> {
        let store = self.journal()?;
        if self.leaves_to_others(&self.status(partition).await?).await {
            return Ok(false);
        }
        let mut part = store.read_journal(partition).await?;
        let Some(segment) = Segment::of(&mut part).await? else { return Ok(part.has_more) };
        let position = *segment.label.positions.end();
        let positions = self.start_of_segment(partition, *segment.label.positions.start()).await?..=position;
        let label = Label { positions, id: self.next_file_id(), key: self.key_for(false), ..segment.label };
        let mut writer = FileWriter::new(self, partition, label)?;
        for entry in segment.entries {
            writer.push(entry).await?;
        }
        writer.finish().await?;
        self.written.lock().insert(partition, position);
        store.trim_journal(partition, &part, position).await?;
        self.parts.telemetry.emit(&TelemetryEvent::Archived { records: segment.records });
        if segment.unreadable > 0 {
            self.parts.telemetry.emit(&TelemetryEvent::ArchiveLost { partition, records: segment.unreadable });
        }
        Ok(part.has_more)
    }

    /// Whether this process lacks a partition's newest file, and leaves the journal to a deliverer that has it. If none takes the
    /// journal in time, the file is probably lost, and waiting would lose further records.
    async fn leaves_to_others(&self, status: &JournalStatus) -> bool {
        let written = self.written.lock().get(&status.partition).copied().unwrap_or(0);
        if written >= status.filed_position() || !can_wait_for_others(status, &self.parts.policy, self.parts.partitions)
        {
            return false;
        }
        // A listing that fails must not keep records from being stored.
        self.current_coverage(status).await.is_ok_and(|coverage| coverage.missing_end.is_some())
    }

    /// Where a segment begins whose first record has this position: directly behind the previous file, if there is one.
    async fn start_of_segment(&self, partition: Partition, first: u64) -> Result<u64> {
        let status = self.status(partition).await?;
        let mut previous = status.filed_position();
        if status.writes_lost_ms > previous / POSITIONS_PER_MS {
            // The archive can have files that the store has forgotten.
            let mut files = self.list(partition).await?;
            files.retain(|file| *file.label.positions.start() < first);
            previous = previous.max(last_position(&files));
        }
        Ok(if previous == 0 { first } else { first.min(previous + 1) })
    }
}

/// The content of a new file.
struct Segment {
    /// Without an id and a key.
    label: Label,
    entries: Vec<Entry>,
    records: u64,
    unreadable: u64,
}

impl Segment {
    /// Takes the records out of a part. Whoever writes the same records gives them the same positions. `None` without any.
    async fn of(part: &mut JournalPart) -> Result<Option<Self>> {
        let records = std::mem::take(&mut part.records);
        let Some(&(first_ms, _)) = records.first() else { return Ok(None) };
        let last_ms = records.iter().map(|(at_ms, _)| *at_ms).fold(first_ms, u64::max);
        let has_revisions = records.iter().any(|(_, record)| is_revision(record));
        let mut position = part.position;
        let mut entries = Vec::new();
        let mut count = 0;
        let mut damage: Option<Gap> = None;
        for (number, (at_ms, record)) in records.into_iter().enumerate() {
            position = next_position(position, at_ms);
            if record == Record::Unreadable {
                let gap = damage.get_or_insert(Gap { since_ms: at_ms, until_ms: at_ms, records: 0 });
                gap.until_ms = at_ms;
                gap.records += 1;
            } else if record != Record::Nothing {
                count += 1;
            }
            add_record(&mut entries, record, position);
            if number % RECORDS_PER_TURN == 0 {
                tokio::task::yield_now().await;
            }
        }
        let mut entries = without_erased(entries, part)?;
        let records_end = entries.len();
        entries.extend(part.gap.map(|gap| Entry::of_gap(gap, part.gap_of.clone(), position)));
        entries.extend(damage.map(|gap| Entry::of_gap(gap, None, position)));
        entries.extend(part.complete_erasures().map(|(workspace, it)| Entry::of_erasure(workspace, it, position)));
        let oldest_ms = entries.iter().map(|entry| entry.at_ms).fold(first_ms, u64::min);
        let newest_ms = entries.iter().map(|entry| entry.at_ms).fold(last_ms, u64::max);
        let has_notes = entries.len() > records_end;
        let positions = next_position(part.position, first_ms)..=position;
        let label = Label {
            has_notes,
            is_indexed: true,
            is_plain: !has_revisions && part.gap.is_none() && damage.is_none(),
            ..Label::new(positions, oldest_ms, newest_ms)
        };
        entries.sort_by(|one, other| one.key.cmp(&other.key));
        Ok(Some(Self { label, entries, records: count, unreadable: damage.map_or(0, |gap| gap.records) }))
    }
}

/// The position of a record, from that of the previous one.
pub fn next_position(previous: u64, at_ms: u64) -> u64 {
    (previous + 1).max(at_ms * POSITIONS_PER_MS)
}

/// Applies the erasures that wait, so that their data never reaches a file.
fn without_erased(entries: Vec<Entry>, part: &JournalPart) -> Result<Vec<Entry>> {
    let mut erasures: BTreeMap<&str, Vec<_>> = BTreeMap::new();
    for (workspace, erasure) in &part.erasures {
        erasures.entry(workspace.as_str()).or_default().push(erasure.clone());
    }
    let privacies: BTreeMap<_, _> =
        erasures.into_iter().map(|(workspace, all)| (workspace, Privacy::default().with(all))).collect();
    let apply = |entry: Entry| match privacies.get(workspace_of(&entry.key)) {
        Some(privacy) => privacy.apply(entry).transpose(),
        None => Some(Ok(entry)),
    };
    entries.into_iter().filter_map(apply).collect()
}
