//! The commands ([`cli`]) and options ([`config`]) of Recadero, and the clients of DNS, SMTP and OpenTelemetry.
//!
//! The profile `release` does not optimise this package. Code that processes every event by default belongs in
//! `recadero-clients`.

mod asyncapi;
pub mod cli;
pub mod config;
pub mod dns;
mod notify;
mod observe;
mod swagger_ui;

use recadero_clients::{consume, store, tls};
use recadero_core::{backoff, clock, decide, message, publisher, rejects, sensitive, webhook};
use recadero_delivery::deliver;
use recadero_dev::{app, command, dev};
use recadero_web::{api, public_port};
