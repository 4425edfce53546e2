//! Compresses the bodies of events, each by itself, before they are encrypted.
//!
//! A compressed body is [`MARKER`], the number of its dictionary, and a zstd frame. A dictionary is a file in
//! `dictionaries`, with text that events are likely to contain. Stored bodies need it for ever, so it is never changed or
//! removed. A better one gets the next number, and a new format.
//!
//! Rejected:
//!
//! - Compressing several bodies together. They leave and are erased one by one.
//! - Compressing old log rows together, which would hide them from erasure and searches. They are only packed.
//! - A dictionary in the store, which a failover could lose.
//! - A dictionary that is trained on customers' events, from which their data could not be erased.

use std::cell::RefCell;
use std::io;

use bytes::Bytes;
use recadero_core::store::Result;
use zstd::bulk::{Compressor, Decompressor};

use crate::connection::reply::corrupt;

/// What a compressed body begins with. JSON and encrypted values never do.
const MARKER: u8 = 2;

const DICTIONARY_NUMBER: u8 = 1;
const DICTIONARY: &[u8] = include_bytes!("../../dictionaries/1.txt");

/// The fastest level that also codes single bytes by their frequency.
const LEVEL: i32 = 1;

/// No option allows a larger event.
const BODY_BYTES_MAX: usize = 16 << 20;

thread_local! {
    static COMPRESSOR: io::Result<RefCell<Compressor<'static>>> =
        Compressor::with_dictionary(LEVEL, DICTIONARY).map(RefCell::new);
    static DECOMPRESSOR: io::Result<RefCell<Decompressor<'static>>> =
        Decompressor::with_dictionary(DICTIONARY).map(RefCell::new);
}

/// Returns the compressed body, or `None` if it would not be smaller.
pub(crate) fn compress(body: &[u8]) -> Option<Bytes> {
    if body.len() > BODY_BYTES_MAX {
        return None;
    }
    let frame = COMPRESSOR.with(|compressor| compressor.as_ref().ok()?.borrow_mut().compress(body).ok())?;
    let compressed = [&[MARKER, DICTIONARY_NUMBER], &frame[..]].concat();
    (compressed.len() < body.len()).then(|| compressed.into())
}

/// Returns the body as it was published, with `size` bytes. A body is compressed only if it is smaller than that.
pub(crate) fn decompress(stored: Bytes, size: u64) -> Result<Bytes> {
    let frame = match &stored[..] {
        _ if stored.len() as u64 == size => return Ok(stored),
        [MARKER, DICTIONARY_NUMBER, frame @ ..] => frame,
        [MARKER, ..] => return Err(corrupt("a body with an unknown dictionary")),
        _ => return Ok(stored),
    };
    let capacity = usize::try_from(size).unwrap_or(usize::MAX).min(BODY_BYTES_MAX);
    let body = DECOMPRESSOR.with(|it| it.as_ref().ok()?.borrow_mut().decompress(frame, capacity).ok());
    body.filter(|body| body.len() as u64 == size).map(Bytes::from).ok_or_else(|| corrupt("a compressed body"))
}

#[cfg(test)]
mod tests {
    use base64::prelude::*;

    use super::*;

    const BODY: &[u8] = br#"{"contact":{"id":7,"firstName":"Eva","lastName":"Lim"},"event_type":"contact.updated"}"#;

    #[test]
    fn stored_format_of_a_compressed_body() {
        let digest = BASE64_STANDARD.encode(recadero_core::security::sha256::digest(&[DICTIONARY]));
        assert_eq!(digest, "EUSyUGwGVIt8xtODpxojcb6JwvaT9oFg3JS8zDSedfE=", "stored bodies need this dictionary");
        let stored = BASE64_STANDARD.decode("AgEotS/9IFaVAAAgN0V2fQQAnGYcgASBzFVnYQU=").expect("base64");
        assert_eq!(decompress(stored.into(), BODY.len() as u64).expect("it is intact"), BODY);
    }

    #[test]
    fn a_body_is_compressed_only_if_that_makes_it_smaller() {
        let compressed = compress(BODY).expect("it is like the dictionary");
        assert!(compressed.len() < BODY.len() * 2 / 3, "{}", compressed.len());
        assert_eq!(decompress(compressed, BODY.len() as u64).expect("it is intact"), BODY);
        assert_eq!(compress(b"{}"), None);
        assert_eq!(decompress(Bytes::from_static(b"\x02\x01"), 2).expect("it is not compressed"), "\x02\x01");
    }

    #[test]
    fn a_body_never_becomes_larger_than_it_was_published() {
        let bomb = compress(&vec![b' '; BODY_BYTES_MAX]).expect("it is uniform");
        assert!(bomb.len() < 1_024 && decompress(bomb, 1_024).is_err());
        let frame = zstd::bulk::compress(&vec![b' '; BODY_BYTES_MAX + 1], LEVEL).expect("it can be compressed");
        let beyond_any_limit = [&[MARKER, DICTIONARY_NUMBER], &frame[..]].concat();
        assert!(decompress(beyond_any_limit.into(), BODY_BYTES_MAX as u64 + 1).is_err());
    }

    #[test]
    fn a_body_that_is_cut_off_or_has_another_dictionary_is_an_error() {
        let compressed = compress(BODY).expect("it is like the dictionary");
        for length in 1..compressed.len() {
            assert!(decompress(compressed.slice(..length), BODY.len() as u64).is_err(), "{length}");
        }
        let other = [&[MARKER, DICTIONARY_NUMBER + 1], &compressed[2..]].concat();
        assert!(decompress(other.into(), BODY.len() as u64).is_err());
    }
}
