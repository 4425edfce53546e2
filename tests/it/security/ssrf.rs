//! Protection against server-side request forgery (SSRF): deliveries never connect to forbidden addresses, whether they
//! are in the URL, behind a host name or the target of a redirect.

use std::io::ErrorKind;
use std::net::TcpListener;

use serde_json::{Value, json};

use crate::rig::receiver::{Receiver, Response};
use crate::service::{Endpoint, Service, TIMEOUT};

/// A listener that checks that nothing has connected to it.
struct Listener(TcpListener);

impl Listener {
    fn bind(address: &str) -> Self {
        let listener = TcpListener::bind(address).unwrap();
        listener.set_nonblocking(true).unwrap();
        Self(listener)
    }

    fn port(&self) -> u16 {
        self.0.local_addr().unwrap().port()
    }

    /// A connection stays in the backlog of the kernel until it is accepted, so none is missed.
    fn assert_untouched(&self) {
        let accepted = self.0.accept();
        assert!(accepted.as_ref().is_err_and(|e| e.kind() == ErrorKind::WouldBlock), "{accepted:?}");
    }
}

/// Forbidden addresses: 127.0.0.1 in all notations, and at least one of each range that is not globally reachable.
const FORBIDDEN: &[&str] = &[
    // 127.0.0.1
    "127.0.0.1",
    "127.0.0.1.",
    "127.1",
    "127.255.255.254",
    "2130706433",
    "0x7f000001",
    "0x7f.1",
    "0177.0.0.1",
    "017700000001",
    "%31%32%37.0.0.1",
    "127\u{3002}0\u{3002}0\u{3002}1",
    "\u{ff11}\u{ff12}\u{ff17}.0.0.1",
    "[::1]",
    "[0:0:0:0:0:0:0:1]",
    "[::ffff:127.0.0.1]",
    "[::ffff:7f00:1]",
    "[::127.0.0.1]",
    "[64:ff9b::127.0.0.1]",
    "[64:ff9b::7f00:1]",
    "[2002:7f00:1::1]",
    "[2001:0:7f00:1::f7f7:f7f7]",
    "[2001:0:808:808:0:0:80ff:fffe]",
    // Other ranges.
    "0.0.0.0",
    "0",
    "10.0.0.1",
    "100.64.0.1",
    "169.254.0.1",
    "172.16.0.1",
    "192.0.0.1",
    "192.0.2.1",
    "192.88.99.1",
    "192.168.0.1",
    "198.18.0.1",
    "198.51.100.1",
    "203.0.113.1",
    "224.0.0.1",
    "240.0.0.1",
    "255.255.255.255",
    "169.254.169.254",
    "0xa9fea9fe",
    "168.63.129.16",
    "[::]",
    "[::ffff:10.0.0.1]",
    "[64:ff9b::169.254.169.254]",
    "[64:ff9b:1::1]",
    "[100::1]",
    "[2001:2::1]",
    "[2001:10::1]",
    "[2001:db8::1]",
    "[2002:a9fe:a9fe::1]",
    "[3fff::1]",
    "[5f00::1]",
    "[fc00::1]",
    "[fd00:ec2::254]",
    "[fe80::1]",
    "[fec0::1]",
    "[ff02::1]",
];

async fn assert_url_refused(service: &Service, url: &str) {
    let body = json!({"url": url, "events": ["*"]});
    let (status, problem) = service.process.api("POST", "/v1/workspaces/acme/endpoints", Some(&body)).await;
    assert_eq!((status, &problem["code"]), (422, &json!("invalid_url")), "{url}: {problem}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn urls_with_forbidden_addresses_are_refused() {
    let service = Service::start(&[("RECADERO_ALLOW_NETS", "")]).await;
    service.set_advanced_plan("acme").await;
    let listener = Listener::bind("127.0.0.1:0");
    for host in FORBIDDEN {
        assert_url_refused(&service, &format!("http://{host}:{}/", listener.port())).await;
        assert_url_refused(&service, &format!("https://{host}/")).await;
    }
    let localhost = format!("http://localhost:{}/", listener.port());
    let endpoint = service.connect("acme", &localhost).await;
    for host in ["127.0.0.1", "0x7f.1", "[::1]"] {
        let body = json!({"url": format!("http://{host}:{}/", listener.port())});
        let (status, problem) = service.process.api("PATCH", &endpoint.path(), Some(&body)).await;
        assert_eq!((status, &problem["code"]), (422, &json!("invalid_url")), "{host}: {problem}");
    }
    assert_eq!(service.get_endpoint(&endpoint).await["url"], localhost);

    // URLs for notices pass the same checks.
    for channel in ["slack", "teams", "webhook"] {
        let path = format!("/v1/workspaces/acme/notices/{channel}");
        let forbidden = json!({"url": format!("http://127.0.0.1:{}/", listener.port())});
        let (status, problem) = service.process.api("PUT", &path, Some(&forbidden)).await;
        assert_eq!((status, &problem["code"]), (422, &json!("invalid_url")), "{channel}: {problem}");
        service.call("PUT", &path, json!({"url": localhost})).await;
        let tested = service.call("POST", &format!("{path}/test"), Value::Null).await;
        assert_eq!(
            tested,
            json!({"delivered": false, "status": null, "detail": "the host name has no public address"}),
            "{channel}"
        );
    }
    listener.assert_untouched();
}

async fn assert_blocked(service: &Service, endpoint: &Endpoint, reason: &str) {
    service.until_endpoint(endpoint, "there is an attempt", |shown| !shown["last_attempt"].is_null()).await;
    let attempts = service.attempts(endpoint).await;
    let last = &attempts[0];
    assert_eq!((&last["outcome"], &last["reason"]), (&json!("failed"), &json!(reason)), "{last}");
    assert_eq!(last["status"], json!(null));
    let excerpt = last["response_excerpt"].as_str().unwrap();
    assert!(
        !excerpt.contains("127.0.0.1") && !excerpt.contains("::1"),
        "customers must not see internal addresses: {excerpt}"
    );
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn host_names_with_forbidden_addresses_are_never_connected_to() {
    let service = Service::start(&[("RECADERO_ALLOW_NETS", ""), ("RECADERO_RETRY_DELAYS", "1h")]).await;
    let listener = Listener::bind("127.0.0.1:0");
    let mut endpoints = Vec::new();
    for (scheme, host) in [("http", "localhost"), ("https", "localhost"), ("http", "LocalHost")] {
        endpoints.push(service.connect("acme", &format!("{scheme}://{host}:{}/", listener.port())).await);
    }
    service.publisher.event("message.sent", "acme", "1", b"{}").await;
    for endpoint in &endpoints {
        assert_blocked(&service, endpoint, "dns").await;
        // The same message as for an unknown name, so the log does not reveal which internal names exist.
        assert_eq!(service.attempts(endpoint).await[0]["detail"], "the host name has no public address");
    }
    listener.assert_untouched();
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_address_of_an_existing_endpoint_is_checked_again_before_each_attempt() {
    let mut service = Service::start(&[]).await;
    let listener = Listener::bind("127.0.0.1:0");
    let endpoint = service.connect("acme", &format!("http://127.0.0.1:{}/", listener.port())).await;
    assert_eq!(service.process.term(TIMEOUT).await, 0);
    service.process = service.start_another(&[("RECADERO_ALLOW_NETS", ""), ("RECADERO_RETRY_DELAYS", "1h")]).await;
    service.publisher.event("message.sent", "acme", "1", b"{}").await;
    assert_blocked(&service, &endpoint, "blocked").await;
    listener.assert_untouched();
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn redirects_are_not_followed() {
    let service = Service::start(&[("RECADERO_ALLOW_NETS", "127.0.0.1"), ("RECADERO_RETRY_DELAYS", "1h")]).await;
    // For this service, only one address is allowed.
    let (forbidden, allowed) = (Listener::bind("127.0.0.2:0"), Listener::bind("127.0.0.1:0"));
    let targets = [format!("http://127.0.0.2:{}/", forbidden.port()), format!("http://127.0.0.1:{}/", allowed.port())];
    let redirect_urls = targets.clone();
    let receiver = Receiver::start(move |request| {
        let (status, target) = request.path[1..].split_once('/').unwrap();
        Response::status(status.parse().unwrap()).header("location", &redirect_urls[target.parse::<usize>().unwrap()])
    })
    .await;
    assert_url_refused(&service, &targets[0]).await;
    let mut endpoints = Vec::new();
    for status in [301, 302, 303, 307, 308] {
        for target in 0..targets.len() {
            let url = format!("{}/{status}/{target}", receiver.url());
            endpoints.push((status, service.connect("acme", &url).await));
        }
    }
    service.publisher.event("message.sent", "acme", "1", b"{}").await;
    for (status, endpoint) in &endpoints {
        service.until_endpoint(endpoint, "there is an attempt", |shown| !shown["last_attempt"].is_null()).await;
        let attempts = service.attempts(endpoint).await;
        let last = &attempts[0];
        assert_eq!((&last["reason"], &last["status"]), (&json!("status"), &json!(status)), "{last}");
    }
    forbidden.assert_untouched();
    allowed.assert_untouched();
}
