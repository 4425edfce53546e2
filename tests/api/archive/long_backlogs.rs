//! Requests about a backlog that Redis cannot read in one step, with and without an archive.

use std::time::Duration;

use serde_json::Value;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::fixture::{Archived, HOUR};
use crate::service::{Service, StoreKind, TOKEN};

async fn long_backlog(service: &Service) -> String {
    let endpoint = service.endpoint().await;
    assert_eq!(service.post(&format!("{endpoint}/disable"), "").await.status, 200);
    for number in 0..2_500 {
        let contact = (number % 100 == 0).then_some("ana");
        service.append_for(&endpoint, 0, &format!("e{number}"), contact, "{}").await;
    }
    endpoint
}

/// Redis knows a script once it has run it.
async fn has_searched(service: &Service) -> bool {
    let (_, script) = recadero_redis::scripts().find(|(name, _)| *name == "search_lane").unwrap();
    let client = redis::Client::open(service.redis_url()).unwrap();
    let mut connection = client.get_multiplexed_async_connection().await.unwrap();
    let known: Vec<bool> =
        redis::cmd("SCRIPT").arg("EXISTS").arg(&script.hash).query_async(&mut connection).await.unwrap();
    known[0]
}

/// Sends a request whose body comes so late that no time is left for scans.
async fn late(service: &Service, request: String, body: &str) -> (u16, Value) {
    let mut stream = TcpStream::connect(service.address).await.unwrap();
    let head = format!(
        "{request} HTTP/1.1\r\nhost: api\r\nauthorization: Bearer {TOKEN}\r\nconnection: close\r\n\
         content-type: application/json\r\ncontent-length: {}\r\n\r\n",
        body.len()
    );
    stream.write_all(head.as_bytes()).await.unwrap();
    tokio::time::sleep(Duration::from_secs(14)).await;
    stream.write_all(body.as_bytes()).await.unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).await.unwrap();
    let (head, body) = response.split_once("\r\n\r\n").unwrap();
    (head.split(' ').nth(1).unwrap().parse().unwrap(), serde_json::from_str(body).unwrap())
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn with_an_archive_a_lookup_does_not_search_the_backlog() {
    let it = Archived::start(StoreKind::Redis).await;
    it.after(HOUR).await;
    let endpoint = long_backlog(&it).await;
    it.after(HOUR).await;
    assert_eq!(it.get(&format!("{endpoint}/events/e2400")).await.body["queue"]["events_ahead"], 2_400);
    assert_eq!(it.get(&format!("{endpoint}/events/unknown")).await.status, 404);
    assert!(!has_searched(&it).await);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn requests_that_run_out_of_time_say_how_far_they_came() {
    let service = Service::start(StoreKind::Redis).await;
    let endpoint = long_backlog(&service).await;
    assert_eq!(service.get(&format!("{endpoint}/events/e2400")).await.body["queue"]["events_ahead"], 2_400);
    assert!(has_searched(&service).await);

    let data = "/v1/workspaces/acme/contacts/ana/data";
    let (lookup, handover, erasure) = tokio::join!(
        late(&service, format!("GET {endpoint}/events/e2401"), "{}"),
        late(&service, format!("POST {endpoint}/enable"), r#"{"after": "e2401"}"#),
        late(&service, format!("DELETE {data}"), "{}"),
    );
    assert_eq!((lookup.0, handover.0, erasure.0), (503, 503, 202));
    for (problem, progress) in [(lookup.1, "128 of 2500"), (handover.1, "2372 waiting events are left")] {
        assert!(problem["detail"].as_str().unwrap().contains(progress), "{problem}");
    }
    let rest = service.delete(&format!("{data}?cursor={}", erasure.1["next_cursor"].as_str().unwrap())).await.body;
    assert_eq!(erasure.1["waiting_events"].as_u64().unwrap() + rest["waiting_events"].as_u64().unwrap(), 25);

    assert_eq!(late(&service, format!("POST {endpoint}/enable"), r#"{"backlog": "discard"}"#).await.0, 202);
    let enabled = async {
        while service.get(&endpoint).await.body["status"] != "enabled" {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(60), enabled).await.expect("the discard ends");
    assert_eq!(service.get(&endpoint).await.body["backlog"]["events"], 0);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_waiting_event_is_found_although_an_earlier_retention_hides_it_in_the_archive() {
    let it = Archived::start(StoreKind::Redis).await;
    let endpoint = long_backlog(it.after(HOUR).await).await;
    it.after(25 * HOUR).await;
    for settings in [r#"{"plan": "advanced", "log_days": 1}"#, r#"{"plan": "advanced"}"#] {
        assert_eq!(it.put("/v1/workspaces/acme", settings).await.status, 200);
    }
    assert_eq!(it.get(&format!("{endpoint}/events/e2400")).await.body["queue"]["events_ahead"], 2_400);
}
