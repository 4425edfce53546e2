//! Keeps track of a listener's connections, and chooses the one to close when there is no room for a new one.
//!
//! A connection is idle while no request is in progress on it. Closing it costs the client a new handshake and nothing
//! else. A connection whose client does not read the response may be closed as well. The client with the most
//! connections loses one first, so somebody who opens many cannot push out the few of others.
//!
//! Rejected: an index of the connections by activity. Every request would have to update it. Instead, all connections
//! are scanned, a thousand at most, and only if there is no room.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{Notify, watch};
use tokio_util::sync::CancellationToken;

/// The connections of a listener.
pub struct Connections {
    /// The maximum number of connections.
    total: usize,
    /// The maximum number of connections of one client.
    share: usize,
    state: Mutex<State>,
    /// Notified when a connection has ended or may be closed.
    room: Notify,
}

#[derive(Default)]
struct State {
    open: HashMap<u64, OpenConnection>,
    /// The last sequence number. Connections and changes of their activity share one sequence.
    last: u64,
}

struct OpenConnection {
    /// The client whose share the connection counts towards. `None` for a trusted proxy.
    client: Option<IpAddr>,
    /// Whether a request is in progress.
    busy: bool,
    /// Whether the client does not read the response.
    stalled: bool,
    /// The sequence number of the last change of `busy` or `stalled`.
    since: u64,
    closed: CancellationToken,
}

/// A connection. It ends when this value is dropped.
pub struct Connection {
    connections: Arc<Connections>,
    id: u64,
    closed: CancellationToken,
    phase: watch::Sender<Phase>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Phase {
    /// The connection is new, or the head of a request has begun to arrive.
    Head,
    Request,
    BetweenRequests,
}

/// A request in progress. It ends when this value is dropped.
pub struct ActiveRequest(Arc<Connection>);

/// Why there is no room for a connection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NoRoom {
    /// The client has reached its share, and all of its connections are busy.
    Share,
    /// The listener is full, and all connections are busy.
    Total,
}

impl Connections {
    /// Allows `total` connections, of which one client can have `share`.
    pub fn new(total: usize, share: usize) -> Arc<Self> {
        Arc::new(Self { total, share, state: Mutex::default(), room: Notify::new() })
    }

    /// Admits a connection. If there is no room, closes one that is idle or stalled.
    pub fn admit(self: &Arc<Self>, client: Option<IpAddr>) -> Result<Connection, NoRoom> {
        let mut state = self.state.lock();
        let is_of_client = |open: &OpenConnection| client.is_some() && open.client == client;
        if state.open.values().filter(|open| is_of_client(open)).count() >= self.share {
            state.close_one(is_of_client).then_some(()).ok_or(NoRoom::Share)?;
        }
        if state.open.len() >= self.total {
            state.close_one(|_| true).then_some(()).ok_or(NoRoom::Total)?;
        }
        let (id, closed) = (state.next(), CancellationToken::new());
        let open = OpenConnection { client, busy: false, stalled: false, since: id, closed: closed.clone() };
        state.open.insert(id, open);
        Ok(Connection { connections: Arc::clone(self), id, closed, phase: watch::Sender::new(Phase::Head) })
    }

    /// Waits until a connection has ended or may be closed.
    pub async fn room(&self) {
        self.room.notified().await;
    }
}

impl State {
    fn next(&mut self) -> u64 {
        self.last += 1;
        self.last
    }

    /// Closes a connection of the client that has the most: the one that has been idle longest or, if none is idle,
    /// stalled longest. Returns whether there was one.
    fn close_one(&mut self, may_close: impl Fn(&OpenConnection) -> bool) -> bool {
        let mut counts = HashMap::<IpAddr, usize>::new();
        for client in self.open.values().filter_map(|open| open.client) {
            *counts.entry(client).or_default() += 1;
        }
        // A trusted proxy's connections carry many clients, and are closed last.
        let count = |open: &OpenConnection| open.client.map_or(0, |client| counts[&client]);
        let candidates = self.open.iter().filter(|(_, open)| (!open.busy || open.stalled) && may_close(open));
        let oldest =
            candidates.min_by_key(|(_, open)| (Reverse(count(open)), open.stalled, open.since)).map(|(id, _)| *id);
        let closed = oldest.and_then(|id| self.open.remove(&id));
        if let Some(open) = &closed {
            open.closed.cancel();
        }
        closed.is_some()
    }
}

impl Connection {
    /// Waits until the connection has to be closed.
    pub async fn closed(&self) {
        self.closed.cancelled().await;
    }

    /// Waits until the head of a request has taken this long.
    pub async fn head_lasts(&self, limit: Duration) {
        let mut phase = self.phase.subscribe();
        loop {
            let _ = phase.wait_for(|phase| *phase == Phase::Head).await;
            if tokio::time::timeout(limit, phase.changed()).await.is_err() {
                return;
            }
        }
    }

    /// Records that bytes have arrived.
    pub fn receive(&self) {
        if *self.phase.borrow() == Phase::BetweenRequests {
            self.phase.send_replace(Phase::Head);
        }
    }

    /// Begins a request. `None` if the connection is being closed: its response could not be sent.
    pub fn begin_request(self: &Arc<Self>) -> Option<ActiveRequest> {
        self.phase.send_replace(Phase::Request);
        self.update(|open| open.busy = true).then(|| ActiveRequest(Arc::clone(self)))
    }

    /// Sets whether the client does not read the response.
    pub fn set_stalled(&self, stalled: bool) {
        self.update(|open| open.stalled = stalled);
    }

    /// Updates the state of the connection. Returns `false` if it is being closed.
    fn update(&self, update: impl FnOnce(&mut OpenConnection)) -> bool {
        let mut state = self.connections.state.lock();
        let since = state.next();
        let Some(open) = state.open.get_mut(&self.id) else { return false };
        update(open);
        open.since = since;
        let may_be_closed = !open.busy || open.stalled;
        drop(state);
        if may_be_closed {
            self.connections.room.notify_one();
        }
        true
    }
}

impl Drop for ActiveRequest {
    fn drop(&mut self) {
        self.0.phase.send_replace(Phase::BetweenRequests);
        self.0.update(|open| open.busy = false);
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.connections.state.lock().open.remove(&self.id);
        self.connections.room.notify_one();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn client(last: u8) -> Option<IpAddr> {
        Some(IpAddr::from([127, 0, 0, last]))
    }

    fn admit(connections: &Arc<Connections>, last: u8) -> Arc<Connection> {
        Arc::new(connections.admit(client(last)).expect("room"))
    }

    fn is_closed(connection: &Connection) -> bool {
        connection.closed.is_cancelled()
    }

    #[test]
    fn the_connection_that_is_idle_longest_is_closed_and_never_a_busy_one() {
        let connections = Connections::new(3, 3);
        let (a, b, c) = (admit(&connections, 1), admit(&connections, 2), admit(&connections, 3));
        let request = a.begin_request();
        drop(b.begin_request());
        let _d = admit(&connections, 4);
        assert!(is_closed(&c), "it was idle since it was opened, the others since later");
        let _e = admit(&connections, 5);
        assert!(is_closed(&b) && !is_closed(&a));
        assert!(b.begin_request().is_none(), "no request begins on a connection that is being closed");
        drop(request);
        assert!(a.begin_request().is_some());
    }

    #[test]
    fn a_stalled_connection_is_closed_if_none_is_idle() {
        let connections = Connections::new(2, 2);
        let (a, b) = (admit(&connections, 1), admit(&connections, 2));
        let _response = a.begin_request();
        a.set_stalled(true);
        let c = admit(&connections, 3);
        assert!(is_closed(&b) && !is_closed(&a), "an idle connection first");
        let _request = c.begin_request();
        let d = admit(&connections, 4);
        assert!(is_closed(&a) && !is_closed(&c));
        let _other_request = d.begin_request();
        assert_eq!(connections.admit(client(5)).err(), Some(NoRoom::Total));
        d.set_stalled(true);
        d.set_stalled(false);
        assert_eq!(connections.admit(client(5)).err(), Some(NoRoom::Total), "the client reads again");
    }

    #[test]
    fn the_client_with_the_most_connections_loses_one_first() {
        let connections = Connections::new(4, 4);
        let few = admit(&connections, 1);
        let many: Vec<_> = (0..3).map(|_| admit(&connections, 2)).collect();
        let _responses: Vec<_> = many.iter().map(Connection::begin_request).collect();
        many.iter().for_each(|connection| connection.set_stalled(true));
        let _third = admit(&connections, 3);
        assert!(is_closed(&many[0]) && !is_closed(&few), "although `few` is idle");
    }

    #[test]
    fn a_client_at_its_limit_only_closes_its_own_idle_connections() {
        let connections = Connections::new(9, 2);
        let (other, a, b) = (admit(&connections, 1), admit(&connections, 2), admit(&connections, 2));
        let request = b.begin_request();
        let c = admit(&connections, 2);
        assert!(is_closed(&a) && !is_closed(&other));
        let _other_request = c.begin_request();
        assert_eq!(connections.admit(client(2)).err(), Some(NoRoom::Share));
        drop(a);
        assert_eq!(connections.admit(client(2)).err(), Some(NoRoom::Share), "a closed connection does not count");
        drop((request, b));
        assert!(connections.admit(client(2)).is_ok());
        let proxies: Vec<_> = (0..5).map(|_| connections.admit(None).map(Arc::new)).collect();
        assert!(proxies.iter().flatten().all(|proxy| !is_closed(proxy)), "a trusted proxy has no limit");
    }

    #[tokio::test]
    async fn waiting_for_room_ends_when_a_request_ends() {
        let connections = Connections::new(1, 1);
        let a = admit(&connections, 1);
        let request = a.begin_request();
        assert_eq!(connections.admit(client(2)).err(), Some(NoRoom::Total));
        drop(request);
        connections.room().await;
        assert!(connections.admit(client(2)).is_ok());
    }
}
