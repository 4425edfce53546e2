//! Passes requests on to another receiver.

use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::http::header::{CONNECTION, CONTENT_LENGTH, EXPECT, HOST, TE, TRAILER, TRANSFER_ENCODING, UPGRADE};
use axum::http::{HeaderMap, HeaderName, Method, StatusCode};
use axum::response::Response;
use reqwest::redirect::Policy;
use url::Url;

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
    pub fn new(url: Url) -> anyhow::Result<Self> {
        let http = reqwest::Client::builder().no_proxy().redirect(Policy::none()).timeout(TIMEOUT).build()?;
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
        let answer = request.send().await.map_err(|error| unreachable(&self.url, &error))?;
        let (mut head, body) = axum::http::Response::from(answer).into_parts();
        head.headers = end_to_end(head.headers);
        Ok(Response::from_parts(head, Body::new(body)))
    }
}

fn end_to_end(mut headers: HeaderMap) -> HeaderMap {
    for name in OF_THE_CONNECTION {
        headers.remove(name);
    }
    headers
}
