//! Outages and the pace of endpoints with many lanes, on real servers.
//!
//! `RECADERO_FAULTS=full tests/run endpoint_health` runs the long forms of these tests.

mod on_virtual_time;

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::faults::figures::{format_duration, report};
use crate::faults::sized;
use crate::rig::receiver::{Receiver, Request, Response};
use crate::service::{Endpoint, Service, TIMEOUT};

const CONTACTS: usize = 500;

impl Service {
    /// Creates an endpoint with 64 lanes. `more` has additional fields.
    async fn connect_lanes(&self, workspace: &str, url: &str, more: Value) -> Endpoint {
        let mut body = json!({"url": url, "events": ["*"], "lanes": 64});
        body.as_object_mut().unwrap().extend(more.as_object().cloned().unwrap_or_default());
        self.connect_with(workspace, body).await
    }

    /// Publishes the events `0`, `1`, … of a workspace. The contacts take turns.
    async fn publish_for_contacts(&self, workspace: &str, events: usize) {
        let bodies = (0..events).map(|number| {
            let contact = number % CONTACTS;
            (number.to_string(), format!(r#"{{"contact":{{"id":{contact}}}}}"#))
        });
        let events: Vec<_> = bodies.collect();
        let events = events.iter().map(|(id, body)| ("message.sent", workspace, id.as_str(), body.as_bytes()));
        self.publisher.events(events).await;
    }
}

/// Checks that all events of [`Service::publish_for_contacts`] have arrived, those of each contact in order. An event may
/// have arrived several times.
fn assert_complete_and_in_order(receiver: &Receiver, path: &str, events: usize) {
    let mut arrived: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
    for request in receiver.requests_at(path) {
        let number: usize = request.header("webhook-id").unwrap().parse().unwrap();
        let of_contact = arrived.entry(number % CONTACTS).or_default();
        if of_contact.last() != Some(&number) {
            of_contact.push(number);
        }
    }
    let published = (0..CONTACTS).map(|contact| (contact, (contact..events).step_by(CONTACTS).collect::<Vec<_>>()));
    assert_eq!(arrived, published.filter(|(_, events)| !events.is_empty()).collect());
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_receiver_that_restarts_costs_one_failure_and_all_events_arrive_soon_after_the_retry() {
    const EVENTS: usize = 1_000;
    let (delays, limit) = sized(("4s,8s,12s", 20), ("30s,60s,90s", 40));
    let service = Service::start(&[("RECADERO_RETRY_DELAYS", delays)]).await;
    let mut receiver = Receiver::start(|_| Response::ok().after(Duration::from_millis(100))).await;
    let endpoint = service.connect_lanes("acme", &format!("{}/", receiver.url()), Value::Null).await;
    service.publish_for_contacts("acme", EVENTS).await;
    receiver.wait_for(64, TIMEOUT).await;
    let (stopped, before) = (Instant::now(), receiver.count());
    receiver.stop();
    tokio::time::sleep(Duration::from_secs(2)).await;
    receiver.restart().await;

    service.until_idle(&endpoint).await;
    let elapsed = stopped.elapsed();
    let (failures, shown) = (service.failures("acme").await, service.get_endpoint(&endpoint).await);
    report(&[
        ("events that waited", (EVENTS - before.min(EVENTS)).into()),
        ("failures that count", failures.into()),
        ("all delivered after", format_duration(elapsed)),
    ]);
    assert!(before < EVENTS, "no event waited during the outage");
    assert_eq!((&shown["status"], failures), (&json!("enabled"), 1));
    assert!(elapsed < Duration::from_secs(limit), "{elapsed:?}");
    assert_complete_and_in_order(&receiver, "/", EVENTS);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn retry_after_delays_all_lanes_of_an_endpoint() {
    let service = Service::start(&[("RECADERO_RETRY_DELAYS", "50ms")]).await;
    let receiver = Receiver::start(|request| match request.number {
        0 => Response::status(429).header("Retry-After", "2"),
        _ => Response::ok(),
    })
    .await;
    let endpoint = service.connect_lanes("acme", &format!("{}/", receiver.url()), Value::Null).await;
    service.publish_for_contacts("acme", 1).await;
    service.until_endpoint(&endpoint, "the attempt is recorded", |shown| shown["last_attempt"].is_object()).await;
    service.publish_for_contacts("acme", 50).await;
    service.until_idle(&endpoint).await;
    let requests = receiver.requests();
    assert!(requests[1].at - requests[0].at >= Duration::from_secs(2), "{:?}", requests[1].at - requests[0].at);
    assert_eq!(requests.len(), 51);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_receiver_that_allows_ten_requests_per_second_gets_all_events_and_stays_enabled() {
    let (events, delays, quota) = sized((120, "1s,2s,3s", "6"), (1_000, "30s,60s,90s", "30"));
    let service = Service::start(&[("RECADERO_RETRY_DELAYS", delays), ("RECADERO_QUOTA_LIMIT", quota)]).await;
    let started = Instant::now();
    let by_second = Mutex::new(BTreeMap::<u64, u32>::new());
    let receiver = Receiver::start(move |_| {
        let mut by_second = by_second.lock().unwrap();
        let requests = by_second.entry(started.elapsed().as_secs()).or_default();
        *requests += 1;
        if *requests > 10 { Response::status(429) } else { Response::ok() }
    })
    .await;
    let endpoint = service.connect("acme", &format!("{}/", receiver.url())).await;
    service.publish_for_contacts("acme", events).await;
    let mut was_paced = false;
    loop {
        let shown = service.get_endpoint(&endpoint).await;
        assert!(shown["status"] == "enabled" && started.elapsed() < Duration::from_secs(600), "{shown}");
        was_paced |= shown["health"]["state"] == "paced";
        if shown["backlog"]["events"] == 0 && receiver.count() >= events {
            break;
        }
        tokio::time::sleep(Duration::from_millis(250)).await;
    }
    let failures = service.failures("acme").await;
    report(&[("failures that count", failures.into()), ("all delivered after", format_duration(started.elapsed()))]);
    assert!(was_paced);
    assert!(failures == 0 && receiver.count() > events, "there are 429s, and none of them counts");
    assert_complete_and_in_order(&receiver, "/", events);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn while_one_event_waits_for_its_retry_the_other_lanes_deliver() {
    // Each contact has one event. The retry is never due, so all that arrive have passed the failed one.
    let service = Service::start(&[("RECADERO_RETRY_DELAYS", "1h"), ("RECADERO_TIMEOUT", "2s")]).await;
    for (workspace, failure) in [("hangs", Response::hang()), ("unavailable", Response::status(503))] {
        let is_bad = |request: &Request| request.header("webhook-id") == Some("0");
        let receiver = Receiver::start(move |it| if is_bad(it) { failure.clone() } else { Response::ok() }).await;
        let endpoint = service.connect_lanes(workspace, &receiver.url(), Value::Null).await;
        service.publish_for_contacts(workspace, 1).await;
        service.until_endpoint(&endpoint, "the attempt is recorded", |shown| shown["last_attempt"].is_object()).await;
        service.publish_for_contacts(workspace, CONTACTS).await;
        receiver.wait_for(CONTACTS * 97 / 100, TIMEOUT).await;
        let shown = service.get_endpoint(&endpoint).await;
        assert_eq!((&shown["health"]["state"], service.failures(workspace).await), (&json!("retrying"), 1));
    }
}

/// The number of arrivals in the second that begins with each arrival, except in the last second.
fn windows(arrivals: &[Instant]) -> Vec<usize> {
    let second = Duration::from_secs(1);
    let last = *arrivals.last().expect("something has arrived");
    let begins = arrivals.iter().take_while(|at| **at + second <= last);
    begins.map(|begin| arrivals.iter().filter(|at| (*begin..*begin + second).contains(*at)).count()).collect()
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn three_processes_keep_the_rate_of_an_endpoint_without_delaying_others() {
    const EVENTS: usize = 5_000;
    const RATE: u32 = 10;
    // There are fewer permits than lanes that wait for their turn.
    let permits = [("RECADERO_MAX_INFLIGHT", "8")];
    let service = Service::start(&permits).await;
    let _processes = tokio::join!(service.start_another(&permits), service.start_another(&permits));
    let receiver = Receiver::ok().await;
    let url = |path: &str| format!("{}{path}", receiver.url());
    let slow = service.connect_lanes("slow", &url("/slow"), json!({"rate": {"events": RATE}})).await;
    let other = service.connect("other", &url("/other")).await;
    service.publish_for_contacts("slow", EVENTS).await;

    let published = Instant::now();
    service.publish_for_contacts("other", 200).await;
    service.until_idle(&other).await;
    let others = published.elapsed();
    let (measured, begin) = (Duration::from_secs(sized(8, 60)), receiver.requests_at("/slow").len());
    tokio::time::sleep(measured).await;
    let arrivals: Vec<_> = receiver.requests_at("/slow")[begin..].iter().map(|request| request.at).collect();
    let windows = windows(&arrivals);

    let (changed, before) = (Instant::now(), receiver.requests_at("/slow").len());
    service.call_endpoint(&slow, "PATCH", "", json!({"rate": null})).await;
    receiver
        .wait_until("the rate no longer applies", TIMEOUT, |requests| {
            requests.len() > 200 + before + 10 * RATE as usize
        })
        .await;
    let change = changed.elapsed();
    service.until_idle(&slow).await;
    report(&[
        ("events in any second, at least", windows.iter().min().copied().into()),
        ("at most", windows.iter().max().copied().into()),
        ("events of others delivered after", format_duration(others)),
        ("a change of the rate applies after", format_duration(change)),
    ]);
    // The store grants exact times, which a busy machine may use late. See `on_virtual_time`.
    let expected = measured.as_secs() as usize * RATE as usize;
    assert!((expected * 8 / 10..=expected * 11 / 10).contains(&arrivals.len()), "{} of {expected}", arrivals.len());
    assert_eq!(service.failures("slow").await, 0, "waiting is not a failure");
    assert_complete_and_in_order(&receiver, "/slow", EVENTS);
}
