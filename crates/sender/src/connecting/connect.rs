//! Opens connections for deliveries: a [`Route`] provides the TCP connection, and this module adds TLS.
//!
//! HTTP/1.1 is used wherever the receiver supports it, because each attempt then has a connection of its own. Given a choice, most receivers pick HTTP/2, so TLS offers only
//! `http/1.1`. A receiver that supports only HTTP/2 replies with the alert `no_application_protocol`. It is then
//! offered `h2` on a new connection. No part of the request has been sent by then.
//!
//! HTTP/2 would need fewer connections. But many customers' endpoints share a host, and one stalled connection would
//! affect them all.
//!
//! With TLS 1.3, a server refuses a client certificate only after the handshake. Connections record such an alert, to
//! explain the failure.

use std::error::Error;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use http::Uri;
use hyper_rustls::{HttpsConnector, MaybeHttpsStream};
use hyper_util::client::legacy::connect::Connection as _;
use hyper_util::rt::TokioIo;
use recadero_core::process::clock::millis;
use rustls::{AlertDescription, ClientConfig};
use tokio::time::Instant;
use tower_service::Service;

use crate::attempt_context::AttemptContext;
use crate::connecting::route::{LimitedTcpStream, Route};
use crate::error::{ConnectTimeout, SendError, find_cause};
use crate::kept_connections::connection::ConnectionState;
use crate::responses::inspected_io::InspectedIo;
use crate::responses::status_line::ResponseInspector;

/// Connects to endpoints, with TLS if the URL begins with `https`.
///
/// Cheap to clone, because hyper-util clones it for each request, also if the pool has a connection.
#[derive(Clone)]
pub struct Connector {
    http1: Arc<HttpsConnector<Route>>,
    http2: Arc<HttpsConnector<Route>>,
    timeout: Duration,
}

impl Connector {
    /// Creates a connector that uses `route` and the certificates of `tls`. `timeout` is that of an attempt.
    pub fn new(route: Route, tls: &ClientConfig, timeout: Duration) -> Self {
        let offering = |protocol: &[u8]| {
            let mut tls = tls.clone();
            tls.alpn_protocols = vec![protocol.to_vec()];
            Arc::new(HttpsConnector::from((route.clone(), tls)))
        };
        Self { http1: offering(b"http/1.1"), http2: offering(b"h2"), timeout }
    }
}

impl Service<Uri> for Connector {
    type Response = TokioIo<InspectedIo<TokioIo<MaybeHttpsStream<LimitedTcpStream>>, ResponseInspector>>;
    type Error = SendError;
    type Future = Pin<Box<dyn Future<Output = Result<Self::Response, Self::Error>> + Send>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Self::Error>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, endpoint: Uri) -> Self::Future {
        let context = AttemptContext::current();
        let has_tls = endpoint.scheme_str() != Some("http");
        let (Self { http1, http2, timeout }, opened_for) = (self.clone(), context.clone());
        let connecting = async move {
            let stream = match connect(&http1, endpoint.clone()).await {
                Err(error) if rejects_http1(&*error) => connect(&http2, endpoint).await?,
                result => result?,
            };
            let state = ConnectionState::of(&stream.connected());
            if let Some(context) = opened_for {
                context.record_connection(state.clone());
            }
            Ok(TokioIo::new(InspectedIo::new(TokioIo::new(stream), ResponseInspector::new(state))))
        };
        // The attempt may get another connection first. hyper-util then finishes this one for the pool, outside the
        // attempt's context and time limit. Without a timeout of its own, it would stay open if TLS never completes.
        Box::pin(async move {
            let context = context.ok_or("connections are only opened for an attempt")?;
            let started = Instant::now();
            let connected = tokio::time::timeout(timeout, context.clone().scope(connecting)).await;
            if has_tls && matches!(connected, Ok(Ok(_))) {
                let total_ms = millis(started.elapsed());
                context.record_time(|times| times.tls_ms = Some(total_ms.saturating_sub(times.total_ms())));
            }
            connected.unwrap_or_else(|_| Err(ConnectTimeout(timeout).into()))
        })
    }
}

async fn connect(
    connector: &HttpsConnector<Route>,
    endpoint: Uri,
) -> Result<MaybeHttpsStream<LimitedTcpStream>, SendError> {
    let mut connector = connector.clone();
    std::future::poll_fn(|context| connector.poll_ready(context)).await?;
    connector.call(endpoint).await
}

fn rejects_http1(error: &(dyn Error + 'static)) -> bool {
    matches!(find_cause(error), Some(rustls::Error::AlertReceived(AlertDescription::NoApplicationProtocol)))
}
