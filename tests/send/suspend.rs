//! A machine that is suspended during an attempt: timers stop, but the clock keeps running.

use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use recadero_core::attempts::attempt::FailureReason;
use recadero_core::process::clock::{Clock, TimeSource};
use recadero_sender::resolve::Lookup;
use tokio::io::AsyncReadExt as _;

use super::receiver_fixture::{Receiver, Tls, answering};
use super::{LONG_TIMEOUT, Setup, assert_failed, post, status};

/// A clock that only advances while the machine is suspended, and a lookup during which this happens.
#[derive(Clone, Default)]
struct SuspendedDuringLookup {
    now: Arc<AtomicU64>,
    seconds: u64,
}

impl TimeSource for SuspendedDuringLookup {
    fn monotonic(&self) -> Duration {
        Duration::from_secs(self.now.load(Ordering::SeqCst))
    }

    fn unix(&self) -> Duration {
        self.monotonic()
    }
}

#[async_trait]
impl Lookup for SuspendedDuringLookup {
    async fn lookup(&self, _host: &str) -> io::Result<Vec<IpAddr>> {
        self.now.fetch_add(self.seconds, Ordering::SeqCst);
        Ok(vec!["127.0.0.1".parse().unwrap()])
    }
}

pub fn setup(seconds: u64) -> Setup {
    let suspended = SuspendedDuringLookup { now: Arc::default(), seconds };
    Setup { clock: Clock::new(suspended.clone()), ..Setup::with_lookup(suspended) }
}

#[tokio::test]
async fn nothing_is_sent_after_the_deadline() {
    let tls = Tls::new("receiver.example", &[b"http/1.1"]);
    let read_all = |log: super::receiver_fixture::Log, mut stream: super::receiver_fixture::AnyStream| async move {
        let mut bytes = Vec::new();
        let _ = stream.read_to_end(&mut bytes).await;
        log.record(String::from_utf8_lossy(&bytes).into_owned());
    };
    let (plain, secured) = (Receiver::start(read_all).await, Receiver::start_tls(&tls, read_all).await);
    let mut setup = setup(LONG_TIMEOUT.as_secs() + 1);
    setup.options.extra_roots = Some(tls.pem.clone().into_bytes());
    for (receiver, url) in [
        (&plain, format!("http://receiver.example:{}", plain.address.port())),
        (&secured, secured.https("receiver.example")),
    ] {
        let attempted = setup.post(&url).await;
        assert_failed(&attempted, FailureReason::Timeout, "suspended");
        assert!(attempted.duration > LONG_TIMEOUT, "{:?}", attempted.duration);
        receiver.ended().await;
        assert_eq!(receiver.requests(), [""], "a connection without a byte of a request");
    }
}

#[tokio::test]
async fn an_attempt_survives_a_short_suspend() {
    let receiver = Receiver::start(answering("HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n")).await;
    let sender = setup(LONG_TIMEOUT.as_secs() - 1).sender();
    let url = format!("http://receiver.example:{}", receiver.address.port());
    assert_eq!(status(&post(&sender, &url).await), Some(200));
}
