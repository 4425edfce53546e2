//! `serve` and `doctor` warn of what an installation lacks, in the same words.

use std::fs;

use serde_json::{Value, json};

use super::doctor::start_name_server;
use crate::rig::ca::Ca;
use crate::rig::ports::Port;
use crate::rig::recadero::{ADMIN_TOKEN, Process, run};
use crate::rig::receiver::Receiver;
use crate::rig::redis::{Aof, Options, Redis};
use crate::rig::smtp::{self, Smtp};
use crate::rig::until;
use crate::service::{Service, TIMEOUT, with_servers};

const WARNING: &str = "incomplete setup";

/// Runs `doctor`, and returns its exit status and the texts of its findings with this severity.
pub async fn doctor(severity: &str, variables: &[(&str, &str)]) -> (i32, Vec<String>) {
    let closed = Port::take();
    let address = format!("127.0.0.1:{}", closed.number());
    let defaults = [
        ("RECADERO_ADMIN_TOKENS", ADMIN_TOKEN),
        ("RECADERO_NAME_SERVERS", &start_name_server()),
        ("RECADERO_AMQP_URL", &format!("amqp://{address}")),
    ];
    let arguments = ["doctor", "--json", "--management-url", &format!("http://{address}")];
    let (status, output) = run(&arguments, &[&defaults, variables].concat()).await;
    let findings: Vec<Value> = serde_json::from_str(&output[..=output.rfind(']').expect(&output)]).expect(&output);
    let texts = findings.iter().filter(|it| it["severity"] == severity).map(|it| it["text"].as_str().unwrap().into());
    (status, texts.collect())
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn serve_starts_with_the_same_warnings_as_doctor_prints() {
    let closed = Port::take();
    let variables = [
        ("RECADERO_PRESET", "general"),
        ("RECADERO_PUBLIC_URL", "https://hooks.example/console/"),
        ("HTTPS_PROXY", &format!("http://127.0.0.1:{}", closed.number())),
    ];
    let (service, receiver) = (Service::start(&variables).await, Receiver::ok().await);
    service.call("POST", "/v1/workspaces/acme/endpoints", json!({"url": receiver.url(), "events": ["*"]})).await;
    let process = service.start_another(&variables).await;
    until("the workspaces are checked", TIMEOUT, async || process.log().contains("no address or channel")).await;
    let variables = with_servers(&service.redis, &service.rabbit, &variables);
    // A role counts as failing until its process has reported that it works.
    until("doctor finds no problem", TIMEOUT, async || doctor("problem", &variables).await == (0, Vec::new())).await;
    let (status, warnings) = doctor("warning", &variables).await;
    assert_eq!(status, 0, "{warnings:?}");
    let beginnings = [
        "RECADERO_PUBLIC_URL ends in /console",
        "RECADERO_TOKEN_KEYS is not set",
        "HTTPS_PROXY is set, but deliveries do not use it",
        "no address or channel gets the notices of 1 workspace with endpoints (acme)",
    ];
    let log = process.log();
    for beginning in beginnings {
        let warning = warnings.iter().find(|warning| warning.starts_with(beginning)).expect(beginning);
        assert!(log.contains(warning), "{warning} in {log}");
    }
    assert_eq!(log.matches(WARNING).count(), beginnings.len(), "{log}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn only_workspaces_that_would_miss_a_notice_are_named() {
    let (smtp, receiver) = (Smtp::start(smtp::Options::default()).await, Receiver::ok().await);
    let variables = [
        ("RECADERO_PUBLIC_URL", "https://console.example/my-console"),
        ("RECADERO_TOKEN_KEYS", ADMIN_TOKEN),
        ("RECADERO_SMTP_URL", &smtp.url()),
        ("RECADERO_MAIL_FROM", "hooks@platform.test"),
        ("RECADERO_REDIS_MAX_MEMORY", "1GiB"),
    ];
    let service = Service::start_with(Options { aof: Aof::Everysec, ..Options::default() }, &variables).await;
    for workspace in ["mailed", "posted", "downgraded", "silent"] {
        service.connect(workspace, &receiver.url()).await;
    }
    service.set_advanced_plan("without-endpoints").await;
    service.call("PATCH", "/v1/workspaces/mailed", json!({"notify": ["ana@acme.test"]})).await;
    service.call("PUT", "/v1/workspaces/posted/notices/slack", json!({"url": receiver.url()})).await;
    service.call("PATCH", "/v1/workspaces/downgraded", json!({"plan": "free"})).await;
    let process = service.start_another(&variables).await;
    // This check is the last one.
    until("the workspaces are checked", TIMEOUT, async || process.log().contains("no address or channel")).await;
    let log = process.log();
    assert!(log.contains("of 1 workspace with endpoints (silent)") && log.matches(WARNING).count() == 1, "{log}");

    service.call("PATCH", "/v1/workspaces/silent", json!({"notify": ["bo@acme.test"]})).await;
    // It also warns of a process whose roles are still starting.
    let variables = with_servers(&service.redis, &service.rabbit, &variables);
    until("doctor has no warning", TIMEOUT, async || doctor("warning", &variables).await == (0, Vec::new())).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn doctor_leaves_nothing_in_redis_or_in_the_folder_of_the_archive() {
    let (redis, directory) = (Redis::start(Options::default()).await, tempfile::tempdir().unwrap());
    for folder in [directory.path().join("new/archive"), directory.path().to_owned()] {
        let url = format!("file://{}", folder.display());
        let (_, findings) = doctor("ok", &[("RECADERO_REDIS_URL", &redis.url()), ("RECADERO_ARCHIVE_URL", &url)]).await;
        assert!(findings.iter().any(|text| text.starts_with(&format!("{url} can be written"))), "{findings:?}");
        assert_eq!(fs::read_dir(&directory).unwrap().count(), 0, "{url}");
    }
    assert_eq!(redis.cli(&["DBSIZE"]).await, redis::Value::Int(0));

    let file = directory.path().join("file");
    fs::write(&file, "kept").unwrap();
    let url = format!("file://{}/archive", file.display());
    let (_, problems) =
        doctor("problem", &[("RECADERO_REDIS_URL", &redis.url()), ("RECADERO_ARCHIVE_URL", &url)]).await;
    assert!(problems.iter().any(|text| text.starts_with(&url) && text.contains("may create")), "{problems:?}");
    assert_eq!(fs::read_to_string(&file).unwrap(), "kept");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_certificate_of_a_ca_and_the_fragment_insecure_get_advice() {
    let (ca, port, closed) = (Ca::new(), Port::take(), Port::take());
    // `openssl req -x509` marks its certificate as that of a CA.
    let files = ca.issue_as_ca("127.0.0.1");
    let tls = ["--tls-port", &port.number().to_string(), "--tls-auth-clients", "no"];
    let identity = ["--tls-cert-file", files.certificate(), "--tls-key-file", files.key()];
    let _redis = Redis::start_with(&[tls, identity].concat()).await;
    for (fragment, ca_file, advice) in [
        ("", files.certificate(), "basicConstraints=critical,CA:FALSE"),
        ("/#insecure", "", "remove #insecure"),
        ("/#insecure", files.certificate(), "remove #insecure"),
    ] {
        let variables = [
            ("RECADERO_REDIS_URL", &*format!("rediss://127.0.0.1:{}{fragment}", port.number())),
            ("RECADERO_REDIS_CA_FILE", ca_file),
            ("RECADERO_AMQP_URL", &format!("amqp://127.0.0.1:{}", closed.number())),
        ];
        let (_, problems) = doctor("problem", &variables).await;
        let problem = problems.iter().find(|text| text.contains(advice)).unwrap_or_else(|| panic!("{problems:?}"));
        assert!(!problem.contains("check the host") && !problem.contains("feature"), "{problem}");
        let process = Process::start(&["serve"], &variables);
        until("serve logs the advice", TIMEOUT, async || process.log().contains(advice)).await;
    }
}
