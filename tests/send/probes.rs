//! What receivers see of probes, and proxies that answer in unusual ways.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use recadero_core::attempts::egress::witnesses::{Origin, Witness};
use recadero_core::attempts::egress::{Cause, Stage};
use recadero_core::ids::WorkspaceId;
use recadero_core::webhook::Sender as _;
use recadero_sender::EgressProxy;
use tokio::io::AsyncReadExt as _;
use tokio::net::TcpStream;

use super::receiver_fixture::{Receiver, Tls, answering, write};
use super::{FixedLookup, Setup, post, resolving_to, status};

const OK: &str = "HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: 0\r\n\r\n";
const OPENED: &str = "HTTP/1.1 200 Connection established\r\n\r\n";

/// Sends four requests through a proxy that gives these answers in rotation, each in these parts.
async fn assert_delivered_through(answers: &'static [&'static [&'static str]]) {
    let receiver = Receiver::start(answering(OK)).await;
    let count = Arc::new(AtomicUsize::new(0));
    let proxy = Receiver::start(move |log, mut stream| {
        let parts = answers[count.fetch_add(1, Ordering::SeqCst) % answers.len()];
        async move {
            let request = log.request(&mut stream).await;
            let mut onward = TcpStream::connect(request.split(' ').nth(1).unwrap()).await.unwrap();
            for part in parts {
                write(&mut stream, part).await;
                tokio::task::yield_now().await;
            }
            let _ = tokio::io::copy_bidirectional(&mut stream, &mut onward).await;
        }
    })
    .await;
    let mut setup = Setup::default();
    setup.options.egress_proxy = Some(EgressProxy::parse(&format!("http://{}", proxy.address)).unwrap());
    let sender = setup.sender();
    for _ in 0..4 {
        assert_eq!(status(&post(&sender, &receiver.url()).await), Some(200));
    }
}

#[tokio::test]
async fn interim_answers_to_connect_are_skipped() {
    assert_delivered_through(&[
        &["HTTP/1.1 100 Continue\r\n\r\n", OPENED],
        &["HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Hints\r\nlink: a\r\n\r\nHTTP/1.1 2", "00 OK\r\n\r\n"],
    ])
    .await;
}

#[tokio::test]
async fn a_tunnel_that_one_of_two_proxies_refuses_is_dialled_again() {
    assert_delivered_through(&[&["HTTP/1.1 503 Unavailable\r\n\r\n"], &[OPENED]]).await;
}

#[tokio::test]
async fn a_probe_completes_the_handshake_and_closes_in_order() {
    let tls = Tls::new("a.example", &[]);
    let receiver = Receiver::start_tls(&tls, |log, mut stream| async move {
        log.record(format!("{:?}", stream.read(&mut [0]).await));
    })
    .await;
    let witness = Witness {
        workspace: WorkspaceId::trusted("acme"),
        origin: Origin::of(&receiver.https("a.example").parse().unwrap()),
        network: None,
        worked_ms: None,
        wants_certificate: false,
    };
    let mut setup = Setup::with_lookup(resolving_to("127.0.0.1"));
    let untrusting = setup.sender();
    setup.options.extra_roots = Some(tls.pem.clone().into());
    let sender = setup.sender();
    for stage in [Stage::Connect, Stage::Tls] {
        assert_eq!(sender.probe(&witness, stage).await.unwrap().0.fault, None);
    }
    tokio::time::timeout(super::ENDS_WITHIN, receiver.all_ended(2)).await.expect("both are closed");
    assert_eq!(receiver.requests(), ["Ok(0)"; 2]);
    assert_eq!(untrusting.probe(&witness, Stage::Connect).await.unwrap().0.fault, None, "TLS is a later stage");
    let unknown = Setup::with_lookup(FixedLookup(Vec::new())).sender().probe(&witness, Stage::Connect).await;
    assert_eq!(unknown.unwrap().0.fault.map(|fault| fault.cause), Some(Cause::UnknownName));
}
