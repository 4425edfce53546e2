//! Workspaces, with their notices, erasures and audit log.

pub mod audit_log;
pub mod contacts;
pub mod erasure;
pub(crate) mod list;
pub mod notice_addresses;
pub mod notices;
pub(crate) mod workspaces;
