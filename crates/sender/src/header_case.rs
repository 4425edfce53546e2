//! Sends header names over HTTP/1.1 in the case that the contract documents.
//!
//! Header names are case-insensitive, but some receivers look them up in one case only. hyper capitalises each word
//! (`X-Webhook-Signature`). That is right for all names except those whose specifications use lower case
//! (`webhook-id`), and those of a custom signature (`X-GitHub-Event`).
//!
//! hyper preserves the case of names only for a message that it has parsed itself, and records it in an extension whose
//! type is private. [`HeaderCase`] therefore has hyper parse one request at startup and copies its extensions to each
//! request.
//!
//! Rejected: changing the names in the bytes of the connection. Each request's headers would have to be found among
//! those bytes.

use std::convert::Infallible;
use std::fmt::{Display, Write as _};
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use futures_util::FutureExt as _;
use http::{Extensions, Request, Response};
use http_body_util::Empty;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// The header names that are sent as they are written, in hyper's own form.
#[derive(Clone)]
pub struct HeaderCase(Extensions);

impl HeaderCase {
    /// Prepares these valid names to be sent as they are written.
    pub fn new(names: &[impl Display]) -> Self {
        let mut head = "GET / HTTP/1.1\r\n".to_owned();
        for name in names {
            write!(head, "{name}: \r\n").expect("writing to a string does not fail");
        }
        head.push_str("\r\n");
        Self(parse(&head))
    }

    /// Makes hyper send the names of this request in that case.
    pub fn apply<B>(&self, request: &mut Request<B>) {
        request.extensions_mut().extend(self.0.clone());
    }
}

/// The extensions that hyper's server adds to a request. All data is in memory, so polling the connection once is
/// enough.
fn parse(head: &str) -> Extensions {
    let extensions = Arc::new(Mutex::new(Extensions::new()));
    let service = service_fn(|request: Request<Incoming>| {
        *extensions.lock() = request.into_parts().0.extensions;
        std::future::ready(Ok::<_, Infallible>(Response::new(Empty::<bytes::Bytes>::new())))
    });
    let stream = TokioIo::new(InMemoryStream(head.as_bytes().to_vec()));
    // After the response, the connection waits for another request and is dropped.
    let _ = http1::Builder::new().preserve_header_case(true).serve_connection(stream, service).now_or_never();
    std::mem::take(&mut extensions.lock())
}

/// A stream that yields the given bytes and then stays open. Writes are discarded.
struct InMemoryStream(Vec<u8>);

impl AsyncRead for InMemoryStream {
    fn poll_read(mut self: Pin<&mut Self>, _: &mut Context<'_>, into: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        if self.0.is_empty() {
            return Poll::Pending;
        }
        let taken = self.0.len().min(into.remaining());
        into.put_slice(&self.0[..taken]);
        self.0.drain(..taken);
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for InMemoryStream {
    fn poll_write(self: Pin<&mut Self>, _: &mut Context<'_>, from: &[u8]) -> Poll<io::Result<usize>> {
        Poll::Ready(Ok(from.len()))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}
