//! Damage stays where it is: an endpoint, workspace, partition or shard that fails is reported and skipped.

use serde_json::json;

use crate::deliverer_fixture::{DelivererFixture, key, partition_of};
use crate::rig::recadero::{ADMIN_TOKEN, Process};
use crate::rig::receiver::{Receiver, Response};
use crate::rig::redis::{Options, Redis};
use crate::rig::redis_cluster::RedisCluster;
use crate::rig::{TIMEOUT, until};

const EXPIRES_SOON: (&str, &str) = ("RECADERO_BACKLOG_MAX_AGE", "3s");

/// The first of the workspaces `w0`, `w1`, … in a partition.
fn workspace_in(partition: u16) -> String {
    (0..).map(|number| format!("w{number}")).find(|name| partition_of(name) == partition).unwrap()
}

/// Creates a disabled endpoint, whose events wait. Returns its path in the API.
async fn disabled_endpoint(fixture: &DelivererFixture, workspace: &str, receiver: &Receiver) -> String {
    let path = fixture.create_endpoint(workspace, json!({"url": format!("{}/{workspace}", receiver.url())})).await;
    fixture.post(&format!("{path}/disable"), json!({})).await;
    path
}

/// The text of a page of the console, for an administrator.
pub async fn console_page(process: &Process, path: &str) -> String {
    let client = reqwest::Client::builder().redirect(reqwest::redirect::Policy::none()).build().unwrap();
    let console = format!("{}/console", process.http());
    let cookie_of = |response: &reqwest::Response| {
        let cookies = response.headers().get_all("set-cookie").iter();
        cookies.map(|cookie| cookie.to_str().unwrap().split(';').next().unwrap()).collect::<Vec<_>>().join("; ")
    };
    let page = std::cell::RefCell::new(String::new());
    // A session whose key is on a shard that is down cannot be used.
    until(path, TIMEOUT, async || {
        let sign_in = client.post(format!("{console}/sign-in")).header("sec-fetch-site", "same-origin");
        let sign_in = sign_in.header("content-type", "application/x-www-form-urlencoded");
        let signed_in = sign_in.body(format!("token={ADMIN_TOKEN}")).send().await.unwrap();
        let response =
            client.get(format!("{console}{path}")).header("cookie", cookie_of(&signed_in)).send().await.unwrap();
        let is_shown = response.status() == 200;
        page.replace(response.text().await.unwrap());
        is_shown
    })
    .await;
    page.take()
}

/// The workspace's only endpoint is disabled, and has an event. It expires, and is replayed and retried.
async fn assert_is_served(fixture: &DelivererFixture, endpoint: &str, receiver: &Receiver) {
    fixture.until_answer("the event expires", endpoint, |endpoint| endpoint["backlog"]["events"] == 0).await;
    fixture.until_metric("endpoints", "status=\"disabled\"", |count| count >= 1.0).await;
    fixture.post(&format!("{endpoint}/enable"), json!({})).await;
    fixture.post(&format!("{endpoint}/replay"), json!({"filter": {}})).await;
    receiver.wait_for(2, TIMEOUT).await;
    fixture.until_metric("endpoints", "status=\"enabled\"", |count| count >= 1.0).await;
    fixture.until_metric("gauges_incomplete", "", |value| value == 1.0).await;
    fixture.until_metric("store_memory_bytes", "kind=\"history\"", |bytes| bytes > 0.0).await;

    let (workspace, id) = (endpoint.split('/').nth(3).unwrap(), endpoint.rsplit('/').next().unwrap());
    let (status, found) = fixture.process.api("GET", "/v1/endpoints?query=127.0.0.1", None).await;
    assert_eq!((status, &found["incomplete"]), (200, &json!(true)), "{found}");
    assert!(found["data"].as_array().unwrap().iter().any(|it| it["endpoint"]["id"] == id), "{found}");
    let (status, found) = fixture.process.api("GET", "/v1/workspaces?query=w", None).await;
    assert_eq!((status, &found["incomplete"]), (200, &json!(true)), "{found}");
    assert_eq!(fixture.process.api("GET", "/v1/workspaces", None).await.0, 503, "the full list is never incomplete");
    for (path, expected) in [("/search?query=127.0.0.1", id), ("/workspaces", workspace), ("/trouble", "")] {
        let page = console_page(&fixture.process, path).await;
        assert!(page.contains("results may be missing") && page.contains(expected), "{path}: {page}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn keys_of_the_wrong_type_stop_neither_expiry_nor_replays_nor_gauges_nor_searches() {
    let receiver = Receiver::with_responses(vec![Response::status(500), Response::ok()]).await;
    let redis = Redis::start(Options::default()).await;
    let fixture = DelivererFixture::start(&redis.url(), &[EXPIRES_SOON]).await;
    let workspace = workspace_in(5);
    let damaged = disabled_endpoint(&fixture, &workspace, &receiver).await;
    let intact = disabled_endpoint(&fixture, &workspace, &receiver).await;
    fixture.publish(&workspace, "old").await;

    let damaged = damaged.rsplit('/').next().unwrap();
    let mut keys = vec![key(&workspace, &format!("endpoint:{workspace}/{damaged}"))];
    keys.extend(["partition", "workspaces", "replaying", "due_suspect"].map(|name| key(&workspace_in(2), name)));
    for key in &keys {
        redis.cli(&["SET", key, "text"]).await;
    }
    redis.cli(&["SADD", &key(&workspace, "replaying"), &format!("{workspace}/{damaged}")]).await;

    assert_is_served(&fixture, &intact, &receiver).await;
    fixture.until_metric("store_passed_over_total", "reason=\"damaged\"", |count| count > 2.0).await;
    let log = fixture.process.log();
    let lines =
        |text: &str| log.lines().filter(|it| it.contains("damaged data passed over") && it.contains(text)).count();
    assert!((1..=2).contains(&lines(damaged)) && (1..=2).contains(&lines("partition=2")), "one line per minute: {log}");

    for key in &keys {
        redis.cli(&["DEL", key]).await;
    }
    // One of them was the hash of a partition, with its identity.
    fixture.until_metric("store_data_lost", "", |value| value == 1.0).await;
    let (status, output) =
        crate::rig::recadero::run(&["adopt"], &[("RECADERO_REDIS_URL", &redis.url()), ("RECADERO_PARTITIONS", "16")])
            .await;
    assert_eq!(status, 0, "{output}");
    fixture.until_metric("gauges_incomplete", "", |value| value == 0.0).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_partition_that_cannot_be_polled_leaves_the_process_ready_but_degraded() {
    let redis = Redis::start(Options::default()).await;
    let fixture = DelivererFixture::start(&redis.url(), &[]).await;
    let is_degraded = async || {
        let (status, text) = fixture.process.probe("/readyz").await.unwrap();
        assert_eq!(status, 200, "{text}");
        text.contains(r#""degraded":[{"what":"partitions""#)
    };
    let damaged = key(&workspace_in(2), "due_healthy");
    redis.cli(&["SET", &damaged, "text"]).await;
    until("it is degraded", TIMEOUT, &is_degraded).await;
    fixture.until_metric("store_passed_over_total", "reason=\"damaged\"", |count| count > 5.0).await;
    assert!(is_degraded().await);
    redis.cli(&["DEL", &damaged]).await;
    until("it is whole again", TIMEOUT, async || !is_degraded().await).await;
}

/// Takes down a primary of a Cluster whose other primaries continue.
async fn a_shard_is_skipped(take_down: fn(&mut Redis)) -> (RedisCluster, usize, DelivererFixture) {
    let receiver = Receiver::with_responses(vec![Response::status(500), Response::ok()]).await;
    let mut cluster = RedisCluster::start_without_replicas(&["--cluster-require-full-coverage", "no"]).await;
    let fixture = DelivererFixture::start(&cluster.urls(), &[EXPIRES_SOON]).await;
    let mut primaries = Vec::new();
    for partition in 0..16 {
        let slot = cluster.primaries[0].cli(&["CLUSTER", "KEYSLOT", &key(&workspace_in(partition), "partition")]).await;
        primaries.push((partition, RedisCluster::initial_primary(redis::from_redis_value(slot).unwrap())));
    }
    // Maintenance comes to a partition that is down first, and to this one last.
    let down = primaries[0].1;
    let workspace = workspace_in(primaries.iter().rfind(|(_, primary)| *primary != down).unwrap().0);
    let endpoint = disabled_endpoint(&fixture, &workspace, &receiver).await;
    fixture.publish(&workspace, "old").await;
    take_down(&mut cluster.primaries[down]);

    fixture.until_metric("store_passed_over_total", "reason=\"unreachable\"", |count| count > 20.0).await;
    assert_is_served(&fixture, &endpoint, &receiver).await;
    assert!(fixture.process.log().contains("unreachable data passed over"));
    (cluster, down, fixture)
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_dead_shard_of_a_cluster_is_reported_and_skipped() {
    a_shard_is_skipped(Redis::kill).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_frozen_shard_of_a_cluster_does_not_starve_the_others() {
    let (mut cluster, down, fixture) = a_shard_is_skipped(Redis::pause).await;
    cluster.primaries[down].resume();
    fixture.until_metric("gauges_incomplete", "", |value| value == 0.0).await;
}
