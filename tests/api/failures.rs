//! When deliveries fail: what waits, what was dropped, and who is told.

mod addresses;
mod notices;
mod outages;
mod queue_positions;
mod unblock;
