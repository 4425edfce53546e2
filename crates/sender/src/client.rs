//! The HTTP client: hyper-util's connection pool on top of this module's [`Connector`].
//!
//! It keeps no cookies, and takes no proxy from the environment.
//!
//! Rejected: reqwest. It cannot offer `h2` only as a fallback, or `CONNECT` to an address while TLS checks the name.

use std::net::IpAddr;
use std::num::NonZeroUsize;
use std::pin::Pin;
use std::time::{Duration, Instant};

use http::{HeaderMap, Method, Response, Uri};
use hyper::body::Incoming;
use hyper::rt::{Sleep, Timer};
use hyper_util::client::legacy;
use hyper_util::rt::{TokioExecutor, TokioTimer};
use lru::LruCache;
use parking_lot::Mutex;
use recadero_core::webhook::IDLE_MAX;
use recadero_core::webhook::challenge::WEBHOOK_CHALLENGE;
use recadero_core::webhook::header_names::LOWER_CASE;
use url::Url;

use crate::body::RequestBody;
use crate::connecting::connect::Connector;
use crate::connecting::route::Route;
use crate::error::SendError;
use crate::header_case::HeaderCase;

/// How many idle connections to one host are kept. Many endpoints share the host of an automation service, and an append
/// starts hundreds of their lanes at once. With fewer connections, most of each wave would need a TLS handshake.
const IDLE_PER_HOST_MAX: usize = 1024;

/// How many addresses have a pool of their own.
const ADDRESS_POOLS_MAX: NonZeroUsize = NonZeroUsize::new(1024).expect("it is not 0");

/// How often the pool frees the memory of closed connections.
const CLEAN_UP_EVERY: Duration = Duration::from_secs(4);

/// The HTTP/2 flow-control window. At most 16 KiB of a response are read, and hyper's defaults are megabytes.
const HTTP2_WINDOW_BYTES: u32 = 65_535;

/// How often an HTTP/2 connection with open requests is pinged. One connection carries all endpoints of its host, so a
/// dead one must be found before more attempts fail on it. The timeout of a ping is that of an attempt, so no attempt
/// is ended early.
const HTTP2_PING_EVERY: Duration = Duration::from_secs(2);

/// The buffer of an HTTP/1 connection, which must hold a response's head. hyper's default is six times as large: ten
/// thousand receivers that never finish their heads would use gigabytes.
const HTTP1_BUFFER_BYTES_MAX: usize = 64 * 1024;

/// The maximum size of an HTTP/2 response's headers. Over HTTP/1, hyper's default limit of 100 headers applies: setting
/// it explicitly would make hyper copy 6 KiB more for each response.
const HTTP2_HEADER_BYTES_MAX: u32 = 16 * 1024;

/// Which connections a request may use.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Connections {
    /// An idle connection of the pool, or a new one, which is then added to the pool.
    Pooled,
    /// The same in a separate pool, for the requests that dial this address first.
    PooledAt(IpAddr),
    /// A new connection for this request only.
    New,
}

/// A client with a connection pool, and one that opens a new connection for each request.
pub struct Client {
    pooled: legacy::Client<Connector, RequestBody>,
    new: legacy::Client<Connector, RequestBody>,
    by_address: Mutex<LruCache<IpAddr, legacy::Client<Connector, RequestBody>>>,
    builder: legacy::Builder,
    connector: Connector,
    header_case: HeaderCase,
}

impl Client {
    /// Creates a client that connects through `route`. `timeout` is that of an attempt.
    pub fn new(route: Route, tls: &rustls::ClientConfig, timeout: Duration) -> Self {
        let connector = Connector::new(route, tls, timeout);
        let mut builder = legacy::Client::builder(TokioExecutor::new());
        builder
            .timer(TokioTimer::new())
            .pool_timer(PoolTimer(TokioTimer::new()))
            .pool_idle_timeout(IDLE_MAX)
            .pool_max_idle_per_host(IDLE_PER_HOST_MAX)
            .http1_max_buf_size(HTTP1_BUFFER_BYTES_MAX)
            .http1_title_case_headers(true)
            // As curl does. Otherwise one odd header would hide all others, and the body.
            .http1_allow_obsolete_multiline_headers_in_responses(true)
            .http1_allow_spaces_after_header_name_in_responses(true)
            .http1_ignore_invalid_headers_in_responses(true)
            .http2_initial_stream_window_size(HTTP2_WINDOW_BYTES)
            .http2_initial_connection_window_size(HTTP2_WINDOW_BYTES)
            .http2_max_header_list_size(HTTP2_HEADER_BYTES_MAX)
            .http2_keep_alive_interval(HTTP2_PING_EVERY)
            .http2_keep_alive_timeout(timeout);
        let pooled = builder.build(connector.clone());
        let new = builder.clone().pool_max_idle_per_host(0).build(connector.clone());
        let by_address = Mutex::new(LruCache::sparse(ADDRESS_POOLS_MAX));
        Self { pooled, new, by_address, builder, connector, header_case: header_case(&[]) }
    }

    /// Also sends these header names as they are written.
    pub fn with_spellings(self, spellings: &[&str]) -> Self {
        Self { header_case: header_case(spellings), ..self }
    }

    /// Writes header names as another client does.
    pub fn with_spellings_of(self, other: &Self) -> Self {
        Self { header_case: other.header_case.clone(), ..self }
    }

    /// Sends a POST request and returns the head of the response.
    pub async fn send(
        &self,
        mut post: http::Request<RequestBody>,
        connections: Connections,
    ) -> Result<Response<Incoming>, SendError> {
        self.header_case.apply(&mut post);
        let response = match connections {
            Connections::Pooled => self.pooled.request(post),
            Connections::PooledAt(address) => {
                let mut pools = self.by_address.lock();
                pools.get_or_insert(address, || self.builder.build(self.connector.clone())).request(post)
            }
            Connections::New => self.new.request(post),
        };
        Ok(response.await?)
    }
}

/// Wakes the pool after [`CLEAN_UP_EVERY`]. By itself, it cleans up only once per idle timeout.
#[derive(Clone)]
struct PoolTimer(TokioTimer);

impl Timer for PoolTimer {
    fn sleep(&self, duration: Duration) -> Pin<Box<dyn Sleep>> {
        self.0.sleep(duration.min(CLEAN_UP_EVERY))
    }

    fn sleep_until(&self, deadline: Instant) -> Pin<Box<dyn Sleep>> {
        self.sleep(deadline.saturating_duration_since(self.now()))
    }

    fn now(&self) -> Instant {
        self.0.now()
    }
}

/// hyper uses the first spelling of a name.
fn header_case(spellings: &[&str]) -> HeaderCase {
    let lower_case: Vec<_> = LOWER_CASE.into_iter().chain([WEBHOOK_CHALLENGE]).collect();
    let names: Vec<_> = spellings.iter().copied().chain(lower_case.iter().map(|name| name.as_str())).collect();
    HeaderCase::new(&names)
}

/// Builds a POST request.
pub fn post(url: &Url, headers: HeaderMap, body: RequestBody) -> Result<http::Request<RequestBody>, SendError> {
    let mut request = http::Request::new(body);
    *request.method_mut() = Method::POST;
    *request.uri_mut() = Uri::try_from(url.as_str())?;
    *request.headers_mut() = headers;
    Ok(request)
}
