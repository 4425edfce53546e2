//! Finds the primary through Sentinels, and follows it.
//!
//! During a failover the Sentinels disagree, and the previous primary accepts writes for about ten more seconds. All
//! Sentinels are therefore asked, and the one with the newest configuration decides.
//!
//! What is written between the promotion and the news of it is lost, and its deliveries repeat. So operations wait from the
//! moment a Sentinel announces a failover, which is a few tenths of a second before the promotion.
//!
//! Rejected:
//!
//! - The client library's `SentinelClient`. Its errors do not say which server failed, and its connections cannot have a
//!   name.
//! - Subscribing to `+switch-master`. It is announced last, and a lost message would not be noticed.

mod report;

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt as _, StreamExt as _};
use recadero_core::store::{Result, StoreError};
use redis::{RedisResult, Value};
use tokio::sync::{Mutex, watch};
use tokio::time::{Instant, sleep, timeout, timeout_at};
use tokio_util::sync::CancellationToken;

use self::report::Report;
use super::access::Logins;
use super::address::Sentinels;
use super::client::Connection;
use super::error::is_command_unavailable;
use super::server::Server;
use super::slots::Node;
use super::subscription::subscribe;
use crate::connection::reply::string;

/// How long to wait for the next Sentinel once one has replied, and once most have.
const WAIT_FOR_MAJORITY: Duration = Duration::from_secs(1);
const WAIT_FOR_OTHERS: Duration = Duration::from_millis(200);

/// The pause between two polls, usually and during a failover.
const POLL_EVERY: Duration = Duration::from_millis(500);
const POLL_IN_FAILOVER_EVERY: Duration = Duration::from_millis(50);

/// The channel on which a Sentinel announces a failover, and the pause before subscribing again.
const FAILOVER_CHANNEL: &str = "+try-failover";
const SUBSCRIBE_AGAIN_AFTER: Duration = Duration::from_secs(5);

/// How long operations wait for a failover. It may never end, and the primary may work.
const FAILOVER_WAIT_MAX: Duration = Duration::from_secs(4);

/// The Sentinels of the URL.
pub struct SentinelGroup {
    sentinels: Sentinels,
    /// Locked while the Sentinels are asked, so an older reply never replaces a newer one.
    state: Mutex<State>,
    /// Since when a Sentinel is replacing the primary.
    failover: watch::Sender<Option<Instant>>,
}

struct State {
    /// The connection to each Sentinel, if it is open.
    connections: Vec<Option<Connection>>,
    /// The last poll, and when it began.
    last: Option<(Instant, Result<Arc<Poll>>)>,
    primary: Option<Node>,
    /// Cancelled when `primary` changes.
    replaced: CancellationToken,
}

/// What the Sentinels reported at one time.
struct Poll {
    reports: Vec<Report>,
    primary: Server,
    replaced: CancellationToken,
}

impl SentinelGroup {
    pub fn new(sentinels: Sentinels) -> Self {
        let connections = vec![None; sentinels.hosts.len()];
        let state = State { connections, last: None, primary: None, replaced: CancellationToken::new() };
        Self { sentinels, state: Mutex::new(state), failover: watch::Sender::new(None) }
    }

    /// The user name in the URL.
    pub fn username(&self) -> Option<&str> {
        self.sentinels.primary.username()
    }

    /// The primary, and what is cancelled when another server replaces it. Asking is what notices a change.
    pub async fn primary(&self, access: &Logins) -> Result<(Server, CancellationToken)> {
        let poll = self.poll(access).await?;
        Ok((poll.primary.clone(), poll.replaced.clone()))
    }

    /// Asks for the primary, for ever. Errors are ignored, because the store's operations report an outage.
    pub async fn follow(&self, access: &Logins) {
        let polling = async {
            let mut failover = self.failover.subscribe();
            loop {
                let pause = if failover.borrow_and_update().is_some() { POLL_IN_FAILOVER_EVERY } else { POLL_EVERY };
                let _ = timeout(pause, failover.changed()).await;
                let _ = self.poll(access).await;
            }
        };
        let listening: Vec<_> = self.sentinels.hosts.iter().map(|node| self.listen(node, access).boxed()).collect();
        tokio::join!(biased; join_all(listening), polling);
    }

    /// Takes in the announcements of a Sentinel, for ever. If the user may not subscribe, polls find a failover later.
    async fn listen(&self, node: &Node, access: &Logins) {
        let beginning = format!("master {} ", self.sentinels.service);
        loop {
            if let Ok(sentinel) = self.sentinel_at(node, access)
                && let Ok(mut messages) = subscribe(&sentinel, FAILOVER_CHANNEL, access, CancellationToken::new()).await
            {
                while let Some(message) = messages.recv().await {
                    if message.starts_with(beginning.as_bytes()) {
                        self.note_failover(true, Instant::now());
                    }
                }
            }
            sleep(SUBSCRIBE_AGAIN_AFTER).await;
        }
    }

    /// Takes in whether a failover was running at some time.
    fn note_failover(&self, is_running: bool, at: Instant) {
        self.failover.send_if_modified(|since| {
            let is_news = since.map_or(is_running, |since| !is_running && since < at);
            if is_news {
                *since = is_running.then_some(at);
            }
            is_news
        });
    }

    /// Waits while a Sentinel is replacing the primary.
    pub async fn wait_for_failover(&self) {
        let Some(since) = *self.failover.borrow() else { return };
        let ended = async { self.failover.subscribe().wait_for(Option::is_none).await.is_ok() };
        let _ = timeout_at(since + FAILOVER_WAIT_MAX, ended).boxed().await;
    }

    /// Connects to the primary.
    pub async fn connect(&self, access: &Logins) -> Result<Connection> {
        let (primary, replaced) = self.primary(access).await?;
        let mut connection = primary.connect(access).await?;
        // During a failover, a Sentinel can still report the old primary.
        if is_replica(&mut connection).await.map_err(|error| primary.error(&error))? {
            let text = format!("{}: this is a replica, but the Sentinels report it as the primary", primary.address());
            return Err(StoreError::Unavailable(text));
        }
        Ok(connection.until(replaced))
    }

    /// Checks that no Sentinel is replacing the server at `address`. With `needs_majority`, most of them must say so.
    /// Returns the number of working replicas that they know.
    pub async fn confirm_primary(
        &self,
        address: &str,
        needs_majority: bool,
        access: &Logins,
    ) -> std::result::Result<usize, String> {
        let poll = match self.poll(access).await {
            Ok(poll) => poll,
            Err(error) => return if needs_majority { Err(error.to_string()) } else { Ok(0) },
        };
        if poll.primary.address() != address {
            return Err(format!("the Sentinels report that {} has taken over", poll.primary.address()));
        }
        let quorum = if needs_majority { self.majority() } else { 1 };
        report::agreement(&poll.reports, quorum)
    }

    fn majority(&self) -> usize {
        self.sentinels.hosts.len() / 2 + 1
    }

    /// Asks all Sentinels. Callers that wait at the same time share the next poll.
    async fn poll(&self, access: &Logins) -> Result<Arc<Poll>> {
        let wanted_at = Instant::now();
        let mut state = self.state.lock().await;
        if let Some((_, poll)) = state.last.as_ref().filter(|(began_at, _)| *began_at > wanted_at) {
            return poll.clone();
        }
        let began_at = Instant::now();
        let poll = self.ask_all(&mut state.connections, access).await.and_then(|reports| {
            let newest = report::newest(&reports).expect("at least one Sentinel has replied");
            let (host, port) = newest.primary.clone();
            let primary = Server::at(host, port, self.sentinels.is_encrypted, self.sentinels.primary.clone())?;
            let primary = primary.announced_by(&newest.sentinel_host);
            if state.primary.replace(newest.primary.clone()).is_some_and(|previous| previous != newest.primary) {
                tracing::info!(server = primary.address(), "the Sentinels report another primary of Redis");
                std::mem::take(&mut state.replaced).cancel();
            }
            Ok(Arc::new(Poll { reports, primary, replaced: state.replaced.clone() }))
        });
        self.note_failover(poll.as_ref().is_ok_and(|poll| report::agreement(&poll.reports, 1).is_err()), began_at);
        state.last = Some((began_at, poll.clone()));
        poll
    }

    /// The reports of the Sentinels that reply in time. There is at least one.
    async fn ask_all(&self, connections: &mut [Option<Connection>], access: &Logins) -> Result<Vec<Report>> {
        let requests = self.sentinels.hosts.iter().zip(connections);
        let mut requests: FuturesUnordered<_> =
            requests.map(|(sentinel, connection)| self.ask(sentinel, connection, access).boxed()).collect();
        let (mut reports, mut last_error) = (Vec::new(), "is missing in the URL".to_owned());
        loop {
            let next = match reports.len() {
                0 => requests.next().await,
                count if count < self.majority() => timeout(WAIT_FOR_MAJORITY, requests.next()).await.ok().flatten(),
                _ => timeout(WAIT_FOR_OTHERS, requests.next()).await.ok().flatten(),
            };
            match next {
                Some(Ok(report)) => reports.push(report),
                Some(Err(StoreError::Unavailable(text) | StoreError::Refused(text))) => last_error = text,
                Some(Err(error)) => last_error = error.to_string(),
                None if reports.is_empty() => return Err(StoreError::Unavailable(format!("Sentinel {last_error}"))),
                None => return Ok(reports),
            }
        }
    }

    fn sentinel_at(&self, (host, port): &Node, access: &Logins) -> Result<Server> {
        Server::sentinel_at(host.clone(), *port, access.first.sentinel_tls.unwrap_or(self.sentinels.is_encrypted))
    }

    /// Asks one Sentinel. The connection is kept only if it replies.
    async fn ask(&self, node: &Node, kept: &mut Option<Connection>, access: &Logins) -> Result<Report> {
        let sentinel = self.sentinel_at(node, access)?;
        let service = &self.sentinels.service;
        // The Sentinel may have closed the connection since it was used.
        if let Some(mut connection) = kept.take()
            && let Ok(report) = Report::ask(&sentinel, &mut connection, service).await
        {
            *kept = Some(connection);
            return Ok(report);
        }
        let mut connection = sentinel.connect(access).await?;
        let report = Report::ask(&sentinel, &mut connection, service).await?;
        *kept = Some(connection);
        Ok(report)
    }
}

/// Whether the server is a replica. `false` if the user may not ask.
async fn is_replica(connection: &mut Connection) -> RedisResult<bool> {
    match connection.send(&redis::cmd("ROLE")).await {
        Ok(Value::Array(reply)) => {
            let role = reply.into_iter().next().and_then(|role| string(role).ok());
            return Ok(role.is_some_and(|role| role != "master"));
        }
        Ok(_) => {}
        Err(error) if is_command_unavailable(&error) => {}
        Err(error) => return Err(error),
    }
    let mut info = redis::cmd("INFO");
    info.arg("replication");
    match connection.send(&info).await {
        Ok(reply) => Ok(string(reply).is_ok_and(|info| info.contains("role:slave"))),
        Err(error) if is_command_unavailable(&error) => Ok(false),
        Err(error) => Err(error),
    }
}
