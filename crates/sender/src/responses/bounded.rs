//! Limits how much a receiver may send back on one connection.
//!
//! hyper limits the size of a response's head. It does not limit the number of informational responses (`103 Early
//! Hints`) before it, or of HTTP/2 frames that are not part of a response (PING, SETTINGS). It processes them as fast
//! as they arrive, so a few receivers that send nothing else could use all CPU time. Received data is therefore
//! counted:
//!
//! - Over HTTP/1, bytes are counted from one write to the next, because only requests are written.
//! - Over HTTP/2, a [`Budget`] limits bytes and another one limits frames. Counting from write to write does not work
//!   there: replies to PING and SETTINGS are written too, and the responses to many requests arrive together.
//!
//! Each request allows 256 KiB. Over HTTP/2, it also allows 512 frames, and each second adds 256 KiB and 1,000 frames.
//! Beyond that, the connection is closed, and attempts without a status fail with `protocol`.

use std::io;
use std::time::Duration;

use hyper_util::client::legacy::connect::Connected;
use tokio::time::Instant;

use crate::kept_connections::connection::ConnectionState;
use crate::responses::inspected_io::Inspector;

/// How many bytes may arrive over HTTP/1 between two writes, and over HTTP/2 for each request and, in addition, each
/// second. Enough for a TLS server's part of the handshake, and for the head of a response with the first part of its
/// body.
const RESPONSE_BYTES_MAX: usize = 256 * 1024;

/// The period after which the part of a budget that belongs to no request is refilled.
const BUDGET_PERIOD: Duration = Duration::from_secs(1);

/// For how many ended requests a budget keeps the unused amount. Frames may still arrive for a request that was
/// cancelled. Without a limit, a receiver could save up for a long flood by answering many requests briefly.
const ENDED_REQUESTS_MAX: usize = 8;

/// How much an HTTP/2 connection may receive of one unit: an amount for each request, which lasts while the request is
/// open, and a minimum in each period.
pub struct Budget {
    per_request: usize,
    per_period: usize,
    remaining: usize,
    /// The number of requests whose amount has been added.
    requests: u64,
    refilled_at: Instant,
}

impl Budget {
    /// The budget of a new connection.
    pub fn new(per_request: usize, per_period: usize) -> Self {
        Self { per_request, per_period, remaining: per_period, requests: 0, refilled_at: Instant::now() }
    }

    /// Subtracts a received amount.
    pub fn spend(&mut self, amount: usize) {
        self.remaining = self.remaining.saturating_sub(amount);
    }

    /// Adjusts the budget to the requests that have begun and ended. Fails if it is spent and cannot be refilled yet.
    pub fn check(&mut self, state: &ConnectionState) -> io::Result<()> {
        let requests = state.usage().requests;
        let new = usize::try_from(requests - self.requests).unwrap_or(usize::MAX);
        self.requests = requests;
        let remaining_max = (state.open_requests() + ENDED_REQUESTS_MAX).saturating_mul(self.per_request);
        self.remaining = self.remaining.saturating_add(new.saturating_mul(self.per_request)).min(remaining_max);
        if self.remaining > 0 {
            return Ok(());
        }
        let now = Instant::now();
        if now.duration_since(self.refilled_at) >= BUDGET_PERIOD {
            self.refilled_at = now;
            self.remaining = self.per_period;
        }
        match self.remaining {
            0 => Err(end_connection(state)),
            _ => Ok(()),
        }
    }
}

/// Records that this side ends the connection, and returns the error that ends it.
fn end_connection(state: &ConnectionState) -> io::Error {
    state.set_limit_exceeded();
    io::Error::other("the server sent more data than a response needs")
}

/// Limits the received bytes, below TLS.
pub struct ByteLimit {
    state: ConnectionState,
    /// HTTP/1: the bytes received since the last write.
    received: usize,
    /// HTTP/2: the bytes that may still be received.
    budget: Budget,
}

impl ByteLimit {
    /// The limit of the connection with this state.
    pub fn new(state: ConnectionState) -> Self {
        let budget = Budget::new(RESPONSE_BYTES_MAX, RESPONSE_BYTES_MAX);
        Self { state, received: 0, budget }
    }
}

impl Inspector for ByteLimit {
    fn before_read(&mut self) -> io::Result<()> {
        match self.state.is_http2() {
            true => self.budget.check(&self.state),
            false if self.received >= RESPONSE_BYTES_MAX => Err(end_connection(&self.state)),
            false => Ok(()),
        }
    }

    fn after_read(&mut self, bytes: &[u8]) {
        self.received += bytes.len();
        self.budget.spend(bytes.len());
    }

    fn before_write(&mut self) {
        self.received = 0;
    }

    fn attach(&self, connected: Connected) -> Connected {
        connected.extra(self.state.clone())
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    use super::*;
    use crate::responses::inspected_io::InspectedIo;

    #[tokio::test]
    async fn over_http_1_the_limit_applies_to_each_response() {
        let (client, mut server) = tokio::io::duplex(4 * RESPONSE_BYTES_MAX);
        let mut client = InspectedIo::new(client, ByteLimit::new(ConnectionState::default()));
        server.write_all(&vec![b'x'; 3 * RESPONSE_BYTES_MAX]).await.unwrap();
        let mut response = vec![0; RESPONSE_BYTES_MAX];
        for _ in 0..2 {
            client.write_all(b"?").await.unwrap();
            client.read_exact(&mut response).await.unwrap();
        }
        let error = client.read_u8().await.unwrap_err();
        assert!(error.to_string().contains("more data than a response needs"), "{error}");
    }

    #[tokio::test(start_paused = true)]
    async fn over_http_2_the_limit_grows_with_each_request_and_each_second() {
        let state = ConnectionState::default();
        let mut budget = Budget::new(100, 10);
        let mut receive_all = || {
            let mut received = 0;
            while budget.check(&state).is_ok() {
                budget.spend(1);
                received += 1;
            }
            received
        };
        assert_eq!((receive_all(), receive_all()), (10, 0));
        state.begin_request();
        state.begin_request();
        assert_eq!((receive_all(), receive_all()), (200, 0), "responses may arrive together and late");
        tokio::time::advance(10 * BUDGET_PERIOD).await;
        assert_eq!((receive_all(), receive_all()), (10, 0), "unused seconds do not accumulate");
    }
}
