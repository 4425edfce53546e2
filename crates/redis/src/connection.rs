//! Connections to Redis: how to reach a server, and what to require of it. This layer does not know the store's data.
//!
//! - `address`, `access`: the URL, and settings that the URL does not contain, such as certificates
//! - `connector`: opens connections to the target of the URL; `server`, `cluster` and `sentinel` are the kinds of
//!   targets
//! - `slots`: which node of a Cluster stores which keys; `silent_primaries`: which of them do not answer
//! - `certificate_name`: TLS to servers that are announced by their IP address
//! - `client`: a connection; `subscription`: one for the messages of a channel
//! - `pool`: the connections that the store's operations share
//! - `script_call`: a Lua script with its keys and arguments
//! - `error`: which errors are permanent, and which are temporary
//! - `server_checks`, `permissions`: required settings and permissions
//! - `aof_repair`: repairs the append-only file after a restart of the server
//!
//! Nothing in this layer repeats a command that may have taken effect. When a connection fails, so do the operations
//! that use it, and the next operation opens a new connection. The caller decides whether to repeat an operation.
//! Rejected: the client library's `ConnectionManager`, which reconnects without telling the caller.

mod access;
mod address;
pub(super) mod aof_repair;
mod certificate_name;
mod client;
mod cluster;
mod connector;
mod error;
pub(super) mod permissions;
mod pool;
pub(crate) mod reply;
mod script_call;
pub(crate) mod scripts;
mod sentinel;
mod server;
pub(super) mod server_checks;
mod server_time;
mod silent_primaries;
mod slots;
mod subscription;

pub use self::access::Access;
pub(super) use self::access::FORMAT_IN_NAME;
pub use self::address::Address;
pub(super) use self::client::{Connection, Primary, RESPONSE_TIMEOUT};
pub(super) use self::connector::{Connector, Witnesses};
pub(super) use self::error::{is_command_unavailable, store_error};
pub(super) use self::pool::ConnectionPool;
pub(super) use self::script_call::ScriptCall;
