//! The metric `recadero_intake_stopped`.

use serde_json::Value;

use crate::rig::receiver::Receiver;
use crate::rig::until;
use crate::service::{Service, TIMEOUT, metric};

const REASONS: [&str; 4] = ["store_full", "store_unavailable", "store_refuses", "durability"];

/// The reasons for which the metric is 1.
async fn stopped(service: &Service) -> Vec<&'static str> {
    let mut active = Vec::new();
    for reason in REASONS {
        if metric(&service.process, &format!("recadero_intake_stopped{{reason=\"{reason}\"}}")).await > 0.0 {
            active.push(reason);
        }
    }
    active
}

async fn until_stopped(service: &Service, reasons: &[&str]) {
    until(&format!("the reasons are {reasons:?}"), TIMEOUT, async || stopped(service).await == reasons).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_metric_shows_why_intake_is_stopped() {
    let mut service = Service::start(&[]).await;
    let receiver = Receiver::ok().await;
    let endpoint = service.connect("acme", &receiver.url()).await;
    assert_eq!(stopped(&service).await, [] as [&str; 0]);

    service.redis.cli(&["CONFIG", "SET", "maxmemory", "1"]).await;
    service.publisher.event("message.sent", "acme", "e1", b"{}").await;
    until_stopped(&service, &["store_full"]).await;
    // Redis refuses writes, because it has no replicas.
    service.redis.cli(&["CONFIG", "SET", "min-replicas-to-write", "1"]).await;
    service.redis.cli(&["CONFIG", "SET", "maxmemory", "0"]).await;
    until_stopped(&service, &["durability"]).await;
    service.redis.cli(&["CONFIG", "SET", "min-replicas-to-write", "0"]).await;
    until_stopped(&service, &[]).await;
    receiver.wait_for(1, TIMEOUT).await;
    service.until_idle(&endpoint).await;

    service.redis.kill();
    service.publisher.event("message.sent", "acme", "e2", b"{}").await;
    until_stopped(&service, &["store_unavailable"]).await;
    service.redis.restart().await;
    until_stopped(&service, &[]).await;
    let rejected = service.process.api("GET", "/v1/rejected", None).await;
    assert_eq!(rejected.1["data"], Value::Array(vec![]), "events are not rejected while the store is unavailable");
}
