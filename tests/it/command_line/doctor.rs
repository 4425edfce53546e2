//! `recadero doctor` names what is wrong, and what to do about it.

use std::net::UdpSocket;

use lapin::options::QueueDeclareOptions;
use lapin::types::FieldTable;
use recadero_core::store::format::FORMAT_NEWEST;
use serde_json::{Value, json};
use tokio::net::{TcpListener, TcpStream};

use crate::rig::ca::Ca;
use crate::rig::cluster::Cluster;
use crate::rig::ports::Port;
use crate::rig::rabbit::Rabbit;
use crate::rig::recadero::{ADMIN_TOKEN, PARTITIONS, run};
use crate::rig::receiver::{Receiver, Response};
use crate::rig::redis::{Aof, Options, Redis};
use crate::rig::smtp::{self, Smtp};
use crate::rig::until;
use crate::service::TIMEOUT;

const SECRET: &str = "sw0rdfish";

/// Runs `recadero doctor` with a valid configuration and these variables. Returns the exit status and the findings, each
/// as `severity subject text`.
async fn diagnose(arguments: &[&str], variables: &[(&str, &str)]) -> (i32, Vec<String>) {
    let defaults = [
        ("RECADERO_ADMIN_TOKENS", ADMIN_TOKEN),
        ("RECADERO_TOKEN_KEYS", ADMIN_TOKEN),
        ("RECADERO_PUBLIC_URL", "https://hooks.example"),
    ];
    let (status, output) = run(&[&["doctor"], arguments].concat(), &[&defaults, variables].concat()).await;
    assert!(!output.contains(SECRET), "{output}");
    (status, output.lines().map(|line| line.split_whitespace().collect::<Vec<_>>().join(" ")).collect())
}

/// Panics unless one finding contains all of the words.
fn assert_named(findings: &[String], words: &[&str]) {
    let is_named = findings.iter().any(|finding| words.iter().all(|word| finding.contains(word)));
    assert!(is_named, "no finding with {words:?} in\n{}", findings.join("\n"));
}

/// Starts a name server that knows no names.
pub fn start_name_server() -> String {
    let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
    let address = socket.local_addr().unwrap().to_string();
    std::thread::spawn(move || {
        let mut query = [0; 512];
        while let Ok((length, from)) = socket.recv_from(&mut query) {
            // A response with the code NXDOMAIN and the question.
            query[2..4].copy_from_slice(&[0x81, 0x83]);
            query[8..12].fill(0);
            let question_end = 12 + query[12..length].iter().position(|byte| *byte == 0).unwrap() + 5;
            socket.send_to(&query[..question_end], from).unwrap();
        }
    });
    address
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_working_installation_has_no_problems() {
    let redis = Options { aof: Aof::Everysec, maxmemory: Some(100 << 20), ..Options::default() };
    let (redis, rabbit) = tokio::join!(Redis::start(redis), Rabbit::shared());
    let (receiver, smtp) = (Receiver::ok().await, Smtp::start(smtp::Options::default()).await);
    let (redis_url, name_server, smtp_url) = (redis.url(), start_name_server(), smtp.url());
    let variables = [
        ("RECADERO_REDIS_URL", &*redis_url),
        ("RECADERO_AMQP_URL", rabbit.url()),
        ("RECADERO_SMTP_URL", &smtp_url),
        ("RECADERO_MAIL_FROM", "a@b.example"),
        ("RECADERO_NAME_SERVERS", &name_server),
        ("RECADERO_ALLOW_HTTP", "true"),
        ("RECADERO_ALLOW_NETS", "127.0.0.0/8"),
    ];
    let egress = ["--egress", &receiver.url()];
    let (status, findings) = diagnose(&egress, &variables).await;
    assert_eq!(status, 0, "{}", findings.join("\n"));
    assert!(!findings.iter().any(|finding| finding.starts_with("warning")), "{}", findings.join("\n"));
    assert_named(&findings, &["ok rabbitmq", "recadero.events.0", "will be declared"]);
    assert_named(&findings, &["ok redis", "nothing is encrypted", "RECADERO_ENCRYPTION_KEYS"]);
    for subject in ["configuration", "redis", "smtp", "dns", "clock", "egress"] {
        assert_named(&findings, &["ok", subject]);
    }
    assert_eq!(receiver.wait_for(1, TIMEOUT).await[0].text(), "{}");

    assert_eq!(run(&["topology"], &variables[..2]).await.0, 0);
    let (status, findings) = diagnose(&["--json"], &variables).await;
    let findings: Vec<Value> = serde_json::from_str(&findings.join("\n")).expect("JSON");
    assert_eq!(status, 0);
    assert!(findings.contains(&json!({
        "severity": "ok", "subject": "rabbitmq", "text": "all exchanges and queues exist with the right settings",
    })));
}

#[tokio::test]
async fn each_invalid_option_is_named_and_the_other_checks_continue() {
    let closed_port = Port::take();
    let redis_url = format!("redis://:{SECRET}@127.0.0.1:{}", closed_port.number());
    let variables = [
        ("RECADERO_TIMEOUT", "5"),
        ("RECADERO_AMQP_URL", "http://h"),
        ("RECADERO_SMTP_URL", "smtp://127.0.0.1:1"),
        ("RECADERO_REDIS_URL", &redis_url),
        ("RECADERO_REDIS_PREFIKS", "x"),
        ("RECADERO_NAME_SERVERS", "127.0.0.1:1"),
    ];
    let (status, findings) = diagnose(&["--egress", "http://127.0.0.1:1/path"], &variables).await;
    assert_eq!(status, 2, "{}", findings.join("\n"));
    for words in [
        &["problem configuration --timeout (RECADERO_TIMEOUT)", "expected a duration"][..],
        &["problem configuration --amqp-url (RECADERO_AMQP_URL)"],
        &["problem configuration --mail-from (RECADERO_MAIL_FROM)", "is missing"],
        &["warning configuration", "RECADERO_REDIS_PREFIKS", "did you mean RECADERO_REDIS_PREFIX?"],
        &["problem redis", "127.0.0.1", "check the host and the port in RECADERO_REDIS_URL"],
        &["problem smtp", "127.0.0.1:1", "RECADERO_SMTP_URL"],
        &["problem dns", "RECADERO_NAME_SERVERS"],
        &["problem egress http://127.0.0.1:1: ", "RECADERO_ALLOW_HTTP"],
    ] {
        assert_named(&findings, words);
    }
    assert!(!findings.iter().any(|finding| finding.contains("rabbitmq")), "its URL is invalid: {findings:?}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn what_is_wrong_with_redis_is_named() {
    let (primary, rabbit) = tokio::join!(Redis::start(Options::default()), Rabbit::shared());
    let replica = Redis::start(Options { replica_of: Some(primary.port()), ..Options::default() }).await;
    let version = FORMAT_NEWEST.to_string();
    primary.cli(&["HSET", "recadero:meta", "schema", &version, "partitions", "2"]).await;
    primary.cli(&["CONFIG", "SET", "maxmemory-policy", "volatile-lru"]).await;
    let info: String = redis::from_redis_value(primary.cli(&["INFO", "memory"]).await).unwrap();
    let used = info.lines().find_map(|line| line.strip_prefix("used_memory:")).unwrap();
    let nearly_full = used.trim().parse::<u64>().unwrap() * 11 / 10;
    primary.cli(&["CONFIG", "SET", "maxmemory", &nearly_full.to_string()]).await;
    primary.cli(&["ACL", "SETUSER", "reader", "on", ">reader", "~recadero:*", "+@read", "+info", "+@connection"]).await;
    let name_server = start_name_server();
    let diagnose_url = async |url: &str| {
        let variables = [
            ("RECADERO_REDIS_URL", url),
            ("RECADERO_AMQP_URL", rabbit.url()),
            ("RECADERO_NAME_SERVERS", &name_server),
            ("RECADERO_DURABILITY", "disk"),
            ("RECADERO_TEST_CLOCK_AHEAD", "300"),
        ];
        let (status, findings) = diagnose(&[], &variables).await;
        assert_eq!(status, 1, "{}", findings.join("\n"));
        findings
    };
    let url = primary.url();
    let (wrong_password, reader) = (url.replace("//", "//x:y@"), url.replace("//", "//reader:reader@"));
    let replica_url = replica.url();
    let (settings, refused, restricted, of_replica) = tokio::join!(
        diagnose_url(&url),
        diagnose_url(&wrong_password),
        diagnose_url(&reader),
        diagnose_url(&replica_url),
    );
    for words in [
        &["problem redis", "maxmemory-policy is volatile-lru", "noeviction"][..],
        &["problem redis", &format!("2 partitions, not {}", *PARTITIONS), "RECADERO_PARTITIONS"],
        &["problem redis memory is", "raise maxmemory"],
        &["problem", "RECADERO_DURABILITY=disk requires appendonly yes"],
        &["problem clock this machine is", "ahead of Redis", "NTP"],
    ] {
        assert_named(&settings, words);
    }
    assert_named(&refused, &["problem redis", "check the user and the password in RECADERO_REDIS_URL"]);
    assert_named(&restricted, &["problem redis the user may not run scripts", "ACL SETUSER reader"]);
    let its_primary = format!("127.0.0.1:{}", primary.port());
    assert_named(&of_replica, &["problem redis the server is a replica", &its_primary]);
}

/// Sends a request to RabbitMQ's management API.
async fn manage(port: &Port, path: &str, body: Value) {
    let _ = recadero_core::security::tls::provider().install_default();
    let url = format!("http://127.0.0.1:{}/api/{path}", port.number());
    let request = reqwest::Client::new().put(url).basic_auth("guest", Some("guest")).body(body.to_string());
    let response = request.header("content-type", "application/json").send().await.unwrap();
    assert!(response.status().is_success(), "{path}: {}", response.status());
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn what_is_wrong_with_rabbitmq_is_named() {
    let management = Port::take();
    let listener = format!("management.tcp.port = {}", management.number());
    let lines =
        ["plugin:rabbitmq_management", &listener, "management.tcp.ip = 127.0.0.1", "collect_statistics_interval = 200"];
    let (cluster, redis) = tokio::join!(Cluster::start(1, &lines), Redis::start(Options::default()));
    let (redis_url, name_server, url) = (redis.url(), start_name_server(), cluster.nodes[0].url().to_owned());
    let management_url = format!("http://127.0.0.1:{}", management.number());
    let diagnose_url = async |url: &str, declare: &str| {
        let variables = [
            ("RECADERO_REDIS_URL", &*redis_url),
            ("RECADERO_AMQP_URL", url),
            ("RECADERO_NAME_SERVERS", &name_server),
            ("RECADERO_DECLARE", declare),
        ];
        diagnose(&["--management-url", &management_url], &variables).await
    };

    // A queue with the right name and other settings. The others do not exist.
    let channel = cluster.nodes[0].connection().await.create_channel().await.unwrap();
    let durable = QueueDeclareOptions { durable: true, ..QueueDeclareOptions::default() };
    channel.queue_declare("recadero.rejected".into(), durable, FieldTable::default()).await.unwrap();
    let (wrong_password, no_vhost) = (url.replace("guest:guest", "guest:x"), url.replace("/%2f", "/nothing"));
    let closed_port = Port::take();
    let closed = format!("amqp://127.0.0.1:{}", closed_port.number());
    let (first, refused, lost, unreachable) = tokio::join!(
        diagnose_url(&url, "false"),
        diagnose_url(&wrong_password, "true"),
        diagnose_url(&no_vhost, "true"),
        diagnose_url(&closed, "true"),
    );
    assert_named(&first.1, &["problem rabbitmq missing: ", "recadero.events.0", "recadero topology"]);
    assert_named(&first.1, &["problem rabbitmq the queue recadero.rejected exists with different settings"]);
    assert_named(&refused.1, &["problem rabbitmq", "check the user and the password in RECADERO_AMQP_URL"]);
    assert_named(&lost.1, &["problem rabbitmq", "nothing", "create the virtual host"]);
    assert_named(&unreachable.1, &["problem rabbitmq", "check the host and the port in RECADERO_AMQP_URL"]);

    channel.queue_delete("recadero.rejected".into(), Default::default()).await.unwrap();
    assert_eq!(run(&["topology"], &[("RECADERO_AMQP_URL", &url)]).await.0, 0);
    assert_eq!(diagnose_url(&url, "true").await.0, 0);

    // The default policy of Amazon MQ loses nothing. It would if the oldest messages made room.
    for (overflow, status, severity) in [("reject-publish", 0, "warning"), ("drop-head", 1, "problem")] {
        let definition = json!({"max-length": 8_000_000, "overflow": overflow});
        manage(&management, "policies/%2f/short", json!({"pattern": ".*", "definition": definition})).await;
        until("the statistics show the policy", TIMEOUT, async || {
            let (actual, findings) = diagnose_url(&url, "true").await;
            let expected = format!("{severity} rabbitmq the policy short sets max-length");
            actual == status && findings.iter().filter(|finding| finding.starts_with(&expected)).count() == 2
        })
        .await;
    }

    let sources = tempfile::NamedTempFile::new().unwrap();
    let mut lines = "sources:\n".to_owned();
    for (name, kind, keys) in
        [("d", "direct", "['#']"), ("f", "fanout", "[a]"), ("t", "topic", "['#']"), ("ok", "topic", "[a.*]")]
    {
        let arguments = if kind == "topic" { json!({"alternate-exchange": "unrouted"}) } else { json!({}) };
        manage(&management, &format!("exchanges/%2f/{name}"), json!({"type": kind, "arguments": arguments})).await;
        lines += &format!("- {{exchange: {name}, keys: {keys}, format: cloudevents, workspace: {{value: a}}}}\n");
    }
    std::fs::write(&sources, lines).unwrap();
    let variables =
        [("RECADERO_REDIS_URL", &*redis_url), ("RECADERO_AMQP_URL", &url), ("RECADERO_NAME_SERVERS", &name_server)];
    let arguments = ["--management-url", &management_url, "--sources-file", sources.path().to_str().unwrap()];
    let findings = diagnose(&arguments, &variables).await.1;
    assert_named(&findings, &["problem rabbitmq source d: a direct exchange has no wildcards"]);
    assert_named(&findings, &["warning rabbitmq source f: a fanout exchange ignores keys"]);
    assert_named(&findings, &["warning rabbitmq source t: ", "its alternate exchange unrouted gets none"]);
    assert!(!findings.iter().any(|finding| finding.starts_with("warning rabbitmq source ok:")), "{findings:?}");

    let policy = json!({"pattern": "^recadero", "definition": {"message-ttl": 1000}, "apply-to": "queues"});
    manage(&management, "policies/%2f/short", policy).await;
    manage(&management, "users/low", json!({"password": "low", "tags": "monitoring"})).await;
    manage(&management, "permissions/%2f/low", json!({"configure": "", "write": "^recadero.rejected$", "read": ""}))
        .await;
    cluster.ctl(0, &["set_vm_memory_high_watermark", "absolute", "10MB"]).await;
    until("the statistics show the policy", TIMEOUT, async || {
        let findings = diagnose_url(&url.replace("guest:guest", "low:low"), "true").await.1;
        // Each queue reports its statistics at its own time.
        let has_policy = findings.iter().filter(|finding| finding.contains("sets message-ttl")).count() == 2;
        if has_policy {
            for words in [
                &["problem rabbitmq the policy short sets message-ttl for the queue recadero.events.0"][..],
                &["problem rabbitmq a memory or disk alarm blocks all publishers"],
                &[
                    "problem rabbitmq the user low may not configure the exchange recadero.events",
                    "RECADERO_DECLARE=false",
                ],
                &["problem rabbitmq the user low may not write to the exchange recadero.outcomes", "set_permissions"],
                &[
                    "problem rabbitmq the user low may not read from the queue recadero.events.0",
                    "no events are received",
                ],
            ] {
                assert_named(&findings, words);
            }
            assert!(!findings.iter().any(|finding| finding.contains("write to the exchange recadero.rejected")));
        }
        has_policy
    })
    .await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_password_for_tls_is_not_sent_over_http_unless_that_url_is_given() {
    // The default port of the management API is free at this address.
    const HOST: &str = "127.0.56.72";
    let (redis, rabbit, ca) = (Redis::start(Options::default()).await, Rabbit::shared().await, Ca::new());
    let (management, api) = (TcpListener::bind((HOST, 15_672)).await.unwrap(), Receiver::ok().await);
    let (tls, acceptor) = (TcpListener::bind((HOST, 0)).await.unwrap(), ca.issue(HOST).acceptor(&[]));
    let plain = url::Url::parse(rabbit.url()).unwrap();
    let url = format!("amqps://guest:guest@{}{}", tls.local_addr().unwrap(), plain.path());
    tokio::spawn(async move {
        while let Ok((client, _)) = tls.accept().await {
            let mut client = acceptor.accept(client).await.unwrap();
            let mut server = TcpStream::connect(("127.0.0.1", plain.port().unwrap())).await.unwrap();
            tokio::spawn(async move { tokio::io::copy_bidirectional(&mut client, &mut server).await });
        }
    });
    let (redis_url, ca_file, name_server) = (redis.url(), ca.path(), start_name_server());
    let variables = [
        ("RECADERO_REDIS_URL", &*redis_url),
        ("RECADERO_AMQP_URL", &url),
        ("RECADERO_AMQP_CA_FILE", &ca_file),
        ("RECADERO_NAME_SERVERS", &name_server),
    ];
    let (_, findings) = tokio::select! {
        biased;
        _ = management.accept() => panic!("doctor has connected to the management API without TLS"),
        diagnosis = diagnose(&[], &variables) => diagnosis,
    };
    assert_named(&findings, &["ok rabbitmq connected to amqps://"]);
    assert_named(&findings, &["skipped rabbitmq policies", "without TLS", "--management-url"]);
    diagnose(&["--management-url", &api.url()], &variables).await;
    assert!(api.requests()[0].header("authorization").is_some());
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_server_that_is_not_the_management_api_passes_no_check() {
    let (redis, rabbit) = tokio::join!(Redis::start(Options::default()), Rabbit::shared());
    let variables = [
        ("RECADERO_REDIS_URL", &*redis.url()),
        ("RECADERO_AMQP_URL", rabbit.url()),
        ("RECADERO_NAME_SERVERS", &start_name_server()),
    ];
    for response in [Response::status(404), Response::ok().body("{}")] {
        let other = Receiver::with_responses(vec![response]).await;
        let findings = diagnose(&["--management-url", &other.url()], &variables).await.1;
        assert_named(&findings, &["skipped rabbitmq policies", "--management-url"]);
        assert!(!findings.iter().any(|finding| finding.contains("no policy")), "{findings:?}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_mail_relay_and_the_storage_can_have_private_cas() {
    let smtp = Smtp::start(smtp::Options { tls: Some("wrapped"), auth: None }).await;
    let (ca, storage) = (Ca::new(), Receiver::with_responses(vec![Response::status(403)]).await);
    let (tls, acceptor) = (TcpListener::bind("127.0.0.1:0").await.unwrap(), ca.issue("127.0.0.1").acceptor(&[]));
    let (endpoint, port) = (format!("https://{}", tls.local_addr().unwrap()), storage.port());
    tokio::spawn(async move {
        while let Ok((client, _)) = tls.accept().await {
            let Ok(mut client) = acceptor.accept(client).await else { continue };
            let mut server = TcpStream::connect(("127.0.0.1", port)).await.unwrap();
            tokio::spawn(async move { tokio::io::copy_bidirectional(&mut client, &mut server).await });
        }
    });
    let (redis, closed) = (Redis::start(Options::default()).await, Port::take());
    let variables = [
        ("RECADERO_REDIS_URL", &*redis.url()),
        ("RECADERO_AMQP_URL", &format!("amqp://127.0.0.1:{}", closed.number())),
        ("RECADERO_NAME_SERVERS", &start_name_server()),
        ("RECADERO_SMTP_URL", &format!("smtps://{}", smtp.address())),
        ("RECADERO_MAIL_FROM", "hooks@platform.test"),
        ("RECADERO_ARCHIVE_URL", "s3://history"),
        ("AWS_ENDPOINT_URL", &endpoint),
        ("AWS_ACCESS_KEY_ID", "id"),
        ("AWS_SECRET_ACCESS_KEY", SECRET),
    ];
    let arguments = ["--management-url", &format!("http://127.0.0.1:{}", closed.number())];
    let findings = diagnose(&arguments, &variables).await.1;
    assert_named(&findings, &["problem", &smtp.address(), "RECADERO_SMTP_CA_FILE"]);
    assert_named(&findings, &["problem archive", "UnknownIssuer", "AWS_CA_BUNDLE"]);
    assert_eq!(storage.count(), 0);

    let roots = [("RECADERO_SMTP_CA_FILE", &*smtp.certificate()), ("AWS_CA_BUNDLE", &ca.path())];
    let findings = diagnose(&arguments, &[&variables[..], &roots].concat()).await.1;
    assert_named(&findings, &["ok ", &smtp.address()]);
    assert!(storage.count() > 0, "{findings:?}");
}
