//! A connection to one server, or to the nodes of a Cluster.

use std::sync::Arc;
use std::time::Duration;

use redis::aio::{ConnectionLike, MultiplexedConnection};
use redis::cluster_async::ClusterConnection;
use redis::cluster_routing::{MultipleNodeRoutingInfo, Route, RoutingInfo, SingleNodeRoutingInfo, SlotAddr};
use redis::{Cmd, Pipeline, RedisResult, Value};

/// Time limit for opening a connection.
pub const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// Time limit for a reply.
pub const RESPONSE_TIMEOUT: Duration = Duration::from_secs(5);

/// A connection. Clones share it, and their commands are pipelined.
#[derive(Clone)]
pub struct Connection {
    client: Client,
    address: Arc<str>,
}

#[derive(Clone)]
enum Client {
    Server(MultiplexedConnection),
    Cluster(ClusterConnection),
}

impl Connection {
    /// A connection to one server.
    pub fn to_server(connection: MultiplexedConnection, address: Arc<str>) -> Self {
        Self { client: Client::Server(connection), address }
    }

    /// A connection to the nodes of a Cluster.
    pub fn to_cluster(connection: ClusterConnection, address: Arc<str>) -> Self {
        Self { client: Client::Cluster(connection), address }
    }

    /// Scheme, host and port of the server, or of some nodes of the Cluster, for messages.
    pub fn address(&self) -> &str {
        &self.address
    }

    /// Whether all keys are on the same server.
    pub fn is_one_server(&self) -> bool {
        matches!(self.client, Client::Server(_))
    }

    /// Sends a command and returns its reply.
    pub async fn send(&mut self, command: &Cmd) -> RedisResult<Value> {
        match &mut self.client {
            Client::Server(connection) => connection.req_packed_command(command).await,
            Client::Cluster(connection) => connection.req_packed_command(command).await,
        }
        .and_then(Value::extract_error)
    }

    /// Sends several commands in one write and returns their replies. On a Cluster, all their keys must be in one slot.
    ///
    /// This is not a transaction: after an error, the first one is returned, but the other commands may have taken
    /// effect.
    pub async fn send_all(&mut self, commands: &Pipeline) -> RedisResult<Vec<Value>> {
        // `MULTI` and `EXEC` have replies too, which would be mistaken for those of later commands.
        debug_assert!(!commands.is_transaction(), "transactions are not supported");
        if commands.is_empty() {
            return Ok(Vec::new()); // The client library refuses to send nothing.
        }
        let replies = match &mut self.client {
            Client::Server(connection) => connection.req_packed_commands(commands, 0, commands.len()).await?,
            Client::Cluster(connection) => connection.req_packed_commands(commands, 0, commands.len()).await?,
        };
        replies.into_iter().map(Value::extract_error).collect()
    }

    /// Sends a command that has no key to the primary that stores `key`.
    pub async fn send_to(&mut self, key: &str, command: Cmd) -> RedisResult<Value> {
        match &mut self.client {
            Client::Server(connection) => connection.req_packed_command(&command).await,
            Client::Cluster(connection) => {
                let primary = SingleNodeRoutingInfo::SpecificNode(Route::with_key(key, SlotAddr::Master));
                connection.route_command(command, RoutingInfo::SingleNode(primary)).await
            }
        }
        .and_then(Value::extract_error)
    }

    /// Sends a command to every primary and returns their replies in any order.
    pub async fn send_to_all_primaries(&mut self, command: Cmd) -> RedisResult<Vec<Value>> {
        match &mut self.client {
            Client::Server(_) => self.send(&command).await.map(|reply| vec![reply]),
            Client::Cluster(connection) => {
                let primaries = RoutingInfo::MultiNode((MultipleNodeRoutingInfo::AllMasters, None));
                match connection.route_command(command, primaries).await.and_then(Value::extract_error)? {
                    Value::Map(replies) => Ok(replies.into_iter().map(|(_, reply)| reply).collect()),
                    reply => Ok(vec![reply]),
                }
            }
        }
    }
}
