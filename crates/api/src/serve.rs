//! The HTTP server, from the socket to the routes.
//!
//! It supports HTTP/1.1 only. An HTTP/2 connection carries many requests, so a limit on connections would limit
//! nothing.
//!
//! These rules keep one client from harming the others:
//!
//! - No request waits to be admitted. A queue would need its own bound and shares, and clients can retry.
//! - Four requests of a client run at once, on threads of lower priority than deliveries.
//! - The API reads no body without a token. Bodies are copied out of hyper's read buffers, or a client could pin a
//!   whole buffer with each byte that it sends.
//! - Responses leave in chunks, because hyper would take a whole body that nobody reads.
//! - tokio-io-timeout closes connections whose writes stall, which hyper does not.
//!
//! Rejected: `axum::serve`. It limits neither the number of connections nor the time that a client may take to send a
//! request head or to read a response, and the API is open to the internet.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::http::Request;
use hyper::body::Incoming;
use hyper::server::conn::http1::Builder;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::server::graceful::GracefulShutdown;
use tokio::net::{TcpListener, TcpStream};
use tokio_io_timeout::TimeoutStream;
use tokio_util::sync::CancellationToken;
use tower::ServiceExt;

use self::connections::{Connection, Connections, NoRoom};
use self::observed::Observed;

pub mod admit;
pub mod changes;
mod client;
mod connections;
mod held;
mod observed;
pub mod request_metrics;

pub use client::{ClientAddress, ForwardedHttps, TrustedProxies, client_prefix};
pub use held::{CHUNK_BYTES_MAX, with_guard};

/// The maximum number of connections of the listener for API and console. When it is full, the connection that has been
/// idle longest is closed.
pub const CONNECTIONS_MAX: usize = 1024;

/// The maximum number of connections of the listener for health and metrics.
pub const OPS_CONNECTIONS_MAX: usize = 128;

/// The part of a listener's connections that one address can have: one in this many.
const SHARES: usize = 8;

/// How long a client may take to send the head of a request: from its first byte, or from the start of a new connection.
pub const HEAD_TIME_MAX: Duration = Duration::from_secs(30);

/// How long a connection may be idle between requests. A proxy answers 502 if we close a connection just as it sends a
/// request, so the proxy must close first. Most do after a minute or two, and Google's load balancers after ten.
const IDLE_TIME_MAX: Duration = Duration::from_secs(11 * 60);

/// The largest request head, and the most that is read ahead on a connection, in bytes.
pub const HEAD_BYTES_MAX: usize = 64 << 10;

/// How long a client may leave a response unread.
pub const STALLED_TIME_MAX: Duration = Duration::from_secs(30);

/// How long to wait after a connection could not be accepted. Usually, the process has run out of file descriptors.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// The settings of a listener.
#[derive(Clone, Debug)]
pub struct Options {
    /// The maximum number of connections.
    pub connections_max: usize,
    /// The proxies that are trusted to report the address of a client.
    pub proxies: TrustedProxies,
}

impl Default for Options {
    fn default() -> Self {
        Self { connections_max: CONNECTIONS_MAX, proxies: TrustedProxies::default() }
    }
}

/// An address cannot be listened on.
#[derive(Debug, thiserror::Error)]
#[error("cannot listen on {address}: {error}")]
pub struct ListenError {
    address: SocketAddr,
    error: io::Error,
}

/// Listens on an address.
pub async fn listen(address: SocketAddr) -> Result<TcpListener, ListenError> {
    TcpListener::bind(address).await.map_err(|error| ListenError { address, error })
}

/// Serves the routes until `stop`. Then it accepts no more connections, and requests in progress have `grace` to
/// finish.
pub async fn serve(listener: TcpListener, routes: Router, options: Options, stop: CancellationToken, grace: Duration) {
    let proxies = Arc::new(options.proxies);
    let connections = Connections::new(options.connections_max, options.connections_max.div_ceil(SHARES));
    let graceful = GracefulShutdown::new();
    while let Some((stream, peer, connection)) = accept(&listener, &connections, &proxies, &stop).await {
        // The end of a response is sent without waiting for an acknowledgement. If this fails, responses are only
        // slower.
        let _ = stream.set_nodelay(true);
        let mut stream = TimeoutStream::new(stream);
        stream.set_write_timeout(Some(STALLED_TIME_MAX));
        let connection = Arc::new(connection);
        let io = TokioIo::new(Observed::new(Box::pin(stream), Arc::clone(&connection)));

        let mut builder = Builder::new();
        // This timer of hyper starts at the end of the previous response.
        builder.timer(TokioTimer::new()).header_read_timeout(IDLE_TIME_MAX);
        builder.max_buf_size(HEAD_BYTES_MAX).max_header_size(HEAD_BYTES_MAX);
        let (routes, proxies, service_connection) = (routes.clone(), Arc::clone(&proxies), Arc::clone(&connection));
        let service = service_fn(move |mut request: Request<Incoming>| {
            let active = service_connection.begin_request();
            let client = proxies.client(peer, request.headers());
            request.extensions_mut().insert(client);
            if let Some(https) = proxies.forwarded_https(peer, request.headers()) {
                request.extensions_mut().insert(https);
            }
            let routes = routes.clone();
            async move {
                let active = active.ok_or(io::ErrorKind::ConnectionAborted)?;
                let Ok(response) = routes.oneshot(request.map(Body::new)).await;
                Ok::<_, io::Error>(response.map(|body| with_guard(body, active)))
            }
        });
        let serving = graceful.watch(builder.serve_connection(io, service));
        tokio::spawn(async move {
            tokio::select! {
                biased;
                () = connection.closed() => tracing::trace!(%peer, "connection closed to make room"),
                // Clients may end their connections as they like.
                ended = serving => if let Err(error) = ended {
                    tracing::trace!(%error, "connection ended");
                },
                () = connection.head_lasts(HEAD_TIME_MAX) => tracing::trace!(%peer, "request head too slow"),
            }
        });
    }
    drop(listener);
    if tokio::time::timeout(grace, graceful.shutdown()).await.is_err() {
        tracing::warn!("requests still in progress after the shutdown grace period");
    }
}

/// Accepts the next connection that there is room for. `None` when the server has to stop.
async fn accept(
    listener: &TcpListener,
    connections: &Arc<Connections>,
    proxies: &TrustedProxies,
    stop: &CancellationToken,
) -> Option<(TcpStream, IpAddr, Connection)> {
    let accepted = async {
        loop {
            let (stream, peer) = match listener.accept().await {
                Ok((stream, address)) => (stream, address.ip()),
                Err(error) => {
                    tracing::warn!(%error, "cannot accept connection");
                    tokio::time::sleep(ACCEPT_PAUSE).await;
                    continue;
                }
            };
            // A trusted proxy has no limit: its connections carry many clients.
            let client = (!proxies.contains(peer)).then(|| client_prefix(peer));
            match admit(connections, client).await {
                Some(connection) => return (stream, peer, connection),
                None => tracing::debug!(%peer, "connection refused, too many from this address"),
            }
        }
    };
    tokio::select! {
        biased;
        () = stop.cancelled() => None,
        accepted = accepted => Some(accepted),
    }
}

/// Waits until there is room for a connection. `None` if its address has reached its limit.
async fn admit(connections: &Arc<Connections>, client: Option<IpAddr>) -> Option<Connection> {
    loop {
        match connections.admit(client) {
            Ok(connection) => return Some(connection),
            Err(NoRoom::Share) => return None,
            Err(NoRoom::Total) => connections.room().await,
        }
    }
}
