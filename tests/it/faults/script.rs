//! Events that the store refuses, between others that it accepts.

use serde_json::json;

use super::installation::{Installation, QUEUE, create_endpoints, metric, queue_depth, until_idle};
use super::rabbit::{REJECTED, receiver};
use super::upstream::{Traffic, TrafficPlan};
use super::{TIMEOUT, ms, sized};
use crate::rig::publish::Publisher;
use crate::rig::rabbit::Rabbit;
use crate::rig::redis::{Options, Redis};
use crate::rig::until;

const LANES: [u16; 8] = [1, 1, 1, 1, 1, 1, 1, 4];

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn events_whose_script_fails_every_time_are_rejected_without_affecting_others() {
    let (receiver, rabbit) = (receiver().await, Rabbit::shared().await);
    let redis = Redis::start(Options::default()).await;
    let process = Installation::new(&redis.url(), rabbit.url()).serve().await;
    create_endpoints(&process, &receiver, &LANES).await;
    let plan = json!({"plan": "advanced"});
    process.api("PUT", "/v1/workspaces/broken", Some(&plan)).await;
    let body = json!({"url": receiver.url(), "events": ["*"]});
    let (_, endpoint) = process.api("POST", "/v1/workspaces/broken/endpoints", Some(&body)).await;

    // Replaces the queue of the endpoint's lane with a string, so scripts that use it fail. The key of the endpoint's
    // record contains the partition.
    let record =
        redis.cli(&["KEYS", &format!("recadero:*:endpoint:broken/{}", endpoint["id"].as_str().unwrap())]).await;
    let record: Vec<String> = redis::from_redis_value(record).unwrap();
    redis.cli(&["SET", &(record[0].replace(":endpoint:", ":queue:") + ".1.0"), "a string"]).await;

    let traffic = Traffic::start(rabbit.url(), TrafficPlan::new(LANES.len(), sized(1_000, 20_000)));
    let publisher = Publisher::connect(rabbit.url()).await;
    let count = sized(25, 200);
    for number in 0..count {
        publisher.event("message.received", "broken", &number.to_string(), b"{}").await;
        tokio::time::sleep(ms(number % 30)).await;
    }
    let ledger = traffic.finish().await;
    ledger.wait_for_arrival(&receiver, TIMEOUT).await;
    until_idle(&process, LANES.len()).await;
    let findings = ledger.verify(&receiver, &LANES);
    findings.report(&[("rejected", count.into())]);
    assert_eq!(findings.repeats, 0, "{findings}");
    let rejected = async || metric(&process, "events_rejected_total", "store_error").await == count as f64;
    until("all refused events are rejected", TIMEOUT, rejected).await;
    assert_eq!((queue_depth(&rabbit, QUEUE).await, u64::from(queue_depth(&rabbit, REJECTED).await)), (0, count));
}
