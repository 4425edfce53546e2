//! Resolves host names with the system's resolver, except for `localhost` and the names below it.
//!
//! As for deliveries, those are this machine unless `/etc/hosts` lists them (RFC 6761). Many resolvers do not know that.
//!
//! Rejected: the resolver of deliveries. It lacks multicast DNS and the split DNS of a VPN, which laptops need.

use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};

use rand::seq::SliceRandom;
use reqwest::dns::{Addrs, Name, Resolve, Resolving};

/// Finds the addresses of a host.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Resolver {
    /// In the order that the system prefers.
    InOrder,
    /// In random order, which spreads connections over the servers.
    Shuffled,
}

/// Whether a name in lower case is `localhost`, or below it.
pub fn is_local_name(host: &str) -> bool {
    host.trim_end_matches('.').rsplit('.').next() == Some("localhost")
}

impl Resolve for Resolver {
    fn resolve(&self, name: Name) -> Resolving {
        let is_shuffled = *self == Self::Shuffled;
        Box::pin(async move {
            let mut addresses = lookup(name.as_str(), 0).await?;
            if is_shuffled {
                addresses.shuffle(&mut rand::rng());
            }
            Ok(Box::new(addresses.into_iter()) as Addrs)
        })
    }
}

/// The addresses that a client connects to for a host name.
pub async fn lookup(host: &str, port: u16) -> io::Result<Vec<SocketAddr>> {
    if is_local_name(host) && !is_in_hosts_file(host).await {
        return Ok(vec![(Ipv4Addr::LOCALHOST, port).into(), (Ipv6Addr::LOCALHOST, port).into()]);
    }
    Ok(tokio::net::lookup_host((host, port)).await?.collect())
}

async fn is_in_hosts_file(host: &str) -> bool {
    let hosts = tokio::fs::read_to_string("/etc/hosts").await.unwrap_or_default();
    let entries = hosts.lines().filter_map(|line| line.split('#').next());
    entries.flat_map(str::split_whitespace).any(|name| name.eq_ignore_ascii_case(host))
}
