//! What the service keeps for the console: its options, its sessions, and the link to the demo.

pub(crate) mod console_options;
pub mod console_page;
pub mod console_session;
pub mod demo;
