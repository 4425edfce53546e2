//! The HTTP server: connections, limits, metrics and health.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use std::sync::Arc;

use axum::Router;
use axum::routing::get;
use recadero_api::serve;
use recadero_core::attempts::attempt::FailureReason;
use recadero_core::events::event_types::EventTypes;
use recadero_core::observe::telemetry::{Sink, TelemetryEvent};
use recadero_core::process::roles::Roles;
use recadero_telemetry::health::{Health, ops_routes};
use recadero_telemetry::metrics::Metrics;
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio_util::sync::CancellationToken;

use crate::service::{Service, StoreKind, TOKEN, send_request};

/// Less than the time that a shutdown waits for open connections.
const TIMEOUT: Duration = Duration::from_secs(30);

#[tokio::test]
async fn the_openapi_document_lists_the_configured_event_types() {
    let service = Service::start(StoreKind::Memory).await;
    let schemas = service.get("/openapi.json").await.body["components"]["schemas"].take();
    let types = schemas["EventTypeName"]["enum"].as_array().unwrap();
    assert!(types.contains(&json!("order.placed")) && types.contains(&json!("message.sent")) && types.len() == 10);
    let url = schemas["EndpointUrl"]["description"].as_str().unwrap();
    assert!(url.contains("must begin with `https://`."), "{url}");
    for (schema, field) in [("NewEndpoint", "url"), ("EndpointChange", "url"), ("NewEvent", "event_type")] {
        let reference = schemas[schema]["properties"][field]["$ref"].as_str().unwrap();
        assert!(["#/components/schemas/EventTypeName", "#/components/schemas/EndpointUrl"].contains(&reference));
    }
}

#[tokio::test]
async fn the_openapi_document_names_every_reason_of_a_failure() {
    let document = Service::start(StoreKind::Memory).await.get("/openapi.json").await.body;
    let text = document["components"]["schemas"]["Attempt"]["properties"]["reason"]["description"].as_str().unwrap();
    for reason in FailureReason::ALL {
        assert!(text.contains(&format!("`{reason}`")), "{reason}: {text}");
    }
}

#[tokio::test]
async fn a_shutdown_closes_idle_connections_and_finishes_requests() {
    let service = Service::start(StoreKind::Memory).await;
    let mut idle = TcpStream::connect(service.address).await.unwrap();
    let mut busy = TcpStream::connect(service.address).await.unwrap();
    let body = r#"{"plan":"advanced"}"#;
    let head = format!(
        "PUT /v1/workspaces/late HTTP/1.1\r\nHost: t\r\nAuthorization: Bearer {TOKEN}\r\nContent-Length: {}\r\n\
         Expect: 100-continue\r\n\r\n",
        body.len()
    );
    busy.write_all(head.as_bytes()).await.unwrap();
    let mut continues = [0; 25];
    busy.read_exact(&mut continues).await.unwrap();
    assert_eq!(
        &continues, b"HTTP/1.1 100 Continue\r\n\r\n",
        "the request is in progress, and the server waits for its body"
    );
    service.stop.cancel();
    let mut rest = Vec::new();
    tokio::time::timeout(TIMEOUT, idle.read_to_end(&mut rest)).await.expect("closed").unwrap();
    assert!(!service.serving.is_finished());
    busy.write_all(body.as_bytes()).await.unwrap();
    let mut response = String::new();
    busy.read_to_string(&mut response).await.unwrap();
    assert!(response.starts_with("HTTP/1.1 200 OK"), "{response}");
    tokio::time::timeout(TIMEOUT, service.serving).await.expect("ended").unwrap();
    assert!(TcpStream::connect(service.address).await.is_err(), "the listener is closed");
}

#[tokio::test]
async fn the_error_for_an_address_in_use_contains_the_address() {
    let service = Service::start(StoreKind::Memory).await;
    let error = serve::listen(service.address).await.unwrap_err().to_string();
    let expected = format!("cannot listen on {}: ", service.address);
    assert!(error.starts_with(&expected) && !error.contains('\n'), "{error}");
}

#[tokio::test]
async fn metrics_and_health_are_served_without_authentication() {
    let metrics = Arc::new(Metrics::new(&EventTypes::new([])));
    let health = Arc::new(Health::new(Roles { router: true, deliverer: true, api: true, notifier: true }));
    let listener = serve::listen("127.0.0.1:0".parse().unwrap()).await.unwrap();
    let address = listener.local_addr().unwrap();
    let routes = ops_routes(metrics, Arc::clone(&health));
    tokio::spawn(serve::serve(listener, routes, serve::Options::default(), CancellationToken::new(), Duration::ZERO));

    assert_eq!(
        send_request(address, "GET", "/healthz", "", "").await.status,
        200,
        "health does not depend on the store or the broker"
    );
    let unready = send_request(address, "GET", "/readyz", "", "").await;
    assert_eq!((unready.status, &unready.body["missing"][1]["what"]), (503, &json!("broker")));
    health.record(&TelemetryEvent::Store { connected: true, detail: None });
    health.record(&TelemetryEvent::Broker { connected: true, detail: None });
    let ready = send_request(address, "GET", "/readyz", "", "").await;
    assert_eq!((ready.status, ready.body), (200, json!({"ready": true, "missing": []})));
    let scraped = send_request(address, "GET", "/metrics", "", "").await;
    assert!(scraped.head.contains("content-type: text/plain; version=0.0.4"), "{}", scraped.head);
    assert!(scraped.body.as_str().unwrap().contains("\nrecadero_build_info{"), "{:?}", scraped.body);
}

/// Serves these routes and returns the address.
async fn serve_routes(routes: Router, options: serve::Options) -> SocketAddr {
    let listener = serve::listen("127.0.0.1:0".parse().unwrap()).await.unwrap();
    let address = listener.local_addr().unwrap();
    tokio::spawn(serve::serve(listener, routes, options, CancellationToken::new(), Duration::ZERO));
    address
}

const GET: &[u8] = b"GET / HTTP/1.1\r\nHost: t\r\n\r\n";

#[tokio::test(start_paused = true)]
async fn a_response_that_the_client_does_not_read_ends_the_connection() {
    const RESPONSE_BYTES: usize = 32 << 20;
    let address =
        serve_routes(Router::new().route("/", get(async || vec![0_u8; RESPONSE_BYTES])), serve::Options::default())
            .await;
    for (wait, is_complete) in [(serve::STALLED_TIME_MAX / 2, true), (serve::STALLED_TIME_MAX * 2, false)] {
        let mut client = TcpStream::connect(address).await.unwrap();
        client.write_all(GET).await.unwrap();
        tokio::time::sleep(wait).await;
        let mut response = vec![0; RESPONSE_BYTES];
        // A paused clock jumps ahead whenever both ends wait for the socket.
        tokio::time::resume();
        let read = client.read_exact(&mut response).await;
        tokio::time::pause();
        assert_eq!(read.is_ok(), is_complete, "{wait:?}");
    }
}

#[tokio::test]
async fn request_heads_above_the_size_limit_are_refused() {
    let address = serve_routes(Router::new().route("/", get(async || "here")), serve::Options::default()).await;
    for (bytes, status) in [(serve::HEAD_BYTES_MAX / 2, "HTTP/1.1 200"), (serve::HEAD_BYTES_MAX * 2, "HTTP/1.1 431")] {
        let mut client = TcpStream::connect(address).await.unwrap();
        let head = format!("GET / HTTP/1.1\r\nHost: t\r\nConnection: close\r\nX-Long: {}\r\n\r\n", "x".repeat(bytes));
        client.write_all(head.as_bytes()).await.unwrap();
        let mut response = [0; 12];
        client.read_exact(&mut response).await.unwrap();
        assert_eq!(std::str::from_utf8(&response).unwrap(), status, "{bytes}");
    }
}

#[tokio::test]
async fn at_the_limit_the_connection_that_is_idle_longest_is_closed() {
    let options = serve::Options {
        connections_max: 2,
        proxies: serve::TrustedProxies::new(vec!["127.0.0.1".parse::<IpAddr>().unwrap().into()]),
    };
    let address = serve_routes(Router::new().route("/", get(async || "here")), options).await;
    let mut clients = Vec::new();
    for _ in 0..3 {
        let mut client = TcpStream::connect(address).await.unwrap();
        client.write_all(GET).await.unwrap();
        client.read_exact(&mut [0; 12]).await.unwrap();
        clients.push(client);
    }
    let mut rest = Vec::new();
    tokio::time::timeout(TIMEOUT, clients[0].read_to_end(&mut rest)).await.expect("closed").unwrap();
    for client in &mut clients[1..] {
        client.write_all(GET).await.unwrap();
        let mut response = Vec::new();
        while !response.ends_with(b"hereHTTP/1.1 200") {
            let mut byte = [0];
            client.read_exact(&mut byte).await.expect("the connection is open");
            response.push(byte[0]);
        }
    }
}

#[tokio::test]
async fn cookies_are_secure_if_a_trusted_proxy_reports_https() {
    let service = Service::start(StoreKind::Memory).await;
    let api = service.another_api(|api| api.public_url = None);
    for (proxy, is_secure) in [("127.0.0.1", true), ("192.0.2.1", false)] {
        let options = serve::Options {
            proxies: serve::TrustedProxies::new(vec![proxy.parse::<IpAddr>().unwrap().into()]),
            ..serve::Options::default()
        };
        let address = serve_routes(recadero::public_port::routes(api.clone()), options).await;
        let headers = "X-Forwarded-Proto: https\r\nContent-Type: application/x-www-form-urlencoded\r\n";
        let signed_in = send_request(address, "POST", "/console/sign-in", headers, &format!("token={TOKEN}")).await;
        assert_eq!(signed_in.status, 303, "{signed_in:?}");
        let is_host_cookie = signed_in.head.contains("set-cookie: __Host-recadero_session=");
        assert_eq!((is_host_cookie, signed_in.head.contains("; Secure")), (is_secure, is_secure), "{signed_in:?}");
    }
}

#[tokio::test]
async fn request_metrics_are_labelled_with_the_route_template() {
    let service = Service::start(StoreKind::Memory).await;
    service.get("/v1/workspaces/acme/endpoints/ep_none").await;
    send_request(service.address, "GET", "/v1/workspaces/acme/quota", "", "").await;
    send_request(service.address, "GET", "/console/sign-in", "", "").await;
    send_request(service.address, "BREW", "/no/such/route", "", "").await;
    let expected = [
        "PUT /v1/workspaces/{workspace} 200",
        "GET /v1/workspaces/{workspace}/endpoints/{endpoint} 404",
        "GET /v1/workspaces/{workspace}/quota 401",
        "GET /console/sign-in 200",
        "other other 404",
    ];
    assert_eq!(service.seen.requests(), expected);
}

#[tokio::test]
async fn http_2_connections_are_refused() {
    let address = serve_routes(Router::new().route("/", get(async || "here")), serve::Options::default()).await;
    let mut client = TcpStream::connect(address).await.unwrap();
    client.write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n").await.unwrap();
    let mut response = Vec::new();
    tokio::time::timeout(TIMEOUT, client.read_to_end(&mut response)).await.expect("closed").unwrap();
    assert!(!response.starts_with(&[0]), "the response has no HTTP/2 frame: {response:?}");
}
