//! Attacks on the port of the API and the console, by anonymous clients and by one tenant. They
//! must not affect other clients.
//!
//! During each attack, a client at another address uses the API, the console and the probes over new connections, and
//! the events of another workspace are delivered.
//!
//! That workspace publishes 100 events per second. Every request must succeed, and every event must arrive without a
//! failed attempt. This prints the 99th percentile of the events' latency, before and during each attack:
//!
//! ```sh
//! TMPDIR=/dev/shm RECADERO_FAULTS=full tests/tools/reliability public_port:: tenant_attacks:: fairness::
//! ```
//!
//! The servers' files are in memory, because RabbitMQ can take 20 to 50 ms to confirm on a virtual disk. Compare
//! several runs: the percentile can more than double between them. Deliveries occasionally pause for 100 ms even
//! without an attack, for an unknown reason.

use std::net::Ipv4Addr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use futures_util::future::join_all;
use serde_json::{Value, json};
use tokio::io::AsyncWriteExt;
use tokio::net::{TcpSocket, TcpStream};
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use crate::rig::recadero::ADMIN_TOKEN;
use crate::rig::receiver::{Receiver, Response};
use crate::rig::{until, while_progressing};
use crate::security::attack_fixture::{AttackFixture, attackers, create_token};
use crate::service::TIMEOUT;

/// The number of attacking connections: more than the listener accepts.
const CONNECTIONS: usize = 1_100;

/// The number of attacking requests: more than the server handles at the same time.
const REQUESTS: usize = 300;

/// The time before an attacker connects again, and between two bytes of a slow request.
const ATTACK_INTERVAL: Duration = Duration::from_secs(2);

/// Requests the largest file of the console. A few of these responses exceed the kernel's buffers if the client does
/// not read.
const GET_LARGE_FILE: &str = "GET /console/assets/htmx.js HTTP/1.1\r\nHost: t\r\n\r\n";

impl AttackFixture {
    /// Checks that other clients and their events are not affected by an attack.
    async fn assert_unaffected_by(&self, attack: Attack) {
        attack.until_all_started().await;
        // Connection attempts that the kernel dropped are repeated after a while. Until then, the attack is not
        // complete, and other clients could get a connection by chance.
        tokio::time::sleep(2 * ATTACK_INTERVAL).await;
        self.assert_others_are_served(attack.count).await;
    }

    /// A request of the tenant `loud`, without its body.
    async fn request_head(&self, path: &str, body_bytes: usize) -> String {
        self.service.set_advanced_plan("loud").await;
        let token = create_token(&self.service, "loud").await;
        format!(
            "POST /v1/workspaces/loud{path} HTTP/1.1\r\nHost: t\r\nAuthorization: Bearer {token}\r\n\
             Content-Length: {body_bytes}\r\n\r\n"
        )
    }

    /// Starts an attack with `count` connections from `addresses` client addresses.
    fn start_attack(&self, count: usize, addresses: u8, script: Script) -> Attack {
        let (tasks, attempts) = (JoinSet::new(), Arc::default());
        let mut attack = Attack { count, attempts, _tasks: tasks };
        let port = self.service.process.http().rsplit(':').next().unwrap().parse().unwrap();
        for number in 0..count {
            let source = Ipv4Addr::new(127, 0, 1, 1 + u8::try_from(number % usize::from(addresses)).unwrap());
            let (script, attempts) = (script.clone(), Arc::clone(&attack.attempts));
            let connection = async move {
                // With a delay for each, because the kernel drops connection attempts that exceed the listener's queue.
                tokio::time::sleep(Duration::from_millis(2) * u32::try_from(number).unwrap()).await;
                script.repeat(source, port, attempts).await;
            };
            attack._tasks.spawn_on(connection, attackers());
        }
        attack
    }
}

/// Connections that repeat the same script until this value is dropped.
struct Attack {
    count: usize,
    attempts: Arc<AtomicUsize>,
    _tasks: JoinSet<()>,
}

impl Attack {
    /// Waits until each connection has run the script or failed at least once. The attackers have the lowest priority, so
    /// this takes long on a busy machine.
    async fn until_all_started(&self) {
        let what = "every attacker has connected";
        let attempts = async || self.attempts.load(Ordering::SeqCst);
        let all_started = until(what, Duration::MAX, async || attempts().await >= self.count);
        while_progressing(what, TIMEOUT, &attempts, all_started).await;
    }
}

/// What one connection of an attack sends.
#[derive(Clone)]
struct Script {
    initial: String,
    /// Sent after every [`ATTACK_INTERVAL`]. If empty, the connection only checks whether it is still open.
    repeated: &'static str,
}

impl Script {
    async fn repeat(self, source: Ipv4Addr, port: u16, attempts: Arc<AtomicUsize>) {
        loop {
            let result = self.run(source, port, &attempts).await;
            if result.is_err() {
                tokio::time::sleep(ATTACK_INTERVAL).await;
            }
        }
    }

    /// Opens a connection, and returns when it is closed. Never reads a response.
    async fn run(&self, source: Ipv4Addr, port: u16, attempts: &AtomicUsize) -> std::io::Result<()> {
        let socket = TcpSocket::new_v4()?;
        // A small receive buffer, which unread responses fill quickly.
        socket.set_recv_buffer_size(4 << 10)?;
        socket.bind((source, 0).into())?;
        // If the listener accepts no more connections, the attack has reached its aim.
        let connected = tokio::time::timeout(ATTACK_INTERVAL, socket.connect((Ipv4Addr::LOCALHOST, port).into())).await;
        let mut stream = match connected {
            Ok(Ok(stream)) => stream,
            _ => {
                attempts.fetch_add(1, Ordering::SeqCst);
                return Err(std::io::ErrorKind::ConnectionRefused.into());
            }
        };
        let sent = stream.write_all(self.initial.as_bytes()).await;
        attempts.fetch_add(1, Ordering::SeqCst);
        sent?;
        loop {
            tokio::time::sleep(ATTACK_INTERVAL).await;
            match self.repeated {
                "" => check_open(&mut stream).await?,
                repeated => stream.write_all(repeated.as_bytes()).await?,
            }
        }
    }
}

/// Returns an error if the connection is closed. The server must not have sent anything.
async fn check_open(stream: &mut TcpStream) -> std::io::Result<()> {
    match stream.try_read(&mut [0]) {
        Ok(_) => Err(std::io::ErrorKind::ConnectionAborted.into()),
        Err(error) if error.kind() == std::io::ErrorKind::WouldBlock => Ok(()),
        Err(error) => Err(error),
    }
}

async fn json_of(response: reqwest::Response) -> Value {
    serde_json::from_slice(&response.bytes().await.unwrap()).unwrap()
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn connections_of_one_address_that_never_read_responses_do_not_block_others() {
    let fixture = AttackFixture::start(&[]).await;
    let script = Script { initial: GET_LARGE_FILE.repeat(16), repeated: GET_LARGE_FILE };
    fixture.assert_unaffected_by(fixture.start_attack(CONNECTIONS, 1, script)).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn connections_of_many_addresses_that_never_read_responses_do_not_block_others() {
    let fixture = AttackFixture::start(&[]).await;
    let script = Script { initial: GET_LARGE_FILE.repeat(16), repeated: GET_LARGE_FILE };
    fixture.assert_unaffected_by(fixture.start_attack(CONNECTIONS, 16, script)).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn idle_connections_of_one_address_do_not_block_others() {
    let fixture = AttackFixture::start(&[]).await;
    let script = Script { initial: String::new(), repeated: "" };
    fixture.assert_unaffected_by(fixture.start_attack(CONNECTIONS, 1, script)).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn idle_connections_of_many_addresses_do_not_block_others() {
    let fixture = AttackFixture::start(&[]).await;
    let script = Script { initial: String::new(), repeated: "" };
    fixture.assert_unaffected_by(fixture.start_attack(CONNECTIONS, 16, script)).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn slow_request_heads_do_not_block_others() {
    let fixture = AttackFixture::start(&[]).await;
    let script = Script { initial: "GET / HTTP/1.1\r\nHost: t\r\nX-Long: ".to_owned(), repeated: "x" };
    fixture.assert_unaffected_by(fixture.start_attack(CONNECTIONS, 16, script)).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn slow_anonymous_forms_do_not_block_others() {
    let fixture = AttackFixture::start(&[]).await;
    let form = |path: &str| Script {
        initial: format!(
            "POST /console/{path} HTTP/1.1\r\nHost: t\r\nContent-Type: application/x-www-form-urlencoded\r\n\
             Content-Length: 1000\r\n\r\n"
        ),
        repeated: "x",
    };
    let other = fixture.start_attack(REQUESTS / 2, 3, form("language"));
    other.until_all_started().await;
    fixture.assert_unaffected_by(fixture.start_attack(REQUESTS / 2, 3, form("sign-in"))).await;
    drop(other);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn slow_event_bodies_of_one_tenant_do_not_block_others() {
    let fixture = AttackFixture::start(&[]).await;
    let script = Script { initial: fixture.request_head("/events", 1_000).await, repeated: "x" };
    fixture.assert_unaffected_by(fixture.start_attack(REQUESTS, 3, script)).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn hanging_test_events_of_one_tenant_do_not_block_others() {
    /// The number of concurrent test events that one tenant may send.
    const TENANT_MAX: usize = 4;
    const COUNT: usize = 40;
    let fixture = AttackFixture::start(&[("RECADERO_TIMEOUT", "15s")]).await;
    let black_hole = Receiver::start(|_| Response::hang()).await;
    let hanging = fixture.service.connect("loud", &black_hole.url()).await;
    let path = format!("{}{}/test", fixture.service.process.http(), hanging.path());
    let body = json!({"event_type": "message.received"});
    let test = |path: &str| fixture.client.post(path).bearer_auth(ADMIN_TOKEN).body(body.to_string());
    let (mut in_progress, stop) = (JoinSet::new(), CancellationToken::new());
    for _ in 0..TENANT_MAX {
        let (request, stop) = (test(&path).timeout(TIMEOUT), stop.clone());
        // A test event that times out is replaced, so the attack lasts as long as the checks.
        in_progress.spawn(async move {
            while !stop.is_cancelled() {
                let attempt = json_of(request.try_clone().unwrap().send().await.unwrap()).await;
                assert_eq!(attempt["outcome"], "failed");
            }
        });
    }
    black_hole.wait_for(TENANT_MAX, TIMEOUT).await;
    let refused = join_all((TENANT_MAX..COUNT).map(|_| test(&path).send())).await;
    for response in refused {
        let response = response.unwrap();
        assert_eq!((response.status().as_u16(), response.headers()["retry-after"].to_str().unwrap()), (429, "15"));
        assert_eq!(json_of(response).await["code"], "rate_limited");
    }
    let calm = format!("{}{}/test", fixture.service.process.http(), fixture.endpoint.path());
    let response = test(&calm).send().await.unwrap();
    assert_eq!(response.status(), 200);
    assert_eq!(json_of(response).await["outcome"], "delivered");
    assert_eq!(black_hole.count(), TENANT_MAX);
    fixture.assert_others_are_served(COUNT).await;
    stop.cancel();
    in_progress.join_all().await;
    assert_eq!(fixture.service.failures("loud").await, 0);
    let again = test(&path).timeout(TIMEOUT).send().await.unwrap();
    assert_eq!(again.status(), 200, "the tenant can send test events again");
}
