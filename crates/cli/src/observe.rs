//! [Telemetry](recadero_clients::observe) with its optional outputs: spans, and comparisons of events with their schemas.

pub use recadero_clients::observe::*;

pub(crate) mod event_schemas;
pub(crate) mod otlp;
