//! Events on their way in: publishing, event types and rejected messages.

pub(crate) mod event_types;
pub(crate) mod publish;
pub mod rejected;
