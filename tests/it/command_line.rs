//! The commands, and what people give them.

mod bench;
mod commands;
mod customers;
mod daily_work;
pub mod dev;
pub mod doctor;
pub mod input;
mod listen;
pub mod missing;
mod safeguards;
