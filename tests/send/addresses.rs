//! Hosts with several addresses, some of which do not respond.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use recadero_core::attempts::attempt::{FailureReason, FinishedAttempt};
use recadero_core::settings::success::SuccessRule;
use recadero_core::webhook::Request;
use recadero_core::webhook::Sender;
use recadero_sender::EgressProxy;
use tokio::io::AsyncReadExt as _;
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::time::timeout;

use super::receiver_fixture::{Receiver, answering, write};
use super::{FixedLookup, SHORT_TIMEOUT, Setup, assert_failed, post, request_for, status};

const OK: &str = "HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n";

/// An address that drops packets: the listener's accept queue is full, so the kernel ignores further connections.
struct Silent {
    _listener: TcpListener,
    _queue: Vec<TcpStream>,
}

impl Silent {
    async fn start(host: &str, port: u16) -> Self {
        let address = SocketAddr::new(host.parse().unwrap(), port);
        let socket = TcpSocket::new_v4().unwrap();
        socket.set_reuseaddr(true).unwrap();
        socket.bind(address).unwrap();
        let listener = socket.listen(0).unwrap();
        let mut queue = Vec::new();
        while let Ok(connected) = timeout(Duration::from_millis(300), TcpStream::connect(address)).await {
            queue.push(connected.unwrap());
            assert!(queue.len() < 10, "the accept queue does not fill up");
        }
        Self { _listener: listener, _queue: queue }
    }
}

/// Resolves every name to these addresses. Allows loopback addresses except 127.0.0.9.
fn setup(addresses: &[&str]) -> Setup {
    let lookup = FixedLookup(addresses.iter().map(|text| text.parse().unwrap()).collect());
    let allowed = vec!["127.0.0.0/29", "::1/128"];
    let mut setup = Setup { allowed, ..Setup::with_lookup(lookup) };
    setup.options.timeout = SHORT_TIMEOUT;
    setup
}

fn assert_delivered(attempted: &FinishedAttempt, note: &str) {
    assert_eq!((status(attempted), attempted.detail().as_str()), (Some(200), note));
}

#[tokio::test]
async fn an_address_that_does_not_respond_does_not_fail_the_attempt() {
    let receiver = Receiver::start(answering(OK)).await;
    let port = receiver.address.port();
    let _silent = (Silent::start("127.0.0.2", port).await, Silent::start("127.0.0.3", port).await);
    let sender = setup(&["127.0.0.2", "127.0.0.3", "127.0.0.1"]).sender();
    let url = format!("http://a.example:{port}");
    let note =
        "connected to internal address 3; also tried internal address 1 (no answer), internal address 2 (no answer)";
    assert_delivered(&post(&sender, &url).await, note);
    assert_delivered(&post(&sender, &url).await, "");
    assert_eq!(receiver.connections(), 1, "the second event was sent over the same connection");
}

#[tokio::test]
async fn an_address_that_refuses_does_not_fail_the_attempt() {
    let receiver = Receiver::start(answering(OK)).await;
    let url = format!("http://a.example:{}", receiver.address.port());
    let note = "connected to internal address 3; also tried internal address 1 (connection refused), \
        internal address 2 (connection refused)";
    assert_delivered(&setup(&["127.0.0.2", "::1", "127.0.0.1"]).post(&url).await, note);
}

#[tokio::test]
async fn a_forbidden_address_among_others_is_not_dialled() {
    let receiver = Receiver::start(answering(OK)).await;
    let port = receiver.address.port();
    let forbidden = Receiver::start_at("127.0.0.9", port, answering(OK)).await;
    let _silent = Silent::start("127.0.0.2", port).await;
    let attempted = setup(&["127.0.0.9", "127.0.0.2", "127.0.0.1"]).post(&format!("http://a.example:{port}")).await;
    assert_delivered(&attempted, "connected to internal address 2; also tried internal address 1 (no answer)");
    assert_eq!(forbidden.connections(), 0);
}

#[tokio::test]
async fn when_all_addresses_fail_the_detail_names_each() {
    let unused = std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
    let url = format!("http://a.example:{unused}");
    let attempted = setup(&["127.0.0.1", "127.0.0.2"]).post(&url).await;
    assert_failed(&attempted, FailureReason::Connect, "refused");
    let note = "; tried internal address 1 (connection refused), internal address 2 (connection refused)";
    assert!(attempted.detail().ends_with(note), "{}", attempted.detail());

    let _silent = (Silent::start("127.0.0.1", unused).await, Silent::start("127.0.0.2", unused).await);
    let attempted = setup(&["127.0.0.1", "127.0.0.2"]).post(&url).await;
    assert_failed(&attempted, FailureReason::Timeout, "timed out after 2s while connecting");
    let note = "; tried internal address 1 (no answer), internal address 2 (no answer)";
    assert!(attempted.detail().ends_with(note), "{}", attempted.detail());
}

#[tokio::test]
async fn through_the_egress_proxy_the_next_address_is_tried_when_one_does_not_respond() {
    let receiver = Receiver::start(answering(OK)).await;
    let port = receiver.address.port();
    let _silent = Silent::start("127.0.0.2", port).await;
    let proxy = Receiver::start_proxy().await;
    let mut setup = setup(&["127.0.0.2", "127.0.0.1"]);
    setup.options.egress_proxy = Some(EgressProxy::parse(&format!("http://{}", proxy.address)).unwrap());
    let attempted = setup.post(&format!("http://a.example:{port}")).await;
    assert_delivered(&attempted, "connected to internal address 2; also tried internal address 1 (no answer)");
    let targets: Vec<_> = proxy.requests().iter().map(|text| text.split(' ').nth(1).unwrap().to_owned()).collect();
    assert_eq!(targets, [format!("127.0.0.2:{port}"), format!("127.0.0.1:{port}")]);
}

#[tokio::test]
async fn an_egress_proxy_that_drops_packets_postpones_the_attempt_whatever_its_time_limit() {
    let receiver = Receiver::start(answering(OK)).await;
    let port = receiver.address.port();
    let _silent = Silent::start("127.0.0.2", port).await;
    for limit in [Duration::from_millis(200), super::LONG_TIMEOUT] {
        let mut setup = Setup::with_timeout(limit);
        setup.options.egress_proxy = Some(EgressProxy::parse(&format!("http://127.0.0.2:{port}")).unwrap());
        assert_eq!(setup.postponed(&receiver.url()).await, super::Shortage::Proxy);
    }
}

#[tokio::test]
async fn a_proxy_gets_at_most_three_connections_and_all_are_closed_after_the_attempt() {
    let proxy = Receiver::start(|log, mut stream| async move {
        log.request(&mut stream).await;
        let _ = stream.read(&mut [0]).await;
    })
    .await;
    let mut setup = setup(&["127.0.0.1", "127.0.0.2", "127.0.0.3", "127.0.0.4", "127.0.0.5"]);
    setup.options.egress_proxy = Some(EgressProxy::parse(&format!("http://{}", proxy.address)).unwrap());
    assert_failed(&setup.post("http://a.example").await, FailureReason::Timeout, "timed out after 2s while connecting");
    timeout(super::ENDS_WITHIN, proxy.all_ended(3)).await.expect("the tunnels are closed");
    assert_eq!(proxy.connections(), 3);
}

/// An attempt that is waiting for a new connection takes an existing one that becomes free first. The new connection is
/// still established, for later attempts.
#[tokio::test]
async fn a_connection_that_is_no_longer_needed_and_hangs_is_closed() {
    let receiver = Receiver::start(|log, mut stream| async move {
        while !log.request(&mut stream).await.is_empty() {
            // By then, the second attempt has started to connect.
            tokio::time::sleep(Duration::from_millis(500)).await;
            write(&mut stream, OK).await;
        }
    })
    .await;
    let opened = Arc::new(AtomicUsize::new(0));
    let proxy = Receiver::start(move |log, mut stream| {
        let is_first = opened.fetch_add(1, Ordering::SeqCst) == 0;
        async move {
            let request = log.request(&mut stream).await;
            if is_first {
                let mut onward = TcpStream::connect(request.split(' ').nth(1).unwrap()).await.unwrap();
                write(&mut stream, "HTTP/1.1 200 Connection established\r\n\r\n").await;
                let _ = tokio::io::copy_bidirectional(&mut stream, &mut onward).await;
            } else {
                let _ = stream.read(&mut [0]).await;
                log.add(1);
            }
        }
    })
    .await;
    let mut setup = setup(&["127.0.0.1"]);
    setup.options.egress_proxy = Some(EgressProxy::parse(&format!("http://{}", proxy.address)).unwrap());
    let (sender, url) = (setup.sender(), format!("http://a.example:{}", receiver.address.port()));
    let second = async {
        while receiver.requests().is_empty() {
            tokio::task::yield_now().await;
        }
        post(&sender, &url).await
    };
    let (first, second) = tokio::join!(post(&sender, &url), second);
    assert_eq!((status(&first), status(&second)), (Some(200), Some(200)));
    let closed = async {
        while proxy.counted() == 0 {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    timeout(super::ENDS_WITHIN, closed).await.expect("the second connection is closed");
    assert_eq!(proxy.connections(), 2);
}

#[tokio::test]
async fn a_retry_prefers_another_address_and_later_requests_stay_there() {
    let working = Receiver::start(answering(OK)).await;
    let port = working.address.port();
    let _broken =
        Receiver::start_at("127.0.0.2", port, answering("HTTP/1.1 502 Bad\r\ncontent-length: 0\r\n\r\n")).await;
    let sender = setup(&["127.0.0.2", "127.0.0.1"]).sender();
    for expected in [502, 200, 200, 200] {
        assert_eq!(status(&post(&sender, &format!("http://a.example:{port}")).await), Some(expected));
    }
}

#[tokio::test]
async fn if_the_other_address_fails_in_any_way_the_next_request_returns() {
    let proxy = Receiver::start_proxy().await;
    let forbidden = "HTTP/1.1 403 Forbidden\r\ncontent-length: 0\r\n\r\n";
    for (other, statuses, is_proxied) in [
        (forbidden, [200, 502, 403, 200, 200], false),
        (forbidden, [200, 502, 403, 200, 200], true),
        (forbidden, [502, 403, 200, 200, 200], false),
        ("HTTP/1.1 204 No Content\r\n\r\n", [200, 502, 204, 200, 200], false),
        ("HTTP/1.1 500 Error\r\ncontent-length: 0\r\n\r\n", [200, 502, 500, 200, 200], false),
    ] {
        let count = Arc::new(AtomicUsize::new(0));
        let working = Receiver::start(move |log, mut stream| {
            let count = count.clone();
            async move {
                while !log.request(&mut stream).await.is_empty() {
                    let fails = statuses[count.fetch_add(1, Ordering::SeqCst)] == 502;
                    write(&mut stream, &OK.replace("200", if fails { "502" } else { "200" })).await;
                }
            }
        })
        .await;
        let port = working.address.port();
        let addresses = ["127.0.0.1", "127.0.0.2", "127.0.0.3", "127.0.0.4", "127.0.0.5"];
        let mut others = Vec::new();
        for address in &addresses[1..] {
            others.push(Receiver::start_at(address, port, answering(other)).await);
        }
        let mut setup = setup(&addresses);
        if is_proxied {
            setup.options.egress_proxy = Some(EgressProxy::parse(&format!("http://{}", proxy.address)).unwrap());
        }
        let sender = setup.sender();
        for expected in statuses {
            assert_eq!(
                status(&post(&sender, &format!("http://a.example:{port}")).await),
                Some(expected),
                "{statuses:?}"
            );
        }
    }
}

#[tokio::test]
async fn an_alternative_with_another_2xx_is_kept_unless_the_event_is_retried() {
    let accepting = Receiver::start(answering("HTTP/1.1 202 Accepted\r\ncontent-length: 0\r\n\r\n")).await;
    let port = accepting.address.port();
    let _broken =
        Receiver::start_at("127.0.0.2", port, answering("HTTP/1.1 502 Bad\r\ncontent-length: 0\r\n\r\n")).await;
    for (success, statuses) in [(SuccessRule::Any2xx, [502, 202, 202]), (SuccessRule::Exactly200, [502, 202, 502])] {
        let sender = setup(&["127.0.0.2", "127.0.0.1"]).sender();
        for expected in statuses {
            let request = request_for("w", &format!("http://a.example:{port}"));
            assert_eq!(
                status(&sender.send(Request { success, ..request }).await.unwrap()),
                Some(expected),
                "{success:?}"
            );
        }
    }
}

#[tokio::test]
async fn the_connections_of_a_neighbour_lead_a_url_back_to_a_forbidding_address_only_once() {
    let working = Receiver::start(answering(OK)).await;
    let port = working.address.port();
    let _forbidding = Receiver::start_at("127.0.0.2", port, |log, mut stream| async move {
        loop {
            match log.request(&mut stream).await {
                request if request.is_empty() => break,
                request if request.contains("/neighbour") => write(&mut stream, OK).await,
                _ => write(&mut stream, &OK.replace("200", "403")).await,
            }
        }
    })
    .await;
    let sender = setup(&["127.0.0.2", "127.0.0.1"]).sender();
    let mut statuses = Vec::new();
    for _ in 0..8 {
        assert_eq!(status(&post(&sender, &format!("http://a.example:{port}/neighbour")).await), Some(200));
        statuses.extend(status(&post(&sender, &format!("http://a.example:{port}/own")).await));
    }
    assert_eq!(statuses, [403, 200, 403, 200, 200, 200, 200, 200]);
    assert_eq!(working.connections(), 3, "one for each retry, and one for all later requests");
}

/// A host whose first address fails only the event `bad`, and whose four others always give this answer.
async fn host_with_alternatives(answer: &'static str) -> (Vec<Receiver>, Setup, String) {
    let home = Receiver::start(|log, mut stream| async move {
        loop {
            match log.request(&mut stream).await {
                request if request.is_empty() => break,
                request if request.contains(": bad") => write(&mut stream, &OK.replace("200", "500")).await,
                _ => write(&mut stream, OK).await,
            }
        }
    })
    .await;
    let port = home.address.port();
    let addresses = ["127.0.0.1", "127.0.0.2", "127.0.0.3", "127.0.0.4", "127.0.0.5"];
    let mut receivers = vec![home];
    for address in &addresses[1..] {
        receivers.push(Receiver::start_at(address, port, answering(answer)).await);
    }
    (receivers, setup(&addresses), format!("http://a.example:{port}"))
}

async fn attempt(sender: &impl Sender, url: &str, event: &str, number: u32) -> FinishedAttempt {
    let mut request = request_for("w", url);
    request.headers.insert("webhook-id", event.parse().unwrap());
    request.headers.insert("x-webhook-attempt", number.into());
    sender.send(request).await.unwrap()
}

#[tokio::test]
async fn an_event_that_always_follows_the_failure_of_another_lane_reaches_the_address_that_delivers() {
    let (_receivers, setup, url) = host_with_alternatives("HTTP/1.1 403 No\r\ncontent-length: 0\r\n\r\n").await;
    let sender = setup.sender();
    assert_eq!(status(&attempt(&sender, &url, "first", 1).await), Some(200));
    for (number, expected) in [(1, 403), (2, 403), (3, 200)] {
        assert_eq!(status(&attempt(&sender, &url, "bad", number).await), Some(500));
        assert_eq!(status(&attempt(&sender, &url, "good", number).await), Some(expected));
    }
}

#[tokio::test]
async fn a_410_of_an_alternative_is_an_ordinary_failure() {
    let (_receivers, setup, url) = host_with_alternatives("HTTP/1.1 410 Gone\r\ncontent-length: 0\r\n\r\n").await;
    let sender = setup.sender();
    assert_eq!(status(&attempt(&sender, &url, "bad", 1).await), Some(500));
    assert_failed(&attempt(&sender, &url, "good", 1).await, FailureReason::Protocol, "answered 410");
    assert_eq!(status(&attempt(&sender, &url, "good", 2).await), Some(200));
}

#[tokio::test]
async fn a_second_410_in_a_row_is_believed() {
    let gone = Receiver::start(answering("HTTP/1.1 410 Gone\r\ncontent-length: 0\r\n\r\n")).await;
    let port = gone.address.port();
    let retiring = TcpListener::bind(("127.0.0.2", port)).await.unwrap();
    let sender = setup(&["127.0.0.2", "127.0.0.1"]).sender();
    let url = format!("http://a.example:{port}");
    let (first, ()) = tokio::join!(post(&sender, &url), async move { drop(retiring.accept().await) });
    assert_eq!(status(&first), None);
    assert_failed(&post(&sender, &url).await, FailureReason::Protocol, "answered 410");
    assert_eq!(status(&post(&sender, &url).await), Some(410));
}

#[tokio::test]
async fn a_410_is_doubted_where_the_failure_of_a_neighbour_has_led_a_new_url() {
    let failing = |path: &'static str, status: &'static str, address, port| {
        Receiver::start_at(address, port, move |log, mut stream| async move {
            loop {
                match log.request(&mut stream).await {
                    request if request.is_empty() => break,
                    request if request.contains(path) => write(&mut stream, &OK.replace("200", status)).await,
                    _ => write(&mut stream, OK).await,
                }
            }
        })
    };
    let first = failing("/neighbour", "502", "127.0.0.1", 0).await;
    let port = first.address.port();
    let _second = failing("/own", "410", "127.0.0.2", port).await;
    let sender = setup(&["127.0.0.1", "127.0.0.2"]).sender();
    for expected in [502, 200, 200] {
        assert_eq!(status(&post(&sender, &format!("http://a.example:{port}/neighbour")).await), Some(expected));
    }
    let url = format!("http://a.example:{port}/own");
    assert_failed(&post(&sender, &url).await, FailureReason::Protocol, "answered 410");
    assert_eq!(status(&post(&sender, &url).await), Some(200));
}

#[tokio::test]
async fn endpoints_do_not_return_to_a_broken_address_however_much_time_passes() {
    let working = Receiver::start(answering(OK)).await;
    let port = working.address.port();
    let broken =
        Receiver::start_at("127.0.0.2", port, answering("HTTP/1.1 502 Bad\r\ncontent-length: 0\r\n\r\n")).await;
    // Each of its lookups moves its clock by an hour.
    let time = super::suspend::setup(3_600);
    let sender = Setup { clock: time.clock.clone(), ..setup(&["127.0.0.2", "127.0.0.1"]) }.sender();
    for _ in 0..4 {
        for endpoint in 0..12 {
            post(&sender, &format!("http://a.example:{port}/{endpoint}")).await;
        }
        time.lookup.lookup("a.example").await.unwrap();
    }
    assert_eq!((broken.requests().len(), working.requests().len()), (12, 36));
}
