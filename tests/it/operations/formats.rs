//! Processes and the format of their store. `tests/ops/test_migrate.py` migrates data of the
//! releases.

use std::collections::BTreeMap;

use serde_json::json;

use crate::faults::installation::{Installation, create_endpoint, key, metric, set_plan};
use crate::rig::publish::Publisher;
use crate::rig::rabbit::Rabbit;
use crate::rig::recadero::{PARTITIONS, Process, run};
use crate::rig::receiver::Receiver;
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
async fn format_3_stays_until_migrate_raises_it_and_the_log_the_metrics_and_doctor_say_so() {
    let (redis, _rabbit, installation) = start().await;
    redis.cli(&["HSET", "recadero:meta", "schema", "3", "partitions", &PARTITIONS]).await;
    let process = installation.serve().await;
    assert_eq!((meta(&redis).await["schema"].as_str(), gauges(&process).await), ("3", (3.0, 1.0)));
    let line = process.log().lines().find(|line| line.contains("store format")).map(str::to_owned).unwrap();
    assert!(line.contains("format=3") && line.contains("recadero migrate"), "{line}");
    let findings = recadero::store::redis::inspect(store_options(&redis), &recadero::clock::Clock::system()).await;
    assert!(
        findings.iter().any(|it| it.text.contains("format 3") && it.text.contains("recadero migrate")),
        "{findings:?}"
    );

    let (status, output) = run(&["migrate"], &installation.variables()).await;
    assert!(status == 0 && output.contains("from format 3 to format 9"), "{output}");
    until("the process notices the format", TIMEOUT, async || gauges(&process).await == (9.0, 0.0)).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_request_that_needs_format_4_is_refused_with_the_command_until_it_has_run() {
    let (redis, _rabbit, installation) = start().await;
    redis.cli(&["HSET", "recadero:meta", "schema", "3", "partitions", &PARTITIONS]).await;
    let process = installation.serve().await;
    set_plan(&process, "acme").await;
    let (list, url) = ("/v1/workspaces/acme/endpoints", "http://127.0.0.1:9/");
    let endpoint = format!("{list}/{}", create_endpoint(&process, "acme", url, 1).await);
    let body = json!({"url": url, "events": ["*"], "headers": {"X-Webhook-Sequence": "mine"}});
    let conditions = json!({"message.sent": {"contact.email": [{"anything-but": {"wildcard": "*.test"}}]}});
    let conditional = json!({"url": url, "events": ["*"], "conditions": conditions});
    let oauth2 =
        |name: &str, value| json!({"auth": {"type": "oauth2", "token_url": url, "client_id": "a", name: value}});
    let (params, post) = (oauth2("params", json!({"audience": "a"})), oauth2("client_auth", json!("post")));
    for (method, path, body) in [
        ("PATCH", &*endpoint, &params),
        ("PATCH", &endpoint, &post),
        ("PATCH", &endpoint, &json!({"external_id": "a"})),
        ("PATCH", &endpoint, &json!({"success": "2xx"})),
        ("PATCH", &endpoint, &json!({"batch": {}})),
        ("PATCH", &endpoint, &json!({"secret": "any text"})),
        ("POST", list, &body),
        ("PATCH", &endpoint, &body),
        ("POST", list, &conditional),
        ("PATCH", &endpoint, &conditional),
    ] {
        let (status, problem) = process.api(method, path, Some(body)).await;
        assert!(status == 409 && problem["detail"].as_str().unwrap().contains("`recadero migrate`"), "{problem}");
    }
    assert_eq!(run(&["migrate"], &installation.variables()).await.0, 0);
    until("the request is accepted", TIMEOUT, async || process.api("PATCH", &endpoint, Some(&body)).await.0 == 200)
        .await;
    assert_eq!(process.api("PATCH", &endpoint, Some(&conditional)).await.0, 200);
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
async fn a_chat_format_and_metadata_are_refused_until_the_storage_format_is_8() {
    let (redis, _rabbit, installation) = start().await;
    redis.cli(&["HSET", "recadero:meta", "schema", "7", "partitions", &PARTITIONS]).await;
    let process = installation.serve().await;
    set_plan(&process, "acme").await;
    let (list, url) = ("/v1/workspaces/acme/endpoints", "http://127.0.0.1:9/");
    let endpoint = format!("{list}/{}", create_endpoint(&process, "acme", url, 1).await);
    let body = |format, metadata| json!({"url": url, "events": ["*"], "format": format, "metadata": metadata});
    for (method, path) in [("POST", list), ("PATCH", &endpoint)] {
        assert!(process.api(method, path, Some(&body("json", json!({})))).await.0 < 300);
        for refused in [body("slack", json!({})), body("json", json!({"a": "b"}))] {
            let (status, problem) = process.api(method, path, Some(&refused)).await;
            assert!(status == 409 && problem["detail"].as_str().unwrap().contains("storage format 8"), "{problem}");
        }
    }
    assert_eq!(run(&["migrate"], &installation.variables()).await.0, 0);
    until("the request is accepted", TIMEOUT, async || {
        process.api("PATCH", &endpoint, Some(&body("slack", json!({"a": "b"})))).await.0 == 200
    })
    .await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_timeout_of_an_endpoint_is_refused_until_the_format_is_5() {
    let (redis, _rabbit, installation) = start().await;
    redis.cli(&["HSET", "recadero:meta", "schema", "4", "partitions", &PARTITIONS]).await;
    let process = installation.serve().await;
    set_plan(&process, "acme").await;
    let (list, url) = ("/v1/workspaces/acme/endpoints", "http://127.0.0.1:9/");
    let endpoint = format!("{list}/{}", create_endpoint(&process, "acme", url, 1).await);
    let body = json!({"url": url, "events": ["*"], "timeout_seconds": 1});
    for (method, path) in [("POST", list), ("PATCH", &endpoint)] {
        let (status, problem) = process.api(method, path, Some(&body)).await;
        assert!(status == 409 && problem["detail"].as_str().unwrap().contains("storage format 5"), "{problem}");
    }
    assert_eq!(run(&["migrate"], &installation.variables()).await.0, 0);
    until("the request is accepted", TIMEOUT, async || process.api("PATCH", &endpoint, Some(&body)).await.0 == 200)
        .await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn bodies_and_summaries_are_compact_from_format_4_on_and_both_forms_are_read() {
    let (redis, rabbit, installation) = start().await;
    redis.cli(&["HSET", "recadero:meta", "schema", "3", "partitions", &PARTITIONS]).await;
    let installation = installation.with("RECADERO_LOG_ATTEMPTS", "1");
    let (process, receiver) = (installation.serve().await, Receiver::ok().await);
    set_plan(&process, "w0").await;
    let endpoint = create_endpoint(&process, "w0", &receiver.url(), 1).await;
    let path = format!("/v1/workspaces/w0/endpoints/{endpoint}");
    let publisher = Publisher::connect(rabbit.url()).await;
    let body =
        |id: &str| json!({"event_type": "message.sent", "event_id": id, "text": "again ".repeat(50)}).to_string();
    let logged = async || {
        let (_, log) = process.api("GET", &format!("{path}/attempts"), None).await;
        log["data"]
            .as_array()
            .unwrap()
            .iter()
            .map(|row| row["event_id"].as_str().unwrap().to_owned())
            .collect::<Vec<_>>()
    };
    let deliver = async |ids: [&str; 2]| {
        for id in ids {
            publisher.event("message.sent", "w0", id, body(id).as_bytes()).await;
        }
        until("the events are logged", TIMEOUT, async || logged().await.first().is_some_and(|id| id == ids[1])).await;
    };
    deliver(["a", "b"]).await;
    assert_eq!(run(&["migrate"], &installation.variables()).await.0, 0);
    until("the process notices the format", TIMEOUT, async || gauges(&process).await == (9.0, 0.0)).await;
    deliver(["c", "d"]).await;

    let is_text = async |list: String| {
        let elements = redis.cli(&["LRANGE", &key(0, &list), "0", "-1"]).await;
        let elements: Vec<Vec<u8>> = redis::from_redis_value(elements).unwrap();
        elements.iter().map(|element| element[0].is_ascii_graphic()).collect::<Vec<_>>()
    };
    // Metadata and body of each event.
    assert_eq!(is_text(format!("queue:w0/{endpoint}.1.0")).await, [true, true, true, true, true, false, true, false]);
    assert_eq!(is_text(format!("log_summaries:w0/{endpoint}")).await, [true, false, false]);
    assert_eq!(logged().await, ["d", "c", "b", "a"]);
    for id in ["a", "d"] {
        assert_eq!(process.api("POST", &format!("{path}/events/{id}/resend"), None).await.0, 200);
    }
    let bodies: Vec<_> = receiver.wait_for(6, TIMEOUT).await.iter().map(|request| request.text().to_owned()).collect();
    assert_eq!(bodies, ["a", "b", "c", "d", "a", "d"].map(body));
}

pub fn store_options(redis: &Redis) -> recadero::store::redis::Options {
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
        assert!(process.log().contains("schema version 10,") && process.log().contains("use a newer release"));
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
