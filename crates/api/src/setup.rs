//! Fitting an endpoint to its receiver: credentials, pace, test events and signatures.

pub mod batch;
pub mod client_certificate;
pub mod rate;
pub mod receiver_auth;
pub mod sample;
pub mod verify;
