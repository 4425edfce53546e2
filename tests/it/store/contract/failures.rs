//! What follows failed attempts, and how an endpoint recovers.

mod delay_warnings;
mod drop_warnings;
mod exhausted;
pub mod health;
mod outages;
mod postponed;
mod quota;
mod restore;
mod unblock;
