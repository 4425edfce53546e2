//! Workspaces, with their notices, erasures and audit log.

#[doc(hidden)]
pub mod audit_log;
#[doc(hidden)]
pub mod erasure;
#[doc(hidden)]
pub mod notice_addresses;
pub mod notices;
pub(crate) mod workspaces;
