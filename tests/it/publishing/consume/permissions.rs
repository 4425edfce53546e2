//! The service works with a user who may not configure, also where RabbitMQ requires a permission for passive
//! declarations.
//!
//! A proxy imitates such a RabbitMQ: it makes passive declarations active, and the server refuses them.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use recadero_amqp::topology::Topology;
use recadero_core::messaging::broker::Broker as _;
use serde_json::json;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

use super::rejected_queue::{delivered_ids, until_listed};
use super::router_fixture::broker;
use crate::rig::amqp_bytes::frame;
use crate::rig::cluster::Cluster;
use crate::rig::publish::Publisher;
use crate::rig::rabbit::Rabbit;
use crate::rig::raw_publisher::read_frame;
use crate::rig::recadero::{Process, run};
use crate::rig::receiver::Receiver;
use crate::rig::redis::{Options, Redis};
use crate::service::Service;

/// What may be configured, written and read. Operators have set these; they cover neither the hash exchange nor the
/// canary.
const PERMISSIONS: [&str; 3] =
    ["^$", r"^recadero\.(events|outcomes|rejected)$", r"^recadero\.(events\.[0-9]+|rejected)$"];

/// Whether a passive declaration of this name is refused.
type Refuses = fn(&[u8]) -> bool;

/// Returns the port of the proxy.
async fn start_proxy(server: u16, refuses: Refuses) -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(async move {
        while let Ok((client, _)) = listener.accept().await {
            tokio::spawn(forward(client, server, refuses));
        }
    });
    port
}

async fn forward(mut client: TcpStream, server: u16, refuses: Refuses) -> std::io::Result<()> {
    let mut server = TcpStream::connect(("127.0.0.1", server)).await?;
    client.set_nodelay(true).and(server.set_nodelay(true))?;
    let ((mut from_client, mut to_client), (mut from_server, mut to_server)) = (client.split(), server.split());
    let requests = async {
        to_server.write_u64(from_client.read_u64().await?).await?;
        loop {
            let (kind, channel, mut payload) = read_frame(&mut from_client).await?;
            // exchange.declare and queue.declare. The flags follow the name, and the type of an exchange.
            if let (1, &[0, class @ (40 | 50), 0, 10, _, _, length, ..]) = (kind, &payload[..]) {
                let end = 7 + usize::from(length);
                let flags = if class == 40 { end + 1 + usize::from(payload[end]) } else { end };
                payload[flags] &= !u8::from(refuses(&payload[7..end]));
            }
            to_server.write_all(&frame(kind, channel, &payload)).await?;
        }
    };
    tokio::select! {
        biased;
        result = requests => result,
        result = tokio::io::copy(&mut from_server, &mut to_client) => result.map(drop),
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn a_user_who_may_not_declare_passively_can_do_everything_else() {
    let cluster = Cluster::start(1, &[]).await;
    let admin = cluster.nodes[0].url();
    cluster.ctl(0, &["add_user", "ours", "secret"]).await;
    cluster.ctl(0, &[&["set_permissions", "ours"][..], &PERMISSIONS].concat()).await;
    let server = url::Url::parse(admin).unwrap().port().unwrap();
    // RabbitMQ 4.2.7 and 4.3.1 require any permission for the name; 4.2.6 and 4.3.0 require `configure`.
    let without_permission: Refuses = |name| name.ends_with(b".hash") || name.ends_with(b".canary");
    for (queues, refuses) in [("1", without_permission), ("2", without_permission), ("2", |_| true)] {
        let channel = cluster.nodes[0].connection().await.create_channel().await.unwrap();
        // The replayed message of the previous round can be in any of them.
        for queue in ["recadero.events.0", "recadero.events.1", "recadero.rejected"] {
            channel.queue_delete(queue.into(), Default::default()).await.unwrap();
        }
        assert_eq!(run(&["topology"], &[("RECADERO_AMQP_URL", admin), ("RECADERO_AMQP_QUEUES", queues)]).await.0, 0);

        let url = format!("amqp://ours:secret@127.0.0.1:{}/%2f", start_proxy(server, refuses).await);
        let amqp = [("RECADERO_AMQP_URL", &*url), ("RECADERO_AMQP_QUEUES", queues)];
        let (status, output) = run(&["topology", "--check"], &amqp).await;
        assert_eq!(status, 0, "{output}");
        let (status, output) = run(&["topology", "--check"], &[amqp[0], ("RECADERO_AMQP_QUEUES", "3")]).await;
        assert!(status == 1 && output.contains("RECADERO_AMQP_QUEUES is 3"), "{output}");

        let (redis, receiver) = (Redis::start(Options::default()).await, Receiver::ok().await);
        let others = [("RECADERO_REDIS_URL", &*redis.url()), ("RECADERO_DECLARE", "false")];
        let process = Process::serve(&[amqp, others].concat()).await;
        let service = Service { process, publisher: Publisher::connect(admin).await, redis, rabbit: Rabbit::at(admin) };
        service.connect("acme", &receiver.url()).await;
        service.publisher.event("message.sent", "acme", "invalid", b"{").await;
        service.publisher.event("message.sent", "acme", "good", b"{}").await;
        assert_eq!(delivered_ids(&receiver, 1).await, ["good"]);
        until_listed(&service, 1).await;
        assert_eq!(service.call("POST", "/v1/rejected/replay", json!({})).await, json!({"replayed": 1, "left": 0}));
        let log = service.process.log();
        assert!(!log.contains("RabbitMQ unavailable") && !log.contains("topology incomplete"), "{log}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_size_of_a_queue_is_asked_for_again_ten_minutes_after_a_refusal() {
    static IS_REFUSED: AtomicBool = AtomicBool::new(true);
    let cluster = Cluster::start(1, &[]).await;
    let admin = cluster.nodes[0].url();
    cluster.ctl(0, &["add_user", "ours", "secret"]).await;
    cluster.ctl(0, &[&["set_permissions", "ours"][..], &PERMISSIONS].concat()).await;
    assert_eq!(run(&["topology"], &[("RECADERO_AMQP_URL", admin)]).await.0, 0);
    let server = url::Url::parse(admin).unwrap().port().unwrap();
    let proxy = start_proxy(server, |_| IS_REFUSED.load(Ordering::SeqCst)).await;
    let topology = Topology { exchange: "recadero.events".to_owned(), queues: 1 };
    let broker = broker(&format!("amqp://ours:secret@127.0.0.1:{proxy}/%2f"), topology);
    assert!(broker.queue_depth(0).await.unwrap().is_none());
    IS_REFUSED.store(false, Ordering::SeqCst);
    assert!(broker.queue_depth(0).await.unwrap().is_none(), "RabbitMQ is not asked each time");

    // An open connection would miss its heartbeats.
    broker.close().await;
    tokio::time::pause();
    tokio::time::advance(Duration::from_secs(10 * 60)).await;
    tokio::time::resume();
    assert!(broker.queue_depth(0).await.unwrap().is_some());
}
