//! The [intake](recadero_delivery::consume) with the broker for production.

pub use recadero_delivery::consume::*;

pub mod amqp;
