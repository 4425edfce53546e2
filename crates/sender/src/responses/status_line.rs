//! Reads the status line before the rest of a response's head has arrived.
//!
//! An attempt's time limit ends with the status line, but hyper reports a response only
//! once its head is complete. Each HTTP/1 connection therefore records the last status that it received, above TLS.
//! That status counts if the time limit passes before the head is complete, or if the connection ends in the middle of
//! the head. HTTP/2 has no status line: a head is delivered as a whole.

use std::io;
use std::task::Context;

use hyper_util::client::legacy::connect::Connected;

use crate::connecting::tcp;
use crate::error::find_cause;
use crate::kept_connections::connection::ConnectionState;
use crate::responses::bounded::Budget;
use crate::responses::http2_frames::FrameParser;
use crate::responses::inspected_io::Inspector;

/// How many HTTP/2 frames a connection may receive for each request and, in addition, each second. Most responses have
/// two or three frames. One whose body arrives in tiny pieces has hundreds within the 16 KiB that are read.
const FRAMES_PER_REQUEST_MAX: usize = 512;
const FRAMES_PER_SECOND_MAX: usize = 1000;

/// The length of a status line up to the status: `HTTP/1.1 200`.
const STATUS_END: usize = 12;

/// Records the status of HTTP/1 responses, and the HTTP/2 frames that decide whether a request may be repeated.
pub struct ResponseInspector {
    state: ConnectionState,
    position: Position,
    /// The first bytes of the current line.
    line: Vec<u8>,
    frames: FrameParser,
    frame_budget: Budget,
}

/// The part of a response to which the next byte belongs.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
enum Position {
    #[default]
    StatusLine,
    /// In the headers of an informational response, which precedes the final one.
    Informational,
    /// After the final status line, or in data that is not HTTP/1.
    Done,
}

impl Inspector for ResponseInspector {
    fn poll_end(&mut self, context: &Context<'_>) -> bool {
        if self.state.lifetime().poll_retired(context) && self.state.open_requests() == 0 {
            self.state.set_closed_idle();
        }
        self.state.is_closed_idle()
    }

    fn before_read(&mut self) -> io::Result<()> {
        self.frame_budget.check(&self.state)
    }

    fn read_failed(&mut self, error: &io::Error) {
        if let Some(rustls::Error::AlertReceived(alert)) = find_cause(error) {
            self.state.record_alert(*alert);
        } else if tcp::is_silence(error) {
            self.state.set_silent();
        }
    }

    fn after_read(&mut self, bytes: &[u8]) {
        let is_first = self.state.receive(bytes.len());
        if self.state.is_http2() {
            self.frame_budget.spend(self.frames.read(bytes, &self.state));
            return;
        }
        if is_first {
            self.position = Position::StatusLine;
            self.line.clear();
        }
        for byte in bytes {
            match byte {
                _ if self.position == Position::Done => return,
                b'\n' => self.end_line(),
                _ if self.line.len() < STATUS_END => self.line.push(*byte),
                _ => {}
            }
        }
    }

    fn attach(&self, connected: Connected) -> Connected {
        self.state.attach(&connected)
    }
}

impl ResponseInspector {
    /// Creates the inspector of a connection with this state.
    pub fn new(state: ConnectionState) -> Self {
        let frame_budget = Budget::new(FRAMES_PER_REQUEST_MAX, FRAMES_PER_SECOND_MAX);
        let (position, frames) = (Position::default(), FrameParser::default());
        Self { state, position, line: Vec::new(), frames, frame_budget }
    }

    fn end_line(&mut self) {
        let line = std::mem::take(&mut self.line);
        self.position = match (self.position, parse_status(&line)) {
            (Position::Informational, _) if matches!(line.as_slice(), b"" | b"\r") => Position::StatusLine,
            (Position::Informational, _) => Position::Informational,
            (_, Some(100..=199)) => Position::Informational,
            (_, status) => {
                self.state.set_status(status);
                Position::Done
            }
        };
        self.line = line;
        self.line.clear();
    }
}

fn parse_status(line: &[u8]) -> Option<u16> {
    let digits = line.strip_prefix(b"HTTP/1.")?.get(1..)?.strip_prefix(b" ")?;
    let is_valid = digits.len() == 3 && digits.iter().all(u8::is_ascii_digit);
    is_valid.then(|| std::str::from_utf8(digits).ok()?.parse().ok())?
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Receives the text in small pieces and returns the status that is known then.
    fn receive(inspector: &mut ResponseInspector, text: &str) -> Option<u16> {
        text.as_bytes().chunks(5).for_each(|piece| inspector.after_read(piece));
        inspector.state.status()
    }

    #[test]
    fn a_status_counts_once_its_line_is_complete() {
        let mut inspector = ResponseInspector::new(ConnectionState::default());
        assert_eq!(receive(&mut inspector, "HTTP/1.1 200 All is w"), None);
        assert_eq!(receive(&mut inspector, "ell\r\nX: y"), Some(200));
        let body = "\r\n\r\nHTTP/1.1 500 Z\r\n";
        assert_eq!(receive(&mut inspector, body), Some(200), "a body has no status line");
        inspector.state.begin_request();
        assert_eq!(receive(&mut inspector, ""), None);
        assert_eq!(receive(&mut inspector, "HTTP/1.0 204\n"), Some(204));
    }

    #[test]
    fn informational_responses_are_skipped() {
        let early = "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Early Hints\r\nLink: HTTP/1.1 200\r\n";
        let mut inspector = ResponseInspector::new(ConnectionState::default());
        assert_eq!(receive(&mut inspector, early), None);
        assert_eq!(receive(&mut inspector, "\r\nHTTP/1.1 200 OK\r\n"), Some(200));
    }

    #[test]
    fn an_invalid_status_line_has_no_status() {
        for text in
            ["SMTP ready\r\n", "HTTP/2 200 OK\r\n", "HTTP/1.1 20\r\n", "HTTP/1.1 +20\r\n", "\r\nHTTP/1.1 200 OK\r\n"]
        {
            assert_eq!(receive(&mut ResponseInspector::new(ConnectionState::default()), text), None, "{text:?}");
        }
    }
}
