//! Egress outages with a real resolver, a real proxy, and packets that the kernel drops. `tests/run --all egress` runs these
//! tests as root, in a network namespace of their own.
//!
//! Each runs with the defaults and with the preset. The delays are short, so that an outage outlasts retries and quota.
//!
//! The way to six workspaces' receivers breaks like this:
//!
//! - unbound loses its upstream while half of the names are in its cache.
//! - The upstream of dnsmasq refuses all queries, with the same cache. This one runs only with the defaults.
//! - squid denies every tunnel from the start.
//! - nftables drops all packets, even those of open connections.
//! - nftables drops the packets of one of two deliverers.
//!
//! In the first four, the process is killed in the middle. In all, each event must arrive once and in order, and no
//! failure may be counted. `cargo test --test verdicts` counts wrong verdicts in seeded installations, on virtual time.

use std::os::unix::fs::PermissionsExt as _;
use std::process::Command;
use std::time::Duration;

use futures_util::future::join;
use tempfile::TempDir;

use super::customers::{Customers, until_gauge};
use super::{STRICT, until_postponed};
use crate::faults::installation::{Installation, delivered, metric};
use crate::rig::guard::{self, Guarded};
use crate::rig::ports::Port;
use crate::rig::recadero::Process;
use crate::rig::receiver::Response;
use crate::rig::until;
use crate::service::{Service, TIMEOUT};

/// A server with one file of configuration.
struct Server {
    _process: Guarded,
    _directory: TempDir,
}

impl Server {
    async fn start(program: &str, arguments: &[&str], port: &Port, configuration: &str) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("conf");
        std::fs::write(&file, configuration).unwrap();
        let mut command = guard::command(directory.path(), format!("/usr/sbin/{program}"));
        command.args(arguments).arg(file);
        let mut process = Guarded::start(program, command, &directory.path().join("log"));
        process
            .ready(TIMEOUT, async |_| tokio::net::TcpStream::connect(("127.0.0.1", port.number())).await.is_ok())
            .await;
        Self { _process: process, _directory: directory }
    }

    async fn unbound(port: &Port, more: &str) -> Self {
        let configuration = format!(
            "server:\ninterface: 127.0.0.1@{}\nusername: ''\nchroot: ''\npidfile: ''\nuse-syslog: no\n\
             module-config: iterator\ndo-not-query-localhost: no\ninfra-host-ttl: 5\n{more}",
            port.number()
        );
        Self::start("unbound", &["-d", "-c"], port, &configuration).await
    }

    async fn dnsmasq(port: &Port, upstream: &Port) -> Self {
        let configuration = format!(
            "port={}\nlisten-address=127.0.0.1\nbind-interfaces\nno-resolv\nno-hosts\nserver=127.0.0.1#{}\n",
            port.number(),
            upstream.number()
        );
        Self::start("dnsmasq", &["--no-daemon", "-C"], port, &configuration).await
    }

    async fn squid(port: &Port, access: &str) -> Self {
        let configuration = format!(
            "http_port 127.0.0.1:{}\nhttp_access {access} all\npid_filename none\naccess_log none\ncache_log /dev/null\n\
             pinger_enable off\nvisible_hostname proxy.example\ndns_nameservers 127.0.0.1\n",
            port.number()
        );
        Self::start("squid", &["-N", "-n", &format!("test{}", port.number()), "-f"], port, &configuration).await
    }
}

/// Drops the packets that match a rule of nftables, as long as this exists.
struct DroppedPackets(String);

impl DroppedPackets {
    fn matching(rule: &str) -> Self {
        let table = format!("table inet test{}", rand::random::<u32>());
        nft(&format!("{table} {{ chain out {{ type filter hook output priority 0; {rule} drop; }}; }}"));
        Self(table)
    }
}

impl Drop for DroppedPackets {
    fn drop(&mut self) {
        nft(&format!("delete {}", self.0));
    }
}

fn nft(command: &str) {
    let routes = std::fs::read_to_string("/proc/self/net/route").unwrap();
    assert!(routes.lines().count() <= 1, "this is no network namespace of the test: run tests/run --all egress");
    assert!(Command::new("/usr/sbin/nft").arg(command).status().unwrap().success(), "{command}");
}

async fn start(preset: &str, more: &[(&str, &str)]) -> Service {
    Service::start(&[&STRICT[..], &[("RECADERO_PRESET", preset)], more].concat()).await
}

/// The names of the customers, for unbound. Half of them stay in a cache.
fn zone() -> String {
    let record = |n| format!("local-data: 'h{n}.example. {} A 127.0.0.1'\n", if n <= 3 { 3_600 } else { 1 });
    let zone = "local-zone: example. static\nlocal-data: 'example. 3600 SOA example. example. 1 1 1 1 3600'\n";
    zone.to_owned() + &String::from_iter((1..=6).map(record))
}

/// Publishes events during an outage, and kills the process in the middle of it.
async fn sit_out(service: &mut Service, customers: &Customers, first_id: u32, reason: &str) {
    customers.publish(service, first_id..5).await;
    customers.until_told(service).await;
    service.process.restart().await;
    customers.publish(service, 5..10).await;
    until_postponed(service, reason, 12.0).await;
    until_gauge(&service.process, &format!("reason=\"{reason}\""), 1.0).await;
}

#[ignore = "needs a network namespace: run tests/run --all egress"]
#[tokio::test]
async fn everything_arrives_after_a_resolver_with_a_warm_cache_has_lost_its_upstream() {
    let check = async |preset| {
        let (upstream, resolver) = (Port::take(), Port::take());
        let _upstream = Server::unbound(&upstream, &zone()).await;
        let forward = format!("forward-zone:\nname: .\nforward-addr: 127.0.0.1@{}\n", upstream.number());
        let _resolver = Server::unbound(&resolver, &forward).await;
        let mut service =
            start(preset, &[("RECADERO_NAME_SERVERS", &format!("127.0.0.1:{}", resolver.number()))]).await;
        let customers = Customers::by_name(&service).await;
        customers.warm_up(&service).await;
        let unknown = service.connect("typo", "http://typo.example").await;
        super::publish(&service, "typo", "1").await;
        service
            .until_endpoint(&unknown, "a name that does not exist is disabled", |it| it["status"] == "disabled")
            .await;

        let outage = DroppedPackets::matching(&format!("th dport {}", upstream.number()));
        tokio::time::sleep(Duration::from_secs(3)).await; // The other names expire.
        sit_out(&mut service, &customers, 1, "name_servers").await;
        customers.receivers[0].wait_for(10, TIMEOUT).await;
        drop(outage);
        customers.assert_delivered(&service, 10).await;
    };
    join(check(""), check("general")).await;
}

#[ignore = "needs a network namespace: run tests/run --all egress"]
#[tokio::test]
async fn everything_arrives_after_a_proxy_has_denied_all_tunnels() {
    let check = async |preset| {
        let port = Port::take();
        let denying = Server::squid(&port, "deny").await;
        let mut service =
            start(preset, &[("RECADERO_EGRESS_PROXY", &format!("http://127.0.0.1:{}", port.number()))]).await;
        let customers = Customers::by_address(&service, 1).await;
        sit_out(&mut service, &customers, 0, "proxy").await;
        assert!(service.process.log().contains("it answers 403"), "{}", service.process.log());
        drop(denying);
        let _allowing = Server::squid(&port, "allow").await;
        customers.assert_delivered(&service, 10).await;
    };
    join(check(""), check("general")).await;
}

#[ignore = "needs a network namespace: run tests/run --all egress"]
#[tokio::test]
async fn everything_arrives_after_all_packets_were_dropped_also_those_of_open_connections() {
    let check = async |preset, network| {
        let mut service = start(preset, &[]).await;
        let customers = Customers::by_address(&service, network).await;
        customers.receivers.iter().for_each(|receiver| receiver.respond_with(|_| Response::ok()));
        customers.warm_up(&service).await;
        let outage = DroppedPackets::matching(&format!("ip daddr 127.0.{network}.0/24"));
        sit_out(&mut service, &customers, 1, "connect").await;
        drop(outage);
        customers.assert_delivered(&service, 10).await;
    };
    join(check("", 2), check("general", 3)).await;
}

#[ignore = "needs a network namespace: run tests/run --all egress"]
#[tokio::test]
async fn a_deliverer_that_alone_is_cut_off_leaves_its_lanes_to_the_other_and_returns() {
    // The rule knows the process by its group.
    let directory = tempfile::tempdir().unwrap();
    let program = directory.path().join("recadero");
    let script =
        format!("#!/bin/sh\nexec setpriv --regid 4242 --clear-groups '{}' \"$@\"", env!("CARGO_BIN_EXE_recadero"));
    std::fs::write(&program, script).unwrap();
    std::fs::set_permissions(&program, std::fs::Permissions::from_mode(0o700)).unwrap();
    let check = async |preset, network| {
        let service = start(preset, &[("RECADERO_ROLES", "router,api")]).await;
        let deliverers = Installation::new(&service.redis.url(), service.rabbit.url())
            .with("RECADERO_ROLES", "deliverer")
            .with("RECADERO_PRESET", preset);
        let cut_off = Process::serve_with_program(&program, &deliverers.variables()).await;
        let customers = Customers::by_address(&service, network).await;
        customers.warm_up(&service).await;
        let outage = DroppedPackets::matching(&format!("meta skgid 4242 ip daddr 127.0.{network}.0/24"));
        customers.publish(&service, 1..5).await;
        until_gauge(&cut_off, "no_answer", 1.0).await;
        let mut other = deliverers.serve().await;
        until("it stands aside", TIMEOUT, async || cut_off.log().contains("leaves its lanes to the others")).await;
        customers.assert_delivered(&service, 5).await;
        tokio::time::sleep(Duration::from_secs(2)).await; // All processes have had a heartbeat.
        let before = metric(&cut_off, "deliveries_postponed_total", "").await;
        customers.publish(&service, 5..10).await;
        customers.assert_delivered(&service, 10).await;
        assert_eq!(metric(&cut_off, "deliveries_postponed_total", "").await, before);
        assert_eq!(delivered(&other).await, 54.0);

        drop(outage);
        until_gauge(&cut_off, "", 0.0).await;
        until("it is a member again", TIMEOUT, async || other.log().matches("deliverers=2").count() == 2).await;
        assert_eq!(other.term(TIMEOUT).await, 0);
        customers.publish(&service, 10..11).await;
        customers.assert_delivered(&service, 11).await;
    };
    join(check("", 4), check("general", 5)).await;
}

#[ignore = "needs a network namespace: run tests/run --all egress"]
#[tokio::test]
async fn everything_arrives_after_the_upstream_of_a_forwarder_has_refused_all_queries() {
    let upstream = Port::take();
    let forwarder = Port::take();
    let working = Server::unbound(&upstream, &zone()).await;
    let _forwarder = Server::dnsmasq(&forwarder, &upstream).await;
    let mut service = start("", &[("RECADERO_NAME_SERVERS", &format!("127.0.0.1:{}", forwarder.number()))]).await;
    let customers = Customers::by_name(&service).await;
    customers.warm_up(&service).await;
    drop(working);
    let refusing = Server::unbound(&upstream, "local-zone: example. refuse\n").await;
    tokio::time::sleep(Duration::from_secs(3)).await; // Half of the names expire.
    sit_out(&mut service, &customers, 1, "name_servers").await;
    drop(refusing);
    let _working = Server::unbound(&upstream, &zone()).await;
    customers.assert_delivered(&service, 10).await;
}
