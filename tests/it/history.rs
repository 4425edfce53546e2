//! Keeping events, and sending them again.

mod archive;
mod replays;
