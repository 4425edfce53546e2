//! The rates and times of "Client limits" in the contract. They do not depend on the store.

use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout};

use crate::service::{HttpResponse, Service, StoreKind};

fn assert_rate_limited(response: &HttpResponse) {
    assert!(response.problem().starts_with("429 rate_limited"), "{response:?}");
    assert!(response.head.lines().any(|line| line == "retry-after: 1"), "{response:?}");
}

#[tokio::test]
async fn a_workspace_publishes_a_burst_of_copies_and_then_their_rate() {
    const COPIES_PER_EVENT: usize = 100;
    let service = Service::start(StoreKind::Memory).await;
    for _ in 1..COPIES_PER_EVENT {
        service.endpoint().await;
    }
    let publish = async |workspace: &str| {
        service.post(&format!("/v1/workspaces/{workspace}/events"), r#"{"event_type": "message.sent"}"#).await
    };
    for copies in [10_000, 5_000] {
        for _ in 0..copies / COPIES_PER_EVENT {
            assert_eq!(publish("acme").await.status, 202);
        }
        assert_rate_limited(&publish("acme").await);
        assert_eq!(publish("other").await.status, 202);
        service.pass(Duration::from_secs(1));
    }
}

#[tokio::test]
async fn a_workspace_enables_and_disables_a_burst_and_then_ten_times_per_second() {
    const BURST: usize = 2_000;
    let service = Service::start(StoreKind::Memory).await;
    let workspace = "/v1/workspaces/restless";
    service.put(workspace, r#"{"plan": "advanced"}"#).await;
    let endpoints = format!("{workspace}/endpoints");
    let created = service.post(&endpoints, r#"{"url": "https://r.example/", "events": ["*"]}"#).await;
    let endpoint = format!("{endpoints}/{}", created.body["id"].as_str().unwrap());

    for (waited_s, allowed) in [(0, BURST), (1, 10)] {
        service.pass(Duration::from_secs(waited_s));
        for action in ["disable", "enable"].iter().cycle().take(allowed) {
            assert_eq!(service.post(&format!("{endpoint}/{action}"), "").await.status, 200);
        }
        assert_rate_limited(&service.post(&format!("{endpoint}/disable"), "").await);
    }
    assert_eq!(service.post(&format!("{}/disable", service.endpoint().await), "").await.status, 200);
}

#[tokio::test]
async fn a_connection_ends_if_its_head_takes_thirty_seconds() {
    const LIMIT: Duration = Duration::from_secs(30);
    let service = Service::start(StoreKind::Memory).await;
    let started = Instant::now();
    let mut stream = TcpStream::connect(service.address).await.unwrap();
    stream.write_all(b"GET /openapi.json HTTP/1.1\r\nHost: t\r\n").await.unwrap();
    timeout(2 * LIMIT, stream.read_to_end(&mut Vec::new())).await.expect("the connection ends").unwrap();
    assert!(started.elapsed() >= LIMIT);
}
