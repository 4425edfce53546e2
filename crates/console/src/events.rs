//! The events of a workspace, and those of a webhook: attempts, waiting events and dropped ones.

pub(crate) mod attempt_summary;
pub(crate) mod attempts;
pub(crate) mod contacts;
mod controls;
pub(crate) mod dropped;
pub(crate) mod event;
pub(crate) mod event_log;
pub(crate) mod found;
pub(crate) mod queue;
pub(crate) mod replay_progress;
pub(crate) mod retries;
pub(crate) mod send_again;
mod views;
pub(crate) mod workspace_event;
pub(crate) mod workspace_events;
