//! Processes and the format of their store. `tests/ops/test_migrate.py` migrates data of the
//! releases.

use std::collections::BTreeMap;

use serde_json::json;

use crate::faults::installation::{Installation, create_endpoint, metric, set_plan};
use crate::rig::publish::Publisher;
use crate::rig::rabbit::Rabbit;
use crate::rig::recadero::{PARTITIONS, Process, run};
use crate::rig::receiver::{Receiver, Response};
use crate::rig::redis::{Options, Redis};
use crate::rig::until;
use crate::service::TIMEOUT;

async fn meta(redis: &Redis) -> BTreeMap<String, String> {
    redis::from_redis_value(redis.cli(&["HGETALL", "recadero:meta"]).await).unwrap()
}

async fn start() -> (Redis, Rabbit, Installation) {
    let (redis, rabbit) = tokio::join!(Redis::start(Options::default()), Rabbit::shared());
    let installation = Installation::new(&redis.url(), rabbit.url());
    (redis, rabbit, installation)
}

/// The format, and whether a migration is pending.
async fn gauges(process: &Process) -> (f64, f64) {
    (metric(process, "store_schema_version", "").await, metric(process, "store_migration_pending", "migrate").await)
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_empty_store_starts_in_the_newest_format_and_processes_of_every_role_register() {
    let (redis, _rabbit, installation) = start().await;
    let mut processes = Vec::new();
    for role in ["api", "router", "deliverer", "notifier"] {
        processes.push(installation.clone().with("RECADERO_ROLES", role).serve().await);
    }
    let meta = meta(&redis).await;
    assert_eq!((meta["schema"].as_str(), gauges(&processes[0]).await), ("9", (9.0, 0.0)));
    let registered = meta.iter().filter(|(field, _)| field.starts_with("process:"));
    let versions: Vec<_> =
        registered.map(|(_, process)| process.split(' ').skip(1).take(2).collect::<Vec<_>>()).collect();
    assert_eq!(versions, [["9", env!("CARGO_PKG_VERSION")]; 4]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn format_8_stays_until_migrate_raises_it_and_the_log_the_metrics_and_doctor_say_so() {
    let (redis, _rabbit, installation) = start().await;
    redis.cli(&["HSET", "recadero:meta", "schema", "8", "partitions", &PARTITIONS]).await;
    let process = installation.serve().await;
    assert_eq!((meta(&redis).await["schema"].as_str(), gauges(&process).await), ("8", (8.0, 1.0)));
    let line = process.log().lines().find(|line| line.contains("store format")).map(str::to_owned).unwrap();
    assert!(line.contains("format=8") && line.contains("recadero migrate"), "{line}");
    let findings =
        recadero_redis::inspect(store_options(&redis), &recadero_core::process::clock::Clock::system()).await;
    assert!(
        findings.iter().any(|it| it.text.contains("format 8") && it.text.contains("recadero migrate")),
        "{findings:?}"
    );

    let (status, output) = run(&["migrate"], &installation.variables()).await;
    assert!(status == 0 && output.contains("from format 8 to format 9"), "{output}");
    until("the process notices the format", TIMEOUT, async || gauges(&process).await == (9.0, 0.0)).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_address_for_notices_is_refused_until_the_storage_format_is_9() {
    let (redis, _rabbit, installation) = start().await;
    redis.cli(&["HSET", "recadero:meta", "schema", "8", "partitions", &PARTITIONS]).await;
    let api = installation.clone().with("RECADERO_ROLES", "api").with("RECADERO_PUBLIC_URL", "https://hooks.test");
    let process = api.serve().await;
    set_plan(&process, "acme").await;
    let address = json!({"address": "ana@acme.test"});
    let add = async || process.api("POST", "/v1/workspaces/acme/notices/addresses", Some(&address)).await;
    let (status, problem) = add().await;
    assert!(status == 409 && problem["detail"].as_str().unwrap().contains("storage format 9"), "{problem}");
    assert_eq!(run(&["migrate"], &installation.variables()).await.0, 0);
    until("the request is accepted", TIMEOUT, async || add().await.0 == 200).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn staff_see_an_endpoint_that_dropped_its_event_in_format_8_once_the_format_is_9() {
    let (redis, rabbit, installation) = start().await;
    redis.cli(&["HSET", "recadero:meta", "schema", "8", "partitions", &PARTITIONS]).await;
    let process = installation.clone().with("RECADERO_RETRY_DELAYS", "100ms").serve().await;
    let receiver = Receiver::ok().await;
    receiver.respond_with(|_| Response::status(500));
    set_plan(&process, "acme").await;
    let id = create_endpoint(&process, "acme", &receiver.url(), 1).await;
    Publisher::connect(rabbit.url()).await.event("message.sent", "acme", "e1", b"{}").await;
    let get = async |path: &str| process.api("GET", path, None).await.1;
    let path = format!("/v1/workspaces/acme/endpoints/{id}");
    until("the event is dropped", TIMEOUT, async || get(&path).await["dropped"]["events"] == 1).await;
    // A process of 0.6.0 would not remove a deleted endpoint from that set.
    let sets: Vec<String> = redis::from_redis_value(redis.cli(&["KEYS", "*troubled"]).await).unwrap();
    assert_eq!(sets, [""; 0]);

    assert_eq!(run(&["migrate"], &installation.variables()).await.0, 0);
    let is_listed = async || get("/v1/endpoints").await["data"][0]["endpoint"]["id"] == id;
    until("maintenance has found the endpoint", TIMEOUT, is_listed).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_process_that_waits_for_lost_data_survives_a_backup_of_an_older_format() {
    let (redis, rabbit, installation) = start().await;
    let (process, receiver) = (installation.serve().await, Receiver::ok().await);
    set_plan(&process, "acme").await;
    create_endpoint(&process, "acme", &receiver.url(), 1).await;
    let mut backup = BTreeMap::new();
    for key in redis::from_redis_value::<Vec<String>>(redis.cli(&["KEYS", "*"]).await).unwrap() {
        let value: Option<Vec<u8>> = redis::from_redis_value(redis.cli(&["DUMP", &key]).await).unwrap();
        backup.extend(value.map(|value| (key, value)));
    }
    redis.cli(&["FLUSHALL"]).await;
    until("the loss is noticed", TIMEOUT, async || metric(&process, "store_data_lost", "").await == 1.0).await;
    Publisher::connect(rabbit.url()).await.event("message.sent", "acme", "e1", b"{}").await;

    let mut restore = redis::pipe();
    restore.atomic().cmd("FLUSHALL");
    for (key, value) in &backup {
        restore.cmd("RESTORE").arg(key).arg(0).arg(value);
    }
    restore.hset("recadero:meta", "schema", 7);
    restore.exec(&mut redis::Client::open(redis.url()).unwrap().get_connection().unwrap()).unwrap();
    until("the process notices the format", TIMEOUT, async || gauges(&process).await == (7.0, 1.0)).await;
    let (status, output) = run(&["adopt"], &installation.variables()).await;
    assert!(status == 2 && output.contains("run `recadero migrate`"), "{output}");
    for command in ["migrate", "adopt"] {
        let (status, output) = run(&[command], &installation.variables()).await;
        assert_eq!(status, 0, "{command}: {output}");
    }
    assert_eq!(receiver.wait_for(1, TIMEOUT).await[0].header("webhook-id"), Some("e1"));
}

pub fn store_options(redis: &Redis) -> recadero_redis::Options {
    let options =
        recadero::config::StoreOptions::from_pairs([("redis-url", redis.url().as_str()), ("partitions", &PARTITIONS)]);
    recadero::cli::serve::store_options(&options.check("test").unwrap(), &Default::default())
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn migrate_refuses_while_a_process_is_registered_that_cannot_serve_the_newest_format() {
    let (redis, _rabbit, installation) = start().await;
    for format in ["3", "4"] {
        let process = format!("{} {format} 0.1.9 - recadero-api@old", u64::MAX >> 20);
        redis.cli(&["HSET", "recadero:meta", "schema", format, "partitions", &PARTITIONS, "process:a", &process]).await;
        let (status, output) = run(&["migrate", "--no-old-processes"], &installation.variables()).await;
        assert!(status == 1 && output.contains("recadero-api@old (version 0.1.9)"), "{output}");
        assert_eq!(meta(&redis).await["schema"], format);
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_process_of_any_role_stops_when_the_format_becomes_one_that_it_cannot_serve() {
    let (redis, _rabbit, installation) = start().await;
    let mut processes = Vec::new();
    for role in ["api", "router"] {
        processes.push(installation.clone().with("RECADERO_ROLES", role).serve().await);
    }
    redis.cli(&["HSET", "recadero:meta", "schema", "10"]).await;
    for mut process in processes {
        assert_eq!(process.wait(TIMEOUT).await, 2);
        assert!(process.log().contains("format 10,") && process.log().contains("use a newer release"));
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_process_without_an_archive_warns_each_time_that_others_turn_one_on() {
    let (redis, _rabbit, installation) = start().await;
    let process = installation.with("RECADERO_ROLES", "api").serve().await;
    let registration = async || meta(&redis).await.into_iter().find(|(field, _)| field.starts_with("process:"));
    for count in 1..=2 {
        redis.cli(&["HSET", "recadero:meta", "archive_since_ms", "1"]).await;
        let has_warned = async || process.log().matches("other processes have an archive").count() == count;
        until("the process warns", TIMEOUT, has_warned).await;
        redis.cli(&["HDEL", "recadero:meta", "archive_since_ms"]).await;
        let before = registration().await;
        until("the next heartbeat", TIMEOUT, async || registration().await != before).await;
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_process_that_does_not_wait_for_lost_data_stops_on_an_older_format() {
    let (redis, _rabbit, installation) = start().await;
    let mut process = installation.serve().await;
    redis.cli(&["HSET", "recadero:meta", "schema", "7"]).await;
    assert_ne!(process.wait(TIMEOUT).await, 0);
    assert!(process.log().contains("run `recadero migrate`"), "{}", process.log());
}
