//! The events of a webhook: attempts, waiting events and dropped ones.

pub(crate) mod attempt_summary;
pub(crate) mod attempts;
pub(crate) mod contacts;
pub(crate) mod dropped;
pub(crate) mod event;
pub(crate) mod event_log;
pub(crate) mod queue;
pub(crate) mod retries;
mod views;
