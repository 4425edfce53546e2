//! Attempts and their outcomes: what a request led to, and whether it counts as delivered.

use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::egress::Reach;
use super::remark::Remark;
use crate::names;
use crate::parsing::masking::Mask;
use crate::settings::subscription::SkipReason;
pub use crate::settings::success::SuccessRule;

names! {
    /// Why an attempt failed. Labels `recadero_delivery_attempts_total`.
    #[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
    pub enum FailureReason {
        /// No status line arrived within the time limit.
        Timeout = "timeout",
        /// The host name could not be resolved.
        Dns = "dns",
        /// No connection could be opened.
        Connect = "connect",
        /// The TLS handshake failed, or the certificate is invalid for the host.
        Tls = "tls",
        /// The response was not HTTP, or the connection was closed before the status line.
        Protocol = "protocol",
        /// The HTTP status does not count as delivered.
        Status = "status",
        /// The address is not allowed.
        Blocked = "blocked",
        /// There was no access token for the receiver.
        Auth = "auth",
    }
    with serde, all;
}

impl fmt::Display for FailureReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// The result of one POST request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum AttemptResult {
    /// A status line arrived within the time limit.
    Response {
        status: u16,
        /// The beginning of the response body, as text for the attempts log.
        excerpt: String,
    },
    /// No status line arrived.
    Failed {
        reason: FailureReason,
        /// A one-line explanation. Never contains a secret.
        detail: String,
    },
}

/// How long the phases of opening a connection took, in milliseconds. A phase is `None` if it did not take place or did
/// not finish. All are `None` if the request used an existing connection.
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ConnectTimes {
    /// The DNS lookup.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dns_ms: Option<u64>,
    /// Opening the TCP connection, with the tunnel through an egress proxy if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tcp_ms: Option<u64>,
    /// The TLS handshake.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls_ms: Option<u64>,
}

impl ConnectTimes {
    /// Whether there is nothing to show.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// The sum of all phases.
    pub fn total_ms(&self) -> u64 {
        [self.dns_ms, self.tcp_ms, self.tls_ms].into_iter().flatten().sum()
    }
}

/// What happened to the connection during an attempt.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct Transport {
    /// Whether a reused connection was closed before the response, and the request was repeated on a new connection.
    pub reconnected: bool,
    /// Remarks for the attempt's detail, in chronological order. Never contain a secret.
    pub notes: Vec<String>,
    /// How long it took to open a new connection.
    pub connect_times: ConnectTimes,
    /// The cause of the failure, if any, and the notes, as types.
    pub remarks: Vec<Remark>,
    /// How far a new connection got.
    pub reach: Reach,
    /// How long the failed attempt has waited for probes after its end.
    pub probe_time: Duration,
}

impl Transport {
    /// Adds a note.
    pub fn note(&mut self, remark: Remark) {
        self.notes.push(remark.to_string());
        self.remarks.push(remark);
    }

    /// Records why no status line arrived, and returns that result.
    pub fn fail(&mut self, reason: FailureReason, cause: Remark) -> AttemptResult {
        let detail = cause.to_string();
        self.remarks.insert(0, cause);
        AttemptResult::Failed { reason, detail }
    }
}

/// A finished attempt.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FinishedAttempt {
    pub result: AttemptResult,
    /// What happened to the connection.
    pub transport: Transport,
    /// The time from the start of the attempt to the status line or the failure.
    pub duration: Duration,
    /// The headers of a response with a status other than 200, one per line. They can be empty.
    pub response_headers: String,
    /// How long the receiver asks to wait before the next attempt. See [`retry_after`](crate::attempts::retry_after).
    pub retry_after: Option<Duration>,
    /// The response's header `webhook-challenge`, which can confirm a new URL.
    pub challenge: Option<String>,
    /// The response's header `webhook-challenge-response`, which can do the same.
    pub challenge_response: Option<String>,
}

impl FinishedAttempt {
    /// An attempt without anything to report about its connection.
    pub fn new(result: AttemptResult, duration: Duration) -> Self {
        Self {
            result,
            transport: Transport::default(),
            duration,
            response_headers: String::new(),
            retry_after: None,
            challenge: None,
            challenge_response: None,
        }
    }

    /// An attempt that failed before it had a connection.
    pub fn failed(reason: FailureReason, cause: Remark, duration: Duration) -> Self {
        let mut transport = Transport::default();
        let result = transport.fail(reason, cause);
        Self { transport, ..Self::new(result, duration) }
    }

    /// The HTTP status, if a status line arrived.
    pub fn status(&self) -> Option<u16> {
        match self.result {
            AttemptResult::Response { status, .. } => Some(status),
            AttemptResult::Failed { .. } => None,
        }
    }

    /// The beginning of the response body; empty if there was no response.
    pub fn excerpt(&self) -> &str {
        match &self.result {
            AttemptResult::Response { excerpt, .. } => excerpt,
            AttemptResult::Failed { .. } => "",
        }
    }

    /// Masks secrets in the body and the headers of the response.
    pub fn mask(&mut self, secrets: &Mask) {
        if let AttemptResult::Response { excerpt, .. } = &mut self.result {
            *excerpt = secrets.apply(excerpt);
        }
        self.response_headers = secrets.apply(&self.response_headers);
    }

    /// One line with the failure, if any, followed by remarks about the connection. It can be empty.
    pub fn detail(&self) -> String {
        let failure = match &self.result {
            AttemptResult::Response { .. } => None,
            AttemptResult::Failed { detail, .. } => Some(detail.as_str()),
        };
        failure.into_iter().chain(self.transport.notes.iter().map(String::as_str)).collect::<Vec<_>>().join("; ")
    }
}

names! {
    /// A resource of this process or machine that can run out, or a server of the operator that can be down. An attempt that
    /// lacks it does not count as failed, because the receiver is not at fault.
    #[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
    pub enum Shortage {
        /// Permits for DNS lookups.
        Lookups = "lookups",
        /// File descriptors of the process or the machine.
        Descriptors = "descriptors",
        /// Local ports for connections to the same address.
        Ports = "ports",
        /// Kernel memory for sockets.
        Memory = "memory",
        /// The egress proxy cannot be reached, or opens no tunnels.
        Proxy = "proxy",
        /// The name servers answer no query, or do not resolve names that worked.
        NameServers = "name_servers",
        /// Hosts that worked accept no connection.
        Connect = "connect",
        /// TLS fails with hosts that worked.
        Tls = "tls",
    }
    with all;
}

impl Shortage {
    /// Whether a server or the network is down. Unlike a resource, it is not worth waiting for within an attempt.
    pub fn is_outage(self) -> bool {
        matches!(self, Self::Proxy | Self::NameServers | Self::Connect | Self::Tls)
    }
}

/// No attempt was made because of a [`Shortage`]. The event returns to its lane, and nothing is recorded.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Postponed(pub Shortage);

/// How the head of a lane was handled.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Outcome {
    /// The endpoint received the event.
    Delivered,
    /// The attempt failed. The endpoint may still have received the event.
    Failed(FailureReason),
    /// No attempt was made, because the endpoint is no longer subscribed to the event.
    Skipped(SkipReason),
}

impl Outcome {
    /// The name on the wire.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Delivered => "delivered",
            Self::Failed(_) => "failed",
            Self::Skipped(_) => "skipped",
        }
    }

    /// The reason for a failure or a skip, by its name on the wire.
    pub fn reason(self) -> Option<&'static str> {
        match self {
            Self::Delivered => None,
            Self::Failed(reason) => Some(reason.as_str()),
            Self::Skipped(reason) => Some(reason.as_str()),
        }
    }

    /// The outcome with this name and reason.
    pub fn parse(name: &str, reason: Option<&str>) -> Option<Self> {
        let failures = FailureReason::ALL.into_iter().map(Self::Failed);
        let all = [Self::Delivered].into_iter().chain(failures).chain(SkipReason::ALL.into_iter().map(Self::Skipped));
        all.into_iter().find(|outcome| outcome.as_str() == name && outcome.reason() == reason)
    }

    /// Whether the event was skipped without an attempt.
    pub fn is_skip(self) -> bool {
        matches!(self, Self::Skipped(_))
    }
}

impl AttemptResult {
    /// Whether the result counts as delivered.
    pub fn outcome(&self, success: SuccessRule) -> Outcome {
        match self {
            Self::Response { status, .. } if success.accepts(*status) => Outcome::Delivered,
            Self::Response { .. } => Outcome::Failed(FailureReason::Status),
            Self::Failed { reason, .. } => Outcome::Failed(*reason),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_detail_begins_with_the_failure() {
        let failed =
            AttemptResult::Failed { reason: FailureReason::Protocol, detail: "the connection was closed".to_owned() };
        let success = AttemptResult::Response { status: 200, excerpt: "thanks".to_owned() };
        let detail = |answer: &AttemptResult, notes: &[&str]| {
            let mut attempted = FinishedAttempt::new(answer.clone(), Duration::ZERO);
            attempted.transport.notes.extend(notes.iter().map(|note| (*note).to_owned()));
            attempted.detail()
        };
        assert_eq!(detail(&success, &[]), "");
        assert_eq!(detail(&failed, &[]), "the connection was closed");
        assert_eq!(detail(&success, &["sent again"]), "sent again");
        assert_eq!(detail(&failed, &["a", "b"]), "the connection was closed; a; b");
    }
}
