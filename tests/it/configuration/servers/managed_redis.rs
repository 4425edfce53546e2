//! Redis as it is rented: behind a proxy, without some commands, and with calls that keep failing.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use recadero_core::observe::finding::Severity;
use recadero_core::process::clock::Clock;
use recadero_core::security::renewal::Renewal;
use recadero_core::settings::policy::Policy;
use recadero_redis::{Access, Durability, Encryption, Options, inspect};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

use super::{count_log_lines, until_logged, until_ready, until_reported};
use crate::rig::ports::Port;
use crate::rig::publish::Publisher;
use crate::rig::rabbit::Rabbit;
use crate::rig::recadero::{PARTITIONS, Process, run};
use crate::rig::receiver::{Receiver, Response};
use crate::rig::redis::Redis;
use crate::rig::until;
use crate::service::{Endpoint, Service, TIMEOUT, metric};

/// A proxy that reports its server as `standalone`, hides its replication offset, and can forget the connections that
/// have subscribed.
struct RedisProxy {
    port: Port,
    subscriptions: Arc<AtomicUsize>,
    /// The subscriptions up to this number get no more replies.
    forgotten: Arc<AtomicUsize>,
}

impl RedisProxy {
    async fn to(server: u16) -> Self {
        let proxy = Self { port: Port::take(), subscriptions: Arc::default(), forgotten: Arc::default() };
        let listener = TcpListener::bind(("127.0.0.1", proxy.port.number())).await.unwrap();
        let (subscriptions, forgotten) = (proxy.subscriptions.clone(), proxy.forgotten.clone());
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                tokio::spawn(Self::forward(client, server, subscriptions.clone(), forgotten.clone()));
            }
        });
        proxy
    }

    async fn forward(
        mut client: TcpStream,
        server: u16,
        subscriptions: Arc<AtomicUsize>,
        forgotten: Arc<AtomicUsize>,
    ) -> std::io::Result<()> {
        const MODE: &[u8] = b"$4\r\nmode\r\n$7\r\ncluster";
        let mut server = TcpStream::connect(("127.0.0.1", server)).await?;
        client.set_nodelay(true).and(server.set_nodelay(true))?;
        let (mut from_client, mut to_client) = client.split();
        let (mut from_server, mut to_server) = server.split();
        let replies = async {
            let (mut buffer, mut subscription) = (vec![0; 64 << 10], usize::MAX);
            while let count @ 1.. = from_server.read(&mut buffer).await? {
                let mut reply = buffer[..count].to_vec();
                let find = |text: &[u8]| buffer[..count].windows(text.len()).position(|window| window == text);
                if let Some(at) = find(b"master_repl_offset:") {
                    reply[at] = b'#';
                }
                if let Some(at) = find(MODE) {
                    reply.splice(at..at + MODE.len(), *b"$4\r\nmode\r\n$10\r\nstandalone");
                }
                if find(b"$9\r\nsubscribe").is_some() {
                    subscription = subscriptions.fetch_add(1, Ordering::SeqCst) + 1;
                }
                if subscription > forgotten.load(Ordering::SeqCst) {
                    to_client.write_all(&reply).await?;
                }
            }
            Ok(())
        };
        tokio::select! {
            biased;
            ended = replies => ended,
            ended = tokio::io::copy(&mut from_client, &mut to_server) => ended.map(drop),
        }
    }

    fn url(&self) -> String {
        format!("redis://127.0.0.1:{}", self.port.number())
    }
}

async fn service_behind(proxy: &RedisProxy, redis: Redis, variables: &[(&str, &str)]) -> Service {
    let (rabbit, url) = (Rabbit::shared().await, proxy.url());
    let servers = [("RECADERO_REDIS_URL", url.as_str()), ("RECADERO_AMQP_URL", rabbit.url())];
    let process = Process::serve(&[&servers, variables].concat()).await;
    Service { process, publisher: Publisher::connect(rabbit.url()).await, redis, rabbit }
}

/// The key of an endpoint's record.
async fn record_key(service: &Service, endpoint: &Endpoint) -> String {
    let keys = service.redis.cli(&["KEYS", &format!("recadero:*:endpoint:*/{}", endpoint.id)]).await;
    ::redis::from_redis_value::<Vec<String>>(keys).unwrap().remove(0)
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_sharded_redis_behind_a_proxy_gets_a_call_for_each_partition() {
    let bus = Port::take();
    let redis = Redis::start_with(&["--cluster-enabled", "yes", "--cluster-port", &bus.number().to_string()]).await;
    redis.cli(&["CLUSTER", "ADDSLOTSRANGE", "0", "16383"]).await;
    until("the cluster is up", TIMEOUT, async || redis.query(&["GET", "a"]).await.is_ok()).await;
    let proxy = RedisProxy::to(redis.port()).await;
    let mut service = service_behind(&proxy, redis, &[("RECADERO_RETRY_DELAYS", "3s")]).await;
    let works = Arc::new(AtomicBool::new(false));
    let status = works.clone();
    let receiver =
        Receiver::start(move |_| Response::status(if status.load(Ordering::SeqCst) { 200 } else { 500 })).await;
    let mut endpoints = Vec::new();
    for workspace in ["a", "b", "c", "d"] {
        endpoints.push(service.connect(workspace, &receiver.url()).await);
    }
    service.publisher.events(["a", "b", "c", "d"].map(|workspace| ("message.sent", workspace, "e", &b"{}"[..]))).await;
    receiver.wait_for(4, TIMEOUT).await;
    // Only a poll finds the retries of a previous process.
    service.process.term(TIMEOUT).await;
    works.store(true, Ordering::SeqCst);
    service.process.restart().await;
    for endpoint in &endpoints {
        service.until_idle(endpoint).await;
        assert_eq!(service.attempts(endpoint).await.last().unwrap()["outcome"], "delivered");
    }
    assert_eq!(service.call("GET", "/v1/workspaces", Value::Null).await["data"].as_array().unwrap().len(), 4);
    assert_eq!(count_log_lines(&service.process, &["CROSSSLOT"]), 0, "{}", service.process.log());
    let findings = inspect(options(proxy.url(), Durability::Auto), &Clock::system()).await;
    assert!(findings.iter().any(|finding| finding.text.contains("sharded")), "{findings:?}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn without_offsets_a_replica_that_has_caught_up_is_awaited_again() {
    let primary = Redis::start_with(&[]).await;
    let mut replica = Redis::start_with(&["--replicaof", "127.0.0.1", &primary.port().to_string()]).await;
    until("the replica is online", TIMEOUT, async || primary.info("replication").await.contains("state=online")).await;
    let proxy = RedisProxy::to(primary.port()).await;
    let service = service_behind(&proxy, primary, &[("RECADERO_DURABILITY", "auto")]).await;
    let is_missing_after_a_write = async || {
        service.set_advanced_plan("acme").await;
        crate::faults::installation::metric(&service.process, "durability_degraded", "replica_missing").await == 1.0
    };
    replica.pause();
    until("the replica is given up", TIMEOUT, async || is_missing_after_a_write().await).await;
    replica.resume();
    until("the replica is awaited again", TIMEOUT, async || !is_missing_after_a_write().await).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_refused_poll_is_logged_and_makes_the_process_unready() {
    // With further partitions, the process would only be degraded.
    let service = Service::start(&[("RECADERO_PARTITIONS", "1")]).await;
    service.redis.cli(&["SET", "recadero:{p0000}:due_healthy", "a string"]).await;
    until_reported(&service.process, "store", &["poll", "WRONGTYPE"]).await;
    until_logged(&service.process, &["WARN", "poll", "WRONGTYPE"]).await;
    service.redis.cli(&["DEL", "recadero:{p0000}:due_healthy"]).await;
    until_ready(&service.process).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_operation_that_keeps_failing_in_one_partition_is_logged() {
    let service = Service::start(&[]).await;
    service.redis.cli(&["SET", "recadero:{p0007}:outbox", "a string"]).await;
    let line = ["WARN", "store operation keeps failing", "lease_notices", "WRONGTYPE"];
    until("the failures are logged", TIMEOUT, async || count_log_lines(&service.process, &line) == 1).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_lua_error_for_one_workspace_does_not_stop_the_intake() {
    let (service, receiver) = (Service::start(&[]).await, Receiver::ok().await);
    let broken = service.connect("broken", &receiver.url()).await;
    service.connect("acme", &format!("{}/acme", receiver.url())).await;
    // A time in the workspace's partition is not a number.
    let key = record_key(&service, &broken).await;
    let partition = format!("{}:partition", key.split_once(":endpoint:").unwrap().0);
    service.redis.cli(&["HSET", &partition, "seen_set_ends_ms", "x"]).await;
    for workspace in ["broken", "acme"] {
        service.publisher.event("message.sent", workspace, "e", b"{}").await;
    }
    assert_eq!(receiver.wait_for(1, TIMEOUT).await[0].path, "/acme");
    let rejected = r#"recadero_events_rejected_total{reason="store_error"}"#;
    until("the other event is rejected", TIMEOUT, async || metric(&service.process, rejected).await == 1.0).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_silent_subscription_is_replaced() {
    let redis = Redis::start_with(&[]).await;
    let proxy = RedisProxy::to(redis.port()).await;
    let service = service_behind(&proxy, redis, &[]).await;
    let channels = async || service.redis.cli(&["PUBSUB", "CHANNELS", "recadero:ready:*"]).await;
    // The first subscription only tries the permission.
    until("the deliverer has subscribed", TIMEOUT, async || proxy.subscriptions.load(Ordering::SeqCst) == 2).await;
    let subscribed = channels().await;
    proxy.forgotten.store(2, Ordering::SeqCst);
    until("the deliverer subscribes again", TIMEOUT, async || proxy.subscriptions.load(Ordering::SeqCst) == 3).await;
    assert_eq!(channels().await, subscribed);
    assert_eq!(count_log_lines(&service.process, &["WARN", "pub/sub", "silent"]), 1, "{}", service.process.log());
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_event_that_cannot_be_decrypted_does_not_delay_those_before_it() {
    // A lease outlasts the test, so no event may wait for one to end.
    let (service, receiver) = (Service::start(&[("RECADERO_TIMEOUT", "60s")]).await, Receiver::ok().await);
    let endpoint = service.connect("acme", &receiver.url()).await;
    service.call_endpoint(&endpoint, "POST", "/disable", Value::Null).await;
    service.publisher.events(["1", "2", "3", "4"].map(|id| ("message.sent", "acme", id, &b"{}"[..]))).await;
    service.until_endpoint(&endpoint, "the events wait", |shown| shown["backlog"]["events"] == 4).await;
    // Each event has two elements. The body of the fourth is encrypted with the unknown key `z`.
    let queue = record_key(&service, &endpoint).await.replace(":endpoint:", ":queue:") + ".1.0";
    service.redis.cli(&["LSET", &queue, "7", "\u{1}enc\u{1}z0123456789"]).await;
    service.call_endpoint(&endpoint, "POST", "/enable", json!({})).await;
    let delivered = r#"recadero_delivery_attempts_total{outcome="delivered",reason=""}"#;
    until("three deliveries are recorded", TIMEOUT, async || metric(&service.process, delivered).await == 3.0).await;
    let is_named = async || count_log_lines(&service.process, &["claim", "encrypted with the key z"]) > 0;
    until("the log names the missing key", TIMEOUT, is_named).await;
    assert_eq!(count_log_lines(&service.process, &["commit"]) + count_log_lines(&service.process, &["lease lost"]), 0);

    service.redis.cli(&["LSET", &queue, "-1", "{}"]).await;
    service.until_idle(&endpoint).await;
    assert_eq!(receiver.count(), 4);
}

fn options(url: String, durability: Durability) -> Options {
    let (policy, encryption, access) = (Policy::default(), Encryption::default(), Access::default());
    Options {
        url,
        prefix: "recadero".to_owned(),
        partitions: PARTITIONS.parse().unwrap(),
        durability,
        policy,
        encryption,
        access,
    }
}

/// Checks that `doctor` finds a problem with these words, and leaves no key behind.
async fn assert_diagnosed(redis: &Redis, durability: Durability, words: &str) {
    let findings = inspect(options(redis.url(), durability), &Clock::system()).await;
    let missing =
        recadero_redis::missing_settings(&options(redis.url(), durability), Renewal::default()).await.unwrap();
    let is_named = findings.iter().any(|it| it.severity == Severity::Problem && it.text.contains(words))
        || missing.durability.is_some_and(|cause| cause.contains(words));
    assert!(is_named, "{words}: {findings:?}");
    assert_eq!(redis.cli(&["DBSIZE"]).await, ::redis::Value::Int(0));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_durability_that_the_server_cannot_reach_is_named_at_the_start_and_by_doctor() {
    let (aof, never_syncs) = (["--appendonly", "yes"], ["--appendfsync", "no"]);
    let (no_config, no_wait) = (["--rename-command", "CONFIG", ""], ["--rename-command", "WAIT", ""]);
    let cases = [
        (no_config.to_vec(), Durability::Disk, "disk", "appendonly yes"),
        ([aof, never_syncs].concat(), Durability::Disk, "disk", "appendfsync"),
        ([&aof[..], &never_syncs, &no_config].concat(), Durability::Disk, "disk", "appendfsync"),
        (no_wait.to_vec(), Durability::Replica, "replica", "requires WAIT"),
    ];
    let check = async |(arguments, durability, value, words): (Vec<&str>, Durability, &str, &str)| {
        let redis = Redis::start_with(&arguments).await;
        assert_diagnosed(&redis, durability, words).await;
        let url = redis.url();
        let variables = [
            ("RECADERO_REDIS_URL", url.as_str()),
            ("RECADERO_DURABILITY", value),
            ("RECADERO_ROLES", "deliverer"),
            ("RECADERO_OPS_ADDR", "127.0.0.1:0"),
        ];
        let (status, output) = run(&["serve"], &variables).await;
        assert_eq!(status, 2, "{arguments:?}: {output}");
        assert!(output.contains(&format!("RECADERO_DURABILITY={value}")) && output.contains(words), "{output}");
    };
    futures_util::future::join_all(cases.map(check)).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_missing_replica_is_named_at_the_start_and_by_doctor() {
    let (unused, serving) = (Redis::start_with(&[]).await, Service::start(&[("RECADERO_DURABILITY", "replica")]));
    let (service, ()) = tokio::join!(serving, assert_diagnosed(&unused, Durability::Replica, "connect a replica"));
    let line = ["WARN", "RECADERO_DURABILITY=replica", "connect a replica"];
    assert_eq!(count_log_lines(&service.process, &line), 1, "{}", service.process.log());
}
