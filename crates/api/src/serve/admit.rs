//! Limits what one client can use of the API, and how long a request may take.
//!
//! - A request takes a permit only after its body has arrived, so clients that send slowly take none.
//! - The memory for request bodies is limited, and so is the memory for responses that clients have not read yet.
//! - Each limit has a total and a share for each client. Clients without a token or session have limits of their own,
//!   and are distinguished by address.
//!
//! Rejected: a permit from the first byte of a request on. A few hundred slow forms would take all of them.

use std::cell::Cell;
use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, HttpBody};
use axum::extract::{DefaultBodyLimit, Request, State};
use axum::http::{HeaderValue, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use http_body_util::BodyExt;
use recadero_core::flow::keyed_permits::{self, Exhausted, KeyedPermits};
use tokio::time::Instant;

use self::share::{Client, Permit, Shares};
use crate::access::auth;
use crate::request::body;
use crate::serve::changes::Change;
use crate::serve::{CHUNK_BYTES_MAX, with_guard};
use crate::{Caller, Code, Problem, ProblemReason, Service};

mod share;

/// The maximum time that a request may take, including the arrival of its body, unless attempts may take long.
pub const REQUEST_TIME_MAX: Duration = Duration::from_secs(20);

/// The same for enabling an endpoint, which may first remove or restore a million events. Proxies usually allow a minute.
const ENABLE_TIME_MAX: Duration = Duration::from_secs(50);

/// The time that a request has besides the wait for a receiver, such as that of a test event.
const TIME_BESIDE_ATTEMPT: Duration = Duration::from_secs(15);

/// The maximum time that the body of a client without a token or session may take to arrive.
const ANONYMOUS_BODY_TIME_MAX: Duration = Duration::from_secs(5);

/// The caller who is signed in to the console. It is an extension of requests for the console's pages.
#[derive(Clone)]
pub struct SessionCaller(pub Caller);

/// The maximum number of requests of one client that are processed at the same time. Redis executes one command at a
/// time, so a client with a command in its queue for each of its requests would delay every delivery by all of them.
const CONCURRENT_REQUESTS_MAX: usize = 4;

/// The time from the arrival of a request after which its scans stop, so that it can still say how far they have come.
const SCAN_TIME_MAX: Duration = Duration::from_secs(13);

/// The same for the reads of logs and dropped lists that follow a scan.
const READ_TIME_MAX: Duration = Duration::from_secs(15);

/// A request that is being processed.
struct Admitted {
    arrived_at: Instant,
    turn: Cell<Option<keyed_permits::Permit<Client>>>,
}

tokio::task_local! {
    static ADMITTED: Admitted;
}

/// The time that the current request has left for scans. Work outside a request has no limit.
pub(crate) fn scan_time_left() -> Duration {
    time_left(SCAN_TIME_MAX)
}

/// The same for reads of logs and dropped lists.
pub(crate) fn read_time_left() -> Duration {
    time_left(READ_TIME_MAX)
}

fn time_left(time_max: Duration) -> Duration {
    ADMITTED.try_with(|request| time_max.saturating_sub(request.arrived_at.elapsed())).unwrap_or(Duration::MAX)
}

/// Lets the client's next request begin, because the store paces the rest of this one. Returns the time that is left for it.
pub(crate) fn begin_scan() -> Duration {
    drop(ADMITTED.try_with(|request| request.turn.take()));
    scan_time_left()
}

/// The limits that requests are admitted by.
pub struct Admission {
    event_bytes_max: usize,
    request_time_max: Duration,
    /// Request bodies that are being received.
    uploads: Shares,
    /// The memory for request bodies, in bytes.
    body_bytes: Shares,
    /// Requests whose body has arrived. Beyond the limit they are refused, and do not wait for others.
    requests: Shares,
    /// Requests that are being processed. `requests` limits the total, and the number that wait.
    turns: KeyedPermits<Client>,
    /// The memory for large responses that have not been read, in bytes.
    response_bytes: Shares,
}

impl Admission {
    pub fn new(event_bytes_max: usize, longest_timeout: Duration) -> Arc<Self> {
        Arc::new(Self {
            event_bytes_max,
            request_time_max: REQUEST_TIME_MAX.max(longest_timeout + TIME_BESIDE_ATTEMPT),
            uploads: share::UPLOADS.shares(1),
            // Room for two of the largest events: a buffer grows by doubling its size.
            body_bytes: share::BODY_BYTES.shares(2 * event_bytes_max),
            requests: share::REQUESTS.shares(1),
            turns: KeyedPermits::new(usize::MAX, CONCURRENT_REQUESTS_MAX),
            response_bytes: share::RESPONSE_BYTES.shares(2 * event_bytes_max),
        })
    }

    /// The largest body that is read for a path. The handler refuses larger ones.
    fn body_bytes_max(&self, path: &str) -> usize {
        match path {
            _ if path.starts_with("/console") => body::FORM_BYTES_MAX,
            _ if path.ends_with("/events") => self.event_bytes_max,
            _ => body::BODY_BYTES_MAX,
        }
    }

    /// Applies the limits to a request. Responses may contain secrets, so they are not cached unless they say
    /// otherwise.
    async fn admit(&self, client: Client, mut request: Request, next: Next) -> Response {
        DefaultBodyLimit::max(body::BODY_BYTES_MAX).apply(&mut request);
        let enables = request.uri().path().ends_with("/enable");
        let time_max = if enables { self.request_time_max.max(ENABLE_TIME_MAX) } else { self.request_time_max };
        let change = Change::default();
        request.extensions_mut().insert(change.clone());
        let result = tokio::time::timeout(time_max, self.process(client, request, next)).await;
        let response = result.unwrap_or_else(|_| Err(timed_out())).unwrap_or_else(Problem::into_response);
        let mut response = change.qualify(response);
        response.headers_mut().entry(header::CACHE_CONTROL).or_insert(HeaderValue::from_static("no-store"));
        response
    }

    async fn process(&self, client: Client, request: Request, next: Next) -> Result<Response, Problem> {
        let arrived_at = Instant::now();
        // Without a token, the API's routes respond with 401 and read no body.
        let reads_body =
            !request.body().is_end_stream() && (!client.is_anonymous() || request.uri().path().starts_with("/console"));
        let (request, body_permit) = match reads_body {
            true => {
                let (request, permit) = self.read_body(&client, request).await?;
                (request, Some(permit))
            }
            false => (request, None),
        };
        let permit = self.requests.acquire(&client, 1).map_err(too_many_requests)?;
        // A test event waits for its receiver for seconds, and has a limit of its own.
        let is_test = request.uri().path().ends_with("/test");
        let turn = if is_test { None } else { Some(self.turns.acquire(client.clone()).await) };
        let response = ADMITTED.scope(Admitted { arrived_at, turn: Cell::new(turn) }, next.run(request)).await;
        drop((permit, body_permit));
        // A small response goes into the connection's own buffer at once.
        let bytes = response.body().size_hint().lower();
        if bytes <= CHUNK_BYTES_MAX as u64 {
            return Ok(response);
        }
        let bytes = usize::try_from(bytes).unwrap_or(usize::MAX);
        let permit = self.response_bytes.acquire(&client, bytes).map_err(too_many_requests)?;
        Ok(response.map(|body| with_guard(body, permit)))
    }

    /// Reads the body of a request, and returns it with a permit for the memory that it uses.
    async fn read_body(&self, client: &Client, request: Request) -> Result<(Request, Permit), Problem> {
        let _upload = self.uploads.acquire(client, 1).map_err(too_many_requests)?;
        let time_max = if client.is_anonymous() { ANONYMOUS_BODY_TIME_MAX } else { REQUEST_TIME_MAX };
        let bytes_max = self.body_bytes_max(request.uri().path());
        let mut memory = self.body_bytes.acquire(client, 0).map_err(too_many_requests)?;
        let (parts, mut body) = request.into_parts();
        let mut bytes = Vec::new();
        let reading = async {
            while let Some(frame) = body.frame().await {
                let data = match frame {
                    Ok(frame) => frame.into_data().unwrap_or_default(),
                    Err(error) => return Ok::<_, Problem>(Some(error)),
                };
                let capacity = bytes.capacity();
                // Copied: a chunk of a single byte would keep the whole buffer alive that it was read into.
                bytes.extend_from_slice(&data);
                memory.try_grow(bytes.capacity() - capacity).map_err(too_many_requests)?;
                if bytes.len() > bytes_max {
                    break;
                }
            }
            Ok(None)
        };
        let read_error = tokio::time::timeout(time_max, reading).await.map_err(|_| timed_out())??;
        let body = match read_error {
            None => Body::from(bytes),
            // The handler reports the error when it reads the body.
            Some(error) => Body::from_stream(futures_util::stream::iter([Err::<Bytes, _>(error)])),
        };
        Ok((Request::from_parts(parts, body), memory))
    }
}

/// Middleware that applies the limits to a request before the routes behind it.
pub async fn admit(State(service): State<Arc<Service>>, request: Request, next: Next) -> Response {
    let client = Client::of(&service, &request);
    service.limiters.admission.admit(client, request, next).await
}

fn timed_out() -> Problem {
    Problem::new(Code::TimedOut, "the request took too long; try again").with_reason(ProblemReason::TimedOut)
}

fn too_many_requests(exhausted: Exhausted) -> Problem {
    match exhausted {
        Exhausted::Share => {
            Problem::new(Code::RateLimited, "too many requests at once from this workspace or address; try again")
                .with_reason(ProblemReason::TooManyRequests)
                .retry_after(Duration::from_secs(1))
        }
        Exhausted::Total => Problem::new(Code::Overloaded, "too many requests at once; try again")
            .with_reason(ProblemReason::TooManyRequests),
    }
}

#[cfg(test)]
mod tests;
