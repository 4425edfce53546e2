//! Decides when the connections of a process are closed.
//!
//! One task looks at all connections a few times per second, whichever pool they are in. A request on a kept connection
//! therefore needs no timer of its own, and takes no lock that other connections share.
//!
//! An idle connection is kept for the shortest of these times:
//!
//! - 50 s, while there are file descriptors to spare
//! - N - 1 s or N/2, whichever is longer, after `Keep-Alive: timeout=N`
//! - up to a second less than a connection had been idle that the host has recently closed
//! - 4 s behind an egress proxy, before a body of over 16 KiB, or after a request to the host has ended without a 2xx
//! - 0.5 s if the server seems to serve one connection at a time
//!
//! A new HTTPS connection costs as much as several requests, and most endpoints get events rarely. Connections are
//! therefore kept for up to 50 s, below the 60 s of many load balancers. hyper's pool cannot do this job, because it
//! has one timeout for all hosts and no total bound.
//!
//! `TCP_USER_TIMEOUT` notices a dead connection, since a kernel acknowledges however slow its application is. In three
//! cases, connections are kept for less time:
//!
//! - A large body does not fit into the receiver's buffer, so a live receiver that reads it late looks dead too. Such
//!   requests go without that timeout, and only on recently used connections. `TCP_INFO` tells the two apart, but needs
//!   unsafe code.
//! - An egress proxy acknowledges data even if it cannot pass it on, so the timeout notices nothing.
//! - An idle connection blocks a server that serves one at a time. A process cannot notice that its idle connection
//!   blocks another process, so it recognises such servers by their `Server` header.

use std::collections::HashMap;
use std::mem;
use std::num::NonZeroUsize;
use std::sync::{Arc, Weak};
use std::time::Duration;

use lru::LruCache;
use parking_lot::Mutex;
use recadero_core::ids::WorkspaceId;
use recadero_core::process::clock::Clock;
use tokio::net::TcpStream;
use tokio::time::sleep;
use url::Url;

use crate::attempt_context::AttemptContext;
use crate::connecting::socket::Socket;
use crate::descriptors;
use crate::kept_connections::connection::ConnectionState;
use crate::kept_connections::keep_alive::{CAUTIOUS_IDLE_MAX, IDLE_TIMEOUT_MIN, REMEMBERED_FOR, before_timeout};

/// The time between two sweeps. A connection is closed by the last sweep before its limit.
const SWEEP_EVERY: Duration = Duration::from_millis(250);

/// How long a connection is used. Only a new one follows a change of the host's addresses.
const AGE_MAX: Duration = Duration::from_secs(300);

/// How long a new connection waits for its first response until an idle one is suspected of blocking the server.
const BLOCKED_AFTER: Duration = Duration::from_secs(1);

/// Idle connections are closed while all connections use more than one in this many file descriptors.
const DESCRIPTORS_SHARE: usize = 2;

/// Idle connections may always use one in this many file descriptors, so that hanging receivers cannot cost all others
/// their connections.
const RESERVED_SHARE: usize = 32;

/// The maximum number of idle connections, which bounds the memory of their buffers.
const IDLE_CONNECTIONS_MAX: usize = 8192;

/// The maximum number of hosts whose limit is remembered while they have no connection.
const LIMITS_MAX: NonZeroUsize = NonZeroUsize::new(8192).expect("it is not 0");

/// The open connections of a sender, including those with client certificates.
pub struct OpenConnections {
    hosts: Mutex<Hosts>,
    /// How long any connection may be idle.
    idle_max: Duration,
    descriptors: usize,
    clock: Clock,
}

type HostAndPort = (String, u16);

struct Hosts {
    connected: HashMap<HostAndPort, Host>,
    /// The limits of hosts without a connection.
    limits: LruCache<HostAndPort, LearnedLimit>,
    has_shortage: bool,
}

struct Host {
    connections: Vec<Open>,
    limit: Option<LearnedLimit>,
}

/// How long a host's connections may be idle. It expires, because a restart of the server looks like a timeout.
#[derive(Clone, Copy)]
struct LearnedLimit {
    idle_max: Duration,
    expires_at: Duration,
}

struct Open {
    state: ConnectionState,
    opened_at: Duration,
    opened_for: Weak<AttemptContext>,
    workspace: WorkspaceId,
}

impl OpenConnections {
    /// Creates an empty set, whose connections may be idle for at most `idle_max`.
    pub fn new(idle_max: Duration, clock: Clock) -> Arc<Self> {
        let hosts = Hosts { connected: HashMap::new(), limits: LruCache::sparse(LIMITS_MAX), has_shortage: false };
        Arc::new(Self { hosts: Mutex::new(hosts), idle_max, descriptors: descriptors::limit(), clock })
    }

    /// Adds a connection that was opened for an attempt.
    pub fn add(
        self: &Arc<Self>,
        host: HostAndPort,
        stream: TcpStream,
        attempt: &Arc<AttemptContext>,
    ) -> (Socket, ConnectionState) {
        let (state, opened_at) = (ConnectionState::default(), self.clock.monotonic());
        state.lifetime().history().idle_since = opened_at;
        let (opened_for, workspace) = (Arc::downgrade(attempt), attempt.workspace.clone());
        let mut hosts = self.hosts.lock();
        if hosts.connected.is_empty() {
            tokio::spawn(self.clone().sweep_until_empty());
        }
        let limit = hosts.limits.pop(&host);
        let host = hosts.connected.entry(host).or_insert(Host { connections: Vec::new(), limit });
        host.connections.push(Open { state: state.clone(), opened_at, opened_for, workspace });
        (Socket::new(stream, state.clone(), self.clock.clone()), state)
    }

    /// Closes the connections to a URL's host that have been idle for longer than [`CAUTIOUS_IDLE_MAX`].
    pub fn close_long_idle(&self, url: &Url) {
        let host = (url.host_str().unwrap_or_default().to_owned(), url.port_or_known_default().unwrap_or_default());
        let (now, hosts) = (self.clock.monotonic(), self.hosts.lock());
        for open in hosts.connected.get(&host).into_iter().flat_map(|host| &host.connections) {
            if open.idle_for(now).is_some_and(|idle| idle > CAUTIOUS_IDLE_MAX) {
                open.state.lifetime().retire();
            }
        }
    }

    /// Makes the next sweep close half of the idle connections, because an attempt lacks what they hold.
    pub fn record_shortage(&self) {
        let mut hosts = self.hosts.lock();
        hosts.has_shortage = !hosts.connected.is_empty();
    }

    async fn sweep_until_empty(self: Arc<Self>) {
        loop {
            sleep(SWEEP_EVERY).await;
            let mut hosts = self.hosts.lock();
            hosts.sweep(self.idle_max, self.descriptors, self.clock.monotonic());
            if hosts.connected.is_empty() {
                return;
            }
        }
    }
}

impl Hosts {
    fn sweep(&mut self, idle_max: Duration, descriptors: usize, now: Duration) {
        let (mut busy, mut idle) = (0, 0);
        self.connected.retain(|name, host| {
            host.learn(now);
            let (host_busy, host_idle) = host.close_expired(idle_max, now);
            (busy, idle) = (busy + host_busy, idle + host_idle);
            if let Some(limit) = host.limit.filter(|_| host.connections.is_empty()) {
                self.limits.put(name.clone(), limit);
            }
            !host.connections.is_empty()
        });
        let mut budget = idle_budget(descriptors, busy);
        if mem::take(&mut self.has_shortage) {
            budget = budget.min(idle / 2);
        }
        if idle > budget {
            self.close_idle_beyond(budget, now);
        }
    }

    /// The workspaces with the most idle connections lose those that have been idle longest.
    fn close_idle_beyond(&self, budget: usize, now: Duration) {
        let all = self.connected.values().flat_map(|host| &host.connections);
        let kept = all.filter(|open| !open.state.lifetime().is_retired());
        let mut idle: Vec<_> = kept.filter_map(|open| Some((0, open.idle_for(now)?, open))).collect();
        idle.sort_unstable_by_key(|(_, idle_for, _)| *idle_for);
        let mut counts = HashMap::<WorkspaceId, usize>::new();
        for (rank, _, open) in &mut idle {
            let count = counts.entry(open.workspace.clone()).or_default();
            *count += 1;
            *rank = *count;
        }
        idle.sort_by_key(|(rank, ..)| *rank);
        idle.iter().skip(budget).for_each(|(.., open)| open.state.lifetime().retire());
    }
}

/// How many connections may be idle while `busy` others are in use.
fn idle_budget(descriptors: usize, busy: usize) -> usize {
    let free = (descriptors / DESCRIPTORS_SHARE).saturating_sub(busy);
    free.max(descriptors / RESERVED_SHARE).min(IDLE_CONNECTIONS_MAX)
}

impl Host {
    /// Applies what happened on each connection to the others, and forgets those that have ended.
    fn learn(&mut self, now: Duration) {
        self.limit.take_if(|limit| limit.expires_at <= now);
        let mut has_failed = false;
        self.connections.retain(|open| {
            // Read first: until then, the socket and the attempt can add to the history.
            let is_over = open.state.lifetime().has_ended() && open.state.open_requests() == 0;
            let mut history = open.state.lifetime().history();
            has_failed |= mem::take(&mut history.has_failed);
            // Servers have another timeout for the first request.
            let timeout = history.lost_after.take().filter(|_| history.idle_max.is_some());
            if let Some(timeout) = timeout.filter(|timeout| *timeout >= IDLE_TIMEOUT_MIN) {
                self.limit = Some(LearnedLimit { idle_max: before_timeout(timeout), expires_at: now + REMEMBERED_FOR });
            }
            !is_over
        });
        // The host may have moved, so the retry has to look up its name.
        if has_failed {
            for open in &self.connections {
                let mut history = open.state.lifetime().history();
                history.idle_max = history.idle_max.map(|idle_max| idle_max.min(CAUTIOUS_IDLE_MAX));
            }
        }
    }

    /// Closes the connections whose time is over. Returns how many are busy, and how many stay idle.
    fn close_expired(&self, idle_max: Duration, now: Duration) -> (usize, usize) {
        let idle_max = match self.limit {
            _ if self.seems_blocked(now) => Duration::ZERO,
            Some(limit) => limit.idle_max.min(idle_max),
            None => idle_max,
        };
        let (mut busy, mut idle) = (0, 0);
        for open in &self.connections {
            let (lifetime, idle_for) = (open.state.lifetime(), open.idle_for(now));
            let idle_max = lifetime.history().idle_max.unwrap_or(CAUTIOUS_IDLE_MAX).min(idle_max);
            let is_old = now >= open.opened_at + AGE_MAX && open.state.usage().requests > 0;
            // One that was retired during a request has to be woken again.
            if is_old || lifetime.is_retired() || idle_for.is_some_and(|idle_for| idle_for + SWEEP_EVERY > idle_max) {
                lifetime.retire();
            } else {
                idle += usize::from(idle_for.is_some());
            }
            busy += usize::from(idle_for.is_none());
        }
        (busy, idle)
    }

    /// Whether the server seems to serve one connection at a time: it answers on at most one, and another waits.
    fn seems_blocked(&self, now: Duration) -> bool {
        let is_served = |open: &&Open| open.state.usage().received > 0;
        let waits = |open: &Open| !is_served(&open) && open.is_busy() && now >= open.opened_at + BLOCKED_AFTER;
        self.connections.iter().filter(is_served).count() <= 1 && self.connections.iter().any(waits)
    }
}

impl Open {
    /// Whether a request is open, or the attempt that opened the connection may be about to send one.
    fn is_busy(&self) -> bool {
        (self.state.usage().requests == 0 && self.opened_for.strong_count() > 0) || self.state.open_requests() > 0
    }

    fn idle_for(&self, now: Duration) -> Option<Duration> {
        (!self.is_busy()).then(|| now.saturating_sub(self.state.lifetime().history().idle_since))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn idle_connections_are_closed_for_busy_ones_but_keep_a_reserve() {
        assert_eq!([0, 1000, 4000].map(|busy| idle_budget(4096, busy)), [2048, 1048, 128]);
        assert_eq!(idle_budget(usize::MAX, 0), IDLE_CONNECTIONS_MAX);
    }
}
