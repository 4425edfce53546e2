//! The routers of several processes share the queues.
//!
//! `RECADERO_TEST_OLD` names the program of an earlier release, which then runs beside those that come and go.

use std::path::PathBuf;
use std::time::Duration;

use super::consumers::until_consumers;
use super::{REJECTED, receiver};
use crate::faults::installation::{Installation, create_endpoints, metric, queue_depth, until_idle};
use crate::faults::upstream::{Traffic, TrafficPlan};
use crate::faults::{TIMEOUT, sized};
use crate::rig::cluster::Cluster;
use crate::rig::publish::Publisher;
use crate::rig::recadero::{Process, run};
use crate::rig::receiver::Receiver;
use crate::rig::redis::{Options, Redis};
use crate::rig::until;

const QUEUES: usize = 8;
/// With so many workspaces, each queue has some.
const LANES: [u16; 64] = [1; 64];

struct Site {
    installation: Installation,
    /// The process with the other roles.
    others: Process,
    receiver: Receiver,
    cluster: Cluster,
    redis: Redis,
}

impl Site {
    async fn start() -> Self {
        let (receiver, redis, cluster) =
            tokio::join!(receiver(), Redis::start(Options::default()), Cluster::start(1, &[]));
        let installation =
            Installation::new(&redis.url(), cluster.nodes[0].url()).with("RECADERO_AMQP_QUEUES", &QUEUES.to_string());
        let of_others = installation.clone().with("RECADERO_ROLES", "api,deliverer");
        // An earlier release starts only on data of its own format.
        let others = match std::env::var_os("RECADERO_TEST_OLD").map(PathBuf::from) {
            Some(program) => Process::serve_with_program(&program, &of_others.variables()).await,
            None => of_others.serve().await,
        };
        create_endpoints(&others, &receiver, &LANES).await;
        Self { installation: installation.with("RECADERO_ROLES", "router"), others, receiver, cluster, redis }
    }

    fn traffic(&self) -> Traffic {
        Traffic::start(
            self.cluster.nodes[0].url(),
            TrafficPlan { rate: Some(150), ..TrafficPlan::endless(LANES.len()) },
        )
    }

    /// How many events each router stores while the next 256 arrive.
    async fn shares(&self, routers: &[&Process]) -> Vec<f64> {
        let mut shares = Vec::new();
        for router in routers {
            shares.push(-stored(router).await);
        }
        self.receiver.wait_for(self.receiver.count() + 256, TIMEOUT).await;
        for (share, router) in shares.iter_mut().zip(routers) {
            *share += stored(router).await;
        }
        println!("shares: {shares:?}");
        shares
    }

    async fn until_shared(&self, first: &Process, second: &Process) {
        let is_shared = async || self.shares(&[first, second]).await.iter().all(|share| *share > 0.0);
        until("both routers store events", TIMEOUT, is_shared).await;
    }

    async fn verify(&self, traffic: Traffic) {
        let ledger = traffic.stop().await;
        ledger.wait_for_arrival(&self.receiver, TIMEOUT).await;
        until_idle(&self.others, LANES.len()).await;
        let findings = ledger.verify(&self.receiver, &LANES);
        findings.report(&[]);
        assert_eq!(findings.repeats, 0, "{findings}");
    }
}

async fn stored(router: &Process) -> f64 {
    metric(router, "events_received_total", "").await
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn routers_that_come_and_go_share_the_queues_and_keep_the_order() {
    let site = Site::start().await;
    let mut old = None;
    if let Some(program) = std::env::var_os("RECADERO_TEST_OLD").map(PathBuf::from) {
        old = Some(Process::serve_with_program(&program, &site.installation.variables()).await);
    }
    let mut routers = vec![site.installation.serve().await];
    let traffic = site.traffic();
    for round in 0..sized(2, 20) {
        routers.push(site.installation.serve().await);
        // The priorities of 0.6.0 keep all queues with it on RabbitMQ 4.
        if old.is_none() {
            site.until_shared(&routers[0], &routers[1]).await;
        }
        let third = site.installation.serve().await;
        site.shares(&[&routers[0], &routers[1], &third]).await;
        for mut leaving in [routers.remove(0), third] {
            if round % 2 == 0 {
                assert_eq!(leaving.term(TIMEOUT).await, 0);
            } else {
                leaving.kill9();
            }
        }
        if let Some(old) = &old {
            routers[0].kill9();
            assert!(site.shares(&[old]).await[0] > 0.0, "the earlier release takes over");
            routers[0].restart().await;
        }
    }
    site.verify(traffic).await;
    until_consumers(&site.cluster, 0, QUEUES, 1 + usize::from(old.is_some())).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_router_takes_no_queue_until_redis_accepts_its_writes() {
    let site = Site::start().await;
    let working = site.installation.serve().await;
    // Redis has no replica, so this router could acknowledge nothing.
    let newcomer = site.installation.clone().with("RECADERO_DURABILITY", "replica").serve().await;
    until("the newcomer says why", TIMEOUT, async || newcomer.log().contains("leaves the queue to others")).await;
    until_consumers(&site.cluster, 0, QUEUES, 1).await;
    let traffic = site.traffic();
    site.shares(&[&working, &newcomer]).await;
    site.verify(traffic).await;
    assert_eq!(metric(&newcomer, "intake_stopped", "").await, 0.0, "it has received no event");

    let _replica = Redis::start(Options { replica_of: Some(site.redis.port()), ..Options::default() }).await;
    let plan = TrafficPlan { id_prefix: "later", rate: Some(150), ..TrafficPlan::endless(LANES.len()) };
    let traffic = Traffic::start(site.cluster.nodes[0].url(), plan);
    site.until_shared(&working, &newcomer).await;
    traffic.stop().await;
    until_consumers(&site.cluster, 0, QUEUES, 2).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn no_queue_moves_once_each_router_has_its_share() {
    let site = Site::start().await;
    let first = site.installation.serve().await;
    let traffic = site.traffic();
    site.shares(&[&first]).await;
    let second = site.installation.serve().await;
    let moves = || [&first, &second].map(|router| router.log().matches("passes its queue on").count());
    site.until_shared(&first, &second).await;
    // A queue that is passed on before the other router has subscribed comes back, and moves at the next check.
    tokio::time::sleep(Duration::from_secs(5)).await;
    let settled = moves()[0];
    assert!((QUEUES / 2..=2 * QUEUES).contains(&settled), "{settled}");
    // These take about eight seconds, in which each router checks its share four times.
    for _ in 0..5 {
        site.until_shared(&first, &second).await;
    }
    assert_eq!(moves(), [settled, 0]);
    site.verify(traffic).await;
}

/// Each queue gets an invalid message that cannot be published, which its router would hold for two minutes.
#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_held_rejected_message_moves_with_its_queue() {
    let site = Site::start().await;
    let rabbit = &site.cluster.nodes[0];
    assert_eq!(run(&["topology"], &site.installation.variables()).await.0, 0);
    let publisher = Publisher::connect(rabbit.url()).await;
    site.cluster.ctl(0, &["add_user", "limited", "limited"]).await;
    site.cluster.ctl(0, &["set_permissions", "limited", ".*", r"^recadero\.events", ".*"]).await;
    let limited = rabbit.url().replace("guest:guest", "limited:limited");
    let limited = site.installation.clone().with("RECADERO_AMQP_URL", &limited).with("RECADERO_DECLARE", "false");
    let mut holder = limited.serve().await;
    for number in 0..LANES.len() {
        publisher.event("message.received", &format!("w{number}"), "invalid", b"not JSON").await;
    }
    let held = async || metric(&holder, "events_rejected_held", "").await as usize;
    until("the invalid messages are held", TIMEOUT, async || held().await == LANES.len()).await;

    let newcomer = site.installation.serve().await;
    let traffic = site.traffic();
    site.until_shared(&holder, &newcomer).await;
    assert_eq!(holder.term(TIMEOUT).await, 0);
    site.verify(traffic).await;
    let is_kept = async || queue_depth(rabbit, REJECTED).await as usize == LANES.len();
    until("all invalid messages are kept", TIMEOUT, is_kept).await;
}
