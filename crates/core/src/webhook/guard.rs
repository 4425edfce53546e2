//! Prevents deliveries to the operator's own network (server-side request forgery, SSRF).
//!
//! Customers choose the URLs, and Recadero connects from inside the operator's network. The guard therefore checks:
//!
//! - the URL when an endpoint is saved ([`Guard::check_url`]): its scheme, its port, and its host if that is an IP
//!   address
//! - the same again before each attempt ([`Guard::check`]), because the options may have changed
//! - the addresses of a host name when it is resolved ([`Guard::check_ip`]), so the address that is checked is the one
//!   that is dialled
//!
//! Rejected: checking the host name first and letting the HTTP client resolve it again. The name's owner could answer
//! the check with a public address, and the second lookup with a private one.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::{fmt, io};

use ipnet::IpNet;
use url::{Host, Url};

mod registry;

use registry::Verdict;

use crate::attempts::attempt::Shortage;

/// The longest URL of an endpoint, in bytes, both as entered and in its normal form.
pub const URL_BYTES_MAX: usize = 2048;

/// The longest domain name, without its final dot, and the longest label of one (RFC 1035).
const NAME_BYTES_MAX: usize = 253;
const LABEL_BYTES_MAX: usize = 63;

/// The rules for endpoints, from `RECADERO_ALLOW_HTTP`, `RECADERO_ALLOW_NETS` and `RECADERO_ALLOW_PORTS`. The default
/// allows `https` to every public address and port.
#[derive(Clone, Debug, Default)]
pub struct Guard {
    /// Allow `http://` in addition to `https://`.
    pub allow_http: bool,
    /// Networks that may be reached although they are not public.
    ///
    /// - An IPv6 address that contains an IPv4 address is allowed if the IPv4 address is.
    /// - A cloud metadata address is allowed only by a network that consists of this address alone (`/32`, `/128`). An
    ///   operator who allows a private range for an internal receiver does not mean to expose the machine's
    ///   credentials.
    pub allow_nets: Vec<IpNet>,
    /// The allowed ports; `None` allows all.
    pub allow_ports: Option<BTreeSet<u16>>,
}

/// Why a URL cannot be used for an endpoint. The message is for the person who entered the URL.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum UrlProblem {
    /// The URL is longer than [`URL_BYTES_MAX`].
    #[error("the URL is longer than {URL_BYTES_MAX} bytes")]
    TooLong,
    /// The URL is empty.
    #[error("the URL is empty; use one like https://example.com/webhooks")]
    Empty,
    /// The URL cannot be parsed.
    #[error("{}", describe_parse_error(*.0))]
    NotAUrl(url::ParseError),
    /// The scheme is not `https`.
    #[error("the URL must begin with https://; only the operator can allow http://, with RECADERO_ALLOW_HTTP")]
    NotHttps,
    /// The scheme is neither `https` nor `http`.
    #[error("the URL must begin with https:// or http://")]
    NotHttp,
    /// A whole URL was pasted behind a scheme.
    #[error("the URL begins with http:// or https:// twice; remove one")]
    SchemeTwice,
    /// The URL has no host.
    #[error("the URL has no host; use one like https://example.com/webhooks")]
    NoHost,
    /// The host contains whitespace, or whitespace follows it.
    #[error("the URL's host contains a space; remove it")]
    SpaceInHost,
    /// The host is not a valid host name. The URL standard permits some that no name service accepts.
    #[error("the URL's host is not a valid host name; use letters, digits, hyphens and dots")]
    NotAHost,
    /// The URL contains `user:password@`.
    #[error("the URL must not contain a user name or password; put them in the field `auth`")]
    Credentials,
    /// The URL contains `#…`.
    #[error("the URL must not contain a fragment (`#…`), which is never sent to a server")]
    Fragment,
    /// The port is not allowed.
    #[error("port {port} is not allowed for endpoints; use {allowed}")]
    Port { port: u16, allowed: AllowedPorts },
    /// The host is a forbidden IP address.
    #[error("the URL's host is {0}; use a public one, or ask the operator to add it to RECADERO_ALLOW_NETS")]
    Address(#[from] Blocked),
}

/// The ports that endpoints may use. `None` means all ports.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AllowedPorts(pub Option<BTreeSet<u16>>);

impl fmt::Display for AllowedPorts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            None => f.write_str("1 to 65535"),
            Some(ports) => f.write_str(&ports.iter().map(u16::to_string).collect::<Vec<_>>().join(", ")),
        }
    }
}

/// Describes the errors for which there is no more specific [`UrlProblem`].
fn describe_parse_error(error: url::ParseError) -> String {
    match error {
        url::ParseError::InvalidPort => "the URL's port is not a number from 1 to 65535".to_owned(),
        url::ParseError::InvalidIpv4Address => "the URL's host ends in a number, but is not an IPv4 address".to_owned(),
        url::ParseError::InvalidIpv6Address => "the URL's host is not an IPv6 address in brackets".to_owned(),
        _ => "this is not a URL; use one like https://example.com/webhooks".to_owned(),
    }
}

/// The address is forbidden. The message names only its kind, not the address itself, because customers must not learn
/// which address an internal name has.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("a non-public address ({0})")]
pub struct Blocked(pub &'static str);

/// Why a name has no address that may be dialled.
#[derive(Debug, thiserror::Error)]
pub enum ResolveError {
    /// The lookup failed.
    #[error("the host name does not resolve: {0}")]
    Unresolved(#[source] io::Error),
    /// The name exists, but has no address.
    #[error("the host name has no address")]
    NoAddress,
    /// Every address is forbidden. Contains the kind of the first one.
    #[error("the host name resolves to {0}; use a public one, or ask the operator to add it to RECADERO_ALLOW_NETS")]
    Blocked(Blocked),
    /// This process lacks a resource that the lookup needs.
    #[error("the host name could not be looked up")]
    Postponed(Shortage),
}

impl Guard {
    /// Parses and checks a URL that was entered for an endpoint, and returns its normal form.
    ///
    /// # Errors
    ///
    /// The first problem found.
    pub fn check_url(&self, text: &str) -> Result<Url, UrlProblem> {
        if text.len() > URL_BYTES_MAX {
            return Err(UrlProblem::TooLong);
        }
        let url = Url::parse(text).map_err(|error| self.not_a_url(text, error))?;
        // `https://https://example.com` has the host `https`.
        if matches!(url.host_str(), Some("http" | "https")) && url.path().starts_with("//") {
            return Err(UrlProblem::SchemeTwice);
        }
        self.check(&url)?;
        Ok(url)
    }

    fn not_a_url(&self, text: &str, error: url::ParseError) -> UrlProblem {
        use url::ParseError;
        // The part in which the parser looks for a host.
        let authority = text.trim().split_once("://").and_then(|(_, rest)| rest.split(['/', '?', '#', '\\']).next());
        match error {
            _ if text.trim().is_empty() => UrlProblem::Empty,
            ParseError::RelativeUrlWithoutBase => self.wrong_scheme(),
            ParseError::EmptyHost => UrlProblem::NoHost,
            _ if authority.is_some_and(|text| text.contains(char::is_whitespace)) => UrlProblem::SpaceInHost,
            ParseError::IdnaError | ParseError::InvalidDomainCharacter => UrlProblem::NotAHost,
            error => UrlProblem::NotAUrl(error),
        }
    }

    fn wrong_scheme(&self) -> UrlProblem {
        if self.allow_http { UrlProblem::NotHttp } else { UrlProblem::NotHttps }
    }

    /// Checks a parsed URL. This is cheap enough to do before each attempt.
    ///
    /// # Errors
    ///
    /// The first problem found.
    pub fn check(&self, url: &Url) -> Result<(), UrlProblem> {
        match url.scheme() {
            "https" => {}
            "http" if self.allow_http => {}
            _ => return Err(self.wrong_scheme()),
        }
        if url.as_str().len() > URL_BYTES_MAX {
            return Err(UrlProblem::TooLong);
        }
        if !url.username().is_empty() || url.password().is_some() {
            return Err(UrlProblem::Credentials);
        }
        if url.fragment().is_some() {
            return Err(UrlProblem::Fragment);
        }
        let port = url.port_or_known_default().unwrap_or(0);
        if port == 0 || self.allow_ports.as_ref().is_some_and(|allowed| !allowed.contains(&port)) {
            return Err(UrlProblem::Port { port, allowed: AllowedPorts(self.allow_ports.clone()) });
        }
        // The parser has normalised all spellings of an IPv4 address (decimal, octal, hexadecimal, short).
        match url.host() {
            None => Err(UrlProblem::NoHost),
            Some(Host::Domain(name)) if is_host_name(name) => Ok(()),
            Some(Host::Domain(_)) => Err(UrlProblem::NotAHost),
            Some(Host::Ipv4(address)) => Ok(self.check_ip(address.into())?),
            Some(Host::Ipv6(address)) => Ok(self.check_ip(address.into())?),
        }
    }

    /// Checks an address in the registries. For an IPv6 address that contains IPv4 addresses, those are checked.
    ///
    /// # Errors
    ///
    /// If the address is not globally reachable or belongs to a metadata service, and `allow_nets` does not allow it.
    pub fn check_ip(&self, address: IpAddr) -> Result<(), Blocked> {
        match address {
            IpAddr::V4(address) => self.check_v4(address),
            IpAddr::V6(address) => self.check_v6(address),
        }
    }

    fn check_v4(&self, address: Ipv4Addr) -> Result<(), Blocked> {
        let row = registry::v4(address);
        if self.allows(row.verdict, address.into()) { Ok(()) } else { Err(Blocked(row.name)) }
    }

    fn check_v6(&self, address: Ipv6Addr) -> Result<(), Blocked> {
        let row = registry::v6(address);
        if let Verdict::Embeds(embedded) = row.verdict {
            return embedded(address).into_iter().flatten().try_for_each(|v4| self.check_v4(v4));
        }
        if self.allows(row.verdict, address.into()) { Ok(()) } else { Err(Blocked(row.name)) }
    }

    fn allows(&self, verdict: Verdict, address: IpAddr) -> bool {
        let mut nets = self.allow_nets.iter().filter(|net| net.contains(&address));
        match verdict {
            Verdict::Global => true,
            Verdict::Forbidden => nets.next().is_some(),
            Verdict::Metadata => nets.any(|net| net.prefix_len() == net.max_prefix_len()),
            // The embedded addresses are checked instead.
            Verdict::Embeds(_) => false,
        }
    }
}

/// Whether a name is a valid host name (RFC 1123, and underscores, which some hosts use). The URL standard also permits
/// characters that no HTTP client can request, such as braces.
fn is_host_name(name: &str) -> bool {
    let name = name.strip_suffix('.').unwrap_or(name);
    let is_valid = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'-' || byte == b'_';
    name.len() <= NAME_BYTES_MAX
        && name.split('.').all(|label| (1..=LABEL_BYTES_MAX).contains(&label.len()) && label.bytes().all(is_valid))
}

#[cfg(test)]
mod tests;
