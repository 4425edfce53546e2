//! If a reused connection ends before the response begins, the request is sent once more on a new connection. No other
//! request is sent again.

use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use recadero_core::attempts::attempt::{FailureReason, FinishedAttempt};
use recadero_core::process::clock::{Clock, TimeSource};
use recadero_sender::resolve::Lookup;
use recadero_sender::{EgressProxy, HttpSender};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::sync::Barrier;
use tokio::task::JoinSet;
use tokio::time::sleep;

use super::receiver_fixture::{AnyStream, Log, Receiver, Tls, try_write, write};
use super::{LONG_TIMEOUT, SHORT_TIMEOUT, Setup, assert_failed, post, resolving_to, status};

const HOST: &str = "receiver.example";
const OK: &str = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok";

/// How a receiver handles a request.
#[derive(Clone, Copy)]
enum Action {
    Answer(&'static str),
    /// Answers after this time.
    AnswerAfter(Duration),
    /// Writes this text, which can be empty, and closes the connection.
    Close(&'static str),
    /// Closes the connection after this time.
    CloseAfter(Duration),
    Reset,
    Hang,
}

use Action::{Answer, AnswerAfter, Close, CloseAfter, Hang, Reset};

/// A receiver with a list of actions for each connection, one per request. It keeps a connection open after the last
/// action.
async fn receiver_with<const N: usize>(plan: [&[Action]; N]) -> Receiver {
    let plan = Arc::new(plan.map(<[Action]>::to_vec));
    let next = Arc::new(AtomicUsize::new(0));
    Receiver::start_tcp(move |log, mut stream| {
        let plan = plan.get(next.fetch_add(1, Ordering::SeqCst)).cloned().unwrap_or_default();
        async move {
            for action in plan {
                if log.request(&mut stream).await.is_empty() {
                    return;
                }
                match action {
                    Answer(text) => write(&mut stream, text).await,
                    AnswerAfter(delay) => {
                        sleep(delay).await;
                        write(&mut stream, OK).await;
                    }
                    Close(text) => return write(&mut stream, text).await,
                    CloseAfter(delay) => return sleep(delay).await,
                    Reset => return stream.set_zero_linger().unwrap(),
                    Hang => return std::future::pending().await,
                }
            }
            log.request(&mut stream).await;
        }
    })
    .await
}

#[track_caller]
pub fn assert_delivered(attempted: &FinishedAttempt, reconnected: bool) {
    assert_eq!(status(attempted), Some(200), "{attempted:?}");
    assert_eq!(attempted.transport.reconnected, reconnected, "{attempted:?}");
    assert_eq!(attempted.detail().contains("sent again"), reconnected, "{attempted:?}");
}

/// Sends two events one after the other and returns the second attempt. The first event is delivered over a new
/// connection.
async fn second_of_two(sender: &HttpSender, url: &str) -> FinishedAttempt {
    assert_delivered(&post(sender, url).await, false);
    post(sender, url).await
}

#[tokio::test]
async fn a_receiver_that_closes_each_connection_without_notice_gets_every_event() {
    let receiver = Receiver::start(|log, mut stream| async move {
        log.request(&mut stream).await;
        write(&mut stream, OK).await;
        sleep(Duration::from_millis(5)).await;
    })
    .await;
    let sender = Setup::default().sender();
    let mut reconnects = 0;
    for _ in 0..100 {
        let attempted = post(&sender, &receiver.url()).await;
        assert_eq!(status(&attempted), Some(200));
        reconnects += usize::from(attempted.transport.reconnected);
    }
    assert!(reconnects <= 2, "{reconnects} reconnects, although this receiver always closes its connections");
    assert_eq!(receiver.requests().iter().filter(|request| !request.is_empty()).count(), 100);
}

#[tokio::test]
async fn a_connection_is_not_reused_after_the_receiver_announced_its_end() {
    let announced = "HTTP/1.1 200 OK\r\nKeep-Alive: timeout=1\r\nContent-Length: 2\r\n\r\nok";
    let closing = "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 2\r\n\r\nok";
    for (answer, pause) in [(announced, Duration::from_millis(1500)), (closing, Duration::ZERO)] {
        let receiver = Receiver::start_tcp(move |log, mut stream: TcpStream| async move {
            log.request(&mut stream).await;
            write(&mut stream, answer).await;
            // Resets the connection if it is reused.
            let _ = stream.read(&mut [0; 1]).await;
            stream.set_zero_linger().unwrap();
        })
        .await;
        let sender = Setup::default().sender();
        for connections in 1..=3 {
            assert_delivered(&post(&sender, &receiver.url()).await, false);
            assert_eq!(receiver.connections(), connections);
            sleep(pause).await;
        }
    }
}

#[tokio::test]
async fn a_connection_is_reused_within_the_time_that_the_receiver_announces() {
    let receiver =
        receiver_with([&[Answer("HTTP/1.1 200 OK\r\nKeep-Alive: timeout=4\r\nContent-Length: 0\r\n\r\n"); 3]]).await;
    let sender = Setup::default().sender();
    for _ in 0..3 {
        assert_delivered(&post(&sender, &receiver.url()).await, false);
        sleep(Duration::from_millis(100)).await;
    }
    assert_eq!(receiver.connections(), 1);
}

/// The second event was sent twice, as the same request.
#[track_caller]
fn assert_same_request_sent_twice(receiver: &Receiver) {
    let requests = receiver.requests();
    assert_eq!(requests.len(), 3, "{requests:?}");
    assert!(requests[1].starts_with("POST /") && requests[1].ends_with("{\"n\":1.0}"), "{requests:?}");
    assert_eq!(requests[1], requests[2]);
}

#[tokio::test]
async fn a_request_is_sent_once_more_when_its_reused_connection_is_closed_or_reset() {
    for end in [Close(""), Reset] {
        let receiver = receiver_with([&[Answer(OK), end], &[Answer(OK)]]).await;
        let sender = Setup::default().sender();
        assert_delivered(&second_of_two(&sender, &receiver.url()).await, true);
        assert_same_request_sent_twice(&receiver);
        assert_eq!(receiver.connections(), 2);
        // The new connection is not kept.
        receiver.all_ended(2).await;
    }
}

#[tokio::test]
async fn a_request_is_sent_once_more_when_its_reused_tls_connection_ends_with_or_without_close_notify() {
    for close_notify in [true, false] {
        let tls = Tls::new(HOST, &[b"http/1.1"]);
        let next = Arc::new(AtomicUsize::new(0));
        let receiver = Receiver::start_tls(&tls, move |log: Log, mut stream: AnyStream| {
            let answers = if next.fetch_add(1, Ordering::SeqCst) == 0 { 1 } else { 2 };
            async move {
                for _ in 0..answers {
                    log.request(&mut stream).await;
                    try_write(&mut stream, OK).await;
                }
                log.request(&mut stream).await;
                if close_notify {
                    let _ = stream.shutdown().await;
                }
            }
        })
        .await;
        let mut setup = Setup::with_lookup(resolving_to("127.0.0.1"));
        setup.options.extra_roots = Some(tls.pem.clone().into_bytes());
        assert_delivered(&second_of_two(&setup.sender(), &receiver.https(HOST)).await, true);
        assert_same_request_sent_twice(&receiver);
    }
}

#[tokio::test]
async fn a_request_is_sent_once_more_through_a_new_tunnel_of_the_egress_proxy() {
    let (receiver, proxy) =
        (receiver_with([&[Answer(OK), Close("")], &[Answer(OK)]]).await, Receiver::start_proxy().await);
    let mut setup = Setup::default();
    setup.options.egress_proxy = Some(EgressProxy::parse(&format!("http://{}", proxy.address)).unwrap());
    assert_delivered(&second_of_two(&setup.sender(), &receiver.url()).await, true);
    assert_same_request_sent_twice(&receiver);
    assert_eq!((receiver.connections(), proxy.connections()), (2, 2));
}

#[tokio::test]
async fn the_repeated_request_uses_a_new_connection_although_another_is_idle_and_its_failure_counts() {
    for (third, delivered) in [(Answer(OK), true), (Close(""), false), (Reset, false)] {
        let (next, both) = (Arc::new(AtomicUsize::new(0)), Arc::new(Barrier::new(2)));
        let receiver = Receiver::start_tcp(move |log, mut stream| {
            let (number, both) = (next.fetch_add(1, Ordering::SeqCst), both.clone());
            async move {
                log.request(&mut stream).await;
                match (number < 2, third) {
                    (true, _) => {
                        both.wait().await;
                        write(&mut stream, OK).await;
                        log.request(&mut stream).await;
                    }
                    (false, Answer(text)) => write(&mut stream, text).await,
                    (false, Reset) => stream.set_zero_linger().unwrap(),
                    (false, _) => {}
                }
            }
        })
        .await;
        let sender = Arc::new(Setup::default().sender());
        let mut pair = JoinSet::new();
        for _ in 0..2 {
            let (sender, url) = (sender.clone(), receiver.url());
            pair.spawn(async move { post(&sender, &url).await });
        }
        pair.join_all().await.iter().for_each(|attempted| assert_delivered(attempted, false));
        let attempted = post(&sender, &receiver.url()).await;
        assert!(attempted.transport.reconnected);
        match delivered {
            true => assert_delivered(&attempted, true),
            false => assert_failed(&attempted, FailureReason::Protocol, ""),
        }
        assert_eq!((receiver.requests().len(), receiver.connections()), (4, 3));
    }
}

#[tokio::test]
async fn a_request_is_not_sent_again_once_the_response_has_begun() {
    for beginning in ["H", "HTTP/1.1 2", "HTTP/1.1 103 Early Hints\r\n\r\n"] {
        let receiver = receiver_with([&[Answer(OK), Close(beginning)]]).await;
        let attempted = second_of_two(&Setup::default().sender(), &receiver.url()).await;
        assert_failed(&attempted, FailureReason::Protocol, "");
        assert!(!attempted.transport.reconnected);
        assert_eq!((receiver.requests().len(), receiver.connections()), (2, 1));
    }
}

#[tokio::test]
async fn a_new_connection_that_ends_fails_with_protocol() {
    for end in [Close(""), Reset] {
        let receiver = receiver_with([&[end]]).await;
        let attempted = Setup::default().post(&receiver.url()).await;
        assert_failed(&attempted, FailureReason::Protocol, "before the status line");
        assert!(!attempted.transport.reconnected);
        assert_eq!((receiver.requests().len(), receiver.connections()), (1, 1));
    }
}

#[tokio::test]
async fn a_request_that_timed_out_is_not_sent_again() {
    let receiver = receiver_with([&[Answer(OK), Hang]]).await;
    let attempted = second_of_two(&Setup::with_timeout(SHORT_TIMEOUT).sender(), &receiver.url()).await;
    assert_failed(&attempted, FailureReason::Timeout, "waiting for the status line");
    assert!(!attempted.transport.reconnected);
    assert_eq!((receiver.requests().len(), receiver.connections()), (2, 1));
}

#[tokio::test]
async fn both_requests_share_one_timeout() {
    let receiver = receiver_with([
        &[Answer(OK), CloseAfter(Duration::from_secs(1))],
        // In time for a timeout that began with the second request, but too late for one that began with the attempt.
        &[AnswerAfter(Duration::from_millis(3500))],
    ])
    .await;
    let attempted = second_of_two(&Setup::with_timeout(Duration::from_secs(4)).sender(), &receiver.url()).await;
    assert_failed(&attempted, FailureReason::Timeout, "waiting for the status line");
    assert!(attempted.transport.reconnected);
}

/// A clock that advances with each lookup.
#[derive(Clone, Default)]
struct AdvancedByLookup(Arc<AtomicU64>);

impl TimeSource for AdvancedByLookup {
    fn monotonic(&self) -> Duration {
        Duration::from_secs(self.0.load(Ordering::SeqCst))
    }

    fn unix(&self) -> Duration {
        self.monotonic()
    }
}

#[async_trait]
impl Lookup for AdvancedByLookup {
    async fn lookup(&self, _host: &str) -> io::Result<Vec<IpAddr>> {
        self.0.fetch_add(LONG_TIMEOUT.as_secs() - 1, Ordering::SeqCst);
        Ok(vec!["127.0.0.1".parse().unwrap()])
    }
}

#[tokio::test]
async fn nothing_is_sent_again_after_the_deadline() {
    // The second attempt begins at 29 s, so its deadline is 59 s. Its second lookup ends at 58 s, or at 60 s after a
    // suspend.
    for (suspended, reconnects) in [(0, true), (2, false)] {
        let receiver = receiver_with([&[Answer(OK), Close("")], &[Answer(OK)]]).await;
        let clock = AdvancedByLookup::default();
        let setup = Setup { clock: Clock::new(clock.clone()), ..Setup::with_lookup(clock.clone()) };
        let (sender, url) = (setup.sender(), format!("http://{HOST}:{}", receiver.address.port()));
        assert_delivered(&post(&sender, &url).await, false);
        let attempt = post(&sender, &url);
        let suspend = async {
            // Wait for the second request.
            while receiver.requests().len() < 2 {
                tokio::task::yield_now().await;
            }
            clock.0.fetch_add(suspended, Ordering::SeqCst);
        };
        let (attempted, ()) = tokio::join!(attempt, suspend);
        match reconnects {
            true => assert_delivered(&attempted, true),
            false => assert_failed(&attempted, FailureReason::Timeout, "suspended"),
        }
        assert_eq!(receiver.requests().iter().filter(|text| !text.is_empty()).count(), 2 + usize::from(reconnects));
    }
}
