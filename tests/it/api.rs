//! The API on real servers: its documents, and requests that also involve RabbitMQ or a receiver.
//!
//! `tests/api/main.rs` tests each route of the API on both stores.

mod asyncapi;
mod defaults;
mod document;
mod file;
mod limits;
mod lost_revocations;
mod priority;
mod rejected;
mod sending;
