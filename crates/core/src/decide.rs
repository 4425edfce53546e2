//! The rules of the service as pure functions: which messages are valid events, which lanes they go to, which responses
//! count as delivered, and what follows a failed attempt.
//!
//! Invariants:
//!
//! - Nothing here uses tokio, redis, reqwest or lapin.
//! - Nothing here reads a clock. Time is an argument.
//! - A failed attempt is a value, not an `Err`.

pub mod attempt;
pub mod audit;
pub mod batch;
pub mod client_certificate;
pub mod clock_steps;
pub mod conditions;
pub mod custom_signature;
pub mod drop_warnings;
pub mod endpoint_status;
pub mod event;
pub mod event_types;
pub mod health;
pub mod ids;
pub mod input;
pub mod json;
pub mod mail_address;
pub mod memory_pressure;
pub mod notice;
pub mod pace;
pub mod policy;
pub mod quota;
pub mod receiver_auth;
pub mod retry;
pub mod retry_after;
pub mod route;
pub mod search_text;
pub mod signing;
pub mod sources;
pub mod subscription;
pub mod success;
pub mod takeover;
pub mod text;
pub mod trace;
