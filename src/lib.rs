//! Recadero consumes events from RabbitMQ and delivers them, in order, as webhooks.
//!
//! This package has the clients of all servers, the options and the commands. The rest is in the packages in `crates`,
//! whose modules are exported here as well. In the order of the data flow:
//!
//! | module | purpose | folder |
//! |---|---|---|
//! | [`consume`] | moves events from RabbitMQ's ordered queues to lanes | `crates/delivery`, `src` |
//! | [`decide`] | the rules: validation, routing, outcomes, retries and the error quota | `crates/core` |
//! | [`store`] | lanes, leases and all other state, in memory and on Redis | `crates/core`, `src` |
//! | [`deliver`] | claims lanes, sends their events, commits the outcomes | `crates/delivery` |
//! | [`notify`] | sends the notices in the outbox by e-mail and over RabbitMQ | `crates/delivery`, `src` |
//! | [`observe`] | log, metrics, health checks and traces | `crates/core`, `src` |
//! | [`api`] | the HTTP API; the web console is next to it | `crates/web` |
//! | [`app`] | creates the components and connects them | `crates/dev` |
//! | [`cli`], [`config`] | commands and options | `src` |
//!
//! `docs/contract.md` defines the behaviour. `ARCHITECTURE.md` has the invariants and a map of the code.

mod asyncapi;
pub mod cli;
pub mod config;
pub mod consume;
pub mod dns;
pub mod notify;
pub mod observe;
pub mod store;
mod swagger_ui;
pub mod tls;

use recadero_core::{backoff, batching, sha256};
pub use recadero_core::{clock, decide, message, publisher, rejects, sensitive, testing, webhook};
pub use recadero_delivery::deliver;
pub use recadero_dev::{app, command, dev};
pub use recadero_web::{api, public_port};
