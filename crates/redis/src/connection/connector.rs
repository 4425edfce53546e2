//! Opens connections to the target of the URL: one server, a Cluster, or the primary that Sentinels report.

use futures_util::future::{BoxFuture, FutureExt as _};
use recadero_core::security::renewal::Renewal;
use recadero_core::store::{Result, StoreError};
use redis::{ConnectionInfo, RedisResult};
use tokio::sync::mpsc::Receiver;
use tokio_util::sync::CancellationToken;

use super::access::{Access, Logins};
use super::address::Address;
use super::client::{Connection, Primary};
use super::cluster::Cluster;
use super::error::{connection_error, is_command_unavailable};
use super::sentinel::SentinelGroup;
use super::server::Server;
use super::server_checks::hello_field;
use super::subscription::subscribe;
use crate::Options;

/// Opens connections. Its errors name the server that failed.
pub struct Connector {
    target: Target,
    access: Logins,
}

enum Target {
    Server(Box<Server>),
    Cluster(Box<Cluster>),
    Sentinels(Box<SentinelGroup>),
}

/// How many Sentinels or primaries of a Cluster have to confirm that a server is a primary. None may contradict.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Witnesses {
    /// The Sentinels that can be reached. A Cluster needs none: its nodes learn of a takeover within milliseconds.
    Reachable,
    Majority,
}

impl Connector {
    /// Parses one URL, or the URLs of several nodes of a Cluster, separated by commas.
    pub fn parse(urls: &str, access: Access) -> Result<Self> {
        let target = match Address::parse_list(urls).map_err(StoreError::Refused)? {
            Address::Sentinels(sentinels) => Target::Sentinels(Box::new(SentinelGroup::new(sentinels))),
            Address::Nodes(infos) => match <[ConnectionInfo; 1]>::try_from(infos) {
                Ok([info]) => Target::Server(Box::new(Server::new(info))),
                Err(infos) => Target::Cluster(Box::new(Cluster::new(infos)?)),
            },
        };
        Ok(Self { target, access: Logins { first: access, renewal: Renewal::default() } })
    }

    /// Lets new connections take their passwords and certificates from `renewal`.
    pub fn renewing(mut self, renewal: Renewal<Options>) -> Self {
        self.access.renewal = renewal;
        self
    }

    /// Opens the first connection, and asks a single server whether it belongs to a Cluster.
    pub async fn open(mut self) -> Result<(Self, Connection)> {
        let mut connection = self.connect().await?;
        if let Target::Server(server) = &self.target {
            let mode = server_mode(&mut connection).await.map_err(|error| server.error(&error))?;
            match mode.as_deref() {
                Some("cluster") => {
                    let cluster = Cluster::new(vec![server.info().clone()])?;
                    self.target = Target::Cluster(Box::new(cluster));
                    connection = self.connect().await?;
                }
                Some("sentinel") => {
                    let address = server.address();
                    return Err(StoreError::Refused(format!(
                        "{address}: this is a Sentinel; write the URL like redis-sentinel://host:port/service"
                    )));
                }
                _ => {}
            }
        }
        // If the URL lacks the password, connecting succeeds and all commands fail.
        match connection.send(&redis::cmd("PING")).await {
            Err(error) if !is_command_unavailable(&error) => Err(connection_error(connection.address(), &error)),
            _ => Ok((self, connection)),
        }
    }

    /// Opens a connection. The future is boxed, because it is large and every operation would contain it.
    pub fn connect(&self) -> BoxFuture<'_, Result<Connection>> {
        match &self.target {
            Target::Server(server) => server.connect(&self.access).boxed(),
            Target::Cluster(cluster) => cluster.connect(&self.access).boxed(),
            Target::Sentinels(sentinels) => sentinels.connect(&self.access).boxed(),
        }
    }

    /// Subscribes to a channel over a separate connection, and returns its messages. They end with the connection.
    pub async fn subscribe(&self, channel: &str) -> Result<Receiver<Vec<u8>>> {
        let (server, replaced) = match &self.target {
            Target::Server(server) => (Server::clone(server), CancellationToken::new()),
            // Every node gets the messages of all others.
            Target::Cluster(cluster) => (cluster.find_node(&self.access).await?.0, CancellationToken::new()),
            Target::Sentinels(sentinels) => sentinels.primary(&self.access).await?,
        };
        subscribe(&server, channel, &self.access, replaced).await
    }

    /// Whether Sentinels or a Cluster can replace a primary.
    pub fn has_failovers(&self) -> bool {
        !matches!(self.target, Target::Server(_))
    }

    /// Whether Sentinels report the primary.
    pub fn has_sentinels(&self) -> bool {
        matches!(self.target, Target::Sentinels(_))
    }

    /// Asks the Sentinels for the primary, for ever. Connections to another server become outdated.
    pub async fn follow_sentinels(&self) {
        if let Target::Sentinels(sentinels) = &self.target {
            sentinels.follow(&self.access).await;
        }
    }

    /// Waits for a few seconds at most while a Sentinel is replacing the primary. A Cluster pauses its clients itself.
    pub async fn wait_for_failover(&self) {
        if let Target::Sentinels(sentinels) = &self.target {
            sentinels.wait_for_failover().await;
        }
    }

    /// Asks a Cluster for its nodes. Connections become outdated if the primaries have changed.
    pub async fn follow_cluster(&self, connection: &mut Connection) -> Result<()> {
        let Target::Cluster(cluster) = &self.target else { return Ok(()) };
        cluster.refresh(connection, &self.access).await
    }

    /// Pings the primaries of a Cluster. Commands to one that does not answer then fail at once.
    pub async fn ping_primaries(&self) {
        if let Target::Cluster(cluster) = &self.target {
            cluster.ping_primaries(&self.access).boxed().await;
        }
    }

    /// Asks whether a server is still a primary. Returns the number of its replicas as far as the witnesses know it, or
    /// why they do not confirm it. A single server has no witnesses.
    pub async fn confirm_primary(&self, primary: &Primary, witnesses: Witnesses) -> std::result::Result<usize, String> {
        let needs_majority = witnesses == Witnesses::Majority;
        match (&self.target, &primary.place) {
            (Target::Sentinels(sentinels), _) => {
                sentinels.confirm_primary(&primary.address, needs_majority, &self.access).boxed().await
            }
            (Target::Cluster(cluster), Some((node, slot))) if needs_majority => {
                cluster.confirm_primary(node, *slot, &self.access).boxed().await.map(|()| 0)
            }
            _ => Ok(0),
        }
    }

    /// Whether all keys are on the same server. Only valid after [`Connector::open`].
    pub fn is_one_server(&self) -> bool {
        !matches!(self.target, Target::Cluster(_))
    }

    /// The user name in the URL.
    pub fn username(&self) -> Option<&str> {
        match &self.target {
            Target::Server(server) => server.username(),
            Target::Cluster(cluster) => cluster.username(),
            Target::Sentinels(sentinels) => sentinels.username(),
        }
    }
}

/// Asks a server for its mode: `standalone`, `cluster` or `sentinel`. `None` if it does not say. Every user may ask.
async fn server_mode(connection: &mut Connection) -> RedisResult<Option<String>> {
    match connection.send(&redis::cmd("HELLO")).await {
        Ok(reply) => Ok(hello_field(reply, "mode")),
        Err(error) if is_command_unavailable(&error) => Ok(None),
        Err(error) => Err(error),
    }
}
