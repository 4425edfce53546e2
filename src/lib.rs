//! Recadero consumes events from RabbitMQ and delivers them, in order, as webhooks.
//!
//! This package has the programs `recadero` and `recadero-bench`. The code is in the packages in `crates`, whose modules
//! are exported here. In the order of the data flow:
//!
//! | module | purpose | folder in `crates` |
//! |---|---|---|
//! | [`consume`] | moves events from RabbitMQ's ordered queues to lanes | `delivery`, `clients` |
//! | [`decide`] | the rules: validation, routing, outcomes, retries and the error quota | `core` |
//! | [`store`] | lanes, leases and all other state, in memory and on Redis | `core`, `memory`, `clients` |
//! | [`deliver`] | claims lanes, sends their events, commits the outcomes | `delivery` |
//! | [`notify`] | sends the notices in the outbox by e-mail and over RabbitMQ | `delivery`, `cli` |
//! | [`observe`] | log, metrics, health checks and traces | `core`, `clients`, `cli` |
//! | [`api`] | the HTTP API; the web console is next to it | `web` |
//! | [`app`] | creates the components and connects them | `dev` |
//! | [`cli`], [`config`] | commands and options | `cli` |
//!
//! `docs/contract.md` defines the behaviour. `ARCHITECTURE.md` has the invariants and a map of the code.

pub use recadero_cli::{cli, config, dns};
pub use recadero_clients::{consume, observe, tls};
pub use recadero_core::{clock, decide, message, publisher, rejects, sensitive, testing, webhook};
pub use recadero_delivery::{deliver, notify};
pub use recadero_dev::{app, command, dev};
pub use recadero_web::{api, public_port};

/// The [store](recadero_core::store) with both implementations.
pub mod store {
    pub use recadero_clients::store::*;
    pub use recadero_memory::store::memory;
}
