//! Addresses that the benchmark chooses for a process that it starts later.

use std::net::{Ipv4Addr, SocketAddr};

use anyhow::Context;
use tokio::net::TcpSocket;

/// A loopback address on which nothing listens yet. Until this is dropped, Linux gives its port to nobody who asks for a
/// free one, but the service can listen on it.
#[derive(Debug)]
pub struct ReservedAddress {
    address: SocketAddr,
    _socket: Option<TcpSocket>,
}

impl ReservedAddress {
    pub fn new() -> anyhow::Result<Self> {
        let socket = TcpSocket::new_v4()?;
        socket.set_reuseaddr(true)?;
        socket.bind((Ipv4Addr::LOCALHOST, 0).into()).context("cannot reserve a port")?;
        // On other systems, the socket would keep the service out too.
        Ok(Self { address: socket.local_addr()?, _socket: cfg!(target_os = "linux").then_some(socket) })
    }

    pub fn get(&self) -> SocketAddr {
        self.address
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use std::collections::BTreeSet;

    use tokio::net::TcpListener;

    use super::*;

    #[tokio::test]
    async fn only_a_listener_that_asks_for_a_reserved_address_gets_it() {
        let reserved: Vec<_> = (0..100).map(|_| ReservedAddress::new().unwrap()).collect();
        let addresses: BTreeSet<_> = reserved.iter().map(ReservedAddress::get).collect();
        for _ in 0..2_000 {
            let other = ReservedAddress::new().unwrap().get();
            assert!(!addresses.contains(&other), "{other}");
        }
        TcpListener::bind(reserved[0].get()).await.unwrap();
    }
}
