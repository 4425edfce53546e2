//! A store that never had a workspace gets no events.

use crate::faults::installation::{Installation, QUEUE, create_endpoint, metric, queue_depth, set_plan};
use crate::rig::publish::Publisher;
use crate::rig::rabbit::Rabbit;
use crate::rig::recadero::{Process, run};
use crate::rig::receiver::Receiver;
use crate::rig::redis::{Options, Redis};
use crate::rig::until;
use crate::service::TIMEOUT;

async fn publish(rabbit: &Rabbit, numbers: std::ops::Range<u32>) {
    let publisher = Publisher::connect(rabbit.url()).await;
    for number in numbers {
        publisher.event("message.received", "acme", &format!("e{number}"), b"{}").await;
    }
}

async fn is_reported(process: &Process) -> bool {
    metric(process, "store_without_workspaces", "").await == 1.0
}

async fn health(process: &Process) -> String {
    let (status, output) = run(&["health", "--ops-addr", process.ops().trim_start_matches("http://")], &[]).await;
    assert_eq!(status, 0, "{output}");
    output
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn events_wait_in_rabbitmq_while_the_url_names_the_wrong_database() {
    let (redis, rabbit, receiver) = tokio::join!(Redis::start(Options::default()), Rabbit::shared(), Receiver::ok());
    let mut right = Installation::new(&redis.url(), rabbit.url()).serve().await;
    set_plan(&right, "acme").await;
    create_endpoint(&right, "acme", &receiver.url(), 1).await;
    right.term(TIMEOUT).await;
    publish(&rabbit, 0..100).await;

    let wrong = Installation::new(&format!("{}/1", redis.url()), rabbit.url()).serve().await;
    until("the gauge is 1", TIMEOUT, async || is_reported(&wrong).await).await;
    let health = health(&wrong).await;
    assert!(health.starts_with("ready\ndegraded: intake:") && health.contains("RECADERO_REDIS_URL"), "{health}");
    assert_eq!(queue_depth(&rabbit, QUEUE).await, 100);

    // The wrong process holds no queue.
    right.restart().await;
    receiver.wait_for(100, TIMEOUT).await;
    assert_eq!(metric(&wrong, "events_received_total", "").await, 0.0);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_intake_begins_with_the_first_workspace_and_continues_after_the_last_one_is_deleted() {
    let (redis, rabbit) = tokio::join!(Redis::start(Options::default()), Rabbit::shared());
    let mut process = Installation::new(&redis.url(), rabbit.url()).serve().await;
    assert!(!is_reported(&process).await, "no event waits");
    publish(&rabbit, 0..1).await;
    until("the gauge is 1", TIMEOUT, async || is_reported(&process).await).await;

    set_plan(&process, "other").await;
    until("the event is taken", TIMEOUT, async || metric(&process, "events_received_total", "").await == 1.0).await;
    assert!(!is_reported(&process).await);
    assert_eq!(health(&process).await, "ready\n");

    let (status, body) = process.api("DELETE", "/v1/workspaces/other", None).await;
    assert!((200..300).contains(&status), "{body}");
    process.term(TIMEOUT).await;
    process.restart().await;
    publish(&rabbit, 1..2).await;
    until("the event is taken", TIMEOUT, async || metric(&process, "events_received_total", "").await == 1.0).await;
}
