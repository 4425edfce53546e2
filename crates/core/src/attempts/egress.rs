//! Tells an outage of our own network from the failure of a receiver.
//!
//! An attempt passes [stages](Stage) before the receiver has the request. A failure there only raises a suspicion. It is
//! decided by *probes*: lookups or connections, without a request, to [witnesses].
//!
//! The failed attempt waits for the probes, because a counted failure cannot be taken back. Each process decides for
//! itself, since one node can be cut off alone.
//!
//! A resolver that has lost its upstream still answers from its cache, and the names that worked lately are the cached
//! ones. So a probe also asks for a random type of record. A random subdomain would do the same, but looks like an
//! attack, and resolvers with a list of allowed names refuse it. It is used only if the resolver refuses the type.
//!
//! The failure is the receiver's if two hosts pass, or if fewer than three fail. Otherwise it is ours, and the attempt
//! is postponed without using a retry or the quota. All hosts of one workspace count as one, and so does a host that
//! several share. Only comparable hosts count: a private address says nothing about public ones, and another port
//! usually nothing about port 443. A name that does not exist says nothing about the stages after the lookup.
//!
//! Some cases cannot be decided:
//!
//! - Our outage counts against the receivers if it hits fewer than three known hosts, spares two, or ends before the
//!   probes.
//! - If it spares one host, or blocks only port 443, attempts are postponed for 24 hours and counted after that.
//! - If our network loses connections at random, some failures are counted and others postponed.
//! - Three dead receivers look like our outage if at most one comparable host works. A customer with three workspaces
//!   can fake an outage in that way, or with a dozen hosts that keep failing and recovering. That raises an alert, and
//!   postpones only attempts that would fail anyway.
//!
//! Two outages need no witnesses, and no customer can fake them. The proxy is down if it accepts no connection within 2
//! s, closes it before a request, or answers 407, unless it always does so for one destination only. The name servers
//! are down if they answer no query for 2 s. With `RECADERO_EGRESS_CONTROLS=false`, only these two are recognised, and
//! every 407 counts.
//!
//! Rejected: a majority vote of the probes. Abandoned receivers never come back, so they can outvote the working ones
//! for ever.
//!
//! Rejected: pausing all deliveries. A wrong verdict would then cost everybody, while a postponed attempt costs only an
//! endpoint that cannot be reached anyway.
//!
//! Rejected: the share of attempts that fail. One customer can produce any number of failures, and a quiet installation
//! has too few attempts.

pub mod traffic;
pub mod witnesses;

use std::time::Duration;

use super::attempt::Shortage;
use crate::names;

/// For how long after probes have failed an attempt that begins is still excused. A network does not return for all
/// hosts at once, and resolvers remember an error for some seconds.
pub const EXCUSED_FOR: Duration = Duration::from_secs(10);

/// For how long probes that have passed also decide for a host whose previous failure was its own. This bounds the
/// probes that dead receivers cause.
const PASS_VALID_FOR: Duration = Duration::from_secs(5);

/// For this long after an outage, or after a host that had failed has passed, a host must pass so many probes together.
/// A network that loses every second connection would otherwise seem to work half of the time.
const WARY_FOR: Duration = Duration::from_secs(5 * 60);
const WARY_PROBES: usize = 3;

names! {
    /// A step of an attempt before its request is sent.
    #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
    pub enum Stage {
        /// Resolving the host name.
        Lookup = "lookup",
        /// Opening a connection without a proxy.
        Connect = "connect",
        /// Opening a tunnel through the egress proxy.
        Tunnel = "tunnel",
        /// The TLS handshake.
        Tls = "tls",
    }
    with all;
}

impl Stage {
    /// Why attempts are postponed during an outage at this stage.
    pub fn shortage(self) -> Shortage {
        match self {
            Self::Lookup => Shortage::NameServers,
            Self::Connect => Shortage::Connect,
            Self::Tunnel => Shortage::Proxy,
            Self::Tls => Shortage::Tls,
        }
    }
}

/// How a stage has failed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Cause {
    /// Nothing has answered in time.
    NoAnswer,
    /// The connection or the tunnel was refused.
    Refused,
    /// The proxy has answered 407.
    Unauthorized,
    /// The name servers have answered that the name does not exist, or has no address.
    UnknownName,
    /// Any other error, such as `SERVFAIL`, a missing route or an invalid certificate.
    Error,
}

impl Cause {
    /// One value for each name on the wire.
    pub const ALL: [Self; 4] = [Self::NoAnswer, Self::Refused, Self::Unauthorized, Self::Error];

    /// The name on the wire.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::NoAnswer => "no_answer",
            Self::Refused => "refused",
            Self::Unauthorized => "unauthorized",
            Self::UnknownName | Self::Error => "error",
        }
    }
}

/// Where and how the way to a host has ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Fault {
    pub stage: Stage,
    pub cause: Cause,
}

/// Where a host is.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Network {
    /// It has a public address.
    Public,
    /// Only `RECADERO_ALLOW_NETS` permits its addresses.
    Private,
}

/// The port of a host, as far as it selects witnesses. Rare ports are not told apart: one customer could own all hosts there.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Port {
    /// 443, which a firewall may block alone.
    Https,
    /// Any other.
    Other,
}

/// What a new connection or a probe has found on its way to a host. Empty if an existing connection was used.
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
pub struct Reach {
    /// Known once the host has addresses.
    pub network: Option<Network>,
    /// `None` if it has passed all stages.
    pub fault: Option<Fault>,
}

/// What may be broken on our side. Each suspicion has its own probes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Suspicion {
    /// A stage, on the way to the hosts of a network.
    Stage(Stage, Option<Network>, Port),
    /// Our credentials for the proxy. Some proxies also answer 407 for a destination that they deny.
    ProxyCredentials,
    /// The proxy or the name servers as a whole. The sender proves that by itself, and probes show how long it lasts.
    Server(Stage),
}

impl Suspicion {
    /// The suspicion that a failure raises.
    pub fn of(fault: Fault, network: Option<Network>, port: Port) -> Self {
        match fault.cause {
            Cause::Unauthorized => Self::ProxyCredentials,
            Cause::NoAnswer | Cause::Refused | Cause::UnknownName | Cause::Error => {
                Self::Stage(fault.stage, network, port)
            }
        }
    }

    /// The stage up to which its probes go.
    pub fn stage(self) -> Stage {
        match self {
            Self::Stage(stage, ..) | Self::Server(stage) => stage,
            Self::ProxyCredentials => Stage::Tunnel,
        }
    }

    /// Whether a host in this network says anything about the suspicion. A private one does not vouch for a public one.
    pub fn concerns(self, network: Option<Network>) -> bool {
        !matches!((self, network), (Self::Stage(_, Some(Network::Public), _), Some(Network::Private)))
    }
}

/// Whose failure it is.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// The witnesses fail too.
    Ours,
    /// The witnesses work.
    Theirs,
    /// Enough witnesses fail, and enough work. The failure is the receiver's if those work a second time, which is unlikely in a
    /// network that loses connections at random.
    Mixed,
    /// Too few witnesses have passed, and too few have failed. The failure is counted.
    NoEvidence,
}

/// What is known about a suspicion. Times are monotonic.
#[derive(Clone, Default, Debug)]
pub struct Evidence {
    /// When the last probes began, and what they found.
    last_probes: Option<(Duration, Verdict)>,
    /// When the failure was last shown to be ours.
    confirmed_at: Option<Duration>,
    /// When a host that had failed last passed a probe.
    recovered_at: Option<Duration>,
}

impl Evidence {
    /// Takes in probes that began at `began_at` and have ended `now`.
    pub fn record(&mut self, verdict: Verdict, began_at: Duration, now: Duration) {
        self.last_probes = Some((began_at, verdict));
        if verdict == Verdict::Ours {
            self.confirmed_at = Some(now);
        }
    }

    /// Takes in that a host has passed a probe after a failure.
    pub fn record_recovery(&mut self, now: Duration) {
        self.recovered_at = Some(now);
    }

    /// When the last probes began.
    pub fn probed_at(&self) -> Option<Duration> {
        self.last_probes.map(|(at, _)| at)
    }

    /// How many probes a host must pass at the same time.
    pub fn probes_per_host(&self, now: Duration) -> usize {
        if self.confirmed_at.max(self.recovered_at).is_some_and(|at| now <= at + WARY_FOR) { WARY_PROBES } else { 1 }
    }

    /// The verdict on a failed attempt that began at `began_at`, or `None` if it needs fresh probes. `was_theirs` says
    /// whether the previous failure of its host was counted.
    pub fn verdict(&self, began_at: Duration, was_theirs: bool) -> Option<Verdict> {
        if self.excuses(began_at) {
            return Some(Verdict::Ours);
        }
        let (at, verdict) = self.last_probes?;
        let valid_for = if was_theirs { PASS_VALID_FOR } else { Duration::ZERO };
        (verdict != Verdict::Mixed && began_at <= at + valid_for).then_some(verdict)
    }

    /// Whether an attempt that cannot wait for its verdict is postponed. It is counted only if the last probes, which
    /// must be recent, would have counted it too.
    pub fn is_in_doubt(&self, now: Duration) -> bool {
        !matches!(self.last_probes, Some((at, Verdict::Theirs | Verdict::NoEvidence)) if now <= at + EXCUSED_FOR)
    }

    /// Whether there is an outage: it was confirmed lately, and no probes have passed since.
    pub fn is_outage(&self, now: Duration) -> bool {
        self.excuses(now) && !matches!(self.last_probes, Some((_, Verdict::Theirs)))
    }

    fn excuses(&self, began_at: Duration) -> bool {
        self.confirmed_at.is_some_and(|at| began_at <= at + EXCUSED_FOR)
    }
}

#[cfg(test)]
mod tests;
