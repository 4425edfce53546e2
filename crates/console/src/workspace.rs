//! The settings, the event types and the audit log of a workspace.

pub(crate) mod addresses;
pub(crate) mod audit;
pub(crate) mod confirm_address;
pub(crate) mod erasure;
pub(crate) mod event_types;
pub(crate) mod notices;
pub(crate) mod workspace_rate;
