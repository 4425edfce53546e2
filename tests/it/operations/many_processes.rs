//! Processes divide the polls of the store.

use std::time::{Duration, Instant};

use futures_util::future::join_all;

use crate::faults::installation::{Installation, OutcomeQueue, create_endpoint, metric, set_plan};
use crate::rig::rabbit::Rabbit;
use crate::rig::recadero::Process;
use crate::rig::redis::{Options, Redis};
use crate::rig::redis_cluster::RedisCluster;
use crate::rig::until;
use crate::service::TIMEOUT;

/// The slowest polls repeat after this time.
const PERIOD: Duration = Duration::from_secs(10);

/// Waits until every process knows that this many work in a role.
async fn until_working(processes: &[Process], role: &str, count: usize) {
    let labels = format!("\"{role}\",state=\"working\"");
    for process in processes {
        let is_known = async || metric(process, "role_processes", &labels).await == count as f64;
        until(&format!("{count} work as {role}"), TIMEOUT, is_known).await;
    }
}

async fn scripts(cluster: &RedisCluster) -> f64 {
    let mut sum = 0.0;
    for primary in &cluster.primaries {
        let info = primary.info("commandstats").await;
        let calls = info.lines().find_map(|line| line.strip_prefix("cmdstat_evalsha:calls=")?.split(',').next());
        sum += calls.unwrap().parse::<f64>().unwrap();
    }
    sum
}

/// The fewest scripts per second of two periods. The first has the work of the start.
async fn idle_scripts_per_second(cluster: &RedisCluster) -> f64 {
    let mut fewest = f64::MAX;
    for _ in 0..2 {
        let started_at = Instant::now();
        let before = scripts(cluster).await;
        tokio::time::sleep(PERIOD).await;
        fewest = fewest.min((scripts(cluster).await - before) / started_at.elapsed().as_secs_f64());
    }
    fewest
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn eight_idle_processes_run_at_most_one_and_a_half_times_the_scripts_of_two_on_a_cluster() {
    let (cluster, rabbit) = tokio::join!(RedisCluster::start_without_replicas(&[]), Rabbit::shared());
    let installation = Installation::new(&cluster.urls(), rabbit.url()).with_many_partitions();
    let mut processes = join_all((0..2).map(|_| installation.serve())).await;
    until_working(&processes, "notifier", 2).await;
    let of_two = idle_scripts_per_second(&cluster).await;
    processes.extend(join_all((0..6).map(|_| installation.serve())).await);
    until_working(&processes, "notifier", 8).await;
    let of_eight = idle_scripts_per_second(&cluster).await;
    assert!(of_eight <= 1.5 * of_two, "{of_two} scripts per second, and then {of_eight}");
}

/// Runs a process with each of these roles, and expects the notices of many workspaces.
async fn all_notices_are_sent(roles: &[&str]) {
    const WORKSPACES: usize = 40;
    let (redis, rabbit) = tokio::join!(Redis::start(Options::default()), Rabbit::shared());
    let installation = Installation::new(&redis.url(), rabbit.url()).with_many_partitions();
    let api = installation.clone().with("RECADERO_ROLES", "api,router").serve().await;
    let serve = async |roles: &&str| installation.clone().with("RECADERO_ROLES", roles).serve().await;
    let processes = join_all(roles.iter().map(serve)).await;
    for role in ["deliverer", "notifier"] {
        until_working(&processes, role, roles.iter().filter(|roles| roles.contains(role)).count()).await;
    }
    let outcomes = OutcomeQueue::bind(&rabbit, "endpoint.disabled").await;
    for workspace in (0..WORKSPACES).map(|number| format!("w{number}")) {
        set_plan(&api, &workspace).await;
        let endpoint = create_endpoint(&api, &workspace, "http://127.0.0.1:8080/", 1).await;
        let (status, body) =
            api.api("POST", &format!("/v1/workspaces/{workspace}/endpoints/{endpoint}/disable"), None).await;
        assert_eq!(status, 200, "{body}");
    }
    assert_eq!(outcomes.at_least(WORKSPACES).await.len(), WORKSPACES);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn notifiers_beside_deliverers_together_send_the_notices_of_all_partitions() {
    all_notices_are_sent(&["deliverer,notifier"; 4]).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn notices_are_sent_from_the_partitions_of_deliverers_without_a_notifier() {
    all_notices_are_sent(&["deliverer,notifier", "deliverer", "deliverer", "deliverer"]).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn notifiers_without_deliverers_send_the_notices_of_all_partitions() {
    all_notices_are_sent(&["notifier", "notifier", "notifier", "deliverer", "deliverer", "deliverer"]).await;
}
