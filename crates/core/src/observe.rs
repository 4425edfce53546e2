//! Observability: telemetry events, and the interface for traces.

pub mod finding;
pub mod operation;
pub mod telemetry;
pub mod trace;
