//! The archive and `recadero doctor` on MinIO and Garage.

use std::collections::BTreeMap;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ring::rand::{SecureRandom, SystemRandom};
use serde_json::{Value, json};

use super::NO_ROOTS;
use crate::rig::bucket::Bucket;
use crate::rig::nginx::Nginx;
use crate::rig::ports::Port;
use crate::rig::recadero::{PROGRAM, run};
use crate::rig::{TIMEOUT, until};
use crate::service::Service;

const LARGE_BODIES: &str = "client_max_body_size 8m;";

async fn proxy(bucket: &Bucket, directives: &str) -> Nginx {
    let url = bucket.url();
    let unbuffered = "proxy_http_version 1.1; proxy_request_buffering off; proxy_buffering off;";
    Nginx::start(&format!(
        "{directives} location / {{ proxy_pass {url}; proxy_set_header Host $http_host; {unbuffered} }}"
    ))
    .await
}

/// The line of `recadero doctor` about the archive. The other servers are down.
async fn finding(url: &str) -> String {
    let closed = Port::take();
    let at = format!("127.0.0.1:{}", closed.number());
    let line = format!(
        "doctor --roles router --amqp-url amqp://{at} --redis-url redis://{at} --management-url http://{at} --name-servers {at}"
    );
    let (_, output) = run(&Vec::from_iter(line.split(' ')), &Bucket::variables(url)).await;
    output.lines().find(|line| line.split_whitespace().nth(1) == Some("archive")).expect(&output).to_owned()
}

#[ignore = "needs Garage: run tests/run --all archive"]
#[tokio::test]
async fn doctor_accepts_a_bucket_that_has_version_ids_but_keeps_no_versions() {
    let bucket = Bucket::on_garage().await;
    let finding = finding(&bucket.url()).await;
    assert!(finding.starts_with("ok"), "{finding}");
}

#[ignore = "needs MinIO: run tests/run --all archive"]
#[tokio::test]
async fn doctor_finds_a_proxys_limit_on_the_size_and_a_deleted_version_that_can_be_read() {
    let bucket = Bucket::on_minio().await;
    let expect = async |directives: &str, severity: &str, text: &str| {
        let nginx = proxy(&bucket, directives).await;
        let finding = finding(&nginx.url()).await;
        assert!(finding.starts_with(severity) && finding.contains(text), "{finding}");
    };
    expect("", "problem", "client_max_body_size").await;
    expect(LARGE_BODIES, "ok", "can be written").await;
    bucket.keep_versions().await;
    expect(LARGE_BODIES, "problem", "keeps versions").await;
    expect(&format!("{LARGE_BODIES} if ($arg_versionId) {{ return 403; }}"), "warning", "s3:GetObjectVersion").await;
}

#[ignore = "needs MinIO: run tests/run --all archive"]
#[tokio::test]
async fn minio_keeps_an_archive_that_is_uploaded_in_parts() {
    archives_in_parts(Bucket::on_minio().await).await;
}

#[ignore = "needs Garage: run tests/run --all archive"]
#[tokio::test]
async fn garage_keeps_an_archive_that_is_uploaded_in_parts() {
    archives_in_parts(Bucket::on_garage().await).await;
}

/// The service has no CA certificates. One event is larger than a part, even when it is compressed.
async fn archives_in_parts(bucket: Bucket) {
    let nginx = proxy(&bucket, LARGE_BODIES).await;
    let url = nginx.url();
    let options = [
        ("RECADERO_ARCHIVE_INTERVAL", "1s"),
        ("RECADERO_ARCHIVE_EVENTS", "all"),
        ("RECADERO_DEFAULT_PLAN", "advanced"),
        ("RECADERO_MAX_EVENT_BYTES", "16MiB"),
        ("RECADERO_PARTITIONS", "1"),
    ];
    let variables = [&options[..], &NO_ROOTS, &Bucket::variables(&url)].concat();
    let service = Service::start(&variables).await;
    let mut published = BTreeMap::new();
    for number in 0..50 {
        let mut random = vec![0; if number == 49 { 9 << 20 } else { 100 }];
        SystemRandom::new().fill(&mut random).unwrap();
        let (id, payload) = (format!("e{number}"), json!({"text": STANDARD.encode(random)}));
        service.publisher.event("message.sent", "acme", &id, payload.to_string().as_bytes()).await;
        published.insert(id, payload["text"].clone());
    }
    let is_completion = |line: &str| line.contains("POST ") && line.contains("uploadId=") && line.contains("\" 200 ");
    until("an upload in parts is completed", TIMEOUT, async || nginx.log().lines().any(is_completion)).await;
    assert!(nginx.log().contains("partNumber=2"));

    // Progress goes to stderr, and must not get into the middle of the long line.
    let mut export = tokio::process::Command::new(&*PROGRAM);
    export.args(["archive", "export", "--redis-url", &service.redis.url()]).env_clear().envs(variables);
    let output = export.output().await.unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    for line in String::from_utf8(output.stdout).unwrap().lines() {
        let line: Value = serde_json::from_str(line).unwrap();
        let id = line["event_id"].as_str().unwrap();
        assert!(published.remove(id).as_ref() == Some(&line["payload"]["text"]), "{id} is repeated or changed");
    }
    assert!(published.is_empty(), "missing: {:?}", published.keys());
}
