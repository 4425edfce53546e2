//! The rules and the interfaces of Recadero. This crate talks to no server: the store, the broker and the HTTP client
//! are traits.
//!
//! Each module is one subject, and no two import each other. `ARCHITECTURE.md` has their map, and that of all crates.

#![warn(clippy::print_stdout, clippy::print_stderr)]

pub mod attempts;
pub mod credentials;
pub mod events;
pub mod failures;
pub mod flow;
pub mod ids;
pub mod json;
pub mod leases;
pub mod memory_pressure;
pub mod messaging;
pub mod observe;
pub mod parsing;
pub mod process;
pub mod reporting;
pub mod routing;
pub mod security;
pub mod settings;
pub mod store;
pub mod testing;
pub mod webhook;

pub use crate::events::message;
pub use crate::flow::{backoff, batching, keyed_permits, rate_limiter};
pub use crate::messaging::{broker, publisher, rejects};
pub use crate::process::{clock, roles};
pub use crate::security::{sensitive, sha256, tls};
