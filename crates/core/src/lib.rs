//! The rules and the interfaces of Recadero. This crate talks to no server: the store, the broker and the HTTP client
//! are traits.
//!
//! `ARCHITECTURE.md` has the map of all crates.

#![warn(clippy::print_stdout, clippy::print_stderr)]

pub mod backoff;
pub mod batching;
pub mod broker;
pub mod clock;
pub mod decide;
mod event_texts;
pub mod failures;
pub mod keyed_permits;
pub mod message;
pub mod observe;
pub mod publisher;
pub mod rate_limiter;
pub mod rejects;
pub mod roles;
pub mod sensitive;
pub mod sha256;
pub mod store;
pub mod testing;
pub mod tls;
pub mod webhook;
pub mod wording;
