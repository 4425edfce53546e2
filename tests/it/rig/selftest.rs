//! Tests of the rig itself. If one fails, it explains failures of the other tests.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use lapin::options::{BasicAckOptions, BasicGetOptions, QueueDeclareOptions};
use lapin::types::{AMQPValue, FieldTable};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::guard::{self, Guarded};
use super::ports::Port;
use super::publish::{Publisher, event, headers};
use super::rabbit::Rabbit;
use super::receiver::{Receiver, Response};
use super::redis::{Aof, Options, Redis};
use super::{TIMEOUT, until};

fn text(value: &redis::Value) -> String {
    redis::from_redis_value_ref(value).unwrap()
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn redis_with_an_aof_keeps_its_data_when_killed() {
    let mut redis = Redis::start(Options { aof: Aof::Always, ..Options::default() }).await;
    redis.cli(&["SET", "event", "kept"]).await;
    let (port, pid) = (redis.port(), redis.pid());
    redis.kill();
    assert!(redis::Client::open(redis.url()).unwrap().get_multiplexed_async_connection().await.is_err());
    redis.restart().await;
    assert_eq!((redis.port(), text(&redis.cli(&["GET", "event"]).await)), (port, "kept".into()));
    assert_ne!(redis.pid(), pid);
    redis.stop().await;
    redis.restart().await;
    assert_eq!(text(&redis.cli(&["GET", "event"]).await), "kept");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn redis_without_an_aof_is_empty_after_a_kill() {
    let mut redis = Redis::start(Options::default()).await;
    redis.cli(&["SET", "event", "lost"]).await;
    redis.kill();
    redis.restart().await;
    assert_eq!(redis.cli(&["GET", "event"]).await, redis::Value::Nil);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_redis_replica_follows_its_primary() {
    let primary = Redis::start(Options::default()).await;
    let replica = Redis::start(Options { replica_of: Some(primary.port()), ..Options::default() }).await;
    until("the replica is in sync", TIMEOUT, async || {
        text(&replica.cli(&["INFO", "replication"]).await).contains("master_link_status:up")
    })
    .await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn redis_refuses_writes_beyond_its_memory_limit() {
    let redis = Redis::start(Options { maxmemory: Some(12 << 20), ..Options::default() }).await;
    let mut connection = redis.connection().await;
    let large = "x".repeat(1 << 20);
    let mut stored = 0;
    let error = loop {
        match redis::cmd("SET").arg(stored).arg(&large).query_async::<()>(&mut connection).await {
            Ok(()) => stored += 1,
            Err(e) => break e,
        }
    };
    assert_eq!((error.code(), redis.cli(&["DBSIZE"]).await), (Some("OOM"), redis::Value::Int(stored)));
    assert!((1..12).contains(&stored), "{stored}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_paused_redis_does_not_reply() {
    let mut redis = Redis::start(Options::default()).await;
    let mut connection = redis.connection().await;
    redis.pause();
    let ping = redis::cmd("PING");
    let reply = tokio::time::timeout(Duration::from_millis(300), ping.query_async::<String>(&mut connection)).await;
    assert!(reply.is_err());
    redis.resume();
    redis.cli(&["PING"]).await;
}

async fn declare(rabbit: &Rabbit, queue: &str) -> lapin::Channel {
    let channel = rabbit.connection().await.create_channel().await.unwrap();
    let mut arguments = FieldTable::default();
    arguments.insert("x-queue-type".into(), AMQPValue::LongString("quorum".into()));
    channel.queue_declare(queue.into(), QueueDeclareOptions::durable(), arguments).await.unwrap();
    channel
}

async fn get(channel: &lapin::Channel, queue: &str) -> Option<(String, Vec<u8>)> {
    let message = channel.basic_get(queue.into(), BasicGetOptions::default()).await.unwrap()?;
    message.ack(BasicAckOptions::default()).await.unwrap();
    let id = message.properties.message_id().as_ref().unwrap().to_string();
    Some((id, message.data.clone()))
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_private_rabbitmq_keeps_a_quorum_queue_when_killed() {
    let mut rabbit = Rabbit::start().await;
    declare(&rabbit, "q").await;
    let publisher = Publisher::connect(rabbit.url()).await;
    publisher.message("", "q", event("acme", "id-1"), b"{}").await;
    // See `Rabbit::kill`.
    tokio::time::sleep(Duration::from_secs(2)).await;
    rabbit.kill();
    assert!(Publisher::try_connect(rabbit.url()).await.is_err());
    assert!(publisher.try_message("", "q", headers(&[]), b"{}").await.is_err());
    rabbit.restart().await;
    let channel = declare(&rabbit, "q").await;
    assert_eq!(get(&channel, "q").await, Some(("id-1".into(), b"{}".to_vec())));
    assert_eq!(get(&channel, "q").await, None);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn tests_on_a_shared_rabbitmq_are_isolated() {
    let (first, second) = (Rabbit::shared().await, Rabbit::shared().await);
    assert_ne!(first.url(), second.url());
    let (first_channel, second_channel) = (declare(&first, "q").await, declare(&second, "q").await);
    Publisher::connect(first.url()).await.message("", "q", event("acme", "id-1"), b"{}").await;
    assert_eq!(get(&second_channel, "q").await, None);
    assert_eq!(get(&first_channel, "q").await, Some(("id-1".into(), b"{}".to_vec())));
}

async fn post(port: u16, body: &str) -> TcpStream {
    let mut stream = TcpStream::connect(("127.0.0.1", port)).await.unwrap();
    let length = body.len();
    let request = format!("POST /hook?x=1 HTTP/1.1\r\nHost: h\r\nX-Id: 7\r\nContent-Length: {length}\r\n\r\n{body}");
    stream.write_all(request.as_bytes()).await.unwrap();
    stream
}

async fn read(mut stream: TcpStream, limit: Duration) -> String {
    let mut response = Vec::new();
    let _ = tokio::time::timeout(limit, stream.read_to_end(&mut response)).await;
    String::from_utf8(response).unwrap()
}

#[tokio::test]
async fn a_receiver_records_requests_and_sends_the_scripted_responses() {
    let moment = Duration::from_millis(300);
    let mut receiver = Receiver::with_responses(vec![
        Response::status(500).after(moment),
        Response::redirect("http://127.0.0.1/other"),
        Response::close(),
        Response::raw("nonsense"),
        Response::ok().slow_body("abcdef", Duration::from_secs(1)),
        Response::hang(),
    ])
    .await;
    let port = receiver.port();

    let start = Instant::now();
    let mut late = post(port, "{\"n\":1}").await;
    let mut line = [0; 12];
    late.read_exact(&mut line).await.unwrap();
    assert!(line == *b"HTTP/1.1 500" && start.elapsed() >= moment);
    assert!(
        read(post(port, "").await, 10 * moment).await.contains("302 Status\r\nlocation: http://127.0.0.1/other\r\n")
    );
    assert_eq!(read(post(port, "").await, TIMEOUT).await, "");
    assert_eq!(read(post(port, "").await, TIMEOUT).await, "nonsense");
    let slow = read(post(port, "").await, Duration::from_millis(3_500)).await;
    let (head, body) = slow.split_once("\r\n\r\n").unwrap();
    assert!(head.starts_with("HTTP/1.1 200") && "abcde".starts_with(body) && !body.is_empty(), "{slow}");
    assert_eq!(read(post(port, "").await, moment).await, "");

    let requests = receiver.wait_for(6, TIMEOUT).await;
    let first = &requests[0];
    assert_eq!((first.method.as_str(), first.path.as_str(), first.text()), ("POST", "/hook?x=1", "{\"n\":1}"));
    assert_eq!((first.header("x-id"), first.json()["n"].as_u64()), (Some("7"), Some(1)));
    assert!(first.at >= start && first.disconnected_at.get().is_none());
    until("the receiver notices that the sender has disconnected", TIMEOUT, async || {
        requests[5].disconnected_at.get().is_some()
    })
    .await;
    assert_eq!((receiver.connections(), receiver.requests_at("/hook?x=1").len()), (6, 6));

    receiver.stop();
    until("connections are refused", TIMEOUT, async || TcpStream::connect(("127.0.0.1", port)).await.is_err()).await;
    receiver.restart().await;
    receiver.respond_with(|_| Response::status(204));
    assert!(read(post(port, "").await, moment).await.starts_with("HTTP/1.1 204"));
    assert_eq!(receiver.count(), 7);
}

#[test]
fn a_reserved_port_is_not_reserved_again() {
    let ports: Vec<_> = (0..500).map(|_| Port::take()).collect();
    let mut numbers: Vec<_> = ports.iter().map(Port::number).collect();
    numbers.sort_unstable();
    numbers.dedup();
    assert_eq!(numbers.len(), ports.len());
}

#[tokio::test]
async fn a_guarded_process_has_an_exit_status_and_a_log() {
    let directory = tempfile::tempdir().unwrap();
    let mut command = guard::command(directory.path(), "sh");
    command.args(["-c", "echo out; echo err >&2; exit 3"]);
    let mut process = Guarded::start("sh", command, &directory.path().join("log"));
    assert_eq!((process.wait(TIMEOUT).await, process.log()), (3, "out\nerr\n".into()));
}

/// Set for the test process that will be killed.
const VICTIM: &str = "RECADERO_TEST_VICTIM";

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_servers_of_a_killed_test_are_killed() {
    if let Some(report) = std::env::var_os(VICTIM) {
        return victim(Path::new(&report)).await;
    }
    let directory = tempfile::tempdir().unwrap();
    let report = directory.path().join("report");
    let mut victim = Command::new(std::env::current_exe().unwrap())
        .args(["--exact", "rig::selftest::the_servers_of_a_killed_test_are_killed", "--nocapture"])
        .env(VICTIM, &report)
        // Its temporary directories are created here, so the test can check that they are deleted.
        .env("TMPDIR", directory.path())
        .stdout(Stdio::null())
        .spawn()
        .unwrap();
    until("the victim has started its servers", super::STARTUP_TIMEOUT, async || report.exists()).await;
    let groups: Vec<u32> = fs::read_to_string(&report).unwrap().lines().map(|pid| group(pid).unwrap()).collect();
    assert_eq!(groups.len(), 2);
    assert!(count_processes(&groups) >= 4, "there are two servers and two guards");

    victim.kill().unwrap();
    victim.wait().unwrap();

    until("all processes have exited", TIMEOUT, async || count_processes(&groups) == 0).await;
    let remaining: Vec<_> = fs::read_dir(directory.path()).unwrap().map(|entry| entry.unwrap().file_name()).collect();
    assert_eq!(remaining, ["report"]);
}

/// Starts two servers, stops one of them, writes their process ids to `report`, and waits to be killed.
async fn victim(report: &Path) {
    let mut redis = Redis::start(Options::default()).await;
    let rabbit = Rabbit::start().await;
    redis.pause();
    let draft = report.with_extension("draft");
    fs::write(&draft, format!("{}\n{}\n", redis.pid(), rabbit.pid())).unwrap();
    fs::rename(&draft, report).unwrap();
    std::future::pending::<()>().await;
}

/// The process group of a process, or `None` if the process has exited or is a zombie.
fn group(pid: &str) -> Option<u32> {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    // The fields after the name: state, parent, group. The name can contain any character.
    let mut fields = stat.rsplit_once(") ")?.1.split(' ');
    let state = fields.next()?;
    if state == "Z" { None } else { fields.nth(1)?.parse().ok() }
}

/// The number of processes in these groups.
fn count_processes(groups: &[u32]) -> usize {
    let processes = fs::read_dir("/proc").unwrap().filter_map(|entry| entry.unwrap().file_name().into_string().ok());
    processes.filter(|pid| group(pid).is_some_and(|group| groups.contains(&group))).count()
}

mod waits_on_virtual_time {
    use tokio::time::{Instant, sleep};

    use crate::rig::{TIMEOUT, while_progressing};

    /// Work that takes ten times the limit, and makes progress twice within each limit, up to `steps_max`.
    async fn await_slow_work(steps_max: u64) {
        let start = Instant::now();
        let steps = async || steps_max.min(2 * start.elapsed().as_secs() / TIMEOUT.as_secs());
        while_progressing("slow work", TIMEOUT, steps, sleep(10 * TIMEOUT)).await;
    }

    #[tokio::test(start_paused = true)]
    async fn work_that_progresses_may_outlast_the_limit() {
        await_slow_work(u64::MAX).await;
    }

    #[tokio::test(start_paused = true)]
    #[should_panic(expected = "no progress beyond 5 for 60s: slow work")]
    async fn work_that_stands_still_fails() {
        await_slow_work(5).await;
    }
}
