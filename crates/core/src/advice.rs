//! What is wrong with an endpoint, and what its owner should do next.
//!
//! Two functions decide. [`Cause::of`](cause::Cause::of) reads an answer, with the table in [`known_answers`].
//! [`NextStep::of`](next_step::NextStep::of) adds the endpoint's state. Pages and notices only translate their results, so
//! they cannot disagree. [`Advice`](crate::failures::Advice) reads what both functions need.
//!
//! Rejected: storing a cause with its row. A new row of the table also explains the attempts that are already in the log.

pub mod cause;
pub mod known_answers;
pub mod next_step;
