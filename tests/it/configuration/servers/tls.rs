//! TLS connections to RabbitMQ and Redis with private CAs, and the errors about invalid certificates.

use tokio::net::{TcpListener, TcpStream};

use super::{connection_names, until_logged, until_ready, until_reported};
use crate::rig::ca::{Ca, Files, replace};
use crate::rig::ports::Port;
use crate::rig::publish::Publisher;
use crate::rig::rabbit::Rabbit;
use crate::rig::recadero::Process;
use crate::rig::receiver::Receiver;
use crate::rig::redis::{Options, Redis};
use crate::rig::redis_cluster::RedisCluster;
use crate::rig::sentinel::Sentinel;
use crate::rig::until;
use crate::service::{Service, TIMEOUT};

/// Arguments of `redis-server` for TLS on this port. Clients need a certificate.
pub fn redis_arguments(port: &str, ca: &Ca, files: &Files) -> Vec<String> {
    let (ca, certificate, key) = (ca.path(), files.certificate(), files.key());
    let words = ["--tls-port", port, "--tls-ca-cert-file", &ca, "--tls-cert-file", certificate, "--tls-key-file", key];
    words.iter().chain(&["--tls-auth-clients", "yes"]).map(ToString::to_string).collect()
}

/// Lines of `rabbitmq.conf` for TLS on this port. Clients need a certificate.
fn rabbit_config(port: &Port, ca: &Ca, files: &Files) -> [String; 6] {
    [
        format!("listeners.ssl.1 = 127.0.0.1:{}", port.number()),
        format!("ssl_options.cacertfile = {}", ca.path()),
        format!("ssl_options.certfile = {}", files.certificate()),
        format!("ssl_options.keyfile = {}", files.key()),
        "ssl_options.verify = verify_peer".to_owned(),
        "ssl_options.fail_if_no_peer_cert = true".to_owned(),
    ]
}

/// The variables for TLS connections to a server: `AMQP` or `REDIS`.
fn client_variables(server: &str, ca: &Ca, client: &Files) -> [(String, String); 3] {
    let name = |what: &str| format!("RECADERO_{server}_{what}_FILE");
    let client =
        [(name("CLIENT_CERT"), client.certificate().to_owned()), (name("CLIENT_KEY"), client.key().to_owned())];
    let [certificate, key] = client;
    [(name("CA"), ca.path()), certificate, key]
}

fn borrowed(variables: &[(String, String)]) -> Vec<(&str, &str)> {
    variables.iter().map(|(name, value)| (name.as_str(), value.as_str())).collect()
}

/// Starts a TLS proxy with this certificate in front of a server without TLS. Returns its port.
pub async fn tls_proxy(to: u16, files: &Files) -> Port {
    let port = Port::take();
    let (acceptor, listener) = (files.acceptor(&[]), TcpListener::bind(("127.0.0.1", port.number())).await.unwrap());
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let acceptor = acceptor.clone();
            tokio::spawn(async move {
                let mut here = acceptor.accept(stream).await?;
                let mut there = TcpStream::connect(("127.0.0.1", to)).await?;
                tokio::io::copy_bidirectional(&mut here, &mut there).await
            });
        }
    });
    port
}

pub fn port_of(url: &str) -> u16 {
    url::Url::parse(url).unwrap().port().unwrap()
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn private_cas_of_the_servers_are_not_trusted_for_deliveries_and_vice_versa() {
    let (servers, endpoints) = (Ca::new(), Ca::new());
    let (files, client) = (servers.issue("127.0.0.1"), servers.issue("client"));
    let (amqps, rediss) = (Port::take(), Port::take());
    let rabbit_lines = rabbit_config(&amqps, &servers, &files);
    let rabbit_lines: Vec<&str> = rabbit_lines.iter().map(String::as_str).collect();
    let extra = redis_arguments(&rediss.number().to_string(), &servers, &files);
    let (redis, rabbit) =
        tokio::join!(Redis::start(Options { extra, ..Options::default() }), Rabbit::start_with(&rabbit_lines));
    let mut variables: Vec<(String, String)> = client_variables("AMQP", &servers, &client)
        .into_iter()
        .chain(client_variables("REDIS", &servers, &client))
        .collect();
    let set = |name: &str, value: String| (name.to_owned(), value);
    variables.push(set("RECADERO_AMQP_URL", format!("amqps://guest:guest@127.0.0.1:{}/%2f", amqps.number())));
    variables.push(set("RECADERO_REDIS_URL", format!("rediss://127.0.0.1:{}", rediss.number())));
    variables.push(set("RECADERO_CA_FILE", endpoints.path()));
    let process = Process::serve(&borrowed(&variables)).await;
    let publisher = Publisher::connect(rabbit.url()).await;

    // Deliveries trust only the CA of the endpoints.
    let receiver = Receiver::ok().await;
    let trusted_proxy = tls_proxy(receiver.port(), &endpoints.issue("127.0.0.1")).await;
    let untrusted_proxy = tls_proxy(receiver.port(), &files).await;
    let mut service = Service { process, publisher, redis, rabbit };
    let trusted = service.connect("acme", &format!("https://127.0.0.1:{}/own", trusted_proxy.number())).await;
    let untrusted = service.connect("other", &format!("https://127.0.0.1:{}/foreign", untrusted_proxy.number())).await;
    for workspace in ["acme", "other"] {
        service.publisher.event("message.sent", workspace, "e1", br#"{"event_type":"message.sent"}"#).await;
    }
    service.until_idle(&trusted).await;
    until("an attempt has failed", TIMEOUT, async || !service.attempts(&untrusted).await.is_empty()).await;
    let failed = service.attempts(&untrusted).await;
    assert_eq!((&failed[0]["outcome"], &failed[0]["reason"]), (&"failed".into(), &"tls".into()), "{failed:?}");
    assert_eq!((receiver.requests_at("/own").len(), receiver.count()), (1, 1));

    until("the connections have names", TIMEOUT, async || {
        let names = connection_names(&service.redis).await;
        !names.is_empty() && names.iter().all(|name| name.starts_with("recadero-router"))
    })
    .await;

    // Connections to the servers trust only the CAs of the servers.
    let mut swapped = variables.clone();
    swapped.iter_mut().filter(|(name, _)| name.ends_with("_CA_FILE")).for_each(|(name, value)| {
        *value = if name == "RECADERO_CA_FILE" { servers.path() } else { endpoints.path() };
    });
    let swapped = Process::start(&["serve"], &borrowed(&swapped));
    let address = format!("rediss://127.0.0.1:{}: ", rediss.number());
    until_reported(&swapped, "store", &[&address, "invalid peer certificate", "RECADERO_REDIS_CA_FILE"]).await;
    drop(swapped);

    // RabbitMQ gets a certificate of another CA, which is not trusted.
    service.rabbit.stop().await;
    let untrusted_ca = Ca::new();
    let new_files = untrusted_ca.issue("127.0.0.1");
    replace(&files.certificate, &new_files.certificate);
    replace(&files.key, &new_files.key);
    service.rabbit.restart().await;
    let address = format!("amqps://127.0.0.1:{}/%2F: ", amqps.number());
    until_reported(&service.process, "broker", &[&address, "invalid peer certificate", "RECADERO_AMQP_CA_FILE"]).await;
    // Notices that wait for RabbitMQ have lines of their own with the same cause.
    let reported = until_logged(&service.process, &["RabbitMQ unavailable", &address, "RECADERO_AMQP_CA_FILE"]).await;
    assert_eq!(reported, 1, "{}", service.process.log());
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn an_invalid_server_certificate_is_reported_in_one_line_with_the_address_and_the_cause() {
    let (ca, other) = (Ca::new(), Ca::new());
    let rabbit = Rabbit::shared().await;
    let cases = [
        ("expired", ca.issue_expired("127.0.0.1")),
        ("not valid for name", ca.issue("elsewhere.test")),
        ("CA is not trusted", other.issue("127.0.0.1")),
    ];
    for (cause, files) in cases {
        let rediss = Port::take();
        let extra = redis_arguments(&rediss.number().to_string(), &ca, &files);
        let redis = Redis::start(Options { extra, ..Options::default() }).await;
        let client = ca.issue("client");
        let mut variables = client_variables("REDIS", &ca, &client).to_vec();
        variables.push(("RECADERO_REDIS_URL".to_owned(), format!("rediss://127.0.0.1:{}", rediss.number())));
        let process = Process::start(&["serve"], &borrowed(&variables));
        let address = format!("rediss://127.0.0.1:{}: ", rediss.number());
        let reported = until_reported(&process, "store", &[&address, cause]).await;
        assert!(!reported.contains('\n'), "{reported}");
        assert_eq!(until_logged(&process, &["WARN", &address, cause]).await, 1, "{}", process.log());
        drop((process, redis));

        let amqps = tls_proxy(port_of(rabbit.url()), &files).await;
        let redis = Redis::start(Options::default()).await;
        let mut variables = vec![("RECADERO_AMQP_CA_FILE".to_owned(), ca.path())];
        variables
            .push(("RECADERO_AMQP_URL".to_owned(), format!("amqps://guest:guest@127.0.0.1:{}/%2f", amqps.number())));
        variables.push(("RECADERO_REDIS_URL".to_owned(), redis.url()));
        let process = Process::start(&["serve"], &borrowed(&variables));
        let address = format!("amqps://127.0.0.1:{}/%2F: ", amqps.number());
        let reported = until_reported(&process, "broker", &[&address, cause]).await;
        assert!(!reported.contains('\n'), "{reported}");
        assert_eq!(until_logged(&process, &["WARN", &address, cause]).await, 1, "{}", process.log());
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_missing_or_untrusted_client_certificate_is_reported_in_one_line() {
    let (ca, other) = (Ca::new(), Ca::new());
    let (files, untrusted) = (ca.issue("127.0.0.1"), other.issue("client"));
    let (rediss, amqps) = (Port::take(), Port::take());
    let rabbit_lines = rabbit_config(&amqps, &ca, &files);
    let rabbit_lines: Vec<&str> = rabbit_lines.iter().map(String::as_str).collect();
    let extra = redis_arguments(&rediss.number().to_string(), &ca, &files);
    let options = Options { extra, ..Options::default() };
    let (redis, rabbit) = tokio::join!(Redis::start(options), Rabbit::start_with(&rabbit_lines));
    let over_tls = [
        ("store", "REDIS", format!("rediss://127.0.0.1:{}", rediss.number())),
        ("broker", "AMQP", format!("amqps://127.0.0.1:{}/%2F", amqps.number())),
    ];
    // The connection to the other server does not use TLS.
    let plain = [("RECADERO_REDIS_URL", redis.url()), ("RECADERO_AMQP_URL", rabbit.url().to_owned())];
    for (what, server, address) in over_tls {
        let all = client_variables(server, &ca, &untrusted);
        for tls_variables in [&all[..1], &all[..]] {
            let mut variables = plain.clone().map(|(name, value)| (name.to_owned(), value)).to_vec();
            variables.retain(|(name, _)| !name.contains(server));
            variables.push((format!("RECADERO_{server}_URL"), address.replace("amqps://", "amqps://guest:guest@")));
            variables.extend_from_slice(tls_variables);
            let process = Process::start(&["serve"], &borrowed(&variables));
            let cause = "the server requires a client certificate that it trusts";
            let reported = until_reported(&process, what, &[&address, cause]).await;
            assert!(!reported.contains('\n'), "{reported}");
        }
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn sentinels_and_the_primary_can_use_different_tls_settings_and_passwords() {
    let ca = Ca::new();
    let (files, client) = (ca.issue("127.0.0.1"), ca.issue("client"));
    let (of_primary, of_sentinel) = (Port::take(), Port::take());
    let mut extra = redis_arguments(&of_primary.number().to_string(), &ca, &files);
    extra.extend(["--tls-replication".to_owned(), "yes".to_owned()]);
    let (redis, rabbit) = tokio::join!(Redis::start(Options { extra, ..Options::default() }), Rabbit::shared());
    let (ca_file, certificate, key) = (ca.path(), files.certificate(), files.key());
    let lines = format!(
        "tls-port {}\ntls-ca-cert-file {ca_file}\ntls-cert-file {certificate}\ntls-key-file {key}\n\
         tls-auth-clients yes\ntls-replication yes\nrequirepass of-sentinels\n",
        of_sentinel.number()
    );
    let sentinel = Sentinel::start_with(of_primary.number(), &lines).await;
    redis.cli(&["ACL", "SETUSER", "ours", "on", ">p@ss w%rd", "~*", "&*", "+@all"]).await;
    let url = |scheme: &str, port: u16| format!("{scheme}-sentinel://ours:p%40ss%20w%25rd@127.0.0.1:{port}/main/0");
    let mut variables = client_variables("REDIS", &ca, &client).to_vec();
    let mut set = |name: &str, value: &str| variables.push((name.to_owned(), value.to_owned()));
    set("RECADERO_AMQP_URL", rabbit.url());
    set("RECADERO_REDIS_URL", &url("rediss", of_sentinel.number()));
    set("RECADERO_REDIS_SENTINEL_PASSWORD", "of-sentinels");
    let process = Process::serve(&borrowed(&variables)).await;
    let names = connection_names(&redis).await;
    assert!(names.iter().any(|name| name.starts_with("recadero-router")), "{names:?}");
    drop(process);

    // Only the connection to the primary uses TLS.
    for (name, value) in &mut variables {
        if name == "RECADERO_REDIS_URL" {
            *value = url("rediss", sentinel.port());
        }
    }
    variables.push(("RECADERO_REDIS_SENTINEL_TLS".to_owned(), "false".to_owned()));
    let process = Process::serve(&borrowed(&variables)).await;
    assert!(!process.log().contains("of-sentinels") && !process.log().contains("w%rd"), "{}", process.log());
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_cluster_with_tls_and_client_certificates_works_with_one_url() {
    let ca = Ca::new();
    let (files, client) = (ca.issue("127.0.0.1"), ca.issue("client"));
    let arguments = redis_arguments("TLS-PORT", &ca, &files);
    let mut arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    arguments.extend(["--tls-cluster", "yes", "--tls-replication", "yes"]);
    let (cluster, rabbit) = tokio::join!(RedisCluster::start_with(&arguments), Rabbit::shared());
    let mut variables = client_variables("REDIS", &ca, &client).to_vec();
    variables.push(("RECADERO_AMQP_URL".to_owned(), rabbit.url().to_owned()));
    variables.push(("RECADERO_REDIS_URL".to_owned(), format!("rediss://127.0.0.1:{}", cluster.tls_port())));
    let process = Process::serve(&borrowed(&variables)).await;
    until_ready(&process).await;
    for node in &cluster.primaries {
        let names = connection_names(node).await;
        assert!(names.iter().any(|name| name.starts_with("recadero-router")), "{names:?}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn nodes_that_announce_ip_addresses_are_verified_against_the_host_name_of_the_url() {
    let ca = Ca::new();
    let (files, client) = (ca.issue("localhost"), ca.issue("client"));
    let arguments = redis_arguments("TLS-PORT", &ca, &files);
    let mut arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    arguments.extend(["--tls-cluster", "yes", "--tls-replication", "yes"]);
    let (mut cluster, rabbit) = tokio::join!(RedisCluster::start_with(&arguments), Rabbit::shared());
    let mut variables = client_variables("REDIS", &ca, &client).to_vec();
    variables.push(("RECADERO_AMQP_URL".to_owned(), rabbit.url().to_owned()));
    variables.push(("RECADERO_REDIS_URL".to_owned(), format!("rediss://localhost:{}", cluster.tls_port())));
    let process = Process::start(&["serve"], &borrowed(&variables));
    let plan = serde_json::json!({"plan": "advanced"});
    let until_all_nodes_work = async || {
        until_ready(&process).await;
        for number in 0..12 {
            let path = format!("/v1/workspaces/w{number}");
            until("the workspace is stored", TIMEOUT, async || process.api("PUT", &path, Some(&plan)).await.0 == 200)
                .await;
        }
    };
    until_all_nodes_work().await;
    // The others are then the only way into the Cluster.
    cluster.primaries[0].kill();
    cluster.wait_for_promotion(0).await;
    until_all_nodes_work().await;
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_cluster_is_reached_after_its_new_certificates_have_lost_the_ip_addresses() {
    let ca = Ca::new();
    let arguments = redis_arguments("TLS-PORT", &ca, &ca.issue_with_address("localhost", "127.0.0.1"));
    let mut arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    arguments.extend(["--tls-cluster", "yes"]);
    let (cluster, rabbit) = tokio::join!(RedisCluster::start_without_replicas(&arguments), Rabbit::shared());
    let mut variables = client_variables("REDIS", &ca, &ca.issue("client")).to_vec();
    variables.push(("RECADERO_AMQP_URL".to_owned(), rabbit.url().to_owned()));
    variables.push(("RECADERO_REDIS_URL".to_owned(), format!("rediss://localhost:{}", cluster.tls_port())));
    let process = Process::serve(&borrowed(&variables)).await;

    let renewed = ca.issue("localhost");
    for node in &cluster.primaries {
        node.cli(&["CONFIG", "SET", "tls-cert-file", renewed.certificate(), "tls-key-file", renewed.key()]).await;
        node.cli(&["CLIENT", "KILL", "TYPE", "normal"]).await;
    }
    let plan = serde_json::json!({"plan": "advanced"});
    for number in 0..12 {
        let path = format!("/v1/workspaces/w{number}");
        until("the workspace is stored", TIMEOUT, async || process.api("PUT", &path, Some(&plan)).await.0 == 200).await;
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_primary_that_sentinels_report_by_ip_address_needs_a_certificate_for_it_or_for_the_url() {
    let ca = Ca::new();
    let (client, rabbit) = (ca.issue("client"), Rabbit::shared().await);
    for name in ["localhost", "elsewhere.test"] {
        let (files, port) = (ca.issue(name), Port::take());
        let extra = redis_arguments(&port.number().to_string(), &ca, &files);
        let _redis = Redis::start(Options { extra, ..Options::default() }).await;
        let sentinel = Sentinel::start_with(port.number(), "").await;
        let mut variables = client_variables("REDIS", &ca, &client).to_vec();
        let mut set = |name: &str, value: &str| variables.push((name.to_owned(), value.to_owned()));
        set("RECADERO_AMQP_URL", rabbit.url());
        set("RECADERO_REDIS_URL", &format!("rediss-sentinel://localhost:{}/main", sentinel.port()));
        set("RECADERO_REDIS_SENTINEL_TLS", "false");
        let process = Process::start(&["serve"], &borrowed(&variables));
        match name {
            "localhost" => until_ready(&process).await,
            _ => drop(until_reported(&process, "store", &["not valid for name"]).await),
        }
    }
}
