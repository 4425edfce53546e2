//! A connection to RabbitMQ that is opened on first use and reopened after a loss.

use std::sync::Arc;
use std::time::Duration;

use lapin::options::QueueDeclareOptions;
use lapin::types::FieldTable;
use lapin::{Channel, Connection};
use recadero_core::messaging::publisher::BrokerError;
use tokio::sync::Mutex;
use tokio::time::Instant;

use crate::consumer_channel::ConsumerChannel;
use crate::error::{AmqpError, Refusal, with_timeout};
use crate::inbox::{Inboxes, MEMORY_BYTES_MAX};
use crate::keeper::TopologyKeeper;
use crate::{AmqpUrl, topology, transport};

/// The heartbeat interval, unless the URL sets another. A peer that is silent for twice as long counts as lost.
const HEARTBEAT_SECONDS: u16 = 10;
/// The smallest frames that RabbitMQ allows. lapin's buffers have room for 64 frames.
const SMALL_FRAME_BYTES: u32 = 8192;
/// RabbitMQ reports a quorum queue as empty if it does not answer within this time. It is then asked again.
const BUSY_AFTER: Duration = Duration::from_millis(250);
const SIZE_ATTEMPTS_MAX: usize = 4;

pub(super) struct Link {
    url: AmqpUrl,
    /// What the connection is used for. It is part of the connection's name.
    purpose: &'static str,
    required: RequiredTopology,
    /// The limit on the memory of received messages.
    memory_bytes_max: usize,
    connection: Mutex<Option<Arc<Connected>>>,
}

/// An open connection, and where its messages arrive.
pub(super) struct Connected {
    pub(super) connection: Connection,
    inboxes: Arc<Inboxes>,
}

/// How many messages of a queue are not delivered to a consumer, and how many consumers it has.
#[derive(Clone, Copy)]
pub(super) struct QueueSize {
    pub(super) ready: usize,
    pub(super) consumers: usize,
}

/// What must exist in RabbitMQ before a connection can be used.
pub(super) enum RequiredTopology {
    Nothing,
    /// The exchange for outcomes, which is declared or only checked.
    Outcomes {
        declare: bool,
    },
    All(Arc<TopologyKeeper>),
}

impl Link {
    pub(super) fn new(url: &AmqpUrl, purpose: &'static str) -> Self {
        let mut url = url.clone();
        url.uri.query.heartbeat.get_or_insert(HEARTBEAT_SECONDS);
        let (required, connection) = (RequiredTopology::Nothing, Mutex::default());
        Self { url, purpose, required, memory_bytes_max: MEMORY_BYTES_MAX, connection }
    }

    /// Declares or checks this topology on every new connection before it is used.
    pub(super) fn requiring(self, required: RequiredTopology) -> Self {
        Self { required, ..self }
    }

    pub(super) fn with_memory_bytes_max(self, memory_bytes_max: usize) -> Self {
        Self { memory_bytes_max, ..self }
    }

    /// Saves memory on a connection that carries no messages.
    pub(super) fn with_small_frames(mut self) -> Self {
        self.url.uri.query.frame_max = Some(SMALL_FRAME_BYTES);
        self
    }

    /// Opens a separate connection, on which no messages are received.
    pub(super) async fn connect(&self) -> Result<Connection, AmqpError> {
        Ok(self.open().await?.connection)
    }

    async fn open(&self) -> Result<Connected, AmqpError> {
        let connecting = transport::connect_with(&self.url, self.purpose, || Inboxes::new(self.memory_bytes_max));
        let connection = with_timeout(async { Ok(connecting.await?) }).await;
        match connection {
            Ok((connection, inboxes)) => Ok(Connected { connection, inboxes }),
            Err(AmqpError { error, refusal }) => Err(AmqpError { error: self.add_address(error), refusal }),
        }
    }

    /// Adds the server's address to an error and, for known causes, what to do about it.
    pub(super) fn add_address(&self, error: BrokerError) -> BrokerError {
        error.with_address(&self.address(), AmqpUrl::advice)
    }

    /// The URL without credentials, for messages.
    pub(super) fn address(&self) -> String {
        self.url.to_string()
    }

    /// The connection. Opens one if there is none.
    pub(super) async fn connected(&self) -> Result<Arc<Connected>, BrokerError> {
        let mut current = self.connection.lock().await;
        if let Some(connected) = current.as_ref().filter(|current| current.connection.status().connected()) {
            return Ok(Arc::clone(connected));
        }
        *current = None;
        let connected = Arc::new(self.open().await?);
        self.prepare_on(&connected.connection).await?;
        Ok(Arc::clone(current.insert(connected)))
    }

    /// Opens a channel, and a connection if there is none.
    pub(super) async fn channel(&self) -> Result<Channel, BrokerError> {
        self.channel_on(&*self.connected().await?).await
    }

    /// Opens a channel for a consumer, with the inbox for its messages.
    pub(super) async fn consumer_channel(&self, body_bytes_max: usize) -> Result<ConsumerChannel, BrokerError> {
        let connected = self.connected().await?;
        let channel = self.channel_on(&connected).await?;
        let inbox = connected.inboxes.open(channel.id(), body_bytes_max);
        Ok(ConsumerChannel::new(channel, inbox))
    }

    async fn channel_on(&self, connected: &Connected) -> Result<Channel, BrokerError> {
        let channel = with_timeout(async { Ok(connected.connection.create_channel().await?) }).await;
        channel.map_err(|error| self.add_address(error.into()))
    }

    /// The size of a queue. `None` if the user may not ask: RabbitMQ 4.2.6 and 4.3.0 require the permission `configure`.
    pub(super) async fn queue_size(&self, queue: &str) -> Result<Option<QueueSize>, BrokerError> {
        let channel = self.channel().await?;
        let declaring = async {
            let passive = QueueDeclareOptions { passive: true, ..QueueDeclareOptions::default() };
            let mut size = QueueSize { ready: 0, consumers: 0 };
            for _ in 0..SIZE_ATTEMPTS_MAX {
                let asked_at = Instant::now();
                let declared = channel.queue_declare(queue.into(), passive, FieldTable::default()).await?;
                (size.ready, size.consumers) = (declared.message_count() as usize, declared.consumer_count() as usize);
                if size.ready + size.consumers > 0 || asked_at.elapsed() < BUSY_AFTER {
                    break;
                }
            }
            let _ = channel.close(200, "OK".into()).await;
            Ok(size)
        };
        match with_timeout(declaring).await {
            Err(error) if error.is(Refusal::AccessRefused) => Ok(None),
            size => Ok(Some(size?)),
        }
    }

    /// Whether RabbitMQ currently reads nothing from this connection because of an alarm.
    pub(super) async fn is_blocked(&self) -> bool {
        self.connection.lock().await.as_ref().is_some_and(|current| current.connection.status().blocked())
    }

    /// The maximum frame size of this connection in bytes. 0 means no limit.
    pub(super) async fn frame_bytes_max(&self) -> usize {
        let current = self.connection.lock().await;
        current.as_ref().map_or(0, |current| current.connection.configuration().frame_max() as usize)
    }

    /// Closes the connection properly. RabbitMQ logs a warning if a client just disconnects.
    pub(super) async fn close(&self) {
        if let Some(connected) = self.connection.lock().await.take() {
            close_connection(&connected.connection).await;
        }
    }

    /// Declares or checks the required topology again if there is a connection.
    pub(super) async fn prepare(&self) -> Result<(), BrokerError> {
        match self.connection.lock().await.as_ref() {
            Some(connected) => self.prepare_on(&connected.connection).await,
            None => Ok(()),
        }
    }

    async fn prepare_on(&self, connection: &Connection) -> Result<(), BrokerError> {
        let result = match &self.required {
            RequiredTopology::Nothing => Ok(()),
            RequiredTopology::Outcomes { declare } => topology::prepare_outcomes(connection, *declare).await,
            RequiredTopology::All(keeper) => keeper.prepare(connection).await,
        };
        result.map_err(|error| self.add_address(error))
    }
}

/// Closes a connection properly and ignores errors.
pub(super) async fn close_connection(connection: &Connection) {
    let _ = with_timeout(async { Ok(connection.close(200, "OK".into()).await?) }).await;
}
