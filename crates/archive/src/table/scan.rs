//! Reads several files as if they were one. Queries, merges and the export all do this.

use std::cmp::Ordering;
use std::collections::BinaryHeap;
use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::{StreamExt, TryStreamExt, stream};

use super::Entry;
use super::read::Cursor;
use crate::Archive;
use crate::damage::SkippedPeriods;
use crate::error::{Error, Result};
use crate::files::File;

/// The number of files that are opened at the same time.
pub const OPENED_AT_ONCE: usize = 48;

/// Which entries are read.
#[derive(Clone, Debug)]
pub struct Bounds {
    pub keys: Range<Bytes>,
    /// Their times, in Unix milliseconds.
    pub period: Range<u64>,
}

impl Bounds {
    /// All entries. Keys begin with ASCII.
    pub fn all() -> Self {
        Self::of(Bytes::new()..Bytes::from_static(&[0xff]))
    }

    /// The entries with these keys, of any time.
    pub fn of(keys: Range<Bytes>) -> Self {
        Self { keys, period: 0..u64::MAX }
    }
}

/// The order of keys in which entries are read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Direction {
    Forward,
    Backward,
}

/// Entries in memory, in the order of their keys.
pub type Run = Arc<[Entry]>;

/// The entries of several files and runs in the order of their keys, each key once.
pub struct Scan<'a> {
    bounds: Bounds,
    direction: Direction,
    sources: Vec<Source<'a>>,
    heads: BinaryHeap<Head>,
    /// The sources without a head. They read on only when another entry is needed.
    spent: Vec<usize>,
    skipped_periods: Option<SkippedPeriods>,
}

enum Source<'a> {
    File(Box<Cursor<'a>>),
    /// With the indexes of the entries that are left.
    Run(Run, Range<usize>),
}

/// The next entry of a source. The one that is to be read first is the greatest.
#[derive(PartialEq, Eq)]
struct Head {
    entry: Entry,
    source: usize,
    direction: Direction,
}

impl Ord for Head {
    fn cmp(&self, other: &Self) -> Ordering {
        let by_key = match self.direction {
            Direction::Forward => other.entry.key.cmp(&self.entry.key),
            Direction::Backward => self.entry.key.cmp(&other.entry.key),
        };
        by_key.then(other.source.cmp(&self.source))
    }
}

impl PartialOrd for Head {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl<'a> Scan<'a> {
    /// With `skipped_periods`, a file ends where it is damaged, and is noted there. Otherwise that is an error.
    pub async fn open(
        archive: &'a Archive,
        files: Vec<File>,
        bounds: Bounds,
        skipped_periods: Option<&SkippedPeriods>,
    ) -> Result<Self> {
        Self::open_towards(Direction::Forward, archive, files, bounds, skipped_periods).await
    }

    /// The same in either direction. Only a scan that goes forward can seek.
    pub async fn open_towards(
        direction: Direction,
        archive: &'a Archive,
        files: Vec<File>,
        bounds: Bounds,
        skipped_periods: Option<&SkippedPeriods>,
    ) -> Result<Self> {
        let mut openings = Vec::new();
        for file in files {
            if file.label.touches(&bounds.period) {
                let opening = open_at_first(archive, file.clone(), &bounds, direction);
                openings.push(async move { skip_damaged(opening.await, &file, skipped_periods) });
            }
        }
        let opened: Vec<_> = stream::iter(openings).buffered(OPENED_AT_ONCE).try_collect().await?;
        let mut scan = Self {
            bounds,
            direction,
            sources: Vec::new(),
            heads: BinaryHeap::new(),
            spent: Vec::new(),
            skipped_periods: skipped_periods.cloned(),
        };
        for (cursor, entry) in opened.into_iter().flatten() {
            scan.heads.push(Head { entry, source: scan.sources.len(), direction });
            scan.sources.push(Source::File(cursor));
        }
        Ok(scan)
    }

    /// Adds entries to a scan that has not begun.
    pub fn with_runs(mut self, runs: &[Run]) -> Self {
        for run in runs {
            let end = run.partition_point(|entry| entry.key < self.bounds.keys.end);
            self.spent.push(self.sources.len());
            self.sources.push(Source::Run(run.clone(), 0..end));
        }
        self
    }

    pub async fn next(&mut self) -> Result<Option<Entry>> {
        self.next_if(|_| true).await
    }

    /// Takes the next entry if it has a wanted key.
    pub async fn next_if(&mut self, is_wanted: impl Fn(&[u8]) -> bool) -> Result<Option<Entry>> {
        while let Some(source) = self.spent.pop() {
            if let Some(entry) = self.read_on(source).await? {
                self.heads.push(Head { entry, source, direction: self.direction });
            } else {
                // This frees what the file's cursor has read ahead.
                self.sources[source] = Source::Run(Run::default(), 0..0);
            }
        }
        let Some(entry) = self.take_head(is_wanted) else { return Ok(None) };
        while self.take_head(|key| key == entry.key).is_some() {}
        Ok(Some(entry))
    }

    /// Skips the entries below a key.
    pub fn seek(&mut self, start: &Bytes) {
        if *start > self.bounds.keys.start {
            self.bounds.keys.start = start.clone();
            while self.take_head(|key| key < &start[..]).is_some() {}
        }
    }

    /// Returns the entry with a key, which must be above those that were read.
    pub async fn get(&mut self, key: &Bytes) -> Result<Option<Entry>> {
        self.seek(key);
        self.next_if(|found| found == &key[..]).await
    }

    async fn read_on(&mut self, source: usize) -> Result<Option<Entry>> {
        let Bounds { keys, period } = &self.bounds;
        match &mut self.sources[source] {
            Source::File(cursor) => {
                let next = step(cursor, &self.bounds, self.direction).await;
                skip_damaged(next, &cursor.file, self.skipped_periods.as_ref())
            }
            Source::Run(run, left) => {
                left.start = left.start.max(run.partition_point(|entry| entry.key < keys.start));
                let is_within = |index: &usize| period.contains(&run[*index].at_ms);
                let index = match self.direction {
                    Direction::Forward => left.find(is_within),
                    Direction::Backward => left.rfind(is_within),
                };
                Ok(index.map(|index| run[index].clone()))
            }
        }
    }

    fn take_head(&mut self, is_wanted: impl Fn(&[u8]) -> bool) -> Option<Entry> {
        if !is_wanted(&self.heads.peek()?.entry.key) {
            return None;
        }
        let Head { entry, source, .. } = self.heads.pop()?;
        self.spent.push(source);
        Some(entry)
    }
}

fn skip_damaged<T>(
    read: Result<Option<T>>,
    file: &File,
    skipped_periods: Option<&SkippedPeriods>,
) -> Result<Option<T>> {
    if let (Err(Error::Unreadable { .. }), Some(skipped_periods)) = (&read, skipped_periods) {
        skipped_periods.add(file.label.oldest_ms, file.label.newest_ms);
        return Ok(None);
    }
    read
}

/// Opens a file and reads its first entry. `None` if it has none within the bounds.
async fn open_at_first<'a>(
    archive: &'a Archive,
    file: File,
    bounds: &Bounds,
    direction: Direction,
) -> Result<Option<(Box<Cursor<'a>>, Entry)>> {
    let mut cursor = Cursor::open(archive, file).await?;
    Ok(step(&mut cursor, bounds, direction).await?.map(|entry| (Box::new(cursor), entry)))
}

async fn step(cursor: &mut Cursor<'_>, bounds: &Bounds, direction: Direction) -> Result<Option<Entry>> {
    match direction {
        Direction::Forward => cursor.next(bounds).await,
        Direction::Backward => cursor.previous(bounds).await,
    }
}
