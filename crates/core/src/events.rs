//! Events: the messages that contain them, their sources and types, and the checks that they must pass.

mod body;
pub mod chat_message;
pub mod event;
pub mod event_types;
pub mod message;
pub mod sources;
pub mod trace;
