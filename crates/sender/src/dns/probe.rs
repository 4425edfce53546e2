//! Tells an outage of our name servers from a customer's name for which nobody answers.
//!
//! While a lookup waits and the name servers answer nothing else, they get probe queries. Any answer to any query shows
//! that they are up, whatever its code. A customer can therefore not make them appear to be down.
//!
//! A probe query asks for the root zone, which every recursive server has cached. Some servers ignore names that they
//! do not know, so it also asks for the names that last had an address.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use hickory_resolver::lookup::Lookup as Answer;
use hickory_resolver::net::NetError;
use hickory_resolver::proto::rr::{Name, RecordType};
use hickory_resolver::{ConnectionProvider, Resolver};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep, sleep_until, timeout};

/// How long the name servers may be silent before a lookup sends a probe query, and the time between two of them.
const PROBE_INTERVAL: Duration = Duration::from_millis(500);

/// The shortest time between the probe queries of all lookups together.
const PROBE_INTERVAL_MIN: Duration = Duration::from_millis(400);

/// The name servers are down if this many probe queries in a row have no answer.
const UNANSWERED_MAX: u32 = 3;

/// How long a probe query keeps its sockets.
const PROBE_TIME_MAX: Duration = Duration::from_secs(2);

/// For how long an answer shows that the name servers are up.
const UP_FOR: Duration = Duration::from_secs(1);

/// A lookup that was cancelled after this time has sent a probe query, and has waited for its answer.
const PROBED_AFTER: Duration = Duration::from_millis(900);

/// How often a caller that waits for an answer looks for it.
const CHECK_INTERVAL: Duration = Duration::from_millis(25);

/// How many names with an address a probe query asks for.
const NAMES_MAX: usize = 3;

/// Top-level domains with names for which hickory answers without a query (RFC 6761 and RFC 7686).
const LOCAL_DOMAINS: [&[u8]; 4] = [b"localhost", b"invalid", b"onion", b"arpa"];

/// What is known about the name servers. Cheap to clone.
#[derive(Clone, Default)]
pub struct Probe(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    last_answer_at: Option<Instant>,
    last_probe_at: Option<Instant>,
    /// The names that last had an address, the latest first.
    names: VecDeque<Name>,
}

impl Probe {
    /// Sends a query, and records whether a name server has answered it. The resolver must not have a cache.
    pub async fn query<P: ConnectionProvider>(
        &self,
        resolver: &Resolver<P>,
        name: &Name,
        record_type: RecordType,
    ) -> Result<Answer, NetError> {
        let result = resolver.lookup(name.clone(), record_type).await;
        if matches!(result, Ok(_) | Err(NetError::Dns(_))) && !is_local(name) {
            self.record_answer();
            let names = &mut self.0.lock().names;
            if result.is_ok() && record_type == RecordType::A && !names.contains(name) {
                names.push_front(name.clone());
                names.truncate(NAMES_MAX);
            }
        }
        result
    }

    /// Records that a name server has answered.
    pub fn record_answer(&self) {
        self.0.lock().last_answer_at = Some(Instant::now());
    }

    /// Whether a name server has answered a moment ago, and not before `since`.
    pub fn is_up(&self, since: Instant) -> bool {
        self.0.lock().last_answer_at.is_some_and(|at| at >= since && at.elapsed() <= UP_FOR)
    }

    /// Watches the name servers for a lookup that began at `since`. Returns only if they are down.
    pub async fn until_down<P: ConnectionProvider>(&self, resolver: &Resolver<P>, since: Instant) {
        let (mut silent_since, mut unanswered) = (since, 0);
        loop {
            sleep_until(silent_since + PROBE_INTERVAL).await;
            let last_answer_at = self.0.lock().last_answer_at;
            match last_answer_at.filter(|at| *at > silent_since) {
                Some(at) => (silent_since, unanswered) = (at, 0),
                None if unanswered == UNANSWERED_MAX => return,
                None => {
                    self.send_probe(resolver);
                    unanswered += 1;
                    sleep(PROBE_INTERVAL).await;
                }
            }
        }
    }

    /// Whether the name servers are why a lookup that began at `since` has ended without an answer.
    pub async fn were_down<P: ConnectionProvider>(&self, resolver: &Resolver<P>, since: Instant) -> bool {
        // An answer that arrives from now on would not show that they were up during the lookup.
        if since.elapsed() >= PROBED_AFTER && self.0.lock().last_answer_at.is_none_or(|at| at < since) {
            return true;
        }
        let until_up = async {
            while !self.is_up(since) {
                sleep(CHECK_INTERVAL).await;
            }
        };
        tokio::select! {
            biased;
            () = until_up => false,
            () = self.until_down(resolver, since) => true,
        }
    }

    /// Sends a probe query in the background, because its answer serves all lookups.
    fn send_probe<P: ConnectionProvider>(&self, resolver: &Resolver<P>) {
        let mut state = self.0.lock();
        if state.last_probe_at.is_some_and(|at| at.elapsed() < PROBE_INTERVAL_MIN) {
            return;
        }
        state.last_probe_at = Some(Instant::now());
        let names = state.names.iter().map(|name| (name.clone(), RecordType::A));
        for (name, record_type) in names.chain([(Name::root(), RecordType::NS)]) {
            let (probe, resolver) = (self.clone(), resolver.clone());
            tokio::spawn(async move {
                let _ = timeout(PROBE_TIME_MAX, probe.query(&resolver, &name, record_type)).await;
            });
        }
    }
}

/// Whether hickory answers for a name without a query.
pub fn is_local(name: &Name) -> bool {
    name.iter().next_back().is_some_and(|top| LOCAL_DOMAINS.iter().any(|local| top.eq_ignore_ascii_case(local)))
}
