//! A server that receives the events of all endpoints. It uses as little CPU time as possible.
//!
//! It reads the endpoint from the path and the event from `webhook-id`, and discards the body. It does not verify
//! signatures, which would cost more than everything else.

use std::convert::Infallible;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http::{Request, Response, StatusCode};
use http_body_util::{BodyExt, Empty};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use tokio::net::{TcpListener, TcpStream};

use super::content::number_of;
use super::plan::{Behaviour, Plan};
use super::tally::Tally;
use recadero::webhook::header_names::WEBHOOK_ID;

/// How long a hanging endpoint keeps a request open. It exceeds the timeout of every attempt.
const HANG_TIME: Duration = Duration::from_secs(600);

/// The delay after a failure to accept a connection. The usual cause is a lack of file descriptors.
const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(100);

/// Starts the server on a free loopback port.
pub async fn start(plan: Plan, tally: Arc<Tally>) -> std::io::Result<SocketAddr> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
    let address = listener.local_addr()?;
    tokio::spawn(async move {
        loop {
            match listener.accept().await {
                Ok((stream, _)) => drop(tokio::spawn(serve(stream, plan, Arc::clone(&tally)))),
                Err(_) => tokio::time::sleep(ACCEPT_RETRY_DELAY).await,
            }
        }
    });
    Ok(address)
}

async fn serve(stream: TcpStream, plan: Plan, tally: Arc<Tally>) {
    // Nagle's algorithm would delay small responses.
    let _ = stream.set_nodelay(true);
    let service = service_fn(|request| receive(request, plan, &tally));
    // Errors are expected when the client closes the connection.
    let _ = http1::Builder::new().serve_connection(TokioIo::new(stream), service).await;
}

async fn receive(request: Request<Incoming>, plan: Plan, tally: &Tally) -> Result<Response<Empty<Bytes>>, Infallible> {
    let endpoint = request.uri().path().trim_start_matches('/').parse();
    let number = request.headers().get(WEBHOOK_ID).and_then(|id| number_of(id.to_str().ok()?));
    let (endpoint, number) = (endpoint.unwrap_or(u64::MAX), number.unwrap_or(u64::MAX));
    let status = match plan.behaviour(endpoint) {
        Behaviour::Answers => {
            tally.record(endpoint, number);
            StatusCode::OK
        }
        Behaviour::Fails => StatusCode::INTERNAL_SERVER_ERROR,
        Behaviour::Hangs => {
            if tally.is_hanging() {
                tokio::time::sleep(HANG_TIME).await;
            }
            StatusCode::OK
        }
    };
    let mut body = request.into_body();
    while let Some(Ok(_)) = body.frame().await {}
    let mut response = Response::new(Empty::new());
    *response.status_mut() = status;
    Ok(response)
}
