//! `recadero listen` in front of another receiver.

mod following;

use recadero_core::process::clock::Clock;
use recadero_core::webhook::sign::Secret;
use serde_json::{Value, json};

use crate::rig::ports::Port;
use crate::rig::recadero::{Process, run};
use crate::rig::receiver::{Receiver, Response};
use crate::rig::until;
use crate::service::{Service, TIMEOUT};

const SECRET: &str = "whsec_C2FVsBQIhrscChlQIMV+b5sSYspob7oD";
const BODY: &str = r#"{"event_type":"message.sent","event_id":"e1"}"#;

/// A listener on its own port.
struct Listener {
    process: Process,
    port: Port,
}

impl Listener {
    async fn start(options: &[&str]) -> Self {
        Self::with_variables(options, &[]).await
    }

    async fn with_variables(options: &[&str], variables: &[(&str, &str)]) -> Self {
        let port = Port::take();
        let addr = format!("127.0.0.1:{}", port.number());
        let process = Process::start(&[&["listen", "--addr", &addr], options].concat(), variables);
        until("the command listens", TIMEOUT, async || process.log().contains("listening on")).await;
        Self { process, port }
    }

    fn url(&self) -> String {
        format!("http://127.0.0.1:{}/", self.port.number())
    }

    /// Sends a body with the signatures of `signed`. Returns the status and the body of the response.
    async fn post(&self, body: &str, signed: &str) -> (u16, String) {
        let _ = recadero_core::security::tls::provider().install_default();
        let (secret, at) = (Secret::parse(SECRET).unwrap(), Clock::system().unix().as_secs().to_string());
        let signature = secret.sign_standard("e1", &at, signed.as_bytes()).unwrap();
        let request = reqwest::Client::new()
            .post(self.url())
            .header("webhook-id", "e1")
            .header("webhook-timestamp", at)
            .header("webhook-signature", format!("v1,{}", signature.as_str()))
            .header("X-Webhook-Signature", secret.sign_body(signed.as_bytes()).as_str())
            .header("X-Webhook-Event", "message.sent")
            .header("X-Webhook-Attempt", "1");
        let response = request.body(body.to_owned()).send().await.unwrap();
        (response.status().as_u16(), response.text().await.unwrap())
    }

    async fn until_printed(&self, text: &str) -> String {
        until(text, TIMEOUT, async || self.process.log().contains(text)).await;
        self.process.log()
    }
}

#[tokio::test]
async fn verified_requests_are_forwarded_and_the_answer_is_returned() {
    let mut receiver = Receiver::start(|_| Response::status(503).header("x-own", "1").body("busy")).await;
    let listener = Listener::start(&["--secret", SECRET, "--forward", &format!("{}/hooks?a=1", receiver.url())]).await;
    assert_eq!(listener.post(BODY, BODY).await, (503, "busy".to_owned()));
    assert_eq!(listener.post(&format!("{BODY}\n"), BODY).await, (401, String::new()));
    {
        let requests = receiver.requests();
        let [request] = &requests[..] else { panic!("{requests:?}") };
        assert_eq!((request.method.as_str(), request.path.as_str(), request.text()), ("POST", "/hooks?a=1", BODY));
        assert_eq!((request.header("webhook-id"), request.header("x-webhook-attempt")), (Some("e1"), Some("1")));
        assert_eq!(request.header("host"), Some(&receiver.url()["http://".len()..]));
    }
    let log = listener.until_printed("answered 401").await;
    assert!(log.contains("webhook-signature ok  answered 503"), "{log}");
    assert!(log.contains("  both: whitespace was added or removed"), "{log}");

    receiver.stop();
    assert_eq!(listener.post(BODY, BODY).await.0, 502);
    let expected = format!("answered 502: cannot reach 127.0.0.1:{}: ", receiver.port());
    listener.until_printed(&expected).await;
}

#[tokio::test]
async fn requests_that_do_not_verify_are_rejected_only_on_request() {
    let changed = BODY.replace("e1", "e2");
    let lenient = Listener::start(&["--secret", SECRET]).await;
    assert_eq!(lenient.post(&changed, BODY).await.0, 200);
    let strict = Listener::start(&["--secret", SECRET, "--reject-invalid"]).await;
    assert_eq!((strict.post(BODY, BODY).await.0, strict.post(&changed, BODY).await.0), (200, 401));
}

#[tokio::test]
async fn a_challenge_is_answered_if_its_signature_is_valid() {
    let challenge = r#"{"event_type":"endpoint.verification","event_id":"e1","challenge":"c0ffee"}"#;
    let listener = Listener::start(&["--secret", SECRET, "--reject-invalid"]).await;
    assert_eq!(listener.post(challenge, challenge).await, (200, "c0ffee".to_owned()));
    assert_eq!(listener.post(challenge, BODY).await, (401, String::new()));
}

#[tokio::test]
async fn each_request_is_a_line_of_json() {
    let listener = Listener::start(&["--secret", SECRET, "--json"]).await;
    listener.post(BODY, BODY).await;
    let spaced = BODY.replace(':', ": ").replace(',', ", ");
    listener.post(&spaced, BODY).await;
    let log = listener.until_printed("reserialized").await;
    let lines: Vec<Value> = log.lines().filter_map(|line| serde_json::from_str(line).ok()).collect();
    let [valid, invalid] = &lines[..] else { panic!("{log}") };
    assert_eq!((&valid["event_id"], &valid["attempt"]), (&json!("e1"), &json!(1)));
    assert_eq!(valid["body"], serde_json::from_str::<Value>(BODY).unwrap());
    assert_eq!(valid["signatures"]["webhook_signature"]["valid"], true);
    let verdict = &invalid["signatures"]["x_webhook_signature"];
    assert_eq!((&verdict["valid"], &verdict["mistake"]), (&json!(false), &json!("reserialized")));
    assert!(verdict["detail"].as_str().unwrap().contains("json.dumps(json.loads(body))"), "{verdict}");
}

#[tokio::test]
async fn a_text_that_cannot_be_a_secret_is_refused() {
    let (status, printed) = run(&["listen", "--secret", "whsec_sw0rdfish!"], &[]).await;
    assert!(status == 2 && printed.starts_with("recadero: --secret: "), "{printed}");
    assert!(printed.contains("`whsec_`") && !printed.contains("sw0rdfish"), "{printed}");
    assert_eq!(run(&["listen", "--reject-invalid"], &[]).await.0, 2, "there is nothing to verify");
}

#[tokio::test]
async fn a_secret_without_the_prefix_verifies_the_contracts_test_vector() {
    let _ = recadero_core::security::tls::provider().install_default();
    let listener = Listener::start(&["--secret", "secret", "--reject-invalid"]).await;
    listener.until_printed("verifies only X-Webhook-Signature").await;
    for (body, status) in [(r#"{"event":"message","data":"test"}"#, 200), (BODY, 401)] {
        let request = reqwest::Client::new()
            .post(format!("http://127.0.0.1:{}/", listener.port.number()))
            .header("X-Webhook-Signature", "UtAE5LaeNjrL33PUEQfh69YKw7UhrrkOL9tQN0+xIrI=");
        assert_eq!(request.body(body).send().await.unwrap().status().as_u16(), status, "{body}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_batch_is_verified_and_forwarded_as_a_whole_and_printed_by_member() {
    let service = Service::start(&[("RECADERO_GENTLE_ENABLE", "false")]).await;
    let receiver = Receiver::with_responses(vec![Response::status(422), Response::ok(), Response::ok()]).await;
    let text = Listener::start(&["--secret", SECRET, "--forward", &receiver.url()]).await;
    let lines = Listener::start(&["--secret", SECRET, "--forward", &text.url(), "--json"]).await;
    let fields = json!({"url": lines.url(), "events": ["*"], "batch": {}, "secret": SECRET, "status": "disabled"});
    let endpoint = service.connect_with("acme", fields).await;
    service.publisher.event("message.sent", "acme", "e1", b"{}").await;
    service.publisher.event("comment.created", "acme", "e2", b"{}").await;
    service.until_endpoint(&endpoint, "both events wait", |shown| shown["backlog"]["events"] == 2).await;
    service.call_endpoint(&endpoint, "POST", "/enable", Value::Null).await;
    service.until_idle(&endpoint).await;

    let requests = receiver.requests();
    let ids: Vec<_> = requests.iter().map(|request| request.header("webhook-id").unwrap()).collect();
    let heading = "batch of 2  attempt 1  X-Webhook-Signature ok, webhook-signature ok  answered 422";
    let members = format!("  e1  message.sent  sequence 1\n  {BODY}\n  e2  comment.created  sequence 2\n");
    text.until_printed(&format!("{}  {heading}\n{members}", ids[0])).await;

    let log = lines.until_printed(ids[2]).await;
    let lines = log.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
    let summary =
        |it: Value| json!([it["batch"], it["event_id"], it["event_type"], it["sequence"], it["body"]["event_id"]]);
    let expected = json!([
        [ids[0], "e1", "message.sent", 1, "e1"],
        [ids[0], "e2", "comment.created", 2, "e2"],
        [ids[1], "e1", "message.sent", 1, "e1"],
        [ids[2], "e2", "comment.created", 2, "e2"],
    ]);
    assert_eq!(lines.map(summary).collect::<Value>(), expected);
}

#[tokio::test]
async fn only_valid_batches_are_printed_by_member_and_without_control_characters() {
    let listener = Listener::start(&[]).await;
    let batch = r#"{"events":[{"id":"a\u001b","type":"t\n","sequence":null,"payload":[1.0]}]}"#;
    listener.post(batch, batch).await;
    listener.until_printed(batch).await;
    let empty = r#"{"events":[]}"#;
    for (body, printed) in [(batch, "  a\u{fffd}  t\u{fffd}\n  [1.0]\n"), (empty, empty), ("no JSON", "no JSON")] {
        reqwest::Client::new().post(listener.url()).header("X-Webhook-Batch", "1").body(body).send().await.unwrap();
        listener.until_printed(printed).await;
    }
}

#[tokio::test]
async fn sigterm_ends_the_listener_cleanly() {
    let mut process = Process::start(&["listen", "--addr", "127.0.0.1:0"], &[]);
    until("it listens", TIMEOUT, async || process.log().contains("listening on")).await;
    assert_eq!(process.term(TIMEOUT).await, 0);
}

#[tokio::test]
async fn no_color_turns_colours_off() {
    for (no_color, has_colours) in [("", true), ("1", false)] {
        // As on a terminal.
        let listener = Listener::with_variables(&[], &[("CLICOLOR_FORCE", "1"), ("NO_COLOR", no_color)]).await;
        listener.post(BODY, BODY).await;
        assert_eq!(listener.until_printed("message.sent").await.contains('\x1b'), has_colours);
    }
}
