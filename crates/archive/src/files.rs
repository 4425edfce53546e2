//! The names of files, and which of them are merged.
//!
//! A name is `<first position>-<last position>-<oldest ms>-<newest ms>-<flags>-<id>-<key id>.rca`. The flags are `m` for a
//! merged file or `s` for a segment, then `n` if it has notes (erasures or gaps), and `x` if all its records are in the indexes.
//! `h` follows if it has holes, and `p` if it is plain. The copy of its notes ends in `.rcn`.

use std::ops::{Range, RangeInclusive};

use object_store::path::Path;
use recadero_core::process::clock::HOUR_MS;

pub const DAY_MS: u64 = 24 * HOUR_MS;

/// An hour or a day is over when its last records have had this long to arrive.
const SETTLED_MS: u64 = 3 * 60 * 1000;

/// The number of files and the size up to which they are merged. These bound the memory and the time of a merge.
const MERGED_FILES_MAX: usize = 64;
const MERGED_BYTES_MAX: u64 = 4 << 30;

const EXTENSION: &str = ".rca";
const EXTENSION_OF_COPY: &str = ".rcn";

/// What the name of a file says.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Label {
    /// The positions of its records, and the unused ones since the previous file.
    pub positions: RangeInclusive<u64>,
    /// Their times, in Unix milliseconds.
    pub oldest_ms: u64,
    pub newest_ms: u64,
    pub is_merged: bool,
    pub has_notes: bool,
    /// Whether the indexes of contacts and of unusual attempts have all its records.
    pub is_indexed: bool,
    /// Whether it lists positions whose files were missing or damaged when it was merged.
    pub has_holes: bool,
    /// Whether it is known to revise no other file: it queues no earlier event, and has no gap that may hide such a record.
    pub is_plain: bool,
    pub id: u64,
    /// The id of the key that encrypts it.
    pub key: Option<String>,
}

/// A file of the archive.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct File {
    pub path: Path,
    pub size: u64,
    pub label: Label,
    /// The path and the size of the copy of its notes. A copy whose file is gone counts as a file itself.
    pub copy: Option<(Path, u64)>,
}

impl Label {
    /// The label of a segment without notes, an id and a key.
    pub fn new(positions: RangeInclusive<u64>, oldest_ms: u64, newest_ms: u64) -> Self {
        Self {
            positions,
            oldest_ms,
            newest_ms,
            is_merged: false,
            has_notes: false,
            is_indexed: true,
            has_holes: false,
            is_plain: false,
            id: 0,
            key: None,
        }
    }

    pub fn span(&self) -> Range<u64> {
        *self.positions.start()..self.positions.end().saturating_add(1)
    }

    pub fn name(&self) -> String {
        self.stem() + EXTENSION
    }

    pub fn name_of_copy(&self) -> String {
        self.stem() + EXTENSION_OF_COPY
    }

    fn stem(&self) -> String {
        let Self { positions, oldest_ms, newest_ms, id, .. } = self;
        let (first, last) = (positions.start(), positions.end());
        let kind = if self.is_merged { "m" } else { "s" };
        let notes = if self.has_notes { "n" } else { "" };
        let indexes = if self.is_indexed { "x" } else { "" };
        let holes = if self.has_holes { "h" } else { "" };
        let plain = if self.is_plain { "p" } else { "" };
        let key = self.key.as_deref().unwrap_or_default();
        format!("{first:016x}-{last:016x}-{oldest_ms}-{newest_ms}-{kind}{notes}{indexes}{holes}{plain}-{id:016x}-{key}")
    }

    /// The label of the file into which these are merged. `None` without any.
    pub fn of_merge(files: &[File], id: u64, key: Option<String>) -> Option<Self> {
        let labels = || files.iter().map(|file| &file.label);
        let first = labels().map(|label| *label.positions.start()).min()?;
        Some(Self {
            positions: first..=last_position(files),
            oldest_ms: labels().map(|label| label.oldest_ms).min()?,
            newest_ms: labels().map(|label| label.newest_ms).max()?,
            is_merged: true,
            has_notes: labels().any(|label| label.has_notes),
            is_indexed: labels().all(|label| label.is_indexed),
            has_holes: false,
            is_plain: labels().all(|label| label.is_plain),
            id,
            key,
        })
    }

    /// Whether the file can have records of a period.
    pub fn touches(&self, period: &Range<u64>) -> bool {
        self.oldest_ms < period.end && self.newest_ms >= period.start
    }
}

impl File {
    pub fn parse(path: Path, size: u64) -> Option<Self> {
        let name = path.filename()?;
        let stem = name.strip_suffix(EXTENSION).or_else(|| name.strip_suffix(EXTENSION_OF_COPY))?;
        let fields: Vec<_> = stem.splitn(7, '-').collect();
        let [first, last, oldest_ms, newest_ms, flags, id, key] = fields[..] else { return None };
        let hexadecimal = |digits| u64::from_str_radix(digits, 16).ok();
        let label = Label {
            positions: hexadecimal(first)?..=hexadecimal(last)?,
            oldest_ms: oldest_ms.parse().ok()?,
            newest_ms: newest_ms.parse().ok()?,
            is_merged: flags.contains('m'),
            has_notes: flags.contains('n'),
            is_indexed: flags.contains('x'),
            has_holes: flags.contains('h'),
            is_plain: flags.contains('p'),
            id: hexadecimal(id)?,
            key: (!key.is_empty()).then(|| key.to_owned()),
        };
        Some(Self { path, size, label, copy: None })
    }

    /// Whether it is a copy of notes, which has no records.
    pub fn is_copy(&self) -> bool {
        self.path.as_ref().ends_with(EXTENSION_OF_COPY)
    }

    /// Whether an operator has created it to accept the loss of its positions. It is never read or merged.
    pub fn is_stand_in(&self) -> bool {
        self.is_copy() && !self.label.has_notes
    }

    pub fn copy(&self) -> Option<Self> {
        self.copy.clone().map(|(path, size)| Self { path, size, label: self.label.clone(), copy: None })
    }
}

pub fn last_position(files: &[File]) -> u64 {
    files.iter().map(|file| *file.label.positions.end()).max().unwrap_or(0)
}

/// Splits files, which are in order, wherever no later one has a position of an earlier one. Usually each stands alone.
pub fn overlapping(files: &[File]) -> Vec<&[File]> {
    let mut last = 0;
    let overlaps = |previous: &File, next: &File| {
        last = last.max(*previous.label.positions.end());
        *next.label.positions.start() <= last
    };
    files.chunk_by(overlaps).collect()
}

/// The files that become one.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Period {
    Day(u64),
    Hour(u64),
    /// Segments of the hour in progress. They wait until there are many.
    Recent,
    /// The result of that. It waits for the end of its hour, or it would be rewritten again and again.
    RecentlyMerged,
}

impl Period {
    fn of(files: &[File], now_ms: u64) -> Self {
        let newest_ms = files.iter().map(|file| file.label.newest_ms).max().unwrap_or(0);
        let settled_ms = now_ms.saturating_sub(SETTLED_MS);
        if newest_ms / DAY_MS < settled_ms / DAY_MS {
            Self::Day(newest_ms / DAY_MS)
        } else if newest_ms / HOUR_MS < settled_ms / HOUR_MS {
            Self::Hour(newest_ms / HOUR_MS)
        } else if files.iter().any(|file| file.label.is_merged) {
            Self::RecentlyMerged
        } else {
            Self::Recent
        }
    }
}

/// Divides files, which are in order, into groups. A group of several files is to be merged.
pub fn plan_merges(files: &[File], now_ms: u64) -> Vec<Vec<File>> {
    let size = |files: &[File]| files.iter().map(|file| file.size).sum::<u64>();
    let mut groups: Vec<(Period, Vec<File>, bool)> = Vec::new();
    for next in overlapping(files) {
        let period = Period::of(next, now_ms);
        match groups.last_mut() {
            Some((last, group, is_full)) if *last == period && period != Period::RecentlyMerged => {
                *is_full = group.len() + next.len() > MERGED_FILES_MAX || size(group) + size(next) > MERGED_BYTES_MAX;
                if !*is_full {
                    group.extend_from_slice(next);
                    continue;
                }
            }
            _ => {}
        }
        groups.push((period, next.to_vec(), false));
    }
    let mut planned = Vec::new();
    for (period, group, is_full) in groups {
        if period == Period::Recent && !is_full {
            planned.extend(overlapping(&group).into_iter().map(<[File]>::to_vec));
        } else {
            planned.push(group);
        }
    }
    planned
}

#[cfg(test)]
mod tests {
    use super::*;

    const MINUTE_MS: u64 = 60_000;

    /// A segment of these minutes, which are also its positions.
    fn file(minutes: RangeInclusive<u64>, size: u64) -> File {
        let (oldest_ms, newest_ms) = (minutes.start() * MINUTE_MS, minutes.end() * MINUTE_MS);
        let label = Label { id: 7, ..Label::new(minutes, oldest_ms, newest_ms) };
        File { path: label.name().into(), size, label, copy: None }
    }

    fn planned(files: &[File], minute: u64) -> Vec<usize> {
        plan_merges(files, minute * MINUTE_MS).iter().map(Vec::len).collect()
    }

    #[test]
    fn a_name_says_all_about_its_file() {
        let label =
            Label { is_merged: true, has_notes: true, key: Some("2027-a.b".to_owned()), ..file(3..=9, 1).label };
        assert_eq!(label.name(), "0000000000000003-0000000000000009-180000-540000-mnx-0000000000000007-2027-a.b.rca");
        assert_eq!(File::parse(label.name().into(), 1).unwrap().label, label);
        assert_eq!(File::parse("notes.txt".into(), 1), None);
    }

    #[test]
    fn hours_and_days_are_merged_when_they_are_over() {
        let files: Vec<_> = [1, 2, 61, 62, 1441, 1442].map(|minute| file(minute..=minute, 1)).into();
        assert_eq!(planned(&files[..4], 62), [1, 1, 1, 1]);
        assert_eq!(planned(&files[..4], 63), [2, 1, 1]);
        assert_eq!(planned(&files, 1443), [4, 1, 1]);
    }

    #[test]
    fn files_that_overlap_are_always_merged() {
        let files = [file(1..=9, 1), file(2..=3, 1), file(9..=10, 1), file(11..=12, 1)];
        assert_eq!(planned(&files, 13), [3, 1]);
    }

    #[test]
    fn a_merge_is_bounded_in_files_and_bytes() {
        let many: Vec<_> = (0..130)
            .map(|at| File { label: Label { positions: at..=at, ..file(1..=1, 1).label }, ..file(1..=1, 1) })
            .collect();
        assert_eq!(planned(&many, 2), [64, 64, 1, 1]);
        assert_eq!(planned(&many, 100), [64, 64, 2]);
        let large: Vec<_> = (0..3).map(|minute| file(minute..=minute, MERGED_BYTES_MAX / 2)).collect();
        assert_eq!(planned(&large, 100), [2, 1]);
    }
}
