//! A private Redis Cluster with three primaries, each with or without a replica.

use std::time::Duration;

use super::STARTUP_TIMEOUT;
use super::ports::Port;
use super::redis::{Options, Redis};
use super::until;

const PRIMARIES: usize = 3;
const SLOTS: usize = 16_384;
/// The number of keys that are moved at once. There is a pause after each batch, so clients use the slot while it is
/// only partly moved.
const MIGRATION_BATCH: &str = "4";
const MIGRATION_PAUSE: Duration = Duration::from_millis(100);

/// The nodes. Until a failover, `replicas[n]` replicates `primaries[n]`.
pub struct RedisCluster {
    pub primaries: Vec<Redis>,
    pub replicas: Vec<Redis>,
    tls: Vec<Port>,
    // The ports over which the nodes communicate with each other.
    _buses: Vec<Port>,
}

impl RedisCluster {
    /// Starts a cluster. Waits until the nodes know each other and the replicas are in sync. After a second without its
    /// primary, a replica takes over.
    pub async fn start() -> Self {
        Self::start_with(&[]).await
    }

    /// Starts a cluster with additional arguments of `redis-server`. `TLS-PORT` is replaced with a different port for
    /// each node.
    pub async fn start_with(arguments: &[&str]) -> Self {
        Self::launch(2 * PRIMARIES, &[&["--cluster-node-timeout", "1000"], arguments].concat()).await
    }

    /// Starts a cluster in which each primary has this many replicas, and is replaced only on request.
    /// `replicas[n]` replicates `primaries[n % 3]`.
    pub async fn start_with_replicas(count: usize) -> Self {
        // Without the barrier, a replica can move to a new primary that has none for a moment.
        let arguments = ["--cluster-node-timeout", "8000", "--cluster-migration-barrier", "99"];
        Self::launch((1 + count) * PRIMARIES, &arguments).await
    }

    /// Starts only the primaries, for tests without a failover.
    pub async fn start_without_replicas(arguments: &[&str]) -> Self {
        Self::launch(PRIMARIES, arguments).await
    }

    async fn launch(node_count: usize, arguments: &[&str]) -> Self {
        let tls: Vec<Port> = (0..node_count).map(|_| Port::take()).collect();
        let buses: Vec<Port> = (0..node_count).map(|_| Port::take()).collect();
        let mut nodes = futures_util::future::join_all(buses.iter().zip(&tls).map(|(bus, tls)| {
            let (bus, tls) = (bus.number().to_string(), tls.number().to_string());
            let own = ["--cluster-enabled", "yes", "--cluster-port", &bus];
            let all =
                own.iter().chain(arguments).map(|it| if *it == "TLS-PORT" { tls.clone() } else { it.to_string() });
            Redis::start(Options { extra: all.collect(), ..Options::default() })
        }))
        .await;
        let share = SLOTS.div_ceil(PRIMARIES);
        for (number, node) in nodes.iter().enumerate() {
            node.cli(&["CLUSTER", "SET-CONFIG-EPOCH", &(number + 1).to_string()]).await;
            if number < PRIMARIES {
                let (first, last) = (number * share, ((number + 1) * share).min(SLOTS) - 1);
                node.cli(&["CLUSTER", "ADDSLOTSRANGE", &first.to_string(), &last.to_string()]).await;
            }
            let (port, bus) = (nodes[0].port().to_string(), buses[0].number().to_string());
            node.cli(&["CLUSTER", "MEET", "127.0.0.1", &port, &bus]).await;
        }
        let all_known = format!("cluster_known_nodes:{node_count}");
        for node in &nodes {
            let know_each_other = async || reply(node, &["CLUSTER", "INFO"]).await.contains(&all_known);
            until("the nodes know each other", STARTUP_TIMEOUT, know_each_other).await;
        }
        let replicas = nodes.split_off(PRIMARIES);
        for (primary, replica) in nodes.iter().cycle().zip(&replicas) {
            replica.cli(&["CLUSTER", "REPLICATE", &id(primary).await]).await;
        }
        let cluster = Self { primaries: nodes, replicas, tls, _buses: buses };
        for node in cluster.primaries.iter().chain(&cluster.replicas) {
            until("the cluster is complete", STARTUP_TIMEOUT, async || is_complete(node).await).await;
        }
        for replica in &cluster.replicas {
            let is_in_sync = async || reply(replica, &["INFO", "replication"]).await.contains("master_link_status:up");
            until("the replica is in sync", STARTUP_TIMEOUT, is_in_sync).await;
        }
        let replicas_of_each = cluster.replicas.len() / PRIMARIES;
        for primary in &cluster.primaries {
            let online = async || reply(primary, &["INFO", "replication"]).await.matches("state=online").count();
            until("the replicas are online", STARTUP_TIMEOUT, async || online().await == replicas_of_each).await;
        }
        cluster
    }

    /// The URLs of all nodes, for `RECADERO_REDIS_URL`.
    pub fn urls(&self) -> String {
        let nodes = self.primaries.iter().chain(&self.replicas);
        nodes.map(Redis::url).collect::<Vec<_>>().join(",")
    }

    /// The TLS port of the first primary.
    pub fn tls_port(&self) -> u16 {
        self.tls[0].number()
    }

    /// The slot of a key, according to the first replica.
    pub async fn slot(&self, key: &str) -> usize {
        redis::from_redis_value(self.replicas[0].cli(&["CLUSTER", "KEYSLOT", key]).await).unwrap()
    }

    /// The index of the primary that had a slot at the start.
    pub fn initial_primary(slot: usize) -> usize {
        slot / SLOTS.div_ceil(PRIMARIES)
    }

    /// Waits until the replica of a primary has taken over and the cluster is complete again.
    pub async fn wait_for_promotion(&self, number: usize) {
        let replica = &self.replicas[number];
        let leads = async || {
            reply(replica, &["INFO", "replication"]).await.contains("role:master") && is_complete(replica).await
        };
        until("the replica is promoted", STARTUP_TIMEOUT, leads).await;
    }

    /// Moves a slot and its keys from one primary to another, like `redis-cli --cluster reshard`.
    pub async fn migrate(&self, slot: usize, from: usize, to: usize) {
        let (slot, from, to) = (slot.to_string(), &self.primaries[from], &self.primaries[to]);
        let (source, target) = (id(from).await, id(to).await);
        to.cli(&["CLUSTER", "SETSLOT", &slot, "IMPORTING", &source]).await;
        from.cli(&["CLUSTER", "SETSLOT", &slot, "MIGRATING", &target]).await;
        let port = to.port().to_string();
        loop {
            let keys = from.cli(&["CLUSTER", "GETKEYSINSLOT", &slot, MIGRATION_BATCH]).await;
            let keys: Vec<String> = redis::from_redis_value(keys).unwrap();
            if keys.is_empty() {
                break;
            }
            let mut words = vec!["MIGRATE", "127.0.0.1", &port, "", "0", "5000", "KEYS"];
            words.extend(keys.iter().map(String::as_str));
            from.cli(&words).await;
            tokio::time::sleep(MIGRATION_PAUSE).await;
        }
        for node in [to, from] {
            node.cli(&["CLUSTER", "SETSLOT", &slot, "NODE", &target]).await;
        }
    }
}

async fn id(node: &Redis) -> String {
    reply(node, &["CLUSTER", "MYID"]).await
}

async fn is_complete(node: &Redis) -> bool {
    let info = reply(node, &["CLUSTER", "INFO"]).await;
    info.contains("cluster_state:ok") && info.contains("cluster_slots_ok:16384")
}

async fn reply(node: &Redis, words: &[&str]) -> String {
    redis::from_redis_value(node.cli(words).await).unwrap()
}
