//! Opens connections to the target of the URL: one server, a Cluster, or the primary that Sentinels report.

use futures_util::future::{BoxFuture, FutureExt as _, TryFutureExt as _};
use redis::{ConnectionInfo, RedisResult};
use tokio::sync::mpsc::Receiver;

use super::access::Access;
use super::address::{Address, Sentinels};
use super::client::Connection;
use super::cluster::Cluster;
use super::error::{connection_error, is_command_unavailable};
use super::sentinel::connect_to_primary;
use super::server::Server;
use crate::store::redis::reply::{array, string};
use crate::store::{Result, StoreError};

/// Opens connections. Its errors name the server that failed.
pub struct Connector {
    target: Target,
    access: Access,
}

enum Target {
    Server(Box<Server>),
    Cluster(Box<Cluster>),
    Sentinels(Sentinels),
}

impl Connector {
    /// Parses one URL, or the URLs of several nodes of a Cluster, separated by commas.
    pub fn parse(urls: &str, access: Access) -> Result<Self> {
        let urls: Vec<&str> = urls.split(',').map(str::trim).filter(|url| !url.is_empty()).collect();
        let target = match Address::parse(&urls).map_err(StoreError::Refused)? {
            Address::Sentinels(sentinels) => Target::Sentinels(sentinels),
            Address::Nodes(infos) => match <[ConnectionInfo; 1]>::try_from(infos) {
                Ok([info]) => Target::Server(Box::new(Server::new(info))),
                Err(infos) => Target::Cluster(Box::new(Cluster::new(infos, &access)?)),
            },
        };
        Ok(Self { target, access })
    }

    /// Opens the first connection, and asks a single server whether it belongs to a Cluster.
    pub async fn open(mut self) -> Result<(Self, Connection)> {
        let mut connection = self.connect().await?;
        if let Target::Server(server) = &self.target {
            let mode = server_mode(&mut connection).await.map_err(|error| server.error(&error))?;
            match mode.as_deref() {
                Some("cluster") => {
                    let cluster = Cluster::new(vec![server.info().clone()], &self.access)?;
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
            Target::Sentinels(sentinels) => {
                connect_to_primary(sentinels, &self.access).map_ok(|(_, connection)| connection).boxed()
            }
        }
    }

    /// Subscribes to a channel over a separate connection, and returns its messages. They end with the connection.
    pub async fn subscribe(&self, channel: &str) -> Result<Receiver<Vec<u8>>> {
        match &self.target {
            Target::Server(server) => server.subscribe(channel, &self.access).await,
            Target::Cluster(cluster) => cluster.subscribe(channel, &self.access).await,
            Target::Sentinels(sentinels) => {
                let (primary, _) = connect_to_primary(sentinels, &self.access).await?;
                primary.subscribe(channel, &self.access).await
            }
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
            Target::Sentinels(sentinels) => sentinels.primary.username(),
        }
    }
}

/// Asks a server for its mode: `standalone`, `cluster` or `sentinel`. `None` if it does not say. Every user may ask.
async fn server_mode(connection: &mut Connection) -> RedisResult<Option<String>> {
    match connection.send(&redis::cmd("HELLO")).await {
        // With RESP2, the reply is a list of names and values.
        Ok(reply) => {
            let words = array(reply).unwrap_or_default().into_iter().map(|word| string(word).unwrap_or_default());
            Ok(words.skip_while(|word| word != "mode").nth(1))
        }
        Err(error) if is_command_unavailable(&error) => Ok(None),
        Err(error) => Err(error),
    }
}
