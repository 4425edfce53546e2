//! The primaries of a Cluster that do not answer, because they are dead, frozen or cut off.
//!
//! Each command to such a primary would wait for its timeout, or close the connection that all other primaries share. So
//! each primary is pinged over a connection of its own, and commands to a silent one fail at once.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::future::join_all;
use parking_lot::{Mutex, RwLock};
use recadero_core::store::StoreError;
use redis::{ErrorKind, RedisError, RedisResult};
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout};

use super::access::Logins;
use super::client::Connection;
use super::server::Server;
use super::slots::Node;

/// A primary is silent if a ping fails after at least this time, or if its port accepts no connection within it.
const SLOW_FAILURE: Duration = Duration::from_secs(1);

/// Part of the error of a command that was not sent.
const NOT_SENT: &str = "a primary of the Cluster does not answer";

#[derive(Default)]
pub struct SilentPrimaries {
    silent: RwLock<BTreeSet<Node>>,
    connections: Mutex<BTreeMap<Node, Connection>>,
}

impl SilentPrimaries {
    /// Whether this is the error of a command that was not sent. Its connection is intact.
    pub fn has_caused(error: &StoreError) -> bool {
        matches!(error, StoreError::Unavailable(text) if text.contains(NOT_SENT))
    }

    /// Fails if a command for a silent primary has to be sent. `needs` is only called while there is one.
    pub fn check(&self, needs: impl Fn(&Node) -> bool) -> RedisResult<()> {
        match self.silent.read().iter().find(|node| needs(node)) {
            Some((host, port)) => Err(RedisError::from((ErrorKind::Io, NOT_SENT, format!("{host}:{port}")))),
            None => Ok(()),
        }
    }

    pub fn contains(&self, node: &Node) -> bool {
        self.silent.read().contains(node)
    }

    /// Pings these primaries, and forgets all others.
    pub async fn ping_all(&self, primaries: Vec<(Node, Server)>, access: &Logins) {
        let is_primary = |node: &Node| primaries.iter().any(|(primary, _)| primary == node);
        self.silent.write().retain(is_primary);
        let mut connections = std::mem::take(&mut *self.connections.lock());
        let mut pings = Vec::new();
        for (node, server) in &primaries {
            pings.push(self.ping(node, server, connections.remove(node), access));
        }
        join_all(pings).await;
    }

    async fn ping(&self, node: &Node, server: &Server, connection: Option<Connection>, access: &Logins) {
        let started_at = Instant::now();
        let answered = async {
            let mut connection = match connection {
                Some(connection) => connection,
                None => server.connect(access).await.ok()?,
            };
            // An error that the server sends is an answer too.
            let reply = connection.send(&redis::cmd("PING")).await;
            reply.err().is_none_or(|error| error.code().is_some()).then_some(connection)
        };
        let connection = answered.await;
        // A server that only refuses new clients, for example after its password has changed, still serves the old ones.
        let is_silent = connection.is_none() && (started_at.elapsed() >= SLOW_FAILURE || !is_listening(node).await);
        let mut silent = self.silent.write();
        if is_silent {
            silent.insert(node.clone());
        } else {
            silent.remove(node);
        }
        let mut connections = self.connections.lock();
        connections.extend(connection.map(|connection| (node.clone(), connection)));
    }
}

async fn is_listening((host, port): &Node) -> bool {
    matches!(timeout(SLOW_FAILURE, TcpStream::connect((host.as_str(), *port))).await, Ok(Ok(_)))
}
