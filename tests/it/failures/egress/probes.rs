//! Outages that only probes can tell from the failures of receivers.

use std::net::Ipv4Addr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use hickory_resolver::proto::op::ResponseCode;
use hickory_resolver::proto::rr::RecordType;
use serde_json::json;
use tokio::net::{TcpListener, TcpStream};

use super::customers::{Customers, until_gauge};
use super::server_fixture::{NameServer, Proxy, ProxyState};
use super::{STRICT, first_failure, postponed, publish};
use crate::faults::proxy::{Mode, Proxy as RedisProxy};
use crate::operations::damage::console_page;
use crate::rig::ca::Ca;
use crate::rig::receiver::{Receiver, Response};
use crate::rig::until;
use crate::service::{Endpoint, Service, TIMEOUT};

async fn until_disabled(service: &Service, endpoint: &Endpoint) {
    service.until_endpoint(endpoint, "it is disabled", |shown| shown["status"] == "disabled").await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn while_connections_are_refused_events_wait_across_a_restart_and_who_can_be_reached_is_served() {
    let mut service = Service::start(&STRICT).await;
    let mut customers = Customers::by_address(&service, 1).await;
    customers.warm_up(&service).await;
    customers.receivers[1..].iter_mut().for_each(Receiver::stop);
    customers.publish(&service, 1..10).await;
    customers.receivers[0].wait_for(10, TIMEOUT).await;
    customers.until_told(&service).await;
    assert_eq!(service.get_endpoint(&customers.endpoints[0]).await["health"]["state"], "ok");
    let path = customers.endpoints[5].path();
    let page = console_page(&service.process, path.trim_start_matches("/v1")).await;
    assert!(page.contains("Events are delayed by a problem on the platform"), "{page}");
    let test_event = json!({"event_type": "message.sent"});
    assert_eq!(service.process.api("POST", &format!("{path}/test"), Some(&test_event)).await.0, 503);

    assert_eq!(service.process.term(TIMEOUT).await, 0);
    service.process.restart().await;
    until_gauge(&service.process, r#"cause="refused",reason="connect",stage="connect""#, 1.0).await;
    for receiver in &mut customers.receivers[1..] {
        receiver.restart().await;
    }
    customers.assert_delivered(&service, 10).await;
    until_gauge(&service.process, "", 0.0).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_dead_receivers_of_three_workspaces_are_disabled_and_cause_few_probes() {
    let service = Service::start(&[STRICT[0], ("RECADERO_QUOTA_LIMIT", "9")]).await;
    let mut customers = Customers::by_address(&service, 1).await;
    customers.warm_up(&service).await;
    assert_eq!(customers.receivers[0].connections(), 1, "without a failure, there is no probe");
    customers.receivers[3..].iter_mut().for_each(Receiver::stop);
    let started = Instant::now();
    for endpoint in &customers.endpoints[3..] {
        for id in 1..=5 {
            publish(&service, &endpoint.workspace, &id.to_string()).await;
        }
    }
    for endpoint in &customers.endpoints[3..] {
        until_disabled(&service, endpoint).await;
    }
    assert_eq!(postponed(&service, "connect").await, 0.0);
    for witness in &customers.receivers[..3] {
        assert!(witness.connections() as u64 <= 2 + started.elapsed().as_secs(), "{}", witness.connections());
        assert_eq!(witness.count(), 1, "a probe is no request");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn without_probes_an_outage_is_counted_and_a_later_process_with_them_still_recognises_it() {
    let delays = ("RECADERO_RETRY_DELAYS", "10ms,10ms,10ms,10ms");
    let mut service = Service::start(&[delays, ("RECADERO_EGRESS_CONTROLS", "false")]).await;
    let mut customers = Customers::by_address(&service, 1).await;
    customers.warm_up(&service).await;
    customers.receivers.iter_mut().for_each(Receiver::stop);
    customers.publish(&service, 1..2).await;
    for endpoint in &customers.endpoints {
        service.until_endpoint(endpoint, "the event is dropped", |shown| shown["dropped"]["events"] == 1).await;
    }
    assert_eq!(service.process.term(TIMEOUT).await, 0);
    service.process = service.start_another(&[delays]).await;
    customers.publish(&service, 2..3).await;
    customers.until_told(&service).await;
    assert_eq!(service.failures("w6").await, 5);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn forbidden_addresses_for_names_that_worked_are_our_outage_also_among_many_idle_workspaces() {
    let names = NameServer::start(|_| true).await;
    let variables = [STRICT[0], STRICT[1], ("RECADERO_NAME_SERVERS", &names.address())];
    let mut service = Service::start(&variables).await;
    for number in 0..33 {
        service.set_advanced_plan(&format!("idle{number}")).await;
    }
    let customers = Customers::by_name(&service).await;
    customers.warm_up(&service).await;
    assert_eq!(service.process.term(TIMEOUT).await, 0);
    service.process = service.start_another(&[&variables[..], &[("RECADERO_ALLOW_NETS", "")]].concat()).await;
    publish(&service, "w6", "1").await;
    customers.until_told(&service).await;
    let log = service.process.log();
    let line = log.lines().find(|line| line.contains("egress outage")).expect(&log);
    assert!(line.contains("RECADERO_ALLOW_NETS") && line.contains("w1"), "{line}");
    assert!(customers.receivers.iter().all(|receiver| receiver.connections() == 1), "probes pass the guard");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_process_that_starts_during_an_outage_finds_its_witnesses_in_a_slow_store() {
    let works = Arc::new(AtomicBool::new(true));
    let is_answered = works.clone();
    let names = NameServer::with_codes(0, move |name, _| {
        let is_resolved = is_answered.load(Ordering::SeqCst) || !name.ends_with(".example");
        Some(if is_resolved { ResponseCode::NoError } else { ResponseCode::ServFail })
    })
    .await;
    let variables = [STRICT[0], STRICT[1], ("RECADERO_NAME_SERVERS", &names.address())];
    let mut service = Service::start(&variables).await;
    for number in 0..33 {
        service.set_advanced_plan(&format!("idle{number}")).await;
    }
    let customers = Customers::by_name(&service).await;
    customers.warm_up(&service).await;
    assert_eq!(service.process.term(TIMEOUT).await, 0);

    works.store(false, Ordering::SeqCst);
    let proxy = RedisProxy::to(service.redis.port()).await;
    let url = format!("redis://127.0.0.1:{}", proxy.port());
    service.process = service.start_another(&[&variables[..], &[("RECADERO_REDIS_URL", &url)]].concat()).await;
    proxy.set_mode(Mode::SlowReplies(Duration::from_millis(200)));
    publish(&service, "w6", "1").await;
    customers.until_told(&service).await;
    proxy.set_mode(Mode::Pass);
    assert_eq!(service.failures("w6").await, 0);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn names_in_the_cache_of_a_resolver_do_not_hide_that_it_has_lost_its_upstream() {
    let has_upstream = Arc::new(AtomicBool::new(true));
    let works = has_upstream.clone();
    let names = NameServer::with_codes(0, move |name, kind| {
        let is_cached = name != "h6.example" && matches!(kind, RecordType::A | RecordType::AAAA);
        let is_answered = name != "broken.example" && (is_cached || works.load(Ordering::SeqCst));
        Some(if is_answered { ResponseCode::NoError } else { ResponseCode::ServFail })
    })
    .await;
    let service = Service::start(&[STRICT[0], STRICT[1], ("RECADERO_NAME_SERVERS", &names.address())]).await;
    let customers = Customers::by_name(&service).await;
    customers.warm_up(&service).await;
    let broken = service.connect("broken", "http://broken.example").await;
    publish(&service, "broken", "1").await;
    until_disabled(&service, &broken).await;

    has_upstream.store(false, Ordering::SeqCst);
    customers.publish(&service, 1..3).await;
    customers.until_told(&service).await;
    until_gauge(&service.process, r#"cause="error",reason="name_servers",stage="lookup""#, 1.0).await;
    has_upstream.store(true, Ordering::SeqCst);
    customers.assert_delivered(&service, 3).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_proxy_that_refuses_every_tunnel_from_the_start_is_our_outage_and_the_log_has_its_status() {
    let proxy = Proxy::start(ProxyState::Denying(403, "")).await;
    let service = Service::start(&[STRICT[0], STRICT[1], ("RECADERO_EGRESS_PROXY", &proxy.url())]).await;
    let customers = Customers::by_address(&service, 1).await;
    customers.publish(&service, 0..3).await;
    customers.until_told(&service).await;
    assert!(service.process.log().contains("it answers 403"), "{}", service.process.log());
    assert!(postponed(&service, "proxy").await > 0.0);
    proxy.set(ProxyState::Working);
    customers.assert_delivered(&service, 3).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_407_for_one_destination_is_the_failure_of_its_endpoint() {
    let proxy = Proxy::start(ProxyState::Denying(407, "127.0.1.6")).await;
    let service = Service::start(&[("RECADERO_EGRESS_PROXY", &proxy.url())]).await;
    let customers = Customers::by_address(&service, 1).await;
    publish(&service, "w6", "1").await;
    assert_eq!(first_failure(&service, &customers.endpoints[5]).await, "connect");
    let row = service.attempts(&customers.endpoints[5]).await[0].to_string();
    assert!(row.contains("it answers 407") && row.contains("The platform's proxy refused"), "{row}");
    assert_eq!(postponed(&service, "proxy").await, 0.0);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_certificate_that_fails_for_every_host_is_our_outage() {
    let ca = Ca::new();
    let acceptor = Arc::new(Mutex::new(ca.issue("*.hooks.example").acceptor(&[])));
    let behind_tls = |number, receiver: &Receiver| {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        listener.set_nonblocking(true).unwrap();
        let url = format!("https://h{number}.hooks.example:{}", listener.local_addr().unwrap().port());
        let (listener, acceptor, port) = (TcpListener::from_std(listener).unwrap(), acceptor.clone(), receiver.port());
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let accepting = acceptor.lock().unwrap().accept(stream);
                tokio::spawn(async move {
                    let mut outer = accepting.await?;
                    tokio::io::copy_bidirectional(&mut outer, &mut TcpStream::connect(("127.0.0.1", port)).await?).await
                });
            }
        });
        url
    };
    let names = NameServer::start(|_| true).await;
    let variables =
        [STRICT[0], STRICT[1], ("RECADERO_CA_FILE", &ca.path()), ("RECADERO_NAME_SERVERS", &names.address())];
    let service = Service::start(&variables).await;
    let customers = Customers::start(&service, |_| Ipv4Addr::LOCALHOST, behind_tls).await;
    customers.warm_up(&service).await;
    let inspecting = Ca::new().issue("*.hooks.example").acceptor(&[]);
    let trusted = std::mem::replace(&mut *acceptor.lock().unwrap(), inspecting);
    customers.publish(&service, 1..3).await;
    customers.until_told(&service).await;
    assert!(postponed(&service, "tls").await > 0.0);
    *acceptor.lock().unwrap() = trusted;
    customers.assert_delivered(&service, 3).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn if_one_of_two_proxies_refuses_our_password_all_events_arrive_and_the_operator_is_told() {
    let proxy = Proxy::start(ProxyState::Working).await;
    let service = Service::start(&[STRICT[0], STRICT[1], ("RECADERO_EGRESS_PROXY", &proxy.url())]).await;
    let customers = Customers::by_address(&service, 1).await;
    customers.warm_up(&service).await;
    proxy.set(ProxyState::HalfUnauthorized);
    customers.publish(&service, 1..4).await;
    customers.assert_delivered(&service, 4).await;
    assert!(postponed(&service, "proxy").await > 0.0);
    let log = service.process.log();
    assert!(log.lines().any(|line| line.contains("egress outage") && line.contains("407")), "{log}");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_resolver_that_refuses_unknown_types_is_no_outage_until_it_refuses_what_it_has_not_cached() {
    let has_upstream = Arc::new(AtomicBool::new(true));
    let works = has_upstream.clone();
    let names = NameServer::with_codes(0, move |name, kind| {
        let exists = name.starts_with('h');
        let is_known = works.load(Ordering::SeqCst) || exists && name != "h6.example";
        Some(match kind {
            RecordType::A | RecordType::AAAA if is_known && exists => ResponseCode::NoError,
            RecordType::A | RecordType::AAAA if is_known => ResponseCode::NXDomain,
            _ => ResponseCode::Refused,
        })
    })
    .await;
    let service = Service::start(&[STRICT[0], STRICT[1], ("RECADERO_NAME_SERVERS", &names.address())]).await;
    let customers = Customers::by_name(&service).await;
    customers.warm_up(&service).await;
    let typo = service.connect("typo", "http://typo.example").await;
    publish(&service, "typo", "1").await;
    until_disabled(&service, &typo).await;

    has_upstream.store(false, Ordering::SeqCst);
    customers.publish(&service, 1..3).await;
    customers.until_told(&service).await;
    has_upstream.store(true, Ordering::SeqCst);
    customers.assert_delivered(&service, 3).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_warning_of_a_half_full_backlog_names_our_outage_during_it_and_afterwards() {
    let service = Service::start(&[("RECADERO_BACKLOG_MAX_EVENTS", "10")]).await;
    let mut customers = Customers::by_address(&service, 1).await;
    // The second chat refuses the notice, which is therefore written again after the outage.
    let prompt = Receiver::ok().await;
    let late = Receiver::start(|_| Response::status(503)).await;
    for (channel, chat) in [("slack", &prompt), ("teams", &late)] {
        service.call("PUT", &format!("/v1/workspaces/w6/notices/{channel}"), json!({"url": chat.url()})).await;
    }
    customers.warm_up(&service).await;
    customers.receivers.iter_mut().for_each(Receiver::stop);
    customers.publish(&service, 1..2).await;
    customers.until_told(&service).await;
    customers.publish(&service, 2..7).await;
    let during = prompt.wait_for(1, TIMEOUT).await.remove(0);

    late.wait_for(4, TIMEOUT).await;
    for receiver in &mut customers.receivers {
        receiver.restart().await;
    }
    customers.assert_delivered(&service, 7).await;
    until("the outage ends", TIMEOUT, async || service.process.log().contains("egress outage ended")).await;
    let refused = late.requests().len();
    let afterwards = late.wait_for(refused + 1, TIMEOUT).await.remove(refused);
    for text in [during.text(), afterwards.text()] {
        assert!(text.contains("An outage on our side") && !text.contains("faster"), "{text}");
    }
}
