//! Response bodies that hold a guard until they have been sent, such as a permit.
//!
//! The body is handed to the server in chunks. The server copies a whole chunk into its own memory, even if the client
//! does not read, and a body in one piece would release its guard at once.

use std::pin::Pin;
use std::task::{Context, Poll, ready};

use axum::body::{Body, HttpBody};
use bytes::Bytes;
use http_body::{Frame, SizeHint};

/// The largest chunk, in bytes.
pub const CHUNK_BYTES_MAX: usize = 64 << 10;

struct GuardedBody<G> {
    body: Body,
    /// The part of the current frame that has not been handed over.
    remaining: Bytes,
    _guard: G,
}

/// Returns the same body, which holds `guard` until it has been handed over or is dropped.
pub fn with_guard<G: Send + Unpin + 'static>(body: Body, guard: G) -> Body {
    Body::new(GuardedBody { body, remaining: Bytes::new(), _guard: guard })
}

impl<G: Unpin> HttpBody for GuardedBody<G> {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        if self.remaining.is_empty() {
            let frame = match ready!(Pin::new(&mut self.body).poll_frame(context)) {
                Some(Ok(frame)) => frame,
                end => return Poll::Ready(end),
            };
            match frame.into_data() {
                Ok(data) => self.remaining = data,
                Err(trailers) => return Poll::Ready(Some(Ok(trailers))),
            }
        }
        let bytes = self.remaining.len().min(CHUNK_BYTES_MAX);
        Poll::Ready(Some(Ok(Frame::data(self.remaining.split_to(bytes)))))
    }

    fn is_end_stream(&self) -> bool {
        self.remaining.is_empty() && self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        let (remaining, mut hint) = (self.remaining.len() as u64, self.body.size_hint());
        // The upper bound first: the lower one must not exceed it.
        if let Some(upper) = hint.upper() {
            hint.set_upper(upper + remaining);
        }
        hint.set_lower(hint.lower() + remaining);
        hint
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use http_body_util::BodyExt;

    use super::*;

    #[tokio::test]
    async fn a_body_is_sent_in_chunks_and_releases_its_guard_after_the_last_one() {
        let text = vec![b'x'; 2 * CHUNK_BYTES_MAX + 1];
        let guard = Arc::new(());
        let mut body = with_guard(Body::from(text.clone()), Arc::clone(&guard));
        let mut chunks = Vec::new();
        while let Some(frame) = body.frame().await {
            chunks.push(frame.expect("a chunk").into_data().expect("data").len());
            let remaining = text.len() - chunks.iter().sum::<usize>();
            assert_eq!((body.size_hint().exact(), body.is_end_stream()), (Some(remaining as u64), remaining == 0));
            assert_eq!(Arc::strong_count(&guard), 2);
        }
        assert_eq!(chunks, [CHUNK_BYTES_MAX, CHUNK_BYTES_MAX, 1]);
        drop(body);
        assert_eq!(Arc::strong_count(&guard), 1);
    }
}
