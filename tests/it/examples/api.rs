//! `docs/guides/api.md`: runs its command lines one after the other. `docs/guides/receiving.md`: finds events that a
//! receiver has missed.

use std::io::Write;
use std::process::{Command, Stdio};

use serde_json::json;

use super::example;
use crate::rig::python::python;
use crate::rig::recadero::ADMIN_TOKEN;
use crate::rig::receiver::Receiver;
use crate::service::{Service, TIMEOUT};

/// A script with the shell commands of the guide.
fn script(guide: &str) -> String {
    let mut script = "set -euo pipefail\n".to_owned();
    for section in guide.split("\n## ") {
        let title = section.lines().next().unwrap();
        let blocks = section.split("```sh\n").skip(1).map(|block| block.split("```").next().unwrap());
        script.push_str(&format!("echo '# {title}'\n"));
        script.extend(blocks);
    }
    script
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_command_lines_of_the_api_guide_work() {
    let service = Service::start(&[("RECADERO_TOKEN_KEYS", "a-key-for-tokens-of-tests-0123456789")]).await;
    let receiver = Receiver::ok().await;
    let guide = std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/guides/api.md")).unwrap();
    // The receiver in the guide does not exist.
    let script = script(&guide).replace("https://hooks.acme.example", &receiver.url());
    let directory = tempfile::tempdir().unwrap();
    let mut bash = Command::new("bash");
    bash.args(["-c", &script]).current_dir(directory.path()).stderr(Stdio::inherit());
    bash.env("RECADERO_API_URL", service.process.http()).env("RECADERO_API_TOKEN", ADMIN_TOKEN);
    let result = tokio::task::spawn_blocking(move || bash.output().unwrap()).await.unwrap();
    let output = String::from_utf8(result.stdout).unwrap();
    assert!(result.status.success(), "{}\n{output}", result.status);
    assert!(output.contains("\"description\":\"to the CRM\"") && output.contains("\"status\":\"enabled\""), "{output}");
    let (status, problem) = service.process.api("GET", "/v1/workspaces/acme", None).await;
    assert_eq!((status, &problem["code"]), (404, &json!("not_found")), "the guide deletes what it has created");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn events_that_a_receiver_has_missed_are_sent_again() {
    let service = Service::start(&[]).await;
    let receiver = Receiver::ok().await;
    let endpoint = service.connect("acme", &receiver.url()).await;
    for id in ["first", "missed/1", "last"] {
        service.publisher.event("message.sent", "acme", id, b"{}").await;
    }
    receiver.wait_for(3, TIMEOUT).await;
    service.until_idle(&endpoint).await;
    let url = format!("{}/v1/workspaces/acme/endpoints/{}", service.process.http(), endpoint.id);
    let mut script = Command::new(python().await);
    script.arg(example("find_missed.py")).arg(url).env("TOKEN", ADMIN_TOKEN);
    script.stdin(Stdio::piped()).stdout(Stdio::piped());
    let run = move || {
        let mut script = script.spawn().unwrap();
        script.stdin.take().unwrap().write_all(b"1\n3\n").unwrap();
        script.wait_with_output().unwrap()
    };
    let output = tokio::task::spawn_blocking(run).await.unwrap();
    assert_eq!(String::from_utf8(output.stdout).unwrap(), "2\tmissed/1\tdelivered\tsent again\n");
    let again = receiver.wait_for(4, TIMEOUT).await.remove(3);
    let headers = ["webhook-id", "x-webhook-resend", "x-webhook-sequence"].map(|name| again.header(name));
    assert_eq!(headers, [Some("missed/1"), Some("true"), Some("4")]);
}
