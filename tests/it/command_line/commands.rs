//! The commands of the binary.

use std::fs;
use std::process::{Command, Stdio};
use std::time::Duration;

use recadero_core::events::event_types::KNOWN_EVENT_TYPES;
use serde_json::{Value, json};
use tokio::io::AsyncWriteExt;

use crate::rig::guard::{self, Guarded};
use crate::rig::ports::Port;
use crate::rig::rabbit::Rabbit;
use crate::rig::recadero::{ADMIN_TOKEN, Process, run};
use crate::rig::receiver::Receiver;
use crate::rig::until;
use crate::service::{Service, TIMEOUT};

const COMMANDS: [&str; 18] = [
    "serve",
    "dev",
    "publish",
    "listen",
    "topology",
    "rejected",
    "health",
    "doctor",
    "workspaces",
    "tokens",
    "endpoints",
    "events",
    "contacts",
    "keys",
    "openapi",
    "asyncapi",
    "completions",
    "man",
];

#[tokio::test]
async fn every_command_has_help_and_refuses_unknown_flags() {
    for command in COMMANDS {
        let (status, help) = run(&[command, "--help"], &[]).await;
        assert_eq!(status, 0, "{help}");
        assert!(help.contains(&format!("Usage: recadero {command}")), "{help}");
        assert_eq!(run(&[command, "--no-such-flag"], &[]).await.0, 2, "{command}");
    }
    let (status, help) = run(&["--help"], &[]).await;
    assert!(status == 0 && COMMANDS.iter().all(|command| help.contains(command)), "{help}");
}

#[tokio::test]
async fn the_version_is_that_of_the_package() {
    let (status, version) = run(&["--version"], &[]).await;
    assert_eq!((status, version.trim()), (0, concat!("recadero ", env!("CARGO_PKG_VERSION"))));
}

#[tokio::test]
async fn usage_errors_and_failures_have_different_exit_statuses() {
    let closed_port = Port::take();
    let url = format!("amqp://u:sw0rdfish@127.0.0.1:{}", closed_port.number());
    let closed_address = format!("127.0.0.1:{}", closed_port.number());
    let closed_url = format!("http://{closed_address}");
    let used_address = Receiver::ok().await;
    let used_address = format!("127.0.0.1:{}", used_address.port());
    let cases: &[(i32, &[&str])] = &[
        (1, &["topology", "--amqp-url", &url]),
        (1, &["topology", "--check", "--amqp-url", &url]),
        (1, &["publish", "--amqp-url", &url]),
        (1, &["publish", "--amqp-url", &url, "--file", "/nonexistent/events.ndjson"]),
        (2, &["publish", "--type", "no.such"]),
        (2, &["publish", "--rate", "0"]),
        (2, &["publish", "--workspace", "a b"]),
        (2, &["publish", "--amqp-url", "http://u:sw0rdfish@h"]),
        (2, &["publish", "--amqp-exchange", "amq.topic"]),
        (2, &["publish", "--api", &closed_url]),
        (1, &["publish", "--api", &closed_url, "--token", "sw0rdfish"]),
        (2, &["topology", "--amqp-queues", "0"]),
        (1, &["listen", "--addr", &used_address]),
        (2, &["listen", "--addr", "nowhere"]),
        (2, &["listen", "--status", "99"]),
        (2, &["listen", "--delay", "soon"]),
        (2, &["dev", "--http-addr", "0.0.0.0:0"]),
        (1, &["rejected", "list", "--amqp-url", &url]),
        (1, &["rejected", "replay", "--amqp-url", &url, "--redis-url", &format!("redis://{closed_address}")]),
        (2, &["rejected", "list", "--limit", "0"]),
        (2, &["rejected"]),
        (1, &["health", "--ops-addr", &closed_address]),
        (2, &["health", "--ops-addr", "nowhere"]),
        (1, &["health", "--live", "--ops-addr", &closed_address]),
        (2, &["endpoints", "export"]),
        (1, &["endpoints", "export", "--api-url", &closed_url, "--api-token", "sw0rdfish"]),
        (1, &["endpoints", "apply", "--api-token", "sw0rdfish", "-f", "/nonexistent/endpoints.yaml"]),
        (2, &["endpoints", "apply", "--api-token", "sw0rdfish"]),
        (2, &["endpoints", "enable", "--api-token", "sw0rdfish", "--workspace", "acme"]),
        (2, &["endpoints", "enable", "--api-token", "sw0rdfish", "ep_1"]),
        (2, &["endpoints", "enable", "--api-token", "sw0rdfish", "--disabled-since", "lately"]),
        (1, &["endpoints", "list", "--api-url", &closed_url, "--api-token", "sw0rdfish"]),
        (2, &["events", "list", "--api-token", "sw0rdfish"]),
        (1, &["events", "list", "--workspace", "acme", "--api-url", &closed_url, "--api-token", "sw0rdfish"]),
        (2, &["listen", "--workspace", "acme"]),
        (1, &["listen", "--workspace", "acme", "--api-url", &closed_url, "--api-token", "sw0rdfish"]),
        (2, &["completions", "cobol"]),
        (2, &["man", "nothing"]),
    ];
    for (expected, arguments) in cases {
        let (status, printed) = run(arguments, &[]).await;
        assert_eq!(status, *expected, "{arguments:?}: {printed}");
        assert!(!printed.is_empty(), "{arguments:?}");
        assert!(!printed.contains("sw0rdfish"), "the output contains a secret: {printed}");
        assert!(
            *expected == 2 || printed.lines().filter(|line| line.starts_with("recadero: ")).count() == 1,
            "{printed}"
        );
    }
}

#[tokio::test]
async fn the_error_for_a_missing_token_names_its_variable() {
    let api = Receiver::ok().await;
    for command in [&["endpoints", "list"][..], &["publish"], &["listen", "--workspace", "acme"]] {
        let (status, printed) = run(&[command, &["--api-url", &api.url()]].concat(), &[]).await;
        assert!(status == 2 && printed.contains("RECADERO_API_TOKEN"), "{command:?}: {printed}");
    }
    assert_eq!(api.count(), 0);
}

#[tokio::test]
async fn publish_names_the_workspace_that_it_chooses() {
    let api = Receiver::ok().await;
    let publish = ["publish", "--type", "message.sent", "--count", "1", "--api-url", &api.url(), "--api-token", "t"];
    let (status, printed) = run(&publish, &[]).await;
    assert!(status == 0 && printed.contains("as the workspace demo") && printed.contains("1 event "), "{printed}");
    let (status, printed) = run(&[&publish[..], &["--workspace", "demo"]].concat(), &[]).await;
    assert!(status == 0 && !printed.contains("workspace"), "{printed}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn topology_declares_the_exchanges_and_queues_and_check_only_compares_them() {
    let rabbit = Rabbit::shared().await;
    let amqp = ("RECADERO_AMQP_URL", rabbit.url());
    for _ in 0..2 {
        let (status, printed) = run(&["topology", "--check"], &[amqp]).await;
        assert_eq!(status, 1, "{printed}");
        assert!(printed.contains("does not exist"), "{printed}");
    }
    for _ in 0..2 {
        let (status, printed) = run(&["topology"], &[amqp]).await;
        assert_eq!(status, 0, "{printed}");
        for part in ["exchange recadero.events", "queue recadero.events.0", "recadero.rejected", "recadero.outcomes"] {
            assert!(printed.contains(part), "{part} in {printed}");
        }
    }
    assert_eq!(run(&["topology", "--check"], &[amqp]).await.0, 0);
    assert_eq!(run(&["rejected", "list"], &[amqp]).await, (0, "no rejected messages\n".to_owned()));
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("url");
    fs::write(&file, format!("{}\n", rabbit.url())).unwrap();
    let from_file = ("RECADERO_AMQP_URL_FILE", file.to_str().unwrap());
    assert_eq!(run(&["topology", "--check"], &[from_file]).await.0, 0);
    assert_eq!(run(&["publish"], &[from_file]).await.0, 0);
    assert_eq!(run(&["topology", "--check"], &[from_file, amqp]).await.0, 2, "both are set");
    let wrong_login = rabbit.url().replace(":guest@", ":mistyped@");
    let (status, printed) = run(&["topology"], &[("RECADERO_AMQP_URL", &wrong_login)]).await;
    assert!(status == 1 && printed.contains("RECADERO_AMQP_PASSWORD"), "{status}: {printed}");
    let (status, printed) = run(&["topology", "--check", "--amqp-queues", "2"], &[amqp]).await;
    assert!(status == 1 && printed.contains("recadero.events.0"), "{status}: {printed}");
}

/// Starts `recadero listen` on this port, and waits until it listens.
async fn listen(port: &Port, options: &[&str]) -> Process {
    let addr = format!("127.0.0.1:{}", port.number());
    let process = Process::start(&[&["listen", "--addr", &addr], options].concat(), &[]);
    until("the command listens", TIMEOUT, async || process.log().contains("listening on")).await;
    process
}

/// The lines about deliveries, without those of the bodies.
fn deliveries(process: &Process) -> Vec<String> {
    process.log().lines().filter(|line| line.contains("  attempt ")).map(str::to_owned).collect()
}

/// Starts a service with `recadero listen` as the receiver of the workspace `demo`.
async fn start_with_listener() -> (Service, Process) {
    let service = Service::start(&[]).await;
    let port = Port::take();
    let endpoint = service.connect("demo", &format!("http://127.0.0.1:{}/", port.number())).await;
    let listener = listen(&port, &["--secret", &endpoint.secret]).await;
    (service, listener)
}

/// Waits until the listener has received this many events, and returns their lines.
async fn until_deliveries(listener: &Process, count: usize) -> Vec<String> {
    until(&format!("{count} events are delivered"), TIMEOUT, async || deliveries(listener).len() == count).await;
    deliveries(listener)
}

/// Runs `recadero publish`, which must succeed, and returns its output.
async fn publish(service: &Service, arguments: &[&str]) -> String {
    let (status, printed) =
        run(&[&["publish"], arguments].concat(), &[("RECADERO_AMQP_URL", service.rabbit.url())]).await;
    assert_eq!(status, 0, "{arguments:?}: {printed}");
    printed
}

/// 50 lines for `publish --file`, with the ids `n<first>` and following.
fn event_lines(first: u32) -> String {
    let line = |n: u32| format!("{{\"event_type\":\"comment.created\",\"event_id\":\"n{n}\"}}\n");
    (first..first + 50).map(line).collect()
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn publish_sends_the_samples_and_listen_prints_them_and_verifies_their_signatures() {
    let (service, mut listener) = start_with_listener().await;
    let printed = publish(&service, &[]).await;
    let event_types: Vec<_> = KNOWN_EVENT_TYPES.iter().map(|known| known.event_type).collect();
    assert!(printed.contains(&format!("{} events published and confirmed", event_types.len())), "{printed}");
    let lines = until_deliveries(&listener, event_types.len()).await;
    for line in &lines {
        assert!(line.ends_with("attempt 1  X-Webhook-Signature ok, webhook-signature ok"), "{line}");
    }
    let count = |name: &str| lines.iter().filter(|line| line.contains(&format!("  {name}  "))).count();
    assert!(event_types.iter().all(|name| count(name) == 1), "{lines:#?}");
    assert!(listener.log().contains("\"event_type\":\"message.sent\""), "the bodies are printed");
    assert_eq!(listener.interrupt(TIMEOUT).await, 0, "Ctrl-C stops the command");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn publish_sends_events_of_one_type_at_a_given_rate() {
    let (service, listener) = start_with_listener().await;
    let start = std::time::Instant::now();
    publish(&service, &["--type", "message.sent", "--count", "20", "--rate", "50"]).await;
    // 20 events at a rate of 50 per second take at least 0.3 seconds.
    assert!(start.elapsed() > Duration::from_millis(300), "{:?}", start.elapsed());
    let lines = until_deliveries(&listener, 20).await;
    assert!(lines.iter().all(|line| line.contains("  message.sent  ")), "{lines:#?}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn publish_sends_the_lines_of_a_file_and_of_stdin_in_order() {
    let (service, listener) = start_with_listener().await;
    let directory = tempfile::Builder::new().prefix("recadero-publish-").tempdir().unwrap();
    let file = directory.path().join("events.ndjson");
    fs::write(&file, event_lines(0)).unwrap();
    publish(&service, &["--file", file.to_str().unwrap(), "--count", "40"]).await;

    fs::write(&file, event_lines(40)).unwrap();
    let guard_directory = tempfile::Builder::new().prefix("recadero-publish-").tempdir().unwrap();
    let mut command = guard::command(guard_directory.path(), "sh");
    command.args(["-c", "exec \"$0\" publish --file - < \"$1\"", env!("CARGO_BIN_EXE_recadero")]).arg(&file);
    command.env("RECADERO_AMQP_URL", service.rabbit.url());
    let mut piped = Guarded::start("publish", command, &guard_directory.path().join("log"));
    assert_eq!(piped.wait(TIMEOUT).await, 0, "{}", piped.log());

    let lines = until_deliveries(&listener, 90).await;
    let ids: Vec<_> = lines.iter().map(|line| line.split(' ').next().unwrap().to_owned()).collect();
    assert_eq!(ids, (0..90).map(|n| format!("n{n}")).collect::<Vec<_>>());
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn publish_fails_at_an_invalid_line_after_sending_those_before_it() {
    let (service, listener) = start_with_listener().await;
    let directory = tempfile::Builder::new().prefix("recadero-publish-").tempdir().unwrap();
    let file = directory.path().join("invalid.ndjson");
    fs::write(&file, "{\"event_type\":\"comment.created\",\"event_id\":\"good\"}\n{\"no\":1}\n").unwrap();
    let amqp = ("RECADERO_AMQP_URL", service.rabbit.url());
    let (status, printed) = run(&["publish", "--file", file.to_str().unwrap()], &[amqp]).await;
    assert!(status == 1 && printed.contains("1 event published and confirmed before the failure"), "{printed}");
    assert!(printed.contains("line 2: event_type is missing"), "{printed}");
    until_deliveries(&listener, 1).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn publish_sends_the_lines_of_stdin_while_it_is_still_open() {
    let (service, listener) = start_with_listener().await;
    let mut command = tokio::process::Command::new(env!("CARGO_BIN_EXE_recadero"));
    command.args(["publish", "--file", "-"]).env("RECADERO_AMQP_URL", service.rabbit.url()).kill_on_drop(true);
    let mut publisher = command.stdin(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
    let mut stdin = publisher.stdin.take().unwrap();
    stdin.write_all(event_lines(0).as_bytes()).await.unwrap();
    until_deliveries(&listener, 50).await;
    // An invalid line ends the command, although stdin is open.
    stdin.write_all(b"{}\n").await.unwrap();
    let exited = tokio::time::timeout(TIMEOUT, publisher.wait()).await.expect("the command exits").unwrap();
    assert_eq!(exited.code(), Some(1));
    drop(stdin);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn publish_sends_events_over_http_in_order_and_names_the_server_if_it_cannot() {
    let (service, listener) = start_with_listener().await;
    let url = service.process.http();
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("events.ndjson");
    fs::write(&file, event_lines(0)).unwrap();
    let publish = async |arguments: &[&str]| run(&[&["publish", "--api"], arguments].concat(), &[]).await;
    let (status, printed) = publish(&[&url, "--token", ADMIN_TOKEN, "--file", file.to_str().unwrap()]).await;
    assert!(status == 0 && printed.contains("50 events published and confirmed"), "{printed}");
    let lines = until_deliveries(&listener, 50).await;
    let ids: Vec<_> = lines.iter().map(|line| line.split(' ').next().unwrap().to_owned()).collect();
    assert_eq!(ids, (0..50).map(|n| format!("n{n}")).collect::<Vec<_>>());

    let (status, printed) = publish(&[&url, "--token", "wrong"]).await;
    assert!(status == 1 && printed.contains("HTTP 401: this token is invalid"), "{printed}");
    let closed = Port::take();
    let (status, printed) = publish(&[&format!("http://127.0.0.1:{}", closed.number()), "--token", "x"]).await;
    let expected = format!("recadero: cannot reach 127.0.0.1:{}: Connection refused", closed.number());
    assert!(status == 1 && printed.contains(&expected), "{printed}");
}

#[tokio::test]
async fn publish_check_names_values_that_change_and_publishes_nothing() {
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("events.ndjson");
    let check = async |text: &str| {
        fs::write(&file, text).unwrap();
        // There is no RabbitMQ at this address.
        let amqp = ("RECADERO_AMQP_URL", "amqp://127.0.0.1:1");
        run(&["publish", "--check", "--file", file.to_str().unwrap()], &[amqp]).await
    };
    let (status, printed) = check(&event_lines(0)).await;
    assert!(status == 0 && printed.starts_with("50 events checked: none changes"), "{printed}");
    let changing = r#"{"event_type":"a.b","event_id":"e1","order":{"id":12345678901234567890,"prices":[1.5,2.0]}}"#;
    let (status, printed) = check(&format!("{}{changing}\n", event_lines(0))).await;
    let expected = [
        "line 51, a.b e1:",
        "  order.id: 12345678901234567890 becomes 12345678901234567000, because it does not fit into a double; \
         publish it as a string",
        "  order.prices[1]: 2.0 becomes 2; publish it as 2, or as a string",
        "recadero: 1 of 51 events would change if a receiver parses the body and writes it again",
    ];
    assert_eq!((status, printed.lines().collect::<Vec<_>>()), (1, expected.to_vec()));
    let (status, printed) = check(r#"{"event_type":"a.b","n":1,"n":2}"#).await;
    assert!(status == 1 && printed.contains("line 1: ") && printed.contains("the same key twice"), "{printed}");
    assert_eq!(run(&["publish", "--check"], &[]).await.0, 0, "all samples are fine");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn listen_reports_wrong_signatures() {
    let service = Service::start(&[]).await;
    let port = Port::take();
    service.connect("demo", &format!("http://127.0.0.1:{}/", port.number())).await;
    let other = service.connect("other", "http://127.0.0.1:1/").await;
    let listener = listen(&port, &["--secret", &other.secret]).await;
    publish(&service, &["--type", "message.sent"]).await;
    let line = &until_deliveries(&listener, 1).await[0];
    assert!(line.contains("X-Webhook-Signature WRONG, webhook-signature WRONG"), "{line}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn listen_can_respond_with_another_status_or_a_delay() {
    let service = Service::start(&[("RECADERO_TIMEOUT", "600ms"), ("RECADERO_RETRY_DELAYS", "1h")]).await;
    let cases =
        [("failing", ["--status", "500"], "status", json!(500)), ("slow", ["--delay", "2s"], "timeout", Value::Null)];
    for (workspace, options, reason, status) in cases {
        let port = Port::take();
        let endpoint = service.connect(workspace, &format!("http://127.0.0.1:{}/", port.number())).await;
        let listener = listen(&port, &options).await;
        publish(&service, &["--workspace", workspace, "--type", "message.sent"]).await;
        service.until_endpoint(&endpoint, "there is an attempt", |shown| !shown["last_attempt"].is_null()).await;
        let last = &service.attempts(&endpoint).await[0];
        assert_eq!((&last["reason"], &last["status"]), (&json!(reason), &status), "{last}");
        let line = &until_deliveries(&listener, 1).await[0];
        assert!(line.ends_with("not verified"), "{line}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn listen_accepts_several_secrets_and_shows_which_one_signed() {
    let service = Service::start(&[]).await;
    let port = Port::take();
    let endpoint = service.connect("demo", &format!("http://127.0.0.1:{}/", port.number())).await;
    let rotated = service.call_endpoint(&endpoint, "POST", "/rotate-secret", Value::Null).await;
    let listening =
        listen(&port, &["--secret", rotated["secret"].as_str().unwrap(), "--secret", &endpoint.secret]).await;
    service.publisher.event("message.sent", "demo", "e1", b"{}").await;
    until("the event during the overlap is delivered", TIMEOUT, async || deliveries(&listening).len() == 1).await;
    let line = &deliveries(&listening)[0];
    assert!(line.ends_with("X-Webhook-Signature ok (secret 2), webhook-signature ok (secrets 1, 2)"), "{line}");
    service.call_endpoint(&endpoint, "POST", "/rotate-secret/finish", Value::Null).await;
    service.publisher.event("message.sent", "demo", "e2", b"{}").await;
    until("the event after the overlap is delivered", TIMEOUT, async || deliveries(&listening).len() == 2).await;
    let line = &deliveries(&listening)[1];
    assert!(line.ends_with("X-Webhook-Signature ok (secret 1), webhook-signature ok (secret 1)"), "{line}");
}

/// Runs a command line in a shell. Returns whether it succeeded, and its output.
async fn paste(line: &str) -> (bool, String) {
    let line = line.to_owned();
    let run = move || Command::new("sh").args(["-c", &line]).env("no_proxy", "127.0.0.1").output().unwrap();
    let output = tokio::task::spawn_blocking(run).await.unwrap();
    (output.status.success(), String::from_utf8_lossy(&output.stdout).into_owned())
}

/// The last `curl` command in the log that follows these words.
fn printed(process: &Process, words: &str) -> String {
    let log = process.log();
    let line = log.lines().rev().find(|line| line.contains(words)).unwrap_or_else(|| panic!("no {words:?} in {log}"));
    line[line.find("curl ").expect("the line has a curl command")..].to_owned()
}

#[tokio::test]
async fn dev_disables_only_a_receiver_that_was_broken_within_a_minute_and_its_curl_commands_work() {
    let port = Port::take();
    let address = format!("127.0.0.1:{}", port.number());
    // `dev` needs no servers and no variables.
    let mut dev = Process::start(&["dev", "--fast", "--http-addr", &address], &[]);
    let minute = Duration::from_secs(60);
    let receivers_that_deliver = || {
        let log = dev.log();
        let deliveries = log.lines().filter(|line| line.contains(": delivered after "));
        deliveries.filter_map(|line| line.split_whitespace().next()).collect::<std::collections::BTreeSet<_>>().len()
    };
    until("all five receivers get events", TIMEOUT, async || receivers_that_deliver() == 5).await;
    assert!(!dev.log().contains(": HTTP "), "no receiver fails by itself: {}", dev.log());

    let (ok, endpoints) = paste(&printed(&dev, "list the endpoints:")).await;
    let endpoints: Value = serde_json::from_str(&endpoints).unwrap();
    assert!(ok && endpoints["data"].as_array().unwrap().len() == 5, "{endpoints}");
    let (ok, quota) = paste(&printed(&dev, "show the error quota:")).await;
    let quota: Value = serde_json::from_str(&quota).unwrap();
    assert!(ok && quota["limit"] == 30, "{quota}");
    let (ok, published) = paste(&printed(&dev, "publish an event:")).await;
    assert!(ok && published.contains("event_id"), "{published}");
    let (ok, output) = paste(&printed(&dev, "break a receiver:")).await;
    assert_eq!((ok, output.as_str()), (true, "crm now behaves like failing\n"));
    let (ok, output) = paste(&printed(&dev, "repair it:")).await;
    assert_eq!((ok, output.as_str()), (true, "crm now behaves like fine\n"));

    assert!(paste(&printed(&dev, "break a receiver:")).await.0);
    let started = std::time::Instant::now();
    until("an endpoint is disabled", minute, async || dev.log().contains("enable the endpoint:")).await;
    for text in ["DISABLED: ", "; next attempt in 1 s (error quota: ", " of 30)"] {
        assert!(dev.log().contains(text), "{text:?} in {}", dev.log());
    }
    let (repair, enable) = (printed(&dev, "repair the receiver:"), printed(&dev, "enable the endpoint:"));
    let (ok, output) = paste(&repair).await;
    assert!(ok && output.contains("now behaves like fine"), "{repair}: {output}");
    let (ok, enabled) = paste(&enable).await;
    let enabled: Value = serde_json::from_str(&enabled).unwrap();
    assert!(ok && enabled["status"] == "enabled", "{enable}: {enabled}");
    assert!(enabled["restored"].as_u64() > Some(0) && enabled["dropped"]["events"] == 0, "{enabled}");
    assert!(!dev.log().contains("(error quota: 0 of"), "{}", dev.log());
    let name = repair.rsplit('/').nth(1).unwrap().to_owned();
    assert_eq!((name.as_str(), dev.log().matches("DISABLED: ").count()), ("crm", 1));
    until("the enabled endpoint receives events", TIMEOUT, async || {
        let log = dev.log();
        let after = log.split(" ENABLED: ").nth(1).unwrap_or_default();
        after.lines().any(|line| line.trim_start().starts_with(&name) && line.contains("delivered after"))
    })
    .await;
    assert!(started.elapsed() < minute, "{:?}", started.elapsed());
    assert_eq!(dev.interrupt(TIMEOUT).await, 0, "Ctrl-C stops the command");
}

#[tokio::test]
async fn the_demo_takes_batches_and_says_when_one_is_split() {
    let port = Port::take();
    let dev = Process::start(&["dev", "--fast", "--http-addr", &format!("127.0.0.1:{}", port.number())], &[]);
    let until_printed = async |text: &str| until(text, TIMEOUT, async || dev.log().contains(text)).await;
    until_printed(": delivered after ").await;
    let call = async |path: &str, options: &str| {
        let curl = printed(&dev, "list the endpoints:").replace("/endpoints", &format!("/endpoints/ep_crm{path}"));
        serde_json::from_str::<Value>(&paste(&format!("{curl} {options}")).await.1).unwrap()
    };
    let endpoint = call("", r#"-X PATCH -H 'Content-Type: application/json' -d '{"batch":{"max_events":2}}'"#).await;
    assert_eq!(endpoint["batch"]["max_events"], 2, "{endpoint}");
    call("/disable", "-X POST").await;
    until("events wait", TIMEOUT, async || call("", "").await["backlog"]["events"].as_u64() >= Some(3)).await;
    assert!(paste(&printed(&dev, "break a receiver:")).await.0);
    call("/enable", "-X POST").await;
    until_printed("crm  batch of 2 events: HTTP 500; a smaller batch follows").await;
    assert!(paste(&printed(&dev, "repair it:")).await.0);
    until_printed("crm  batch of 2 events: HTTP 200\n").await;
}

#[tokio::test]
async fn completions_and_man_pages_cover_every_command_and_option() {
    for shell in ["bash", "zsh", "fish", "elvish", "powershell"] {
        let (status, script) = run(&["completions", shell], &[]).await;
        assert_eq!(status, 0, "{script}");
        for word in COMMANDS.iter().copied().chain(["retry-delays", "dry-run"]) {
            assert!(script.contains(word), "{shell}: no {word}");
        }
    }
    // Test the completions in bash, which is always installed.
    let (_, script) = run(&["completions", "bash"], &[]).await;
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, script).unwrap();
    let check = "source \"$SCRIPT\"; COMP_WORDS=(recadero se); COMP_CWORD=1; _recadero recadero se recadero; \
                 echo ${COMPREPLY[@]}";
    let completed = Command::new("bash").args(["-c", check]).env("SCRIPT", file.path()).output().unwrap();
    assert_eq!(String::from_utf8_lossy(&completed.stdout).trim(), "serve", "{completed:?}");

    let (status, page) = run(&["man"], &[]).await;
    assert!(status == 0 && page.contains(".TH recadero 1"), "{page}");
    assert!(COMMANDS.iter().all(|command| page.contains(&format!("recadero\\-{command}(1)"))), "{page}");
    for command in COMMANDS {
        let (status, page) = run(&["man", command], &[]).await;
        assert!(status == 0 && page.contains(&format!(".TH recadero-{command} 1")), "{page}");
    }
    let (status, page) = run(&["man", "endpoints", "apply"], &[]).await;
    assert!(status == 0 && page.contains(".TH recadero-endpoints-apply 1") && page.contains("dry\\-run"), "{page}");
    let (_, page) = run(&["man", "serve"], &[]).await;
    assert!(page.contains("retry\\-delays") && page.contains("RECADERO_RETRY_DELAYS"), "{page}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_line_of_an_error_of_redis_is_found_in_the_printed_script() {
    let redis = crate::rig::redis::Redis::start_with(&[]).await;
    let (_, text) = run(&["scripts", "heartbeat"], &[]).await;
    redis.cli(&["SET", "members", "a string"]).await;
    let error = redis.query(&["EVAL", &text, "1", "members", "", "3000", "m"]).await.unwrap_err().to_string();
    let (_, line) = error.split_once("@user_script:").expect(&error);
    let line: usize = line.split(|c: char| !c.is_ascii_digit()).next().unwrap().parse().unwrap();
    assert!(text.lines().nth(line - 1).unwrap().contains("'ZADD'"), "{error}\n{text}");

    let hash: String = redis::from_redis_value(redis.cli(&["SCRIPT", "LOAD", &text]).await).unwrap();
    assert!(run(&["scripts"], &[]).await.1.contains(&format!("{hash} heartbeat\n")));
    assert_eq!(run(&["scripts", &hash[..8]], &[]).await, (0, text));
    assert_eq!(run(&["scripts", ""], &[]).await.0, 1, "all hashes begin like that");
}
