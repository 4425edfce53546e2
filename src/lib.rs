//! Recadero consumes events from RabbitMQ and delivers them, in order, as webhooks.
//!
//! This package is the program: [`cli`] has its commands, [`config`] its options, [`app`] connects the components, and
//! [`dev`] runs them without other servers. The components are the crates in `crates`.
//!
//! Neither this package nor those crates promise a Rust interface: any release can change it.
//! `docs/reference/contract.md` defines the behaviour. `ARCHITECTURE.md` has the invariants and a map of the code.

#![warn(clippy::print_stdout, clippy::print_stderr)]

pub mod app;
mod asyncapi;
pub mod config;
mod input;
pub mod public_port;

// Only the modules below this one have its macros, and may print.
#[macro_use]
mod printing;

pub mod cli;
pub mod command;
pub mod dev;
