//! Fairness between workspaces: a workspace whose events go to hundreds of endpoints
//! delays its own events, but not those of other workspaces.

use futures_util::{StreamExt, stream};
use serde_json::{Value, json};

use crate::rig::publish::Publisher;
use crate::rig::recadero::ADMIN_TOKEN;
use crate::rig::until;
use crate::security::attack_fixture::{AttackFixture, attackers};
use crate::service::{Service, TIMEOUT};

/// The number of endpoints of the workspace `flood`: more copies of one event than the router appends in one call.
const ENDPOINTS: usize = 600;
/// The number of events that `flood` publishes at once.
const FLOOD: usize = 300;
/// The number of concurrent requests of `flood`: fewer than the limit for one workspace.
const CONCURRENT_REQUESTS: usize = 16;

/// Creates the workspace `flood`. Its endpoints are disabled, so the flood only has to be stored.
async fn create_endpoints(service: &Service, url: &str) {
    service.set_advanced_plan("flood").await;
    // Not concurrently: each request changes the routing of the same workspace.
    for _ in 0..ENDPOINTS {
        let body = json!({"url": format!("{url}/flood"), "events": ["*"]});
        let endpoint = service.call("POST", "/v1/workspaces/flood/endpoints", body).await;
        let id = endpoint["id"].as_str().unwrap();
        service.call("POST", &format!("/v1/workspaces/flood/endpoints/{id}/disable"), Value::Null).await;
    }
}

/// Publishes the flood by HTTP. Returns the number of accepted events. All others must be refused with `Retry-After`.
async fn flood_by_http(http: String) -> usize {
    let client = reqwest::Client::new();
    let responses = stream::iter(0..FLOOD).map(async |number| {
        let body = json!({"event_type": "message.sent", "event_id": format!("http-{number}")}).to_string();
        let request = client.post(format!("{http}/v1/workspaces/flood/events")).bearer_auth(ADMIN_TOKEN).body(body);
        let response = request.send().await.unwrap();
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

async fn flood_by_amqp(url: String) {
    let ids: Vec<String> = (0..FLOOD).map(|number| format!("amqp-{number}")).collect();
    let events: Vec<_> = ids.iter().map(|id| ("message.sent", "flood", id.as_str(), &b"{}"[..])).collect();
    Publisher::connect(&url).await.events(events).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_flood_of_events_for_hundreds_of_endpoints_delays_no_other_workspace_for_long_and_loses_nothing() {
    let fixture = AttackFixture::start(&[]).await;
    let service = &fixture.service;
    create_endpoints(service, &fixture.receiver.url()).await;
    let by_http = attackers().spawn(flood_by_http(service.process.http()));
    let by_amqp = attackers().spawn(flood_by_amqp(service.rabbit.url().to_owned()));
    fixture.assert_others_are_served(ENDPOINTS).await;

    by_amqp.await.expect("RabbitMQ confirms the flood");
    let accepted = by_http.await.expect("every event of the flood is accepted or refused");
    assert!((1..FLOOD / 2).contains(&accepted), "{accepted} of {FLOOD} events accepted");
    until("all events of the flood are stored", TIMEOUT, async || {
        let shown = service.call("GET", "/v1/workspaces/flood/endpoints?limit=500", Value::Null).await;
        shown["data"].as_array().unwrap().iter().all(|endpoint| endpoint["backlog"]["events"] == accepted + FLOOD)
    })
    .await;
}
