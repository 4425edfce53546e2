//! The event types, plans and ids of a platform that moves to Recadero.

use std::fs;

use serde_json::{Value, json};

use crate::rig::publish::{EXCHANGE, headers};
use crate::rig::recadero::{ADMIN_TOKEN, Process, run};
use crate::rig::receiver::Receiver;
use crate::rig::until;
use crate::service::{Service, TIMEOUT, metric};

fn event_ids(receiver: &Receiver, path: &str) -> Vec<String> {
    receiver.requests_at(path).iter().map(|request| request.json()["event_id"].as_str().unwrap().to_owned()).collect()
}

async fn until_metric(process: &Process, series: &str, expected: f64) {
    until(series, TIMEOUT, async || metric(process, &format!("recadero_{series}")).await == expected).await;
}

async fn endpoints_command(service: &Service, arguments: &[&str]) -> String {
    let url = service.process.http();
    let variables = [("RECADERO_API_URL", url.as_str()), ("RECADERO_API_TOKEN", ADMIN_TOKEN)];
    let (status, output) = run(&[&["endpoints"], arguments].concat(), &variables).await;
    assert_eq!(status, 0, "{output}");
    output
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_accepted_unknown_type_goes_to_wildcards_and_its_name_but_not_to_an_asterisk() {
    let service = Service::start(&[("RECADERO_UNKNOWN_EVENT_TYPES", "accept")]).await;
    let receiver = Receiver::ok().await;
    let subscriptions = [
        ("/all", &["*"][..], &["known"][..]),
        ("/orders", &["order.*"], &["paid", "deep"]),
        ("/named", &["order.paid", "message.*"], &["paid", "known"]),
        ("/both", &["*", "order.*"], &["paid", "deep", "known"]),
    ];
    let mut endpoints = Vec::new();
    for (path, events, _) in subscriptions {
        let url = format!("{}{path}", receiver.url());
        endpoints.push(service.connect_with("acme", json!({"url": url, "events": events})).await);
    }
    for (event_type, id) in [
        ("order.paid", "paid"),
        ("orders.paid", "other"),
        ("order/paid", "invalid"),
        ("order.item.added", "deep"),
        ("message.sent", "known"),
    ] {
        service.publisher.event(event_type, "acme", id, b"{}").await;
    }
    receiver.wait_for(8, TIMEOUT).await;
    for ((path, _, expected), endpoint) in subscriptions.iter().zip(&endpoints) {
        service.until_idle(endpoint).await;
        assert_eq!(event_ids(&receiver, path), *expected, "{path}");
    }
    until_metric(&service.process, "events_received_total{event_type=\"unknown\"}", 3.0).await;
    until_metric(&service.process, "events_rejected_total{reason=\"unknown_event_type\"}", 1.0).await;
    assert!(!service.process.metrics().await.contains("order."));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_ignored_type_is_counted_and_acknowledged_whatever_else_its_message_lacks() {
    let service = Service::start(&[("RECADERO_UNKNOWN_EVENT_TYPES", "ignore"), ("RECADERO_AMQP_PREFETCH", "4")]).await;
    let receiver = Receiver::ok().await;
    service.connect_with("acme", json!({"url": receiver.url(), "events": ["order.*", "message.*"]})).await;
    // More than the prefetch, so the event behind them arrives only if they are acknowledged.
    for number in 0..10 {
        service.publisher.event("order.paid", "acme", &number.to_string(), b"{}").await;
    }
    service.publisher.message(EXCHANGE, "heartbeat", headers(&[]), b"not JSON").await;
    service.call("POST", "/v1/workspaces/acme/events", json!({"event_type": "order.paid"})).await;
    until_metric(&service.process, "events_ignored_total", 12.0).await;
    service.publisher.event("message.sent", "acme", "broken", b"not JSON").await;
    service.publisher.event("message.sent", "acme", "known", b"{}").await;
    receiver.wait_for(1, TIMEOUT).await;
    assert_eq!(event_ids(&receiver, "/"), ["known"]);
    until_metric(&service.process, "events_rejected_total{reason=\"not_json\"}", 1.0).await;
    let rejected = service.call("GET", "/v1/rejected", Value::Null).await;
    assert_eq!(rejected["data"].as_array().unwrap().len(), 1, "{rejected}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_platform_without_plans_replaces_the_built_in_types() {
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("types.yaml");
    fs::write(&file, "built_in: false\nevent_types: [{event_type: order.paid, names: {en: Paid}, sample: {}}]")
        .unwrap();
    let variables = [("RECADERO_EVENT_TYPES_FILE", file.to_str().unwrap()), ("RECADERO_ENTITLED_PLANS", "*")];
    let (service, receiver) = tokio::join!(Service::start(&variables), Receiver::ok());
    let types = service.call("GET", "/v1/event-types", Value::Null).await;
    assert_eq!(
        types["data"].as_array().unwrap().iter().map(|it| &it["event_type"]).collect::<Vec<_>>(),
        ["order.paid"]
    );
    // The workspace is never set up.
    service.call("POST", "/v1/workspaces/shop/endpoints", json!({"url": receiver.url(), "events": ["*"]})).await;
    for (event_type, id) in [("message.sent", "1"), ("order.paid", "2"), ("order.paid", "3")] {
        service.publisher.event(event_type, "shop", id, b"{}").await;
    }
    receiver.wait_for(2, TIMEOUT).await;
    assert_eq!(event_ids(&receiver, "/"), ["2", "3"]);
    until_metric(&service.process, "events_rejected_total{reason=\"unknown_event_type\"}", 1.0).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn workspace_ids_with_punctuation_and_event_ids_with_dots_work_from_the_file_to_the_log() {
    const WORKSPACES: [&str; 3] = ["@auth0|a+b=", "org", "org:1"];
    let (service, receiver) = tokio::join!(Service::start(&[]), Receiver::ok());
    let workspace = |(number, id): (usize, &str)| {
        let endpoint = json!({"url": format!("{}/{number}", receiver.url()), "events": ["message.*"]});
        json!({"id": id, "plan": "advanced", "endpoints": [endpoint]})
    };
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("endpoints.yaml");
    let apply = ["apply", "-f", file.to_str().unwrap()];
    let workspaces: Vec<_> = WORKSPACES.into_iter().enumerate().map(workspace).collect();
    fs::write(&file, json!({"workspaces": workspaces}).to_string()).unwrap();
    endpoints_command(&service, &apply).await;
    fs::write(&file, endpoints_command(&service, &["export"]).await).unwrap();
    assert_eq!(endpoints_command(&service, &apply).await.trim(), "no changes");

    // Joined with a colon, the workspace and the id of the last two would be the same.
    for (workspace, id) in WORKSPACES.into_iter().zip(["order.1", "1:a.b", "a.b"]) {
        service.publisher.event("message.sent", workspace, id, b"{}").await;
    }
    receiver.wait_for(3, TIMEOUT).await;
    assert_eq!(["/0", "/1", "/2"].map(|path| event_ids(&receiver, path)), [["order.1"], ["1:a.b"], ["a.b"]]);
    let first = receiver.requests_at("/0").remove(0);
    let ids = ["webhook-id", "x-webhook-event-id"].map(|name| first.header(name).unwrap());
    assert_eq!(ids, ["msg_c830826c4538e5bb0fcb163c4f08afaa", "order.1"]);

    let endpoints = "/v1/workspaces/%40auth0%7Ca%2Bb%3D/endpoints";
    let id = service.call("GET", endpoints, Value::Null).await["data"][0]["id"].take();
    let event = format!("{endpoints}/{}/events/order.1", id.as_str().unwrap());
    until("the delivery is recorded", TIMEOUT, async || {
        service.call("GET", &event, Value::Null).await["headers"].is_object()
    })
    .await;
    service.call("POST", &format!("{event}/resend"), Value::Null).await;
    assert_eq!(receiver.wait_for(4, TIMEOUT).await[3].header("webhook-id"), Some(ids[0]));

    let (mut listed, mut query) = (Vec::new(), String::new());
    for _ in WORKSPACES {
        let page = service.call("GET", &format!("/v1/workspaces?limit=1{query}"), Value::Null).await;
        listed.push(page["data"][0]["id"].clone());
        query = format!("&cursor={}", page["next_cursor"].as_str().unwrap_or_default());
    }
    listed.sort_by_key(ToString::to_string);
    assert_eq!(listed, WORKSPACES);
}
