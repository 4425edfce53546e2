//! A private Redis Sentinel. It monitors one primary, and replaces it after a second without replies.

use tempfile::TempDir;

use super::STARTUP_TIMEOUT;
use super::guard::{self, Guarded};
use super::ports::Port;
use super::redis::{Redis, connect, program};
use super::until;

/// A running Sentinel. The name of the primary is `main`.
pub struct Sentinel {
    _server: Guarded,
    port: Port,
    _directory: TempDir,
}

impl Sentinel {
    /// Starts a Sentinel, and waits until it knows the primary's replica.
    pub async fn start(primary: &Redis) -> Self {
        let sentinel = Self::start_with(primary.port(), "").await;
        let knows_replica = async || match sentinel.query(&["SENTINEL", "REPLICAS", "main"]).await {
            Some(redis::Value::Array(replicas)) => !replicas.is_empty(),
            _ => false,
        };
        until("the Sentinel knows the replica", STARTUP_TIMEOUT, knows_replica).await;
        sentinel
    }

    /// Starts a Sentinel with additional lines of configuration, for a primary with or without a replica.
    pub async fn start_with(primary: u16, lines: &str) -> Self {
        let directory = tempfile::Builder::new().prefix("recadero-sentinel-").tempdir().unwrap();
        let port = Port::take();
        let config = format!(
            "bind 127.0.0.1\nport {}\nsentinel monitor main 127.0.0.1 {} 1\n\
             sentinel down-after-milliseconds main 1000\nsentinel failover-timeout main 10000\n{lines}\n",
            port.number(),
            primary
        );
        std::fs::write(directory.path().join("conf"), config).unwrap();
        let mut command = guard::command(directory.path(), program());
        command.args(["conf", "--sentinel"]);
        let mut server = Guarded::start("sentinel", command, &directory.path().join("log"));
        server.ready(STARTUP_TIMEOUT, async |log| log.contains("+monitor master main")).await;
        Self { _server: server, port, _directory: directory }
    }

    /// The port.
    pub fn port(&self) -> u16 {
        self.port.number()
    }

    /// For `RECADERO_REDIS_URL`.
    pub fn url(&self) -> String {
        format!("redis-sentinel://127.0.0.1:{}/main/0", self.port.number())
    }

    /// The port of the current primary, according to the Sentinel.
    pub async fn primary(&self) -> u16 {
        let reply = self.query(&["SENTINEL", "GET-MASTER-ADDR-BY-NAME", "main"]).await.expect("the Sentinel replies");
        let (_, port): (String, u16) = redis::from_redis_value(reply).unwrap();
        port
    }

    /// Starts a failover, as an operator does. Returns `false` if the Sentinel is not ready for one.
    pub async fn fail_over(&self) -> bool {
        self.query(&["SENTINEL", "FAILOVER", "main"]).await.is_some()
    }

    /// The number of replicas that replicate the primary, as far as the Sentinel knows.
    pub async fn replicating(&self) -> usize {
        let replicas = self.query(&["SENTINEL", "REPLICAS", "main"]).await.expect("the Sentinel replies");
        let replicas: Vec<std::collections::BTreeMap<String, String>> = redis::from_redis_value(replicas).unwrap();
        replicas.iter().filter(|replica| replica["master-link-status"] == "ok" && replica["flags"] == "slave").count()
    }

    async fn query(&self, words: &[&str]) -> Option<redis::Value> {
        let mut connection = connect(&format!("redis://127.0.0.1:{}", self.port.number())).await.ok()?;
        let mut command = redis::Cmd::new();
        command.arg(words);
        command.query_async(&mut connection).await.ok()
    }
}
