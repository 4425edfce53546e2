//! Proxies in front of the API and of Redis.

use std::time::{Duration, Instant};

use serde_json::json;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::command_line::dev::{call, connect};
use crate::rig::haproxy::Haproxy;
use crate::rig::nginx::Nginx;
use crate::rig::ports::Port;
use crate::rig::rabbit::Rabbit;
use crate::rig::recadero::{ADMIN_TOKEN, HTTP, Process, run};
use crate::rig::receiver::Receiver;
use crate::rig::redis::{Options, Redis};
use crate::rig::{TIMEOUT, until};

const ID: &str = "https://shop.example/orders/../1";
const SEGMENT: &str = "~base64~aHR0cHM6Ly9zaG9wLmV4YW1wbGUvb3JkZXJzLy4uLzE";

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn behind_nginx_ids_with_slashes_work_and_idle_connections_outlast_slow_heads() {
    tokio::join!(behind_nginx(""), behind_nginx("/hooks"));
}

async fn behind_nginx(prefix: &str) {
    let port = Port::take();
    let address = format!("127.0.0.1:{}", port.number());
    let upstream = format!("upstream api {{ server {address}; keepalive 4; }}");
    let location = format!(
        "location {prefix}/ {{ proxy_pass http://api/; proxy_http_version 1.1; proxy_set_header Connection ''; }}"
    );
    let nginx = Nginx::start_with(&upstream, &location).await;
    let base = format!("{}{prefix}", nginx.url().trim_end_matches('/'));
    let (rabbit, redis, receiver) = tokio::join!(Rabbit::shared(), Redis::start_with(&[]), Receiver::ok());
    let _process = Process::serve(&[
        ("RECADERO_AMQP_URL", rabbit.url()),
        ("RECADERO_REDIS_URL", &redis.url()),
        ("RECADERO_HTTP_ADDR", &address),
        ("RECADERO_PUBLIC_URL", &base),
    ])
    .await;
    let api = async |method: &str, path: &str, body: String| {
        let request = HTTP.request(method.parse().unwrap(), format!("{base}/v1/workspaces/acme{path}"));
        let request = request.bearer_auth(ADMIN_TOKEN).header("content-type", "application/json");
        let text = request.body(body).send().await.unwrap().error_for_status().unwrap().text().await.unwrap();
        serde_json::from_str::<serde_json::Value>(&text).unwrap()
    };
    api("PUT", "", json!({"plan": "advanced"}).to_string()).await;
    let created = api("POST", "/endpoints", json!({"url": receiver.url(), "events": ["*"]}).to_string()).await;
    let endpoint = created["id"].as_str().unwrap();
    let event = json!({"event_type": "message.sent", "event_id": ID, "contact": {"id": ID}}).to_string();
    api("POST", "/events", event.clone()).await;
    let attempts = format!("/endpoints/{endpoint}/attempts");
    let is_logged = async || api("GET", &attempts, String::new()).await.to_string().contains(ID);
    until("the attempt is logged", TIMEOUT, is_logged).await;

    let show = ["events", "show", ID, "--workspace", "acme", "--endpoint", endpoint];
    let (status, output) = run(&show, &[("RECADERO_API_URL", &base), ("RECADERO_API_TOKEN", ADMIN_TOKEN)]).await;
    assert_eq!(status, 0, "{output}");
    let path = format!("/endpoints/{endpoint}/events/{SEGMENT}");
    assert!(api("GET", &path, String::new()).await.to_string().contains(ID));
    let cookie = sign_in(&base).await;
    let page = async |path: &str| {
        let request = HTTP.get(format!("{base}/console/workspaces/acme{path}")).header("cookie", &cookie);
        request.send().await.unwrap().error_for_status().unwrap().text().await.unwrap()
    };
    assert!(page(&attempts).await.contains(&format!("\"{prefix}/console/workspaces/acme{path}")));
    assert!(page(&path).await.contains(ID));
    let receipt = api("DELETE", &format!("/contacts/{SEGMENT}/data"), String::new()).await;
    assert_eq!(receipt["attempts"], 1, "{receipt}");

    assert_only_slow_heads_end(&address).await;
    api("POST", "/events", event).await;
    assert!(!nginx.log().contains("[error]"), "{}", nginx.log());
}

/// Returns the cookies of an administrator's session.
async fn sign_in(base: &str) -> String {
    let client = reqwest::Client::builder().redirect(reqwest::redirect::Policy::none()).build().unwrap();
    let request = client.post(format!("{base}/console/sign-in")).header("sec-fetch-site", "same-origin");
    let response = request.body(format!("token={ADMIN_TOKEN}")).send().await.unwrap();
    let cookies = response.headers().get_all("set-cookie").iter().filter_map(|it| it.to_str().ok()?.split(';').next());
    cookies.collect::<Vec<_>>().join("; ")
}

/// nginx answers 502 only if a close and a request cross, so the connections of this test show when they are closed.
async fn assert_only_slow_heads_end(address: &str) {
    let request = async |stream: &mut TcpStream| {
        stream.write_all(b"HEAD /v1/workspaces HTTP/1.1\r\nHost: t\r\n\r\n").await.unwrap();
        assert!(stream.read(&mut [0; 4096]).await.unwrap() > 0, "the connection is closed");
    };
    let mut idle = TcpStream::connect(address).await.unwrap();
    request(&mut idle).await;
    let mut slow = TcpStream::connect(address).await.unwrap();
    request(&mut slow).await;
    let began_at = Instant::now();
    let silent = TcpStream::connect(address).await.unwrap();
    slow.write_all(b"GET /").await.unwrap();
    for mut stream in [slow, silent] {
        timeout(Duration::from_secs(45), stream.read_to_end(&mut Vec::new())).await.expect("it is closed").unwrap();
        assert!(began_at.elapsed() >= Duration::from_secs(30));
    }
    request(&mut idle).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_proxy_that_closes_idle_connections_to_redis_causes_no_warning_and_no_error() {
    const IDLE_SECONDS: u64 = 3;
    let primary = Redis::start(Options::default()).await;
    // With a replica, changes through the API have connections of their own.
    let replica = Redis::start(Options { replica_of: Some(primary.port()), ..Options::default() }).await;
    until("the replica is online", TIMEOUT, async || primary.info("replication").await.contains("state=online")).await;
    let servers = [primary, replica];
    let (proxy, rabbit, receiver) =
        tokio::join!(Haproxy::start(&servers, IDLE_SECONDS), Rabbit::shared(), Receiver::ok());
    let process = Process::serve(&[("RECADERO_AMQP_URL", rabbit.url()), ("RECADERO_REDIS_URL", &proxy.url())]).await;
    call(&process, "PUT", "/v1/workspaces/acme", json!({"plan": "advanced"})).await;
    connect(&process, "acme", &receiver.url()).await;
    let warnings = process.log().matches("WARN").count();
    for count in 1..=2 {
        tokio::time::sleep(Duration::from_secs(IDLE_SECONDS + 1)).await;
        let event = json!({"event_type": "message.sent", "event_id": count.to_string()});
        call(&process, "POST", "/v1/workspaces/acme/events", event).await;
        receiver.wait_for(count, TIMEOUT).await;
        call(&process, "PUT", "/v1/workspaces/other", json!({"plan": "advanced"})).await;
    }
    assert_eq!(process.log().matches("WARN").count(), warnings, "{}", process.log());
}
