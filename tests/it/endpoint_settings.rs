//! What the settings of an endpoint do to its deliveries.

mod batches;
mod chat;
mod conditions;
mod metadata;
mod subscriptions;
mod timeouts;
