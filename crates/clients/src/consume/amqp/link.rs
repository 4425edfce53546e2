//! A connection to RabbitMQ that is opened on first use and reopened after a loss.

use lapin::{Channel, Connection};
use tokio::sync::Mutex;

use super::error::with_timeout;
use super::{AmqpUrl, transport};
use crate::consume::amqp::topology::{self, Topology};
use crate::publisher::BrokerError;

/// The heartbeat interval, unless the URL sets another. A peer that is silent for twice as long counts as lost.
const HEARTBEAT_SECONDS: u16 = 10;

pub(super) struct Link {
    url: AmqpUrl,
    /// What the connection is used for. It is part of the connection's name.
    purpose: &'static str,
    required: RequiredTopology,
    /// Whether to declare missing entities or only check them.
    declare: bool,
    connection: Mutex<Option<Connection>>,
}

/// What must exist in RabbitMQ before a connection can be used.
pub(super) enum RequiredTopology {
    Nothing,
    Outcomes,
    All(Topology),
}

impl Link {
    pub(super) fn new(url: &AmqpUrl, purpose: &'static str) -> Self {
        let mut url = url.clone();
        url.uri.query.heartbeat.get_or_insert(HEARTBEAT_SECONDS);
        Self { url, purpose, required: RequiredTopology::Nothing, declare: false, connection: Mutex::default() }
    }

    /// Declares or checks this topology on every new connection before it is used.
    pub(super) fn requiring(mut self, required: RequiredTopology, declare: bool) -> Self {
        (self.required, self.declare) = (required, declare);
        self
    }

    pub(super) async fn connect(&self) -> Result<Connection, BrokerError> {
        let connecting = async { Ok(transport::connect(&self.url, self.purpose).await?) };
        with_timeout(connecting).await.map_err(|error| self.add_address(error))
    }

    /// Adds the server's address to an error and, for known causes, what to do about it.
    pub(super) fn add_address(&self, error: BrokerError) -> BrokerError {
        error.with_address(&self.address(), AmqpUrl::advice)
    }

    /// The URL without credentials, for messages.
    pub(super) fn address(&self) -> String {
        self.url.to_string()
    }

    /// Opens a channel, and a connection if there is none.
    pub(super) async fn channel(&self) -> Result<Channel, BrokerError> {
        let mut current = self.connection.lock().await;
        if let Some(connection) = current.as_ref().filter(|connection| connection.status().connected()) {
            let channel = with_timeout(async { Ok(connection.create_channel().await?) }).await;
            return channel.map_err(|error| self.add_address(error));
        }
        *current = None;
        let connection = self.connect().await?;
        self.prepare_on(&connection).await?;
        let channel = with_timeout(async { Ok(connection.create_channel().await?) }).await;
        *current = Some(connection);
        channel.map_err(|error| self.add_address(error))
    }

    /// Whether RabbitMQ currently reads nothing from this connection because of an alarm.
    pub(super) async fn is_blocked(&self) -> bool {
        self.connection.lock().await.as_ref().is_some_and(|connection| connection.status().blocked())
    }

    /// The maximum frame size of this connection in bytes. 0 means no limit.
    pub(super) async fn frame_bytes_max(&self) -> usize {
        let current = self.connection.lock().await;
        current.as_ref().map_or(0, |connection| connection.configuration().frame_max() as usize)
    }

    /// Closes the connection properly. RabbitMQ logs a warning if a client just disconnects.
    pub(super) async fn close(&self) {
        if let Some(connection) = self.connection.lock().await.take() {
            close_connection(&connection).await;
        }
    }

    /// Declares or checks the required topology again if there is a connection.
    pub(super) async fn prepare(&self) -> Result<(), BrokerError> {
        match self.connection.lock().await.as_ref() {
            Some(connection) => self.prepare_on(connection).await,
            None => Ok(()),
        }
    }

    async fn prepare_on(&self, connection: &Connection) -> Result<(), BrokerError> {
        let result = match &self.required {
            RequiredTopology::Nothing => Ok(()),
            RequiredTopology::Outcomes => topology::prepare_outcomes(connection, self.declare).await,
            RequiredTopology::All(topology) => topology.prepare(connection, self.declare).await.map(drop),
        };
        result.map_err(|error| self.add_address(error))
    }
}

/// Closes a connection properly and ignores errors.
pub(super) async fn close_connection(connection: &Connection) {
    let _ = with_timeout(async { Ok(connection.close(200, "OK".into()).await?) }).await;
}
