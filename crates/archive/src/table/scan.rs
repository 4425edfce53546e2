//! Reads several files as if they were one. Queries, merges and the export all do this.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::ops::Range;

use bytes::Bytes;
use futures_util::{StreamExt, TryStreamExt, stream};

use super::Entry;
use super::read::Cursor;
use crate::Archive;
use crate::damage::PassedOver;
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

/// The entries of several files in the order of their keys, each key once.
pub struct Scan<'a> {
    bounds: Bounds,
    cursors: Vec<Cursor<'a>>,
    /// The next entry of each cursor: its key, the number of the cursor, its time and its value.
    heads: BinaryHeap<Reverse<(Bytes, usize, u64, Bytes)>>,
    /// The cursors without a head. They read on only when another entry is needed.
    spent: Vec<usize>,
    passed_over: Option<PassedOver>,
}

impl<'a> Scan<'a> {
    /// With `passed_over`, a file ends where it is damaged, and is noted there. Otherwise that is an error.
    pub async fn open(
        archive: &'a Archive,
        files: Vec<File>,
        bounds: Bounds,
        passed_over: Option<&PassedOver>,
    ) -> Result<Self> {
        let mut openings = Vec::new();
        for file in files {
            if file.label.touches(&bounds.period) {
                let opening = open_at_first(archive, file.clone(), &bounds);
                openings.push(async move { pass_over(opening.await, &file, passed_over) });
            }
        }
        let opened: Vec<_> = stream::iter(openings).buffered(OPENED_AT_ONCE).try_collect().await?;
        let mut scan = Self {
            bounds,
            cursors: Vec::new(),
            heads: BinaryHeap::new(),
            spent: Vec::new(),
            passed_over: passed_over.cloned(),
        };
        for (cursor, Entry { key, at_ms, value }) in opened.into_iter().flatten() {
            scan.heads.push(Reverse((key, scan.cursors.len(), at_ms, value)));
            scan.cursors.push(cursor);
        }
        Ok(scan)
    }

    pub async fn next(&mut self) -> Result<Option<Entry>> {
        self.next_if(|_| true).await
    }

    /// Takes the next entry if it has a wanted key.
    pub async fn next_if(&mut self, is_wanted: impl Fn(&[u8]) -> bool) -> Result<Option<Entry>> {
        while let Some(number) = self.spent.pop() {
            let next = self.cursors[number].next(&self.bounds).await;
            if let Some(Entry { key, at_ms, value }) =
                pass_over(next, &self.cursors[number].file, self.passed_over.as_ref())?
            {
                self.heads.push(Reverse((key, number, at_ms, value)));
            }
        }
        let Some(entry) = self.take_head(is_wanted) else { return Ok(None) };
        while self.take_head(|key| key == entry.key).is_some() {}
        Ok(Some(entry))
    }

    /// Passes over the entries below a key.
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

    fn take_head(&mut self, is_wanted: impl Fn(&[u8]) -> bool) -> Option<Entry> {
        if !is_wanted(&self.heads.peek()?.0.0) {
            return None;
        }
        let Reverse((key, number, at_ms, value)) = self.heads.pop()?;
        self.spent.push(number);
        Some(Entry { key, at_ms, value })
    }
}

fn pass_over<T>(read: Result<Option<T>>, file: &File, passed_over: Option<&PassedOver>) -> Result<Option<T>> {
    if let (Err(Error::Unreadable { .. }), Some(passed_over)) = (&read, passed_over) {
        passed_over.add(file.label.oldest_ms, file.label.newest_ms);
        return Ok(None);
    }
    read
}

/// Opens a file and reads its first entry. `None` if it has none within the bounds.
async fn open_at_first<'a>(archive: &'a Archive, file: File, bounds: &Bounds) -> Result<Option<(Cursor<'a>, Entry)>> {
    let mut cursor = Cursor::open(archive, file).await?;
    Ok(cursor.next(bounds).await?.map(|entry| (cursor, entry)))
}
