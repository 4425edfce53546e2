//! The servers that receive the events of all endpoints, over HTTP/1.1. They use as little CPU time as possible.
//!
//! They read the endpoint from the path, and the events from `webhook-id` or from the ids of a batch's members. They skip
//! the payloads and do not verify signatures, which would cost more than everything else. They never close a connection.
//!
//! Each host has its own socket. Rejected: one socket on all addresses, which other machines could reach.

use std::convert::Infallible;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, ensure};
use bytes::Bytes;
use http::{HeaderMap, Request, Response, StatusCode};
use http_body_util::{BodyExt, Empty, Limited};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use serde::Deserialize;
use serde::de::IgnoredAny;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio_rustls::TlsAcceptor;

use super::Load;
use super::authority::Authority;
use super::content::number_of;
use super::plan::{Behaviour, PAYLOAD_BYTES_MAX, Plan};
use super::tally::Tally;
use recadero_core::webhook::header_names::{WEBHOOK_ID, X_WEBHOOK_BATCH};

/// How long a hanging endpoint keeps a request open. It exceeds the timeout of every attempt.
const HANG_TIME: Duration = Duration::from_secs(600);

/// The delay after a failure to accept a connection. The usual cause is a lack of file descriptors.
const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(100);

/// The file descriptors that this process needs apart from those of the hosts.
const OTHER_DESCRIPTORS: u64 = 128;

/// The maximum size of a batch: that of the largest event, with its envelope.
const BODY_BYTES_MAX: usize = PAYLOAD_BYTES_MAX + 1024;

/// Stands for an endpoint or event that cannot be read. The tally counts it as unexpected.
const UNKNOWN: u64 = u64::MAX;

/// The running servers. They stop listening when the last clone is dropped.
#[derive(Clone)]
pub struct Receivers {
    scheme: &'static str,
    hosts: Arc<[SocketAddr]>,
    _listeners: Arc<JoinSet<()>>,
}

impl Receivers {
    /// Starts a server on a free port of each loopback host. With an authority, they speak HTTPS.
    pub async fn start(
        load: &Load,
        plan: Plan,
        tally: Arc<Tally>,
        authority: Option<&Authority>,
    ) -> anyhow::Result<Self> {
        let count = if load.sparse { load.active.unwrap_or(load.endpoints) } else { 1 };
        raise_descriptor_limit(count)?;
        let (mut hosts, mut listeners) = (Vec::new(), JoinSet::new());
        for index in 0..u32::try_from(count)? {
            let host = Ipv4Addr::from_bits(Ipv4Addr::LOCALHOST.to_bits() + index);
            let listener = TcpListener::bind((host, 0)).await.with_context(|| format!("cannot listen on {host}"))?;
            hosts.push(listener.local_addr()?);
            let tls = authority.map(|authority| authority.acceptor(host.into())).transpose()?;
            let server = Server { plan, tally: Arc::clone(&tally), delay: load.receiver_delay, tls };
            listeners.spawn(Arc::new(server).listen(listener));
        }
        let scheme = if authority.is_some() { "https" } else { "http" };
        Ok(Self { scheme, hosts: hosts.into(), _listeners: Arc::new(listeners) })
    }

    /// The address of an endpoint's server.
    pub fn address(&self, endpoint: u64) -> SocketAddr {
        self.hosts[usize::try_from(endpoint).unwrap_or_default() % self.hosts.len()]
    }

    /// The URL of an endpoint.
    pub fn url(&self, endpoint: u64) -> String {
        format!("{}://{}/{endpoint}", self.scheme, self.address(endpoint))
    }
}

/// Fails unless each host can have a listener and a connection.
fn raise_descriptor_limit(hosts: u64) -> anyhow::Result<()> {
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    let is_raised = setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum }).is_ok();
    let limit = if is_raised { maximum } else { current }.unwrap_or(u64::MAX);
    let needed = 2 * hosts + OTHER_DESCRIPTORS;
    ensure!(
        needed <= limit,
        "they need {needed} file descriptors and have {limit}; raise `ulimit -n` or lower --endpoints"
    );
    Ok(())
}

/// The server of one host.
struct Server {
    plan: Plan,
    tally: Arc<Tally>,
    delay: Duration,
    tls: Option<TlsAcceptor>,
}

impl Server {
    async fn listen(self: Arc<Self>, listener: TcpListener) {
        loop {
            match listener.accept().await {
                Ok((stream, _)) => drop(tokio::spawn(Arc::clone(&self).accept(stream))),
                Err(_) => tokio::time::sleep(ACCEPT_RETRY_DELAY).await,
            }
        }
    }

    async fn accept(self: Arc<Self>, stream: TcpStream) {
        self.tally.record_connection();
        // Nagle's algorithm would delay small responses.
        let _ = stream.set_nodelay(true);
        let Some(tls) = &self.tls else { return self.serve(stream).await };
        // The service reports a failed handshake.
        if let Ok(stream) = tls.accept(stream).await {
            self.serve(stream).await;
        }
    }

    async fn serve(&self, stream: impl AsyncRead + AsyncWrite + Unpin) {
        let service = service_fn(|request| self.receive(request));
        // Errors are expected when the client closes the connection.
        let _ = http1::Builder::new().serve_connection(TokioIo::new(stream), service).await;
    }

    async fn receive(&self, request: Request<Incoming>) -> Result<Response<Empty<Bytes>>, Infallible> {
        let (head, mut body) = request.into_parts();
        let endpoint = head.uri.path().trim_start_matches('/').parse().unwrap_or(UNKNOWN);
        let status = match self.plan.behaviour(endpoint) {
            Behaviour::Answers => self.record(endpoint, &head.headers, &mut body).await,
            Behaviour::Fails => StatusCode::INTERNAL_SERVER_ERROR,
            Behaviour::Hangs => {
                if self.tally.is_hanging() {
                    tokio::time::sleep(HANG_TIME).await;
                }
                StatusCode::OK
            }
        };
        while let Some(Ok(_)) = body.frame().await {}
        // Even a timer of no length waits for the next millisecond.
        if !self.delay.is_zero() {
            tokio::time::sleep(self.delay).await;
        }
        let mut response = Response::new(Empty::new());
        *response.status_mut() = status;
        Ok(response)
    }

    /// Adds the events of a request to the tally, in their order.
    async fn record(&self, endpoint: u64, headers: &HeaderMap, body: &mut Incoming) -> StatusCode {
        let header = |name| headers.get(name).and_then(|value| value.to_str().ok());
        let announced = header(X_WEBHOOK_BATCH);
        self.tally.record_request(announced.is_some());
        let Some(announced) = announced else {
            self.tally.record(endpoint, header(WEBHOOK_ID).and_then(number_of).unwrap_or(UNKNOWN));
            return StatusCode::OK;
        };
        let Ok(body) = Limited::new(body, BODY_BYTES_MAX).collect().await else { return StatusCode::BAD_REQUEST };
        for number in members(&body.to_bytes(), announced).unwrap_or_else(|| vec![UNKNOWN]) {
            self.tally.record(endpoint, number);
        }
        StatusCode::OK
    }
}

#[derive(Deserialize)]
struct Batch<'a> {
    #[serde(borrow)]
    events: Vec<Member<'a>>,
}

#[derive(Deserialize)]
struct Member<'a> {
    id: &'a str,
    #[serde(rename = "payload")]
    _payload: IgnoredAny,
}

/// The numbers of a batch's events. `None` unless it is valid and has as many members as its header announces.
fn members(body: &[u8], announced: &str) -> Option<Vec<u64>> {
    let batch =
        serde_json::from_slice::<Batch>(body).ok().filter(|batch| announced.parse() == Ok(batch.events.len()))?;
    batch.events.iter().map(|member| number_of(member.id)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_are_read_in_their_order_and_only_from_a_complete_batch() {
        let body = br#"{"events":[{"id":"7","payload":{"id":"1"}},{"id":"3","payload":[]}]}"#;
        assert_eq!(members(body, "2"), Some(vec![7, 3]));
        assert_eq!(members(body, "3"), None);
        assert_eq!(members(&body[..body.len() - 1], "2"), None);
        assert_eq!(members(br#"{"events":[{"id":"7"}]}"#, "1"), None);
    }
}
