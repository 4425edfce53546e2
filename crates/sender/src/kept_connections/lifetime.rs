//! What decides how long one connection stays open, and the means to close it.
//!
//! hyper-util's pool cannot be asked to close a connection. The connection's own task therefore does it: it is woken, reads
//! the end of the stream, and shuts TLS and TCP down in order. A request that is still queued goes back to the pool.

use std::net::IpAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::Context;
use std::time::Duration;

use futures_util::task::AtomicWaker;
use parking_lot::{Mutex, MutexGuard};

use crate::kept_connections::connection::ChosenConnection;

/// The lifetime of one connection.
#[derive(Default)]
pub struct Lifetime {
    history: Mutex<History>,
    /// Refers back to the connection, so it is removed when that ends.
    pooled: Mutex<Option<ChosenConnection>>,
    is_retired: AtomicBool,
    has_ended: AtomicBool,
    reader: AtomicWaker,
}

/// What attempts and the socket have observed. [`crate::kept_connections::open_connections`] draws the conclusions.
#[derive(Default)]
pub struct History {
    /// When the last request ended or the connection was opened, on the monotonic clock.
    pub idle_since: Duration,
    /// How long the connection may be idle. `None` before its first response.
    pub idle_max: Option<Duration>,
    /// Whether a request has failed since the last sweep.
    pub has_failed: bool,
    /// How long the connection had been idle when the other side gave it up.
    pub lost_after: Option<Duration>,
    /// The address of the other side, if its host has several.
    pub one_of_several: Option<IpAddr>,
    /// Whether the failures of a URL have chosen that address.
    pub is_steered: bool,
}

impl Lifetime {
    /// Locks the history.
    pub fn history(&self) -> MutexGuard<'_, History> {
        self.history.lock()
    }

    /// Records a response, after which the connection may be idle for `idle_max`.
    pub fn record_response(&self, chosen: &ChosenConnection, idle_max: Duration) {
        let is_first = self.history().idle_max.replace(idle_max).is_none();
        if is_first {
            let mut pooled = self.pooled.lock();
            *pooled = (!self.has_ended()).then(|| chosen.clone());
        }
        if idle_max.is_zero() {
            self.retire();
        }
    }

    /// Takes the connection out of the pool, and closes it unless a request is open.
    pub fn retire(&self) {
        if let Some(pooled) = &*self.pooled.lock() {
            pooled.retire();
        }
        self.is_retired.store(true, Ordering::Release);
        self.reader.wake();
    }

    /// Whether this side has decided to close the connection.
    pub fn is_retired(&self) -> bool {
        self.is_retired.load(Ordering::Acquire)
    }

    /// Like [`Self::is_retired`], and wakes the task when that changes.
    pub fn poll_retired(&self, context: &Context<'_>) -> bool {
        self.reader.register(context.waker());
        self.is_retired()
    }

    /// Records that the socket is closed.
    pub fn end(&self) {
        self.has_ended.store(true, Ordering::Release);
        self.pooled.lock().take();
        self.reader.take();
    }

    /// Whether the socket is closed.
    pub fn has_ended(&self) -> bool {
        self.has_ended.load(Ordering::Acquire)
    }
}
