//! State shared between an attempt and the connector.
//!
//! hyper-util passes only a URI to a connector. It opens the connection inside the future of the request that needs it,
//! so the context is a task-local variable of that future.

use std::net::IpAddr;
use std::sync::{Arc, OnceLock};

use parking_lot::{Mutex, MutexGuard};
use recadero_core::attempts::attempt::{ConnectTimes, Shortage};
use recadero_core::attempts::egress::{Cause, Fault, Network, Reach, Stage};
use recadero_core::ids::WorkspaceId;
use tokio::time::Instant;

use crate::connecting::dial_log::DialLog;
use crate::connecting::failed_addresses::Failures;
use crate::kept_connections::connection::ConnectionState;
use crate::resolve::lookup_permits::LookupPermit;

tokio::task_local! {
    static CURRENT: Arc<AttemptContext>;
}

/// The attempt for which a connection is opened.
pub struct AttemptContext {
    /// The workspace of the event. The connection uses its share of limited resources.
    pub workspace: WorkspaceId,
    /// The addresses that were dialled.
    pub dials: DialLog,
    connect_times: Mutex<ConnectTimes>,
    connection: OnceLock<ConnectionState>,
    lookup_permit: Mutex<Option<LookupPermit>>,
    shortage: OnceLock<Shortage>,
    awaited: Mutex<Option<Awaited>>,
    progress: Mutex<Progress>,
    /// The recent failures of the URL, which change the order of its addresses.
    pub failures: OnceLock<Failures>,
}

/// How far a new connection has got.
#[derive(Clone, Copy, Default)]
pub struct Progress {
    /// The stage that it is in. `None` before it begins.
    pub stage: Option<Stage>,
    pub network: Option<Network>,
    /// The address that has connected, if the host has several.
    pub one_of_several: Option<IpAddr>,
}

/// A server of the operator for which a new connection waits.
#[derive(Clone, Copy)]
pub enum Awaited {
    /// The name servers, since this time.
    NameServers(Instant),
    /// The egress proxy, which has not accepted a connection yet.
    Proxy,
}

impl AttemptContext {
    /// Creates the context of an attempt, with the lookup permit if it had to wait for one.
    pub fn new(workspace: WorkspaceId, lookup_permit: Option<LookupPermit>) -> Arc<Self> {
        let lookup_permit = Mutex::new(lookup_permit);
        Arc::new(Self {
            workspace,
            dials: DialLog::default(),
            connect_times: Mutex::default(),
            connection: OnceLock::new(),
            lookup_permit,
            shortage: OnceLock::new(),
            awaited: Mutex::default(),
            progress: Mutex::default(),
            failures: OnceLock::new(),
        })
    }

    /// Takes the lookup permit, if the attempt waited for one.
    pub fn take_lookup_permit(&self) -> Option<LookupPermit> {
        self.lookup_permit.lock().take()
    }

    /// How long the phases of the last connection took.
    pub fn connect_times(&self) -> ConnectTimes {
        *self.connect_times.lock()
    }

    /// Records how long a phase took.
    pub fn record_time(&self, record: impl FnOnce(&mut ConnectTimes)) {
        record(&mut self.connect_times.lock());
    }

    /// Records the connection that was opened. The client reports it only if it is still open when the request begins.
    pub fn record_connection(&self, connection: ConnectionState) {
        let _ = self.connection.set(connection);
    }

    /// The connection that was opened for the attempt, if any.
    pub fn connection(&self) -> Option<ConnectionState> {
        self.connection.get().cloned()
    }

    /// Records that the connection failed because this process lacks a resource. Only the first shortage is kept.
    pub fn record_shortage(&self, shortage: Shortage) {
        let _ = self.shortage.set(shortage);
    }

    /// The resource that was lacking, if any.
    pub fn shortage(&self) -> Option<Shortage> {
        self.shortage.get().copied()
    }

    /// Records for which server of the operator the connection waits from now on.
    pub fn set_awaited(&self, awaited: Option<Awaited>) {
        *self.awaited.lock() = awaited;
    }

    /// The server of the operator for which the connection waits, or waited when it was abandoned.
    pub fn awaited(&self) -> Option<Awaited> {
        *self.awaited.lock()
    }

    /// Locks the progress of the new connection.
    pub fn progress(&self) -> MutexGuard<'_, Progress> {
        self.progress.lock()
    }

    /// How far the new connection got. `cause` is that of the failure, if there was one.
    pub fn reach(&self, cause: Option<Cause>) -> Reach {
        let Progress { stage, network, .. } = *self.progress();
        let fault = match (stage, cause, self.connection.get()) {
            (Some(stage), Some(cause), None) => Some(Fault { stage, cause }),
            _ => None,
        };
        Reach { network, fault }
    }

    /// The context of the future that is being polled.
    pub fn current() -> Option<Arc<Self>> {
        CURRENT.try_with(Clone::clone).ok()
    }

    /// Runs a future in this context.
    pub async fn scope<F: Future>(self: Arc<Self>, future: F) -> F::Output {
        CURRENT.scope(self, future).await
    }
}
