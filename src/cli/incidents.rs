//! The commands for an incident that spans many workspaces.

pub mod deliveries;
pub mod hosts;
pub mod recalls;
