//! The state of one connection, shared by the stream that carries its bytes and the attempts that use it.
//!
//! Whether a request may be repeated (`repeat.rs`) depends on whether its connection was reused and whether a byte
//! of the response arrived. hyper-util's pool does not report the first, and hyper does not report the second, so the
//! connection records both.

use std::sync::atomic::{AtomicBool, AtomicU16, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};

use hyper_util::client::legacy::connect::{CaptureConnection, Connected, capture_connection};
use rustls::AlertDescription;

use crate::kept_connections::lifetime::Lifetime;

/// The number of connections that this process has opened so far.
static OPENED: AtomicU64 = AtomicU64::new(0);

/// The recorded state of one connection. Cheap to clone.
#[derive(Clone)]
pub struct ConnectionState(Arc<Shared>);

struct Shared {
    /// Later connections have higher numbers.
    number: u64,
    http2: AtomicBool,
    /// The number of requests that have begun.
    requests: AtomicU64,
    /// The number of requests that have begun and not ended.
    open_requests: AtomicUsize,
    /// The number of bytes received, above TLS.
    received: AtomicU64,
    /// Whether a request has begun since the last byte was received.
    request_began: AtomicBool,
    /// HTTP/1: the status of the last response; 0 until its status line is complete.
    status: AtomicU16,
    /// HTTP/2: whether the server has announced that it will close the connection (`GOAWAY`).
    going_away: AtomicBool,
    /// HTTP/2: whether the header block of a response is incomplete.
    header_block_open: AtomicBool,
    /// The TLS alert that ended the connection before it had received anything.
    refusal: OnceLock<AlertDescription>,
    /// Whether this side ended the connection because it received too much.
    limit_exceeded: AtomicBool,
    /// Whether this side ended the connection while no request was open.
    closed_idle: AtomicBool,
    /// Whether the system is to end the connection soon if a request is not acknowledged.
    detects_silence: AtomicBool,
    /// Whether the system ended the connection because nothing was acknowledged.
    silent: AtomicBool,
    lifetime: Lifetime,
}

/// What a connection has carried so far.
#[derive(Clone, Copy, Debug)]
pub struct Usage {
    pub requests: u64,
    /// The number of bytes received.
    pub received: u64,
}

impl Default for ConnectionState {
    fn default() -> Self {
        Self(Arc::new(Shared {
            number: OPENED.fetch_add(1, Ordering::Relaxed),
            http2: AtomicBool::default(),
            requests: AtomicU64::default(),
            open_requests: AtomicUsize::default(),
            received: AtomicU64::default(),
            request_began: AtomicBool::default(),
            status: AtomicU16::default(),
            going_away: AtomicBool::default(),
            header_block_open: AtomicBool::default(),
            refusal: OnceLock::new(),
            limit_exceeded: AtomicBool::default(),
            closed_idle: AtomicBool::default(),
            detects_silence: AtomicBool::default(),
            silent: AtomicBool::default(),
            lifetime: Lifetime::default(),
        }))
    }
}

impl ConnectionState {
    /// The number that the next connection of this process will have.
    pub fn next_number() -> u64 {
        OPENED.load(Ordering::Relaxed)
    }

    /// Whether a request used an existing connection, which the receiver may have closed in the meantime.
    ///
    /// `before` is the connection's usage before the request. `next_number` is [`Self::next_number`] at the start of
    /// the attempt: a connection that was opened earlier counts as reused even if it had not carried a request.
    pub fn was_reused(&self, before: Usage, next_number: u64) -> bool {
        before.requests > 0 || self.0.number < next_number
    }

    /// The state that is attached to a connection, or a new one.
    pub fn of(connected: &Connected) -> Self {
        let mut extras = http::Extensions::new();
        connected.get_extras(&mut extras);
        extras.remove().unwrap_or_default()
    }

    /// Reads the protocol from the client's description of the connection. Returns a description with only the protocol
    /// and this state, because the client copies it for each request.
    pub fn attach(&self, connected: &Connected) -> Connected {
        self.0.http2.store(connected.is_negotiated_h2(), Ordering::Relaxed);
        let description = Connected::new().extra(self.clone());
        if connected.is_negotiated_h2() { description.negotiated_h2() } else { description }
    }

    /// Whether the connection uses HTTP/2.
    pub fn is_http2(&self) -> bool {
        self.0.http2.load(Ordering::Relaxed)
    }

    /// Records that a request is about to be written. Returns the usage before it.
    pub fn begin_request(&self) -> Usage {
        self.0.status.store(0, Ordering::Relaxed);
        self.0.request_began.store(true, Ordering::Relaxed);
        self.0.open_requests.fetch_add(1, Ordering::Relaxed);
        Usage { requests: self.0.requests.fetch_add(1, Ordering::Relaxed), ..self.usage() }
    }

    /// Records that nothing more is read of the response to a request that has begun.
    pub fn end_request(&self) {
        self.0.open_requests.fetch_sub(1, Ordering::Relaxed);
    }

    /// The number of requests that have begun and not ended.
    pub fn open_requests(&self) -> usize {
        self.0.open_requests.load(Ordering::Relaxed)
    }

    pub fn usage(&self) -> Usage {
        let load = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        Usage { requests: load(&self.0.requests), received: load(&self.0.received) }
    }

    /// Counts received bytes. Returns whether they are the first ones since a request began.
    pub fn receive(&self, bytes: usize) -> bool {
        self.0.received.fetch_add(bytes as u64, Ordering::Relaxed);
        bytes > 0 && self.0.request_began.swap(false, Ordering::Relaxed)
    }

    /// Records that the server has ended the connection with a TLS alert.
    pub fn record_alert(&self, alert: AlertDescription) {
        if self.usage().received == 0 {
            let _ = self.0.refusal.set(alert);
        }
    }

    /// Why the server has refused the connection. With TLS 1.3, this arrives after the handshake, for example if the server
    /// does not accept the client certificate. The connection then never worked, so it is not a stale one.
    pub fn refusal(&self) -> Option<AlertDescription> {
        self.0.refusal.get().copied()
    }

    /// HTTP/1: the status of the current request's response, once its status line is complete.
    pub fn status(&self) -> Option<u16> {
        let status = self.0.status.load(Ordering::Relaxed);
        (status > 0).then_some(status)
    }

    /// Records the status of a complete status line, or `None` if the line was not a valid one.
    pub fn set_status(&self, status: Option<u16>) {
        self.0.status.store(status.unwrap_or(0), Ordering::Relaxed);
    }

    /// HTTP/2: whether a request may have been processed, or its response may have begun, when the connection ended.
    ///
    /// A `GOAWAY` frame names the last stream that the server processed. For requests on later streams, h2 reports at
    /// once that they were not processed. The other requests fail only when the connection ends.
    pub fn http2_may_have_answered(&self) -> bool {
        self.0.going_away.load(Ordering::Relaxed) || self.0.header_block_open.load(Ordering::Relaxed)
    }

    /// HTTP/2: records a `GOAWAY` frame.
    pub fn set_going_away(&self) {
        self.0.going_away.store(true, Ordering::Relaxed);
    }

    /// HTTP/2: records that a header block has begun or ended.
    pub fn set_header_block_open(&self, open: bool) {
        self.0.header_block_open.store(open, Ordering::Relaxed);
    }

    /// Records that this side ends the connection because it received too much.
    pub fn set_limit_exceeded(&self) {
        self.0.limit_exceeded.store(true, Ordering::Relaxed);
    }

    /// Whether this side ended the connection because it received too much.
    pub fn is_limit_exceeded(&self) -> bool {
        self.0.limit_exceeded.load(Ordering::Relaxed)
    }

    /// Records that this side ends the connection while no request is open.
    pub fn set_closed_idle(&self) {
        self.0.closed_idle.store(true, Ordering::Relaxed);
    }

    /// Whether this side ended the connection while no request was open.
    pub fn is_closed_idle(&self) -> bool {
        self.0.closed_idle.load(Ordering::Relaxed)
    }

    /// Sets [`Self::detects_silence`] for what is written next.
    pub fn set_detects_silence(&self, detects: bool) {
        self.0.detects_silence.store(detects, Ordering::Relaxed);
    }

    /// Whether the system is to end the connection soon if a request is not acknowledged.
    pub fn detects_silence(&self) -> bool {
        self.0.detects_silence.load(Ordering::Relaxed)
    }

    /// Records that the system ended the connection because nothing was acknowledged.
    pub fn set_silent(&self) {
        self.0.silent.store(true, Ordering::Relaxed);
    }

    /// Whether the system ended the connection because nothing was acknowledged.
    pub fn is_silent(&self) -> bool {
        self.0.silent.load(Ordering::Relaxed)
    }

    /// What decides how long the connection stays open.
    pub fn lifetime(&self) -> &Lifetime {
        &self.0.lifetime
    }
}

/// The connection that the client chooses for one request.
#[derive(Clone)]
pub struct ChosenConnection(CaptureConnection);

impl ChosenConnection {
    /// Captures the connection of a request. Must be called before the request is passed to the client.
    pub fn of<B>(request: &mut http::Request<B>) -> Self {
        Self(capture_connection(request))
    }

    /// The connection's state, once the client has chosen it.
    pub fn state(&self) -> Option<ConnectionState> {
        let mut extras = http::Extensions::new();
        self.0.connection_metadata().as_ref()?.get_extras(&mut extras);
        extras.remove()
    }

    /// Prevents the pool from reusing the connection.
    pub fn retire(&self) {
        if let Some(connected) = self.0.connection_metadata().as_ref() {
            connected.poison();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_connection_is_reused_if_it_carried_a_request_or_was_opened_before_the_attempt() {
        let before = ConnectionState::next_number();
        let connection = ConnectionState::default();
        let after = connection.0.number + 1;
        let first = connection.begin_request();
        assert!(!connection.was_reused(first, before), "opened for the attempt");
        assert!(connection.was_reused(first, after), "opened for another attempt, but unused");
        connection.receive(3);
        let second = connection.begin_request();
        assert!(connection.was_reused(second, before));
        assert_eq!((second.requests, second.received), (1, 3));
    }

    #[test]
    fn a_new_request_clears_the_previous_status() {
        let connection = ConnectionState::default();
        connection.begin_request();
        assert!(connection.receive(1) && !connection.receive(1));
        connection.set_status(Some(200));
        assert_eq!(connection.status(), Some(200));
        connection.begin_request();
        assert_eq!(connection.status(), None);
        assert!(connection.receive(1));
    }
}
