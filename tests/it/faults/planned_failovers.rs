//! Failovers that an operator starts, with the default durability: nothing that was acknowledged or answered is lost.
//!
//! 500 events per second arrive, of which those of `w0` wait for a disabled endpoint. A process without other roles
//! creates, changes and deletes endpoints.
//!
//! The long form of each test makes 20 failovers, or 10 behind HAProxy.
//! `CLUSTER FAILOVER` is also tested with `FORCE` and `TAKEOVER`. It is
//! repeated while the primaries refuse to vote, and each try pauses writes. The pause can therefore be much longer than
//! with Sentinel: requests can get 503, and events can repeat.
//!
//! The test with a backlog has four lanes that never run empty: 1,000 events wait, 200 per second are added, and the
//! receiver takes 20 ms.

mod refused_changes;

use std::cell::RefCell;
use std::time::Duration;

use futures_util::future::join_all;
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;

use super::failover::start_replica;
use super::installation::{Installation, create_endpoints, key, metric, set_plan, until_idle};
use super::proxy::{Mode, Proxy};
use super::upstream::{Traffic, TrafficPlan};
use super::{TIMEOUT, sized};
use crate::command_line::doctor::start_name_server;
use crate::rig::haproxy::Haproxy;
use crate::rig::rabbit::Rabbit;
use crate::rig::recadero::{Process, run, run_within};
use crate::rig::receiver::{Receiver, Response};
use crate::rig::redis::{Options, Redis};
use crate::rig::redis_cluster::RedisCluster;
use crate::rig::sentinel::Sentinel;
use crate::rig::until;

const LANES: [u16; 8] = [1, 1, 1, 1, 1, 1, 1, 4];
/// The number of workspaces whose endpoints are changed.
const CHANGED_WORKSPACES: usize = 64;

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn sentinel_failovers_with_one_replica_lose_nothing() {
    with_sentinels(1, sized(1, 20), Load::Traffic).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn sentinel_failovers_with_two_replicas_lose_nothing() {
    with_sentinels(2, sized(1, 20), Load::Traffic).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn cluster_failovers_with_one_replica_lose_nothing() {
    with_cluster(1, sized(3, 20)).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn cluster_failovers_with_two_replicas_lose_nothing() {
    with_cluster(2, sized(3, 20)).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_sentinel_failover_with_a_backlog_repeats_about_one_event_per_lane() {
    with_sentinels(1, sized(1, 20), Load::Backlog).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn sentinel_failovers_behind_haproxy_lose_nothing() {
    with_sentinels(1, sized(1, 10), Load::TrafficThroughHaproxy).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn behind_haproxy_a_failover_with_a_backlog_repeats_about_a_second_of_each_lane() {
    with_sentinels(1, sized(1, 10), Load::BacklogThroughHaproxy).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn deliveries_wait_for_a_lost_replica_only_as_long_as_it_may_have_been_promoted() {
    let mut servers = start_replicated(1).await;
    let receiver = Receiver::start(|_| Response::ok().after(Duration::from_millis(20))).await;
    let rabbit = Rabbit::shared().await;
    let installation = Installation::durable(&servers[0].url(), rabbit.url()).with("RECADERO_DURABILITY", "replica");
    let process = installation.serve().await;
    create_endpoints(&process, &receiver, &[1]).await;
    let ledger = Traffic::start(rabbit.url(), TrafficPlan { batch: 400, ..TrafficPlan::new(1, 400) }).finish().await;
    until("all events are stored", TIMEOUT, async || metric(&process, "events_routed_total", "").await >= 400.0).await;

    servers[1].kill();
    tokio::time::sleep(Duration::from_secs(2)).await;
    let delivered = receiver.count();
    tokio::time::sleep(Duration::from_secs(2)).await;
    assert!(receiver.count() == delivered && delivered < 400, "{delivered}, and then {}", receiver.count());
    ledger.wait_for_arrival(&receiver, TIMEOUT).await;
    assert_eq!(ledger.verify(&receiver, &[1]).repeats, 0);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn behind_haproxy_a_dead_replica_is_awaited_for_thirty_seconds_only_if_sentinels_are_seen() {
    for (has_sentinel, rule, seconds, finding) in [
        (true, "+pubsub", 30, "Sentinels watch the server"),
        (true, "-pubsub", 5, "Sentinels cannot be seen"),
        (false, "+pubsub", 5, "no Sentinel watches"),
    ] {
        let mut servers = start_replicated(1).await;
        servers[0].cli(&["ACL", "SETUSER", "default", rule]).await;
        let patience = "sentinel down-after-milliseconds main 30000";
        let _sentinel = if has_sentinel { Some(Sentinel::start_with(servers[0].port(), patience).await) } else { None };
        let (proxy, receiver, rabbit) = tokio::join!(Haproxy::start(&servers, 60), Receiver::ok(), Rabbit::shared());
        let installation =
            Installation::durable(&proxy.url(), rabbit.url()).with("RECADERO_NAME_SERVERS", &start_name_server());
        let process = installation.serve().await;
        create_endpoints(&process, &receiver, &[1]).await;
        let (_, findings) = run(&["doctor", "--management-url", &receiver.url()], &installation.variables()).await;
        assert!(findings.contains(finding), "{findings}");

        let killed_at = std::time::Instant::now();
        servers[1].kill();
        Traffic::start(rabbit.url(), TrafficPlan::new(1, 1)).finish().await;
        until("the event is acknowledged", TIMEOUT, async || metric(&process, "events_routed_total", "").await > 0.0)
            .await;
        let waited = killed_at.elapsed();
        println!("{finding}: the intake waited {waited:?}");
        assert!((seconds..seconds + 15).contains(&waited.as_secs()), "{finding}: {waited:?}");

        servers[0].cli(&["ACL", "SETUSER", "default", "-wait"]).await;
        let (_, findings) = run(&["doctor", "--management-url", &receiver.url()], &installation.variables()).await;
        assert!(findings.contains("WAIT is refused") && !findings.contains("writes wait"), "{findings}");
        servers[0].cli(&["ACL", "SETUSER", "default", "+wait"]).await;

        // A new process has to wait as well, for longer than a write usually may.
        let (status, output) = run_within(TIMEOUT, &["adopt"], &installation.variables()).await;
        assert_eq!(status, 0, "{output}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_router_that_starts_during_a_failover_behind_a_proxy_loses_nothing() {
    tokio::join!(start_router_during_failover(1), start_router_during_failover(2));
}

/// The proxy leads to the previous primary for as long as that accepts writes. HAProxy does so only for some connections.
async fn start_router_during_failover(replicas: usize) {
    let servers = start_replicated(replicas).await;
    let previous = servers[0].port();
    let sentinel = Sentinel::start_with(previous, "sentinel down-after-milliseconds main 30000").await;
    let (proxy, receiver, rabbit) = tokio::join!(Proxy::to(previous), Receiver::ok(), Rabbit::shared());
    let installation = Installation::durable(&format!("redis://127.0.0.1:{}", proxy.port()), rabbit.url());
    let mut process = installation.serve().await;
    create_endpoints(&process, &receiver, &[1]).await;
    process.term(TIMEOUT).await;
    let ledger = Traffic::start(rabbit.url(), TrafficPlan::new(1, 20)).finish().await;

    until("the Sentinel knows the replicas", TIMEOUT, async || sentinel.replicating().await == replicas).await;
    until("the failover begins", TIMEOUT, async || sentinel.fail_over().await).await;
    let is_promoted = async || servers[0].info("replication").await.matches("state=online").count() < replicas;
    until("a replica is promoted", TIMEOUT, is_promoted).await;
    let _router = installation.clone().with("RECADERO_ROLES", "router").serve().await;
    proxy.redirect_to(until_replicated(&Vec::from_iter(&servers)).await.port());
    proxy.reset();

    let _deliverer = installation.with("RECADERO_ROLES", "deliverer").serve().await;
    ledger.wait_for_arrival(&receiver, TIMEOUT).await;
    ledger.verify(&receiver, &[1]).report(&[("replicas", replicas.into())]);
}

/// The process never sees the replica of the second primary, which joins and is promoted while the proxy is away.
#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_immediate_failback_behind_a_proxy_loses_nothing() {
    let servers = start_replicated(1).await;
    let (first, second) = (&servers[0], &servers[1]);
    let sentinel = Sentinel::start_with(first.port(), "sentinel down-after-milliseconds main 30000").await;
    let receiver = Receiver::start(|_| Response::ok().after(Duration::from_millis(500))).await;
    let (proxy, rabbit) = tokio::join!(Proxy::to(first.port()), Rabbit::shared());
    let process = Installation::durable(&format!("redis://127.0.0.1:{}", proxy.port()), rabbit.url()).serve().await;
    create_endpoints(&process, &receiver, &[1]).await;
    let promote = async |server: &Redis| {
        until("the Sentinel knows the replica", TIMEOUT, async || sentinel.replicating().await == 1).await;
        until("the failover begins", TIMEOUT, async || sentinel.fail_over().await).await;
        until("the replica is promoted", TIMEOUT, async || is_primary(server).await).await;
    };

    promote(second).await;
    let ledger = Traffic::start(rabbit.url(), TrafficPlan::new(1, 100)).finish().await;
    // These take three seconds, in which the process misses the replica and finds the Sentinel.
    until_waited_at(first, 12).await;
    proxy.set_mode(Mode::BlackHole);
    until_replicated(&[first, second]).await;
    promote(first).await;
    proxy.reset();
    proxy.set_mode(Mode::Pass);
    until_waited_at(first, 2).await;
    proxy.redirect_to(second.port());
    proxy.reset();
    until_waited_at(second, 1).await;
    assert!(is_primary(second).await, "the failback has ended too early for this test");
    proxy.redirect_to(until_replicated(&[first, second]).await.port());
    proxy.reset();

    receiver.respond_with(|_| Response::ok());
    ledger.wait_for_arrival(&receiver, TIMEOUT).await;
    ledger.verify(&receiver, &[1]).report(&[]);
}

/// A primary, followed by its replicas.
async fn start_replicated(replicas: usize) -> Vec<Redis> {
    let mut servers = vec![Redis::start(Options::default()).await];
    for _ in 0..replicas {
        servers.push(start_replica(servers[0].port()).await);
    }
    until_replicated(&Vec::from_iter(&servers)).await;
    servers
}

enum Load {
    Traffic,
    TrafficThroughHaproxy,
    Backlog,
    BacklogThroughHaproxy,
}

async fn with_sentinels(replicas: usize, failovers: usize, load: Load) {
    let servers = start_replicated(replicas).await;
    let first = servers[0].port();
    // A busy machine must not cause further failovers.
    let start = |_| Sentinel::start_with(first, "sentinel down-after-milliseconds main 30000");
    let sentinels = join_all((0..3).map(start)).await;
    let hosts: Vec<_> = sentinels.iter().map(|sentinel| format!("127.0.0.1:{}", sentinel.port())).collect();
    let fail_over = async |round: usize| {
        let (sentinel, before) = (&sentinels[round % 3], sentinels[round % 3].primary().await);
        until("the Sentinel knows the replicas", TIMEOUT, async || sentinel.replicating().await == replicas).await;
        until("the failover begins", TIMEOUT, async || sentinel.fail_over().await).await;
        for sentinel in &sentinels {
            until("the Sentinel names another primary", TIMEOUT, async || sentinel.primary().await != before).await;
        }
        // The previous primary accepts writes until a Sentinel makes it a replica, after about ten seconds.
        assert_ne!(until_replicated(&servers.iter().collect::<Vec<_>>()).await.port(), before);
    };
    let url = format!("redis-sentinel://{}/main", hosts.join(";"));
    match load {
        Load::Traffic => under_traffic(&url, failovers, fail_over).await,
        Load::TrafficThroughHaproxy => {
            let proxy = Haproxy::start(&servers, 60).await;
            under_traffic(&proxy.url(), failovers, fail_over).await;
        }
        Load::Backlog => with_backlog(&url, failovers, 2, fail_over).await,
        Load::BacklogThroughHaproxy => {
            let proxy = Haproxy::start(&servers, 60).await;
            // A lane delivers 50 events in a second.
            with_backlog(&proxy.url(), failovers, 75, fail_over).await;
        }
    }
}

async fn with_cluster(replicas: usize, failovers: usize) {
    let cluster = RedisCluster::start_with_replicas(replicas).await;
    // The shard of the disabled endpoint.
    let number = RedisCluster::initial_primary(cluster.slot(&key(0, "partition")).await);
    let shard: Vec<&Redis> = cluster.primaries.iter().chain(&cluster.replicas).skip(number).step_by(3).collect();
    let fail_over = async |round: usize| {
        let successor = shard[(round + 1) % shard.len()];
        let command: [&[&str]; 3] = [&["TAKEOVER"], &["FORCE"], &[]];
        let (command, mut polls) = ([&["CLUSTER", "FAILOVER"], command[round % 3]].concat(), 0);
        until("the replica is promoted", TIMEOUT, async || {
            // The command is repeated: the primaries refuse to vote soon after the last election, and after a TAKEOVER,
            // whose epoch no one has agreed to, the previous primary can get the slots back.
            if polls % 300 == 0 {
                let _ = successor.query(&command).await;
            }
            polls += 1;
            is_primary(successor).await && until_replicated(&shard).await.port() == successor.port()
        })
        .await;
    };
    under_traffic(&cluster.urls(), failovers, fail_over).await;
}

async fn is_primary(server: &Redis) -> bool {
    info(server, "replication").await.is_some_and(|info| info.contains("role:master"))
}

/// A section of `INFO`, or `None` if the connection was closed. A Sentinel does that to a server that it reconfigures.
async fn info(server: &Redis, section: &str) -> Option<String> {
    Some(redis::from_redis_value(server.query(&["INFO", section]).await.ok()?).unwrap())
}

/// Waits until a server has got so many more `WAIT` commands.
async fn until_waited_at(server: &Redis, more: u64) {
    let calls = async || {
        let stats = info(server, "commandstats").await?;
        stats.split_once("cmdstat_wait:calls=")?.1.split_once(',')?.0.parse::<u64>().ok()
    };
    let before = calls().await.unwrap_or(0);
    until("the process waits for replicas", TIMEOUT, async || calls().await >= Some(before + more)).await;
}

/// Waits until one of the servers is the primary of all others, and returns it.
async fn until_replicated<'a>(servers: &[&'a Redis]) -> &'a Redis {
    let mut primary = None;
    until("all replicas are in sync", TIMEOUT, async || {
        let infos = join_all(servers.iter().map(|server| info(server, "replication"))).await;
        let infos: Vec<String> = infos.into_iter().flatten().collect();
        primary = infos
            .iter()
            .position(|info| info.matches("state=online").count() == servers.len() - 1 && info.contains("role:master"));
        let in_sync = infos.iter().filter(|info| info.contains("master_link_status:up")).count();
        infos.len() == servers.len() && primary.is_some() && in_sync == servers.len() - 1
    })
    .await;
    servers[primary.unwrap()]
}

/// Four lanes never run out of events: the receiver takes 20 ms for each, and 200 per second are added to 1,000.
async fn with_backlog(redis_url: &str, failovers: usize, repeats_max: usize, fail_over: impl AsyncFn(usize)) {
    let lanes = [1; 4];
    let receiver = Receiver::start(|_| Response::ok().after(Duration::from_millis(20))).await;
    let rabbit = Rabbit::shared().await;
    let process = Installation::durable(redis_url, rabbit.url()).with("RECADERO_TIMEOUT", "5s").serve().await;
    create_endpoints(&process, &receiver, &lanes).await;
    let backlog = TrafficPlan { id_prefix: "backlog", batch: 500, ..TrafficPlan::new(lanes.len(), 1_000) };
    let mut ledger = Traffic::start(rabbit.url(), backlog).finish().await;
    let traffic = Traffic::start(rabbit.url(), TrafficPlan { rate: Some(200), ..TrafficPlan::endless(lanes.len()) });
    for round in 0..failovers {
        fail_over(round).await;
    }
    ledger.0.extend(traffic.stop().await.0);
    receiver.respond_with(|_| Response::ok());
    ledger.wait_while_events_arrive(&receiver).await;
    let findings = ledger.verify(&receiver, &lanes);
    let lost_writes = metric(&process, "store_setbacks_total", "").await as u64;
    findings.report(&[("failovers", failovers.into()), ("lost writes", lost_writes.into())]);
    assert!(findings.repeats_per_lane_max <= repeats_max * failovers, "{findings}");
}

async fn under_traffic(redis_url: &str, failovers: usize, fail_over: impl AsyncFn(usize)) {
    let (receiver, rabbit) = (Receiver::ok().await, Rabbit::shared().await);
    let installation = Installation::durable(redis_url, rabbit.url())
        .with("RECADERO_TIMEOUT", "2s")
        .with("RECADERO_GENTLE_ENABLE", "false");
    let api = installation.clone().with("RECADERO_ROLES", "api").serve().await;
    let worker = installation.with("RECADERO_ROLES", "router,deliverer").serve().await;
    create_endpoints(&api, &receiver, &LANES).await;
    for number in 0..CHANGED_WORKSPACES {
        set_plan(&api, &format!("changed{number}")).await;
    }
    let (_, list) = api.api("GET", "/v1/workspaces/w0/endpoints", None).await;
    let disabled = format!("/v1/workspaces/w0/endpoints/{}", list["data"][0]["id"].as_str().unwrap());
    assert_eq!(api.api("POST", &format!("{disabled}/disable"), None).await.0, 200);

    let traffic = Traffic::start(rabbit.url(), TrafficPlan { rate: Some(500), ..TrafficPlan::endless(LANES.len()) });
    let (stop, began) = (CancellationToken::new(), std::time::Instant::now());
    let changes = RefCell::new(Changes::default());
    let failing_over = async {
        for round in 0..=failovers {
            let routed = metric(&worker, "events_routed_total", "").await;
            let flows = async || metric(&worker, "events_routed_total", "").await >= routed + 500.0;
            until("500 more events are acknowledged", TIMEOUT, flows).await;
            let answered = changes.borrow().answered.len();
            until("more changes are answered", TIMEOUT, async || changes.borrow().answered.len() > answered + 2).await;
            if round < failovers {
                fail_over(round).await;
            }
        }
        stop.cancel();
    };
    tokio::join!(change_endpoints(&api, &changes, &stop), failing_over);
    let changes = changes.into_inner();
    let ledger = traffic.stop().await;
    let rate = ledger.0.len() as f64 / began.elapsed().as_secs_f64();

    for Change { path, expected } in &changes.answered {
        let (status, endpoint) = api.api("GET", path, None).await;
        match expected {
            Expected::Exists => assert_eq!(status, 200, "lost: the creation of {path}"),
            Expected::Changed => assert_eq!(endpoint["description"], "changed", "lost: the change of {path}"),
            Expected::Deleted => assert_eq!(status, 404, "lost: the deletion of {path}"),
        }
    }
    assert_eq!(receiver.requests_at("/w0").len(), 0);
    assert_eq!(api.api("POST", &format!("{disabled}/enable"), Some(&json!({}))).await.0, 200);
    ledger.wait_for_arrival(&receiver, sized(TIMEOUT, 5 * TIMEOUT)).await;
    until_idle(&api, LANES.len()).await;
    ledger.verify(&receiver, &LANES).report(&[
        ("failovers", failovers.into()),
        ("events per second", (rate as u64).into()),
        ("endpoints changed", changes.answered.len().into()),
        ("requests answered with 503", changes.unavailable.into()),
    ]);
}

#[derive(Default)]
struct Changes {
    answered: Vec<Change>,
    unavailable: usize,
}

struct Change {
    path: String,
    expected: Expected,
}

enum Expected {
    Exists,
    Changed,
    Deleted,
}

/// Creates endpoints until `stop`, and then changes or deletes most of them. A request is repeated after a 503.
async fn change_endpoints(api: &Process, changes: &RefCell<Changes>, stop: &CancellationToken) {
    let call = async |method: &str, path: &str, body: Option<Value>| {
        for _ in 0..1_000 {
            tokio::time::sleep(Duration::from_millis(30)).await;
            match api.api(method, path, body.as_ref()).await {
                (503, _) => changes.borrow_mut().unavailable += 1,
                response => return response,
            }
        }
        panic!("{method} {path} is always answered with 503");
    };
    for number in (0..).take_while(|_| !stop.is_cancelled()) {
        let list = format!("/v1/workspaces/changed{}/endpoints", number % CHANGED_WORKSPACES);
        let (status, created) = call("POST", &list, Some(json!({"url": "http://127.0.0.1:1/", "events": ["*"]}))).await;
        assert_eq!(status, 201, "{created}");
        let path = format!("{list}/{}", created["id"].as_str().unwrap());
        let (expected, (status, body), statuses) = match number % 3 {
            0 => (Expected::Exists, (status, created), [201, 201]),
            1 => (Expected::Changed, call("PATCH", &path, Some(json!({"description": "changed"}))).await, [200, 200]),
            // A repeated deletion may find nothing.
            _ => (Expected::Deleted, call("DELETE", &path, None).await, [204, 404]),
        };
        assert!(statuses.contains(&status), "{path}: {status} {body}");
        changes.borrow_mut().answered.push(Change { path, expected });
    }
}
