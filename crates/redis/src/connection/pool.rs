//! The connections that the store's operations share.
//!
//! A connection that fails is removed, and the next operation opens a new one. While the server cannot be reached,
//! operations fail at once instead of each waiting for a connection. A connection to a previous primary is replaced as
//! well.
//!
//! An operation that waits for replicas borrows a connection for itself, because `WAIT` blocks its connection.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use futures_util::future::{BoxFuture, FutureExt as _};
use recadero_core::store::{Result, StoreError};
use redis::{Cmd, Pipeline, Value};
use tokio::sync::{Mutex, Semaphore, SemaphorePermit};
use tokio::time::Instant;

use super::client::Connection;
use super::connector::Connector;
use super::error::store_error;
use super::script_call::{RawCall, ScriptCall};
use super::silent_primaries::SilentPrimaries;
use crate::scripts::replies::Reply;

/// The number of connections. Concurrent operations are pipelined on them.
const CONNECTIONS: usize = 2;
/// How long operations fail at once after a connection could not be opened.
const RECONNECT_DELAY: Duration = Duration::from_millis(100);
/// The maximum number of borrowed connections, and how long one is kept while nobody borrows it.
const BORROWED_MAX: usize = 16;
const SPARE_FOR: Duration = Duration::from_secs(30);
/// A spare connection is tested after this time, because a proxy may have closed it.
const SPARE_TESTED_AFTER: Duration = Duration::from_secs(1);

/// A fixed number of shared connections, which are used in turn. Clones share the pool.
///
/// `run`, `send` and `send_all` return boxed futures, to keep the futures of their many callers small.
#[derive(Clone)]
pub struct ConnectionPool {
    shared: Arc<Shared>,
    /// A borrowed connection that is used in place of the shared ones.
    pinned: Option<Connection>,
    /// Gets the microseconds that the server spends on the scripts of this clone.
    meter: Option<Arc<AtomicU64>>,
}

/// A connection that one operation has for itself. It is closed unless it is given back.
pub struct Borrowed<'a> {
    pub connection: Connection,
    shared: &'a Shared,
    _permit: SemaphorePermit<'a>,
}

impl Borrowed<'_> {
    /// Lets a later operation use the connection.
    pub fn give_back(self) {
        self.shared.spare.lock().push((Instant::now(), self.connection));
    }
}

struct Shared {
    connector: Connector,
    slots: [Slot; CONNECTIONS],
    next_slot: AtomicUsize,
    borrowers: Semaphore,
    /// The connections that were given back, and when. The latest is last.
    spare: parking_lot::Mutex<Vec<(Instant, Connection)>>,
}

/// The place of one connection.
#[derive(Default)]
struct Slot {
    state: parking_lot::Mutex<SlotState>,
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
    /// The current connection with its number, if there is one. Fails during [`RECONNECT_DELAY`].
    fn current(&self) -> Result<Option<(u64, Connection)>> {
        let state = self.state.lock();
        match &state.connect_error {
            Some(error) => Err(error.clone()),
            None => {
                let connection = state.connection.clone().filter(|connection| !connection.is_outdated());
                Ok(connection.map(|connection| (state.opened, connection)))
            }
        }
    }
}

impl ConnectionPool {
    /// Creates a pool that opens its connections on first use. [`Connector::open`] must have succeeded.
    pub fn new(connector: Connector) -> Self {
        let slots = std::array::from_fn(|_| Slot::default());
        let (next_slot, borrowers, spare) = (AtomicUsize::new(0), Semaphore::new(BORROWED_MAX), Default::default());
        Self { shared: Arc::new(Shared { connector, slots, next_slot, borrowers, spare }), pinned: None, meter: None }
    }

    /// Borrows a connection. Waits while all are borrowed.
    pub async fn borrow(&self) -> Result<Borrowed<'_>> {
        let shared = &*self.shared;
        let permit = shared.borrowers.acquire().await.expect("the semaphore is never closed");
        let mut spare = {
            let mut spare = shared.spare.lock();
            spare.retain(|(since, connection)| since.elapsed() < SPARE_FOR && !connection.is_outdated());
            spare.pop()
        };
        if let Some((since, connection)) = &mut spare
            && since.elapsed() >= SPARE_TESTED_AFTER
            && connection.is_one_server()
            && connection.send(&redis::cmd("PING")).await.is_err()
        {
            spare = None;
        }
        let connection = match spare {
            Some((_, connection)) => connection,
            None => {
                // This fails at once while the server cannot be reached.
                self.connection(0).await?;
                shared.connector.connect().await?
            }
        };
        Ok(Borrowed { connection, shared, _permit: permit })
    }

    /// A pool that sends everything over a borrowed connection.
    pub fn pinned_to(&self, borrowed: &Borrowed<'_>) -> Self {
        Self { pinned: Some(borrowed.connection.clone()), ..self.clone() }
    }

    /// A pool that adds the time of its scripts to a meter, in microseconds.
    pub fn metered_by(&self, meter: Arc<AtomicU64>) -> Self {
        Self { meter: Some(meter), ..self.clone() }
    }

    /// Opens connections that are not shared.
    pub fn connector(&self) -> &Connector {
        &self.shared.connector
    }

    /// Whether all keys are on the same server.
    pub fn is_one_server(&self) -> bool {
        self.shared.connector.is_one_server()
    }

    /// Runs a script.
    pub async fn run<R: Reply>(&self, call: &ScriptCall<R>) -> Result<R> {
        R::read(self.run_raw(&call.raw).await?)
    }

    fn run_raw<'a>(&'a self, call: &'a RawCall) -> BoxFuture<'a, Result<Value>> {
        if let Some(meter) = self.meter.as_deref() {
            return self.with_connection(async move |connection| call.run_metered(connection, meter).await).boxed();
        }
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
        let index = self.shared.next_slot.fetch_add(1, Ordering::Relaxed) % CONNECTIONS;
        let (number, mut connection) = match &self.pinned {
            Some(connection) => (None, connection.clone()),
            None => self.connection(index).await.map(|(number, connection)| (Some(number), connection))?,
        };
        let result = operation(&mut connection).await.map_err(|error| error.with_address(connection.address()));
        // `NotDurable` removes the connection too: a primary that lacks its replicas may have been replaced.
        if let Err(error @ (StoreError::Unavailable(_) | StoreError::NotDurable(_))) = &result
            && !SilentPrimaries::has_caused(error)
        {
            // The spare connections have probably ended too.
            self.shared.spare.lock().clear();
            let mut state = self.shared.slots[index].state.lock();
            // Another operation may have replaced the connection already.
            if Some(state.opened) == number {
                state.connection = None;
            }
        }
        result
    }

    /// The connection of a slot with its number. Opens it if there is none.
    async fn connection(&self, index: usize) -> Result<(u64, Connection)> {
        let slot = &self.shared.slots[index];
        if let Some(current) = slot.current()? {
            return Ok(current);
        }
        let _connecting = slot.connecting.lock().await;
        // Another operation may have opened a connection, or failed to, while this one waited for the lock.
        if let Some(current) = slot.current()? {
            return Ok(current);
        }
        let opened = self.shared.connector.connect().await;
        let mut state = slot.state.lock();
        match opened {
            Ok(connection) => {
                state.opened += 1;
                state.connection = Some(connection.clone());
                Ok((state.opened, connection))
            }
            Err(error) => {
                state.connect_error = Some(error.clone());
                let shared = self.shared.clone();
                tokio::spawn(async move {
                    tokio::time::sleep(RECONNECT_DELAY).await;
                    shared.slots[index].state.lock().connect_error = None;
                });
                Err(error)
            }
        }
    }
}
