//! A connection to one server, or to the nodes of a Cluster.

use std::sync::Arc;
use std::time::Duration;

use redis::aio::{ConnectionLike, MultiplexedConnection};
use redis::cluster_async::ClusterConnection;
use redis::cluster_routing::{MultipleNodeRoutingInfo, Route, RoutingInfo, SingleNodeRoutingInfo, Slot, SlotAddr};
use redis::{Arg, Cmd, Pipeline, RedisResult, Value};
use tokio_util::sync::CancellationToken;

use super::silent_primaries::SilentPrimaries;
use super::slots::{Node, SlotMap};

/// Time limit for opening a connection.
pub const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// Time limit for a reply.
pub const RESPONSE_TIMEOUT: Duration = Duration::from_secs(5);

/// A connection. Clones share it, and their commands are pipelined.
#[derive(Clone)]
pub struct Connection {
    client: Client,
    address: Arc<str>,
    /// Cancelled when another server has become a primary. The previous one may still accept writes, and lose them.
    replaced: Option<CancellationToken>,
}

#[derive(Clone)]
enum Client {
    Server(MultiplexedConnection),
    /// With the slots as they were when the connection was opened.
    Cluster(ClusterConnection, Arc<SlotMap>, Arc<SilentPrimaries>),
}

/// One of the primaries behind a connection.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Primary {
    /// Identifies the server, also in messages.
    pub address: String,
    /// On a Cluster, the node and one of its slots.
    pub(super) place: Option<(Node, Slot)>,
}

impl Primary {
    fn of_cluster((node, slot): (&Node, Slot)) -> Self {
        Self { address: format!("{}:{}", node.0, node.1), place: Some((node.clone(), slot)) }
    }
}

impl Connection {
    /// A connection to one server.
    pub fn to_server(connection: MultiplexedConnection, address: Arc<str>) -> Self {
        Self { client: Client::Server(connection), address, replaced: None }
    }

    /// A connection to the nodes of a Cluster.
    pub fn to_cluster(
        connection: ClusterConnection,
        slots: Arc<SlotMap>,
        silent: Arc<SilentPrimaries>,
        address: Arc<str>,
    ) -> Self {
        Self { client: Client::Cluster(connection, slots, silent), address, replaced: None }
    }

    /// Makes the connection outdated as soon as `replaced` is cancelled.
    pub fn until(self, replaced: CancellationToken) -> Self {
        Self { replaced: Some(replaced), ..self }
    }

    /// Whether the primaries have changed since the connection was opened.
    pub fn is_outdated(&self) -> bool {
        self.replaced.as_ref().is_some_and(CancellationToken::is_cancelled)
    }

    /// The primaries when the connection was opened.
    pub fn primaries(&self) -> Vec<Primary> {
        match &self.client {
            Client::Server(_) => vec![Primary { address: self.address.to_string(), place: None }],
            Client::Cluster(_, slots, _) => slots.primaries().map(Primary::of_cluster).collect(),
        }
    }

    /// Groups keys by the primary that stored them when the connection was opened.
    pub fn by_primary<'a>(&self, keys: &'a [String]) -> Vec<(Primary, Vec<&'a str>)> {
        let Client::Cluster(_, slots, _) = &self.client else {
            let all = |primary| (primary, keys.iter().map(String::as_str).collect());
            return self.primaries().into_iter().filter(|_| !keys.is_empty()).map(all).collect();
        };
        let mut groups: Vec<(Option<&Node>, Slot, Vec<&str>)> = Vec::new();
        for key in keys {
            let slot = Slot::for_key(key);
            let node = slots.primary_of(slot);
            match groups.iter_mut().find(|(other, ..)| *other == node) {
                Some((.., keys)) => keys.push(key),
                None => groups.push((node, slot, vec![key])),
            }
        }
        // Commands for a slot without a primary fail, wherever they are sent.
        let unknown = Node::default();
        groups
            .into_iter()
            .map(|(node, slot, keys)| (Primary::of_cluster((node.unwrap_or(&unknown), slot)), keys))
            .collect()
    }

    /// Sends several commands to one primary in one write, and returns each reply or error. A command with a key that
    /// the primary does not store fails.
    pub async fn send_all_to(&mut self, primary: &Primary, commands: Pipeline) -> RedisResult<Vec<RedisResult<Value>>> {
        self.check_silence(|slots, node| {
            primary.place.as_ref().is_some_and(|(_, slot)| slots.primary_of(*slot) == Some(node))
        })?;
        let count = commands.len();
        let replies = match (&mut self.client, &primary.place) {
            (Client::Cluster(connection, ..), Some((_, slot))) => {
                let route = SingleNodeRoutingInfo::SpecificNode(Route::with_slot(*slot, SlotAddr::Master));
                connection.route_pipeline(commands, 0, count, route).await?
            }
            (Client::Cluster(connection, ..), None) => connection.req_packed_commands(&commands, 0, count).await?,
            (Client::Server(connection), _) => connection.req_packed_commands(&commands, 0, count).await?,
        };
        Ok(replies.into_iter().map(Value::extract_error).collect())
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
        self.check_silence(|slots, node| is_for(command, slots, node))?;
        match &mut self.client {
            Client::Server(connection) => connection.req_packed_command(command).await,
            Client::Cluster(connection, ..) => connection.req_packed_command(command).await,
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
        self.check_silence(|slots, node| commands.cmd_iter().take(1).any(|command| is_for(command, slots, node)))?;
        let replies = match &mut self.client {
            Client::Server(connection) => connection.req_packed_commands(commands, 0, commands.len()).await?,
            Client::Cluster(connection, ..) => connection.req_packed_commands(commands, 0, commands.len()).await?,
        };
        replies.into_iter().map(Value::extract_error).collect()
    }

    /// Sends a command that has no key to the primary that stores `key`.
    pub async fn send_to(&mut self, key: &str, command: Cmd) -> RedisResult<Value> {
        self.check_silence(|slots, node| slots.primary_of(Slot::for_key(key)) == Some(node))?;
        match &mut self.client {
            Client::Server(connection) => connection.req_packed_command(&command).await,
            Client::Cluster(connection, ..) => {
                let primary = SingleNodeRoutingInfo::SpecificNode(Route::with_key(key, SlotAddr::Master));
                connection.route_command(command, RoutingInfo::SingleNode(primary)).await
            }
        }
        .and_then(Value::extract_error)
    }

    /// Sends a command to every primary and returns their replies in any order.
    pub async fn send_to_all_primaries(&mut self, command: Cmd) -> RedisResult<Vec<Value>> {
        self.check_silence(|slots, node| slots.primaries().any(|(primary, _)| primary == node))?;
        match &mut self.client {
            Client::Server(_) => self.send(&command).await.map(|reply| vec![reply]),
            Client::Cluster(connection, ..) => {
                let primaries = RoutingInfo::MultiNode((MultipleNodeRoutingInfo::AllMasters, None));
                match connection.route_command(command, primaries).await.and_then(Value::extract_error)? {
                    Value::Map(replies) => Ok(replies.into_iter().map(|(_, reply)| reply).collect()),
                    reply => Ok(vec![reply]),
                }
            }
        }
    }

    /// Fails at once if a command `needs` a primary that is known to be silent.
    fn check_silence(&self, needs: impl Fn(&SlotMap, &Node) -> bool) -> RedisResult<()> {
        match &self.client {
            Client::Server(_) => Ok(()),
            Client::Cluster(_, slots, silent) => silent.check(|node| needs(slots, node)),
        }
    }
}

/// Whether a node stores the first key of a command.
fn is_for(command: &Cmd, slots: &SlotMap, node: &Node) -> bool {
    let is_script = matches!(command.args_iter().next(), Some(Arg::Simple(b"EVAL" | b"EVALSHA")));
    // The script and the number of keys stand before the keys.
    let key = command.args_iter().nth(if is_script { 3 } else { 1 });
    matches!(key, Some(Arg::Simple(key)) if slots.primary_of(Slot::for_key(key)) == Some(node))
}
