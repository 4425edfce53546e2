//! The interfaces to RabbitMQ: consuming, publishing, and the messages that are rejected.

pub mod broker;
pub mod publisher;
pub mod rejects;
