//! The clients of RabbitMQ ([`consume`]) and Redis ([`store`]), and the metrics ([`observe`]). In production, they
//! process every event.

pub mod consume;
pub mod observe;
pub mod store;
pub mod tls;

use recadero_core::{batching, clock, decide, message, publisher, rejects, sha256};
