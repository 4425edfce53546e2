//! Writes a file as a stream.

use bytes::Bytes;
use object_store::buffered::BufWriter;
use object_store::path::Path;
use tokio::io::AsyncWriteExt;
use zstd::bulk::Compressor;

use super::{Entry, MAGIC, Pointer, place};
use crate::Archive;
use crate::error::{Error, Result};
use crate::files::Label;

/// A block ends with the entry that brings it to this size, before compression.
const DATA_BLOCK_BYTES: usize = 64 << 10;
const INDEX_BLOCK_BYTES: usize = 16 << 10;

/// A larger file is uploaded in parts of this size, one at a time.
pub const UPLOAD_PART_BYTES: usize = 8 << 20;

/// Higher levels save a few percent, and take the time from deliveries.
const COMPRESSION_LEVEL: i32 = 1;

/// A file that is being written. It exists once it is finished.
pub struct Writer<'a> {
    archive: &'a Archive,
    label: Label,
    upload: BufWriter,
    offset: u64,
    /// The unfinished block of each level.
    blocks: Vec<Block>,
    compressor: Compressor<'static>,
}

struct Block {
    bytes: Vec<u8>,
    last_key: Bytes,
    oldest_ms: u64,
    newest_ms: u64,
}

impl Block {
    fn new(level: usize) -> Self {
        let level = u8::try_from(level).expect("each level has far fewer blocks than the one below");
        Self { bytes: vec![level], last_key: Bytes::new(), oldest_ms: u64::MAX, newest_ms: 0 }
    }

    fn add(&mut self, entry: Entry, oldest_ms: u64) {
        entry.encode(&mut self.bytes);
        self.oldest_ms = self.oldest_ms.min(oldest_ms);
        self.newest_ms = self.newest_ms.max(entry.at_ms);
        self.last_key = entry.key;
    }
}

impl<'a> Writer<'a> {
    pub fn new(archive: &'a Archive, path: Path, label: Label) -> Result<Self> {
        let objects = archive.parts.storage.objects.clone();
        let upload = BufWriter::with_capacity(objects, path, UPLOAD_PART_BYTES).with_max_concurrency(1);
        let mut compressor = Compressor::new(COMPRESSION_LEVEL)?;
        compressor.include_checksum(true)?;
        Ok(Self { archive, label, upload, offset: 0, blocks: vec![Block::new(0)], compressor })
    }

    /// Adds an entry, whose key must be above all earlier ones.
    pub async fn push(&mut self, entry: Entry) -> Result<()> {
        let at_ms = entry.at_ms;
        self.blocks[0].add(entry, at_ms);
        let mut level = 0;
        while self.blocks[level].bytes.len() >= if level == 0 { DATA_BLOCK_BYTES } else { INDEX_BLOCK_BYTES } {
            self.end_block(level).await?;
            level += 1;
        }
        Ok(())
    }

    pub async fn finish(mut self) -> Result<()> {
        let mut level = 0;
        while level + 1 < self.blocks.len() {
            if !self.blocks[level].last_key.is_empty() {
                self.end_block(level).await?;
            }
            level += 1;
        }
        let root = self.blocks.remove(level);
        let pointer = self.write_block(&root).await?;
        self.upload.put([&pointer.encode()[..], &MAGIC].concat().into()).await?;
        self.upload.shutdown().await.map_err(|error| error.downcast().map_or_else(Error::Io, Error::Storage))
    }

    /// Removes the parts that were uploaded. If that fails, the bucket's rule for unfinished uploads does.
    pub async fn abort(mut self) {
        let _ = self.upload.abort().await;
    }

    /// Writes the block of a level, and adds its pointer to the level above.
    async fn end_block(&mut self, level: usize) -> Result<()> {
        let block = std::mem::replace(&mut self.blocks[level], Block::new(level));
        let pointer = self.write_block(&block).await?;
        if self.blocks.len() == level + 1 {
            self.blocks.push(Block::new(level + 1));
        }
        let entry = Entry { key: block.last_key, at_ms: block.newest_ms, value: pointer.encode().into() };
        self.blocks[level + 1].add(entry, block.oldest_ms);
        Ok(())
    }

    async fn write_block(&mut self, block: &Block) -> Result<Pointer> {
        let mut stored = self.compressor.compress(&block.bytes)?;
        if self.label.key.is_some() {
            let cipher = self.archive.parts.cipher.as_ref();
            let sealed = cipher.and_then(|cipher| cipher.seal(&place(self.label.id, self.offset), &stored));
            stored = sealed.expect("a label has a key only if the key ring has it");
        }
        let bytes = u32::try_from(stored.len()).expect("no event has 4 GiB");
        let pointer = Pointer { offset: self.offset, bytes, oldest_ms: block.oldest_ms };
        self.offset += u64::from(bytes);
        // The buffer has the capacity of the uncompressed block, and the upload keeps it.
        self.upload.put(Bytes::copy_from_slice(&stored)).await?;
        // Deliveries share these threads.
        tokio::task::yield_now().await;
        Ok(pointer)
    }
}
