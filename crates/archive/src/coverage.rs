//! Checks that the files and the journal of a partition have all records of a period.
//!
//! A file's first position directly follows the last one of its predecessor, and the store knows where the newest file ends.
//! Positions that no file has are thus a *hole*: a file was deleted, or this process reads an outdated copy of the archive.
//! A merged file lists the holes among its positions, so that they stay known, and close if their files are restored.
//!
//! A file that begins with the first position of a millisecond names no predecessor. That holds for the first file of a
//! partition, and for the files of releases up to 0.3.0.
//!
//! Readers report a hole as a gap. A request for an event that may be in it gets 503, or 404 once the operator has
//! accepted the loss. If the newest files are missing, the cursor of a client that follows the log stays until the
//! partition's next file is written.
//!
//! A missing file may hold erasures. So if a workspace has erased anything since the hole began, its earlier records
//! are hidden until the file is restored or its loss is accepted. If the store has lost writes since then, that holds
//! for the whole partition.
//!
//! A longer retention brings no file back. The time up to the newest record that has expired is reported as a gap.

use std::ops::Range;

use recadero_core::ids::WorkspaceId;
use recadero_core::observe::telemetry::ArchiveWork;
use recadero_core::store::journal::{Gap, JournalStatus, POSITIONS_PER_MS};

use crate::Archive;
use crate::entries::Key;
use crate::error::{Error, Result};
use crate::files::{File, Label};
use crate::listing::Listing;
use crate::table::{Bounds, Entry, Scan};

/// What a file has. Its notes can outlast its records, in their copy.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Content {
    Records,
    Notes,
}

/// The positions of which some files have the records, and the notes.
#[derive(Default)]
pub struct Spans {
    records: Vec<Range<u64>>,
    notes: Vec<Range<u64>>,
}

/// Positions that no file has, and the period of their records.
#[derive(Clone, Debug)]
pub struct Hole {
    pub positions: Range<u64>,
    pub period: Gap,
    /// Whether an operator has given it up, by creating a [stand-in](File::is_stand_in).
    pub is_accepted: bool,
}

/// What a partition lacks at one moment.
#[derive(Clone, Default)]
pub struct Coverage {
    /// The time of the oldest record that has neither exceeded the retention nor expired under a shorter one.
    pub kept_since_ms: u64,
    /// Since when this archive has been on without a break.
    pub began_ms: u64,
    pub lost_records: Vec<Hole>,
    /// These may have had erasures.
    pub lost_notes: Vec<Hole>,
    /// The one of those that no file follows. The process probably reads an outdated copy.
    pub missing_end: Option<Hole>,
}

impl Spans {
    /// The entries for the holes of a file into which these are merged, in order.
    pub fn hole_entries(&self, merged: &Label) -> Vec<Entry> {
        let mut entries = Vec::new();
        for (content, spans) in [(Content::Notes, &self.notes), (Content::Records, &self.records)] {
            let holes = holes(spans, merged.span());
            entries.extend(holes.into_iter().map(|hole| Entry::of_hole(content, hole, merged.newest_ms)));
        }
        entries
    }
}

/// The parts of a range that none of the spans has, in order.
fn uncovered(spans: &[Range<u64>], mut range: Range<u64>) -> Vec<Range<u64>> {
    let mut spans = spans.to_vec();
    spans.sort_by_key(|span| span.start);
    let mut parts = Vec::new();
    for span in spans {
        parts.push(range.start..span.start.min(range.end));
        range.start = range.start.max(span.end);
    }
    parts.push(range);
    parts.retain(|part| !part.is_empty());
    parts
}

/// The same without the parts in front of a file that names no predecessor.
fn holes(spans: &[Range<u64>], range: Range<u64>) -> Vec<Range<u64>> {
    let mut parts = uncovered(spans, range);
    parts.retain(|part| !part.end.is_multiple_of(POSITIONS_PER_MS));
    parts
}

/// Whether a file with notes has ended in a period, and its loss might leave no hole because a later file names no predecessor.
pub fn has_unlinked_notes(files: &[File], period: &Range<u64>) -> bool {
    let starts = files.iter().map(|file| file.label.span().start);
    let last_unlinked = starts.filter(|start| start.is_multiple_of(POSITIONS_PER_MS)).max().unwrap_or(0);
    let mut earlier = files.iter().filter(|file| file.label.span().end < last_unlinked);
    earlier.any(|file| file.label.has_notes && period.contains(&file.label.newest_ms))
}

/// Whether an erasure that was not found covers records that are still kept, and no operator has accepted a loss that may explain it.
pub fn is_erasure_needed(erased_ms: u64, files: &[File], coverage: &Coverage) -> bool {
    let earlier = || files.iter().filter(|file| file.label.oldest_ms <= erased_ms);
    erased_ms >= coverage.kept_since_ms && earlier().next().is_some() && !earlier().any(File::is_stand_in)
}

/// When the records of a hole were made. After a step back of the clock, positions are ahead of the times in the files' names.
fn period_of(positions: &Range<u64>, files: &[File], now_ms: u64) -> Gap {
    let mut since_ms = positions.start / POSITIONS_PER_MS;
    let mut until_ms = now_ms.min(positions.end / POSITIONS_PER_MS);
    for File { label, .. } in files {
        if label.span().end == positions.start {
            since_ms = since_ms.min(label.newest_ms);
        } else if label.span().contains(&positions.end) {
            until_ms = until_ms.min(label.newest_ms);
        }
    }
    Gap { since_ms: since_ms.min(until_ms), until_ms, records: 0 }
}

impl Archive {
    /// Finds out which positions some files have. It reads only the files with holes.
    pub(crate) async fn spans(&self, files: &[File]) -> Result<Spans> {
        let mut spans = Spans::default();
        for file in files {
            spans.notes.extend(self.spans_of(file, Content::Notes).await?);
            if !file.is_copy() {
                spans.records.extend(self.spans_of(file, Content::Records).await?);
            }
        }
        Ok(spans)
    }

    async fn spans_of(&self, file: &File, content: Content) -> Result<Vec<Range<u64>>> {
        let mut holes = Vec::new();
        if file.label.has_holes {
            let read = async {
                let bounds = Bounds::of(Key::holes(content).range());
                let mut entries = Scan::open(self, vec![file.clone()], bounds, None).await?;
                while let Some(entry) = entries.next().await? {
                    holes.push(entry.hole());
                }
                Ok(())
            };
            match read.await {
                Err(Error::Unreadable { .. }) => return Ok(Vec::new()),
                result => result?,
            }
        }
        Ok(uncovered(&holes, file.label.span()))
    }

    /// The coverage for a reader that needs no file.
    pub(crate) fn coverage_of_journal(&self, status: &JournalStatus) -> Result<Coverage> {
        Ok(Coverage {
            kept_since_ms: self.retained_since_ms(status).max(status.expired_ms + 1),
            began_ms: self.journal()?.archive_since_ms().unwrap_or(0),
            ..Coverage::default()
        })
    }

    /// The coverage of a partition whose status has just been read.
    pub(crate) async fn current_coverage(&self, status: &JournalStatus) -> Result<Coverage> {
        let listing = self.current_listing(status).await?;
        self.coverage(status, &listing)
    }

    /// Compares a listing with the status of its journal, which was read before it.
    pub(crate) fn coverage(&self, status: &JournalStatus, Listing { files, spans }: &Listing) -> Result<Coverage> {
        let mut coverage = self.coverage_of_journal(status)?;
        if files.is_empty() && self.last_check.has_found_nothing() {
            // What has left the journal is in another archive.
            coverage.began_ms = coverage.began_ms.max(status.filed_position() / POSITIONS_PER_MS);
            return Ok(coverage);
        }
        if files.iter().any(|file| file.label.newest_ms <= status.expired_ms) {
            // Expired files were restored, so the holes tell what is still missing.
            coverage.kept_since_ms = self.retained_since_ms(status);
        }
        let end_of_files = files.iter().map(|file| file.label.span().end).max().unwrap_or(0);
        let expected = 1..end_of_files.max(status.filed_position() + 1);
        let stand_ins: Vec<_> = files.iter().filter(|file| file.is_stand_in()).map(|file| file.label.span()).collect();
        let lost = |spans: &[Range<u64>]| {
            let mut lost = Vec::new();
            for positions in holes(spans, expected.clone()) {
                let mut period = period_of(&positions, files, status.now_ms);
                period.since_ms = period.since_ms.max(coverage.kept_since_ms);
                if positions.start == expected.start {
                    period.since_ms = period.since_ms.max(coverage.began_ms);
                }
                // Of the files that are written during a listing, it can have a later one and lack an earlier one.
                let is_in_journal =
                    positions.start > status.filed_position() && period.until_ms >= status.archived_until_ms();
                if period.since_ms <= period.until_ms && !is_in_journal {
                    let is_accepted = uncovered(&stand_ins, positions.clone()).is_empty();
                    lost.push(Hole { positions, period, is_accepted });
                }
            }
            lost
        };
        let lost_records = lost(&spans.records);
        let lost_notes = lost(&spans.notes);
        let missing_end = lost_notes.iter().find(|hole| hole.positions.end > end_of_files).cloned();
        Ok(Coverage { lost_records, lost_notes, missing_end, ..coverage })
    }

    /// The times within a period of which the archive may lack records: what the journal has lost, what has expired under a
    /// shorter retention, and the holes. With a workspace, only those that may concern it.
    pub(crate) async fn missing(
        &self,
        (status, files, coverage): (&JournalStatus, &[File], &Coverage),
        period: &Range<u64>,
        workspace: Option<&WorkspaceId>,
    ) -> Result<Vec<Gap>> {
        let mut gaps = self.stored_gaps((status, files), period, workspace).await?;
        let since_ms = self.retained_since_ms(status).max(coverage.began_ms);
        if since_ms < coverage.kept_since_ms {
            gaps.push(Gap { since_ms, until_ms: coverage.kept_since_ms - 1, records: 0 });
        }
        gaps.extend(coverage.lost_records.iter().map(|hole| hole.period));
        gaps.retain(|gap| gap.touches(period));
        Ok(gaps)
    }

    /// Tells the operator of each hole that is not accepted.
    pub(crate) fn report_holes(&self, status: &JournalStatus, coverage: &Coverage) {
        for hole in coverage.lost_records.iter().filter(|hole| !hole.is_accepted) {
            self.report(ArchiveWork::Read, &self.error_of_hole(status, hole));
        }
    }

    /// The error names an empty copy of notes that would stand in for the hole's files.
    pub(crate) fn error_of_hole(&self, status: &JournalStatus, Hole { positions, period, .. }: &Hole) -> Error {
        let label = Label::new(positions.start..=positions.end - 1, period.since_ms, period.until_ms);
        Error::Hole { period: *period, stand_in: format!("{}/{}", self.folder(status.partition), label.name_of_copy()) }
    }
}
