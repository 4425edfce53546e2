//! What operators see of Recadero. The other crates emit [telemetry events](recadero_core::observe::telemetry), and the
//! sinks of this one turn them into the [`log`], [`metrics`] and [`health`]. [`otlp`] exports spans.

#![warn(clippy::print_stdout, clippy::print_stderr)]

pub mod event_schemas;
pub mod health;
pub mod ignored_types;
pub mod log;
pub mod metrics;
pub mod otlp;
pub mod working_roles;
