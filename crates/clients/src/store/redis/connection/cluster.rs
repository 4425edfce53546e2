//! A Redis Cluster.

use std::sync::Arc;

use redis::cluster::ClusterClient;
use redis::{ConnectionInfo, Value};
use tokio::sync::mpsc::Receiver;

use super::access::Access;
use super::address::{PROTOCOL, tcp_settings};
use super::client::{CONNECT_TIMEOUT, Connection, RESPONSE_TIMEOUT};
use super::error::{connection_error, is_command_unavailable};
use super::server::Server;
use crate::store::{Result, StoreError};

/// Maximum number of nodes in a message.
const DISPLAYED_NODES_MAX: usize = 3;

pub struct Cluster {
    client: ClusterClient,
    /// The nodes in the URLs. The client finds the others through them.
    nodes: Vec<Server>,
    /// The addresses of the first nodes, for messages.
    address: Arc<str>,
}

impl Cluster {
    pub fn new(infos: Vec<ConnectionInfo>, access: &Access) -> Result<Self> {
        let nodes: Vec<_> = infos.iter().cloned().map(Server::new).collect();
        let mut builder = ClusterClient::builder(infos)
            .use_protocol(PROTOCOL)
            .retries(0)
            .connection_timeout(CONNECT_TIMEOUT)
            .response_timeout(RESPONSE_TIMEOUT)
            .tcp_settings(tcp_settings());
        if let Some(certificates) = access.tls_certificates() {
            builder = builder.certs(certificates);
        }
        let client = builder.build().map_err(|error| StoreError::Refused(error.to_string()))?;
        let address = format_addresses(&nodes).into();
        Ok(Self { client, nodes, address })
    }

    /// The user name in the first URL.
    pub fn username(&self) -> Option<&str> {
        self.nodes.first()?.username()
    }

    /// Opens connections to the nodes.
    pub async fn connect(&self, access: &Access) -> Result<Connection> {
        match self.client.get_async_connection().await {
            Ok(mut connection) => {
                // This names the present connections. Those that the client opens later have no name.
                if let Some(command) = access.set_name_command() {
                    let _ = command.query_async::<Value>(&mut connection).await;
                }
                Ok(Connection::to_cluster(connection, self.address.clone()))
            }
            // The client's error only says that it reached no node.
            Err(error) => Err(self.find_cause(access).await.unwrap_or_else(|| connection_error(&self.address, &error))),
        }
    }

    /// Connects to one node after the other, and returns the first error.
    async fn find_cause(&self, access: &Access) -> Option<StoreError> {
        for node in &self.nodes {
            match node.connect(access).await {
                Err(error) => return Some(error),
                Ok(mut connection) => match connection.send(&redis::cmd("PING")).await {
                    Err(error) if !is_command_unavailable(&error) => return Some(node.error(&error)),
                    _ => {}
                },
            }
        }
        None
    }

    /// Subscribes to a channel on the first node that can be reached. Every node gets the messages of all others.
    pub async fn subscribe(&self, channel: &str, access: &Access) -> Result<Receiver<Vec<u8>>> {
        let mut result = Err(StoreError::Unavailable("the URL contains no node".to_owned()));
        for node in &self.nodes {
            result = node.subscribe(channel, access).await;
            if result.is_ok() {
                break;
            }
        }
        result
    }
}

fn format_addresses(nodes: &[Server]) -> String {
    let addresses: Vec<_> = nodes.iter().take(DISPLAYED_NODES_MAX).map(Server::address).collect();
    let more = if nodes.len() > DISPLAYED_NODES_MAX { ", …" } else { "" };
    format!("{}{more}", addresses.join(", "))
}
