//! Configuration: invalid values, values in files, settings of the servers, and readiness.

use std::collections::BTreeSet;
use std::fs;
use std::net::Ipv4Addr;

use futures_util::{StreamExt, stream};
use serde_json::{Value, json};
use tokio::net::{TcpListener, TcpStream};

use crate::rig::ports::Port;
use crate::rig::rabbit::Rabbit;
use crate::rig::recadero::{ADMIN_TOKEN, Process, run};
use crate::rig::redis::{Aof, Options, Redis};
use crate::rig::redis_cluster::RedisCluster;
use crate::rig::until;
use crate::service::{Service, TIMEOUT, metric};

/// Part of every invalid value of an option that can contain a secret.
const SECRET: &str = "sw0rdfish";

/// At least one invalid value for each option of `recadero serve`.
const INVALID_VALUES: &[(&str, &[&str])] = &[
    ("roles", &["routers", "router;api", ","]),
    (
        "amqp-url",
        &[
            "http://u:sw0rdfish@h",
            "u:sw0rdfish@h:5672",
            "amqp://u:sw0rdfish@h:99999",
            "amqp://u:p@h/sw0rdfish@h",
            "amqp://u:sw0rdfish@h/",
        ],
    ),
    ("preset", &["mission"]),
    ("run-without", &["all"]),
    ("built-in-event-types", &["none"]),
    ("all-includes-unknown", &["all"]),
    ("chat-link", &["https://u:sw0rdfish@app.example/", "https://app.example/{contact.di}"]),
    ("recover-by-default", &["always"]),
    ("console-wording", &["shop"]),
    ("console-menu-path", &["two\nlines"]),
    ("egress-addresses", &["hooks.example.com", "203.0.113.0/33"]),
    ("amqp-username", &["sw0rdfish"]),
    ("amqp-password", &["sw0rdfish"]),
    ("amqp-ca-file", &["/nonexistent/ca.pem"]),
    ("amqp-client-cert-file", &["/nonexistent/client.pem"]),
    ("amqp-client-key-file", &["/nonexistent/client.key"]),
    ("amqp-exchange", &["amq.topic", "a b"]),
    ("amqp-queues", &["0", "257", "two"]),
    ("declare", &["yes"]),
    ("amqp-prefetch", &["0", "65536"]),
    ("sources-file", &["/nonexistent/sources.yaml", "Cargo.toml"]),
    ("redis-url", &["http://u:sw0rdfish@h", "redis://u:sw0rdfish@", "redis-sentinel://u:sw0rdfish@h:1"]),
    ("redis-username", &["sw0rdfish"]),
    // Any password is valid.
    ("redis-password", &[]),
    ("redis-ca-file", &["/nonexistent/ca.pem"]),
    ("redis-client-cert-file", &["/nonexistent/client.pem"]),
    ("redis-client-key-file", &["/nonexistent/client.key"]),
    ("redis-sentinel-username", &["sw0rdfish"]),
    ("redis-sentinel-password", &["sw0rdfish"]),
    ("redis-sentinel-tls", &["yes", "true"]),
    ("redis-prefix", &["a{b}"]),
    ("partitions", &["0", "1025", "64.0"]),
    ("durability", &["aof"]),
    ("encryption-keys", &["sw0rdfish", "a:sw0rdfish", "sw0rdfish!:AAAA"]),
    ("encrypt-payloads", &["yes", "true"]),
    ("archive-url", &["/var/lib/recadero", "gs://bucket"]),
    ("archive-retention", &["0s", "30"]),
    ("archive-events", &["none"]),
    ("archive-interval", &["2m"]),
    ("archive-buffer-bytes", &["1", "much"]),
    ("token-keys", &["sw0rdfish"]),
    ("http-addr", &["8080", "localhost:8080"]),
    ("ops-addr", &["9464", "0.0.0.0:99999"]),
    ("trusted-proxies", &["10.0.0.0/33", "proxy"]),
    ("admin-tokens", &["sw0rdfish", "0123456789abcdef0123456789sw0rdfishé"]),
    ("timeout", &["5", "0s", "1h30m", "-5s"]),
    ("timeout-max", &["30", "0s", "6m"]),
    ("retry-delays", &["30", "30s;60s", "0s", ","]),
    ("retry-after-max", &["900", "25h"]),
    ("success", &["201", "2xy"]),
    ("endpoint-success", &["some"]),
    ("gone", &["delete"]),
    ("on-exhausted", &["keep"]),
    ("quota-limit", &["-1", "many"]),
    ("quota-window", &["0s", "8d"]),
    ("quota-scope", &["global"]),
    ("recovery", &["5m;15m", "73h"]),
    ("gentle-enable", &["slowly"]),
    ("egress-controls", &["sometimes"]),
    ("verify-urls", &["always"]),
    ("signature", &["slack", "{header: a b}", "{header: X-Signature, hash: md5}"]),
    ("user-agent", &["Tienda/ñ"]),
    ("entitled-plans", &["a b", ","]),
    ("default-plan", &["a b"]),
    ("extra-event-types", &["*", "order placed"]),
    ("unknown-event-types", &["drop"]),
    ("event-types-file", &["/nonexistent/types.yaml", "Cargo.toml"]),
    ("max-event-bytes", &["0", "17MiB", "256XB"]),
    ("max-endpoints", &["0"]),
    ("max-inflight", &["0", "1000001"]),
    ("max-slow", &["-1"]),
    ("backlog-max-events", &["0"]),
    ("backlog-max-bytes", &["0", "64XB"]),
    ("evict-behind", &["yes"]),
    ("backlog-max-age", &["0s", "72"]),
    ("dropped-max-events", &["-1"]),
    ("dropped-retention", &["0s"]),
    ("log-attempts", &["0"]),
    ("workspace-header", &["yes"]),
    ("backlog-borrow", &["yes"]),
    ("redis-max-memory", &["4096", "80%"]),
    ("log-events", &["-1", "1000001"]),
    ("log-max-age", &["0s"]),
    ("log-payloads", &["100001"]),
    ("id-conflicts", &["deliver"]),
    ("dedupe-window", &["0s", "1"]),
    ("allow-http", &["maybe"]),
    ("allow-nets", &["10.0.0.0/33", "intranet"]),
    ("allow-ports", &["0", "https"]),
    ("name-servers", &["dns.example", "10.0.0.2:0"]),
    ("ca-file", &["/nonexistent/ca.pem"]),
    ("egress-proxy", &["https://u:sw0rdfish@proxy:3128", "sw0rdfish"]),
    ("smtp-url", &["http://u:sw0rdfish@h", "sw0rdfish", "smtp://u:sw0rdfish@h?tls=always", "smtp://sw0rdfish@h"]),
    ("smtp-username", &["sw0rdfish"]),
    ("smtp-password", &["sw0rdfish"]),
    ("smtp-ca-file", &["/nonexistent/ca.pem"]),
    ("mail-from", &["a", "a@b.example, c@d.example"]),
    ("public-url", &["hooks.example.com", "https://u:sw0rdfish@h"]),
    ("console-embed-origins", &["app.example.com", "https://u:sw0rdfish@app.example.com"]),
    ("console-name", &[]),
    ("console-logo-url", &["logo.svg"]),
    ("console-accent", &["blue"]),
    ("console-theme", &["pink"]),
    ("console-spanish", &["es"]),
    ("console-back-url", &["app"]),
    ("console-sign-in-url", &["app"]),
    ("shutdown-grace", &["20", "2h"]),
    ("log", &["recadero=loud", "warning"]),
    ("log-format", &["xml"]),
    ("otel-exporter-otlp-endpoint", &["sw0rdfish:4318"]),
];

/// The number of processes that run at the same time.
const CONCURRENT_RUNS: usize = 4;

fn variable(option: &str) -> String {
    let name = option.to_uppercase().replace('-', "_");
    if option.starts_with("otel-") { name } else { format!("RECADERO_{name}") }
}

fn assert_one_line(output: &str, case: &str, option: &str) {
    assert_eq!(output.lines().count(), 1, "{case}: {output}");
    assert!(output.contains(&format!("--{option} ({})", variable(option))), "{case}: {output}");
    assert!(!output.contains(SECRET), "{case}: the output contains a secret: {output}");
    assert!(output.len() > format!("recadero: --{option} ({}): ", variable(option)).len(), "{case}: {output}");
}

#[tokio::test]
async fn every_invalid_value_is_one_line_with_the_option_and_exit_status_2() {
    let (status, help) = run(&["serve", "--help"], &[]).await;
    assert_eq!(status, 0);
    let flags: BTreeSet<_> = help
        .split_whitespace()
        .filter_map(|word| word.strip_prefix("--"))
        .map(|flag| flag.trim_end_matches(|c: char| !c.is_ascii_alphanumeric()))
        .filter(|flag| !["help", "version"].contains(flag) && !flag.is_empty())
        .collect();
    assert_eq!(
        flags,
        INVALID_VALUES.iter().map(|(option, _)| *option).collect(),
        "there are invalid values for each option in the help"
    );

    let cases = INVALID_VALUES.iter().flat_map(|(option, values)| values.iter().map(|value| (*option, *value)));
    let mut runs = stream::iter(cases)
        .map(async |(option, value)| {
            // The other options are valid.
            let token = ("RECADERO_ADMIN_TOKENS", if option == "admin-tokens" { "" } else { ADMIN_TOKEN });
            let (name, flag) = (variable(option), format!("--{option}={value}"));
            let by_variable = run(&["serve"], &[token, (&name, value)]).await;
            let by_flag = run(&["serve", &flag], &[token]).await;
            (option, value, by_variable, by_flag)
        })
        .buffer_unordered(CONCURRENT_RUNS);
    while let Some((option, value, by_variable, by_flag)) = runs.next().await {
        for (status, output) in [by_variable, by_flag] {
            assert_eq!(status, 2, "{option} {value}: {output}");
            assert_one_line(&output, value, option);
        }
    }
}

#[tokio::test]
async fn invalid_combinations_are_one_line_and_exit_status_2() {
    let token = ("RECADERO_ADMIN_TOKENS", ADMIN_TOKEN);
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("url");
    fs::write(&file, format!("http://u:{SECRET}@h")).unwrap();
    let (file, missing_file) = (file.to_str().unwrap(), "/nonexistent/secret");
    let used_address = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
    let used_address = used_address.local_addr().unwrap().to_string();
    let cases: &[(&str, &[(&str, &str)])] = &[
        ("admin-tokens", &[("RECADERO_ROLES", "router,api")]),
        ("admin-tokens", &[("RECADERO_ADMIN_TOKENS", "")]),
        ("redis-url", &[token, ("RECADERO_REDIS_URL", "redis://h"), ("RECADERO_REDIS_URL_FILE", file)]),
        ("redis-url", &[token, ("RECADERO_REDIS_URL_FILE", file)]),
        ("amqp-url", &[token, ("RECADERO_AMQP_URL_FILE", missing_file)]),
        ("smtp-url", &[token, ("RECADERO_SMTP_URL_FILE", file), ("RECADERO_MAIL_FROM", "a@b.example")]),
        ("mail-from", &[token, ("RECADERO_SMTP_URL", "smtp://u:sw0rdfish@h")]),
        ("ops-addr", &[token, ("RECADERO_OPS_ADDR", "0.0.0.0:8080")]),
        ("ops-addr", &[token, ("RECADERO_OPS_ADDR", &used_address)]),
    ];
    for (option, variables) in cases {
        let (status, output) = run(&["serve"], variables).await;
        assert_eq!(status, 2, "{variables:?}: {output}");
        assert_one_line(&output, &format!("{variables:?}"), option);
    }
    for arguments in
        [&["serve", "--no-such-flag"][..], &["serve", "word"], &["--no-such-flag"], &["no-such-command"], &[]]
    {
        let (status, output) = run(arguments, &[token]).await;
        assert_eq!(status, 2, "{arguments:?}: {output}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn secrets_can_be_read_from_files_and_are_never_logged() {
    let directory = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| {
        let path = directory.path().join(name);
        fs::write(&path, text).unwrap();
        path.to_str().unwrap().to_owned()
    };
    let mut service = Service::start(&[]).await;
    service.redis.cli(&["CONFIG", "SET", "requirepass", SECRET]).await;
    assert_eq!(service.process.term(TIMEOUT).await, 0);
    let tokens = write("tokens", &format!("{}\n{ADMIN_TOKEN}\n", "x".repeat(32)));
    let redis = write("redis", &format!("redis://:{SECRET}@127.0.0.1:{}\n", service.redis.port()));
    service.process = service
        .start_another(&[
            ("RECADERO_ADMIN_TOKENS", ""),
            ("RECADERO_ADMIN_TOKENS_FILE", &tokens),
            ("RECADERO_REDIS_URL", ""),
            ("RECADERO_REDIS_URL_FILE", &redis),
            ("RECADERO_LOG", "debug"),
        ])
        .await;
    service.set_advanced_plan("acme").await;
    let log = service.process.log();
    assert!(!log.contains(SECRET) && !log.contains(ADMIN_TOKEN) && !log.contains("guest:guest"), "{log}");
    assert_eq!(log.matches("Redis connected").count(), 1, "{log}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_store_with_unsuitable_settings_is_refused() {
    let token = ("RECADERO_ADMIN_TOKENS", ADMIN_TOKEN);
    let any_address = [("RECADERO_OPS_ADDR", "127.0.0.1:0"), ("RECADERO_HTTP_ADDR", "127.0.0.1:0")];
    let refused = async |redis: &Redis, variables: &[(&str, &str)]| -> String {
        let url = redis.url();
        let all_variables = [&[token, ("RECADERO_REDIS_URL", &url)], &any_address[..], variables].concat();
        let (status, output) = run(&["serve"], &all_variables).await;
        assert_eq!(status, 2, "{variables:?}: {output}");
        output.split_once("recadero: ").unwrap_or_else(|| panic!("{output}")).1.to_owned()
    };
    let evicting = Options { extra: vec!["--maxmemory-policy".into(), "allkeys-lru".into()], ..Options::default() };
    let evicting = Redis::start(evicting).await;
    let line = refused(&evicting, &[]).await;
    assert!(line.contains("maxmemory-policy") && line.contains("noeviction"), "{line}");

    let service = Service::start(&[("RECADERO_PARTITIONS", "8")]).await;
    let line = refused(&service.redis, &[("RECADERO_PARTITIONS", "16")]).await;
    assert!(line.contains("RECADERO_PARTITIONS") && line.contains('8') && line.contains("16"), "{line}");
    service.start_another(&[("RECADERO_PARTITIONS", "8")]).await;
    // With another prefix, Redis contains another store.
    service.start_another(&[("RECADERO_PARTITIONS", "16"), ("RECADERO_REDIS_PREFIX", "second")]).await;

    let line = refused(&service.redis, &[("RECADERO_PARTITIONS", "8"), ("RECADERO_DURABILITY", "disk")]).await;
    assert!(line.contains("RECADERO_DURABILITY") && line.contains("appendonly"), "{line}");
    let always = Redis::start(Options { aof: Aof::Always, ..Options::default() }).await;
    let (url, rabbit) = (always.url(), service.rabbit.url());
    Process::serve(&[("RECADERO_REDIS_URL", &url), ("RECADERO_AMQP_URL", rabbit), ("RECADERO_DURABILITY", "disk")])
        .await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_rejected_redis_password_is_reported_and_the_process_keeps_trying() {
    let (redis, cluster) = tokio::join!(Redis::start(Options::default()), RedisCluster::start());
    let nodes: Vec<_> = cluster.primaries.iter().chain(&cluster.replicas).collect();
    for server in nodes.iter().chain([&&redis]) {
        server.cli(&["CONFIG", "SET", "requirepass", SECRET]).await;
    }
    let with = |login: &str| {
        let of = |server: &Redis| server.url().replace("redis://", &format!("redis://{login}"));
        [of(&redis), nodes.iter().map(|node| of(node)).collect::<Vec<_>>().join(",")]
    };
    for url in [with(":wrong-and-not-to-be-shown@"), with("")].concat() {
        let process = Process::start(&["serve"], &[("RECADERO_REDIS_URL", &url)]);
        let address = format!("redis://127.0.0.1:{}: ", if url.contains(',') { nodes[0].port() } else { redis.port() });
        until("/readyz reports the cause", TIMEOUT, async || {
            process.probe("/readyz").await.is_some_and(|(status, text)| status == 503 && text.contains(&address))
        })
        .await;
        let log = process.log();
        assert_eq!(log.lines().filter(|line| line.contains(&address)).count(), 1, "{url}: {log}");
        assert!(!log.contains("not-to-be-shown"), "{log}");
    }
}

/// Starts to forward connections from one port to another.
async fn start_proxy(from: u16, to: u16) {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, from)).await.unwrap();
    tokio::spawn(async move {
        while let Ok((mut here, _)) = listener.accept().await {
            tokio::spawn(async move {
                let mut there = TcpStream::connect((Ipv4Addr::LOCALHOST, to)).await.unwrap();
                tokio::io::copy_bidirectional(&mut here, &mut there).await
            });
        }
    });
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_process_runs_without_its_servers_and_reports_them_as_missing() {
    let (mut redis, rabbit) = tokio::join!(Redis::start(Options::default()), Rabbit::shared());
    redis.stop().await;
    let proxy_port = Port::take();
    let rabbit_port = url::Url::parse(rabbit.url()).unwrap().port().unwrap();
    let amqp = rabbit.url().replace(&format!(":{rabbit_port}/"), &format!(":{}/", proxy_port.number()));
    let mut process = Process::start(&["serve"], &[("RECADERO_REDIS_URL", &redis.url()), ("RECADERO_AMQP_URL", &amqp)]);
    until("/healthz responds", TIMEOUT, async || process.probe("/healthz").await.is_some()).await;
    let missing = async || -> Option<Vec<String>> {
        let (status, text) = process.probe("/readyz").await?;
        let response: Value = serde_json::from_str(&text).unwrap();
        let missing = response["missing"].as_array().unwrap();
        assert_eq!((status == 200, response["ready"] == true), (missing.is_empty(), missing.is_empty()), "{response}");
        assert!(missing.iter().all(|what| !what["detail"].as_str().unwrap().is_empty()), "{response}");
        Some(missing.iter().map(|what| what["what"].as_str().unwrap().to_owned()).collect())
    };
    assert_eq!(missing().await.unwrap(), ["store", "broker"]);
    assert_eq!(process.log().matches("Redis connected").count(), 0);
    assert_eq!(process.probe("/healthz").await.unwrap().0, 200);
    assert_eq!(metric(&process, "recadero_store_connected").await, 0.0);

    redis.restart().await;
    until("only the broker is missing", TIMEOUT, async || missing().await.unwrap() == ["broker"]).await;
    assert_eq!(process.probe("/healthz").await.unwrap().0, 200);
    start_proxy(proxy_port.number(), rabbit_port).await;
    until("the process is ready", TIMEOUT, async || missing().await.unwrap().is_empty()).await;
    assert_eq!(metric(&process, "recadero_store_connected").await, 1.0);
    assert_eq!(metric(&process, "recadero_broker_connected").await, 1.0);

    assert_eq!(process.log().matches("Redis connected").count(), 1, "{}", process.log());

    // Redis becomes unavailable, and is available again.
    redis.kill();
    until("the store is missing", TIMEOUT, async || missing().await.unwrap().contains(&"store".to_owned())).await;
    assert_eq!(process.probe("/healthz").await.unwrap().0, 200);
    redis.restart().await;
    until("the process is ready again", TIMEOUT, async || missing().await.unwrap().is_empty()).await;
    let (status, _) = process.api("PUT", "/v1/workspaces/acme", Some(&json!({"plan": "advanced"}))).await;
    assert_eq!(status, 200);
    assert_eq!(process.term(TIMEOUT).await, 0);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn without_a_public_url_serve_logs_a_warning() {
    const WARNING: &str = "RECADERO_PUBLIC_URL is not set";
    let service = Service::start(&[]).await;
    assert!(service.process.log().contains(WARNING), "{}", service.process.log());
    let with_url = service.start_another(&[("RECADERO_PUBLIC_URL", "https://hooks.example")]).await;
    assert!(!with_url.log().contains(WARNING), "{}", with_url.log());
}
