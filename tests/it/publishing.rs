//! From a publisher to the lanes: queues, sources, event types and rejected messages.

mod alarms;
mod consume;
pub mod event_catalogue;
mod foreign;
mod intake_stopped;
mod rejects;
pub mod sources;
