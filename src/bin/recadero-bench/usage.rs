//! Measures CPU time and memory of the processes on this machine, and reads statistics from Redis.

use std::fs;
use std::time::Duration;

use anyhow::Context;
use redis::aio::MultiplexedConnection;
use redis::{Cmd, FromRedisValue};
use serde::Serialize;
use url::Url;

/// The unit of CPU times in `/proc`. It is a hundredth of a second on all architectures.
const TICK: Duration = Duration::from_millis(10);

/// The number of keys per call of `SCAN`.
const SCAN_COUNT: usize = 1_000;

/// How often Redis is asked whether it still rewrites its append-only file.
const REWRITE_CHECK_EVERY: Duration = Duration::from_millis(200);

/// A process on this machine.
#[derive(Clone, Copy, Debug)]
pub struct Process(pub u32);

impl Process {
    /// The CPU time of all threads. `None` if it cannot be read.
    pub fn cpu(self) -> Option<Duration> {
        let stat = fs::read_to_string(format!("/proc/{}/stat", self.0)).ok()?;
        // The name is in brackets and can contain spaces. utime and stime are the 14th and 15th field of the line.
        let fields: Vec<_> = stat.rsplit_once(')')?.1.split_whitespace().collect();
        let ticks = fields.get(11)?.parse::<u32>().ok()?.checked_add(fields.get(12)?.parse().ok()?)?;
        Some(TICK * ticks)
    }

    /// The resident memory in bytes.
    pub fn resident(self) -> Option<u64> {
        self.status("VmRSS:")
    }

    /// The maximum of the resident memory in bytes.
    pub fn resident_max(self) -> Option<u64> {
        self.status("VmHWM:")
    }

    fn status(self, field: &str) -> Option<u64> {
        let status = fs::read_to_string(format!("/proc/{}/status", self.0)).ok()?;
        let line = status.lines().find_map(|line| line.strip_prefix(field))?;
        line.trim().strip_suffix("kB")?.trim().parse::<u64>().ok().map(|kib| kib << 10)
    }
}

/// The memory that Redis needs for each item. `None` if the run has no such items.
#[derive(Clone, Copy, Default, Debug, Serialize)]
pub struct Memory {
    /// For an endpoint without events, including its share of the routing table.
    pub bytes_per_endpoint: Option<f64>,
    /// For a waiting event without its id.
    pub bytes_per_waiting_event: Option<f64>,
    /// For the id of an event, which detects duplicates.
    pub bytes_per_id_seen: Option<f64>,
    /// For the log and the kept payloads of an endpoint, after the run.
    pub bytes_per_history: Option<f64>,
}

/// The size of several sets in Redis.
#[derive(Clone, Copy, Default, Debug)]
pub struct Sets {
    pub members: u64,
    pub bytes: u64,
}

/// Connections to Redis for statistics, which add up those of all nodes.
pub struct Redis {
    /// The server, or the primaries of a Cluster. Each has its process, if it runs on this machine.
    nodes: Vec<(MultiplexedConnection, Option<Process>)>,
    pub is_cluster: bool,
}

/// Statistics about scripts since Redis was started.
#[derive(Clone, Copy, Default, Debug)]
pub struct Scripts {
    pub calls: u64,
    /// The total execution time.
    pub time: Duration,
}

impl Redis {
    pub async fn connect(url: &str) -> anyhow::Result<Self> {
        let mut redis = Self { nodes: vec![connect_node(url).await?], is_cluster: false };
        redis.is_cluster = redis.info("cluster").await?.contains("cluster_enabled:1");
        if redis.is_cluster {
            let nodes: String = redis.query(redis::cmd("CLUSTER").arg("NODES")).await?;
            redis.nodes.clear();
            for line in nodes.lines().filter(|line| line.contains("master")) {
                let address = line.split([' ', '@']).nth(1).and_then(|address| address.rsplit_once(':'));
                let (host, port) = address.context("cannot read CLUSTER NODES")?;
                let mut url = Url::parse(url)?;
                // A node that is alone does not know its address.
                if !host.is_empty() {
                    url.set_host(Some(host))?;
                }
                url.set_port(Some(port.parse()?)).ok().context("--redis-url has no host")?;
                redis.nodes.push(connect_node(url.as_str()).await?);
            }
        }
        Ok(redis)
    }

    /// The CPU time. `None` unless all nodes run on this machine.
    pub fn cpu(&self) -> Option<Duration> {
        self.nodes.iter().map(|(_, process)| process.and_then(Process::cpu)).sum()
    }

    /// Replaces keys by copies of one, if that exists.
    pub async fn copy(&mut self, key: &str, copies: impl Iterator<Item = &str>) -> anyhow::Result<()> {
        let Some(dump) = self.query::<Option<Vec<u8>>>(redis::cmd("DUMP").arg(key)).await? else { return Ok(()) };
        for copy in copies {
            self.query::<()>(redis::cmd("RESTORE").arg(copy).arg(0).arg(&dump).arg("REPLACE")).await?;
        }
        Ok(())
    }

    /// Waits until no append-only file is being rewritten.
    pub async fn await_rewrite(&mut self) -> anyhow::Result<()> {
        loop {
            tokio::time::sleep(REWRITE_CHECK_EVERY).await;
            if !self.info("persistence").await?.contains("aof_rewrite_in_progress:1") {
                return Ok(());
            }
        }
    }

    /// Reads the statistics about scripts.
    pub async fn scripts(&mut self) -> anyhow::Result<Scripts> {
        let stats = self.info("commandstats").await?;
        let mut scripts = Scripts::default();
        for line in stats.lines().filter(|line| line.starts_with("cmdstat_eval")) {
            let count = |name: &str| {
                let mut pairs = line.split([':', ',']).filter_map(|pair| pair.split_once('='));
                pairs.find(|(key, _)| *key == name).and_then(|(_, value)| value.trim().parse::<u64>().ok())
            };
            scripts.calls += count("calls").unwrap_or(0);
            scripts.time += Duration::from_micros(count("usec").unwrap_or(0));
        }
        Ok(scripts)
    }

    /// Reads the memory in use, in bytes.
    pub async fn used_memory(&mut self) -> anyhow::Result<u64> {
        let memory = self.info("memory").await?;
        let used = memory.lines().filter_map(|line| line.strip_prefix("used_memory:")?.trim().parse::<u64>().ok());
        used.reduce(|sum, used| sum + used).context("Redis did not report its memory usage")
    }

    /// Sums up the remembered ids whose keys contain a text.
    pub async fn ids(&mut self, text: &str) -> anyhow::Result<Sets> {
        self.sum_keys(&format!("{text}*:ids_"), "hash", "HLEN").await
    }

    /// The bytes of all lists whose keys contain a text. Events and logs are stored in lists.
    pub async fn lists_bytes(&mut self, text: &str) -> anyhow::Result<u64> {
        Ok(self.sum_keys(text, "list", "LLEN").await?.bytes)
    }

    /// Makes the store with this prefix start in a format.
    pub async fn set_format(&mut self, prefix: &str, format: u64) -> anyhow::Result<()> {
        self.query(redis::cmd("HSET").arg(format!("{prefix}:meta")).arg("schema").arg(format)).await
    }

    /// Sums up the keys of a type. `count` is the command that returns the number of members.
    async fn sum_keys(&mut self, text: &str, kind: &str, count: &str) -> anyhow::Result<Sets> {
        let mut sets = Sets::default();
        for (connection, _) in &mut self.nodes {
            let mut cursor = 0_u64;
            loop {
                let mut scan = redis::cmd("SCAN");
                scan.arg(cursor).arg("MATCH").arg(format!("*{text}*")).arg("COUNT").arg(SCAN_COUNT);
                let (next, keys): (u64, Vec<String>) = scan.arg("TYPE").arg(kind).query_async(connection).await?;
                for key in keys {
                    let mut usage = redis::cmd("MEMORY");
                    usage.arg("USAGE").arg(&key).arg("SAMPLES").arg(0);
                    sets.bytes += usage.query_async::<Option<u64>>(connection).await?.unwrap_or(0);
                    sets.members += redis::cmd(count).arg(&key).query_async::<u64>(connection).await?;
                }
                cursor = next;
                if cursor == 0 {
                    break;
                }
            }
        }
        Ok(sets)
    }

    /// Sends a command to the first node that does not redirect it.
    async fn query<T: FromRedisValue>(&mut self, command: &Cmd) -> anyhow::Result<T> {
        for (connection, _) in &mut self.nodes {
            match command.query_async(connection).await {
                Err(error) if error.redirect_node().is_some() => {}
                reply => return Ok(reply?),
            }
        }
        anyhow::bail!("no primary of the Cluster accepts a key")
    }

    /// A section of `INFO`, from one node after the other.
    async fn info(&mut self, section: &str) -> anyhow::Result<String> {
        let mut text = String::new();
        for (connection, _) in &mut self.nodes {
            text += &info(connection, section).await?;
        }
        Ok(text)
    }
}

async fn info(connection: &mut MultiplexedConnection, section: &str) -> anyhow::Result<String> {
    redis::cmd("INFO").arg(section).query_async(connection).await.context("cannot read INFO from Redis")
}

async fn connect_node(url: &str) -> anyhow::Result<(MultiplexedConnection, Option<Process>)> {
    let mut connection =
        redis::Client::open(url)?.get_multiplexed_async_connection().await.context("cannot connect to Redis")?;
    let server = info(&mut connection, "server").await?;
    let pid = server.lines().find_map(|line| line.strip_prefix("process_id:")?.trim().parse().ok());
    // If Redis runs on another machine, this id can belong to a different process here.
    let process = pid.map(Process).filter(|process| {
        let name = fs::read_to_string(format!("/proc/{}/comm", process.0)).unwrap_or_default();
        name.starts_with("redis") || name.starts_with("valkey")
    });
    Ok((connection, process))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cpu_time_and_memory_of_this_process_can_be_read() {
        let this = Process(std::process::id());
        while this.cpu().unwrap() == Duration::ZERO {}
        assert!(this.resident_max().unwrap() > 1 << 20);
        assert!(Process(u32::MAX).cpu().is_none());
    }
}
