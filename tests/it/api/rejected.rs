//! Listing and replaying rejected messages, with the API and with the command `rejected`.

use serde_json::{Value, json};

use crate::rig::recadero::run;
use crate::rig::receiver::Receiver;
use crate::rig::until;
use crate::service::{Service, TIMEOUT};

const EXTRA_EVENT_TYPE: (&str, &str) = ("RECADERO_EXTRA_EVENT_TYPES", "order.placed");

async fn rejected(service: &Service) -> Vec<Value> {
    let page = service.call("GET", "/v1/rejected?limit=200", Value::Null).await;
    page["data"].as_array().unwrap().clone()
}

fn ids(rows: &[Value]) -> Vec<&str> {
    rows.iter().map(|row| row["message_id"].as_str().unwrap()).collect()
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn rejected_messages_can_be_listed_repeatedly_and_replayed_after_a_fix() {
    let mut service = Service::start(&[]).await;
    let receiver = Receiver::ok().await;
    service.connect("acme", &receiver.url()).await;
    let published_ids: Vec<_> = (0..130).map(|number| number.to_string()).collect();
    // One message remains invalid after the fix.
    for id in &published_ids {
        let body: &[u8] = if id == "7" { b"{" } else { b"{}" };
        service.publisher.event("order.placed", "acme", id, body).await;
    }
    until("all messages are rejected", TIMEOUT, async || rejected(&service).await.len() == published_ids.len()).await;
    for _ in 0..3 {
        let rows = rejected(&service).await;
        assert_eq!(ids(&rows), published_ids, "the list keeps its order when it is read repeatedly");
        assert_eq!(
            (&rows[0]["reason"], &rows[0]["routing_key"]),
            (&json!("unknown_event_type"), &json!("order.placed"))
        );
        assert_eq!(rows[7]["reason"], "not_json");
    }
    let amqp = ("RECADERO_AMQP_URL", service.rabbit.url());
    let (status, listed) = run(&["rejected", "list", "--limit", "3"], &[amqp]).await;
    let lines: Vec<Vec<&str>> = listed.lines().map(|line| line.split('\t').collect()).collect();
    assert_eq!(
        (status, lines.len(), lines[2][1..5].to_vec()),
        (0, 3, vec!["unknown_event_type", "order.placed", "acme", "2"])
    );
    assert_eq!(ids(&rejected(&service).await), published_ids);
    let (_, listed) = run(&["rejected", "list", "--limit", "3", "--json"], &[amqp]).await;
    let objects: Vec<Value> = listed.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    assert_eq!(objects, rejected(&service).await[..3]);
    let redis_url = service.redis.url();
    let redis = ("RECADERO_REDIS_URL", redis_url.as_str());
    let (status, output) = run(&["rejected", "replay", "0000"], &[amqp, redis]).await;
    assert!(status == 1 && output.contains("no rejected message has the id \"0000\""), "{output}");

    assert_eq!(ids(&rejected(&service).await), published_ids);

    // The fix: the event type is now accepted.
    service.process.kill9();
    let fixed_process = service.start_another(&[EXTRA_EVENT_TYPE]).await;
    service.process = fixed_process;
    let (status, output) = run(&["rejected", "replay", lines[2][0]], &[amqp, redis]).await;
    assert_eq!((status, output.trim()), (0, "1 replayed"));
    let first = receiver.wait_for(1, TIMEOUT).await[0].clone();
    assert_eq!(first.header("webhook-id"), Some("2"));
    let others: Vec<_> = published_ids.iter().map(String::as_str).filter(|id| *id != "2").collect();
    assert_eq!(ids(&rejected(&service).await), others, "the others keep their order");
    let replayed = service.call("POST", "/v1/rejected/replay", json!({})).await;
    assert_eq!(replayed, json!({"replayed": published_ids.len() - 1, "left": 0}));
    let requests = receiver.wait_for(published_ids.len() - 1, TIMEOUT).await;
    let arrived: Vec<_> = requests.iter().map(|request| request.header("webhook-id").unwrap()).collect();
    let mut expected: Vec<_> = published_ids.iter().map(String::as_str).filter(|id| !["2", "7"].contains(id)).collect();
    expected.insert(0, "2");
    assert_eq!(arrived, expected);
    until("the message that is still invalid is rejected again", TIMEOUT, async || {
        ids(&rejected(&service).await) == ["7"]
    })
    .await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_replay_that_rabbitmq_does_not_confirm_keeps_the_message() {
    let service = Service::start(&[]).await;
    service.publisher.event("order.placed", "acme", "1", b"{}").await;
    until("the message is rejected", TIMEOUT, async || rejected(&service).await.len() == 1).await;
    // This exchange has no queues, so RabbitMQ returns the message.
    let amqp = ("RECADERO_AMQP_URL", service.rabbit.url());
    let nowhere = ["rejected", "replay", "--amqp-exchange", "recadero.outcomes"];
    let (status, output) = run(&nowhere, &[amqp, ("RECADERO_REDIS_URL", &service.redis.url())]).await;
    assert!(status == 1 && output.contains("no queue is bound"), "{output}");
    assert_eq!(ids(&rejected(&service).await), ["1"]);
}
