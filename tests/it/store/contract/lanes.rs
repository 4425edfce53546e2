//! The way of an event through its lane: append, lease and commit.

mod append;
mod batches;
mod clock_steps;
mod found_pace;
mod lane_generations;
mod leases;
mod moves;
mod outcomes;
mod pace;
mod parts;
mod pre_leases;
mod read_ahead;
mod several_partitions;
mod skips;
