//! Attempts over real sockets: the reason of each kind of failure, and what must never happen.

// Tests may panic and read the time.
#![allow(clippy::disallowed_methods, clippy::unwrap_used)]

mod access_tokens;
mod addresses;
#[allow(dead_code, reason = "shared with the tests in tests/it")]
#[path = "../it/rig/ca.rs"]
mod ca;
mod client_certificates;
mod excerpts;
mod frames;
mod hostile;
mod kept_connections;
mod names;
mod probes;
mod protocols;
mod receiver_fixture;
mod repeats;
mod repeats_http2;
mod suspend;

use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use async_trait::async_trait;
use bytes::Bytes;
use http::{HeaderMap, HeaderValue};
use recadero_core::attempts::attempt::{AttemptResult, FailureReason, FinishedAttempt, Shortage};
use recadero_core::ids::WorkspaceId;
use recadero_core::process::clock::Clock;
use recadero_core::settings::success::SuccessRule;
use recadero_core::webhook::guard::Guard;
use recadero_core::webhook::{Request, Sender as _};
use recadero_sender::dns::system::SystemLookup;
use recadero_sender::resolve::Lookup;
use recadero_sender::{EgressProxy, HttpOptions, HttpSender};

use receiver_fixture::{Receiver, Tls, answering, head_of, write};

/// For attempts that must not time out.
const LONG_TIMEOUT: Duration = Duration::from_secs(30);

/// For attempts that must time out. Long enough to connect first, even on a slow machine.
const SHORT_TIMEOUT: Duration = Duration::from_secs(2);

/// An attempt with [`SHORT_TIMEOUT`] ends within this time, even on a slow machine.
const ENDS_WITHIN: Duration = Duration::from_secs(20);

/// Part of every URL and of a header. No detail of an attempt may contain it.
const CUSTOMERS_SECRET: &str = "t0ken";

struct Setup {
    options: HttpOptions,
    allowed: Vec<&'static str>,
    lookup: Arc<dyn Lookup>,
    clock: Clock,
}

impl Default for Setup {
    fn default() -> Self {
        let options = HttpOptions {
            timeout: LONG_TIMEOUT,
            extra_roots: None,
            renewal_of_roots: Default::default(),
            egress_proxy: None,
        };
        Self {
            options,
            allowed: vec!["127.0.0.1/32"],
            lookup: Arc::new(SystemLookup::default()),
            clock: Clock::system(),
        }
    }
}

impl Setup {
    fn with_timeout(timeout: Duration) -> Self {
        let mut setup = Self::default();
        setup.options.timeout = timeout;
        setup
    }

    fn with_lookup(lookup: impl Lookup + 'static) -> Self {
        Self { lookup: Arc::new(lookup), ..Self::default() }
    }

    fn sender(&self) -> HttpSender {
        let allow_nets = self.allowed.iter().map(|net| net.parse().unwrap()).collect();
        let guard = Guard { allow_http: true, allow_nets, allow_ports: None };
        HttpSender::new(&self.options, Arc::new(guard), self.lookup.clone(), self.clock.clone()).unwrap()
    }

    async fn post(&self, url: &str) -> FinishedAttempt {
        post(&self.sender(), url).await
    }

    /// Why an attempt is postponed. Panics if it is not.
    async fn postponed(&self, url: &str) -> Shortage {
        self.sender().send(request_for("acme", url)).await.unwrap_err().0
    }
}

async fn post(sender: &HttpSender, url: &str) -> FinishedAttempt {
    post_for("acme", sender, url).await
}

fn request_for(workspace: &str, url: &str) -> Request {
    let url = Arc::new(format!("{url}/{CUSTOMERS_SECRET}?key={CUSTOMERS_SECRET}").parse().unwrap());
    let mut headers = HeaderMap::new();
    headers.insert("x-own", HeaderValue::from_static(CUSTOMERS_SECRET));
    let body = Bytes::from_static(b"{\"n\":1.0}");
    let workspace = WorkspaceId::trusted(workspace);
    Request { workspace, begin_by: Duration::MAX, url, body, headers, tokens: None, success: SuccessRule::Exactly200 }
}

async fn post_for(workspace: &str, sender: &HttpSender, url: &str) -> FinishedAttempt {
    let attempted = sender.send(request_for(workspace, url)).await.unwrap();
    println!("{attempted:?}");
    if let AttemptResult::Failed { detail, .. } = &attempted.result {
        assert!(!detail.contains(CUSTOMERS_SECRET) && !detail.is_empty() && !detail.contains('\n'), "{detail}");
    }
    attempted
}

fn status(attempted: &FinishedAttempt) -> Option<u16> {
    match attempted.result {
        AttemptResult::Response { status, .. } => Some(status),
        AttemptResult::Failed { .. } => None,
    }
}

#[track_caller]
fn assert_failed(attempted: &FinishedAttempt, expected: FailureReason, words: &str) {
    match &attempted.result {
        AttemptResult::Failed { reason, detail } => {
            assert_eq!(*reason, expected, "{detail}");
            assert!(detail.contains(words), "{detail:?} does not contain {words:?}");
        }
        AttemptResult::Response { status, .. } => panic!("not {expected} but status {status}"),
    }
}

/// Resolves every name to the same addresses.
struct FixedLookup(Vec<IpAddr>);

#[async_trait]
impl Lookup for FixedLookup {
    async fn lookup(&self, _host: &str) -> io::Result<Vec<IpAddr>> {
        Ok(self.0.clone())
    }
}

fn resolving_to(address: &str) -> FixedLookup {
    FixedLookup(vec![address.parse().unwrap()])
}

#[tokio::test]
async fn the_receiver_gets_one_post_with_its_body_byte_for_byte() {
    let receiver = Receiver::start(answering("HTTP/1.1 200 OK\r\ncontent-length: 6\r\n\r\nthanks")).await;
    let attempted = Setup::default().post(&receiver.url()).await;
    assert_eq!(attempted.result, AttemptResult::Response { status: 200, excerpt: "thanks".to_owned() });
    let requests = receiver.requests();
    assert_eq!(requests.len(), 1);
    let (head, body) = requests[0].split_once("\r\n\r\n").unwrap();
    assert!(head.starts_with(&format!("POST /{CUSTOMERS_SECRET}?key={CUSTOMERS_SECRET} HTTP/1.1\r\n")), "{head}");
    assert_eq!(body, "{\"n\":1.0}");
    let mut names: Vec<_> = head.lines().skip(1).map(|line| line.split(':').next().unwrap().to_lowercase()).collect();
    names.sort_unstable();
    assert_eq!(names, ["content-length", "host", "x-own"], "only headers that HTTP requires are added");
}

#[tokio::test]
async fn the_status_is_reported_and_redirects_are_not_followed() {
    let elsewhere = Receiver::start(answering("HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n")).await;
    for code in [201, 204, 301, 302, 303, 307, 308, 400, 410, 429, 500, 503] {
        let location = elsewhere.url();
        let length = if code == 204 { "" } else { "content-length: 0\r\n" };
        let answer = format!("HTTP/1.1 {code} Whatever\r\nlocation: {location}\r\n{length}\r\n");
        let receiver = Receiver::start(answering(&answer)).await;
        assert_eq!(status(&Setup::default().post(&receiver.url()).await), Some(code));
        assert_eq!(receiver.requests().len(), 1, "{code}");
    }
    assert_eq!(elsewhere.connections(), 0);
}

#[tokio::test]
async fn a_refused_connection_fails_with_connect() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    drop(listener);
    assert_failed(&Setup::default().post(&url).await, FailureReason::Connect, "refused");
    assert_failed(&Setup::default().post(&url.replace("http", "https")).await, FailureReason::Connect, "refused");
}

#[tokio::test]
async fn a_name_that_does_not_resolve_fails_with_dns() {
    let attempted = Setup::default().post("https://nobody.invalid").await;
    assert_failed(&attempted, FailureReason::Dns, "does not resolve");
    assert_failed(
        &Setup::with_lookup(FixedLookup(vec![])).post("https://a.example").await,
        FailureReason::Dns,
        "no address",
    );
}

#[tokio::test]
async fn no_connection_in_time_fails_with_timeout() {
    struct Never;
    #[async_trait]
    impl Lookup for Never {
        async fn lookup(&self, _host: &str) -> io::Result<Vec<IpAddr>> {
            std::future::pending().await
        }
    }
    let setup = Setup { lookup: Arc::new(Never), ..Setup::with_timeout(SHORT_TIMEOUT) };
    let attempted = setup.post("https://a.example").await;
    assert_failed(&attempted, FailureReason::Timeout, "timed out after 2s while connecting");
    assert!(attempted.duration >= SHORT_TIMEOUT && attempted.duration < ENDS_WITHIN, "{:?}", attempted.duration);

    let mute = Receiver::start(|_, stream| async move { keep_open(stream).await }).await;
    let attempted = Setup::with_timeout(SHORT_TIMEOUT).post(&mute.url().replace("http", "https")).await;
    assert_failed(&attempted, FailureReason::Timeout, "timed out after 2s while connecting");
}

#[tokio::test]
async fn no_status_line_in_time_fails_with_timeout() {
    let mute = Receiver::start(|log, mut stream| async move {
        log.request(&mut stream).await;
        keep_open(stream).await;
    })
    .await;
    let attempted = Setup::with_timeout(SHORT_TIMEOUT).post(&mute.url()).await;
    assert_failed(&attempted, FailureReason::Timeout, "timed out after 2s while waiting for the status line");
    assert!(attempted.duration >= SHORT_TIMEOUT && attempted.duration < ENDS_WITHIN, "{:?}", attempted.duration);
    assert_eq!(mute.requests().len(), 1);
}

#[tokio::test]
async fn a_late_200_fails_with_timeout() {
    let late = Receiver::start(|log, mut stream| async move {
        log.request(&mut stream).await;
        tokio::time::sleep(SHORT_TIMEOUT * 2).await;
        write(&mut stream, "HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n").await;
    })
    .await;
    assert_failed(
        &Setup::with_timeout(SHORT_TIMEOUT).post(&late.url()).await,
        FailureReason::Timeout,
        "waiting for the status line",
    );
}

#[tokio::test]
async fn a_slow_body_does_not_change_the_outcome() {
    let slow = Receiver::start(|log, mut stream| async move {
        log.request(&mut stream).await;
        write(&mut stream, "HTTP/1.1 200 OK\r\ncontent-length: 100\r\n\r\nbegun").await;
        keep_open(stream).await;
    })
    .await;
    let begun = Instant::now();
    let attempted = Setup::with_timeout(SHORT_TIMEOUT).post(&slow.url()).await;
    assert_eq!(attempted.result, AttemptResult::Response { status: 200, excerpt: "begun".to_owned() });
    assert!(attempted.duration < SHORT_TIMEOUT, "the duration ends at the status line: {:?}", attempted.duration);
    assert!(begun.elapsed() < ENDS_WITHIN, "the body is read within the same timeout: {:?}", begun.elapsed());
}

#[tokio::test]
async fn a_truncated_body_does_not_change_the_outcome() {
    for headers_and_body in ["content-length: 100\r\n\r\npart", "transfer-encoding: chunked\r\n\r\nzzz\r\n"] {
        let torn = Receiver::start(move |log, mut stream| async move {
            log.request(&mut stream).await;
            write(&mut stream, &format!("HTTP/1.1 200 OK\r\n{headers_and_body}")).await;
        })
        .await;
        assert_eq!(status(&Setup::default().post(&torn.url()).await), Some(200));
    }
}

#[tokio::test]
async fn an_endless_body_is_not_read_to_the_end() {
    let endless = Receiver::start(|log, mut stream| async move {
        log.request(&mut stream).await;
        write(&mut stream, "HTTP/1.1 500 Oh\r\ncontent-length: 1000000000\r\n\r\n").await;
        let kilobytes = "x".repeat(64 * 1024);
        while log.count(receiver_fixture::try_write(&mut stream, &kilobytes).await) {}
    })
    .await;
    let begun = Instant::now();
    let attempted = Setup::default().post(&endless.url()).await;
    assert_eq!(attempted.result, AttemptResult::Response { status: 500, excerpt: "x".repeat(1024) });
    assert!(begun.elapsed() < LONG_TIMEOUT / 2, "{:?}", begun.elapsed());
    endless.ended().await;
    assert!(endless.counted() < 200, "the connection stayed open: {} times 64 KiB were sent", endless.counted());
}

#[tokio::test]
async fn a_response_that_is_not_http_fails_with_protocol() {
    let garbage = Receiver::start(answering("SSH-2.0-OpenSSH_9.2\r\n")).await;
    assert_failed(&Setup::default().post(&garbage.url()).await, FailureReason::Protocol, "not HTTP");
}

#[tokio::test]
async fn broken_headers_do_not_change_the_outcome() {
    // With some of these headers, the sender waits for more until the timeout.
    let setup = Setup::with_timeout(Duration::from_secs(5));
    let many = format!("HTTP/1.1 200 OK\r\n{}\r\n", "x-a: b\r\n".repeat(101));
    let huge = format!("HTTP/1.1 200 OK\r\nx-a: {}\r\n\r\n", "b".repeat(1_000_000));
    for head in [many.as_str(), huge.as_str(), "HTTP/1.1 200 OK\r\nno header\r\n\r\n", "HTTP/1.1 200 OK\r\ncontent-le"]
    {
        let receiver = Receiver::start(answering(head)).await;
        assert_eq!(status(&setup.post(&receiver.url()).await), Some(200), "{head:.40}");
    }
    let failed = Receiver::start(answering("HTTP/1.1 500 Oh\r\ncontent-le")).await;
    assert_eq!(status(&setup.post(&failed.url()).await), Some(500));
}

#[tokio::test]
async fn a_connection_closed_before_the_status_line_fails_with_protocol() {
    let at_once = Receiver::start(|_, stream| async move { drop(stream) }).await;
    assert_failed(&Setup::default().post(&at_once.url()).await, FailureReason::Protocol, "before the status line");
    let after_the_request =
        Receiver::start(|log, mut stream| async move { drop(log.request(&mut stream).await) }).await;
    assert_failed(
        &Setup::default().post(&after_the_request.url()).await,
        FailureReason::Protocol,
        "before the status line",
    );
    assert_eq!(after_the_request.requests().len(), 1);
    let half = Receiver::start(|log, mut stream| async move {
        log.request(&mut stream).await;
        write(&mut stream, "HTTP/1.1 20").await;
    })
    .await;
    assert_failed(&Setup::default().post(&half.url()).await, FailureReason::Protocol, "before the status line");
}

#[tokio::test]
async fn a_failed_tls_handshake_fails_with_tls() {
    let plain = Receiver::start(|_, stream| async move {
        write(&mut head_of(stream).await, "HTTP/1.1 400 Bad Request\r\n\r\n").await;
    })
    .await;
    let attempted = Setup::default().post(&plain.url().replace("http", "https")).await;
    assert_failed(&attempted, FailureReason::Tls, "does not speak TLS");

    let closing = Receiver::start(|_, stream| async move { drop(head_of(stream).await) }).await;
    let attempted = Setup::default().post(&closing.url().replace("http", "https")).await;
    assert_failed(&attempted, FailureReason::Tls, "during the TLS handshake");

    let tls = Tls::new("receiver.example", &[b"http/1.1"]);
    let receiver = Receiver::start_tls(&tls, answering("HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n")).await;
    let attempted = Setup::with_lookup(resolving_to("127.0.0.1")).post(&receiver.https("receiver.example")).await;
    assert_failed(&attempted, FailureReason::Tls, "invalid server certificate");

    let mut setup = Setup::with_lookup(resolving_to("127.0.0.1"));
    setup.options.extra_roots = Some(tls.pem.clone().into_bytes());
    let attempted = setup.post(&receiver.https("other.example")).await;
    assert_failed(&attempted, FailureReason::Tls, "invalid server certificate");
    assert_eq!(receiver.requests().len(), 0);
    assert_eq!(status(&setup.post(&receiver.https("receiver.example")).await), Some(200));
}

#[tokio::test]
async fn plain_http_to_a_tls_server_fails_with_protocol() {
    let tls = Tls::new("receiver.example", &[]);
    let receiver = Receiver::start_tls(&tls, answering("")).await;
    let attempted = Setup::default().post(&receiver.url()).await;
    assert!(matches!(attempted.result, AttemptResult::Failed { reason: FailureReason::Protocol, .. }), "{attempted:?}");
}

#[tokio::test]
async fn a_forbidden_address_is_never_dialled() {
    let inside = Receiver::start(answering("HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n")).await;
    let port = inside.address.port();
    let closed = |lookup| Setup { allowed: vec![], lookup, ..Setup::default() };
    for host in ["127.0.0.1", "2130706433", "0x7f.1", "[::ffff:127.0.0.1]", "localhost", "a.example"] {
        let setup = closed(Arc::new(resolving_to("127.0.0.1")) as Arc<dyn Lookup>);
        let attempted = setup.post(&format!("http://{host}:{port}")).await;
        assert_failed(&attempted, FailureReason::Blocked, "loopback");
    }
    let attempted = closed(Arc::new(resolving_to("::ffff:127.0.0.1"))).post(&format!("http://a.example:{port}")).await;
    assert_failed(&attempted, FailureReason::Blocked, "loopback");
    assert_failed(&attempted, FailureReason::Blocked, "RECADERO_ALLOW_NETS");
    assert_eq!(inside.connections(), 0);
}

#[tokio::test]
async fn a_name_that_rebinds_to_a_forbidden_address_is_blocked() {
    /// Resolves to an allowed address first, and then to a forbidden one.
    struct Rebinds(std::sync::Mutex<Vec<&'static str>>);
    #[async_trait]
    impl Lookup for Rebinds {
        async fn lookup(&self, _host: &str) -> io::Result<Vec<IpAddr>> {
            Ok(vec![self.0.lock().unwrap().pop().unwrap().parse().unwrap()])
        }
    }
    let ok = "HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: 0\r\n\r\n";
    let outside = Receiver::start(answering(ok)).await;
    let inside = Receiver::start_at("127.0.0.2", outside.address.port(), answering(ok)).await;
    let setup = Setup::with_lookup(Rebinds(vec!["127.0.0.2", "127.0.0.1"].into()));
    let sender = setup.sender();
    let url = format!("http://a.example:{}", outside.address.port());
    assert_eq!(status(&post(&sender, &url).await), Some(200));
    assert_failed(&post(&sender, &url).await, FailureReason::Blocked, "loopback");
    assert_eq!((outside.connections(), inside.connections()), (1, 0));
}

#[tokio::test]
async fn an_endpoints_connection_is_reused() {
    let receiver = Receiver::start(answering("HTTP/1.1 200 OK\r\ncontent-length: 6\r\n\r\nthanks")).await;
    let sender = Setup::default().sender();
    for _ in 0..5 {
        assert_eq!(status(&post(&sender, &receiver.url()).await), Some(200));
    }
    assert_eq!((receiver.connections(), receiver.requests().len()), (1, 5));
}

#[tokio::test]
async fn an_idle_connection_that_the_receiver_closed_is_replaced() {
    let receiver = Receiver::start(|log, mut stream| async move {
        log.request(&mut stream).await;
        write(&mut stream, "HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n").await;
    })
    .await;
    let sender = Setup::default().sender();
    for n in 1..=5 {
        assert_eq!(status(&post(&sender, &receiver.url()).await), Some(200));
        // The sender notices a moment after the receiver has closed the connection.
        receiver.all_ended(n).await;
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    assert_eq!((receiver.connections(), receiver.requests().len()), (5, 5));
}

#[tokio::test]
async fn the_egress_proxy_connects_to_the_address_that_was_checked() {
    let receiver = Receiver::start(answering("HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n")).await;
    let proxy = Receiver::start_proxy().await;
    let mut setup = Setup::with_lookup(resolving_to("127.0.0.1"));
    setup.options.egress_proxy = Some(EgressProxy::parse(&format!("http://us%40er:p%2Bw@{}", proxy.address)).unwrap());
    let port = receiver.address.port();
    assert_eq!(status(&setup.post(&format!("http://a.example:{port}")).await), Some(200));
    let connect = &proxy.requests()[0];
    assert!(connect.starts_with(&format!("CONNECT 127.0.0.1:{port} HTTP/1.1\r\n")), "{connect}");
    assert!(connect.contains("Proxy-Authorization: Basic dXNAZXI6cCt3\r\n"), "{connect}");
    let post = &receiver.requests()[0];
    assert!(post.starts_with(&format!("POST /{CUSTOMERS_SECRET}")), "{post}");
    assert!(post.contains(&format!("Host: a.example:{port}\r\n")) && !post.contains("roxy"), "{post}");
}

#[tokio::test]
async fn tls_through_the_egress_proxy_verifies_the_host_name() {
    let tls = Tls::new("receiver.example", &[b"http/1.1"]);
    let receiver = Receiver::start_tls(&tls, answering("HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n")).await;
    let proxy = Receiver::start_proxy().await;
    let mut setup = Setup::with_lookup(resolving_to("127.0.0.1"));
    setup.options.egress_proxy = Some(EgressProxy::parse(&format!("http://{}", proxy.address)).unwrap());
    setup.options.extra_roots = Some(tls.pem.clone().into_bytes());
    assert_eq!(status(&setup.post(&receiver.https("receiver.example")).await), Some(200));
    assert_failed(&setup.post(&receiver.https("other.example")).await, FailureReason::Tls, "certificate");
    assert!(proxy.requests().iter().all(|request| request.starts_with("CONNECT 127.0.0.1:")));
}

#[tokio::test]
async fn the_egress_proxy_gets_no_request_for_a_forbidden_address() {
    let proxy = Receiver::start_proxy().await;
    let mut setup = Setup { allowed: vec![], ..Setup::with_lookup(resolving_to("10.0.0.1")) };
    setup.options.egress_proxy = Some(EgressProxy::parse(&format!("http://{}", proxy.address)).unwrap());
    assert_failed(&setup.post("https://a.example").await, FailureReason::Blocked, "private");
    assert_failed(&setup.post("https://10.0.0.1").await, FailureReason::Blocked, "private");
    assert_eq!(proxy.connections(), 0);
}

#[tokio::test]
async fn an_egress_proxy_that_refuses_the_address_fails_with_connect() {
    let refusing = Receiver::start(answering("HTTP/1.1 403 Forbidden\r\ncontent-length: 0\r\n\r\n")).await;
    let mut setup = Setup::with_lookup(resolving_to("127.0.0.1"));
    setup.options.egress_proxy = Some(EgressProxy::parse(&refusing.url()).unwrap());
    assert_failed(&setup.post("https://a.example").await, FailureReason::Connect, "unsuccessful");
}

#[tokio::test]
async fn an_egress_proxy_that_answers_407_or_is_down_postpones_the_attempt() {
    let unauthorized = Receiver::start(answering("HTTP/1.1 407 Proxy Authentication Required\r\n\r\n")).await;
    let down = std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
    for proxy in [unauthorized.address, down] {
        let mut setup = Setup::with_lookup(resolving_to("127.0.0.1"));
        setup.options.egress_proxy = Some(EgressProxy::parse(&format!("http://{proxy}")).unwrap());
        assert_eq!(setup.postponed("https://a.example").await, Shortage::Proxy);
    }
}

#[test]
fn an_egress_proxy_is_an_http_url_without_a_path() {
    for text in ["", "proxy:3128", "https://proxy:3128", "socks5://proxy:1080", "http://proxy:3128/path"] {
        assert!(EgressProxy::parse(text).is_err(), "{text}");
    }
    let shown = format!("{:?}", EgressProxy::parse("http://user:s3cret@proxy:3128").unwrap());
    assert_eq!(shown, "EgressProxy(http://proxy:3128/)");
}

/// Keeps a connection open without sending anything, for longer than any test takes.
async fn keep_open<S>(_stream: S) {
    tokio::time::sleep(Duration::from_secs(60)).await;
}
