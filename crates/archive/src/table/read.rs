//! Reads the entries of one file in order, or in reverse.

use std::ops::Range;

use bytes::{Buf, Bytes};
use object_store::ObjectStoreExt;

use super::{Bounds, Entry, MAGIC, POINTER_BYTES, Pointer, place};
use crate::Archive;
use crate::error::{Error, Result};
use crate::files::File;

/// This much of a file's end is read first. It has the root, and is all of a small file.
const TAIL_BYTES: u64 = 16 << 10;

/// A reader that goes from block to block reads ahead by as much as it has used, up to this. It thus wastes at most half.
const READ_AHEAD_BYTES_MAX: u64 = 512 << 10;

/// A block that is further than this from the previous one is a jump, after which a reader begins to count again.
const JUMP_BYTES: u64 = 32 << 10;

/// No block is larger: it has at most one event beyond its size.
const BLOCK_BYTES_MAX: usize = 32 << 20;

/// A place in a file.
pub struct Cursor<'a> {
    archive: &'a Archive,
    pub file: File,
    /// The block that was read last.
    last_block: Option<Pointer>,
    /// What is left of the blocks from the root down, each with its level.
    blocks: Vec<(u8, Bytes)>,
    /// The same for a cursor that goes backward. It decodes a block at once, since entries can only be found from the front.
    decoded: Vec<(u8, Vec<Entry>)>,
    /// Parts of the file that were read, each with its offset.
    tail: (u64, Bytes),
    window: (u64, Bytes),
    /// Where the last block with data was, and the size of those that have followed the last jump.
    last_data: Option<Range<u64>>,
    read_ahead: u64,
}

impl<'a> Cursor<'a> {
    pub async fn open(archive: &'a Archive, file: File) -> Result<Self> {
        let (tail, window) = Default::default();
        let mut cursor = Self {
            archive,
            file,
            last_block: None,
            blocks: Vec::new(),
            decoded: Vec::new(),
            tail,
            window,
            last_data: None,
            read_ahead: 0,
        };
        if cursor.file.is_stand_in() {
            return Ok(cursor);
        }
        let start = cursor.file.size.saturating_sub(TAIL_BYTES);
        cursor.tail = (start, cursor.fetch_cached(start..cursor.file.size).await?);
        let footer = cursor.tail.1.strip_suffix(&MAGIC).and_then(<[u8]>::last_chunk::<POINTER_BYTES>);
        let root =
            footer.and_then(|footer| Pointer::decode(footer)).ok_or_else(|| cursor.unreadable("it is cut off"))?;
        cursor.descend(root, false).await?;
        Ok(cursor)
    }

    /// The next entry within the bounds.
    pub async fn next(&mut self, bounds: &Bounds) -> Result<Option<Entry>> {
        while let Some((level, rest)) = self.blocks.last_mut() {
            if rest.is_empty() {
                self.blocks.pop();
                continue;
            }
            let level = *level;
            let entry = Entry::decode(rest).ok_or_else(|| self.unreadable("an entry is cut off"))?;
            if entry.key < bounds.keys.start {
                continue;
            }
            let is_beyond = entry.key >= bounds.keys.end;
            if level > 0 {
                let pointer = Pointer::decode(&entry.value).ok_or_else(|| self.unreadable("a pointer is cut off"))?;
                if pointer.oldest_ms < bounds.period.end && entry.at_ms >= bounds.period.start {
                    self.descend(pointer, level == 1).await?;
                    continue;
                }
            }
            if is_beyond {
                self.blocks.clear();
            } else if level == 0 && bounds.period.contains(&entry.at_ms) {
                return Ok(Some(entry));
            }
        }
        Ok(None)
    }

    /// The next entry within the bounds, from their end. A cursor goes only one way.
    pub async fn previous(&mut self, bounds: &Bounds) -> Result<Option<Entry>> {
        self.decode_block(bounds)?;
        while let Some((level, entries)) = self.decoded.last_mut() {
            let level = *level;
            let Some(entry) = entries.pop() else {
                self.decoded.pop();
                continue;
            };
            if entry.key < bounds.keys.start {
                self.decoded.clear();
            } else if level > 0 {
                let pointer = Pointer::decode(&entry.value).ok_or_else(|| self.unreadable("a pointer is cut off"))?;
                if pointer.oldest_ms < bounds.period.end && entry.at_ms >= bounds.period.start {
                    self.descend(pointer, level == 1).await?;
                    self.decode_block(bounds)?;
                }
            } else if entry.key < bounds.keys.end && bounds.period.contains(&entry.at_ms) {
                return Ok(Some(entry));
            }
        }
        Ok(None)
    }

    /// Decodes the block that has just been read, up to its first entry beyond the bounds.
    fn decode_block(&mut self, bounds: &Bounds) -> Result<()> {
        let Some((level, mut rest)) = self.blocks.pop() else { return Ok(()) };
        let mut entries: Vec<Entry> = Vec::new();
        while !rest.is_empty() && entries.last().is_none_or(|last| last.key < bounds.keys.end) {
            entries.push(Entry::decode(&mut rest).ok_or_else(|| self.unreadable("an entry is cut off"))?);
        }
        self.decoded.push((level, entries));
        Ok(())
    }

    /// Counts in and below the lowest block, and leaves it. One block that is wholly within the bounds stands for the others.
    async fn count_block(&mut self, bounds: &Bounds) -> Result<u64> {
        let (level, mut rest) = self.blocks.last().cloned().unwrap_or_default();
        let mut count = 0;
        let mut of_whole = None;
        let mut previous_key = Bytes::new();
        while previous_key < bounds.keys.end
            && let Some(Entry { key, at_ms, value }) = Entry::decode(&mut rest)
        {
            let ends_within = bounds.keys.contains(&key) && bounds.period.contains(&at_ms);
            if level == 0 {
                count += u64::from(ends_within);
            } else if let Some(pointer) = Pointer::decode(&value)
                && key >= bounds.keys.start
                && pointer.oldest_ms < bounds.period.end
                && at_ms >= bounds.period.start
            {
                let begins_within = bounds.keys.contains(&previous_key) && bounds.period.contains(&pointer.oldest_ms);
                let is_whole = begins_within && ends_within && !rest.is_empty();
                let below = match of_whole {
                    Some(known) if is_whole => known,
                    _ => {
                        self.descend(pointer, false).await?;
                        Box::pin(self.count_block(bounds)).await?
                    }
                };
                if is_whole {
                    of_whole = Some(below);
                }
                count += below;
            }
            previous_key = key;
        }
        self.blocks.pop();
        Ok(count)
    }

    async fn descend(&mut self, pointer: Pointer, has_data: bool) -> Result<()> {
        self.last_block = Some(pointer);
        let range = pointer.offset..pointer.offset.saturating_add(pointer.bytes.into());
        if range.end > self.file.size {
            return Err(self.unreadable("a block is cut off"));
        }
        let mut stored = self.fetch(range, has_data).await?;
        if let Some(key) = &self.file.label.key {
            let cipher =
                self.archive.parts.cipher.as_ref().ok_or_else(|| self.unreadable(format!("it needs the key {key}")))?;
            let opened = cipher.open(&place(self.file.label.id, pointer.offset), stored.into());
            stored = opened.map_err(|error| self.unreadable(error))?.into();
        }
        let size = zstd::zstd_safe::get_frame_content_size(&stored).ok().flatten().and_then(|it| it.try_into().ok());
        let block = zstd::bulk::decompress(&stored, size.unwrap_or(0).min(BLOCK_BYTES_MAX));
        let mut block = Bytes::from(block.map_err(|error| self.unreadable(error))?);
        let level = block.try_get_u8().map_err(|error| self.unreadable(error))?;
        self.blocks.push((level, block));
        // Deliveries share these threads.
        tokio::task::yield_now().await;
        Ok(())
    }

    /// Reads a block as it is stored. Only what a lookup needs goes through the cache.
    async fn fetch(&mut self, range: Range<u64>, has_data: bool) -> Result<Bytes> {
        let read_ahead = if has_data { self.step_to(&range) } else { 0 };
        if let Some(block) = slice(&self.tail, &range).or_else(|| slice(&self.window, &range)) {
            return Ok(block);
        }
        if read_ahead == 0 {
            return self.fetch_cached(range).await;
        }
        let window = if self.decoded.is_empty() {
            range.start..range.end.saturating_add(read_ahead).min(self.file.size)
        } else {
            range.start.saturating_sub(read_ahead)..range.end
        };
        let objects = &self.archive.parts.storage.objects;
        self.window = (window.start, objects.get_range(&self.file.path, window).await?);
        slice(&self.window, &range).ok_or_else(|| self.unreadable("a block is cut off"))
    }

    /// Notes that a block with data is used. Returns how far to read ahead of it.
    fn step_to(&mut self, block: &Range<u64>) -> u64 {
        let distance = |last: Range<u64>| last.end.abs_diff(block.start).min(last.start.abs_diff(block.end));
        if self.last_data.replace(block.clone()).is_none_or(|last| distance(last) > JUMP_BYTES) {
            self.read_ahead = 0;
            return 0;
        }
        let read_ahead = self.read_ahead;
        self.read_ahead = READ_AHEAD_BYTES_MAX.min(read_ahead + block.end - block.start);
        read_ahead
    }

    async fn fetch_cached(&self, range: Range<u64>) -> Result<Bytes> {
        let Archive { cache, parts, .. } = self.archive;
        if range.is_empty() {
            return Ok(Bytes::new());
        }
        if let Some(known) =
            cache.get(&self.file.path, range.start).and_then(|part| slice(&(range.start, part), &range))
        {
            return Ok(known);
        }
        let part = parts.storage.objects.get_range(&self.file.path, range.clone()).await?;
        cache.insert(&self.file.path, range.start, &part);
        Ok(part)
    }

    fn unreadable(&self, cause: impl ToString) -> Error {
        for offset in self.last_block.iter().map(|block| block.offset).chain([self.tail.0]) {
            self.archive.cache.remove(&self.file.path, offset);
        }
        // The pointer to the root may itself be what is damaged.
        let block = if self.blocks.is_empty() && self.decoded.is_empty() { None } else { self.last_block };
        self.archive.note_damage(&self.file, block, cause.to_string())
    }
}

/// Opens a file, and reads one of its blocks.
pub async fn try_block(archive: &Archive, file: File, block: Option<Pointer>) -> Result<()> {
    let mut cursor = Cursor::open(archive, file).await?;
    match block {
        Some(block) => cursor.descend(block, false).await,
        None => Ok(()),
    }
}

/// About how many entries a file has within the bounds, if they are of similar sizes. It reads a few blocks per level.
pub async fn estimate(archive: &Archive, file: File, bounds: &Bounds) -> Result<u64> {
    Cursor::open(archive, file).await?.count_block(bounds).await
}

/// A range of the file, if a part that was read has all of it.
fn slice((offset, part): &(u64, Bytes), range: &Range<u64>) -> Option<Bytes> {
    let start = usize::try_from(range.start.checked_sub(*offset)?).ok()?;
    let end = usize::try_from(range.end - offset).ok()?;
    (end <= part.len()).then(|| part.slice(start..end))
}
