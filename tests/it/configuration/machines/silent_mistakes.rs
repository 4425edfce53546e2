//! Checks and commands do not say "ok" about what is wrong, or what they cannot see.

use serde_json::json;

use crate::command_line::dev::call;
use crate::command_line::doctor::start_name_server;
use crate::rig::ports::Port;
use crate::rig::rabbit::Rabbit;
use crate::rig::recadero::{HTTP, Process, run};
use crate::rig::receiver::Receiver;
use crate::rig::redis::Redis;
use crate::rig::smtp::{self, Smtp};
use crate::rig::{TIMEOUT, until};

async fn doctor(rabbit: &Rabbit, management_url: &str, variables: &[(&str, &str)]) -> String {
    let redis = Redis::start_with(&[]).await;
    let servers = [
        ("RECADERO_AMQP_URL", rabbit.url()),
        ("RECADERO_REDIS_URL", &redis.url()),
        ("RECADERO_NAME_SERVERS", &start_name_server()),
    ];
    run(&["doctor", "--management-url", management_url], &[&servers, variables].concat()).await.1
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn without_statistics_doctor_names_a_policy_or_says_that_it_cannot_see() {
    let port = Port::take();
    let rabbit = Rabbit::start_with(&[
        "plugin:rabbitmq_management",
        &format!("management.tcp.port = {}", port.number()),
        "management.tcp.ip = 127.0.0.1",
        "management_agent.disable_metrics_collector = true",
    ])
    .await;
    assert_eq!(run(&["topology"], &[("RECADERO_AMQP_URL", rabbit.url())]).await.0, 0);
    let url = format!("http://127.0.0.1:{}", port.number());
    let policy = json!({"pattern": ".*", "definition": {"message-ttl": 1000}});
    let request = HTTP.put(format!("{url}/api/policies/%2f/short")).basic_auth("guest", Some("guest"));
    request.body(policy.to_string()).send().await.unwrap().error_for_status().unwrap();
    let findings = doctor(&rabbit, &url, &[]).await;
    assert!(findings.contains("short sets message-ttl") || findings.contains("statistics are off"), "{findings}");
    assert!(!findings.contains("no policy"), "{findings}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_strict_relay_accepts_our_name_and_doctor_reports_what_it_refuses() {
    let (rabbit, smtp, other) = tokio::join!(Rabbit::shared(), Smtp::start(smtp::Options::default()), Receiver::ok());
    for (name, fault, severity) in [
        ("", "DATA 554 no", "ok"),
        ("/pod-1", "DATA 554 no", "warning"),
        ("", "RCPT 550 5.1.1 no such user", "ok"),
        ("", "MAIL 530 5.7.0 sign in first", "problem"),
    ] {
        smtp.set_faults(&[fault]);
        let url = format!("smtp://{}{name}", smtp.address());
        let variables = [("RECADERO_SMTP_URL", url.as_str()), ("RECADERO_MAIL_FROM", "hooks@shop.example")];
        let findings = doctor(&rabbit, &other.url(), &variables).await;
        assert!(findings.contains(&format!("{severity:<8} smtp")), "{url}, {fault}: {findings}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_secret_that_was_damaged_when_it_was_copied_is_imported_with_a_warning() {
    let (rabbit, redis, receiver) = tokio::join!(Rabbit::shared(), Redis::start_with(&[]), Receiver::ok());
    let process = Process::serve(&[("RECADERO_AMQP_URL", rabbit.url()), ("RECADERO_REDIS_URL", &redis.url())]).await;
    call(&process, "PUT", "/v1/workspaces/acme", json!({"plan": "advanced"})).await;
    for (secret, warning) in [
        ("whsec_SmVmZQ==\n", "a line break"),
        (" whsec_SmVmZQ==", "a space"),
        ("whsec_SmVm ZQ==", "other than base64"),
        ("'whsec_SmVmZQ=='", "a quotation mark"),
        ("SmVmZQ==", "does not begin with whsec_"),
        ("whsec_SmVmZQ==", "null"),
        ("any text", "null"),
    ] {
        let endpoint = json!({"url": receiver.url(), "events": ["*"], "secret": secret});
        let created = call(&process, "POST", "/v1/workspaces/acme/endpoints", endpoint).await;
        assert_eq!(created["secret"], secret);
        assert!(created["warnings"].to_string().contains(warning), "{created}");
        let path = format!("/v1/workspaces/acme/endpoints/{}", created["id"].as_str().unwrap());
        assert_eq!(call(&process, "PATCH", &path, json!({"secret": secret})).await["warnings"], created["warnings"]);
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn health_prints_that_redis_is_full_or_has_lost_its_data() {
    let (rabbit, redis, receiver) = tokio::join!(Rabbit::shared(), Redis::start_with(&[]), Receiver::ok());
    let process = Process::serve(&[("RECADERO_AMQP_URL", rabbit.url()), ("RECADERO_REDIS_URL", &redis.url())]).await;
    call(&process, "PUT", "/v1/workspaces/acme", json!({"plan": "advanced"})).await;
    crate::command_line::dev::connect(&process, "acme", &receiver.url()).await;
    let address = process.ops().replace("http://", "");
    let until_printed = async |text: &str| {
        until(text, TIMEOUT, async || run(&["health", "--ops-addr", &address], &[]).await.1.contains(text)).await;
    };
    redis.cli(&["CONFIG", "SET", "maxmemory", "1"]).await;
    call(&process, "POST", "/v1/workspaces/acme/events", json!({"event_type": "message.sent", "event_id": "1"})).await;
    until_printed("ready\ndegraded: intake: ").await;
    redis.cli(&["CONFIG", "SET", "maxmemory", "0"]).await;
    receiver.wait_for(1, TIMEOUT).await;
    redis.cli(&["FLUSHALL"]).await;
    until_printed("ready\ndegraded: data: Redis has lost its data").await;
}
