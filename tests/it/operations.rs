//! A running installation: what operators see of it, and how it copes with damage, clocks and formats.

mod clock_steps;
pub mod damage;
mod first_workspace;
pub mod formats;
mod many_processes;
mod observability;
mod readiness;
pub mod roles;
mod traces;
