//! RabbitMQ's own reactions: the consumer timeout, the memory alarm, and the election of a new leader.

use std::time::Duration;

use super::consumers::until_consumers;
use super::{DECLARATION_WRITTEN, REJECTED, receiver};
use crate::faults::installation::{Installation, QUEUE, create_endpoints, metric, queue_depth, until_idle};
use crate::faults::proxy::{Mode, Proxy};
use crate::faults::upstream::{Traffic, TrafficPlan};
use crate::faults::{TIMEOUT, ms, sized};
use crate::rig::cluster::Cluster;
use crate::rig::publish::{Publisher, headers};
use crate::rig::rabbit::Rabbit;
use crate::rig::redis::{Options, Redis};
use crate::rig::until;

const LANES: [u16; 8] = [1, 1, 1, 1, 1, 1, 1, 4];

/// RabbitMQ closes the channel of a router that does not acknowledge messages in time, and the router consumes them
/// again. In the full form the timeout is one minute, as long as the router itself waits for the store.
#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_store_outage_longer_than_rabbitmqs_consumer_timeout_loses_and_repeats_nothing() {
    let timeout = Duration::from_secs(sized(2, 60));
    let limit = format!("consumer_timeout = {}", timeout.as_millis());
    let lines = [&*limit, "-rabbit channel_tick_interval 1000"];
    let (receiver, mut redis, cluster) =
        tokio::join!(receiver(), Redis::start(Options::default()), Cluster::start(1, &lines));
    let rabbit = &cluster.nodes[0];
    let process = Installation::new(&redis.url(), rabbit.url()).serve().await;
    create_endpoints(&process, &receiver, &LANES).await;
    let traffic = Traffic::start(rabbit.url(), TrafficPlan::new(LANES.len(), sized(1_000, 10_000)));
    receiver.wait_for(100, TIMEOUT).await;
    redis.pause();
    // In the full form, the router may stop waiting first.
    let closed = async || sized(process.log().contains("acknowledgement on channel"), true);
    until("RabbitMQ has closed a channel", TIMEOUT, closed).await;
    tokio::time::sleep(timeout * 3).await;
    redis.resume();

    let ledger = traffic.finish().await;
    ledger.wait_for_arrival(&receiver, TIMEOUT).await;
    until_idle(&process, LANES.len()).await;
    let findings = ledger.verify(&receiver, &LANES);
    findings.report(&[]);
    assert!(
        findings.repeats_per_lane_max <= 1,
        "only an attempt whose outcome was not recorded is repeated: {findings}"
    );
    until("all messages are acknowledged", TIMEOUT, async || queue_depth(rabbit, QUEUE).await == 0).await;
    assert_eq!(queue_depth(rabbit, REJECTED).await, 0);
    until_consumers(&cluster, 0, 1, 1).await;
}

/// RabbitMQ blocks connections that publish. Connections that only consume and acknowledge are not affected.
#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn during_rabbitmqs_memory_alarm_confirmed_events_are_delivered_and_nothing_is_lost() {
    let cluster = Cluster::start(1, &[]);
    let (receiver, redis, cluster) = tokio::join!(receiver(), Redis::start(Options::default()), cluster);
    let rabbit = &cluster.nodes[0];
    let process = Installation::new(&redis.url(), rabbit.url()).serve().await;
    create_endpoints(&process, &receiver, &LANES).await;
    let traffic = Traffic::start(rabbit.url(), TrafficPlan::endless(LANES.len()));
    receiver.wait_for(100, TIMEOUT).await;

    cluster.ctl(0, &["set_vm_memory_high_watermark", "absolute", "10MB"]).await;
    let other = Publisher::connect(rabbit.url()).await;
    let blocked = async || {
        let publish = other.try_message("amq.fanout", "", headers(&[]), b"");
        tokio::time::timeout(Duration::from_secs(1), publish).await.is_err()
    };
    until("publishers are blocked", TIMEOUT, blocked).await;
    until("the queue is empty", TIMEOUT, async || queue_depth(rabbit, QUEUE).await == 0).await;
    until_idle(&process, LANES.len()).await;
    assert_eq!(metric(&process, "broker_connected", "").await, 1.0, "the consumer is not blocked");
    cluster.ctl(0, &["set_vm_memory_high_watermark", "absolute", "1GB"]).await;

    let before = receiver.count();
    receiver.wait_for(before + 100, TIMEOUT).await;
    let ledger = traffic.stop().await;
    ledger.wait_for_arrival(&receiver, TIMEOUT).await;
    until_idle(&process, LANES.len()).await;
    let findings = ledger.verify(&receiver, &LANES);
    findings.report(&[]);
    assert_eq!(findings.repeats, 0, "{findings}");
    assert_eq!((queue_depth(rabbit, QUEUE).await, queue_depth(rabbit, REJECTED).await), (0, 0));
    until_consumers(&cluster, 0, 1, 1).await;
}

/// The publisher and Recadero connect through a load balancer.
#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn killing_the_queues_leader_loses_and_repeats_nothing() {
    let (receiver, redis, mut cluster) =
        tokio::join!(receiver(), Redis::start(Options::default()), Cluster::start(3, &[]));
    let port = |node: &Rabbit| url::Url::parse(node.url()).unwrap().port().unwrap();
    let balancer = Proxy::to(port(&cluster.nodes[0])).await;
    let mut url = url::Url::parse(cluster.nodes[0].url()).unwrap();
    url.set_port(Some(balancer.port())).unwrap();
    let process = Installation::new(&redis.url(), &format!("{url}?heartbeat=2")).serve().await;
    create_endpoints(&process, &receiver, &LANES).await;
    tokio::time::sleep(DECLARATION_WRITTEN).await;
    let leader = async |cluster: &Cluster, of: usize| {
        let queues = cluster.ctl(of, &["list_queues", "name", "leader", "online"]).await;
        queues.lines().find(|line| line.starts_with(QUEUE)).unwrap_or_else(|| panic!("{queues}")).to_owned()
    };
    let before = leader(&cluster, 0).await;
    assert!(before.starts_with(&format!("{QUEUE}\tn0@localhost")) && before.contains("n2@localhost"), "{before}");
    let traffic = Traffic::start(url.as_str(), TrafficPlan::new(LANES.len(), sized(3_000, 20_000)));
    receiver.wait_for(200, TIMEOUT).await;

    // Events that are appended now are not acknowledged.
    balancer.set_mode(Mode::DropRequests);
    tokio::time::sleep(ms(300)).await;
    cluster.nodes[0].kill();
    balancer.redirect_to(port(&cluster.nodes[1]));
    balancer.set_mode(Mode::Pass);
    balancer.cut();
    receiver.wait_for(receiver.count() + 200, TIMEOUT).await;
    assert!(!traffic.is_finished(), "publishing ended before the kill");

    let ledger = traffic.finish().await;
    ledger.wait_for_arrival(&receiver, TIMEOUT).await;
    until_idle(&process, LANES.len()).await;
    let findings = ledger.verify(&receiver, &LANES);
    findings.report(&[("kills", 1.into())]);
    assert_eq!(findings.repeats, 0, "{findings}");
    assert_eq!(queue_depth(&cluster.nodes[1], QUEUE).await, 0);
    // RabbitMQ lists the consumers of a lost node until that is back.
    cluster.nodes[0].restart().await;
    until_consumers(&cluster, 1, 1, 1).await;
}
