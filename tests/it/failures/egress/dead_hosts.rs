//! Receivers that are gone do not make an outage of ours.

use std::net::Ipv4Addr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use hickory_resolver::proto::op::ResponseCode;
use serde_json::{Value, json};

use super::customers::{Customers, closing};
use super::server_fixture::NameServer;
use super::{assert_only_delivered, publish};
use crate::faults::installation::metric;
use crate::rig::receiver::Receiver;
use crate::rig::until;
use crate::service::Service;

/// Twelve customers on three hosts work, four trials have lost their names, and one receiver dies.
async fn assert_retried_and_disabled(variables: &[(&str, &str)], delays_s: [u64; 3]) {
    let are_gone = Arc::new(AtomicBool::new(false));
    let gone = are_gone.clone();
    let names = NameServer::with_codes(0, move |name, _| {
        let exists = !name.starts_with("trial") || !gone.load(Ordering::SeqCst);
        Some(if exists { ResponseCode::NoError } else { ResponseCode::NXDomain })
    })
    .await;
    let more = [("RECADERO_QUOTA_LIMIT", "3"), ("RECADERO_NAME_SERVERS", &names.address())];
    let service = Service::start(&[variables, &more].concat()).await;
    let mut working = Customers { receivers: Vec::new(), endpoints: Vec::new() };
    for number in 0..12 {
        let receiver = Receiver::start_at(Ipv4Addr::LOCALHOST, closing).await;
        let url = format!("http://h{}.example:{}", number % 3, receiver.port());
        working.endpoints.push(service.connect(&format!("w{number}"), &url).await);
        working.receivers.push(receiver);
    }
    working.warm_up(&service).await;
    let mut dying = Receiver::start(closing).await;
    let mut others = Vec::new();
    for name in ["dead", "trial1", "trial2", "trial3", "trial4"] {
        let endpoint = service.connect(name, &format!("http://{name}.example:{}", dying.port())).await;
        publish(&service, name, "0").await;
        assert_only_delivered(&service, &endpoint, &["0"]).await;
        others.push(endpoint);
    }
    are_gone.store(true, Ordering::SeqCst);
    dying.stop();

    publish(&service, "dead", "1").await;
    for (round, delay_s) in (0..).zip([0].into_iter().chain(delays_s)) {
        let is_counted = async || service.attempts(&others[0]).await.len() as u32 >= round + 2;
        until("the failure is counted", Duration::from_secs(delay_s + 30), is_counted).await;
        working.publish(&service, 1 + 3 * round..4 + 3 * round).await;
    }
    working.assert_delivered(&service, 13).await;
    assert_eq!(service.get_endpoint(&others[0]).await["status"], "disabled");
    let rows = service.attempts(&others[0]).await;
    let time = |text: &Value| humantime::parse_rfc3339(text.as_str().unwrap()).unwrap();
    for (pair, delay_s) in rows[1..].windows(2).zip(delays_s) {
        let due = time(&pair[0]["next_attempt_at"]);
        assert_eq!(due.duration_since(time(&pair[0]["at"])).unwrap().as_secs(), delay_s, "{rows:?}");
        assert!(time(&pair[1]["at"]) + Duration::from_millis(100) >= due, "{rows:?}");
    }
    assert_eq!(metric(&service.process, "deliveries_postponed_total", "").await, 0.0);
    assert_eq!(metric(&service.process, "egress_outage", "").await, 0.0);

    let typo = service.connect("typo", "http://trial5.example").await;
    let result = service.call_endpoint(&typo, "POST", "/test", json!({"event_type": "message.sent"})).await;
    assert_eq!(result["reason"], "dns", "{result}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn beside_abandoned_endpoints_a_dead_receiver_is_disabled_and_nobody_is_paged() {
    assert_retried_and_disabled(&[("RECADERO_RETRY_DELAYS", "1s,1s,1s")], [1, 1, 1]).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn beside_abandoned_endpoints_a_dead_receiver_is_retried_after_30_60_and_90_seconds() {
    assert_retried_and_disabled(&[], [30, 60, 90]).await;
}
