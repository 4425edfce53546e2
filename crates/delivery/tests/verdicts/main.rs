//! Egress outages on virtual time (`docs/reference/egress-outages.md`): a receiver that works is reached, and a dead one is
//! disabled.

mod installation;
mod network;
mod seeds;
mod stories;
