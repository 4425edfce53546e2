//! What receivers get, and in which order, also with the examples and with other people's libraries.

mod caches;
mod custom_signatures;
pub mod delivery;
mod examples;
mod json_writers;
mod other_programs;
mod virtual_time;
mod workspace_header;
