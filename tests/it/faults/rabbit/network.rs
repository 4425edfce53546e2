//! Faults of the network between Recadero and RabbitMQ: reset connections, dropped data, and low bandwidth.

use std::time::Duration;

use super::{proxied, receiver};
use crate::faults::installation::{Installation, QUEUE, create_endpoints, metric, queue_depth, until_idle};
use crate::faults::proxy::{Mode, Proxy};
use crate::faults::upstream::{Traffic, TrafficPlan};
use crate::faults::{TIMEOUT, ms, sized};
use crate::rig::publish::{EXCHANGE, Publisher, event};
use crate::rig::rabbit::Rabbit;
use crate::rig::recadero::Process;
use crate::rig::receiver::Receiver;
use crate::rig::redis::{Options, Redis};
use crate::rig::until;

const LANES: [u16; 8] = [1, 1, 1, 1, 1, 1, 1, 4];

/// The number and size of messages that are not JSON.
const INVALID_EVENTS: usize = 20;
const INVALID_EVENT_BYTES: usize = 10_000;

/// A service with endpoints that connects to RabbitMQ through a proxy.
struct ProxiedService {
    proxy: Proxy,
    process: Process,
    receiver: Receiver,
    rabbit: Rabbit,
    _redis: Redis,
}

impl ProxiedService {
    async fn start() -> Self {
        let (receiver, rabbit) = (receiver().await, Rabbit::shared().await);
        let redis = Redis::start(Options::default()).await;
        let (proxy, url) = proxied(&rabbit).await;
        let process = Installation::new(&redis.url(), &url).serve().await;
        create_endpoints(&process, &receiver, &LANES).await;
        Self { proxy, process, receiver, rabbit, _redis: redis }
    }

    /// Waits until all events have arrived, and checks that they are in order and not repeated.
    async fn finish(&self, traffic: Traffic) {
        let ledger = traffic.finish().await;
        ledger.wait_for_arrival(&self.receiver, TIMEOUT).await;
        until_idle(&self.process, LANES.len()).await;
        let findings = ledger.verify(&self.receiver, &LANES);
        findings.report(&[("cuts", self.proxy.cuts().into())]);
        assert_eq!(findings.repeats, 0, "{findings}");
        until("all messages are acknowledged", TIMEOUT, async || queue_depth(&self.rabbit, QUEUE).await == 0).await;
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn connections_that_are_reset_lose_and_repeat_nothing() {
    let service = ProxiedService::start().await;
    let traffic = Traffic::start(service.rabbit.url(), TrafficPlan::new(LANES.len(), sized(1_500, 20_000)));
    service.receiver.wait_for(50, TIMEOUT).await;
    for _ in 0..sized(12, 200) {
        // Events that are appended now are not acknowledged.
        service.proxy.set_mode(Mode::DropRequests);
        tokio::time::sleep(ms(50)).await;
        service.proxy.reset();
        service.proxy.set_mode(Mode::Pass);
        tokio::time::sleep(ms(120)).await;
    }
    service.finish(traffic).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_network_that_drops_all_traffic_is_detected_and_loses_and_repeats_nothing() {
    let service = ProxiedService::start().await;
    let plan = TrafficPlan { pause: ms(40), ..TrafficPlan::new(LANES.len(), sized(2_500, 20_000)) };
    let traffic = Traffic::start(service.rabbit.url(), plan);
    for _ in 0..sized(1, 5) {
        service.receiver.wait_for(service.receiver.count() + 100, TIMEOUT).await;
        // First, only acknowledgements are dropped.
        service.proxy.set_mode(Mode::DropRequests);
        tokio::time::sleep(ms(300)).await;
        service.proxy.set_mode(Mode::BlackHole);
        let disconnected = async || metric(&service.process, "broker_connected", "").await == 0.0;
        until("two heartbeats are missed", TIMEOUT, disconnected).await;
        // Connections that are opened now get no data either.
        tokio::time::sleep(Duration::from_secs(1)).await;
        service.proxy.set_mode(Mode::Pass);
        service.proxy.cut();
    }
    service.finish(traffic).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_very_slow_network_loses_and_repeats_nothing() {
    let service = ProxiedService::start().await;
    service.proxy.set_mode(Mode::Throttle(300));
    let traffic = Traffic::start(service.rabbit.url(), TrafficPlan::new(LANES.len(), sized(400, 4_000)));
    // Recadero moves these to the queue of rejected messages, over the same slow connection.
    let publisher = Publisher::connect(service.rabbit.url()).await;
    for number in 0..INVALID_EVENTS {
        let properties = event("w0", &format!("invalid-{number}"));
        publisher.message(EXCHANGE, "message.received", properties, &[b'x'; INVALID_EVENT_BYTES]).await;
    }
    service.finish(traffic).await;
    let rejected = async || queue_depth(&service.rabbit, "recadero.rejected").await as usize >= INVALID_EVENTS;
    until("the invalid messages are rejected", TIMEOUT, rejected).await;
    assert_eq!(
        queue_depth(&service.rabbit, "recadero.rejected").await as usize,
        INVALID_EVENTS,
        "each invalid message is rejected once"
    );
    assert_eq!(metric(&service.process, "broker_connected", "").await, 1.0, "a slow connection stays connected");
}
