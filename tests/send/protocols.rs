//! Which receivers get HTTP/1.1 and which get HTTP/2, and how header names are written.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use recadero_core::attempts::attempt::{AttemptResult, FailureReason};
use recadero_core::ids::{EventId, EventType, WorkspaceId};
use recadero_core::settings::success::SuccessRule;
use recadero_core::webhook::custom_headers::CustomHeaders;
use recadero_core::webhook::headers::{self, HeaderInput, Traceparent};
use recadero_core::webhook::sign::Secret;
use recadero_core::webhook::{Request, Sender as _, header_names};
use recadero_sender::EgressProxy;

use super::receiver_fixture::{Receiver, Tls, answering};
use super::{Setup, assert_failed, post, resolving_to, status};

const HOST: &str = "receiver.example";
const BODY: &str = "{\"n\":1.0}";

fn trusting(tls: &Tls) -> Setup {
    let mut setup = Setup::with_lookup(resolving_to("127.0.0.1"));
    setup.options.extra_roots = Some(tls.pem.clone().into_bytes());
    setup
}

/// Sends three events one after the other, and checks that each is sent over this protocol.
async fn assert_protocol(setup: &Setup, receiver: &Receiver, protocol: &str) {
    let sender = setup.sender();
    for _ in 0..3 {
        let attempted = post(&sender, &receiver.https(HOST)).await;
        assert_eq!(attempted.result, AttemptResult::Response { status: 200, excerpt: protocol.to_owned() });
    }
    assert_eq!(receiver.requests(), [BODY; 3]);
}

#[tokio::test]
async fn http_1_is_used_with_every_receiver_that_supports_it() {
    for protocols in [&[b"http/1.1".as_slice()] as &[&[u8]], &[b"h2", b"http/1.1"], &[b"http/1.1", b"h2"], &[]] {
        let tls = Tls::new(HOST, protocols);
        let receiver = Receiver::start_hyper(&tls).await;
        assert_protocol(&trusting(&tls), &receiver, "HTTP/1.1").await;
        assert_eq!(receiver.connections(), 1, "the connection is reused");
    }
}

#[tokio::test]
async fn http_2_is_used_with_receivers_that_support_nothing_else() {
    let tls = Tls::new(HOST, &[b"h2"]);
    let receiver = Receiver::start_hyper(&tls).await;
    assert_protocol(&trusting(&tls), &receiver, "HTTP/2.0").await;
    assert_eq!(receiver.connections(), 2, "one that was refused, and one that is reused");
}

#[tokio::test]
async fn the_protocol_is_the_same_through_an_egress_proxy() {
    for (protocols, expected) in [(&[b"h2".as_slice(), b"http/1.1"] as &[&[u8]], "HTTP/1.1"), (&[b"h2"], "HTTP/2.0")] {
        let tls = Tls::new(HOST, protocols);
        let receiver = Receiver::start_hyper(&tls).await;
        let proxy = Receiver::start_proxy().await;
        let mut setup = trusting(&tls);
        setup.options.egress_proxy = Some(EgressProxy::parse(&format!("http://{}", proxy.address)).unwrap());
        assert_protocol(&setup, &receiver, expected).await;
        assert!(proxy.connections() > 0);
    }
}

#[tokio::test]
async fn a_receiver_that_supports_neither_fails_with_tls() {
    let tls = Tls::new(HOST, &[b"imap"]);
    let receiver = Receiver::start_hyper(&tls).await;
    assert_failed(&trusting(&tls).post(&receiver.https(HOST)).await, FailureReason::Tls, "NoApplicationProtocol");
    assert_eq!(receiver.requests().len(), 0);
}

/// A request with every header that Recadero can send.
fn complete(url: &str) -> Request {
    const TRACE: &str = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
    let secret = Secret::parse("whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw").unwrap();
    let own = [("X-API-key", "k"), ("authorization", "Bearer t"), ("x_under_score", "u"), ("x--y-", "z")];
    let own = CustomHeaders::check(own.map(|(name, value)| (name.to_owned(), value.to_owned()))).unwrap();
    let headers = headers::build(&HeaderInput {
        event: &EventId::trusted("e1"),
        event_type: &EventType::trusted("message.sent"),
        seq: 7,
        attempt: 1,
        at: Duration::from_secs(1),
        body: BODY.as_bytes(),
        secrets: std::slice::from_ref(&secret),
        body_secret: Some(&secret),
        key_pair: None,
        traceparent: Traceparent::parse(TRACE),
        custom_headers: &own,
        resend: true,
    });
    let (workspace, url) = (WorkspaceId::trusted("acme"), Arc::new(url.parse().unwrap()));
    Request {
        workspace,
        begin_by: Duration::MAX,
        url,
        body: Bytes::from_static(BODY.as_bytes()),
        headers,
        tokens: None,
        success: SuccessRule::Exactly200,
    }
}

/// "Over HTTP/1.1 the names of headers are sent as they are written here."
#[tokio::test]
async fn over_http_1_header_names_are_written_as_in_the_contract() {
    let receiver = Receiver::start(answering("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")).await;
    let sender = Setup::default().sender();
    for _ in 0..2 {
        assert_eq!(status(&sender.send(complete(&receiver.url())).await.unwrap()), Some(200));
    }
    let requests = receiver.requests();
    for request in &requests {
        let (head, _) = request.split_once("\r\n\r\n").unwrap();
        let mut names: Vec<_> = head.split("\r\n").skip(1).map(|line| line.split_once(": ").unwrap().0).collect();
        names.sort_unstable();
        assert_eq!(
            names,
            [
                "Accept",
                "Authorization",
                "Content-Length",
                "Content-Type",
                "Host",
                "User-Agent",
                "X--Y-",
                "X-Api-Key",
                "X-Webhook-Attempt",
                "X-Webhook-Event",
                "X-Webhook-Resend",
                "X-Webhook-Sequence",
                "X-Webhook-Signature",
                "X_under_score",
                "traceparent",
                "webhook-id",
                "webhook-signature",
                "webhook-timestamp",
            ]
        );
    }
    assert_eq!(requests.len(), 2);
    let contract = include_str!("../../docs/guides/receiving.md");
    for name in header_names::SET_BY_RECADERO {
        let written = requests[0].split("\r\n").find_map(|line| {
            let (written, _) = line.split_once(": ")?;
            written.eq_ignore_ascii_case(name.as_str()).then_some(written)
        });
        let written = written.unwrap();
        assert!(contract.contains(&format!("`{written}`")) || contract.contains(&format!("`{written}: ")), "{written}");
    }
}

/// Servers refuse header names with capitals (RFC 9113, section 8.2.1).
#[tokio::test]
async fn over_http_2_header_names_are_in_lower_case() {
    let tls = Tls::new(HOST, &[b"h2"]);
    let receiver = Receiver::start_hyper(&tls).await;
    let attempted = trusting(&tls).sender().send(complete(&receiver.https(HOST))).await.unwrap();
    assert_eq!(attempted.result, AttemptResult::Response { status: 200, excerpt: "HTTP/2.0".to_owned() });
}

#[tokio::test]
async fn the_phases_of_a_new_connection_are_timed() {
    let tls = Tls::new(HOST, &[b"http/1.1"]);
    let (receiver, sender) = (Receiver::start_hyper(&tls).await, trusting(&tls).sender());
    let first = post(&sender, &receiver.https(HOST)).await;
    let times = first.transport.connect_times;
    assert!(times.dns_ms.is_some() && times.tcp_ms.is_some() && times.tls_ms.is_some(), "{times:?}");
    assert!(Duration::from_millis(times.total_ms()) <= first.duration, "{first:?}");
    let second = post(&sender, &receiver.https(HOST)).await;
    assert!(second.transport.connect_times.is_empty(), "the connection was reused: {second:?}");
}

#[tokio::test]
async fn the_headers_of_an_unexpected_response_are_kept() {
    let ok = "HTTP/1.1 200 OK\r\nServer: nginx\r\nContent-Length: 0\r\n\r\n";
    let refusal = "HTTP/1.1 403 Forbidden\r\nServer: firewall\r\nSet-Cookie: a=b\r\nContent-Length: 0\r\n\r\n";
    for (response, expected) in [(refusal, "server: firewall\ncontent-length: 0"), (ok, "")] {
        let receiver = Receiver::start(answering(response)).await;
        assert_eq!(Setup::default().post(&receiver.url()).await.response_headers, expected);
    }
}
