//! A replay that one release begins, and another one finishes.

use std::path::Path;
use std::time::Duration;

use serde_json::{Value, json};

use super::binary;
use crate::faults::TIMEOUT;
use crate::faults::installation::{Installation, backlog, create_endpoints, until_idle};
use crate::faults::memory::publish;
use crate::rig::publish::Publisher;
use crate::rig::rabbit::Rabbit;
use crate::rig::recadero::Process;
use crate::rig::receiver::{Receiver, Response};
use crate::rig::redis::{Options, Redis};
use crate::rig::until;

/// More than any release adds to the lanes at once.
const EVENTS: usize = 1_600;

async fn call(process: &Process, method: &str, path: &str, body: Option<Value>) -> Value {
    let (status, answer) = process.api(method, &format!("/v1/workspaces/w0/{path}"), body.as_ref()).await;
    assert!(status < 300, "{path}: {answer}");
    answer
}

/// The first workspace's endpoint discards its events, and gets them from a replay.
async fn replay_across_an_upgrade(has_archive: bool) {
    let own = Path::new(env!("CARGO_BIN_EXE_recadero"));
    let old = binary("RECADERO_TEST_OLD").unwrap_or_else(|| own.into());
    let new = binary("RECADERO_TEST_NEW").unwrap_or_else(|| own.into());
    let (redis, rabbit) = tokio::join!(Redis::start(Options::default()), Rabbit::shared());
    let folder = tempfile::tempdir().unwrap();
    let mut installation = Installation::new(&redis.url(), rabbit.url())
        .with("RECADERO_TIMEOUT", "5s")
        .with("RECADERO_GENTLE_ENABLE", "false");
    if has_archive {
        installation = installation.with("RECADERO_ARCHIVE_URL", &format!("file://{}", folder.path().display()));
    }
    let receiver = Receiver::start(|_| Response::ok().after(Duration::from_millis(2))).await;
    let mut process = Process::serve_with_program(&old, &installation.variables()).await;
    create_endpoints(&process, &receiver, &[1]).await;
    let endpoints = call(&process, "GET", "endpoints", None).await;
    let endpoint = format!("endpoints/{}", endpoints["data"][0]["id"].as_str().unwrap());
    call(&process, "POST", &format!("{endpoint}/disable"), None).await;
    publish(&Publisher::connect(rabbit.url()).await, 0..1, 0..EVENTS, 100).await;
    until("the events wait", TIMEOUT, async || backlog(&process, 0).await == EVENTS as u64).await;
    call(&process, "POST", &format!("{endpoint}/enable"), Some(json!({"backlog": "discard"}))).await;
    until_idle(&process, 1).await;

    let path = format!("{endpoint}/replay");
    let request = json!({"archive": has_archive, "filter": {"since": "2020-01-01"}});
    assert_eq!(call(&process, "POST", &path, Some(request)).await["matched"], EVENTS);
    receiver.wait_for(50, TIMEOUT).await;
    process.term(TIMEOUT).await;
    let stored: Vec<String> = redis::from_redis_value(redis.cli(&["KEYS", "*:replaying"]).await).unwrap();
    assert_eq!(stored.len(), 1, "the replay still runs");

    let process = Process::serve_with_program(&new, &installation.variables()).await;
    receiver.wait_for(EVENTS, TIMEOUT).await;
    until_idle(&process, 1).await;
    let replay = call(&process, "GET", &path, None).await;
    assert_eq!(json!([replay["state"], replay["resent"]]), json!(["done", EVENTS]));
    let requests = receiver.requests();
    let numbers = requests.iter().map(|request| request.header("x-webhook-original-sequence").unwrap().to_owned());
    assert!(numbers.eq((1..=EVENTS).map(|number| number.to_string())), "each event arrives once, and in order");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_running_replay_of_dropped_events_finishes_whole_after_an_upgrade() {
    replay_across_an_upgrade(false).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_running_replay_of_the_archive_finishes_whole_after_an_upgrade() {
    replay_across_an_upgrade(true).await;
}
