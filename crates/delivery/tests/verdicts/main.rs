//! Egress outages on virtual time (`recadero_core::attempts::egress`): a receiver that works is reached, and a dead one is
//! disabled.

mod installation;
mod network;
mod seeds;
mod stories;
