//! Intake: moves events from RabbitMQ's ordered queues into the store's lanes.
//!
//! One [`router::Router`] per queue takes the available messages in order, appends them, waits until they are durable
//! and acknowledges the whole batch at once.
//!
//! Rejected: several consumers on one queue, or one task per event. Both are simpler, but lose the order.

#![warn(clippy::print_stdout, clippy::print_stderr)]

mod batch;
mod condition_tally;
mod crashes;
mod event_buffer;
mod fair;
pub mod first_workspace;
pub mod intake_health;
mod prefetch;
pub mod queue_monitor;
mod queue_positions;
mod rejecter;
pub mod router;
mod routings;
mod session;
mod sharing;
mod topology_monitor;
mod unacked;
mod unsynced;
