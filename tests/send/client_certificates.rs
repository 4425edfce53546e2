//! Receivers that require a client certificate (mutual TLS).

use std::path::Path;
use std::process::Command;

use http_body_util::{BodyExt as _, Full};
use hyper_util::rt::{TokioExecutor, TokioIo};
use recadero_core::credentials::client_certificate::ClientCertificate;
use recadero_core::events::event_types::EventTypes;
use recadero_core::ids::{EndpointId, EventId, EventType, LaneId};
use recadero_core::settings::success::SuccessRule;
use recadero_core::store::lease::{Lease, Pool, ReadAhead, Token};
use recadero_core::store::queued_event::QueuedEvent;
use recadero_core::webhook::client_certificate::check;
use recadero_core::webhook::{PreparedEndpoints, Sender};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use rustls::server::WebPkiClientVerifier;
use rustls::{RootCertStore, SupportedProtocolVersion};
use serde_json::json;

use super::ca::{Ca, Files};
use super::*;

const HOST: &str = "receiver.example";
const HTTP_1: &[u8] = b"http/1.1";
const HTTP_2: &[u8] = b"h2";

/// Larger than the buffers of a connection, so a request is still being written when the receiver refuses it.
const LARGE_BODY_BYTES: usize = 16 << 20;

fn read(path: &Path) -> String {
    std::fs::read_to_string(path).unwrap()
}

fn issue(ca: &Ca, name: &str) -> ClientCertificate {
    let Files { certificate, key } = ca.issue(name);
    check(read(&certificate), read(&key), 0).unwrap()
}

/// A receiver that requires a certificate of this authority. It records the fingerprints of those that it gets, once per
/// request, and counts the connections that it accepts.
async fn receiver(ca: &Ca, protocol: &[u8], version: &'static SupportedProtocolVersion) -> (Receiver, Setup) {
    let provider = Arc::new(recadero_core::security::tls::provider());
    let mut roots = RootCertStore::empty();
    roots.add(CertificateDer::from_pem_file(ca.file()).unwrap()).unwrap();
    let verifier = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider.clone()).build().unwrap();
    let server = Ca::new();
    let tls = server.issue(HOST);
    let (chain, key) =
        (CertificateDer::from_pem_file(&tls.certificate), rustls::pki_types::PrivateKeyDer::from_pem_file(&tls.key));
    let mut config = rustls::ServerConfig::builder_with_provider(provider)
        .with_protocol_versions(&[version])
        .unwrap()
        .with_client_cert_verifier(verifier)
        .with_single_cert(vec![chain.unwrap()], key.unwrap())
        .unwrap();
    config.alpn_protocols = vec![protocol.to_vec()];
    let acceptor = tokio_rustls::TlsAcceptor::from(Arc::new(config));
    let receiver = Receiver::start_tcp(move |log, stream| {
        let acceptor = acceptor.clone();
        async move {
            let Ok(stream) = acceptor.accept(stream).await else { return };
            log.count(true);
            let certificate = stream.get_ref().1.peer_certificates().unwrap()[0].clone();
            let digest = ring::digest::digest(&ring::digest::SHA256, &certificate);
            let fingerprint: String = digest.as_ref().iter().map(|byte| format!("{byte:02x}")).collect();
            let service = hyper::service::service_fn(move |request: http::Request<hyper::body::Incoming>| {
                log.record(fingerprint.clone());
                async move {
                    request.into_body().collect().await?;
                    Ok::<_, hyper::Error>(http::Response::new(Full::<Bytes>::default()))
                }
            });
            let server = hyper_util::server::conn::auto::Builder::new(TokioExecutor::new());
            let _ = server.serve_connection(TokioIo::new(stream), service).await;
        }
    })
    .await;
    let mut setup = Setup::with_lookup(resolving_to("127.0.0.1"));
    setup.options.extra_roots = Some(read(&server.file()).into_bytes());
    (receiver, setup)
}

async fn send(sender: &Arc<dyn Sender>, receiver: &Receiver, body_bytes: usize) -> FinishedAttempt {
    let request = Request {
        success: SuccessRule::Exactly200,
        workspace: WorkspaceId::trusted("acme"),
        begin_by: Duration::MAX,
        url: Arc::new(receiver.https(HOST).parse().unwrap()),
        body: vec![b' '; body_bytes].into(),
        headers: HeaderMap::new(),
        tokens: None,
    };
    let attempted = sender.send(request).await.unwrap();
    println!("{attempted:?}");
    attempted
}

#[tokio::test]
async fn the_certificate_is_presented_over_all_versions_also_through_a_proxy() {
    let ca = Ca::new();
    let certificate = issue(&ca, "client");
    for protocol in [HTTP_1, HTTP_2] {
        for version in rustls::ALL_VERSIONS {
            for is_proxied in [false, true] {
                let (receiver, mut setup) = receiver(&ca, protocol, version).await;
                let proxy = Receiver::start_proxy().await;
                if is_proxied {
                    let url = format!("http://{}", proxy.address);
                    setup.options.egress_proxy = Some(EgressProxy::parse(&url).unwrap());
                }
                let sender = Arc::new(setup.sender()).with_certificate(&certificate).unwrap();
                for _ in 0..2 {
                    assert_eq!(status(&send(&sender, &receiver, 2).await), Some(200));
                }
                assert_eq!(receiver.requests(), [&*certificate.fingerprint; 2]);
                assert_eq!(receiver.counted(), 1, "the connection is reused");
                assert_eq!(proxy.connections() > 0, is_proxied);
            }
        }
    }
}

/// With TLS 1.3, the refusal arrives after the handshake, when the request may already have been sent.
#[tokio::test]
async fn a_refused_certificate_fails_with_tls_and_is_not_presented_again() {
    let (ca, other) = (Ca::new(), Ca::new());
    let unknown = issue(&other, "client");
    for protocol in [HTTP_1, HTTP_2] {
        for version in rustls::ALL_VERSIONS {
            for body_bytes in [2, LARGE_BODY_BYTES] {
                let (receiver, setup) = receiver(&ca, protocol, version).await;
                let plain: Arc<dyn Sender> = Arc::new(setup.sender());
                let refused = plain.clone().with_certificate(&unknown).unwrap();
                for (sender, words) in [(plain, "requires"), (refused, "the server refused the client certificate")] {
                    let before = receiver.connections();
                    assert_failed(&send(&sender, &receiver, body_bytes).await, FailureReason::Tls, words);
                    let expected = if protocol == HTTP_2 { 2 } else { 1 };
                    assert_eq!(receiver.connections() - before, expected, "one for each protocol that was offered");
                }
                assert_eq!(receiver.requests().len(), 0);
            }
        }
    }
}

/// A lease of an endpoint whose configuration has this version.
fn lease(endpoint: &str, version: u64, url: &str, certificate: &ClientCertificate) -> Lease {
    let config = json!({
        "version": version, "url": url, "events": ["*"], "description": "", "lanes": 1, "headers": [], "secrets": [],
        "client_certificate": certificate, "created_ms": 0, "updated_ms": 0,
    });
    let event = QueuedEvent {
        id: EventId::trusted("e"),
        event_type: EventType::trusted("message.sent"),
        contact: None,
        traceparent: None,
        at_ms: 0,
        waited_ms: 0,
        resend: false,
        original_seq: None,
        first_at_ms: None,
        former_drop: None,
        body: Bytes::from_static(b"{}"),
    };
    Lease {
        lane: LaneId {
            workspace: WorkspaceId::trusted("acme"),
            endpoint: EndpointId::trusted(endpoint),
            generation: 0,
            index: 0,
        },
        token: Token(0),
        seq: 1,
        retry_cycle: 1,
        attempt: 1,
        enable_epoch: 0,
        pool: Pool::Healthy,
        event: Arc::new(event),
        config: Arc::new(serde_json::from_value(config).unwrap()),
        has_more: false,
        due_ms: None,
        read_ahead: ReadAhead::default(),
    }
}

#[tokio::test]
async fn no_connection_is_used_for_another_endpoint_or_after_a_change() {
    let ca = Ca::new();
    let [one, two, new] = ["one", "two", "new"].map(|name| issue(&ca, name));
    for protocol in [HTTP_1, HTTP_2] {
        let (receiver, setup) = receiver(&ca, protocol, &rustls::version::TLS13).await;
        let endpoints = PreparedEndpoints::new(Arc::new(setup.sender()), Arc::default(), Arc::new(EventTypes::new([])));
        let url = receiver.https(HOST);
        for (endpoint, version, certificate, connections) in [
            ("ep_1", 1, &one, 1),
            ("ep_2", 1, &two, 2),
            ("ep_1", 1, &one, 2),
            ("ep_2", 1, &two, 2),
            ("ep_1", 2, &new, 3),
            ("ep_2", 1, &two, 3),
        ] {
            let lease = lease(endpoint, version, &url, certificate);
            let attempted = endpoints.send(&lease, None, Duration::ZERO, Duration::MAX).await.unwrap();
            assert_eq!(status(&attempted), Some(200), "{attempted:?}");
            assert_eq!(receiver.requests().last(), Some(&certificate.fingerprint));
            assert_eq!(receiver.counted(), connections, "{endpoint} {version}");
        }
    }
}

/// Certificates without extensions have version 1 with OpenSSL 3.0.
#[test]
fn the_formats_of_openssl_are_accepted() {
    let directory = tempfile::tempdir().unwrap();
    let script = "
        openssl genrsa -traditional -out 1.key 2048
        openssl pkey -in 1.key -out 2.key
        openssl ecparam -name prime256v1 -genkey -noout -out 3.key
        openssl pkey -in 3.key -out 4.key
        openssl genpkey -algorithm ed25519 -out 5.key
        openssl pkey -in 4.key -aes128 -passout pass:secret -out encrypted.key
        for key in 1 2 3 4 5; do
            openssl req -new -key $key.key -subj /O=Acme/CN=client -out $key.csr
            openssl x509 -req -in $key.csr -signkey $key.key -out $key.pem
        done";
    let output = Command::new("sh").args(["-ec", script]).current_dir(&directory).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    let load = |name: &str, key: &str| {
        check(read(&directory.path().join(name)), read(&directory.path().join(key)), 0).map(|it| it.subject)
    };
    for (key, begin) in [("1", "RSA "), ("2", ""), ("3", "EC "), ("4", ""), ("5", "")] {
        let pem = read(&directory.path().join(format!("{key}.key")));
        assert!(pem.starts_with(&format!("-----BEGIN {begin}PRIVATE KEY-----")), "{begin}");
        assert_eq!(load(&format!("{key}.pem"), &format!("{key}.key")).unwrap(), "CN=client,O=Acme");
    }
    assert!(load("4.pem", "encrypted.key").unwrap_err().to_string().contains("passphrase"));
}
