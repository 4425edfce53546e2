//! Attacks by one tenant, with its own API token and its own receivers. They must not
//! affect other tenants.
//!
//! During each attack, another workspace uses the API, the console and the probes, and its events are delivered.

use std::collections::HashSet;
use std::net::{SocketAddr, UdpSocket};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures_util::StreamExt;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use serde_json::{Value, json};
use tokio::io::AsyncWriteExt;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio_rustls::TlsAcceptor;

use crate::rig::ca::Ca;
use crate::rig::receiver::{Receiver, Response};
use crate::rig::smtp::{Options, Smtp};
use crate::rig::until;
use crate::security::attack_fixture::{AttackFixture, attackers, create_token};
use crate::service::{Endpoint, TIMEOUT};

/// The number of concurrent clients of the attacking tenant: more than its limit of concurrent requests.
const CLIENTS: usize = 64;

/// The number of endpoints of the attacking tenant. Each has one attempt in flight.
const ENDPOINTS: usize = 200;

/// The number of endpoints that are created concurrently.
const CONCURRENT_CREATIONS: usize = 16;

/// Clients of the attacking tenant. Each sends one request after another until this value is dropped.
struct Requests {
    completed: Arc<AtomicUsize>,
    _clients: JoinSet<()>,
}

impl Requests {
    /// Starts the clients. Each repeats these requests in a loop, and deletes what they have created.
    async fn start(fixture: &AttackFixture, requests: Vec<(reqwest::Method, String, Value)>) -> Self {
        let token = create_token(&fixture.service, "loud").await;
        let (completed, mut clients) = (Arc::new(AtomicUsize::new(0)), JoinSet::new());
        let client = reqwest::Client::new();
        for _ in 0..CLIENTS {
            let (client, token, requests) = (client.clone(), token.clone(), requests.clone());
            let (completed, http) = (Arc::clone(&completed), fixture.service.process.http());
            let send_requests = async move {
                for (method, path, body) in requests.iter().cycle() {
                    let request = client.request(method.clone(), format!("{http}{path}")).bearer_auth(&token);
                    let request = if body.is_null() { request } else { request.body(body.to_string()) };
                    if let Ok(response) = request.send().await {
                        let is_created = response.status() == 201;
                        let body = response.bytes().await.unwrap_or_default();
                        if let Some(created) = is_created.then(|| serde_json::from_slice::<Value>(&body).ok()).flatten()
                        {
                            let url = format!("{http}{path}/{}", created["id"].as_str().unwrap());
                            let _ = client.delete(url).bearer_auth(&token).send().await;
                        }
                        completed.fetch_add(1, Ordering::SeqCst);
                    }
                }
            };
            clients.spawn_on(send_requests, attackers());
        }
        let requests = Self { completed, _clients: clients };
        until("every client has received responses", TIMEOUT, async || {
            requests.completed.load(Ordering::SeqCst) >= 2 * CLIENTS
        })
        .await;
        requests
    }
}

/// Creates a disabled endpoint of the attacking tenant, with this number of waiting events.
async fn create_backlog(fixture: &AttackFixture, events: usize) -> Endpoint {
    let endpoint = fixture.service.connect("loud", "http://127.0.0.1:1/").await;
    fixture.service.call_endpoint(&endpoint, "POST", "/disable", Value::Null).await;
    let body = format!(r#"{{"text":"{}"}}"#, "x".repeat(1_000));
    for number in 0..events {
        fixture.service.publisher.event("message.received", "loud", &format!("loud-{number}"), body.as_bytes()).await;
    }
    fixture
        .service
        .until_endpoint(&endpoint, "the backlog has all events", |shown| shown["backlog"]["events"] == events)
        .await;
    endpoint
}

/// Creates endpoints of the attacking tenant and publishes an event to all of them. Waits until `started` returns true.
async fn publish_to_endpoints(
    fixture: &AttackFixture,
    count: usize,
    url: impl Fn(usize) -> String,
    started: impl AsyncFn() -> bool,
) {
    fixture.service.set_advanced_plan("loud").await;
    let creations = (0..count).map(async |number| {
        let body = json!({"url": url(number), "events": ["*"]});
        fixture.service.call("POST", "/v1/workspaces/loud/endpoints", body).await;
    });
    futures_util::stream::iter(creations).buffer_unordered(CONCURRENT_CREATIONS).collect::<Vec<()>>().await;
    fixture.service.publisher.event("message.received", "loud", "loud", b"{}").await;
    until("the attack has started", TIMEOUT, started).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn reading_without_a_pause_does_not_delay_others() {
    let fixture = AttackFixture::start(&[]).await;
    let path = create_backlog(&fixture, 500).await.path();
    let reads = [
        format!("{path}/attempts?event_id=missing&limit=500"),
        format!("{path}/events/loud-499"),
        format!("{path}/events/missing"),
        format!("{path}/dropped?limit=500"),
        format!("{path}/stats"),
        "/v1/workspaces/loud/quota".to_owned(),
        "/v1/workspaces/loud/endpoints?limit=500".to_owned(),
    ];
    let _requests = Requests::start(&fixture, reads.map(|path| (reqwest::Method::GET, path, Value::Null)).into()).await;
    fixture.assert_others_are_served(CLIENTS).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn disabling_and_enabling_without_a_pause_does_not_delay_the_notices_of_others() {
    let smtp = Smtp::start(Options::default()).await;
    let fixture = AttackFixture::start(&[
        ("RECADERO_SMTP_URL", &smtp.url()),
        ("RECADERO_MAIL_FROM", "Hooks <hooks@platform.test>"),
        // With one partition, all notices are in the same outbox.
        ("RECADERO_PARTITIONS", "1"),
    ])
    .await;
    let path = fixture.service.connect("loud", "http://127.0.0.1:1/").await.path();
    // The relay refuses this recipient, so none of these e-mails can be sent.
    smtp.set_faults(&["RCPT:gone@loud.test 550 5.1.1 gone"]);
    let recipients = |address: &str| json!({"plan": "advanced", "notify": [address]});
    fixture.service.call("PUT", "/v1/workspaces/loud", recipients("gone@loud.test")).await;
    fixture.service.call("PUT", "/v1/workspaces/other", recipients("ana@other.test")).await;
    let post = |action: &str| (reqwest::Method::POST, format!("{path}/{action}"), json!({}));
    let _requests = Requests::start(&fixture, vec![post("disable"), post("enable")]).await;
    fixture.assert_others_are_served(CLIENTS).await;
    let other = fixture.service.connect_with("other", json!({"url": "http://127.0.0.1:1/", "events": ["*"]})).await;
    fixture.service.call("PUT", "/v1/workspaces/other", recipients("ana@other.test")).await;
    fixture.service.call_endpoint(&other, "POST", "/disable", Value::Null).await;
    until("the e-mail of the other workspace arrives", TIMEOUT, async || {
        smtp.mails().iter().any(|mail| mail.to == ["ana@other.test"])
    })
    .await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn creating_and_deleting_endpoints_without_a_pause_does_not_delay_others() {
    let fixture = AttackFixture::start(&[]).await;
    fixture.service.set_advanced_plan("loud").await;
    let body = json!({"url": "http://127.0.0.1:1/", "events": ["*"], "lanes": 64});
    let requests = vec![(reqwest::Method::POST, "/v1/workspaces/loud/endpoints".to_owned(), body)];
    let _requests = Requests::start(&fixture, requests).await;
    fixture.assert_others_are_served(CLIENTS).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn recovering_dropped_events_without_a_pause_does_not_delay_others() {
    let fixture = AttackFixture::start(&[("RECADERO_BACKLOG_MAX_EVENTS", "500")]).await;
    let endpoint = fixture.service.connect("loud", "http://127.0.0.1:1/").await;
    fixture.service.call_endpoint(&endpoint, "POST", "/disable", Value::Null).await;
    for number in 0..1_000 {
        fixture.service.publisher.event("message.received", "loud", &format!("loud-{number}"), b"{}").await;
    }
    let range = json!({"since": "2020-01-01T00:00:00Z"});
    let recover = (reqwest::Method::POST, format!("{}/recover", endpoint.path()), range);
    let _requests = Requests::start(&fixture, vec![recover]).await;
    fixture.assert_others_are_served(CLIENTS).await;
}

/// Starts a name server that resolves only `calm.test`, to 127.0.0.1 with a TTL of 0. It does not respond to queries
/// for other names, but records them.
fn start_name_server() -> (SocketAddr, Arc<Mutex<HashSet<Vec<u8>>>>) {
    const HEAD_BYTES: usize = 12;
    let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
    let (address, names) = (socket.local_addr().unwrap(), Arc::<Mutex<HashSet<Vec<u8>>>>::default());
    let queried = Arc::clone(&names);
    std::thread::spawn(move || {
        let mut buffer = [0; 2048];
        while let Ok((length, from)) = socket.recv_from(&mut buffer) {
            let name = &buffer[HEAD_BYTES..length];
            let end = HEAD_BYTES + name.iter().position(|byte| *byte == 0).unwrap() + 5;
            let is_ipv4 = buffer[end - 4..end] == [0, 1, 0, 1];
            if !name.to_ascii_lowercase().starts_with(b"\x04calm\x04test\0") {
                queried.lock().unwrap().insert(buffer[HEAD_BYTES..end - 4].to_ascii_lowercase());
                continue;
            }
            // The response repeats the question. If the question asks for an IPv4 address, one record follows, whose
            // name is a pointer to the question.
            let mut response = buffer[..end].to_vec();
            response[2..HEAD_BYTES].copy_from_slice(&[0x81, 0x80, 0, 1, 0, u8::from(is_ipv4), 0, 0, 0, 0]);
            if is_ipv4 {
                response.extend([0xc0, HEAD_BYTES as u8, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4, 127, 0, 0, 1]);
            }
            socket.send_to(&response, from).unwrap();
        }
    });
    (address, names)
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn names_that_never_resolve_do_not_delay_others() {
    /// The number of endpoints whose host names never resolve.
    const ENDPOINTS_WITHOUT_ADDRESS: usize = 700;
    /// The limit of file descriptors of the process. It allows 256 concurrent lookups.
    const DESCRIPTORS: u64 = 4096;
    /// Closes the connection. Each event therefore needs a new lookup.
    const OK: &str = "HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: 0\r\n\r\n";
    let allowed = getrlimit(Resource::Nofile);
    setrlimit(Resource::Nofile, Rlimit { current: Some(DESCRIPTORS), ..allowed }).unwrap();
    let (name_server, queried) = start_name_server();
    let variables = [
        ("RECADERO_NAME_SERVERS", &*name_server.to_string()),
        // Short retry delays and a large quota keep the attack going: each name is looked up repeatedly.
        ("RECADERO_RETRY_DELAYS", "1s,1s,1s"),
        ("RECADERO_QUOTA_LIMIT", "100000"),
    ];
    let fixture =
        AttackFixture::start_with_receiver(&variables, Receiver::start(|_| Response::raw(OK)).await, "calm.test").await;
    let url = |number| format!("http://n{number}.silent.test/");
    publish_to_endpoints(&fixture, ENDPOINTS_WITHOUT_ADDRESS, url, async || queried.lock().unwrap().len() >= 2).await;
    fixture.assert_others_are_served(ENDPOINTS_WITHOUT_ADDRESS).await;
    until("a lookup without a response ends as a failed attempt", TIMEOUT, async || {
        fixture.service.failures("loud").await > 0
    })
    .await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn unfinished_tls_handshakes_do_not_delay_others() {
    let fixture = AttackFixture::start(&[("RECADERO_MAX_INFLIGHT", "64")]).await;
    let silent = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = silent.local_addr().unwrap().port();
    let accepted = Arc::new(AtomicUsize::new(0));
    let counted = Arc::clone(&accepted);
    let _server = tokio_util::task::AbortOnDropHandle::new(attackers().spawn(async move {
        let mut held = Vec::new();
        while let Ok((stream, _)) = silent.accept().await {
            held.push(stream);
            counted.fetch_add(1, Ordering::SeqCst);
        }
    }));
    let url = |number| format!("https://127.0.0.1:{port}/{number}");
    publish_to_endpoints(&fixture, ENDPOINTS, url, async || accepted.load(Ordering::SeqCst) >= ENDPOINTS / 2).await;
    fixture.assert_others_are_served(ENDPOINTS).await;
}

/// Starts a receiver that supports only HTTP/2 and sends PING frames without a pause. Counts the connections, and
/// returns the port.
async fn start_flooding_receiver(ca: &Ca, connections: &Arc<AtomicUsize>) -> u16 {
    let acceptor = ca.issue("127.0.0.1").acceptor(&[b"h2"]);
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (port, connections) = (listener.local_addr().unwrap().port(), Arc::clone(connections));
    attackers().spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(send_pings(acceptor.clone(), stream, Arc::clone(&connections)));
        }
    });
    port
}

async fn send_pings(acceptor: TlsAcceptor, stream: TcpStream, connections: Arc<AtomicUsize>) -> std::io::Result<()> {
    // Frames of RFC 9113, section 4.1: length, type, flags and stream, then the payload.
    const SETTINGS: [u8; 9] = [0, 0, 0, 4, 0, 0, 0, 0, 0];
    const PING: [u8; 17] = [0, 0, 8, 6, 0, 0, 0, 0, 0, 7, 7, 7, 7, 7, 7, 7, 7];
    let mut stream = acceptor.accept(stream).await?;
    stream.write_all(&SETTINGS).await?;
    connections.fetch_add(1, Ordering::SeqCst);
    let pings = PING.repeat(1_000);
    loop {
        stream.write_all(&pings).await?;
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn http2_receivers_that_flood_their_connections_do_not_delay_others() {
    const RECEIVERS: usize = 32;
    let ca = Ca::new();
    let fixture = AttackFixture::start(&[
        ("RECADERO_CA_FILE", &ca.path()),
        // Short retry delays and a large quota keep the attack going: each receiver gets repeated attempts.
        ("RECADERO_RETRY_DELAYS", "1s,1s,1s"),
        ("RECADERO_QUOTA_LIMIT", "100000"),
    ])
    .await;
    let connections = Arc::new(AtomicUsize::new(0));
    fixture.service.set_advanced_plan("loud").await;
    for _ in 0..RECEIVERS {
        let url = format!("https://127.0.0.1:{}/", start_flooding_receiver(&ca, &connections).await);
        fixture.service.call("POST", "/v1/workspaces/loud/endpoints", json!({"url": url, "events": ["*"]})).await;
    }
    for number in 0..100 {
        fixture.service.publisher.event("message.received", "loud", &format!("loud-{number}"), b"{}").await;
    }
    until("every receiver has two connections", TIMEOUT, async || connections.load(Ordering::SeqCst) >= 2 * RECEIVERS)
        .await;
    fixture.assert_others_are_served(RECEIVERS).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn endless_response_bodies_do_not_delay_others() {
    let fixture = AttackFixture::start(&[("RECADERO_MAX_INFLIGHT", "64")]).await;
    let endless =
        Receiver::of_attacker(|_| Response::ok().slow_body(vec![b'x'; 10_000], Duration::from_millis(10))).await;
    let url = |number| format!("{}/{number}", endless.url());
    publish_to_endpoints(&fixture, ENDPOINTS, url, async || endless.count() >= ENDPOINTS / 2).await;
    fixture.assert_others_are_served(ENDPOINTS).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn endless_response_heads_do_not_delay_others() {
    let fixture = AttackFixture::start(&[("RECADERO_MAX_INFLIGHT", "64")]).await;
    let head = format!("HTTP/1.1 200 OK\r\nX-Long: {}", "x".repeat(4 << 20));
    let endless = Receiver::of_attacker(move |_| Response::raw(head.clone())).await;
    let url = |number| format!("{}/{number}", endless.url());
    publish_to_endpoints(&fixture, ENDPOINTS, url, async || endless.count() >= ENDPOINTS / 2).await;
    fixture.assert_others_are_served(ENDPOINTS).await;
}
