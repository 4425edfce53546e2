//! `recadero bench`: no event is lost or out of order under maximum load. The measured values are
//! printed, but not checked.

use std::time::Duration;

use serde_json::{Value, json};

use crate::rig::ports::Port;
use crate::rig::rabbit::Rabbit;
use crate::rig::recadero::{run, run_within};
use crate::rig::redis::{Aof, Options, Redis};

/// The time limit for one run. A busy machine needs a large part of it.
const RUN_MAX: Duration = Duration::from_secs(240);

async fn bench(arguments: &[&str]) -> Value {
    let redis = Redis::start(Options { aof: Aof::Everysec, ..Options::default() }).await;
    let rabbit = Rabbit::shared().await;
    let servers = [("RECADERO_REDIS_URL", redis.url()), ("RECADERO_AMQP_URL", rabbit.url().to_owned())];
    let servers: Vec<_> = servers.iter().map(|(name, value)| (*name, value.as_str())).collect();
    let (status, output) = run_within(RUN_MAX, &[&["bench", "--json"], arguments].concat(), &servers).await;
    println!("{output}");
    assert_eq!(status, 0, "{output}");
    // The benchmark deletes its data.
    assert_eq!(redis.cli(&["DBSIZE"]).await, redis::Value::Int(0));
    let from = output.find('{').unwrap();
    serde_json::from_str(output[from..].trim_end()).unwrap_or_else(|error| panic!("{error}: {output}"))
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_full_queue_is_delivered_in_order_and_without_loss() {
    let report = bench(&["--events", "15000", "--endpoints", "100"]).await;
    assert_eq!(report["deliveries"], 15_000);
    assert_eq!(report["order"]["right"], true);
    assert_eq!(report["order"]["out_of_order"], 0);
    assert!(report["cpu_us_per_delivery"]["service"].as_f64() > Some(0.0), "{report}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn events_of_a_source_are_measured_in_turns_with_ordinary_ones() {
    let report = bench(&["--events", "1000", "--endpoints", "10", "--lanes", "4", "--mapping", "--turns", "1"]).await;
    for run in [&report["mapped"][0], &report["service"][0]] {
        assert_eq!((&run["deliveries"], &run["order"]["right"]), (&1000.into(), &true.into()), "{report}");
    }
    assert!(report["ratio"]["median"].as_f64() > Some(0.0), "{report}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn order_per_contact_is_kept_while_some_endpoints_hang_or_fail() {
    let load = ["--events", "4000", "--endpoints", "20", "--lanes", "8", "--fan-out", "2", "--workspaces", "2"];
    let report = bench(&[&load[..], &["--hanging", "0.1", "--failing", "0.1", "--rate", "1000"]].concat()).await;
    assert_eq!(report["order"]["right"], true);
    assert!(report["latency_ms"]["p50"].as_f64() > Some(0.0), "{report}");
    assert!(report["latency_first_second_ms"]["p50"].as_f64() > Some(0.0), "{report}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn order_is_kept_with_a_backlog_and_a_second_process() {
    let load = ["--events", "3000", "--waiting", "2000", "--processes", "2", "--workspaces", "5"];
    let report = bench(&load).await;
    assert_eq!(report["order"]["right"], true);
    assert_eq!(report["deliveries"], 3_000, "the backlog is not delivered");
    let bytes = |what: &str| report["redis"][what].as_f64().unwrap_or_else(|| panic!("{what}: {report}"));
    assert!(bytes("bytes_per_waiting_event") > 100.0, "{report}");
    assert!(bytes("bytes_per_endpoint") > 0.0 && bytes("bytes_per_id_seen") > 16.0, "{report}");
    assert!(report["first_tenth_per_second"].as_f64() > Some(0.0), "{report}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn order_is_kept_while_the_console_is_used() {
    let report = bench(&["--events", "600", "--rate", "200", "--readers", "20", "--endpoints", "10"]).await;
    assert_eq!((&report["order"]["right"], &report["deliveries"]), (&true.into(), &600.into()));
    assert!(report["pages_per_second"].as_f64() > Some(0.0), "{report}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn order_is_kept_while_event_logs_are_followed() {
    let folder = tempfile::tempdir().unwrap();
    let archive = format!("--archive-url=file://{}", folder.path().display());
    let report = bench(&["--events=300", "--rate=200", "--warm", "--followers=4", "--workspaces=4", &archive]).await;
    assert_eq!((&report["order"]["right"], &report["deliveries"]), (&true.into(), &300.into()));
    assert!(report["pages_per_second"].as_f64() > Some(0.0), "{report}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_process_that_joins_later_gets_a_share_of_the_lanes_and_order_is_kept() {
    let report = bench(&["--events", "20000", "--workspaces", "50", "--joins-after", "1", "--partitions", "64"]).await;
    assert_eq!(report["order"]["right"], true);
    assert_eq!(report["deliveries"], 20_000);
    let share = report["joined"]["share"].as_f64().unwrap_or_else(|| panic!("{report}"));
    assert!(share > 0.0 && share < 1.0, "{report}");
    assert!(report["joined"]["seconds"].as_f64() > Some(0.0), "{report}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn with_limit_the_service_is_compared_with_a_plain_forwarder() {
    let comparison = bench(&["--limit", "--turns", "1", "--events", "3000"]).await;
    let rate = |who: &str| comparison[who][0]["deliveries_per_second"].as_f64().unwrap();
    let ratio = comparison["ratio"]["median"].as_f64().unwrap();
    assert!((ratio - rate("service") / rate("forwarder")).abs() < 1e-9, "{comparison}");
    assert_eq!(comparison["forwarder"][0]["deliveries"], 3_000);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn batches_reach_a_distant_receiver_over_https_in_order() {
    let lane = ["--endpoints", "1", "--events", "300", "--tls", "--receiver-delay", "100ms", "--content", "messages"];
    let report = bench(&[&lane[..], &["--batch", "50,64KiB"]].concat()).await;
    assert_eq!((&report["order"]["right"], &report["deliveries"]), (&true.into(), &300.into()));
    assert_eq!(report["load"]["batch"], json!({"max_events": 50, "max_bytes": 65_536}));
    let figure = |name: &str| report[name].as_f64().unwrap();
    assert!((2.0..=50.0).contains(&figure("events_per_request")), "{report}");
    assert!(figure("seconds") >= 0.1 * figure("requests"), "each request takes the delay: {report}");
    assert!((1.0..figure("requests")).contains(&figure("connections_opened")), "{report}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_first_round_of_a_sparse_load_opens_a_connection_to_each_host_and_is_not_measured() {
    let load = ["--sparse", "--endpoints", "20", "--workspaces", "2", "--events", "40", "--rate", "40"];
    let report = bench(&[&load[..], &["--program", env!("CARGO_BIN_EXE_recadero")]].concat()).await;
    assert_eq!((&report["order"]["right"], &report["load"]["tls"]), (&true.into(), &true.into()));
    let figures = ["deliveries", "requests", "connections_opened_in_warm_up", "connections_opened"];
    assert_eq!(figures.map(|name| report[name].as_u64().unwrap()), [40, 40, 20, 0]);
}

#[tokio::test]
async fn a_load_that_cannot_be_measured_is_refused_with_the_reason() {
    let closed = Port::take();
    let [redis, amqp] = ["redis", "amqp"].map(|scheme| format!("{scheme}://127.0.0.1:{}", closed.number()));
    let servers = [("RECADERO_REDIS_URL", redis.as_str()), ("RECADERO_AMQP_URL", amqp.as_str())];
    for (arguments, reason) in [
        ("bench --batch 0", "1 to 1000 events"),
        ("bench --batch 1001", "1 to 1000 events"),
        ("bench --batch 10,769KiB", "up to 768KiB"),
        ("bench --receiver-delay 100", "such as 100ms"),
        ("bench --receiver-delay 5s", "shorter than --timeout"),
        ("bench --sparse --rate 0", "--sparse needs a --rate"),
        ("bench --tls --limit", "cannot be used with"),
        ("bench --program /nonexistent", "--program /nonexistent"),
    ] {
        let (status, printed) = run(&arguments.split(' ').collect::<Vec<_>>(), &servers).await;
        assert!(status != 0 && printed.contains(reason), "{arguments}: {printed}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_platform_is_delivered_in_order_with_full_logs_and_a_distant_redis() {
    let short_logs = ["--log-attempts", "20", "--log-events", "20"];
    let report = bench(&[&["--platform", "--workspaces", "100", "--events", "500"][..], &short_logs].concat()).await;
    assert_eq!((&report["order"]["right"], &report["load"]["endpoints"]), (&true.into(), &199.into()));
    assert_eq!((&report["load"]["tls"], report["load"]["redis_delay_ms"].as_f64()), (&true.into(), Some(2.0)));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_warm_run_does_not_count_its_first_round() {
    let report = bench(&["--warm", "--endpoints", "10", "--events", "200"]).await;
    assert_eq!((&report["deliveries"], &report["order"]["expected"]), (&200.into(), &210.into()));
    assert_eq!(report["order"]["right"], true);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_platform_on_a_cluster_is_measured_on_all_primaries() {
    let cluster = crate::rig::redis_cluster::RedisCluster::start_without_replicas(&[]).await;
    let (urls, rabbit) = (cluster.urls(), Rabbit::shared().await);
    let servers = [("RECADERO_REDIS_URL", &*urls), ("RECADERO_AMQP_URL", rabbit.url())];
    let load = "bench --json --platform --workspaces 100 --events 500 --log-events 20 --queues 2 --durability memory \
                --redis-delay 0s";
    let load: Vec<_> = load.split(' ').collect();
    let (status, output) = run_within(RUN_MAX, &load, &servers).await;
    assert!(status == 0 && output.contains(r#""right": true"#), "{output}");
    let (status, output) = run(&load[..load.len() - 2], &servers).await;
    assert!(status == 2 && output.contains("pass --redis-delay 0s"), "{output}");
}
