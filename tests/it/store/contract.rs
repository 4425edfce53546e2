//! The promises of the store, by subject. Each test runs on every store.

mod admin;
mod append;
mod audit;
mod ephemeral;
mod erasure;
mod health;
mod lane_generations;
mod leases;
mod limits;
mod memory;
mod outbox;
mod outcomes;
mod pace;
mod parts;
mod pre_leases;
mod queries;
mod queue_positions;
mod quota;
mod read_ahead;
pub mod replays;
mod several_partitions;
mod skips;
mod unblock;
