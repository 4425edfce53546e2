//! Observability: telemetry events, and the interface for traces.

pub mod finding;
pub mod operation;
pub(crate) mod store_status;
pub mod telemetry;
pub mod trace;
