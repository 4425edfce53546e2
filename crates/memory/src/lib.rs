//! A [`store`] and a [`broker`] in the memory of one process, for `recadero dev`, the simulation and tests.

#![warn(clippy::print_stdout, clippy::print_stderr)]

pub mod broker;
pub mod store;
