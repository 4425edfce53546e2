//! `docs/guides/receiving.md`: the example receivers accept signed events once, and refuse everything else.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::UNIX_EPOCH;

use recadero_core::webhook::sign::Secret;
use serde_json::{Value, json};
use tempfile::TempDir;

use super::{build_go, build_rust_example, example};
use crate::receiving::delivery::hmac;
use crate::rig::guard::{self, Guarded};
use crate::rig::ports::Port;
use crate::rig::python::python;
use crate::rig::receiver::{Receiver, Request, Response};
use crate::rig::{STARTUP_TIMEOUT, until};
use crate::service::{Service, TIMEOUT};

/// One request to a receiver.
#[derive(Clone)]
struct SignedRequest {
    id: String,
    headers: Vec<(String, String)>,
    body: Vec<u8>,
}

impl SignedRequest {
    fn of(request: &Request) -> Self {
        let mut headers = request.headers.clone();
        headers.retain(|(name, _)| !["host", "content-length"].contains(&name.to_ascii_lowercase().as_str()));
        Self { id: request.header("webhook-id").unwrap().to_owned(), headers, body: request.body.clone() }
    }

    fn header(&self, name: &str) -> &str {
        &self.headers.iter().find(|(header, _)| header.eq_ignore_ascii_case(name)).expect(name).1
    }

    fn with_header(&self, name: &str, value: &str) -> Self {
        let mut request = self.clone();
        request.headers.retain(|(header, _)| !header.eq_ignore_ascii_case(name));
        request.headers.extend((!value.is_empty()).then(|| (name.to_owned(), value.to_owned())));
        request
    }

    fn with_body(&self, body: &[u8]) -> Self {
        Self { body: body.to_owned(), ..self.clone() }
    }

    /// The request with a valid signature whose timestamp is this many seconds from now.
    fn signed_at(&self, secret: &str, from_now: i64) -> Self {
        let now = i64::try_from(UNIX_EPOCH.elapsed().unwrap().as_secs()).unwrap();
        let timestamp = (now + from_now).to_string();
        let signature = Secret::parse(secret).unwrap().sign_standard(&self.id, &timestamp, &self.body).unwrap();
        self.with_header("webhook-timestamp", &timestamp)
            .with_header("webhook-signature", &format!("v1,{}", signature.as_str()))
    }
}

/// A request that a real service has sent, and the secret that signed it.
async fn signed_request() -> (SignedRequest, String) {
    let service = Service::start(&[]).await;
    let receiver = Receiver::ok().await;
    let endpoint = service.connect("acme", &receiver.url()).await;
    let body = r#"{"contact":{"id":1},"message":{"text":"¡Hola! 你好 \"<&>\""}}"#;
    service.publisher.event("message.sent", "acme", "greeting-1", body.as_bytes()).await;
    receiver.wait_for(1, TIMEOUT).await;
    let request = receiver.requests().remove(0);
    (SignedRequest::of(&request), endpoint.secret)
}

/// The payload of an event in [`overlapping_batches`]. Its text ends in half an emoji.
fn payload(id: &str) -> String {
    format!(r#"{{"tags":{{}},"text":"cut \ud83d","event_type":"message.sent","event_id":"{id}"}}"#)
}

/// The requests of a real service for these events, and their secret. The first has all events and is split, so the
/// others repeat its members. A test event comes last.
async fn overlapping_batches(ids: &[&str]) -> (Vec<SignedRequest>, String) {
    let service = Service::start(&[("RECADERO_GENTLE_ENABLE", "false")]).await;
    let receiver = Receiver::with_responses(vec![Response::status(500), Response::ok(), Response::ok()]).await;
    let endpoint = service.connect_with("acme", json!({"url": receiver.url(), "events": ["*"], "batch": {}})).await;
    service.call_endpoint(&endpoint, "POST", "/disable", Value::Null).await;
    for id in ids {
        service.publisher.event("message.sent", "acme", id, payload(id).as_bytes()).await;
    }
    service.until_endpoint(&endpoint, "all events wait", |shown| shown["backlog"]["events"] == ids.len()).await;
    service.call_endpoint(&endpoint, "POST", "/enable", Value::Null).await;
    service.until_idle(&endpoint).await;
    service.call_endpoint(&endpoint, "POST", "/test", json!({"event_type": "message.sent"})).await;
    (receiver.requests().iter().map(|request| SignedRequest::of(request)).collect(), endpoint.secret)
}

/// An example receiver: a program and its arguments.
struct Example {
    program: PathBuf,
    arguments: Vec<String>,
}

async fn examples(directory: &Path) -> Vec<Example> {
    let of = |program: PathBuf, arguments: &[&str]| {
        let arguments = arguments.iter().map(ToString::to_string).collect();
        Example { program, arguments }
    };
    vec![
        of(python().await, &[&example("receiver.py")]),
        of("node".into(), &[&example("receiver.js")]),
        of(build_rust_example("receiver"), &[]),
        of("php".into(), &["-S", "127.0.0.1:PORT", &example("receiver.php")]),
        of(build_go(&example("receiver.go"), directory.join("receiver")), &[]),
    ]
}

/// A running example receiver.
struct RunningReceiver {
    server: Guarded,
    port: Port,
    _directory: TempDir,
    http: reqwest::Client,
}

impl RunningReceiver {
    async fn start(example: &Example, secret: &str, scheme: &str) -> Self {
        let directory = tempfile::Builder::new().prefix("recadero-example-").tempdir().unwrap();
        let port = Port::take();
        let number = port.number().to_string();
        let mut command: Command = guard::command(directory.path(), &example.program);
        command.args(example.arguments.iter().map(|argument| argument.replace("PORT", &number)));
        command.envs([("PORT", number.as_str()), ("WEBHOOK_SECRET", secret), ("WEBHOOK_SCHEME", scheme)]);
        command.env("WEBHOOK_INBOX", directory.path().join("inbox"));
        let name = example.program.file_name().unwrap().to_string_lossy().into_owned();
        let mut server = Guarded::start(&name, command, &directory.path().join("log"));
        let address = ("127.0.0.1", port.number());
        server.ready(STARTUP_TIMEOUT, async |_| tokio::net::TcpStream::connect(address).await.is_ok()).await;
        recadero_sender::install_crypto();
        Self { server, port, _directory: directory, http: reqwest::Client::builder().no_proxy().build().unwrap() }
    }

    async fn expect_status(&self, status: u16, what: &str, signed: &SignedRequest) {
        let url = format!("http://127.0.0.1:{}/hooks", self.port.number());
        let mut request = self.http.post(url).body(signed.body.clone());
        for (name, value) in &signed.headers {
            request = request.header(name, value);
        }
        let response = request.send().await.unwrap_or_else(|error| panic!("{what}: {error:?}\n{}", self.server.tail()));
        assert_eq!(response.status(), status, "{what}\n{}", self.server.tail());
    }

    /// Waits until the receiver has handled the event, and checks that it did so only once.
    async fn assert_handled_once(&self, request: &SignedRequest) {
        let line = format!("handled {} {}", request.id, request.body.len());
        until(&line, TIMEOUT, async || self.server.log().contains(&line)).await;
        let log = self.server.log();
        assert_eq!(log.matches("handled ").count(), 1, "{log}");
    }

    /// The id, the length and the workspace of each handled event, once the one with this id is handled.
    async fn handled_before(&self, last_id: &str) -> Vec<String> {
        let last = format!("handled {last_id} ");
        until(&last, TIMEOUT, async || self.server.log().contains(&last)).await;
        let log = self.server.log();
        let lines = log.lines().take_while(|line| !line.contains(&last));
        lines.filter_map(|line| Some(line.split_once("handled ")?.1.trim_end().to_owned())).collect()
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn every_example_receiver_accepts_only_valid_signatures_and_handles_an_event_once() {
    let directory = tempfile::tempdir().unwrap();
    // Building the examples can take long, and signatures are valid for five minutes.
    let examples = examples(directory.path()).await;
    let (original, secret) = signed_request().await;
    let forged = format!("v1,{}", "A".repeat(43) + "=");
    let signature = original.header("webhook-signature").to_owned();
    let later = (original.header("webhook-timestamp").parse::<u64>().unwrap() + 1).to_string();
    let cases = [
        (200, "unchanged", original.clone()),
        (200, "repeated", original.clone()),
        (200, "signed a minute ago", original.signed_at(&secret, -60)),
        (
            200,
            "two signatures, the second one valid",
            original.with_header("webhook-signature", &format!("{forged} {signature}")),
        ),
        (
            200,
            "two signatures, the first one valid",
            original.with_header("webhook-signature", &format!("{signature} {forged}")),
        ),
        (401, "another body", original.with_body(b"{}")),
        (401, "one additional byte", original.with_body(&[&original.body[..], b" "].concat())),
        (401, "another id", original.with_header("webhook-id", "greeting-2")),
        (401, "another time", original.with_header("webhook-timestamp", &later)),
        (401, "invalid time", original.with_header("webhook-timestamp", "now")),
        (401, "signed too long ago", original.signed_at(&secret, -400)),
        (401, "signed too far in the future", original.signed_at(&secret, 900)),
        (401, "a wrong signature", original.with_header("webhook-signature", &forged)),
        (401, "half a signature", original.with_header("webhook-signature", &signature[..20])),
        (401, "another version", original.with_header("webhook-signature", &signature.replace("v1,", "v2,"))),
        (401, "no signature", original.with_header("webhook-signature", "")),
    ];
    for example in examples {
        let receiver = RunningReceiver::start(&example, &secret, "standard").await;
        for (status, what, request) in &cases {
            receiver.expect_status(*status, what, request).await;
        }
        receiver.assert_handled_once(&original).await;
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn every_example_receiver_accepts_two_secrets_during_a_rotation() {
    let directory = tempfile::tempdir().unwrap();
    let examples = examples(directory.path()).await;
    let (original, previous) = signed_request().await;
    let new = Secret::from_random([7; 24]).expose().to_owned();
    let body = |secret: &str| Secret::parse(secret).unwrap().sign_body(&original.body).as_str().to_owned();
    // A trailing comma, or an owner alone, must not add an empty secret, which anyone could sign with.
    let empty = hmac(b"", &original.body);
    let with_owner = format!("acme {new},acme {previous},acme ");
    for example in examples {
        for secrets in [format!("{new},{previous}"), format!("{previous},{new},"), with_owner.clone()] {
            let receiver = RunningReceiver::start(&example, &secrets, "standard").await;
            receiver.expect_status(200, "signed with the previous secret", &original.signed_at(&previous, 0)).await;
            receiver.expect_status(200, "signed with the new secret", &original.signed_at(&new, 0)).await;
            receiver.expect_status(401, "signed with another secret", &original.signed_at("whsec_AAAA", 0)).await;
            let receiver = RunningReceiver::start(&example, &secrets, "body").await;
            let with_signature = |signature: &str| original.with_header("X-Webhook-Signature", signature);
            receiver.expect_status(200, "signed with the previous secret", &with_signature(&body(&previous))).await;
            receiver.expect_status(200, "signed with the new secret", &with_signature(&body(&new))).await;
            receiver.expect_status(401, "signed with another secret", &with_signature(&body("whsec_AAAA"))).await;
            receiver.expect_status(401, "signed with an empty secret", &with_signature(&empty)).await;
        }
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn every_example_receiver_can_verify_the_signature_of_the_body() {
    let (original, secret) = signed_request().await;
    // The test vector in the contract.
    let vector = SignedRequest {
        id: "vector".to_owned(),
        headers: vec![
            ("webhook-id".to_owned(), "vector".to_owned()),
            ("X-Webhook-Signature".to_owned(), "UtAE5LaeNjrL33PUEQfh69YKw7UhrrkOL9tQN0+xIrI=".to_owned()),
        ],
        body: br#"{"event":"message","data":"test"}"#.to_vec(),
    };
    let directory = tempfile::tempdir().unwrap();
    for example in examples(directory.path()).await {
        for (secret, signed) in [(secret.as_str(), &original), ("secret", &vector)] {
            let receiver = RunningReceiver::start(&example, secret, "body").await;
            let forged = format!("{}=", "A".repeat(43));
            receiver.expect_status(200, "unchanged", signed).await;
            receiver.expect_status(200, "repeated", signed).await;
            receiver.expect_status(401, "another body", &signed.with_body(b"{}")).await;
            receiver.expect_status(401, "a wrong signature", &signed.with_header("X-Webhook-Signature", &forged)).await;
            receiver
                .expect_status(401, "half a signature", &signed.with_header("X-Webhook-Signature", &forged[..20]))
                .await;
            receiver.expect_status(401, "no signature", &signed.with_header("X-Webhook-Signature", "")).await;
            receiver.assert_handled_once(signed).await;
        }
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn every_example_receiver_handles_the_members_of_batches_once_and_in_order() {
    let directory = tempfile::tempdir().unwrap();
    let examples = examples(directory.path()).await;
    let ids = ["d", "c.1", "20", "apple"];
    let (requests, secret) = overlapping_batches(&ids).await;
    let [whole, first_half, second_half, test] = &requests[..] else { panic!("{} requests", requests.len()) };
    assert_eq!([whole, first_half, second_half, test].map(|it| it.header("x-webhook-batch")), ["4", "2", "2", "1"]);
    assert!(whole.id != first_half.id && whole.id != second_half.id);
    let single = whole.with_header("x-webhook-batch", "").with_header("webhook-id", "d");
    let single = SignedRequest { id: "d".to_owned(), body: payload("d").into(), ..single }.signed_at(&secret, 0);
    let cases = [
        (401, "other members than were signed", first_half.with_body(&second_half.body)),
        (400, "a single event with the header of a batch", single.with_header("x-webhook-batch", "1")),
        (200, "new members", first_half.clone()),
        (200, "repeated and new members", whole.clone()),
        (200, "only repeated members", second_half.clone()),
        (200, "a member repeated as a single event", single),
        (200, "a test event", test.clone()),
    ];
    for example in examples {
        let receiver = RunningReceiver::start(&example, &secret, "standard").await;
        for (status, what, request) in &cases {
            receiver.expect_status(*status, what, request).await;
        }
        let test_body: Value = serde_json::from_slice(&test.body).unwrap();
        let handled = receiver.handled_before(test_body["events"][0]["id"].as_str().unwrap()).await;
        assert_eq!(handled, ids.map(|id| format!("{id} {} acme", payload(id).len())), "{:?}", example.program);
    }
}

/// The requests of a real service for the events 101, 102 and 103 of a workspace, and their secret.
async fn three_requests(service: &Service, workspace: &str) -> (Vec<SignedRequest>, String) {
    let receiver = Receiver::ok().await;
    let endpoint = service.connect(workspace, &receiver.url()).await;
    for id in ["101", "102", "103"] {
        service.publisher.event("message.sent", workspace, id, b"{}").await;
    }
    let requests = receiver.wait_for(3, TIMEOUT).await;
    (requests.iter().map(|request| SignedRequest::of(request)).collect(), endpoint.secret)
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn every_example_receiver_recognises_a_repeat_by_workspace_and_id() {
    const WORKSPACE: &str = "x-webhook-workspace";
    let directory = tempfile::tempdir().unwrap();
    let examples = examples(directory.path()).await;
    let service = Service::start(&[]).await;
    let other = "ana+shop:1@globex.example";
    let (of_acme, secret) = three_requests(&service, "acme").await;
    let (of_other, other_secret) = three_requests(&service, other).await;
    let sent = [of_acme.clone(), of_other].concat();
    let with_one_secret: Vec<_> = sent.iter().map(|request| request.signed_at(&secret, 0)).collect();
    let without_header: Vec<_> = sent.iter().map(|request| request.with_header(WORKSPACE, "")).collect();
    let last = SignedRequest { id: "last".to_owned(), ..of_acme[0].with_header("webhook-id", "last") };
    let last = last.signed_at(&secret, 0);

    let with_owners = format!("acme {secret},{other} {other_secret}");
    let both = ["acme", other];
    let cases = [
        ("a secret each", with_owners.clone(), &sent[..], &both[..]),
        ("a secret each, and no header", with_owners.clone(), &without_header, &both),
        ("secrets without owners", format!("{secret},{other_secret}"), &sent, &both),
        ("a shared secret", secret.clone(), &with_one_secret, &both),
        ("a shared secret with owners", format!("acme {secret},{other} {secret}"), &with_one_secret, &both),
        ("one secret, and no header", secret.clone(), &without_header[..3], &[""]),
    ];
    let length = sent[0].body.len();
    for example in examples {
        for (what, secrets, requests, workspaces) in &cases {
            let receiver = RunningReceiver::start(&example, secrets, "standard").await;
            for request in requests.iter().chain(*requests).chain([&last]) {
                receiver.expect_status(200, what, request).await;
            }
            let line = |workspace: &str, id: u32| format!("{id} {length} {workspace}").trim_end().to_owned();
            let expected: Vec<_> = workspaces.iter().flat_map(|it| [101, 102, 103].map(|id| line(it, id))).collect();
            assert_eq!(receiver.handled_before("last").await, expected, "{:?}: {what}", example.program);
        }

        // The header is not signed, so changing it must not make an event new, or another workspace's.
        let receiver = RunningReceiver::start(&example, &with_owners, "standard").await;
        let first = &sent[0];
        receiver.expect_status(200, "unchanged", first).await;
        receiver.expect_status(401, "another workspace", &first.with_header(WORKSPACE, other)).await;
        receiver.expect_status(401, "an unknown workspace", &first.with_header(WORKSPACE, "initech")).await;
        receiver.expect_status(200, "repeated without the header", &first.with_header(WORKSPACE, "")).await;
        receiver.expect_status(200, "the last event", &last).await;
        assert_eq!(receiver.handled_before("last").await, [format!("101 {length} acme")], "{:?}", example.program);
    }
}

/// The complete receivers that the console shows next to a new secret, for one of the signature headers.
async fn console_snippets(scheme: &str, directory: &Path) -> Vec<Example> {
    let path = |extension: &str| {
        let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/crates/console/templates/console/snippets");
        format!("{folder}/{scheme}.{extension}")
    };
    vec![
        Example { program: python().await, arguments: vec![path("py")] },
        Example { program: "node".into(), arguments: vec![path("js")] },
        Example { program: "php".into(), arguments: vec!["-S".to_owned(), "127.0.0.1:PORT".to_owned(), path("php")] },
        Example { program: build_go(&path("go"), directory.join(scheme)), arguments: Vec::new() },
    ]
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn every_receiver_that_the_console_shows_accepts_only_valid_signatures() {
    let directory = tempfile::tempdir().unwrap();
    let standard = console_snippets("standard", directory.path()).await;
    let body = console_snippets("body", directory.path()).await;
    let (original, secret) = signed_request().await;
    let signature = original.header("webhook-signature").to_owned();
    let forged = format!("v1,{}=", "A".repeat(43));
    for example in standard {
        let receiver = RunningReceiver::start(&example, &secret, "").await;
        let rotated = original.with_header("webhook-signature", &format!("{forged} {signature}"));
        receiver.expect_status(200, "unchanged", &original).await;
        receiver.expect_status(200, "two signatures during a rotation", &rotated).await;
        receiver.expect_status(401, "another body", &original.with_body(b"{}")).await;
        receiver.expect_status(401, "signed too long ago", &original.signed_at(&secret, -400)).await;
        receiver.expect_status(401, "invalid time", &original.with_header("webhook-timestamp", "now")).await;
        receiver.expect_status(401, "forged", &original.with_header("webhook-signature", &forged)).await;
        receiver.expect_status(401, "no signature", &original.with_header("webhook-signature", "")).await;
    }
    for example in body {
        let receiver = RunningReceiver::start(&example, &secret, "").await;
        receiver.expect_status(200, "unchanged", &original).await;
        receiver.expect_status(401, "another body", &original.with_body(b"{}")).await;
        receiver.expect_status(401, "forged", &original.with_header("X-Webhook-Signature", &forged[3..])).await;
        receiver.expect_status(401, "no signature", &original.with_header("X-Webhook-Signature", "")).await;
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn every_receiver_confirms_its_url_once_it_has_the_secret() {
    let service = Service::start(&[("RECADERO_VERIFY_URLS", "true")]).await;
    let directory = tempfile::tempdir().unwrap();
    let mut receivers: Vec<_> = examples(directory.path()).await.into_iter().map(|it| (it, "standard")).collect();
    for scheme in ["standard", "body"] {
        receivers.extend(console_snippets(scheme, directory.path()).await.into_iter().map(|it| (it, scheme)));
    }
    for (example, scheme) in receivers {
        let endpoint = service.connect("acme", "http://127.0.0.1:1/").await;
        assert_eq!(service.get_endpoint(&endpoint).await["disabled"]["reason"], "unverified");
        let receiver = RunningReceiver::start(&example, &endpoint.secret, scheme).await;
        let url = format!("http://127.0.0.1:{}/hooks", receiver.port.number());
        service.call_endpoint(&endpoint, "PATCH", "", json!({"url": url})).await;
        let (status, enabled) = service.process.api("POST", &format!("{}/enable", endpoint.path()), None).await;
        let log = receiver.server.tail();
        assert_eq!((status, &enabled["status"]), (200, &json!("enabled")), "{:?}: {enabled}\n{log}", example.program);
    }
}
