//! An HAProxy that gives several Redis servers one address.

use std::fs;

use tokio::net::TcpStream;

use super::STARTUP_TIMEOUT;
use super::guard::{self, Guarded};
use super::ports::Port;
use super::redis::Redis;

/// It spreads new connections over all servers that call themselves a primary. It stops when this is dropped.
pub struct Haproxy {
    _process: Guarded,
    port: Port,
}

impl Haproxy {
    /// Starts it, and waits until it knows that only one of the servers is a primary.
    pub async fn start(servers: &[Redis], idle_seconds: u64) -> Self {
        let port = Port::take();
        let directory = tempfile::tempdir().unwrap().keep();
        let line = |server: &Redis| format!("server s{0} 127.0.0.1:{0} check inter 1s fall 1 rise 1\n", server.port());
        let configuration = format!(
            r#"global
               maxconn 500
               listen redis
               bind 127.0.0.1:{}
               timeout connect 5s
               timeout check 5s
               timeout client {idle_seconds}s
               timeout server {idle_seconds}s
               option tcp-check
               tcp-check send "INFO replication\r\n"
               tcp-check expect min-recv 40 string role:master
               {}"#,
            port.number(),
            String::from_iter(servers.iter().map(line))
        );
        fs::write(directory.join("haproxy.cfg"), configuration).unwrap();
        let mut command = guard::command(&directory, "/usr/sbin/haproxy");
        command.args(["-db", "-f"]).arg(directory.join("haproxy.cfg"));
        let mut process = Guarded::start("haproxy", command, &directory.join("log"));
        let is_ready = async |log: &str| {
            log.matches("is DOWN").count() + 1 >= servers.len()
                && TcpStream::connect(("127.0.0.1", port.number())).await.is_ok()
        };
        process.ready(STARTUP_TIMEOUT, is_ready).await;
        Self { _process: process, port }
    }

    /// For `RECADERO_REDIS_URL`.
    pub fn url(&self) -> String {
        format!("redis://127.0.0.1:{}", self.port.number())
    }
}
