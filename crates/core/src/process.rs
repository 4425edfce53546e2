//! What a process knows about itself: its clocks and its roles.

pub mod clock;
pub mod roles;
