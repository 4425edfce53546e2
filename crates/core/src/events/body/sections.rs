//! Takes the content out of the body of an AMQP 1.0 message (section 3.2 of its specification).
//!
//! RabbitMQ does that itself only for a single data section. Most clients send a text as a value section, which arrives
//! still encoded.

use bytes::Bytes;

use crate::events::event::{RejectReason, Rejection};

/// A section begins with the bytes `00 53`, and one of these.
const DATA: u8 = 0x75;
const SEQUENCE: u8 = 0x76;
const VALUE: u8 = 0x77;
const FOOTER: u8 = 0x78;

/// The types whose length takes one byte, and four.
const SHORT_BINARY: u8 = 0xa0;
const SHORT_STRING: u8 = 0xa1;
const LONG_BINARY: u8 = 0xb0;
const LONG_STRING: u8 = 0xb1;

/// The strings or bytes of all sections. `None` if the body does not begin with a section.
pub(super) fn content(body: &[u8]) -> Result<Option<Bytes>, Rejection> {
    if !matches!(body, [0x00, 0x53, DATA | SEQUENCE | VALUE, ..]) {
        return Ok(None);
    }
    let mut content = Vec::with_capacity(body.len());
    let mut rest = body;
    while !matches!(rest, [] | [0x00, 0x53, FOOTER, ..]) {
        let Some((bytes, after)) = split_section(rest) else {
            let detail = "the body is an AMQP 1.0 value other than a complete string or binary, such as a map; publish \
                          the JSON as a string or in a data section";
            return Err(RejectReason::NotJson.with_detail(detail.to_owned()));
        };
        content.extend_from_slice(bytes);
        rest = after;
    }
    Ok(Some(content.into()))
}

/// The content of the first section, and what follows it.
fn split_section(sections: &[u8]) -> Option<(&[u8], &[u8])> {
    let [0x00, 0x53, DATA | VALUE, value @ ..] = sections else { return None };
    match value {
        [SHORT_BINARY | SHORT_STRING, length, rest @ ..] => rest.split_at_checked(usize::from(*length)),
        [LONG_BINARY | LONG_STRING, rest @ ..] => {
            let (length, rest) = rest.split_first_chunk::<4>()?;
            rest.split_at_checked(u32::from_be_bytes(*length) as usize)
        }
        _ => None,
    }
}
