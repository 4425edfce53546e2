//! The platform's share of the delay of first attempts counts Recadero's own outages, and not those of a receiver.

use std::time::Duration;

use lapin::types::AMQPValue;
use recadero_core::process::clock::Clock;
use serde_json::{Value, json};

use super::Installation;
use crate::rig::publish::headers;
use crate::rig::recadero::Process;
use crate::rig::receiver::{Receiver, Response};
use crate::rig::{TIMEOUT, until};
use crate::service::{Endpoint, Service, metric};

const EVENTS: usize = 50;

/// Longer than the two seconds after which an event is late.
const OUTAGE: Duration = Duration::from_secs(4);

/// A process for the API, one that routes, and one that delivers.
struct Roles {
    service: Service,
    router: Process,
    deliverer: Process,
    receiver: Receiver,
    endpoint: Endpoint,
}

impl Roles {
    async fn start() -> Self {
        let service = Service::start(&[("RECADERO_ROLES", "api")]).await;
        let router = service.start_another(&[("RECADERO_ROLES", "router")]).await;
        let deliverer = start_deliverer(&service).await;
        let receiver = Receiver::ok().await;
        let endpoint = service.connect("acme", &receiver.url()).await;
        Self { service, router, deliverer, receiver, endpoint }
    }

    async fn publish(&self, numbers: std::ops::Range<usize>) {
        for number in numbers {
            let at = ("timestamp_in_ms", AMQPValue::LongLongInt(Clock::system().unix_ms().cast_signed()));
            let properties = headers(&[("workspace_id", AMQPValue::LongString("acme".into())), at]);
            let properties = properties.with_message_id(format!("e{number}").into());
            self.service.publisher.message("recadero.events", "message.sent", properties, b"{}").await;
        }
    }

    async fn publish_and_wait(&self) {
        self.publish(0..EVENTS).await;
        tokio::time::sleep(OUTAGE).await;
    }
}

async fn start_deliverer(service: &Service) -> Process {
    service.start_another(&[("RECADERO_ROLES", "deliverer"), ("RECADERO_RETRY_DELAYS", "3s,1s")]).await
}

/// Waits for so many first attempts. Returns how many were late in total, and by the platform's share.
async fn late(deliverers: &[&Process], events: usize) -> [usize; 2] {
    let sum = async |series: String| {
        let mut sum = 0;
        for deliverer in deliverers {
            sum += metric(deliverer, &format!("recadero_first_attempt_delay_seconds_{series}")).await as usize;
        }
        sum
    };
    until("all are attempted", TIMEOUT, async || sum(r#"count{share="platform"}"#.to_owned()).await == events).await;
    let on_time = async |share| sum(format!(r#"bucket{{share="{share}",le="2"}}"#)).await;
    [events - on_time("total").await, events - on_time("platform").await]
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_outage_of_the_routers_counts_every_late_event_and_no_other() {
    let mut it = Roles::start().await;
    it.router.term(TIMEOUT).await;
    it.publish_and_wait().await;
    it.router.restart().await;
    assert_eq!(late(&[&it.deliverer], EVENTS).await, [EVENTS; 2]);
    it.publish(EVENTS..EVENTS + 1).await;
    assert_eq!(late(&[&it.deliverer], EVENTS + 1).await, [EVENTS; 2]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_outage_of_the_deliverers_counts_every_late_event_and_their_gauges_are_absent() {
    let mut it = Roles::start().await;
    it.deliverer.term(TIMEOUT).await;
    it.receiver.respond_with(|_| Response::ok().after(Duration::from_millis(100)));
    it.publish_and_wait().await;
    for process in [&it.service.process, &it.router] {
        let metrics = process.metrics().await;
        assert!(!metrics.contains("recadero_backlog_events") && !metrics.contains("recadero_store_memory_bytes"));
    }
    it.deliverer.restart().await;
    assert_eq!(late(&[&it.deliverer], EVENTS).await, [EVENTS; 2]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_pause_still_counts_when_another_deliverer_continues_the_lane() {
    let mut it = Roles::start().await;
    it.receiver.respond_with(|_| Response::ok().after(Duration::from_millis(100)));
    it.service.call("PUT", "/v1/pause", json!({})).await;
    tokio::time::sleep(Duration::from_secs(2)).await;
    it.publish_and_wait().await;
    it.service.call("DELETE", "/v1/pause", json!({})).await;
    it.receiver.wait_for(1, TIMEOUT).await;
    it.deliverer.term(TIMEOUT).await;
    let rest = EVENTS - it.receiver.count();
    assert!(rest > 0);
    let next = start_deliverer(&it.service).await;
    assert_eq!(late(&[&next], rest).await, [rest; 2]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_outage_of_redis_counts_every_late_event() {
    let mut it = Roles::start().await;
    it.publish(EVENTS..EVENTS + 1).await;
    assert_eq!(late(&[&it.deliverer], 1).await, [0; 2]);
    it.service.redis.pause();
    it.publish_and_wait().await;
    it.service.redis.resume();
    assert_eq!(late(&[&it.deliverer], EVENTS + 1).await, [EVENTS; 2]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_receivers_own_outage_counts_no_event_and_neither_does_the_time_in_which_it_is_disabled() {
    let it = Roles::start().await;
    it.receiver.respond_with(|request| if request.number == 0 { Response::status(503) } else { Response::ok() });
    it.publish(0..EVENTS).await;
    assert_eq!(late(&[&it.deliverer], EVENTS).await, [EVENTS - 1, 0]);

    it.service.call_endpoint(&it.endpoint, "POST", "/disable", json!({})).await;
    it.publish(EVENTS..2 * EVENTS).await;
    tokio::time::sleep(OUTAGE).await;
    it.service.call_endpoint(&it.endpoint, "POST", "/enable", json!({})).await;
    assert_eq!(late(&[&it.deliverer], 2 * EVENTS).await, [2 * EVENTS - 1, 0]);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_pause_counts_for_the_events_that_wait_in_the_archive() {
    let it = Installation::start(&[("RECADERO_BACKLOG_MAX_EVENTS", "20")]).await;
    let receiver = Receiver::ok().await;
    let endpoints = it.connect(0..1, &receiver).await;
    it.run("deliveries pause").await;
    tokio::time::sleep(Duration::from_secs(2)).await;
    let events: Vec<_> = (0..2 * EVENTS).map(|number| ("message.sent", format!("e{number}"))).collect();
    it.publish(&endpoints, &events).await;
    let is_stored = |backlog: &Value| backlog["events"] == events.len() && backlog["archived"].as_u64() > Some(0);
    it.service.until_endpoint(&endpoints[0], "the backlog spills", |shown| is_stored(&shown["backlog"])).await;
    tokio::time::sleep(OUTAGE).await;
    it.run("deliveries resume").await;
    assert_eq!(late(&[&it.service.process, &it.second], events.len()).await, [events.len(); 2]);
}
