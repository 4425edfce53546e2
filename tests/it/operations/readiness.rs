//! What `/readyz` reports for one role of a process.

use serde_json::{Value, json};

use crate::rig::ports::Port;
use crate::rig::recadero::Process;
use crate::rig::redis::{Options, Redis};
use crate::rig::{TIMEOUT, until};

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn while_rabbitmq_is_down_a_process_with_all_roles_is_ready_for_the_api() {
    let (redis, closed) = (Redis::start(Options::default()).await, Port::take());
    let amqp_url = format!("amqp://127.0.0.1:{}", closed.number());
    let process = Process::start(&["serve"], &[("RECADERO_REDIS_URL", &redis.url()), ("RECADERO_AMQP_URL", &amqp_url)]);
    let is_ready = async || process.probe("/readyz?role=api").await.is_some_and(|(status, _)| status == 200);
    until("the API is ready", TIMEOUT, is_ready).await;
    let readiness: Value = serde_json::from_str(&process.probe("/readyz?role=api").await.unwrap().1).unwrap();
    assert_eq!(readiness["degraded"][0]["what"], "broker");
    assert_eq!(process.probe("/readyz").await.unwrap().0, 503);
    assert_eq!(process.api("PUT", "/v1/workspaces/acme", Some(&json!({"plan": "advanced"}))).await.0 / 100, 2);
    assert!(reqwest::get(process.http() + "/console").await.unwrap().status().is_success());
    drop(redis);
    until("the API is not ready without Redis", TIMEOUT, async || !is_ready().await).await;
}
