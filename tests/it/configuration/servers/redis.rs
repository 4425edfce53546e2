//! Redis with Sentinels and passwords, as a Cluster with one endpoint, and with restricted permissions.

use std::collections::BTreeSet;

use super::{connection_names, count_log_lines, unavailable_cause, until_ready, until_reported};
use crate::rig::publish::Publisher;
use crate::rig::rabbit::Rabbit;
use crate::rig::recadero::{ADMIN_TOKEN, Process, run};
use crate::rig::receiver::Receiver;
use crate::rig::redis::{Options, Redis};
use crate::rig::redis_cluster::RedisCluster;
use crate::rig::sentinel::Sentinel;
use crate::rig::until;
use crate::service::{Service, TIMEOUT};

/// A password that must be encoded in URLs, and its encoded form.
const PASSWORD: &str = "p@ss w%rd";
const ENCODED: &str = "p%40ss%20w%25rd";

async fn with_password() -> Redis {
    let redis = Redis::start(Options::default()).await;
    redis.cli(&["ACL", "SETUSER", "ours", "on", &format!(">{PASSWORD}"), "~*", "&*", "+@all"]).await;
    redis
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_percent_encoded_password_works_in_sentinel_urls() {
    let (redis, rabbit) = tokio::join!(with_password(), Rabbit::shared());
    let sentinel = Sentinel::start_with(redis.port(), "").await;
    for url in [
        format!("redis-sentinel://ours:{ENCODED}@127.0.0.1:{}/main/0", sentinel.port()),
        format!("redis://ours:{ENCODED}@127.0.0.1:{}", redis.port()),
    ] {
        let process = Process::serve(&[("RECADERO_REDIS_URL", &url), ("RECADERO_AMQP_URL", rabbit.url())]).await;
        let log = process.log();
        assert!(!log.contains("w%rd") && !log.contains("w%25rd"), "{log}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn sentinels_have_their_own_credentials() {
    let (redis, rabbit) = tokio::join!(with_password(), Rabbit::shared());
    let lines = "user default off\nuser watch on >of-sentinels ~* &* +@all\n";
    let sentinel = Sentinel::start_with(redis.port(), lines).await;
    let url = format!("redis-sentinel://ours:{ENCODED}@127.0.0.1:{}/main/0", sentinel.port());
    let with = |password: &'static str| {
        [
            ("RECADERO_REDIS_URL", url.clone()),
            ("RECADERO_AMQP_URL", rabbit.url().to_owned()),
            ("RECADERO_REDIS_SENTINEL_USERNAME", "watch".to_owned()),
            ("RECADERO_REDIS_SENTINEL_PASSWORD", password.to_owned()),
        ]
    };
    let rejected = with("not-to-be-shown");
    let rejected = Process::start(&["serve"], &rejected.each_ref().map(|(name, value)| (*name, value.as_str())));
    let address = format!("Sentinel redis://127.0.0.1:{}: ", sentinel.port());
    until_reported(&rejected, "store", &[&address]).await;
    assert!(!rejected.log().contains("not-to-be-shown"), "{}", rejected.log());
    let accepted = with("of-sentinels");
    Process::serve(&accepted.each_ref().map(|(name, value)| (*name, value.as_str()))).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_single_url_can_be_the_configuration_endpoint_of_a_cluster() {
    let (cluster, rabbit) = tokio::join!(RedisCluster::start(), Rabbit::shared());
    let url = cluster.replicas[0].url();
    let process = Process::serve(&[("RECADERO_REDIS_URL", &url), ("RECADERO_AMQP_URL", rabbit.url())]).await;
    let (status, body) =
        process.api("PUT", "/v1/workspaces/acme", Some(&serde_json::json!({"plan": "advanced"}))).await;
    assert_eq!(status, 200, "{body}");
    assert_eq!(unavailable_cause(&process, "store").await, None);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_error_says_if_the_server_is_a_sentinel() {
    let redis = Redis::start(Options::default()).await;
    let sentinel = Sentinel::start_with(redis.port(), "").await;
    let url = format!("redis://127.0.0.1:{}", sentinel.port());
    let variables = [
        ("RECADERO_REDIS_URL", url.as_str()),
        ("RECADERO_ADMIN_TOKENS", ADMIN_TOKEN),
        ("RECADERO_OPS_ADDR", "127.0.0.1:0"),
        ("RECADERO_HTTP_ADDR", "127.0.0.1:0"),
    ];
    let (status, output) = run(&["serve"], &variables).await;
    assert_eq!(status, 2, "{output}");
    assert!(output.contains("redis-sentinel://"), "{output}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn missing_permissions_are_one_warning_with_the_consequences_and_the_acl_rule() {
    let (redis, rabbit) = tokio::join!(Redis::start(Options::default()), Rabbit::shared());
    redis.cli(&["ACL", "SETUSER", "ours", "on", ">pw", "~*", "resetchannels", "+@all", "-config"]).await;
    let url = format!("redis://ours:pw@127.0.0.1:{}", redis.port());
    let process = Process::serve(&[("RECADERO_REDIS_URL", &url), ("RECADERO_AMQP_URL", rabbit.url())]).await;
    let rule = "ACL SETUSER ours &recadero:* +publish +subscribe +config|get";
    assert_eq!(count_log_lines(&process, &["WARN", "pub/sub", "CONFIG GET", rule]), 1, "{}", process.log());
    assert_eq!(count_log_lines(&process, &["lacks permissions"]), 1, "{}", process.log());
    drop(process);

    let words: Vec<&str> = rule.split(' ').collect();
    redis.cli(&words).await;
    let process = Process::serve(&[("RECADERO_REDIS_URL", &url), ("RECADERO_AMQP_URL", rabbit.url())]).await;
    assert_eq!(count_log_lines(&process, &["lacks permissions"]), 0, "{}", process.log());
}

/// The ids of a user's connections.
async fn connections_of(redis: &Redis, user: &str) -> BTreeSet<String> {
    let list: String = ::redis::from_redis_value(redis.cli(&["CLIENT", "LIST"]).await).unwrap();
    let of_user = list.lines().filter(|line| line.contains(&format!(" user={user} ")));
    of_user.map(|line| line.split(' ').next().unwrap().to_owned()).collect()
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn without_permission_to_publish_events_are_delivered_without_reconnecting() {
    let (redis, rabbit) = tokio::join!(Redis::start(Options::default()), Rabbit::shared());
    redis.cli(&["ACL", "SETUSER", "ours", "on", ">pw", "~*", "&*", "+@all", "-publish"]).await;
    let (restricted, full) = (format!("redis://ours:pw@127.0.0.1:{}", redis.port()), redis.url());
    let with =
        |url: _, roles| [("RECADERO_REDIS_URL", url), ("RECADERO_AMQP_URL", rabbit.url()), ("RECADERO_ROLES", roles)];
    let router = Process::serve(&with(restricted.as_str(), "router")).await;
    let process = Process::serve(&with(full.as_str(), "deliverer,api")).await;
    let (receiver, publisher) = (Receiver::ok().await, Publisher::connect(rabbit.url()).await);
    let service = Service { process, publisher, redis, rabbit };
    service.connect("acme", &receiver.url()).await;
    let mut before = BTreeSet::new();
    for count in 1..=4 {
        service
            .publisher
            .event("message.sent", "acme", &format!("e{count}"), br#"{"event_type":"message.sent"}"#)
            .await;
        until("the event arrives", TIMEOUT, async || receiver.count() == count).await;
        if count == 1 {
            before = connections_of(&service.redis, "ours").await;
        }
    }
    assert!(!before.is_empty());
    let after = connections_of(&service.redis, "ours").await;
    assert!(after.is_superset(&before), "{before:?} {after:?}: {}", router.log());
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn connections_to_redis_are_named_after_the_roles_and_the_host_also_after_a_reconnect() {
    let (redis, rabbit) = tokio::join!(Redis::start(Options::default()), Rabbit::shared());
    let url = redis.url();
    let variables = [
        ("RECADERO_REDIS_URL", url.as_str()),
        ("RECADERO_AMQP_URL", rabbit.url()),
        ("RECADERO_ROLES", "router,deliverer"),
    ];
    let process = Process::serve(&variables).await;
    let named = async || {
        let names = connection_names(&redis).await;
        let ours = |name: &String| name.starts_with("recadero-router+deliverer@") && name.len() > 26;
        names.len() >= 2 && names.iter().all(ours)
    };
    until("the connections have names", TIMEOUT, named).await;
    redis.cli(&["CLIENT", "KILL", "TYPE", "normal"]).await;
    redis.cli(&["CLIENT", "KILL", "TYPE", "pubsub"]).await;
    until_ready(&process).await;
    until("the new connections have names", TIMEOUT, named).await;
}
