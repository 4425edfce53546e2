//! Opens connections: the choice of an address, the egress proxy, TCP and TLS.

pub(crate) mod connect;
pub(crate) mod dial_log;
pub(crate) mod egress;
pub(crate) mod failed_addresses;
mod happy_eyeballs;
pub(crate) mod probes;
pub(crate) mod route;
pub(crate) mod socket;
pub(crate) mod tcp;
pub(crate) mod tls;
mod tls_sessions;
pub(crate) mod verifier;
