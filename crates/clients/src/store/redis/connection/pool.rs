//! The connections that the store's operations share.
//!
//! A connection that fails is removed, and the next operation opens a new one. While the server cannot be reached,
//! operations fail at once instead of each waiting for a connection.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, PoisonError};
use std::time::Duration;

use futures_util::future::{BoxFuture, FutureExt as _};
use redis::{Cmd, Pipeline, Value};
use tokio::sync::Mutex;

use super::client::Connection;
use super::connector::Connector;
use super::error::store_error;
use super::script_call::ScriptCall;
use crate::store::{Result, StoreError};

/// The number of connections. Concurrent operations are pipelined on them.
const CONNECTIONS: usize = 2;
/// How long operations fail at once after a connection could not be opened.
const RECONNECT_DELAY: Duration = Duration::from_millis(100);

/// A fixed number of shared connections, which are used in turn. Clones share the pool.
///
/// `run`, `send` and `send_all` return boxed futures, to keep the futures of their many callers small.
#[derive(Clone)]
pub struct ConnectionPool(Arc<Shared>);

struct Shared {
    connector: Connector,
    slots: [Slot; CONNECTIONS],
    next_slot: AtomicUsize,
}

/// The place of one connection.
#[derive(Default)]
struct Slot {
    state: std::sync::Mutex<SlotState>,
    /// Held while a connection is opened, so that only one operation opens it. `state` must not be locked for so long.
    connecting: Mutex<()>,
}

#[derive(Default)]
struct SlotState {
    connection: Option<Connection>,
    /// The number of connections opened so far. It identifies the current one.
    opened: u64,
    /// Why the last connection could not be opened. Removed after [`RECONNECT_DELAY`].
    connect_error: Option<StoreError>,
}

impl Slot {
    fn state(&self) -> std::sync::MutexGuard<'_, SlotState> {
        // A poisoned state is still valid, because nothing can panic between changes that belong together.
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The current connection with its number, if there is one. Fails during [`RECONNECT_DELAY`].
    fn current(&self) -> Result<Option<(u64, Connection)>> {
        let state = self.state();
        match &state.connect_error {
            Some(error) => Err(error.clone()),
            None => Ok(state.connection.clone().map(|connection| (state.opened, connection))),
        }
    }
}

impl ConnectionPool {
    /// Creates a pool that opens its connections on first use. [`Connector::open`] must have succeeded.
    pub fn new(connector: Connector) -> Self {
        let slots = std::array::from_fn(|_| Slot::default());
        Self(Arc::new(Shared { connector, slots, next_slot: AtomicUsize::new(0) }))
    }

    /// Opens connections that are not shared.
    pub fn connector(&self) -> &Connector {
        &self.0.connector
    }

    /// Whether all keys are on the same server.
    pub fn is_one_server(&self) -> bool {
        self.0.connector.is_one_server()
    }

    /// Runs a script.
    pub fn run<'a>(&'a self, call: &'a ScriptCall) -> BoxFuture<'a, Result<Value>> {
        self.with_connection(async move |connection| call.run(connection).await).boxed()
    }

    /// Sends a command and returns its reply.
    pub fn send<'a>(&'a self, command: &'a Cmd) -> BoxFuture<'a, Result<Value>> {
        self.with_connection(async move |connection| connection.send(command).await.map_err(store_error)).boxed()
    }

    /// Sends several commands in one write and returns their replies. See [`Connection::send_all`].
    pub fn send_all<'a>(&'a self, commands: &'a Pipeline) -> BoxFuture<'a, Result<Vec<Value>>> {
        self.with_connection(async move |connection| connection.send_all(commands).await.map_err(store_error)).boxed()
    }

    /// Runs an operation on one of the connections. Its errors name the server.
    pub async fn with_connection<T>(&self, operation: impl AsyncFnOnce(&mut Connection) -> Result<T>) -> Result<T> {
        let index = self.0.next_slot.fetch_add(1, Ordering::Relaxed) % CONNECTIONS;
        let (number, mut connection) = self.connection(index).await?;
        let result = operation(&mut connection).await.map_err(|error| error.with_address(connection.address()));
        // `NotDurable` removes the connection too: a primary that lacks its replicas may have been replaced.
        if let Err(StoreError::Unavailable(_) | StoreError::NotDurable(_)) = &result {
            let mut state = self.0.slots[index].state();
            // Another operation may have replaced the connection already.
            if state.opened == number {
                state.connection = None;
            }
        }
        result
    }

    /// The connection of a slot with its number. Opens it if there is none.
    async fn connection(&self, index: usize) -> Result<(u64, Connection)> {
        let slot = &self.0.slots[index];
        if let Some(current) = slot.current()? {
            return Ok(current);
        }
        let _connecting = slot.connecting.lock().await;
        // Another operation may have opened a connection, or failed to, while this one waited for the lock.
        if let Some(current) = slot.current()? {
            return Ok(current);
        }
        let opened = self.0.connector.connect().await;
        let mut state = slot.state();
        match opened {
            Ok(connection) => {
                state.opened += 1;
                state.connection = Some(connection.clone());
                Ok((state.opened, connection))
            }
            Err(error) => {
                state.connect_error = Some(error.clone());
                let shared = self.0.clone();
                tokio::spawn(async move {
                    tokio::time::sleep(RECONNECT_DELAY).await;
                    shared.slots[index].state().connect_error = None;
                });
                Err(error)
            }
        }
    }
}
