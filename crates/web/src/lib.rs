//! The HTTP [`api`] and the web `console`, which share a port ([`public_port`]).

pub mod api;
mod console;
pub mod public_port;

use recadero_core::{
    clock, decide, failures, keyed_permits, message, observe, publisher, rate_limiter, rejects, sensitive, sha256,
    store, webhook, wording,
};
