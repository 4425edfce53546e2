//! One server: a single Redis, a node of a Cluster, or a Sentinel.

use std::sync::Arc;

use redis::aio::MultiplexedConnection;
use redis::{
    AsyncConnectionConfig, Client, ConnectionAddr, ConnectionInfo, IntoConnectionInfo, Msg, ProtocolVersion, PushInfo,
    PushKind, RedisConnectionInfo, RedisError, Value,
};
use tokio::sync::mpsc::{Receiver, channel};

use super::access::Access;
use super::address::{PROTOCOL, format_address, tcp_settings};
use super::client::{CONNECT_TIMEOUT, Connection, RESPONSE_TIMEOUT};
use super::error::{connection_error, store_error};
use crate::store::{Result, StoreError};

/// Maximum number of unread messages of a subscription. Further messages are lost.
const UNREAD_MESSAGES_MAX: usize = 1_024;

/// A server and the user's credentials for it.
#[derive(Clone)]
pub struct Server {
    info: ConnectionInfo,
    address: Arc<str>,
}

impl Server {
    pub fn new(info: ConnectionInfo) -> Self {
        let address = format_address(info.addr()).into();
        Self { info, address }
    }

    pub fn at(host: String, port: u16, is_encrypted: bool, settings: RedisConnectionInfo) -> Result<Self> {
        let address = match is_encrypted {
            true => ConnectionAddr::TcpTls { host, port, insecure: false, tls_params: None },
            false => ConnectionAddr::Tcp(host, port),
        };
        let info = address.into_connection_info().map_err(store_error)?;
        Ok(Self::new(info.set_redis_settings(settings).set_tcp_settings(tcp_settings())))
    }

    /// Scheme, host and port, for messages.
    pub fn address(&self) -> &str {
        &self.address
    }

    pub fn info(&self) -> &ConnectionInfo {
        &self.info
    }

    /// The user name in the URL.
    pub fn username(&self) -> Option<&str> {
        self.info.redis_settings().username()
    }

    /// The error of a connection to this server.
    pub fn error(&self, error: &RedisError) -> StoreError {
        connection_error(&self.address, error)
    }

    /// Opens a connection.
    pub async fn connect(&self, access: &Access) -> Result<Connection> {
        let connection = self.open(PROTOCOL, &timeouts(), access).await?;
        Ok(Connection::to_server(connection, self.address.clone()))
    }

    async fn open(
        &self,
        protocol: ProtocolVersion,
        config: &AsyncConnectionConfig,
        access: &Access,
    ) -> Result<MultiplexedConnection> {
        let settings = self.info.redis_settings().clone().set_protocol(protocol);
        let info = self.info.clone().set_redis_settings(settings);
        let connecting = async {
            let client = match (info.addr(), access.tls_certificates()) {
                (ConnectionAddr::TcpTls { .. }, Some(certificates)) => Client::build_with_tls(info, certificates)?,
                _ => Client::open(info)?,
            };
            let mut connection = client.get_multiplexed_async_connection_with_config(config).await?;
            if let Some(command) = access.set_name_command() {
                // The name is optional. A user without the permission to set it can still use the connection.
                match command.query_async::<Value>(&mut connection).await {
                    Err(error) if error.is_connection_dropped() || error.is_io_error() => return Err(error),
                    _ => {}
                }
            }
            Ok(connection)
        };
        connecting.await.map_err(|error: RedisError| self.error(&error))
    }

    /// Subscribes to a channel over a separate connection, and returns its messages. They end with the connection.
    pub async fn subscribe(&self, channel_name: &str, access: &Access) -> Result<Receiver<Vec<u8>>> {
        let (push_sender, mut pushes) = channel(UNREAD_MESSAGES_MAX);
        let config = timeouts().set_push_sender(move |push: PushInfo| match push.kind {
            PushKind::Message => push_sender.try_send(push).map_err(drop),
            _ => Ok(()),
        });
        // With RESP2, the client library cannot set the name of a connection for subscriptions.
        let mut connection = self.open(ProtocolVersion::RESP3, &config, access).await?;
        connection.subscribe(channel_name).await.map_err(|error| self.error(&error))?;
        // The configuration has a sender too. Without it, `pushes` ends when the connection does.
        drop(config);
        let (sender, receiver) = channel(UNREAD_MESSAGES_MAX);
        tokio::spawn(async move {
            // The subscription lasts as long as the connection.
            let _connection = connection;
            loop {
                let push = tokio::select! {
                    biased;
                    () = sender.closed() => break,
                    push = pushes.recv() => push,
                };
                let Some(push) = push else { break };
                if let Some(message) = Msg::from_push_info(push) {
                    let _ = sender.try_send(message.get_payload_bytes().to_vec());
                }
            }
        });
        Ok(receiver)
    }
}

fn timeouts() -> AsyncConnectionConfig {
    AsyncConnectionConfig::new()
        .set_connection_timeout(Some(CONNECT_TIMEOUT))
        .set_response_timeout(Some(RESPONSE_TIMEOUT))
}
