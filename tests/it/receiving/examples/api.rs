//! `docs/guides/receiving.md`: finds events that a receiver has missed.

use std::io::Write;
use std::process::{Command, Stdio};

use super::example;
use crate::rig::python::python;
use crate::rig::recadero::ADMIN_TOKEN;
use crate::rig::receiver::Receiver;
use crate::service::{Service, TIMEOUT};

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
