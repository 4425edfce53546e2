//! [Telemetry](recadero_core::observe) with metrics and health checks.

pub use recadero_core::observe::*;

pub mod health;
pub mod metrics;
