//! Private RabbitMQ nodes that `rabbitmqctl` can reach: one, or several in a cluster. They have their own epmd.

use std::process::Command;

use tempfile::TempDir;

use super::STARTUP_TIMEOUT;
use super::guard::{self, Guarded};
use super::ports::Port;
use super::rabbit::Rabbit;

/// A RabbitMQ cluster.
pub struct Cluster {
    /// The nodes. The others have joined the first.
    pub nodes: Vec<Rabbit>,
    epmd_port: Port,
    // Fields are dropped in this order, so the nodes stop before epmd.
    _dist_ports: Vec<Port>,
    _epmd: Guarded,
    directory: TempDir,
}

impl Cluster {
    /// Starts `count` nodes, with additional lines of `rabbitmq.conf`. The first takes about 7 seconds, each of the
    /// others 8 more.
    pub async fn start(count: usize, lines: &[&str]) -> Self {
        guard::require_servers();
        let directory = tempfile::Builder::new().prefix("recadero-cluster-").tempdir().unwrap();
        let epmd_port = Port::take();
        let mut command = guard::command(directory.path(), "epmd");
        command.args(["-port", &epmd_port.number().to_string(), "-address", "127.0.0.1"]);
        let epmd = Guarded::start("epmd", command, &directory.path().join("epmd.log"));
        let dist_ports: Vec<Port> = (0..count).map(|_| Port::take()).collect();
        let epmd_number = epmd_port.number().to_string();
        let nodes = futures_util::future::join_all(dist_ports.iter().enumerate().map(async |(number, dist)| {
            let (node, dist) = (format!("n{number}"), dist.number().to_string());
            Rabbit::start_in_cluster(lines, &[("RIG_NODE", &node), ("RIG_EPMD", &epmd_number), ("RIG_DIST", &dist)])
                .await
        }))
        .await;
        let cluster = Self { nodes, epmd_port, _dist_ports: dist_ports, _epmd: epmd, directory };
        for number in 1..count {
            cluster.ctl(number, &["stop_app"]).await;
            cluster.ctl(number, &["join_cluster", "n0@localhost"]).await;
            cluster.ctl(number, &["start_app"]).await;
        }
        cluster
    }

    /// Runs `rabbitmqctl` on a node and returns its output.
    pub async fn ctl(&self, node: usize, arguments: &[&str]) -> String {
        let mut command = rabbitmqctl();
        command
            .env("HOME", self.directory.path())
            .env("ERL_EPMD_PORT", self.epmd_port.number().to_string())
            .env("RABBITMQ_CONF_ENV_FILE", "/dev/null")
            .args(["--quiet", "--erlang-cookie", "rig", "--node", &format!("n{node}@localhost")])
            .args(arguments);
        let running = tokio::task::spawn_blocking(move || command.output().unwrap());
        let result = tokio::time::timeout(STARTUP_TIMEOUT, running).await.expect("rabbitmqctl timed out").unwrap();
        let output = String::from_utf8_lossy(&result.stdout).into_owned();
        assert!(result.status.success(), "{arguments:?}: {output} {}", String::from_utf8_lossy(&result.stderr));
        output
    }
}

/// The `rabbitmqctl` of the RabbitMQ that `rabbit.sh` starts.
fn rabbitmqctl() -> Command {
    let Ok(prefix) = std::env::var("RECADERO_TEST_RABBITMQ") else {
        return Command::new("/usr/lib/rabbitmq/bin/rabbitmqctl");
    };
    let mut command = Command::new(format!("{prefix}/lib/rabbitmq/sbin/rabbitmqctl"));
    // Its Erlang must be that of the server.
    command.env("PATH", format!("{prefix}/lib/erlang/bin:{}", std::env::var("PATH").unwrap_or_default()));
    command
}
