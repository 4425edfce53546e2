//! Faults of RabbitMQ under traffic: kills, closed connections and deleted queues. Also routers that are killed while
//! they hold messages.

mod broker;
mod consumers;
mod network;
mod shared_queues;

use std::time::Duration;

use lapin::options::QueueDeleteOptions;

use self::consumers::until_consumers;
use super::installation::{Installation, QUEUE, create_endpoints, metric, queue_depth, until_idle};
use super::proxy::{Mode, Proxy};
use super::upstream::{Traffic, TrafficPlan};
use super::{TIMEOUT, ms, sized};
use crate::rig::cluster::Cluster;
use crate::rig::publish::Publisher;
use crate::rig::rabbit::Rabbit;
use crate::rig::recadero::Process;
use crate::rig::receiver::{Receiver, Response};
use crate::rig::redis::{Options, Redis};
use crate::rig::until;

const LANES: [u16; 8] = [1, 1, 1, 1, 1, 1, 1, 4];

/// The time until RabbitMQ has written the declaration of a queue to disk; see `Rabbit::kill`.
pub const DECLARATION_WRITTEN: Duration = Duration::from_secs(2);

/// The queue for rejected messages.
pub const REJECTED: &str = "recadero.rejected";

/// Starts a receiver whose responses take 10 ms.
pub async fn receiver() -> Receiver {
    Receiver::start(|_| Response::ok().after(ms(10))).await
}

/// Starts a proxy to RabbitMQ. Returns it with its URL, which sets a heartbeat of two seconds.
pub async fn proxied(rabbit: &Rabbit) -> (Proxy, String) {
    let mut url = url::Url::parse(rabbit.url()).unwrap();
    let proxy = Proxy::to(url.port().unwrap()).await;
    url.set_port(Some(proxy.port())).unwrap();
    url.set_query(Some("heartbeat=2"));
    (proxy, url.to_string())
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn rabbitmq_killed_and_restarted_loses_and_repeats_nothing() {
    let receiver = receiver().await;
    let (redis, mut cluster) = tokio::join!(Redis::start(Options::default()), Cluster::start(1, &[]));
    let rabbit = &mut cluster.nodes[0];
    let process = Installation::new(&redis.url(), rabbit.url()).serve().await;
    create_endpoints(&process, &receiver, &LANES).await;
    tokio::time::sleep(DECLARATION_WRITTEN).await;
    let traffic = Traffic::start(rabbit.url(), TrafficPlan::new(LANES.len(), sized(1_500, 20_000)));
    let mut kills = 0;
    for _ in 0..sized(1, 8) {
        receiver.wait_for(receiver.count() + 200, TIMEOUT).await;
        rabbit.kill();
        kills += 1;
        until("broker_connected is 0", TIMEOUT, async || metric(&process, "broker_connected", "").await == 0.0).await;
        rabbit.restart().await;
    }
    assert!(!traffic.is_finished(), "publishing ended before the kills");

    let ledger = traffic.finish().await;
    ledger.wait_for_arrival(&receiver, TIMEOUT).await;
    until_idle(&process, LANES.len()).await;
    let findings = ledger.verify(&receiver, &LANES);
    findings.report(&[("kills", kills.into())]);
    assert_eq!(findings.repeats, 0, "{findings}");
    assert_eq!((queue_depth(rabbit, QUEUE).await, queue_depth(rabbit, REJECTED).await), (0, 0));
    until_consumers(&cluster, 0, 1, 1).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_consumer_cut_off_in_the_middle_of_batches_loses_and_repeats_nothing() {
    let (receiver, rabbit) = (receiver().await, Rabbit::shared().await);
    let redis = Redis::start(Options::default()).await;
    let (proxy, url) = proxied(&rabbit).await;
    let process = Installation::new(&redis.url(), &url).serve().await;
    create_endpoints(&process, &receiver, &LANES).await;
    let traffic = Traffic::start(rabbit.url(), TrafficPlan::new(LANES.len(), sized(1_500, 20_000)));
    receiver.wait_for(50, TIMEOUT).await;
    for _ in 0..sized(15, 200) {
        proxy.cut();
        tokio::time::sleep(ms(150)).await;
    }
    // Events that are appended now are not acknowledged, because the acknowledgements are dropped.
    proxy.set_mode(Mode::DropRequests);
    tokio::time::sleep(ms(500)).await;
    proxy.cut();
    proxy.set_mode(Mode::Pass);

    let ledger = traffic.finish().await;
    ledger.wait_for_arrival(&receiver, TIMEOUT).await;
    until_idle(&process, LANES.len()).await;
    let findings = ledger.verify(&receiver, &LANES);
    findings.report(&[("cuts", proxy.cuts().into())]);
    assert_eq!(findings.repeats, 0, "{findings}");
    assert_eq!(queue_depth(&rabbit, REJECTED).await, 0);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_router_killed_after_the_append_and_before_the_ack_repeats_nothing() {
    let (receiver, rabbit) = (receiver().await, Rabbit::shared().await);
    let redis = Redis::start(Options::default()).await;
    let (proxy, url) = proxied(&rabbit).await;
    let mut process = Installation::new(&redis.url(), &url).serve().await;
    create_endpoints(&process, &receiver, &LANES).await;
    proxy.set_mode(Mode::DropRequests);
    let ledger = Traffic::start(rabbit.url(), TrafficPlan::new(LANES.len(), 80)).finish().await;
    ledger.wait_for_arrival(&receiver, TIMEOUT).await;
    process.kill9();
    proxy.cut();
    until("all messages are back in the queue", TIMEOUT, async || queue_depth(&rabbit, QUEUE).await == 80).await;

    proxy.set_mode(Mode::Pass);
    process.restart().await;
    until("all messages are acknowledged", TIMEOUT, async || {
        metric(&process, "events_received_total", "").await == 80.0
    })
    .await;
    assert_eq!(metric(&process, "events_duplicate_total", "").await, 0.0, "no event was published twice");
    until_idle(&process, LANES.len()).await;
    let findings = ledger.verify(&receiver, &LANES);
    findings.report(&[("kills", 1.into())]);
    assert!(
        findings.repeats_per_lane_max <= 1,
        "only an attempt whose outcome was not recorded is repeated: {findings}"
    );
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn no_crash_loop_with_a_full_prefetch_dead_letters_a_healthy_event() {
    let (receiver, rabbit) = (receiver().await, Rabbit::shared().await);
    let redis = Redis::start(Options::default()).await;
    let installation = Installation::new(&redis.url(), rabbit.url());
    let mut process = installation.serve().await;
    create_endpoints(&process, &receiver, &LANES).await;
    assert_eq!(process.term(TIMEOUT).await, 0);
    let ledger = Traffic::start(rabbit.url(), TrafficPlan::new(LANES.len(), 700)).finish().await;

    // The store is full, so the router keeps the messages that it has received.
    redis.cli(&["CONFIG", "SET", "maxmemory", "1"]).await;
    let routers = installation.clone().with("RECADERO_ROLES", "router").with("RECADERO_AMQP_PREFETCH", "512");
    let crashes = sized(25, 60);
    for _ in 0..crashes {
        let mut router = Process::start(&["serve"], &routers.variables());
        until("the router has as many messages as its prefetch allows", TIMEOUT, async || {
            queue_depth(&rabbit, QUEUE).await == 700 - 512
        })
        .await;
        router.kill9();
        until("all messages are back in the queue again", TIMEOUT, async || queue_depth(&rabbit, QUEUE).await == 700)
            .await;
    }
    redis.cli(&["CONFIG", "SET", "maxmemory", "0"]).await;

    process.restart().await;
    ledger.wait_for_arrival(&receiver, TIMEOUT).await;
    until_idle(&process, LANES.len()).await;
    let findings = ledger.verify(&receiver, &LANES);
    findings.report(&[("crashes with 512 unacknowledged events", crashes.into())]);
    assert_eq!(findings.repeats, 0, "{findings}");
    assert_eq!(queue_depth(&rabbit, REJECTED).await, 0, "no event was dead-lettered");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_deleted_queue_is_declared_again_and_later_events_arrive() {
    let (receiver, rabbit) = (receiver().await, Rabbit::shared().await);
    let redis = Redis::start(Options::default()).await;
    let process = Installation::new(&redis.url(), rabbit.url()).serve().await;
    create_endpoints(&process, &receiver, &LANES).await;
    let mut ledger = Traffic::start(rabbit.url(), TrafficPlan::new(LANES.len(), 80)).finish().await;
    ledger.wait_for_arrival(&receiver, TIMEOUT).await;

    let connection = rabbit.connection().await;
    let channel = connection.create_channel().await.unwrap();
    for queue in [QUEUE, REJECTED] {
        channel.queue_delete(queue.into(), QueueDeleteOptions::default()).await.unwrap();
    }

    // One event at a time. RabbitMQ returns an event if there is no queue, and it is published again.
    let plan = TrafficPlan { batch: 1, pause: ms(5), id_prefix: "after", ..TrafficPlan::new(LANES.len(), 80) };
    ledger.0.extend(Traffic::start(rabbit.url(), plan).finish().await.0);
    ledger.wait_for_arrival(&receiver, TIMEOUT).await;
    until_idle(&process, LANES.len()).await;
    let findings = ledger.verify(&receiver, &LANES);
    findings.report(&[]);
    assert_eq!(findings.repeats, 0, "{findings}");

    // Recadero notices that the queue for rejected messages is missing when it needs the queue.
    channel.queue_delete(REJECTED.into(), QueueDeleteOptions::default()).await.unwrap();
    Publisher::connect(rabbit.url()).await.event("message.received", "w0", "poison", b"not JSON").await;
    until("the message is rejected", TIMEOUT, async || queue_depth(&rabbit, REJECTED).await == 1).await;
    until("all messages are acknowledged", TIMEOUT, async || {
        metric(&process, "events_rejected_total", "").await == 1.0
    })
    .await;
}
