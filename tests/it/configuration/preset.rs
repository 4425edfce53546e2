//! `RECADERO_PRESET=general`: a platform with its own event types and no plans needs no other option.

use recadero_core::store::short_forms::ShortForms;
use std::time::Duration;

use bytes::Bytes;
use recadero::config::{ServeOptions, Settings};
use recadero_core::ids::{EndpointId, EventId, EventType, WorkspaceId};
use recadero_core::messaging::publisher::{OutgoingMessage, Publisher};
use recadero_core::reporting::notice::{Notice, NoticeKind};
use recadero_core::store::AdminStore;
use recadero_core::store::records::{Config, Workspace};
use recadero_notify::mail::EmailWriter;
use serde_json::{Value, json};

use crate::fixtures::endpoint_config;
use crate::in_process_service::{InProcessService, Reply, advance, event_ids};
use crate::rig::recadero::{ADMIN_TOKEN, run};
use crate::rig::receiver::{Receiver, Response};
use crate::service::{Service, TIMEOUT};

const MINUTE: Duration = Duration::from_secs(60);
const HOUR: Duration = Duration::from_secs(3600);

fn settings(more: &[(&str, &str)]) -> Settings {
    let preset = [("preset", "general"), ("admin-tokens", ADMIN_TOKEN)];
    ServeOptions::from_pairs(preset.into_iter().chain(more.iter().copied())).check().unwrap()
}

/// A service whose receiver answers 204, except from the 10th minute on for `away`, and an endpoint of an unknown workspace.
async fn shop(settings: Settings, away: Duration) -> (InProcessService, WorkspaceId, EndpointId) {
    let recover = settings.policy.recover_by_default;
    let service = InProcessService::with_types(settings.policy, settings.event_types, move |request| {
        let is_away = (10 * MINUTE..10 * MINUTE + away).contains(&request.at);
        if is_away { Reply::Hang } else { Reply::Status(204, Duration::from_millis(20)) }
    });
    let (workspace, endpoint) = (WorkspaceId::parse("never-set-up").unwrap(), EndpointId::trusted("ep_shop"));
    let config = Config { url: "http://127.0.0.1:1/shop".to_owned(), recover, ..endpoint_config(1, 1) };
    service.store.put_endpoint(&workspace, &endpoint, &config).await.unwrap();
    (service, workspace, endpoint)
}

/// Publishes an `order.paid` per minute, and returns their ids.
async fn orders(service: &InProcessService, workspace: &WorkspaceId, count: u32) -> Vec<String> {
    let ids: Vec<_> = (1..=count).map(|number| format!("order-{number}")).collect();
    for id in &ids {
        let (event_type, id) = (EventType::trusted("order.paid"), EventId::trusted(id.clone()));
        let message = OutgoingMessage::event("recadero.events", workspace, &event_type, Some(&id), Bytes::from("{}"));
        service.broker.publish(vec![message]).await.unwrap();
        advance(MINUTE).await;
    }
    ids
}

#[tokio::test(start_paused = true)]
async fn after_an_hour_without_the_receiver_everything_arrives_in_order_by_itself() {
    let (service, workspace, _) = shop(settings(&[]), HOUR).await;
    let published = orders(&service, &workspace, 150).await;
    let mut answered = service.requests("shop");
    assert_eq!(event_ids(&answered), published, "no event passes another");
    answered.retain(|request| !(10 * MINUTE..70 * MINUTE).contains(&request.at));
    assert_eq!(answered.iter().map(|request| request.event.clone()).collect::<Vec<_>>(), published);
}

#[tokio::test(start_paused = true)]
async fn e_mails_name_the_operators_path_or_none() {
    for (path, expected) in [("", None), ("Developers → {workspace}", Some("In Shop, go to Developers → {workspace},"))]
    {
        let (service, workspace, endpoint) = shop(settings(&[("console-menu-path", path)]), HOUR).await;
        let notify = vec!["ops@shop.example".to_owned()];
        let record = Workspace { plan: "none".to_owned(), notify, ..Workspace::default() };
        service.store.put_workspace(&workspace, &record).await.unwrap();
        orders(&service, &workspace, 20).await;
        let notice = Notice {
            id: "disabled-ep_shop-1".to_owned(),
            kind: NoticeKind::Disabled,
            at_ms: service.clock.unix_ms(),
            workspace,
            endpoint,
            event: None,
            reason: "exhausted".to_owned(),
            cause: None,
            count: None,
            audit: None,
        };
        let (store, policy) = (std::sync::Arc::new(service.store.clone()), service.policy.clone().into());
        let writer =
            EmailWriter { clock: service.clock.clone(), store, policy, public_url: None, platform: "Shop".to_owned() };
        let text = writer.write(&notice).await.unwrap().unwrap().1.text;
        assert_eq!(expected.is_some(), text.contains(expected.unwrap_or("go to")), "{text}");
        assert!(["Integrations", "contact", " plan"].iter().all(|word| !text.contains(word)), "{text}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_file_without_plans_makes_endpoints_that_get_any_type_and_recover() {
    let shortened = [("RECADERO_RETRY_DELAYS", "10ms"), ("RECADERO_RECOVERY", "200ms")];
    let service = Service::start(&[&[("RECADERO_PRESET", "general")], &shortened[..]].concat()).await;
    let receiver = Receiver::start(|request| Response::status(if request.number < 4 { 500 } else { 204 })).await;
    let directory = tempfile::tempdir().unwrap();
    let (path, api) = (directory.path().join("endpoints.json"), service.process.http());
    let apply = async |file: &str| {
        std::fs::write(&path, file).unwrap();
        // The flags of `publish` work here too.
        run(&["endpoints", "apply", "-f", path.to_str().unwrap(), "--api", &api, "--token", ADMIN_TOKEN], &[]).await
    };
    let endpoints = json!([
        {"url": receiver.url(), "events": ["*"]},
        {"url": format!("{}/by-hand", receiver.url()), "events": ["refund.*"], "recover": false},
    ]);
    let file = json!({"workspaces": [{"id": "shop", "endpoints": endpoints}]}).to_string();
    let (status, output) = apply(&file).await;
    assert!(status == 0 && output.starts_with("+ shop\n"), "{output}");
    let (_, export) = run(&["endpoints", "export", "--api-url", &api, "--api-token", ADMIN_TOKEN], &[]).await;
    for unchanged in [&file, &export] {
        assert_eq!(apply(unchanged).await, (0, "no changes\n".to_owned()));
    }
    let mut listed = service.call("GET", "/v1/workspaces/shop/endpoints", Value::Null).await;
    for endpoint in listed["data"].take().as_array().unwrap() {
        assert_eq!(endpoint["recover"], endpoint["events"] == json!(["*"]));
    }
    assert_eq!(service.call("GET", "/v1/event-types", Value::Null).await["data"], json!([]));

    for id in ["first", "second"] {
        service.publisher.event("order.paid", "shop", id, b"{}").await;
    }
    let requests = receiver.wait_for(6, TIMEOUT).await;
    let ids: Vec<_> = requests.iter().map(|request| request.header("webhook-id").unwrap()).collect();
    assert_eq!(ids, ["first", "first", "first", "first", "first", "second"]);
}

#[tokio::test]
async fn the_short_help_has_the_options_of_a_first_start() {
    let [(_, short), (_, long)] = [run(&["serve", "-h"], &[]).await, run(&["serve", "--help"], &[]).await];
    assert!(short.lines().count() < 65 && short.contains("--preset") && short.contains("serve --help"), "{short}");
    assert!(!short.contains("--quota-limit") && long.contains("--quota-limit"));
    assert!(!long.contains("These are the options of a first start"));
}

#[tokio::test]
async fn commands_with_the_options_of_serve_have_a_short_help_and_accept_them_all() {
    for (command, own_flag) in [("doctor", "--offline"), ("migrate", "--no-old-processes"), ("adopt", "--mark")] {
        let (status, short) = run(&[command, "--quota-limit", "5", "-h"], &[]).await;
        assert!(status == 0 && short.lines().count() < 48, "{short}");
        assert!(short.contains(own_flag) && short.contains("--redis-url"), "{short}");
        let (_, long) = run(&[command, "--help"], &[]).await;
        assert!(long.lines().count() < 100 && long.contains("recadero serve --help"), "{long}");
    }
}

#[tokio::test]
async fn the_documents_have_no_empty_choice_and_no_built_in_type() {
    for command in ["openapi", "asyncapi"] {
        let (status, document) = run(&[command], &[("RECADERO_PRESET", "general")]).await;
        let document = serde_json::from_str::<Value>(&document).unwrap().to_string();
        assert!(status == 0 && !document.contains("\"enum\":[]") && !document.contains("conversation.opened"));
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_log_is_text_on_a_terminal_unless_a_format_is_set() {
    // It runs the command on a terminal, and prints its first line. Nothing listens on the port of the servers.
    let script = "import os, pty, subprocess, sys\n\
                  terminal, device = pty.openpty()\n\
                  process = subprocess.Popen(sys.argv[1:], stderr=device)\n\
                  print(os.fdopen(terminal).readline())\n\
                  process.kill()";
    let reserved = crate::rig::ports::Port::take();
    let port = reserved.number();
    let (redis, amqp) = (format!("redis://127.0.0.1:{port}"), format!("amqp://127.0.0.1:{port}/%2f"));
    for (format, is_json) in [("", false), ("json", true)] {
        let mut python = std::process::Command::new(crate::rig::python::python().await);
        python.args(["-c", script, env!("CARGO_BIN_EXE_recadero"), "serve", "--roles", "deliverer"]);
        python.args(["--ops-addr", "127.0.0.1:0", "--redis-url", &redis, "--amqp-url", &amqp, "--log-format", format]);
        let line = String::from_utf8(python.env_clear().output().unwrap().stdout).unwrap();
        assert!(line.len() > 20 && line.starts_with('{') == is_json, "{line}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn doctor_counts_the_endpoints_that_a_later_preset_leaves_out_and_the_manuals_step_lets_them_recover() {
    let mut service = Service::start(&[]).await;
    let receiver = Receiver::start(|_| Response::status(500)).await;
    let old = service.connect("w", &receiver.url()).await;
    let dropping = json!({"url": receiver.url(), "events": ["*"], "on_exhausted": "drop"});
    let dropping = service.connect_with("other", dropping).await;
    let preset = [("RECADERO_PRESET", "general"), ("RECADERO_RETRY_DELAYS", "10ms"), ("RECADERO_RECOVERY", "1s")];
    service.process.term(TIMEOUT).await;
    service.process = service.start_another(&preset).await;
    service.publisher.event("order.paid", "w", "e", b"{}").await;
    service.until_endpoint(&old, "it is disabled", |shown| shown["status"] == "disabled").await;
    receiver.respond_with(|_| Response::ok());

    let warning = async || {
        let mut options = crate::operations::formats::store_options(&service.redis);
        options.policy = settings(&[]).policy;
        let findings = recadero_redis::inspect(options, &recadero_core::process::clock::Clock::system()).await;
        findings.into_iter().map(|finding| finding.text).find(|text| text.contains("without recovering"))
    };
    assert!(warning().await.unwrap().starts_with("1 of 2 endpoints hold"));
    let page = include_str!("../../../docs/reference/configuration.md");
    let api = [("RECADERO_API_URL", &*service.process.http()), ("RECADERO_API_TOKEN", ADMIN_TOKEN)];
    for step in page.lines().filter_map(|line| line.strip_prefix("recadero endpoints ")) {
        assert!(warning().await.is_some(), "the dry run changes nothing");
        let (status, output) = run(&Vec::from_iter(["endpoints"].into_iter().chain(step.split(' '))), &api).await;
        assert!(status == 0 && output.contains(&old.id) && !output.contains(&dropping.id), "{output}");
    }
    assert_eq!(warning().await, None);
    service.until_idle(&old).await;
}
