//! How long connections are kept, and that keeping them makes no working receiver fail.

use std::io;
use std::net::IpAddr;
use std::sync::atomic::{AtomicU8, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use async_trait::async_trait;
use recadero_core::process::clock::{Clock, TimeSource};
use recadero_core::webhook::{Request, Sender as _};
use recadero_sender::resolve::Lookup;
use recadero_sender::{EgressProxy, HttpSender};
use socket2::{SockFilter, SockRef, Socket};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::sync::{Barrier, Notify};
use tokio::time::{sleep, timeout};

use super::frames::{END_HEADERS, END_STREAM, HEADERS, SETTINGS, frame, whole_request};
use super::receiver_fixture::{AnyStream, Receiver, Tls, answering, write};
use super::repeats::assert_delivered;
use super::{ENDS_WITHIN, Setup, post, request_for, resolving_to, status};

const HOST: &str = "receiver.example";
const OK: &str = "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n";

/// The sender looks at its connections within this time. Its timer is on the test's thread, so it fires first.
const SWEEP: Duration = Duration::from_millis(300);

/// A clock that only the test advances.
#[derive(Clone, Default)]
struct Time(Arc<AtomicU64>);

impl TimeSource for Time {
    fn monotonic(&self) -> Duration {
        Duration::from_secs(self.0.load(Ordering::SeqCst))
    }

    fn unix(&self) -> Duration {
        self.monotonic()
    }
}

impl Time {
    async fn pass(&self, seconds: u64) {
        self.0.fetch_add(seconds, Ordering::SeqCst);
        sleep(SWEEP).await;
    }
}

fn with_time(setup: Setup) -> (HttpSender, Time) {
    let time = Time::default();
    (Setup { clock: Clock::new(time.clone()), ..setup }.sender(), time)
}

fn trusting(tls: &Tls) -> Setup {
    let mut setup = Setup::with_lookup(resolving_to("127.0.0.1"));
    setup.options.extra_roots = Some(tls.pem.clone().into_bytes());
    setup
}

/// Delivers an event after each pause, with one request. Returns for each whether it used a kept connection.
async fn kept_after(sender: &HttpSender, time: &Time, url: &str, pauses: &[u64]) -> Vec<bool> {
    let mut kept = Vec::new();
    for pause in pauses {
        time.pass(*pause).await;
        let attempted = post(sender, url).await;
        assert_delivered(&attempted, false);
        kept.push(attempted.transport.connect_times.tcp_ms.is_none());
    }
    kept
}

#[tokio::test]
async fn an_idle_connection_is_kept_for_50_seconds_and_then_closed() {
    for protocol in [&b"http/1.1"[..], b"h2"] {
        let tls = Tls::new(HOST, &[protocol]);
        let (receiver, (sender, time)) = (Receiver::start_hyper(&tls).await, with_time(trusting(&tls)));
        let url = receiver.https(HOST);
        assert_eq!(kept_after(&sender, &time, &url, &[0, 49, 49]).await, [false, true, true]);
        time.pass(50).await;
        timeout(ENDS_WITHIN, receiver.all_ended(receiver.connections())).await.expect("the connection is closed");
        assert_eq!(kept_after(&sender, &time, &url, &[0, 1]).await, [false, true]);
    }
}

#[tokio::test]
async fn a_second_wave_of_requests_to_one_host_finds_the_connections_of_the_first() {
    const WAVE: usize = 200;
    let all_arrived = Arc::new(Barrier::new(WAVE));
    let receiver = Receiver::start(move |log, mut stream| {
        let all_arrived = all_arrived.clone();
        async move {
            while !log.request(&mut stream).await.is_empty() {
                all_arrived.wait().await;
                write(&mut stream, OK).await;
            }
        }
    })
    .await;
    let ((sender, time), url) = (with_time(Setup::default()), receiver.url());
    for _ in 0..2 {
        for attempted in futures_util::future::join_all((0..WAVE).map(|_| post(&sender, &url))).await {
            assert_delivered(&attempted, false);
        }
        time.pass(0).await;
    }
    assert_eq!(receiver.connections(), WAVE);
}

#[tokio::test]
async fn an_announced_timeout_limits_how_long_a_connection_is_kept() {
    let receiver = Receiver::start(answering(&OK.replace("OK", "OK\r\nKeep-Alive: timeout=20"))).await;
    let (sender, time) = with_time(Setup::default());
    assert_eq!(kept_after(&sender, &time, &receiver.url(), &[0, 18, 19]).await, [false, true, false]);
}

#[tokio::test]
async fn an_unannounced_timeout_is_learned_for_its_host_and_forgotten_after_five_minutes() {
    let times_out = Arc::new(Notify::new());
    let timed_out = times_out.clone();
    let receiver = Receiver::start(move |log, stream| {
        let timed_out = timed_out.clone();
        async move {
            tokio::select! {
                biased;
                () = timed_out.notified() => {}
                () = answering(OK)(log, stream) => {}
            }
        }
    })
    .await;
    let (other, (sender, time)) = (Receiver::start(answering(OK)).await, with_time(Setup::default()));
    assert_delivered(&post(&sender, &receiver.url()).await, false);
    time.pass(5).await;
    times_out.notify_one();
    assert_eq!(kept_after(&sender, &time, &receiver.url(), &[0, 3, 4]).await, [false, true, false]);
    assert_eq!(kept_after(&sender, &time, &other.url(), &[0, 20]).await, [false, true]);
    assert_eq!(kept_after(&sender, &time, &receiver.url(), &[300, 20]).await, [false, true]);
}

#[tokio::test]
async fn a_408_on_a_connection_that_was_idle_is_no_failed_attempt() {
    let receiver = Receiver::start(|log, mut stream| async move {
        for response in [OK, "HTTP/1.1 408 Request Timeout\r\nConnection: close\r\n\r\n"] {
            log.request(&mut stream).await;
            write(&mut stream, response).await;
        }
    })
    .await;
    let ((sender, time), url) = (with_time(Setup::default()), receiver.url());
    assert_delivered(&post(&sender, &url).await, false);
    time.pass(10).await;
    assert_delivered(&post(&sender, &url).await, true);
    assert_eq!(kept_after(&sender, &time, &url, &[0, 9]).await, [false, false], "the limit is learned");
    assert_eq!(status(&post(&sender, &url).await), Some(408), "without a pause, it is the response");
}

#[tokio::test]
async fn a_connection_that_died_in_silence_is_replaced_and_the_receiver_has_its_whole_time() {
    const TIMEOUT: Duration = Duration::from_secs(4);
    /// The instruction `ret #0`, with which a socket drops every packet.
    const DROP_ALL: [SockFilter; 1] = [SockFilter::new(0x06, 0, 0, 0)];
    for protocol in [&b"http/1.1"[..], b"h2"] {
        let (tls, first) = (Tls::new(HOST, &[protocol]), Arc::new(Mutex::new(None::<Socket>)));
        let (acceptor, shared) = (tls.acceptor.clone(), first.clone());
        let receiver = Receiver::start_tcp(move |log, stream| {
            let (acceptor, first) = (acceptor.clone(), shared.clone());
            async move {
                stream.set_nodelay(true).unwrap();
                let Ok(stream) = acceptor.accept(stream).await else { return };
                let socket = SockRef::from(stream.get_ref().0).try_clone().unwrap();
                let is_first = first.lock().unwrap().replace(socket).is_none();
                let mut stream: AnyStream = Box::new(stream);
                let response = if protocol == b"h2" {
                    stream.read_exact(&mut [0; 24]).await.unwrap(); // The client's preface.
                    stream.write_all(&frame(SETTINGS, 0, 0, &[])).await.unwrap();
                    frame(HEADERS, END_HEADERS | END_STREAM, whole_request(&log, &mut stream).await.unwrap(), &[0x88])
                } else {
                    log.request(&mut stream).await;
                    OK.into()
                };
                if !is_first {
                    sleep(TIMEOUT - Duration::from_millis(750)).await;
                }
                stream.write_all(&response).await.unwrap();
                std::future::pending().await
            }
        })
        .await;
        let mut setup = trusting(&tls);
        setup.options.timeout = TIMEOUT;
        let (sender, url) = (setup.sender(), receiver.https(HOST));
        assert_delivered(&post(&sender, &url).await, false);
        sleep(SWEEP).await;
        first.lock().unwrap().as_ref().unwrap().attach_filter(&DROP_ALL).unwrap();
        let started = Instant::now();
        let attempted = post(&sender, &url).await;
        assert_delivered(&attempted, true);
        let silence = started.elapsed() - attempted.duration;
        println!("noticed after {silence:?}");
        assert!(silence < Duration::from_secs(2), "{silence:?}");
        assert_eq!(receiver.requests().len(), 2);
    }
}

fn with_body(url: &str, bytes: usize) -> Request {
    Request { body: vec![b'x'; bytes].into(), ..request_for("acme", url) }
}

#[tokio::test]
async fn a_receiver_that_reads_late_is_not_taken_for_dead() {
    let receiver = Receiver::start(|log, mut stream| async move {
        while !log.request(&mut stream).await.is_empty() {
            write(&mut stream, OK).await;
            sleep(Duration::from_millis(2500)).await;
        }
    })
    .await;
    let sender = Setup::default().sender();
    for bytes in [1, 16 * 1024, 768 * 1024] {
        assert_delivered(&sender.send(with_body(&receiver.url(), bytes)).await.unwrap(), false);
    }
    assert_eq!(receiver.connections(), 1);
}

#[tokio::test]
async fn a_large_body_is_not_sent_on_a_connection_that_was_idle_for_long() {
    let (receiver, (sender, time)) = (Receiver::start(answering(OK)).await, with_time(Setup::default()));
    for (pause, connections) in [(0, 1), (3, 1), (5, 2)] {
        time.pass(pause).await;
        assert_delivered(&sender.send(with_body(&receiver.url(), 20_000)).await.unwrap(), false);
        assert_eq!(receiver.connections(), connections);
    }
}

#[tokio::test]
async fn a_tunnel_of_the_egress_proxy_is_kept_for_four_seconds() {
    let (receiver, proxy) = (Receiver::start(answering(OK)).await, Receiver::start_proxy().await);
    let mut setup = Setup::default();
    setup.options.egress_proxy = Some(EgressProxy::parse(&proxy.url()).unwrap());
    let (sender, time) = with_time(setup);
    assert_eq!(kept_after(&sender, &time, &receiver.url(), &[0, 3, 4]).await, [false, true, false]);
}

#[tokio::test]
async fn a_connection_is_not_closed_while_its_response_arrives() {
    let (sender, time) = with_time(Setup::default());
    let receiver = Receiver::start(move |log, mut stream| {
        let time = time.clone();
        async move {
            log.request(&mut stream).await;
            for part in ["HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\n", "la", "te"] {
                time.pass(300).await;
                write(&mut stream, part).await;
            }
        }
    })
    .await;
    let expected = super::AttemptResult::Response { status: 200, excerpt: "late".to_owned() };
    assert_eq!(post(&sender, &receiver.url()).await.result, expected);
}

/// A receiver that serves one connection at a time, until the client closes it.
async fn serial_receiver(response: &str) -> Receiver {
    let (script, thread) = (answering(response), Arc::new(tokio::sync::Mutex::new(())));
    Receiver::start(move |log, stream| {
        let (serving, thread) = (script(log, stream), thread.clone());
        async move {
            let _thread = thread.lock().await;
            serving.await;
        }
    })
    .await
}

#[tokio::test]
async fn an_idle_connection_is_closed_if_it_blocks_another() {
    let (receiver, sender) = (serial_receiver(OK).await, Setup::with_timeout(Duration::from_secs(4)).sender());
    let url = receiver.url();
    let attempts: [_; 3] = tokio::join!(post(&sender, &url), post(&sender, &url), post(&sender, &url)).into();
    attempts.iter().for_each(|attempted| assert_delivered(attempted, false));
}

#[tokio::test]
async fn two_processes_do_not_lock_each_other_out_of_pythons_http_server() {
    assert_two_processes_reach("BaseHTTP/0.6 Python/3.11.2").await;
}

#[tokio::test]
async fn two_processes_do_not_lock_each_other_out_of_perls_http_daemon() {
    assert_two_processes_reach("libwww-perl-daemon/6.16").await;
}

async fn assert_two_processes_reach(server: &str) {
    let receiver = serial_receiver(&OK.replace("OK", &format!("OK\r\nServer: {server}"))).await;
    let setup = Setup::with_timeout(Duration::from_secs(3));
    for sender in &[setup.sender(), setup.sender()] {
        assert_delivered(&post(sender, &receiver.url()).await, false);
    }
}

/// Resolves to 127.0.0.1 once, and then to 127.0.0.2.
#[derive(Default)]
struct Moving(AtomicU8);

#[async_trait]
impl Lookup for Moving {
    async fn lookup(&self, _host: &str) -> io::Result<Vec<IpAddr>> {
        Ok(vec![[127, 0, 0, 1 + self.0.swap(1, Ordering::SeqCst)].into()])
    }
}

#[tokio::test]
async fn a_new_address_is_used_after_five_minutes_or_by_the_retry_of_a_failed_attempt() {
    for (response, pauses) in [(OK.to_owned(), &[45; 7][..]), (OK.replace("200 OK", "404 Not Found"), &[30])] {
        let old = Receiver::start(answering(&response)).await;
        let new = Receiver::start_at("127.0.0.2", old.address.port(), answering(OK)).await;
        let (sender, time) =
            with_time(Setup { allowed: vec!["127.0.0.0/30"], ..Setup::with_lookup(Moving::default()) });
        let url = format!("http://{HOST}:{}", old.address.port());
        post(&sender, &url).await;
        kept_after(&sender, &time, &url, pauses).await;
        assert_eq!((old.requests().len(), new.requests().len()), (pauses.len(), 1));
    }
}

/// A receiver that issues session tickets, closes each connection, and counts those that were resumed.
async fn counting_resumed_sessions(tls: &Tls) -> Receiver {
    let mut config = rustls::ServerConfig::clone(tls.acceptor.config());
    config.ticketer = rustls::crypto::ring::Ticketer::new().unwrap();
    let acceptor = tokio_rustls::TlsAcceptor::from(Arc::new(config));
    Receiver::start_tcp(move |log, stream| {
        stream.set_nodelay(true).unwrap();
        let accepting = acceptor.accept(stream);
        async move {
            let stream = accepting.await.unwrap();
            log.count(stream.get_ref().1.handshake_kind() == Some(rustls::HandshakeKind::Resumed));
            answering(&OK.replace("OK", "OK\r\nConnection: close"))(log, Box::new(stream)).await;
        }
    })
    .await
}

#[tokio::test]
async fn tls_sessions_are_resumed_for_a_hundred_hosts() {
    const HOSTS: usize = 100;
    let tls = Tls::new("*.receiver.example", &[b"http/1.1"]);
    let receiver = counting_resumed_sessions(&tls).await;
    let sender = trusting(&tls).sender();
    // The first hosts are those that a smaller cache would have lost.
    for number in (0..HOSTS).chain(0..20) {
        let request = request_for("acme", &receiver.https(&format!("h{number}.{HOST}")));
        assert_delivered(&sender.send(request).await.unwrap(), false);
    }
    assert_eq!(receiver.counted(), 20);
}

#[tokio::test]
async fn a_full_handshake_is_made_at_least_once_an_hour() {
    let tls = Tls::new(HOST, &[b"http/1.1"]);
    let (receiver, (sender, time)) = (counting_resumed_sessions(&tls).await, with_time(trusting(&tls)));
    let mut resumed = Vec::new();
    for pause in [0, 1_800, 1_799, 1, 1] {
        time.pass(pause).await;
        assert_delivered(&post(&sender, &receiver.https(HOST)).await, false);
        resumed.push(receiver.counted());
    }
    assert_eq!(resumed, [0, 1, 2, 2, 3]);
}
