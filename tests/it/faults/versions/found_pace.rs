//! The previous release meets an endpoint whose receiver's 429s have set its pace.

use std::path::Path;

use recadero::store::format::FORMAT_NEWEST;
use serde_json::Value;

use super::{binary, stored_format};
use crate::faults::TIMEOUT;
use crate::rig::rabbit::Rabbit;
use crate::rig::recadero::Process;
use crate::rig::receiver::{Receiver, Response};
use crate::rig::redis::{Options, Redis};
use crate::rig::until;
use crate::service::{Service, with_servers};

/// The format that a release gives to an empty Redis.
async fn format_of(release: &Path) -> u64 {
    let (redis, rabbit) = tokio::join!(Redis::start(Options::default()), Rabbit::shared());
    let _process = Process::serve_with_program(release, &with_servers(&redis, &rabbit, &[])).await;
    stored_format(&redis).await
}

#[ignore = "needs the binary of the previous release: run tests/tools/upgrade"]
#[tokio::test]
async fn the_previous_release_keeps_to_a_found_pace_and_delivers_in_order() {
    const EVENTS: usize = 40;
    let old = binary("RECADERO_TEST_OLD").expect("RECADERO_TEST_OLD names the previous release");
    if format_of(&old).await < FORMAT_NEWEST {
        println!("skipped: the release cannot open the format that this one creates");
        return;
    }
    let delays = [("RECADERO_RETRY_DELAYS", "100ms,1h")];
    let mut service = Service::start(&delays).await;
    let receiver = Receiver::start(|it| if it.number < 2 { Response::status(429) } else { Response::ok() }).await;
    let endpoint = service.connect("acme", &receiver.url()).await;
    let ids: Vec<String> = (0..EVENTS).map(|number| number.to_string()).collect();
    service.publisher.events(ids.iter().map(|id| ("message.sent", "acme", id.as_str(), &b"{}"[..]))).await;
    let is_paced = |shown: &Value| shown["health"]["detail"].as_str().is_some_and(|it| it.contains("429"));
    service.until_endpoint(&endpoint, "the endpoint is at the lowest pace", is_paced).await;

    let previous = Process::serve_with_program(&old, &with_servers(&service.redis, &service.rabbit, &delays)).await;
    assert_eq!(service.process.term(TIMEOUT).await, 0);
    let (status, response) = previous.api("POST", &format!("{}/events/0/retry", endpoint.path()), None).await;
    assert!((200..300).contains(&status), "{response}");
    let is_empty = async || previous.api("GET", &endpoint.path(), None).await.1["backlog"]["events"] == 0;
    until("the previous release has delivered the backlog", TIMEOUT, is_empty).await;
    let accepted = receiver.requests().split_off(2);
    assert_eq!(accepted.iter().map(|it| it.header("webhook-id").unwrap()).collect::<Vec<_>>(), ids);
    let elapsed = accepted[EVENTS - 1].at - accepted[0].at;
    assert!(elapsed.as_secs() >= 4, "each doubling takes a second, but all took {elapsed:?}");
}
