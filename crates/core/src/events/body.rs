//! Undoes what frameworks do to the body of an AMQP message: the sections of AMQP 1.0, compression, and a byte order mark.
//!
//! The first bytes decide, because `content_encoding` is unreliable: Celery names its compression in a header, and some
//! clients declare `gzip` for plain text. Only a raw deflate stream, which has no such bytes, must be declared.

mod sections;

use std::io::Read;

use bytes::Bytes;
use flate2::bufread::{DeflateDecoder, MultiGzDecoder, ZlibDecoder};

use super::event::{RejectReason, Rejection, reject_too_large};
use crate::json;

pub(super) const BYTE_ORDER_MARK: &[u8] = b"\xef\xbb\xbf";

/// A body that is ready to be read as JSON.
pub(super) struct Unpacked<'a> {
    pub(super) bytes: Bytes,
    /// The property `content_encoding`, unless it has been undone.
    pub(super) encoding: Option<&'a str>,
}

/// Unpacks a body. It may have `max_bytes` before and after decompression, which stops at that size.
pub(super) fn unpack<'a>(body: &Bytes, encoding: Option<&'a str>, max_bytes: usize) -> Result<Unpacked<'a>, Rejection> {
    if body.len() > max_bytes {
        return Err(reject_too_large(body.len(), max_bytes));
    }
    let content = sections::content(body)?;
    let body = content.as_ref().unwrap_or(body);
    let mut rest = &body[..];
    let inflated = match rest {
        [0x1f, 0x8b, ..] => Some(inflate("gzip", MultiGzDecoder::new(&mut rest), max_bytes)?),
        [0x78, ..] if is_zlib(rest) => Some(inflate("zlib", ZlibDecoder::new(&mut rest), max_bytes)?),
        [] => None,
        _ if !encoding.is_some_and(is_deflate) || json::compact(without_mark(rest)).is_ok() => None,
        _ if is_zlib(rest) => Some(inflate("zlib", ZlibDecoder::new(&mut rest), max_bytes)?),
        _ => Some(inflate("deflate", DeflateDecoder::new(&mut rest), max_bytes)?),
    };
    let (bytes, encoding) = match inflated {
        Some(_) if !rest.is_empty() => {
            let detail = format!("the body has {} bytes after the end of its compressed data", rest.len());
            return Err(RejectReason::NotJson.with_detail(detail));
        }
        Some(inflated) => (inflated, None),
        None => (body.clone(), encoding),
    };
    Ok(Unpacked { bytes: bytes.slice_ref(without_mark(&bytes)), encoding })
}

fn without_mark(body: &[u8]) -> &[u8] {
    body.strip_prefix(BYTE_ORDER_MARK).unwrap_or(body)
}

/// Spring appends the earlier encoding, as in `deflate:UTF-8` or `deflate, UTF-8`.
fn is_deflate(encoding: &str) -> bool {
    encoding.split([':', ',']).any(|name| name.trim().eq_ignore_ascii_case("deflate"))
}

/// Whether the bytes begin with the header of RFC 1950.
fn is_zlib(body: &[u8]) -> bool {
    matches!(body, [method, flags, ..] if method & 0x8f == 8 && u16::from_be_bytes([*method, *flags]) % 31 == 0)
}

fn inflate(name: &str, decoder: impl Read, max_bytes: usize) -> Result<Bytes, Rejection> {
    let mut inflated = Vec::new();
    let read = decoder.take((max_bytes as u64).saturating_add(1)).read_to_end(&mut inflated);
    if inflated.len() > max_bytes {
        let detail = format!("the body has more than the limit of {max_bytes} bytes when it is decompressed");
        return Err(RejectReason::TooLarge.with_detail(detail));
    }
    let reject = |error| RejectReason::NotJson.with_detail(format!("the body is not valid {name} data: {error}"));
    read.map(|_| inflated.into_boxed_slice().into()).map_err(reject)
}

#[cfg(test)]
pub(super) mod tests;
