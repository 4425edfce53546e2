//! A Redis Cluster that changes under traffic: a primary is killed, or slots move.

use std::time::{Duration, Instant};

use super::figures::format_duration;
use super::installation::{Installation, create_endpoints, key, metric, until_idle};
use super::upstream::{Traffic, TrafficPlan};
use super::{TIMEOUT, ms, sized};
use crate::rig::rabbit::Rabbit;
use crate::rig::receiver::{Receiver, Response};
use crate::rig::redis_cluster::RedisCluster;

/// Ten endpoints with one lane, and two with four.
const LANES: [u16; 12] = [1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 4, 4];
/// The maximum replication lag on a busy machine. Events that were confirmed earlier before the kill must not be lost.
const LAG_MAX: Duration = Duration::from_secs(3);

/// The slot of all keys of a tenant.
async fn slot(cluster: &RedisCluster, tenant: usize) -> usize {
    cluster.slot(&key(tenant, "due_healthy")).await
}

/// The number of attempts of a tenant's events that were sent more than once.
fn repeats(receiver: &Receiver, tenant: usize) -> usize {
    let requests = receiver.requests_at(&format!("/w{tenant}"));
    let names = requests.iter().map(|request| (request.header("webhook-id"), request.header("x-webhook-attempt")));
    requests.len() - names.collect::<std::collections::HashSet<_>>().len()
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn killing_a_cluster_primary_loses_at_most_what_its_replica_lacked() {
    let receiver = Receiver::start(|_| Response::ok().after(ms(10))).await;
    let (mut cluster, rabbit) = tokio::join!(RedisCluster::start(), Rabbit::shared());
    let process = Installation::durable(&cluster.urls(), rabbit.url()).serve().await;
    create_endpoints(&process, &receiver, &LANES).await;
    let mut primaries = Vec::new();
    for tenant in 0..LANES.len() {
        primaries.push(RedisCluster::initial_primary(slot(&cluster, tenant).await));
    }
    let killed_primary = primaries[0];
    let traffic = Traffic::start(rabbit.url(), TrafficPlan::endless(LANES.len()));
    receiver.wait_for(400, TIMEOUT).await;

    cluster.primaries[killed_primary].kill();
    let killed = Instant::now();
    let arrived = receiver.count();
    cluster.wait_for_promotion(killed_primary).await;
    let promoted = killed.elapsed();
    receiver.wait_for(arrived + 400, TIMEOUT).await;
    let recovered = killed.elapsed();

    let mut ledger = traffic.stop().await;
    let recently_confirmed = |confirmed: Instant| confirmed < killed && confirmed + LAG_MAX > killed;
    ledger
        .wait_for_arrival_except(&receiver, TIMEOUT, |entry| {
            primaries[entry.tenant] == killed_primary && recently_confirmed(entry.confirmed_at)
        })
        .await;
    until_idle(&process, LANES.len()).await;
    let lost = ledger.remove_lost(&receiver);
    let findings = ledger.verify(&receiver, &LANES).with_lost(lost);
    findings.report(&[
        ("kills", 1.into()),
        ("promoted after", format_duration(promoted)),
        ("400 more delivered after", format_duration(recovered)),
    ]);
    let unaffected: Vec<usize> = (0..LANES.len()).filter(|tenant| primaries[*tenant] != killed_primary).collect();
    assert!(!unaffected.is_empty(), "some tenants are on other primaries");
    for tenant in unaffected {
        assert_eq!(repeats(&receiver, tenant), 0, "w{tenant} is on another primary, which lost nothing");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn slots_that_move_under_traffic_lose_and_repeat_nothing() {
    let receiver = Receiver::start(|_| Response::ok().after(ms(10))).await;
    let (cluster, rabbit) = tokio::join!(RedisCluster::start(), Rabbit::shared());
    let process = Installation::durable(&cluster.urls(), rabbit.url()).serve().await;
    create_endpoints(&process, &receiver, &LANES).await;
    let traffic = Traffic::start(rabbit.url(), TrafficPlan::endless(LANES.len()));
    receiver.wait_for(200, TIMEOUT).await;

    let mut moves = 0;
    let mut longest = Duration::ZERO;
    for tenant in [0, 10].into_iter().cycle().take(sized(4, 20)) {
        let slot = slot(&cluster, tenant).await;
        let initial_primary = RedisCluster::initial_primary(slot);
        // Each slot is moved to the next primary, and later back.
        let (from, to) = if moves % 4 < 2 {
            (initial_primary, (initial_primary + 1) % 3)
        } else {
            ((initial_primary + 1) % 3, initial_primary)
        };
        let before = receiver.requests_at(&format!("/w{tenant}")).len();
        let moving_since = Instant::now();
        cluster.migrate(slot, from, to).await;
        let path = format!("/w{tenant}");
        let resumed = |requests: &[std::sync::Arc<crate::rig::receiver::Request>]| {
            requests.iter().filter(|request| request.path == path).count() > before + 10
        };
        receiver.wait_until("the tenant of the moved slot receives events again", TIMEOUT, resumed).await;
        longest = longest.max(moving_since.elapsed());
        moves += 1;
    }

    let ledger = traffic.stop().await;
    ledger.wait_for_arrival(&receiver, TIMEOUT).await;
    until_idle(&process, LANES.len()).await;
    let findings = ledger.verify(&receiver, &LANES);
    findings.report(&[("slots moved", moves.into()), ("10 more delivered after at most", format_duration(longest))]);
    assert_eq!(findings.repeats, 0, "{findings}");
    assert_eq!(metric(&process, "events_rejected_total", "").await, 0.0);
}
