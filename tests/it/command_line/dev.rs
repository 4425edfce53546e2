//! `recadero dev --empty`: the service without servers.

use std::fs;

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::rig::ports::Port;
use crate::rig::recadero::{ADMIN_TOKEN, Process, run};
use crate::rig::receiver::{Receiver, Response};
use crate::rig::until;
use crate::service::TIMEOUT;

const TYPES: &str =
    "event_types: [{event_type: order.paid, names: {en: Paid}, sample: {order: {id: 1234, total: 12.5}}}]";

/// Starts `recadero dev --empty` with the rig's admin token and addresses, and waits until it is ready.
pub async fn start_empty(arguments: &[&str], variables: &[(&str, &str)]) -> Process {
    // An empty variable is unset.
    let variables = [&[("RECADERO_ALLOW_HTTP", ""), ("RECADERO_ALLOW_NETS", "")], variables].concat();
    let mut dev = Process::start(&[&["dev", "--empty"], arguments].concat(), &variables);
    dev.ready().await;
    dev
}

/// Sends a request that must succeed.
pub async fn call(dev: &Process, method: &str, path: &str, body: Value) -> Value {
    let (status, response) = dev.api(method, path, (!body.is_null()).then_some(&body)).await;
    assert!((200..300).contains(&status), "{method} {path}: {status} {response}");
    response
}

/// Creates an endpoint for all events, and returns its id.
pub async fn connect(dev: &Process, workspace: &str, url: &str) -> String {
    let path = format!("/v1/workspaces/{workspace}/endpoints");
    call(dev, "POST", &path, json!({"url": url, "events": ["*"]})).await["id"].as_str().unwrap().to_owned()
}

/// Publishes an event of the type `order.paid`.
pub async fn publish(dev: &Process, workspace: &str, id: &str) {
    let event = json!({"event_type": "order.paid", "event_id": id});
    call(dev, "POST", &format!("/v1/workspaces/{workspace}/events"), event).await;
}

/// Publishes exactly this text as an event of the workspace `acme`.
pub async fn post_event(dev: &Process, event: &str) {
    let request = reqwest::Client::new().post(format!("{}/v1/workspaces/acme/events", dev.http()));
    assert_eq!(request.bearer_auth(ADMIN_TOKEN).body(event.to_owned()).send().await.unwrap().status(), 202);
}

fn write(directory: &TempDir, name: &str, text: &str) -> String {
    let path = directory.path().join(name);
    fs::write(&path, text).unwrap();
    path.to_str().unwrap().to_owned()
}

#[tokio::test]
async fn dev_empty_has_no_samples_and_takes_the_options_of_serve_but_no_url_of_a_server() {
    let directory = tempfile::tempdir().unwrap();
    let (server, archive) = (Receiver::ok().await, directory.path().join("archive"));
    let variables = [
        ("RECADERO_PRESET", "general"),
        ("RECADERO_EVENT_TYPES_FILE", &write(&directory, "types.yaml", TYPES)),
        ("RECADERO_REDIS_URL", &format!("redis://127.0.0.1:{}", server.port())),
        ("RECADERO_AMQP_URL", "not even a URL"),
        ("RECADERO_EGRESS_PROXY", &server.url()),
        ("RECADERO_ARCHIVE_URL", &format!("file://{}", archive.display())),
    ];
    let no_name_server = Port::take();
    let name_servers = format!("127.0.0.1:{}", no_name_server.number());
    let mut dev = start_empty(&["--console-name", "Shop", "--name-servers", &name_servers], &variables).await;
    assert_eq!(call(&dev, "GET", "/v1/workspaces", Value::Null).await["data"], json!([]));
    let types = call(&dev, "GET", "/v1/event-types", Value::Null).await;
    assert_eq!((&types["data"][0]["event_type"], &types["data"][1]), (&json!("order.paid"), &Value::Null));

    let receiver = Receiver::start(|_| Response::status(204)).await;
    let endpoint = connect(&dev, "acme", &format!("http://localhost:{}/", receiver.port())).await;
    publish(&dev, "acme", "order-1").await;
    let path = format!("/v1/workspaces/acme/endpoints/{endpoint}");
    let outcome = async || call(&dev, "GET", &path, Value::Null).await["last_attempt"]["outcome"].clone();
    until("a 204 counts as delivered", TIMEOUT, async || outcome().await == "delivered").await;

    let http = reqwest::Client::new();
    assert_eq!(http.get(format!("{}/v1/workspaces", dev.http())).send().await.unwrap().status(), 401);
    let page = http.get(format!("{}/console/workspaces/acme", dev.http())).send().await.unwrap().text().await.unwrap();
    assert!(page.contains("Shop") && !page.contains(&endpoint), "the console needs a token: {page}");

    assert_eq!(dev.interrupt(TIMEOUT).await, 0);
    assert_eq!((server.connections(), archive.exists()), (0, false));
    let log = dev.log();
    let warning = log.lines().find(|line| line.contains("no effect without servers")).expect(&log);
    for (name, _) in variables {
        assert_eq!(warning.contains(name), name.ends_with("_URL") || name.ends_with("_PROXY"), "{name}: {warning}");
    }
    assert!(!log.contains(ADMIN_TOKEN) && !log.contains("Redis connected"), "{log}");
}

#[tokio::test]
async fn dev_empty_prints_a_token_unless_it_has_one_and_only_then_leaves_loopback() {
    let dev = start_empty(&[], &[("RECADERO_ADMIN_TOKENS", "")]).await;
    until("the token is printed", TIMEOUT, async || dev.log().contains("Admin token: ")).await;
    let log = dev.log();
    let token = log.split("Admin token: ").nth(1).unwrap().lines().next().unwrap();
    let (status, printed) = run(&["endpoints", "list", "--api-url", &dev.http(), "--api-token", token], &[]).await;
    assert_eq!((status, printed.as_str()), (0, "no endpoints\n"));
    assert_eq!(dev.api("GET", "/v1/workspaces", None).await.0, 401);

    let (status, printed) = run(&["dev", "--empty", "--http-addr", "0.0.0.0:0"], &[]).await;
    assert!(status == 2 && printed.contains("RECADERO_ADMIN_TOKENS"), "{printed}");

    let (port, directory) = (Port::take(), tempfile::tempdir().unwrap());
    let file = write(&directory, "token", ADMIN_TOKEN);
    let variables = [("RECADERO_ADMIN_TOKENS", ""), ("RECADERO_ADMIN_TOKENS_FILE", &file)];
    let _dev = start_empty(&["--http-addr", &format!("0.0.0.0:{}", port.number())], &variables).await;
    // Other containers use the name of this one.
    let request = reqwest::Client::new().get(format!("http://127.0.0.1:{}/v1/workspaces", port.number()));
    assert_eq!(request.header("host", "recadero:8080").bearer_auth(ADMIN_TOKEN).send().await.unwrap().status(), 200);
}

#[tokio::test]
async fn dev_empty_applies_a_file_before_it_answers_prints_emails_and_keeps_nothing() {
    let (directory, receiver) = (tempfile::tempdir().unwrap(), Receiver::start(|_| Response::status(410)).await);
    let endpoints = json!([{"url": receiver.url(), "events": ["*"]}]);
    let file = json!({"workspaces": [{"id": "acme", "notify": ["owner@acme.test"], "endpoints": endpoints}]});
    let file = write(&directory, "endpoints.yaml", &file.to_string());
    let mut dev = start_empty(&["--preset", "general", "--endpoints", &file], &[]).await;
    publish(&dev, "acme", "order-1").await;
    until("the e-mail is printed", TIMEOUT, async || dev.log().contains("e-mail to owner@acme.test: ")).await;
    assert!(dev.log().contains(&format!("{}/console/workspaces/acme", dev.http())), "{}", dev.log());

    dev.restart().await;
    let endpoints = call(&dev, "GET", "/v1/workspaces/acme/endpoints", Value::Null).await["data"].take();
    assert_eq!((&endpoints[0]["status"], &endpoints[1]), (&json!("enabled"), &Value::Null));

    let file = write(&directory, "wrong.yaml", "workspaces:\n- id: acme\n  colour: red\n");
    let (status, printed) = run(&["dev", "--empty", "--http-addr", "127.0.0.1:0", "--endpoints", &file], &[]).await;
    assert!(status == 1 && printed.contains("line 3"), "{printed}");
}

#[tokio::test]
async fn the_plain_demo_names_the_variables_that_it_ignores_and_refuses_their_flags() {
    let dev = Process::start(&["dev", "--http-addr", "127.0.0.1:0"], &[("RECADERO_PRESET", "not even a preset")]);
    until("the demo runs", TIMEOUT, async || dev.log().contains("Recadero demo.")).await;
    let log = dev.log();
    let warning = log.lines().find(|line| line.starts_with("warning: the demo ignores ")).expect(&log);
    assert!(["RECADERO_PRESET", "RECADERO_ADMIN_TOKENS", "--empty"].iter().all(|it| warning.contains(it)), "{warning}");
    assert!(!log.contains(ADMIN_TOKEN), "{log}");
    for flag in ["--preset=general", "--endpoints=endpoints.yaml"] {
        let (status, printed) = run(&["dev", flag], &[]).await;
        assert!(status == 2 && printed.contains("--empty"), "{printed}");
    }
}

#[tokio::test]
async fn publish_knows_the_types_of_the_operators_file_and_of_the_service() {
    let directory = tempfile::tempdir().unwrap();
    let file = [("RECADERO_PRESET", "general"), ("RECADERO_EVENT_TYPES_FILE", &write(&directory, "types.yaml", TYPES))];
    let (dev, receiver) = (start_empty(&[], &file).await, Receiver::ok().await);
    connect(&dev, "demo", &receiver.url()).await;
    let url = dev.http();
    let publish = async |arguments: &[&str], variables: &[(&str, &str)]| {
        run(&[&["publish", "--api-url", &url, "--api-token", ADMIN_TOKEN], arguments].concat(), variables).await
    };
    for (arguments, variables) in
        [(&["--type", "order.paid"][..], &file[..]), (&[], &file), (&["--type", "order.paid"], &[]), (&[], &[])]
    {
        let (status, printed) = publish(arguments, variables).await;
        assert!(status == 0 && printed.contains("1 event published"), "{printed}");
    }
    for request in receiver.wait_for(4, TIMEOUT).await {
        assert_eq!(request.header("x-webhook-event"), Some("order.paid"));
        assert_eq!(request.json()["order"], json!({"id": 1234, "total": 12.5}));
    }
    assert_eq!(publish(&["--type", "message.sent"], &file).await.0, 0, "the standard samples stay");
    let (status, printed) = publish(&["--type", "order.payed"], &[]).await;
    assert!(status == 0 && printed.contains("expected one of order.paid;"), "{printed}");
    let (status, printed) = run(&["publish", "--check", "--type", "order.paid"], &file).await;
    assert!(status == 0 && printed.starts_with("1 event checked"), "without a service: {printed}");
}

#[tokio::test]
async fn publish_sends_the_sample_of_a_source_under_its_type_or_refuses_it() {
    let types = "event_types:
- {event_type: plain, names: Plain, from_source: true, sample: {id: 1}}
- {event_type: typed, names: Typed, from_source: true, sample: {event_type: own}}";
    let directory = tempfile::tempdir().unwrap();
    let file = [("RECADERO_EVENT_TYPES_FILE", &*write(&directory, "types.yaml", types))];
    let dev = start_empty(&["--preset", "general"], &[]).await;
    let receiver = Receiver::ok().await;
    connect(&dev, "demo", &receiver.url()).await;
    let publish = async |name: &str, variables: &[(&str, &str)]| {
        run(&["publish", "--api-url", &dev.http(), "--api-token", ADMIN_TOKEN, "--type", name], variables).await
    };
    assert_eq!(publish("undescribed", &[]).await.0, 0);
    let (status, printed) = publish("typed", &file).await;
    assert!(status == 1 && printed.contains("another event_type"), "{printed}");
    assert_eq!(publish("plain", &file).await.0, 0);
    let requests = receiver.wait_for(2, TIMEOUT).await;
    assert_eq!([0, 1].map(|at| requests[at].header("x-webhook-event")), [Some("undescribed"), Some("plain")]);
    assert_eq!(requests[1].json()["id"], 1);
}
