//! What an answer says about its receiver.
//!
//! [`Cause::of`](cause::Cause::of) reads an answer, with the table in [`known_answers`]. The endpoint's
//! [report](crate::report) turns the latest cause into a next step.
//!
//! Rejected: storing a cause with its row. A new row of the table also explains the attempts that are already in the log.

pub mod cause;
pub mod known_answers;
