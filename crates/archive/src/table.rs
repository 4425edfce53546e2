//! The content of a file: entries in the order of their keys, in blocks, with a tree of index blocks.
//!
//! ```text
//! file     block … block, pointer to the root, "RCA", version
//! block    zstd(level, entry …), encrypted if the name has a key; level 0 has the data
//! entry    length of the key (2), length of the value (4), time (8), key, value
//! pointer  offset (8), length (4), oldest time (8)
//! ```
//!
//! Numbers are big-endian. An entry of an index block has the last key and the newest time of a block, and the pointer to
//! it. A reader thus skips blocks by key and by time, and holds one block per level, however large the file is.

mod cache;
mod read;
mod scan;
#[cfg(test)]
mod tests;
mod write;

use bytes::{Buf, BufMut, Bytes};

pub use self::cache::Cache;
pub use self::read::{estimate, try_block};
pub use self::scan::{Bounds, Direction, OPENED_AT_ONCE, Run, Scan};
pub use self::write::{UPLOAD_PART_BYTES, Writer};

/// The version of the files. It is in the name of their folder too, so no release finds files that it cannot read.
pub const VERSION: u8 = 1;

const MAGIC: [u8; 4] = [b'R', b'C', b'A', VERSION];

const POINTER_BYTES: usize = 20;

/// A key with its value.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Entry {
    pub key: Bytes,
    /// When it happened, in Unix milliseconds.
    pub at_ms: u64,
    pub value: Bytes,
}

impl Entry {
    fn encode(&self, block: &mut Vec<u8>) {
        block.put_u16(u16::try_from(self.key.len()).expect("a key consists of a few ids"));
        block.put_u32(u32::try_from(self.value.len()).expect("no event has 4 GiB"));
        block.put_u64(self.at_ms);
        block.put_slice(&self.key);
        block.put_slice(&self.value);
    }

    /// Takes an entry from the beginning of a block. `None` if it is cut off.
    fn decode(block: &mut Bytes) -> Option<Self> {
        let key_bytes = usize::from(block.try_get_u16().ok()?);
        let value_bytes = block.try_get_u32().ok()? as usize;
        let at_ms = block.try_get_u64().ok()?;
        let is_whole = block.len() >= key_bytes + value_bytes;
        is_whole.then(|| Self { key: block.split_to(key_bytes), at_ms, value: block.split_to(value_bytes) })
    }
}

/// Where a block is, and the time of the oldest entry in or below it.
#[derive(Clone, Copy)]
pub struct Pointer {
    offset: u64,
    bytes: u32,
    oldest_ms: u64,
}

impl Pointer {
    fn encode(self) -> Vec<u8> {
        [&self.offset.to_be_bytes()[..], &self.bytes.to_be_bytes(), &self.oldest_ms.to_be_bytes()].concat()
    }

    fn decode(mut bytes: &[u8]) -> Option<Self> {
        Some(Self {
            offset: bytes.try_get_u64().ok()?,
            bytes: bytes.try_get_u32().ok()?,
            oldest_ms: bytes.try_get_u64().ok()?,
        })
    }
}

/// What the encryption of a block is bound to, so that no block can take the place of another.
fn place(file_id: u64, offset: u64) -> String {
    format!("{file_id:016x} {offset}")
}
