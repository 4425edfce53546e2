//! A [`store`] and a [`broker`] in the memory of one process, for `recadero dev`, the simulation and tests.

pub mod broker;
pub mod store;
