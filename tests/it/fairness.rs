//! Fairness between workspaces (contract, sections 2 and 5): a workspace whose events go to hundreds of endpoints
//! delays its own events, but not those of other workspaces.

use std::time::{Duration, Instant};

use futures_util::{StreamExt, stream};
use serde_json::{Value, json};

use crate::attack_fixture::{attackers, p99};
use crate::faults::figures::{format_duration, report};
use crate::faults::sized;
use crate::rig::recadero::ADMIN_TOKEN;
use crate::rig::receiver::Receiver;
use crate::rig::until;
use crate::service::{Service, TIMEOUT};

/// The number of endpoints of the workspace `flood`: more copies of one event than the router appends in one call.
const ENDPOINTS: usize = 600;
/// The number of events that `flood` publishes at once.
const FLOOD: usize = 300;
/// The number of events of the workspace `calm`, which publishes one every 10 ms.
fn calm_events() -> usize {
    sized(100, 300)
}
/// The number of concurrent requests of `flood`: fewer than the limit for one workspace.
const CONCURRENT_REQUESTS: usize = 16;

/// Starts a service with two workspaces: `flood` has only disabled endpoints, `calm` has one that works.
async fn start_service() -> (Service, Receiver) {
    let (service, receiver) = tokio::join!(Service::start(&[]), Receiver::ok());
    service.connect("calm", &receiver.url()).await;
    service.set_advanced_plan("flood").await;
    let url = receiver.url();
    // Not concurrently: each request changes the routing of the same workspace.
    for _ in 0..ENDPOINTS {
        let body = json!({"url": format!("{url}/flood"), "events": ["*"]});
        let endpoint = service.call("POST", "/v1/workspaces/flood/endpoints", body).await;
        let id = endpoint["id"].as_str().unwrap();
        service.call("POST", &format!("/v1/workspaces/flood/endpoints/{id}/disable"), Value::Null).await;
    }
    (service, receiver)
}

async fn post_event(client: &reqwest::Client, http: &str, workspace: &str, id: &str) -> reqwest::Response {
    let url = format!("{http}/v1/workspaces/{workspace}/events");
    let body = json!({"event_type": "message.sent", "event_id": id}).to_string();
    client.post(url).bearer_auth(ADMIN_TOKEN).body(body).send().await.unwrap()
}

/// Publishes the events of `calm` by HTTP, one every 10 ms, and checks that all arrive in order. Returns the 99th
/// percentile of their latency.
async fn publish_calm_events(service: &Service, receiver: &Receiver, phase: &str) -> Duration {
    let (client, http) = (reqwest::Client::new(), service.process.http());
    let (events, started, before) = (calm_events(), Instant::now(), receiver.count());
    let mut published = Vec::new();
    for number in 0..events {
        tokio::time::sleep_until((started + Duration::from_millis(10 * number as u64)).into()).await;
        let id = format!("{phase}-{number}");
        let at = Instant::now();
        assert_eq!(post_event(&client, &http, "calm", &id).await.status(), 202, "{id}");
        published.push((id, at));
    }
    let requests = receiver.wait_for(before + events, TIMEOUT).await.split_off(before);
    let ids: Vec<_> = requests.iter().map(|request| request.header("webhook-id").unwrap()).collect();
    assert_eq!(ids, published.iter().map(|(id, _)| id).collect::<Vec<_>>());
    p99(phase, requests.iter().zip(&published).map(|(request, (_, at))| request.at - *at).collect())
}

/// Publishes the flood by HTTP. Returns the number of accepted events. All others must be refused with `Retry-After`.
async fn publish_flood(http: String) -> usize {
    let client = reqwest::Client::new();
    let responses = stream::iter(0..FLOOD).map(async |number| {
        let response = post_event(&client, &http, "flood", &format!("http-{number}")).await;
        let wait = response.headers().get("retry-after").map(|wait| wait.to_str().unwrap().parse::<u64>().unwrap());
        match response.status().as_u16() {
            202 => true,
            429 => {
                assert!(wait.is_some_and(|wait| wait > 0), "Retry-After: {wait:?}");
                false
            }
            status => panic!("status {status}"),
        }
    });
    responses.buffer_unordered(CONCURRENT_REQUESTS).filter(|accepted| std::future::ready(*accepted)).count().await
}

#[tokio::test]
async fn a_flood_of_events_for_hundreds_of_endpoints_delays_no_other_workspace_for_long_and_loses_nothing() {
    let (service, receiver) = start_service().await;
    // The first events open the connections, and are not measured.
    publish_calm_events(&service, &receiver, "first").await;
    let before = publish_calm_events(&service, &receiver, "before").await;
    let flood = attackers().spawn(publish_flood(service.process.http()));
    let (accepted, during_http) = tokio::join!(flood, publish_calm_events(&service, &receiver, "http"));
    let accepted = accepted.expect("every event of the flood is accepted or refused");
    assert!((1..FLOOD / 2).contains(&accepted), "{accepted} of {FLOOD} events accepted");

    let ids: Vec<String> = (0..FLOOD).map(|number| format!("amqp-{number}")).collect();
    let events = ids.iter().map(|id| ("message.sent", "flood", id.as_str(), &b"{}"[..]));
    let ((), during_amqp) =
        tokio::join!(service.publisher.events(events), publish_calm_events(&service, &receiver, "amqp"));
    until("all events of the flood are stored", TIMEOUT, async || {
        let shown = service.call("GET", "/v1/workspaces/flood/endpoints?limit=500", Value::Null).await;
        shown["data"].as_array().unwrap().iter().all(|endpoint| endpoint["backlog"]["events"] == accepted + FLOOD)
    })
    .await;
    assert_eq!(service.failures("calm").await, 0);
    report(&[
        ("copies of the flood", (ENDPOINTS * (accepted + FLOOD)).into()),
        ("events of others", (4 * calm_events()).into()),
        ("failed attempts", 0.into()),
        ("99 % arrived within", format_duration(during_http.max(during_amqp))),
        ("before the attack", format_duration(before)),
    ]);
}
