//! Deliveries through an HTTP CONNECT proxy (`RECADERO_EGRESS_PROXY`).
//!
//! Recadero still resolves the host name, and the CONNECT request names the address that the guard checked, for `http`
//! endpoints too. A proxy that received the name would resolve it again and might get a different address. TLS runs
//! through the tunnel and verifies the host name.
//!
//! The proxy itself is at fault if it accepts no connection, or closes connections without a request. No customer can cause
//! either: a receiver only writes inside the tunnel. An answer to CONNECT can be about us or about the receiver's address.
//!
//! Rejected: hyper-util's tunnel. It does not tell the status of the answer.

use std::fmt;
use std::net::SocketAddr;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use http::Uri;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::client::legacy::connect::dns::GaiResolver;
use percent_encoding::percent_decode_str;
use recadero_core::security::renewal::Renewal;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tower_service::Service;
use url::Url;

use crate::attempt_context::AttemptContext;
use crate::connecting::tcp::tcp;
use crate::error::SendError;

/// How long the proxy may take to accept a connection. It allows for one lost packet.
const CONNECT_TIME_MAX: Duration = Duration::from_secs(2);

/// How long a probe connection must stay open. A load balancer without a proxy behind it closes it at once.
const PROBE_TIME: Duration = Duration::from_millis(250);

/// The largest head of an answer to CONNECT, and the most headers in it.
const HEAD_BYTES_MAX: usize = 8192;
const HEADERS_MAX: usize = 64;

/// The proxy's address and credentials. `Debug` does not show the credentials.
#[derive(Clone)]
pub struct EgressProxy {
    address: Uri,
    authorization: Option<String>,
    renewal: Renewal<EgressProxy>,
}

/// The text is not the URL of an egress proxy.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("an egress proxy must have the form http://host:port or http://user:password@host:port")]
pub struct InvalidProxy;

impl EgressProxy {
    /// Parses `http://[user:password@]host:port`.
    ///
    /// # Errors
    ///
    /// If the text has any other form.
    pub fn parse(text: &str) -> Result<Self, InvalidProxy> {
        let url = Url::parse(text).map_err(|_| InvalidProxy)?;
        let has_only_host = url.path() == "/" && url.query().is_none() && url.fragment().is_none();
        if url.scheme() != "http" || !has_only_host {
            return Err(InvalidProxy);
        }
        let host = url.host_str().ok_or(InvalidProxy)?;
        let port = url.port_or_known_default().ok_or(InvalidProxy)?;
        let address = Uri::try_from(format!("http://{host}:{port}")).map_err(|_| InvalidProxy)?;
        Ok(Self { address, authorization: authorization(&url), renewal: Renewal::default() })
    }

    /// Lets new tunnels take their user and password from `renewal`.
    #[must_use]
    pub fn renewing(self, renewal: Renewal<Self>) -> Self {
        Self { renewal, ..self }
    }
}

impl fmt::Debug for EgressProxy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "EgressProxy({})", self.address)
    }
}

/// Basic authentication (RFC 7617), if the URL has a user name.
fn authorization(proxy: &Url) -> Option<String> {
    if proxy.username().is_empty() {
        return None;
    }
    let mut credentials: Vec<u8> = percent_decode_str(proxy.username()).collect();
    credentials.push(b':');
    credentials.extend(percent_decode_str(proxy.password().unwrap_or_default()));
    Some(format!("Basic {}", STANDARD.encode(credentials)))
}

/// Why the proxy opens no tunnel to any address.
#[derive(Debug, thiserror::Error)]
pub enum ProxyDown {
    #[error("it cannot be reached")]
    Unreachable(#[source] SendError),
    #[error("it accepts no connection within {CONNECT_TIME_MAX:?}")]
    Silent,
    #[error("it closes connections without waiting for a request")]
    Closes,
    #[error("it answers 407: the user name or password is wrong or missing")]
    Unauthorized,
}

/// The proxy has answered that it opens no tunnel to this address.
#[derive(Debug, thiserror::Error)]
#[error("the proxy answers {0}")]
pub struct TunnelRefused(pub u16);

/// The proxy has given no answer to CONNECT that can be read.
#[derive(Debug, thiserror::Error)]
#[error("tunnel error")]
struct TunnelBroken(#[source] SendError);

/// Opens tunnels through the proxy.
#[derive(Clone)]
pub struct Tunnels {
    connector: HttpConnector,
    proxy: EgressProxy,
}

impl Tunnels {
    /// How many of a host's addresses are tried through the proxy.
    pub const PER_HOST_MAX: usize = 3;

    /// Creates tunnels through this proxy.
    pub fn new(proxy: &EgressProxy) -> Self {
        // The operator chose the proxy, so its own address is not checked by the guard.
        Self { connector: tcp(GaiResolver::new()), proxy: proxy.clone() }
    }

    /// Opens a tunnel to an address. If the proxy is at fault, [`ProxyDown`] is among the causes of the error.
    pub async fn open(&self, address: SocketAddr) -> Result<TcpStream, SendError> {
        let mut stream = self.connect().await?;
        let mut request = format!("CONNECT {address} HTTP/1.1\r\nHost: {address}\r\n");
        let renewed = self.proxy.renewal.current();
        if let Some(value) = &renewed.as_ref().unwrap_or(&self.proxy).authorization {
            request += &format!("Proxy-Authorization: {value}\r\n");
        }
        match exchange(&mut stream, &(request + "\r\n")).await.map_err(TunnelBroken)? {
            200..=299 => Ok(stream),
            status => Err(TunnelRefused(status).into()),
        }
    }

    /// Opens a probe connection, which names no address.
    ///
    /// # Errors
    ///
    /// If the proxy does not wait for a request on it.
    pub async fn check(&self) -> Result<(), ProxyDown> {
        let mut stream = self.connect().await?;
        match timeout(PROBE_TIME, stream.read(&mut [0])).await {
            Ok(Ok(0) | Err(_)) => Err(ProxyDown::Closes),
            Ok(Ok(_)) | Err(_) => Ok(()),
        }
    }

    /// Connects to the proxy itself.
    async fn connect(&self) -> Result<TcpStream, ProxyDown> {
        let connecting = self.connector.clone().call(self.proxy.address.clone());
        let connected = timeout(CONNECT_TIME_MAX, connecting).await.map_err(|_| ProxyDown::Silent)?;
        let stream = connected.map_err(|error| ProxyDown::Unreachable(error.into()))?;
        if let Some(context) = AttemptContext::current() {
            context.set_awaited(None);
        }
        Ok(stream.into_inner())
    }
}

/// Sends a request, and returns the status of the final answer. Nothing of the tunnel is lost, because the client speaks first
/// in it.
async fn exchange(stream: &mut TcpStream, request: &str) -> Result<u16, SendError> {
    stream.write_all(request.as_bytes()).await?;
    let mut heads = Vec::with_capacity(HEAD_BYTES_MAX);
    while heads.len() < HEAD_BYTES_MAX && stream.read_buf(&mut heads).await? > 0 {
        if let Some(status) = final_status(&heads)? {
            return Ok(status);
        }
    }
    Err("the proxy has not sent a complete answer".into())
}

/// The status behind any interim answers (RFC 9110, 15.2), or `None` if more has to be read.
fn final_status(mut heads: &[u8]) -> Result<Option<u16>, httparse::Error> {
    loop {
        let mut headers = [httparse::EMPTY_HEADER; HEADERS_MAX];
        let mut answer = httparse::Response::new(&mut headers);
        match (answer.parse(heads)?, answer.code) {
            // After 101, the connection would speak another protocol.
            (httparse::Status::Complete(length), Some(100 | 102..=199)) => heads = &heads[length..],
            (httparse::Status::Complete(_), status) | (_, status @ Some(300..)) => return Ok(status),
            (httparse::Status::Partial, _) => return Ok(None),
        }
    }
}
