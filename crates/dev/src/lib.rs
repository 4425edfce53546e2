//! Connects the components of Recadero ([`app`]), and runs them as a demo without other servers ([`dev`]).

pub mod app;
pub mod command;
pub mod dev;

use recadero_core::{clock, decide, observe, publisher, sensitive, webhook};
use recadero_delivery::{consume, deliver, notify};
use recadero_memory::store;
use recadero_web::{api, public_port};
