//! Reads the first part of a response's body, for the attempts log.
//!
//! More of the body is read than is kept, because a connection can be reused only if its body was read to the end. The
//! part that is kept is converted to text by [`readable`].

use std::pin::Pin;

use bytes::Bytes;
use http::Response;
use http_body::Body;
use http_body_util::BodyExt as _;
use readable::{Format, Size};
use recadero_core::parsing::text::is_invisible;
use tokio::time::Sleep;

mod readable;

/// How much of a body is read. If the body is longer, the connection is closed.
pub const BODY_BYTES_MAX: usize = 16 * 1024;

/// The maximum length of an excerpt, in bytes.
pub const EXCERPT_BYTES_MAX: usize = 1024;

/// Reads a body until its end, [`BODY_BYTES_MAX`], the time limit or an error, and returns the excerpt of what was
/// read.
pub async fn read<B>(response: Response<B>, mut timer: Pin<&mut Sleep>) -> String
where
    B: Body<Data = Bytes> + Unpin,
{
    let (head, mut body) = response.into_parts();
    let format = Format::of(&head.headers);
    let mut kept = Vec::new();
    let mut read_bytes = 0;
    let mut ended = false;
    while read_bytes < BODY_BYTES_MAX {
        let frame = tokio::select! {
            biased;
            // The timer comes first. Otherwise, a body that always has data would prevent it from being polled.
            () = timer.as_mut() => break,
            frame = body.frame() => frame,
        };
        ended = frame.is_none();
        let Some(Ok(frame)) = frame else { break };
        let Some(bytes) = frame.data_ref() else { continue };
        read_bytes += bytes.len();
        let room = readable::KEPT_BYTES_MAX.saturating_sub(kept.len());
        kept.extend_from_slice(&bytes[..bytes.len().min(room)]);
    }
    format.excerpt(&kept, if ended { Size::Exactly(read_bytes) } else { Size::AtLeast(read_bytes) })
}

/// Decodes UTF-8 and sanitises it like [`clean_text`]. Invalid bytes become `�`. A character that is cut off at the end
/// is removed.
pub fn clean(bytes: &[u8]) -> String {
    let complete = match std::str::from_utf8(bytes) {
        Err(error) if error.error_len().is_none() => &bytes[..error.valid_up_to()],
        _ => bytes,
    };
    clean_text(&String::from_utf8_lossy(complete))
}

/// Makes text safe for a terminal and a web page. Line breaks and tabs become spaces. Other control characters and
/// invisible ones, such as those that change the text direction, are removed.
fn clean_text(text: &str) -> String {
    let visible = |c: char| match c {
        '\t' | '\n' | '\r' => Some(' '),
        c if c.is_control() || is_invisible(c) => None,
        c => Some(c),
    };
    text.chars().filter_map(visible).collect()
}

/// Sanitises each line like [`clean_text`]. An error message or a stack trace is hard to read without its line breaks.
fn clean_lines(text: &str) -> String {
    text.lines().map(clean_text).collect::<Vec<_>>().join("\n")
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use http_body_util::{Full, StreamBody};
    use recadero_core::parsing::text::all_invisible;

    use super::*;

    async fn read_all<B: Body<Data = Bytes> + Unpin>(body: B) -> String {
        let timer = std::pin::pin!(tokio::time::sleep(Duration::from_secs(5)));
        read(Response::new(body), timer).await
    }

    #[tokio::test]
    async fn the_first_kilobyte_is_kept() {
        assert_eq!(read_all(Full::new(Bytes::from_static(b"thanks"))).await, "thanks");
        assert_eq!(read_all(Full::new(Bytes::from(vec![b'x'; 5000]))).await, "x".repeat(EXCERPT_BYTES_MAX));
    }

    #[tokio::test]
    async fn at_most_16_kib_of_an_endless_body_are_read() {
        let read_bytes = std::sync::Arc::new(std::sync::atomic::AtomicUsize::new(0));
        let counter = read_bytes.clone();
        let frames = futures_util::stream::repeat_with(move || {
            counter.fetch_add(1000, std::sync::atomic::Ordering::Relaxed);
            Ok::<_, std::io::Error>(http_body::Frame::data(Bytes::from_static(&[b'x'; 1000])))
        });
        // Finite, because a reader without a limit should fail the test instead of hanging it.
        read_all(StreamBody::new(futures_util::StreamExt::take(frames, 1000))).await;
        assert_eq!(read_bytes.load(std::sync::atomic::Ordering::Relaxed), 17_000);
    }

    #[tokio::test(start_paused = true)]
    async fn a_body_that_never_ends_is_abandoned_at_the_time_limit() {
        let first = futures_util::stream::iter([Ok::<_, std::io::Error>(http_body::Frame::data(Bytes::from("a")))]);
        let body = futures_util::StreamExt::chain(first, futures_util::stream::pending());
        assert_eq!(read_all(StreamBody::new(body)).await, "a");
    }

    #[test]
    fn control_characters_are_removed() {
        assert_eq!(clean(b"a\r\n\tb\x1b[31mc\0d\x7f\xc2\x9b"), "a   b[31mcd");
        assert_eq!(clean("a\u{202e}b\u{2066}c".as_bytes()), "abc");
        assert_eq!(clean(all_invisible().as_bytes()), "");
        assert_eq!(clean(b"a\xffb"), "a\u{fffd}b");
    }

    #[test]
    fn a_character_that_is_cut_off_is_removed() {
        assert_eq!(clean(&"aé".as_bytes()[..2]), "a");
    }
}
