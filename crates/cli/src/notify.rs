//! The [notifier](recadero_delivery::notify) with the e-mail channel for production.

pub use recadero_delivery::notify::*;

pub(crate) mod smtp;
