//! Notices to the URLs of a workspace (contract, section 4): Slack, Microsoft Teams and a program.

use recadero::webhook::sign::Secret;
use serde_json::{Value, json};

use crate::rig::receiver::{Receiver, Response};
use crate::rig::until;
use crate::service::{Service, TIMEOUT};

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
