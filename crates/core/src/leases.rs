//! When a lease may be taken over, also after an outage of the store or a step of its clock.

pub mod clock_steps;
pub mod takeover;
