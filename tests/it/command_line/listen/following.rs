//! `recadero listen --workspace`: the events of a workspace, without an open port.

use std::collections::BTreeMap;
use std::process::Command;

use serde_json::json;
use tokio::sync::watch;

use super::SECRET;
use crate::command_line::daily_work::token;
use crate::command_line::dev::{call, post_event, publish, start_empty};
use crate::rig::python::python;
use crate::rig::recadero::{ADMIN_TOKEN, Process, run};
use crate::rig::receiver::{Receiver, Response};
use crate::rig::until;
use crate::service::{Service, TIMEOUT};

const PRESET: [&str; 2] = ["--preset", "general"];

/// Follows the workspace `acme`, and waits until the command says that it does.
async fn follow(api: &str, token: &str, receiver: &Receiver, options: &[&str]) -> Process {
    let url = format!("{}/hooks", receiver.url());
    let arguments = [&["listen", "--workspace", "acme", "--forward", &url], options].concat();
    let process = Process::start(&arguments, &[("RECADERO_API_URL", api), ("RECADERO_API_TOKEN", token)]);
    until_printed(&process, "listening to the events of acme").await;
    process
}

async fn until_printed(process: &Process, text: &str) {
    until(text, TIMEOUT, async || process.log().contains(text)).await;
}

async fn until_logged(dev: &Process, id: &str) {
    let path = format!("/v1/workspaces/acme/events/{id}");
    until("the event is in the log", TIMEOUT, async || dev.api("GET", &path, None).await.0 == 200).await;
}

async fn ids(receiver: &Receiver, count: usize) -> Vec<String> {
    let requests = receiver.wait_for(count, TIMEOUT).await;
    requests.iter().map(|request| request.header("webhook-id").unwrap().to_owned()).collect()
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_forwarded_event_verifies_with_the_standard_webhooks_library() {
    const VERIFY: &str = "import json, sys, standardwebhooks; \
                          standardwebhooks.Webhook(sys.argv[1]).verify(sys.argv[2], json.loads(sys.argv[3]))";
    const EVENT: &str = r#"{"event_type":"order.paid","event_id":"order.1","total":1.10,"name":"Ñu \u00e9"}"#;
    let (dev, python) = (start_empty(&PRESET, &[]).await, python().await);
    call(&dev, "PUT", "/v1/workspaces/acme", json!({"plan": "any"})).await;
    let token = token(&dev, "/v1/workspaces/acme/tokens", &["endpoints:read", "payloads:read"]).await;
    let receivers = [Receiver::ok().await, Receiver::ok().await];
    let _given = follow(&dev.http(), &token, &receivers[0], &["--secret", SECRET, "--signature", "github"]).await;
    let printing = follow(&dev.http(), &token, &receivers[1], &[]).await;
    let log = printing.log();
    let printed = log.split_whitespace().find(|word| word.starts_with("whsec_")).expect(&log);
    post_event(&dev, EVENT).await;

    for (receiver, secret, other) in [(&receivers[0], SECRET, printed), (&receivers[1], printed, SECRET)] {
        let request = &receiver.wait_for(1, TIMEOUT).await[0];
        // As in a delivery, only the escapes that JSON requires are left.
        let delivered = EVENT.replace(r"\u00e9", "é");
        assert_eq!((request.method.as_str(), request.path.as_str(), request.text()), ("POST", "/hooks", &*delivered));
        assert_eq!(request.header("x-webhook-event"), Some("order.paid"));
        assert_eq!(request.header("x-webhook-workspace"), Some("acme"));
        assert_eq!(request.header("x-hub-signature-256").is_some(), secret == SECRET);
        let headers = json!(request.headers.iter().cloned().collect::<BTreeMap<_, _>>()).to_string();
        let verify =
            |secret| Command::new(&python).args(["-c", VERIFY, secret, request.text(), &headers]).output().unwrap();
        assert!(verify(secret).status.success(), "{:?}", verify(secret));
        assert!(String::from_utf8_lossy(&verify(other).stderr).contains("No matching signature"));
    }
    until_printed(&printing, "order.1  order.paid  answered 200\n").await;
}

#[tokio::test]
async fn following_begins_now_and_has_no_gap_after_a_sleep_or_a_restart_of_the_receiver() {
    let (dev, mut receiver) = (start_empty(&PRESET, &[]).await, Receiver::start(|_| Response::status(500)).await);
    futures_util::future::join_all(["old-1", "old-2", "old-3"].map(|id| publish(&dev, "acme", id))).await;
    publish(&dev, "acme", "old-4").await;
    until_logged(&dev, "old-4").await;
    let mut listener = follow(&dev.http(), ADMIN_TOKEN, &receiver, &[]).await;
    let expected: Vec<_> = (0..122).map(|number| format!("new-{number}")).collect();
    publish(&dev, "other", "elsewhere").await;
    publish(&dev, "acme", &expected[0]).await;
    until_printed(&listener, "new-0  order.paid  answered 500").await;

    listener.pause();
    for id in &expected[1..121] {
        publish(&dev, "acme", id).await;
    }
    until_logged(&dev, &expected[120]).await;
    listener.resume();
    until_printed(&listener, "new-120  order.paid").await;

    receiver.stop();
    publish(&dev, "acme", &expected[121]).await;
    until_printed(&listener, "events wait for it").await;
    receiver.restart().await;
    assert_eq!(ids(&receiver, expected.len()).await, expected);
    assert_eq!(listener.interrupt(TIMEOUT).await, 0);
}

#[tokio::test]
async fn following_waits_for_a_receiver_at_a_breakpoint_and_says_so() {
    let dev = start_empty(&PRESET, &[]).await;
    let gate = watch::Sender::new(0);
    let breakpoint = gate.clone();
    let receiver = Receiver::start(move |request| Response::ok().gated(&breakpoint, request)).await;
    let listener = follow(&dev.http(), ADMIN_TOKEN, &receiver, &[]).await;
    publish(&dev, "acme", "first").await;
    publish(&dev, "acme", "second").await;
    until_printed(&listener, "has not answered the event first").await;
    assert_eq!(receiver.count(), 1);
    gate.send_replace(usize::MAX);
    assert_eq!(ids(&receiver, 2).await, ["first", "second"]);
}

#[tokio::test]
async fn following_says_at_once_that_a_scope_or_the_payloads_are_missing_and_ends_with_its_token() {
    let (dev, receiver) = (start_empty(&PRESET, &[]).await, Receiver::ok().await);
    let fails = async |token: &str, text: &str| {
        let arguments =
            ["listen", "--workspace", "acme", "--forward", &receiver.url(), "--api", &dev.http(), "--token", token];
        let (status, printed) = run(&arguments, &[]).await;
        assert!(status == 1 && printed.contains(text) && !printed.contains("listening"), "{printed}");
    };
    call(&dev, "PUT", "/v1/workspaces/acme", json!({"plan": "any"})).await;
    for (has, lacks) in [("endpoints:read", "payloads:read"), ("payloads:read", "endpoints:read")] {
        fails(&token(&dev, "/v1/workspaces/acme/tokens", &[has]).await, lacks).await;
    }
    let token = token(&dev, "/v1/workspaces/acme/tokens", &["endpoints:read", "payloads:read"]).await;
    let mut listener = follow(&dev.http(), &token, &receiver, &[]).await;
    call(&dev, "POST", "/v1/workspaces/acme/tokens/revoke-all", json!({})).await;
    assert!(listener.wait(TIMEOUT).await == 1 && listener.log().contains("401"), "{}", listener.log());
    call(&dev, "PUT", "/v1/workspaces/acme", json!({"plan": "any", "keep_payloads": false})).await;
    fails(ADMIN_TOKEN, "keep_payloads").await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn following_needs_an_archive_warns_if_it_has_only_routed_events_and_outlasts_an_outage_of_the_api() {
    let (service, endpoint, receiver) = (Service::start(&[]).await, Receiver::ok().await, Receiver::ok().await);
    let api = [("RECADERO_API_URL", &*service.process.http()), ("RECADERO_API_TOKEN", ADMIN_TOKEN)];
    for command in [&["listen"][..], &["events", "list"]] {
        let (status, printed) = run(&[command, &["--workspace", "acme"]].concat(), &api).await;
        assert!(status == 1 && printed.contains("RECADERO_ARCHIVE_URL"), "{printed}");
    }
    let (status, printed) = run(&["events", "resend", "--workspace", "acme", "e1"], &api).await;
    assert!(status == 1 && printed.contains("--endpoint"), "{printed}");
    drop(service);

    let directory = tempfile::tempdir().unwrap();
    let archive = format!("file://{}", directory.path().display());
    let service = Service::start(&[("RECADERO_ARCHIVE_URL", &archive)]).await;
    service.connect("acme", &endpoint.url()).await;
    let mut other = service.start_another(&[("RECADERO_ARCHIVE_URL", &archive), ("RECADERO_ROLES", "api")]).await;
    let listener = follow(&other.http(), ADMIN_TOKEN, &receiver, &[]).await;
    assert!(listener.log().contains("RECADERO_ARCHIVE_EVENTS=all"), "{}", listener.log());
    service.publisher.event("message.sent", "acme", "before", b"{}").await;
    assert_eq!(ids(&receiver, 1).await, ["before"]);
    other.kill9();
    service.publisher.event("message.sent", "acme", "during", b"{}").await;
    until_printed(&listener, "trying again").await;
    other.restart().await;
    assert_eq!(ids(&receiver, 2).await, ["before", "during"]);
    assert_eq!(receiver.requests()[0].body, endpoint.wait_for(1, TIMEOUT).await[0].body);
}
