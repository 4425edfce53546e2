//! Notices to the URLs of a workspace: Slack, Microsoft Teams and a program.

use std::time::Duration;

use recadero_core::webhook::sign::Secret;
use serde_json::{Value, json};

use crate::rig::receiver::{Receiver, Response};
use crate::rig::until;
use crate::service::{Service, TIMEOUT, metric};

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_disabled_endpoint_is_reported_to_slack_teams_and_a_program() {
    let service = Service::start(&[]).await;
    let receiver = Receiver::start(|request| match (request.path.as_str(), request.number) {
        // A failure is repeated with the same id.
        ("/program", ..3) => Response::status(500),
        ("/teams", _) => Response::status(202),
        _ => Response::ok(),
    })
    .await;
    let endpoint = service.connect("acme", "https://r.example/hook?token=secret").await;
    let mut secret = String::new();
    for (channel, path) in [("slack", "/slack"), ("teams", "/teams"), ("webhook", "/program")] {
        let url = json!({"url": format!("{}{path}", receiver.url())});
        let set = service.call("PUT", &format!("/v1/workspaces/acme/notices/{channel}"), url).await;
        assert_eq!(set["url"], receiver.url(), "only the scheme and the host are shown");
        secret = set["secret"].as_str().unwrap_or_default().to_owned();
    }
    service.call_endpoint(&endpoint, "POST", "/disable", Value::Null).await;
    until("every channel has its notice", TIMEOUT, async || {
        !receiver.requests_at("/slack").is_empty()
            && !receiver.requests_at("/teams").is_empty()
            && receiver.requests_at("/program").len() > 1
    })
    .await;

    let slack = receiver.requests_at("/slack")[0].json();
    assert_eq!(slack["text"], "Webhook disabled manually: r.example (acme)");
    assert!(!slack.to_string().contains("token"), "{slack}");
    let card = &receiver.requests_at("/teams")[0].json()["attachments"][0];
    assert_eq!(card["contentType"], "application/vnd.microsoft.card.adaptive");
    assert_eq!(card["content"]["body"][0]["inlines"][0]["text"], slack["text"]);
    let id = format!("disabled-{}-1", endpoint.id);
    for request in receiver.requests_at("/program") {
        assert_eq!((&request.json()["type"], request.header("webhook-id")), (&json!("endpoint.disabled"), Some(&*id)));
        let at = request.header("webhook-timestamp").unwrap();
        let signature = Secret::parse(&secret).unwrap().sign_standard(&id, at, &request.body).unwrap();
        assert_eq!(request.header("webhook-signature").unwrap(), format!("v1,{}", signature.as_str()));
    }
    let log = service.process.log();
    assert!(!log.contains("/program") && !log.contains("/slack"), "URLs are not logged: {log}");
}

/// Starts a service that has this many notices for Slack.
async fn notifying(slack: &Receiver, count: usize) -> Service {
    let service = Service::start(&[]).await;
    let mut endpoints = Vec::new();
    for number in 0..count {
        endpoints.push(service.connect("acme", &format!("https://r{number}.example/")).await);
    }
    service.call("PUT", "/v1/workspaces/acme/notices/slack", json!({"url": slack.url()})).await;
    for endpoint in &endpoints {
        service.call_endpoint(endpoint, "POST", "/disable", Value::Null).await;
    }
    service
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn slack_gets_one_notice_per_second_and_none_while_it_asks_for_a_pause() {
    let limited = Response::status(429).header("Retry-After", "4").body("rate_limited");
    let slack =
        Receiver::start(move |request| if request.number == 0 { limited.clone() } else { Response::ok() }).await;
    let _service = notifying(&slack, 5).await;
    let requests = slack.wait_for(6, TIMEOUT).await;
    assert!(requests[1].at - requests[0].at >= Duration::from_secs(4));
    // Requests can be delayed on their way, so only the whole series has a certain length.
    assert!(requests[5].at - requests[0].at >= Duration::from_secs(8));
    let subjects: std::collections::BTreeSet<_> =
        requests[1..].iter().map(|it| it.json()["text"].to_string()).collect();
    assert_eq!(subjects.len(), 5);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_notice_to_an_archived_channel_is_given_up_with_its_cause() {
    let slack = Receiver::start(|_| Response::status(410).body("channel_is_archived")).await;
    let service = notifying(&slack, 1).await;
    let given_up = "recadero_notices_total{channel=\"slack\",outcome=\"given_up\"}";
    until("the notice is given up", TIMEOUT, async || metric(&service.process, given_up).await == 1.0).await;
    assert!(slack.count() == 1 && service.process.log().contains("HTTP 410, channel_is_archived"));
    let test = service.call("POST", "/v1/workspaces/acme/notices/slack/test", Value::Null).await;
    assert_eq!(test["detail"], "HTTP 410, channel_is_archived");
}
