//! Which responses count as delivered, the reasons of failed attempts, and retries.

use std::net::Ipv4Addr;
use std::time::Duration;

use serde_json::{Value, json};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpListener;

use crate::receiving::delivery::assert_signed;
use crate::rig::ports::Port;
use crate::rig::receiver::{Receiver, Request, Response};
use crate::service::{Service, TIMEOUT, metric};

/// The store uses whole milliseconds, so two values may be rounded.
const ROUNDING: Duration = Duration::from_millis(3);

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_failed_event_is_retried_after_each_delay_then_dropped_and_the_next_is_delivered() {
    let retry_delays = [300, 600, 900].map(Duration::from_millis);
    let service = Service::start(&[("RECADERO_RETRY_DELAYS", "300ms,600ms,900ms")]).await;
    // The responses are delayed, because the retry delay starts at the end of an attempt.
    let response_delay = Duration::from_millis(150);
    let receiver = Receiver::start(move |request| match request.header("webhook-id") {
        Some("one") => Response::status(500).after(response_delay),
        _ => Response::ok(),
    })
    .await;
    let endpoint = service.connect("acme", &receiver.url()).await;
    for id in ["one", "two", "three"] {
        service.publisher.event("message.sent", "acme", id, b"{}").await;
    }

    let requests = receiver.wait_for(6, TIMEOUT).await;
    let sent = |request: &Request| {
        let value = |name: &str| request.header(name).unwrap().to_owned();
        (value("webhook-id"), value("x-webhook-attempt"))
    };
    let expected = [("one", "1"), ("one", "2"), ("one", "3"), ("one", "4"), ("two", "1"), ("three", "1")];
    let expected = expected.map(|(id, attempt)| (id.to_owned(), attempt.to_owned()));
    assert_eq!(requests.iter().map(|request| sent(request)).collect::<Vec<_>>(), expected);
    for (pair, retry_delay) in requests.windows(2).zip(retry_delays) {
        let interval = pair[1].at - pair[0].at;
        assert!(
            interval + ROUNDING >= response_delay + retry_delay,
            "{interval:?} between attempts; response delay {response_delay:?}, retry delay {retry_delay:?}"
        );
    }
    for request in &requests {
        assert_signed(request, &endpoint.secret);
    }
    let (first, last) = (&requests[0], &requests[3]);
    assert_eq!(first.body, last.body);
    assert_ne!(
        first.header("webhook-signature"),
        last.header("webhook-signature"),
        "each attempt is signed at its own time"
    );

    service.until_idle(&endpoint).await;
    let attempts: Vec<_> = service.attempts(&endpoint).await;
    let attempts: Vec<_> =
        attempts.iter().map(|row| (&row["event_id"], &row["attempt"], &row["outcome"], &row["status"])).collect();
    let (failed, delivered) = (&json!("failed"), &json!("delivered"));
    let (one, status_500, status_200) = (&json!("one"), &json!(500), &json!(200));
    let expected = [
        (one, &json!(1), failed, status_500),
        (one, &json!(2), failed, status_500),
        (one, &json!(3), failed, status_500),
        (one, &json!(4), failed, status_500),
        (&json!("two"), &json!(1), delivered, status_200),
        (&json!("three"), &json!(1), delivered, status_200),
    ];
    assert_eq!(attempts, expected);
    let dropped = service.call_endpoint(&endpoint, "GET", "/dropped", Value::Null).await;
    assert_eq!(dropped["data"].as_array().unwrap().len(), 1, "{dropped}");
    let dropped = &dropped["data"][0];
    assert_eq!((&dropped["event_id"], &dropped["reason"]), (one, &json!("retries")), "{dropped}");
    assert_eq!(metric(&service.process, "recadero_events_dropped_total{reason=\"retries\"}").await, 1.0);
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn every_outcome_except_a_timely_200_is_a_failed_attempt_with_a_reason() {
    let timeout = Duration::from_secs(4);
    let service = Service::start(&[("RECADERO_TIMEOUT", "4s"), ("RECADERO_RETRY_DELAYS", "1h")]).await;
    let redirect_target = Receiver::ok().await;
    let closed_port = Port::take();
    let (delivered, failed) = ("delivered", "failed");
    let raw = |text: &str| Response::raw(text);
    let cases = [
        ("ok", Response::ok(), delivered, Some(200), None),
        ("in-time", Response::ok().after(timeout / 2), delivered, Some(200), None),
        // The response body does not matter.
        ("slow-body", Response::ok().slow_body("0123456789", timeout / 4), delivered, Some(200), None),
        ("long-body", Response::ok().body("x".repeat(1 << 20)), delivered, Some(200), None),
        ("cut-body", raw("HTTP/1.1 200 OK\r\nContent-Length: 99\r\n\r\nabc"), delivered, Some(200), None),
        (
            "hint",
            raw("HTTP/1.1 103 Early\r\n\r\nHTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"),
            delivered,
            Some(200),
            None,
        ),
        ("201", Response::status(201), failed, Some(201), Some("status")),
        ("204", Response::status(204), failed, Some(204), Some("status")),
        ("302", Response::redirect(&redirect_target.url()), failed, Some(302), Some("status")),
        ("308", Response::status(308).header("location", &redirect_target.url()), failed, Some(308), Some("status")),
        ("404", Response::status(404), failed, Some(404), Some("status")),
        ("500", Response::status(500).body("broken\u{1b}[31m"), failed, Some(500), Some("status")),
        ("late", Response::ok().after(timeout * 2), failed, None, Some("timeout")),
        ("hang", Response::hang(), failed, None, Some("timeout")),
        ("close", Response::close(), failed, None, Some("protocol")),
        ("cut-line", raw("HTTP/1.1 2"), failed, None, Some("protocol")),
        ("garbage", raw("220 mail.test ESMTP\r\n\r\n"), failed, None, Some("protocol")),
    ];
    let responses: Vec<_> = cases.iter().map(|(name, response, ..)| (format!("/{name}"), response.clone())).collect();
    let receiver = Receiver::start(move |request| {
        responses.iter().find(|(path, _)| *path == request.path).expect("the path of a case").1.clone()
    })
    .await;
    let mut endpoints = Vec::new();
    for (name, _, outcome, status, reason) in &cases {
        let url = format!("{}/{name}", receiver.url());
        endpoints.push((*name, service.connect("acme", &url).await, *outcome, *status, *reason));
    }
    let refused = format!("http://127.0.0.1:{}", closed_port.number());
    endpoints.push(("refused", service.connect("acme", &refused).await, failed, None, Some("connect")));
    let plain = format!("https://127.0.0.1:{}", start_plain_http_server().await);
    endpoints.push(("plain", service.connect("acme", &plain).await, failed, None, Some("tls")));

    service.publisher.event("message.sent", "acme", "1", b"{}").await;
    service.publisher.event("message.sent", "acme", "2", b"{}").await;
    for (name, endpoint, outcome, status, reason) in &endpoints {
        let attempts = if *outcome == delivered { 2 } else { 1 };
        service
            .until_endpoint(endpoint, &format!("{name} has {attempts} attempts"), |shown| {
                let last = &shown["last_attempt"];
                shown["backlog"]["events"] == (2 - attempts) * 2
                    && last["event_id"].as_str() == Some(attempts.to_string().as_str())
            })
            .await;
        let rows = service.attempts(endpoint).await;
        assert_eq!(rows.len(), attempts, "{name}: {rows:?}");
        for row in rows {
            assert_eq!((&row["outcome"], &row["status"]), (&json!(outcome), &json!(status)), "{name}: {row}");
            assert_eq!(row["reason"], json!(reason), "{name}: {row}");
            assert_eq!(row["next_attempt_at"].is_null(), *outcome == delivered, "{name}: {row}");
            let excerpt = row["response_excerpt"].as_str().unwrap();
            assert!(excerpt.len() <= 16 << 10 && !excerpt.contains('\u{1b}'), "{name}: {excerpt:?}");
            if reason == &Some("timeout") {
                assert!(row["duration_ms"].as_u64().unwrap() + 3 >= 4_000, "{name}: {row}");
            }
        }
    }
    assert_eq!(redirect_target.connections(), 0, "redirects are not followed");
    let count =
        async |labels: &str| metric(&service.process, &format!("recadero_delivery_attempts_total{{{labels}}}")).await;
    assert_eq!(count("outcome=\"delivered\",reason=\"\"").await, 12.0);
    let counts = [("status", 6.0), ("timeout", 2.0), ("protocol", 3.0), ("connect", 1.0), ("tls", 1.0)];
    for (reason, times) in counts {
        assert_eq!(count(&format!("outcome=\"failed\",reason=\"{reason}\"")).await, times, "{reason}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_request_that_is_repeated_on_a_new_connection_is_not_a_failed_attempt() {
    let service = Service::start(&[]).await;
    let receiver = Receiver::start(|request| match request.number {
        1 => Response::close(),
        _ => Response::ok(),
    })
    .await;
    let endpoint = service.connect("acme", &receiver.url()).await;
    for id in ["one", "two"] {
        service.publisher.event("message.sent", "acme", id, b"{}").await;
    }
    let requests = receiver.wait_for(3, TIMEOUT).await;
    service.until_idle(&endpoint).await;
    assert_eq!((&requests[1].headers, &requests[1].body), (&requests[2].headers, &requests[2].body));
    assert_eq!(requests.iter().map(|request| request.connection).collect::<Vec<_>>(), [0, 0, 1]);
    assert_eq!(requests[2].header("webhook-id"), Some("two"));

    let rows = service.attempts(&endpoint).await;
    let shown: Vec<_> = rows.iter().map(|row| (&row["outcome"], &row["attempt"], &row["reconnected"])).collect();
    let delivered = &json!("delivered");
    assert_eq!(shown, [(delivered, &json!(1), &json!(false)), (delivered, &json!(1), &json!(true))]);
    assert!(rows[1]["detail"].as_str().unwrap().contains("sent again on a new connection"), "{}", rows[1]);
    assert_eq!(service.failures("acme").await, 0);
    assert_eq!(metric(&service.process, "recadero_delivery_reconnects_total").await, 1.0);
    let delivered = "recadero_delivery_attempts_total{outcome=\"delivered\",reason=\"\"}";
    assert_eq!(metric(&service.process, delivered).await, 2.0);
}

/// Starts a server that sends plain HTTP to every client. Returns its port.
async fn start_plain_http_server() -> u16 {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap();
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(async move {
        let mut open = Vec::new();
        while let Ok((mut stream, _)) = listener.accept().await {
            stream.write_all(b"HTTP/1.1 400 Bad Request\r\n\r\n").await.unwrap();
            open.push(stream);
        }
    });
    port
}
