//! Other people's servers and libraries, as they are: publishers, token servers and receivers.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::rig::ca::Ca;
use crate::rig::guard::{self, Guarded};
use crate::rig::ports::Port;
use crate::rig::python::python;
use crate::rig::receiver::{Receiver, Response};
use crate::rig::{STARTUP_TIMEOUT, node, until};
use crate::service::{Endpoint, Service, TIMEOUT};

const TESTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests");

/// A program that runs until this is dropped.
struct Server(Guarded, TempDir);

impl Server {
    /// Starts a program, and returns the first line of its output that contains `ready`.
    async fn start(program: impl AsRef<Path>, arguments: &[&str], ready: &str) -> (Self, String) {
        let directory = tempfile::tempdir().unwrap();
        // These programs end with their input.
        let mut command = guard::command(directory.path(), "bash");
        command
            .args(["-c", r#"exec "$@" < <(exec tail --pid=$$ -f /dev/null)"#, "bash"])
            .arg(program.as_ref())
            .args(arguments);
        let mut server = Guarded::start("server", command, &directory.path().join("log"));
        server.ready(STARTUP_TIMEOUT, async |log| log.contains(ready)).await;
        let log = std::fs::read_to_string(directory.path().join("log")).unwrap();
        (Self(server, directory), log.lines().find(|line| line.contains(ready)).unwrap().to_owned())
    }
}

async fn test_event(service: &Service, endpoint: &Endpoint) -> Value {
    service.call_endpoint(endpoint, "POST", "/test", json!({"event_type": "message.sent"})).await
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn publishers_with_the_defaults_of_their_libraries_are_understood() {
    let service = Service::start(&[]).await;
    let receiver = Receiver::ok().await;
    service.connect("acme", &receiver.url()).await;
    service.connect("9007199254740991", &receiver.url()).await;
    let mut in_python = Command::new(python().await);
    in_python.arg(format!("{TESTS}/it/receiving/other_programs/publishers.py"));
    let with_amqplib = r#"(async () => {
        const connection = await require("amqplib").connect(process.argv[1]);
        const channel = await connection.createConfirmChannel();
        for (const [event_id, workspace_id] of [["buffer", Buffer.from("acme")], ["number", 2 ** 53 - 1]])
            channel.publish("recadero.events", "message.sent", Buffer.from(JSON.stringify({event_id})), {headers: {workspace_id}});
        await channel.waitForConfirms();
        await connection.close();
    })()"#;
    let mut in_node = Command::new("node");
    in_node.args(["-e", with_amqplib]).env("NODE_PATH", node::packages());
    for mut command in [in_python, in_node] {
        command.arg(service.rabbit.url());
        assert!(tokio::task::spawn_blocking(move || command.status().unwrap()).await.unwrap().success());
    }
    let requests = receiver.wait_for(5, TIMEOUT).await;
    let mut ids: Vec<_> = requests.iter().map(|request| request.header("webhook-id").unwrap()).collect();
    ids.sort_unstable();
    assert_eq!(ids, ["aio-pika", "buffer", "kombu", "number", "pika"]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_token_server_gets_a_resource_and_the_credentials_in_the_body() {
    let script = format!("{TESTS}/send/authorization_server.mjs");
    let (_server, token_url) = Server::start("node", &[&script, &node::packages()], "/token").await;
    let (service, receiver) = tokio::join!(Service::start(&[]), Receiver::ok());
    let client = json!({"type": "oauth2", "token_url": token_url, "client_id": "urn:acme:hooks"});
    let with = |fields: Value| {
        let fields = client.as_object().unwrap().iter().chain(fields.as_object().unwrap());
        Value::Object(fields.map(|(name, value)| (name.clone(), value.clone())).collect())
    };
    let auth = with(json!({"client_secret": "s3cret /+", "client_auth": "post"}));
    let endpoint = service.connect_with("acme", json!({"url": receiver.url(), "events": ["*"], "auth": auth})).await;
    assert_eq!(test_event(&service, &endpoint).await["detail"], "token server: HTTP 400, invalid_target");
    let params = json!({"resource": "https://api.acme.example/"});
    let change = async |fields| service.call_endpoint(&endpoint, "PATCH", "", json!({"auth": with(fields)})).await;
    change(json!({"params": params})).await;
    // As a program would that does not know the two fields.
    let shown = change(json!({"client_secret": "s3cret /+"})).await;
    assert_eq!(shown["auth"], with(json!({"params": params, "client_auth": "post"})));
    assert_eq!(test_event(&service, &endpoint).await["outcome"], "delivered");
    assert!(receiver.requests()[0].header("authorization").unwrap().starts_with("Bearer "));
    change(json!({"client_auth": null})).await;
    assert_eq!(test_event(&service, &endpoint).await["detail"], "token server: HTTP 401, invalid_client");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_token_is_used_whatever_its_type_is_called() {
    let (service, receiver, token_server) = tokio::join!(Service::start(&[]), Receiver::ok(), Receiver::ok());
    let auth = json!({"type": "oauth2", "token_url": token_server.url(), "client_id": "a", "client_secret": "b"});
    let endpoint = service.connect_with("acme", json!({"url": receiver.url(), "events": ["*"], "auth": auth})).await;
    for fields in [r#","token_type":"Bearer","error":null"#, r#","token_type":"BearerToken""#, ""] {
        token_server.respond_with(move |_| Response::ok().body(format!(r#"{{"access_token":"t"{fields}}}"#)));
        assert_eq!(test_event(&service, &endpoint).await["outcome"], "delivered", "{fields}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_odd_header_hides_neither_the_others_nor_the_body() {
    let (service, receiver) = tokio::join!(Service::start(&[]), Receiver::ok());
    let endpoint = service.connect("acme", &receiver.url()).await;
    for odd in ["X-Policy: a;\r\n b", "Set-Cookie: a=\x01", "X-Policy : a", "no colon"] {
        let response = format!("HTTP/1.1 429 No\r\n{odd}\r\nRetry-After: 7\r\nContent-Length: 4\r\n\r\nslow");
        receiver.respond_with(move |_| Response::raw(response.clone()));
        let row = test_event(&service, &endpoint).await;
        assert_eq!(row["response_excerpt"], "slow", "{odd:?}");
        assert!(row["response_headers"].as_str().unwrap().contains("retry-after: 7"), "{row}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_new_url_and_retry_now_end_a_pause_that_the_receiver_has_asked_for() {
    let service = Service::start(&[("RECADERO_RETRY_DELAYS", "10m")]).await;
    for workspace in ["url", "retry"] {
        let busy = Response::status(503).header("Retry-After", "900");
        let receiver = Receiver::with_responses(vec![busy, Response::ok()]).await;
        let endpoint = service.connect(workspace, &receiver.url()).await;
        service.publisher.event("message.sent", workspace, "1", b"{}").await;
        service.until_endpoint(&endpoint, "it is failing", |shown| shown["health"]["state"] == "failing").await;
        match workspace {
            "url" => {
                service.call_endpoint(&endpoint, "PATCH", "", json!({"url": format!("{}/new", receiver.url())})).await
            }
            _ => service.call_endpoint(&endpoint, "POST", "/events/1/retry", Value::Null).await,
        };
        service.until_idle(&endpoint).await;
        assert_eq!(receiver.requests()[1].header("x-webhook-attempt"), Some("2"));
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_new_url_ends_the_pause_of_every_lane_that_was_told_to_wait() {
    let service = Service::start(&[("RECADERO_RETRY_DELAYS", "10m")]).await;
    let busy = Response::status(503).header("Retry-After", "900").after(Duration::from_secs(2));
    let (old, new) = tokio::join!(Receiver::with_responses(vec![busy]), Receiver::ok());
    let endpoint = service.connect_with("acme", json!({"url": old.url(), "events": ["*"], "lanes": 4})).await;
    for contact in 0..20 {
        let body = json!({"contact": {"id": contact}}).to_string();
        service.publisher.event("message.sent", "acme", &contact.to_string(), body.as_bytes()).await;
    }
    until("two lanes have failed", TIMEOUT, async || service.attempts(&endpoint).await.len() >= 2).await;
    until("all have", TIMEOUT, async || service.attempts(&endpoint).await.len() == old.requests().len()).await;
    service.call_endpoint(&endpoint, "PATCH", "", json!({"url": new.url()})).await;
    new.wait_for(20, TIMEOUT).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_receiver_confirms_its_url_with_a_library_of_standard_webhooks() {
    let script = format!("{TESTS}/it/receiving/other_programs/challenged.py");
    let (_server, port) = Server::start(python().await, &[&script], "port ").await;
    let url = format!("http://127.0.0.1:{}/", port.trim_start_matches("port "));
    let service = Service::start(&[("RECADERO_VERIFY_URLS", "true")]).await;
    let endpoint = service.connect_with("acme", json!({"url": url, "events": ["*"], "ed25519": true})).await;
    assert_eq!(service.get_endpoint(&endpoint).await["disabled"]["reason"], "unverified", "it only sends back headers");
    let public_key = service.call_endpoint(&endpoint, "GET", "/public-key", Value::Null).await["public_key"].take();
    for (key, expected) in [
        (vec![("secret", "whsec_b3RoZXI=")], 422),
        (vec![("secret", endpoint.secret.as_str())], 200),
        (vec![("id", endpoint.id.as_str()), ("public_key", public_key.as_str().unwrap())], 200),
        (vec![("id", "ep_other"), ("public_key", public_key.as_str().unwrap())], 422),
    ] {
        let change = json!({"url": url::Url::parse_with_params(&url, &key).unwrap().as_str()});
        let (changed, _) = service.process.api("PATCH", &endpoint.path(), Some(&change)).await;
        let (enabled, response) = service.process.api("POST", &format!("{}/enable", endpoint.path()), None).await;
        assert_eq!(changed.max(enabled), expected, "{key:?}: {response}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_server_with_old_tls_or_a_certificate_for_one_path_is_told_what_to_change() {
    let ca = Ca::new();
    let (files, service) = (ca.issue("127.0.0.1"), Service::start(&[("RECADERO_CA_FILE", &ca.path())]).await);
    let port = Port::take();
    let address = format!("127.0.0.1:{}", port.number());
    let only_cbc =
        ["-tls1_2", "-cipher", "ECDHE-ECDSA-AES128-SHA256", "-cert", files.certificate(), "-key", files.key()];
    let _server =
        Server::start("openssl", &[&["s_server", "-accept", &address], &only_cbc[..]].concat(), "ACCEPT").await;
    let endpoint = service.connect("acme", &format!("https://{address}/")).await;
    let detail = test_event(&service, &endpoint).await["detail"].to_string();
    assert!(detail.contains("TLS 1.2 with ECDHE and AES-GCM") && detail.contains("not in <Location>"), "{detail}");

    let page =
        "<p>You don't have permission to access this resource.Reason: Cannot perform Post-Handshake Authentication.";
    let apache = Receiver::start(move |_| Response::status(403).body(page)).await;
    let endpoint = service.connect("acme", &apache.url()).await;
    service.publisher.event("message.sent", "acme", "1", b"{}").await;
    until("the attempt is logged", TIMEOUT, async || !service.attempts(&endpoint).await.is_empty()).await;
    assert!(service.attempts(&endpoint).await[0]["detail"].to_string().contains("require it for the whole host"));
}
