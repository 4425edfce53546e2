//! Workspace tokens after Redis has lost a revocation, as in a failover.

use serde_json::{Value, json};

use crate::rig::recadero::HTTP;
use crate::rig::redis::Options;
use crate::service::Service;

const REVOKE_ALL: &str = "/v1/workspaces/acme/tokens/revoke-all";

async fn start(redis: Options) -> Service {
    let service =
        Service::start_with(redis, &[("RECADERO_TOKEN_KEYS", "a-token-key-for-tests-0123456789abcdef")]).await;
    service.set_advanced_plan("acme").await;
    service
}

async fn new_token(service: &Service) -> String {
    service.call("POST", "/v1/workspaces/acme/tokens", json!({})).await["token"].as_str().unwrap().to_owned()
}

async fn status_with(service: &Service, token: &str) -> u16 {
    let url = format!("{}/v1/workspaces/acme/endpoints", service.process.http());
    HTTP.get(url).bearer_auth(token).send().await.unwrap().status().as_u16()
}

async fn lose_revocation(service: &Service) {
    let keys = service.redis.cli(&["KEYS", "recadero:*:workspace:acme"]).await;
    let keys: Vec<String> = redis::from_redis_value(keys).unwrap();
    assert_eq!(service.redis.cli(&["HDEL", &keys[0], "token_generation"]).await, redis::Value::Int(1));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_process_that_saw_a_lost_revocation_refuses_the_old_tokens_and_creates_valid_ones() {
    let service = start(Options::default()).await;
    let revoked = new_token(&service).await;
    service.call("POST", REVOKE_ALL, Value::Null).await;
    let before_loss = new_token(&service).await;
    lose_revocation(&service).await;
    let after_loss = new_token(&service).await;
    assert_eq!(status_with(&service, &revoked).await, 401);
    assert_eq!(status_with(&service, &before_loss).await, 200);
    assert_eq!(status_with(&service, &after_loss).await, 200);

    service.call("POST", REVOKE_ALL, Value::Null).await;
    assert_eq!(status_with(&service, &after_loss).await, 401);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn revoking_fails_while_the_clock_of_redis_is_behind_a_lost_revocation() {
    let service = start(Options { adjustable_clock: true, ..Options::default() }).await;
    service.call("POST", REVOKE_ALL, Value::Null).await;
    let token = new_token(&service).await;
    lose_revocation(&service).await;
    service.redis.shift_clock(-120);
    assert_eq!(service.process.api("POST", REVOKE_ALL, None).await.0, 503);

    service.redis.shift_clock(0);
    service.call("POST", REVOKE_ALL, Value::Null).await;
    assert_eq!(status_with(&service, &token).await, 401);
}
