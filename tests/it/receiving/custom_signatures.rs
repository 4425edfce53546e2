//! `RECADERO_SIGNATURE`, verified with the vendors' own libraries.

use std::io::Write as _;
use std::process::{Command, Stdio};

use recadero_core::webhook::challenge;
use serde_json::{Map, Value, json};

use crate::rig::ports::Port;
use crate::rig::recadero::Process;
use crate::rig::receiver::{Receiver, Request, Response};
use crate::rig::{node, until};
use crate::service::{Service, TIMEOUT};

const BODY: &[u8] = r#"{"text":"¿Qué tal? 🦀"}"#.as_bytes();

fn headers(request: &Request) -> Map<String, Value> {
    request.headers.iter().map(|(name, value)| (name.to_ascii_lowercase(), json!(value))).collect()
}

/// Whether the vendor's library accepts each request with its secret.
async fn vendor_accepts(vendor: &str, requests: &[(&Request, &str)]) -> Vec<bool> {
    let request =
        |(it, secret): &(&Request, &str)| json!({"secret": secret, "headers": headers(it), "body": it.text()});
    let input = json!({"vendor": vendor, "requests": requests.iter().map(request).collect::<Vec<_>>()}).to_string();
    let verify = move || {
        let mut command = Command::new("node");
        command.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/rig/verify_as_vendor.js"));
        command.env("NODE_PATH", node::packages()).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut child = command.spawn().unwrap();
        child.stdin.take().unwrap().write_all(input.as_bytes()).unwrap();
        serde_json::from_slice(&child.wait_with_output().unwrap().stdout).unwrap()
    };
    tokio::task::spawn_blocking(verify).await.unwrap()
}

/// The challenge, a test event and an event verify, also through a rotation. `has_both` says whether the header has room for
/// the signature of the new secret during the overlap.
async fn the_library_accepts_all_requests(vendor: &str, header: &str, has_both: bool) {
    let service = Service::start(&[("RECADERO_SIGNATURE", vendor), ("RECADERO_VERIFY_URLS", "true")]).await;
    let receiver = Receiver::start(|request| Response::ok().body(challenge::answer(&request.body))).await;
    let endpoint = service.connect("acme", &receiver.url()).await;
    service.call_endpoint(&endpoint, "POST", "/enable", Value::Null).await;
    service.call_endpoint(&endpoint, "POST", "/test", json!({"event_type": "message.sent"})).await;
    let deliver = async |id: &str| {
        let count = receiver.count() + 1;
        service.publisher.event("message.sent", "acme", id, BODY).await;
        receiver.wait_for(count, TIMEOUT).await.pop().unwrap()
    };
    let before = deliver("with.dots.1").await;
    let rotated = service.call_endpoint(&endpoint, "POST", "/rotate-secret", Value::Null).await;
    let during = deliver("2").await;
    service.call_endpoint(&endpoint, "POST", "/rotate-secret/finish", Value::Null).await;
    let after = deliver("3").await;

    let (old, new, requests) = (&*endpoint.secret, rotated["secret"].as_str().unwrap(), receiver.requests());
    let of_type = |wanted: &str| &**requests.iter().find(|it| it.json()["event_type"] == wanted).unwrap();
    let (challenge, test) = (of_type(challenge::EVENT_TYPE), of_type("message.sent"));
    assert_eq!(test.header("x-webhook-test"), Some("true"));
    let cases =
        [(challenge, old), (test, old), (&before, old), (&during, old), (&after, new), (&during, new), (&after, old)];
    assert_eq!(vendor_accepts(vendor, &cases).await, [true, true, true, true, true, has_both, false]);
    assert!(after.headers.iter().any(|(name, _)| name == header), "the vendor's letter case: {:?}", after.headers);

    let check = async |body: &str| {
        service.call_endpoint(&endpoint, "POST", "/verify", json!({"headers": headers(&after), "body": body})).await
    };
    let valid = check(after.text()).await;
    for name in ["custom_signature", "webhook_signature", "x_webhook_signature"] {
        assert_eq!(valid[name]["secrets"], json!([1]), "{valid}");
    }
    assert_eq!(check(&format!("{}\n", after.text())).await["custom_signature"]["mistake"], "outer_whitespace");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_library_of_github_accepts_the_preset() {
    the_library_accepts_all_requests("github", "X-GitHub-Event", false).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_library_of_stripe_accepts_the_preset() {
    the_library_accepts_all_requests("stripe", "Stripe-Signature", true).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_library_of_shopify_accepts_the_preset() {
    the_library_accepts_all_requests("shopify", "X-Shopify-API-Version", false).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_library_of_svix_accepts_the_preset() {
    the_library_accepts_all_requests("svix", "svix-signature", true).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_described_signature_replaces_ours_of_the_same_name_and_listen_verifies_it() {
    let described = r#"{header: X-Webhook-Signature, signed: "{time}:{body}", hash: sha512, format: "sha512={signature}",
        time_header: X-Shop-Time, type_header: X-Shop-Topic}"#;
    let service = Service::start(&[("RECADERO_SIGNATURE", described)]).await;
    let (port, receiver) = (Port::take(), Receiver::ok().await);
    let addr = format!("127.0.0.1:{}", port.number());
    let endpoint = service.connect("acme", &format!("http://{addr}/")).await;
    let arguments = ["listen", "--addr", &addr, "--secret", &endpoint.secret, "--forward", &receiver.url()];
    let listener = Process::start(&arguments, &[("RECADERO_SIGNATURE", described)]);
    until("the command listens", TIMEOUT, async || listener.log().contains("listening on")).await;
    service.publisher.event("message.sent", "acme", "a.b", BODY).await;
    let request = receiver.wait_for(1, TIMEOUT).await.remove(0);

    let key = ring::hmac::Key::new(ring::hmac::HMAC_SHA512, endpoint.secret.as_bytes());
    let mac =
        ring::hmac::sign(&key, format!("{}:{}", request.header("x-shop-time").unwrap(), request.text()).as_bytes());
    let expected = format!("sha512={}", mac.as_ref().iter().map(|byte| format!("{byte:02x}")).collect::<String>());
    assert_eq!(request.header("x-webhook-signature"), Some(&*expected));
    assert_eq!(request.header("x-shop-topic"), Some("message.sent"));
    let line = "a.b  message.sent  attempt 1  X-Webhook-Signature ok, webhook-signature ok";
    until(line, TIMEOUT, async || listener.log().contains(line)).await;
    service.until_idle(&endpoint).await;
    let shown = service.call_endpoint(&endpoint, "GET", "/events/a.b", Value::Null).await;
    assert_eq!(shown["headers"]["x-webhook-signature"], expected);
}
