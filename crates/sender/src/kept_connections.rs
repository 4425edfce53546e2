//! Connections that stay open between requests: when they are reused or closed, and what follows if one has ended.

pub(crate) mod connection;
pub(crate) mod keep_alive;
mod lifetime;
pub(crate) mod open_connections;
pub(crate) mod repeat;
