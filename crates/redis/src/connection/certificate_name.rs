//! TLS to servers that a Cluster or a Sentinel announces by their IP address, although their certificate has only the
//! host name of the URL.
//!
//! The client library verifies a certificate against the host that it connects to. It is therefore given the URL's host
//! name with an alias as the port, and a resolver that turns the alias into the real address.

use std::net::{IpAddr, SocketAddr};

use futures_util::FutureExt as _;
use redis::io::AsyncDNSResolver;
use redis::{RedisError, RedisFuture};

use super::slots::Node;

/// Whether a host is an IP address.
pub fn is_address(host: &str) -> bool {
    host.parse::<IpAddr>().is_ok()
}

/// Whether a certificate was refused only because it is for other hosts.
pub fn is_other_name(error: &RedisError) -> bool {
    let text = error.to_string();
    text.contains("not valid for name") || text.contains("NotValidForName")
}

/// Servers that are reached under aliases.
#[derive(Clone)]
pub struct Aliases(Vec<(Node, Node)>);

impl Aliases {
    /// Gives each server an alias: `name` in place of an IP address, and a number as the port.
    pub fn new(servers: impl IntoIterator<Item = Node>, name: &str) -> Self {
        let with_alias = |(server, number): (Node, u16)| {
            let host = if is_address(&server.0) { name } else { &server.0 };
            let alias = (host.to_owned(), number);
            (server, alias)
        };
        Self(servers.into_iter().zip(1..).map(with_alias).collect())
    }

    /// Each server with its alias.
    pub fn iter(&self) -> impl Iterator<Item = &(Node, Node)> {
        self.0.iter()
    }
}

impl AsyncDNSResolver for Aliases {
    fn resolve<'a, 'b: 'a>(
        &'a self,
        host: &'b str,
        port: u16,
    ) -> RedisFuture<'a, Box<dyn Iterator<Item = SocketAddr> + Send + 'a>> {
        let server = self.iter().find(|(_, alias)| alias.0 == host && alias.1 == port);
        let server = server.map_or((host, port), |((host, port), _)| (host.as_str(), *port));
        async move { Ok(Box::new(tokio::net::lookup_host(server).await?) as Box<dyn Iterator<Item = _> + Send>) }
            .boxed()
    }
}
