//! No consumer stays behind in RabbitMQ. One that nobody reads can become the active one, and stop its queue.

use std::time::Duration;

use futures_util::future::join_all;

use super::{DECLARATION_WRITTEN, LANES, REJECTED, receiver};
use crate::faults::installation::{Installation, create_endpoints, queue_depth, until_idle};
use crate::faults::proxy::Proxy;
use crate::faults::upstream::{Traffic, TrafficPlan};
use crate::faults::{TIMEOUT, sized};
use crate::rig::cluster::Cluster;
use crate::rig::publish::Publisher;
use crate::rig::rabbit::Rabbit;
use crate::rig::redis::{Options, Redis};
use crate::rig::until;

/// The class and method of `basic.consume`, followed by a reserved field.
const BASIC_CONSUME: &[u8] = &[0, 60, 0, 20, 0, 0];
/// Longer than Recadero waits for a reply.
const TOO_LATE: Duration = Duration::from_secs(12);

/// Waits until each event queue has one consumer per router, and no other queue has any. Only `rabbitmqctl` shows the
/// consumers that stand by.
pub async fn until_consumers(cluster: &Cluster, node: usize, queues: usize, routers: usize) {
    let of_queue = |queue| vec![format!("recadero.events.{queue}"); routers];
    let expected: Vec<String> = (0..queues).flat_map(of_queue).collect();
    until(&format!("each queue has {routers} consumers"), TIMEOUT, async || {
        let listed = cluster.ctl(node, &["list_consumers", "queue_name", "--no-table-headers"]).await;
        let mut consumers: Vec<&str> = listed.lines().collect();
        consumers.sort_unstable();
        println!("consumers: {consumers:?}");
        consumers == expected
    })
    .await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_consumer_that_rabbitmq_starts_too_late_does_not_stay() {
    let (receiver, redis, cluster) = tokio::join!(receiver(), Redis::start(Options::default()), Cluster::start(1, &[]));
    let rabbit = &cluster.nodes[0];
    let mut url = url::Url::parse(rabbit.url()).unwrap();
    let proxy = Proxy::to(url.port().unwrap()).await;
    url.set_port(Some(proxy.port())).unwrap();

    proxy.delay_next(BASIC_CONSUME, TOO_LATE);
    let process = Installation::new(&redis.url(), url.as_str()).serve().await;
    create_endpoints(&process, &receiver, &LANES).await;
    until("the subscription times out", TIMEOUT, async || process.log().contains("timed out after 10 s")).await;
    let ledger = Traffic::start(rabbit.url(), TrafficPlan::new(LANES.len(), 80)).finish().await;
    ledger.wait_for_arrival(&receiver, TIMEOUT).await;
    ledger.verify(&receiver, &LANES).report(&[]);

    Publisher::connect(rabbit.url()).await.event("message.received", "w0", "poison", b"not JSON").await;
    until("the message is rejected", TIMEOUT, async || queue_depth(rabbit, REJECTED).await == 1).await;
    proxy.delay_next(BASIC_CONSUME, TOO_LATE);
    assert_eq!(process.api("GET", "/v1/rejected", None).await.0, 503);
    let (status, listing) = process.api("GET", "/v1/rejected", None).await;
    assert_eq!((status, listing["data"].as_array().map(Vec::len)), (200, Some(1)), "{listing}");
    until_consumers(&cluster, 0, 1, 1).await;
}

/// While the nodes elect leaders, some answers take longer than Recadero waits.
#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn after_restarts_of_a_whole_cluster_each_queue_has_one_consumer_per_router() {
    const QUEUES: usize = 4;
    let (receiver, redis, mut cluster) =
        tokio::join!(receiver(), Redis::start(Options::default()), Cluster::start(3, &[]));
    let installation =
        |node: &Rabbit| Installation::new(&redis.url(), node.url()).with("RECADERO_AMQP_QUEUES", &QUEUES.to_string());
    let routers = [installation(&cluster.nodes[0]).serve().await, installation(&cluster.nodes[1]).serve().await];
    create_endpoints(&routers[0], &receiver, &LANES).await;
    tokio::time::sleep(DECLARATION_WRITTEN).await;
    let traffic = Traffic::start(cluster.nodes[2].url(), TrafficPlan { rate: Some(100), ..TrafficPlan::endless(8) });
    let restarts = sized(2, 10);
    for _ in 0..restarts {
        receiver.wait_for(receiver.count() + 200, TIMEOUT).await;
        cluster.nodes.iter_mut().for_each(Rabbit::kill);
        join_all(cluster.nodes.iter_mut().map(Rabbit::restart)).await;
        until_consumers(&cluster, 0, QUEUES, routers.len()).await;
    }

    let ledger = traffic.stop().await;
    ledger.wait_for_arrival(&receiver, TIMEOUT).await;
    until_idle(&routers[0], LANES.len()).await;
    let timeouts: usize = routers.iter().map(|router| router.log().matches("timed out after").count()).sum();
    ledger.verify(&receiver, &LANES).report(&[("restarts", restarts.into()), ("timeouts logged", timeouts.into())]);
    until_consumers(&cluster, 0, QUEUES, routers.len()).await;
}
