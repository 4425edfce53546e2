//! Finds the address of the client that sent a request: the peer of the connection or, if that is a trusted proxy, the
//! address that the proxy reports.
//!
//! `X-Forwarded-For` is read from right to left. Each proxy appends the address that it was reached from. Everything to
//! the left of the first address that is not a trusted proxy was written by the client, and is ignored.

use std::net::{IpAddr, Ipv6Addr, SocketAddr};

use axum::http::HeaderMap;
use ipnet::IpNet;

const FORWARDED_FOR: &str = "x-forwarded-for";
const FORWARDED_PROTO: &str = "x-forwarded-proto";

/// The address of the client that sent a request.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ClientAddress(pub IpAddr);

/// Marks a request that its client has sent over https, according to a trusted proxy.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ForwardedHttps;

/// The networks of the trusted proxies in front of a listener.
#[derive(Clone, Default, Debug)]
pub struct TrustedProxies(Vec<IpNet>);

impl TrustedProxies {
    /// Trusts the proxies in these networks.
    pub fn new(networks: Vec<IpNet>) -> Self {
        Self(networks)
    }

    /// Whether an address belongs to a trusted proxy.
    pub fn contains(&self, address: IpAddr) -> bool {
        let address = address.to_canonical();
        self.0.iter().any(|network| network.contains(&address))
    }

    /// The address of the client, from the peer of the connection and the request's headers.
    pub fn client(&self, peer: IpAddr, headers: &HeaderMap) -> ClientAddress {
        let mut client = peer.to_canonical();
        // Several headers form one list, in their order.
        let lines = headers.get_all(FORWARDED_FOR).iter().rev();
        let mut from_right = lines.flat_map(|line| line.to_str().unwrap_or("?").rsplit(','));
        while self.contains(client) {
            // A trusted proxy writes valid addresses only. If this is none, the last known proxy counts as the client.
            let Some(address) = from_right.next().and_then(address) else { break };
            client = address;
        }
        ClientAddress(client)
    }

    /// Whether a trusted proxy reports that the client uses https. With several proxies, the first entry of the header
    /// is the scheme that the client used.
    pub fn forwarded_https(&self, peer: IpAddr, headers: &HeaderMap) -> Option<ForwardedHttps> {
        let scheme = headers.get(FORWARDED_PROTO)?.to_str().ok()?.split(',').next()?.trim();
        (self.contains(peer) && scheme.eq_ignore_ascii_case("https")).then_some(ForwardedHttps)
    }
}

/// Parses an address as proxies write it: some add a port or brackets.
fn address(text: &str) -> Option<IpAddr> {
    let text = text.trim();
    let bare = text.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).unwrap_or(text);
    let address = bare.parse().ok().or_else(|| Some(text.parse::<SocketAddr>().ok()?.ip()));
    address.map(|address: IpAddr| address.to_canonical())
}

/// The part of an address that identifies a client for limits: a whole IPv4 address, or the first 64 bits of an IPv6
/// address, since every client with IPv6 has at least a /64 network.
pub fn client_prefix(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V4(address) => address.into(),
        IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() & !u128::from(u64::MAX)).into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn address(text: &str) -> IpAddr {
        text.parse().expect("an address")
    }

    fn client(peer: &str, forwarded: &[&str]) -> String {
        let networks = ["10.0.0.0/8", "fd00::/8"].map(|network| network.parse().expect("a network"));
        let mut headers = HeaderMap::new();
        forwarded.iter().for_each(|line| {
            headers.append(FORWARDED_FOR, line.as_bytes().try_into().expect("a header"));
        });
        TrustedProxies::new(networks.to_vec()).client(address(peer), &headers).0.to_string()
    }

    #[test]
    fn only_trusted_proxies_can_report_an_address() {
        assert_eq!(client("192.0.2.1", &["198.51.100.7"]), "192.0.2.1");
        assert_eq!(client("10.0.0.1", &["198.51.100.7"]), "198.51.100.7");
        assert_eq!(client("10.0.0.1", &[]), "10.0.0.1");
        assert_eq!(TrustedProxies::default().client(address("10.0.0.1"), &HeaderMap::new()).0, address("10.0.0.1"));
    }

    #[test]
    fn only_trusted_proxies_can_report_https() {
        let proxies = TrustedProxies::new(vec!["10.0.0.0/8".parse().expect("a network")]);
        let is_https = |peer, scheme: &str| {
            let headers =
                HeaderMap::from_iter([(FORWARDED_PROTO.parse().expect("a name"), scheme.parse().expect("a value"))]);
            proxies.forwarded_https(address(peer), &headers).is_some()
        };
        assert!(is_https("10.0.0.1", "https") && is_https("::ffff:10.0.0.1", "HTTPS, http"));
        assert!(!is_https("10.0.0.1", "http") && !is_https("10.0.0.1", "http, https") && !is_https("10.0.0.1", ""));
        assert!(!is_https("192.0.2.1", "https"), "not a proxy");
    }

    #[test]
    fn addresses_that_the_client_wrote_are_ignored() {
        assert_eq!(client("10.0.0.1", &["203.0.113.9, 198.51.100.7"]), "198.51.100.7");
        assert_eq!(
            client("10.0.0.1", &["203.0.113.9", "198.51.100.7"]),
            "198.51.100.7",
            "several headers form one list"
        );
        assert_eq!(client("10.0.0.1", &["10.9.9.9, 198.51.100.7"]), "198.51.100.7", "the client poses as a proxy");
        assert_eq!(client("10.0.0.1", &["203.0.113.9, 198.51.100.7, 10.0.0.2"]), "198.51.100.7", "two proxies");
        assert_eq!(client("10.0.0.1", &["10.0.0.3, 10.0.0.2"]), "10.0.0.3", "a proxy is the client");
    }

    #[test]
    fn after_an_invalid_address_the_last_proxy_counts_as_the_client() {
        for malformed in
            ["unknown", "", ",", "198.51.100.7,", "198.51.100.7 x", "198.51.100", "a.example", "[::1", "\u{e9}"]
        {
            assert_eq!(client("10.0.0.1", &[malformed]), "10.0.0.1", "{malformed:?}");
        }
        assert_eq!(client("10.0.0.1", &["198.51.100.7, unknown, 10.0.0.2"]), "10.0.0.2");
    }

    #[test]
    fn ipv6_addresses_ports_and_mapped_addresses_are_parsed() {
        assert_eq!(client("fd00::1", &["2001:db8::7"]), "2001:db8::7");
        assert_eq!(client("fd00::1", &["[2001:db8::7]"]), "2001:db8::7");
        assert_eq!(client("fd00::1", &["[2001:db8::7]:1234"]), "2001:db8::7");
        assert_eq!(client("10.0.0.1", &["198.51.100.7:1234"]), "198.51.100.7");
        assert_eq!(client("::ffff:10.0.0.1", &["::ffff:198.51.100.7"]), "198.51.100.7", "a dual-stack listener");
        assert_eq!(client("::ffff:192.0.2.1", &["198.51.100.7"]), "192.0.2.1");
    }

    #[test]
    fn addresses_in_one_ipv6_network_have_the_same_prefix() {
        assert_eq!(client_prefix(address("2001:db8::1")), client_prefix(address("2001:db8::ffff:1")));
        assert_ne!(client_prefix(address("2001:db8:0:1::1")), client_prefix(address("2001:db8:0:2::1")));
        assert_eq!(client_prefix(address("::ffff:192.0.2.1")), address("192.0.2.1"));
        assert_ne!(client_prefix(address("192.0.2.1")), client_prefix(address("192.0.2.2")));
    }
}
