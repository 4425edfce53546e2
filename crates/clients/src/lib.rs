//! What every event passes through in production: the clients of RabbitMQ ([`consume`]) and Redis ([`store`]), and the
//! metrics ([`observe`]).

pub mod consume;
pub mod observe;
pub mod store;
pub mod tls;

use recadero_core::{batching, clock, decide, message, publisher, rejects, sha256};
