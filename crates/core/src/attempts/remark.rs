//! Remarks on an attempt: why it had no response, and what happened to its connection.
//!
//! The sender makes them from the typed errors of its libraries, and whoever decides or translates matches on them. The
//! log stores them beside their English text, which the API returns. A row whose remarks are missing or unknown, because
//! another release wrote it, has only that text.
//!
//! The names of variants and fields are stored. Add a variant instead of changing one, and name it in the archive's
//! `is_later_remark`.

use std::fmt;
use std::net::IpAddr;
use std::time::Duration;

use serde::{Deserialize, Serialize};

/// What the detail of a failed attempt begins with if there was no token.
pub const TOKEN_SERVER: &str = "token server: ";

/// One remark. A `String` in it has the words of a library, the operating system or a server, and never a secret.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, thiserror::Error)]
#[serde(rename_all = "snake_case")]
pub enum Remark {
    #[error("timed out")]
    TimedOut,
    #[error("timed out after {:?} while connecting (DNS, TCP and TLS)", Duration::from_millis(*ms))]
    ConnectTimeout { ms: u64 },
    #[error("timed out after {:?} while waiting for the status line", Duration::from_millis(*ms))]
    StatusTimeout { ms: u64 },
    #[error("the server stopped answering HTTP/2 pings")]
    PingTimeout,
    /// Why the host name has no address that may be dialled. Owners see [`Self::NoPublicAddress`] instead.
    #[error("{0}")]
    Lookup(String),
    #[error("the host name has no public address")]
    NoPublicAddress,
    #[error("could not connect: {0}")]
    Connect(String),
    #[error("the tunnel through the platform's proxy was unsuccessful: it answers {status}")]
    TunnelRefused { status: u16 },
    #[error("the server does not speak TLS on this port")]
    NotTls,
    #[error("invalid server certificate: the issuer is unknown, or an intermediate certificate is missing")]
    UnknownIssuer,
    #[error("invalid server certificate: {1}")]
    Certificate(CertificateFault, String),
    #[error("the server refused the TLS connection: {0}")]
    TlsAlert(String),
    #[error("TLS error: {0}")]
    Tls(String),
    #[error("the connection ended during the TLS handshake: {0}")]
    HandshakeEnded(String),
    #[error("the response headers are too large")]
    HeadersTooLarge,
    #[error("the response is not HTTP")]
    NotHttp,
    #[error("the connection was closed before the status line")]
    Closed,
    #[error("the connection failed before the status line: {0}")]
    Broken(String),
    /// Why there was no access token.
    #[error("{TOKEN_SERVER}{0}")]
    TokenServer(Box<Remark>),
    #[error("the request was sent again with a new access token")]
    TokenRenewed,
    #[error("the reused connection failed before a response began; the request was sent again on a new connection")]
    Reconnected,
    #[error("{0}")]
    Dials(Dials),
    /// Anything that is rare, and only said in English.
    #[error("{0}")]
    Other(String),
}

/// What is wrong with the certificate of a server.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CertificateFault {
    /// It has expired.
    Expired,
    /// It is for other host names.
    Name,
    /// The issuer that it names has not signed it.
    Signature,
    /// Anything else.
    Other,
}

/// The addresses of a host that an attempt has dialled, if there were several.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Dials {
    /// The address that connected.
    pub connected: Option<Address>,
    /// The first addresses that did not.
    pub failed: Vec<(Address, DialFailure)>,
    /// How many more did not.
    pub more: usize,
}

/// An address as an endpoint's owner may know it.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, thiserror::Error)]
#[serde(rename_all = "snake_case")]
pub enum Address {
    /// A public address.
    #[error("{0}")]
    Public(IpAddr),
    /// One that only `RECADERO_ALLOW_NETS` permits, by its place among those of the host, from 1.
    #[error("internal address {0}")]
    Internal(usize),
}

/// Why an address did not connect.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, thiserror::Error)]
#[serde(rename_all = "snake_case")]
pub enum DialFailure {
    #[error("no answer")]
    NoAnswer,
    #[error("connection refused")]
    Refused,
    #[error("{0}")]
    Other(String),
}

impl fmt::Display for Dials {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(address) = self.connected {
            write!(f, "connected to {address}; also ")?;
        }
        let failed: Vec<_> = self.failed.iter().map(|(address, failure)| format!("{address} ({failure})")).collect();
        write!(f, "tried {}", failed.join(", "))?;
        if self.more > 0 {
            write!(f, " and {} more", self.more)?;
        }
        Ok(())
    }
}
