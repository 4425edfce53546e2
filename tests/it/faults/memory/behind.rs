//! A Redis that the backlog of a working endpoint fills: who loses events, and when nobody does.

use std::ops::Range;
use std::time::Duration;

use serde_json::{Value, json};

use super::{MIB, call, installation, publish, redis_with};
use crate::faults::figures::report;
use crate::faults::installation::{Installation, OutcomeQueue, QUEUE, backlog, metric, queue_depth, set_plan};
use crate::rig::publish::Publisher;
use crate::rig::rabbit::Rabbit;
use crate::rig::recadero::Process;
use crate::rig::receiver::{Receiver, Response};
use crate::rig::redis::Redis;
use crate::rig::until;

const EVENT_BYTES: usize = 20_000;
/// The events that wait in each small workspace.
const FEW: usize = 20;
/// More events than a Redis of 10 MiB has room for.
const TOO_MANY: usize = 600;
/// A process that a busy machine has stalled gives all backlogs a minute to drain.
const LIMIT: Duration = Duration::from_secs(120);
/// A deliverer decides at every second look at a full store.
const LOOKS: f64 = 10.0;

/// The servers, and a publisher.
pub struct Servers {
    pub redis: Redis,
    pub rabbit: Rabbit,
    pub publisher: Publisher,
}

impl Servers {
    pub async fn start(maxmemory: usize) -> Self {
        let (redis, rabbit) = (redis_with(maxmemory).await, Rabbit::shared().await);
        Self { publisher: Publisher::connect(rabbit.url()).await, redis, rabbit }
    }

    pub fn installation(&self) -> Installation {
        // Each eviction waits for a pass over all partitions.
        let installation = installation(&self.redis.url(), &self.rabbit).with("RECADERO_PARTITIONS", "4");
        installation.with("RECADERO_AMQP_PREFETCH", "32")
    }

    pub async fn publish(&self, tenant: usize, numbers: Range<usize>) {
        publish(&self.publisher, tenant..tenant + 1, numbers, EVENT_BYTES).await;
    }

    pub async fn percent_used(&self) -> u64 {
        let info = self.redis.info("memory").await;
        let value = |name| info.lines().find_map(|line| line.strip_prefix(name)?.trim().parse::<u64>().ok()).unwrap();
        100 * value("used_memory:") / value("maxmemory:")
    }
}

/// Creates a workspace with an endpoint that has these settings. Returns the endpoint's path in the API.
pub async fn create(process: &Process, tenant: usize, receiver: &Receiver, mut settings: Value) -> String {
    set_plan(process, &format!("w{tenant}")).await;
    settings["url"] = format!("{}/w{tenant}", receiver.url()).into();
    settings["events"] = json!(["*"]);
    let path = format!("/v1/workspaces/w{tenant}/endpoints");
    let (status, body) = process.api("POST", &path, Some(&settings)).await;
    assert_eq!(status, 201, "{body}");
    format!("{path}/{}", body["id"].as_str().unwrap())
}

fn slow_rate() -> Value {
    json!({"rate": {"events": 1, "per_seconds": 10}})
}

async fn remove_rate(process: &Process, path: &str) {
    let (status, body) = process.api("PATCH", path, Some(&json!({"rate": null}))).await;
    assert_eq!(status, 200, "{body}");
}

pub async fn until_routed(process: &Process, events: usize) {
    let is_routed = async || metric(process, "events_routed_total", "").await == events as f64;
    until("the intake has stored all events", LIMIT, is_routed).await;
}

pub async fn evicted(process: &Process) -> f64 {
    metric(process, "events_dropped_total", "reason=\"backlog_bytes\"").await
}

/// The ids of the events that a tenant has received, once the last one is among them.
pub async fn received(receiver: &Receiver, tenant: usize, last: usize) -> Vec<usize> {
    let ids = || -> Vec<usize> {
        let requests = receiver.requests_at(&format!("/w{tenant}"));
        requests.iter().map(|request| request.header("webhook-id").unwrap().parse().unwrap()).collect()
    };
    until("the last event arrives", LIMIT, async || ids().contains(&last)).await;
    let mut ids = ids();
    ids.dedup();
    ids
}

/// The workspace and the reason of the next warning.
async fn next_warning(warnings: &OutcomeQueue) -> Vec<String> {
    let outcomes = warnings.at_least(1).await.into_iter().map(|text| serde_json::from_str::<Value>(&text).unwrap());
    outcomes.map(|it| format!("{} {}", it["workspace"].as_str().unwrap(), it["reason"].as_str().unwrap())).collect()
}

/// `w1` is disabled, and `w2` has failed. `w0` may send one event in ten seconds, and gets so many.
async fn fill_beside_small_workspaces(on_exhausted: &str, retry_delays: &str, events: usize) {
    let servers = Servers::start(24 * MIB).await;
    let process = servers.installation().with("RECADERO_RETRY_DELAYS", retry_delays).serve().await;
    let warnings = OutcomeQueue::bind(&servers.rabbit, "endpoint.warning").await;
    let (receiver, failing) = (Receiver::ok().await, Receiver::start(|_| Response::status(503)).await);
    let settings = json!({"on_exhausted": on_exhausted});
    let slow = create(&process, 0, &receiver, slow_rate()).await;
    let disabled = create(&process, 1, &receiver, settings.clone()).await;
    let failed = create(&process, 2, &failing, settings).await;
    create(&process, 3, &receiver, json!({})).await;
    call(&process, "POST", &format!("{disabled}/disable")).await;
    for tenant in [1, 2] {
        servers.publish(tenant, 0..FEW).await;
    }
    failing.wait_for(1, LIMIT).await;

    let mut published = 0;
    while servers.percent_used().await < 84 {
        servers.publish(0, published..published + 25).await;
        published += 25;
        until_routed(&process, 2 * FEW + published).await;
    }
    assert_eq!((next_warning(&warnings).await, evicted(&process).await), (vec!["w0 behind".to_owned()], 0.0));
    servers.publish(0, published..events).await;
    servers.publish(3, 0..FEW).await;
    assert_eq!(received(&receiver, 3, FEW - 1).await, Vec::from_iter(0..FEW));
    assert_eq!(next_warning(&warnings).await, ["w0 dropped"]);

    failing.respond_with(|_| Response::ok());
    call(&process, "POST", &format!("{failed}/disable")).await;
    for (tenant, path, receiver) in [(1, disabled, &receiver), (2, failed, &failing)] {
        call(&process, "POST", &format!("{path}/enable")).await;
        assert_eq!(received(receiver, tenant, FEW - 1).await, Vec::from_iter(0..FEW), "w{tenant}");
    }
    remove_rate(&process, &slow).await;
    let arrived = received(&receiver, 0, events - 1).await;
    let lost = events - arrived.len();
    assert!(lost > 0 && arrived.is_sorted() && arrived.ends_with(&Vec::from_iter(events - 500..events)), "{arrived:?}");
    until("the losses are counted", LIMIT, async || evicted(&process).await == lost as f64).await;
    report(&[("events", events.into()), ("evicted", lost.into()), ("of others", 0.into())]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_endpoint_with_a_low_rate_loses_its_oldest_events_and_its_neighbours_none() {
    fill_beside_small_workspaces("drop", "1h", 1_100).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn held_events_stay_and_the_intake_goes_on_while_a_neighbour_gets_twice_the_memory() {
    fill_beside_small_workspaces("hold", "10ms", 2_500).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_receiver_that_answers_200_slowly_does_not_stop_the_intake_for_others() {
    let servers = Servers::start(10 * MIB).await;
    let process = servers.installation().serve().await;
    let (slow, fast) = (Receiver::start(|_| Response::ok().after(Duration::from_secs(1))).await, Receiver::ok().await);
    create(&process, 0, &slow, json!({})).await;
    create(&process, 1, &fast, json!({})).await;
    servers.publish(0, 0..TOO_MANY).await;
    servers.publish(1, 0..FEW).await;
    assert_eq!(received(&fast, 1, FEW - 1).await, Vec::from_iter(0..FEW));
    let evicted = evicted(&process).await;
    assert!(evicted > 0.0 && backlog(&process, 0).await > 100, "{evicted}");
    report(&[("events", TOO_MANY.into()), ("evicted", evicted.into()), ("of others", 0.into())]);
}

/// Waits until the intake has stopped.
async fn until_full(router: &Process) {
    let is_stopped = async || metric(router, "intake_stopped", "reason=\"store_full\"").await == 1.0;
    until("the intake waits", LIMIT, is_stopped).await;
}

/// Lets a deliverer decide several times, and checks that it evicts nothing.
async fn assert_waits(servers: &Servers, deliverer: &Process) {
    let count = async |operation: &str| {
        metric(deliverer, "store_operation_duration_seconds_count", &format!("operation=\"{operation}\"")).await
    };
    // Each look follows a pass over the four partitions.
    let enough = count("maintain").await + 4.0 * LOOKS;
    until("the deliverer has looked", LIMIT, async || count("maintain").await >= enough).await;
    assert_eq!(evicted(deliverer).await, 0.0);
    assert!(servers.percent_used().await > 90 && queue_depth(&servers.rabbit, QUEUE).await > 0);
}

/// Removes the rate of `w0`, which then gets all its events.
async fn assert_drains(servers: &Servers, process: &Process, path: &str, receiver: &Receiver) {
    // A full Redis refuses changes.
    servers.redis.cli(&["CONFIG", "SET", "maxmemory", "40mb"]).await;
    remove_rate(process, path).await;
    assert_eq!(received(receiver, 0, TOO_MANY - 1).await, Vec::from_iter(0..TOO_MANY));
    report(&[("events", TOO_MANY.into()), ("lost", 0.into())]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_only_customer_loses_nothing_and_waits() {
    let servers = Servers::start(10 * MIB).await;
    let (process, receiver) = (servers.installation().serve().await, Receiver::ok().await);
    let slow = create(&process, 0, &receiver, slow_rate()).await;
    set_plan(&process, "without-endpoints").await;
    servers.publish(0, 0..TOO_MANY).await;
    until_full(&process).await;
    assert_waits(&servers, &process).await;
    assert_drains(&servers, &process, &slow, &receiver).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn with_the_option_the_intake_waits_and_a_small_disabled_endpoint_loses_nothing_in_vain() {
    let servers = Servers::start(10 * MIB).await;
    let process = servers.installation().with("RECADERO_EVICT_BEHIND", "false").serve().await;
    let receiver = Receiver::ok().await;
    let slow = create(&process, 0, &receiver, slow_rate()).await;
    call(&process, "POST", &format!("{}/disable", create(&process, 1, &receiver, json!({})).await)).await;
    servers.publish(1, 0..FEW / 2).await;
    servers.publish(0, 0..TOO_MANY).await;
    until_full(&process).await;
    assert_waits(&servers, &process).await;
    assert_eq!(backlog(&process, 1).await, FEW as u64 / 2);
    assert_drains(&servers, &process, &slow, &receiver).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_backlog_from_a_time_without_deliverer_gets_time_to_drain_also_after_a_restart() {
    let servers = Servers::start(10 * MIB).await;
    let router = servers.installation().with("RECADERO_ROLES", "api,router").serve().await;
    let receiver = Receiver::ok().await;
    // The events need two minutes at this rate.
    let slow = create(&router, 0, &receiver, json!({"rate": {"events": 3, "per_seconds": 1}})).await;
    create(&router, 1, &receiver, json!({})).await;
    servers.publish(0, 0..TOO_MANY).await;
    until_full(&router).await;
    // This is the fault: the shortest absence that counts is three seconds.
    tokio::time::sleep(Duration::from_secs(3)).await;
    let installation = servers.installation().with("RECADERO_ROLES", "deliverer");
    let mut first = installation.serve().await;
    assert_waits(&servers, &first).await;
    let second = installation.serve().await;
    first.term(LIMIT).await;
    assert_waits(&servers, &second).await;
    assert_drains(&servers, &router, &slow, &receiver).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_backlog_of_postponed_attempts_is_not_evicted() {
    let servers = Servers::start(10 * MIB).await;
    let (receiver, mut proxy) = (Receiver::ok().await, Receiver::ok().await);
    proxy.stop();
    let mut process = servers.installation().with("RECADERO_EGRESS_PROXY", &proxy.url()).serve().await;
    let slow = create(&process, 0, &receiver, json!({"rate": {"events": 1, "per_seconds": 1}})).await;
    create(&process, 1, &receiver, json!({})).await;
    servers.publish(0, 0..1).await;
    let is_postponed = async || metric(&process, "deliveries_postponed_total", "reason=\"proxy\"").await > 0.0;
    until("an attempt is postponed", LIMIT, is_postponed).await;
    servers.publish(0, 1..TOO_MANY).await;
    until_full(&process).await;
    assert_waits(&servers, &process).await;
    process.term(LIMIT).await;
    assert_drains(&servers, &servers.installation().serve().await, &slow, &receiver).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn dead_receivers_that_look_like_our_outage_do_not_stop_the_intake_for_a_shared_host() {
    let servers = Servers::start(10 * MIB).await;
    let process = servers.installation().serve().await;
    let shared = Receiver::ok().await;
    let mut dying = Vec::new();
    for host in 1..=3 {
        dying.push(Receiver::start_at([127, 0, 1, host].into(), |_| Response::ok()).await);
    }
    for tenant in 0..13 {
        let receiver = dying.get(tenant).unwrap_or(&shared);
        create(&process, tenant, receiver, json!({})).await;
        servers.publish(tenant, 0..1).await;
        received(receiver, tenant, 0).await;
    }
    dying.iter_mut().for_each(Receiver::stop);
    servers.publish(1, 1..3).await;
    servers.publish(0, 1..TOO_MANY).await;
    for tenant in 3..13 {
        servers.publish(tenant, 1..5).await;
        assert_eq!(received(&shared, tenant, 4).await, Vec::from_iter(0..5));
    }
    assert_eq!((metric(&process, "egress_outage", "").await, backlog(&process, 1).await), (1.0, 2));
    let evicted = evicted(&process).await;
    assert!(evicted > 0.0 && backlog(&process, 0).await > 100, "{evicted}");
    report(&[("events", TOO_MANY.into()), ("evicted", evicted.into()), ("of others", 0.into())]);
}
