//! Repeated requests over HTTP/2, where a receiver can say that it did not process a request.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use recadero_core::attempts::attempt::{FailureReason, FinishedAttempt};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use super::frames::{
    CONTINUATION, END_HEADERS, END_STREAM, GOAWAY, HEADERS, RST_STREAM, SETTINGS, frame, whole_request,
};
use super::receiver_fixture::{Receiver, Tls};
use super::{Setup, assert_failed, post, resolving_to, status};

const HOST: &str = "receiver.example";

/// `:status: 200`, indexed.
const STATUS_200: &[u8] = &[0x88];

const NO_ERROR: u32 = 0;
const INTERNAL_ERROR: u32 = 2;
const REFUSED_STREAM: u32 = 7;
const CANCEL: u32 = 8;
const ENHANCE_YOUR_CALM: u32 = 0xb;

/// How a receiver handles the request that it does not answer.
#[derive(Clone, Copy, Debug)]
enum Action {
    /// Sends `GOAWAY` with this last stream and error code. Later streams have not been processed.
    GoAway(u32, u32),
    /// The same, and then closes the connection.
    GoAwayAndClose(u32, u32),
    ResetStream(u32),
    Close,
    /// Begins a response and closes the connection.
    BeginAndClose,
}

/// On its first connection, the receiver answers `answered` requests and handles the next one as `action` says. On
/// later connections it answers every request. Returns the attempt after the answered ones, and the number of requests
/// and connections.
async fn unanswered(answered: usize, action: Action) -> (FinishedAttempt, usize, usize) {
    let tls = Tls::new(HOST, &[b"h2"]);
    let connections = Arc::new(AtomicUsize::new(0));
    let count = connections.clone();
    let receiver = Receiver::start_tls(&tls, move |log, mut stream| {
        let is_first = count.fetch_add(1, Ordering::SeqCst) == 0;
        async move {
            let _ = stream.read_exact(&mut [0; 24]).await; // The client's preface.
            let _ = stream.write_all(&frame(SETTINGS, 0, 0, &[])).await;
            let mut requests = 0;
            while let Some(id) = whole_request(&log, &mut stream).await {
                let going_away =
                    |last: u32, code: u32| frame(GOAWAY, 0, 0, &[last.to_be_bytes(), code.to_be_bytes()].concat());
                let (bytes, closes) = match action {
                    _ if !is_first || requests < answered => {
                        (frame(HEADERS, END_HEADERS | END_STREAM, id, STATUS_200), false)
                    }
                    Action::GoAway(last, code) => (going_away(last, code), false),
                    Action::GoAwayAndClose(last, code) => (going_away(last, code), true),
                    Action::ResetStream(code) => (frame(RST_STREAM, 0, id, &code.to_be_bytes()), false),
                    Action::Close => (Vec::new(), true),
                    Action::BeginAndClose => {
                        let unfinished = [frame(HEADERS, 0, id, STATUS_200), frame(CONTINUATION, 0, id, &[])];
                        (unfinished.concat(), true)
                    }
                };
                requests += 1;
                let _ = stream.write_all(&bytes).await;
                let _ = stream.flush().await;
                if closes {
                    let _ = stream.shutdown().await;
                    return;
                }
            }
        }
    })
    .await;
    let mut setup = Setup::with_lookup(resolving_to("127.0.0.1"));
    setup.options.extra_roots = Some(tls.pem.clone().into_bytes());
    let sender = setup.sender();
    for _ in 0..answered {
        assert_eq!(status(&post(&sender, &receiver.https(HOST)).await), Some(200));
    }
    let attempted = post(&sender, &receiver.https(HOST)).await;
    let requests = receiver.requests();
    assert!(requests.iter().all(|body| body == "{\"n\":1.0}"), "{requests:?}");
    (attempted, requests.len(), connections.load(Ordering::SeqCst))
}

#[tokio::test]
async fn a_request_that_was_not_processed_on_a_reused_connection_is_sent_once_more() {
    for action in [
        Action::GoAway(1, NO_ERROR),
        Action::GoAwayAndClose(1, NO_ERROR),
        Action::GoAway(1, ENHANCE_YOUR_CALM),
        Action::ResetStream(REFUSED_STREAM),
        Action::Close,
    ] {
        let (attempted, requests, connections) = unanswered(1, action).await;
        assert_eq!((status(&attempted), attempted.transport.reconnected), (Some(200), true), "{action:?}");
        assert_eq!((requests, connections), (3, 2), "{action:?}");
    }
}

#[tokio::test]
async fn a_request_that_may_have_been_processed_is_not_sent_again() {
    for action in [
        Action::GoAwayAndClose(3, NO_ERROR),
        Action::GoAwayAndClose(3, INTERNAL_ERROR),
        Action::ResetStream(INTERNAL_ERROR),
        Action::ResetStream(CANCEL),
        Action::BeginAndClose,
    ] {
        let (attempted, requests, connections) = unanswered(1, action).await;
        assert_failed(&attempted, FailureReason::Protocol, "");
        assert!(!attempted.transport.reconnected, "{action:?}");
        assert_eq!((requests, connections), (2, 1), "{action:?}");
    }
}

#[tokio::test]
async fn a_request_on_a_new_connection_is_not_sent_again() {
    for action in [Action::ResetStream(REFUSED_STREAM), Action::GoAway(0, NO_ERROR), Action::Close] {
        let (attempted, requests, connections) = unanswered(0, action).await;
        assert_failed(&attempted, FailureReason::Protocol, "");
        assert!(!attempted.transport.reconnected, "{action:?}");
        assert_eq!((requests, connections), (1, 1), "{action:?}");
    }
}
