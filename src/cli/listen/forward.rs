//! Passes requests on to another receiver.

use std::error::Error;
use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::http::header::{CONNECTION, CONTENT_LENGTH, EXPECT, HOST, TE, TRAILER, TRANSFER_ENCODING, UPGRADE};
use axum::http::{HeaderMap, HeaderName, Method, StatusCode};
use axum::response::Response;
use recadero_http::Trust;
use reqwest::redirect::Policy;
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
        let builder = if skip_verify { recadero_http::client(TIMEOUT, Trust::Anyone)? } else { http_client(TIMEOUT)? };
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
        let (mut head, body) = axum::http::Response::from(answer).into_parts();
        head.headers = end_to_end(head.headers);
        Ok(Response::from_parts(head, Body::new(body)))
    }

    /// Says why a request got no answer.
    pub fn explain(&self, error: &reqwest::Error) -> String {
        let text = unreachable(&self.url, error);
        if text.contains("invalid peer certificate") { text + "; --skip-verify accepts any certificate" } else { text }
    }
}

/// Whether the connection failed or ended before an answer. While a container restarts, its published port accepts
/// connections and closes them. A receiver that hangs, or whose answer is not HTTP, is running.
pub fn is_receiver_down(error: &reqwest::Error) -> bool {
    let mut causes = std::iter::successors(error.source(), |&cause| cause.source());
    let has_answered = causes.any(|cause| cause.downcast_ref::<hyper::Error>().is_some_and(hyper::Error::is_parse));
    error.is_connect() || (error.is_request() && !error.is_timeout() && !has_answered)
}

fn end_to_end(mut headers: HeaderMap) -> HeaderMap {
    for name in OF_THE_CONNECTION {
        headers.remove(name);
    }
    headers
}
