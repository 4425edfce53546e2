//! A Redis that history or dead endpoints fill: what is evicted, and what is not.

pub mod behind;
mod borrowing;
pub mod bounds;
mod long_outage;
mod spill;

use std::ops::Range;
use std::time::Duration;

use futures_util::{StreamExt as _, stream};
use serde_json::Value;

use super::figures::report;
use super::installation::{Installation, QUEUE, backlog, create_endpoint, metric, queue_depth, set_plan};
use super::upstream::incompressible;
use super::{TIMEOUT, sized};
use crate::rig::publish::Publisher;
use crate::rig::rabbit::Rabbit;
use crate::rig::recadero::{Process, run};
use crate::rig::receiver::{Receiver, Response};
use crate::rig::redis::{Options, Redis};
use crate::rig::redis_cluster::RedisCluster;
use crate::rig::until;

pub const MIB: usize = 1 << 20;
/// The events that wait for the disabled endpoint of `w0`.
const WAITING: usize = 200;
/// The size of the events for healthy endpoints.
const EVENT_BYTES: usize = 8 << 10;
/// So many of them are published before the next ones wait for their delivery. Their backlog never fills Redis.
const EVENTS_AT_ONCE: usize = 50;
/// Events of the size of Redis's memory take at least this long to arrive.
const FILL_TIME_MIN: Duration = Duration::from_secs(3);

/// Publishes events of this size. Their numbers select the tenant, and are their ids.
pub async fn publish(publisher: &Publisher, tenants: Range<usize>, numbers: Range<usize>, bytes: usize) {
    let body = format!(r#"{{"filler":"{}"}}"#, incompressible(bytes));
    let names = |number: usize| (format!("w{}", tenants.start + number % tenants.len()), number.to_string());
    let names: Vec<_> = numbers.map(names).collect();
    publisher.events(names.iter().map(|(tenant, id)| ("message.sent", &**tenant, &**id, body.as_bytes()))).await;
}

/// Creates an endpoint, and returns its path in the API.
async fn create(process: &Process, tenant: usize, url: &str) -> String {
    let workspace = format!("w{tenant}");
    set_plan(process, &workspace).await;
    format!("/v1/workspaces/{workspace}/endpoints/{}", create_endpoint(process, &workspace, url, 1).await)
}

pub async fn call(process: &Process, method: &str, path: &str) -> Value {
    let (status, body) = process.api(method, path, None).await;
    assert_eq!(status, 200, "{body}");
    body
}

async fn sum(processes: &[Process], name: &str, labels: &str) -> f64 {
    stream::iter(processes).fold(0.0, async |sum, process| sum + metric(process, name, labels).await).await
}

/// Lets healthy endpoints deliver so many events while others wait for a disabled one. History has to be evicted, and
/// nothing else. Returns the processes, and the paths of the healthy endpoints.
async fn deliver_beside_a_backlog(
    (installation, rabbit): (&Installation, &Rabbit),
    servers: &[&Redis],
    process_count: usize,
    (endpoints, events): (usize, usize),
) -> (Vec<Process>, Vec<String>) {
    let (healthy, repaired) = (Receiver::start(|_| Response::ok().body("o".repeat(500))).await, Receiver::ok().await);
    let processes: Vec<_> = stream::iter(0..process_count).then(|_| installation.serve()).collect().await;
    let (process, url) = (&processes[0], healthy.url());
    let paths = stream::iter(1..=endpoints).map(|tenant| create(process, tenant, &url));
    let paths: Vec<_> = paths.buffered(4).collect().await;
    let disabled = create(process, 0, &repaired.url()).await;
    call(process, "POST", &format!("{disabled}/disable")).await;
    let publisher = Publisher::connect(rabbit.url()).await;
    publish(&publisher, 0..1, 0..WAITING, 800).await;

    // A process looks at the memory four times a second. No real Redis is so small that it fills up between two looks.
    let share_of_memory = (EVENTS_AT_ONCE * EVENT_BYTES) as f64 / bounds::figure(servers[0], "maxmemory").await;
    let mut pace = tokio::time::interval(FILL_TIME_MIN.mul_f64(share_of_memory));
    pace.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    for first in (0..events).step_by(EVENTS_AT_ONCE) {
        pace.tick().await;
        publish(&publisher, 1..endpoints + 1, first..first + EVENTS_AT_ONCE, EVENT_BYTES).await;
        healthy.wait_for(first + EVENTS_AT_ONCE, TIMEOUT).await;
    }
    for server in servers {
        assert!(!server.info("errorstats").await.contains("OOM"), "Redis has refused events");
    }
    assert!(processes.iter().all(|process| !process.log().contains("store_full")), "the intake has stopped");
    let (rows, payloads) = ("kind=\"rows\"", "kind=\"payloads\"");
    let cut =
        [sum(&processes, "store_evicted_total", rows).await, sum(&processes, "store_evicted_total", payloads).await];
    assert!(cut[1] > 0.0, "the history has not filled Redis");
    assert_eq!((sum(&processes, "events_dropped_total", "").await, backlog(process, 0).await), (0.0, WAITING as u64));

    call(process, "POST", &format!("{disabled}/enable")).await;
    let arrived = repaired.wait_for(WAITING, TIMEOUT).await;
    let ids: Vec<usize> =
        arrived.iter().map(|request| request.header("webhook-id").unwrap().parse().unwrap()).collect();
    assert_eq!(ids, (0..WAITING).collect::<Vec<_>>());
    report(&[
        ("events", events.into()),
        ("rows cut", cut[0].into()),
        ("payloads cut", cut[1].into()),
        ("lost", 0.into()),
    ]);
    (processes, paths)
}

pub async fn redis_with(maxmemory: usize) -> Redis {
    Redis::start(Options { maxmemory: Some(maxmemory as u64), ..Options::default() }).await
}

pub fn installation(redis: &str, rabbit: &Rabbit) -> Installation {
    Installation::new(redis, rabbit.url()).with("RECADERO_TIMEOUT", "5s").with("RECADERO_GENTLE_ENABLE", "false")
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_history_of_healthy_endpoints_costs_no_waiting_event_and_people_are_told() {
    let (redis, rabbit) = (redis_with(20 * MIB).await, Rabbit::shared().await);
    // The gauges need a pass over all partitions. On a busy machine, maintenance visits only one every two seconds.
    let installation = installation(&redis.url(), &rabbit).with("RECADERO_PARTITIONS", "4");
    let (processes, paths) = deliver_beside_a_backlog((&installation, &rabbit), &[&redis], 1, (75, 3_750)).await;
    let process = &processes[0];

    let logs = stream::iter(&paths).then(async |path| call(process, "GET", &format!("{path}/attempts")).await);
    let logs: Vec<_> = logs.collect().await;
    let log = logs.iter().min_by_key(|log| log["data"].as_array().unwrap().len()).unwrap();
    let oldest = &log["data"].as_array().unwrap().last().unwrap()["at"];
    assert!(log["reach"]["cut_at"].is_string() && log["next_cursor"].is_null(), "{log}");
    assert_eq!((&log["reach"]["complete_since"], &log["reach"]["oldest_at"]), (oldest, oldest));
    assert!(process.log().contains("Redis memory above 70 %"), "{}", process.log());

    let memory = async |kind: &str| metric(process, "store_memory_bytes", &format!("kind=\"{kind}\"")).await;
    until("the kinds explain the memory", TIMEOUT, async || {
        let history = memory("history").await / memory("used").await;
        (0.6..1.0).contains(&history) && memory("ids").await > 0.0 && memory("waiting").await == 0.0
    })
    .await;
    let name_servers = ("RECADERO_NAME_SERVERS", "127.0.0.1:9");
    let variables = [installation.variables(), vec![name_servers]].concat();
    let (_, output) = run(&["doctor", "--management-url", "http://127.0.0.1:9"], &variables).await;
    assert!(output.contains("the largest workspaces: w") && output.contains("history "), "{output}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn many_endpoints_deliver_ten_times_the_memory_of_redis() {
    let (endpoints, maxmemory) = sized((200, 8 * MIB), (2_000, 32 * MIB));
    let (redis, rabbit) = (redis_with(maxmemory).await, Rabbit::shared().await);
    let load = (endpoints, (10 * maxmemory / EVENT_BYTES).next_multiple_of(EVENTS_AT_ONCE));
    deliver_beside_a_backlog((&installation(&redis.url(), &rabbit), &rabbit), &[&redis], 1, load).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn each_primary_of_a_cluster_gives_up_its_history() {
    // What is never evicted has to stay below 80 %. In the full size, it grows to about 10 MiB on each primary.
    let (endpoints, maxmemory, times) = sized((60, 8 * MIB, 1), (2_000, 14 * MIB, 10));
    let cluster = RedisCluster::start_without_replicas(&["--maxmemory", &maxmemory.to_string()]).await;
    let (rabbit, servers) = (Rabbit::shared().await, cluster.primaries.iter().collect::<Vec<_>>());
    let load = (endpoints, (times * servers.len() * maxmemory / EVENT_BYTES).next_multiple_of(EVENTS_AT_ONCE));
    deliver_beside_a_backlog((&installation(&cluster.urls(), &rabbit), &rabbit), &servers, 2, load).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_many_dead_endpoints_of_one_workspace_cost_another_no_event() {
    let (redis, rabbit) = (redis_with(12 * MIB).await, Rabbit::shared().await);
    // Each eviction waits for a pass over all partitions.
    let installation = installation(&redis.url(), &rabbit).with("RECADERO_PARTITIONS", "16");
    let processes = [installation.serve().await, installation.serve().await];
    let process = &processes[0];
    // Each endpoint of `w0` has less than those of the others, which are in the partitions of both processes.
    for tenant in [0; 12].into_iter().chain(1..=4) {
        call(process, "POST", &format!("{}/disable", create(process, tenant, "http://127.0.0.1:9/").await)).await;
    }
    let publisher = Publisher::connect(rabbit.url()).await;
    publish(&publisher, 1..5, 0..4 * 150, EVENT_BYTES).await;
    publish(&publisher, 0..1, 0..1_500, EVENT_BYTES).await;

    until("all events have a place or were evicted", TIMEOUT, async || {
        let is_stored = sum(&processes, "events_routed_total", "").await == 2_100.0;
        is_stored && metric(process, "store_memory_bytes", "kind=\"used\"").await < 0.81 * (12 * MIB) as f64
    })
    .await;
    let dropped = sum(&processes, "events_dropped_total", "reason=\"backlog_bytes\"").await;
    assert!(dropped > 0.0 && backlog(process, 0).await > 0);
    for tenant in 1..=4 {
        assert_eq!(backlog(process, tenant).await, 150, "w{tenant}");
    }
    report(&[("dropped", dropped.into()), ("of others", 0.into())]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn without_maxmemory_the_option_is_the_limit_and_the_intake_waits_at_it() {
    let (redis, rabbit) = (Redis::start(Options::default()).await, Rabbit::shared().await);
    let installation = installation(&redis.url(), &rabbit)
        .with("RECADERO_REDIS_MAX_MEMORY", "8MiB")
        .with("RECADERO_AMQP_PREFETCH", "32");
    let router = installation.clone().with("RECADERO_ROLES", "api,router").serve().await;
    let receiver = Receiver::ok().await;
    create(&router, 0, &receiver.url()).await;
    publish(&Publisher::connect(rabbit.url()).await, 0..1, 0..400, 8 * EVENT_BYTES).await;
    let is_stopped = async || metric(&router, "intake_stopped", "reason=\"store_full\"").await == 1.0;
    until("the intake waits", TIMEOUT, is_stopped).await;
    let (stored, held) = (backlog(&router, 0).await, queue_depth(&rabbit, QUEUE).await);
    assert!(stored < 200 && held > 100, "{stored} events are in Redis, and {held} in RabbitMQ");

    let deliverer = installation.with("RECADERO_ROLES", "deliverer").serve().await;
    let arrived = receiver.wait_for(400, TIMEOUT).await;
    let ids: Vec<usize> =
        arrived.iter().map(|request| request.header("webhook-id").unwrap().parse().unwrap()).collect();
    assert_eq!(ids, (0..400).collect::<Vec<_>>());
    let has_limit = async || metric(&deliverer, "store_memory_bytes", "kind=\"max\"").await == (8 * MIB) as f64;
    until("the metrics show the limit", TIMEOUT, has_limit).await;
    report(&[("events", 400.into()), ("held in RabbitMQ", held.into()), ("lost", 0.into())]);
}
