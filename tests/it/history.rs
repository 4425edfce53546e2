//! Keeping events, and sending them again.

mod archive;
mod replay_pace;
mod replays;
