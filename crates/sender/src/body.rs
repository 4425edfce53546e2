//! The request body: sent at most once, never after the deadline, and able to report that sending began.
//!
//! The HTTP client asks for the body only once it has a connection. This distinguishes a timeout while connecting from
//! one while waiting for the response, which a plain [`Bytes`] body could not do.
//!
//! The body is also the last point at which a request can be stopped. An attempt's time limit is a timer, and timers
//! stop while the machine is suspended. By the time it wakes up, another worker may hold the lane's lease. The body
//! therefore checks a clock that also runs during suspend, and returns an error after the deadline. Over HTTP/1.1,
//! hyper buffers the head until it has the body, so the head is not sent either. Bytes that the connection has already
//! taken may still arrive late.

use std::pin::Pin;
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use http_body::{Body, Frame, SizeHint};
use recadero_core::process::clock::Clock;

use crate::connecting::tcp::SMALL_BODY_BYTES_MAX;
use crate::kept_connections::connection::{ChosenConnection, ConnectionState, Usage};

/// Records when a connection begins to take a request, and how the connection had been used before. The
/// request is open on the connection until the last clone is dropped.
#[derive(Clone)]
pub struct RequestStart(Arc<Inner>);

struct Inner {
    chosen: OnceLock<ChosenConnection>,
    connection: OnceLock<Option<(ConnectionState, Usage)>>,
    idle_before: OnceLock<Duration>,
    clock: Clock,
}

impl Drop for Inner {
    fn drop(&mut self) {
        if let Some(Some((connection, _))) = self.connection.get() {
            connection.lifetime().history().idle_since = self.clock.monotonic();
            connection.end_request();
        }
    }
}

impl RequestStart {
    /// A request that has not begun.
    pub fn new(clock: Clock) -> Self {
        Self(Arc::new(Inner {
            chosen: OnceLock::new(),
            connection: OnceLock::new(),
            idle_before: OnceLock::new(),
            clock,
        }))
    }

    /// Sets the connection of the request. Called once, before the request is passed to the client.
    pub fn set_connection(&self, chosen: ChosenConnection) {
        let _ = self.0.chosen.set(chosen);
    }

    /// Whether a connection was established and has begun to take the request.
    pub fn has_begun(&self) -> bool {
        self.0.connection.get().is_some()
    }

    /// The connection that took the request, and its usage before that.
    pub fn connection(&self) -> Option<&(ConnectionState, Usage)> {
        self.0.connection.get()?.as_ref()
    }

    /// How long the connection had been idle when it took the request. `None` if it was new or busy.
    pub fn idle_before(&self) -> Option<Duration> {
        self.0.idle_before.get().copied()
    }

    fn record(&self, body_bytes: usize, now: Duration) {
        self.0.connection.get_or_init(|| {
            let state = self.0.chosen.get()?.state()?;
            let usage = state.begin_request();
            let was_idle = usage.requests > 0 && state.open_requests() == 1;
            if was_idle {
                let _ = self.0.idle_before.set(now.saturating_sub(state.lifetime().history().idle_since));
            }
            // Over HTTP/2, several small requests together can fill the receiver's buffer.
            let is_alone = was_idle || !state.is_http2();
            state.set_detects_silence(usage.requests > 0 && is_alone && body_bytes <= SMALL_BODY_BYTES_MAX);
            Some((state, usage))
        });
    }
}

/// The deadline passed before the request could be sent.
#[derive(Clone, Copy, Debug, thiserror::Error)]
#[error("Recadero was suspended or overloaded until the time limit had passed; the request was not sent")]
pub struct DeadlinePassed;

/// The latest time at which a request may be sent, on a clock that also runs while the machine is suspended.
#[derive(Clone)]
pub struct Deadline {
    /// The clock to compare with.
    pub clock: Clock,
    /// The deadline ([`Clock::monotonic`]).
    pub at: Duration,
}

/// A body of one frame.
pub struct RequestBody {
    unsent: Option<Bytes>,
    start: RequestStart,
    deadline: Deadline,
}

impl RequestBody {
    /// A body that records in `start` when it is first polled, and fails after the deadline.
    pub fn new(bytes: Bytes, start: RequestStart, deadline: Deadline) -> Self {
        Self { unsent: Some(bytes), start, deadline }
    }
}

impl Body for RequestBody {
    type Data = Bytes;
    type Error = DeadlinePassed;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        _: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Self::Data>, Self::Error>>> {
        let Some(bytes) = self.unsent.take() else { return Poll::Ready(None) };
        let now = self.deadline.clock.monotonic();
        if now > self.deadline.at {
            return Poll::Ready(Some(Err(DeadlinePassed)));
        }
        self.start.record(bytes.len(), now);
        Poll::Ready(Some(Ok(Frame::data(bytes))))
    }

    fn is_end_stream(&self) -> bool {
        self.unsent.is_none()
    }

    fn size_hint(&self) -> SizeHint {
        SizeHint::with_exact(self.unsent.as_ref().map_or(0, |bytes| bytes.len() as u64))
    }
}
