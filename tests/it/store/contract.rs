//! The promises of the store, by subject. Each test runs on every store.

mod admin;
mod audit;
mod behind;
mod borrowing;
mod chat;
mod condition_counts;
mod ephemeral;
mod erasure;
mod failures;
mod hand_over;
mod imports;
mod interventions;
mod journal;
mod lanes;
mod limits;
mod memory;
mod outbox;
mod queries;
mod queue_positions;
pub mod replays;
mod search;
mod test_events;
