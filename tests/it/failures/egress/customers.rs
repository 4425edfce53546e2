//! Six workspaces, each with a receiver on a host of its own.

use std::net::Ipv4Addr;
use std::ops::Range;

use super::{assert_only_delivered, publish};
use crate::rig::recadero::Process;
use crate::rig::receiver::{Receiver, Request, Response};
use crate::rig::until;
use crate::service::{Endpoint, Service, TIMEOUT};

pub struct Customers {
    pub receivers: Vec<Receiver>,
    pub endpoints: Vec<Endpoint>,
}

/// Lets each attempt pass all stages.
pub fn closing(_: &Request) -> Response {
    Response::ok().header("connection", "close")
}

impl Customers {
    /// The hosts are 127.0.`network`.1 to 6.
    pub async fn by_address(service: &Service, network: u8) -> Self {
        Self::start(service, |number| Ipv4Addr::new(127, 0, network, number), |_, receiver| receiver.url()).await
    }

    /// The hosts are `h1.example` to `h6.example`, at 127.0.0.1.
    pub async fn by_name(service: &Service) -> Self {
        let url = |number, receiver: &Receiver| format!("http://h{number}.example:{}", receiver.port());
        Self::start(service, |_| Ipv4Addr::LOCALHOST, url).await
    }

    pub async fn start(
        service: &Service,
        host: impl Fn(u8) -> Ipv4Addr,
        url: impl Fn(u8, &Receiver) -> String,
    ) -> Self {
        let mut customers = Self { receivers: Vec::new(), endpoints: Vec::new() };
        for number in 1..=6 {
            let receiver = Receiver::start_at(host(number), closing).await;
            customers.endpoints.push(service.connect(&format!("w{number}"), &url(number, &receiver)).await);
            customers.receivers.push(receiver);
        }
        customers
    }

    pub async fn publish(&self, service: &Service, ids: Range<u32>) {
        for id in ids {
            for endpoint in &self.endpoints {
                publish(service, &endpoint.workspace, &id.to_string()).await;
            }
        }
    }

    /// Delivers the event 0.
    pub async fn warm_up(&self, service: &Service) {
        self.publish(service, 0..1).await;
        self.assert_delivered(service, 1).await;
    }

    /// Each receiver gets its first `count` events in order, each at its first attempt, and no other request.
    pub async fn assert_delivered(&self, service: &Service, count: u32) {
        let ids: Vec<_> = (0..count).map(|id| id.to_string()).collect();
        let ids: Vec<_> = ids.iter().map(String::as_str).collect();
        for (endpoint, receiver) in self.endpoints.iter().zip(&self.receivers) {
            assert_only_delivered(service, endpoint, &ids).await;
            let requests = receiver.requests();
            assert_eq!(Vec::from_iter(requests.iter().map(|it| it.header("webhook-id").unwrap())), ids);
        }
    }

    /// Waits until the last customer is told that the delay is the platform's.
    pub async fn until_told(&self, service: &Service) {
        let is_told = |shown: &serde_json::Value| {
            assert_eq!(shown["status"], "enabled");
            shown["health"]["state"] == "postponed"
        };
        service.until_endpoint(&self.endpoints[5], "its health shows the outage", is_told).await;
    }
}

/// Waits until the gauge of outages has this value for these labels.
pub async fn until_gauge(process: &Process, labels: &str, value: f64) {
    let gauge = async || crate::faults::installation::metric(process, "egress_outage", labels).await;
    until(&format!("the gauge with {labels} is {value}"), TIMEOUT, async || gauge().await.min(1.0) == value).await;
}
