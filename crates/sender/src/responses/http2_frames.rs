//! Reads received HTTP/2 frames, to count them and to decide whether a request may be repeated (RFC 9113, section 4.1).
//!
//! The h2 crate reports when a server says that it has not processed a request. Other requests fail with the same error when
//! their connection ends, even if there are signs that the server has processed them. This module records two such signs: a
//! `GOAWAY` frame, and response headers that have only partly arrived. Only frame headers are parsed.

use crate::kept_connections::connection::ConnectionState;

const FRAME_HEADER_BYTES: usize = 9;

const HEADERS: u8 = 1;
const GOAWAY: u8 = 7;
const CONTINUATION: u8 = 9;
const END_HEADERS: u8 = 4;

/// Parses frame headers from a stream of bytes.
#[derive(Default)]
pub struct FrameParser {
    header: [u8; FRAME_HEADER_BYTES],
    /// The number of bytes in `header`.
    header_bytes: usize,
    /// The number of payload bytes of the current frame that are still to come.
    payload_left: usize,
    /// Whether the header block ends with the current frame.
    ends_block: bool,
}

impl FrameParser {
    /// Parses the next bytes of the connection and updates `state`. Returns the number of frame headers completed in
    /// them.
    pub fn read(&mut self, mut bytes: &[u8], state: &ConnectionState) -> usize {
        let mut frames = 0;
        while !bytes.is_empty() {
            let skipped = bytes.len().min(self.payload_left);
            self.payload_left -= skipped;
            bytes = &bytes[skipped..];
            if skipped > 0 {
                self.end_frame(state);
                continue;
            }
            let taken = bytes.len().min(FRAME_HEADER_BYTES - self.header_bytes);
            self.header[self.header_bytes..][..taken].copy_from_slice(&bytes[..taken]);
            self.header_bytes += taken;
            bytes = &bytes[taken..];
            if self.header_bytes == FRAME_HEADER_BYTES {
                self.header_bytes = 0;
                self.begin_frame(state);
                frames += 1;
            }
        }
        frames
    }

    fn begin_frame(&mut self, state: &ConnectionState) {
        let [a, b, c, kind, flags, ..] = self.header;
        self.payload_left = u32::from_be_bytes([0, a, b, c]) as usize;
        let is_block = matches!(kind, HEADERS | CONTINUATION);
        self.ends_block = is_block && flags & END_HEADERS != 0;
        if is_block {
            state.set_header_block_open(true);
        }
        if kind == GOAWAY {
            state.set_going_away();
        }
        self.end_frame(state);
    }

    fn end_frame(&self, state: &ConnectionState) {
        if self.payload_left == 0 && self.ends_block {
            state.set_header_block_open(false);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SETTINGS: u8 = 4;

    fn frame(kind: u8, flags: u8, payload: &[u8]) -> Vec<u8> {
        let length = u32::try_from(payload.len()).unwrap().to_be_bytes();
        [&length[1..], &[kind, flags], &[0; 4], payload].concat()
    }

    /// After each of these pieces, whether a request may have been answered. The pieces arrive one byte at a time.
    fn may_have_answered(pieces: &[&[u8]]) -> Vec<bool> {
        let (mut parser, state) = (FrameParser::default(), ConnectionState::default());
        let after = |piece: &&[u8]| {
            piece.chunks(1).for_each(|byte| _ = parser.read(byte, &state));
            state.http2_may_have_answered()
        };
        pieces.iter().map(after).collect()
    }

    #[test]
    fn a_header_block_is_open_until_its_last_frame_ends() {
        let (begin, end) = (frame(HEADERS, 0, b"ab"), frame(CONTINUATION, END_HEADERS, b"c"));
        let (settings, whole) = (frame(SETTINGS, END_HEADERS, b"123456"), frame(HEADERS, END_HEADERS, b"a"));
        let pieces: [&[u8]; 6] = [&settings, &begin, &end[..9], &end[9..], &whole[..9], &whole[9..]];
        assert_eq!(may_have_answered(&pieces), [false, true, true, false, true, false]);
        let empty = frame(HEADERS, END_HEADERS, b"");
        assert_eq!(may_have_answered(&[&empty[..8], &empty[8..]]), [false, false]);
    }

    #[test]
    fn frames_are_counted_however_their_bytes_are_split() {
        let bytes = [frame(SETTINGS, 0, b"123456"), frame(HEADERS, 0, b""), frame(GOAWAY, 0, &[0; 8])].concat();
        for piece_bytes in [1, 2, 9, 10, bytes.len()] {
            let (mut parser, state) = (FrameParser::default(), ConnectionState::default());
            assert_eq!(bytes.chunks(piece_bytes).map(|piece| parser.read(piece, &state)).sum::<usize>(), 3);
        }
    }

    #[test]
    fn a_goaway_frame_is_recorded_for_good() {
        let pieces: [&[u8]; 2] = [&frame(GOAWAY, 0, &[0; 8]), &frame(SETTINGS, 0, b"")];
        assert_eq!(may_have_answered(&pieces), [true, true]);
        let hidden = frame(SETTINGS, 0, &frame(GOAWAY, 0, b""));
        assert_eq!(may_have_answered(&[&hidden]), [false], "a payload is not parsed as a frame");
    }
}
