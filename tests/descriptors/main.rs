//! A process with few file descriptors. The tests have their own binary because the limit applies to the whole process.

// Tests may panic and read the time.
#![allow(clippy::disallowed_methods, clippy::unwrap_used)]

#[allow(dead_code, reason = "shared with the tests in tests/send")]
#[path = "../send/receiver_fixture.rs"]
mod receiver_fixture;

use std::fs::File;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use http::HeaderMap;
use recadero_core::attempts::attempt::{Postponed, Shortage};
use recadero_core::ids::WorkspaceId;
use recadero_core::process::clock::Clock;
use recadero_core::settings::success::SuccessRule;
use recadero_core::webhook::guard::Guard;
use recadero_core::webhook::{Request, Sender as _};
use recadero_sender::dns::system::SystemLookup;
use recadero_sender::{HttpOptions, HttpSender};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpListener;
use tokio::sync::Mutex;
use tokio::time::timeout;

use self::receiver_fixture::{Receiver, answering};

const OK: &str = "HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n";

/// Far shorter than the time for which idle connections are kept.
const SOON: Duration = Duration::from_secs(10);

/// Held by the test that sets the limit.
static LIMIT: Mutex<()> = Mutex::const_new(());

/// Runs a test alone. Its sockets are closed with its runtime, before the next one begins.
fn alone(test: impl Future<Output = ()>) {
    let _limit = LIMIT.blocking_lock();
    tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(test);
}

fn set_limit(descriptors: u64) {
    setrlimit(Resource::Nofile, Rlimit { current: Some(descriptors), ..getrlimit(Resource::Nofile) }).unwrap();
}

/// A sender in a process with this many descriptors.
fn sender(descriptors: u64, clock: &Clock) -> HttpSender {
    set_limit(descriptors);
    let guard = Guard { allow_http: true, allow_nets: vec!["127.0.0.1/32".parse().unwrap()], allow_ports: None };
    let options = HttpOptions {
        timeout: Duration::from_secs(30),
        extra_roots: None,
        renewal_of_roots: Default::default(),
        egress_proxy: None,
    };
    HttpSender::new(&options, Arc::new(guard), Arc::new(SystemLookup::default()), clock.clone()).unwrap()
}

fn request(workspace: &str, url: &str, begin_by: Duration) -> Request {
    let (workspace, url) = (WorkspaceId::trusted(workspace), Arc::new(url.parse().unwrap()));
    Request {
        workspace,
        begin_by,
        url,
        body: Bytes::from_static(b"{}"),
        headers: HeaderMap::new(),
        tokens: None,
        success: SuccessRule::Exactly200,
    }
}

async fn deliver(sender: &HttpSender, workspace: &str, receiver: &Receiver) {
    let attempt = sender.send(request(workspace, &receiver.url(), Duration::MAX));
    assert_eq!(timeout(SOON, attempt).await.unwrap().unwrap().status(), Some(200));
}

/// Starts receivers, and leaves an idle connection to each.
async fn connected(sender: &HttpSender, workspace: &str, count: usize) -> Vec<Receiver> {
    let mut receivers = Vec::new();
    for _ in 0..count {
        let receiver = Receiver::start(answering(OK)).await;
        deliver(sender, workspace, &receiver).await;
        receivers.push(receiver);
    }
    receivers
}

/// Opens files until no descriptor is left.
fn exhaust_descriptors() -> Vec<File> {
    std::iter::from_fn(|| File::open("/dev/null").ok()).collect()
}

#[test]
fn an_attempt_waits_for_a_free_descriptor_and_does_not_fail_without_one() {
    alone(async {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (url, clock) = (format!("http://{}", listener.local_addr().unwrap()), Clock::system());
        let sender = sender(100, &clock);
        let request = |within| request("acme", &url, clock.monotonic() + within);
        let files = exhaust_descriptors();
        assert!(!files.is_empty());
        let postponed = sender.send(request(Duration::from_millis(300))).await;
        assert_eq!(postponed, Err(Postponed(Shortage::Descriptors)));

        let attempt = sender.send(request(Duration::from_secs(30)));
        let receiver = async {
            tokio::time::sleep(Duration::from_millis(300)).await;
            drop(files);
            let (mut stream, _) = listener.accept().await.unwrap();
            let _ = stream.read(&mut [0; 4096]).await;
            stream.write_all(OK.as_bytes()).await.unwrap();
        };
        let (attempted, ()) = tokio::join!(attempt, receiver);
        assert_eq!(attempted.unwrap().status(), Some(200));
    });
}

#[test]
fn idle_connections_are_closed_for_an_attempt_that_lacks_a_descriptor() {
    alone(async {
        let sender = sender(100, &Clock::system());
        let (_idle, receiver) = (connected(&sender, "acme", 10).await, Receiver::start(answering(OK)).await);
        let _files = exhaust_descriptors();
        deliver(&sender, "other", &receiver).await;
    });
}

#[test]
fn beyond_half_of_the_descriptors_the_workspace_with_most_idle_connections_loses_its_oldest() {
    alone(async {
        let sender = sender(100, &Clock::system());
        // The receivers need descriptors too.
        set_limit(500);
        let (calm, loud) = (connected(&sender, "calm", 5).await, connected(&sender, "loud", 70).await);
        let (closed, kept) = loud.split_at(25);
        for receiver in closed {
            timeout(SOON, receiver.ended()).await.expect("the connection is closed");
        }
        for (workspace, receivers) in [("calm", &calm[..]), ("loud", kept)] {
            for receiver in receivers {
                deliver(&sender, workspace, receiver).await;
                assert_eq!(receiver.connections(), 1, "{workspace}");
            }
        }
    });
}
