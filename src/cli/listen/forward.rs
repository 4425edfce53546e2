//! Passes requests on to another receiver.

use std::error::Error;
use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::http::header::{CONNECTION, CONTENT_LENGTH, EXPECT, HOST, TE, TRAILER, TRANSFER_ENCODING, UPGRADE};
use axum::http::{HeaderMap, HeaderName, Method, StatusCode};
use axum::response::Response;
use futures_util::StreamExt;
use recadero_http::Trust;
use reqwest::redirect::Policy;
use tokio::net::TcpStream;
use url::Url;

use crate::cli::client::http_client;
use crate::cli::unreachable::unreachable;

/// How long the receiver may take. It is longer than an attempt, so Recadero's own timeout can be watched.
const TIMEOUT: Duration = Duration::from_secs(300);

/// Headers that belong to a connection, not to a request.
const OF_THE_CONNECTION: [HeaderName; 8] =
    [CONNECTION, CONTENT_LENGTH, EXPECT, HOST, TE, TRAILER, TRANSFER_ENCODING, UPGRADE];

/// A receiver that gets requests from this one.
pub struct Forwarder {
    http: reqwest::Client,
    url: Url,
}

impl Forwarder {
    /// Creates a client that returns answers unchanged.
    pub fn new(url: Url, skip_verify: bool) -> anyhow::Result<Self> {
        let builder =
            if skip_verify { recadero_http::client(TIMEOUT, Trust::Anyone)? } else { http_client(&url, TIMEOUT)? };
        // A receiver at a breakpoint answers no ping of HTTP/2. Without pings, a connection that is kept could be dead.
        let builder = match url.scheme() {
            "https" => builder.http2_keep_alive_interval(None).pool_max_idle_per_host(0),
            _ => builder,
        };
        let http = builder.no_proxy().redirect(Policy::none()).build()?;
        Ok(Self { http, url })
    }

    pub fn url(&self) -> &Url {
        &self.url
    }

    /// Posts an event, and returns the status of the answer. Each has its own connection, because a receiver in
    /// development is often restarted.
    pub async fn post(&self, headers: HeaderMap, body: Bytes) -> reqwest::Result<StatusCode> {
        let request = self.http.post(self.url.clone()).headers(headers).header(CONNECTION, "close").body(body);
        Ok(request.send().await?.status())
    }

    /// Sends the request and returns the answer.
    ///
    /// # Errors
    ///
    /// If there was none. The text names the receiver and the cause.
    pub async fn send(&self, method: Method, headers: &HeaderMap, body: Bytes) -> Result<Response, String> {
        let request = self.http.request(method, self.url.clone()).headers(end_to_end(headers.clone())).body(body);
        let answer = request.send().await.map_err(|error| self.explain(&error))?;
        let has_length = answer.content_length().is_some();
        let (mut head, body) = axum::http::Response::from(answer).into_parts();
        head.headers = end_to_end(head.headers);
        let mut body = Body::new(body);
        if !has_length {
            // Some servers end such a body by closing without TLS's notice. That error must not cost the sender the status.
            body = Body::from_stream(body.into_data_stream().take_while(|chunk| std::future::ready(chunk.is_ok())));
        }
        Ok(Response::from_parts(head, body))
    }

    /// Whether the receiver keeps a connection open for this long while it waits for a request.
    pub async fn is_listening(&self, time: Duration) -> bool {
        let connecting = async {
            let host = self.url.host_str()?.trim_matches(['[', ']']);
            let addresses = recadero_http::lookup(host, self.url.port_or_known_default()?).await.ok()?;
            TcpStream::connect(&addresses[..]).await.ok()
        };
        let Ok(Some(connection)) = tokio::time::timeout(time, connecting).await else { return false };
        tokio::time::timeout(time, connection.peek(&mut [0])).await.is_err()
    }

    /// Says why a request got no answer.
    pub fn explain(&self, error: &reqwest::Error) -> String {
        let text = unreachable(&self.url, error);
        if text.contains("invalid peer certificate") { text + "; --skip-verify accepts any certificate" } else { text }
    }
}

/// Whether the connection has ended before any answer, even one that is not HTTP.
pub fn is_closed_early(error: &reqwest::Error) -> bool {
    let mut causes = std::iter::successors(error.source(), |&cause| cause.source());
    let has_answered = causes.any(|cause| cause.downcast_ref::<hyper::Error>().is_some_and(hyper::Error::is_parse));
    error.is_request() && !error.is_timeout() && !has_answered
}

fn end_to_end(mut headers: HeaderMap) -> HeaderMap {
    for name in OF_THE_CONNECTION {
        headers.remove(name);
    }
    headers
}
