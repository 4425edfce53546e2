//! Fitting an endpoint to its receiver: credentials, pace, test events and signatures.

#[doc(hidden)]
pub mod batch;
#[doc(hidden)]
pub mod client_certificate;
#[doc(hidden)]
pub mod rate;
#[doc(hidden)]
pub mod receiver_auth;
#[doc(hidden)]
pub mod sample;
pub mod verify;
