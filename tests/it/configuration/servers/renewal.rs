//! Passwords, certificates and roots whose files change while the service runs, and several nodes of RabbitMQ.

use std::time::Duration;

use serde_json::{Value, json};
use tempfile::NamedTempFile;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

use super::tls::{port_of, redis_arguments, tls_proxy};
use super::{count_log_lines, until_ready, until_reported};
use crate::faults::installation::{Installation, create_endpoint, create_endpoints, set_plan};
use crate::faults::proxy::{Mode, Proxy};
use crate::rig::ca::{Ca, replace};
use crate::rig::nginx::Nginx;
use crate::rig::ports::Port;
use crate::rig::publish::Publisher;
use crate::rig::rabbit::Rabbit;
use crate::rig::recadero::Process;
use crate::rig::receiver::{Receiver, Response};
use crate::rig::redis::{Options, Redis};
use crate::rig::redis_cluster::RedisCluster;
use crate::rig::sentinel::Sentinel;
use crate::rig::smtp::{self, Smtp};
use crate::rig::until;
use crate::service::{Endpoint, Service, TIMEOUT};

struct Secret(NamedTempFile);

impl Secret {
    fn new(text: &str) -> Self {
        let secret = Self(NamedTempFile::new().unwrap());
        secret.set(text);
        secret
    }

    fn set(&self, text: &str) {
        std::fs::write(&self.0, text).unwrap();
    }

    fn path(&self) -> &str {
        self.0.path().to_str().unwrap()
    }
}

async fn send_test(service: &Service, endpoint: &Endpoint) -> Value {
    service.call_endpoint(endpoint, "POST", "/test", json!({"event_type": "message.sent"})).await
}

/// Changes the password of the user `ours` on the servers and in its file, and ends its connections.
async fn assert_password_rotates(url: &str, servers: &[&Redis]) {
    let (rabbit, receiver) = (Rabbit::shared().await, Receiver::ok().await);
    let rotate = async |password: &str| {
        for redis in servers {
            redis.cli(&["ACL", "SETUSER", "ours", "reset", "on", &format!(">{password}"), "~*", "&*", "+@all"]).await;
            redis.cli(&["CLIENT", "KILL", "USER", "ours"]).await;
        }
    };
    rotate("first").await;
    let secret = Secret::new("first");
    let installation = Installation::new(url, rabbit.url()).with("RECADERO_REDIS_USERNAME", "ours");
    let process = installation.with("RECADERO_REDIS_PASSWORD_FILE", secret.path()).serve().await;
    create_endpoints(&process, &receiver, &[1]).await;
    rotate("second").await;
    until_reported(&process, "store", &[]).await;
    Publisher::connect(rabbit.url()).await.event("message.sent", "w0", "e1", b"{}").await;
    secret.set("second\n");
    receiver.wait_for(1, TIMEOUT).await;
    until_ready(&process).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_new_password_of_redis_is_used_without_a_restart() {
    let redis = Redis::start(Options::default()).await;
    assert_password_rotates(&redis.url(), &[&redis]).await;
    redis.cli(&["FLUSHALL"]).await;
    let sentinel = Sentinel::start_with(redis.port(), "").await;
    assert_password_rotates(&sentinel.url(), &[&redis]).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_new_password_of_a_cluster_is_used_without_a_restart() {
    let cluster = RedisCluster::start_without_replicas(&[]).await;
    assert_password_rotates(&cluster.urls(), &cluster.primaries.iter().collect::<Vec<_>>()).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn new_roots_and_client_certificates_and_a_new_password_of_rabbitmq_are_used_without_a_restart() {
    let (old, new, rediss) = (Ca::new(), Ca::new(), Port::take());
    let (server, old_client, new_client) = (new.issue("127.0.0.1"), old.issue("client"), new.issue("client"));
    let extra = redis_arguments(&rediss.number().to_string(), &new, &server);
    let (_redis, rabbit) = tokio::join!(Redis::start(Options { extra, ..Options::default() }), Rabbit::shared());
    let amqps = tls_proxy(port_of(rabbit.url()), &server).await;
    let url = rabbit
        .url()
        .replace("amqp:", "amqps:")
        .replace(&port_of(rabbit.url()).to_string(), &amqps.number().to_string());
    let amqp_url = Secret::new(&url.replace(":guest@", ":old@"));
    let process = Process::start(
        &["serve"],
        &[
            ("RECADERO_REDIS_URL", &format!("rediss://127.0.0.1:{}", rediss.number())),
            ("RECADERO_REDIS_CA_FILE", &old.path()),
            ("RECADERO_REDIS_CLIENT_CERT_FILE", old_client.certificate()),
            ("RECADERO_REDIS_CLIENT_KEY_FILE", old_client.key()),
            ("RECADERO_AMQP_URL_FILE", amqp_url.path()),
            ("RECADERO_AMQP_CA_FILE", &old.path()),
        ],
    );
    until_reported(&process, "store", &["RECADERO_REDIS_CA_FILE"]).await;
    replace(&old_client.certificate, &new_client.certificate);
    let mismatch = ["using the previous ones", "is not the key of the client certificate"];
    until("the half of a change is reported", TIMEOUT, async || count_log_lines(&process, &mismatch) == 1).await;
    replace(&old_client.key, &new_client.key);
    replace(&old.file(), &new.file());
    until_reported(&process, "broker", &["ACCESS_REFUSED"]).await;
    amqp_url.set(&url);
    until_ready(&process).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn new_roots_for_deliveries_and_a_new_password_of_the_mail_server_are_used_without_a_restart() {
    let (old, new, secret) = (Ca::new(), Ca::new(), Secret::new("old"));
    let smtp = Smtp::start(smtp::Options { tls: None, auth: Some(["user", "new"]) }).await;
    let service = Service::start(&[
        ("RECADERO_CA_FILE", &old.path()),
        ("RECADERO_SMTP_URL", &format!("smtp://{}?tls=none", smtp.address())),
        ("RECADERO_SMTP_USERNAME", "user"),
        ("RECADERO_SMTP_PASSWORD_FILE", secret.path()),
        ("RECADERO_MAIL_FROM", "hooks@example.com"),
    ])
    .await;
    let receiver = Receiver::start(|_| Response::status(410)).await;
    let https = tls_proxy(receiver.port(), &new.issue("127.0.0.1")).await;
    let endpoint = service.connect("acme", &format!("https://127.0.0.1:{}/", https.number())).await;
    service.call("PUT", "/v1/workspaces/acme", json!({"plan": "advanced", "notify": ["owner@example.com"]})).await;
    assert_eq!(send_test(&service, &endpoint).await["reason"], "tls");
    replace(&old.file(), &new.file());
    tokio::time::sleep(Duration::from_secs(1)).await;
    assert_eq!(send_test(&service, &endpoint).await["status"], 410);

    service.publisher.event("message.sent", "acme", "e1", b"{}").await;
    until("the password is refused", TIMEOUT, async || count_log_lines(&service.process, &["535"]) > 0).await;
    secret.set("new");
    until("the e-mail arrives", TIMEOUT, async || !smtp.mails().is_empty()).await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_new_password_of_the_egress_proxy_is_used_without_a_restart() {
    let proxy = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = |password| format!("http://user:{password}@{}", proxy.local_addr().unwrap());
    let (secret, receiver) = (Secret::new(&url("old")), Receiver::ok().await);
    let service = Service::start(&[("RECADERO_EGRESS_PROXY_FILE", secret.path())]).await;
    service.connect("acme", &receiver.url()).await;
    service.publisher.event("message.sent", "acme", "e1", b"{}").await;
    // `user:old` and `user:new` in base64.
    for credentials in ["dXNlcjpvbGQ=", "dXNlcjpuZXc="] {
        let asked = async {
            loop {
                let (mut stream, _) = proxy.accept().await.unwrap();
                let mut request = vec![0; 1024];
                let length = stream.read(&mut request).await.unwrap_or(0);
                let _ = stream.write_all(b"HTTP/1.1 407 No\r\n\r\n").await;
                if String::from_utf8_lossy(&request[..length]).contains(credentials) {
                    return;
                }
            }
        };
        tokio::time::timeout(TIMEOUT, asked).await.expect(credentials);
        secret.set(&url("new"));
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn resumed_sessions_end_with_the_certificate_of_the_receiver() {
    let ca = Ca::new();
    let service = Service::start(&[("RECADERO_CA_FILE", &ca.path())]).await;
    let (lifetime, https) = (Duration::from_secs(8), Port::take());
    let files = ca.issue_for("127.0.0.1", lifetime);
    let expiry = tokio::time::sleep(lifetime + Duration::from_secs(1));
    let _nginx = Nginx::start(&format!(
        "listen 127.0.0.1:{} ssl; ssl_protocols TLSv1.3; ssl_certificate {}; ssl_certificate_key {}; \
         keepalive_timeout 0; return 200 $ssl_session_reused;",
        https.number(),
        files.certificate(),
        files.key()
    ))
    .await;
    let endpoint = service.connect("acme", &format!("https://127.0.0.1:{}/", https.number())).await;
    for reused in [".", "r"] {
        assert_eq!(send_test(&service, &endpoint).await["response_excerpt"], reused);
    }
    expiry.await;
    assert_eq!(send_test(&service, &endpoint).await["reason"], "tls");
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_next_node_of_rabbitmq_is_used_when_one_is_down_or_silent() {
    let (redis, rabbit, receiver) = (Redis::start_with(&[]).await, Rabbit::shared().await, Receiver::ok().await);
    let port = port_of(rabbit.url());
    let (first, down, silent) = (Proxy::to(port).await, Port::take(), Proxy::to(port).await);
    silent.set_mode(Mode::BlackHole);
    let url = |node: u16| rabbit.url().replace(&format!(":{port}"), &format!(":{node}")).replace("guest:guest@", "");
    let urls = [first.port(), down.number(), silent.port(), port].map(url).join(",");
    let installation = Installation::new(&redis.url(), &urls).with("RECADERO_AMQP_USERNAME", "guest");
    let process = installation.with("RECADERO_AMQP_PASSWORD", "guest").serve().await;
    set_plan(&process, "acme").await;
    create_endpoint(&process, "acme", &receiver.url(), 1).await;

    first.redirect_to(down.number());
    first.cut();
    Publisher::connect(rabbit.url()).await.event("message.sent", "acme", "e1", b"{}").await;
    receiver.wait_for(1, TIMEOUT).await;
    let event = json!({"event_type": "message.sent"});
    assert_eq!(process.api("POST", "/v1/workspaces/acme/events", Some(&event)).await.0, 202);
}
